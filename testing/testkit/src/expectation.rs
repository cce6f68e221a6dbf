//! A model of a correct generator. It computes the results that the next call may return.
//!
//! The model works with *positions*: an id's position is its index among all ids that the generator
//! could issue (see `Grid`). The model knows the last id of each worker, the clock's tick before
//! and after a call, the window, and how far ids may run ahead of the clock. From these it
//! computes:
//!
//! - the first position that the next id may have;
//! - the *horizon*, which is the first position that the generator may not issue yet.
//!
//! Comparing the two tells whether the generator is allowed to stall (return no id), and what the
//! stall must report.

use core::time::Duration;

use idgen_core::layout::Parts;
use idgen_core::{GenerateError, Name, Stall, Window};

use crate::grid::Grid;
use crate::violation::ensure;
use crate::worker::End;
use crate::{Call, Violation};

/// A model of one generator, from its start to its end.
#[derive(Debug)]
pub(crate) struct Expectation {
    pub(crate) grid: Grid,
    pub(crate) scheme: Name,
    pub(crate) window: Window,
    pub(crate) node: u64,
    pub(crate) block_bits: u32,
    /// Ticks that ids may run ahead of the clock.
    pub(crate) drift: u64,
    pub(crate) max_wait: Duration,
    pub(crate) tick_length: Duration,
    /// How many positions the generator may skip before its next id, according to its `Promise`.
    pub(crate) slack: u128,
    /// How many positions (see `Grid`) a failed batch has used up. Their ids were never returned,
    /// so the next id may skip them.
    lost: u128,
    /// The highest position at which that batch can have started. The clock may step back later.
    lost_from: u128,
    /// One past the greatest position that was issued. Before the first id, it is the start of the
    /// window.
    frontier: u128,
    /// For each worker, one past the position of its last id.
    after_last: Vec<u128>,
    /// The latest tick that the clock has shown.
    latest: u64,
}

/// One call and its results.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seen<'a> {
    pub(crate) worker: usize,
    pub(crate) call: Call,
    /// The clock's tick before the call, and after it.
    pub(crate) before: u64,
    pub(crate) after: u64,
    pub(crate) waited: Duration,
    pub(crate) words: &'a [u128],
    pub(crate) end: &'a End,
}

/// The state in which an attempt stalled.
#[derive(Clone, Copy, Debug)]
struct Stuck {
    now: u64,
    /// The next id's position must be in `least..=most`.
    least: u128,
    most: u128,
}

impl Expectation {
    /// Finishes setting up the model, for a generator that has not issued any id yet.
    pub(crate) fn begin(mut self, workers: usize, now: u64) -> Self {
        self.frontier = self.grid.first_of(self.window.start().into());
        self.after_last = vec![0; workers];
        self.latest = now;
        self
    }

    /// A model with these constants. The caller sets the other fields, and then calls
    /// [`begin`](Self::begin).
    pub(crate) fn with_constants(grid: Grid, scheme: Name, window: Window) -> Self {
        Self {
            grid,
            scheme,
            window,
            node: 0,
            block_bits: 0,
            drift: 0,
            max_wait: Duration::ZERO,
            tick_length: Duration::ZERO,
            slack: 0,
            lost: 0,
            lost_from: 0,
            frontier: 0,
            after_last: Vec::new(),
            latest: 0,
        }
    }

    /// Compares a call with the model, and updates the model.
    pub(crate) fn check(&mut self, seen: &Seen<'_>) -> Result<(), Violation> {
        self.latest = self.latest.max(seen.before);
        for &word in seen.words {
            self.check_word(word, seen)?;
        }

        self.latest = self.latest.max(seen.after);
        match seen.end {
            End::Done => Ok(()),
            End::Stalled(stall) => self.check_stall(*stall, seen.before),
            End::Failed { error, lost } => {
                self.lose(*lost, seen.after);
                self.check_waits(error, seen)?;
                self.check_stall(self.stall_of(error)?, seen.after)
            }
            End::Broken(fault) => Err(Violation::new(fault.clone())),
        }
    }

    /// Returns an upper bound for how many ids the generator can issue at tick `now` before it
    /// stalls.
    pub(crate) fn room(&self, now: u64) -> u128 {
        let start = self.frontier.max(self.grid.first_of(now.into()));
        self.horizon(now).saturating_sub(start)
    }

