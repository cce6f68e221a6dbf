//! Tests storing and loading ids with diesel on PostgreSQL and MariaDB. These tests link libpq and
//! libmariadb, so they have their own binary.

#[macro_use]
#[path = "integration/diesel_checks/mod.rs"]
mod diesel_checks;

use diesel::prelude::*;
use idgen::each_scheme;
use idgen::snowflake::{Discord, Snowflake};
use idgen::uuid::UuidV7;
use idgen_databases::columns::Engine;
use idgen_databases::{any, fits_signed};

checks!(postgres_integers: PgConnection, u64, BigInt);
checks!(postgres_uuids: PgConnection, u128, Uuid);
checks!(mysql_integers: MysqlConnection, u64, BigInt);
checks!(mysql_unsigned: MysqlConnection, u64, Unsigned<BigInt>);
checks!(mysql_binary: MysqlConnection, u128, Binary);

/// Connects to a server of `scripts/test databases`.
fn connect<C: Connection>(variable: &str) -> C {
    C::establish(&idgen_databases::address(variable)).unwrap()
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn postgres_each_scheme_in_its_column() {
    let db = &mut connect("IDGEN_TEST_POSTGRES");
    each_scheme!(narrow S => postgres_integers::all::<S>(db, "BIGINT", any));
    each_scheme!(full S => postgres_integers::all::<S>(db, "BIGINT", fits_signed));
    each_scheme!(wide S => postgres_uuids::all::<S>(db, "UUID", any));
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn postgres_foreign_values_are_refused() {
    let db = &mut connect("IDGEN_TEST_POSTGRES");
    let negative = "the column holds -1, but a";
    postgres_integers::refuses::<Snowflake>(db, "-1::bigint", negative);
    postgres_integers::refuses::<Discord>(db, "-1::bigint", negative);
    let uuid = "'00000000-0000-4000-8000-000000000000'::uuid";
    postgres_uuids::refuses::<UuidV7>(db, uuid, "field 'ver' holds 4, but must hold 7");
    postgres_uuids::refuses::<UuidV7>(db, "'\\x00'::bytea", "the column holds 1 byte,");
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn mysql_each_scheme_in_its_column() {
    let db = &mut connect("IDGEN_TEST_MYSQL");
    each_scheme!(narrow S => mysql_integers::all::<S>(db, "BIGINT", any));
    each_scheme!(full S => mysql_integers::all::<S>(db, "BIGINT", fits_signed));
    each_scheme!(narrow S => mysql_unsigned::all::<S>(db, "BIGINT UNSIGNED", any));
    each_scheme!(full S => mysql_unsigned::all::<S>(db, "BIGINT UNSIGNED", any));
    each_scheme!(wide S => mysql_binary::all::<S>(db, "BINARY(16)", any));
    each_scheme!(wide S => mysql_binary::all::<S>(db, "VARBINARY(16)", any));
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn mysql_foreign_values_are_refused() {
    let db = &mut connect("IDGEN_TEST_MYSQL");
    let signed = "CAST(-1 AS SIGNED)";
    mysql_integers::refuses::<Snowflake>(db, signed, "the column holds -1, but a");
    let unsigned = "CAST(18446744073709551615 AS UNSIGNED)";
    let sign = "the column holds 18446744073709551615";
    mysql_unsigned::refuses::<Snowflake>(db, unsigned, sign);
    mysql_binary::refuses::<UuidV7>(db, "x'0102'", "the column holds 2 bytes");
    mysql_binary::refuses::<UuidV7>(db, "UUID()", "the column holds 36 bytes");
    let version = "x'00000000000040008000000000000000'";
    mysql_binary::refuses::<UuidV7>(db, version, "field 'ver' holds 4, but must hold 7");
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn postgres_the_table_of_column_values() {
    let db = &mut connect("IDGEN_TEST_POSTGRES");
    each_scheme!(narrow S => postgres_integers::column_values::<S>(db, Engine::Postgres));
    each_scheme!(full S => postgres_integers::column_values::<S>(db, Engine::Postgres));
    each_scheme!(wide S => postgres_uuids::column_values::<S>(db, Engine::Postgres));
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn mysql_the_table_of_column_values() {
    let db = &mut connect("IDGEN_TEST_MYSQL");
    each_scheme!(narrow S => mysql_integers::column_values::<S>(db, Engine::MySql));
    each_scheme!(full S => mysql_unsigned::column_values::<S>(db, Engine::MySql));
    each_scheme!(wide S => mysql_binary::column_values::<S>(db, Engine::MySql));
}

#[test]
#[ignore = "needs servers: scripts/test databases"]
fn mysql_whole_numbers_of_other_types_are_read() {
    #[derive(QueryableByName)]
    struct Row {
        #[diesel(sql_type = diesel::sql_types::BigInt)]
        id: idgen::Id<Snowflake>,
    }

    let db: &mut MysqlConnection = &mut connect("IDGEN_TEST_MYSQL");
    for column in ["DECIMAL(20)", "DECIMAL(22, 2)", "DOUBLE", "FLOAT"] {
        let select = diesel::sql_query(format!("SELECT CAST(700 AS {column}) AS id"));
        assert_eq!(select.get_result::<Row>(db).unwrap().id.word(), 700, "{column}");
    }
}
