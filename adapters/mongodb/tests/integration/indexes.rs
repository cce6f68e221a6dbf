//! What must exist before a pass.

use idgen::prelude::*;
use idgen_mongodb::{BsonId, Error, Fields, MongoStore};
use mongodb::bson::{Document, doc};

use crate::server::{Uuid, all, begin, database, insert, pass, prepared, shop};

#[tokio::test]
async fn a_pass_names_a_missing_collection_and_a_missing_index() {
    let database = database().await;
    let mut store = shop::<i32>(&database, "buyer", "buyerUuid");
    begin(&mut store).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("has no collection orders"), "{error}");
    database.create_collection("orders").await.unwrap();
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("customers has no index for lookups by uuid"), "{error}");
    store.create_indexes().await.unwrap();
    assert_eq!(pass(&mut store).await.unwrap().repaired, 1);
}

#[tokio::test]
async fn the_index_of_new_ids_is_unique_and_partial() {
    let database = database().await;
    prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    let customer = doc! { "uuid": UuidV7::generate().to_bson() };
    insert(&database, "customers", [doc! {}, doc! {}, customer.clone()]).await;
    let error = database.collection("customers").insert_one(customer).await.unwrap_err();
    assert!(error.to_string().contains("duplicate key"), "{error}");
}

/// The server's planner is the reference.
#[tokio::test]
async fn an_index_counts_only_if_the_server_uses_it() {
    let database = database().await;
    let customers = Fields::<i32, String>::new("customers", "_id", "key").unwrap();
    let store = MongoStore::new(&database, "test").records(&customers);
    for mut index in [
        doc! { "key": { "key": -1, "name": 1 } },
        doc! { "key": { "key": "hashed" } },
        doc! { "key": { "key": 1 }, "sparse": true },
        doc! { "key": { "key": 1 }, "partialFilterExpression": { "key": { "$exists": true } } },
        doc! { "key": { "name": 1, "key": 1 } },
        doc! { "key": { "key": "text" } },
        doc! { "key": { "key": 1 }, "hidden": true },
        doc! { "key": { "key": 1 }, "collation": { "locale": "en" } },
        doc! { "key": { "key": 1 }, "partialFilterExpression": { "active": true } },
        doc! { "key": { "key": 1 }, "partialFilterExpression": { "key": { "$type": "string" } } },
    ] {
        index.insert("name", "key_1");
        database
            .run_command(doc! { "createIndexes": "customers", "indexes": [&index] })
            .await
            .unwrap();
        let explain = doc! { "explain": { "find": "customers", "filter": { "key": "a" } } };
        let plan = database.run_command(explain).await.unwrap().to_string();
        let is_missing = matches!(store.check().await, Err(Error::MissingIndex { .. }));
        assert_eq!(is_missing, plan.contains("COLLSCAN"), "{index}");
        store.create_indexes().await.unwrap();
        store.check().await.unwrap();
        database.collection::<Document>("customers").drop().await.unwrap();
    }
}

#[tokio::test]
async fn a_collection_may_have_a_collation() {
    let database = database().await;
    let collation = doc! { "locale": "en", "strength": 2 };
    database.run_command(doc! { "create": "customers", "collation": collation }).await.unwrap();
    insert(&database, "customers", ["a", "B", "c"].map(|key| doc! { "_id": key })).await;
    insert(&database, "orders", [doc! { "buyer": "B" }]).await;
    let mut store =
        shop::<String>(&database, "buyer", "buyerUuid").page_size(1.try_into().unwrap());
    store.create_indexes().await.unwrap();
    begin(&mut store).await;
    assert_eq!(pass(&mut store).await.unwrap().repaired, 4);
    insert(&database, "orders", [doc! { "buyer": "b" }]).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("only by the collation"), "{error}");
    // In one batch, the exact reference "B" must not hide "b", and "x" must not be blamed.
    insert(&database, "orders", [doc! { "buyer": "x" }]).await;
    let error = pass(&mut store.page_size(9.try_into().unwrap())).await.unwrap_err().to_string();
    assert!(error.contains(r#"(old id "b") only by the collation"#), "{error}");
}

#[tokio::test]
async fn a_store_needs_fields_that_do_not_collide() {
    let database = database().await;
    let store = MongoStore::<i32, Uuid>::new(&database, "test");
    assert!(store.check().await.unwrap_err().to_string().contains("has no fields"));
    let orders = Fields::new("orders", "_id", "uuid").unwrap();
    let parent = Fields::new("orders", "parent", "uuid").unwrap();
    let error = store.references(&parent, &orders).check().await.unwrap_err();
    assert!(error.to_string().contains("both use uuid"), "{error}");
}

#[tokio::test]
async fn a_pass_reads_each_target_in_a_clustered_collection_once() {
    const COUNT: i32 = 400;
    let database = database().await;
    let clustered = doc! { "key": { "_id": 1 }, "unique": true };
    database
        .run_command(doc! { "create": "customers", "clusteredIndex": clustered })
        .await
        .unwrap();
    insert(&database, "customers", (0..COUNT).map(|key| doc! { "_id": key })).await;
    // Each page of orders refers to customers all over the collection.
    insert(
        &database,
        "orders",
        (0..COUNT).map(|key| doc! { "_id": key, "buyer": key * 37 % COUNT }),
    )
    .await;
    let mut store = shop::<i32>(&database, "buyer", "buyerUuid").page_size(20.try_into().unwrap());
    store.create_indexes().await.unwrap();
    begin(&mut store).await;
    database.run_command(doc! { "profile": 2 }).await.unwrap();
    assert_eq!(pass(&mut store).await.unwrap().repaired, 800);
    database.run_command(doc! { "profile": 0 }).await.unwrap();

    let mut queries = all(&database, "system.profile").await;
    queries.retain(|it| {
        it.get_document("command").is_ok_and(|it| it.get_str("find").ok() == Some("customers"))
    });
    let examined: i32 = queries.iter().map(|it| it.get_i32("docsExamined").unwrap()).sum();
    assert!((COUNT..5 * COUNT).contains(&examined), "{examined} documents");
}

#[tokio::test]
async fn a_pass_over_a_time_series_stops() {
    let database = database().await;
    database
        .run_command(doc! { "create": "orders", "timeseries": { "timeField": "at" } })
        .await
        .unwrap();
    insert(&database, "customers", [doc! { "_id": 1 }]).await;
    insert(
        &database,
        "orders",
        [doc! { "_id": 1, "buyer": 1, "at": mongodb::bson::DateTime::now() }],
    )
    .await;
    let mut store = shop::<i32>(&database, "buyer", "buyerUuid");
    store.create_indexes().await.unwrap();
    begin(&mut store).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("time-series"), "{error}");
}
