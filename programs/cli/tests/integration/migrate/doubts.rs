//! Tests that a doubt about a column or an index is a question, and that its answer leads to the end.

use super::database::{Database, FINISH, on_every_engine, on_server, rows, users};

const START: &str = "start users --to snowflake";

fn with_users(new: fn() -> Database, more: &str) -> Database {
    let database = new();
    database.run(&format!("{}; {more}", users(30)));
    database
}

fn finish_and_rename(database: &Database) {
    database.output(FINISH, 0);
    database.output("rename users --yes", 0);
}

fn columns_of_one_name_are_one_question_with_one_answer(new: fn() -> Database) {
    let database = with_users(
        new,
        "CREATE TABLE posts (quantity INT, hidden INT, cents INT, create_uid INT); \
         INSERT INTO posts SELECT id, id % 2, id * 1000, id FROM users; \
         CREATE TABLE tags (create_uid INT); INSERT INTO tags SELECT id FROM users; \
         CREATE TABLE imports (create_uid INT); INSERT INTO imports SELECT id FROM users; \
         CREATE TABLE robots (id INT PRIMARY KEY); INSERT INTO robots VALUES (1); \
         CREATE TABLE jobs (create_uid INT, FOREIGN KEY (create_uid) REFERENCES robots (id)); \
         INSERT INTO jobs VALUES (1)",
    );
    let plan = ["cannot start, because of 1 finding.", "for all 3 columns, write '*.create_uid'"];
    database.assert_output("plan users --to snowflake", 0, &plan);
    database.assert_output(START, 1, &["posts.create_uid", "tags.create_uid", "(unlinked)"]);
    database.assert_output(&format!("{START} --reference *.creat_uid"), 1, &["check its spelling"]);

    database.start("users --to snowflake --reference *.create_uid --dismiss imports.create_uid");
    finish_and_rename(&database);
    for (table, count) in [("posts", 30), ("tags", 30), ("imports", 0), ("jobs", 0)] {
        let join = format!("SELECT count(*) FROM {table} t JOIN users u ON u.id = t.create_uid");
        assert_eq!(database.number(&join), count, "{table}");
    }
}

fn a_foreign_key_of_the_same_name_raises_a_question(new: fn() -> Database) {
    let database = with_users(
        new,
        "CREATE TABLE posts (write_uid INT, FOREIGN KEY (write_uid) REFERENCES users (id)); \
         CREATE TABLE tags (write_uid INT); INSERT INTO tags VALUES (0), (1); \
         CREATE TABLE drafts (write_uid INT)",
    );
    database.assert_output(START, 1, &["tags.write_uid", "drafts.write_uid"]);
}

fn a_namesake_of_a_reported_or_declared_column_is_a_question(new: fn() -> Database) {
    let database = with_users(
        new,
        "CREATE TABLE approvals (write_uid INT, hidden INT); INSERT INTO approvals VALUES (1, 1); \
         CREATE TABLE lists (write_uid INT, hidden INT); INSERT INTO lists SELECT id, 1 FROM users",
    );
    for answer in ["", " --reference lists.write_uid", " --keep-old-ids lists.write_uid"] {
        database.assert_output(&format!("{START}{answer}"), 1, &["approvals.write_uid"]);
    }

    database.start("users --to snowflake --reference *.write_uid");
    finish_and_rename(&database);
    let join = "SELECT count(*) FROM approvals a JOIN users u ON u.id = a.write_uid";
    assert_eq!(database.number(join), 1);
}

#[test]
fn plain_measures_are_no_questions() {
    let database = Database::with(&format!(
        "{}; CREATE TABLE tasks (estimated_hours REAL, lft INT, rgt INT, done_ratio INT, downloads INT); \
         INSERT INTO tasks SELECT id, id, id, id, id FROM users",
        users(30)
    ));
    database.output(START, 0);
}

