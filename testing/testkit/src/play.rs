//! Applies the events of a schedule (calls, clock faults and restarts) to a generator, and compares
//! each answer with what a model of the generator predicts.

use core::time::Duration;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use idgen_core::Window;
use idgen_core::clock::Ticks;

use crate::expectation::{Expectation, Seen};
use crate::log::{Log, check_distinct};
use crate::suite::Suite;
use crate::violation::ensure;
use crate::worker::{Caller, End, Workers};
use crate::{Call, Event, Schedule, ScriptedTicks, Setup, Violation};

/// Ids that `Event::Exhaust` asks for at once.
const CHUNK: usize = 1_000;

/// `Event::Exhaust` ends after more than this many ids.
const MAX_IDS: usize = 132_000;

/// Number of ticks that a generator may wait for an id.
const MAX_WAIT_TICKS: u32 = 8;

/// A schedule that is being played.
pub(crate) struct Play<'s, 'a> {
    suite: &'s Suite<'a>,
    schedule: &'s Schedule,
    ticks: Arc<ScriptedTicks>,
    /// The logs of the generators that have ended.
    logs: Vec<Log>,
    /// How many times the generator has been restarted.
    crashes: u64,
    /// The number of calls so far. It decides which worker makes the next call.
    calls: usize,
    /// The number of ids so far.
    ids: usize,
    callers: Vec<Caller<'a>>,
    expectation: Expectation,
}

impl<'s, 'a> Play<'s, 'a> {
    pub(crate) fn begin(suite: &'s Suite<'a>, schedule: &'s Schedule) -> Result<Self, Violation> {
        let ticks = Arc::new(ScriptedTicks::new(schedule.start_tick, tick_length(suite)));
        let end = schedule.start_tick.saturating_add(schedule.window_ticks);
        let window = Window::new(schedule.start_tick, end)
            .map_err(|error| Violation::new(format!("the schedule has no window: {error}")))?;
        let (workers, expectation) = start(suite, schedule, &ticks, window, 1)?;

        Ok(Self {
            suite,
            schedule,
            ticks,
            logs: Vec::new(),
            crashes: 0,
            calls: 0,
            ids: 0,
            callers: callers(workers, 0),
            expectation,
        })
    }

    /// Plays one event. Returns `false` if no event can follow, because the layout has no tick left
    /// for another generator.
    pub(crate) fn play_event(&mut self, event: Event) -> Result<bool, Violation> {
        match event {
            Event::Advance(count) => self.ticks.advance(count),
            Event::Back(count) => self.ticks.back(count),
            Event::Jump(tick) => self.ticks.set(tick),
            Event::Settle => self.ticks.set(self.expectation.window.start()),
            Event::Freeze => self.ticks.freeze(),
            Event::Thaw => self.ticks.thaw(),
            Event::Call(call, count) if call.is_batch() && !self.only_tries() => {
                self.call(call, count)?;
            }
            Event::Call(call, count) => {
                for _ in 0..count {
                    // A lane makes a batch one id at a time. Like any batch, it ends at a stall.
                    if matches!(self.call(call, 1)?, End::Stalled(_)) && call.is_batch() {
                        break;
                    }
                }
            }
            Event::Exhaust => self.exhaust()?,
            Event::Poll(count) => {
                for i in 0..count {
                    let call = if i % 2 == 0 { Call::TryGenerate } else { Call::TryFill };
                    self.call(call, 1 + i % 3)?;
                }
            }
            Event::Restart(length) => return self.restart(length),
        }
        Ok(true)
    }

    /// Checks the ids of all events so far for repeats and for order, and returns their number.
    pub(crate) fn finish(mut self) -> Result<usize, Violation> {
        self.end_generator();
        let ids = check_distinct(&self.logs)?;
        if self.suite.scheme.layout.is_time_ordered() {
            self.logs.iter().try_for_each(Log::check_order)?;
        }
        Ok(ids)
    }

    fn end_generator(&mut self) {
        self.logs.extend(self.callers.drain(..).map(|caller| caller.log));
    }

    fn only_tries(&self) -> bool {
        self.callers.iter().all(|caller| caller.worker.only_tries())
    }

    /// Makes one call with the worker that is next in turn.
    fn call(&mut self, call: Call, count: usize) -> Result<End, Violation> {
        let turn = self.calls % self.callers.len();
        self.calls += 1;
        let caller = &mut self.callers[turn];

        let first = caller.log.ids.len();
        let before = self.ticks.now();
        let end = caller.call(call, count, &self.ticks)?;
        self.ids += caller.log.ids.len() - first;
        let waited = self.ticks.take_waits().iter().map(|wait| wait.waited).sum();

        let seen = Seen {
            worker: turn,
            call,
            before,
            after: self.ticks.now(),
            waited,
            words: &caller.log.ids[first..],
            end: &end,
        };
        self.expectation
            .check(&seen)
            .map_err(|violation| in_call(&violation, call, count, before))?;
        Ok(end)
    }

