//! Decides which way of generating ids to recommend for a workload (a [`Load`]).
//!
//! 1. `candidates` lists the options in a fixed order of preference.
//! 2. `Judged::new` checks each against the user's requirements, which the code calls *wishes*.
//! 3. `ranking` sorts them by the wishes that they miss. The sort is stable, so the order of
//!    preference breaks ties.

use std::cmp::Reverse;

use idgen_core::UnixTime;
use idgen_core::catalog::Entry;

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
        // `None` means that the candidate has no such field, so there is nothing to overflow.
        let fits = |room: Option<Room>| room.is_none_or(|room| room.fits());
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
            // Within a millisecond, the catalog's generator of ULIDs adds 1 to the previous id, so
            // the next id is easy to guess.
            Wish::Unguessable => {
                matches!(basis, Basis::Random(UNGUESSABLE_BITS..))
                    && !candidate.is_one_of(&["ulid"])
            }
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
}

/// Returns all candidates, best first. The list is never empty, because it always includes number
/// ranges.
pub(crate) fn ranking(catalog: &[Entry], load: &Load, today: UnixTime) -> Vec<Judged> {
    let candidates = candidates(catalog, load, today).into_iter();
    let mut ranking: Vec<_> =
        candidates.map(|candidate| Judged::new(candidate, load, today)).collect();

    // If two candidates miss the same wishes and both run out of ids too early, prefer the one that
    // lasts longer. The dates are ISO strings, so they compare chronologically.
    let early_end = |judged: &Judged| {
        let ends_early = judged.unmet.contains(&Wish::Years);
        if ends_early { judged.capacity.last_day.clone() } else { None }
    };
    ranking.sort_by_key(|judged| (judged.unmet.clone(), Reverse(early_end(judged))));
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
    let others = || ranking.iter().filter(|other| other.candidate.name() != best.candidate.name());
    let keeps_wish =
        |other: &&Judged| best.unmet.first().is_some_and(|wish| !other.unmet.contains(wish));
    let is_other_kind = |other: &&Judged| {
        let has_other_width = other.candidate.is_wide() != best.candidate.is_wide();
        // JavaScript's limit of 53 bits is easy to work around by sending ids as strings. So a
        // candidate that misses only that wish is still a useful alternative.
        (other.unmet == best.unmet && has_other_width)
            || (best.unmet.is_empty() && other.unmet == [Wish::JavaScript])
    };

    let suits = |other: &&Judged| other.unmet.is_empty() || other.only_overloads_store();
    others()
        .filter(keeps_wish)
        .find(suits)
        .or_else(|| others().find(keeps_wish))
        .or_else(|| others().find(is_other_kind))
        .or_else(|| others().next())
}

/// Whether a candidate of at most 64 bits meets every wish that `best` meets.
pub(crate) fn integers_suffice(best: &Judged, ranking: &[Judged]) -> bool {
    let is_as_good = |other: &Judged| other.unmet.iter().all(|wish| best.unmet.contains(wish));
    ranking.iter().any(|other| !other.candidate.is_wide() && is_as_good(other))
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
    let named = |names: &[&str]| -> Vec<Candidate> {
        let find = |name: &&str| catalog.iter().find(|entry| entry.scheme.name.as_str() == *name);
        names.iter().filter_map(find).map(Candidate::of_entry).collect()
    };
    // The integer widths to try, narrowest first: one that meets all width requirements, one that
    // gives up JavaScript's 53 bits, and one that also gives up the requested column size.
    let mut widths = vec![load.integer_bits(), load.column_bits().min(63), 63];
    widths.dedup();

    // The integer schemes: those from the catalog, and layouts designed for this load.
    let designed = widths.iter().filter_map(|&bits| design(load, today, bits));
    let designed = designed.map(Candidate::of_scheme);
    let integers: Vec<_> = if load.shards.is_some() {
        // Instagram's ids overflow a signed 64-bit integer in 2046, so prefer a custom layout,
        // which has a recent epoch.
        let one_for_each_shard = designed.chain(named(&["instagram"]));
        // Outside the database, these layouts need one process per shard. Layouts that take the
        // shard as data do not, so they rank higher in that case.
        let (in_database, in_processes): (Vec<_>, _) = one_for_each_shard.partition(|candidate| {
            architecture_for(candidate, load) == Architecture::ShardedDatabase
        });
        let sharded = named(&["sharded"]).into_iter().map(|candidate| with_block(candidate, load));
        let others = widths.iter().filter_map(|&bits| design_with_shard_as_data(load, today, bits));
        let as_data = sharded.chain(others.map(Candidate::of_scheme)).collect();
        [in_database, as_data, in_processes].concat()
    } else {
        let usual =
            named(&["snowflake", "js53"]).into_iter().map(|candidate| with_block(candidate, load));
        usual.chain(named(&["sonyflake-v2"])).chain(designed).collect()
    };

    // Order the three groups: the usual UUID, the integer schemes, and other 128-bit schemes.
    let uuid = named(&[if load.wants(Wish::Unguessable) { "uuid-v4" } else { "uuid-v7" }]);
    let wide = named(&["uuid-v7", "nano128", "uuid-v4", "hlc"]);
    let groups = match load.bits {
        Some(128) => [uuid, wide, integers],
        _ if prefers_integers(load) => [integers, uuid, wide],
        _ => [uuid, integers, wide],
    };
    let mut all = groups.concat();

    // Append the rest of the catalog, as far as it is relevant to this load.
    let is_new = |candidate: &Candidate| !all.iter().any(|known| known.scheme == candidate.scheme);
    let others = catalog.iter().map(Candidate::of_entry).filter(is_new);
    let mut others: Vec<_> = others.filter(|candidate| is_worth_judging(candidate, load)).collect();
    // If the unmet requirements are the same, prefer a logical clock to name-based ids.
    others.sort_by_key(|candidate| !candidate.is_logical_clock());
    all.extend(others);

    // Plain numbers come last.
    for bits in widths {
        all.extend([Basis::Sequence, Basis::Ranges].map(|basis| Candidate::numbers(basis, bits)));
    }
    // A scheme whose epoch is in the future cannot generate ids yet.
    all.retain(|candidate| candidate.timebase().is_none_or(|base| base.epoch() <= today));
    all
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
