//! Tests what the plan and the gates say about the schemas and habits of real applications.

use idgen_core::clock::SystemClock;
use idgen_migrate::Phase;
use idgen_migrate::plan::{Links, Plan, Risk};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;

use crate::answered::survey_with;
use crate::course::advance_to;
use crate::obstacles::closed;
use crate::server::Database;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial};
use crate::unlinked::stopping;
use crate::{dump, every_engine};

/// Returns the first word of each finding with this risk.
fn subjects(plan: &Plan, risk: Risk) -> Vec<&str> {
    let found = plan.findings.iter().filter(|finding| finding.risk == risk);
    found.filter_map(|finding| finding.what.split(' ').next()).collect()
}

/// Creates a schema in the manner of Redmine's.
async fn tracker(engine: Engine) -> Trial {
    let rows = (1..=50).map(|n| format!("({n})")).collect::<Vec<_>>().join(", ");
    let schema = format!(
        "CREATE TABLE issues (id INT PRIMARY KEY); INSERT INTO issues VALUES {rows}; \
         CREATE TABLE boards (entry_id INT, topic_id INT); INSERT INTO boards SELECT 1, id FROM issues; \
         CREATE TABLE issue_relations (issue_from_id INT, issue_to_id INT, UNIQUE (issue_from_id, issue_to_id)); \
         INSERT INTO issue_relations SELECT id, id + 1 FROM issues WHERE id <= 9; \
         CREATE TABLE statuses (id INT PRIMARY KEY); CREATE TABLE issue_colors (id INT PRIMARY KEY); \
         CREATE TABLE workflows (issue_status_id INT UNIQUE, issue_color_id INT UNIQUE, issue_far_id INT UNIQUE, issue_loose_id INT); \
         INSERT INTO workflows SELECT id, id, id + 45, id FROM issues WHERE id <= 9"
    );
    Trial::of(engine, &schema, "issues", flakes()).await
}

async fn a_reference_with_a_role_stops_the_plan_unless_the_role_is_a_table(engine: Engine) {
    let columns = [
        "boards.entry_id",
        "boards.topic_id",
        "issue_relations.issue_from_id",
        "issue_relations.issue_to_id",
        "workflows.issue_far_id",
        "workflows.issue_loose_id",
    ];
    assert_eq!(stopping(&tracker(engine).await).await, columns);
}

const DIGITS: &str = "d9428888122b41b8b85c61cd3cbb3210";
const HYPHENATED: &str = "D9428888-122B-41B8-B85C-61CD3CBB3210";

async fn with_text_key(engine: Engine, key: &str) -> Trial {
    let schema = format!(
        "CREATE TABLE p (id VARCHAR(36) PRIMARY KEY); INSERT INTO p VALUES ('{key}'); \
         CREATE TABLE notes (subject VARCHAR(40))"
    );
    Trial::new(engine, &schema).await
}

async fn a_uuid_is_found_in_another_spelling(engine: Engine) {
    for (key, reference) in [(DIGITS, HYPHENATED), (HYPHENATED, DIGITS)] {
        let mut trial = with_text_key(engine, key).await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::OldWritesStopped).await;
        trial.run(&format!("INSERT INTO notes VALUES ('{reference}')")).await;
        let reasons = closed(&mut migration).await;
        assert!(reasons.contains("notes.subject holds"), "{reasons}");
        assert!(reasons.contains("`idgen migrate repair`"), "{reasons}");

        let mut trial = with_text_key(engine, key).await;
        trial.run(&format!("INSERT INTO notes VALUES ('{reference}')")).await;
        assert_eq!(stopping(&trial).await, ["notes.subject"]);
        trial.assert_finding("unlinked", "`idgen migrate repair`").await;
    }
}

async fn django_is_told_to_widen_a_declared_integer_field(engine: Engine) {
    let schema = format!(
        "{PAIR}; CREATE TABLE django_migrations (id INT); CREATE TABLE tags (object_id INT, wide_id BIGINT)"
    );
    let mut trial = Trial::new(engine, &schema).await;
    let links = Links::default().reference("tags.object_id").reference("tags.wide_id");
    let mut plan =
        survey_with(&mut trial.session, &trial.wish, &links, &SystemClock).await.unwrap();
    plan.findings.retain(|finding| finding.what.contains("BigIntegerField"));

    // On SQLite, Django knows that every integer has 64 bits.
    let expected: &[&str] = if engine == Engine::Sqlite { &[] } else { &["tags.object_id"] };
    assert_eq!(subjects(&plan, Risk::Stop), expected);
}

