//! Provides ids for tests on databases, and runs the examples of several guides.
//! Users do not need this crate: it tests idgen itself.
//!
//! Each library has one module in `tests/`, which checks each scheme on each database. The
//! schemes come from the macro `each_scheme!` in `idgen/src/schemes.rs`.

pub mod columns;

use idgen::layout::Parts;
use idgen::typed::Entity;
use idgen::{Id, IdScheme, Scheme, UnixTime};
use idgen_testkit::SplitMix64;

/// The examples of the guide, as tests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/databases.md")]
pub struct Guide;

/// The examples of JSON and serde's adapters, as tests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/json.md")]
pub struct Json;

/// The example of repeatable ids, as a test.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/testing.md")]
pub struct Testing;

/// The example of ids for a given time, as a test.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/given-time.md")]
pub struct GivenTime;

/// The example of typed ids, as a test.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/typed-ids.md")]
pub struct TypedIds;

/// Returns the time at which the [`generated`] ids begin. That is 2025-06-01, or 2023-06-01 for a
/// scheme whose time field has run out by the later date.
#[must_use]
pub fn begin<S: IdScheme>() -> UnixTime {
    let late = UnixTime::from_millis(1_748_736_000_000);
    let last = Scheme::of::<S>().capacity().last;
    if last.is_some_and(|last| last < late) {
        UnixTime::from_millis(1_685_577_600_000)
    } else {
        late
    }
}

/// The time this many milliseconds after [`begin`].
#[must_use]
pub fn after_begin<S: IdScheme>(millis: i128) -> UnixTime {
    UnixTime::from_nanos(begin::<S>().as_nanos() + millis * 1_000_000)
}

/// The address of a server of `scripts/test databases`.
///
/// # Panics
/// If the variable is not set.
#[must_use]
pub fn address(variable: &str) -> String {
    std::env::var(variable)
        .unwrap_or_else(|_| panic!("{variable} is not set: run scripts/test databases"))
}

/// An entity for typed ids.
#[derive(Debug)]
pub enum Order {}

impl Entity for Order {
    const PREFIX: &'static str = "order";
}

/// Ids that test the limits of a column's type: the least id and its neighbour, the ids around
/// 2^63, the greatest id, and some random ids.
#[must_use]
pub fn edges<S: IdScheme>() -> Vec<Id<S>> {
    let mut random = SplitMix64::new(7);
    let mut words = vec![0, 1, u128::MAX];
    words.extend([1 << 63, (1 << 63) - 1, 1 << 127, (1 << 127) - 1]);
    words.extend((0..40).map(|_| {
        let [high, low] = [random.next_u64(), random.next_u64()].map(u128::from);
        high << 64 | low
    }));
    let mut ids: Vec<_> = words.into_iter().map(nearest).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// Whether the scheme's ids sort by time, so that a range of ids is a range of time.
#[must_use]
pub fn has_ranges<S: IdScheme>() -> bool {
    S::TIMEBASE.is_some() && S::LAYOUT.is_time_ordered()
}

/// 600 ids in ascending order: ten in each second of a minute.
///
/// # Panics
/// If the scheme has no ids at [`begin`], or [`has_ranges`] is false for it.
#[must_use]
pub fn generated<S: IdScheme>() -> Vec<Id<S>> {
    let base = S::TIMEBASE.unwrap_or_else(|| panic!("{} keeps no time", S::NAME));
    let most = S::LAYOUT.unpack(u128::MAX);
    let tenth = |i: u32| Parts {
        tick: 0,
        node: most.node.min(3),
        sequence: (most.sequence / 10).max(1).min(most.sequence) * u64::from(i),
        payload: most.payload / 10 * u128::from(i),
    };
    let at = |second: i64| {
        let time =
            UnixTime::from_nanos(begin::<S>().as_nanos() + i128::from(second) * 1_000_000_000);
        let tick = base.tick_at(time).unwrap_or_else(|error| panic!("{error}"));
        (0..10).map(move |i| Parts { tick, ..tenth(i) })
    };
    let parts = (1..=60).flat_map(at);
    parts.map(|parts| Id::from_parts(parts).unwrap_or_else(|error| panic!("{error}"))).collect()
}

/// The same ids in another order.
#[must_use]
pub fn shuffled<S: IdScheme>(mut ids: Vec<Id<S>>) -> Vec<Id<S>> {
    let mut random = SplitMix64::new(11);
    for bound in (1..ids.len()).rev() {
        let other = random.below(bound as u64 + 1);
        ids.swap(bound, usize::try_from(other).unwrap_or(0));
    }
    ids
}

/// Whether the id fits a column of a signed type. A 64-bit id must be below 2^63. A 128-bit id
/// always fits, because it takes 16 bytes without a sign.
#[must_use]
pub fn fits_signed<S: IdScheme>(id: &Id<S>) -> bool {
    S::LAYOUT.width() == 128 || u128::from(*id) < 1 << 63
}

/// Stands in for [`fits_signed`] if every id fits the column.
#[must_use]
pub fn any<S: IdScheme>(_: &Id<S>) -> bool {
    true
}

/// Turns any integer into a valid id, by setting the constant bits as the layout requires.
fn nearest<S: IdScheme>(word: u128) -> Id<S> {
    let parts: Parts = S::LAYOUT.unpack(word);
    Id::from_parts(parts).unwrap_or_else(|error| panic!("{error}"))
}
