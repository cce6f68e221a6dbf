//! Tests that a migration takes in the references and indexes that the app adds while it runs.

use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase, Views};

use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::obstacles::closed;
use crate::trial::{PAIR, Trial, accepting};

/// A reference in a table of the plan, a table with a reference in its key, and an index.
const ADDED: &str = "ALTER TABLE a ADD reviewer INT, ADD CONSTRAINT reviewed FOREIGN KEY (reviewer) REFERENCES p (id); \
    CREATE TABLE b (p INT NOT NULL, n INT NOT NULL, PRIMARY KEY (p, n), CONSTRAINT owned FOREIGN KEY (p) REFERENCES p (id)); \
    CREATE UNIQUE INDEX by_x ON a (x, p); UPDATE a SET reviewer = 2; INSERT INTO b (p, n) VALUES (1, 1), (2, 2)";

/// Each row of `a` and `b`, with the `n` of the rows that it refers to.
const JOINED: &str = "SELECT 'a', a.id, p.n FROM a JOIN p ON p.id_new = reviewer_new \
    UNION ALL SELECT 'b', b.n, p.n FROM b JOIN p ON p.id_new = b.p_new";

async fn at(engine: Engine, phase: Phase) -> (Trial, Migration) {
    let mut trial = Trial::new(engine, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, phase).await;
    trial.run(ADDED).await;
    (trial, migration)
}

/// The sorted lines of the schema, once the migration has ended and the columns have their names.
async fn ended(trial: &Trial, mut migration: Migration) -> Vec<String> {
    advance_to(&mut migration, Phase::Contracted).await;
    migration.rename().await.unwrap();
    let schema = dump::schema(&trial.database).await;
    let mut lines: Vec<_> = schema.lines().map(|it| it.trim_end_matches(',').to_owned()).collect();
    lines.sort();
    lines
}

