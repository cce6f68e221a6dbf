//! The two ways in which `swapped` treats a key that is SQLite's rowid.

use idgen_migrate::Phase;

use super::database::Database;
use super::last_release::{START, advance, linked, restore, write};

const SHOP: &str = "CREATE TABLE p (id INTEGER PRIMARY KEY, n INT); \
    CREATE TABLE o (id INT PRIMARY KEY, p_id INT NOT NULL REFERENCES p (id), n INT); \
    INSERT INTO p VALUES (1, 71); INSERT INTO o VALUES (1, 1, 71)";

const WARNING: &str = "last_insert_rowid() can name another row";

fn warns(database: &Database, command: &str) -> bool {
    database.assert_output(command, 0, &[]).contains(WARNING)
}

/// Writes, rolls back to `planned`, and then runs the whole migration.
fn assert_goes_back_and_on(database: &Database) {
    write(database, 2);
    database.output("rollback p --to planned --yes", 0);
    database
        .output(&format!("{} --accept key-default --dismiss o.id", advance(Phase::Contracted)), 0);
    assert_eq!(linked(database), 2);
}

#[test]
fn only_an_early_primary_key_causes_warnings() {
    for option in ["", " --early-primary-key"] {
        let database = Database::with(SHOP);
        let swap = format!("{} --accept fence", advance(Phase::Swapped));
        for command in [&format!("{START}{option}"), &swap, "status p"] {
            assert_eq!(warns(&database, command), !option.is_empty(), "{command}");
        }
        database.assert_output(&swap, 0, &["already at swapped"]);
    }
}

#[test]
#[ignore = "long: scripts/test released"]
fn released_migrations_keep_their_form() {
    for phase in &Phase::ALL[1..Phase::ALL.len() - 1] {
        let database = Database::with("SELECT 1");
        restore(&database, "rowid", *phase);
        assert!(warns(&database, "status p"), "{phase}");
        assert_goes_back_and_on(&database);
    }
}
