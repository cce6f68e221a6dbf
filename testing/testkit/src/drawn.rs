//! Checks for generators that rely on random bits. Such generators do not coordinate, so a
//! duplicate between two of them is unlikely, but not impossible.

use core::fmt;
use core::time::Duration;
use std::sync::Arc;
use std::thread;

use idgen_core::generator::{AnyGenerator, BuildError, ErasedGenerator, Generator};
use idgen_core::{Scheme, UnixTime};

use crate::crowd::{self, ENOUGH_INTERRUPTIONS};
use crate::interrupt::{self, Pace};
use crate::log::{Log, check_distinct};
use crate::schedule::Limits;
use crate::violation::ensure;
use crate::worker::{Caller, End, Erased, Typed, Worker};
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

/// Checks a random generator: one that relies on random bits for uniqueness, and has no node id or
/// windows.
///
/// The check runs several independent generators on one clock, which jumps ahead, steps back and
/// stands still. It also restarts some of the generators, and shares a generator between many
/// threads. If the generator passes, the check prints a [`Report`].
///
/// If each generator promises to issue its ids in order, pass that promise as `order`.
///
/// The check cannot measure how likely independent generators are to repeat an id. Compute that
/// with [`collision_probability`](idgen_core::random::collision_probability).
///
/// # Panics
/// Panics if a generator fails, or if an id is repeated, is out of order or does not fit the
/// scheme.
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
#[doc(alias = "random")]
pub fn drawn<G, E>(order: Option<Order>, make: impl Fn(Arc<ScriptedTicks>) -> Result<G, E>)
where
    G: Generator,
    E: fmt::Debug,
{
    run(&Scheme::of::<G::Scheme>(), order, |ticks| {
        let ids = Arc::new(expect_built(make(ticks)));
        Box::new(move || Box::new(Typed::over(Arc::clone(&ids))))
    });
}

/// [`drawn`] for a scheme that is known only at run time. Its generators promise no order.
pub(crate) fn drawn_erased(
    scheme: &Scheme,
    make: impl Fn(Arc<ScriptedTicks>) -> Result<AnyGenerator, BuildError>,
) {
    run(scheme, None, |ticks| {
        let ids: Arc<dyn ErasedGenerator> = Arc::new(expect_built(make(ticks)));
        Box::new(move || Box::new(Erased(Arc::clone(&ids))))
    });
}

/// A generator under test. Each call returns another worker for it.
type Subject<'a> = Box<dyn Fn() -> Box<dyn Worker + Send + 'a> + 'a>;

fn expect_built<G>(generator: Result<G, impl fmt::Debug>) -> G {
    generator.unwrap_or_else(|error| panic!("could not build the generator: {error:?}"))
}

fn run<'a>(
    scheme: &Scheme,
    order: Option<Order>,
    make: impl Fn(Arc<ScriptedTicks>) -> Subject<'a>,
) {
    let ticks = ticks(scheme);
    match check(scheme, &|| make(Arc::clone(&ticks)), &ticks, order) {
        Ok(report) => report.print(),
        Err(violation) => panic!("{violation}"),
    }
}

fn check<'a>(
    scheme: &Scheme,
    make: &dyn Fn() -> Subject<'a>,
    ticks: &ScriptedTicks,
    order: Option<Order>,
) -> Result<Report, Violation> {
    let mut report = Report::new(scheme.name);
    let mut logs = Vec::new();
    independent(scheme, make, ticks, &mut logs)?;

    let shared = make();
    let caller = |name| Caller { worker: shared(), log: Log::new(format!("thread {name}")) };
    let mut callers: Vec<_> = (1..=THREADS).map(caller).collect();
    let rounds = threads(scheme, &mut callers, ticks, order);
    logs.extend(callers.into_iter().map(|caller| caller.log));

    // A repeated id is the worst fault, so it is reported in place of any other.
    report.ids = check_distinct(&logs)?;
    rounds?;
    if order.is_some() {
        logs.iter().try_for_each(Log::check_order)?;
    }

    for _ in 0..INTERRUPTED_ROUNDS {
        let workers = (0..crowd::THREADS).map(|_| shared());
        interrupt::round(Caller::for_threads(workers.collect()), ticks, Pace::Fast, &mut report)?;
        if report.interruptions >= ENOUGH_INTERRUPTIONS {
            break;
        }
    }
    Ok(report)
}