    fn check_word(&mut self, word: u128, seen: &Seen<'_>) -> Result<(), Violation> {
        let parts = self.check_fields(word)?;
        let tick = parts.tick;
        let now = seen.after;
        ensure!(
            self.window.start() <= tick && tick < self.window.end(),
            "id {word} has tick {tick}, outside the window {}..{}",
            self.window.start(),
            self.window.end(),
        );
        ensure!(
            tick <= now.saturating_add(self.drift),
            "id {word} has tick {tick}, past the horizon: the clock shows {now}, and ids may run \
             {} ticks ahead",
            self.drift,
        );
        ensure!(
            tick >= seen.before,
            "id {word} has tick {tick}, which is before the clock's {}",
            seen.before,
        );

        let position = self.grid.position_of(&parts);
        let after_last = &mut self.after_last[seen.worker];
        ensure!(
            position >= *after_last,
            "id {word} is out of order: its position is {position}, and the last position of \
             worker {} was {}",
            seen.worker,
            *after_last - 1,
        );
        let next = if self.grid.is_exact() { position + 1 } else { position };
        *after_last = next;

        let most = self.most(now);
        ensure!(
            !self.grid.is_exact() || position <= most,
            "id {word} has position {position}, but the greatest allowed was {}: the generator \
             skipped {} too many\n  if it skips ids on purpose, allow that with `Promise::max_skip`",
            most,
            position - most,
        );

        self.frontier = self.frontier.max(next);
        self.lost = 0;
        self.lost_from = 0;
        Ok(())
    }

    /// Notes that a batch has used up `count` ids by the tick `now`, and has not returned them.
    fn lose(&mut self, count: usize, now: u64) {
        if count > 0 {
            // Each of them may have skipped as many positions as any other id.
            self.lost += count as u128 * (1 + self.slack);
            self.lost_from = self.lost_from.max(self.grid.first_of(now.into()));
        }
    }

    /// Checks the constant bits and the node id of a single id, and returns its fields.
    pub(crate) fn check_fields(&self, word: u128) -> Result<Parts, Violation> {
        let layout = self.grid.layout();
        if let Err(error) = layout.check(word) {
            return Err(Violation::new(format!("word {word} is not an id of the scheme: {error}")));
        }

        let parts = layout.unpack(word);
        let node = parts.node;
        let last = self.node + ((1_u64 << self.block_bits) - 1);
        ensure!(
            self.node <= node && node <= last,
            "id {word} has node id {node}, but the generator was given {}..={last}",
            self.node,
        );
        Ok(parts)
    }

    /// Returns the greatest position that the next id may have. A greater position means that the
    /// generator skipped more than it promised.
    fn most(&self, now: u64) -> u128 {
        let start = self.frontier.max(self.grid.first_of(now.into())).max(self.lost_from);
        start + self.slack + self.lost
    }

    fn horizon(&self, now: u64) -> u128 {
        let drifted = u128::from(now) + u128::from(self.drift) + 1;
        let end = u128::from(self.window.end()).min(self.grid.end_tick());
        self.grid.first_of(drifted.min(end))
    }

    /// Checks that a failed call neither gave up too early nor waited too long.
    fn check_waits(&self, error: &GenerateError, seen: &Seen<'_>) -> Result<(), Violation> {
        let waited = seen.waited;
        let max_wait = self.max_wait;
        if error.is_sequence_overflow() || error.is_clock_skew() {
            ensure!(
                waited + self.tick_length >= max_wait,
                "gave up after {waited:?} of {max_wait:?}: {error}",
            );
        }
        ensure!(
            seen.call != Call::Generate || waited <= max_wait + self.tick_length,
            "waited {waited:?}, longer than {max_wait:?}, and failed: {error}",
        );
        Ok(())
    }

