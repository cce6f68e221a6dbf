//! The work of a pass grows in proportion to the documents.

use idgen_core::clock::{Clock, SystemClock};
use mongodb::Database;
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Bson, doc};

use crate::server::{all, database, insert, pass, prepared, shop};

/// Inserts customers and as many orders, with these keys.
async fn fill(database: &Database, keys: Vec<Bson>) {
    insert(database, "customers", keys.iter().map(|key| doc! { "_id": key })).await;
    insert(database, "orders", keys.iter().map(|key| doc! { "_id": key, "buyer": key })).await;
}

#[tokio::test]
async fn no_request_reads_more_than_a_page() {
    let database = database().await;
    let mut store = prepared(&database, shop::<Bson>(&database, "buyer", "buyerUuid"), 10).await;
    fill(
        &database,
        (0..40).flat_map(|n| [n.into(), n.to_string().into(), ObjectId::new().into()]).collect(),
    )
    .await;
    let orders = (0..40).map(|n| doc! { "_id": { "shop": 1, "number": n } });
    insert(&database, "orders", orders).await;
    database.run_command(doc! { "profile": 2 }).await.unwrap();
    assert_eq!(pass(&mut store).await.unwrap().repaired, 240);
    database.run_command(doc! { "profile": 0 }).await.unwrap();
    let requests = all(&database, "system.profile").await;
    let counts =
        requests.iter().flat_map(|it| [it.get_i32("keysExamined"), it.get_i32("docsExamined")]);
    let most = counts.flatten().max().unwrap();
    assert!((10..=12).contains(&most), "a request examined {most} keys or documents");
}

/// Prints the figures of the guide. It must run alone, because it reads the process's memory.
#[tokio::test]
#[ignore = "a measurement; the thorough form of the step runs it"]
async fn rate_and_memory() {
    for documents in [20_000_u32, 200_000] {
        let database = database().await;
        let store = shop::<ObjectId>(&database, "buyer", "buyerUuid");
        let mut store = prepared(&database, store, 500).await;
        for _ in 0..documents / 1000 {
            fill(&database, (0..500).map(|_| ObjectId::new().into()).collect()).await;
        }
        for (name, repaired) in [("first", documents), ("clean", 0)] {
            let start = SystemClock.monotonic();
            assert_eq!(pass(&mut store).await.unwrap().repaired, u64::from(repaired));
            let seconds = (SystemClock.monotonic() - start).as_secs_f64();
            let status = std::fs::read_to_string("/proc/self/status").unwrap();
            let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap().trim();
            let rate = f64::from(documents) / seconds;
            println!(
                "{documents} documents, {name} pass: {seconds:.1} s, {rate:.0} a second, peak {peak}"
            );
        }
        database.drop().await.unwrap();
    }
}
