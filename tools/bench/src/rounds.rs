//! Runs contenders in turn, in several rounds.

use std::hint::black_box;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::Figures;

/// A function to measure. It generates ids, or other results that can be counted.
pub struct Contender<'c> {
    name: String,
    /// Number of ids that a call generates.
    ids_per_call: u64,
    /// Least number of calls in a turn. With fewer calls, the time to start threads would distort
    /// the result.
    at_least: u64,
    /// Greatest number of calls in a turn. With more calls, the generator would run out of ids.
    at_most: u64,
    /// The most ids per second that the generator's layout allows, if it has a limit.
    pub(crate) layout_limit: Option<f64>,
    run: Box<dyn FnMut(u64) -> Duration + 'c>,
}

impl<'c> Contender<'c> {
    /// Creates a contender from a function that generates one id per call.
    pub fn calling<R>(name: impl Into<String>, mut make: impl FnMut() -> R + 'c) -> Self {
        Self::timing(name, 1, move |calls| timed(|| (0..calls).for_each(|_| look(&make()))))
    }

    /// A contender that times itself: `run` gets a number of calls, makes them, and returns how
    /// long they took. Each call generates `ids_per_call` ids.
    pub fn timing(
        name: impl Into<String>,
        ids_per_call: u64,
        run: impl FnMut(u64) -> Duration + 'c,
    ) -> Self {
        let run = Box::new(run);
        Self {
            name: name.into(),
            ids_per_call,
            at_least: 1,
            at_most: 1 << 40,
            layout_limit: None,
            run,
        }
    }

    /// Sets the least number of calls in a turn (one timed run).
    ///
    /// Use this if the contender starts threads in each turn. With too few calls, the turn would
    /// end before the operating system has spread the threads over the cores.
    #[must_use]
    pub fn at_least(mut self, calls: u64) -> Self {
        self.at_least = calls;
        self
    }

    /// Sets the greatest number of calls in a turn (one timed run).
    ///
    /// Use this if the generator has only a limited number of ids available at once. With more
    /// calls, the turn would measure how long the generator waits for the clock.
    #[must_use]
    pub fn at_most(mut self, calls: u64) -> Self {
        self.at_most = calls.max(1);
        self
    }

    /// The name of the contender.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Number of ids that a call generates.
    #[must_use]
    pub fn a_call(&self) -> u64 {
        self.ids_per_call
    }

    /// Makes this many calls, and returns how long they took. If they are more than
    /// [`at_most`](Self::at_most) allows, they take several turns.
    pub fn run(&mut self, calls: u64) -> Duration {
        let whole: Duration = (0..calls / self.at_most).map(|_| (self.run)(self.at_most)).sum();
        match calls % self.at_most {
            0 => whole,
            rest => whole + (self.run)(rest),
        }
    }

    /// Returns how many calls fill a turn of this length.
    fn calls_in(&mut self, slice: Duration) -> u64 {
        let mut calls = self.at_least.min(self.at_most);
        // The first call may start a generator, or wake an idle lease.
        self.run(calls);
        loop {
            let mut took = self.run(calls);
            if took >= slice / 4 {
                // Another process may have slowed this run down, which would make all turns too
                // short. So run again, and keep the faster time.
                took = took.min(self.run(calls));
            }
            if took >= slice / 4 || calls >= self.at_most {
                let nanos = took.as_nanos().max(1);
                let fit = u128::from(calls) * slice.as_nanos() / nanos;
                let fit = u64::try_from(fit).unwrap_or(calls).max(self.at_least);
                return fit.min(self.at_most);
            }
            calls = (calls * 4).min(self.at_most);
        }
    }
}

impl std::fmt::Debug for Contender<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Contender").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The length of a measurement.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// Number of rounds. Each contender has one turn in each round.
    pub rounds: u32,
    /// Length of a turn.
    pub slice: Duration,
}

impl Plan {
    /// For published figures.
    pub const FULL: Self = Self { rounds: 41, slice: Duration::from_millis(4) };

    /// For a quick overview.
    pub const QUICK: Self = Self { rounds: 9, slice: Duration::from_millis(2) };
}

