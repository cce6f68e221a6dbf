//! A temporary SQLite database, and commands that work on it.

use tempfile::TempDir;

use super::{idgen, output_of, words};

pub(super) struct Database {
    pub(super) folder: TempDir,
    pub(super) address: String,
}

impl Database {
    pub(super) fn with(sql: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("app.db");
        std::fs::write(&path, "").unwrap();
        let database = Self { address: format!("sqlite:{}", path.display()), folder };
        database.run(sql);
        database
    }

    pub(super) fn run(&self, sql: &str) {
        let done =
            async { idgen_migrate::session::Session::connect(&self.address).await?.run(sql).await };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(done).unwrap();
    }

    /// The output of a command, whose arguments are separated by single spaces.
    pub(super) fn output(&self, command: &str, code: i32) -> String {
        output_of(&idgen(Some(&self.address), &command.split(' ').collect::<Vec<_>>()), code)
    }

    #[track_caller]
    pub(super) fn assert_output(&self, command: &str, code: i32, parts: &[&str]) -> String {
        let text = words(&self.output(command, code));
        for part in parts {
            assert!(text.contains(part), "{part}: {text}");
        }
        text
    }
}
