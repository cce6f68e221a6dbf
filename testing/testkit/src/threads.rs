//! Runs many threads on one generator, in rounds that are separated by barriers. Checks that all
//! ids are distinct, that each thread's ids increase, and that ids increase from round to round.

use std::sync::Barrier;
use std::thread;

use idgen_core::clock::Ticks;

use crate::expectation::Expectation;
use crate::log::{Log, check_distinct};
use crate::play::start_for_threads;
use crate::suite::Suite;
use crate::violation::ensure;
use crate::worker::{Caller, End};
use crate::{Call, Order, ScriptedTicks, SplitMix64, Violation};

/// How many threads share a generator. When lanes are tested, each lane gets one thread instead.
const THREADS: usize = 8;

/// Number of calls of a thread between two barriers.
const CALLS: usize = 60;

/// The number of rounds. In odd rounds the clock stands still, to check that ids increase from
/// round to round without the help of the clock.
const ROUNDS: usize = 8;

/// The ids that a thread got, by round.
type IdsByRound = Vec<Vec<u128>>;

/// Runs the rounds of a seed, and returns the number of ids.
pub(crate) fn check(suite: &Suite<'_>, seed: u64) -> Result<usize, Violation> {
    let (ticks, mut callers, expectation) =
        start_for_threads(suite, &suite.schedule(seed), THREADS)?;

    let barrier = Barrier::new(callers.len());
    let ids_by_thread: Vec<Result<IdsByRound, Violation>> = thread::scope(|scope| {
        let threads: Vec<_> = (0_u64..)
            .zip(&mut callers)
            .map(|(number, caller)| {
                let random = SplitMix64::new(seed ^ number << 32);
                let ticks = &*ticks;
                let barrier = &barrier;
                scope.spawn(move || run_thread(caller, random, ticks, barrier))
            })
            .collect();
        let joined = threads.into_iter().map(thread::ScopedJoinHandle::join);
        joined
            .map(|made| made.unwrap_or_else(|_| Err(Violation::new("a thread panicked"))))
            .collect()
    });
    let ids_by_thread = ids_by_thread.into_iter().collect::<Result<Vec<_>, _>>()?;

    let logs: Vec<Log> = callers.into_iter().map(|caller| caller.log).collect();
    let ids = check_distinct(&logs)?;
    if suite.scheme.layout.is_time_ordered() {
        logs.iter().try_for_each(Log::check_order)?;
    }

    check_words(&ids_by_thread, &expectation, ticks.highest())?;
    if suite.promise.order == Order::Strict {
        check_rounds(&ids_by_thread, &expectation)?;
    }
    Ok(ids)
}

/// Runs all rounds of one thread. Even after a failure, the thread must still arrive at every
/// barrier, or the other threads would wait forever.
fn run_thread(
    caller: &mut Caller<'_>,
    mut random: SplitMix64,
    ticks: &ScriptedTicks,
    barrier: &Barrier,
) -> Result<IdsByRound, Violation> {
    let mut outcome = Ok(());
    let mut by_round = Vec::new();
    for round in 0..ROUNDS {
        let first = caller.log.ids.len();
        barrier.wait();
        if outcome.is_ok() {
            outcome = one_round(caller, round, &mut random, ticks);
        }
        barrier.wait();
        by_round.push(caller.log.ids[first..].to_vec());
    }
    outcome.map(|()| by_round)
}

fn one_round(
    caller: &mut Caller<'_>,
    round: usize,
    random: &mut SplitMix64,
    ticks: &ScriptedTicks,
) -> Result<(), Violation> {
    let still = round % 2 == 1;
    let calls = if still { CALLS / 10 } else { CALLS };
    for _ in 0..calls {
        let call = match random.below(8) {
            0 if !still => Call::Fill,
            1 if !still => Call::TryFill,
            2 | 3 => Call::Generate,
            _ => Call::TryGenerate,
        };
        let count =
            if call.is_batch() { 1 + usize::try_from(random.below(90)).unwrap_or(0) } else { 1 };

        // A stall is not a failure. Wait for the next tick, but only in rounds in which the clock
        // may move, because waiting advances the scripted clock.
        if let End::Stalled(stall) = caller.call(call, count, ticks)?
            && !still
        {
            ticks.wait_for(stall.retry_tick().unwrap_or(u64::MAX), ticks.tick_length());
        }

        if !still {
            match random.below(40) {
                0 | 1 => ticks.advance(1),
                2 => ticks.back(1),
                _ => {}
            }
            if caller.log.ids.len().is_multiple_of(64) {
                ticks.take_waits();
            }
        }
    }
    Ok(())
}

fn check_words(
    ids_by_thread: &[IdsByRound],
    expectation: &Expectation,
    highest: u64,
) -> Result<(), Violation> {
    for (thread, by_round) in (1_u64..).zip(ids_by_thread) {
        let mut next = 0;
        for &word in by_round.iter().flatten() {
            let position = expectation.grid.position_of(&expectation.check_fields(word)?);
            ensure!(position >= next, "id {word} of thread {thread} is out of order");
            next = position + u128::from(expectation.grid.is_exact());

            let tick = expectation.grid.tick_of(position);
            let last = u128::from(highest) + u128::from(expectation.drift);
            ensure!(
                tick >= expectation.window.start().into() && tick <= last,
                "id {word} of thread {thread} has tick {tick}, which is not between the window's \
                 start {} and {last}",
                expectation.window.start(),
            );
        }
    }
    Ok(())
}

/// Checks that all ids of a round are greater than those of earlier rounds.
fn check_rounds(ids_by_thread: &[IdsByRound], expectation: &Expectation) -> Result<(), Violation> {
    let exact = u128::from(expectation.grid.is_exact());
    let mut next = 0;
    for round in 0..ROUNDS {
        let words = || ids_by_thread.iter().flat_map(|by_round| &by_round[round]);
        let mut greatest = next;
        for &word in words() {
            let position = expectation.grid.position_of(&expectation.grid.layout().unpack(word));
            ensure!(
                position >= next,
                "id {word} is out of order: before the last barrier, another thread had already \
                 got position {}",
                next - exact,
            );
            greatest = greatest.max(position + exact);
        }
        next = greatest;
    }
    Ok(())
}
