//! Tests of the schema of views, through which an app uses new ids under the old names.

mod cases;
mod generated;
mod limits;
mod shape;

use std::time::Duration;

use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Check, Error, Migration, Options, Phase, Views};

use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::references::quick_options;
use crate::server::run;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial, accepting};

const DESK: &str = "CREATE TABLE users (id serial PRIMARY KEY, name text); \
    CREATE TABLE tickets (id serial PRIMARY KEY, user_id int REFERENCES users ON DELETE SET NULL, note text); \
    INSERT INTO users (name) VALUES ('first'), ('second'); \
    INSERT INTO tickets (user_id, note) VALUES (1, 'one'), (2, 'two')";

async fn desk(more: &str) -> (Trial, Migration) {
    let trial = Trial::of(Engine::Postgres, &format!("{DESK}; {more}"), "users", flakes()).await;
    let mut migration = trial.begin(&["readers"]).await;
    advance_to(&mut migration, Phase::Verified).await;
    (trial, migration)
}

/// Creates or refreshes the schema `next` despite any hazards, and returns the warnings.
async fn views(trial: &Trial, names: &[&str]) -> Result<Vec<String>, Error> {
    let names: Vec<_> = names.iter().map(|name| (*name).to_owned()).collect();
    let options = accepting(Check::OF_VIEWS);
    let views = Views::create(&trial.database.address, "next", &names, options).await?;
    let warnings = views.warnings().to_vec();
    views.apply().await.map(|_| warnings)
}

/// Forgets a migration whose columns are not renamed, as releases before 0.3.0 did.
const FORGET_UNRENAMED: &str = "DELETE FROM idgen_migrate.state";

async fn remove(trial: &Trial) -> Result<Views, Error> {
    Views::remove(&trial.database.address, "next", Options::default()).await
}

async fn next_version(trial: &Trial) -> Session {
    let mut session = trial.database.session().await;
    run(&mut session, "SET search_path = next, public").await;
    session
}

async fn open(trial: &Trial, options: Options) -> Migration {
    Migration::open(&trial.database.address, "users", options).await.unwrap()
}

/// Returns the first check `views` of the status.
async fn views_check(trial: &Trial) -> Check {
    let gate = open(trial, accepting(&[])).await.status().await.unwrap().gate;
    gate.into_iter().find(|check| check.name == "views").expect("the status checks the views")
}

