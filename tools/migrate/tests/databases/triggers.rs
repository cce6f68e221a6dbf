//! Tests that no phase relies on a trigger that is missing or disabled, and that the way on repairs the
//! rows that were written meanwhile.

use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Links;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;
use idgen_migrate::{Failpoints, Migration, Options, Phase};
use tokio::runtime::Handle;

use crate::answered::survey;
use crate::dump::rows;
use crate::obstacles::closed;
use crate::server::{Database, run, run_past_triggers};
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// `a` may lack its reference, and `b` may not.
const SCHEMA: &str = "CREATE TABLE p (id INT PRIMARY KEY, n INT); \
    CREATE TABLE a (n INT PRIMARY KEY, p INT, CONSTRAINT of_a FOREIGN KEY (p) REFERENCES p (id)); \
    CREATE TABLE b (n INT PRIMARY KEY, p INT NOT NULL UNIQUE, CONSTRAINT of_b FOREIGN KEY (p) REFERENCES p (id)); \
    INSERT INTO p VALUES (1, 1), (2, 2), (3, 3); INSERT INTO a VALUES (1, 1), (2, 2); INSERT INTO b VALUES (1, 1), (2, 2)";

/// The targets that stand for the methods of migration that an engine has.
pub(crate) async fn methods(engine: Engine) -> Vec<Target> {
    let mut trial = Trial::new(engine, "CREATE TABLE p (id INT PRIMARY KEY)").await;
    let mut methods = Vec::new();
    for target in [flakes(), Target::bigint()] {
        trial.wish.target = target.clone();
        let is_planned = survey(&mut trial.session, &trial.wish, &SystemClock).await.is_ok();
        methods.extend(is_planned.then_some(target));
    }
    methods
}

// No gate requires SQLite's trigger for REPLACE, which earlier releases did not create.
async fn ours(session: &mut Session, table: &str) -> Vec<String> {
    let all = match session.engine() {
        Engine::Postgres => "tgname::text AS name FROM pg_trigger WHERE tgrelid::regclass::text",
        Engine::MariaDb => {
            "trigger_name AS name FROM information_schema.triggers \
             WHERE event_object_schema = DATABASE() AND event_object_table"
        }
        Engine::Sqlite => "name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name",
    };
    rows(
        session,
        &format!("SELECT name FROM (SELECT {all} = '{table}') t WHERE name LIKE '%idgen%' AND name NOT LIKE '%replace'"),
    )
    .await
}

/// Drops, disables or enables one of the migration's triggers on a table, or all. Returns whether there
/// was any.
pub(crate) async fn lose(
    session: &mut Session,
    table: &str,
    how: &str,
    which: Option<usize>,
) -> bool {
    let all = ours(session, table).await.into_iter().enumerate();
    let chosen = Vec::from_iter(all.filter(|(i, _)| which.is_none_or(|it| it == *i)));
    for (_, name) in &chosen {
        let sql = match (how, session.engine()) {
            ("drop", Engine::Postgres) => format!("DROP TRIGGER \"{name}\" ON {table}"),
            ("drop", _) => format!("DROP TRIGGER {name}"),
            _ => format!("ALTER TABLE {table} {how} TRIGGER \"{name}\""),
        };
        run(session, &sql).await;
    }
    !chosen.is_empty()
}

/// Lets a client act once, just before the step with this number. The count goes on across commands.
pub(crate) fn before_step(
    trial: &Trial,
    step: usize,
    act: impl AsyncFn(&mut Session) + Send + Sync + 'static,
) -> Failpoints {
    let count = AtomicUsize::new(0);
    let is_due = move |place: &str| {
        place.starts_with("before: ") && count.fetch_add(1, Ordering::Relaxed) == step
    };
    acting_at(trial, is_due, act)
}

fn acting_at(
    trial: &Trial,
    is_due: impl Fn(&str) -> bool + Send + Sync + 'static,
    act: impl AsyncFn(&mut Session) + Send + Sync + 'static,
) -> Failpoints {
    let client = AssertUnwindSafe((trial.database.address.clone(), is_due, act));
    Failpoints::default().visited_by(move |place| {
        let (address, is_due, act) = &*client;
        if is_due(place) {
            let visit = async { act(&mut Session::connect(address).await.unwrap()).await };
            tokio::task::block_in_place(|| Handle::current().block_on(visit));
        }
    })
}

fn options(accepted: &[&str]) -> Options {
    Options { workers: 1, duty: Some(1.0), ..accepting(&[accepted, &["fence", "shadow"]].concat()) }
}

async fn migrated_to(engine: Engine, target: Target, phase: Phase) -> (Trial, Migration) {
    let trial = Trial::of(engine, SCHEMA, "p", target).await;
    let plan = trial.plan().await;
    let mut migration =
        Migration::begin(&trial.database.address, &plan, options(&[])).await.unwrap();
    migration.advance_to(phase).await.unwrap();
    (trial, migration)
}

