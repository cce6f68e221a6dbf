//! Counts time-sorted ids by time, node and sequence number, and finds unusual events among them.

use idgen_core::layout::Undressing;
use idgen_core::{Scheme, Word};

use super::clocks::Clocks;
use super::events::{Extent, Found, Greatest, Point, median, stands_out};
use super::result::{Event, EventKind, Moment, NodeColumns, Profile};
use super::timeline::{COLUMNS, Timeline};
use crate::nodes::NodeIndex;

/// Number of nodes that get their own histogram over time.
const DRAWN_NODES: usize = 16;

/// A node counts as hot if its number of ids exceeds that of the median node by this factor.
const HOT_FACTOR: u64 = 3;

/// The time between two ids counts as a gap if it exceeds the mean interval by this factor. If ids
/// arrive at random, only one interval in 10^13 does so by chance.
const GAP_FACTOR: u128 = 30;

/// A gap is reported only if there are at least this many ordinary intervals to compare it with.
/// The mean of fewer intervals is too uncertain.
const MIN_TICKS: u64 = 10;

/// Builds a profile: decodes each id, and counts its tick, node and sequence number.
#[derive(Debug)]
pub(crate) struct Profiler<W> {
    undressing: Undressing<W>,
    last: Option<W>,
    counts: Counts,
}

/// The profile so far.
#[derive(Debug)]
struct Counts {
    scheme: Scheme,
    listed: usize,
    timeline: Timeline,
    /// A histogram of sequence numbers. Entry `n` counts the ids whose sequence number needs `n`
    /// bits: entry 3, for example, counts the numbers 4 to 7.
    sequences: [u64; 65],
    /// The most ids that one node can generate in one tick. `None` if the layout has no sequence,
    /// or has a payload such as random bits.
    capacity: Option<u64>,
    most_in_a_tick: u64,
    /// The first id, the last id and the number of ids, excluding outliers.
    all: Extent,
    /// The number of ticks with ids, not counting the first.
    ticks: u64,
    gaps: Greatest,
    index: NodeIndex,
    nodes: Vec<Activity>,
    /// The histograms of the busiest nodes.
    drawn: Vec<NodeColumns>,
}

/// What one node did.
#[derive(Debug, Default)]
struct Activity {
    node: u64,
    /// The node's index among the nodes that get their own histogram.
    drawn: Option<usize>,
    ids: Extent,
    /// The number of ticks in which the node has ids, not counting the first.
    ticks: u64,
    /// The number of the node's ids in its most recent tick.
    in_last_tick: u64,
    /// The ticks in which the node used every sequence number.
    full_ticks: Extent,
    widest_gap: Extent,
}

impl<W: Word> Profiler<W> {
    /// Starts an empty profile. The time range of the histogram is chosen from `sample`, a subset
    /// of the ids. `busiest` lists the node ids, starting with the one that has the most ids.
    ///
    /// Returns `None` if the scheme has no ticks, or if the sample has no id of the scheme.
    pub(crate) fn new(
        scheme: Scheme,
        sample: &[W],
        busiest: &[u64],
        listed: usize,
    ) -> Option<Self> {
        let layout = &scheme.layout;
        if layout.tick_bits() == 0 {
            return None;
        }

        let tick_nanos = scheme.timebase.map_or(1, |base| base.tick_nanos());
        let undressing = Undressing::new(layout).ok()?;
        let ids = sample.iter().filter(|&&word| undressing.is_id(word));
        let ticks = ids.map(|&word| undressing.tick(word)).collect();

        let mut drawn = busiest[..busiest.len().min(DRAWN_NODES)].to_vec();
        drawn.sort_unstable();
        let columns = |node| NodeColumns { node, columns: vec![0; COLUMNS] };

        let has_dense_sequence = layout.sequence_bits() > 0 && layout.payload_bits() == 0;
        let capacity =
            if has_dense_sequence { 1_u64.checked_shl(layout.sequence_bits()) } else { None };
        let counts = Counts {
            scheme,
            listed,
            timeline: Timeline::around(ticks, tick_nanos)?,
            sequences: [0; 65],
            capacity,
            most_in_a_tick: 0,
            all: Extent::default(),
            ticks: 0,
            gaps: Greatest::new(listed.max(100)),
            index: NodeIndex::new(layout.node_bits()),
            nodes: Vec::new(),
            drawn: drawn.into_iter().map(columns).collect(),
        };
        Some(Self { undressing, last: None, counts })
    }

