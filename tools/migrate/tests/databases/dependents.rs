//! Tests that the migration reports the app's database objects that depend on old ids, before it
//! drops anything.

use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};

use crate::course::advance_to;
use crate::every_engine;
use crate::references::{begun, planned, quick_options, shop};
use crate::server::run;

async fn old_reference_is_there(session: &mut Session) -> bool {
    session.rows("SELECT c_id FROM o WHERE 1 = 0", &[]).await.is_ok()
}

/// Runs the SQL `made`, which creates an object that depends on old ids. The migration must refuse
/// to enter the last phase, name the object, and change nothing. After the SQL `undone` has run, it
/// must finish.
async fn closes_the_last_gate(engine: Engine, made: &str, undone: &str, named: &str, check: &str) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    run(&mut session, made).await;
    let error = migration.advance().await.unwrap_err();
    let closed = matches!(&error, Error::Gate { into: "contracted", reasons, .. }
        if reasons.contains(named) && reasons.contains(check));
    assert!(closed, "{made}: {error}");
    // The old reference still works.
    run(&mut session, "INSERT INTO o (n, c_id) VALUES (4, 2)").await;
    assert!(old_reference_is_there(&mut session).await);
    assert!(session.run("INSERT INTO o (n, c_id) VALUES (5, 77)").await.is_err(), "{made}");
    let status = migration.status().await.unwrap();
    assert_eq!(status.back, Some(Phase::Swapped));
    run(&mut session, undone).await;
    advance_to(&mut migration, Phase::Contracted).await;
    // If the object exists before the migration begins, the plan names it.
    let database = shop(engine).await;
    run(&mut database.session().await, made).await;
    let plan = planned(&database, "c").await;
    assert!(
        plan.findings.iter().any(|finding| finding.what.contains(named)),
        "{made}: {:?}",
        plan.findings
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_dependents_of_old_ids_close_the_last_gate() {
    let engine = Engine::Postgres;
    closes_the_last_gate(
        engine,
        "CREATE VIEW v AS SELECT id FROM c WHERE id = 1",
        "DROP VIEW v",
        "view v",
        "(dependents)",
    )
    .await;
    let made = "ALTER TABLE o ADD COLUMN twice BIGINT GENERATED ALWAYS AS (c_id * 2) STORED";
    let undone = "ALTER TABLE o DROP COLUMN twice";
    closes_the_last_gate(engine, made, undone, "column twice", "(dependents)").await;
    let made = "ALTER TABLE o ADD CONSTRAINT differs CHECK (c_id <> other)";
    let undone = "ALTER TABLE o DROP CONSTRAINT differs";
    closes_the_last_gate(engine, made, undone, "constraint differs", "(lost)").await;
    let made =
        "CREATE SEQUENCE s OWNED BY c.id; CREATE TABLE archive (id BIGINT DEFAULT nextval('s'))";
    let named = "column id of table archive (ALTER SEQUENCE s OWNED BY NONE";
    closes_the_last_gate(engine, made, "ALTER SEQUENCE s OWNED BY NONE", named, "(dependents)")
        .await;
    let made = "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.other := NEW.c_id; RETURN NEW; END'; \
        CREATE TRIGGER copies BEFORE INSERT ON o FOR EACH ROW EXECUTE FUNCTION f()";
    closes_the_last_gate(engine, made, "DROP TRIGGER copies ON o", "trigger copies", "(readers)")
        .await;
}

/// Accepting the loss of one constraint must not cover another with a similar description. The
/// operator accepts losing the constraint `positive` on the table `o2`. Later, the table `o` gets a
/// constraint of the same name. That one was never accepted, so it must stop the migration.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_accepted_loss_does_not_cover_a_table_with_a_shorter_name() {
    let database = shop(Engine::Postgres).await;
    let mut session = database.session().await;
    let table = "CREATE TABLE o2 (n INT PRIMARY KEY, c_id BIGINT, FOREIGN KEY (c_id) REFERENCES c (id), \
        CONSTRAINT positive CHECK (c_id > 0))";
    run(&mut session, table).await;
    let plan = planned(&database, "c").await;
    let options = Options { accepted: vec!["lost".into(), "shadow".into()], ..quick_options() };
    drop(Migration::begin(&database.address, &plan, options).await.unwrap());
    let mut migration =
        Migration::open(&database.address, &plan.name, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::OldWritesStopped).await;

    run(&mut session, "ALTER TABLE o ADD CONSTRAINT positive CHECK (c_id > 0)").await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains("constraint positive on table o:"), "{error}");
    run(&mut session, "ALTER TABLE o DROP CONSTRAINT positive").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_dependents_of_old_ids_close_the_last_gate() {
    let engine = Engine::MariaDb;
    closes_the_last_gate(
        engine,
        "CREATE VIEW v AS SELECT id FROM c",
        "DROP VIEW v",
        "view v",
        "(readers)",
    )
    .await;
    let made = "ALTER TABLE o ADD COLUMN twice BIGINT AS (c_id * 2) VIRTUAL";
    let undone = "ALTER TABLE o DROP COLUMN twice";
    closes_the_last_gate(engine, made, undone, "column twice", "(dependents)").await;
    let made = "ALTER TABLE o ADD CONSTRAINT differs CHECK (c_id <> other)";
    let undone = "ALTER TABLE o DROP CONSTRAINT differs";
    closes_the_last_gate(engine, made, undone, "constraint differs", "(dependents)").await;
    let made = "CREATE TRIGGER copies BEFORE INSERT ON o FOR EACH ROW SET NEW.other = NEW.c_id";
    closes_the_last_gate(engine, made, "DROP TRIGGER copies", "trigger copies", "(readers)").await;
    // Dropping the old id column would require rebuilding this index. The migration drops the
    // column with `ALGORITHM=NOCOPY`, which forbids a rebuild, so the server would refuse.
    let made = "CREATE INDEX part ON c (name(10), id)";
    closes_the_last_gate(engine, made, "DROP INDEX part ON c", "index part of c", "(dependents)")
        .await;
}

