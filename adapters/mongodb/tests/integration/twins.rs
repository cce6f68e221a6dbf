//! The indexes for the app's queries.

use std::time::Duration;

use idgen::dual::{Operator, Phase};
use idgen_mongodb::{Error, Fields};
use mongodb::Database;
use mongodb::bson::{Document, doc};

use crate::server::{all, begin, database, insert, job, pass, shop};

async fn create(database: &Database, indexes: Vec<Document>) {
    database.create_collection("customers").await.unwrap();
    database.run_command(doc! { "createIndexes": "orders", "indexes": indexes }).await.unwrap();
}

/// The twin of an index of the orders, without its name and version.
async fn twin_of(database: &Database, name: &str) -> Option<Document> {
    let reply = database.run_command(doc! { "listIndexes": "orders" }).await.unwrap();
    let indexes = reply.get_document("cursor").unwrap().get_array("firstBatch").unwrap();
    let mut indexes = indexes.iter().map(|index| index.as_document().unwrap().clone());
    let mut twin =
        indexes.find(|index| index.get_str("name").unwrap().ends_with(&format!("_like_{name}")))?;
    twin.remove("name");
    twin.remove("v");
    Some(twin)
}

/// The documents that three queries examine: a customer's orders, a join, and the newest five.
async fn examined(database: &Database, id: &str, reference: &str) -> Vec<i32> {
    let customer = all(database, "customers").await.remove(7);
    let join = doc! { "from": "customers", "localField": reference, "foreignField": id, "as": "b" };
    let mut counts = Vec::new();
    for (collection, stages) in [
        ("orders", vec![doc! { "$match": { reference: customer.get(id) } }]),
        ("orders", vec![doc! { "$limit": 5 }, doc! { "$lookup": join }]),
        ("customers", vec![doc! { "$sort": { id: -1 } }, doc! { "$limit": 5 }]),
    ] {
        database.run_command(doc! { "profile": 2 }).await.unwrap();
        database.collection::<Document>(collection).aggregate(stages).await.unwrap();
        database.run_command(doc! { "profile": 0 }).await.unwrap();
        let profile = database.collection::<Document>("system.profile");
        let request = profile.find_one(doc! { "command.aggregate": collection }).await.unwrap();
        counts.push(request.unwrap().get_i32("docsExamined").unwrap());
        profile.drop().await.unwrap();
    }
    counts
}

#[tokio::test]
async fn queries_examine_as_few_documents_by_new_ids_as_by_old_ones() {
    let database = database().await;
    create(&database, vec![doc! { "name": "buyer", "key": { "buyer": 1 } }]).await;
    insert(&database, "customers", (0..500).map(|key| doc! { "_id": key })).await;
    insert(&database, "orders", (0..500).map(|key| doc! { "buyer": key })).await;
    let mut store = shop::<i32>(&database, "buyer", "buyerUuid");
    assert_eq!(store.create_query_indexes().await.unwrap().created.len(), 2);
    begin(&mut store).await;
    pass(&mut store).await.unwrap();
    assert_eq!(examined(&database, "_id", "buyer").await, [1, 10, 5]);
    assert_eq!(examined(&database, "uuid", "buyerUuid").await, [1, 10, 5]);

    let uuid = all(&database, "customers").await[0].remove("uuid");
    let error = database.collection("customers").insert_one(doc! { "uuid": uuid }).await;
    assert!(error.unwrap_err().to_string().contains("duplicate key"));
}

#[tokio::test]
async fn a_twin_keeps_what_queries_need_but_is_never_unique_and_never_expires() {
    let database = database().await;
    let partial = |field: &str| {
        let filter = doc! { "$and": [{ field: { "$exists": true } }, { "open": true }] };
        doc! { "key": { "date": 1 }, "partialFilterExpression": filter }
    };
    let pairs = [
        (doc! { "key": { "buyer": 1 }, "expireAfterSeconds": 9 }, doc! { "key": { "to": 1 } }),
        (
            doc! { "key": { "n": 1, "buyer": -1 }, "unique": true },
            doc! { "key": { "n": 1, "to": -1 } },
        ),
        (doc! { "key": { "buyer": -1, "n": 1 } }, doc! { "key": { "to": -1, "n": 1 } }),
        (doc! { "key": { "buyer": "hashed" } }, doc! { "key": { "to": "hashed" } }),
        (
            doc! { "key": { "buyer": 1, "items.id": 1 }, "sparse": true },
            doc! { "key": { "to": 1, "items.uuid": 1 }, "sparse": true },
        ),
        (partial("buyer"), partial("to")),
    ];
    let named = pairs.iter().enumerate().map(|(number, (index, _))| {
        index.clone().into_iter().chain(doc! { "name": number.to_string() }).collect()
    });
    create(&database, named.collect()).await;
    let items = Fields::new("orders", "items.$[i].id", "items.$[i].uuid").unwrap();
    let store = shop::<i32>(&database, "buyer", "to").records(&items);
    assert_eq!(store.create_query_indexes().await.unwrap().skipped, [""; 0]);
    for (number, (_, twin)) in pairs.into_iter().enumerate() {
        assert_eq!(twin_of(&database, &number.to_string()).await, Some(twin));
    }
    assert_eq!(store.create_query_indexes().await.unwrap().to_string(), "");
}