    /// Adds the next ids to the profile. Successive ids of the same tick and node are counted
    /// together.
    pub(crate) fn see(&mut self, words: &[W]) {
        let Self { undressing, last, counts } = self;
        let mut run = Extent::default();
        let mut run_node = 0;

        for &word in words {
            if last.replace(word) == Some(word) || !undressing.is_id(word) {
                continue;
            }
            counts.sequences[(u64::BITS - undressing.sequence(word).leading_zeros()) as usize] += 1;

            let tick = undressing.tick(word);
            let node = undressing.node(word);
            if run.size == 0 || (tick, node) != (run.to.tick, run_node) {
                counts.add(run_node, &run);
                let from = Point { tick, word: word.into() };
                run = Extent { size: 0, from, to: from };
                run_node = node;
            }
            run.size += 1;
            run.to.word = word.into();
        }
        counts.add(run_node, &run);
    }

    pub(crate) fn finish(self, clocks: Option<Clocks>) -> Profile {
        self.counts.finish(clocks)
    }
}

impl Counts {
    /// Counts ids of one tick and node.
    #[inline]
    fn add(&mut self, node: u64, run: &Extent) {
        if run.size == 0 {
            return;
        }

        // The timeline returns `None` for an outlier. Leave outliers out of all other counts, so
        // that the distance to an outlier is not reported as a gap.
        let Some(column) = self.timeline.add(run) else { return };
        if self.all.size > 0 && run.from.tick != self.all.to.tick {
            self.ticks += 1;
            self.timeline.busy_ticks[column] += 1;
            self.gaps.offer(EventKind::Gap, None, Extent::between(self.all.to, run.from));
        }
        self.all.add(run);

        let Some(at) = self.index.index_of(node) else { return };
        if at == self.nodes.len() {
            let drawn = self.drawn.iter().position(|drawn| drawn.node == node);
            self.nodes.push(Activity { node, drawn, ..Activity::default() });
        }
        let activity = &mut self.nodes[at];

        if activity.ids.size > 0 && run.from.tick != activity.ids.to.tick {
            let gap = Extent::between(activity.ids.to, run.from);
            if gap.size > activity.widest_gap.size {
                activity.widest_gap = gap;
            }
            activity.ticks += 1;
            activity.in_last_tick = 0;
        }

        activity.ids.add(run);
        activity.in_last_tick += run.size;
        self.most_in_a_tick = self.most_in_a_tick.max(activity.in_last_tick);
        if Some(activity.in_last_tick) == self.capacity {
            activity.full_ticks.add(&Extent { size: 1, from: run.to, to: run.to });
        }
        if let Some(drawn) = activity.drawn {
            self.drawn[drawn].columns[column] += run.size;
        }
    }

    fn finish(mut self, clocks: Option<Clocks>) -> Profile {
        // If a node's clock was far off and then corrected, its ids have one very wide gap. That
        // gap does not count towards the node's span.
        let span = |node| {
            let found = self.nodes.iter().find(|activity| activity.node == node);
            found.map_or(0, |Activity { ids, widest_gap, .. }| {
                let span = ids.to.tick - ids.from.tick;
                if widest_gap.size > span / 2 { span - widest_gap.size } else { span }
            })
        };
        let verdict = clocks.and_then(|clocks| clocks.verdict(self.all.size, span));
        let restarts = verdict.as_ref().map_or(0, |verdict| verdict.restarts);
        let shows_clocks = verdict.is_some() && restarts == 0;
        let found = verdict.into_iter().flat_map(|verdict| verdict.events).chain(self.events());
        let events = found.map(|found| self.event(&found)).collect();

        let columns = self.timeline.columns();
        self.drawn.iter_mut().for_each(|node| node.columns.truncate(columns.len()));
        let classes = self.capacity.map_or(0, |capacity| capacity.ilog2() as usize + 1);
        let Timeline { first_tick, column_ticks, .. } = self.timeline;
        Profile {
            scheme: self.scheme.name.to_string(),
            first_tick,
            from: self.scheme.timebase.map(|base| base.time_of(first_tick)),
            column_ticks,
            tick_nanos: self.scheme.timebase.map(|base| base.tick_nanos()),
            columns,
            nodes: self.drawn,
            sequences: self.sequences[..classes].to_vec(),
            most_in_a_tick: self.most_in_a_tick,
            shows_clocks,
            restarts,
            events,
        }
    }