#[test]
fn a_reference_cannot_have_another_declaration() {
    let database = Database::with(&format!(
        "{}; CREATE TABLE issues (priority_id INT, user_id INT REFERENCES users (id)); \
         CREATE TABLE notes (owner_type TEXT, owner_id INT); \
         INSERT INTO issues VALUES (2, 1); INSERT INTO notes VALUES ('User', 1), ('Team', 2)",
        users(3)
    ));
    let of_users = "notes.owner_id:owner_type=User";
    let start = format!("{START} --reference {of_users} --reference issues.priority_id");
    let contradictions = [
        "--dismiss issues.priority_id".to_owned(),
        "--keep-old-ids issues.priority_id".to_owned(),
        format!("--dismiss {of_users}"),
    ];
    for other in &contradictions {
        database.assert_output(&format!("{start} {other}"), 1, &["two different declarations"]);
    }

    // These are about other rows, or skip the declared ones.
    database.output(&format!("{start} --dismiss notes.owner_id"), 0);
    database.output(
        "advance users --dismiss notes.owner_id:owner_type=Team --dismiss *.priority_id",
        0,
    );

    let way_out = ["`idgen migrate rollback users --to planned`", "`idgen migrate forget users`"];
    for other in &contradictions {
        database.assert_output(&format!("advance users {other}"), 1, &way_out);
    }
    database.assert_output("advance users --dismiss issues.user_id", 1, &["has a foreign key"]);
    database.assert_output("forget users", 1, &["only a migration that is planned", way_out[0]]);

    database.output("rollback users --to planned --yes", 0);
    database.output("forget users", 0);
    database.start(&format!("users --to uuid-v7 --dismiss notes.owner_id {}", contradictions[0]));
    finish_and_rename(&database);
    assert_eq!(database.number("SELECT priority_id FROM issues"), 2);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn adopting_a_column_replaces_its_declaration_but_a_pattern_does_not() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&format!(
        "{}; CREATE TABLE log (handler int); CREATE TABLE jobs (handler int); \
         INSERT INTO log VALUES (2); INSERT INTO jobs VALUES (2)",
        users(3)
    ));
    database.start("users --to snowflake --keep-old-ids log.handler --dismiss jobs.handler");
    database.output("advance users", 0);
    database.output("adopt users --reference log.handler --reference *.handler", 0);

    finish_and_rename(&database);
    assert_eq!(database.number("SELECT handler FROM jobs"), 2);
    database.output("forget users --drop-mapping --yes", 0);
}

#[test]
fn a_reference_to_its_own_table_is_a_question() {
    let database = Database::with(&format!(
        "{}; CREATE TABLE issues (id INTEGER PRIMARY KEY, parent_id INT); INSERT INTO issues VALUES (1, NULL), (2, 1); \
         ALTER TABLE users ADD parent_id INT; UPDATE users SET parent_id = 1",
        users(3)
    ));
    let asked = ["issues.parent_id is declared", "its own table", "(types)"];
    database.assert_output(&format!("{START} --reference *.parent_id"), 1, &asked);
    database.start("users --to snowflake --reference users.parent_id");
}

#[test]
fn a_type_column_is_not_hidden_as_a_secret() {
    let database = Database::with(&format!(
        "{}; CREATE TABLE details (prop_key TEXT, value TEXT); INSERT INTO details VALUES ('owner', '2')",
        users(3)
    ));
    let column = "details.value:prop_key=owner";
    database.start("users --to snowflake --dismiss details.value");
    let repair = format!("idgen migrate repair users {column}");
    let text = database.output(&format!("{FINISH} --text-reference {column}"), 1);
    assert!(super::words(&text).replace('\'', "").contains(&repair), "{text}");
}

fn floats_and_paths_are_questions(new: fn() -> Database) {
    let paths = rows(1..=20, |id| format!("'1/4/{id}', '2024-11-{}', '1.{id}'", id + 10));
    let database = with_users(
        new,
        &format!(
            "CREATE TABLE frames (user_id DOUBLE PRECISION); INSERT INTO frames SELECT id FROM users; \
             CREATE TABLE tree (path VARCHAR(50), shipped VARCHAR(10), ratio VARCHAR(10)); INSERT INTO tree VALUES {paths}"
        ),
    );
    let text =
        database.assert_output(START, 1, &["frames.user_id holds", "tree.path", "--keep-old-ids"]);
    assert!(!text.contains("tree.shipped") && !text.contains("tree.ratio"), "{text}");
    database.start("users --to snowflake --keep-old-ids tree.path --keep-old-ids frames.user_id");
}

fn the_last_gate_reads_all_rows(new: fn() -> Database) {
    let database = with_users(
        new,
        "CREATE TABLE events (n INT PRIMARY KEY, handler INT, watcher_ids TEXT, body TEXT); \
         INSERT INTO events SELECT 1000 + a.id * 900 + b.id * 30 + c.id, 777, '777,778', '{\"user_id\": 777}' \
         FROM users a, users b, users c WHERE a.id <= 12; \
         INSERT INTO events SELECT 100000 + id, id, '777,5', '{\"user_id\": 5}' FROM users",
    );
    database.start("users --to snowflake");

    let asked = ["events.handler", "events.watcher_ids", "events.body", "(unlinked)"];
    database.assert_output(FINISH, 1, &asked);
    let answers =
        "--dismiss *.handler --keep-old-ids events.watcher_ids --keep-old-ids events.body";
    database.output(&format!("{FINISH} {answers}"), 0);
}

fn a_reference_that_is_named_after_another_table_is_a_question(new: fn() -> Database) {
    let database = with_users(
        new,
        "CREATE TABLE products (id INT PRIMARY KEY); INSERT INTO products VALUES (1); \
         CREATE TABLE orders (product_id INT, buyer_id INT); INSERT INTO orders VALUES (1, 2)",
    );
    let wrong = format!("{START} --reference orders.buyer_id --reference orders.product_id");
    database.assert_output(&wrong, 1, &["named after the table products", "(types)"]);
    database.start("users --to snowflake --reference orders.buyer_id");
}

