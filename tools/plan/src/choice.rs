//! Decides which way of generating ids to recommend for a workload (a [`Load`]).
//!
//! 1. `candidates` lists the options in a fixed order of preference.
//! 2. `Judged::new` checks each against the user's requirements, which the code calls *wishes*.
//! 3. `ranking` sorts them by the wishes that they miss. The sort is stable, so the order of
//!    preference breaks ties.

use std::cmp::Reverse;

use idgen_core::catalog::Entry;
use idgen_core::{Scheme, UnixTime};

use crate::architecture::architecture_for;
use crate::bits::bits_for;
use crate::candidate::{Basis, Candidate};
use crate::capacity::{Capacity, Room};
use crate::collisions::Collisions;
use crate::cost::{price_of_store, price_of_width};
use crate::design::{design, design_with_shard_as_data};
use crate::fleet::Fleet;
use crate::load::{Architecture, JAVASCRIPT_BITS, Load};
use crate::store_limits;
use crate::wish::Wish;

/// With fewer random bits, an id counts as guessable.
const UNGUESSABLE_BITS: u32 = 48;

/// The schemes that the plan never recommends. They exist for compatibility with other systems, or
/// another scheme does the same job better. Every other entry of the catalog is a candidate.
const NOT_RECOMMENDED: [&str; 11] = [
    "twitter",
    "discord",
    "mastodon",
    "leaf",
    "baidu",
    "sonyflake",
    "uuid-v1",
    "uuid-v3",
    "uuid-v6",
    "uuid-v8",
    "ulid",
];

/// A candidate, with the results of checking it against a load.
#[derive(Clone, Debug)]
pub(crate) struct Judged {
    pub(crate) candidate: Candidate,
    pub(crate) capacity: Capacity,
    pub(crate) collisions: Option<Collisions>,
    /// The wishes that the candidate does not meet, the most important first.
    ///
    /// Candidates are ranked by comparing these lists lexicographically, and a minor `Wish` is less
    /// than a major one. So an empty list ranks first, and missing any number of minor wishes is
    /// better than missing one major wish.
    pub(crate) unmet: Vec<Wish>,
}

impl Judged {
    pub(crate) fn new(candidate: Candidate, load: &Load, today: UnixTime) -> Self {
        let capacity = Capacity::compute(&candidate, load, today);
        let collisions = Collisions::compute(&candidate, load);
        let mut judged = Self { candidate, capacity, collisions, unmet: Vec::new() };
        judged.unmet =
            load.wishes.iter().copied().filter(|&wish| !judged.meets(wish, load)).collect();
        judged
    }

    /// Returns whether the candidate meets one requirement.
    fn meets(&self, wish: Wish, load: &Load) -> bool {
        let Self { candidate, capacity, collisions, .. } = self;
        let basis = candidate.basis;
        match wish {
            Wish::JavaScript => candidate.bits <= JAVASCRIPT_BITS,
            Wish::Sorted => candidate.is_sorted(),
            Wish::Architecture => {
                load.architecture.is_none_or(|asked| asked == architecture_for(candidate, load))
            }
            Wish::Sequential => candidate.scheme.is_none(),
            Wish::Bits => {
                // If the tick includes the sign bit, do not count that bit here. Instead it
                // shortens the lifetime, which `Wish::Years` checks.
                candidate.bits - u32::from(candidate.has_tick_in_sign_bit()) <= load.column_bits()
            }
            Wish::Sharded => {
                // A load with this wish always has `shards`. A candidate without a shard field
                // yields `None`, which is less than any `Some`, and so fails.
                candidate.has_shard()
                    || candidate.shards_as_data() >= load.shards.map(|shards| shards as f64)
            }
            Wish::Risk => {
                collisions.as_ref().is_none_or(|chances| chances.lifetime_in_peaks <= load.risk)
            }
            // `collisions` is set exactly if uniqueness relies on random bits or a hash, which
            // needs no store. A single machine has nobody to coordinate with.
            Wish::NoCoordination => collisions.is_some() || load.machines == 1,
            Wish::Causal => basis == Basis::Sequence || candidate.is_logical_clock(),
            Wish::Private => matches!(basis, Basis::Random(_)) && candidate.timebase().is_none(),
            Wish::Unguessable => matches!(basis, Basis::Random(UNGUESSABLE_BITS..)),
            Wish::FromNames => matches!(basis, Basis::Names(_)),
            Wish::Years => fits(capacity.time) && fits(capacity.counter),
            Wish::Peak if basis == Basis::Sequence => load.peak <= load.server_rate,
            Wish::Peak => {
                fits(capacity.sequence) && store_limits::of_peak(candidate, load).is_none()
            }
            Wish::Machines => {
                fits(capacity.node) && store_limits::of_fleet(candidate, load).is_none()
            }
        }
    }

