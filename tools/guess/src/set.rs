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
//!
//! A few ids that lie far from the rest are no evidence about the rest: see the `strays` module.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ptr;

use idgen_core::Scheme;
use idgen_core::layout::{Layout, Parts};

use crate::habits::{Period, either, values_of};
use crate::member::{Member, Single};
use crate::reading::{Evidence, Reading};
use crate::spelling::Spelling;
use crate::strays::MainPeriod;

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

/// The possible origins of a set, each with its probability. An origin is a format and a spelling,
/// and is represented by a `Reading` that has them.
#[derive(Default)]
pub(crate) struct Origins {
    /// The origins of each group of ids: first those of the main group, and then those of the strays.
    pub(crate) by_group: [Vec<Reading<'static>>; 2],
    /// Whether each id is a stray. It is empty if none is.
    is_stray: Vec<bool>,
}

impl Origins {
    /// Finds the origins of a set. A single id has none.
    pub(crate) fn of(ids: &[Member<'_>]) -> Self {
        if ids.len() <= 1 {
            return Self::default();
        }
        let ids: Vec<_> = ids.iter().collect();
        let all = Group::new(&ids);
        let Some(period) = all.main_period() else {
            return Self { by_group: [all.into_origins(), Vec::new()], is_stray: Vec::new() };
        };

        let is_stray: Vec<_> = ids.iter().map(|id| period.excludes(id)).collect();
        let mut groups = [Vec::new(), Vec::new()];
        for (id, &is_stray) in ids.iter().zip(&is_stray) {
            groups[usize::from(is_stray)].push(*id);
        }

        let [main, mut strays] = groups.each_ref().map(|ids| Group::new(ids));
        let main_sample = main.sample.clone();
        let main = main.into_origins();

        // A new node id speaks against a common origin, unless the main group's node ids are random.
        let mut shared = Vec::new();
        for origin in &main {
            let nodes = FieldValues::nodes(&main_sample, origin);
            if strays.has_nodes_among(&nodes, origin) {
                strays.allow_backdating(origin);
                shared.push(origin);
            } else if nodes.look_random(node_bits(origin)) {
                shared.push(origin);
            }
        }

        let mut strays = strays.into_origins();
        favour(&mut strays, &shared);
        Self { by_group: [main, strays], is_stray }
    }

    /// Returns the index in `by_group` for the id at this position of the set.
    pub(crate) fn group_of(&self, at: usize) -> usize {
        usize::from(self.is_stray.get(at) == Some(&true))
    }
}

/// Ids that are weighed together.
struct Group<'s, 'm> {
    ids: &'s [&'s Member<'m>],
    sample: Vec<&'s Single>,
    /// The possible origins, not yet with their probabilities for the group.
    origins: Vec<Reading<'static>>,
    /// For each origin, the sum of its probabilities if each id of the sample is judged alone.
    votes: Vec<f64>,
}

impl<'s, 'm> Group<'s, 'm> {
    fn new(ids: &'s [&'s Member<'m>]) -> Self {
        let sample = sample(ids);
        let mut origins: Vec<Reading<'static>> = Vec::new();
        let mut votes = Vec::new();
        for id in &sample {
            for reading in &id.readings {
                let is_plausible = reading.evidence.is_plausible();
                if !is_plausible && !has_wrong_clock(reading, id) {
                    continue;
                }
                let Some(at) = origins.iter().position(|origin| origin.is_like(reading)) else {
                    origins.push(reading.clone());
                    votes.push(reading.probability);
                    continue;
                };

                votes[at] += reading.probability;
                if !is_plausible {
                    origins[at] = reading.clone();
                }
            }
        }
        Self { ids, sample, origins, votes }
    }

    /// Returns the period of most ids, if the group has strays.
    fn main_period(&self) -> Option<MainPeriod<'_>> {
        let (favourite, _) =
            self.origins.iter().zip(&self.votes).max_by(|a, b| a.1.total_cmp(b.1))?;
        MainPeriod::of(&self.sample, favourite, STRAY_COST + WEIGHTS_COST)
    }

