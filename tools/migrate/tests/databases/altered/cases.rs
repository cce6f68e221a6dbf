//! Tests changes of the schema at awkward moments, and changes that `adopt` cannot follow.

use std::panic::AssertUnwindSafe;

use idgen_migrate::plan::Links;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};
use tokio::runtime::Handle;

use super::{begin, catalog, reopen, table};
use crate::course::{advance_to, back_to_planned};
use crate::instances::own;
use crate::obstacles::closed;
use crate::server::run;
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

async fn at(engine: Engine, phase: Phase) -> (Trial, Migration) {
    let trial = Trial::of(engine, &table::schema(engine), "users", flakes()).await;
    let mut migration = begin(&trial, &[]).await;
    advance_to(&mut migration, phase).await;
    (trial, migration)
}

/// Returns the statements of these changes, for the originals or for the twins.
fn sql_of(engine: Engine, names: &[&str], suffix: &str) -> String {
    let changes = table::changes(engine).filter(|change| names.contains(&change.name));
    changes.map(|change| change.sql(suffix)).collect::<Vec<_>>().join("; ")
}

async fn assert_orders_protect_their_user(trial: &mut Trial) {
    trial.session.run("DELETE FROM users WHERE n = 1").await.unwrap_err();
    assert_eq!(trial.count("orders").await, 2);
}

/// The text of the check `schema` in the next gate, which must be open.
async fn warning(migration: &mut Migration) -> String {
    let check = migration.status().await.unwrap().gate.remove(0);
    assert!(check.open, "{check:?}");
    check.found
}

async fn different_changes_of_both_sides_close_the_gate(engine: Engine) {
    let (mut trial, mut migration) = at(engine, Phase::Verified).await;
    trial.run(&sql_of(engine, &["change the columns of an index"], "")).await;
    trial.run(&sql_of(engine, &["drop an index"], "_new")).await;
    let refused = migration.adopt(&Links::default()).await.unwrap_err().to_string();
    for message in [refused, closed(&mut migration).await] {
        assert!(
            message.contains("orders_by_new") && message.contains("the same change"),
            "{message}"
        );
    }
    trial.run("CREATE INDEX orders_by_new ON orders (user_id_new, x DESC)").await;
    advance_to(&mut migration, Phase::Contracted).await;
    migration.rename().await.unwrap();
    assert!(
        catalog(&mut trial).await.iter().any(|it| it.contains("orders_by") && it.contains("DESC"))
    );
}

async fn a_rollback_keeps_a_change_that_was_not_adopted(engine: Engine) {
    let (mut trial, mut migration) = at(engine, Phase::Swapped).await;
    let suffix = if engine == Engine::Postgres { "_new" } else { "" };
    trial.run(&sql_of(engine, &["change a foreign key"], suffix)).await;
    trial.run(&sql_of(engine, &["rename an index", "forbid NULL"], "")).await;
    back_to_planned(&mut migration).await;
    assert_orders_protect_their_user(&mut trial).await;
    let left = catalog(&mut trial).await.concat();
    assert!(left.contains("orders_sorted") && !left.contains("_new"), "{left}");
}

async fn an_interrupted_adoption_keeps_each_change(engine: Engine) {
    let names = ["change a foreign key", "make an index unique", "rename an index", "allow NULL"];
    let (mut original, migration) = at(engine, Phase::Planned).await;
    migration.forget().await.unwrap();
    original.run(&sql_of(engine, &names, "")).await;
    let mut migration = begin(&original, &[]).await;
    advance_to(&mut migration, Phase::Contracted).await;
    migration.rename().await.unwrap();
    for suffix in ["", "_new"] {
        let (mut trial, migration) = at(engine, Phase::Swapped).await;
        drop(migration);
        trial.run(&sql_of(engine, &names, suffix)).await;
        for place in (0..).step_by(3) {
            let options = Options { failpoints: Failpoints::stop_at(place), ..accepting(&[]) };
            match reopen(&trial, options).await.adopt(&Links::default()).await {
                Ok(_) => break,
                Err(error) => assert!(matches!(error, Error::Failpoint(_)), "{place}: {error}"),
            }
        }
        assert_orders_protect_their_user(&mut trial).await;
        let mut migration = reopen(&trial, accepting(&[])).await;
        advance_to(&mut migration, Phase::Contracted).await;
        migration.rename().await.unwrap();
        assert_eq!(catalog(&mut trial).await, catalog(&mut original).await, "{suffix}");
    }
}

/// Options with which the app runs `sql` when the migration reaches a place that begins with `place`.
fn changing_at(trial: &Trial, place: &'static str, sql: String) -> Options {
    let once = AssertUnwindSafe(std::sync::Mutex::new(Some((trial.database.address.clone(), sql))));
    let failpoints = Failpoints::default().visited_by(move |reached| {
        let once = &once;
        let Some((address, sql)) = once.lock().unwrap().take_if(|_| reached.starts_with(place))
        else {
            return;
        };
        let change = async { run(&mut Session::connect(&address).await.unwrap(), &sql).await };
        tokio::task::block_in_place(|| Handle::current().block_on(change));
    });
    Options { failpoints, ..accepting(&[]) }
}

