//! The work of a pass grows in proportion to the documents.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use idgen::dual::{Backfill, Declaration, Operator};
use idgen::prelude::*;
use idgen_core::clock::{Clock, SystemClock};
use idgen_mongodb::{BsonId, Fields, MongoStore};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Bson, Document, doc};
use mongodb::event::EventHandler;
use mongodb::event::command::CommandEvent;
use mongodb::{Client, Database};

use crate::server::{all, database, insert, job, options, pass, prepared, shop};

const PAGE: u32 = 500;

/// The requests with which a pass first checks two collections and their indexes.
const CHECKS: u32 = 4;

/// The same database through a new client, and a function that returns the requests since its last
/// call.
async fn counted(database: &Database) -> (Database, impl Fn() -> u32 + use<>) {
    let count = Arc::new(AtomicU32::new(0));
    let counter = Arc::clone(&count);
    let mut options = options().await;
    options.command_event_handler = Some(EventHandler::callback(move |event| {
        counter.fetch_add(matches!(event, CommandEvent::Started(_)).into(), Ordering::Relaxed);
    }));
    let database = Client::with_options(options).unwrap().database(database.name());
    (database, move || count.swap(0, Ordering::Relaxed))
}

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
    // A lookup may examine one more key after each id.
    assert!((10..=21).contains(&most), "a request examined {most} keys or documents");
}

/// The orders come first, so their pages must also complete the customers.
#[tokio::test]
async fn a_page_with_every_kind_of_repair_makes_few_requests() {
    let (database, requests) = counted(&database().await).await;
    let orders = Fields::new("orders", "_id", "uuid").unwrap();
    let customers = Fields::new("customers", "_id", "uuid").unwrap();
    let buyer = Fields::new("orders", "buyer", "buyerUuid").unwrap();
    let store = MongoStore::new(&database, "test").records(&orders).references(&buyer, &customers);
    let mut store = prepared(&database, store, PAGE).await;
    insert(&database, "customers", (0..500).map(|key| doc! { "_id": key })).await;
    let order = |key: i32| match key % 50 {
        0 => doc! { "_id": key, "buyerUuid": UuidV7::generate().to_bson() },
        1 => doc! { "_id": key, "buyer": -1, "buyerUuid": UuidV7::generate().to_bson() },
        _ => doc! { "_id": key, "buyer": key / 2 },
    };
    insert(&database, "orders", (0..1000).map(order)).await;
    Operator::new().declare_async(&mut store, Declaration::LoneNewIdsWereCleared).await.unwrap();
    let ids = job::<i32>();
    for (most, erased) in [(13, 20), (4, 0)] {
        requests();
        let mut pass = Backfill::new(&ids);
        let mut counts = Vec::new();
        while pass.next_page_async(&mut store).await.unwrap() {
            counts.push(requests());
        }
        counts[0] -= CHECKS;
        assert_eq!(counts.iter().max(), Some(&most), "{counts:?}");
        assert_eq!((pass.progress().erased, pass.progress().dangling), (erased, 20));
    }
}

/// The script that a user would write: pages by `_id`, one `$in`, and conditional bulk writes.
struct Script {
    database: Database,
    collections: Vec<&'static str>,
    rest: Document,
    repaired: i32,
}

impl Script {
    fn new(database: Database) -> Self {
        Self { database, collections: vec!["customers", "orders"], rest: doc! {}, repaired: 0 }
    }

    async fn find(&self, collection: &str, filter: Document) -> Vec<Document> {
        let collection = self.database.collection(collection);
        let query = collection.find(filter).sort(doc! { "_id": 1 }).limit(PAGE.into());
        let mut found = query.batch_size(PAGE + 1).await.unwrap();
        let mut documents = Vec::new();
        while found.advance().await.unwrap() {
            documents.push(found.deserialize_current().unwrap());
        }
        documents
    }