async fn reopened(trial: &Trial, migration: Migration, options: Options) -> Migration {
    drop(migration);
    Migration::open(&trial.database.address, "p", options).await.unwrap()
}

async fn adopt(migration: &mut Migration) -> Result<Vec<String>, String> {
    migration.adopt(&Links::default()).await.map(|it| it.0).map_err(|error| error.to_string())
}

/// Ends the migration. Lists the rows of `table`, each with the number of the row that it refers to.
async fn end(trial: &mut Trial, migration: &mut Migration, table: &str) -> String {
    migration.advance_to(Phase::Contracted).await.unwrap();
    let suffix = if migration.plan().widens() { "" } else { "_new" };
    let query = format!("SELECT t.n, p.n FROM {table} t LEFT JOIN p ON p.id{suffix} = t.p{suffix}");
    rows(&mut trial.session, &query).await.join(" ")
}

/// No gate requires the trigger that checks deletes, because earlier releases did not create it.
fn is_against_stale_ids(trigger: &str) -> bool {
    trigger.ends_with("_00") || trigger.ends_with("_00_delete")
}

async fn each_trigger_is_missed_and_restored(engine: Engine) {
    for target in methods(engine).await {
        let (mut trial, mut migration) = migrated_to(engine, target, Phase::Planned).await;
        for phase in [Phase::Expanded, Phase::Constrained, Phase::Swapped] {
            if migration.advance_to(phase).await.unwrap().is_empty() {
                continue;
            }
            for table in ["p", "a"] {
                let all = ours(&mut trial.session, table).await;
                assert!(!all.is_empty(), "{table} at {phase}");
                for (number, name) in all.iter().enumerate() {
                    if is_against_stale_ids(name) {
                        continue;
                    }

                    let disables = engine == Engine::Postgres && phase == Phase::Constrained;
                    lose(
                        &mut trial.session,
                        table,
                        if disables { "disable" } else { "drop" },
                        Some(number),
                    )
                    .await;
                    let found = closed(&mut migration).await;
                    assert!(found.contains("lost its triggers"), "{name} at {phase}: {found}");
                    adopt(&mut migration).await.unwrap();
                    assert_eq!(ours(&mut trial.session, table).await, all);
                }
            }
        }
        assert_eq!(end(&mut trial, &mut migration, "a").await, "1|1 2|2");
    }
}

async fn before_apps_write_new_ids_every_row_is_repaired(engine: Engine) {
    for target in methods(engine).await {
        let phase = if target == Target::bigint() { Phase::Constrained } else { Phase::Expanded };
        let (mut trial, mut migration) = migrated_to(engine, target, phase).await;
        trial
            .run("INSERT INTO p (id, n) VALUES (4, 4); INSERT INTO a (n, p) VALUES (3, 4), (4, 4)")
            .await;
        lose(&mut trial.session, "a", "drop", None).await;
        lose(&mut trial.session, "b", "drop", None).await;
        // The rows of `b` exchange their unique values.
        let writes = "INSERT INTO a (n, p) VALUES (5, 2); UPDATE a SET p = 1 WHERE n = 3; \
            UPDATE a SET p = NULL WHERE n = 4; DELETE FROM a WHERE n = 2; \
            UPDATE b SET p = 3 WHERE n = 1; UPDATE b SET p = 1 WHERE n = 2; UPDATE b SET p = 2 WHERE n = 1";
        trial.run(writes).await;
        migration = reopened(&trial, migration, options(&[])).await;
        adopt(&mut migration).await.unwrap();
        assert_eq!(end(&mut trial, &mut migration, "a").await, "1|1 3|1 4|- 5|2");
        assert_eq!(end(&mut trial, &mut migration, "b").await, "1|2 2|1");
    }
}

async fn a_key_gets_the_id_that_its_trigger_would_have_made(engine: Engine) {
    // PostgreSQL refuses such a row from `constrained` on.
    let last = if engine == Engine::Postgres { Phase::Backfilled } else { Phase::Swapped };
    for phase in [Phase::Backfilling, last] {
        let (mut trial, mut migration) = migrated_to(engine, flakes(), phase).await;
        lose(&mut trial.session, "p", "drop", None).await;
        trial.run("INSERT INTO p (id, n) VALUES (4, 4)").await;
        adopt(&mut migration).await.unwrap();
        trial.run("INSERT INTO a (n, p) VALUES (3, 4)").await;
        assert_eq!(end(&mut trial, &mut migration, "a").await, "1|1 2|2 3|4");
        assert_eq!(trial.count("p WHERE id_new > 0").await, 4);
    }
}