fn a_text_reference_to_another_table_is_a_question(new: fn() -> Database) {
    let database = with_users(
        new,
        "CREATE TABLE shop_doc (id INT PRIMARY KEY); \
         CREATE TABLE content_types (id INT PRIMARY KEY, app_label VARCHAR(9), model VARCHAR(9)); \
         INSERT INTO content_types VALUES (70, 'shop', 'doc'), (80, 'auth', 'user'); \
         CREATE TABLE notes (object_id VARCHAR(40), content_type_id INT, \
         FOREIGN KEY (content_type_id) REFERENCES content_types (id)); \
         INSERT INTO notes VALUES ('1', 70), ('2', 80)",
    );
    let [of_documents, of_users] =
        [70, 80].map(|id| format!("notes.object_id:content_type_id={id}"));
    let asked = ["names the table shop_doc", "--accept types"];
    database.assert_output(
        &format!("{START} --text-reference {of_users} --text-reference {of_documents}"),
        1,
        &asked,
    );

    database.start(&format!("users --to snowflake --text-reference {of_users}"));
    database.output("advance users --to verified", 0);
    database.assert_output(&format!("advance users --text-reference {of_documents}"), 1, &asked);
    database.assert_output(&format!("repair users {of_documents} --declare"), 1, &asked);

    database.output(&format!("repair users {of_users}"), 0);
    database.output(&format!("repair users {of_documents} --declare --accept types"), 0);
    database.output(&format!("repair users {of_documents}"), 0);
}

/// MariaDB has no index on an expression.
fn a_unique_expression_closes_the_last_gate_until_it_is_replaced(
    database: &Database,
    [low, high]: [&str; 2],
) {
    let index = |name: &str, a: &str, b: &str| {
        format!("CREATE UNIQUE INDEX {name} ON friends ({low}({a}, {b}), {high}({a}, {b}))")
    };
    database.run(&format!(
        "{}; CREATE TABLE friends (a INT REFERENCES users (id), b INT REFERENCES users (id)); {}; \
         INSERT INTO friends VALUES (1, 2)",
        users(3),
        index("pairs", "a", "b")
    ));
    database.start("users --to snowflake");
    database.assert_output(FINISH, 1, &["index pairs of friends", "on a_new, b_new", "(lost)"]);

    database.run(&index("new_pairs", "a_new", "b_new"));
    finish_and_rename(database);
    let error = database.error_of("INSERT INTO friends (a, b) SELECT b, a FROM friends");
    assert!(error.contains("new_pairs"), "{error}");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_unique_expression_is_replaced_on_postgres() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    a_unique_expression_closes_the_last_gate_until_it_is_replaced(&database, ["least", "greatest"]);
}

#[test]
fn a_unique_expression_is_replaced_on_sqlite() {
    let database = Database::with("SELECT 1");
    a_unique_expression_closes_the_last_gate_until_it_is_replaced(&database, ["min", "max"]);
}

#[test]
fn a_full_text_index_with_ids_as_its_rowids_is_a_question() {
    let database = Database::with(&format!(
        "{}; CREATE VIRTUAL TABLE search USING fts5(body); \
         INSERT INTO search (rowid, body) SELECT id, name FROM users",
        users(30)
    ));
    database.assert_output("plan users --to snowflake", 0, &["because of 1 finding."]);
    database.assert_output(START, 1, &["search.rowid", "--keep-old-ids"]);

    database.start("users --to snowflake --keep-old-ids search.rowid");
    finish_and_rename(&database);
    database.run(
        "UPDATE search SET rowid = (SELECT new_id FROM idgen_migrate_lookup_users WHERE old_id = search.rowid) \
         WHERE rowid IN (SELECT old_id FROM idgen_migrate_lookup_users)",
    );
    let found = "SELECT count(*) FROM search JOIN users ON users.id = search.rowid WHERE search MATCH 'user'";
    assert_eq!(database.number(found), 30);
}

