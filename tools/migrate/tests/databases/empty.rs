//! Tests migrations of empty tables, as in a database that has just been set up.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Order, Wish};
use idgen_migrate::session::Engine;
use idgen_migrate::{Migration, Phase};

use crate::answered::survey;
use crate::course::advance_to;
use crate::every_engine;
use crate::references::{self, quick_options};
use crate::server::{Database, run};
use crate::shop::{self, Path, at, created, flakes, literal, old_id};

/// Takes a migration through all phases, and writes rows along the way. In each phase before
/// `OldWritesStopped`, it calls `written` with the phase's number, and runs the returned SQL
/// statements. Returns the number of phases in which rows were written.
async fn course(database: &Database, wish: &Wish, written: impl Fn(u64) -> Vec<String>) -> i64 {
    let mut session = database.session().await;
    let plan = survey(&mut session, wish, &SystemClock).await.unwrap();
    assert_eq!((plan.root().rows, plan.findings.len()), (0, 0), "{:?}", plan.findings);
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    let mut times = 0;
    for (number, phase) in (0..).zip(Phase::ALL) {
        advance_to(&mut migration, phase).await;
        if phase < Phase::OldWritesStopped {
            for sql in written(number) {
                run(&mut session, &sql).await;
                times = i64::try_from(number).unwrap() + 1;
            }
        }
    }
    times
}

/// Returns how many rows of `child` refer to a row of `root` by its new id, and how many distinct
/// new ids `root` has.
async fn paired(database: &Database, child: &str, reference: &str, root: &str) -> (i64, i64) {
    let mut session = database.session().await;
    let pairs = format!("SELECT count(*) FROM {child} o JOIN {root} c ON c.id_new = o.{reference}");
    let ids = format!("SELECT count(DISTINCT id_new) FROM {root}");
    (session.number(&pairs, &[]).await.unwrap(), session.number(&ids, &[]).await.unwrap())
}

async fn empty_tables_ordered_by_time_or_id_are_migrated(engine: Engine) {
    for path in [Path::UuidToFlake, Path::FlakeToUuid] {
        for is_written in [false, true] {
            let database = Database::new(engine).await;
            shop::create(&mut database.session().await, path).await;
            let wish = path.wish();
            let times = course(&database, &wish, |number| {
                let (id, at) = (old_id(path, number), at(engine, created(number)));
                let id = literal(engine, path, &id, false);
                let rows = vec![
                    format!(
                        "INSERT INTO customers (id, name, created_at) VALUES ({id}, 'new', '{at}')"
                    ),
                    format!("INSERT INTO orders (customer_id, number) VALUES ({id}, 1)"),
                ];
                if is_written { rows } else { Vec::new() }
            });
            let times = times.await;
            let found = paired(&database, "orders", "customer_id_new", "customers").await;
            assert_eq!((found, times > 0), ((times, times), is_written), "{path:?}");
        }
    }
}

async fn empty_tables_ordered_by_key_are_migrated(engine: Engine) {
    for is_written in [false, true] {
        let database = references::shop(engine).await;
        let mut session = database.session().await;
        run(&mut session, "DELETE FROM o").await;
        run(&mut session, "DELETE FROM c WHERE parent IS NOT NULL").await;
        run(&mut session, "DELETE FROM c").await;
        let wish = Wish::new("c", flakes());
        let plan = survey(&mut session, &wish, &SystemClock).await.unwrap();
        assert!(matches!(plan.order, Order::Key { .. }), "{:?}", plan.order);
        let times = course(&database, &wish, |number| {
            let rows = vec![
                format!("INSERT INTO c (id) VALUES ({number})"),
                format!("INSERT INTO o (n, c_id) VALUES ({number}, {number})"),
            ];
            if is_written { rows } else { Vec::new() }
        });
        let times = times.await;
        assert_eq!(paired(&database, "o", "c_id_new", "c").await, (times, times));
    }
}

every_engine!(
    schemas:
    #[ignore = "slow: scripts/test schemas"]
    empty_tables_ordered_by_time_or_id_are_migrated,
    empty_tables_ordered_by_key_are_migrated
);
