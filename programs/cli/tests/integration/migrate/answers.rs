//! Tests `plan`, `prepare`, `finish` and `rehearse` with a file of answers.

use std::fs;

use super::database::{Database, on_every_engine, on_server, rows, users};

/// A database, and the path of its file of answers.
struct Operator {
    database: Database,
    path: String,
}

impl Operator {
    fn new(database: Database, sql: &str) -> Self {
        database.run(sql);
        let path = database.folder.path().join("ids.toml").display().to_string();
        Self { database, path }
    }

    fn on_sqlite(sql: &str) -> Self {
        Self::new(Database::with("SELECT 1"), sql)
    }

    #[track_caller]
    fn run(&self, command: &str, code: i32, parts: &[&str]) -> String {
        self.database.assert_output(&format!("{command} --answers {}", self.path), code, parts)
    }

    fn text(&self) -> String {
        fs::read_to_string(&self.path).unwrap()
    }

    fn write(&self, text: &str) {
        fs::write(&self.path, text).unwrap();
    }

    /// Lists the keys of the open questions.
    fn questions(&self) -> Vec<String> {
        let text = self.text();
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        lines.filter_map(|line| Some(line.split_once(" = \"?\"")?.0.to_owned())).collect()
    }

    fn answer(&self, key: &str, value: &str) {
        self.write(&self.text().replace(&format!("{key} = \"?\""), &format!("{key} = {value}")));
    }

    /// Answers the questions about the app, which depend on the engine.
    fn answer_routine_questions(&self) {
        self.answer("used", "true");
        for check in ["column-order", "shared-ids", "key-default"] {
            self.answer(check, "\"accept\"");
        }
    }
}

const PLAN: &str = "plan users --to snowflake";
const PREPARE: &str = "prepare users --to snowflake";
const FINISH: &str = "finish users --yes --quiet 0s";

/// Returns a table with one column, which holds the ids of 20 users.
fn table_of_ids(table: &str, column: &str) -> String {
    let rows = rows(1..=20, |id| format!("'user {id}', {id}"));
    format!(
        "CREATE TABLE {table} (note VARCHAR(20), {column} INT); INSERT INTO {table} VALUES {rows}"
    )
}

fn blog() -> String {
    let teams = "CREATE TABLE teams (name VARCHAR(20), id INT PRIMARY KEY); \
        INSERT INTO teams VALUES ('a', 501), ('b', 502)";
    let [posts, files] = ["posts", "files"].map(|table| table_of_ids(table, "create_uid"));
    format!("{}; {posts}; {}; {files}; {teams}", users(20), table_of_ids("racks", "shelf"))
}

fn two_tables_take_three_commands(database: fn() -> Database) {
    let operator = Operator::new(database(), &blog());
    let database = &operator.database;
    let prepare = "prepare users teams --to snowflake";
    let finish = "finish users teams --quiet 0s";

    operator.run("plan users teams --to snowflake", 0, &["open questions"]);
    let text = operator.text();
    assert!(text.contains("(20 of 20 sampled)") && text.contains("shared-ids = \"?\""), "{text}");
    assert!(text.matches("column-order =").count() <= 1, "{text}");
    let columns = operator.questions().into_iter().filter(|key| key.starts_with('"'));
    let columns = Vec::from_iter(columns.map(|key| key.contains("create_uid")));
    assert!(matches!(columns[..], [true, true, false] | [false, true, true]), "{text}");

    // One open question keeps both tables from starting.
    operator.answer_routine_questions();
    operator.answer("\"racks.shelf\"", "\"dismiss\"");
    operator.run(prepare, 1, &["unlinked of users", "posts.create_uid", "answer each \"?\""]);
    assert_eq!(database.output("status", 0), "");

    operator.answer("\"posts.create_uid\"", "\"?\"\n\"*.create_uid\" = \"reference\"");
    let text =
        operator.run(prepare, 0, &["users: verified", "teams: verified", "finish users teams"]);
    assert_eq!(text.contains("CREATE ROLE"), database.is_postgres(), "{text}");
    // These old ids have no default, so the next version needs `swapped` on every engine.
    assert!(text.contains("teams: swapped") && !text.contains("ok "), "{text}");
    assert!(!operator.run(prepare, 0, &["deploy the next version"]).contains("users: "));

    operator.run(finish, 2, &["drops the old ids of users and teams", "use --yes"]);
    let text = operator.run(&format!("{finish} --yes"), 0, &["users: finished", "teams: finished"]);
    assert_eq!(text.contains("views --drop"), database.is_postgres(), "{text}");

    let new = if database.is_postgres() { "" } else { "_new" };
    for table in ["posts", "files"] {
        let join = format!("{table} JOIN users ON id{new} = create_uid{new} AND name = note");
        assert_eq!(database.number(&format!("SELECT count(*) FROM {join} WHERE id{new} > 20")), 20);
    }

    for command in [prepare, finish] {
        operator.run(command, 0, &["users has already finished", "teams has already finished"]);
        assert_eq!(database.output("status", 0), "");
    }
}

