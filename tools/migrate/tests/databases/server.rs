//! A separate database for each test.

use std::sync::atomic::{AtomicU32, Ordering};

use idgen_migrate::Error;
use idgen_migrate::session::{Engine, Row, Session};

/// A new database. It is dropped after its test, unless the test fails.
pub(crate) struct Database {
    pub(crate) address: String,
    pub(crate) engine: Engine,
    /// The folder of a database without a server.
    _folder: Option<tempfile::TempDir>,
    /// The server's address, and the database's name on that server.
    home: Option<(String, String)>,
}

impl Drop for Database {
    /// Drops the database in the background. Errors are ignored, because a leftover database does
    /// no harm other than costing the server memory and time.
    fn drop(&mut self) {
        let Some((server, name)) = self.home.take().filter(|_| !std::thread::panicking()) else {
            return;
        };
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(async {
                Session::connect(&server).await?.run(&format!("DROP DATABASE {name}")).await
            })
        });
    }
}

impl Database {
    pub(crate) async fn new(engine: Engine) -> Self {
        if engine == Engine::Sqlite {
            return Self::file("PRAGMA journal_mode = WAL").await;
        }
        let variable = match engine {
            Engine::Postgres => "IDGEN_TEST_POSTGRES",
            Engine::MariaDb | Engine::Sqlite => "IDGEN_TEST_MYSQL",
        };
        Self::on(engine, variable).await
    }

    /// A new database on the server whose address is in this variable.
    pub(crate) async fn on(engine: Engine, variable: &str) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let name = format!("idgen_migrate_{}_{number}", std::process::id());
        let server = std::env::var(variable).unwrap_or_else(|_| {
            panic!("{variable} is not set; scripts/test migrate starts a server")
        });
        let mut admin = Session::connect(&server).await.unwrap();
        admin.run(&format!("CREATE DATABASE {name}")).await.unwrap();
        let (host, _) = server.rsplit_once('/').unwrap();
        Self {
            address: format!("{host}/{name}"),
            engine,
            _folder: None,
            home: Some((server, name)),
        }
    }

    /// Creates a database file of SQLite, and runs these statements in it first.
    pub(crate) async fn file(sql: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("shop.db");
        // An empty file is an empty database.
        std::fs::write(&path, "").unwrap();
        let address = format!("sqlite:{}", path.display());
        run(&mut Session::connect(&address).await.unwrap(), sql).await;
        Self { address, engine: Engine::Sqlite, _folder: Some(folder), home: None }
    }

    /// The same database on the replica whose address is in this variable.
    pub(crate) fn seen_from(&self, variable: &str) -> Self {
        let (replica, (_, name)) = (std::env::var(variable).unwrap(), self.home.as_ref().unwrap());
        let address = format!("{}/{name}", replica.rsplit_once('/').unwrap().0);
        Self { address, engine: self.engine, _folder: None, home: None }
    }

    pub(crate) async fn session(&self) -> Session {
        Session::connect(&self.address).await.unwrap()
    }
}

/// Runs `sql` without firing the migration's triggers.
///
/// MariaDB and SQLite cannot disable a trigger. On those engines this function drops the update trigger
/// of the migration's table with this number, and creates it again afterwards.
pub(crate) async fn run_past_triggers(
    session: &mut Session,
    migration: &str,
    table: usize,
    sql: &str,
) {
    let (name, definition) = match session.engine() {
        Engine::Postgres => return run(session, &past_triggers_of_postgres(sql)).await,
        Engine::MariaDb => (
            format!("idgen_{migration}_{table:02}_update"),
            "SELECT CONCAT('CREATE TRIGGER ', trigger_name, ' BEFORE UPDATE ON ', event_object_table, \
             ' FOR EACH ROW ', action_statement) FROM information_schema.triggers \
             WHERE event_object_schema = DATABASE() AND trigger_name = ?",
        ),
        Engine::Sqlite => (
            format!("idgen_migrate_{migration}_{table:02}_update"),
            "SELECT sql FROM sqlite_schema WHERE name = ?",
        ),
    };
    let create = session.row(definition, &[name.as_str().into()]).await.unwrap().unwrap();
    run(session, &format!("DROP TRIGGER {name}; {sql}; {}", create.text(0).unwrap())).await;
}

/// Returns statements that run `sql` on PostgreSQL without firing any trigger or foreign key.
pub(crate) fn past_triggers_of_postgres(sql: &str) -> String {
    let for_ours = |action: &str, mode: char| {
        format!(
            "DO $$DECLARE g record; BEGIN FOR g IN SELECT tgrelid::regclass AS on_table, tgname FROM pg_trigger \
             WHERE tgname ~ '^(00|zz)_idgen_' AND tgenabled = '{mode}' LOOP \
             EXECUTE format('ALTER TABLE %s {action} TRIGGER %I', g.on_table, g.tgname); END LOOP; END$$"
        )
    };
    format!(
        "{disable}; SET session_replication_role = replica; {sql}; SET session_replication_role = origin; {enable}",
        disable = for_ours("DISABLE", 'A'),
        enable = for_ours("ENABLE ALWAYS", 'D')
    )
}

/// Runs statements that must succeed.
pub(crate) async fn run(session: &mut Session, sql: &str) {
    if let Err(error) = session.run(sql).await {
        panic!("{error}\n{sql}");
    }
}

/// Whether the tests named `mariadb` run on MySQL.
pub(crate) async fn is_mysql() -> bool {
    let server = std::env::var("IDGEN_TEST_MYSQL").expect("scripts/test starts a server");
    Session::connect(&server).await.unwrap().is_mysql()
}

/// Returns a derived table for MariaDB or MySQL, whose column `seq` has these numbers.
pub(crate) fn numbers(first: i64, last: i64) -> String {
    format!(
        "(WITH RECURSIVE s (seq) AS (SELECT {first} UNION ALL SELECT seq + 1 FROM s WHERE seq < {last}) \
         SELECT seq FROM s) s"
    )
}

/// Runs an INSERT of one row, and returns the `id` that the database has generated.
pub(crate) async fn insert_returning_id(
    session: &mut Session,
    insert: &str,
) -> Result<Vec<Row>, Error> {
    if !session.is_mysql() {
        return session.rows(&format!("{insert} RETURNING id"), &[]).await;
    }
    session.run(insert).await?;
    session.rows("SELECT LAST_INSERT_ID()", &[]).await
}

/// A condition on `information_schema.processlist`: a statement has run for more than `millis`.
/// MySQL counts whole seconds, which may have only just begun.
pub(crate) fn has_run_for(session: &Session, millis: u64) -> String {
    match session.is_mysql() {
        true => format!("time > {}", millis / 1_000),
        false => format!("time_ms > {millis}"),
    }
}
