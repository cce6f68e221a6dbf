//! Tests the messages that guide an operator through a first migration, and unusual table names.

use super::database::Database;

const PLAN: &str = "plan p --to snowflake";
const START: &str = "start p --to snowflake";

#[test]
fn the_plan_says_where_order_and_time_come_from() {
    let database = Database::with(
        "CREATE TABLE p (id INT PRIMARY KEY, published DATETIME, updated DATETIME, due DATE);
         INSERT INTO p VALUES (1, '2024-01-01', NULL, NULL)",
    );
    database.assert_output(PLAN, 0, &["time come from published", "were not used: updated, due"]);
    database.run("INSERT INTO p (id) VALUES (2)");
    let asks = "Is one of them the time of creation?";
    database.assert_output(PLAN, 0, &["order comes from id", "has no time in 1 of 2 rows", asks]);
    database.run("ALTER TABLE p RENAME published TO created_at");
    database.assert_output(PLAN, 1, &["1 row of p has no created_at", "--key-order"]);
    database.assert_output(&format!("{START} --key-order"), 0, &["order comes from id"]);
}

#[test]
fn references_without_a_foreign_key_are_declared_or_dismissed() {
    let database = Database::with(
        "CREATE TABLE wp_posts (id INT PRIMARY KEY, parent_id INT); INSERT INTO wp_posts VALUES (1, NULL);
         CREATE TABLE a (post_id INT, LastPostId INT, linked_post_id INT REFERENCES wp_posts);
         CREATE TABLE b (owner_type TEXT, owner_id INT, parent_id INT);
         INSERT INTO a VALUES (1, 1, 1); INSERT INTO b VALUES ('Blog::Post', 1, 1)",
    );
    let named = ["cannot start", "- a.post_id holds", "- a.LastPostId holds", "- b.owner_id:"];
    let text = database.assert_output("plan wp_posts --to snowflake", 0, &named);
    let counts = ["holds ids of", "with --dismiss", "wp_posts.parent_id is named like"]
        .map(|part| text.matches(part).count());
    assert_eq!(counts, [3, 1, 1], "{text}");
    assert!(text.contains("b.owner_id:owner_type=Blog::Post"), "{text}");
    let start = "start wp_posts --to snowflake --reference a.post_id \
        --reference b.owner_id:owner_type=Blog::Post";
    database.assert_output(start, 1, &["a.LastPostId", "--accept unlinked"]);
    database.output(&format!("{start} --dismiss a.LastPostId --dismiss wp_posts.parent_id"), 0);
    database.run("CREATE TABLE c (post_id INT); INSERT INTO c VALUES (1)");
    let end = "advance wp_posts --to contracted --accept shadow --quiet 0s --yes";
    database.assert_output(end, 1, &["c.post_id holds"]);
    database.assert_output(&format!("{end} --dismiss c.post_id"), 0, &["mapping_wp_posts_"]);
    database.assert_output("status wp_posts", 0, &["mapping_wp_posts_"]);
    database.run("SELECT post_id_new, owner_id_new FROM a, b");
    database.assert_output("forget wp_posts", 0, &["mapping_wp_posts_", "still maps"]);
}

#[test]
fn the_plan_of_a_large_schema_is_short_unless_its_steps_are_asked_for() {
    let table = |n| {
        format!("CREATE TABLE t{n} (a INT REFERENCES p, p_id INT); INSERT INTO t{n} VALUES (1, 1);")
    };
    let tables: String = (0..60).map(table).collect();
    let database = Database::with(&format!(
        "CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1); {tables}"
    ));
    let parts =
        ["cannot start, because of 1 finding", "t59.p_id holds", "and 57 more tables", " MB "];
    let short = database.assert_output(PLAN, 0, &parts);
    assert!(short.split(' ').count() < 1_200, "{short}");
    database.assert_output(&format!("{PLAN} --steps"), 0, &["t59.p_id holds", "triggers to t59"]);
    let parts = ["is planned", "you accepted: - t0.p_id holds"];
    let started = database.assert_output(&format!("{START} --accept unlinked"), 0, &parts);
    assert!(started.split(' ').count() < 190, "{started}");
}

#[test]
fn the_plan_says_that_random_uuids_need_no_migration_to_version_7() {
    let database = Database::with(
        "CREATE TABLE p (id TEXT PRIMARY KEY); INSERT INTO p VALUES ('d9428888-122b-41b8-b85c-61cd3cbb3210')",
    );
    database.assert_output("plan p --to uuid-v7", 0, &["change only the generator", "old links"]);
    assert!(!database.output(PLAN, 0).contains("generator"));
}

#[test]
fn each_refusal_explains_how_to_continue() {
    let database =
        Database::with("CREATE TABLE p (id INT PRIMARY KEY); CREATE TABLE a (p INT REFERENCES p)");
    database.assert_output(START, 0, &["the migration p is planned", "`idgen migrate advance p`"]);
    database.output("advance p --to swapped", 0);
    database.assert_output("advance p --quiet 1h --patience 0s", 1, &["the gate opens in 3"]);
    database.output("advance p --quiet 2s", 0);
    database.run("DROP TABLE a");
    database.assert_output("rollback p", 1, &["`--accept schema`"]);
    database.output("rollback p --accept schema", 0);
}