/// Does what an app does, and checks that each write takes effect with new ids.
async fn use_views(app: &mut Session) {
    let insert = "INSERT INTO users (name) VALUES ('new') RETURNING id";
    let user = app.number(insert, &[]).await.unwrap();
    assert!(user > 1 << 32, "{user}");
    let insert = format!("INSERT INTO tickets (user_id) VALUES ({user}) RETURNING id");
    let ticket = app.number(&insert, &[]).await.unwrap();
    let owner =
        format!("SELECT name FROM tickets t JOIN users u ON u.id = user_id WHERE t.id = {ticket}");
    for (user_id, expected) in [
        ("(SELECT min(id) FROM users)".into(), vec!["first"]),
        ("NULL".into(), vec![]),
        (user.to_string(), vec!["new"]),
    ] {
        run(app, &format!("UPDATE tickets SET user_id = {user_id} WHERE id = {ticket}")).await;
        assert_eq!(rows(app, &owner).await, expected);
    }
    let upsert = "ON CONFLICT (id) DO UPDATE SET name = excluded.name";
    run(app, &format!("INSERT INTO users (id, name) VALUES ({user}, 'again') {upsert}")).await;
    assert_eq!(rows(app, &owner).await, ["again"]);
    run(app, &format!("DELETE FROM users WHERE id = {user}")).await;
    let cleared = format!("SELECT count(*) FROM tickets WHERE id = {ticket} AND user_id IS NULL");
    assert_eq!(app.number(&cleared, &[]).await.unwrap(), 1);
    run(app, "INSERT INTO users (name) VALUES ('stays')").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_one_version_of_the_app_works_to_the_end_and_is_no_old_writer() {
    let trial = Trial::of(Engine::Postgres, DESK, "users", flakes()).await;
    // No check of writers is accepted, and any old write since the start would close the gate.
    let options = || Options { quiet: Duration::from_millis(200), ..quick_options() };
    let (address, plan) = (&trial.database.address, trial.plan().await);
    let mut migration = Migration::begin(address, &plan, options()).await.unwrap();
    advance_to(&mut migration, Phase::Verified).await;
    drop(migration);
    assert_eq!(views(&trial, &["users"]).await.unwrap(), [""; 0]);
    let (mut app, mut migration) = (next_version(&trial).await, open(&trial, options()).await);
    for phase in &Phase::ALL[6..] {
        advance_to(&mut migration, *phase).await;
        use_views(&mut app).await;
        if *phase < Phase::Contracted {
            let report = migration.verify().await.unwrap();
            assert_eq!((report.faults(), report.makers.trigger), (vec![], 0), "{phase}");
        }
        if *phase == Phase::Swapped {
            let mut watchful = open(&trial, Options { quiet: crate::HANGING, ..options() }).await;
            let gate = format!("{:?}", watchful.status().await.unwrap().gate);
            assert!(gate.contains("0 rows without") && !gate.contains("last wrote"), "{gate}");
        }
    }
    drop(migration);
    views(&trial, &[]).await.unwrap();
    assert!(remove(&trial).await.unwrap_err().to_string().contains("not renamed"));
    let mut migration = open(&trial, options()).await;
    migration.rename().await.unwrap();
    use_views(&mut app).await;
    migration.forget().await.unwrap();
    use_views(&mut app).await;
    remove(&trial).await.unwrap().apply().await.unwrap();
    use_views(&mut app).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_stale_copy_of_a_row_clears_no_reference_while_views_exist() {
    let (mut trial, migration) = desk("").await;
    drop(migration);
    views(&trial, &["users"]).await.unwrap();
    trial.run("UPDATE tickets SET user_id = user_id, user_id_new = NULL").await;
    assert_eq!(trial.count("tickets WHERE user_id > 0 AND user_id_new > 0").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_rollback_waits_until_the_views_are_gone() {
    let mut trial = Trial::of(Engine::Postgres, DESK, "users", flakes()).await;
    let before = dump::schema(&trial.database).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Constrained).await;
    assert!(
        views(&trial, &["users"]).await.unwrap_err().to_string().contains("advance to verified")
    );
    advance_to(&mut open(&trial, accepting(&[])).await, Phase::Swapped).await;
    views(&trial, &["users"]).await.unwrap();
    let (mut app, mut migration) = (next_version(&trial).await, open(&trial, accepting(&[])).await);
    while migration.phase() > Phase::Verified {
        migration.roll_back().await.unwrap();
        use_views(&mut app).await;
    }
    assert!(migration.roll_back().await.unwrap_err().to_string().contains("views --drop"));
    drop(migration);
    run(&mut app, "CREATE TABLE astray (n int)").await;
    assert!(remove(&trial).await.unwrap_err().to_string().contains("table next.astray"));
    trial.run("DROP TABLE next.astray").await;
    remove(&trial).await.unwrap().apply().await.unwrap();
    let mut migration = open(&trial, accepting(&[])).await;
    assert_eq!(migration.verify().await.unwrap().faults(), []);
    back_to_planned(&mut migration).await;
    assert_eq!(dump::schema(&trial.database).await, before);
    assert_eq!(trial.count("pg_proc WHERE pronamespace = 'idgen_migrate'::regnamespace").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_views_have_the_rights_policies_and_columns_of_their_tables() {
    // Predefined roles, because all databases of a server share their roles.
    let (mut trial, migration) = desk(
        "GRANT SELECT, INSERT ON users TO pg_monitor; GRANT USAGE ON users_id_seq TO pg_monitor; \
         GRANT SELECT (id, user_id) ON tickets TO pg_monitor; ALTER TABLE users ENABLE ROW LEVEL SECURITY; \
         CREATE POLICY own ON users USING (name <> 'second')",
    )
    .await;
    drop(migration);
    views(&trial, &["users"]).await.unwrap();
    let mut app = next_version(&trial).await;
    run(
        &mut app,
        "SET ROLE pg_monitor; SET row_security = on; INSERT INTO users (name) VALUES ('third')",
    )
    .await;
    assert_eq!(rows(&mut app, "SELECT name FROM users").await, ["first", "third"]);
    assert_eq!(rows(&mut app, "SELECT id FROM tickets WHERE user_id > 9").await, ["1", "2"]);
    for denied in
        ["SELECT note FROM tickets", "DELETE FROM users", "SET ROLE pg_signal_backend; TABLE users"]
    {
        let error = app.run(denied).await.unwrap_err().to_string();
        assert!(error.contains("permission denied for view"), "{denied}: {error}");
    }
    trial
        .run("ALTER TABLE users ADD age int DEFAULT 7; REVOKE ALL ON tickets FROM pg_monitor")
        .await;
    trial.run("ALTER TABLE tickets RENAME note TO remark").await;
    views(&trial, &[]).await.unwrap();
    assert_eq!(rows(&mut app, "SELECT age FROM users").await, ["7", "7"]);
    assert!(app.run("SELECT id FROM tickets").await.is_err());
    assert_eq!(trial.count("next.tickets WHERE remark = 'one'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_one_schema_shows_several_migrations_and_warns_of_old_ids() {
    let (mut trial, migration) = desk(
        "CREATE VIEW owners AS SELECT user_id FROM tickets; \
         CREATE FUNCTION name_of(int) RETURNS text LANGUAGE sql AS 'SELECT name FROM users WHERE id = $1'",
    )
    .await;
    drop(migration);
    trial.wish = Wish::new("tickets", flakes());
    advance_to(&mut trial.begin(&[]).await, Phase::Verified).await;
    let warnings = views(&trial, &["users", "tickets"]).await.unwrap().join("; ");
    assert!(
        warnings.contains("function name_of") && warnings.contains("view owners"),
        "{warnings}"
    );
    let mut app = next_version(&trial).await;
    use_views(&mut app).await;
    assert_eq!(trial.count("next.tickets WHERE id > 9 AND user_id > 9").await, 2);
    let error = views(&trial, &["users"]).await.unwrap_err().to_string();
    assert!(error.contains("shows the new ids of tickets, users"), "{error}");
    let (address, names) = (&trial.database.address, ["users".into()]);
    let error = Views::create(address, "public", &names, Options::default()).await.unwrap_err();
    assert!(error.to_string().contains("idgen has not made it"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_has_no_views_and_the_error_names_the_way_out() {
    let trial = Trial::new(Engine::Sqlite, PAIR).await;
    let error = views(&trial, &["p"]).await.unwrap_err().to_string();
    assert!(error.contains("let the app's model name the new columns"), "{error}");
}
