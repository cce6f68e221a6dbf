//! New ids that depend on their record.

use std::ops::ControlFlow;

use idgen::UnixTime;
use idgen::dual::{Backfill, Dual, Phase};
use idgen::prelude::*;
use idgen_mongodb::{Fields, MongoStore};
use mongodb::bson::doc;
use mongodb::bson::oid::ObjectId;

use crate::server::{Uuid, all, database, insert, pass, prepared, repair_orders};

#[tokio::test]
async fn each_row_keeps_its_shard() {
    let database = database().await;
    let sharded = Ids::<Sharded>::for_test(7);
    let ids = Dual::for_test(|| 100, sharded.clone(), Phase::Backfilling);
    let customers = Fields::<i32, Id<Sharded>>::new("customers", "_id", "key").unwrap();
    let buyer = Fields::new("orders", "buyer", "buyerKey").unwrap();
    let generator = sharded.clone();
    let store = MongoStore::new(&database, "test").references(&buyer, &customers).records_with(
        &customers,
        &["home.shard"],
        move |_, customer| {
            assert!(customer.keys().eq(["_id", "home"]));
            Ok(generator
                .generate_for(customer.get_document("home")?.get_i32("shard")?.try_into()?)?)
        },
    );
    let mut store = prepared(&database, store, 30).await;
    let customer = |key: i32| doc! { "_id": key, "name": "Ada", "home": { "shard": key * 7 } };
    insert(&database, "customers", (0..100).map(customer)).await;
    insert(&database, "orders", (0..=100).map(|key| doc! { "_id": key, "buyer": key })).await;
    let mut newest = customer(100);
    let minted = ids.mint_with_async(|| sharded.generate_for_async(700)).await.unwrap();
    customers.insert(&mut newest, minted).unwrap();
    insert(&database, "customers", [newest]).await;

    assert_eq!(repair_orders(&mut store, &ids).await.unwrap().repaired, 60);
    Backfill::new(&ids)
        .run_async(&mut store, |_, _| async { ControlFlow::Continue(()) })
        .await
        .unwrap();
    let orders = all(&database, "orders").await;
    for ((key, customer), order) in (0..).zip(all(&database, "customers").await).zip(orders) {
        let ids = customers.read(&customer).unwrap();
        assert_eq!(Sharded::shard_of_id(ids.new.unwrap().0), key * 7);
        assert_eq!(buyer.read(&order).unwrap(), ids);
    }
}

#[tokio::test]
async fn uuids_have_the_times_of_their_object_ids() {
    let database = database().await;
    let customers = Fields::<ObjectId, Uuid>::new("customers", "_id", "uuid").unwrap();
    let store = MongoStore::new(&database, "test").records_with(&customers, &[], |old, _| {
        Ok(Id::at(UnixTime::from_millis(old.timestamp().timestamp_millis()))?)
    });
    let mut store = prepared(&database, store, 9).await;
    let seconds = (0..20).map(|day| 1_500_000_000 + day * 86_400);
    let keys = seconds.clone().map(|second| ObjectId::from_parts(second, [0; 5], [0; 3]));
    insert(&database, "customers", keys.map(|key| doc! { "_id": key })).await;
    assert_eq!(pass(&mut store).await.unwrap().repaired, 20);
    for (customer, second) in all(&database, "customers").await.iter().zip(seconds) {
        let time = customers.read(customer).unwrap().new.unwrap().0.time();
        assert_eq!(time, Some(UnixTime::from_millis(i64::from(second) * 1000)));
    }
}

#[tokio::test]
async fn a_failing_closure_fails_the_page_and_names_the_document() {
    let database = database().await;
    let customers = Fields::<i32, Uuid>::new("customers", "_id", "uuid").unwrap();
    let store = MongoStore::new(&database, "test")
        .records_with(&customers, &[], |_, _| Err("no date".into()));
    let mut store = prepared(&database, store, 9).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.ends_with("7 of customers, cannot make the new id: no date"), "{error}");
    assert_eq!(all(&database, "customers").await, [doc! { "_id": 7 }]);
}
