//! Checks for generators that rely on random bits. Such generators do not coordinate, so a
//! duplicate between two of them is unlikely, but not impossible.

use core::fmt;
use core::time::Duration;
use std::sync::Arc;
use std::thread;

use idgen_core::generator::Generator;
use idgen_core::{Id, IdScheme, UnixTime};

use crate::crowd::{self, ENOUGH_INTERRUPTIONS};
use crate::interrupt::{self, Pace};
use crate::log::{Log, check_distinct};
use crate::violation::ensure;
use crate::worker::{Caller, Typed};
use crate::{Call, Order, Report, ScriptedTicks, SplitMix64, Violation};

/// How many generators exist at the same time. They stand for processes that do not coordinate.
const GENERATORS: u64 = 6;

/// Number of events: ids, restarts, and steps of the clock.
const EVENTS: usize = 20_000;

/// In the concurrent test, `THREADS` threads share one generator for `ROUNDS` rounds. Each thread
/// takes at least `CALLS` ids per round.
const THREADS: u64 = 4;
const ROUNDS: u64 = 6;
const CALLS: usize = 2_000;

/// The most rounds in which threads interrupt each other's calls.
const INTERRUPTED_ROUNDS: usize = 10;

/// Checks a generator that relies on random bits for distinct ids, and has no node id and no
/// windows.
///
/// The check runs several independent generators on one clock, which jumps ahead, steps back and
/// stands still. It also restarts some of the generators, and shares a generator between many
/// threads. A pass prints a [`Report`].
///
/// If each generator promises to issue its ids in order, pass that promise as `order`.
///
/// The check cannot measure how likely independent generators are to repeat an id. Compute that
/// with [`collision_probability`](idgen_core::random::collision_probability).
///
/// # Panics
/// If a generator fails, or if an id is repeated, is out of order or does not fit the scheme.
///
/// # Example
/// ```
/// use idgen_core::generator::Drawn;
/// # use idgen_core::{IdScheme, Timebase, layout::{Field, Kind, Layout}, text::Form};
/// # struct Token;
/// # impl IdScheme for Token {
/// #     type Word = u128;
/// #     const NAME: &'static str = "token";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Version(1), 4), Field::new(Kind::Random, 60),
/// #         Field::new(Kind::Random, 64).named("more")]);
/// #     const TIMEBASE: Option<Timebase> = None;
/// #     const TEXT: Form = Form::Hex;
/// # }
/// idgen_testkit::drawn(None, |_ticks| Ok::<_, core::convert::Infallible>(Drawn::<Token>::new()));
/// ```
pub fn drawn<G, E>(order: Option<Order>, make: impl Fn(Arc<ScriptedTicks>) -> Result<G, E>)
where
    G: Generator,
    E: fmt::Debug,
{
    let ticks = ticks::<G::Scheme>();
    let make = || match make(Arc::clone(&ticks)) {
        Ok(ids) => ids,
        Err(error) => panic!("no generator was made: {error:?}"),
    };
    match check(&make, &ticks, order) {
        Ok(report) => report.print(),
        Err(violation) => panic!("{violation}"),
    }
}

fn check<G: Generator>(
    make: &impl Fn() -> G,
    ticks: &ScriptedTicks,
    order: Option<Order>,
) -> Result<Report, Violation> {
    let mut report = Report::new(G::Scheme::NAME);
    let mut logs = Vec::new();
    independent(make, ticks, &mut logs)?;
    let ids = Arc::new(make());
    let rounds = threads(&*ids, ticks, order, &mut logs);
    // A repeated id is the worst fault, so it is reported in place of any other.
    report.ids = check_distinct(&logs)?;
    rounds?;
    if order.is_some() {
        logs.iter().try_for_each(Log::check_order)?;
    }
    for _ in 0..INTERRUPTED_ROUNDS {
        let workers = (0..crowd::THREADS).map(|_| Box::new(Typed::over(Arc::clone(&ids))) as _);
        interrupt::round(Caller::for_threads(workers.collect()), ticks, Pace::Fast, &mut report)?;
        if report.interruptions >= ENOUGH_INTERRUPTIONS {
            break;
        }
    }
    Ok(report)
}

/// Makes a scripted clock that starts in 2023, so that it can jump in both directions.
fn ticks<S: IdScheme>() -> Arc<ScriptedTicks> {
    let length = S::TIMEBASE.map_or(Duration::from_millis(1), |base| base.tick());
    let noon = UnixTime::from_seconds(1_700_000_000);
    Arc::new(ScriptedTicks::new(S::TIMEBASE.map_or(0, |base| base.nearest_tick(noon)), length))
}