    /// Returns whether the candidate's only problem is that its fleet would renew leases faster
    /// than one store can handle. The layout itself has enough node ids.
    pub(crate) fn only_overloads_store(&self) -> bool {
        self.unmet == [Wish::Machines] && self.capacity.node.is_some_and(|room| room.fits())
    }

    /// Returns the candidate's last day as an ISO date, if it runs out of ids too early.
    fn early_end(&self) -> Option<String> {
        if self.unmet.contains(&Wish::Years) { self.capacity.last_day.clone() } else { None }
    }

    /// Returns whether the candidate meets all wishes, at worst with a longer lease window.
    fn is_suitable(&self) -> bool {
        self.unmet.is_empty() || self.only_overloads_store()
    }

    /// Returns whether the candidate meets every wish that `best` meets.
    fn is_as_good_as(&self, best: &Self) -> bool {
        self.unmet.iter().all(|wish| best.unmet.contains(wish))
    }

    /// Returns whether the candidate is about as good as `best`, but has another width.
    fn is_other_kind_than(&self, best: &Self) -> bool {
        let has_other_width = self.candidate.is_wide() != best.candidate.is_wide();
        // JavaScript's limit of 53 bits is easy to work around by sending ids as strings. So a
        // candidate that misses only that wish is still a useful alternative.
        (self.unmet == best.unmet && has_other_width)
            || (best.unmet.is_empty() && self.unmet == [Wish::JavaScript])
    }
}

/// Returns whether a field is wide enough. `None` means that the candidate has no such field, so
/// there is nothing to overflow.
fn fits(room: Option<Room>) -> bool {
    room.is_none_or(|room| room.fits())
}

/// Returns all candidates, best first. The list is never empty, because it always includes number
/// ranges.
pub(crate) fn ranking(catalog: &[Entry], load: &Load, today: UnixTime) -> Vec<Judged> {
    let candidates = candidates(catalog, load, today).into_iter();
    let mut ranking: Vec<_> =
        candidates.map(|candidate| Judged::new(candidate, load, today)).collect();

    // If two candidates miss the same wishes and both run out of ids too early, prefer the one that
    // lasts longer. The dates are ISO strings, so they compare chronologically.
    ranking.sort_by_key(|judged| (judged.unmet.clone(), Reverse(judged.early_end())));
    ranking
}

/// Chooses an alternative to `best`. In order of preference, that is:
///
/// 1. a candidate that meets the most important wish that `best` misses, and if possible all
///    others, even if its leases then need a longer window;
/// 2. a candidate of another width that meets the same wishes. If `best` meets all wishes, a
///    candidate that misses only `Wish::JavaScript` also qualifies;
/// 3. the next candidate in the ranking.
pub(crate) fn runner_up<'a>(best: &Judged, ranking: &'a [Judged]) -> Option<&'a Judged> {
    let mut others = ranking.iter().filter(|other| other.candidate.name() != best.candidate.name());

    if let Some(missed) = best.unmet.first() {
        let mut meeting = others.clone().filter(|other| !other.unmet.contains(missed));
        let suitable = meeting.clone().find(|other| other.is_suitable());
        if let Some(other) = suitable.or(meeting.next()) {
            return Some(other);
        }
    }

    let other_kind = others.clone().find(|other| other.is_other_kind_than(best));
    other_kind.or(others.next())
}

