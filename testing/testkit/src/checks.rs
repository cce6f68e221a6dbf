//! The checks that a suite runs.

use std::sync::Arc;

use idgen_core::Window;

use crate::play::{Play, start};
use crate::scenarios::{MAX_IDS_TO_FILL, scenarios};
use crate::violation::ensure;
use crate::{Report, Schedule, ScriptedTicks, Suite, Violation, interrupt, overtake, threads};

/// Number of seeds that `Suite::check` plays.
const SEEDS: u64 = 32;

/// Number of seeds that it also plays in a wide window. In the short windows of a seed, most steps
/// of the clock leave the window.
const WIDE_SEEDS: u64 = 8;

impl Suite<'_> {
    /// Runs [all checks](Self::check), and prints a report.
    ///
    /// # Panics
    /// Panics if the generator breaks a promise. The message describes the violation and how to
    /// reproduce it.
    pub fn run(&self) {
        self.expect_kept(self.check()).print();
    }

    /// Runs all checks: invalid node ids, the fixed schedules, random schedules and paused calls
    /// for a series of seeds, and threads that interrupt each other.
    ///
    /// # Errors
    /// Returns an error if the generator breaks a promise. The message describes the violation and
    /// how to reproduce it.
    pub fn check(&self) -> Result<Report, Violation> {
        let mut report = Report::new(self.scheme.name);
        self.rejects_invalid_nodes().map_err(within("'node ids out of range'"))?;

        let block_bits = self.promise.block_bits;
        let widened = |seed| self.schedule(seed).in_wide_window(&self.scheme, block_bits);
        let schedules = scenarios(&self.scheme, block_bits).into_iter();
        for schedule in schedules.chain((0..WIDE_SEEDS).map(widened)) {
            report.ids += self.try_play(&schedule)?;
            report.schedules += 1;
        }

        for seed in 0..SEEDS {
            self.try_replay(seed, &mut report)?;
        }

        interrupt::check(self, &mut report)
            .map_err(within("'interrupted calls', which no seed repeats"))?;
        for seed in 0..4 {
            report.ids += threads::check(self, seed)
                .map_err(within("'many threads', which no seed repeats"))?;
        }

        let grid = self.grid();
        if !grid.is_exact() {
            report.not_shown("a full tick: the layout has no sequence");
        } else if grid.per_tick() > MAX_IDS_TO_FILL {
            report.not_shown(format!(
                "a full tick: it has {} ids, and the testkit takes at most {MAX_IDS_TO_FILL}; \
                 test the same code with fewer sequence bits too",
                grid.per_tick(),
            ));
        } else {
            report.filled_a_tick = true;
        }
        Ok(report)
    }

    /// Replays the schedule for `seed`, pausing the calls that the seed selects.
    ///
    /// # Panics
    /// Panics if the generator breaks a promise.
    pub fn replay(&self, seed: u64) {
        self.expect_kept(self.try_replay(seed, &mut Report::new(self.scheme.name)));
    }

    /// Runs a schedule against the generator.
    ///
    /// # Panics
    /// Panics if the generator breaks a promise. The message shows the violation and the schedule
    /// up to that point.
    pub fn play(&self, schedule: &Schedule) {
        self.expect_kept(self.try_play(schedule));
    }

    fn try_replay(&self, seed: u64, report: &mut Report) -> Result<(), Violation> {
        report.ids += self.try_play(&self.schedule(seed))?;
        report.schedules += 1;
        let place = format!("'paused calls'; to reproduce it, replay seed {seed}");
        report.pauses += overtake::check(self, seed).map_err(within(&place))?;
        Ok(())
    }

    /// Plays a schedule, and returns the number of ids.
    fn try_play(&self, schedule: &Schedule) -> Result<usize, Violation> {
        let mut played = 0;
        let outcome = Play::begin(self, schedule).and_then(|mut play| {
            let mut can_continue = Ok(true);
            while can_continue == Ok(true) && played < schedule.events.len() {
                can_continue = play.play_event(schedule.events[played]);
                played += 1;
            }

            // A repeated id is the worst fault, so it is reported in place of any other.
            let ids = play.finish()?;
            can_continue.map(|_| ids)
        });

        outcome.map_err(|violation| {
            let events = schedule.events[..played].to_vec();
            let prefix = Schedule { events, ..schedule.clone() };
            Violation::new(format!(
                "{violation}\n  in '{}', event {played}; to reproduce it, play\n{prefix}",
                schedule.name,
            ))
        })
    }

    /// Checks that building a generator fails for a node id that is out of range. If the generator
    /// uses a block of node ids, it must also fail for a node id in the middle of a block.
    fn rejects_invalid_nodes(&self) -> Result<(), Violation> {
        let node_bits = self.scheme.layout.node_bits();
        let block_bits = self.promise.block_bits;
        let mut invalid = Vec::new();
        if (1..64).contains(&node_bits) {
            invalid.extend([1_u64 << node_bits, (1 << node_bits) + 1, u64::MAX]);
        }
        if block_bits > 0 {
            invalid.push(1);
        }

        for node in invalid {
            let schedule = Schedule { node, ..self.schedule(0) };
            let ticks = Arc::new(ScriptedTicks::new(
                schedule.start_tick,
                core::time::Duration::from_millis(1),
            ));
            let window = Window::from_start(schedule.start_tick);
            let made = start(self, &schedule, &ticks, window, 1);
            ensure!(
                made.is_err(),
                "a generator was made for node id {node}, which is out of range (the layout has \
                 {node_bits} node bits, the block {block_bits})",
            );
        }
        Ok(())
    }

    fn expect_kept<T>(&self, kept: Result<T, Violation>) -> T {
        kept.unwrap_or_else(|violation| panic!("{}: {violation}", self.scheme.name))
    }
}

/// Adds to a violation the check that found it.
fn within(check: &str) -> impl Fn(Violation) -> Violation {
    move |violation| Violation::new(format!("{violation}\n  in {check}"))
}
