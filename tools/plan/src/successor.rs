//! Chooses a *successor*: a new layout to replace an old one, such that their ids cannot overlap.
//!
//! The new ids lie either above all old ids, which keeps the order, or below the first old id.
//! `idgen_core::succession` does the arithmetic.

use std::time::Duration;

use idgen_core::catalog::Settings;
use idgen_core::layout::{Field, Layout};
use idgen_core::succession::{AfterEnd, Predecessor, Succession, SuccessionError};
use idgen_core::{Name, Scheme, Timebase, UnixTime};

use crate::candidate::seconds_between;
use crate::design::{AMPLE_YEARS, TICK_MILLIS, layout, needed_bits};
use crate::load::{Load, LoadError, YEAR_SECONDS};
use crate::spelling::day;
use crate::wish::Wish;

/// The earliest epoch that a plan offers: the start of the year 1.
const EARLIEST_EPOCH: UnixTime = UnixTime::from_seconds(-62_135_596_800);

const SECOND_NANOS: i128 = 1_000_000_000;

/// A change from an old layout to a new one, as the input of
/// [`Planner::successor`](crate::Planner::successor).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The old scheme.
    pub old: Scheme,
    /// The settings of its generators, which the new configuration keeps.
    pub settings: Settings,
    /// The earliest id that was ever issued. The default is 0, which leaves no room below.
    pub first_id: Option<u64>,
    /// When the old scheme replaced a still older one, if it did.
    pub since: Option<UnixTime>,
    /// The greatest id so far. It matters if the old generators run ahead of the clock.
    pub last_id: Option<u64>,
    /// When the successor may begin. The default is now.
    pub at: Option<UnixTime>,
    /// For how long after the change the old generators may still run. The default is 30 days.
    pub gap: Duration,
    /// What the old generators do after their last tick. Required if that is before the gap ends.
    pub after_end: Option<AfterEnd>,
    /// The new layout. By default the planner designs one for the load, with the old data fields.
    pub layout: Option<Layout>,
    /// The new tick length. By default it is the shortest that fits, or 1 ms for a given layout.
    pub tick: Option<Duration>,
}

impl Change {
    /// A change from this scheme, with the defaults.
    #[must_use]
    pub fn of(old: Scheme) -> Self {
        Self {
            old,
            settings: Settings::default(),
            first_id: None,
            since: None,
            last_id: None,
            at: None,
            gap: Duration::from_secs(30 * 86_400),
            after_end: None,
            layout: None,
            tick: None,
        }
    }

    /// Returns the best succession, and the time by which the old generators must have stopped.
    pub(crate) fn choose(
        &self,
        load: &Load,
        today: UnixTime,
    ) -> Result<(Succession, UnixTime), LoadError> {
        let today = UnixTime::from_nanos(today.as_nanos().div_euclid(SECOND_NANOS) * SECOND_NANOS);
        let change = self.at.unwrap_or(today);
        let stop = later(change, self.gap.as_nanos().cast_signed());
        if stop < today {
            return Err(LoadError(format!(
                "the gap ended at {stop}, so old generators may have passed it already; choose a \
                 later --change-at or a longer --gap"
            )));
        }

        let old = self.predecessor(stop, today)?;
        let found = self.candidates(old, change, load)?;
        let lasts = |both: &&Succession| years(both) >= load.years;
        let longest =
            || found.iter().rev().max_by(|one, other| years(one).total_cmp(&years(other)));
        let best = found.iter().find(lasts).or_else(longest);
        Ok((best.ok_or_else(|| self.no_room(load))?.after(self.since), stop))
    }

    /// The ids that the old generators can issue until they stop.
    fn predecessor(&self, stop: UnixTime, today: UnixTime) -> Result<Predecessor, LoadError> {
        let name = self.old.name;
        let first_id = self.first_id.unwrap_or(0);
        let until =
            |end, after| Predecessor::until(self.old, first_id, end, after).map_err(failure);

        let mut end = stop;
        if let Some(id) = self.last_id {
            // If the generators are ahead of the clock today, assume that they stay that far ahead.
            let lead = self.time_of_last(id)?.as_nanos() - today.as_nanos();
            end = later(stop, if lead < 0 { 0 } else { lead + 1 });
        }

        let old = until(end, self.after_end.unwrap_or(AfterEnd::Stop))?;
        match self.old.capacity().last {
            Some(last) if self.after_end.is_none() && self.old.has_ended(later(end, -1)) => {
                Err(LoadError(format!(
                    "the last tick of {name} is on {}, before its generators stop; specify what \
                     they do after that: --after-end stop (no more ids), overflow (into the sign \
                     bit) or wrap",
                    day(last)
                )))
            }
            _ => Ok(old),
        }
    }

    /// The time of the last id, which may have overflowed the old layout.
    fn time_of_last(&self, id: u64) -> Result<UnixTime, LoadError> {
        let name = self.old.name;
        let never = UnixTime::from_nanos(i128::MAX);
        let after_end = self.after_end.unwrap_or(AfterEnd::Stop);
        let scheme = Predecessor::until(self.old, 0, never, after_end);
        let scheme = scheme.map_or(self.old, |old| old.scheme);

        if let Some(first) = self.first_id.filter(|&first| first > id) {
            return Err(LoadError(format!(
                "the last id {id} is less than the first id {first}; the last id must be the greatest"
            )));
        }

        let is_valid = scheme.layout.check(id.into()).is_ok();
        let time = if is_valid { scheme.time(id.into()) } else { None };
        time.ok_or_else(|| {
            LoadError(format!(
                "{id} is not a {name} id; check the layout, or add --after-end overflow if the tick \
                 has outgrown its field"
            ))
        })
    }

