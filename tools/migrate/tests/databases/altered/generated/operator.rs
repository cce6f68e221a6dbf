//! An operator who knows the app's changes, and does what each message says.

use idgen_migrate::plan::Links;
use idgen_migrate::{Error, Migration, Options, Phase};

use super::app::{App, options};
use super::changes::Change;
use super::late::AtWork;
use super::unwatched;
use crate::altered::reopen;
use crate::answered::matching_by_chance;

/// The words with which a message asks to take a change back.
const UNDO: [&str; 7] = [
    "undo it until",
    "so undo it",
    "undo one of",
    "create it again",
    "its name back",
    "another name",
    "remove the cause",
];

/// The words with which a step of the last phase says that it lacks a trigger.
const STEP_HAS_STOPPED: &str = "this step has done nothing, so advance again";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Command {
    Advance,
    Rollback,
    Adopt,
}

pub(super) struct Operator {
    pub(super) app: App,
    pub(super) phase: Phase,
    /// The changes that the app has made, and has not taken back.
    pub(super) changes: Vec<Change>,
    /// Each message that has stopped a command.
    pub(super) messages: Vec<String>,
    /// The writes that worked before a command, and failed after it.
    pub(super) broken_writes: Vec<String>,
    /// The client that comes after the last gate.
    pub(super) late_writer: Option<AtWork>,
    accepted: Vec<&'static str>,
    /// The open migration and the working writes, unless a command has stopped since.
    opened: Option<(Migration, Vec<String>)>,
}

impl Operator {
    pub(super) fn new(app: App, phase: Phase, changes: Vec<Change>) -> Self {
        Self {
            app,
            phase,
            changes,
            messages: Vec::new(),
            broken_writes: Vec::new(),
            late_writer: None,
            accepted: Vec::new(),
            opened: None,
        }
    }

    pub(super) async fn go_to(&mut self, phase: Phase) -> Result<(), String> {
        let way = if phase > self.phase { Command::Advance } else { Command::Rollback };
        let mut command = way;
        let mut seen = Vec::new();
        while self.phase != phase {
            let Some(message) = self.attempt(command).await? else {
                if command == Command::Rollback
                    && matches!(self.phase, Phase::Backfilled | Phase::Planned)
                {
                    self.repeat_on_old_columns().await;
                }
                command = way;
                continue;
            };
            if let [column, ..] = matching_by_chance(&message)[..] {
                reopen(&self.app.trial, options(&[])).await.dismiss(column).await.unwrap();
                continue;
            }
            self.messages.push(message.clone());
            let situation =
                (message.clone(), self.changes.len(), self.accepted.contains(&"locked"));
            if seen.contains(&situation) {
                return Err("the advice repeats".into());
            }
            // The late writer acts only once, but can bring back an earlier fault.
            if message.contains(STEP_HAS_STOPPED) {
                seen.clear();
            }
            seen.push(situation);
            let is_forced = way == Command::Rollback && self.may_force(&message);
            command = if is_forced { way } else { self.follow(&message).await?.unwrap_or(way) };
        }
        self.accepted.retain(|name| *name != "schema");
        // Another command may follow, which needs the migration's lock.
        self.opened = None;
        Ok(())
    }

    /// In a widening, the operator forces a rollback past a table that the app has dropped.
    fn may_force(&mut self, message: &str) -> bool {
        let is_named = |it: &Change| {
            it.sql.starts_with("DROP TABLE")
                && message.contains(&format!("{} was removed", it.table))
        };
        let forces = self.app.widens() && self.changes.len() == 1 && is_named(&self.changes[0]);
        self.accepted.extend(forces.then_some("schema"));
        forces
    }