/// Makes a scripted clock that starts in 2023, so that it can jump in both directions. If the layout
/// ends before that or soon after, the clock starts in the middle of the layout's ticks.
fn ticks(scheme: &Scheme) -> Arc<ScriptedTicks> {
    let length = scheme.timebase.map_or(Duration::from_millis(1), |base| base.tick());
    let noon = UnixTime::from_seconds(1_700_000_000);
    let middle = Limits::for_scheme(scheme, 0).middle();
    let start = scheme.timebase.map_or(0, |base| base.nearest_tick(noon).min(middle));
    Arc::new(ScriptedTicks::new(start, length))
}

fn independent<'a>(
    scheme: &Scheme,
    make: &dyn Fn() -> Subject<'a>,
    ticks: &ScriptedTicks,
    logs: &mut Vec<Log>,
) -> Result<(), Violation> {
    let mut random = SplitMix64::new(1);
    let start =
        |index: u64| Caller { worker: make()(), log: Log::new(format!("generator {}", index + 1)) };
    let mut alive: Vec<_> = (0..GENERATORS).map(start).collect();

    for generator_index in GENERATORS.. {
        for _ in 0..EVENTS / 20 {
            let which = random.below(GENERATORS);
            let caller = &mut alive[usize::try_from(which).unwrap_or(0)];
            one_or_several(scheme, caller, ticks, &mut random)?;
            match random.below(30) {
                0 => ticks.advance(1 + random.below(3)),
                1 => ticks.back(random.below(3)),
                _ => {}
            }
        }

        if generator_index == GENERATORS + 20 {
            break;
        }

        // One generator ends and another begins. Sometimes the clock is set back by an hour in
        // between.
        let hour = 3_600_000_000_000 / ticks.tick_length().as_nanos().max(1);
        if random.below(4) == 0 {
            ticks.back(u64::try_from(hour).unwrap_or(0));
        }

        let which = usize::try_from(random.below(GENERATORS)).unwrap_or(0);
        logs.push(core::mem::replace(&mut alive[which], start(generator_index)).log);
    }
    logs.extend(alive.into_iter().map(|caller| caller.log));
    Ok(())
}

/// Generates one id or a batch, and logs it.
fn one_or_several(
    scheme: &Scheme,
    caller: &mut Caller<'_>,
    ticks: &ScriptedTicks,
    random: &mut SplitMix64,
) -> Result<(), Violation> {
    let first = caller.log.ids.len();
    let end = match random.below(4) {
        0 => {
            caller.call(Call::Batch, 1 + usize::try_from(random.below(100)).unwrap_or(0), ticks)?
        }
        _ => caller.call(Call::Generate, 1, ticks)?,
    };

    if let End::Failed { error, .. } = end {
        return Err(Violation::new(format!("no id was generated: {error}")));
    }
    for &word in &caller.log.ids[first..] {
        let checked = scheme.layout.check(word);
        ensure!(checked.is_ok(), "{word} is not a {} id: {checked:?}", scheme.name);
    }
    Ok(())
}

fn threads(
    scheme: &Scheme,
    callers: &mut [Caller<'_>],
    ticks: &ScriptedTicks,
    order: Option<Order>,
) -> Result<(), Violation> {
    let mut highest = 0;
    for round in 0..ROUNDS {
        let firsts: Vec<usize> = callers.iter().map(|caller| caller.log.ids.len()).collect();
        thread::scope(|scope| {
            let threads: Vec<_> = (0..THREADS)
                .zip(&mut *callers)
                .map(|(thread, caller)| {
                    scope.spawn(move || {
                        let mut random = SplitMix64::new(round << 32 | thread);
                        let end = caller.log.ids.len() + CALLS;
                        while caller.log.ids.len() < end {
                            one_or_several(scheme, caller, ticks, &mut random)?;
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
        for (caller, first) in callers.iter().zip(firsts) {
            for &word in &caller.log.ids[first..] {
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
