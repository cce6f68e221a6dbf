//! The record of the phase.

use idgen::dual::{BackfillError, Phase};
use idgen::prelude::*;
use idgen_mongodb::{BsonId, Error, MongoStore};
use mongodb::bson::doc;

use crate::server::{all, database, go_to, insert, pass, prepared, shop};

#[tokio::test]
async fn a_job_with_a_stale_phase_erases_nothing() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    go_to(&store, Phase::OldWritesStopped).await;
    let uuid = UuidV7::generate().to_bson();
    let orders = Vec::from_iter((0..100).map(|key| doc! { "_id": key, "buyerUuid": &uuid }));
    insert(&database, "customers", [doc! { "_id": 7, "uuid": &uuid }]).await;
    insert(&database, "orders", orders.clone()).await;
    assert!(matches!(pass(&mut store).await, Err(BackfillError::OtherPhase { .. })));
    assert_eq!(all(&database, "orders").await, orders);
}

#[tokio::test]
async fn the_phase_changes_by_one_step() {
    let database = database().await;
    let store = MongoStore::<i32, i32>::new(&database, "test");
    assert!(matches!(store.set_phase(Phase::DualWrite).await, Err(Error::Phase(_))));
    for phase in [Phase::Expanded, Phase::Expanded, Phase::Planned, Phase::Expanded] {
        store.set_phase(phase).await.unwrap();
        assert_eq!(store.phase().await.unwrap(), phase);
    }
    assert_eq!(
        all(&database, "idgen_phases").await,
        [doc! { "_id": "test", "phase": "expanded", "format": 1 }]
    );
    assert_eq!(
        MongoStore::<i32, i32>::new(&database, "other").phase().await.unwrap(),
        Phase::Planned
    );
    go_to(&store, Phase::Contracted).await;
    assert!(matches!(store.set_phase(Phase::OldWritesStopped).await, Err(Error::Phase(_))));
}

#[tokio::test]
async fn of_two_operators_who_go_in_opposite_directions_one_fails() {
    let database = database().await;
    let store = MongoStore::<i32, i32>::new(&database, "test");
    for _ in 0..20 {
        store.set_phase(Phase::Expanded).await.unwrap();
        let (back, on) =
            tokio::join!(store.set_phase(Phase::Planned), store.set_phase(Phase::DualWrite));
        assert!(matches!(
            (back, on),
            (Ok(()), Err(Error::Phase(_))) | (Err(Error::Phase(_)), Ok(()))
        ));
    }
}

#[tokio::test]
async fn an_unknown_record_is_refused() {
    let database = database().await;
    let records = [
        doc! { "_id": "newer", "phase": "expanded", "format": 2 },
        doc! { "_id": "edited", "phase": "swap", "format": 1 },
    ];
    insert(&database, "idgen_phases", records).await;
    for name in ["newer", "edited"] {
        let outcome = MongoStore::<i32, i32>::new(&database, name).set_phase(Phase::Expanded).await;
        assert!(matches!(outcome, Err(Error::Document { .. })), "{outcome:?}");
    }
}