async fn a_change_after_the_last_gate_is_noticed(engine: Engine) {
    let (mut trial, migration) = at(engine, Phase::OldWritesStopped).await;
    drop(migration);
    // PostgreSQL compares under the lock, and MariaDB after the steps that prepare the phase.
    let place = match engine {
        Engine::Postgres => "before: drop the triggers, and drop the old ids",
        _ => "after: prepare for the end",
    };
    let options = changing_at(&trial, place, sql_of(engine, &["replace an index"], ""));
    let mut migration = reopen(&trial, options).await;
    migration.advance().await.unwrap_err();
    assert_eq!(migration.under_way(), None);
    assert!(closed(&mut migration).await.contains("carts_user_unique"));
    migration.adopt(&Links::default()).await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
    let second_cart = "INSERT INTO carts (id, user_id_new, n) SELECT 2, user_id_new, 2 FROM carts";
    trial.session.run(second_cart).await.unwrap_err();
}

async fn a_last_phase_that_has_begun_only_warns(engine: Engine) {
    let (trial, migration) = at(engine, Phase::OldWritesStopped).await;
    drop(migration);
    let mut place = 0;
    let mut migration = loop {
        let options = Options { failpoints: Failpoints::stop_at(place), ..accepting(&[]) };
        let mut migration = reopen(&trial, options).await;
        migration.advance().await.unwrap_err();
        if migration.under_way().is_some() {
            drop(migration);
            break reopen(&trial, accepting(&[])).await;
        }
        place += 1;
    };
    assert_eq!(warning(&mut migration).await, "the schema matches the plan");
    run(&mut trial.database.session().await, &sql_of(engine, &["forbid NULL"], "")).await;
    let evidence = migration.advance().await.unwrap();
    assert!(evidence.checks[0].found.contains("NOT NULL"), "{:?}", evidence.checks);
}

async fn what_an_earlier_plan_lacks_only_warns(engine: Engine) {
    let (mut trial, mut migration) = at(engine, Phase::Verified).await;
    let state = own(engine, "state");
    trial
        .run(&format!("UPDATE {state} SET plan = replace(plan, 'whole-definitions', 'unknown')"))
        .await;
    let descending = sql_of(engine, &["change the columns of an index"], "");
    trial.run(&descending.replace("x DESC", "n DESC")).await;
    assert!(warning(&mut migration).await.contains("index orders_by"));
    // Every release has recorded the actions of foreign keys.
    trial.run(&sql_of(engine, &["change a foreign key"], "")).await;
    assert!(closed(&mut migration).await.contains("orders_user"));
}

macro_rules! on_servers {
    ($($check:ident),+) => {
        $(mod $check {
            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "needs a PostgreSQL: scripts/test schemas"]
            async fn postgres() {
                super::$check(super::Engine::Postgres).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "needs a MariaDB: scripts/test schemas"]
            async fn mariadb() {
                super::$check(super::Engine::MariaDb).await;
            }
        })+
    };
}

