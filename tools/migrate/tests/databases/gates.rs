//! Tests the checks before a phase change in cases that are easy to miss. For example, the app may
//! have made no shadow reads, or an old app version may write only to the referring tables.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock, SystemClock};
use idgen_migrate::app::Live;
use idgen_migrate::plan::Wish;
use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};

use crate::answered::survey;
use crate::clocks::{HOUR, moved};
use crate::course::advance_to;
use crate::every_engine;
use crate::references::{begun, planned, quick_options, shop};
use crate::server::{Database, run};
use crate::shop::flakes;

/// Tries to advance, expects failed checks, and returns their messages.
async fn closed(migration: &mut Migration) -> String {
    match migration.advance().await {
        Err(Error::Gate { reasons, .. }) => reasons,
        other => panic!("{other:?}"),
    }
}

async fn shadow_reads_are_required_and_their_counts_add_up(engine: Engine) {
    let database = shop(engine).await;
    let plan = planned(&database, "c").await;
    let strict = Options { accepted: Vec::new(), ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, strict).await.unwrap();
    advance_to(&mut migration, Phase::ReadingNew).await;
    assert!(migration.check().await.unwrap().iter().all(|check| check.open), "there is no app");

    let join = || Live::join(&database.address, "c", "web-1");
    let live = join().await.unwrap();
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("no shadow read") && reasons.contains("(shadow)"), "{reasons}");

    live.compare(&1, &2);
    live.refresh().await.unwrap();
    drop(live);
    // The counts of shadow reads must survive a restart of the instance.
    let live = join().await.unwrap();
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("1 of 1 shadow read differs"), "{reasons}");
    live.compare(&1, &1);
    live.refresh().await.unwrap();
    live.refresh().await.unwrap();
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("1 of 2 shadow reads differs"), "{reasons}");

    // A rollback resets the counts. Otherwise the one read that differed would still block the
    // migration after its cause was repaired.
    migration.roll_back().await.unwrap();
    live.refresh().await.unwrap();
    advance_to(&mut migration, Phase::ReadingNew).await;
    live.refresh().await.unwrap();
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("no shadow read"), "{reasons}");
    live.compare(&1, &1);
    live.refresh().await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
}

async fn counts_of_shadow_reads_are_reset_when_the_rollback_ends(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    let live = Live::join(&database.address, "c", "web-1").await.unwrap();
    live.compare(&1, &1);
    live.refresh().await.unwrap();
    drop(migration);
    for (stopped, phase, compared) in [(0, Phase::ReadingNew, 1), (1, Phase::Verified, 0)] {
        let options = Options { failpoints: Failpoints::stop_at(stopped), ..quick_options() };
        let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
        let error = migration.roll_back().await.unwrap_err();
        assert!(matches!(&error, Error::Failpoint(_)), "{error}");
        let status = migration.status().await.unwrap();
        let [instance] = &status.instances[..] else { panic!("{:?}", status.instances) };
        assert_eq!((status.phase, instance.compared), (phase, compared), "{error}");
    }
}

const SEEN: &str = "with only old ids at";

async fn references_by_old_ids_alone_are_detected(engine: Engine) {
    // After a write that has only old ids, the migration cannot advance until the period `quiet`
    // has passed. Make that period longer than the test, so that the migration stays blocked.
    let quiet = Options { quiet: Duration::from_secs(3_600), ..quick_options() };
    for written in [
        "INSERT INTO o (n, c_id) VALUES (50, 2)",
        "UPDATE o SET c_id = 2 WHERE n = 1",
        "UPDATE o SET c_id = NULL WHERE n = 1",
        "UPDATE c SET parent = 1 WHERE id = 3",
        "UPDATE c SET id = 4 WHERE id = 3",
    ] {
        let database = shop(engine).await;
        let mut session = database.session().await;
        run(&mut session, "INSERT INTO c (id) VALUES (3)").await;
        let mut migration = begun(&database).await;
        advance_to(&mut migration, Phase::Swapped).await;
        drop(migration);
        let open = Migration::open(&database.address, "c", quiet.clone()).await;
        let mut migration = open.unwrap();
        for sql in [
            "INSERT INTO o (n, c_id, c_id_new) SELECT 51, id, id_new FROM c WHERE id = 2",
            "INSERT INTO o (n, c_id_new) SELECT 52, id_new FROM c WHERE id = 2",
            "UPDATE o SET c_id = NULL, c_id_new = NULL WHERE n = 51",
            "UPDATE o SET c_id_new = (SELECT id_new FROM c WHERE id = 1) WHERE n = 52",
            "UPDATE o SET other = 7 WHERE n = 52",
            "INSERT INTO c (id_new) VALUES (1 << 62)",
        ] {
            run(&mut session, &sql.replace("1 << 62", &(1_u64 << 62).to_string())).await;
        }
        let reasons = closed(&mut migration).await;
        assert!(!reasons.contains(SEEN), "{reasons}");
        run(&mut session, written).await;
        let reasons = closed(&mut migration).await;
        assert!(
            reasons.contains(SEEN) && reasons.contains("(old-writers)"),
            "{written}: {reasons}"
        );
    }
}

