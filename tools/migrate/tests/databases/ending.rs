//! Tests of what the last phase keeps: the key's default, checks, policies and the mapping.

use idgen_migrate::plan::Wish;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Migration, Options, Phase};

use crate::course::advance_to;
use crate::dump::rows;
use crate::every_engine;
use crate::trial::{PAIR, Trial, accepting};

async fn pairs(migration: &mut Migration) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    let mut keep = |old, new| {
        pairs.push((old, new));
        Ok(())
    };
    migration.export(&mut keep).await.unwrap();
    pairs.sort();
    pairs
}

async fn the_mapping_outlives_the_last_phase(engine: Engine) {
    for target in [crate::shop::flakes(), Target::uuid()] {
        let mut trial = Trial::new(engine, PAIR).await;
        trial.wish.target = target;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::OldWritesStopped).await;
        let before = pairs(&mut migration).await;
        assert_eq!(before.len(), 2);
        advance_to(&mut migration, Phase::Contracted).await;
        trial.run("DELETE FROM p WHERE n = 2").await;
        assert_eq!(pairs(&mut migration).await, before);
        let table = migration.mapping().await.unwrap().unwrap();
        if trial.wish.target.is_uuid() {
            migration.forget().await.unwrap();
            assert_eq!(trial.count(&format!("{table} JOIN p ON id_new = new_id")).await, 1);
        } else {
            migration.forget_with_mapping().await.unwrap();
            assert!(trial.session.run(&format!("SELECT * FROM {table}")).await.is_err());
        }
    }
}

async fn the_lookup_has_one_name_from_verified_on(engine: Engine) {
    let mut trial = Trial::new(engine, PAIR).await;
    let lookup = crate::instances::own(engine, "lookup_p");
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Verified).await;
    let query = format!("SELECT old_id, new_id FROM {lookup}");
    let pairs = rows(&mut trial.session, &query).await;
    assert_eq!(pairs, rows(&mut trial.session, "SELECT id, id_new FROM p").await);
    migration.roll_back().await.unwrap();
    assert!(trial.session.run(&query).await.is_err());
    advance_to(&mut migration, Phase::Verified).await;
    if engine == Engine::Postgres {
        let grant = "GRANT USAGE ON SCHEMA idgen_migrate TO pg_monitor; GRANT SELECT ON p";
        trial.run(&format!("{grant}, {lookup} TO pg_monitor; SET ROLE pg_monitor")).await;
    }
    assert_eq!(rows(&mut trial.session, &query).await, pairs);
    advance_to(&mut migration, Phase::Contracted).await;
    migration.rename().await.unwrap();
    migration.forget().await.unwrap();
    assert_eq!(rows(&mut trial.session, &query).await, pairs);

    trial.session = trial.database.session().await;

    // The next migration of the table takes the name, and its plan says so.
    trial.wish.target = Target::uuid();
    trial.assert_finding("lookup", "lookup_p").await;
    let mut migration = trial.begin(&["lookup"]).await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count(&format!("{lookup} JOIN p ON id_new = new_id AND old_id > 2")).await, 2);
    migration.forget_with_mapping().await.unwrap();
    assert!(trial.session.run(&query).await.is_err());
}

/// Migrates a table whose key has this definition, without accepting the loss of its default.
async fn before_the_end(engine: Engine, key: &str, target: Target) -> (Trial, Migration) {
    let schema = format!("CREATE TABLE p (id {key}, n INT); INSERT INTO p (n) VALUES (1)");
    let mut trial = Trial::new(engine, &schema).await;
    trial.wish = Wish::new("p", target);
    let mut options = accepting(&[]);
    options.accepted.retain(|name| name != "key-default");
    let plan = trial.plan().await;
    let mut migration = Migration::begin(&trial.database.address, &plan, options).await.unwrap();
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    (trial, migration)
}

