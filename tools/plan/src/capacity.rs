//! Computes how much of each field a load uses, which bursts fit, and when the ids run out.

use idgen_core::UnixTime;
use serde::Serialize;

use crate::bits::{bits_for, round_up, values_of};
use crate::candidate::{Basis, Candidate, seconds_between};
use crate::fleet::Fleet;
use crate::load::{Load, YEAR_SECONDS};
use crate::spelling::day;

/// If ids last for this many years or more, the plan shows no last day.
const FORESEEABLE_YEARS: f64 = 10_000.0;

/// A scheme's capacity, compared with what a load needs.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Capacity {
    /// Ids in a year at the average rate.
    pub ids_per_year: f64,
    /// Ids in all years.
    pub ids_total: f64,
    /// The room in the time field, in years. The field must last from the epoch until the end of
    /// the planned period. `None` if ids contain no time.
    pub time: Option<Room>,
    /// The room in the counter, as a number of values. This is set only for ids that come from a
    /// counter and contain no time.
    pub counter: Option<Room>,
    /// The room in the node field, as a number of node ids. A block of node ids counts as one.
    /// `None` if the scheme needs no node ids.
    pub node: Option<Room>,
    /// The room in the sequence field, in ids per tick, for the busiest generator. `None` if no
    /// sequence limits the ids per tick.
    pub sequence: Option<Room>,
    /// The day of the last id at the average rate; `None` if it is over 10,000 years away.
    pub last_day: Option<String>,
    /// The day of the last id if the peak rate were sustained. This differs from `last_day` only
    /// for a counter, because ids that contain a time end on a fixed day at any rate.
    pub last_day_at_peak: Option<String>,
    /// How large a burst one generator can handle, if a sequence field limits it.
    pub burst: Option<Burst>,
}

/// The space that a load needs in one field of an id, compared with the space that the field has.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Room {
    /// The smallest number of bits that is enough for the load.
    pub bits_needed: u32,
    /// The number of usable bits in the field. If each generator has a block of 2^k node ids, the
    /// lowest k node bits act as extra sequence bits, and count for the sequence field instead.
    pub bits: u32,
    /// What the load needs, in the unit of the field.
    pub needed: f64,
    /// What the field holds, in the same unit.
    pub available: f64,
}

/// How many ids one generator can issue before a caller has to wait.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Burst {
    /// The rate that the generator can sustain indefinitely, in ids per second.
    pub sustained_rate: f64,
    /// How many ids an idle generator can issue at once. It can use the current tick, and borrow
    /// from as many future ticks as the allowed drift covers.
    pub at_once: f64,
    /// For how many seconds the busiest generator can sustain its share of the peak rate. `None` if
    /// it can do so indefinitely.
    pub peak_seconds: Option<f64>,
    /// For how many seconds a single generator can sustain the peak rate of the whole fleet. `None`
    /// if it can do so indefinitely.
    pub whole_peak_seconds: Option<f64>,
}

impl Capacity {
    pub(crate) fn compute(candidate: &Candidate, load: &Load, today: UnixTime) -> Self {
        let fleet = Fleet::compute(candidate, load);
        let time = candidate.timebase().map(|base| {
            let tick = base.tick().as_secs_f64();
            let ticks = (seconds_between(base.epoch(), today) + load.seconds()).max(tick) / tick;
            Room::new(ticks, values_of(candidate.usable_tick_bits(load)))
                .scaled(tick / YEAR_SECONDS)
        });
        let counter = Counter::compute(candidate, load, today);

        let last_day = |rate: f64| {
            let by_time =
                time.map(|room| (room.available - room.needed + load.years) * YEAR_SECONDS);
            day_after(today, by_time.or(counter.map(|counter| counter.seconds_left(rate)))?)
        };

        let per_tick = candidate.ids_per_tick().zip(candidate.timebase());
        let needed = |tick| fleet.ids_per_tick(load, tick, candidate.drift());
        Self {
            ids_per_year: load.rate * YEAR_SECONDS,
            ids_total: load.total_ids(),
            time,
            counter: counter.map(|counter| counter.room(load)),
            node: candidate.max_generators().map(|most| Room::new(fleet.node_ids, most)),
            sequence: per_tick.map(|(ids, base)| Room::new(needed(base.tick()), ids)),
            last_day: last_day(load.rate),
            last_day_at_peak: last_day(load.peak),
            burst: Burst::compute(candidate, fleet.busiest_rate, load.peak),
        }
    }
}