    /// Whether each id of the sample has one of these node ids, if it is read like `origin`.
    fn has_nodes_among(&self, nodes: &FieldValues, origin: &Reading<'_>) -> bool {
        let own = FieldValues::nodes(&self.sample, origin);
        own.0.iter().all(|&(node, _)| nodes.0.iter().any(|&(other, _)| other == node))
    }

    /// Makes `origin` possible for the group even if an id would be backdated in it.
    fn allow_backdating(&mut self, origin: &Reading<'_>) {
        let mut readings = self.sample.iter().flat_map(|id| &id.readings);
        if let Some(reading) = readings.find(|own| own.is_like(origin) && is_backdated(own)) {
            self.origins.retain(|other| !other.is_like(origin));
            self.origins.push(reading.clone());
        }
    }

    /// Returns the origins with their probabilities.
    fn into_origins(self) -> Vec<Reading<'static>> {
        let Self { ids, sample, mut origins, .. } = self;
        if sample.len() <= 1 {
            // The ids are from one burst, so they count as one id. Only their steps add evidence.
            scale(&mut origins, |origin| (-neighbours_cost(origin, ids)).exp2());
            return origins;
        }

        let mut costs = Vec::new();
        for origin in &origins {
            costs.push(cost(origin, &sample) + neighbours_cost(origin, ids));
        }
        costs.push(unrelated_cost(&origins, &sample));
        let total = either(&costs);
        for (origin, cost) in origins.iter_mut().zip(costs) {
            origin.probability = (total - cost).exp2();
        }
        origins
    }
}

/// Updates the origins of a set's strays. `shared` has those origins of the main group in which the
/// node ids of both groups agree. The strays probably have such a format, however rare it is
/// elsewhere. Strays whose bits speak clearly against it keep their own format.
fn favour(strays: &mut [Reading<'static>], shared: &[&Reading<'static>]) {
    scale(strays, |origin| {
        let Some(main) = shared.iter().find(|main| main.is_like(origin)) else { return 1.0 };
        let mut saved_bits = origin.evidence.prior + WEIGHTS_COST + STRAY_COST;

        // A backdated id may have any tick before those of the main group, with equal probability.
        if is_backdated(origin)
            && let Some((_, tick_cost)) = origin.evidence.tick
            && let Some((main_tick, _)) = main.evidence.tick
        {
            saved_bits += tick_cost - (main_tick as f64 + 1.0).log2();
        }
        1.0 + main.probability * saved_bits.exp2()
    });
}

/// Whether the id is older than its format, which is one that idgen's users generate. They may have
/// given an old record an id with its original time. Only a node id can support that.
fn is_backdated(reading: &Reading<'_>) -> bool {
    let is_too_early = reading.evidence.period == Some(Period::TooEarly);
    is_too_early && reading.format.habits.is_ours && node_bits(reading) > 0
}

/// Returns the width of the node id in a reading's evidence.
fn node_bits(reading: &Reading<'_>) -> u32 {
    let Some(Scheme { layout, .. }) = &reading.format.scheme else { return 0 };
    reading.format.habits.apparent.unwrap_or(layout).node_bits()
}

/// Multiplies the odds of each origin by a factor.
fn scale(origins: &mut [Reading<'static>], factor: impl Fn(&Reading<'static>) -> f64) {
    let mut total = 1.0;
    for origin in origins.iter_mut() {
        let weighed = origin.probability * factor(origin);
        total += weighed - origin.probability;
        origin.probability = weighed;
    }
    origins.iter_mut().for_each(|origin| origin.probability /= total);
}

