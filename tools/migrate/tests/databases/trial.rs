//! Sets up a small schema with a table `p`, for a test to migrate.

use idgen_migrate::plan::{Plan, Wish};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;
use idgen_migrate::{Migration, Options};

use crate::fast_clock::hurried;
use crate::references::quick_options;
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::unusual_schemas::planned;

/// The table `p`, and a table `a` that refers to `p`.
pub(crate) const PAIR: &str = "CREATE TABLE p (id INT PRIMARY KEY, n INT); \
    CREATE TABLE a (id INT PRIMARY KEY, p INT NOT NULL, x INT, FOREIGN KEY (p) REFERENCES p (id)); \
    INSERT INTO p VALUES (1, 1), (2, 2); INSERT INTO a VALUES (1, 1, 1)";

pub(crate) struct Trial {
    pub(crate) database: Database,
    pub(crate) session: Session,
    pub(crate) wish: Wish,
}

impl Trial {
    pub(crate) async fn new(engine: Engine, schema: &str) -> Self {
        Self::within(Database::new(engine).await, schema).await
    }

    /// Like `new`, for another table or target.
    pub(crate) async fn of(engine: Engine, schema: &str, table: &str, target: Target) -> Self {
        Self { wish: Wish::new(table, target), ..Self::new(engine, schema).await }
    }

    pub(crate) async fn within(database: Database, schema: &str) -> Self {
        let mut session = database.session().await;
        run(&mut session, schema).await;
        Self { database, session, wish: Wish::new("p", flakes()) }
    }

    pub(crate) async fn plan(&self) -> Plan {
        planned(&self.database, &self.wish).await
    }

    /// Checks that the plan has a finding called `name` whose text contains `expected`. Findings
    /// that do not stop the migration have an empty name.
    pub(crate) async fn assert_finding(&self, name: &str, expected: &str) {
        let findings = self.plan().await.findings;
        let is_found =
            findings.iter().any(|found| found.name == name && found.what.contains(expected));
        assert!(is_found, "{expected}: {findings:#?}");
    }

    pub(crate) async fn begin(&self, accepted: &[&str]) -> Migration {
        Migration::begin(&self.database.address, &self.plan().await, accepting(accepted))
            .await
            .unwrap()
    }

    pub(crate) async fn run(&mut self, sql: &str) {
        run(&mut self.session, sql).await;
    }

    pub(crate) async fn count(&mut self, rows: &str) -> i64 {
        self.session.number(&format!("SELECT count(*) FROM {rows}"), &[]).await.unwrap()
    }
}

pub(crate) fn accepting(names: &[&str]) -> Options {
    let mut options = hurried(quick_options());
    options.accepted.extend(names.iter().map(|name| (*name).to_owned()));
    options
}