async fn inserts_without_a_key_work_after_the_end_or_close_the_gate(engine: Engine) {
    let (flakes, uuids) = (crate::shop::flakes, Target::uuid);
    let cases = match engine {
        Engine::Postgres => vec![
            ("uuid PRIMARY KEY DEFAULT gen_random_uuid()", uuids(), true),
            ("serial PRIMARY KEY", flakes(), true),
            ("bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY", flakes(), true),
        ],
        Engine::MariaDb => vec![
            ("INT AUTO_INCREMENT PRIMARY KEY", uuids(), true),
            ("INT AUTO_INCREMENT PRIMARY KEY", flakes(), false),
        ],
        Engine::Sqlite => vec![("INTEGER PRIMARY KEY", flakes(), false)],
    };
    for (key, target, works) in cases {
        let (mut trial, mut migration) = before_the_end(engine, key, target.clone()).await;
        trial.run("INSERT INTO p (n) VALUES (2)").await;
        if !works {
            let error = migration.advance().await.unwrap_err().to_string();
            assert!(error.contains("`--accept key-default`"), "{error}");
            let breakages = migration.plan().breakages();
            assert!(breakages.iter().any(|breakage| breakage.name == "key-default"));
            // If no such INSERT was seen, the check only warns.
            let (_trial, mut unseen) = before_the_end(engine, key, target).await;
            let mut checks = unseen.advance().await.unwrap().checks.into_iter();
            assert!(
                checks.any(|check| check.open && check.found.contains("without a key will fail"))
            );
            continue;
        }
        advance_to(&mut migration, Phase::Contracted).await;
        migration.forget().await.unwrap();
        if engine == Engine::Postgres {
            trial.run("DROP SCHEMA idgen_migrate CASCADE").await;
        }
        trial.run("INSERT INTO p (n) VALUES (3), (4)").await;
        let id = if engine == Engine::MariaDb { "hex(id_new)" } else { "id_new::text" };
        let ids = rows(&mut trial.session, &format!("SELECT {id} FROM p WHERE n > 2")).await;
        assert_eq!(ids.len(), 2);
        for id in ids.iter().filter(|_| target.is_uuid()) {
            assert_eq!(&id.replace('-', "")[12..13], "7", "{id}");
        }
        let later = "p x JOIN p y ON x.n = 2 AND y.n > 2 AND x.id_new < y.id_new";
        // The clock of the test's migration runs ahead, and MariaDB's default knows no fence.
        assert!(engine == Engine::MariaDb || trial.count(later).await == 2, "{key}");
    }
}

async fn a_check_that_only_tests_for_null_moves_to_the_new_ids(engine: Engine) {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY); \
        CREATE TABLE c (n INT PRIMARY KEY, p_id INT, other INT, FOREIGN KEY (p_id) REFERENCES p (id), \
        CONSTRAINT one CHECK ((p_id IS NOT NULL) <> (other IS NOT NULL))); \
        INSERT INTO p VALUES (1); INSERT INTO c VALUES (1, 1, NULL), (2, NULL, 7)";
    let mut trial = Trial::new(engine, schema).await;
    assert_eq!(trial.plan().await.findings, []);
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in [(Phase::OldWritesStopped, 10), (Phase::Contracted, 20)] {
        advance_to(&mut migration, phase).await;
        trial.run(&format!("INSERT INTO c (n, p_id_new) SELECT {n}, id_new FROM p")).await;
        trial.run(&format!("UPDATE c SET p_id_new = NULL, other = 7 WHERE n = {n}")).await;
        for wrong in ["(n) VALUES (99)", "(n, p_id_new, other) SELECT 99, id_new, 7 FROM p"] {
            let error = trial.session.run(&format!("INSERT INTO c {wrong}")).await.unwrap_err();
            assert!(error.to_string().contains("one"), "{phase}: {error}");
        }
    }
    if engine == Engine::Postgres {
        assert_eq!(trial.count("pg_constraint WHERE conname = 'one' AND convalidated").await, 1);
    }
    migration.rename().await.unwrap();
    trial.run("INSERT INTO c (n, p_id) SELECT 30, id FROM p").await;
    let error = trial.session.run("INSERT INTO c (n) VALUES (99)").await.unwrap_err();
    assert!(error.to_string().contains("one"), "{error}");
}

