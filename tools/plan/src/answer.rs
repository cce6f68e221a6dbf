//! Describes a candidate in words: why to choose it, and which of the user's requirements
//! ([`Wish`]) it does not meet.

use idgen_core::Scheme;
use idgen_core::catalog::Settings;
use serde::Serialize;

use crate::architecture::architecture_for;
use crate::bits::values_of;
use crate::candidate::Basis;
use crate::choice::Judged;
use crate::cost::price_of_width;
use crate::fleet::Fleet;
use crate::load::{Architecture, Load};
use crate::properties::column;
use crate::spelling::{amount, chance, counted, dollars, rate, span};
use crate::store_limits;
use crate::wish::Wish;

/// A way to generate the ids for a workload, such as the recommended one or the runner-up.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Answer {
    /// The short name. This is the name of a scheme in the catalog, the field widths of a custom
    /// layout (such as `39:9:5`), `database sequence` or `number ranges`.
    pub name: String,
    /// The name for a headline. It also gives the tick length if the layout is custom, and the
    /// block size if node ids are used in blocks.
    pub title: String,
    /// Why to choose this answer. For a runner-up, the case in which it is the better choice.
    pub reason: String,
    /// The user's requirements that this answer does not meet, the most important first.
    pub gives_way: Vec<Concession>,
    /// The number of bits that an id uses.
    pub bits: u32,
    /// The SQL type of a column for these ids, in the user's database.
    pub column: String,
    /// Where the ids are generated.
    pub architecture: Architecture,
    /// The scheme; `None` for plain numbers.
    #[serde(skip)]
    pub scheme: Option<Scheme>,
    /// The settings of each generator.
    #[serde(skip)]
    pub settings: Settings,
}

/// A requirement that the answer does not meet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Concession {
    /// The requirement.
    pub wish: Wish,
    /// What the answer offers instead.
    pub instead: String,
}

impl Answer {
    pub(crate) fn new(judged: &Judged, load: &Load) -> Self {
        let candidate = &judged.candidate;
        let name = candidate.name();
        let mut title = match candidate.tick_seconds().filter(|_| !candidate.in_catalog) {
            Some(tick) => format!("layout {name} with ticks of {}", span(tick)),
            None => name.clone(),
        };
        if let bits @ 1.. = candidate.settings.block_bits {
            title += &format!(" in blocks of {} node ids", amount(values_of(bits)));
        }

        let concession = |&wish: &Wish| Concession { wish, instead: instead(wish, judged, load) };
        Self {
            name,
            title,
            reason: reason(judged, load),
            gives_way: judged.unmet.iter().map(concession).collect(),
            bits: candidate.bits,
            column: column(candidate.scheme.as_ref(), candidate.bits, load.database),
            architecture: architecture_for(candidate, load),
            scheme: candidate.scheme,
            settings: candidate.settings,
        }
    }

    /// Describes `other` as the runner-up. Its `reason` says when it is better than `best`.
    pub(crate) fn runner_up(best: &Judged, other: &Judged, load: &Load) -> Self {
        let only_unmet_by = |one: &Judged, other: &Judged| {
            let wishes = one.unmet.iter().filter(|wish| !other.unmet.contains(wish));
            wishes.map(|wish| wish.noun()).collect::<Vec<_>>().join(" and ")
        };

        let mut reason = match only_unmet_by(best, other) {
            kept if kept.is_empty() => format!("Better if {}", advantage(best, other, load)),
            kept => format!("Better if you need {kept}"),
        };
        match other.unmet.iter().find(|wish| !best.unmet.contains(wish)) {
            Some(&wish) if other.only_overloads_store() => {
                reason += &format!(". But {}", instead(wish, other, load));
            }
            Some(&wish) => {
                let lost = only_unmet_by(other, best);
                reason += &format!(", and can do without {lost}. {}", instead(wish, other, load));
            }
            None => reason.push('.'),
        }
        Self { reason, ..Self::new(other, load) }
    }
}