/// Whether a candidate of at most 64 bits meets every wish that `best` meets.
pub(crate) fn integers_suffice(best: &Judged, ranking: &[Judged]) -> bool {
    ranking.iter().any(|other| !other.candidate.is_wide() && other.is_as_good_as(best))
}

/// Returns whether to rank integer ids above UUIDs. That is so in either of two cases:
///
/// - The user has limited the width of ids.
/// - Integer ids are cheaper overall: they save more in storage than it costs to run the server
///   that assigns their node ids.
fn prefers_integers(load: &Load) -> bool {
    load.wants(Wish::JavaScript)
        || load.bits.is_some()
        || price_of_width(load) > price_of_store(load)
}

/// Returns the candidates in order of preference. Well-known schemes come before custom layouts,
/// and ids that a process generates locally come before numbers that need a network request.
fn candidates(catalog: &[Entry], load: &Load, today: UnixTime) -> Vec<Candidate> {
    let options = Options::new(catalog, load, today);

    // Order the three groups: the usual UUID, the integer schemes, and other 128-bit schemes.
    let uuid = options.named(&[if load.wants(Wish::Unguessable) { "uuid-v4" } else { "uuid-v7" }]);
    let integers = if load.shards.is_some() { options.with_shards() } else { options.integers() };
    let wide = options.named(&["uuid-v7", "nano128", "uuid-v4", "hlc"]);
    let groups = match load.bits {
        Some(128) => [uuid, wide, integers],
        _ if prefers_integers(load) => [integers, uuid, wide],
        _ => [uuid, integers, wide],
    };

    let mut all = groups.concat();
    all.extend(options.rest_of_catalog(&all));
    all.extend(options.plain_numbers());

    // A scheme whose epoch is in the future cannot generate ids yet.
    all.retain(|candidate| candidate.timebase().is_none_or(|base| base.epoch() <= today));
    all
}

/// Lists the groups of candidates for one load, each in order of preference.
struct Options<'a> {
    catalog: &'a [Entry],
    load: &'a Load,
    today: UnixTime,
    /// The integer widths to try, narrowest first: one that meets all width requirements, one that
    /// gives up JavaScript's 53 bits, and one that also gives up the requested column size.
    widths: Vec<u32>,
}

impl<'a> Options<'a> {
    fn new(catalog: &'a [Entry], load: &'a Load, today: UnixTime) -> Self {
        let mut widths = vec![load.integer_bits(), load.column_bits().min(63), 63];
        widths.dedup();
        Self { catalog, load, today, widths }
    }

    /// Returns the catalog's schemes with these names.
    fn named(&self, names: &[&str]) -> Vec<Candidate> {
        let mut found = Vec::new();
        for name in names {
            let entry = self.catalog.iter().find(|entry| entry.scheme.name.as_str() == *name);
            found.extend(entry.map(Candidate::of_entry));
        }
        found
    }

    /// Like `named`, but each generator gets as many node ids as the load needs.
    fn named_with_blocks(&self, names: &[&str]) -> Vec<Candidate> {
        self.named(names).into_iter().map(|candidate| with_block(candidate, self.load)).collect()
    }

    /// Returns a layout for each width, as far as `design` finds one for the load.
    fn designed(&self, design: fn(&Load, UnixTime, u32) -> Option<Scheme>) -> Vec<Candidate> {
        let schemes = self.widths.iter().filter_map(|&bits| design(self.load, self.today, bits));
        schemes.map(Candidate::of_scheme).collect()
    }

    /// Returns the integer schemes for a load without shards.
    fn integers(&self) -> Vec<Candidate> {
        let usual = self.named_with_blocks(&["snowflake", "js53"]);
        [usual, self.named(&["sonyflake-v2"]), self.designed(design)].concat()
    }