/// PostgreSQL lets a view select `c.name` with only `GROUP BY c.id`, because `id` is the primary
/// key. The view then depends on the primary key constraint. The migration replaces that constraint
/// when it enters the phase `swapped`, and again when it rolls back. It must refuse either step
/// while the view exists.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_views_that_group_by_the_primary_key_close_the_gate_of_the_swap() {
    let view = |id| {
        format!(
            "CREATE VIEW v AS SELECT c.{id}, c.name, count(*) FROM c JOIN o ON o.c_{id} = c.{id} GROUP BY c.{id}"
        )
    };
    let database = shop(Engine::Postgres).await;
    let mut session = database.session().await;
    run(&mut session, &view("id")).await;
    let plan = planned(&database, "c").await;
    let has_finding = |what: &str| plan.findings.iter().any(|finding| finding.what.contains(what));
    assert!(has_finding("view v on c_pkey groups by the primary key alone"), "{:?}", plan.findings);
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::ReadingNew).await;
    let accepted = ["dependents", "shadow"].map(String::from).into();
    let options = Options { accepted, ..quick_options() };
    drop(migration);
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    for id in ["id", "id_new"] {
        let ended = match id {
            "id" => migration.advance().await,
            _ => migration.roll_back().await,
        };
        let error = ended.unwrap_err().to_string();
        assert!(error.contains("view v on c_pkey") && error.contains("(dependents)"), "{error}");
        run(&mut session, "DROP VIEW v").await;
        // If the view groups by every column that it selects, it does not depend on the primary
        // key, and the migration can proceed.
        let all = view(id).replace("GROUP BY c.id", "GROUP BY c.name, c.id");
        run(&mut session, &all).await;
        match id {
            "id" => advance_to(&mut migration, Phase::Swapped).await,
            _ => Vec::from([migration.roll_back().await.unwrap()]),
        };
        run(&mut session, "SELECT * FROM v; DROP VIEW v").await;
        if id == "id" {
            run(&mut session, &view("id_new")).await;
        }
        let both = "SELECT c.id, c.id_new, c.name, count(*) FROM c GROUP BY c.id, c.id_new";
        run(&mut session, both).await;
    }
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn there_is_no_way_back_once_old_ids_are_dropped(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    drop(migration);
    let open =
        async |options: Options| Migration::open(&database.address, "c", options).await.unwrap();
    for number in 0.. {
        let failpoints = Failpoints::stop_at(number);
        let mut migration = open(Options { failpoints, ..quick_options() }).await;
        match migration.advance().await.unwrap_err() {
            Error::Failpoint(name)
                if name.starts_with("after: ") && name.contains("the old ids") =>
            {
                break;
            }
            Error::Failpoint(_) => {}
            error => panic!("{error}"),
        }
    }
    let mut migration = open(quick_options()).await;
    let status = migration.status().await.unwrap();
    assert_eq!((status.phase, status.back), (Phase::OldWritesStopped, None));
    assert!(migration.steps_back().is_err());
    let error = migration.roll_back().await.unwrap_err();
    assert!(matches!(error, Error::NoWay { way: "back", .. }), "{error}");
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn a_last_phase_that_has_only_copied_the_mapping_is_rolled_back(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    drop(migration);
    let open =
        async |options: Options| Migration::open(&database.address, "c", options).await.unwrap();
    for number in 0.. {
        let failpoints = Failpoints::stop_at(number);
        let error = open(Options { failpoints, ..quick_options() }).await.advance().await;
        if matches!(error.unwrap_err(), Error::Failpoint(name) if name == "before it is under way")
        {
            break;
        }
    }
    let mut migration = open(quick_options()).await;
    let mapping = format!("mapping_c_{}", migration.plan().fence.unwrap());
    migration.roll_back().await.unwrap();
    let mut session = database.session().await;
    let read = format!("SELECT * FROM {}", crate::instances::own(engine, &mapping));
    assert!(session.run(&read).await.is_err(), "the mapping is left");
    run(&mut session, "INSERT INTO c (id) VALUES (3); DELETE FROM c WHERE id = 3").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(session.rows(&read, &[]).await.unwrap().len(), 2);
}

every_engine!(
    schemas:
    there_is_no_way_back_once_old_ids_are_dropped,
    a_last_phase_that_has_only_copied_the_mapping_is_rolled_back
);
