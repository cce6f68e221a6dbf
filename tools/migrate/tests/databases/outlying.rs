//! Tests migrations of old ids that contain an impossible time. Such an id is either far in the
//! future, or is a placeholder that a trigger wrote during an earlier, rolled-back migration.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Plan, Risk, Wish};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Phase};

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned};
use crate::every_engine;
use crate::references::quick_options;
use crate::server::{Database, run};
use crate::shop::{self, Path, flakes, literal, now};
use crate::trial::Trial;

const PATH: Path = Path::FlakeToUuid;

async fn shop(engine: Engine) -> (Database, Session) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    shop::create(&mut session, PATH).await;
    shop::fill(&mut session, PATH, 60).await;
    (database, session)
}

async fn begun(database: &Database, wish: &Wish) -> (Plan, Migration) {
    let plan = survey(&mut database.session().await, wish, &SystemClock).await.unwrap();
    let migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    (plan, migration)
}

async fn ids_with_impossible_times_are_reported_and_keep_their_order(engine: Engine) {
    let (database, mut session) = shop(engine).await;
    let created = now(engine);
    // Insert two ids with impossible times. The first is the greatest possible id, whose time is
    // in 2089. The second is negative, like the placeholders that triggers write as old ids.
    for id in ["9223372036854775807", "-2"] {
        let sql = format!(
            "INSERT INTO customers (id, name, created_at) VALUES ({id}, 'outlying', {created})"
        );
        run(&mut session, &sql).await;
    }
    let (plan, mut migration) = begun(&database, &PATH.wish()).await;
    let found: Vec<_> = plan.findings.iter().filter(|found| found.risk == Risk::Care).collect();
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].what.contains("1 row has") && found[0].what.contains("-2"), "{found:?}");
    assert!(
        found[1].what.contains("1 row has") && found[1].what.contains("9223372036854775807"),
        "{found:?}"
    );
    let evidence = advance_to(&mut migration, Phase::Verified).await;
    let report = evidence.last().and_then(|evidence| evidence.report.clone()).unwrap();
    assert_eq!((report.rows, report.makers.backfill, report.faults()), (62, 62, Vec::new()));
}

/// Checks that the placeholder ids of a rolled-back migration do not get in the way of a second
/// one.
///
/// Each migration advances to `old-writes-stopped` and inserts rows with only new ids, so the
/// triggers give these rows placeholders as old ids. The first migration is then rolled back, which
/// keeps the rows. The second must run to the end.
async fn twice(database: &Database, wish: &Wish, insert: impl Fn(u32) -> String) {
    let mut session = database.session().await;
    for attempt in 0..2 {
        let (plan, mut migration) = begun(database, wish).await;
        assert_eq!(plan.findings.len(), attempt, "{:?}", plan.findings);
        advance_to(&mut migration, Phase::OldWritesStopped).await;
        for number in 0..2 {
            run(&mut session, &insert(number)).await;
        }
        if attempt == 1 {
            advance_to(&mut migration, Phase::Contracted).await;
            return;
        }
        back_to_planned(&mut migration).await;
        migration.forget().await.unwrap();
    }
}

async fn made_up_ids_do_not_block_a_later_attempt(engine: Engine) {
    let (database, _) = shop(engine).await;
    let insert = |number| {
        let uuid = format!("01900000-0000-7000-8001-{number:012x}");
        let (id, now) = (literal(engine, PATH, &uuid, true), now(engine));
        format!("INSERT INTO customers (id_new, name, created_at) VALUES ({id}, 'late', {now})")
    };
    twice(&database, &PATH.wish(), insert).await;
}

async fn times_in_too_fine_a_unit_are_named(engine: Engine) {
    let schema =
        "CREATE TABLE p (id INT PRIMARY KEY, made BIGINT); INSERT INTO p VALUES (1, 1750000000000)";
    let mut trial = Trial::new(engine, schema).await;
    trial.wish.created = Some("made".into());
    for unit in ["microseconds", "nanoseconds"] {
        trial.run("UPDATE p SET made = made * 1000").await;
        trial.assert_finding("outlying", unit).await;
    }
}

every_engine!(
    schemas:
    times_in_too_fine_a_unit_are_named,
    ids_with_impossible_times_are_reported_and_keep_their_order,
    made_up_ids_do_not_block_a_later_attempt
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_old_ids_made_up_from_the_greatest_number_block_no_others() {
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    run(&mut session, "CREATE TABLE c (id BIGINT UNSIGNED NOT NULL PRIMARY KEY)").await;
    for number in 0..5 {
        let id = shop::old_id(PATH, number);
        run(&mut session, &format!("INSERT INTO c VALUES ({id})")).await;
    }
    let wish = Wish { source: Some(flakes()), ..PATH.wish() };
    let wish = Wish { table: "c".into(), ..wish };
    let insert =
        |number| format!("INSERT INTO c (id_new) VALUES (x'01900000000070008001{number:012x}')");
    twice(&database, &wish, insert).await;
}
