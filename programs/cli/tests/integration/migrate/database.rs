//! A temporary SQLite database, and commands that work on it.

use std::env;
use std::sync::atomic::{AtomicU32, Ordering};

use tempfile::TempDir;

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
        let done =
            async { idgen_migrate::session::Session::connect(&self.address).await?.run(sql).await };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(done).unwrap();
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
