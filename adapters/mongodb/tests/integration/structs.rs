//! An app that reads and writes structs.

use idgen::dual::{Either, New};
use idgen::prelude::*;
use idgen_mongodb::Fields;
use mongodb::bson::doc;
use serde::{Deserialize, Serialize};

use crate::server::{Uuid, database, insert, pass, prepared, shop};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Customer {
    #[serde(rename = "_id", with = "idgen_mongodb::serde")]
    id: Id<Snowflake>,
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        with = "idgen_mongodb::serde::option"
    )]
    uuid: Option<Uuid>,
}

#[tokio::test]
async fn a_struct_reads_what_the_backfill_writes_and_lookups_find_what_it_writes() {
    let database = database().await;
    let store = shop::<Id<Snowflake>>(&database, "buyer", "buyerUuid");
    let mut store = prepared(&database, store, 9).await;
    let fields = Fields::<Id<Snowflake>, Uuid>::new("customers", "_id", "uuid").unwrap();
    let customers = database.collection::<Customer>("customers");
    let read = async |key: i32| customers.find_one(doc! { "_id": key }).await.map(Option::unwrap);
    let written = [(1, None), (2, None), (3, Some(UuidV7::generate()))]
        .map(|(word, uuid)| Customer { id: Id::from_word(word).unwrap(), uuid });
    customers.insert_many(&written).await.unwrap();
    insert(&database, "customers", [doc! { "_id": 4, "uuid": null }]).await;
    assert_eq!(read(1).await.unwrap(), written[0]);
    assert_eq!(read(3).await.unwrap(), written[2]);
    assert_eq!(read(4).await.unwrap().uuid, None);

    assert_eq!(pass(&mut store).await.unwrap().repaired, 3);
    for key in 1..=4 {
        let customer = read(key).await.unwrap();
        let filter = fields.filter(Either::New(New(customer.uuid.unwrap())));
        assert_eq!(customers.find_one(filter).await.unwrap(), Some(customer));
    }

    insert(&database, "customers", [doc! { "_id": 5, "uuid": "mine" }]).await;
    let error = read(5).await.unwrap_err().to_string();
    assert!(error.contains("the stored String is not an id"), "{error}");
}