fn independent<G: Generator>(
    make: &impl Fn() -> G,
    ticks: &ScriptedTicks,
    logs: &mut Vec<Log>,
) -> Result<(), Violation> {
    let mut random = SplitMix64::new(1);
    let start = |index: u64| (Log::new(format!("generator {}", index + 1)), make());
    let mut alive: Vec<(Log, G)> = (0..GENERATORS).map(start).collect();
    for life in GENERATORS.. {
        for _ in 0..EVENTS / 20 {
            let which = random.below(GENERATORS);
            let (log, ids) = &mut alive[usize::try_from(which).unwrap_or(0)];
            one_or_several(ids, ticks, &mut random, log)?;
            match random.below(30) {
                0 => ticks.advance(1 + random.below(3)),
                1 => ticks.back(random.below(3)),
                _ => {}
            }
        }
        if life == GENERATORS + 20 {
            break;
        }
        // One generator ends and another begins. Sometimes the clock is set back by an hour in
        // between.
        let hour = 3_600_000_000_000 / ticks.tick_length().as_nanos().max(1);
        if random.below(4) == 0 {
            ticks.back(u64::try_from(hour).unwrap_or(0));
        }
        let which = usize::try_from(random.below(GENERATORS)).unwrap_or(0);
        logs.push(core::mem::replace(&mut alive[which], start(life)).0);
    }
    logs.extend(alive.into_iter().map(|(log, _)| log));
    Ok(())
}

/// Generates one id or a batch, and logs it.
fn one_or_several<G: Generator>(
    ids: &G,
    ticks: &ScriptedTicks,
    random: &mut SplitMix64,
    log: &mut Log,
) -> Result<(), Violation> {
    let failed = |error: &dyn fmt::Display| Violation::new(format!("no id was generated: {error}"));
    let call = if random.below(4) == 0 { Call::Batch } else { Call::Generate };
    log.begin(call, ticks.shown());
    let made = match call {
        Call::Batch => ids
            .generate_batch(1 + usize::try_from(random.below(100)).unwrap_or(0))
            .map_err(|error| failed(&error))?,
        _ => vec![ids.generate().map_err(|error| failed(&error))?],
    };
    for id in made {
        log.ids.push(word_of(id)?);
    }
    Ok(())
}

fn word_of<S: IdScheme>(id: Id<S>) -> Result<u128, Violation> {
    let word = id.word().into();
    let checked = S::LAYOUT.check(word);
    ensure!(checked.is_ok(), "{word} is not a {} id: {checked:?}", S::NAME);
    Ok(word)
}

fn threads<G: Generator>(
    ids: &G,
    ticks: &ScriptedTicks,
    order: Option<Order>,
    logs: &mut Vec<Log>,
) -> Result<(), Violation> {
    let first_log = logs.len();
    logs.extend((1..=THREADS).map(|thread| Log::new(format!("thread {thread}"))));
    let logs = &mut logs[first_log..];
    let mut highest = 0;
    for round in 0..ROUNDS {
        let firsts: Vec<usize> = logs.iter().map(|log| log.ids.len()).collect();
        thread::scope(|scope| {
            let threads: Vec<_> = (0..THREADS)
                .zip(&mut *logs)
                .map(|(thread, log)| {
                    scope.spawn(move || {
                        let mut random = SplitMix64::new(round << 32 | thread);
                        let end = log.ids.len() + CALLS;
                        while log.ids.len() < end {
                            one_or_several(ids, ticks, &mut random, log)?;
                            if random.below(100) == 0 {
                                ticks.advance(1);
                            }
                        }
                        Ok(())
                    })
                })
                .collect();
            let joined: Vec<_> = threads.into_iter().map(thread::ScopedJoinHandle::join).collect();
            joined.into_iter().try_for_each(|made| {
                made.unwrap_or_else(|panic| Err(Violation::of_panic("a call", &*panic)))
            })
        })?;
        let before = highest;
        for (log, first) in logs.iter().zip(firsts) {
            for &word in &log.ids[first..] {
                ensure!(
                    order != Some(Order::Strict) || word > before,
                    "id {word} is out of order: its thread began after {before} was issued"
                );
                highest = highest.max(word);
            }
        }
    }
    Ok(())
}
