//! Tests of a stored plan in which one property cannot be parsed.

use idgen_migrate::app::Live;
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Migration, Phase};

use crate::course::{advance_to, back_to_planned};
use crate::declared::begin;
use crate::every_engine;
use crate::instances::own;
use crate::trial::{PAIR, Trial, accepting};

/// The column `e.p_id` refers to `p` without a foreign key, and `e.remark` holds no ids.
const DECLARED: &str = "CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1), (2); \
    CREATE TABLE e (n INT PRIMARY KEY, p_id INT, remark VARCHAR(20)); INSERT INTO e VALUES (7, 1, 'a')";

async fn declared_at(engine: Engine, phase: Phase) -> Trial {
    let mut trial = Trial::new(engine, DECLARED).await;
    let links = Links::default().reference("e.p_id").dismiss("e.remark");
    advance_to(&mut begin(&mut trial, &links).await, phase).await;
    trial
}

/// Replaces a word in the stored plan, which stays valid JSON, and opens the migration.
async fn open_with(trial: &mut Trial, word: &str, other: &str) -> Migration {
    let state = own(trial.session.engine(), "state");
    trial.run(&format!("UPDATE {state} SET plan = replace(plan, '{word}', '{other}')")).await;
    Migration::open(&trial.database.address, "p", accepting(&[])).await.unwrap()
}

#[track_caller]
fn assert_damaged<T: std::fmt::Debug>(result: Result<T, Error>, property: &str) {
    let error = result.unwrap_err().to_string();
    assert!(error.contains(&format!("property '{property}")), "{error}");
}

async fn damage_stops_advance_but_not_status_or_a_rollback(engine: Engine) {
    let mut trial = declared_at(engine, Phase::DualWrite).await;
    let mut migration = open_with(&mut trial, "zero", "nought").await;

    assert_damaged(migration.advance().await, "declared 1 p_id");
    assert_damaged(migration.check().await, "declared 1 p_id");
    assert_damaged(migration.adopt(&Links::default()).await, "declared 1 p_id");

    let gate = migration.status().await.unwrap().gate;
    assert!(gate.len() == 1 && gate[0].name == "damaged" && !gate[0].open, "{gate:?}");

    // The rollback stores the plan again, which must not hide the damage.
    migration.roll_back().await.unwrap();
    assert_damaged(migration.advance().await, "declared 1 p_id");

    back_to_planned(&mut migration).await;
    trial.session.run("SELECT id_new FROM p").await.unwrap_err();
    migration.forget().await.unwrap();
}

async fn an_app_follows_a_damaged_plan(engine: Engine) {
    let mut trial = declared_at(engine, Phase::DualWrite).await;
    open_with(&mut trial, "zero", "nought").await;

    let live = Live::join(&trial.database.address, "p", "web-1").await.unwrap();
    assert_eq!(live.moment().unwrap().phase(), Phase::DualWrite);
}

async fn a_rollback_that_needs_the_damaged_part_waits_for_its_backup(engine: Engine) {
    let mut trial = declared_at(engine, Phase::Verified).await;
    let mut migration = open_with(&mut trial, "zero", "nought").await;

    // Leaving `constrained` creates the triggers again, from the declaration.
    assert_eq!(migration.roll_back().await.unwrap().to, Phase::Constrained);
    assert_damaged(migration.roll_back().await, "declared 1 p_id");
    assert_eq!((migration.phase(), migration.under_way()), (Phase::Constrained, None));

    drop(migration);
    advance_to(&mut open_with(&mut trial, "nought", "zero").await, Phase::Contracted).await;
}

#[tokio::test]
async fn a_damaged_role_can_be_declared_again() {
    let mut trial = declared_at(Engine::Sqlite, Phase::Expanded).await;
    let mut migration = open_with(&mut trial, "no-ids", "none").await;
    assert_damaged(migration.advance().await, "role e.remark");
    assert_damaged(migration.roll_back().await, "role e.remark");

    migration.dismiss("e.remark").await.unwrap();
    back_to_planned(&mut migration).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_a_widening_with_damaged_definitions_shows_its_status() {
    let mut trial = Trial::of(Engine::MariaDb, PAIR, "p", Target::bigint()).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Expanded).await;

    let mut migration = open_with(&mut trial, "widened", "wider").await;
    assert_eq!(migration.status().await.unwrap().gate[0].name, "damaged");
    assert_damaged(migration.advance().await, "originals");
    assert_damaged(migration.roll_back().await, "originals");
}

every_engine!(
    damage_stops_advance_but_not_status_or_a_rollback,
    an_app_follows_a_damaged_plan,
    a_rollback_that_needs_the_damaged_part_waits_for_its_backup
);
