//! Checks for generators that rely on random bits. Such generators do not coordinate, so a
//! duplicate between two of them is unlikely, but not impossible.

use core::fmt;
use core::time::Duration;
use std::sync::Arc;
use std::thread;

use idgen_core::generator::Generator;
use idgen_core::{Id, IdScheme, UnixTime};

use crate::violation::ensure;
use crate::{Oracle, Order, ScriptedTicks, SplitMix64, Violation};

/// How many generators exist at the same time. They stand for processes that do not coordinate.
const GENERATORS: u64 = 6;

/// Number of events: ids, restarts, and steps of the clock.
const EVENTS: usize = 20_000;

/// In the concurrent test, `THREADS` threads share one generator for `ROUNDS` rounds. Each thread
/// takes at least `CALLS` ids per round.
const THREADS: u64 = 4;
const ROUNDS: u64 = 6;
const CALLS: usize = 2_000;

/// Checks a generator that relies on random bits for distinct ids, and has no node id and no
/// windows.
///
/// The check runs several independent generators on one clock, which jumps ahead, steps back and
/// stands still. It also restarts some of the generators, and shares a generator between many
/// threads.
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
    let (ticks, mut oracle) = (ticks::<G::Scheme>(), oracle(order));
    let make = || match make(Arc::clone(&ticks)) {
        Ok(ids) => ids,
        Err(error) => panic!("no generator was made: {error:?}"),
    };
    let checked = independent(&make, &ticks, &mut oracle)
        .and_then(|()| threads(&make(), &ticks, order, &mut oracle));
    if let Err(violation) = checked {
        panic!("{violation}");
    }
}

/// Makes a scripted clock that starts in 2023, so that it can jump in both directions.
fn ticks<S: IdScheme>() -> Arc<ScriptedTicks> {
    let length = S::TIMEBASE.map_or(Duration::from_millis(1), |base| base.tick());
    let noon = UnixTime::from_seconds(1_700_000_000);
    Arc::new(ScriptedTicks::new(S::TIMEBASE.map_or(0, |base| base.nearest_tick(noon)), length))
}

fn oracle(order: Option<Order>) -> Oracle {
    order.map_or_else(Oracle::unordered, |_| Oracle::new())
}

fn independent<G: Generator>(
    make: &impl Fn() -> G,
    ticks: &ScriptedTicks,
    oracle: &mut Oracle,
) -> Result<(), Violation> {
    let mut random = SplitMix64::new(1);
    let mut alive: Vec<(u64, G)> = (0..GENERATORS).map(|name| (name, make())).collect();
    for life in GENERATORS.. {
        for _ in 0..EVENTS / 20 {
            let which = random.below(GENERATORS);
            let (name, ids) = &alive[usize::try_from(which).unwrap_or(0)];
            for word in one_or_several(ids, &mut random)? {
                oracle.try_see(*name, word)?;
            }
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
        alive[which] = (life, make());
    }
    Ok(())
}

/// Generates one id or a batch.
fn one_or_several<G: Generator>(ids: &G, random: &mut SplitMix64) -> Result<Vec<u128>, Violation> {
    let failed = |error: &dyn fmt::Display| Violation::new(format!("no id was generated: {error}"));
    let made = match random.below(4) {
        0 => ids
            .generate_batch(1 + usize::try_from(random.below(100)).unwrap_or(0))
            .map_err(|error| failed(&error))?,
        _ => vec![ids.generate().map_err(|error| failed(&error))?],
    };
    made.into_iter().map(word_of).collect()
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
    oracle: &mut Oracle,
) -> Result<(), Violation> {
    let mut highest = 0;
    for round in 0..ROUNDS {
        let ids_by_thread: Vec<Result<Vec<u128>, Violation>> = thread::scope(|scope| {
            let threads: Vec<_> = (0..THREADS)
                .map(|thread| {
                    scope.spawn(move || {
                        let mut random = SplitMix64::new(round << 32 | thread);
                        let mut words = Vec::new();
                        while words.len() < CALLS {
                            words.extend(one_or_several(ids, &mut random)?);
                            if random.below(100) == 0 {
                                ticks.advance(1);
                            }
                        }
                        Ok(words)
                    })
                })
                .collect();
            let joined = threads.into_iter().map(thread::ScopedJoinHandle::join);
            joined
                .map(|made| made.unwrap_or_else(|_| Err(Violation::new("a thread panicked"))))
                .collect()
        });
        let before = highest;
        for (thread, words) in (1_u64 << 32..).zip(ids_by_thread) {
            for word in words? {
                oracle.try_see(thread, word)?;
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