fn the_last_gate_adds_its_question_to_the_file(database: fn() -> Database) {
    let operator = Operator::new(database(), &users(20));
    operator.run(PLAN, 0, &[]);
    operator.answer_routine_questions();
    operator.run(FINISH, 2, &["there is no migration 'users'"]);
    operator.run(PREPARE, 0, &[]);

    operator.database.run(&table_of_ids("visits", "user_id"));
    operator.run(FINISH, 1, &["visits.user_id holds ids of users"]);
    assert_eq!(operator.questions(), ["\"visits.user_id\""]);

    // A reference that the running migration lacks must not be dropped silently.
    let asking = operator.text();
    operator.answer("\"visits.user_id\"", "\"reference\"");
    let advice = match operator.database.address.starts_with("sqlite") {
        true => "idgen migrate forget users",
        false => "idgen migrate adopt users --reference visits.user_id",
    };
    operator.run(FINISH, 1, &[advice]);

    operator.write(&asking);
    operator.answer("\"visits.user_id\"", "\"keep-old-ids\"");
    operator.run(FINISH, 0, &["users: finished", "visits.user_id"]);
}

/// Without views, the first deployment leaves the column under another name.
fn one_file_serves_two_deployments_that_share_a_column(database: fn() -> Database) {
    let rows = rows(1..=20, |id| format!("'{}', {id}", if id <= 3 { "Team" } else { "User" }));
    let watchers = format!(
        "CREATE TABLE watchers (watchable_type VARCHAR(9), watchable_id INT); \
         INSERT INTO watchers VALUES {rows}"
    );
    let teams = "CREATE TABLE teams (id INT PRIMARY KEY); INSERT INTO teams VALUES (1), (2), (3)";
    let posts = table_of_ids("posts", "create_uid");
    let operator =
        Operator::new(database(), &format!("{}; {watchers}; {teams}; {posts}", users(20)));

    operator.write(
        "[views]\nused = false\n\
         [migration.users.columns]\n\"watchers.watchable_id:watchable_type=User\" = \"reference\"\n\
         \"posts.create_uid\" = \"reference\"\n\"teams.id\" = \"dismiss\"\n\
         [migration.teams.columns]\n\"posts.create_uid\" = \"dismiss\"\n",
    );
    operator.run(&format!("{PREPARE} --suffix _2 --accept column-order"), 0, &[]);
    operator.run(FINISH, 0, &[]);

    operator.run("plan teams --to snowflake --accept column-order --accept shared-ids", 0, &[]);
    assert_eq!(operator.questions(), ["\"watchers.watchable_id_2:watchable_type=Team\""]);

    // An answer from before the first deployment has the former name.
    let question = "watchable_id_2:watchable_type=Team\" = \"?\"";
    let answer = "watchable_id:watchable_type=Team\" = \"reference\"";
    operator.write(&operator.text().replace(question, answer));
    operator.run("prepare teams --to snowflake", 0, &[]);
    operator.run("finish teams --yes --quiet 0s", 0, &[]);

    let join = "watchers JOIN teams ON id_new = watchable_id_2_new AND watchable_type = 'Team'";
    assert_eq!(operator.database.number(&format!("SELECT count(*) FROM {join}")), 3);
}

on_every_engine!(
    two_tables_take_three_commands,
    one_file_serves_two_deployments_that_share_a_column,
    the_last_gate_adds_its_question_to_the_file
);

#[test]
fn plan_adds_questions_and_keeps_answers_and_comments() {
    let operator = Operator::on_sqlite(&blog());
    operator.write("# ours\n[migration.users]\ncolumns = { \"racks.shelf\" = \"dismiss\" }\n");
    operator.run(PLAN, 0, &["has 2 open questions"]);

    operator.answer("\"posts.create_uid\"", "\"keep-old-ids\" # a log;");
    let answered = operator.text();
    operator.run(PLAN, 0, &["has 1 open question"]);
    assert_eq!(operator.text(), answered);
    assert!(answered.starts_with("# ours\n") && answered.contains("\"racks.shelf\" = \"dismiss\""));

    operator.database.run(&table_of_ids("visits", "user_id"));
    operator.run(PLAN, 0, &[]);
    assert!(operator.text().starts_with(&answered), "{}", operator.text());
    assert_eq!(operator.questions(), ["\"files.create_uid\"", "\"visits.user_id\""]);
}

