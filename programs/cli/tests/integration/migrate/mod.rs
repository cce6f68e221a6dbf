//! Tests the output and exit codes of `idgen migrate` on SQLite. `scripts/test migrate` also tests
//! them on a server.

mod advice;
mod answers;
pub(crate) mod database;
mod doubts;
mod files;
mod first_time;
mod last_release;
#[cfg(feature = "stores")]
mod node_ids;
mod old_apps;
mod postgres;
mod questions;
mod random_bits;
mod rowid;
mod second_attempt;
mod shared_ids;
#[cfg(unix)]
mod terminal;
mod text_references;
mod unlinked;
mod views;
mod writes;

use std::path::Path;
use std::process::Command;

use crate::program::{self, Ended, Run};

fn idgen(database: Option<&str>, arguments: &[&str]) -> Ended {
    let mut command = program::process();
    command.arg("migrate").args(arguments);
    if let Some(database) = database {
        command.env("IDGEN_DATABASE", database);
    }
    command.run()
}

#[test]
fn errors_name_the_missing_or_invalid_argument() {
    assert!(idgen(None, &["status"]).exits(2).text().contains("--database"));
    assert!(idgen(Some("redis://here"), &["status"]).exits(2).text().contains("redis://…"));
    assert!(
        idgen(None, &["advance", "x", "--to", "swap"])
            .exits(2)
            .text()
            .contains("'swap' is not the name of a phase")
    );
    for (action, accepted, known) in [
        (&["start", "x", "--to", "snowflake"][..], "shadow", "lost, outside, locked, on-update"),
        (&["advance", "x"], "on-updates", "schema, on-update, instances"),
        (&["rollback", "x"], "dependents", "schema, on-update, instances"),
        (&["segments", "advance", "x"], "lost", "above, old-writers"),
    ] {
        let message = idgen(None, &[action, &["--accept", accepted]].concat()).exits(2).text();
        assert!(message.contains(accepted) && message.contains(known), "{message}");
        let help = idgen(None, &[action, &["--help"]].concat()).exits(0).text();
        assert!(help.split_whitespace().collect::<Vec<_>>().join(" ").contains(known), "{help}");
    }
    let unreachable = Some("postgres://nobody:secret@127.0.0.1:1/none");
    let text = idgen(unreachable, &["status"]).exits(1).text();
    assert!(text.contains("cannot connect") && !text.contains("secret"), "{text}");
}

#[test]
fn values_out_of_range_and_without_effect_are_refused() {
    for (arguments, message) in [
        (
            &["advance", "x", "--duty", "5"][..],
            "'5' for '--duty <PART>': expected a number from 0.01 to 1",
        ),
        (
            &["advance", "x", "--duty", "-1"],
            "'-1' for '--duty <PART>': expected a number from 0.01 to 1",
        ),
        (&["advance", "x", "--workers", "0"], "0 is not in 1..=1000"),
        (&["advance", "x", "--chunk-rows", "-1"], "-1 is not in 1..=1000000"),
        (
            &["plan", "x", "--to", "snowflake", "--rate", "-5"],
            "'-5' for '--rate <N>': expected a number of rows per second",
        ),
        (&["segments", "start", "x", "--size", "0"], "0 is not in 1..=1000000"),
        (&["rollback", "x", "--workers", "2"], "unexpected argument '--workers'"),
        (&["rollback", "x", "--quiet", "1s"], "unexpected argument '--quiet'"),
        (&["segments", "status", "x", "--dry-run"], "unexpected argument '--dry-run'"),
        (&["segments", "status", "x", "--accept", "above"], "unexpected argument '--accept'"),
        (&["segments", "rollback", "x", "--quiet", "1s"], "unexpected argument '--quiet'"),
    ] {
        let found = idgen(Some("sqlite:nowhere"), arguments).exits(2).text();
        assert!(found.contains(message), "{arguments:?}: {found}");
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_whole_migration_on_the_command_line() {
    let server = std::env::var("IDGEN_TEST_POSTGRES").unwrap();
    let name = format!("idgen_command_{}", std::process::id());
    let (host, _) = server.rsplit_once('/').unwrap();
    let database = format!("{host}/{name}");
    let psql = |database: &str, sql: &str| {
        let done = Command::new("psql").args(["-qd", database, "-c", sql]).run();
        done.exits(0).text()
    };
    psql(&server, &format!("CREATE DATABASE {name}"));
    psql(
        &database,
        "CREATE TABLE people (id uuid PRIMARY KEY, created_at timestamptz NOT NULL);
         INSERT INTO people SELECT gen_random_uuid(), timestamptz '2024-01-01' + n * interval '1 s' FROM generate_series(1, 500) n",
    );
    whole_migration(&database, &std::env::temp_dir().join(format!("{name}.csv")));
}

/// Runs a whole migration on SQLite, which needs no server.
#[test]
fn a_whole_migration_on_the_command_line_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("people.db");
    std::fs::write(&path, "").unwrap();
    let database = format!("sqlite:{}", path.display());
    let made = async {
        let mut session = idgen_migrate::session::Session::connect(&database).await?;
        session
            .run(
                "CREATE TABLE visits (id INTEGER PRIMARY KEY AUTOINCREMENT, what TEXT);
                 CREATE TABLE people (id TEXT PRIMARY KEY, created_at TEXT NOT NULL);
                 WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 500)
                 INSERT INTO people SELECT 'person ' || n, datetime('2024-01-01', n || ' seconds') FROM s",
            )
            .await
    };
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap()
        .block_on(made)
        .unwrap();
    let whole = ["plan", "people", "--to", "snowflake", "--steps"];
    let text = idgen(Some(&database), &whole).exits(0).text();
    for expected in [
        "1 worker",
        "copy the tables",
        "PRAGMA journal_mode = WAL",
        "- add columns and triggers to people: blocks all writers for a moment",
        "- fill people.id_new in chunks: blocks all writers for a chunk (< 1 s); takes < 1 s",
        "back - drop the triggers: ",
        "  risk  high: the old ids are gone for good",
    ] {
        assert!(words(&text).contains(&words(expected)), "{expected}: {text}");
    }
    let kept = ["plan", "people", "--to", "snowflake", "--keep-key"];
    let text = idgen(Some(&database), &kept).exits(0).text();
    assert!(text.contains("reading-new") && !text.contains("swapped"), "{text}");
    whole_migration(&database, &folder.path().join("people.csv"));
    segments(&database);
    assert!(idgen(Some("sqlite:/nowhere/at/all"), &["status"]).exits(1).text().contains(
        "cannot connect to the database, because the file /nowhere/at/all does not exist"
    ));
}

