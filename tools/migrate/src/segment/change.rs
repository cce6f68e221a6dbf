//! Lets the operator switch a table to segments: ranges of key values that the app hands out
//! itself. This module checks, runs and records each stage of the switch.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::source::CounterPosition;
use super::{CountedKey, Stage, cache};
use crate::check::{ABOVE, Check, OLD_WRITERS};
use crate::engine::Step;
use crate::gate;
use crate::options::Options;
use crate::session::Session;
use crate::store::{self, Note};
use crate::{Done, Error, plural, runner};

/// How often the counter is read while watching for clients that take numbers one by one.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The operator's handle for switching a table from keys that the database generates to segments:
/// ranges of numbers that the app hands out itself.
#[derive(Debug)]
pub struct Change {
    session: Session,
    name: String,
    kept: Kept,
    options: Options,
}

/// What the database stores about a switch to segments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Kept {
    pub(super) stage: Stage,
    pub(super) version: i64,
    pub(super) size: i64,
    pub(super) granted: i64,
    pub(super) claims: i64,
    pub(super) source: CountedKey,
}

/// The state of a switch to segments. After an advance or a rollback, it includes the checks and
/// steps that ran.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Found {
    /// The current stage.
    pub stage: Stage,
    /// How many numbers each segment contains.
    pub size: i64,
    /// How many segments all processes together have taken.
    pub claims: i64,
    /// How many numbers these segments contain in total.
    pub granted: i64,
    /// The checks of the gate.
    pub checks: Vec<Check>,
    /// The steps that were carried out.
    pub steps: Vec<Done>,
}

impl Change {
    /// Begins a switch to segments. Records which database counter generates the table's keys, and
    /// the size of a segment.
    ///
    /// # Errors
    /// If a switch of this name exists, or the size is not in 1..=1000000.
    pub async fn begin(
        address: &str,
        name: &str,
        source: &CountedKey,
        size: i64,
        options: Options,
    ) -> Result<Self, Error> {
        crate::schema::check_name(name)?;
        if !(1..=1_000_000).contains(&size) {
            return Err(Error::Schema(format!(
                "the segment size must be from 1 to 1000000, but is {size}"
            )));
        }
        gate::check_accepted_names(&options)?;

        let mut session = Session::connect_own(address).await?;
        store::prepare(&mut session).await?;
        let sql = session.sql();
        let table = sql.own_name("segment");
        let text = sql.facts().long_text;
        session
            .run(&format!(
                "CREATE TABLE IF NOT EXISTS {table} (name VARCHAR(120) NOT NULL PRIMARY KEY, stage VARCHAR(40) NOT NULL, \
                 version BIGINT NOT NULL, size BIGINT NOT NULL, granted BIGINT NOT NULL, claims BIGINT NOT NULL, \
                 source {text} NOT NULL){}",
                sql.facts().table_options
            ))
            .await?;

        let there = format!("SELECT count(*) FROM {table} WHERE name = ?");
        if session.number(&there, &[name.into()]).await? > 0 {
            return Err(Error::Schema(format!(
                "'{name}' is already being switched to segments; continue that switch"
            )));
        }

        let insert = format!(
            "INSERT INTO {table} (name, stage, version, size, granted, claims, source) VALUES (?, 'planned', 1, ?, 0, 0, ?)"
        );
        session.execute(&insert, &[name.into(), size.into(), store::json(source)?.into()]).await?;

        let kept = load(&mut session, name).await?;
        let mut change = Self { session, name: name.into(), kept, options };
        let entry = Note::new(&change.options, "segments: planned", "{}");
        store::note(&mut change.session, name, &entry).await?;
        Ok(change)
    }

    /// Opens an existing switch to segments, to inspect or continue it.
    ///
    /// # Errors
    /// If there is no switch of this name.
    pub async fn open(address: &str, name: &str, options: Options) -> Result<Self, Error> {
        gate::check_accepted_names(&options)?;
        let mut session = Session::connect_own(address).await?;
        let kept = load(&mut session, name).await?;
        Ok(Self { session, name: name.into(), kept, options })
    }

    /// The stage, as this operator last saw it.
    #[must_use]
    pub fn stage(&self) -> Stage {
        self.kept.stage
    }

    /// Where the numbers come from.
    #[must_use]
    pub fn source(&self) -> &CountedKey {
        &self.kept.source
    }

    /// The next stage, and the steps that lead there.
    ///
    /// # Errors
    /// If there is no next stage.
    pub fn steps_on(&self) -> Result<(Stage, Vec<Step>), Error> {
        let source = &self.kept.source;
        match self.kept.stage.next() {
            Some(to @ Stage::Guarded) => Ok((to, source.steps_to_drop_default())),
            Some(to) => Ok((to, source.steps_to_allow_keys())),
            None => Err(self.no_way("on")),
        }
    }

