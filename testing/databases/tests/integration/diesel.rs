//! Tests storing and loading ids with diesel on SQLite.

#[macro_use]
#[path = "diesel_checks/mod.rs"]
mod diesel_checks;

use diesel::prelude::*;
use idgen::each_scheme;
use idgen::snowflake::Snowflake;
use idgen::uuid::UuidV7;
use idgen_databases::columns::Engine;
use idgen_databases::{any, fits_signed};

checks!(sqlite_integers: SqliteConnection, u64, BigInt);
checks!(sqlite_blobs: SqliteConnection, u128, Binary);

mod sqlite {
    use super::*;

    fn connect() -> SqliteConnection {
        SqliteConnection::establish(":memory:").unwrap()
    }

    #[test]
    fn each_scheme_in_its_column() {
        let db = &mut connect();
        each_scheme!(narrow S => sqlite_integers::all::<S>(db, "INTEGER", any));
        each_scheme!(full S => sqlite_integers::all::<S>(db, "INTEGER", fits_signed));
        each_scheme!(wide S => sqlite_blobs::all::<S>(db, "BLOB", any));
    }

    #[test]
    fn the_table_of_column_values() {
        let db = &mut connect();
        each_scheme!(narrow S => sqlite_integers::column_values::<S>(db, Engine::Sqlite));
        each_scheme!(full S => sqlite_integers::column_values::<S>(db, Engine::Sqlite));
        each_scheme!(wide S => sqlite_blobs::column_values::<S>(db, Engine::Sqlite));
    }

    #[test]
    fn foreign_values_are_refused() {
        let db = &mut connect();
        let negative = "the column holds -1, but a";
        sqlite_integers::refuses::<Snowflake>(db, "-1", negative);
        sqlite_integers::refuses::<Snowflake>(db, "'7'", "the column holds text");
        sqlite_integers::refuses::<Snowflake>(db, "7.0", "the column holds a real number");
        sqlite_integers::refuses::<Snowflake>(db, "x'07'", "the column holds a blob");
        sqlite_blobs::refuses::<UuidV7>(db, "x'0102'", "the column holds 2 bytes");
        sqlite_blobs::refuses::<UuidV7>(db, "'0123456789abcdef'", "the column holds text");
        sqlite_blobs::refuses::<UuidV7>(db, "7", "the column holds an integer");
        let version = "x'00000000000040008000000000000000'";
        sqlite_blobs::refuses::<UuidV7>(db, version, "field 'ver' holds 4, but must hold 7");
    }
}