#[test]
fn the_silent_differences_of_the_swap_on_sqlite_are_questions() {
    let database = Database::with(&format!(
        "{}; CREATE TABLE profiles (user_id INTEGER PRIMARY KEY REFERENCES users (id) DEFERRABLE INITIALLY DEFERRED)",
        users(3)
    ));
    database.assert_output(START, 1, &["`--accept deferred-key --accept rowid`"]);
    database.assert_output("plan users --to snowflake --keep-key", 0, &["The migration can start"]);

    database.start("users --to snowflake --accept deferred-key --accept rowid");
    database.output(FINISH, 0);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_role_that_cannot_read_the_zone_of_the_server_is_asked_for_it() {
    let mut database = on_server("IDGEN_TEST_POSTGRES");
    let (server, name) = database.address.rsplit_once('/').unwrap();
    let as_owner = format!("postgres://{name}@{}/{name}", server.split_once('@').unwrap().1);
    database.run(&format!(
        "CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}; GRANT ALL ON SCHEMA public TO {name}"
    ));

    database.address = as_owner;
    database.run(
        "CREATE TABLE users (created_at timestamp, id int PRIMARY KEY); INSERT INTO users VALUES ('2024-01-01 09:00', 1)",
    );
    database.assert_output(START, 1, &["only a superuser can read", "(zone)"]);
    let misspelt =
        database.assert_output(&format!("{START} --zone Europe/Berln"), 1, &["spelling"]);
    assert!(!misspelt.contains("PostgreSQL"), "{misspelt}");

    // Everyone can read a setting of the database.
    database.run("DO $$BEGIN EXECUTE format('ALTER DATABASE %I SET timezone = UTC', current_database()); END$$");
    database.assert_output("plan users --to snowflake", 0, &["The migration can start"]);

    database.start("users --to snowflake --zone Asia/Tokyo");
    database.output("advance users --to backfilled", 0);
    let midnight = (1_704_067_200_000 - 1_577_836_800_000_i64) << 22;
    assert_eq!(database.number("SELECT id_new >> 22 << 22 FROM users"), midnight);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn views_outlast_forget_and_drop_until_the_columns_are_renamed() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&users(3));
    database.start("users --to snowflake");
    database.output("advance users --to verified", 0);

    // A rollback begins by dropping the views.
    database.output("views users", 0);
    database.output("views --drop --yes", 0);

    database.output("views users", 0);
    database.output(FINISH, 0);
    for command in ["forget users", "views --drop --yes"] {
        database.assert_output(command, 1, &["`idgen migrate rename users`"]);
    }
    for command in ["rename users --yes", "forget users", "views --drop"] {
        database.output(command, 0);
    }
    assert_eq!(database.number("SELECT count(id) FROM users"), 3);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_column_that_another_migration_changes_names_that_migration_at_once() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&format!(
        "{}; CREATE TABLE teams (id serial PRIMARY KEY); INSERT INTO teams DEFAULT VALUES; \
         CREATE TABLE notes (owner_type text, owner_id bigint); INSERT INTO notes VALUES ('User', 2), ('Team', 1)",
        users(3)
    ));
    database.start("users --to snowflake --reference notes.owner_id:owner_type=User");
    database.output("advance users", 0);

    let start = "start teams --to snowflake";
    database.assert_output(start, 1, &["finish the migration users first"]);
    let declared = format!("{start} --reference notes.owner_id:owner_type=Team");
    database.assert_output(&declared, 1, &["finish that migration first"]);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn following_the_advice_on_a_trigger_ends_the_question() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    let trigger = |when: &str| {
        format!(
            "DROP TRIGGER IF EXISTS touch ON users; \
             CREATE TRIGGER touch AFTER UPDATE ON users FOR EACH ROW {when} EXECUTE FUNCTION touch()"
        )
    };
    database.run(&format!(
        "{}; CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS \
         'BEGIN PERFORM FROM users WHERE id = NEW.id; RETURN NEW; END'; {}",
        users(3),
        trigger("")
    ));
    database.assert_output(START, 1, &["UPDATE OF, or WHEN", "(on-update)"]);
    database.run(&trigger("WHEN (OLD.name IS DISTINCT FROM NEW.name)"));
    database.start("users --to snowflake");
    database.output("advance users --to verified", 0);

    database.assert_output("views users", 1, &["a search_path", "(readers)"]);
    database.run("ALTER FUNCTION touch() SET search_path = next, public");
    database.output("views users", 1);
    database.run("ALTER FUNCTION touch() SET search_path = public");
    database.output("views users", 0);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn the_last_gate_does_not_advise_adopting_a_document() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&users(3));
    database.start("users --to snowflake");
    database
        .run("CREATE TABLE events (body jsonb); INSERT INTO events VALUES ('{\"user_id\": 2}')");

    let text = database.assert_output(FINISH, 1, &["events.body", "--keep-old-ids"]);
    assert!(!text.contains("adopt"), "{text}");
    database.output(&format!("{FINISH} --keep-old-ids events.body"), 0);
}

on_every_engine!(
    columns_of_one_name_are_one_question_with_one_answer,
    a_foreign_key_of_the_same_name_raises_a_question,
    a_namesake_of_a_reported_or_declared_column_is_a_question,
    floats_and_paths_are_questions,
    the_last_gate_reads_all_rows,
    a_reference_that_is_named_after_another_table_is_a_question,
    a_text_reference_to_another_table_is_a_question
);
