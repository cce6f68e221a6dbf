//! Describes how each id format is used in practice, such as its usual node ids and its years of
//! use.
//!
//! All evidence is counted as a *cost*: -log2 of a probability, in bits. For example, a probability
//! of 1/8 costs 3 bits. Costs add up, and the interpretation of an id with the lowest total cost is
//! the most probable one.

use std::ops::RangeInclusive;

use idgen_core::UnixTime;
use idgen_core::layout::Layout;

use crate::decoded::Tick;

const MINUTE_NANOS: i128 = 60_000_000_000;
const DAY_NANOS: i128 = 24 * 60 * MINUTE_NANOS;

/// A new system generates few ids. The model lets their number grow for this long.
const GROWTH_NANOS: i128 = 60 * DAY_NANOS;

/// If an id would be at most this old in a scheme that idgen generates, that scheme is always
/// reported as a possibility: see [`Habits::is_ours`].
const RECENT_NANOS: i128 = 90 * DAY_NANOS;

/// How far another machine's clock may be ahead of this machine's clock.
const CLOCKS_DISAGREE_NANOS: i128 = MINUTE_NANOS;

/// The share of ids whose time is implausible, because they come from examples, tests or wrong
/// clocks.
const IMPLAUSIBLE_SHARE: f64 = 0.001;

/// The usual values of a field, as a list of ranges.
///
/// The shares add up to less than 1. The remainder is spread over all values of the field, so that
/// no value is impossible.
pub(crate) type Usual = &'static [UsualRange];

/// A range of values that a field often has.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UsualRange {
    first: u64,
    last: u64,
    /// The fraction of all ids that have a value in this range.
    share: f64,
}

/// Creates a range. `within(1..=3, 0.15)` means that 15 % of all ids have a value from 1 to 3.
pub(crate) const fn within(values: RangeInclusive<u64>, share: f64) -> UsualRange {
    UsualRange { first: *values.start(), last: *values.end(), share }
}

/// A sequence that restarts at 0 in each tick.
pub(crate) const FROM_ZERO: Usual = &[
    within(0..=0, 0.52),
    within(1..=1, 0.13),
    within(2..=3, 0.09),
    within(0..=31, 0.08),
    within(0..=127, 0.05),
];

/// Typical node ids of a private installation. Many keep the default 0, or copy an example with
/// node 1 or 33 (worker 1 of datacenter 1). Some are numbered by hand, and some drawn at random.
pub(crate) const FEW_NODES: Usual = &[
    within(0..=0, 0.25),
    within(1..=1, 0.05),
    within(33..=33, 0.08),
    within(0..=7, 0.16),
    within(32..=39, 0.03),
    within(0..=1023, 0.35),
];

const YEAR_MILLIS: u64 = 31_557_600_000;

/// The milliseconds since an unknown epoch. Most systems count from about the time when they were
/// built. The last range stands for systems with shorter ids, such as 53 bits.
pub(crate) const OWN_EPOCH: Usual = &[
    within(0..=6 * YEAR_MILLIS, 0.42),
    within(0..=17 * YEAR_MILLIS, 0.42),
    within(0..=1 << 31, 0.08),
];

/// What is typical of a format's ids in practice.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Habits {
    /// How common the format is, on a scale where random UUIDs are 100.
    pub(crate) weight: f64,
    /// When the format came into use. No id is older, although the layout may have earlier ticks.
    pub(crate) since: UnixTime,
    pub(crate) nodes: Usual,
    pub(crate) sequences: Usual,
    /// Whether the sequence keeps counting across ticks instead of restarting at 0. If so, a set of
    /// ids whose sequences are mostly 0 is unlikely to have this format.
    pub(crate) is_running: bool,
    /// The usual ticks of a format without an epoch. If this is empty, the tick is a plain counter.
    pub(crate) ticks: Usual,
    /// Where node id and sequence seem to be, if the system does not document its low bits.
    pub(crate) apparent: Option<&'static Layout>,
    /// Whether a copy of the system with another epoch generates ids that look the same. No number
    /// of ids can then confirm the epoch.
    pub(crate) is_copied: bool,
    /// Whether idgen's users generate such ids. A lease can give them any node id, including one
    /// that is typical of another system, and they mostly inspect recent ids. So a recent reading
    /// is always reported as a rival, however rare the format is elsewhere.
    pub(crate) is_ours: bool,
    pub(crate) early: Option<EarlyYears>,
    pub(crate) counter: Option<InitialCounter>,
}

/// The usual values of the two fields that a generator chooses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UsualFields {
    pub(crate) nodes: Usual,
    pub(crate) sequences: Usual,
}

/// The years in which a system used other node ids or sequences than today.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EarlyYears {
    /// The least id that is not from these years.
    pub(crate) limit: u128,
    pub(crate) usual: UsualFields,
}

/// A plain counter with which a system started. Its ids contain no time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialCounter {
    /// The least id that is not from the counter.
    pub(crate) limit: u128,
    /// Tells the user that the id has no time.
    pub(crate) note: &'static str,
}

