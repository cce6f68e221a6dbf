//! Tests storing and loading ids with rusqlite.

use idgen::dual::{New, Old};
use idgen::each_scheme;
use idgen::layout::{Field, Kind, Layout};
use idgen::public::Public;
use idgen::snowflake::Snowflake;
use idgen::text::Form;
use idgen::typed::TypedId;
use idgen::uuid::UuidV7;
use idgen::{Id, IdScheme, Ids, Timebase};
use idgen_databases::columns::{Engine, Reads, cases};
use idgen_databases::{Order, edges, fits_signed, shuffled};
use rusqlite::Connection;
use rusqlite::types::FromSql;

/// The ids that fit come back equal and in order, plain or typed. The others are refused.
fn all<S: IdScheme>(column: &str) {
    let db = Connection::open_in_memory().unwrap();
    let create = format!("CREATE TABLE item (id {column} PRIMARY KEY, parent {column}) STRICT");
    db.execute_batch(&create).unwrap();
    let parent = |id: Id<S>| (u128::from(id) % 2 == 0).then_some(TypedId::<Order, S>::new(id));
    for id in shuffled(edges::<S>()) {
        let inserted = db.execute("INSERT INTO item VALUES (?, ?)", (id, parent(id)));
        assert_eq!(inserted.is_ok(), fits_signed(&id), "{id}");
        if let Err(error) = inserted {
            assert!(error.to_string().contains("does not fit a signed 64-bit"), "{error}");
        }
    }
    let mut select = db.prepare("SELECT id, parent FROM item ORDER BY id").unwrap();
    let rows = select
        .query_map((), |row| Ok((row.get(0)?, row.get::<_, Option<TypedId<Order, S>>>(1)?)))
        .unwrap();
    let found: Vec<(Id<S>, Option<_>)> = rows.map(Result::unwrap).collect();
    let expected = edges::<S>().into_iter().filter(fits_signed).map(|id| (id, parent(id)));
    assert_eq!(found, expected.collect::<Vec<_>>());
    assert!(found.len() > 20);
}

fn refuses<S: IdScheme>(value: &str, expected: &str) {
    let db = Connection::open_in_memory().unwrap();
    let read = db.query_row(&format!("SELECT {value}"), (), |row| row.get::<_, Id<S>>(0));
    let error = read.unwrap_err().to_string();
    assert!(error.contains(expected), "{value}: {error}");
}

#[test]
fn each_scheme_in_its_column() {
    each_scheme!(narrow S => all::<S>("INTEGER"));
    each_scheme!(full S => all::<S>("INTEGER"));
    each_scheme!(wide S => all::<S>("BLOB"));
}

#[test]
fn a_wrapper_is_stored_as_the_value_inside() {
    let db = Connection::open_in_memory().unwrap();
    let id = edges::<Snowflake>()[1];
    let wrapped = (Old(7), New(id), Public::<TypedId<Order, _>>::from(id));
    let sql = "SELECT ?, ?, ?";
    assert_eq!(db.query_row(sql, wrapped, |row| row.try_into()), Ok((7, id, id)));
    assert_eq!(db.query_row(sql, (7, id, id), |row| row.try_into()), Ok(wrapped));
}

#[test]
fn foreign_values_are_refused() {
    refuses::<Snowflake>("-1", "the column holds -1, but a");
    refuses::<Snowflake>("'7'", "the column holds text");
    refuses::<Snowflake>("7.0", "the column holds a real number");
    refuses::<Snowflake>("x'07'", "the column holds a blob");
    refuses::<Snowflake>("NULL", "Invalid column type Null");
    refuses::<UuidV7>("x'0102'", "the column holds 2 bytes");
    refuses::<UuidV7>("7", "the column holds an integer");
    refuses::<UuidV7>(
        "x'00000000000040008000000000000000'",
        "field 'ver' holds 4, but must hold 7",
    );
}

fn read<T: FromSql>(db: &Connection, query: &str) -> Result<T, String> {
    db.query_row(query, (), |row| Ok(row.get(0))).unwrap().map_err(|error| error.to_string())
}

fn column_values<S: IdScheme>(db: &Connection) {
    for case in cases::<S>(Engine::Sqlite) {
        db.execute_batch(&case.setup).unwrap();
        case.check::<S>(Reads {
            id: read(db, &case.query),
            typed: read(db, &case.query),
            optional_id: read(db, &case.query),
            optional_typed: read(db, &case.query),
        });
    }
}

#[test]
fn the_table_of_column_values() {
    let db = &Connection::open_in_memory().unwrap();
    each_scheme!(S => column_values::<S>(db));
}

/// Every library reads a column through the same function of `db/column.rs`.
#[test]
fn a_column_with_a_wrong_checksum_is_refused() {
    enum Checked {}

    impl IdScheme for Checked {
        type Word = u64;
        const NAME: &'static str = "checked";
        const LAYOUT: Layout =
            Layout::new(64, &[Field::new(Kind::Tick, 60), Field::new(Kind::Computed, 4)]);
        const TIMEBASE: Option<Timebase> = Snowflake::TIMEBASE;
        const TEXT: Form = Form::Decimal;

        fn compute(word: u64) -> u64 {
            word % 13
        }
    }

    let db = Connection::open_in_memory().unwrap();
    let id = Ids::<Checked>::for_test(7).generate().unwrap();
    let read = |sql| db.query_row(sql, [id], |row| row.get::<_, Id<Checked>>(0));

    assert_eq!(read("SELECT ?"), Ok(id));
    let error = read("SELECT ? + 1").unwrap_err();
    assert!(error.to_string().contains("does not match the rest of the id"), "{error}");
}