fn reason(judged: &Judged, load: &Load) -> String {
    let Judged { candidate, capacity, .. } = judged;
    let bits = candidate.bits;
    let until = capacity.last_day.as_ref();
    let until = until.map_or("for over 10,000 years".into(), |day| format!("until {day}"));
    let width = dollars(price_of_width(load));

    match (candidate.basis, capacity.node.zip(capacity.burst)) {
        (Basis::NodeIds, Some((node, burst))) => {
            let gain = match bits {
                ..=53 => "is exact as a JavaScript number".into(),
                65.. => "does not rely on random bits".into(),
                _ if price_of_width(load) < 100.0 => "takes half the bytes of a UUID".into(),
                _ => format!("costs {width} less per year to store than a UUID"),
            };
            let nodes = if candidate.has_shard() { "shard" } else { "generator" };
            let nodes = counted(node.available, nodes);
            let each = rate(burst.sustained_rate, "id");
            let shards = candidate.shards_as_data().map(|shards| {
                format!(" Each generator can generate ids for any of {}.", counted(shards, "shard"))
            });
            let shards = shards.unwrap_or_default();
            format!("It has room for {nodes} with {each} each, {until}, and {gain}.{shards}")
        }
        (Basis::NodeIds, None) => {
            format!("It counts events in causal order without a clock, in {bits} bits, {until}.")
        }
        (Basis::Random(_), _)
            if load.wants(Wish::Unguessable) && candidate.is_one_of(&["uuid-v7"]) =>
        {
            "It sorts by time, and 54 new random bits make each id hard to guess, but are too few \
             for a secret."
                .into()
        }
        (Basis::Random(_), _) if candidate.is_sorted() && candidate.is_wide() => format!(
            "It needs no node ids and sorts by time, but costs {width} more per year to store \
             than 64-bit ids."
        ),
        (Basis::Random(random), _) if candidate.timebase().is_some() => {
            format!("It uses {random} random bits to keep the ids of a tick distinct, {until}.")
        }
        (Basis::Random(random), _) => {
            format!("Its {random} random bits reveal nothing, and need no node ids.")
        }
        (Basis::RandomNode(_), _) if !load.wants(Wish::Causal) => "It sorts by time and needs no \
            store, and its chance of a collision does not grow with the rate."
            .into(),
        (Basis::RandomNode(_), _) => "It keeps causal order even if clocks disagree, and needs no \
            store, because each generator draws a random node id once."
            .into(),
        (Basis::Names(_), _) => "Every party derives the same id from the same name; use uuid-v8 \
            instead if an attacker chooses names."
            .into(),
        (Basis::Sequence, _) => format!(
            "One database can count {} in strict order, and {bits} bits last {until}; rollbacks \
             leave gaps.",
            rate(load.peak, "id")
        ),
        (Basis::Ranges, _) => format!(
            "Plain numbers spend no bits on time or nodes, so {bits} bits last {until}, and one \
             request fetches {}; restarts leave gaps.",
            counted(load.batch as f64, "number")
        ),
    }
}

/// Names an advantage of the runner-up `other` over `best`, in words that complete the sentence
/// "Better if …".
///
/// Usually that sentence names a requirement that only the runner-up meets. This function is the
/// fallback for when there is no such requirement. The first advantage that applies is returned.
fn advantage(best: &Judged, other: &Judged, load: &Load) -> String {
    let ours = &best.candidate;
    let theirs = &other.candidate;
    let lasts_longer = |one: &Judged, rival: &Judged| {
        let years_left =
            // `None` means that the ids contain no time, and compares below any `Some`. So the
            // result is true only if both have a time field.
            |judged: &Judged| judged.capacity.time.map(|room| room.available - room.needed);
        rival.capacity.time.is_some() && years_left(one) > years_left(rival)
    };

    match theirs.basis {
        Basis::Sequence => "you keep all rows in one database and want strict order".into(),
        Basis::Ranges => "you want short numbers from a ticket server, without a timestamp".into(),
        Basis::NodeIds if ours.is_wide() && !theirs.is_wide() => match price_of_width(load) {
            ..1.0 => "you need integer keys".into(),
            price => {
                format!("you need integer keys, which save {} per year in storage", dollars(price))
            }
        },
        Basis::NodeIds if best.collisions.is_some() => "you accept no chance of a collision".into(),
        Basis::NodeIds if ours.scheme.is_none() => "you want ids without a network request".into(),
        Basis::NodeIds if theirs.is_wide() => {
            "you cannot predict the size of the fleet, the peak rate or the lifetime".into()
        }
        Basis::NodeIds if theirs.has_shard() && ours.shards_as_data().is_some() => {
            "each shard has only one writer".into()
        }
        Basis::NodeIds if theirs.max_generators() > ours.max_generators() => {
            format!("you may grow to {} node ids", amount(theirs.max_generators().unwrap_or(1.0)))
        }
        Basis::NodeIds if lasts_longer(other, best) => {
            format!("you need ids until {}", other.capacity.last_day.as_deref().unwrap_or("later"))
        }
        Basis::NodeIds if theirs.bits < ours.bits => {
            format!("you need {}-bit ids", theirs.bits)
        }
        Basis::NodeIds if theirs.in_catalog => {
            "you want a layout that other tools recognise".into()
        }
        Basis::NodeIds => "you want the spare bits spread over all fields".into(),
        _ if best.collisions.is_none() => "you want no node ids or counters to manage".into(),
        Basis::RandomNode(_) => "you need causal order".into(),
        _ if theirs.is_sorted() => "you want standard UUIDs that sort by time".into(),
        _ => "you must hide when an id was generated".into(),
    }
}