async fn a_reference_left_to_its_default_is_no_old_writer(engine: Engine) {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1), (2); \
        CREATE TABLE c (n INT PRIMARY KEY, p_id INT NOT NULL DEFAULT 1, FOREIGN KEY (p_id) REFERENCES p (id))";
    let mut trial = Trial::new(engine, schema).await;
    advance_to(&mut trial.begin(&["lost"]).await, Phase::Swapped).await;
    let options = Options { quiet: crate::HANGING, ..Options::default() };
    let mut migration = Migration::open(&trial.database.address, "p", options).await.unwrap();
    for (insert, is_old) in [("(n) VALUES (1)", false), ("(n, p_id) VALUES (2, 2)", true)] {
        trial.run(&format!("INSERT INTO c {insert}")).await;
        let gate = format!("{:?}", migration.status().await.unwrap().gate);
        assert_eq!(gate.contains("last wrote with only old ids"), is_old, "{gate}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_printed_policy_hides_the_same_rows() {
    let schema = "CREATE TABLE p (id serial PRIMARY KEY, open bool); INSERT INTO p (open) VALUES (true), (true), (false); \
        CREATE TABLE doc (id serial PRIMARY KEY, p_id int NOT NULL REFERENCES p); \
        INSERT INTO doc (p_id) VALUES (1), (2), (3); \
        ALTER TABLE doc ENABLE ROW LEVEL SECURITY; GRANT SELECT ON p, doc TO pg_monitor; \
        CREATE POLICY readable ON doc USING (EXISTS (SELECT FROM p x WHERE x.id = p_id AND x.open)); \
        CREATE POLICY tenant ON doc AS RESTRICTIVE USING (p_id <> 2 AND id > 0) WITH CHECK (p_id = 1)";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    trial.assert_finding("", "ALTER POLICY tenant ON public.doc USING").await;
    assert!(!format!("{:?}", trial.plan().await.findings).contains("drop it"));
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(!error.contains("drop it"), "{error}");
    let statements: Vec<_> = error.split('`').filter(|sql| sql.starts_with("ALTER")).collect();
    assert_eq!(statements.len(), 2, "{error}");
    trial.run(&statements.join("; ")).await;
    advance_to(&mut migration, Phase::Contracted).await;
    trial.run("SET ROLE pg_monitor; SET row_security = on").await;
    assert_eq!(rows(&mut trial.session, "SELECT id FROM doc").await, ["1"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_printed_policy_has_the_new_ids_of_each_list() {
    for key in ["int", "bigint", "varchar(40)"] {
        let schema = format!(
            "CREATE TABLE p (id {key} PRIMARY KEY, n numeric); INSERT INTO p SELECT n, n FROM generate_series(1, 8) n; \
             ALTER TABLE p ENABLE ROW LEVEL SECURITY; GRANT SELECT ON p TO pg_monitor; \
             CREATE POLICY own ON p USING (id NOT IN ('1', '2') AND '3' <> id AND NOT id = ANY ('{{4,5}}') \
             AND NOT EXISTS (SELECT WHERE p.id = '6') AND id NOT IN ('8', current_setting('app.id')::{key}))"
        );
        let mut trial = Trial::new(Engine::Postgres, &schema).await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::OldWritesStopped).await;
        let error = migration.advance().await.unwrap_err().to_string();
        trial.run(error.split('`').find(|sql| sql.starts_with("ALTER")).unwrap()).await;
        trial.run("SET app.id = '5000000000'; SET ROLE pg_monitor; SET row_security = on").await;
        assert_eq!(rows(&mut trial.session, "SELECT n::int FROM p").await, ["7"], "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_printed_policy_casts_a_setting_to_the_new_type() {
    let schema = "CREATE TABLE p (id serial PRIMARY KEY); INSERT INTO p VALUES (1), (2); \
        ALTER TABLE p ENABLE ROW LEVEL SECURITY; GRANT SELECT ON p TO pg_monitor; \
        CREATE POLICY own ON p USING (id = current_setting('app.id')::int AND current_setting('app.id')::int = id \
        AND id = (SELECT current_setting('app.id')::int) AND (SELECT current_setting('app.id')::int) = id)";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let error = migration.advance().await.unwrap_err().to_string();
    trial.run(error.split('`').find(|sql| sql.starts_with("ALTER")).unwrap()).await;
    let id = rows(&mut trial.session, "SELECT min(id_new) FROM p").await.concat();
    trial.run(&format!("SET app.id = '{id}'; SET ROLE pg_monitor; SET row_security = on")).await;
    assert_eq!(rows(&mut trial.session, "SELECT id FROM p").await, ["1"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_check_moves_in_a_large_table_only_if_the_lock_is_accepted() {
    let numbers = crate::server::numbers(0, 199);
    let schema = format!(
        "CREATE TABLE p (id INT PRIMARY KEY); \
         CREATE TABLE c (n INT PRIMARY KEY, p_id INT, FOREIGN KEY (p_id) REFERENCES p (id), \
         CONSTRAINT one CHECK (p_id IS NULL OR n > 0)); INSERT INTO p SELECT seq FROM {numbers}; \
         INSERT INTO c (n) SELECT a.id * 200 + b.id FROM p a, p b WHERE a.id < 100; ANALYZE TABLE c"
    );
    Trial::new(Engine::MariaDb, &schema)
        .await
        .assert_finding("locked", "constraint one of c")
        .await;
}

every_engine!(
    schemas:
    a_check_that_only_tests_for_null_moves_to_the_new_ids,
    the_mapping_outlives_the_last_phase,
    the_lookup_has_one_name_from_verified_on,
    inserts_without_a_key_work_after_the_end_or_close_the_gate,
    a_reference_left_to_its_default_is_no_old_writer
);
