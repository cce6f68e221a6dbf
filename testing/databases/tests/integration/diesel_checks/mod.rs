//! The checks of diesel that every database must pass.

/// Defines a module with the checks for one database and one column type. `$Word` is the integer
/// type of the ids, and `$Sql` is diesel's type for their column.
macro_rules! checks {
    ($module:ident: $Connection:ty, $Word:ty, $Sql:ty) => {
        mod $module {
            use diesel::connection::SimpleConnection;
            use diesel::prelude::*;
            use diesel::sql_types::*;
            use idgen::dual::{New, Old};
            use idgen::public::Public;
            use idgen::typed::TypedId;
            use idgen::{Id, IdScheme};
            use idgen_databases::columns::{Engine, Reads, cases};
            use idgen_databases::{
                Order, after_begin, edges, generated, has_ranges, shuffled,
            };

            /// An id in a row.
            #[derive(Insertable, Queryable, QueryableByName, Selectable)]
            #[diesel(table_name = item)]
            struct Item<S: IdScheme<Word = $Word>> {
                id: Id<S>,
                parent: Option<Id<S>>,
            }

            /// A row with typed ids.
            #[derive(Insertable, Queryable)]
            #[diesel(table_name = item)]
            struct Typed<S: IdScheme<Word = $Word>> {
                id: TypedId<Order, S>,
                parent: Option<TypedId<Order, S>>,
            }

            table! {
                item (id) {
                    id -> $Sql,
                    parent -> Nullable<$Sql>,
                }
            }

            pub fn create(db: &mut $Connection, column: &str) {
                db.batch_execute("DROP TABLE IF EXISTS item").unwrap();
                db.batch_execute(&format!(
                    "CREATE TEMPORARY TABLE item (id {column} NOT NULL PRIMARY KEY, parent {column})"
                ))
                .unwrap();
            }

            pub fn insert<S: IdScheme<Word = $Word>>(
                db: &mut $Connection,
                id: Id<S>,
                parent: Option<Id<S>>,
            ) -> QueryResult<usize> {
                Item { id, parent }.insert_into(item::table).execute(db)
            }

            pub fn round_trip<S: IdScheme<Word = $Word>>(
                db: &mut $Connection,
                column: &str,
                ids: Vec<Id<S>>,
            ) {
                create(db, column);
                assert!(ids.len() > 20);
                for (i, id) in ids.into_iter().enumerate() {
                    let parent = (i % 2 == 0).then_some(id);
                    insert(db, id, parent).unwrap();
                    let found: Item<S> = item::table.find(id).first(db).unwrap();
                    assert_eq!((found.id, found.parent), (id, parent));
                    let child = item::table.filter(item::parent.eq(parent)).select(item::id);
                    assert_eq!(child.first::<Id<S>>(db).optional().unwrap(), parent);
                }
                let sql = "SELECT id, parent FROM item WHERE parent IS NULL";
                let orphans: Vec<Item<S>> = diesel::sql_query(sql).load(db).unwrap();
                assert!(orphans.len() > 10 && orphans.iter().all(|item| item.parent.is_none()));
            }

            /// A typed id is stored like a plain id, and can be read back as either.
            pub fn typed<S: IdScheme<Word = $Word>>(
                db: &mut $Connection,
                column: &str,
                id: Id<S>,
            ) {
                create(db, column);
                let order = TypedId::new(id);
                let parent = Some(order);
                Typed { id: order, parent }.insert_into(item::table).execute(db).unwrap();
                let found: Typed<S> = item::table.find(order).first(db).unwrap();
                assert_eq!((found.id, found.parent), (order, parent));
                assert_eq!(item::table.select(item::id).first::<Id<S>>(db).unwrap(), id);

                let wrapped = item::table.find(Old(id)).filter(item::parent.eq(New(Public(order))));
                let found: (Old<Id<S>>, Option<New<Public<_>>>) = wrapped.first(db).unwrap();
                assert_eq!(found, (Old(id), Some(New(Public(order)))));
            }

            pub fn order<S: IdScheme<Word = $Word>>(
                db: &mut $Connection,
                column: &str,
                ids: Vec<Id<S>>,
            ) {
                create(db, column);
                for id in shuffled(ids.clone()) {
                    insert(db, id, None).unwrap();
                }
                assert!(ids.is_sorted() && ids.len() > 20);
                let sorted = item::table.select(item::id).order(item::id);
                assert_eq!(sorted.load::<Id<S>>(db).unwrap(), ids);
                let is_selected = item::id.eq_any(&ids[3..9]);
                assert_eq!(sorted.filter(is_selected).load::<Id<S>>(db).unwrap(), ids[3..9]);
            }

            /// Checks scans by time range. Call the function `order` first, to fill the table with
            /// generated ids.
            pub fn ranges<S: IdScheme<Word = $Word>>(db: &mut $Connection) {
                for (from, to, count) in [(0, 61_000, 600), (5_000, 15_000, 100), (7_001, 8_001, 10)] {
                    let [from, to] = [from, to].map(after_begin::<S>);
                    let range = Id::<S>::between(from, to).unwrap().unwrap();
                    let scan = item::table
                        .select(item::id)
                        .filter(item::id.ge(range.start()))
                        .filter(item::id.le(range.end()))
                        .order(item::id);
                    let found = scan.load::<Id<S>>(db).unwrap();
                    assert_eq!(found.len(), count, "{from} to {to}");
                    let mut expected = generated::<S>();
                    expected.retain(|id| id.time().is_some_and(|time| from <= time && time < to));
                    assert_eq!(found, expected);
                }
            }

            /// Runs all checks for one scheme. `fits` says which ids fit the column. Inserting any
            /// other id must fail before the id reaches the database.
            pub fn all<S: IdScheme<Word = $Word>>(
                db: &mut $Connection,
                column: &str,
                fits: fn(&Id<S>) -> bool,
            ) {
                let (fitting, too_large): (Vec<_>, Vec<_>) = edges::<S>().iter().partition(|id| fits(id));
                round_trip::<S>(db, column, fitting.clone());
                typed::<S>(db, column, fitting[1]);
                order::<S>(db, column, fitting.clone());
                for &id in &too_large {
                    let error = insert(db, id, None).unwrap_err().to_string();
                    let expected = format!("id {id} does not fit a signed 64-bit integer; store it");
                    assert!(error.contains(&expected), "{error}");
                }
                let count: i64 = item::table.count().get_result(db).unwrap();
                assert_eq!(count, i64::try_from(fitting.len()).unwrap());
                if has_ranges::<S>() {
                    order::<S>(db, column, generated());
                    ranges::<S>(db);
                }
            }

            #[derive(QueryableByName)]
            struct Required<T> {
                #[diesel(sql_type = $Sql)]
                id: T,
            }

            #[derive(QueryableByName)]
            struct Optional<T> {
                #[diesel(sql_type = Nullable<$Sql>)]
                id: Option<T>,
            }

            fn read<Row>(db: &mut $Connection, query: &str) -> Result<Row, String>
            where
                Row: QueryableByName<<$Connection as Connection>::Backend> + 'static,
            {
                diesel::sql_query(query).get_result(db).map_err(|error| format!("{error:?}"))
            }

            /// Reads each value of the table. It uses `sql_query`, because for a typed query MySQL's
            /// client library converts a value before diesel sees it.
            pub fn column_values<S: IdScheme<Word = $Word>>(db: &mut $Connection, engine: Engine) {
                for case in cases::<S>(engine) {
                    db.batch_execute(&case.setup).unwrap();
                    let query = &case.query;
                    case.check::<S>(Reads {
                        id: read(db, query).map(|row: Required<_>| row.id),
                        typed: read(db, query).map(|row: Required<_>| row.id),
                        optional_id: read(db, query).map(|row: Optional<_>| row.id),
                        optional_typed: read(db, query).map(|row: Optional<_>| row.id),
                    });
                }
            }

            /// Reading a value that is not an id gives an error with the value and the reason.
            pub fn refuses<S: IdScheme<Word = $Word>>(
                db: &mut $Connection,
                value: &str,
                expected: &str,
            ) {
                let sql = format!("SELECT {value} AS id, NULL AS parent");
                let error = match diesel::sql_query(sql).load::<Item<S>>(db) {
                    Ok(found) => panic!("{value} is read as {:?}", found[0].id),
                    Err(error) => error.to_string(),
                };
                assert!(error.contains(expected), "{value}: {error}");
            }
        }
    };
}
