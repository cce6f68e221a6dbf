//! Tests deleting rows that a composite foreign key refers to. During a migration, that key exists
//! twice: on the old ids and on the new ids. The old key's ON DELETE action must take effect,
//! whichever key the server processes first.

use idgen_migrate::plan::Risk;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Options, Phase};

use crate::course::advance_to;
use crate::dump::{self, rows};
use crate::references::{mismatched, planned, quick_options};
use crate::server::{Database, run};

/// Customers, their numbered items, and rows that refer to the items.
async fn shop(on_delete: &str) -> (Database, Session) {
    let database = Database::new(Engine::Postgres).await;
    let mut session = database.session().await;
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id))",
        "CREATE TABLE p (c_id BIGINT NOT NULL, n INTEGER NOT NULL, CONSTRAINT p_pkey PRIMARY KEY (c_id, n), \
         CONSTRAINT p_c FOREIGN KEY (c_id) REFERENCES c (id))",
        &format!(
            "CREATE TABLE q (k INTEGER NOT NULL, c_id BIGINT DEFAULT 2, n INTEGER DEFAULT 7, CONSTRAINT q_pkey PRIMARY KEY (k), \
             CONSTRAINT q_p FOREIGN KEY (c_id, n) REFERENCES p (c_id, n) ON DELETE {on_delete})"
        ),
        "INSERT INTO c VALUES (1), (2)",
        "INSERT INTO p VALUES (1, 1), (2, 7)",
        // Make PostgreSQL process the old foreign key after the new one. Foreign keys are internal
        // triggers that fire in the order of their names, so rename the old triggers to sort last.
        //
        // Real databases can have this order too. Trigger names contain an increasing number, but
        // are sorted as text: an old 99999 comes after a new 100000.
        "DO $$ DECLARE of record; BEGIN FOR of IN SELECT tgname, tgrelid::regclass AS t FROM pg_trigger \
         WHERE tgisinternal AND tgname LIKE '%\\_a\\_%' LOOP EXECUTE format('ALTER TRIGGER %I ON %s RENAME TO %I', \
         of.tgname, of.t, replace(of.tgname, '_a_', '_a_9')); END LOOP; END $$",
    ] {
        run(&mut session, sql).await;
    }
    (database, session)
}

async fn check_deletion_in_every_phase(on_delete: &str, expected_rows: &[&str]) {
    let (database, mut session) = shop(on_delete).await;
    let before = dump::schema(&database).await;
    let plan = planned(&database, "c").await;
    let accepted = ["lost", "shadow"].map(String::from).into();
    let stopping: Vec<_> = plan.findings.iter().filter(|found| found.risk == Risk::Stop).collect();
    assert!(stopping.iter().all(|found| found.what.contains("has the default")), "{stopping:?}");
    let options = Options { accepted, ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    // For SET DEFAULT, stop before `swapped`. From that phase on, the action applies to the new
    // column, which has no default. The plan warns about this.
    let last = if on_delete == "SET DEFAULT" { 8 } else { 10 };
    for phase in &Phase::ALL[1..last] {
        advance_to(&mut migration, *phase).await;
        check_deletion(&mut session, on_delete, expected_rows, phase.name()).await;
        if *phase >= Phase::Backfilled {
            assert_eq!(mismatched(&mut session, "q", "c_id").await, 0, "{on_delete}, {phase}");
        }
    }
    while migration.phase() > Phase::Planned {
        migration.roll_back().await.unwrap();
        let name = migration.phase().name();
        check_deletion(&mut session, on_delete, expected_rows, name).await;
    }
    assert_eq!(dump::schema(&database).await, before);
    advance_to(&mut migration, Phase::Contracted).await;
    let names = "SELECT count(*) FROM pg_trigger WHERE tgisinternal AND tgname LIKE '%\\_b\\_%'";
    assert_eq!(session.number(names, &[]).await.unwrap(), 0);
}

async fn check_deletion(
    session: &mut Session,
    on_delete: &str,
    expected_rows: &[&str],
    phase: &str,
) {
    run(session, "INSERT INTO p (c_id, n) VALUES (1, 2)").await;
    run(session, "INSERT INTO q (k, c_id, n) VALUES (1, 1, 2)").await;
    run(session, "DELETE FROM p WHERE n = 2").await;
    let found = rows(session, "SELECT c_id, n FROM q").await;
    assert_eq!(found, expected_rows, "{on_delete}, {phase}");
    run(session, "DELETE FROM q").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_composite_foreign_keys_act_on_deletions_in_every_phase() {
    check_deletion_in_every_phase("SET NULL", &["-|-"]).await;
    check_deletion_in_every_phase("SET NULL (c_id)", &["-|2"]).await;
    check_deletion_in_every_phase("SET NULL (n)", &["1|-"]).await;
    check_deletion_in_every_phase("SET DEFAULT", &["2|7"]).await;
    check_deletion_in_every_phase("CASCADE", &[]).await;
}
