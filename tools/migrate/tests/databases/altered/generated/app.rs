//! A database with tables of the model, as its app uses it.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Links, survey_with};
use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Migration, Options};

use super::changes::Change;
use super::model::{Table, on_old};
use crate::altered::catalog;
use crate::dump::rows;
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

pub(super) struct App {
    pub(super) trial: Trial,
    tables: Vec<Table>,
}

/// Options with which a migration never waits.
pub(super) fn options(accepted: &[&str]) -> Options {
    Options { workers: 1, duty: Some(1.0), ..accepting(&[accepted, &["fence"]].concat()) }
}

impl App {
    pub(super) async fn new(engine: Engine, tables: &[Table]) -> Self {
        let schema = Vec::from_iter(tables.iter().map(Table::create)).join("; ");
        Self { trial: Trial::of(engine, &schema, "users", flakes()).await, tables: tables.into() }
    }

    /// Returns the database that has these changes and no migration.
    pub(super) async fn original(
        engine: Engine,
        tables: &[Table],
        changes: &[Change],
    ) -> Result<Self, String> {
        let mut app = Self::new(engine, tables).await;
        for change in changes {
            app.run(&change.original)
                .await
                .map_err(|(_, error)| format!("in the original: {error}"))?;
        }
        Ok(app)
    }

    /// Runs statements one by one. An error comes with the number of statements that have run.
    pub(super) async fn run(&mut self, sql: &str) -> Result<(), (usize, String)> {
        for (done, statement) in sql.split("; ").filter(|it| !it.is_empty()).enumerate() {
            // The guide says that a rebuild on SQLite needs this setting.
            let statement = match statement.starts_with("ALTER TABLE new__") {
                true => &format!(
                    "PRAGMA writable_schema = ON; {statement}; PRAGMA writable_schema = OFF"
                ),
                false => statement,
            };
            if let Err(error) = self.trial.session.run(statement.trim_start_matches('?')).await
                && !statement.starts_with('?')
            {
                return Err((done, format!("{statement}: {error}")));
            }
        }
        Ok(())
    }

    /// Begins the migration. It declares each reference, in case its foreign key is gone.
    pub(super) async fn begin(&mut self, accepted: &[&str]) -> Result<Migration, Error> {
        let mut links = Links::default();
        for Table { name, .. } in &self.tables[1..] {
            links = match *name {
                "notes" => links.polymorphic("notes.owner_id", "owner_type", "User"),
                _ => links.reference(&format!("{name}.user_id")),
            };
        }
        let Trial { database, session, wish } = &mut self.trial;
        let plan = survey_with(session, wish, &links, &SystemClock).await?;
        Migration::begin(&database.address, &plan, options(accepted)).await
    }

    /// Tries writes of each kind on each table, and takes them back. Returns those that have worked.
    pub(super) async fn working_writes(&mut self) -> Vec<String> {
        let mut writes = vec![
            self.tables[0].insert(9),
            "DELETE FROM users WHERE k = 1".into(),
            "UPDATE users SET k = 8 WHERE k = 2".into(),
        ];
        for table @ Table { name, .. } in &self.tables[1..] {
            writes.push(format!("{}; {}", self.tables[0].insert(9), table.insert(9)));
            writes.push(on_old(&format!(
                "UPDATE {name} SET {} = (SELECT id FROM users WHERE k = 3) WHERE k = 1",
                table.ids().name
            )));
            writes.push(format!("DELETE FROM {name} WHERE k = 2"));
        }
        let mut working = Vec::new();
        for write in writes {
            let result = self.trial.session.run(&format!("BEGIN; {write}")).await;
            self.trial.run("ROLLBACK").await;
            working.extend(result.is_ok().then_some(write));
        }
        working
    }

    /// Describes the schema, the user of each row, the values of plain columns, and the working writes.
    pub(super) async fn describe(&mut self) -> Vec<String> {
        let mut lines = catalog(&mut self.trial).await;
        for table @ Table { name, .. } in &self.tables {
            let user =
                on_old(&format!("(SELECT u.k FROM users u WHERE u.id = t.{})", table.ids().name));
            for value in [&user, "body", "extra"] {
                let query = format!("SELECT '{name}', k, {value} FROM {name} t");
                // The app may have no such column.
                if self.trial.session.run(&query).await.is_ok() {
                    lines.extend(rows(&mut self.trial.session, &query).await);
                }
            }
        }
        [lines, self.working_writes().await].concat()
    }
}