async fn the_quiet_time_uses_the_databases_clock(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::Swapped).await;
    drop(migration);
    // The operator's clock is two hours ahead. By that clock the one-hour quiet time is over, but
    // by the database's clock it is not.
    let clock = Arc::new(ScriptedClock::at(moved(SystemClock.wall(), 2 * HOUR)));
    let ahead = Options { quiet: Duration::from_secs(3_600), clock, ..quick_options() };
    let mut migration = Migration::open(&database.address, "c", ahead).await.unwrap();
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("but references were watched for"), "{reasons}");
}

async fn a_partially_null_reference_refers_to_nothing(engine: Engine) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id))",
        "CREATE TABLE o (c_id BIGINT NOT NULL, n INTEGER NOT NULL, CONSTRAINT o_pkey PRIMARY KEY (c_id, n), \
         CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id))",
        "CREATE TABLE s (k INTEGER NOT NULL, c_id BIGINT, n INTEGER, CONSTRAINT s_pkey PRIMARY KEY (k), \
         CONSTRAINT s_o FOREIGN KEY (c_id, n) REFERENCES o (c_id, n))",
        "INSERT INTO c VALUES (1), (2)",
        "INSERT INTO o VALUES (1, 1), (2, 1)",
        "INSERT INTO s VALUES (1, 77, NULL), (2, 1, NULL), (3, 1, 1), (4, NULL, 1)",
    ] {
        run(&mut session, sql).await;
    }
    let mut migration = begun(&database).await;
    for (phase, key) in [(Phase::Backfilling, 10), (Phase::Constrained, 20), (Phase::Swapped, 30)] {
        advance_to(&mut migration, phase).await;
        run(&mut session, &format!("INSERT INTO s (k, c_id, n) VALUES ({key}, 88, NULL)")).await;
        run(&mut session, &format!("INSERT INTO s (k, c_id, n) VALUES ({}, 2, 1)", key + 1)).await;
        run(&mut session, &format!("UPDATE s SET c_id = 99 WHERE k = {key}")).await;
        if phase > Phase::Backfilling {
            // If neither column is NULL, the foreign key still applies: `o` has no row (88, 1).
            assert!(session.run("INSERT INTO s (k, c_id, n) VALUES (99, 88, 1)").await.is_err());
        }
    }
    migration.roll_back().await.unwrap();

    // The last gate stays closed while ids that match no row would be lost.
    run(&mut session, "DELETE FROM s WHERE c_id IN (77, 99)").await;
    advance_to(&mut migration, Phase::Contracted).await;
    let whole = "SELECT count(*) FROM s JOIN o ON o.c_id_new = s.c_id_new AND o.n = s.n";
    assert_eq!(session.number(whole, &[]).await.unwrap(), 4);
    let part = "SELECT count(*) FROM s WHERE c_id_new IS NOT NULL AND n IS NULL";
    assert_eq!(
        session.number(part, &[]).await.unwrap(),
        1,
        "a partial reference to an existing row stays"
    );
}

async fn the_plan_counts_rows_and_missing_keys(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;

    let plan = planned(&database, "c").await;
    let rows: Vec<_> = plan.tables.iter().map(|table| table.rows).collect();
    // Only the migrated table has an exact row count. Other tables may have an estimate.
    assert!(rows[0] == 2 && rows[1] > 0, "{rows:?}");

    for sql in [
        "CREATE TABLE u (k INTEGER NOT NULL PRIMARY KEY, id BIGINT UNIQUE)",
        "INSERT INTO u VALUES (1, 7), (2, NULL)",
    ] {
        run(&mut session, sql).await;
    }
    let wish = Wish { key: Some("id".into()), ..Wish::new("u", flakes()) };
    let error = survey(&mut session, &wish, &SystemClock).await.unwrap_err().to_string();
    assert!(error.contains("1 row of u has no id") || error.contains("or NULL"), "{error}");
    run(&mut session, "DELETE FROM u WHERE k = 2").await;
    let plan = survey(&mut session, &wish, &SystemClock).await.unwrap();
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    // If a row without an old id is inserted after the plan, the migration reports it and does not
    // invent an id.
    run(&mut session, "INSERT INTO u VALUES (3, NULL)").await;
    advance_to(&mut migration, Phase::DualWrite).await;
    let error = migration.advance().await.unwrap_err();
    assert!(error.to_string().contains("1 row of u has no id"), "{error}");
    run(&mut session, "UPDATE u SET id = 8 WHERE k = 3").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

every_engine!(
    schemas:
    shadow_reads_are_required_and_their_counts_add_up,
    counts_of_shadow_reads_are_reset_when_the_rollback_ends,
    #[ignore = "slow: scripts/test schemas"]
    references_by_old_ids_alone_are_detected,
    the_quiet_time_uses_the_databases_clock,
    a_partially_null_reference_refers_to_nothing,
    the_plan_counts_rows_and_missing_keys
);