async fn rows_that_have_bypassed_working_triggers_get_their_ids(engine: Engine) {
    let (mut trial, mut migration) = migrated_to(engine, flakes(), Phase::Backfilled).await;
    let filled = "SELECT id_new FROM p WHERE id < 3";
    let before = rows(&mut trial.session, filled).await;
    run_past_triggers(&mut trial.session, "p", 0, "UPDATE p SET id_new = NULL WHERE id = 3").await;
    let refer = "UPDATE a SET p = 3, p_new = NULL WHERE n = 2";
    run_past_triggers(&mut trial.session, "p", 1, refer).await;
    assert!(closed(&mut migration).await.contains("with `idgen migrate adopt p`"));
    adopt(&mut migration).await.unwrap();
    assert_eq!(rows(&mut trial.session, filled).await, before);
    assert_eq!(end(&mut trial, &mut migration, "a").await, "1|1 2|3");
}

async fn a_key_that_has_lost_all_its_ids_gets_none_of_the_present_time(engine: Engine) {
    let (mut trial, mut migration) = migrated_to(engine, flakes(), Phase::Backfilled).await;
    run_past_triggers(&mut trial.session, "p", 0, "UPDATE p SET id_new = NULL").await;
    assert!(closed(&mut migration).await.contains("triggers; roll back to planned"));
    _ = adopt(&mut migration).await;
    assert_eq!(trial.count("p WHERE id_new IS NULL").await, 3);
}

async fn the_operator_chooses_if_a_client_may_have_written_either_id(engine: Engine) {
    for (side, expected) in [("old", "1|1 2|3"), ("new", "1|- 2|2")] {
        let (mut trial, mut migration) = migrated_to(engine, flakes(), Phase::Swapped).await;
        lose(&mut trial.session, "a", "drop", None).await;
        trial.run("UPDATE a SET p_new = NULL WHERE n = 1; UPDATE a SET p = 3 WHERE n = 2").await;
        let found = adopt(&mut migration).await.unwrap_err();
        assert!(
            found.contains("(n 1, p 1, p_new NULL)") && found.contains("2 rows of a"),
            "{found}"
        );
        let choice = found.split_once(&format!("to keep the {side} ids, run: ")).unwrap().1;
        trial.run(choice.split_once("; ").unwrap().0).await;
        if engine != Engine::Sqlite {
            assert!(closed(&mut migration).await.contains("run `idgen migrate adopt` again"));
            adopt(&mut migration).await.unwrap();
        }
        assert_eq!(end(&mut trial, &mut migration, "a").await, expected);
    }
}

/// Accepting `schema` must not let the last phase begin either.
async fn the_last_phase_checks_again(engine: Engine) {
    for target in methods(engine).await {
        let (mut trial, migration) = migrated_to(engine, target, Phase::OldWritesStopped).await;
        let mut migration = reopened(&trial, migration, options(&["schema"])).await;
        lose(&mut trial.session, "a", "drop", None).await;
        assert!(closed(&mut migration).await.contains("would lose writes"));
        adopt(&mut migration).await.unwrap();

        let is_last_moment = |place: &str| {
            [
                "before: replace the",
                "before: drop the triggers, and",
                "before: recreate",
                "before: drop the old ids of a",
            ]
            .iter()
            .any(|start| place.starts_with(start))
        };
        let failpoints = acting_at(&trial, is_last_moment, async |session: &mut Session| {
            let is_postgres = session.engine() == Engine::Postgres;
            lose(session, "a", if is_postgres { "disable" } else { "drop" }, None).await;
            run(session, "UPDATE a SET p = 3 WHERE n = 1").await;
            lose(session, "a", "enable", None).await;
        });
        migration = reopened(&trial, migration, Options { failpoints, ..options(&[]) }).await;
        let error = migration.advance().await.unwrap_err().to_string();
        assert!(error.contains("lost a trigger") && error.contains("advance again"), "{error}");

        migration = reopened(&trial, migration, options(&[])).await;
        for _ in 0..3 {
            let mut found = match migration.advance().await {
                Ok(_) => break,
                Err(error) => error.to_string(),
            };
            if found.contains("migrate adopt") {
                found = adopt(&mut migration).await.err().unwrap_or_default();
            }
            if let Some((_, choice)) = found.split_once("to keep the old ids, run: ") {
                trial.run(choice.split_once("; ").unwrap().0).await;
            }
        }
        assert_eq!(end(&mut trial, &mut migration, "a").await, "1|3 2|2");
    }
}

