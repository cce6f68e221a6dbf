//! Sharded collections, behind the router that `IDGEN_TEST_MONGOS` names.

use std::time::Duration;

use idgen::prelude::*;
use mongodb::Client;
use mongodb::bson::{Document, doc};

use crate::server::{begin, insert, options_from, pass, primary, shop};

#[tokio::test]
async fn a_sharded_collection_gets_a_plain_index_and_migrates() {
    primary(options_from("IDGEN_TEST_MONGODB_CONFIG").await, doc! { "configsvr": true }).await;
    let mut options = options_from("IDGEN_TEST_MONGOS").await;
    options.server_selection_timeout = Some(Duration::from_secs(120));
    let client = Client::with_options(options).unwrap();
    let admin = client.database("admin");
    admin.run_command(doc! { "transitionFromDedicatedConfigServer": 1 }).await.unwrap();
    let database = client.database(&format!("test-{}", UuidV7::generate()));
    for name in ["customers", "orders"] {
        let collection = format!("{}.{name}", database.name());
        admin
            .run_command(doc! { "shardCollection": collection, "key": { "tenant": "hashed" } })
            .await
            .unwrap();
        insert(
            &database,
            name,
            (0..50).map(|key| doc! { "_id": key, "tenant": key, "buyer": key }),
        )
        .await;
    }
    let mut store = shop::<i32>(&database, "buyer", "buyerUuid");
    store.create_indexes().await.unwrap();
    assert_eq!(store.create_query_indexes().await.unwrap().to_string(), "");
    let indexes = database.collection::<Document>("customers").list_index_names().await;
    assert!(indexes.unwrap().contains(&"idgen_uuid".into()));
    begin(&mut store).await;
    assert_eq!(pass(&mut store).await.unwrap().repaired, 100);
    assert_eq!(pass(&mut store).await.unwrap().found, 0);
}
