//! Improves the guess for each id by using the other ids of its set as evidence.
//!
//! The module compares hypotheses about the whole set. One hypothesis is that the ids are
//! unrelated. Each of the others says that all ids have a certain format and spelling, such as
//! "Twitter snowflakes, written in decimal". That pair is called an *origin*. Each hypothesis has a
//! *cost* in bits: -log2 of its probability. The lower the cost, the likelier the hypothesis.
//!
//! Ids with the same origin are not independent, so their costs do not simply add up:
//!
//! - The ids were generated in the same period. So only the id with the least plausible time pays the
//!   full cost of its time. The others pay only for their place within the period.
//! - The ids come from few nodes. A node id that was seen before costs little.
//! - The generators have a similar load. A sequence number about as large as an earlier number
//!   costs little.
//! - Ids from one burst are nearly identical, so only the first of them counts.
//! - Neighbours show where the sequence lies. If a format has data, such as a shard, ids that differ only
//!   in that data are evidence against it. Ids that differ by one step of its sequence support it.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use idgen_core::Scheme;
use idgen_core::layout::{Layout, Parts};

use crate::habits::{either, values_of};
use crate::member::{Member, Single};
use crate::reading::{Evidence, Reading};
use crate::spelling::Spelled;

/// At most this many ids of a set are used as evidence. We only have estimates of what is typical
/// of each format. An error in an estimate is counted again for every id, so a larger sample would
/// magnify it.
const SAMPLE: usize = 32;

/// The weight of our prior expectations: they count as much as this many observed ids. In a larger
/// set, the observed values take over.
const HABIT_IDS: f64 = 2.0;

/// The penalty, in bits, for assuming that all ids of a set are unrelated.
const UNRELATED_COST: f64 = 4.0;

/// The penalty for each id that does not fit the format of its set.
const STRAY_COST: f64 = 6.0;

/// The penalty for not knowing over how long a period the ids were generated. It could be anything
/// from a tick to years.
const PERIOD_COST: f64 = 5.0;

/// The penalty for assuming that the generators ran at full load. At full load, every sequence
/// number is equally likely.
const FULL_LOAD_COST: f64 = 4.0;

/// The penalty for assuming that bits without documentation are random.
const RANDOM_COST: f64 = 2.0;

/// The upper limit of the penalty for a set in which most sequence numbers are 0. The penalty
/// applies only to formats whose sequence keeps counting across ticks. In other formats, 0 is
/// normal.
const STANDSTILL_COST: f64 = 12.0;

/// The weight of one pair of neighbours, as evidence for or against a format with data.
const NEIGHBOURS_COST: f64 = 8.0;

/// Roughly log2 of the sum of all formats' weights. A weight says how common a format is, and
/// dividing it by the sum gives a probability. For a cost in bits, adding this constant does that
/// division.
const WEIGHTS_COST: f64 = 8.7;

