//! Tests what the commands print about references without a foreign key.

use super::database::Database;
use super::idgen;

#[test]
fn repair_prints_only_sql_and_changes_nothing() {
    let database = Database::with(
        "CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (1); \
         CREATE TABLE notes (owner_type TEXT, owner_id TEXT, spare TEXT); INSERT INTO notes VALUES ('User', '1', NULL); \
         CREATE TRIGGER audit AFTER UPDATE ON notes BEGIN SELECT 1; END",
    );
    let start = "start users --to snowflake --text-reference notes.owner_id:owner_type=User";
    database.assert_output(
        start,
        0,
        &["`idgen migrate repair users notes.owner_id:owner_type=User`"],
    );
    database.output("advance users --to verified", 0);
    database.assert_output("repair users notes.owner_id --spare spare", 1, &["is not declared"]);

    let arguments = ["repair", "users", "notes.owner_id:owner_type=User", "--spare", "spare"];
    let repair = idgen(Some(&database.address), &arguments).exits(0);
    assert!(repair.stderr.contains("trigger audit"), "{}", repair.stderr);
    let undo = idgen(Some(&database.address), &[&arguments[..], &["--undo"]].concat()).exits(0);

    // A violated NOT NULL fails the test.
    database.run("CREATE TABLE proof (holds INT NOT NULL)");
    for (script, id) in [("", "id"), (&repair.stdout, "id_new"), (&undo.stdout, "id")] {
        database.run(&format!(
            "{script} INSERT INTO proof SELECT (SELECT 1 FROM notes, users WHERE owner_id = {id})"
        ));
    }
}
