//! What the driver does for its own writes, and a batch must do itself.

use idgen::dual::{AsyncBackfillStore, BackfillError};
use idgen_mongodb::{Error, Fields};
use mongodb::Client;
use mongodb::bson::doc;
use mongodb::options::WriteConcern;

use crate::server::{all, database, insert, job, options, pass, prepared, repair_orders, shop};

#[tokio::test]
async fn a_batch_has_the_write_concern_of_the_client() {
    let database = database().await;
    prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    for (nodes, problem) in [(0, "use w=majority"), (2, "UnsatisfiableWriteConcern")] {
        let mut options = options().await;
        options.write_concern = Some(WriteConcern::nodes(nodes));
        let database = Client::with_options(options).unwrap().database(database.name());
        let error = pass(&mut shop::<i32>(&database, "buyer", "buyerUuid")).await.unwrap_err();
        assert!(error.to_string().contains(problem), "{error}");
    }
}

#[tokio::test]
async fn a_batch_is_repeated_after_the_errors_of_a_failover() {
    let database = database().await;
    prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    let mut options = options().await;
    options.app_name = Some(database.name().into());
    let client = Client::with_options(options).unwrap();
    let mut store = shop::<i32>(&client.database(database.name()), "buyer", "buyerUuid");
    let stepped_down = doc! { "writeConcernError": { "code": 189, "errmsg": "stepped down" } };
    let faults = [
        (doc! { "closeConnection": true }, 1),
        (doc! { "errorCode": 10107 }, 2),
        (stepped_down.clone(), 1),
        (stepped_down, 3),
    ];
    for (key, (mut fault, times)) in (0..).zip(faults) {
        insert(&database, "customers", [doc! { "_id": key }]).await;
        fault.extend(doc! { "failCommands": ["update"], "appName": database.name() });
        let command = doc! { "configureFailPoint": "failCommand", "mode": { "times": times }, "data": &fault };
        client.database("admin").run_command(command).await.unwrap();
        let outcome = pass(&mut store).await;
        assert_eq!(outcome.is_ok(), times < 3, "{fault}: {outcome:?}");
        assert_eq!(pass(&mut store).await.unwrap().found, 0);
    }
}

#[tokio::test]
async fn a_refused_write_is_named_among_the_others_and_no_reference_gets_its_id() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    let orders = [1, 2, 3].map(|key| doc! { "_id": key, "buyer": key });
    insert(&database, "customers", [1, 2, 3].map(|key| doc! { "_id": key })).await;
    insert(&database, "orders", orders.clone()).await;
    let validator = doc! { "_id": { "$ne": 2 } };
    database.run_command(doc! { "collMod": "customers", "validator": validator }).await.unwrap();
    let error = repair_orders(&mut store, &job()).await.unwrap_err();
    assert!(
        matches!(&error, BackfillError::Store(Error::Document { id: Some(id), .. }) if **id == 2.into()),
        "{error}"
    );
    assert_eq!(all(&database, "orders").await, orders);
}

#[tokio::test]
async fn a_write_without_a_change_keeps_its_document() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i32>(&database, "buyer", "buyerUuid"), 9).await;
    let customers = [doc! { "_id": 7, "name": "Ada" }];
    insert(&database, "customers", customers.clone()).await;
    let read = store.page(None).await.unwrap().records.remove(0);
    assert_eq!(store.replace_many(&[(&read, read.ids)]).await.unwrap(), 1);
    assert_eq!(all(&database, "customers").await, customers);
}

#[tokio::test]
async fn customer_1_is_not_product_1() {
    let database = database().await;
    let products = Fields::new("products", "_id", "uuid").unwrap();
    let product = Fields::new("orders", "product", "productUuid").unwrap();
    insert(&database, "products", [doc! { "_id": 1 }]).await;
    let store = shop::<i32>(&database, "buyer", "buyerUuid").references(&product, &products);
    let mut store = prepared(&database, store, 9).await;
    insert(&database, "customers", [doc! { "_id": 1 }]).await;
    insert(&database, "orders", vec![doc! { "buyer": 1, "product": 1 }; 3]).await;
    let progress = repair_orders(&mut store, &job()).await.unwrap();
    assert_eq!(progress.to_string(), "6 checked, 8 of 8 repaired, 0 dangling");
    for order in all(&database, "orders").await {
        assert_eq!(order.get("buyerUuid"), all(&database, "customers").await[0].get("uuid"));
        assert_eq!(order.get("productUuid"), all(&database, "products").await[0].get("uuid"));
    }
}

#[tokio::test]
async fn a_page_may_have_more_ids_than_fit_a_command() {
    let database = database().await;
    let mut store = prepared(&database, shop::<String>(&database, "buyer", "buyerUuid"), 500).await;
    let keys = (0..180).map(|number| format!("{number}{}", "x".repeat(100_000)));
    insert(&database, "customers", keys.clone().map(|key| doc! { "_id": key })).await;
    insert(&database, "orders", keys.map(|key| doc! { "buyer": key })).await;
    assert_eq!(pass(&mut store).await.unwrap().repaired, 360);
    database.drop().await.unwrap();
}