    async fn next_page(&mut self) {
        let collection = self.collections[0];
        let page = self.find(collection, self.rest.clone()).await;
        let Some(last) = page.last() else {
            self.collections.remove(0);
            self.rest.clear();
            return;
        };
        self.rest = doc! { "_id": { "$gt": last.get("_id") } };
        let updates = match collection {
            "customers" => page.iter().map(Self::complete).collect(),
            _ => self.repairs(&page).await,
        };
        let command = doc! { "update": collection, "updates": updates, "ordered": false };
        self.repaired += self.database.run_command(command).await.unwrap().get_i32("n").unwrap();
    }

    fn complete(customer: &Document) -> Document {
        doc! {
            "q": { "_id": customer.get("_id"), "uuid": null },
            "u": { "$set": { "uuid": UuidV7::generate().to_bson() } },
        }
    }

    async fn repairs(&self, orders: &[Document]) -> Vec<Document> {
        let buyers = Vec::from_iter(orders.iter().map(|it| it.get_object_id("buyer").unwrap()));
        let customers = self.find("customers", doc! { "_id": { "$in": &buyers } }).await;
        let uuids: HashMap<_, _> =
            customers.iter().map(|it| (it.get_object_id("_id").unwrap(), it.get("uuid"))).collect();
        let repairs = orders.iter().zip(buyers).map(|(order, buyer)| {
            doc! {
                "q": { "_id": order.get("_id"), "buyer": buyer, "buyerUuid": null },
                "u": { "$set": { "buyerUuid": uuids[&buyer] } },
            }
        });
        repairs.collect()
    }
}

async fn shop_of(documents: u32) -> Database {
    let database = database().await;
    prepared(&database, shop::<ObjectId>(&database, "buyer", "buyerUuid"), PAGE).await;
    for _ in 0..documents / 1000 {
        fill(&database, (0..500).map(|_| ObjectId::new().into()).collect()).await;
    }
    database
}

async fn timed<T>(total: &mut Duration, work: impl Future<Output = T>) -> T {
    let start = SystemClock.monotonic();
    let outcome = work.await;
    *total += SystemClock.monotonic() - start;
    outcome
}

/// Prints the rate and the memory. It must run alone, because it reads the process's memory.
#[tokio::test]
#[ignore = "a measurement; the thorough form of the step runs it"]
async fn rate_and_memory() {
    for documents in [20_000_u32, 200_000] {
        let print = |name: &str, time: Duration, requests: u32| {
            let rate = f64::from(documents) / time.as_secs_f64();
            println!(
                "{documents} documents, {name}: {time:.1?}, {rate:.0} a second, {requests} requests"
            );
        };
        let (database, requests) = counted(&shop_of(documents).await).await;
        let (copy, requests_of_script) = counted(&shop_of(documents).await).await;
        let mut store = shop::<ObjectId>(&database, "buyer", "buyerUuid");
        let mut script = Script::new(copy);
        let ids = job();
        let mut first = Backfill::new(&ids);
        let [mut of_first, mut of_script, mut of_clean] = [Duration::ZERO; 3];
        // The two take turns, so that other load on the machine slows both.
        while !script.collections.is_empty() {
            timed(&mut of_first, first.next_page_async(&mut store)).await.unwrap();
            timed(&mut of_script, script.next_page()).await;
        }
        assert_eq!(first.progress().repaired, u64::from(documents));
        assert_eq!(script.repaired.cast_unsigned(), documents);
        print("script", of_script, requests_of_script());
        print("first pass", of_first, requests());
        assert_eq!(timed(&mut of_clean, pass(&mut store)).await.unwrap().found, 0);
        print("clean pass", of_clean, requests());
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap().trim();
        println!(
            "{:.2} times the script's time, peak memory {peak}",
            of_first.div_duration_f64(of_script)
        );
        database.drop().await.unwrap();
        script.database.drop().await.unwrap();
    }
}