    /// The previous stage, and the steps that lead there.
    ///
    /// # Errors
    /// If there is no previous stage.
    pub fn steps_back(&self) -> Result<(Stage, Vec<Step>), Error> {
        let source = &self.kept.source;
        match self.kept.stage.previous() {
            Some(to @ Stage::Granted) => Ok((to, source.steps_to_restore_default())),
            // No steps: apps must still be allowed to write their own key values, because they keep
            // using the segments that they have already taken. `forget` withdraws that permission.
            Some(to) => Ok((to, Vec::new())),
            None => Err(self.no_way("back")),
        }
    }

    fn no_way(&self, way: &'static str) -> Error {
        Error::NoWay { way, from: self.kept.stage.name() }
    }

    /// Enters the next stage.
    ///
    /// # Errors
    /// If a check for that stage fails, another operator is working on this switch, or the database
    /// returns an error. Completed steps are not undone, and the next call continues after them.
    pub async fn advance(&mut self) -> Result<Found, Error> {
        self.lock_and_recover().await?;
        let (to, steps) = self.steps_on()?;

        let mut checks = vec![self.check_counter_is_ahead().await?];
        if to == Stage::Guarded {
            // A client could take single numbers from a cache without moving the counter. So the
            // counter's cache is turned off while we watch.
            cache::suspend(&mut self.session, &self.name, &self.kept.source, &self.options).await?;
            checks.push(self.check_no_single_numbers().await?);
            cache::restore(&mut self.session, &self.name, &self.kept.source, &self.options).await?;
        }
        self.enter_stage(to, steps, checks).await
    }

    /// Goes back to the previous stage.
    ///
    /// Apps can safely use up the segments that they already have. The database's counter is past
    /// all those numbers, and does not issue them again.
    ///
    /// # Errors
    /// As for [`advance`](Self::advance).
    pub async fn roll_back(&mut self) -> Result<Found, Error> {
        self.lock_and_recover().await?;
        let (to, steps) = self.steps_back()?;
        let checks = vec![self.check_counter_is_ahead().await?];
        self.enter_stage(to, steps, checks).await
    }

    /// Reads the stage and the number of segments that were taken.
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn status(&mut self) -> Result<Found, Error> {
        self.kept = load(&mut self.session, &self.name).await?;
        Ok(self.report(Vec::new(), Vec::new()))
    }

    /// Abandons a switch to segments that is in the stage `planned`, and deletes its record.
    ///
    /// # Errors
    /// If the switch is in a later stage.
    pub async fn forget(mut self) -> Result<(), Error> {
        self.lock_and_recover().await?;
        if self.kept.stage != Stage::Planned {
            let stage = self.kept.stage;
            return Err(Error::Schema(format!(
                "the switch of '{}' to segments is in the stage {stage}; roll back first",
                self.name
            )));
        }

        // If the key was GENERATED ALWAYS before the switch, restore that, so that apps cannot
        // write their own key values. `roll_back` left this undone, because apps were still using
        // up their segments.
        let steps = self.kept.source.steps_to_forbid_keys();
        runner::carry_out(&mut self.session, &steps, &self.options).await?;
        let entry = Note::new(&self.options, "segments: forgotten", "{}");
        store::note(&mut self.session, &self.name, &entry).await?;
        store::delete(&mut self.session, &self.name, &["segment"]).await
    }

    /// Takes the lock that keeps other operators out, and checks that none has changed the stage.
    async fn lock_and_recover(&mut self) -> Result<(), Error> {
        if let Some(holder) = self.session.lock_or_get_holder(&self.name).await? {
            return Err(Error::Busy { name: self.name.clone(), holder });
        }

        let now = load(&mut self.session, &self.name).await?;
        if now.version != self.kept.version {
            return Err(Error::Moved { name: self.name.clone(), version: self.kept.version });
        }

        // An interrupted advance may have left the counter's cache turned off.
        cache::restore(&mut self.session, &self.name, &self.kept.source, &self.options).await
    }

    /// Checks that the database's counter is past all numbers in the table. If it is not, some
    /// client writes numbers that did not come from the counter.
    async fn check_counter_is_ahead(&mut self) -> Result<Check, Error> {
        let greatest = self.kept.source.greatest(&mut self.session).await?;
        let position = self.kept.source.position(&mut self.session).await?.last;
        let found =
            format!("the counter is at {position}, and the greatest number in use is {greatest}");
        Ok(Check::new(ABOVE, position >= greatest, found))
    }

