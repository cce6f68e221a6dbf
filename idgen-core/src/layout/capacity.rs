//! The capacity of a layout: how many ids, from how many nodes, until when.

use core::ops::RangeInclusive;

use super::{Kind, Layout, mask};
use crate::{Timebase, UnixTime};

/// A JavaScript number holds all integers below 2^53 exactly.
const JAVASCRIPT_BITS: u32 = 53;

/// The limits of a layout: its rate, number of nodes and lifetime.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::layout::{Capacity, Layout};
/// use idgen_core::{Timebase, UnixTime};
///
/// let base = Timebase::new(UnixTime::from_millis(1_577_836_800_000), Duration::from_millis(1));
/// let capacity = Capacity::of(&"41:5:5:12".parse::<Layout>()?, Some(&base));
/// assert_eq!(capacity.ids_per_tick, 4_096);
/// assert_eq!(capacity.ids_per_second, Some(4_096_000));
/// assert_eq!(capacity.nodes, 1_024);
/// assert_eq!(capacity.last.unwrap().to_string(), "2089-09-06T15:47:35.551Z");
/// assert!(capacity.fits_i64 && !capacity.fits_javascript);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Capacity {
    /// The number of ids that one node can generate per tick, from 1 to 2^64.
    pub ids_per_tick: u128,
    /// The number of ids that one node can generate per second without running ahead of the clock,
    /// or `None` if the scheme has no timestamp.
    pub ids_per_second: Option<u128>,
    /// The number of ids that one node can generate per second without batching, or `None` if the
    /// scheme has no timestamp. It is lower than `ids_per_second` if the tick and the sequence
    /// together exceed 64 bits, because each call then consumes a whole tick.
    pub single_ids_per_second: Option<u128>,
    /// The number of node ids, from 1 to 2^64. It includes [those of the database](database_nodes).
    pub nodes: u128,
    /// The earliest timestamp that an id can have (the epoch), or `None` if the scheme has no
    /// timestamp.
    pub first: Option<UnixTime>,
    /// The latest timestamp that an id can have, or `None` if the scheme has no timestamp.
    pub last: Option<UnixTime>,
    /// The start of the last tick whose ids are still non-negative when read as signed integers of
    /// the same width, or `None` if the scheme has no timestamp. This is earlier than `last` if the
    /// tick uses the id's highest bit.
    pub last_signed: Option<UnixTime>,
    /// The number of random bits in an id, from 0 to 128.
    pub random_bits: u32,
    /// Whether every id fits in a signed 64-bit integer, such as an SQL `BIGINT` or a Java `long`.
    pub fits_i64: bool,
    /// Whether every id fits in 53 bits, so that a JavaScript number can represent it exactly.
    pub fits_javascript: bool,
}

impl Capacity {
    /// Computes the capacity of a layout. Without a timebase, the fields that involve time are
    /// `None`.
    #[must_use]
    pub fn of(layout: &Layout, timebase: Option<&Timebase>) -> Self {
        let ids_per_tick = 1 << layout.sequence_bits();
        let timebase = if layout.tick_bits() > 0 { timebase } else { None };
        let last_tick = highest(layout.tick_bits());
        let is_wide = layout.tick_bits() + layout.sequence_bits() > u64::BITS;
        let per_second = |per_tick: u128| {
            timebase.map(|base| per_tick * 1_000_000_000 / u128::from(base.tick_nanos()))
        };

        Self {
            ids_per_tick,
            ids_per_second: per_second(ids_per_tick),
            single_ids_per_second: per_second(if is_wide { 1 } else { ids_per_tick }),
            nodes: 1 << layout.node_bits(),
            first: timebase.map(Timebase::epoch),
            last: timebase.map(|base| base.time_of(last_tick)),
            last_signed: timebase.map(|base| base.time_of(last_signed_tick(layout))),
            random_bits: random_bits(layout),
            fits_i64: layout.significant_bits() < u64::BITS,
            fits_javascript: layout.significant_bits() <= JAVASCRIPT_BITS,
        }
    }
}

/// Returns the layout's two highest node ids, if they belong to the database.
///
/// `idgen migrate` and `idgen sql` use them without a lease. So a lease gets them only by number, or
/// if its range has no other block of the wanted size. A layout with fewer than 64 node ids cannot
/// spare them, and in Instagram's layout each is a shard that needs a writer.
#[must_use]
pub fn database_nodes(layout: &Layout) -> Option<RangeInclusive<u64>> {
    let has_shards = layout.fields().iter().any(|field| field.kind() == Kind::Shard);
    if layout.node_bits() < 6 || has_shards {
        return None;
    }

    let last = u64::MAX >> (u64::BITS - layout.node_bits());
    Some(last - 1..=last)
}

/// The last tick whose ids are non-negative as signed integers, because their highest bit is 0.
fn last_signed_tick(layout: &Layout) -> u64 {
    let top = layout.fields()[0];
    match top.kind() {
        Kind::Tick => {
            let place = u32::from(top.low) + u32::from(top.bits()) - 1;
            highest(layout.tick_bits()) & !(1 << place)
        }
        _ => highest(layout.tick_bits()),
    }
}

fn random_bits(layout: &Layout) -> u32 {
    let random = layout.fields().iter().filter(|field| field.kind() == Kind::Random);
    random.map(|field| u32::from(field.bits())).sum()
}

/// The greatest number with this many bits, 0 to 64.
fn highest(bits: u32) -> u64 {
    u64::try_from(mask(bits)).unwrap_or(u64::MAX)
}