    /// Returns one succession for each side (above or below the old ids) and each tick length that
    /// has room. The preferred ones come first: above before below, then shorter ticks.
    fn candidates(
        &self,
        old: Predecessor,
        change: UnixTime,
        load: &Load,
    ) -> Result<Vec<Succession>, LoadError> {
        let ticks = match (self.tick, self.layout) {
            (Some(tick), _) => vec![tick],
            (None, Some(_)) => vec![Duration::from_millis(1)],
            (None, None) => TICK_MILLIS.map(Duration::from_millis).into(),
        };
        let sides = [Succession::above, Succession::below];
        let name = successor_name(self.old.name);
        let ample = AMPLE_YEARS.max(2.0 * load.years);

        let mut found = Vec::new();
        for side in &sides[..if load.wants(Wish::Sorted) { 1 } else { 2 }] {
            for &tick in &ticks {
                let base = Timebase::try_new(change, tick)
                    .map_err(|error| LoadError(error.to_string()))?;
                let mut fitting = Vec::new();
                for layout in self.layouts(load, tick) {
                    let wanted = Scheme { name, layout, timebase: Some(base), text: self.old.text };
                    match side(old, wanted, change) {
                        Ok(both) => fitting.extend(Some(both).filter(is_usable)),
                        Err(SuccessionError::NoRoom) => {}
                        Err(error) => return Err(failure(error)),
                    }
                }
                // Choose the widest node and sequence fields that still leave an ample lifetime. If
                // none does, choose the narrowest, which leave the most bits for the time.
                found.extend(fitting.iter().rfind(|both| years(both) >= ample).or(fitting.first()));
            }
        }
        Ok(found)
    }

    /// The layouts to try: the smallest node and sequence fields first, then one bit more each time.
    fn layouts(&self, load: &Load, tick: Duration) -> Vec<Layout> {
        if let Some(layout) = self.layout {
            return vec![layout];
        }

        let data: Vec<_> = self.old.layout.data_fields().copied().collect();
        // If the shard is data, the node id need not hold it.
        let shards = if self.shard_as_data().is_some() { None } else { load.shards };
        let load = &Load { shards, ..load.clone() };

        let [node, sequence] = needed_bits(load, tick);
        let left = load.integer_bits().saturating_sub(node + sequence + self.data_bits());
        let fields = |spare: u32| [left - spare, node + spare.div_ceil(2), sequence + spare / 2];
        (0..left).filter_map(|spare| layout(load, fields(spare), &data)).collect()
    }

    /// The data field of the old layout that holds a row's shard.
    pub(crate) fn shard_as_data(&self) -> Option<&Field> {
        self.old.layout.data_fields().find(|field| field.name().as_str() == "shard")
    }

    fn data_bits(&self) -> u32 {
        self.old.layout.data_fields().map(|field| u32::from(field.bits())).sum()
    }

    fn no_room(&self, load: &Load) -> LoadError {
        let name = self.old.name;
        let mut above = format!("the {name} ids leave no room above them for the new layout");
        if self.layout.is_none() && self.data_bits() > 0 {
            above += &format!(", which keeps their {} bits of data", self.data_bits());
        }
        LoadError(match self.first_id {
            _ if load.wants(Wish::Sorted) => {
                format!("{above}; omit --sorted to use the room below the first id")
            }
            None => format!("{above}; pass --first-id to use the room below the first id"),
            Some(id) => format!(
                "{above}, and none below the first id {id}; ask for fewer node ids or a lower \
                 rate, or change to wider ids with idgen migrate"
            ),
        })
    }
}

/// For how many years after the change the successor has ticks.
pub(crate) fn years(both: &Succession) -> f64 {
    let last = both.successor().capacity().last.unwrap_or(both.change());
    seconds_between(both.change(), last) / YEAR_SECONDS
}

/// Returns whether the epoch is late enough to be written in a configuration file, and whether the
/// new ids stay positive if the old ones are signed.
fn is_usable(both: &Succession) -> bool {
    let capacity = both.successor().capacity();
    // `first` is `None` without a timebase, and `None` is less than any `Some`.
    capacity.first >= Some(EARLIEST_EPOCH) && (capacity.fits_i64 || !both.predecessor().is_signed)
}

/// The successor's name, which is also its namespace. It does not depend on the plan, so a store
/// refuses a second, different successor of the same scheme.
#[must_use]
pub fn successor_name(old: Name) -> Name {
    let old = old.as_str();
    let numbered = old.rsplit_once("-next").and_then(|(stem, end)| {
        let number: u16 = if end.is_empty() { 1 } else { end.parse().ok()? };
        Some((stem, format!("-next{}", u32::from(number) + 1)))
    });
    let (stem, suffix) = numbered.unwrap_or((old, "-next".into()));
    let named = |len| Name::try_new(&format!("{}{suffix}", &stem[..len])).ok();
    (0..=stem.len()).rev().find_map(named).unwrap_or(Name::new("next"))
}

fn later(time: UnixTime, nanos: i128) -> UnixTime {
    UnixTime::from_nanos(time.as_nanos().saturating_add(nanos))
}

fn failure(error: SuccessionError) -> LoadError {
    LoadError(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_successor_has_a_new_name() {
        for (old, new) in [
            ("orders", "orders-next"),
            ("orders-next", "orders-next2"),
            ("orders-next9", "orders-next10"),
            ("twenty-three-characters", "twenty-three-chara-next"),
        ] {
            assert_eq!(successor_name(Name::new(old)).as_str(), new);
        }
    }
}
