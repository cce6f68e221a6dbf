//! Tests that two tables get the same 64-bit ids only if the operator has declared that they may.

use super::database::{Database, FINISH, on_every_engine, on_server, rows};
use crate::program::{self, Run};

const TEAMS: &str = "teams --to snowflake";
const OTHER_NODES: &str = "--node-ids 1021,1020 --never-leased";

/// Creates `users`, `teams` and `tags`, whose rows have the same creation times in Unix seconds.
fn create_tables(database: &Database) {
    for (table, first) in [("users", 100), ("teams", 200), ("tags", 300)] {
        database.run(&format!(
            "CREATE TABLE {table} (created_at BIGINT, id INT PRIMARY KEY); INSERT INTO {table} VALUES {}",
            rows(0..20, |number| format!("{}, {}", 1_700_000_000 + number, first + number))
        ));
    }
}

fn assert_teams_are_asked(database: &Database) {
    let asked = ["users", "--never-leased`", "`--accept shared-ids`"];
    database.assert_output(&format!("start {TEAMS}"), 1, &asked);
}

fn a_running_or_forgotten_migration_keeps_its_node_ids(new: fn() -> Database) {
    let database = new();
    create_tables(&database);
    database.output("start users --to snowflake", 0);
    assert_teams_are_asked(&database);
    for target in ["uuid-v7", "sonyflake --never-leased"] {
        database.assert_output(
            &format!("plan teams --to {target}"),
            0,
            &["The migration can start"],
        );
    }

    database.output(FINISH, 0);
    database.output("forget users --drop-mapping --yes", 0);
    assert_teams_are_asked(&database);

    // Earlier releases have left only the name of such a migration.
    let audit = if database.is_postgres() { "idgen_migrate.audit" } else { "idgen_migrate_audit" };
    database.run(&format!(
        "DELETE FROM {audit} WHERE event = 'has used its node ids'; ALTER TABLE users RENAME COLUMN id_new TO id"
    ));
    assert_teams_are_asked(&database);

    database.output(&format!("start {TEAMS} {OTHER_NODES}"), 0);
    database.output("advance teams --to backfilled", 0);
    assert_eq!(database.number("SELECT count(*) FROM users u JOIN teams t ON t.id_new = u.id"), 0);
}

fn one_declaration_covers_all_tables(new: fn() -> Database) {
    let database = new();
    database
        .run("CREATE TABLE users (id INT PRIMARY KEY); CREATE TABLE teams (id INT PRIMARY KEY)");
    database.run("CREATE TABLE tags (id INT PRIMARY KEY)");
    database.output("start users --to snowflake", 0);
    assert_teams_are_asked(&database);

    database.output(&format!("start {TEAMS} --accept shared-ids"), 0);
    database.output("start tags --to snowflake", 0);
    database.output("advance users", 0);
}

/// Runs the script of `idgen sql` with these arguments. Returns its errors.
pub(super) fn install(database: &Database, arguments: &str) -> String {
    let script = program::process().arg("sql").args(arguments.split(' ')).run().exits(0).stdout;
    let mut psql = assert_cmd::Command::new("psql");
    psql.env("PGOPTIONS", "-c client_min_messages=warning");
    psql.args(["-1", "-qd", &database.address]).write_stdin(script).run().stderr
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_script_sees_migrations_of_every_format_also_after_forget() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    create_tables(&database);
    database.run("CREATE TABLE events (serial_number bigint, user_id int); ALTER TABLE users ADD code bigint");
    database.start("users --to snowflake --reference events.user_id");

    let same_table = install(&database, "snowflake --node 1022 --table users --column code");
    assert!(same_table.contains("already uses node id 1022 for this table"), "{same_table}");

    let of_events = "snowflake --node 1022 --table events --column serial_number";
    for next in [FINISH, "forget users --drop-mapping --yes", "status"] {
        for script in [of_events, "snowflake --node 1023"] {
            let error = install(&database, script);
            assert!(error.contains("also used by the migration users"), "{error}");
        }
        database.output(next, 0);
    }

    assert_eq!(install(&database, "snowflake --node 1021 --never-leased"), "");
    assert_eq!(install(&database, &format!("{of_events} --accept shared-ids")), "");
    assert_eq!(install(&database, of_events), "");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_function_may_serve_several_tables_but_keeps_its_node_id() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    create_tables(&database);
    database.run("CREATE SCHEMA other; CREATE TABLE a (id bigint); CREATE TABLE b (id bigint); CREATE TABLE c (id bigint)");
    for table in ["a", "b"] {
        assert_eq!(
            install(&database, &format!("snowflake --node 1022 --table {table} --column id")),
            ""
        );
    }

    let error = install(&database, "snowflake --node 1022 --schema other --table c --column id");
    assert!(error.contains("also used by the function idgen_snowflake_1022"), "{error}");
    database.assert_output(&format!("start {TEAMS}"), 1, &["idgen_snowflake_1022", "(shared-ids)"]);
    database.output(&format!("start {TEAMS} {OTHER_NODES}"), 0);
}

on_every_engine!(
    a_running_or_forgotten_migration_keeps_its_node_ids,
    one_declaration_covers_all_tables
);