    fn exhaust(&mut self) -> Result<(), Violation> {
        let room = self.expectation.room(self.ticks.now());
        let first = self.ids;
        let mut count = CHUNK;
        while self.ids - first <= MAX_IDS {
            let before = self.ids;
            if let End::Stalled(_) = self.call(Call::TryFill, count)? {
                return Ok(());
            }
            // A generator may fill only a few ids in each call. Large buffers would waste time.
            count = CHUNK.min(2 * (self.ids - before));
        }

        ensure!(
            room >= MAX_IDS as u128,
            "there was room for {room} ids, and after {MAX_IDS} there was no stall",
        );
        Ok(())
    }

    fn restart(&mut self, length: u64) -> Result<bool, Violation> {
        let start_tick = self.expectation.window.end().max(self.ticks.now());
        let has_ticks_left = u128::from(start_tick) < self.expectation.grid.end_tick();
        let window = match Window::new(start_tick, start_tick.saturating_add(length)) {
            Ok(window) if has_ticks_left => window,
            _ => return Ok(false),
        };

        self.crashes += 1;
        self.end_generator();
        let (workers, expectation) = start(self.suite, self.schedule, &self.ticks, window, 1)?;
        self.callers = callers(workers, self.crashes);
        self.expectation = expectation;
        Ok(true)
    }
}

/// Wraps each of a generator's workers in a `Caller`. `restarts` is used to name the generator.
fn callers(workers: Workers<'_>, restarts: u64) -> Vec<Caller<'_>> {
    let generator = format!("generator {}", restarts + 1);
    let has_lanes = workers.len() > 1;
    let name =
        |lane| if has_lanes { format!("lane {lane} of {generator}") } else { generator.clone() };
    (1..).zip(workers).map(|(lane, worker)| Caller { worker, log: Log::new(name(lane)) }).collect()
}

fn tick_length(suite: &Suite<'_>) -> Duration {
    suite.scheme.timebase.map_or(Duration::from_millis(1), |base| base.tick())
}

/// Makes a clock, and a generator for this number of threads. Its window has no end, and begins far
/// from the end of the layout.
pub(crate) fn start_for_threads<'a>(
    suite: &Suite<'a>,
    schedule: &Schedule,
    threads: usize,
) -> Result<(Arc<ScriptedTicks>, Vec<Caller<'a>>, Expectation), Violation> {
    let start_tick = schedule.start_tick / 2 + 1;
    let ticks = Arc::new(ScriptedTicks::new(start_tick, tick_length(suite)));
    let window = Window::from_start(start_tick);
    let (workers, expectation) = start(suite, schedule, &ticks, window, threads)?;
    Ok((ticks, Caller::for_threads(workers), expectation))
}

/// Makes a generator with this number of workers, and the model that predicts its behaviour.
pub(crate) fn start<'a>(
    suite: &Suite<'a>,
    schedule: &Schedule,
    ticks: &Arc<ScriptedTicks>,
    window: Window,
    workers: usize,
) -> Result<(Workers<'a>, Expectation), Violation> {
    let setup = Setup {
        ticks: Arc::clone(ticks),
        window,
        node: schedule.node,
        block_bits: suite.promise.block_bits,
        max_drift_ticks: schedule.max_drift_ticks,
        max_wait: ticks.tick_length() * MAX_WAIT_TICKS,
    };
    let max_wait = setup.max_wait;

    let made = catch_unwind(AssertUnwindSafe(|| (suite.make)(setup, workers)));
    let workers = made
        .map_err(|panic| Violation::of_panic("making the generator", &*panic))?
        .map_err(|error| {
            Violation::new(format!(
                "could not build a generator for node id {} and the window {}..{}: {error}\n \
                 `idgen_testkit::any_scheme` chooses the generators that suit a layout",
                schedule.node,
                window.start(),
                window.end(),
            ))
        })?;
    ensure!(!workers.is_empty(), "no lanes were made");

    let mut expectation = Expectation::with_constants(suite.grid(), suite.scheme.name, window);
    expectation.node = schedule.node;
    expectation.block_bits = suite.promise.block_bits;
    expectation.drift = match suite.scheme.timebase {
        // A scheme without a timebase has no clock to run ahead of, so allow any drift. Only the
        // end of the window limits its ids.
        None => u64::MAX,
        Some(_) if suite.promise.borrows => schedule.max_drift_ticks,
        Some(_) => 0,
    };
    expectation.max_wait = max_wait;
    expectation.tick_length = ticks.tick_length();
    expectation.slack = u128::from(suite.promise.max_skip) * workers.len() as u128;

    let expectation = expectation.begin(workers.len(), ticks.now());
    Ok((workers, expectation))
}

fn in_call(violation: &Violation, call: Call, count: usize, tick: u64) -> Violation {
    Violation::new(format!("{violation}\n  in {call:?} of {count}, at tick {tick}"))
}