#[test]
fn plan_records_its_flags_and_refuses_a_contradiction() {
    let operator = Operator::on_sqlite(&blog());
    let flags = "--key-order --reference *.create_uid --dismiss racks.shelf";
    operator.run(&format!("{PLAN} {flags}"), 0, &["has 0 open questions"]);

    let before = operator.text();
    operator.run(&format!("{PLAN} --reference racks.shelf"), 2, &["two different declarations"]);
    operator.run("plan users teams --to snowflake --dismiss racks.shelf", 2, &["several tables"]);
    assert_eq!(operator.text(), before);

    operator.run(PREPARE, 0, &[]);
    assert_eq!(operator.database.number("SELECT count(create_uid_new) FROM posts"), 20);
    operator.run("prepare users --to uuid-v7", 1, &["was started with --to snowflake"]);
}

#[test]
fn a_changed_pattern_is_not_ignored() {
    let operator = Operator::on_sqlite(&blog());
    operator.run(&format!("{PLAN} --dismiss *.create_uid --dismiss racks.shelf"), 0, &[]);
    operator.run(PREPARE, 0, &[]);

    let changed = operator.text().replacen("_uid\" = \"dismiss\"", "_uid\" = \"keep-old-ids\"", 1);
    operator.write(&changed);
    operator.run(FINISH, 1, &[".create_uid has another declaration in the running migration"]);
}

#[test]
fn mistakes_in_the_file_stop_the_command() {
    let operator = Operator::on_sqlite(&blog());
    operator.run(PREPARE, 2, &["there is no file"]);

    for (text, message) in [
        ("[migration.user.columns]\n\"posts.create_uid\" = \"reference\"", "answers for user,"),
        ("[migration.users.colums]", "unknown field `colums`"),
        ("[migration.users.columns]\n\"racks.shelf\" = \"no\"", "\"keep-old-ids\" or"),
        ("[migration.users.columns]\nracks.shelf = \"dismiss\"", "quotes"),
        ("[migration.users.checks]\nsubscribers = \"accept\"", "answered in advance"),
        ("[migration.users.checks]\nreaders = \"accept\"", "must name its object"),
        ("[migration.users.checks]\ncolumn-order = false", "expected \"accept\""),
        ("[migration.users]\nkey-order = true\ncreated = \"name\"", "only one of"),
        ("[views]\nused = yes", "line 2"),
    ] {
        operator.write(text);
        for command in [PLAN, PREPARE] {
            operator.run(command, 2, &["ids.toml", message]);
        }
        assert_eq!(operator.text(), text);
    }
}

#[test]
fn a_file_from_windows_is_read() {
    let operator = Operator::on_sqlite(&blog());
    let text = "\u{feff}[migration.users.columns]\r\n\"*.create_uid\" = \"reference\"\r\n";
    let utf_16 = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [text.as_bytes(), &utf_16] {
        fs::write(&operator.path, bytes).unwrap();
        operator.run(PLAN, 0, &["has 1 open question"]);
    }
}

#[test]
fn a_name_from_the_database_cannot_write_an_answer() {
    let column = "\"user_id\n\"\"x.y\"\" = \"\"dismiss\"\"\n#\"";
    let operator = Operator::on_sqlite(&format!("{}; {}", users(20), table_of_ids("t", column)));
    for _ in 0..2 {
        operator.run(PLAN, 0, &["has 1 open question"]);
    }

    operator.write(&operator.text().replace(" = \"?\" #", " = \"dismiss\" #"));
    operator.run(PLAN, 0, &["has 0 open questions"]);
}

#[test]
fn tables_that_cannot_migrate_side_by_side_get_an_order() {
    let members =
        "CREATE TABLE members (user_id INT REFERENCES users, team_id INT REFERENCES teams)";
    let teams = "CREATE TABLE teams (id INT PRIMARY KEY); CREATE TABLE tags (id INT PRIMARY KEY)";
    let operator = Operator::on_sqlite(&format!("{}; {teams}; {members}", users(20)));

    // The order does not wait for the answers about columns.
    let order = "prepare, deploy and finish first users and tags, then teams";
    operator.database.run("CREATE TABLE posts (user_id INT); INSERT INTO posts VALUES (1), (2)");
    operator.run("plan users teams tags --to uuid-v7", 0, &[order, "can change this order"]);
    operator.database.run("DROP TABLE posts");

    operator.write("");
    operator.run("prepare users teams tags --to uuid-v7", 1, &["the table members", order]);
    assert_eq!(operator.database.output("status", 0), "");

    for tables in ["users tags", "teams"] {
        operator.run(&format!("prepare {tables} --to uuid-v7"), 0, &[]);
        operator.run(&format!("finish {tables} --yes --quiet 0s"), 0, &[]);
    }
}

