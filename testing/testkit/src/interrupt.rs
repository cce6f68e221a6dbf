//! Lets a crowd of threads call a generator, while the scripted clock stands still or races ahead.

use crate::crowd::{self, ENOUGH_INTERRUPTIONS, MAX_IDS, Member, THREADS};
use crate::log::{Log, check_distinct};
use crate::play::start_for_threads;
use crate::worker::{Caller, End};
use crate::{Call, Report, ScriptedTicks, SplitMix64, Suite, Violation};

/// A round ends after this many interruptions, or after this many calls of one thread.
const ROUND_INTERRUPTIONS: usize = ENOUGH_INTERRUPTIONS / 8;
const ROUND_CALLS: usize = 50_000;

/// Ends the check of a generator that runs out of ids early in each round.
const MAX_ROUNDS: u64 = 200;

/// How the clock moves in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pace {
    /// Only when the generator stalls, so that ticks fill up.
    Slow,
    /// Also before every second call on average, so that many calls begin a tick.
    Fast,
}

/// Runs rounds on new generators until enough calls were interrupted, and adds them to the report.
pub(crate) fn check(suite: &Suite<'_>, report: &mut Report) -> Result<(), Violation> {
    let max_ids = report.ids + MAX_IDS;
    for seed in 0..MAX_ROUNDS {
        let (ticks, callers, _) = start_for_threads(suite, &suite.schedule(seed), THREADS)?;
        if callers.len() < 2 {
            break;
        }

        let pace = if seed % 4 == 1 { Pace::Slow } else { Pace::Fast };
        round(callers, &ticks, pace, report)?;
        if report.interruptions >= ENOUGH_INTERRUPTIONS || report.ids >= max_ids {
            break;
        }
    }
    Ok(())
}

/// Runs one round, and adds it to the report.
pub(crate) fn round(
    callers: Vec<Caller<'_>>,
    ticks: &ScriptedTicks,
    pace: Pace,
    report: &mut Report,
) -> Result<(), Violation> {
    let mut seeds = SplitMix64::new(report.ids as u64);
    let thread = |caller| {
        let random = SplitMix64::new(seeds.next_u64());
        Thread { caller, ticks, pace, random, call: Call::TryGenerate }
    };
    let mut threads: Vec<_> = callers.into_iter().map(thread).collect();

    report.interruptions += crowd::run(&mut threads, |calls, interruptions| {
        interruptions >= ROUND_INTERRUPTIONS || calls >= ROUND_CALLS
    })?;

    let logs: Vec<Log> = threads.into_iter().map(|thread| thread.caller.log).collect();
    report.ids += check_distinct(&logs)?;
    Ok(())
}

struct Thread<'t, 'a> {
    caller: Caller<'a>,
    ticks: &'t ScriptedTicks,
    pace: Pace,
    random: SplitMix64,
    /// The next call.
    call: Call,
}

impl Member for Thread<'_, '_> {
    fn prepare(&mut self) {
        let bits = self.random.next_u64();
        if bits & 1 == 0 && self.pace == Pace::Fast {
            self.ticks.advance(1);
        }
        self.call = match bits >> 61 {
            0 => Call::TryFill,
            1..4 => Call::Generate,
            _ => Call::TryGenerate,
        };
    }

    fn call(&mut self) -> Result<bool, Violation> {
        match self.caller.call(self.call, 2, self.ticks)? {
            End::Stalled(stall) => {
                self.ticks.advance(1);
                Ok(stall.retry_tick().is_some())
            }
            _ => Ok(true),
        }
    }
}
