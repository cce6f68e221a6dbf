//! Checks that the table of column values has a reader for each database feature.

use std::collections::BTreeSet;

/// The features that have a test named `the_table_of_column_values`, or ending in that.
/// `scripts/test newest` runs the one of rusqlite with `rusqlite044`.
const TESTED: [&str; 10] = [
    "diesel-mysql",
    "diesel-postgres",
    "diesel-sqlite",
    "rusqlite",
    "rusqlite044",
    "sea-orm",
    "sqlx09-mysql",
    "sqlx09-postgres",
    "sqlx09-sqlite",
    "tokio-postgres",
];

#[test]
fn each_database_feature_reads_the_table() {
    let modules = concat!(
        include_str!("../../../../idgen-core/src/db/mod.rs"),
        include_str!("../../../../idgen-core/src/db/sqlx/mod.rs"),
    );
    let features = modules.split("feature = \"").skip(1).filter_map(|rest| rest.split('"').next());
    let databases = features.filter(|feature| *feature != "public");
    assert_eq!(BTreeSet::from_iter(databases), TESTED.into());
}
