//! Ids and references in arrays.

use idgen::dual::{AsyncBackfillStore, Change, Known, New, Old, Update};
use idgen::prelude::*;
use idgen_mongodb::{BsonId, Fields, MongoStore};
use mongodb::bson::{Document, doc};

use crate::server::{Uuid, all, database, insert, pass, prepared, shop};

const OLD: &str = "gifts.$[gift].to";
const NEW: &str = "gifts.$[gift].toUuid";

#[tokio::test]
async fn a_write_follows_its_element_when_the_array_shifts() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i32>(&database, OLD, NEW), 9).await;
    let orders = database.collection::<Document>("orders");
    let uuid = UuidV7::generate();
    let two = doc! { "to": 2, "toUuid": uuid.to_bson() };
    for (shift, gifts) in [
        (doc! { "$pop": { "gifts": -1 } }, vec![two.clone(), doc! { "to": 3 }]),
        (
            doc! { "$push": { "gifts": { "$each": [{ "to": 0 }], "$sort": { "to": -1 } } } },
            vec![doc! { "to": 3 }, two, doc! { "to": 1 }, doc! { "to": 0 }],
        ),
        (doc! { "$pull": { "gifts": { "to": 2 } } }, vec![doc! { "to": 1 }, doc! { "to": 3 }]),
    ] {
        insert(
            &database,
            "orders",
            [doc! { "_id": 1, "gifts": [{ "to": 1 }, { "to": 2 }, { "to": 3 }] }],
        )
        .await;
        let cursor = store.page(None).await.unwrap().next;
        let read = store.page(cursor.as_deref()).await.unwrap().references.remove(1);
        orders.update_one(doc! {}, shift.clone()).await.unwrap();
        let ids = Known { old: Some(Old(2)), new: Some(New(uuid)) };
        assert_eq!(store.replace(&read, &ids).await.unwrap(), !shift.contains_key("$pull"));
        assert_eq!(
            orders.find_one_and_delete(doc! {}).await.unwrap(),
            Some(doc! { "_id": 1, "gifts": gifts })
        );
    }
}

#[tokio::test]
async fn one_pass_repairs_an_array_that_keeps_shifting() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i32>(&database, OLD, NEW), 50).await;
    insert(&database, "customers", (0..40).map(|key| doc! { "_id": key })).await;
    let gifts = Vec::from_iter((0..80).map(|index| doc! { "to": index % 40 }));
    insert(&database, "orders", [doc! { "gifts": gifts }]).await;
    let orders = database.collection::<Document>("orders");
    let rotated =
        doc! { "$concatArrays": [{ "$slice": ["$gifts", 1, 79] }, { "$slice": ["$gifts", 1] }] };
    let rotate = async {
        loop {
            orders.update_one(doc! {}, vec![doc! { "$set": { "gifts": &rotated } }]).await.unwrap();
        }
    };
    tokio::select! {
        outcome = pass(&mut store) => assert_eq!(outcome.unwrap().dangling, 0),
        () = rotate => {}
    }
    let customers = all(&database, "customers").await;
    let gifts = all(&database, "orders").await[0].get_array("gifts").unwrap().clone();
    assert_eq!(gifts.len(), 80);
    for gift in gifts.iter().map(|gift| gift.as_document().unwrap()) {
        let customer = customers.iter().find(|customer| customer.get("_id") == gift.get("to"));
        assert_eq!(gift.get("toUuid").unwrap(), customer.unwrap().get("uuid").unwrap());
    }
}

#[tokio::test]
async fn records_in_an_array_get_ids_and_can_be_targets() {
    let database = database().await;
    let cards = Fields::<i32, Uuid>::new("customers", "cards.$[c].id", "cards.$[c].uuid").unwrap();
    let paid_with = Fields::new("orders", "card", "cardUuid").unwrap();
    let store = MongoStore::new(&database, "test").references(&paid_with, &cards);
    let mut store = prepared(&database, store, 9).await;
    let customer =
        |first: i32| doc! { "_id": first, "cards": [{ "id": first }, { "id": first + 1 }] };
    insert(&database, "customers", [customer(1), customer(3), doc! { "_id": 5 }]).await;
    insert(&database, "orders", [doc! { "card": 4 }]).await;
    assert_eq!(
        pass(&mut store).await.unwrap().to_string(),
        "5 checked, 5 of 5 repaired, 0 dangling"
    );
    let card = all(&database, "customers").await[1].get_array("cards").unwrap()[1].clone();
    let ids = cards.element().read(card.as_document().unwrap()).unwrap();
    assert_eq!(paid_with.read(&all(&database, "orders").await[0]).unwrap(), ids);
}

#[tokio::test]
async fn an_array_of_plain_ids_is_refused() {
    let error = Fields::<i32, Uuid>::new("orders", "gifts.$[gift]", "uuids.$[gift]").unwrap_err();
    assert!(error.to_string().contains("an array of plain ids has no place"), "{error}");

    let database = database().await;
    let order = doc! { "_id": 1, "gifts": [1, 2] };
    prepared(&database, shop::<i32>(&database, OLD, NEW), 9).await;
    insert(&database, "orders", [order.clone()]).await;
    for (old, new, problem) in [
        ("gifts", "giftUuids", "gifts is the Array [1, 2]"),
        (OLD, NEW, "an element of gifts is the Int32 1, not a document"),
    ] {
        let error = pass(&mut shop::<i32>(&database, old, new)).await.unwrap_err().to_string();
        assert!(error.contains(&format!("in the document 1 of orders, {problem}")), "{error}");
    }
    assert_eq!(all(&database, "orders").await, [order]);
}

#[tokio::test]
async fn an_update_changes_only_the_elements_that_the_app_chooses() {
    let database = database().await;
    insert(&database, "orders", [doc! { "_id": 1, "gifts": [{ "n": 1 }, { "n": 2 }] }]).await;
    let orders = database.collection::<Document>("orders");
    let recipients = Fields::<i32, Uuid>::new("orders", OLD, NEW).unwrap();
    let update = recipients.update(Update { old: Change::Set(7), new: Change::Erase });
    orders.update_one(doc! {}, update.clone()).await.unwrap_err();
    orders.update_one(doc! {}, update).array_filters([doc! { "gift.n": 2 }]).await.unwrap();
    let expected = doc! { "_id": 1, "gifts": [{ "n": 1 }, { "n": 2, "to": 7 }] };
    assert_eq!(all(&database, "orders").await, [expected]);
}
