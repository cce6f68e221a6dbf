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
    let start = "start users --to snowflake --dismiss notes.owner_id";
    database.assert_output(start, 0, &["`idgen migrate repair`"]);
    database.output("advance users --to verified", 0);
    database.assert_output("repair users notes.owner_id --spare spare", 1, &[":owner_type=VALUE"]);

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

#[test]
fn plan_and_start_show_references_with_a_role() {
    let weak: String = (0..9)
        .map(|n| format!("CREATE TABLE a{n} (entry_id INT); INSERT INTO a{n} VALUES (1);"))
        .collect();
    let strong: String = (0..5)
        .map(|n| {
            format!("CREATE TABLE r{n} (issue_to_id INT UNIQUE); INSERT INTO r{n} VALUES (2);")
        })
        .collect();
    let database = Database::with(&format!(
        "CREATE TABLE issues (id INT PRIMARY KEY); INSERT INTO issues VALUES (1), (2); {weak} {strong}"
    ));

    database.assert_output("plan issues --to snowflake", 0, &["to do: - r0.issue_to_id may hold"]);
    database.assert_output("start issues --to snowflake", 0, &["r0.issue_to_id", "r4.issue_to_id"]);
}