    /// Runs a command. Returns its message if it has stopped before its first step.
    async fn attempt(&mut self, command: Command) -> Result<Option<String>, String> {
        let is_last = command == Command::Advance && self.phase == self.app.last_but_one();
        let late_writer = self.late_writer.as_ref().filter(|_| is_last);
        let failpoints = late_writer.map(|it| it.failpoints.clone());
        let (mut migration, before) = match self.opened.take().filter(|_| failpoints.is_none()) {
            Some(opened) => opened,
            None => {
                let failpoints = failpoints.clone().unwrap_or_default();
                let options = Options { failpoints, ..options(&self.accepted) };
                (reopen(&self.app.trial, options).await, self.app.working_writes().await)
            }
        };
        let result = match command {
            Command::Advance => migration.advance().await.map(|it| it.steps.is_empty()),
            Command::Rollback => migration.roll_back().await.map(|it| it.steps.is_empty()),
            Command::Adopt => migration.adopt(&Links::default()).await.map(|_| false),
        };
        self.phase = migration.phase();
        // The old ids are gone, or the late writer has changed what can be written.
        let is_comparable = !is_last && migration.under_way() != Some(Phase::Contracted);
        let is_same = !is_comparable || matches!(result, Ok(true));
        let after = if is_same { before.clone() } else { self.app.working_writes().await };
        self.broken_writes.extend(before.into_iter().filter(|it| !after.contains(it)));
        match result {
            Ok(_) => {
                self.opened = is_comparable.then_some((migration, after));
                Ok(None)
            }
            Err(error @ Error::Gate { .. }) if migration.under_way().is_none() => {
                migration
                    .status()
                    .await
                    .map_err(|it| format!("the status failed after {error}: {it}"))?;
                Ok(Some(error.to_string()))
            }
            // Only the late writer may stop a step.
            Err(error) if failpoints.is_some() && error.to_string().contains(STEP_HAS_STOPPED) => {
                Ok(Some(error.to_string()))
            }
            Err(error) => Err(format!("{command:?} failed at {}: {error}", self.phase)),
        }
    }

    /// Follows one piece of advice. Returns the command that it names.
    async fn follow(&mut self, message: &str) -> Result<Option<Command>, String> {
        let has_renamed = self.changes.iter().any(|it| it.sql.ends_with("TO stray"));
        let starts_again =
            self.app.widens() && message.contains("roll back to planned and plan again");
        if message.contains("create a matching index on") {
            self.accepted.push("lost");
            Ok(None)
        } else if message.contains("to keep the old ids") {
            self.choose_ids(message).await
        } else if message.contains(STEP_HAS_STOPPED) {
            Ok(None)
        } else if let Some(sql) = statements_after(message, "before the last phase, run: ") {
            self.run(&sql).await.map(|_| Some(Command::Adopt))
        } else if let Some(sql) = statements_after(message, "to undo that, run: ") {
            let is_undone =
                |it: &Change| sql.contains(it.table) && it.subjects[0].ends_with("_pkey");
            // The statement restores the key. The app drops what it has put in the key's place.
            for change in Vec::from_iter(self.changes.extract_if(.., |it| is_undone(it))) {
                if change.sql.contains("UNIQUE") {
                    return self.run(&change.undo).await;
                }
            }
            self.run(&sql).await
        } else if let Some(sql) = statements_after(message, "to the old ids, run: ") {
            self.run(&sql).await
        } else if let Some(keep) = statements_after(message, "to keep their originals, run: ") {
            let is_accident =
                self.changes.iter().any(|it| it.original.is_empty() && keep.contains(it.table));
            let drop = statements_after(message, "to drop their originals, run: ").unwrap();
            self.run(if is_accident { &keep } else { &drop }).await
        } else if message.contains("create it on the old columns") {
            let is_named =
                |it: &&Change| it.sql != it.original && message.contains(&it.subjects[0]);
            let Change { original, table, .. } =
                self.changes.iter().find(is_named).ok_or("no such object")?;
            let name = message
                .split("index ")
                .nth(1)
                .and_then(|it| it.split(' ').next())
                .ok_or("no index")?;
            let create = original.rsplit("; ").next().unwrap();
            let create = create
                .split_once(", ADD")
                .map_or(create.into(), |(_, it)| format!("ALTER TABLE {table} ADD{it}"));
            self.run(&format!("?DROP INDEX {name}; ?DROP INDEX {name} ON {table}; {create}")).await
        } else if message.contains("--accept locked") && self.changes.len() % 2 == 1
            || message.contains("STORED")
            || message.contains("accept that copy")
        {
            self.accepted.push("locked");
            Ok(None)
        } else if starts_again && self.to_undo(message).is_none() {
            Box::pin(self.go_to(Phase::Planned)).await?;
            self.plan_again().await
        } else if UNDO.iter().any(|it| message.contains(it))
            || has_renamed && message.contains("rename it back")
        {
            self.undo(message).await
        } else if message.contains("roll back to backfilling, and advance") {
            Box::pin(self.go_to(Phase::Backfilling)).await.map(|()| None)
        } else if message.contains("roll back to planned, and advance") {
            Box::pin(self.go_to(Phase::Planned)).await.map(|()| None)
        } else if self.phase == Phase::Planned && message.contains("plan again") {
            self.plan_again().await
        } else if message.contains("roll back one phase, and advance") {
            Box::pin(self.go_to(Phase::Backfilled)).await.map(|()| None)
        } else if message.contains("idgen migrate adopt") {
            Ok(Some(Command::Adopt))
        } else {
            Err("the message names no way on".into())
        }
    }