/// How an id's time compares with the years in which its format has been in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Period {
    TooEarly,
    InUse,
    LastDay,
    Future,
}

impl Habits {
    /// The usual nodes and sequences at the time of this id.
    pub(crate) fn usual(&self, word: u128) -> UsualFields {
        match self.early {
            Some(early) if word < early.limit => early.usual,
            _ => UsualFields { nodes: self.nodes, sequences: self.sequences },
        }
    }

    /// Returns the system's initial counter, if this id is from it.
    pub(crate) fn counter_of(&self, word: u128) -> Option<InitialCounter> {
        self.counter.filter(|counter| word < counter.limit)
    }

    pub(crate) fn period(&self, time: UnixTime, now: UnixTime) -> Period {
        match now.as_nanos() - time.as_nanos() {
            age if age < -CLOCKS_DISAGREE_NANOS => Period::Future,
            _ if time < self.since => Period::TooEarly,
            age if age < DAY_NANOS => Period::LastDay,
            _ => Period::InUse,
        }
    }

    /// Whether an id of this time may be one that the user has generated recently.
    pub(crate) fn is_recent(&self, time: UnixTime, now: UnixTime) -> bool {
        let age = now.as_nanos() - time.as_nanos();
        self.is_ours && (-CLOCKS_DISAGREE_NANOS..=RECENT_NANOS).contains(&age)
    }

    /// Returns the cost of an id having this tick: the less probable the tick, the higher the cost.
    ///
    /// The model assumes that 20 % of the ids that users inspect are from the last ten minutes, and
    /// 5 % from the last day. The other 75 % are spread evenly over the format's years of use.
    pub(crate) fn tick_cost(&self, tick: Tick, now: UnixTime) -> f64 {
        let (time, nanos) = match tick.time {
            Some(time) => time,
            None if self.ticks.is_empty() => return count_cost(tick.value),
            None => return -probability(self.ticks, tick.value, tick.bits).log2(),
        };

        let mut probability = IMPLAUSIBLE_SHARE / values_of(tick.bits);
        if matches!(self.period(time, now), Period::InUse | Period::LastDay) {
            let in_use = (now.as_nanos() - self.since.as_nanos()).max(DAY_NANOS);
            let grown = (time.as_nanos() - self.since.as_nanos()) as f64 / GROWTH_NANOS as f64;
            let old = 0.75 * grown.min(1.0);
            for (span, share) in [(10 * MINUTE_NANOS, 0.2), (DAY_NANOS, 0.05), (in_use, old)] {
                if now.as_nanos() - time.as_nanos() <= span {
                    probability += share * nanos as f64 / span as f64;
                }
            }
        }
        -probability.log2()
    }

    /// The year of [`Self::since`], if that is in 1970..=2099.
    pub(crate) fn first_year(&self) -> i128 {
        1970 + (4 * (self.since.as_nanos() / DAY_NANOS) + 2) / 1_461
    }
}

/// Returns the start and the exclusive end of the times that [`Habits::is_recent`] accepts.
pub(crate) fn recent_period(now: UnixTime) -> [UnixTime; 2] {
    [-RECENT_NANOS, CLOCKS_DISAGREE_NANOS + 1]
        .map(|offset| UnixTime::from_nanos(now.as_nanos() + offset))
}

/// Whether a time is further ahead than a wrong time zone can explain.
pub(crate) fn is_far_ahead(time: UnixTime, now: UnixTime) -> bool {
    time.as_nanos() - now.as_nanos() > DAY_NANOS
}

/// Returns 2 to the power of `bits`, which is at most 128.
pub(crate) fn values_of(bits: u32) -> f64 {
    f64::from_bits(u64::from(1_023 + bits) << 52)
}

/// Returns the probability of `value` in a field that is `bits` wide and has these usual values.
pub(crate) fn probability(usual: Usual, value: u64, bits: u32) -> f64 {
    let mut rest = 1.0;
    let mut probability = 0.0;
    let values = values_of(bits);
    for &UsualRange { first, last, share } in usual {
        rest -= share;
        if (first..=last).contains(&value) {
            probability += share / ((last - first + 1) as f64).min(values);
        }
    }
    probability + rest / values
}

/// Returns the cost (-log2 of the probability) of a plain counter having this value.
///
/// The model assumes that every bit length up to 40 is equally likely: a counter is as likely to
/// have 10 bits as 30. Longer values are rare, and cost more.
pub(crate) fn count_cost(value: u64) -> f64 {
    let free_bits = value.checked_ilog2().unwrap_or(0);
    f64::from(free_bits) + if free_bits < 40 { 5.4 } else { 10.0 }
}

/// Combines the costs of alternatives by adding their probabilities. A cost is -log2 of a
/// probability.
pub(crate) fn either(costs: &[f64]) -> f64 {
    let least = costs.iter().copied().fold(f64::INFINITY, f64::min);
    least - costs.iter().map(|cost| (least - cost).exp2()).sum::<f64>().log2()
}
