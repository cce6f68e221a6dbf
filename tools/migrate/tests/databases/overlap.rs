//! Tests that no new id is another row's old id, although rows are older than the epoch.

use idgen_core::Scheme;
use idgen_core::clock::{Clock, SystemClock};
use idgen_migrate::plan::Order;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Check, Evidence, Migration, Phase};
use idgen_snowflake::{Js53, Snowflake};

use crate::course::advance_to;
use crate::every_engine;
use crate::trial::{Trial, accepting};

/// Creates 100 rows from 2018, and 300 later ones whose keys begin at `first_key`.
pub(crate) async fn old_table(engine: Engine, target: Target, first_key: i64) -> Trial {
    let old = (1..=100).map(|n| format!("({n}, '2018-03-01 10:{:02}:{:02}')", n / 60, n % 60));
    let later = (first_key..first_key + 300).map(|key| format!("({key}, '2024-03-01 10:00:00')"));
    let schema = format!(
        "CREATE TABLE p (id BIGINT PRIMARY KEY, created_at TIMESTAMP NOT NULL); INSERT INTO p VALUES {}",
        old.chain(later).collect::<Vec<_>>().join(", ")
    );
    Trial::of(engine, &schema, "p", target).await
}

pub(crate) fn snowflakes() -> Target {
    Target::of(&Scheme::of::<Snowflake>()).unwrap()
}

/// Begins a migration whose old rows start at the epoch, as those of earlier releases do.
pub(crate) async fn begin_at_epoch(trial: &Trial, accepted: &[&str]) -> Migration {
    let mut plan = trial.plan().await;
    let Order::Time { believed, .. } = &mut plan.order else { panic!("{:?}", plan.order) };
    believed.0 = plan.target.epoch_millis;
    Migration::begin(&trial.database.address, &plan, accepting(accepted)).await.unwrap()
}

fn overlap_checks(evidence: Vec<Evidence>) -> Vec<Check> {
    let checks = evidence.into_iter().flat_map(|phase| phase.checks);
    checks.filter(|check| check.name == "overlap").collect()
}

async fn no_new_id_is_an_old_id(engine: Engine) {
    let js53 = Target::of(&Scheme::of::<Js53>()).unwrap();
    // The first keys surround the ids of tick 0, and the others those of the first tick beyond 2^32.
    for (target, first_key) in [
        (snowflakes(), 4_190_100),
        (snowflakes(), 4_303_351_700),
        (js53.clone(), 4_000),
        (js53, 4_294_975_400),
    ] {
        let mut trial = old_table(engine, target, first_key).await;
        let evidence = advance_to(&mut trial.begin(&[]).await, Phase::Verified).await;

        assert_eq!(overlap_checks(evidence), []);
        assert_eq!(trial.count(&format!("p WHERE id_new <= 2 * ({first_key} + 299)")).await, 0);
        assert_eq!(trial.count("p WHERE id_new <= 4294967296").await, 0);
        assert_eq!(trial.count("p a, p b WHERE a.id < b.id AND a.id_new >= b.id_new").await, 0);
    }
}

async fn equal_ids_that_remain_close_a_gate_once(engine: Engine) {
    let mut trial = old_table(engine, snowflakes(), 4_190_100).await;
    let mut migration = begin_at_epoch(&trial, &[]).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let reasons = crate::obstacles::closed(&mut migration).await;
    assert!(reasons.contains("100 rows of p have a new id"), "{reasons}");
    drop(migration);

    // The later gates only repeat what the operator has accepted.
    for (accepted, phase) in [(&["overlap"][..], Phase::Constrained), (&[], Phase::Contracted)] {
        let opened = Migration::open(&trial.database.address, "p", accepting(accepted)).await;
        let checks = overlap_checks(advance_to(&mut opened.unwrap(), phase).await);
        assert_eq!(checks.last().unwrap().open, accepted.is_empty(), "{checks:?}");
    }
    assert_eq!(trial.count("p WHERE id_new BETWEEN 4190208 AND 4190307").await, 100);
}

async fn rows_from_the_first_second_of_the_epoch_are_not_outlying(engine: Engine) {
    // The column holds Unix time, so the server's zone does not matter.
    let schema = "CREATE TABLE p (id INT PRIMARY KEY, created_at BIGINT); INSERT INTO p VALUES (1, 1577836800)";
    let findings = Trial::new(engine, schema).await.plan().await.findings;
    assert!(findings.iter().all(|found| !found.what.contains("outlying")), "{findings:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_old_rows_never_begin_after_the_time_of_the_plan() {
    // These ids pass 2^32 only 17 minutes after their epoch.
    let now = i64::try_from(SystemClock.wall().as_millis()).unwrap();
    let target = Target { epoch_millis: now, ..Target::of(&Scheme::of::<Js53>()).unwrap() };
    let plan = old_table(Engine::Sqlite, target, 4_000).await.plan().await;

    let Order::Time { believed: (earliest, latest), .. } = plan.order else { panic!() };
    assert_eq!(earliest, latest);
}

every_engine!(
    schemas:
    no_new_id_is_an_old_id,
    equal_ids_that_remain_close_a_gate_once,
    rows_from_the_first_second_of_the_epoch_are_not_outlying
);
