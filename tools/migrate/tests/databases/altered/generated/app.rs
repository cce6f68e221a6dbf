//! A database with tables of the model, as its app uses it.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Links;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Migration, Options, Phase};

use super::changes::Change;
use super::model::{Table, on_old};
use super::operator::statements_after;
use super::{Scenario, special_tables};
use crate::altered::{catalog, reopen};
use crate::answered::survey_with;
use crate::dump::rows;
use crate::trial::{Trial, accepting};
use crate::triggers::lose;

pub(super) struct App {
    pub(super) trial: Trial,
    tables: Vec<Table>,
}

/// Options with which a migration never waits.
pub(super) fn options(accepted: &[&str]) -> Options {
    Options { workers: 1, duty: Some(1.0), ..accepting(&[accepted, &["fence"]].concat()) }
}

impl App {
    pub(super) async fn new(scenario: &Scenario) -> Self {
        let Scenario { engine, target, tables, oddities, .. } = scenario;
        let schema = tables.iter().map(Table::create).chain(oddities.iter().map(|it| (*it).into()));
        let trial =
            Trial::of(*engine, &Vec::from_iter(schema).join("; "), "users", target.clone()).await;
        Self { trial, tables: tables.clone() }
    }

    pub(super) fn widens(&self) -> bool {
        self.trial.wish.target == Target::bigint()
    }

    pub(super) fn last_but_one(&self) -> Phase {
        if self.widens() { Phase::Constrained } else { Phase::OldWritesStopped }
    }

    /// Returns the database that has these changes and no migration.
    pub(super) async fn original(scenario: &Scenario, changes: &[Change]) -> Result<Self, String> {
        let mut app = Self::new(scenario).await;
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
            if let ["@", how, table, which] = Vec::from_iter(statement.split(' '))[..] {
                if !lose(&mut self.trial.session, table, how, which.parse().ok()).await {
                    return Err((done, format!("{table} has no such trigger")));
                }
                continue;
            }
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

    /// Migrates a database whose schema stays as it is. Only the plan's findings need a statement.
    pub(super) async fn migrate(&mut self) -> Result<(), String> {
        let findings = self.trial.plan().await.findings;
        for sql in findings.iter().filter_map(|it| statements_after(&it.what, "last phase, run: "))
        {
            self.run(&sql).await.map_err(|(_, error)| error)?;
        }
        let mut migration = self.begin(&["lost", "locked"]).await.map_err(|it| it.to_string())?;
        while migration.advance().await.map_err(|it| it.to_string())?.to < Phase::Contracted {}
        drop(migration);
        self.end().await
    }

    /// Gives the columns their names back, does what the plan has left for then, and forgets the migration.
    pub(super) async fn end(&mut self) -> Result<(), String> {
        let mut migration = reopen(&self.trial, options(&[])).await;
        if migration.phase() == Phase::Contracted && !self.widens() {
            self.rename(&mut migration)
                .await
                .map_err(|error| format!("the rename failed: {error}"))?;
            let findings = migration.plan().findings.iter();
            let mut left = Vec::from_iter(
                findings
                    .filter_map(|it| statements_after(&it.what, "the old ones, and then run: ")),
            );
            if self.trial.session.run("SELECT 1 FROM search WHERE 0 = 1").await.is_ok() {
                left.push(special_tables::CHECK_SEARCH.into());
            }
            self.run(&left.join("; ")).await.map_err(|(_, error)| error)?;
        }
        migration.forget().await.map_err(|error| format!("forgetting failed: {error}"))
    }

    async fn rename(&mut self, migration: &mut Migration) -> Result<(), Error> {
        match migration.rename().await {
            Err(Error::Gate { reasons, .. })
                if reasons.contains("index body of drafts is HASH") =>
            {
                self.trial.run("ALTER TABLE drafts DROP INDEX body").await;
                migration.rename().await?;
                self.trial.session.run("ALTER TABLE drafts ADD UNIQUE (body)").await
            }
            renamed => renamed.map(drop),
        }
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
        let odd = special_tables::TABLES.map(|name| (name, "user_id"));
        for (name, ids) in self.tables.iter().map(|it| (it.name, it.ids().name)).chain(odd) {
            let user = on_old(&format!("(SELECT u.k FROM users u WHERE u.id = t.{ids})"));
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