/// Returns the index of the reading that has the same format and spelling as `origin`. Returns
/// `None` if there is no such reading, or if it is implausible.
fn reading_index(readings: &[Reading<'_>], origin: &Reading<'_>) -> Option<usize> {
    readings.iter().position(|reading| reading.is_like(origin) && reading.evidence.is_plausible())
}

/// Updates the probabilities of an id's readings (its possible interpretations), so that they take
/// the origins of its set into account. Returns the probability that none of these explains the id.
pub(crate) fn weigh(readings: &mut [Reading<'_>], origins: &[Reading<'_>]) -> f64 {
    let share = |origin: &Reading<'_>| Some((reading_index(readings, origin)?, origin.probability));
    let fitting: Vec<_> = origins.iter().filter_map(share).collect();

    // `alone` is divided among the readings as if the id were judged alone. Keep it above 0, or the
    // readings that fit no origin would all get 0 and lose their order.
    let alone = (1.0 - fitting.iter().map(|(_, share)| share).sum::<f64>()).max(1e-9);
    readings.iter_mut().for_each(|reading| reading.probability *= alone);
    for (place, share) in fitting {
        readings[place].probability += share;
    }
    alone
}

/// Picks the ids that serve as evidence: the least, the greatest, and some others. The others are
/// chosen by their hash, so the sample does not depend on the order of the input.
fn sample<'s>(ids: &'s [Member<'_>]) -> Vec<&'s Single> {
    let mut sample: Vec<_> = ids.iter().filter(|id| id.has_readings()).collect();
    sample.sort_by_key(|id| (id.text.id.len(), id.text.id));
    sample.dedup_by(|next, kept| next.text.id == kept.text.id || is_burst(kept, next));

    if sample.len() > SAMPLE {
        // Move the greatest id to the front, beside the least, so that both survive the truncation.
        sample.rotate_right(1);
        sample[2..].sort_by_cached_key(|id| {
            let mut hasher = DefaultHasher::new();
            id.text.id.hash(&mut hasher);
            hasher.finish()
        });
        sample.truncate(SAMPLE);
    }
    sample.into_iter().map(Member::single).collect()
}

/// Whether two ids come from the same burst. We assume so if they agree in roughly their 32 most
/// significant bits. For snowflakes, this means that they were made within about a tenth of a
/// second.
fn is_burst(one: &Member<'_>, other: &Member<'_>) -> bool {
    let is_near = |one: u128, other: u128| one.abs_diff(other) < one >> 32;
    // Most neighbours are far apart in every spelling. Then it is not worth finding the best.
    let has_near =
        |own: &Spelled| other.text.words.iter().any(|spelled| is_near(own.word, spelled.word));
    if !one.text.words.iter().any(has_near) {
        return false;
    }

    // Read both ids in the same spelling: the most probable spelling of the first id.
    let words = one.single().readings.iter().filter(|reading| reading.word.is_some());
    let Some(best) = words.max_by(|a, b| a.probability.total_cmp(&b.probability)) else {
        return false;
    };
    let other = other.readings_in(&[best.format]).into_iter().find(|reading| reading.is_like(best));
    best.word
        .zip(other.and_then(|reading| reading.word))
        .is_some_and(|(one, other)| is_near(one, other))
}

/// Returns the possible origins of a set, each with its probability. An origin is a format and a
/// spelling, and is represented by a `Reading` that has them. A single id has no origins.
pub(crate) fn origins(ids: &[Member<'_>]) -> Vec<Reading<'static>> {
    let sample = if ids.len() > 1 { sample(ids) } else { Vec::new() };
    let mut origins: Vec<Reading<'static>> = Vec::new();
    for reading in sample.iter().flat_map(|id| &id.readings) {
        if reading.evidence.is_plausible() && !origins.iter().any(|origin| origin.is_like(reading))
        {
            origins.push(reading.clone());
        }
    }

    if sample.len() <= 1 {
        // The ids are from one burst, so they count as one id. Only their steps add evidence.
        let mut total = 1.0;
        for origin in &mut origins {
            let weighed = origin.probability * (-neighbours_cost(origin, ids)).exp2();
            total += weighed - origin.probability;
            origin.probability = weighed;
        }
        origins.iter_mut().for_each(|origin| origin.probability /= total);
        return origins;
    }

    let whole_cost = |origin| cost(origin, &sample) + neighbours_cost(origin, ids);
    let mut costs: Vec<_> = origins.iter().map(whole_cost).collect();
    costs.push(unrelated_cost(&origins, &sample));
    let total = either(&costs);
    for (origin, cost) in origins.iter_mut().zip(costs) {
        origin.probability = (total - cost).exp2();
    }
    origins
}

/// Returns the cost of the sample, in bits, if each id may have a different format.
///
/// Even a mixed set tends to repeat its formats. So each id that fits a format makes that format
/// cheaper for the ids after it.
fn unrelated_cost(origins: &[Reading<'static>], sample: &[&Single]) -> f64 {
    let mut counts = vec![0.0_f64; origins.len()];
    let mut total = UNRELATED_COST;
    for (earlier, id) in sample.iter().enumerate() {
        let mut costs = vec![id.cost + WEIGHTS_COST - HABIT_IDS.log2()];
        for (origin, count) in origins.iter().zip(&mut counts) {
            let Some(place) = reading_index(&id.readings, origin) else { continue };
            let Reading { evidence, probability, .. } = &id.readings[place];
            costs.push(evidence.cost() - evidence.prior - count.log2());
            *count += probability;
        }
        total += either(&costs) + (HABIT_IDS + earlier as f64).log2();
    }
    total
}

/// How improbable the sample is, in bits, if it has the format and spelling of `origin`.
fn cost(origin: &Reading<'static>, sample: &[&Single]) -> f64 {
    let mut cost = origin.evidence.prior + WEIGHTS_COST;
    let mut ticks = Vec::new();
    let mut nodes = Vec::new();
    let mut sequences = Vec::new();
    for id in sample {
        let Some(place) = reading_index(&id.readings, origin) else {
            cost += STRAY_COST + WEIGHTS_COST + id.cost;
            continue;
        };
        let Evidence { tick, node, sequence, rest, .. } = id.readings[place].evidence;
        cost += rest;
        ticks.extend(tick);
        nodes.push(node);
        sequences.push(sequence);
    }
    cost += ticks_cost(&ticks);

    let Some(Scheme { layout, .. }) = &origin.format.scheme else { return cost };
    let zeros = sequences.iter().filter(|&&(sequence, _)| sequence == 0).count();
    if origin.format.habits.is_running && 4 * zeros >= 3 * sequences.len() {
        cost += (sequences.len() as f64 / 2.0).min(STANDSTILL_COST);
    }

    let Some(apparent) = origin.format.habits.apparent else {
        return cost + generators_cost(&nodes, &sequences, layout);
    };
    let bits = f64::from(apparent.node_bits() + apparent.sequence_bits()) * nodes.len() as f64;
    let labelled = labelled_cost(&nodes, &sequences, apparent);
    cost + either(&[generators_cost(&nodes, &sequences, apparent), RANDOM_COST + bits, labelled])
}

/// What neighbouring ids add to the cost of `origin`, if its format has data. The result is negative if
/// they support it. It takes the whole set, because the sample has only one id from each burst.
fn neighbours_cost(origin: &Reading<'_>, ids: &[Member<'_>]) -> f64 {
    let has_data = |scheme: &&Scheme| scheme.layout.data_mask() != 0;
    let Some(Scheme { layout, .. }) = origin.format.scheme.as_ref().filter(has_data) else {
        return 0.0;
    };
    let spelled = ids.iter().flat_map(|id| &id.text.words);
    let words: BTreeSet<_> = spelled
        .filter(|spelled| spelled.spelling == origin.spelling)
        .map(|spelled| spelled.word)
        .collect();

    // Ids that differ only in their data would need two processes with the same node id, so they
    // count against the format. Ids with consecutive sequence numbers count for it.
    let data_mask = layout.data_mask();
    let data_only_pairs =
        words.len() - BTreeSet::from_iter(words.iter().map(|word| word & !data_mask)).len();

    let parts: Vec<_> = words.iter().map(|&word| layout.unpack(word)).collect();
    let is_step = |pair: &&[Parts]| Parts { sequence: pair[0].sequence + 1, ..pair[0] } == pair[1];
    let steps = parts.windows(2).filter(is_step).count();
    NEIGHBOURS_COST * (data_only_pairs.min(SAMPLE) as f64 - steps.min(SAMPLE) as f64)
}

/// Returns the cost of a format's undocumented low bits, assuming that they end in a label with few
/// values, such as a datacenter. Without this hypothesis, any format that has a node id in those
/// bits would explain the set better.
fn labelled_cost(nodes: &[(u64, f64)], sequences: &[(u64, f64)], layout: &Layout) -> f64 {
    // A zero suggests a sequence rather than a label.
    if sequences.iter().any(|(value, _)| value % 256 == 0) {
        return f64::INFINITY;
    }

    let count = nodes.len() as f64;
    let label = |bits: u32| {
        let part = |&(value, _): &(u64, f64)| (value % (1 << bits), 1.0 / values_of(bits));
        let labels: Vec<_> = sequences.iter().map(part).collect();
        field_cost(&labels, |_| 0) + f64::from(layout.sequence_bits() - bits) * count
    };
    let above = either(&[field_cost(nodes, |_| 0), f64::from(layout.node_bits()) * count]);
    // The label's width is unknown.
    RANDOM_COST + above + either(&[8, 10, layout.sequence_bits()].map(label))
}

/// How improbable these node ids and sequence numbers are, in bits.
fn generators_cost(nodes: &[(u64, f64)], sequences: &[(u64, f64)], layout: &Layout) -> f64 {
    // Two sequence numbers count as similar if they have the same highest set bit, like 4 and 7.
    let low_bits = |value: u64| value.checked_ilog2().unwrap_or(0);
    let full_load = FULL_LOAD_COST + f64::from(layout.sequence_bits()) * sequences.len() as f64;
    field_cost(nodes, |_| 0) + either(&[field_cost(sequences, low_bits), full_load])
}

/// Returns the cost, in bits, of the values that one field (node id or sequence) has in a set of
/// ids. Each entry of `values` is a pair: the value, and its probability in a typical id of the
/// format.
///
/// The values can be explained in two ways, and the result allows for both:
///
/// - `by_habit`: each value is independent of the others, and has its typical probability.
/// - `by_set`: a value is more probable if it resembles earlier values in the set. Two values
///   resemble each other if they differ only in their lowest `low_bits(value)` bits.
fn field_cost(values: &[(u64, f64)], low_bits: fn(u64) -> u32) -> f64 {
    let mut by_habit = 1.0;
    let mut by_set = 1.0;
    for (earlier, &(value, usual)) in values.iter().enumerate() {
        let bits = low_bits(value);
        let alike = values[..earlier].iter().filter(|(other, _)| other >> bits == value >> bits);
        let seen = alike.count() as f64 / f64::from(bits).exp2();
        by_habit -= usual.log2();
        by_set -= ((HABIT_IDS * usual + seen) / (HABIT_IDS + earlier as f64)).log2();
    }
    either(&[by_habit, by_set])
}

/// Returns the cost, in bits, of the times of a set of ids. Each entry of `ticks` is a pair: the
/// tick, and its cost when judged alone.
///
/// Only the highest of these costs is counted. Each of the other ticks is assumed to lie anywhere
/// between the earliest and the latest, with equal probability.
fn ticks_cost(ticks: &[(u64, f64)]) -> f64 {
    let values = || ticks.iter().map(|&(value, _)| value);
    let Some((first, last)) = values().min().zip(values().max()) else { return 0.0 };
    let worst = ticks.iter().map(|&(_, cost)| cost).fold(0.0, f64::max);
    worst + PERIOD_COST + (ticks.len() - 1) as f64 * ((last - first) as f64 + 1.0).log2()
}
