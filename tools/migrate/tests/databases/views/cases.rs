//! Single cases of privileges, further tables, refreshes, and the role for the next version.

use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;
use idgen_migrate::{Options, Phase, Views};

use super::{DESK, desk, next_version, open, remove, use_views, views, views_check};
use crate::course::advance_to;
use crate::dump::rows;
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// Returns a migration at `verified`, with its views.
async fn shown_desk(more: &str) -> Trial {
    let (trial, migration) = desk(more).await;
    drop(migration);
    views(&trial, &["users"]).await.unwrap();
    trial
}

async fn refresh(trial: &Trial) -> Views {
    let address = trial.database.address.clone();
    // A program may prepare the views in a task of its own.
    let task = async move { Views::create(&address, "next", &[], Options::default()).await };
    tokio::spawn(task).await.unwrap().unwrap()
}

async fn assert_fails(session: &mut Session, sql: &str, expected: &str) {
    let error = session.run(sql).await.unwrap_err().to_string();
    assert!(error.contains(expected), "{sql}: {error}");
}

fn address_of(trial: &Trial, role: &str) -> String {
    format!("postgres://{role}@{}", trial.database.address.split_once('@').unwrap().1)
}

/// Like `shown_desk`, but a new role owns the tables and runs the migration. Also returns a
/// superuser's session, and the role.
async fn owned_desk(name: &str, more: &str) -> (Trial, Session, String) {
    let role = format!("{name}_{}", std::process::id());
    let mut trial = Trial::of(Engine::Postgres, "SELECT 1", "users", flakes()).await;
    let database = trial.database.address.rsplit_once('/').unwrap().1.to_owned();
    trial
        .run(&format!("CREATE ROLE {role} LOGIN; ALTER DATABASE {database} OWNER TO {role}"))
        .await;
    let admin = trial.database.session().await;
    trial.database.address = address_of(&trial, &role);
    trial.session = trial.database.session().await;
    trial.run(&format!("{DESK}; {more}")).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Verified).await;
    views(&trial, &["users"]).await.unwrap();
    (trial, admin, role)
}