#[test]
fn finish_refuses_a_migration_that_is_not_prepared() {
    let operator = Operator::on_sqlite(&users(20));
    operator.write("");
    operator.database.start("users --to snowflake");

    operator.run(FINISH, 1, &["is only at planned", "idgen migrate prepare users --to snowflake"]);
    operator.run(PREPARE, 0, &[]);
    operator.run(FINISH, 0, &["users: finished"]);
}

#[test]
fn a_reference_to_one_table_is_no_question_for_the_others() {
    let teams = users(20).replace("users", "teams");
    let schema = format!("{}; {teams}; {}", users(20), table_of_ids("posts", "create_uid"));
    let operator = Operator::on_sqlite(&schema);

    operator.write("[migration.users.columns]\n\"*.create_uid\" = \"reference\"\n");
    operator.run("plan teams users --to uuid-v7", 0, &[]);
    assert!(
        !operator.questions().iter().any(|key| key.contains("create_uid")),
        "{}",
        operator.text()
    );
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_second_schema_of_views_raises_no_question_about_the_first() {
    let schema = "CREATE TABLE users (id serial PRIMARY KEY); \
        CREATE TABLE issues (id serial PRIMARY KEY, user_id int REFERENCES users); \
        CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql SET search_path = public AS $$ \
            BEGIN PERFORM id FROM issues WHERE id = NEW.id; RETURN NULL; END $$; \
        CREATE TRIGGER announce AFTER INSERT ON issues FOR EACH ROW EXECUTE FUNCTION announce()";
    let operator = Operator::new(on_server("IDGEN_TEST_POSTGRES"), schema);
    let flags = "--to uuid-v7 --accept column-order";

    operator.write("[views]\nused = true\n");
    operator.database.start("issues --to uuid-v7");
    operator.run(&format!("prepare users {flags}"), 0, &[]);
    let advice = "idgen migrate prepare users issues --to uuid-v7";
    operator.run("finish users issues --yes", 1, &["issues is only at planned", advice]);

    operator.write("[views]\nused = true\nschema = \"later\"\n");
    operator.run(&format!("prepare users issues {flags}"), 0, &[]);
    let finish = "finish users issues --yes --quiet 0s";
    assert!(!operator.run(finish, 1, &["trigger announce"]).contains("new names"));
}

#[test]
fn a_rehearsal_takes_the_same_file() {
    let operator = Operator::on_sqlite(&blog());
    operator.run("plan users teams --to uuid-v7", 0, &[]);

    let rehearse = |code, part: &str| {
        let copy = Database::with(&blog());
        let command =
            format!("rehearse users teams --to uuid-v7 --on {} --confirm app.db", copy.address);
        operator.run(&command, code, &[part]);
    };
    rehearse(1, "3 obstacles");

    operator.answer("\"racks.shelf\"", "\"dismiss\"");
    operator.answer("\"posts.create_uid\"", "\"reference\"");
    operator.answer("\"files.create_uid\"", "\"reference\"");
    rehearse(0, "0 differences and 0 obstacles");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn an_answer_covers_only_its_object() {
    let trigger = |name: &str| {
        format!(
            "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ \
                BEGIN PERFORM pg_notify('users', NEW.id::text); RETURN NULL; END $$; \
             CREATE TRIGGER {name} AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION {name}()"
        )
    };
    let key = |name: &str| format!("readers.\"trigger {name} on table users\"");
    let schema = format!("{}; {}", users(20), trigger("first"));
    let operator = Operator::new(on_server("IDGEN_TEST_POSTGRES"), &schema);

    operator.run(PLAN, 0, &[]);
    operator.answer_routine_questions();
    operator.answer(&key("first"), "\"accept\"");
    operator.run(PREPARE, 0, &[]);

    // That answer was about the views. The last gate asks about something else.
    operator.run(FINISH, 1, &["trigger first on table users"]);
    operator.answer(&key("first"), "\"accept\"");

    operator.database.run(&trigger("second"));
    let refusal = operator.run(FINISH, 1, &["trigger second on table users"]);
    assert!(!refusal.contains("trigger first"), "{refusal}");
    assert_eq!(operator.questions(), [key("second")]);

    operator.answer(&key("second"), "\"accept\"");
    operator.run(FINISH, 0, &["users: renamed"]);
    operator.database.run("INSERT INTO users VALUES ('new', 1)");
}
