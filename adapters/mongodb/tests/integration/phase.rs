//! The document that holds the phase record.

use idgen::dual::{BackfillError, Declaration, Dual, Operator, Phase, PhaseError};
use idgen::prelude::*;
use idgen_mongodb::{BsonId, Error, MongoStore};
use mongodb::bson::{Document, doc};
use mongodb::{Client, Database};

use crate::server::{
    all, begin, database, insert, options_from, pass, prepared, settle, shop, step,
};

fn bare(database: &Database) -> MongoStore<i32, i32> {
    MongoStore::new(database, "test")
}

/// Sets the phase as the programs do that know only format 1.
async fn set_phase_alone(database: &Database, phase: &str) {
    let phases = database.collection::<Document>("idgen_phases");
    let update = doc! { "$set": { "phase": phase, "format": 1 } };
    phases.update_one(doc! { "_id": "test" }, update).upsert(true).await.unwrap();
}

#[tokio::test]
async fn a_job_that_runs_too_late_erases_nothing() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    let outcome = pass(&mut store).await;
    assert!(matches!(outcome, Err(BackfillError::NothingRead)));

    insert(&database, "customers", [doc! { "_id": 1, "uuid": UuidV7::generate().to_bson() }]).await;
    for phase in &Phase::ALL[Phase::Backfilled as usize..=Phase::OldWritesStopped as usize] {
        pass(&mut store).await.unwrap();
        step(&mut store, *phase).await.unwrap();
    }

    let uuid = UuidV7::generate().to_bson();
    let orders = Vec::from_iter((0..100).map(|key| doc! { "_id": key, "buyerUuid": &uuid }));
    insert(&database, "customers", [doc! { "_id": 7, "uuid": &uuid }]).await;
    insert(&database, "orders", orders.clone()).await;
    assert_eq!(pass(&mut store).await.unwrap().found, 0);
    assert_eq!(all(&database, "orders").await, orders);
}

#[tokio::test]
async fn each_migration_has_its_own_document() {
    let database = database().await;
    begin(&mut bare(&database)).await;
    let record = "format=1 phase=backfilling version=4 limit-ms=10000 settled";
    assert_eq!(
        all(&database, "idgen_phases").await,
        [doc! { "_id": "test", "phase": "backfilling", "format": 2, "record": record }]
    );

    let mut other = MongoStore::<i32, i32>::new(&database, "other");
    assert!(matches!(other.phase().await, Err(Error::Phase(PhaseError::Missing))));
    assert!(matches!(Dual::open_async(|| 1, || 2, &mut other).await, Err(PhaseError::Missing)));
}

#[tokio::test]
async fn a_standalone_server_keeps_the_record_too() {
    let client = Client::with_options(options_from("IDGEN_TEST_MONGODB_STANDALONE").await).unwrap();
    let mut store = bare(&client.database(&format!("test-{}", UuidV7::generate())));
    begin(&mut store).await;
    assert_eq!(store.phase().await.unwrap(), Phase::Backfilling);
}

#[tokio::test]
async fn of_two_operators_who_go_in_opposite_directions_one_fails() {
    let database = database().await;
    let [mut one, mut other] = [bare(&database), bare(&database)];
    let operator = Operator::new();
    operator.create_async(&mut one).await.unwrap();
    for _ in 0..20 {
        settle(&mut one).await.unwrap();
        step(&mut one, Phase::Expanded).await.unwrap();
        let (back, on) = tokio::join!(
            operator.set_phase_async(&mut one, Phase::Planned),
            operator.set_phase_async(&mut other, Phase::DualWrite)
        );
        assert!(matches!(
            (back, on),
            (Ok(_), Err(PhaseError::Unreachable { .. }))
                | (Err(PhaseError::Unreachable { .. }), Ok(_))
        ));
    }
}

#[tokio::test]
async fn a_document_of_format_1_is_imported_and_keeps_its_format_until_the_declaration() {
    let database = database().await;
    set_phase_alone(&database, "backfilled").await;
    let mut store = bare(&database);
    let operator = Operator::new();
    assert!(matches!(Dual::open_async(|| 1, || 2, &mut store).await, Err(PhaseError::Missing)));
    for outcome in [
        operator.create_async(&mut store).await,
        operator.import_async(&mut store, Phase::Swapped).await,
    ] {
        let error = outcome.unwrap_err().to_string();
        assert!(error.contains("the migration test is already in backfilled"), "{error}");
    }

    let format = async || all(&database, "idgen_phases").await[0].get_i32("format").unwrap();
    let phase = store.phase().await.unwrap();
    operator.import_async(&mut store, phase).await.unwrap();
    let ids = Dual::open_async(|| 1, || 2, &mut store).await.unwrap();
    assert_eq!((ids.phase(), format().await), (Phase::Backfilled, 1));

    operator.declare_async(&mut store, Declaration::NoEarlierProcessRuns).await.unwrap();
    assert_eq!(format().await, 2);
}

#[tokio::test]
async fn a_phase_that_changes_without_its_record_must_be_imported_again() {
    let database = database().await;
    let mut store = bare(&database);
    let operator = Operator::new();
    operator.import_async(&mut store, Phase::Verified).await.unwrap();
    let ids = Dual::open_async(|| 1, || 2, &mut store).await.unwrap();

    set_phase_alone(&database, "reading-new").await;
    assert!(matches!(ids.refresh_async(&mut store).await, Err(PhaseError::Missing)));
    operator.import_async(&mut store, Phase::ReadingNew).await.unwrap();
    assert_eq!(Dual::open_async(|| 1, || 2, &mut store).await.unwrap().phase(), Phase::ReadingNew);
}

#[tokio::test]
async fn an_unknown_document_is_refused() {
    let database = database().await;
    let documents = [
        doc! { "_id": "edited", "phase": "swap", "format": 1 },
        doc! { "_id": "newer", "phase": "expanded", "format": 3 },
    ];
    insert(&database, "idgen_phases", documents.clone()).await;
    for name in ["edited", "newer"] {
        let mut store = MongoStore::<i32, i32>::new(&database, name);
        assert!(matches!(store.phase().await, Err(Error::Document { .. })));
        Operator::new().import_async(&mut store, Phase::Expanded).await.unwrap_err();
    }
    assert_eq!(all(&database, "idgen_phases").await, documents);
}