async fn drop_roles(admin: &mut Session, roles: &str) {
    let sql = format!(
        "REASSIGN OWNED BY {roles} TO CURRENT_USER; DROP OWNED BY {roles}; DROP ROLE {roles}"
    );
    run(admin, &sql).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_next_role_has_the_settings_of_the_old_one_and_creates_no_table() {
    let (trial, mut admin, role) = owned_desk(
        "settled",
        "CREATE SCHEMA \"Sales, 2\"; CREATE TABLE \"Sales, 2\".products (n int); INSERT INTO \"Sales, 2\".products VALUES (1)",
    )
    .await;
    let database = trial.database.address.rsplit_once('/').unwrap().1;
    let settings = format!(
        "ALTER ROLE {role} BYPASSRLS; ALTER ROLE {role} SET work_mem = '5MB'; \
         ALTER ROLE {role} SET app.motto = 'it''s a=b, c'; ALTER ROLE {role} SET temp_tablespaces = pg_default, ''; \
         ALTER ROLE {role} IN DATABASE {database} SET work_mem = '6MB'; \
         ALTER ROLE {role} SET search_path = \"$user\", \"Sales, 2\", public"
    );
    run(&mut admin, &settings).await;
    // The second time, the role exists.
    for _ in 0..2 {
        let statements = refresh(&trial).await.role_statements(None).await.unwrap();
        run(&mut admin, &statements.join("; ")).await;
    }
    let mut old = trial.database.session().await;
    let mut next = Session::connect(&address_of(&trial, &format!("{role}_next"))).await.unwrap();
    let query = "SELECT current_user::text, current_setting('work_mem'), current_setting('app.motto'), \
        current_setting('temp_tablespaces'), (SELECT rolbypassrls FROM pg_roles WHERE rolname = session_user)";
    assert_eq!(rows(&mut next, query).await, rows(&mut old, query).await);
    let path = "SELECT current_schemas(false)::text";
    assert_eq!(rows(&mut next, path).await, [r#"{next,"Sales, 2",public}"#]);
    use_views(&mut next).await;
    let create = "CREATE TABLE IF NOT EXISTS products (n int)";
    assert_fails(&mut next, create, "permission denied for schema next").await;
    assert_eq!(rows(&mut next, "TABLE products").await, ["1"]);
    let error = refresh(&trial).await.role_statements(Some("no one")).await.unwrap_err();
    assert!(error.to_string().contains("there is no role no one"), "{error}");
    drop_roles(&mut admin, &format!("{role}, {role}_next")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_later_migration_recreates_a_view_in_the_closed_schema() {
    let (mut trial, mut admin, role) =
        owned_desk("later", "GRANT SELECT (id) ON tickets TO pg_monitor").await;
    let mut migration = open(&trial, accepting(&[])).await;
    advance_to(&mut migration, Phase::Contracted).await;
    migration.rename().await.unwrap();
    migration.forget().await.unwrap();
    trial.wish = Wish::new("tickets", Target::bigint());
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
    assert_eq!(trial.count("next.tickets WHERE pg_typeof(id) = 'bigint'::regtype").await, 2);
    assert_fails(&mut trial.session, "CREATE TABLE next.astray ()", "permission denied").await;

    // A second migration of the same name must not change the ids that the schema shows.
    trial.wish = Wish { source: Some(flakes()), ..Wish::new("users", Target::uuid()) };
    advance_to(&mut trial.begin(&["lookup"]).await, Phase::Verified).await;
    let error = views(&trial, &["users"]).await.unwrap_err().to_string();
    assert!(error.contains("an earlier migration users"), "{error}");
    views(&trial, &[]).await.unwrap();
    use_views(&mut next_version(&trial).await).await;
    drop_roles(&mut admin, &role).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_row_security_that_comes_later_is_never_bypassed() {
    let mut trial = shown_desk(
        "GRANT SELECT (note), INSERT (id, note) ON tickets TO pg_monitor; GRANT USAGE ON tickets_id_seq TO PUBLIC",
    )
    .await;
    let mut app = next_version(&trial).await;
    run(&mut app, "SET ROLE pg_monitor; SET row_security = on").await;
    assert_eq!(rows(&mut app, "SELECT note FROM tickets").await, ["one", "two"]);
    trial.run("ALTER TABLE tickets ENABLE ROW LEVEL SECURITY").await;
    for sql in ["SELECT note FROM tickets", "INSERT INTO tickets (note) VALUES ('three')"] {
        assert_fails(&mut app, sql, "has row security that its view lacks").await;
    }
    let warnings = views(&trial, &[]).await.unwrap().join("; ");
    assert!(warnings.contains("keep pg_monitor on the tables"), "{warnings}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_policy_on_ids_is_named_with_a_statement_that_serves_both_versions() {
    let mut trial = shown_desk("GRANT SELECT ON tickets TO pg_monitor").await;
    trial
        .run(
            "ALTER TABLE tickets ENABLE ROW LEVEL SECURITY; \
             CREATE POLICY own ON tickets USING (user_id = current_setting('app.me')::int)",
        )
        .await;
    let status = open(&trial, accepting(&[])).await.status().await.unwrap();
    assert!(status.gate.iter().any(|it| it.found.contains("policy own")), "{:?}", status.gate);
    let warnings = views(&trial, &[]).await.unwrap();
    trial.run(warnings[0].split('`').nth(1).unwrap()).await;
    assert_eq!(views(&trial, &[]).await.unwrap(), [""; 0]);
    for mut app in [trial.database.session().await, next_version(&trial).await] {
        let me = app.number("SELECT id FROM users WHERE name = 'second'", &[]).await.unwrap();
        run(&mut app, &format!("SET ROLE pg_monitor; SET row_security = on; SET app.me = '{me}'"))
            .await;
        assert_eq!(rows(&mut app, "SELECT note FROM tickets").await, ["two"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_further_tables_are_shown_on_request_and_stay() {
    let mut trial = shown_desk(
        "CREATE TABLE products (id serial PRIMARY KEY); CREATE TABLE logs (n int) PARTITION BY LIST (n); \
         CREATE TABLE logs_1 PARTITION OF logs DEFAULT; CREATE SCHEMA archive; \
         CREATE TABLE archive.products (); CREATE TABLE archive.bills (n int)",
    )
    .await;
    let mut change = refresh(&trial).await;
    for (name, expected) in [("products", "several schemas"), ("none", "there is no table")] {
        let error = change.add_tables(&[name.into()]).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    change.add_tables(&["bills".into()]).await.unwrap();
    change.add_all_tables().await.unwrap();
    assert!(change.warnings().concat().contains("hides archive.products"));
    let error = change.add_tables(&["archive.products".into()]).await.unwrap_err().to_string();
    assert!(error.contains("have the same name"), "{error}");
    change.apply().await.unwrap();
    let listed =
        "SELECT table_name::text FROM information_schema.tables WHERE table_schema = 'next'";
    let all = ["bills", "logs", "products", "tickets", "users"];
    assert_eq!(rows(&mut trial.session, listed).await, all);

    trial.run("DROP TABLE logs CASCADE; DROP VIEW next.products; ALTER TABLE archive.bills RENAME TO paid").await;
    assert!(!views_check(&trial).await.open);
    views(&trial, &[]).await.unwrap();
    assert_eq!(rows(&mut trial.session, listed).await, all[2..]);
    remove(&trial).await.unwrap().apply().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_what_no_refresh_mends_is_named() {
    let mut trial = shown_desk("").await;
    trial
        .run(
            "CREATE TABLE next.products (); ALTER TABLE tickets ADD reviewer_id int REFERENCES users; \
             GRANT SELECT (user_id) ON tickets TO pg_monitor; ALTER TABLE tickets ALTER user_id SET DEFAULT 1",
        )
        .await;
    let warnings = views(&trial, &[]).await.unwrap().join("; ");
    for expected in [
        "the table next.products hides",
        "tickets.reviewer_id refers to old ids",
        "grant and revoke on both columns",
        "stores the old default 1",
    ] {
        assert!(warnings.contains(expected), "{expected}: {warnings}");
    }
    assert_fails(&mut trial.session, "SELECT reviewer_id FROM next.tickets", "does not exist")
        .await;
    let check = views_check(&trial).await;
    assert!(!check.open && check.found.contains("next.products"), "{check:?}");
}

/// Restores a migration at `verified` with the views that the release 1cded443 has made.
async fn released_views() -> Trial {
    let database = Database::new(Engine::Postgres).await;
    run(&mut database.session().await, include_str!("../../fixtures/views-1cded443.sql")).await;
    Trial::within(database, "SELECT 1").await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_released_views_work_to_the_end_and_can_be_refreshed_after_forget() {
    let mut trial = released_views().await;
    let check = views_check(&trial).await;
    assert!(check.open && check.found.contains("the views are outdated"), "{check:?}");
    let mut app = next_version(&trial).await;
    let mut migration = open(&trial, accepting(&[])).await;
    use_views(&mut app).await;
    advance_to(&mut migration, Phase::Contracted).await;
    drop(migration);
    trial.run(super::FORGET_UNRENAMED).await;
    trial.run("ALTER TABLE users ADD age int DEFAULT 7").await;
    for _ in 0..2 {
        views(&trial, &[]).await.unwrap();
        use_views(&mut app).await;
    }
    assert_eq!(rows(&mut app, "SELECT DISTINCT age FROM users").await, ["7"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_refresh_corrects_released_views_and_keeps_their_columns_in_order() {
    let mut trial = released_views().await;
    let mut app = next_version(&trial).await;
    let before = rows(&mut app, "TABLE tickets").await;
    let warnings = views(&trial, &[]).await.unwrap().join("; ");
    assert!(warnings.contains("next.tickets keeps its order of columns"), "{warnings}");
    assert_eq!(rows(&mut app, "TABLE tickets").await, before);
    assert_eq!(views_check(&trial).await.found, "the views in next match their tables");
    assert_eq!(rows(&mut app, "UPDATE users SET plan = DEFAULT RETURNING plan").await, ["free"; 2]);
    assert_fails(&mut app, "UPDATE users SET id = id + 1", "cannot change before").await;
    let creators =
        "pg_namespace, aclexplode(nspacl) WHERE nspname = 'next' AND privilege_type = 'CREATE'";
    assert_eq!(trial.count(creators).await, 0);
    use_views(&mut app).await;
    trial.run("ALTER TABLE tickets ENABLE ROW LEVEL SECURITY").await;
    assert_fails(&mut app, "SET ROLE pg_monitor; SELECT note FROM tickets", "row security").await;
}