/// Tests `idgen migrate segments`, which lets the app reserve ranges of keys from a table's
/// auto-increment counter.
fn segments(database: &str) {
    let segments = |arguments: &[&str], code| {
        idgen(Some(database), &[&["segments"], arguments].concat()).exits(code).text()
    };
    let named = segments(&["find", "people"], 1);
    assert!(named.contains("people.id_new has no counter"), "{named}");
    assert!(segments(&["find", "visits"], 0).contains("visits.id is counted by AUTOINCREMENT"));
    segments(&["start", "visits", "--size", "50"], 0);
    assert!(segments(&["status", "visits"], 0).starts_with("planned: apps took 0 segments of 50"));
    let message = segments(&["advance", "visits"], 0);
    assert!(
        message.contains("granted") && message.contains("above: the counter is at 0"),
        "{message}"
    );
    let message = segments(&["advance", "visits", "--quiet", "10ms", "--json"], 0);
    assert!(message.contains("\"stage\":\"guarded\""), "{message}");
    assert!(segments(&["forget", "visits"], 1).contains("roll back first"));
    segments(&["rollback", "visits"], 0);
    segments(&["rollback", "visits"], 0);
    segments(&["forget", "visits"], 0);
}

/// Takes a table of 500 people through a whole migration. Their old and new ids are exported to the
/// file `pairs`.
fn whole_migration(database: &str, pairs: &Path) {
    let migrate = |arguments: &[&str], code| idgen(Some(database), arguments).exits(code).text();

    let plan = migrate(&["plan", "people", "--to", "snowflake", "--json"], 0);
    let plan: serde_json::Value = serde_json::from_str(&plan).unwrap();
    assert_eq!(plan["plan"]["tables"][0]["rows"], 500);
    // The risk of the phase `expanded` is higher on SQLite, because inserts that do not name their
    // columns start to fail there.
    let grade = if database.starts_with("sqlite:") { "medium" } else { "low" };
    let expanded = &plan["course"][0];
    assert_eq!(
        (&expanded["phase"], &expanded["risk"]["grade"]),
        (&"expanded".into(), &grade.into())
    );
    let steps = expanded["on"].as_array().unwrap();
    let columns =
        steps.iter().find(|step| step["title"] == "add columns and triggers to people").unwrap();
    assert_eq!((&columns["tables"][0], &columns["lock"]), (&"people".into(), &"moment".into()));
    assert!(columns["held_seconds"].is_number() && columns["sql"].is_array(), "{columns}");
    assert!(expanded["back"].is_array() && plan["course"][9]["back"].is_null(), "{plan}");
    assert!(migrate(&["status"], 0).is_empty(), "a plan changes nothing");
    let start = ["start", "people", "--to", "snowflake", "--accept", "column-order"];
    migrate(&start, 0);
    assert!(migrate(&start, 1).contains("already exists"));
    let all = migrate(&["status", "--json"], 0);
    assert_eq!(all, "[{\"name\":\"people\",\"phase\":\"planned\"}]\n");
    export(database, pairs, 1, "has no new ids yet");
    assert!(!pairs.exists(), "nothing is exported");
    let sql = migrate(&["advance", "people", "--dry-run"], 0);
    assert!(sql.contains("ADD COLUMN") && migrate(&["status"], 0).contains("planned"), "{sql}");

    migrate(&["advance", "people"], 0);
    let sql = migrate(&["advance", "people", "--dry-run"], 0);
    assert!(sql.contains("-- changes only the migration's state"), "{sql}");
    // The ids of new rows begin at a time called the fence, which is set slightly in the future.
    // This `advance` waits until that time has come.
    let message = migrate(&["advance", "people"], 0);
    assert!(message.contains("ok     fence: apps may write new ids from"), "{message}");
    assert!(message.contains("no instance of the app ever joined people"), "{message}");
    export(database, pairs, 0, "0 pairs were written; 500 rows lack one of the two ids");
    assert_eq!(std::fs::read_to_string(pairs).unwrap(), "old,new\n");
    let sql = migrate(&["advance", "people", "--dry-run"], 0);
    for expected in
        ["dual-write -> backfilling", "read people once in order", "ORDER BY", "INSERT INTO"]
    {
        assert!(sql.contains(expected), "{sql}");
    }
    migrate(&["advance", "people"], 0);
    let sql = migrate(&["advance", "people", "--dry-run"], 0);
    let of_chunk = sql.split("fill people.id_new in chunks").nth(1).unwrap();
    for expected in ["once for each chunk", "BEGIN", "SELECT", "UPDATE", "SET done =", "COMMIT"] {
        assert!(of_chunk.contains(expected), "{sql}");
    }
    migrate(&["advance", "people", "--to", "backfilled"], 0);
    let message = migrate(&["status", "people"], 0);
    assert!(message.contains("later  missing: last checked at"), "{message}");
    assert!(migrate(&["check", "people"], 0).contains("ok     missing: 0 rows of people"));
    let checks = migrate(&["check", "people", "--json"], 0);
    let checks: serde_json::Value = serde_json::from_str(&checks).unwrap();
    assert_eq!((&checks[0]["name"], &checks[0]["open"]), (&"schema".into(), &true.into()));
    // Without --yes the command must refuse before it runs any step, not only when it reaches the
    // last phase.
    let to_the_end = ["advance", "people", "--to", "contracted", "--accept", "shadow"];
    assert!(
        migrate(&to_the_end, 2).contains("permanently drops the old ids of people\ntip: use --yes")
    );
    assert!(migrate(&["rollback", "people", "--to", "planned"], 2).contains("use --yes"));
    assert!(migrate(&["status"], 0).ends_with(" backfilled\n"), "nothing was done");
    migrate(&["advance", "people", "--to", "constrained"], 0);
    let sql = migrate(&["advance", "people", "--dry-run"], 0);
    assert!(sql.contains("lag(") && sql.contains("order of people"), "{sql}");
    let late = ["advance", "people", "--to", "old-writes-stopped", "--quiet", "0s"];
    assert!(migrate(&late, 0).contains("no instance has joined"), "there is no app");
    let exported = idgen(Some(database), &["export", "people"]).exits(0);
    assert!(exported.text().contains("500 pairs were written\n"));
    assert_eq!(exported.stdout.lines().count(), 501);
    export(database, pairs, 0, "500 pairs were written\n");
    assert_eq!(std::fs::read_to_string(pairs).unwrap(), exported.stdout);
    assert!(migrate(&["verify", "people"], 0).contains("500 ids from the backfill"));
    assert!(
        migrate(&["advance", "people"], 2).contains("--yes"),
        "a destructive step needs confirmation"
    );
    assert!(
        migrate(&["rollback", "people", "--to", "contracted"], 2)
            .contains("to go forward, use `idgen migrate advance`")
    );
    let back = ["rollback", "people", "--to", "planned"];
    assert!(migrate(&back, 2).contains("drops the new ids"));
    migrate(&[&back[..], &["--yes"]].concat(), 0);
    assert!(migrate(&["rollback", "people"], 2).contains("nothing to roll back"));

    let end = [&to_the_end[..], &["--yes", "--quiet", "0s", "--accept", "reuse"]].concat();
    migrate(&end, 0);
    for arguments in [&["advance", "people"][..], &["advance", "people", "--to", "swapped"]] {
        let message = migrate(arguments, 2);
        assert!(message.contains("people is already at contracted, the last phase"), "{message}");
    }
    for arguments in [&["rollback", "people"][..], &["rollback", "people", "--to", "planned"]] {
        assert!(migrate(arguments, 2).contains("no way back from contracted"), "{arguments:?}");
    }
    export(database, pairs, 0, "500 pairs were written\n");
    std::fs::remove_file(pairs).unwrap();
    assert_eq!(migrate(&["forget", "people", "--drop-mapping", "--yes"], 0), "");
    assert!(migrate(&["status"], 0).is_empty());
}

/// Exports the pairs into a file.
fn export(database: &str, pairs: &Path, code: i32, message: &str) {
    if pairs.exists() {
        std::fs::remove_file(pairs).unwrap();
    }
    let arguments = ["export", "people", "-o", pairs.to_str().unwrap()];
    let found = idgen(Some(database), &arguments).exits(code).text();
    assert!(found.contains(message), "{found}");
}

/// Collapses all whitespace, so that assertions do not depend on where lines wrap.
fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