/// Measures the contenders in turn, and returns the figures of each. The callback `turn` is called
/// after each turn.
///
/// Each contender first warms up with a run that is not measured.
pub fn compare(
    contenders: &mut [Contender<'_>],
    plan: &Plan,
    mut turn: impl FnMut(),
) -> Vec<Figures> {
    let mut figures: Vec<_> = contenders
        .iter()
        .map(|contender| Figures::new(contender.name.clone(), contender.layout_limit))
        .collect();
    let calls: Vec<_> =
        contenders.iter_mut().map(|contender| contender.calls_in(plan.slice)).collect();

    for _ in 0..plan.rounds {
        for ((contender, calls), figures) in contenders.iter_mut().zip(&calls).zip(&mut figures) {
            let nanos = contender.run(*calls).as_nanos();
            figures.push(nanos as f64 / (calls * contender.ids_per_call) as f64);
            turn();
        }
    }
    figures
}

/// [`black_box`] by reference: keeps the compiler from optimising a value away, without moving the
/// value.
///
/// Passing the value itself to [`black_box`] would copy it, and the copy can cost more than making
/// an id. The reason is that a 128-bit id is written to memory in two halves, and reading it back
/// in one piece stalls the CPU. So this function passes a reference.
#[inline(always)]
pub fn look<R: ?Sized>(made: &R) {
    black_box(made);
}

/// Returns how long the work took. The cost of reading the clock is subtracted, because it would
/// distort the result if the work generates only a few ids.
pub fn timed(work: impl FnOnce()) -> Duration {
    let clock = clock_cost();
    timed_with_clock(work).saturating_sub(clock)
}

fn timed_with_clock(work: impl FnOnce()) -> Duration {
    let start = SystemClock.monotonic();
    work();
    SystemClock.monotonic().saturating_sub(start)
}

/// Returns the overhead of timing: how long it takes to read the clock twice. This is the median of
/// many measurements, and is computed only once.
#[must_use]
pub fn clock_cost() -> Duration {
    /// The cached cost in nanoseconds, plus 1 so that 0 can mean "not measured yet". If two threads
    /// measure it at the same time, either result is fine.
    static COST: AtomicU64 = AtomicU64::new(0);
    if let Some(known) = COST.load(Ordering::Relaxed).checked_sub(1) {
        return Duration::from_nanos(known);
    }

    let mut costs: Vec<_> = (0..1_001).map(|_| timed_with_clock(|| ())).collect();
    costs.sort_unstable();
    let cost = costs[costs.len() / 2];
    COST.store(u64::try_from(cost.as_nanos()).unwrap_or(0) + 1, Ordering::Relaxed);
    cost
}

/// A barrier: all threads begin when the last thread has arrived. The threads do not sleep while
/// they wait, because a sleeping thread would start late.
#[derive(Debug)]
pub struct Start {
    threads: u32,
    running: AtomicU32,
}

impl Start {
    /// A barrier for this many threads.
    #[must_use]
    pub const fn of(threads: u32) -> Self {
        Self { threads, running: AtomicU32::new(0) }
    }

    /// Waits until all threads have called this method.
    pub fn wait(&self) {
        self.running.fetch_add(1, Ordering::Relaxed);
        while self.running.load(Ordering::Relaxed) < self.threads {
            thread::yield_now();
        }
    }
}

/// Makes `count` calls in total on this many threads, which begin at the same time. Returns how
/// long they took.
pub fn on_threads(threads: u32, count: u64, make: &(impl Fn() + Sync)) -> Duration {
    on_threads_with(threads, count, || (), &|()| make())
}

/// As `on_threads`, but each thread calls `make` with its own state, which `own` creates.
///
/// The threads wait for each other at a [`Start`] barrier, so that they really run in parallel.
/// Without the barrier, they would often run one after the other on the same core.
///
/// The time is measured from the start of the first thread to the end of the last. The threads read
/// the clock themselves, because the calling thread may not be scheduled while they run.
pub fn on_threads_with<O>(
    threads: u32,
    count: u64,
    own: impl Fn() -> O + Sync,
    make: &(impl Fn(&mut O) + Sync),
) -> Duration {
    let start = Start::of(threads);
    let each = count.div_ceil(u64::from(threads.max(1)));
    let work = || {
        let mut own = own();
        start.wait();
        let began = SystemClock.monotonic();
        (0..each).for_each(|_| make(&mut own));
        (began, SystemClock.monotonic())
    };

    thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let join = |worker: thread::ScopedJoinHandle<'_, _>| {
            // If a thread has panicked, the measurement is invalid, so pass the panic on.
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        let times = workers.into_iter().map(join);
        let whole = times.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)));
        whole.map_or(Duration::ZERO, |(began, ended)| ended - began)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_contender_has_a_turn_in_each_round() {
        let mut turns = 0;
        let mut contenders =
            ["a", "b", "c"].map(|name| Contender::timing(name, 10, Duration::from_micros));
        let figures = compare(&mut contenders, &Plan::QUICK, || turns += 1);
        assert_eq!(turns, 3 * Plan::QUICK.rounds);
        for figures in figures {
            assert!((figures.nanos() - 100.0).abs() < 1e-6, "{figures:?}");
        }
    }

    /// A call takes 10 ns, and each turn has an overhead of 20 µs. One run takes 30 ms longer.
    #[test]
    fn one_slow_run_at_the_start_does_not_shorten_the_turns() {
        for slow_run in 0..4 {
            let mut runs = 0..;
            let run = |calls| {
                let delay = if runs.next() == Some(slow_run) { 30_000_000 } else { 0 };
                Duration::from_nanos(delay + 20_000 + 10 * calls)
            };
            let figures = compare(&mut [Contender::timing("lease", 1, run)], &Plan::QUICK, || ());
            assert!(figures[0].nanos() < 11.0, "run {slow_run}: {figures:?}");
        }
    }

    #[test]
    fn threads_make_the_requested_number_of_calls() {
        let made = AtomicU64::new(0);
        on_threads(4, 1_000, &|| _ = made.fetch_add(1, Ordering::Relaxed));
        assert_eq!(made.into_inner(), 1_000);
    }
}