/// Drops two twins, as an ORM does that removes unknown indexes, and runs the gate's statements.
async fn restore_dropped_twins(engine: Engine, target: Target, more: &str) {
    let schema = format!(
        "{PAIR}; {more}; CREATE INDEX by_p ON b (p); CREATE INDEX falling ON b (p, x DESC); \
         CREATE UNIQUE INDEX once ON b (x, p)"
    );
    let mut trial = Trial::of(engine, &schema, "p", target).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Constrained).await;
    let before = dump::schema(&trial.database).await;

    let on_table = if engine == Engine::MariaDb { "ON b" } else { "" };
    trial.run(&format!("DROP INDEX falling_new {on_table}; DROP INDEX once_new {on_table}")).await;
    let reasons = closed(&mut migration).await;
    let (_, script) = reasons.split_once("run: ").unwrap_or_else(|| panic!("{reasons}"));
    let (script, _) = script.split_once("; then try again").unwrap();
    for statement in script.split("; ") {
        trial.run(statement).await;
    }

    // The indexes of partitions get other names.
    if !more.contains("PARTITION") {
        let after = dump::schema(&trial.database).await;
        assert_eq!(sorted_lines(&after), sorted_lines(&before));
    }
    migration.advance().await.unwrap();
}

fn sorted_lines(schema: &str) -> Vec<&str> {
    let mut lines: Vec<_> = schema.lines().map(|line| line.trim_end_matches(',')).collect();
    lines.sort_unstable();
    lines
}

const REFERRING: &str =
    "CREATE TABLE b (id INT PRIMARY KEY, p INT, x INT, FOREIGN KEY (p) REFERENCES p (id))";

async fn the_gate_prints_the_statements_that_restore_dropped_twins(engine: Engine) {
    restore_dropped_twins(engine, flakes(), REFERRING).await;
}

every_engine!(
    schemas:
    a_reference_with_a_role_stops_the_plan_unless_the_role_is_a_table,
    a_uuid_is_found_in_another_spelling,
    django_is_told_to_widen_a_declared_integer_field,
    the_gate_prints_the_statements_that_restore_dropped_twins
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_twins_are_restored_in_a_widening_and_on_partitions() {
    restore_dropped_twins(Engine::Postgres, Target::bigint(), REFERRING).await;

    let partitioned = "CREATE TABLE b (p INT REFERENCES p, x INT) PARTITION BY LIST (x); \
        CREATE TABLE b1 PARTITION OF b DEFAULT";
    restore_dropped_twins(Engine::Postgres, flakes(), partitioned).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rails_is_told_to_ignore_the_copies_of_a_widening() {
    let schema = format!("{PAIR}; CREATE TABLE ar_internal_metadata (k TEXT)");
    let trial = Trial::of(Engine::Postgres, &schema, "p", Target::bigint()).await;
    trial.assert_finding("", "caches id_new").await;
}

async fn mentions_zone(trial: &Trial) -> bool {
    trial.plan().await.findings.iter().any(|finding| finding.name == "zone")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_local_time_stops_the_plan() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY, created_at timestamp(3) DEFAULT now())";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let name = trial.database.address.rsplit_once('/').unwrap().1.to_owned();

    for (zone, is_local) in [("'Etc/UTC'", false), ("-5", true), ("'America/Bogota'", true)] {
        trial.run(&format!("ALTER DATABASE {name} SET timezone = {zone}")).await;
        assert_eq!(mentions_zone(&trial).await, is_local, "{zone}");
    }
    trial.run("ALTER TABLE p ALTER created_at TYPE timestamptz").await;
    assert!(!mentions_zone(&trial).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_hidden_role_settings_stop_no_plan() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY, created_at timestamp(3) DEFAULT now())";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let name = trial.database.address.rsplit_once('/').unwrap().1.to_owned();
    trial
        .run(&format!(
            "CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}; \
             ALTER TABLE p OWNER TO {name}; REVOKE SELECT ON pg_db_role_setting FROM PUBLIC"
        ))
        .await;

    trial.database.address += &format!("?user={name}");
    assert_eq!(trial.plan().await.order_columns()[0].name, "created_at");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_local_time_stops_the_plan() {
    let schema =
        "CREATE TABLE p (id INT PRIMARY KEY, created_at DATETIME DEFAULT CURRENT_TIMESTAMP)";
    let database = Database::on(Engine::MariaDb, "IDGEN_TEST_MYSQL_LOGGING").await;
    let mut admin = Session::connect(&database.address).await.unwrap();
    let mut trial = Trial::within(database, schema).await;

    admin.run("SET @before = @@global.time_zone; SET GLOBAL time_zone = '+00:00'").await.unwrap();
    let in_utc = mentions_zone(&trial).await;
    admin.run("SET GLOBAL time_zone = '-05:00'").await.unwrap();
    let elsewhere = mentions_zone(&trial).await;
    trial.run("ALTER TABLE p MODIFY created_at TIMESTAMP NULL").await;
    let with_zone = mentions_zone(&trial).await;
    admin.run("SET GLOBAL time_zone = @before").await.unwrap();

    assert_eq!([in_utc, elsewhere, with_zone], [false, true, false]);
}
