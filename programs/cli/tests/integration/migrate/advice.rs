//! Tests what a plan advises about an ORM, a full-text index, subscribers and TimescaleDB.

use super::database::{Database, on_server};

const USERS: &str =
    "CREATE TABLE users (id INT PRIMARY KEY, name TEXT); INSERT INTO users VALUES (1, 'ada')";

#[test]
fn a_full_text_index_needs_no_rename() {
    let index = "CREATE VIRTUAL TABLE search USING fts5(name, content='users', content_rowid='id')";
    let database = Database::with(&format!("{USERS}; {index}"));
    let advice = ["create it again on the new column names"];
    database.assert_output("plan users --to snowflake", 0, &advice);
    database.assert_output("start users --to snowflake", 1, &advice);

    database.assert_output("start users --to snowflake --accept lost --json", 0, &advice);
    let finish = "advance users --to contracted --yes --quiet 0s --accept shadow";
    database.assert_output(finish, 0, &advice);

    // A violated NOT NULL fails the test.
    database.run(&format!(
        "DROP TABLE search; {}; INSERT INTO search (search) VALUES ('rebuild'); \
         CREATE TABLE proof (holds INT NOT NULL); \
         INSERT INTO proof SELECT (SELECT 1 FROM search ('ada') s JOIN users ON id_new = s.rowid)",
        index.replace("'id'", "'id_new'")
    ));
}

#[test]
#[ignore = "needs a PostgreSQL and a MariaDB: scripts/test migrate"]
fn a_widening_names_the_history_of_the_orm() {
    for variable in ["IDGEN_TEST_POSTGRES", "IDGEN_TEST_MYSQL"] {
        let database = on_server(variable);
        database.run(USERS);
        let parts = ["next foreign key", "the ORM's migration history"];
        database.assert_output("plan users --to bigint", 0, &parts);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn subscribers_need_our_tables_if_they_are_published() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&format!("{USERS}; CREATE PUBLICATION one FOR TABLE users"));
    let plan = "plan users --to snowflake";
    assert!(!database.output(plan, 0).contains("idgen_migrate"));

    database.run(
        "CREATE PUBLICATION every FOR ALL TABLES; CREATE SCHEMA idgen_migrate; \
         CREATE PUBLICATION ours FOR TABLES IN SCHEMA idgen_migrate",
    );
    database.assert_output(plan, 0, &["idgen_migrate are published by every, ours:", "pg_dump"]);
}

/// The extension is not installed. These tables inherit as its chunks do.
#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_chunk_of_timescaledb_is_not_to_be_detached() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&format!(
        "{USERS}; CREATE TABLE visits (user_id INT REFERENCES users); CREATE SCHEMA _timescaledb_internal"
    ));
    for chunk in ["_hyper_1_1_chunk", "_hyper_1_2_chunk"] {
        database.run(&format!(
            "CREATE TABLE _timescaledb_internal.{chunk} (FOREIGN KEY (user_id) REFERENCES users) INHERITS (visits)"
        ));
    }

    let plan = database.assert_output("plan users --to snowflake --steps", 0, &[]);
    assert_eq!(plan.matches("visits is a TimescaleDB hypertable").count(), 1, "{plan}");
    assert!(!plan.contains("detach"), "{plan}");
}
