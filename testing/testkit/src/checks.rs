//! The checks that a suite runs.

use std::sync::Arc;

use idgen_core::Window;

use crate::play::{Play, start};
use crate::scenarios::scenarios;
use crate::violation::ensure;
use crate::{Schedule, ScriptedTicks, Suite, Violation, threads};

/// Number of random schedules that `Suite::run` plays.
const SEEDS: u64 = 32;

impl Suite<'_> {
    /// Runs all checks: invalid node ids, the fixed schedules, a series of random schedules, and
    /// many threads.
    ///
    /// # Panics
    /// If a promise is broken. The message has the violation and the way to reproduce it.
    pub fn run(&self) {
        self.expect_kept("node ids out of range", self.refuses_invalid_nodes());
        for schedule in scenarios(&self.scheme, self.promise.block_bits) {
            self.play(&schedule);
        }
        for seed in 0..SEEDS {
            self.replay(seed);
        }
        for seed in 0..4 {
            self.expect_kept(&format!("many threads, seed {seed}"), threads::check(self, seed));
        }
    }

    /// Plays the schedule of a seed.
    ///
    /// # Panics
    /// If a promise is broken.
    pub fn replay(&self, seed: u64) {
        self.play(&self.schedule(seed));
    }

    /// Plays a schedule.
    ///
    /// # Panics
    /// If a promise is broken. The message has the violation, and the schedule up to that point.
    pub fn play(&self, schedule: &Schedule) {
        if let Err((violation, played)) = self.try_play(schedule) {
            let events = schedule.events[..played].to_vec();
            let prefix = Schedule { events, ..schedule.clone() };
            panic!(
                "{}: {violation}\n  in '{}', event {played}; to reproduce it, play\n{prefix}",
                self.scheme.name, schedule.name,
            );
        }
    }

    /// Plays a schedule. On failure, returns the violation and the number of events played.
    fn try_play(&self, schedule: &Schedule) -> Result<(), (Violation, usize)> {
        let mut play = Play::begin(self, schedule).map_err(|violation| (violation, 0))?;
        for (played, event) in (1..).zip(&schedule.events) {
            match play.play_event(*event) {
                Ok(true) => {}
                Ok(false) => break,
                Err(violation) => return Err((violation, played)),
            }
        }
        Ok(())
    }

    /// Checks that building a generator fails for a node id that is out of range. If the generator
    /// uses a block of node ids, it must also fail for a node id in the middle of a block.
    fn refuses_invalid_nodes(&self) -> Result<(), Violation> {
        let (node_bits, block_bits) = (self.scheme.layout.node_bits(), self.promise.block_bits);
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

    fn expect_kept(&self, check: &str, kept: Result<(), Violation>) {
        if let Err(violation) = kept {
            panic!("{}: {violation}\n  in '{check}'", self.scheme.name);
        }
    }
}
