//! The changes that once lost a key, or led to advice without an end.

use idgen_migrate::Phase::{self, Backfilled, Planned, Swapped, Verified};
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;

use super::app::{App, options};
use super::operator::{Operator, statements_after};
use super::special_tables::{PREFIX_INDEX, VIRTUAL_TABLES};
use super::{Scenario, model};
use crate::altered::{catalog, reopen};
use crate::obstacles::closed;

fn scenario(engine: Engine, table: &str, phase: Phase, back_to: Phase) -> Scenario {
    let mut tables = model::tables();
    tables.retain(|it| ["users", table].contains(&it.name));
    Scenario::plain(engine, tables, phase, back_to)
}

/// Checks each change of this kind whose statements contain `part`. Returns the messages of all runs.
async fn check(scenario: &Scenario, kind: &str, part: &str) -> String {
    let mut changes = scenario.changes();
    changes.retain(|it| it.kind == kind && it.sql.contains(part));
    assert!(!changes.is_empty(), "{kind}: {part}");
    let mut messages = String::new();
    for change in changes {
        let made = vec![change];
        let operator = Operator::new(scenario.migrating(&made).await, scenario.phase, made);
        messages += &scenario.check(operator).await.unwrap_or_else(|fault| panic!("{fault}"));
    }
    messages
}

async fn a_unique_key_can_become_the_primary_key(engine: Engine) {
    for phase in [Verified, Swapped] {
        check(
            &scenario(engine, "tags", phase, phase),
            "make a key primary",
            "PRIMARY KEY (user_id,",
        )
        .await;
    }
}

async fn a_dropped_new_column_gets_its_ids_and_twins_again(engine: Engine) {
    let kind = if engine == Engine::Sqlite { "rebuild a table" } else { "lose a new column" };
    for phase in [Verified, Swapped] {
        let messages = check(&scenario(engine, "carts", phase, phase), kind, "carts").await;
        assert!(messages.contains("restore it with"), "{messages}");
    }
}

async fn a_rollback_brings_no_replaced_key_back(engine: Engine) {
    let scenario = scenario(engine, "orders", Swapped, Planned);
    let part = if engine == Engine::Sqlite { "orders_user" } else { "orders_user_new" };
    check(&scenario, "replace a foreign key", part).await;
    check(&scenario, "rename a key or an index", part).await;
    if engine == Engine::Postgres {
        check(&scenario, "rename a key or an index", "users_pkey").await;
    }
}

async fn an_index_must_give_up_the_name_of_a_twin(engine: Engine) {
    let scenario = scenario(engine, "carts", Backfilled, Backfilled);
    assert!(check(&scenario, "take the name of a twin", "").await.contains("another name"));
}

async fn a_dropped_table_can_be_created_again(engine: Engine) {
    check(&scenario(engine, "likes", Swapped, Swapped), "drop or rename a table", "DROP").await;
}

