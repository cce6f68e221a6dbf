//! Tests storing and loading ids with tokio-postgres.

use std::error::Error;

use idgen::dual::{New, Old};
use idgen::each_scheme;
use idgen::public::Public;
use idgen::snowflake::Snowflake;
use idgen::typed::TypedId;
use idgen::uuid::UuidV7;
use idgen::{Id, IdScheme};
use idgen_databases::columns::{Engine, Reads, cases};
use idgen_databases::{Order, address, edges, fits_signed, shuffled};
use tokio_postgres::types::FromSqlOwned;
use tokio_postgres::{Client, NoTls, Row};

async fn connect() -> Client {
    let (client, connection) =
        tokio_postgres::connect(&address("IDGEN_TEST_POSTGRES"), NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// The ids that fit come back equal and in order: plain, typed and in arrays. The others are
/// refused.
async fn all<S: IdScheme>(db: &Client, column: &str) {
    let create = format!("CREATE TEMPORARY TABLE item (id {column} PRIMARY KEY, parent {column})");
    db.batch_execute(&create).await.unwrap();
    let parent = |id: Id<S>| (u128::from(id) % 2 == 0).then_some(TypedId::<Order, S>::new(id));
    for id in shuffled(edges::<S>()) {
        let inserted = db.execute("INSERT INTO item VALUES ($1, $2)", &[&id, &parent(id)]).await;
        assert_eq!(inserted.is_ok(), fits_signed(&id), "{id}");
        if let Err(error) = inserted {
            let reason = error.source().unwrap().to_string();
            assert!(reason.contains("does not fit a signed 64-bit"), "{reason}");
        }
    }
    let ids: Vec<_> = edges::<S>().into_iter().filter(fits_signed).collect();
    let rows = db.query("SELECT id, parent FROM item ORDER BY id", &[]).await.unwrap();
    assert_eq!(rows.len(), ids.len());
    for (row, &id) in rows.iter().zip(&ids) {
        assert_eq!((row.get(0), row.get(1)), (id, parent(id)));
    }
    let sql = "SELECT array_agg(id ORDER BY id) FROM item WHERE id = ANY($1)";
    let row = db.query_one(sql, &[&&ids[1..7]]).await.unwrap();
    assert_eq!(row.get::<_, Vec<Id<S>>>(0), ids[1..7]);

    let public = Public::<TypedId<Order, S>>::from(ids[1]);
    let sql = "SELECT id, id, id FROM item WHERE id = $1 AND id = $2 AND id = $3";
    let row = db.query_one(sql, &[&Old(ids[1]), &New(ids[1]), &public]).await.unwrap();
    assert_eq!((row.get(0), row.get(1), row.get(2)), (Old(ids[1]), New(ids[1]), public));
    db.batch_execute("DROP TABLE item").await.unwrap();
}

async fn refuses<S: IdScheme>(db: &Client, value: &str, expected: &str) {
    let row = db.query_one(&format!("SELECT {value}"), &[]).await.unwrap();
    let reason = row.try_get::<_, Id<S>>(0).unwrap_err().source().unwrap().to_string();
    assert!(reason.contains(expected), "{value}: {reason}");
}

#[tokio::test]
#[ignore = "needs servers: scripts/test databases"]
async fn each_scheme_in_its_column() {
    let db = &connect().await;
    each_scheme!(narrow S => all::<S>(db, "BIGINT").await);
    each_scheme!(full S => all::<S>(db, "BIGINT").await);
    each_scheme!(wide S => all::<S>(db, "UUID").await);
}

#[tokio::test]
#[ignore = "needs servers: scripts/test databases"]
async fn foreign_values_are_refused() {
    let db = &connect().await;
    refuses::<Snowflake>(db, "-1::bigint", "the column holds -1, but a").await;
    refuses::<Snowflake>(db, "7::float8", "cannot convert between").await;
    refuses::<UuidV7>(db, "'0123456789abcdef'::text", "cannot convert between").await;
    let uuid = "'00000000-0000-4000-8000-000000000000'::uuid";
    refuses::<UuidV7>(db, uuid, "field 'ver' holds 4, but must hold 7").await;
}

fn read<T: FromSqlOwned>(row: &Row) -> Result<T, String> {
    row.try_get(0).map_err(|error| error.source().unwrap().to_string())
}

async fn column_values<S: IdScheme>(db: &Client) {
    for case in cases::<S>(Engine::Postgres) {
        db.batch_execute(&case.setup).await.unwrap();
        let row = &db.query_one(&case.query, &[]).await.unwrap();
        case.check::<S>(Reads {
            id: read(row),
            typed: read(row),
            optional_id: read(row),
            optional_typed: read(row),
        });
    }
}

#[tokio::test]
#[ignore = "needs servers: scripts/test databases"]
async fn the_table_of_column_values() {
    let db = &connect().await;
    each_scheme!(S => column_values::<S>(db).await);
}