    /// Returns the integer schemes that contain a shard.
    fn with_shards(&self) -> Vec<Candidate> {
        // Instagram's ids overflow a signed 64-bit integer in 2046, so prefer a custom layout,
        // which has a recent epoch.
        let shard_as_node = [self.designed(design), self.named(&["instagram"])].concat();
        let shard_as_data =
            [self.named_with_blocks(&["sharded"]), self.designed(design_with_shard_as_data)];

        // Outside the database, a shard that serves as the node id needs its own process. Layouts
        // that take the shard as data do not, so they rank higher in that case.
        let (in_database, in_processes) = shard_as_node.into_iter().partition(|candidate| {
            architecture_for(candidate, self.load) == Architecture::ShardedDatabase
        });
        [in_database, shard_as_data.concat(), in_processes].concat()
    }

    /// Returns the catalog's schemes that are relevant to the load, apart from those in `listed`.
    fn rest_of_catalog(&self, listed: &[Candidate]) -> Vec<Candidate> {
        let mut rest = Vec::new();
        for candidate in self.catalog.iter().map(Candidate::of_entry) {
            let is_listed = listed.iter().any(|known| known.scheme == candidate.scheme);
            if !is_listed && is_worth_judging(&candidate, self.load) {
                rest.push(candidate);
            }
        }

        // If the unmet requirements are the same, prefer a logical clock to name-based ids.
        rest.sort_by_key(|candidate| !candidate.is_logical_clock());
        rest
    }

    /// Returns a central sequence and number ranges, in each width.
    fn plain_numbers(&self) -> Vec<Candidate> {
        let mut numbers = Vec::new();
        for &bits in &self.widths {
            numbers.push(Candidate::numbers(Basis::Sequence, bits));
            numbers.push(Candidate::numbers(Basis::Ranges, bits));
        }
        numbers
    }
}

/// Returns whether to consider a catalog entry that `candidates` does not list by name. A
/// special-purpose scheme, such as a name-based or sharded one, counts only if the load asks for
/// that purpose.
fn is_worth_judging(candidate: &Candidate, load: &Load) -> bool {
    let holds_shard = candidate.has_shard() || candidate.shards_as_data().is_some();
    let is_plain_integer = !candidate.is_wide() && !holds_shard;
    match candidate.basis {
        _ if candidate.is_one_of(&NOT_RECOMMENDED) => false,
        Basis::Names(_) => load.wants(Wish::FromNames),
        _ if candidate.is_leased_counter() => load.wants(Wish::Causal),
        _ if load.shards.is_some() => !is_plain_integer,
        _ => !holds_shard && candidate.data_fields().next().is_none(),
    }
}

/// Gives each generator a block of node ids if a single node id does not provide enough ids per
/// tick.
fn with_block(mut candidate: Candidate, load: &Load) -> Candidate {
    if let Some((&layout, base)) = candidate.layout().zip(candidate.timebase()) {
        let fleet = Fleet::compute(&candidate, load);
        let needed = bits_for(fleet.ids_per_tick(load, base.tick(), candidate.drift()));
        candidate.settings.block_bits =
            needed.saturating_sub(layout.sequence_bits()).min(layout.node_bits());
    }
    candidate
}

#[cfg(test)]
mod tests {
    use idgen_snowflake::others::Yitter;

    use super::*;

    #[test]
    fn a_new_entry_of_the_catalog_is_a_candidate() {
        let catalog = [idgen_snowflake::CATALOG, &[Yitter::ENTRY]].concat();
        let found = candidates(&catalog, &Load::new(1.0), UnixTime::from_seconds(1_767_225_600));
        let names: Vec<_> =
            found.iter().filter(|candidate| candidate.in_catalog).map(Candidate::name).collect();
        assert_eq!(names, ["snowflake", "js53", "yitter"]);
    }
}