crate::every_engine!(
    schemas: a_unique_key_can_become_the_primary_key,
    a_dropped_new_column_gets_its_ids_and_twins_again,
    #[ignore = "slow: scripts/test schemas"]
    a_rollback_brings_no_replaced_key_back,
    an_index_must_give_up_the_name_of_a_twin,
    a_dropped_table_can_be_created_again
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_key_on_old_ids_succeeds_a_dropped_twin() {
    let scenario = scenario(Engine::Postgres, "orders", Swapped, Swapped);
    let messages =
        check(&scenario, "replace a foreign key", "DROP CONSTRAINT orders_user_new").await;
    assert!(!messages.contains("the same change"), "{messages}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_key_that_has_lost_its_ids_needs_a_backup() {
    for phase in [Verified, Swapped] {
        let scenario = scenario(Engine::Postgres, "carts", phase, phase);
        assert!(check(&scenario, "lose a new column", "backup").await.contains("from a backup"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_adoption_lists_what_it_drops_and_a_rollback_can_be_forced() {
    let mut app =
        scenario(Engine::Postgres, "orders", Phase::Constrained, Planned).migrating(&[]).await;
    app.trial.run("DROP INDEX orders_by_new").await;
    let mut migration = reopen(&app.trial, options(&[])).await;
    let (names, _) = migration.adopt(&Links::default()).await.unwrap();
    assert!(names.concat().contains("dropped the index orders_by"), "{names:?}");
    app.trial.run("ALTER TABLE orders ALTER user_id_new SET NOT NULL").await;
    assert!(migration.roll_back().await.unwrap_err().to_string().contains("--accept schema"));
    drop(migration);
    reopen(&app.trial, options(&["schema"])).await.roll_back().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_new_reason_for_a_lock_closes_the_last_gate() {
    let scenario = scenario(Engine::MariaDb, "orders", Verified, Verified);
    let messages = check(&scenario, "add a special index", "orders").await;
    assert!(messages.contains("contracted") && messages.contains("(locked)"), "{messages}");
    let messages = check(&scenario, "set an option", "orders ROW_FORMAT").await;
    assert!(messages.contains("copied online"), "{messages}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_operator_chooses_if_an_empty_column_has_lost_all_twins() {
    for (choice, rules) in [("keep", 3), ("drop", 0)] {
        let mut app = scenario(Engine::MariaDb, "carts", Verified, Verified).migrating(&[]).await;
        app.trial
            .run(
                "DELETE FROM carts; ALTER TABLE carts DROP FOREIGN KEY carts_user_new; \
             ALTER TABLE carts DROP user_id_new; ALTER TABLE carts ADD user_id_new BIGINT",
            )
            .await;
        let refused =
            reopen(&app.trial, options(&[])).await.adopt(&Links::default()).await.unwrap_err();
        let sql =
            statements_after(&refused.to_string(), &format!("to {choice} their originals, run: "));
        app.trial.run(&sql.unwrap()).await;
        let mut operator = Operator::new(app, Verified, Vec::new());
        operator.go_to(Phase::Contracted).await.unwrap();
        operator.app.end().await.unwrap();
        let mut lines = catalog(&mut operator.app.trial).await;
        lines.retain(|it| it.contains("user_id") && !it.contains("DEFAULT NULL"));
        assert_eq!(lines.len(), rules, "{lines:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_an_added_column_keeps_its_values() {
    for back_to in [Swapped, Planned] {
        let scenario = scenario(Engine::Sqlite, "orders", Swapped, back_to);
        assert_eq!(check(&scenario, "add a column", "UPDATE users").await, "");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_rebuild_that_fails_on_a_trigger_can_be_finished() {
    let scenario = scenario(Engine::Sqlite, "tags", Swapped, Swapped);
    let mut app = scenario.migrating(&[]).await;
    app.trial.session.run(&scenario.tables[1].rebuild()).await.unwrap_err();
    let message = closed(&mut reopen(&app.trial, options(&[])).await).await;
    app.trial.run(&statements_after(&message, "in new__tags, run: ").unwrap()).await;
    scenario.check(Operator::new(app, Swapped, Vec::new())).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_gate_names_each_remedy_once() {
    let scenario = scenario(Engine::Sqlite, "orders", Swapped, Swapped);
    let mut app = scenario.migrating(&[]).await;
    app.trial.run("DROP INDEX orders_by; CREATE INDEX orders_by ON orders (body, user_id)").await;
    let message = closed(&mut reopen(&app.trial, options(&[])).await).await;
    assert_eq!(message.matches("roll back to backfilled").count(), 1, "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_plan_names_a_full_text_index_and_its_rebuild() {
    let plain = scenario(Engine::Sqlite, "carts", Verified, Verified);
    let odd = Scenario {
        oddities: vec![VIRTUAL_TABLES],
        ..scenario(Engine::Sqlite, "carts", Verified, Verified)
    };
    App::new(&odd).await.trial.assert_finding("lost", "full-text index search holds").await;
    odd.check(Operator::new(odd.migrating(&[]).await, Verified, Vec::new())).await.unwrap();

    let mut app = plain.migrating(&[]).await;
    app.trial.run(VIRTUAL_TABLES).await;
    let mut migration = reopen(&app.trial, options(&[])).await;
    migration.advance_to(Phase::OldWritesStopped).await.unwrap();
    assert!(closed(&mut migration).await.contains("VALUES ('rebuild') (lost)"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_index_on_a_prefix_gives_way_and_its_foreign_key_stays() {
    let plain = scenario(Engine::MariaDb, "carts", Verified, Verified);
    let odd = Scenario { oddities: vec![PREFIX_INDEX], ..plain };
    let mut operator = Operator::new(odd.migrating(&[]).await, Verified, Vec::new());
    odd.finish(&mut operator).await.unwrap();
    let lines = catalog(&mut operator.app.trial).await;
    assert!(lines.iter().any(|it| it.contains("`posts_user` FOREIGN KEY")), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_long_unique_index_closes_the_gate_of_the_rename() {
    for (table, advice) in [("carts", "drop the index just for"), ("notes", "--accept locked")] {
        let mut app =
            scenario(Engine::MariaDb, table, Phase::Contracted, Planned).migrating(&[]).await;
        app.trial.run(&format!("ALTER TABLE {table} ADD path TEXT UNIQUE")).await;
        let error = reopen(&app.trial, options(&[])).await.rename().await.unwrap_err().to_string();
        assert!(error.contains(advice), "{error}");
        if table == "carts" {
            app.trial.run("ALTER TABLE carts DROP INDEX path").await;
        }
        reopen(&app.trial, options(&["locked"])).await.rename().await.unwrap();
    }
}
