//! A database for each test, on the server that `IDGEN_TEST_MONGODB` names. That server is a replica
//! set with one member.

use std::num::NonZeroU32;
use std::time::Duration;

use idgen::dual::{Backfill, BackfillError, Dual, Phase, Progress};
use idgen::prelude::*;
use idgen_mongodb::{BsonId, Error, Fields, MongoStore};
use idgen_testkit::Deadline;
use mongodb::bson::{Document, doc};
use mongodb::options::ClientOptions;
use mongodb::{Client, Database};

pub(crate) type Uuid = Id<UuidV7>;

pub(crate) async fn options() -> ClientOptions {
    let address = std::env::var("IDGEN_TEST_MONGODB").expect("run scripts/test mongodb");
    ClientOptions::parse(address).await.unwrap()
}

/// An empty database. The first call also makes a fresh server its own primary.
pub(crate) async fn database() -> Database {
    let mut options = options().await;
    let member = doc! { "_id": 0, "host": options.hosts[0].to_string() };
    options.direct_connection = Some(true);
    let client = Client::with_options(options).unwrap();
    let admin = client.database("admin");
    let set =
        doc! { "_id": "idgen", "members": [member], "writeConcernMajorityJournalDefault": false };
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
    client.database(&format!("test-{}", UuidV7::generate()))
}

/// Customers with the old id in `_id`, and orders that refer to them in these fields.
pub(crate) fn shop<O: BsonId>(database: &Database, old: &str, new: &str) -> MongoStore<O, Uuid> {
    let customers = Fields::new("customers", "_id", "uuid").unwrap();
    let reference = Fields::new("orders", old, new).unwrap();
    MongoStore::new(database, "test").references(&reference, &customers)
}

/// Creates the collections and the indexes, and goes to `backfilling`.
pub(crate) async fn prepared<O, N>(
    database: &Database,
    store: MongoStore<O, N>,
    page_size: u32,
) -> MongoStore<O, N> {
    for name in ["customers", "orders"] {
        database.create_collection(name).await.unwrap();
    }
    store.create_indexes().await.unwrap();
    go_to(&store, Phase::Backfilling).await;
    store.page_size(NonZeroU32::new(page_size).unwrap())
}

pub(crate) async fn go_to<O, N>(store: &MongoStore<O, N>, goal: Phase) {
    let from = store.phase().await.unwrap();
    for phase in Phase::ALL.into_iter().filter(|phase| from < *phase && *phase <= goal) {
        store.set_phase(phase).await.unwrap();
    }
}

/// The ids of a job in `backfilling`, which makes no old ones.
pub(crate) fn job<O: 'static>() -> Dual<O, Uuid> {
    Dual::new(|| unreachable!(), UuidV7::generate, Phase::Backfilling)
}

pub(crate) async fn pass<O: BsonId + 'static>(
    store: &mut MongoStore<O, Uuid>,
) -> Result<Progress, BackfillError<Error>> {
    let ids = job();
    let mut pass = Backfill::new(&ids);
    while pass.next_page_async(store).await? {}
    Ok(pass.progress())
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