/// Whether an implausible reading is the only way to read a UUID as it is written. Its clock may have
/// been wrong then. Unless that counts as an origin, such UUIDs would be taken for swapped ones
/// whenever their bits allow it.
fn has_wrong_clock(reading: &Reading<'_>, id: &Single) -> bool {
    let is_as_written = |reading: &Reading<'_>| {
        matches!(reading.spelling, Spelling::Form(_)) && reading.format.is_uuid()
    };
    is_as_written(reading)
        && !id.readings.iter().any(|other| is_as_written(other) && other.evidence.is_plausible())
}

/// Returns the index of the reading that has the same format and spelling as `origin`. Returns
/// `None` if there is no such reading, or if it is implausible and the origin has no wrong clock.
fn reading_index(readings: &[Reading<'_>], origin: &Reading<'_>) -> Option<usize> {
    readings.iter().position(|reading| {
        reading.is_like(origin)
            && (reading.evidence.is_plausible() || !origin.evidence.is_plausible())
    })
}

/// Updates the probabilities of an id's readings (its possible interpretations), so that they take
/// the origins of its set into account. Returns the probability that none of these explains the id.
pub(crate) fn weigh(readings: &mut [Reading<'_>], origins: &[Reading<'_>]) -> f64 {
    let mut fitting = Vec::new();
    for origin in origins {
        if let Some(place) = reading_index(readings, origin) {
            fitting.push((place, origin.probability));
        }
    }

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
fn sample<'s>(ids: &[&'s Member<'_>]) -> Vec<&'s Single> {
    let mut sample: Vec<_> = ids.iter().copied().filter(|id| id.has_readings()).collect();
    sample.sort_by_key(|id| (id.text.id.len(), id.text.id));
    sample.dedup_by(|next, kept| next.text.id == kept.text.id || is_burst(kept, next));

    if sample.len() > SAMPLE
        && let [least, inner @ .., greatest] = &*sample
    {
        let others = with_least_hashes(inner, SAMPLE - 2);
        sample = [*greatest, *least].into_iter().chain(others).collect();
    }
    sample.into_iter().map(Member::single).collect()
}

/// Returns the `count` ids with the least hashes, in the order of those. There must be more ids.
fn with_least_hashes<'s, 'm>(ids: &[&'s Member<'m>], count: usize) -> Vec<&'s Member<'m>> {
    let mut hashes = Vec::with_capacity(ids.len());
    for (at, id) in ids.iter().enumerate() {
        let mut hasher = DefaultHasher::new();
        id.text.id.hash(&mut hasher);
        hashes.push((hasher.finish(), at));
    }

    let (least, ..) = hashes.select_nth_unstable(count);
    least.sort_unstable();
    least.iter().map(|&(_, at)| ids[at]).collect()
}

/// Whether two ids come from the same burst. We assume so if they agree in roughly their 32 most
/// significant bits. For snowflakes, this means that they were made within about a tenth of a
/// second.
fn is_burst(one: &Member<'_>, other: &Member<'_>) -> bool {
    // Finding the best format is slow, and needless if all formats agree.
    if !is_near_in_any_format(one, other) {
        return false;
    }
    if !one.is_judged() && is_near_in_every_format(one, other) {
        return true;
    }

    // Read both ids in the same spelling: the most probable spelling of the first id.
    let words = one.single().readings.iter().filter(|reading| reading.word.is_some());
    let Some(best) = words.max_by(|a, b| a.probability.total_cmp(&b.probability)) else {
        return false;
    };
    let matcher = one.matchers.iter().find(|matcher| ptr::eq(matcher.format, best.format));
    let other = matcher.and_then(|matcher| other.text.word_in(matcher, best.spelling));
    best.word.zip(other).is_some_and(|(one, other)| is_near(one, other))
}

/// Whether some format accepts both ids in the same spelling, and reads them as near integers.
fn is_near_in_any_format(one: &Member<'_>, other: &Member<'_>) -> bool {
    for own in one.text.words.iter() {
        for next in other.text.words.iter() {
            if own.spelling == next.spelling
                && is_near(own.word, next.word)
                && one.matchers.iter().any(|matcher| matcher.accepts(own) && matcher.accepts(next))
            {
                return true;
            }
        }
    }
    false
}

/// Whether each format and spelling that fits the first id reads the other as a near integer.
fn is_near_in_every_format(one: &Member<'_>, other: &Member<'_>) -> bool {
    for own in one.text.words.iter() {
        for matcher in one.matchers.iter().filter(|matcher| matcher.accepts(own)) {
            let next = other.text.word_in(matcher, own.spelling);
            if !next.is_some_and(|next| is_near(own.word, next)) {
                return false;
            }
        }
    }
    true
}

/// Whether two integers agree in roughly their 32 most significant bits.
fn is_near(one: u128, other: u128) -> bool {
    one.abs_diff(other) < one >> 32
}

/// Returns the cost of the sample, in bits, if each id may have a different format.
///
/// Even a mixed set tends to repeat its formats. So each id that fits a format makes that format
/// cheaper for the ids after it.
fn unrelated_cost(origins: &[Reading<'static>], sample: &[&Single]) -> f64 {
    let mut counts = vec![0.0_f64; origins.len()];
    let mut total = UNRELATED_COST;
    for (earlier, id) in sample.iter().enumerate() {
        let mut costs = Vec::with_capacity(origins.len() + 1);
        costs.push(id.cost + WEIGHTS_COST - HABIT_IDS.log2());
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
    let mut fields = Fields::with_capacity(sample.len());
    for id in sample {
        let Some(place) = reading_index(&id.readings, origin) else {
            cost += STRAY_COST + WEIGHTS_COST + id.cost;
            continue;
        };
        let evidence = &id.readings[place].evidence;
        cost += evidence.rest;
        fields.add(evidence);
    }
    cost += fields.ticks_cost();

    let Some(Scheme { layout, .. }) = &origin.format.scheme else { return cost };
    if origin.format.habits.is_running {
        cost += fields.standstill_cost();
    }
    if origin.format.habits.is_running && !origin.format.habits.is_copied {
        cost += fields.small_fleet_cost();
    }

    match origin.format.habits.apparent {
        Some(apparent) => cost + fields.undocumented_cost(apparent),
        None => cost + fields.generators_cost(layout),
    }
}

/// What neighbouring ids add to the cost of `origin`, if its format has data. The result is negative if
/// they support it. It takes the whole set, because the sample has only one id from each burst.
fn neighbours_cost(origin: &Reading<'_>, ids: &[&Member<'_>]) -> f64 {
    let Some(Scheme { layout, .. }) = &origin.format.scheme else { return 0.0 };
    let data_mask = layout.data_mask();
    if data_mask == 0 {
        return 0.0;
    }

    let spelled = ids.iter().flat_map(|id| id.text.words.iter());
    let words: BTreeSet<_> = spelled
        .filter(|spelled| spelled.spelling == origin.spelling)
        .map(|spelled| spelled.word)
        .collect();

    // Ids that differ only in their data would need two processes with the same node id, so they
    // count against the format. Ids with consecutive sequence numbers count for it.
    let data_only_pairs =
        words.len() - BTreeSet::from_iter(words.iter().map(|word| word & !data_mask)).len();

    let parts: Vec<_> = words.iter().map(|&word| layout.unpack(word)).collect();
    let steps = parts.windows(2).filter(|pair| is_step(pair[0], pair[1])).count();
    NEIGHBOURS_COST * (data_only_pairs.min(SAMPLE) as f64 - steps.min(SAMPLE) as f64)
}

/// Whether `next` has the next sequence number after `one`, and is otherwise the same.
fn is_step(one: Parts, next: Parts) -> bool {
    Parts { sequence: one.sequence + 1, ..one } == next
}

/// The fields of those ids of a sample that fit one origin. Each method returns a cost in bits.
struct Fields {
    /// Each tick, with its cost when judged alone.
    ticks: Vec<(u64, f64)>,
    nodes: FieldValues,
    sequences: FieldValues,
}

impl Fields {
    fn with_capacity(ids: usize) -> Self {
        Self {
            ticks: Vec::with_capacity(ids),
            nodes: FieldValues(Vec::with_capacity(ids)),
            sequences: FieldValues(Vec::with_capacity(ids)),
        }
    }

    fn add(&mut self, evidence: &Evidence) {
        self.ticks.extend(evidence.tick);
        self.nodes.0.push(evidence.node);
        self.sequences.0.push(evidence.sequence);
    }

    /// Returns the cost of the times.
    ///
    /// Only the highest cost of a single tick is counted. Each of the other ticks is assumed to lie
    /// anywhere between the earliest and the latest, with equal probability.
    fn ticks_cost(&self) -> f64 {
        if self.ticks.is_empty() {
            return 0.0;
        }

        let mut first = u64::MAX;
        let mut last = 0;
        let mut worst = 0.0_f64;
        for &(tick, cost) in &self.ticks {
            first = first.min(tick);
            last = last.max(tick);
            worst = worst.max(cost);
        }
        worst + PERIOD_COST + (self.ticks.len() - 1) as f64 * ((last - first) as f64 + 1.0).log2()
    }

    /// Returns the penalty for a format whose sequence keeps counting, if most sequence numbers are
    /// 0 nevertheless.
    fn standstill_cost(&self) -> f64 {
        let sequences = &self.sequences.0;
        let zeros = sequences.iter().filter(|&&(sequence, _)| sequence == 0).count();
        if 4 * zeros < 3 * sequences.len() {
            return 0.0;
        }
        (sequences.len() as f64 / 2.0).min(STANDSTILL_COST)
    }

    /// Returns the cost of a set that has only the first few node ids, as a private system does. A
    /// public service with a running sequence spreads its ids over several workers.
    fn small_fleet_cost(&self) -> f64 {
        const NODES_OF_WORKER: u64 = 32;
        let nodes = &self.nodes.0;
        if nodes.iter().any(|&(node, _)| node >= NODES_OF_WORKER) {
            return 0.0;
        }
        (nodes.len().saturating_sub(3) as f64).min(STANDSTILL_COST)
    }

    /// Returns the cost of the node ids and the sequence numbers.
    fn generators_cost(&self, layout: &Layout) -> f64 {
        let usual_load = self.sequences.cost(Likeness::SameMagnitude);
        let full_load = FULL_LOAD_COST + self.sequences.random_cost(layout.sequence_bits());
        self.nodes.cost(Likeness::Equal) + either(&[usual_load, full_load])
    }

    /// Returns the cost of a format's undocumented low bits. They may be the node id and the
    /// sequence that `apparent` suggests, or be random, or end in a label.
    fn undocumented_cost(&self, apparent: &Layout) -> f64 {
        let bits = apparent.node_bits() + apparent.sequence_bits();
        let random = RANDOM_COST + self.nodes.random_cost(bits);
        either(&[self.generators_cost(apparent), random, self.labelled_cost(apparent)])
    }

    /// Returns the cost of undocumented low bits, assuming that they end in a label with few values,
    /// such as a datacenter. Without this hypothesis, any format that has a node id in those bits
    /// would explain the set better.
    fn labelled_cost(&self, layout: &Layout) -> f64 {
        // A zero suggests a sequence rather than a label.
        if self.sequences.0.iter().any(|(value, _)| value % 256 == 0) {
            return f64::INFINITY;
        }

        // The label's width is unknown.
        let mut by_width = Vec::new();
        for label_bits in [8, 10, layout.sequence_bits()] {
            let label = self.sequences.lowest_bits(label_bits).cost(Likeness::Equal);
            by_width.push(label + self.sequences.random_cost(layout.sequence_bits() - label_bits));
        }

        let above = [self.nodes.cost(Likeness::Equal), self.nodes.random_cost(layout.node_bits())];
        RANDOM_COST + either(&above) + either(&by_width)
    }
}

/// The values that one field (node id or sequence) has in a set of ids. Each comes with its
/// probability in a typical id of the format.
struct FieldValues(Vec<(u64, f64)>);

/// When two values of a field resemble each other.
#[derive(Clone, Copy)]
enum Likeness {
    Equal,
    /// They have the same highest set bit, like 4 and 7.
    SameMagnitude,
}

impl FieldValues {
    /// Returns the node ids of those ids that can be read like `origin`, even at an implausible time.
    fn nodes(sample: &[&Single], origin: &Reading<'_>) -> Self {
        let readings = sample.iter().flat_map(|id| &id.readings);
        let alike = readings.filter(|reading| reading.is_like(origin));
        Self(alike.map(|reading| reading.evidence.node).collect())
    }

    /// Whether the values of a field of this width look random: neither the format's habits nor
    /// repeated values save a bit per id.
    fn look_random(&self, bits: u32) -> bool {
        self.cost(Likeness::Equal) > self.random_cost(bits.saturating_sub(1))
    }

    /// Returns the cost of the values, in bits. They can be explained in two ways, and the result
    /// allows for both:
    ///
    /// - `by_habit`: each value is independent of the others, and has its typical probability.
    /// - `by_set`: a value is more probable if it resembles earlier values in the set.
    fn cost(&self, likeness: Likeness) -> f64 {
        let mut by_habit = 1.0;
        let mut by_set = 1.0;
        for (earlier, &(value, usual)) in self.0.iter().enumerate() {
            // Values that resemble this one differ from it only in this many low bits.
            let bits = match likeness {
                Likeness::Equal => 0,
                Likeness::SameMagnitude => value.checked_ilog2().unwrap_or(0),
            };
            let alike =
                self.0[..earlier].iter().filter(|(other, _)| other >> bits == value >> bits);
            let seen = alike.count() as f64 / values_of(bits);

            by_habit -= usual.log2();
            by_set -= ((HABIT_IDS * usual + seen) / (HABIT_IDS + earlier as f64)).log2();
        }
        either(&[by_habit, by_set])
    }

    /// Returns the cost of this many random bits in each id.
    fn random_cost(&self, bits: u32) -> f64 {
        f64::from(bits) * self.0.len() as f64
    }

    /// Returns the lowest bits of each value, as a field in which all values are equally typical.
    fn lowest_bits(&self, bits: u32) -> Self {
        let probability = 1.0 / values_of(bits);
        Self(self.0.iter().map(|(value, _)| (value % (1 << bits), probability)).collect())
    }
}

#[cfg(test)]
mod tests {
    use idgen_core::UnixTime;
    use idgen_core::text::Form;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;
    use crate::known::formats;
    use crate::matcher::Matcher;

    /// [`is_burst`] without its shortcuts.
    fn is_burst_by_readings(one: &Member<'_>, other: &Member<'_>) -> Option<bool> {
        let words = one.single().readings.iter().filter(|reading| reading.word.is_some());
        let best = words.max_by(|a, b| a.probability.total_cmp(&b.probability))?;
        let next = other.single().readings.iter().find(|reading| reading.is_like(best))?;
        Some(is_near(best.word?, next.word?))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn prop_the_shortcuts_find_the_same_bursts(
            bits: u128,
            noise: u128,
            same_bits in 16..56_u32,
            form in select(&Form::ALL[..]),
            is_wide: bool,
        ) {
            let [one, other] = [bits, bits ^ (noise >> same_bits)].map(|word| match is_wide {
                true => form.encode(word),
                false => form.encode((word >> 64) as u64),
            });

            let matchers: Vec<_> = formats().map(Matcher::new).collect();
            let now = UnixTime::from_seconds(1_790_000_000);
            let one = Member::new(one.as_str().into(), &matchers, now);
            let other = Member::new(other.as_str().into(), &matchers, now);
            let found = is_burst(&one, &other);
            prop_assert_eq!(found, is_burst_by_readings(&one, &other).unwrap_or(false));
        }
    }
}