    /// Checks that no client still takes single numbers from the counter, by watching the counter
    /// for `options.quiet`.
    ///
    /// The counter may move for two harmless reasons: apps take new segments, and our own query may
    /// use up a number each time it reads the counter. Any further movement means that a client has
    /// taken a single number. The check then fails at once.
    async fn check_no_single_numbers(&mut self) -> Result<Check, Error> {
        let quiet = self.options.quiet;
        let begun = tokio::time::Instant::now();
        let first = self.read_counter().await?;
        let mut own_reads = first.counter.used_by_reading;

        loop {
            let left = quiet.saturating_sub(begun.elapsed());
            tokio::time::sleep(left.min(POLL_INTERVAL)).await;
            let now = self.read_counter().await?;
            let moved = now.counter.last - first.counter.last;
            let in_segments = now.granted - first.granted;
            let single = moved - own_reads - in_segments;

            let watched = begun.elapsed();
            if single > 0 || watched >= quiet {
                let numbers =
                    plural::counted_as(single, "single number was", "single numbers were");
                let found = format!("{numbers} taken in {watched:.1?}");
                return Ok(Check::new(OLD_WRITERS, single <= 0, found));
            }
            own_reads += now.counter.used_by_reading;
        }
    }

    /// Reads the counter and the total of all segments. The switch's record is locked meanwhile, so
    /// that no app can take a segment between the two reads.
    async fn read_counter(&mut self) -> Result<CounterReading, Error> {
        let sql = self.session.sql();
        self.session.run(sql.facts().begin).await?;
        let measured = self.read_counter_in_transaction().await;
        self.session.commit_or_roll_back(measured).await
    }

    async fn read_counter_in_transaction(&mut self) -> Result<CounterReading, Error> {
        let table = self.session.sql().own_name("segment");
        // This update changes nothing. It only locks the row, in a way that every engine supports.
        let lock = format!("UPDATE {table} SET granted = granted WHERE name = ?");
        self.session.execute(&lock, &[self.name.as_str().into()]).await?;
        let granted = load(&mut self.session, &self.name).await?.granted;
        let counter = self.kept.source.position(&mut self.session).await?;
        Ok(CounterReading { granted, counter })
    }

    /// If the checks allow it, runs the steps and stores the stage `to`.
    async fn enter_stage(
        &mut self,
        to: Stage,
        steps: Vec<Step>,
        checks: Vec<Check>,
    ) -> Result<Found, Error> {
        gate::enforce(to.name(), &checks, &self.options)?;
        let done = runner::carry_out(&mut self.session, &steps, &self.options).await?;
        self.options.crash_point("before the state")?;

        let found = self.report(checks, done);
        let event = format!("segments: {} -> {to}", self.kept.stage);
        let entry = Note::new(&self.options, event, store::json(&found)?);

        let set = format!("UPDATE {} SET stage = ?", self.session.sql().own_name("segment"));
        let session = &mut self.session;
        let version = self.kept.version;
        session.run(session.sql().facts().begin).await?;
        let values = [to.name().into()];
        let done =
            store::compare_and_set(session, &set, &values, &self.name, version, &entry).await;
        session.commit_or_roll_back(done).await?;

        self.kept = load(&mut self.session, &self.name).await?;
        self.options.crash_point("after the state")?;
        Ok(Found { stage: to, ..found })
    }

    fn report(&self, checks: Vec<Check>, steps: Vec<Done>) -> Found {
        let Kept { stage, size, claims, granted, .. } = self.kept;
        Found { stage, size, claims, granted, checks, steps }
    }
}

/// The state of the counter and of the segments at one moment.
struct CounterReading {
    /// How many numbers all segments so far contain.
    granted: i64,
    counter: CounterPosition,
}

/// A row of the query in [`load`].
#[derive(Deserialize)]
struct SwitchRow {
    stage: String,
    version: i64,
    size: i64,
    granted: i64,
    claims: i64,
    /// The JSON of a [`CountedKey`].
    source: String,
}

pub(super) async fn load(session: &mut Session, name: &str) -> Result<Kept, Error> {
    let table = session.sql().own_name("segment");
    let query =
        format!("SELECT stage, version, size, granted, claims, source FROM {table} WHERE name = ?");
    let unknown =
        || Error::Schema(format!("there is no switch to segments named '{name}'; start one first"));
    let row = match session.row_as::<SwitchRow>(&query, &[name.into()]).await {
        Ok(row) => row.ok_or_else(unknown)?,
        Err(error) if error.is_no_table() => return Err(unknown()),
        Err(error) => return Err(error),
    };

    Ok(Kept {
        stage: row
            .stage
            .parse()
            .map_err(|error: crate::UnknownPhase| Error::Kept(error.to_string()))?,
        version: row.version,
        size: row.size,
        granted: row.granted,
        claims: row.claims,
        source: store::parsed(&row.source)?,
    })
}