/// Returns a sentence that says how the candidate falls short of `wish`, or gives a workaround.
fn instead(wish: Wish, judged: &Judged, load: &Load) -> String {
    let Judged { candidate, capacity, collisions, .. } = judged;
    let bits = candidate.bits;
    let fleet = Fleet::compute(candidate, load);

    let store_limit = match wish {
        Wish::Peak => store_limits::of_peak(candidate, load),
        Wish::Machines if capacity.node.is_some_and(|room| room.fits()) => {
            store_limits::of_fleet(candidate, load)
        }
        _ => None,
    };
    if let Some(sentence) = store_limit {
        return sentence;
    }

    match wish {
        Wish::JavaScript => format!("Ids have {bits} bits, not 53: send them as strings."),
        Wish::Sorted => "Sort by a timestamp column instead.".into(),
        Wish::Architecture
            if load.architecture == Some(Architecture::TicketServer)
                && !candidate.can_be_served(load) =>
        {
            "A server observes no ids and holds no shard's node id, so your processes must \
             generate these ids."
                .into()
        }
        Wish::Architecture => format!(
            "That architecture cannot generate these ids at this peak rate, so the plan uses another: {}.",
            architecture_for(candidate, load)
        ),
        Wish::Sequential => "Ids are large and far apart.".into(),
        Wish::Bits => {
            let counter = capacity.counter.filter(|_| candidate.scheme.is_none());
            let needed = counter.map_or(bits, |room| room.bits_needed);
            format!("These ids need {needed} bits, but only {} are allowed.", load.column_bits())
        }
        Wish::Sharded => match candidate.shards_as_data() {
            Some(shards) => format!("There is room for {}.", counted(shards, "shard")),
            None => "Store the shard in a separate column.".into(),
        },
        Wish::Risk => format!(
            "The chance of a collision is up to {}: keep a unique index, and retry.",
            chance(collisions.as_ref().map_or(0.0, |chances| chances.lifetime_in_peaks))
        ),
        Wish::NoCoordination => "All machines must reach one store.".into(),
        Wish::Causal => "An effect can have a smaller id than its cause.".into(),
        Wish::Private | Wish::Unguessable => "Show a second, random id to outsiders.".into(),
        Wish::FromNames => "Keep a table of names and their ids.".into(),
        Wish::Years => format!("Ids end on {}.", capacity.last_day.as_deref().unwrap_or_default()),
        Wish::Peak if capacity.burst.is_some_and(|burst| burst.at_once < load.burst as f64) => {
            format!(
                "A generator can issue {} at once, but a burst has {}.",
                counted(capacity.burst.map_or(0.0, |burst| burst.at_once), "id"),
                amount(load.burst as f64)
            )
        }
        Wish::Peak => {
            let in_process =
                capacity.burst.map(|burst| (burst.sustained_rate, fleet.needed_rate(load)));
            let (most, needed) = in_process.unwrap_or((load.server_rate, load.peak));
            format!(
                "A generator can issue {}, but the peak requires {}.",
                rate(most, "id"),
                rate(needed, "id")
            )
        }
        Wish::Machines => format!(
            "There is room for {}, but the fleet needs {}.",
            counted(candidate.max_generators().unwrap_or(1.0), "generator"),
            amount(fleet.node_ids)
        ),
    }
}
