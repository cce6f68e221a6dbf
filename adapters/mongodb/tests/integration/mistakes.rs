//! Ordinary mistakes in the fields or the data must damage no reference, and must be seen.

use std::ops::ControlFlow;

use idgen::dual::{Backfill, Operator, Phase};
use idgen_mongodb::{BsonId, Fields, MongoStore};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Bson, Document, doc};

use crate::server::{Uuid, all, database, insert, job, pass, prepared, settle, shop, step};

#[tokio::test]
async fn exchanged_paths_stop_the_migration_before_its_first_write() {
    let database = database().await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    let order = doc! { "buyer": 7, "buyerKey": null, "gifts": [null, { "to": 7 }] };
    insert(&database, "orders", [doc! { "gifts": "none" }, order]).await;
    let customers = Fields::<i64, i64>::new("customers", "_id", "key").unwrap();
    let store = |old, new| {
        MongoStore::new(&database, "test")
            .references(&Fields::new("orders", old, new).unwrap(), &customers)
    };
    for (old, new) in [("buyerKey", "buyer"), ("gifts.$[g].toKey", "gifts.$[g].to")] {
        let mut store = store(old, new);
        for outcome in [
            store.check().await.map_err(Box::from),
            store.create_indexes().await.map_err(Box::from),
            store.create_query_indexes().await.map(drop).map_err(Box::from),
            Operator::new().create_async(&mut store).await.map(drop).map_err(Box::from),
        ] {
            let error: Box<dyn std::error::Error> = outcome.unwrap_err();
            let error = error.to_string();
            assert!(error.contains(&format!("new ids in {new} and no old id in {old}")), "{error}");
        }
    }
    assert_eq!(all(&database, "idgen_phases").await, []);
    let indexes = database.collection::<Document>("customers").list_index_names().await;
    assert_eq!(indexes.unwrap(), ["_id_"]);

    // The operator may create the record before the fields are named.
    let mut bare = MongoStore::<i64, i64>::new(&database, "test");
    Operator::new().create_async(&mut bare).await.unwrap();
    settle(&mut bare).await.unwrap();
    let error = step(&mut store("buyerKey", "buyer"), Phase::Expanded).await.unwrap_err();
    assert!(error.to_string().contains("new ids in buyer"), "{error}");
    step(&mut store("buyer", "buyerKey"), Phase::Expanded).await.unwrap();

    // From now on, a lone new id can be a cleared reference.
    step(&mut store("buyerKey", "buyer"), Phase::Planned).await.unwrap();
}

#[tokio::test]
async fn a_reference_that_matches_two_records_stops_the_pass() {
    let database = database().await;
    let customers = Fields::<i32, Uuid>::new("customers", "number", "uuid").unwrap();
    let buyer = Fields::new("orders", "buyer", "buyerUuid").unwrap();
    let store = MongoStore::new(&database, "test").references(&buyer, &customers);
    let mut store = prepared(&database, store, 1).await;
    let orders = [doc! { "_id": "order", "buyer": 1 }];
    insert(
        &database,
        "customers",
        [doc! { "_id": "ada", "number": 1 }, doc! { "_id": "grace", "number": 1.0 }],
    )
    .await;
    insert(&database, "orders", orders.clone()).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    for key in ["ada", "grace", "order"] {
        assert!(error.contains(&format!("the document \"{key}\"")), "{error}");
    }
    assert_eq!(all(&database, "orders").await, orders);
}

#[tokio::test]
async fn two_records_with_one_old_id_in_an_array_stop_the_pass() {
    let database = database().await;
    let items = Fields::<i32, Uuid>::new("orders", "items.$[i].id", "items.$[i].uuid").unwrap();
    let mut store =
        prepared(&database, MongoStore::new(&database, "test").records(&items), 9).await;
    let orders = [doc! { "_id": 5, "items": [{ "id": 1 }, { "id": 2 }, { "id": 1_i64 }] }];
    insert(&database, "orders", orders.clone()).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("5 of orders, two records have the old id 1 in items.id"), "{error}");
    assert_eq!(all(&database, "orders").await, orders);
}

/// An ObjectId that references hold as text.
#[derive(Clone, PartialEq)]
struct Key(ObjectId);

impl BsonId for Key {
    fn to_bson(&self) -> Bson {
        self.0.into()
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        value.as_object_id().or_else(|| value.as_str()?.parse().ok()).map(Self)
    }
}

#[tokio::test]
async fn references_in_another_form_dangle_visibly_until_the_type_reads_both_forms() {
    let database = database().await;
    let mut store = prepared(&database, shop::<Bson>(&database, "buyer", "buyerUuid"), 9).await;
    let ada = ObjectId::new();
    insert(&database, "customers", [doc! { "_id": ada }]).await;
    insert(&database, "orders", [doc! { "_id": 1, "buyer": ada.to_hex() }]).await;
    let task = tokio::spawn(async move {
        let ids = job();
        let mut pass = Backfill::new(&ids);
        pass.run_async(&mut store, |_, _| async { ControlFlow::Continue(()) }).await.unwrap();
        pass.to_string()
    });
    let report = task.await.unwrap();
    assert!(
        report.ends_with(&format!("of orders in the document 1 (old id \"{ada}\")")),
        "{report}"
    );

    assert_eq!(pass(&mut shop::<Key>(&database, "buyer", "buyerUuid")).await.unwrap().repaired, 1);
    let uuid = all(&database, "customers").await[0].remove("uuid").unwrap();
    assert_eq!(
        all(&database, "orders").await,
        [doc! { "_id": 1, "buyer": ada.to_hex(), "buyerUuid": uuid }]
    );
}

#[tokio::test]
async fn a_dbref_and_a_reference_to_several_collections_are_refused() {
    Fields::<i32, Uuid>::new("orders", "buyer.$id", "buyer.uuid").unwrap_err();
    let buyer = Fields::new("orders", "buyer", "buyerUuid").unwrap();
    let firms = Fields::new("firms", "_id", "uuid").unwrap();
    let store = shop::<i32>(&database().await, "buyer", "buyerUuid").references(&buyer, &firms);
    assert!(store.check().await.unwrap_err().to_string().contains("both use buyerUuid"));
}