on_servers!(
    different_changes_of_both_sides_close_the_gate,
    a_rollback_keeps_a_change_that_was_not_adopted,
    an_interrupted_adoption_keeps_each_change,
    a_change_after_the_last_gate_is_noticed,
    a_last_phase_that_has_begun_only_warns,
    what_an_earlier_plan_lacks_only_warns
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_rename_keeps_a_change_after_the_last_phase() {
    let (mut trial, mut migration) = at(Engine::MariaDb, Phase::Contracted).await;
    trial.run(&sql_of(Engine::MariaDb, &["change a foreign key"], "_new")).await;
    migration.rename().await.unwrap();
    assert_orders_protect_their_user(&mut trial).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_foreign_key_that_the_app_validates_stays_valid() {
    let (mut trial, mut migration) = at(Engine::Postgres, Phase::Verified).await;
    trial.run(&sql_of(Engine::Postgres, &["replace a foreign key"], "")).await;
    migration.adopt(&Links::default()).await.unwrap();
    assert_eq!(trial.count("pg_constraint WHERE NOT convalidated").await, 2);
    trial.run("ALTER TABLE orders VALIDATE CONSTRAINT orders_buyer").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("pg_constraint WHERE NOT convalidated").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_change_that_no_twin_can_have_is_a_finding() {
    for change in [
        "ALTER TABLE carts DROP CONSTRAINT carts_once, ADD CONSTRAINT carts_once UNIQUE (n, user_id) DEFERRABLE",
        "ALTER TABLE carts ADD CONSTRAINT elsewhere FOREIGN KEY (user_id) REFERENCES orders (id)",
    ] {
        let (mut trial, mut migration) = at(Engine::Postgres, Phase::Verified).await;
        trial.run(change).await;
        assert!(closed(&mut migration).await.contains("migrate adopt"), "{change}");
        let refused = migration.adopt(&Links::default()).await.unwrap_err().to_string();
        assert!(refused.contains("--accept lost"), "{refused}");
        drop(migration);
        let mut migration = reopen(&trial, accepting(&["lost"])).await;
        migration.adopt(&Links::default()).await.unwrap();
        advance_to(&mut migration, Phase::Contracted).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_changed_index_that_gets_no_twin_closes_the_last_gate() {
    let (mut trial, mut migration) = at(Engine::Postgres, Phase::Verified).await;
    let change = "DROP INDEX carts_user; CREATE UNIQUE INDEX carts_user ON carts (user_id) WHERE user_id > 1";
    trial.run(change).await;
    migration.adopt(&Links::default()).await.unwrap();

    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("index carts_user") && reasons.contains("(lost)"), "{reasons}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_changed_primary_key_must_be_undone() {
    let schema = "CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1); \
        CREATE TABLE a (p int REFERENCES p, n int, x int, PRIMARY KEY (p, n))";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Verified).await;
    trial.run("ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (p, x)").await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("a_pkey") && reasons.contains("undo"), "{reasons}");
    trial.run("ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (p, n)").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_change_just_before_the_swap_is_noticed() {
    let (mut trial, migration) = at(Engine::Postgres, Phase::ReadingNew).await;
    drop(migration);
    let change = sql_of(Engine::Postgres, &["drop a foreign key"], "");
    let options = changing_at(&trial, "before: make the new id the primary key", change);
    let mut migration = reopen(&trial, options).await;
    migration.advance().await.unwrap_err();
    assert!(closed(&mut migration).await.contains("roll back the unfinished phase"));
    migration.roll_back().await.unwrap();
    migration.adopt(&Links::default()).await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("pg_constraint WHERE conname LIKE 'orders_user%'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_last_phase_that_has_failed_for_a_lock_can_be_finished() {
    let (trial, migration) = at(Engine::MariaDb, Phase::OldWritesStopped).await;
    drop(migration);
    let change = "ALTER TABLE orders ADD body TEXT, ADD FULLTEXT INDEX search (body)";
    let options = changing_at(&trial, "before: drop the old ids of orders", change.into());
    let mut migration = reopen(&trial, options).await;
    migration.advance().await.unwrap_err();
    assert_eq!(migration.under_way(), Some(Phase::Contracted));
    assert!(closed(&mut migration).await.contains("--accept locked"));
    drop(migration);
    reopen(&trial, accepting(&["locked"])).await.advance().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_changed_index_is_followed_after_the_advised_rollback() {
    let schema = "CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1); \
        CREATE TABLE orders (id INTEGER PRIMARY KEY, user_id INTEGER REFERENCES users (id), title TEXT); \
        CREATE INDEX by_user ON orders (user_id)";
    let mut trial = Trial::of(Engine::Sqlite, schema, "users", flakes()).await;
    let mut migration = begin(&trial, &[]).await;
    advance_to(&mut migration, Phase::Swapped).await;
    trial.run("DROP INDEX by_user; CREATE INDEX by_user ON orders (user_id, title)").await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("a definition that names user_id and title"), "{reasons}");
    assert!(reasons.contains("roll back to backfilled"), "{reasons}");
    let refusal = migration.adopt(&Links::default()).await.unwrap_err().to_string();
    for message in [reasons, refusal] {
        let mut rollbacks = message.split("roll back ").skip(1);
        assert!(rollbacks.all(|advice| advice.starts_with("to backfilled")), "{message}");
    }
    while migration.phase() > Phase::Backfilled {
        migration.roll_back().await.unwrap();
    }
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("pragma_index_info('by_user')").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_kept_key_needs_no_time_of_creation_after_verified() {
    let schema = "CREATE TABLE p (id INTEGER PRIMARY KEY, created_at INTEGER NOT NULL); \
        INSERT INTO p VALUES (1, 1700000000)";
    let mut trial = Trial::new(Engine::Sqlite, schema).await;
    trial.wish.keep_key = true;
    let mut migration = trial.begin(&[]).await;
    assert_eq!(migration.plan().order_columns()[0].name, "created_at");
    advance_to(&mut migration, Phase::Verified).await;
    trial.run("ALTER TABLE p RENAME created_at TO born").await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    trial.run("INSERT INTO p (born) VALUES (1700000001); UPDATE p SET born = born + 1").await;
    assert_eq!(trial.count("p WHERE id_new IS NOT NULL").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_rollback_needs_no_lock_for_a_stored_column() {
    let (mut trial, mut migration) = at(Engine::MariaDb, Phase::Verified).await;
    trial.run("ALTER TABLE users ADD twice INT AS (n * 2) STORED").await;
    back_to_planned(&mut migration).await;
    assert_eq!(trial.count("users WHERE twice = n * 2").await, 3);
}