/// The result must be that of a migration whose plan had everything from the start.
async fn additions_are_taken_in(engine: Engine, phases: &[Phase]) {
    let original = Trial::new(engine, &format!("{PAIR}; {ADDED}")).await;
    let expected = ended(&original, original.begin(&[]).await).await;
    for phase in phases {
        let (mut trial, mut migration) = at(engine, *phase).await;
        let ids = rows(&mut trial.session, "SELECT id_new FROM p").await;
        let reasons = closed(&mut migration).await;
        assert!(reasons.contains("migrate adopt") && !reasons.contains("roll back"), "{reasons}");
        let (names, _) = migration.adopt(&Links::default()).await.unwrap();
        assert!(names.contains(&"a.reviewer".into()) && names.contains(&"index by_x".into()));
        assert_eq!(migration.phase(), *phase);
        assert_eq!(rows(&mut trial.session, "SELECT id_new FROM p").await, ids);
        assert_eq!(migration.adopt(&Links::default()).await.unwrap().0, [""; 0]);
        advance_to(&mut migration, Phase::Verified).await;
        trial.run("INSERT INTO b (p, n) VALUES (1, 3)").await;
        trial.run("INSERT INTO b (p_new, n) SELECT id_new, 4 FROM p WHERE n = 2").await;
        let joined = ["a|1|2", "b|1|1", "b|2|2", "b|3|1", "b|4|2"];
        assert_eq!(rows(&mut trial.session, JOINED).await, joined, "{phase}");
        assert_eq!(ended(&trial, migration).await, expected, "{phase}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_additions_are_taken_in() {
    additions_are_taken_in(Engine::Postgres, &[Phase::Swapped]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_additions_are_taken_in() {
    additions_are_taken_in(Engine::MariaDb, &[Phase::Swapped]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --thorough schemas"]
async fn thorough_additions_are_taken_in_in_every_phase() {
    tokio::join!(
        additions_are_taken_in(Engine::Postgres, &Phase::ALL[1..10]),
        additions_are_taken_in(Engine::MariaDb, &Phase::ALL[1..10])
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_views_show_an_added_reference_only_with_its_new_ids() {
    let (mut trial, migration) = at(Engine::Postgres, Phase::Verified).await;
    drop(migration);
    let address = trial.database.address.clone();
    let refresh = async || {
        let views = Views::create(&address, "next", &["p".into()], Options::default()).await?;
        let warnings = views.warnings().join("; ");
        views.apply().await.map(|_| warnings)
    };
    let adopt = async |failpoints| {
        let options = Options { failpoints, ..accepting(&[]) };
        Migration::open(&address, "p", options).await?.adopt(&Links::default()).await
    };
    assert!(refresh().await.unwrap_err().to_string().contains("migrate adopt p"));
    adopt(Failpoints::stop_at(3)).await.unwrap_err();
    assert!(refresh().await.unwrap_err().to_string().contains("adopt` again"));
    adopt(Failpoints::default()).await.unwrap();
    assert!(!refresh().await.unwrap().contains("migrate adopt"));
    trial.run("INSERT INTO next.b (p, n) SELECT reviewer, 3 FROM next.a").await;
    assert_eq!(trial.count("b WHERE p = 2").await, 2);
    trial.run("UPDATE next.a SET reviewer = NULL").await;
    assert_eq!(trial.count("a WHERE reviewer IS NULL").await, 1);
}

/// Stops the adoption at every `stride`th place, each time a little later, until it ends.
async fn an_interrupted_adoption_goes_on(engine: Engine, stride: usize) {
    let (mut trial, migration) = at(engine, Phase::Swapped).await;
    drop(migration);
    let address = trial.database.address.clone();
    for place in (0..).step_by(stride) {
        let options = Options { failpoints: Failpoints::stop_at(place), ..accepting(&[]) };
        let mut migration = Migration::open(&address, "p", options).await.unwrap();
        match migration.adopt(&Links::default()).await {
            Ok(_) => break,
            Err(error) => assert!(matches!(error, Error::Failpoint { .. }), "{place}: {error}"),
        }
        for refused in [migration.advance().await, migration.roll_back().await] {
            assert!(refused.unwrap_err().to_string().contains("adopt` again"), "{place}");
        }
    }
    assert_eq!(rows(&mut trial.session, JOINED).await, ["a|1|2", "b|1|1", "b|2|2"]);
    back_to_planned(&mut Migration::open(&address, "p", accepting(&[])).await.unwrap()).await;
    let original = Trial::new(engine, &format!("{PAIR}; {ADDED}")).await;
    let expected = dump::schema_with_triggers(&original.database).await;
    if engine == Engine::Postgres {
        assert_eq!(dump::schema_with_triggers(&trial.database).await, expected);
    } else {
        assert!(!dump::schema(&trial.database).await.contains("_new"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_interrupted_adoption_goes_on_and_can_be_rolled_back() {
    an_interrupted_adoption_goes_on(Engine::Postgres, 17).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --thorough schemas"]
async fn thorough_an_adoption_goes_on_from_every_place() {
    tokio::join!(
        an_interrupted_adoption_goes_on(Engine::Postgres, 1),
        an_interrupted_adoption_goes_on(Engine::MariaDb, 1)
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_column_without_a_foreign_key_is_taken_in_once_it_is_sound() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    trial
        .run(
            "CREATE TABLE e (p_id int); INSERT INTO e VALUES (2), (99); \
             CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'; \
             CREATE TRIGGER touch BEFORE UPDATE ON e FOR EACH ROW EXECUTE FUNCTION f()",
        )
        .await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("adopt --reference") && !reasons.contains("roll back"), "{reasons}");
    let links = Links::default().reference("e.p_id");
    for (refusal, remedy) in [
        ("1 row of e refers to no old id", "DELETE FROM e WHERE p_id = 99"),
        ("--accept on-update", "DROP TRIGGER touch ON e"),
    ] {
        let error = migration.adopt(&links).await.unwrap_err().to_string();
        assert!(error.contains(refusal), "{error}");
        trial.run(remedy).await;
    }
    migration.adopt(&links).await.unwrap();
    // An index on the very columns of a foreign key must not be lost either.
    trial.run("CREATE INDEX by_p ON a (p)").await;
    assert!(closed(&mut migration).await.contains("index by_p"));
    migration.adopt(&Links::default()).await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("e JOIN p ON id_new = p_id_new WHERE n = 2").await, 1);
    assert_eq!(trial.count("pg_indexes WHERE indexname = 'by_p'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_two_migrations_take_in_a_join_table() {
    let schema = format!("{PAIR}; CREATE TABLE q (id int PRIMARY KEY); INSERT INTO q VALUES (5)");
    let mut trial = Trial::new(Engine::Postgres, &schema).await;
    let mut migrations = Vec::new();
    for (table, phase) in [("p", Phase::Swapped), ("q", Phase::Verified)] {
        trial.wish.table = table.into();
        migrations.push(trial.begin(&[]).await);
        advance_to(migrations.last_mut().unwrap(), phase).await;
    }
    trial.run("CREATE TABLE pq (p int REFERENCES p (id), q int REFERENCES q (id), PRIMARY KEY (p, q)); \
         INSERT INTO pq VALUES (2, 5)").await;
    for migration in &mut migrations {
        migration.adopt(&Links::default()).await.unwrap();
    }
    trial.run("INSERT INTO pq (p_new, q_new) SELECT p_new, q_new FROM pq ON CONFLICT (p_new, q_new) DO NOTHING").await;
    for migration in &mut migrations {
        advance_to(migration, Phase::Contracted).await;
    }
    let indexes = "SELECT indexdef FROM pg_indexes WHERE tablename = 'pq'";
    let key = "CREATE UNIQUE INDEX pq_pkey ON public.pq USING btree (p_new, q_new)";
    assert_eq!(rows(&mut trial.session, indexes).await, [key]);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_takes_nothing_in_and_says_what_a_rollback_destroys() {
    let mut trial = Trial::new(Engine::Sqlite, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Verified).await;
    trial.run("CREATE INDEX by_x ON a (x, p)").await;
    let refused = migration.adopt(&Links::default()).await.unwrap_err().to_string();
    for message in [refused, closed(&mut migration).await] {
        assert!(message.contains("destroys all new ids"), "{message}");
    }
}