    /// Converts the error of a waiting call to a stall.
    fn stall_of(&self, error: &GenerateError) -> Result<Stall, Violation> {
        let (scheme, stall) = match *error {
            GenerateError::ClockSkew(error) => {
                let retry = u64::MAX; // the error does not contain it
                let stall = Stall::ClockRegressed { now: error.now, last: error.last, retry };
                (error.scheme, stall)
            }
            GenerateError::SequenceOverflow(error) => {
                let retry = u64::MAX;
                let stall = Stall::SequenceExhausted { now: error.now, last: error.last, retry };
                (error.scheme, stall)
            }
            GenerateError::WindowEnded(error) => {
                (error.scheme, Stall::WindowEnded { now: error.now, end: error.end })
            }
            GenerateError::LayoutEnded(error) => {
                (error.scheme, Stall::LayoutEnded { now: error.now, last: error.last })
            }
            _ => {
                return Err(Violation::new(format!("the suite does not know this error: {error}")));
            }
        };
        ensure!(scheme == self.scheme, "an error names the scheme {scheme}: {error}");
        Ok(stall)
    }

    /// Checks that the generator had reason to stall at tick `now`, and that `stall` has the right
    /// values.
    fn check_stall(&self, stall: Stall, now: u64) -> Result<(), Violation> {
        let least = self.frontier.max(self.grid.first_of(now.into()));
        let stuck = Stuck { now, least, most: self.most(now) };
        if !self.grid.is_exact() {
            return Ok(());
        }

        ensure!(
            stuck.most >= self.horizon(now),
            "stalled although {} ids are left before the horizon: {stall}{}",
            self.horizon(now) - stuck.most,
            self.advice_on_borrowing(&stuck),
        );

        match stall {
            Stall::LayoutEnded { now, last } => {
                let end = self.grid.end_tick();
                stuck.check_now(now, &stall)?;
                ensure!(
                    stuck.most >= self.grid.first_of(end),
                    "reports the end of the layout at tick {} of {end}: {stall}",
                    self.grid.tick_of(stuck.most),
                );
                ensure!(
                    u128::from(last) + 1 >= end,
                    "reports the wrong last tick of the layout: {stall}"
                );
                Ok(())
            }
            Stall::WindowEnded { now, end } => {
                stuck.check_now(now, &stall)?;
                ensure!(
                    end == self.window.end() && stuck.most >= self.grid.first_of(end.into()),
                    "reports the end of the window, which is at {}: {stall}",
                    self.window.end(),
                );
                Ok(())
            }
            Stall::SequenceExhausted { now, retry, .. } => {
                stuck.check_now(now, &stall)?;
                self.check_retry(&stuck, retry, &stall)
            }
            Stall::ClockRegressed { now, last, retry } => {
                stuck.check_now(now, &stall)?;
                // A clock before the window's start is behind too, whatever it has shown.
                ensure!(
                    now < last && last <= self.latest.max(self.window.start()),
                    "reports a clock regression, but the clock never showed more than {}: {stall}",
                    self.latest,
                );
                self.check_retry(&stuck, retry, &stall)
            }
            _ => Err(Violation::new(format!("the suite does not know this stall: {stall}"))),
        }
    }

    /// Advises a weaker promise, if only ticks ahead of the clock have ids left.
    fn advice_on_borrowing(&self, stuck: &Stuck) -> &'static str {
        let has_clock = self.drift < u64::MAX;
        if has_clock && self.grid.tick_of(stuck.most) > stuck.now.into() {
            "\n  if the generator never runs ahead of the clock, test it with \
             `Promise { borrows: false, ..Promise::STRICT }`"
        } else {
            ""
        }
    }

    /// Checks a stall that says to retry later: waiting must be able to help, and the suggested
    /// tick must be right.
    fn check_retry(&self, stuck: &Stuck, retry: u64, stall: &Stall) -> Result<(), Violation> {
        let end = u128::from(self.window.end()).min(self.grid.end_tick());
        ensure!(
            stuck.least < self.grid.first_of(end),
            "says to retry later, but the window or the layout ends at tick {end}: {stall}",
        );

        let drift = u128::from(self.drift);
        let tick = |position| self.grid.tick_of(position).saturating_sub(drift);
        let least = tick(stuck.least);
        let most = tick(stuck.most);
        ensure!(
            retry == u64::MAX || (least..=most).contains(&retry.into()),
            "should say to retry at tick {least}: {stall}",
        );
        Ok(())
    }
}

impl Stuck {
    fn check_now(&self, now: u64, stall: &Stall) -> Result<(), Violation> {
        ensure!(
            now == self.now,
            "the clock shows tick {}, but the stall reports: {stall}",
            self.now
        );
        Ok(())
    }
}