#[test]
fn a_name_has_1_to_120_characters() {
    let database = Database::with("CREATE TABLE p (id INTEGER PRIMARY KEY AUTOINCREMENT)");
    for command in [PLAN, START, "segments start p"] {
        database.assert_output(&format!("{command} --name="), 1, &["is empty"]);
        database.assert_output(
            &format!("{command} --name {}", "é".repeat(121)),
            1,
            &["has 121 characters"],
        );
    }
    database.output(&format!("{START} --name {}", "é".repeat(120)), 0);
}

#[test]
fn control_characters_are_escaped_in_messages_and_kept_in_sql() {
    let name = "p\x1b[2J\nDROP";
    let database = Database::with(&format!("CREATE TABLE \"{name}\" (id INT PRIMARY KEY)"));
    let picture = database.folder.path().join("plan.svg");
    let mut messages = Vec::new();
    let mut keep = |command: &str, code| {
        messages.push(database.output(&format!("{command} --color always"), code));
    };
    keep(&format!("status {name}"), 2);
    keep(&format!("start {name} --to snowflake --svg {}", picture.display()), 0);
    // Run the printed script on a second database. The script must contain the table's name without
    // escapes. And the line break in that name must not end an SQL comment early.
    let script = database.output(&format!("advance {name} --dry-run"), 0);
    let copy = Database::with(&format!("CREATE TABLE \"{name}\" (id INT PRIMARY KEY)"));
    copy.output(&format!("start {name} --to snowflake"), 0);
    copy.run(&format!("{script}; SELECT id_new FROM \"{name}\""));
    keep(&format!("advance {name} --to verified"), 0);
    keep(&format!("status {name}"), 0);
    keep("status", 0);
    messages.push(std::fs::read_to_string(picture).unwrap());
    for text in messages {
        assert!(text.contains(r"p\u{1b}[2J\nDROP") && !text.contains("\x1b[2J"), "{text:?}");
    }
}

#[test]
fn exported_keys_stay_text() {
    let database = Database::with(
        "CREATE TABLE p (id TEXT PRIMARY KEY); INSERT INTO p VALUES ('=1+1'), ('a\rb'), ('\"&1;')",
    );
    database.output(START, 0);
    database.output("advance p --to backfilled", 0);
    let plain = database.output("export p", 0);
    assert!(plain.contains("\n\"a\rb\",") && plain.contains("--spreadsheet"), "{plain:?}");
    let cells =
        [r#""=""=1+1""","="""#, r#""=""a""&CHAR(13)&""b""","#, r#""=""""""&1""&CHAR(59)","#];
    database.assert_output("export p --spreadsheet", 0, &cells);
}

#[test]
fn a_scheme_that_has_ended_is_refused_as_target() {
    let database = Database::with("CREATE TABLE p (id INT PRIMARY KEY)");
    database.assert_output("start p --to baidu", 2, &["the last timestamp of baidu has passed"]);
}

#[test]
fn counts_of_one_are_singular() {
    let database = Database::with("CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1)");
    database.assert_output(&format!("{START} --steps"), 0, &["1 value is filled"]);
    database.output("advance p", 0);
    database.assert_output("export p", 0, &["1 row lacks one of the two ids and was left out"]);
}

#[test]
fn headroom_lists_the_fullest_column_first() {
    let database = Database::with(
        "CREATE TABLE a (id INTEGER PRIMARY KEY); CREATE TABLE p (id INTEGER PRIMARY KEY);
         CREATE TABLE r (p_id INT REFERENCES p); INSERT INTO p VALUES (1 << 62)",
    );
    let lines = "50.0% no growth p.id (INTEGER) 50.0% no growth r.p_id (INT), refers to p.id 0.0%";
    database.assert_output("headroom --over 1ms", 0, &[lines]);
    let fields = [r#""last":4611686018427387904"#, r#""used":0.5,"seconds_left":null"#];
    database.assert_output("headroom --over 0s --json", 0, &fields);
}

#[test]
fn the_names_come_back_after_a_confirmation() {
    let database = Database::with("CREATE TABLE p (id INT PRIMARY KEY)");
    database.output(START, 0);
    database.output("advance p --to contracted --accept shadow --quiet 0s --yes", 0);
    database.assert_output("rename p --dry-run", 0, &["RENAME COLUMN id_new TO id"]);
    database.assert_output("rename p", 2, &["use --yes"]);
    database.output("rename p --yes", 0);
    database.run("SELECT id FROM p");
}

#[test]
fn a_rehearsal_changes_only_the_copy_and_fails_if_an_answer_differs() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1)";
    let (real, copy) = (Database::with(schema), Database::with(schema));
    let probe = real.folder.path().join("probe.sql");
    std::fs::write(&probe, "SELECT id FROM p; SELECT count(*) FROM p WHERE id < 9").unwrap();
    let on = |it: &Database| {
        format!(
            "rehearse p --to snowflake --on {} --confirm app.db --probe {}",
            it.address,
            probe.display()
        )
    };
    real.assert_output("plan p --to snowflake", 0, &["idgen migrate rehearse"]);
    real.assert_output(&on(&real), 1, &["names the real database"]);
    real.assert_output(&on(&copy), 1, &["1 difference", "1 answer stayed", "after: 1 row, with 0"]);
    real.assert_output("status --json", 0, &["[]"]);
}