crate::every_engine!(
    schemas: each_trigger_is_missed_and_restored,
    before_apps_write_new_ids_every_row_is_repaired,
    a_key_gets_the_id_that_its_trigger_would_have_made,
    rows_that_have_bypassed_working_triggers_get_their_ids,
    a_key_that_has_lost_all_its_ids_gets_none_of_the_present_time,
    the_operator_chooses_if_a_client_may_have_written_either_id,
    the_last_phase_checks_again
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_wide_column_comes_back_with_its_trigger() {
    for (phase, again) in
        [(Phase::Backfilled, "ALTER TABLE b ADD p_new bigint"), (Phase::Constrained, "")]
    {
        let (mut trial, mut migration) =
            migrated_to(Engine::Postgres, Target::bigint(), phase).await;
        trial.run(&format!("ALTER TABLE b DROP COLUMN p_new CASCADE; {again}")).await;
        assert!(closed(&mut migration).await.contains("idgen migrate adopt"));
        adopt(&mut migration).await.unwrap();
        migration.advance_to(Phase::Constrained).await.unwrap();
        let failpoints = before_step(&trial, 0, async |session: &mut Session| {
            run(session, "UPDATE b SET p = 3 WHERE n = 1").await;
        });
        migration = reopened(&trial, migration, Options { failpoints, ..options(&[]) }).await;
        assert_eq!(end(&mut trial, &mut migration, "b").await, "1|3 2|2");
        for refused in ["INSERT INTO b (n, p) VALUES (3, 2)", "INSERT INTO b (n) VALUES (3)"] {
            trial.session.run(refused).await.unwrap_err();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_wide_copy_that_differs_is_repaired() {
    let (mut trial, mut migration) =
        migrated_to(Engine::Postgres, Target::bigint(), Phase::Constrained).await;
    lose(&mut trial.session, "a", "disable", None).await;
    trial.run("UPDATE a SET p = 3 WHERE n = 1").await;
    lose(&mut trial.session, "a", "enable", None).await;
    assert!(
        closed(&mut migration).await.contains("lost its triggers"),
        "they were in the mode ALWAYS"
    );
    lose(&mut trial.session, "a", "enable always", None).await;
    assert!(
        closed(&mut migration).await.contains("differs: repair that with `idgen migrate adopt p`")
    );
    assert_eq!(adopt(&mut migration).await.unwrap(), ["the ids of 1 row"]);
    assert_eq!(end(&mut trial, &mut migration, "a").await, "1|3 2|2");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_trigger_that_went_before_the_exchange_keeps_the_narrow_tables() {
    let (mut trial, migration) =
        migrated_to(Engine::MariaDb, Target::bigint(), Phase::Constrained).await;
    let trigger = ours(&mut trial.session, "a").await.remove(0);
    // No place lies between the check and the exchange. The trigger stays with the narrow table.
    let is_exchanged = |place: &str| place.starts_with("after: replace the tables");
    let failpoints = acting_at(&trial, is_exchanged, async move |session: &mut Session| {
        run(session, &format!("DROP TRIGGER {trigger}")).await;
    });
    let mut migration = reopened(&trial, migration, Options { failpoints, ..options(&[]) }).await;
    if trial.session.is_mysql() {
        // MySQL checks and exchanges under one lock.
        return assert_eq!(end(&mut trial, &mut migration, "a").await, "1|1 2|2");
    }
    let narrow =
        "information_schema.tables WHERE table_schema = DATABASE() AND table_name LIKE '%narrow%'";
    for _ in 0..2 {
        let found = closed(&mut migration).await;
        assert!(
            found.starts_with("a (now idgen_migrate_narrow") && found.contains("--accept triggers"),
            "{found}"
        );
        assert_eq!((trial.count(narrow).await, ours(&mut trial.session, "a").await.len()), (3, 0));
        migration = reopened(&trial, migration, options(&[])).await;
    }
    migration = reopened(&trial, migration, options(&["triggers"])).await;
    assert_eq!(end(&mut trial, &mut migration, "a").await, "1|1 2|2");
    assert_eq!(trial.count(narrow).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_trigger_that_the_user_may_not_see_is_not_missing() {
    for target in methods(Engine::MariaDb).await {
        let database = Database::on(Engine::MariaDb, "IDGEN_TEST_MYSQL_LOGGING").await;
        let mut trial = Trial::within(database, SCHEMA).await;
        trial.wish.target = target;
        trial.begin(&[]).await.advance().await.unwrap();
        let (server, name) =
            trial.database.address.split_once('@').unwrap().1.split_once('/').unwrap();
        let (user, reader) = (format!("{name}@'%'"), format!("mysql://{name}@{server}/{name}"));
        trial
            .run(&format!("CREATE USER {user}; GRANT SELECT, REFERENCES ON {name}.* TO {user}"))
            .await;
        assert_eq!(ours(&mut Session::connect(&reader).await.unwrap(), "a").await, [""; 0]);
        let mut migration = Migration::open(&reader, "p", options(&[])).await.unwrap();
        let mut is_open = async || migration.status().await.unwrap().gate[0].open;
        assert!(is_open().await);
        lose(&mut trial.session, "a", "drop", Some(0)).await;
        assert!(!is_open().await);
        trial.run(&format!("DROP USER {user}")).await;
    }
}