    async fn plan_again(&mut self) -> Result<Option<Command>, String> {
        reopen(&self.app.trial, options(&[])).await.forget().await.unwrap();
        self.app.begin(&["lost", "locked"]).await.map(|_| None).map_err(|error| error.to_string())
    }

    /// Keeps the ids that the app has written while a trigger was missing, in the first table that the
    /// message names.
    async fn choose_ids(&mut self, message: &str) -> Result<Option<Command>, String> {
        let [old, new] = ["old", "new"].map(|side| {
            statements_after(message, &format!("to keep the {side} ids, run: ")).unwrap()
        });
        let is_by_new = |it: &Change| {
            unwatched::KINDS.contains(&it.kind)
                && it.sql.contains("_new = ")
                && old.contains(it.table)
                && it.table != "users"
        };
        self.run(if self.changes.iter().any(is_by_new) { &new } else { &old }).await?;
        Ok(message.contains("adopt again").then_some(Command::Adopt))
    }

    /// Finds the change that the message names, or else the latest one of a table that it names.
    fn to_undo(&self, message: &str) -> Option<usize> {
        let words = Vec::from_iter(message.split(|c: char| !c.is_alphanumeric() && c != '_'));
        let names = |name: &str| words.iter().any(|it| it.trim_end_matches("_new") == name);
        let of_table = |it: &Change| !it.undo.is_empty() && names(it.table);
        let named = self.changes.iter().rposition(|it| of_table(it) && names(&it.subjects[0]));
        // A widening follows no change, so an earlier one can only be undone after the later ones.
        named.filter(|_| !self.app.widens()).or(self.changes.iter().rposition(of_table))
    }

    async fn undo(&mut self, message: &str) -> Result<Option<Command>, String> {
        let position = self.to_undo(message).ok_or("there is nothing to undo")?;
        let change = self.changes.remove(position);
        if let Err(error) = self.run(&change.undo).await {
            if !message.contains("repeat it after PRAGMA writable_schema = ON") {
                return Err(error);
            }
            self.run(&format!(
                "PRAGMA writable_schema = ON; {}; PRAGMA writable_schema = OFF",
                change.undo
            ))
            .await?;
        }
        // A rebuild from the model also takes back the later changes of its table.
        if change.undo.contains("DROP TABLE") {
            let later = Vec::from_iter(
                self.changes.iter().filter(|it| it.table == change.table).map(|it| &*it.original),
            )
            .join("; ");
            self.run(&format!(
                "PRAGMA writable_schema = ON; {later}; PRAGMA writable_schema = OFF"
            ))
            .await?;
        }
        Ok(None)
    }

    /// A rollback only warns if the app has dropped a rule on the new columns alone, or has added an
    /// index there. Its advice is to check that the old columns have the change.
    async fn repeat_on_old_columns(&mut self) {
        for Change { kind, sql, original, .. } in &self.changes {
            let only_warns = !kind.contains("foreign key") && !kind.starts_with("rename");
            let only_warns = only_warns && !unwatched::KINDS.contains(kind);
            if only_warns && sql != original && !original.is_empty() {
                _ = self.app.run(&format!("?{}", original.replace("; ", "; ?"))).await;
            }
        }
    }

    async fn run(&mut self, sql: &str) -> Result<Option<Command>, String> {
        self.app
            .run(sql)
            .await
            .map(|()| None)
            .map_err(|(_, error)| format!("the advice failed: {error}"))
    }
}

/// Returns the statements that follow these words in a message.
pub(super) fn statements_after(message: &str, words: &str) -> Option<String> {
    let pieces = message.split_once(words)?.1.split("; ");
    Some(Vec::from_iter(pieces.take_while(|it| it.starts_with(char::is_uppercase))).join("; "))
}
