//! Provokes races around a reading of the clock: one call is paused in its reading, and another
//! thread overtakes it. A seed decides all steps, so it repeats the run.

use std::thread;

use crate::log::{Log, check_distinct};
use crate::pause::pause;
use crate::play::start_for_threads;
use crate::worker::{Caller, End};
use crate::{Call, Schedule, ScriptedTicks, Suite, Violation};

/// A call is paused in each of its readings in turn, up to this number.
const READINGS: u32 = 4;

/// A larger tick takes too long to fill for each pause.
const MAX_IDS_TO_FILL: u128 = 1 << 13;

/// The state of the generator when the paused call begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Moment {
    FirstCall,
    TickBegins,
    WithinTick,
    LastIdOfTick,
    TickIsFull,
}

impl Moment {
    const fn describe(self) -> &'static str {
        match self {
            Self::FirstCall => "before the first id",
            Self::TickBegins => "at the start of a tick",
            Self::WithinTick => "in the middle of a tick",
            Self::LastIdOfTick => "before the last id of a tick",
            Self::TickIsFull => "after the last id of a tick",
        }
    }
}

/// What a seed decides. Any 30 seeds in a row have all combinations of the first three fields.
#[derive(Clone, Copy, Debug)]
struct Plan {
    moment: Moment,
    /// Whether the next tick begins during the pause.
    tick_passes: bool,
    call: Call,
    ids_per_tick: u128,
}

impl Plan {
    fn of_seed(seed: u64, ids_per_tick: u128) -> Self {
        let can_fill = ids_per_tick <= MAX_IDS_TO_FILL;
        let moment = match seed % 5 {
            0 => Moment::FirstCall,
            1 => Moment::TickBegins,
            3 if can_fill => Moment::LastIdOfTick,
            4 if can_fill => Moment::TickIsFull,
            _ => Moment::WithinTick,
        };
        let call = match seed % 3 {
            0 => Call::TryGenerate,
            1 => Call::Generate,
            _ => Call::TryFill,
        };
        Self { moment, tick_passes: seed % 2 == 1, call, ids_per_tick }
    }

    /// Brings a new generator to the moment.
    fn prepare(&self, caller: &mut Caller<'_>, ticks: &ScriptedTicks) -> Result<(), Violation> {
        let wanted = match self.moment {
            Moment::FirstCall => 0,
            Moment::TickBegins | Moment::WithinTick => 2,
            Moment::LastIdOfTick => self.ids_per_tick - 1,
            Moment::TickIsFull => self.ids_per_tick,
        };

        let wanted = usize::try_from(wanted).unwrap_or(0);
        while caller.log.ids.len() < wanted {
            let left = wanted - caller.log.ids.len();
            if !matches!(caller.call(Call::TryFill, left, ticks)?, End::Done) {
                break;
            }
        }

        if self.moment == Moment::TickBegins {
            ticks.advance(1);
        }
        Ok(())
    }
}

/// Runs the races of a seed. Returns how many calls were paused.
pub(crate) fn check(suite: &Suite<'_>, seed: u64) -> Result<usize, Violation> {
    let plan = Plan::of_seed(seed, suite.grid().per_tick());
    let schedule = suite.schedule(seed);
    let mut pauses = 0;
    for reading in 1..=READINGS {
        let paused = race(suite, &schedule, &plan, reading).map_err(|violation| {
            Violation::new(format!(
                "{violation}\n  {}, thread 1 was paused in reading {reading} of the clock, while \
                 {}thread 2 made calls",
                plan.moment.describe(),
                if plan.tick_passes { "the next tick began and " } else { "" },
            ))
        })?;
        if !paused {
            break;
        }
        pauses += 1;
    }
    Ok(pauses)
}

/// Runs one race on a new generator. Returns `false` if the call has no such reading, or the
/// generator has only one lane.
fn race(
    suite: &Suite<'_>,
    schedule: &Schedule,
    plan: &Plan,
    reading: u32,
) -> Result<bool, Violation> {
    let (ticks, mut callers, _) = start_for_threads(suite, schedule, 2)?;
    let ticks = &*ticks;
    let [slow, fast, ..] = &mut callers[..] else { return Ok(false) };
    plan.prepare(fast, ticks)?;

    let (pause, passage) = pause();
    let paused = thread::scope(|scope| {
        let held = scope.spawn(|| ticks.pausing(reading, pause, || slow.call(plan.call, 2, ticks)));
        let passed = passage.pass(|| {
            ticks.advance(plan.tick_passes.into());
            fast.call(plan.call, 2, ticks)?;
            fast.call(Call::TryGenerate, 1, ticks)
        });
        held.join().map_err(|_| Violation::new("a thread panicked"))??;
        passed.transpose().map(|passed| passed.is_some())
    })?;

    // If the race has set the generator back, only later calls repeat an id.
    for _ in 0..2 {
        for _ in 0..4 {
            fast.call(Call::TryGenerate, 1, ticks)?;
        }
        ticks.advance(1);
    }

    let logs: Vec<Log> = callers.into_iter().map(|caller| caller.log).collect();
    check_distinct(&logs)?;
    Ok(paused)
}