    /// Returns the largest events of each kind, except for clock faults.
    fn events(&self) -> Vec<Found> {
        let mut kinds = [(); 5].map(|()| Greatest::new(self.listed));
        let [outliers, bursts, full, hot, gaps] = &mut kinds;

        for side in self.timeline.outliers.into_iter().filter(|side| side.size > 0) {
            outliers.offer(EventKind::Outliers { ids: side.size }, None, side);
        }
        self.timeline.bursts(bursts);

        let widest: Vec<_> = self.gaps.found.iter().map(|gap| gap.extent).collect();
        let common = unusual_gaps(&widest, &self.all, self.ticks);
        // In quiet hours, long pauses between ids are normal. So use the rate around a gap to
        // estimate how many of its ticks should have had ids. Report the gap only if that number is
        // large.
        let is_unexpected = |gap: &Extent, ticks: u64| {
            let missing = self.timeline.missing_ticks(gap).saturating_mul(ticks.into());
            missing > GAP_FACTOR * u128::from(self.ticks)
        };
        for gap in common.iter().filter(|gap| is_unexpected(gap, self.ticks)) {
            gaps.offer(EventKind::Gap, None, *gap);
        }

        let usual = median(self.nodes.iter().map(|node| node.ids.size));
        for &Activity { node, ids, ticks, full_ticks, widest_gap, .. } in &self.nodes {
            if full_ticks.size > 0 {
                full.offer(EventKind::FullTicks { ticks: full_ticks.size }, Some(node), full_ticks);
            }
            if stands_out(ids.size, HOT_FACTOR, usual) {
                hot.offer(EventKind::HotNode { ids: ids.size, usual }, Some(node), ids);
            }

            // A pause of all nodes at once is handled above, and should not be reported again for
            // each node. So subtract those pauses from this node's widest gap, and judge what is
            // left.
            let span = widest_gap.from.tick..widest_gap.to.tick;
            let shared = common.iter().filter(|gap| span.contains(&gap.from.tick));
            let size = widest_gap.size - shared.map(|gap| gap.size).sum::<u64>();
            let own = Extent { size, ..widest_gap };
            if !unusual_gaps(&[own], &ids, ticks).is_empty() && is_unexpected(&own, ticks) {
                gaps.offer(EventKind::Gap, Some(node), widest_gap);
            }
        }

        kinds.into_iter().flat_map(|kind| kind.found).collect()
    }

    fn event(&self, found: &Found) -> Event {
        let [from, to] = [found.extent.from, found.extent.to].map(|point| Moment {
            id: self.scheme.format(point.word).to_string(),
            tick: point.tick,
            time: self.scheme.time(point.word),
        });
        let has_nodes = self.scheme.layout.node_bits() > 0;
        let node = if has_nodes { found.node } else { None };
        Event { kind: found.kind, node, from, to }
    }
}

/// Returns the unusual gaps: those that are far wider than the mean of all narrower gaps.
///
/// `widest` lists the candidates, widest first. `all` spans all ids. `distances` is the number of
/// intervals between successive ticks that have ids.
fn unusual_gaps<'a>(widest: &'a [Extent], all: &Extent, mut distances: u64) -> &'a [Extent] {
    let mut rest = all.to.tick - all.from.tick;
    let mut count = 0;
    for (i, gap) in widest.iter().enumerate() {
        rest -= gap.size;
        distances = distances.saturating_sub(1);
        let is_wide = u128::from(gap.size) * u128::from(distances) > GAP_FACTOR * u128::from(rest);
        if is_wide && distances >= MIN_TICKS * (i as u64 + 1) {
            count = i + 1;
        }
    }
    &widest[..count]
}
