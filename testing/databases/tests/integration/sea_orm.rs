//! Tests ids as columns and primary keys of sea-orm, on PostgreSQL, MariaDB and SQLite.

use idgen::dual::{New, Old};
use idgen::public::Public;
use idgen::snowflake::{Discord, Snowflake};
use idgen::typed::TypedId;
use idgen::uuid::UuidV7;
use idgen::{Id, IdScheme, each_scheme};
use idgen_databases::columns::{Engine, Reads, cases};
use idgen_databases::{Order, address, edges, fits_signed, shuffled};
use sea_orm::entity::prelude::*;
use sea_orm::{
    ConnectOptions, Database, DbBackend, IntoActiveModel, QueryOrder, Schema, Set, Statement,
    TryGetable,
};

/// Defines an entity whose key is an id of the scheme, and its checks.
macro_rules! entity {
    ($module:ident, $table:literal, $Scheme:ident) => {
        mod $module {
            use super::*;

            type Parent = TypedId<Order, $Scheme>;

            #[derive(Clone, Debug, PartialEq, DeriveEntityModel)]
            #[sea_orm(table_name = $table)]
            pub struct Model {
                #[sea_orm(primary_key, auto_increment = false)]
                pub id: Id<$Scheme>,
                pub parent: Option<Parent>,
            }

            #[derive(Clone, Copy, Debug, EnumIter, DeriveRelation)]
            pub enum Relation {}

            impl ActiveModelBehavior for ActiveModel {}

            /// Ids come back equal and in order from the table that sea-orm creates.
            pub async fn check(db: &DatabaseConnection) {
                let backend = db.get_database_backend();
                db.execute_unprepared(concat!("DROP TABLE IF EXISTS ", $table)).await.unwrap();
                db.execute(&Schema::new(backend).create_table_from_entity(Entity)).await.unwrap();
                let mut ids = edges::<$Scheme>();
                ids.retain(|id| backend == DbBackend::MySql || fits_signed(id));
                let model = |id| Model { id, parent: (u128::from(id) % 2 == 0).then(|| id.into()) };
                for id in shuffled(ids.clone()) {
                    assert_eq!(model(id).into_active_model().insert(db).await.unwrap(), model(id));
                }
                let sorted = Entity::find().order_by_asc(Column::Id);
                let expected: Vec<_> = ids.iter().copied().map(model).collect();
                assert_eq!(sorted.clone().all(db).await.unwrap(), expected);
                let chosen = sorted.filter(Column::Id.is_in(ids[3..9].to_vec()));
                assert_eq!(chosen.all(db).await.unwrap(), expected[3..9]);

                let parent = Some(ids[1].into());
                ActiveModel { id: Set(ids[2]), parent: Set(parent) }.update(db).await.unwrap();
                let found = Entity::find_by_id(ids[2]).one(db).await.unwrap();
                assert_eq!(found, Some(Model { id: ids[2], parent }));

                let public = New(Public(Parent::new(ids[1])));
                let wrapped = Entity::find().filter(Column::Id.eq(Old(ids[2])));
                let found = wrapped.filter(Column::Parent.eq(public)).into_tuple().one(db).await;
                assert_eq!(found.unwrap(), Some((Old(ids[2]), Some(public))));
            }
        }
    };
}

entity!(narrow, "sea_orm_narrow", Snowflake);
entity!(full, "sea_orm_full", Discord);
entity!(wide, "sea_orm_wide", UuidV7);

async fn refuses<S: IdScheme>(db: &DatabaseConnection, value: &str, expected: &str) {
    let select = Statement::from_string(db.get_database_backend(), format!("SELECT {value}"));
    let row = db.query_one_raw(select).await.unwrap().unwrap();
    let error = row.try_get_by_index::<Option<Id<S>>>(0).unwrap_err().to_string();
    assert!(error.contains(expected), "{value}: {error}");
}

/// Runs all checks. The last two arguments are SQL for the BIGINT -1 and for a UUID of version 4.
async fn all(address: &str, negative: &str, version_4: &str) {
    let db = &Database::connect(address).await.unwrap();
    narrow::check(db).await;
    full::check(db).await;
    wide::check(db).await;
    refuses::<Discord>(db, negative, "the column holds -1, but a").await;
    refuses::<Snowflake>(db, "'7'", "mismatched types").await;
    refuses::<UuidV7>(db, version_4, "field 'ver' holds 4, but must hold 7").await;
}

#[tokio::test]
async fn sqlite() {
    all("sqlite::memory:", "-1", "x'00000000000040008000000000000000'").await;
}

#[tokio::test]
#[ignore = "needs servers: scripts/test databases"]
async fn postgres() {
    let uuid = "'00000000-0000-4000-8000-000000000000'::uuid";
    all(&address("IDGEN_TEST_POSTGRES"), "-1::bigint", uuid).await;
}

#[tokio::test]
#[ignore = "needs servers: scripts/test databases"]
async fn mysql() {
    let uuid = "x'00000000000040008000000000000000'";
    all(&address("IDGEN_TEST_MYSQL"), "CAST(-1 AS SIGNED)", uuid).await;
}

fn read<T: TryGetable>(row: &QueryResult) -> Result<T, String> {
    row.try_get_by_index(0).map_err(|error| error.to_string())
}

async fn column_values<S: IdScheme>(db: &DatabaseConnection, engine: Engine) {
    for case in cases::<S>(engine) {
        db.execute_unprepared(&case.setup).await.unwrap();
        let query = Statement::from_string(db.get_database_backend(), &case.query);
        let row = &db.query_one_raw(query).await.unwrap().unwrap();
        case.check::<S>(Reads {
            id: read(row),
            typed: read(row),
            optional_id: read(row),
            optional_typed: read(row),
        });
    }
}

async fn all_column_values(address: &str, engine: Engine) {
    // A temporary table exists in only one connection.
    let mut options = ConnectOptions::new(address);
    options.max_connections(1);
    let db = &Database::connect(options).await.unwrap();
    each_scheme!(S => Box::pin(column_values::<S>(db, engine)).await);
}

#[tokio::test]
async fn sqlite_the_table_of_column_values() {
    all_column_values("sqlite::memory:", Engine::Sqlite).await;
}

#[tokio::test]
#[ignore = "needs servers: scripts/test databases"]
async fn servers_the_table_of_column_values() {
    all_column_values(&address("IDGEN_TEST_POSTGRES"), Engine::Postgres).await;
    all_column_values(&address("IDGEN_TEST_MYSQL"), Engine::MySql).await;
}
