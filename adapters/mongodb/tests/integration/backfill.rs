//! Pages and writes, for ids and values of every type.

use std::time::Duration;

use idgen::dual::{Backfill, Change, Known, New, Old, Phase, Update};
use idgen::prelude::*;
use idgen_mongodb::{BsonId, Fields, MongoStore};
use idgen_testkit::{Sample, backfill_store_async};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{self, Bson, DateTime, Document, doc};
use mongodb::options::{ReadPreference, ReplaceOptions};

use crate::server::{
    Uuid, all, database, indexed, insert, job, options, pass, prepared, shop, step,
};

/// Runs the testkit's check. `wrap` puts the two fields of a reference into an order.
async fn check(old: &str, new: &str, wrap: fn(Document) -> Document) {
    let database = database().await;
    let store = indexed(&database, shop(&database, old, new), 20).await;
    let collection = |sample: &Sample<ObjectId, Uuid>| {
        database.collection(if sample.reference.is_some() { "orders" } else { "customers" })
    };
    let own = Fields::new("any", "_id", "uuid").unwrap();
    let pair = Fields::new("any", "old", "new").unwrap();
    backfill_store_async(
        async || store.clone(),
        || (ObjectId::new(), UuidV7::generate()),
        async |_, sample| {
            let mut fields = Document::new();
            pair.insert(&mut fields, sample.reference.unwrap_or(Known { old: None, new: None }))?;
            let mut document = wrap(fields);
            own.insert(&mut document, sample.ids())?;
            let upsert = ReplaceOptions::builder().upsert(true).build();
            let collection = collection(sample);
            collection
                .replace_one(doc! { "_id": sample.old }, document)
                .with_options(upsert)
                .await?;
            Ok(())
        },
        async |_, sample| {
            Ok(collection(sample).delete_one(doc! { "_id": sample.old }).await.map(drop)?)
        },
    )
    .await;
}

#[tokio::test]
async fn the_store_passes_the_check() {
    check("old", "new", |fields| fields).await;
}

#[tokio::test]
async fn the_store_passes_the_check_in_a_subdocument() {
    check("buyer.old", "buyer.new", |fields| doc! { "buyer": fields }).await;
}

#[tokio::test]
async fn the_store_passes_the_check_in_nested_arrays() {
    let wrap = |fields| doc! { "boxes": [{}, null, { "gifts": [{}, null, { "to": fields }] }] };
    check("boxes.$[box].gifts.$[gift].to.old", "boxes.$[box].gifts.$[gift].to.new", wrap).await;
}

/// Backfills customers with these `_id`s and one order for each. Every page is resumed from a cursor.
async fn migrates<O: BsonId + 'static>(keys: &[Bson]) {
    let database = database().await;
    let mut store = prepared(&database, shop::<O>(&database, "buyer", "buyerUuid"), 1).await;
    insert(&database, "customers", keys.iter().map(|key| doc! { "_id": key })).await;
    insert(&database, "orders", keys.iter().map(|key| doc! { "_id": key, "buyer": key })).await;
    let ids = job();
    let mut page = Backfill::new(&ids);
    while page.next_page_async(&mut store).await.unwrap() {
        page = Backfill::resume(&ids, format!("{}\r\n", page.cursor().unwrap()));
    }
    let progress = pass(&mut store).await.unwrap();
    assert_eq!((progress.checked, progress.found), (2 * keys.len() as u64, 0));
    for (customer, order) in
        all(&database, "customers").await.iter().zip(all(&database, "orders").await)
    {
        let (key, uuid) = (customer.get("_id"), customer.get("uuid").unwrap());
        assert_eq!(order, doc! { "_id": key, "buyer": key, "buyerUuid": uuid });
    }
}

#[tokio::test]
async fn old_ids_may_be_object_ids_uuids_integers_or_strings() {
    let object_ids = [ObjectId::new(), ObjectId::new()].map(Bson::from);
    let uuids = [bson::Uuid::new(), bson::Uuid::new()].map(Bson::from);
    let integers = [Bson::Int32(-1), Bson::Int64(1 << 60), Bson::Double(3e9)];
    let strings = ["", "$buyer", "é.\0"].map(Bson::from);
    migrates::<ObjectId>(&object_ids).await;
    migrates::<uuid::Uuid>(&uuids).await;
    migrates::<i64>(&integers).await;
    migrates::<String>(&strings).await;
    migrates::<Bson>(&[&object_ids[..], &uuids, &integers, &strings].concat()).await;
}

#[tokio::test]
async fn pages_cross_all_types_of_keys() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i64>(&database, "buyer", "buyerUuid"), 1).await;
    let keys = [
        Bson::MinKey,
        Bson::Null,
        Bson::Double(f64::NAN),
        Bson::Double(0.5),
        Bson::Int32(1),
        "text".into(),
        doc! { "shop": 1, "number": "$a" }.into(),
        doc! { "shop": 2 }.into(),
        bson::Uuid::new().into(),
        ObjectId::new().into(),
        true.into(),
        DateTime::from_millis(0).into(),
        Bson::MaxKey,
    ];
    insert(&database, "customers", [doc! { "_id": 7_i64 }]).await;
    insert(&database, "orders", keys.iter().map(|key| doc! { "_id": key, "buyer": 7 })).await;
    assert_eq!(
        pass(&mut store).await.unwrap().to_string(),
        "14 checked, 14 of 14 repaired, 0 dangling"
    );
}