impl Room {
    /// Returns how many of the available node ids a reserve for store outages gets. It takes the
    /// upper half of the field, which lacks the database's node ids.
    pub(crate) fn in_reserve(&self) -> f64 {
        self.available - (values_of(self.bits) / 2.0).ceil()
    }

    fn new(needed: f64, available: f64) -> Self {
        let needed = round_up(needed);
        let bits = bits_for(available);

        // A field can hold less than its bits suggest: 6 node bits leave 62 node ids.
        let least = if needed > available { bits + 1 } else { 0 };
        Self { bits_needed: bits_for(needed).max(least), bits, needed, available }
    }

    fn scaled(self, unit: f64) -> Self {
        Self { needed: self.needed * unit, available: self.available * unit, ..self }
    }

    /// Whether the field is large enough for the load.
    #[must_use]
    pub fn fits(&self) -> bool {
        self.bits_needed <= self.bits
    }
}

impl Burst {
    fn compute(candidate: &Candidate, busiest_rate: f64, peak: f64) -> Option<Self> {
        let per_tick = candidate.ids_per_tick()?;
        let base = candidate.timebase()?;
        let borrowed = base.ticks_in(candidate.drift()) as f64;
        let sustained_rate = per_tick * 1e9 / base.tick_nanos() as f64;
        let at_once = per_tick * (borrowed + 1.0);

        // Compute how long the generator can keep up with `rate`.
        //
        // Above the sustained rate, the generator gets further ahead of the clock with each tick.
        // `whole_ticks` is how many ticks pass before it has used up its allowed drift. For
        // example, at twice the sustained rate, a drift of 10 ticks lasts for 10 ticks. Callers
        // have to wait once the generator has issued `at_once` ids, plus `per_tick` ids for each
        // tick that has passed.
        let lasts = |rate: f64| {
            let whole_ticks = (borrowed * sustained_rate / (rate - sustained_rate)).floor();
            (rate > sustained_rate).then(|| (at_once + whole_ticks * per_tick) / rate)
        };
        let [peak_seconds, whole_peak_seconds] = [busiest_rate, peak].map(lasts);
        Some(Self { sustained_rate, at_once, peak_seconds, whole_peak_seconds })
    }
}

/// Models ids that come from a counter and contain no time. They last until the counter runs out of
/// values.
#[derive(Clone, Copy)]
struct Counter {
    first: f64,
    end: f64,
    skipped_per_second: f64,
}

impl Counter {
    fn compute(candidate: &Candidate, load: &Load, today: UnixTime) -> Option<Self> {
        let plain = Self { first: 1.0, end: values_of(candidate.bits), skipped_per_second: 0.0 };
        match candidate.basis {
            Basis::Sequence => Some(plain),
            // When a client restarts, the numbers that it had reserved but not used are lost.
            Basis::Ranges => {
                let clients =
                    Fleet::compute(candidate, &Load { architecture: None, ..load.clone() });
                let skipped_per_second = clients.restarts_per_second * (load.batch - 1) as f64;
                Some(Self { skipped_per_second, ..plain })
            }
            // This is a logical clock. If its store loses the records, the counter jumps to the
            // number of microseconds since 1970. That can happen at any time, so assume the worst:
            // the counter starts at today's microsecond count, and skips a million values every
            // second.
            Basis::NodeIds if candidate.timebase().is_none() => Some(Self {
                first: seconds_between(UnixTime::EPOCH, today) * 1e6,
                end: values_of(
                    candidate.usable_tick_bits(load) + candidate.layout()?.sequence_bits(),
                ),
                skipped_per_second: 1e6,
            }),
            _ => None,
        }
    }

    fn room(self, load: &Load) -> Room {
        Room::new(self.first + (load.rate + self.skipped_per_second) * load.seconds(), self.end)
    }

    fn seconds_left(self, rate: f64) -> f64 {
        (self.end - self.first) / (rate + self.skipped_per_second)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "10,000 years in nanoseconds fit an i128")]
fn day_after(today: UnixTime, seconds: f64) -> Option<String> {
    (seconds < FORESEEABLE_YEARS * YEAR_SECONDS)
        .then(|| day(UnixTime::from_nanos(today.as_nanos() + (seconds * 1e9) as i128)))
}