#[tokio::test]
async fn a_twin_has_the_collation_of_its_index() {
    let database = database().await;
    database
        .run_command(doc! { "create": "orders", "collation": { "locale": "en" } })
        .await
        .unwrap();
    let index =
        |locale| doc! { "name": locale, "key": { "buyer": 1 }, "collation": { "locale": locale } };
    create(&database, vec![index("simple"), index("fr")]).await;
    let store = shop::<i32>(&database, "buyer", "to");
    assert_eq!(store.create_query_indexes().await.unwrap().created.len(), 3);
    assert_eq!(twin_of(&database, "simple").await, Some(doc! { "key": { "to": 1 } }));
    let french = twin_of(&database, "fr").await.unwrap();
    assert_eq!(french.get_document("collation").unwrap().get_str("locale").unwrap(), "fr");
}

#[tokio::test]
async fn a_field_with_two_new_ids_gives_two_twins() {
    let database = database().await;
    create(&database, vec![doc! { "name": "recent", "key": { "date": 1, "_id": 1 } }]).await;
    let orders = Fields::new("orders", "_id", "uuid").unwrap();
    let store = shop::<i32>(&database, "_id", "to").records(&orders);
    let created = store.create_query_indexes().await.unwrap().created;
    for field in ["uuid", "to"] {
        assert!(created.contains(&format!(r#"{{ "date": 1, "{field}": 1 }} in orders"#)));
    }
}

#[tokio::test]
async fn the_report_names_each_index_that_gets_no_twin() {
    let database = database().await;
    let by_type = doc! { "buyer": { "$type": "int" } };
    let indexes = vec![
        doc! { "name": "hidden", "key": { "buyer": -1 }, "hidden": true },
        doc! { "name": "text", "key": { "buyer": 1, "note": "text" } },
        doc! { "name": "typed", "key": { "n": 1 }, "partialFilterExpression": by_type },
        doc! { "name": "wild", "key": { "$**": 1 }, "wildcardProjection": { "buyer": 1 } },
        doc! { "name": "both", "key": { "buyer": 1, "to": 1 } },
        doc! { "name": "taken", "key": { "buyer": 1 } },
        doc! { "name": "idgen_to_like_taken", "key": { "other": 1 } },
    ];
    create(&database, indexes).await;
    let report = shop::<i32>(&database, "buyer", "to").create_query_indexes().await.unwrap();
    assert_eq!((report.created.len(), report.skipped.len()), (1, 6), "{report}");
    for name in ["hidden", "text", "typed", "wild", "both"] {
        assert!(report.to_string().contains(&format!("skipped the twin of {name} in orders: ")));
    }
}

#[tokio::test]
async fn advance_creates_each_index_before_the_phase_that_needs_it() {
    let database = database().await;
    create(&database, vec![doc! { "key": { "buyer": 1 }, "name": "buyer" }]).await;
    insert(&database, "customers", [doc! { "_id": 1 }]).await;
    let mut store = shop::<i32>(&database, "buyer", "buyerUuid");
    let operator = Operator::new().limit(Duration::from_millis(1));
    operator.create_async(&mut store).await.unwrap();
    assert!(matches!(store.check().await, Err(Error::MissingIndex { .. })));

    for (phase, has_twin) in [(Phase::DualWrite, false), (Phase::ReadingNew, true)] {
        operator
            .advance_async(&job(), &mut store, phase, tokio::time::sleep, |_| {})
            .await
            .unwrap();
        store.check().await.unwrap();
        assert_eq!(twin_of(&database, "buyer").await.is_some(), has_twin);
    }
}
