//! A temporary SQLite database, and commands that work on it.

use std::collections::BTreeMap;
use std::env;
use std::sync::atomic::{AtomicU32, Ordering};

use idgen_migrate::session::Session;
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::{idgen, words};

pub(crate) struct Database {
    pub(crate) folder: TempDir,
    pub(crate) address: String,
}

impl Database {
    pub(crate) fn with(sql: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("app.db");
        std::fs::write(&path, "").unwrap();
        let database = Self { address: format!("sqlite:{}", path.display()), folder };
        database.run(sql);
        database
    }

    pub(crate) fn run(&self, sql: &str) {
        block_on(async { Session::connect(&self.address).await?.run(sql).await }).unwrap();
    }

    /// Runs statements that must fail, and returns the error.
    pub(crate) fn error_of(&self, sql: &str) -> String {
        let ran = block_on(async { Session::connect(&self.address).await?.run(sql).await });
        ran.unwrap_err().to_string()
    }

    pub(crate) fn is_postgres(&self) -> bool {
        self.address.starts_with("postgres")
    }

    /// Runs `start` with these arguments. If it asks whether the app names its columns, answers yes.
    #[track_caller]
    pub(crate) fn start(&self, arguments: &str) {
        let start = format!("start {arguments}");
        let first = idgen(Some(&self.address), &start.split(' ').collect::<Vec<_>>());
        if first.stderr.contains("(column-order)") {
            self.output(&format!("{start} --accept column-order"), 0);
        } else {
            first.ok();
        }
    }

    /// Runs a query whose result is one number.
    pub(crate) fn number(&self, query: &str) -> i64 {
        let read = async { Session::connect(&self.address).await?.number(query, &[]).await };
        block_on(read).unwrap()
    }

    /// Opens a session that has read the database. It stays connected while it exists.
    pub(crate) fn client(&self, table: &str) -> (Session, Runtime) {
        let runtime = runtime();
        let mut session = runtime.block_on(Session::connect(&self.address)).unwrap();
        runtime.block_on(session.run(&format!("SELECT * FROM {table}"))).unwrap();
        (session, runtime)
    }

    /// Returns the new id of each old id.
    pub(crate) fn pairs(&self, migration: &str) -> BTreeMap<String, String> {
        let csv = idgen(Some(&self.address), &["export", migration]).exits(0).stdout;
        let pairs = csv.lines().skip(1).map(|line| line.split_once(',').unwrap());
        pairs.map(|(old, new)| (old.into(), new.into())).collect()
    }

    /// The output of a command, whose arguments are separated by single spaces.
    pub(crate) fn output(&self, command: &str, code: i32) -> String {
        idgen(Some(&self.address), &command.split(' ').collect::<Vec<_>>()).exits(code).text()
    }

    #[track_caller]
    pub(crate) fn assert_output(&self, command: &str, code: i32, parts: &[&str]) -> String {
        let text = words(&self.output(command, code));
        for part in parts {
            assert!(text.contains(part), "{part}: {text}");
        }
        text
    }
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    runtime().block_on(future)
}

/// Returns a list for VALUES, with one row for each number.
pub(crate) fn rows(numbers: impl Iterator<Item = i32>, row: impl Fn(i32) -> String) -> String {
    Vec::from_iter(numbers.map(|number| format!("({})", row(number)))).join(", ")
}

/// Returns the statements that create `users` with the ids from 1 to `count`.
pub(crate) fn users(count: i32) -> String {
    let rows = rows(1..=count, |id| format!("'user {id}', {id}"));
    format!(
        "CREATE TABLE users (name VARCHAR(20), id INT PRIMARY KEY); INSERT INTO users VALUES {rows}"
    )
}

/// Advances the migration `users` through its last phase.
pub(crate) const FINISH: &str =
    "advance users --to contracted --yes --quiet 0s --accept shadow --accept key-default";

/// Returns an empty database on the server that `variable` names.
pub(crate) fn on_server(variable: &str) -> Database {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let number = COUNT.fetch_add(1, Ordering::Relaxed);
    let name = format!("idgen_release_{}_{number}", std::process::id());
    let address =
        env::var(variable).unwrap_or_else(|_| panic!("{variable}: scripts/test released"));
    let mut database = Database { address, folder: tempfile::tempdir().unwrap() };
    database.run(&format!("CREATE DATABASE {name}"));
    database.address = format!("{}/{name}", database.address.rsplit_once('/').unwrap().0);
    database
}

/// Makes a test of each function for each engine. The function receives a source of empty databases.
macro_rules! on_every_engine {
    ($($check:ident),+) => {
        $(mod $check {
            use $crate::migrate::database::{Database, on_server};

            #[test]
            #[ignore = "needs a PostgreSQL: scripts/test migrate"]
            fn postgres() {
                super::$check(|| on_server("IDGEN_TEST_POSTGRES"));
            }

            #[test]
            #[ignore = "needs a MariaDB: scripts/test migrate"]
            fn mariadb() {
                super::$check(|| on_server("IDGEN_TEST_MYSQL"));
            }

            #[test]
            fn sqlite() {
                super::$check(|| Database::with("SELECT 1"));
            }
        })+
    };
}

pub(crate) use on_every_engine;
