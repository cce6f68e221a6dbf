//! A database for each test, on the server that `IDGEN_TEST_MONGODB` names. That server is a replica
//! set with one member.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use idgen::dual::{
    AsyncBackfillStore, Backfill, BackfillError, Dual, Operator, Phase, PhaseError, PhaseRecord,
    Progress,
};
use idgen::prelude::*;
use idgen_core::UnixTime;
use idgen_core::clock::{Clock, ScriptedClock};
use idgen_mongodb::{BsonId, Error, Fields, MongoStore};
use idgen_testkit::Deadline;
use mongodb::bson::{Document, doc};
use mongodb::options::ClientOptions;
use mongodb::{Client, Database};

pub(crate) type Uuid = Id<UuidV7>;

pub(crate) async fn options() -> ClientOptions {
    options_from("IDGEN_TEST_MONGODB").await
}

pub(crate) async fn options_from(variable: &str) -> ClientOptions {
    let address = std::env::var(variable).expect("run scripts/test mongodb");
    ClientOptions::parse(address).await.unwrap()
}

/// An empty database.
pub(crate) async fn database() -> Database {
    let settings = doc! { "writeConcernMajorityJournalDefault": false };
    primary(options().await, settings).await.database(&format!("test-{}", UuidV7::generate()))
}

/// Connects to a server. A fresh one becomes the primary of a replica set with these settings.
pub(crate) async fn primary(mut options: ClientOptions, mut set: Document) -> Client {
    let member = doc! { "_id": 0, "host": options.hosts[0].to_string() };
    options.direct_connection = Some(true);
    let client = Client::with_options(options).unwrap();
    let admin = client.database("admin");
    set.extend(doc! { "_id": "idgen", "members": [member] });
    let deadline = Deadline::start();
    while !admin
        .run_command(doc! { "hello": 1 })
        .await
        .unwrap()
        .get_bool("isWritablePrimary")
        .unwrap()
    {
        deadline.check();
        // This fails if another test was first.
        _ = admin.run_command(doc! { "replSetInitiate": &set }).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    client
}

/// Customers with the old id in `_id`, and orders that refer to them in these fields.
pub(crate) fn shop<O: BsonId>(database: &Database, old: &str, new: &str) -> MongoStore<O, Uuid> {
    let customers = Fields::new("customers", "_id", "uuid").unwrap();
    let reference = Fields::new("orders", old, new).unwrap();
    MongoStore::new(database, "test").references(&reference, &customers)
}

/// Creates the collections and the indexes.
pub(crate) async fn indexed<O, N>(
    database: &Database,
    store: MongoStore<O, N>,
    page_size: u32,
) -> MongoStore<O, N> {
    for name in ["customers", "orders"] {
        database.create_collection(name).await.unwrap();
    }
    store.create_indexes().await.unwrap();
    store.page_size(NonZeroU32::new(page_size).unwrap())
}

/// Creates the collections and the indexes, and goes to `backfilling`.
pub(crate) async fn prepared<O, N>(
    database: &Database,
    store: MongoStore<O, N>,
    page_size: u32,
) -> MongoStore<O, N> {
    let mut store = indexed(database, store, page_size).await;
    begin(&mut store).await;
    store
}

/// Creates the phase record, and goes to a settled `backfilling`.
pub(crate) async fn begin<O, N>(store: &mut MongoStore<O, N>) {
    Operator::new().create_async(store).await.unwrap();
    settle(store).await.unwrap();
    for phase in [Phase::Expanded, Phase::DualWrite, Phase::Backfilling] {
        step(store, phase).await.unwrap();
    }
}

/// Changes the phase, and settles the new one.
pub(crate) async fn step<O, N>(
    store: &mut MongoStore<O, N>,
    to: Phase,
) -> Result<PhaseRecord, PhaseError> {
    Operator::new().set_phase_async(store, to).await?;
    settle(store).await
}

/// Settles the phase by a scripted clock, which takes no time.
pub(crate) async fn settle<O, N>(store: &mut MongoStore<O, N>) -> Result<PhaseRecord, PhaseError> {
    let clock = Arc::new(ScriptedClock::at(UnixTime::EPOCH));
    let sleep = |duration| {
        clock.wait(duration);
        async {}
    };
    Operator::new().clock(clock.clone()).settle_async(store, sleep).await
}

/// The generators of a job that makes no old ids. The job takes its phase from the store.
pub(crate) fn job<O: 'static>() -> Dual<O, Uuid> {
    Dual::for_test(|| unreachable!(), UuidV7::generate, Phase::Backfilling)
}

pub(crate) async fn pass<O: BsonId + 'static>(
    store: &mut MongoStore<O, Uuid>,
) -> Result<Progress, BackfillError<Error>> {
    let ids = job();
    let mut pass = Backfill::new(&ids);
    while pass.next_page_async(store).await? {}
    Ok(pass.progress())
}

/// Repairs the first page of orders, so that their customers are reached only as targets.
pub(crate) async fn repair_orders<O: BsonId, N: BsonId>(
    store: &mut MongoStore<O, N>,
    ids: &Dual<O, N>,
) -> Result<Progress, BackfillError<Error>> {
    let mut cursor = None;
    loop {
        let page = store.page(cursor.as_deref()).await.unwrap();
        if !page.references.is_empty() {
            let mut pass = Backfill::resume(ids, cursor.unwrap());
            return pass.next_page_async(store).await.map(|_| pass.progress());
        }
        cursor = Some(page.next.unwrap());
    }
}

pub(crate) async fn insert(
    database: &Database,
    collection: &str,
    documents: impl IntoIterator<Item = Document>,
) {
    database.collection::<Document>(collection).insert_many(documents).await.unwrap();
}

/// All documents, in the order of their `_id`.
pub(crate) async fn all(database: &Database, collection: &str) -> Vec<Document> {
    let collection = database.collection(collection);
    let mut found = collection.find(doc! {}).sort(doc! { "_id": 1 }).await.unwrap();
    let mut documents = Vec::new();
    while found.advance().await.unwrap() {
        documents.push(found.deserialize_current().unwrap());
    }
    documents
}