#[tokio::test]
async fn a_value_of_an_unexpected_type_is_named_and_stays() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i64>(&database, "buyer.id", "buyer.uuid"), 9).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    for (buyer, problem) in [
        (doc! { "id": "7" }.into(), r#"buyer.id is the String "7", not an id of the type i64"#),
        (doc! { "id": 7.5 }.into(), "buyer.id is the Double 7.5"),
        (doc! { "id": [7] }.into(), "an array must hold documents"),
        (doc! { "id": 7, "uuid": "mine" }.into(), r#"buyer.uuid is the String "mine""#),
        (doc! { "id": 7, "uuid": bson::Uuid::new() }.into(), "buyer.uuid is the Binary"),
        (doc! { "id": "é".repeat(9999) }.into(), "é…, not an id"),
        (Bson::Int32(7), "buyer is the Int32 7, not a document"),
        (vec![doc! { "id": 7 }].into(), "buyer is the Array"),
    ] {
        let order = doc! { "_id": "o-1", "buyer": buyer };
        insert(&database, "orders", [order.clone()]).await;
        let error = pass(&mut store).await.unwrap_err().to_string();
        assert!(error.contains(r#"in the document "o-1" of orders, "#), "{error}");
        assert!(error.contains(problem), "{error}");
        assert_eq!(all(&database, "orders").await, [order]);
        database.collection::<Document>("orders").delete_many(doc! {}).await.unwrap();
    }
}

#[tokio::test]
async fn null_counts_as_missing() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i64>(&database, "buyer.id", "buyer.uuid"), 9).await;
    insert(&database, "customers", [doc! { "_id": 7, "uuid": null }]).await;
    insert(
        &database,
        "orders",
        [doc! { "buyer": null }, doc! { "buyer": { "id": 7, "uuid": null } }],
    )
    .await;
    assert_eq!(
        pass(&mut store).await.unwrap().to_string(),
        "2 checked, 2 of 2 repaired, 0 dangling"
    );
}

#[tokio::test]
async fn a_write_that_the_server_refuses_names_its_document() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i64>(&database, "buyer", "buyerUuid"), 9).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    let validator = doc! { "uuid": { "$exists": false } };
    database.run_command(doc! { "collMod": "customers", "validator": validator }).await.unwrap();
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("in the document 7 of customers, the server refuses"), "{error}");
}

#[tokio::test]
async fn a_misspelt_field_of_records_gives_no_clean_pass() {
    let database = database().await;
    let customers = Fields::<i64, Uuid>::new("customers", "nubmer", "uuid").unwrap();
    let mut store =
        prepared(&database, MongoStore::new(&database, "test").records(&customers), 9).await;
    insert(&database, "customers", [doc! { "_id": 1, "number": 7 }]).await;
    let error = pass(&mut store).await.unwrap_err().to_string();
    assert!(error.contains("1 of customers, a record has neither nubmer nor uuid"), "{error}");
}

#[tokio::test]
async fn a_cursor_from_elsewhere_is_refused() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i64>(&database, "buyer", "buyerUuid"), 9).await;
    for cursor in ["", "0", "0500000000", "ffffff7f00"] {
        let error = Backfill::resume(&job(), cursor).next_page_async(&mut store).await.unwrap_err();
        assert!(error.to_string().contains("the cursor is not from this store"), "{error}");
    }
}

/// The replica set has no secondary, so any read that follows the client's preference fails.
#[tokio::test]
async fn all_reads_go_to_the_primary() {
    let database = database().await;
    prepared(&database, shop::<i64>(&database, "buyer", "buyerUuid"), 9).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    insert(&database, "orders", [doc! { "buyer": 7 }]).await;
    let mut options = options().await;
    options.selection_criteria = Some(ReadPreference::Secondary { options: None }.into());
    options.server_selection_timeout = Some(Duration::from_secs(5));
    let database = mongodb::Client::with_options(options).unwrap().database(database.name());
    database.collection::<Document>("orders").find_one(doc! {}).await.unwrap_err();
    assert_eq!(pass(&mut shop::<i64>(&database, "buyer", "buyerUuid")).await.unwrap().repaired, 2);
}

#[tokio::test]
async fn an_update_sets_and_erases_in_one_write() {
    let database = database().await;
    let buyer = Fields::<i64, i64>::new("orders", "buyer.old", "buyer.new").unwrap();
    let mut order = doc! { "_id": 1 };
    buyer.insert(&mut order, Known { old: Some(Old(1)), new: Some(New(101)) }).unwrap();
    insert(&database, "orders", [order]).await;
    let update = buyer.update(Update { old: Change::Set(2), new: Change::Erase });
    database.collection::<Document>("orders").update_one(doc! {}, update).await.unwrap();
    assert_eq!(all(&database, "orders").await, [doc! { "_id": 1, "buyer": { "old": 2_i64 } }]);
}

#[tokio::test]
async fn a_job_can_be_a_task_of_its_own() {
    let database = database().await;
    let mut store = prepared(&database, shop::<i64>(&database, "buyer", "buyerUuid"), 9).await;
    insert(&database, "customers", [doc! { "_id": 7 }]).await;
    let task = tokio::spawn(async move {
        store.create_indexes().await.unwrap();
        step(&mut store, Phase::Backfilling).await.unwrap();
        pass(&mut store).await
    });
    assert_eq!(task.await.unwrap().unwrap().repaired, 1);
}
