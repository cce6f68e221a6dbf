//! Evaluates the alert rules inside the process, so that a dashboard needs no Prometheus.
//!
//! The names, messages and thresholds match Prometheus's rules in `alerts.yml`. But this module looks
//! at the last minute and fires at once, whereas Prometheus waits before it notifies an operator.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_lease::ClockOffset;
use idgen_range::{State, Status};

use crate::gossip::GossipSnapshot;
use crate::meter::GeneratorSnapshot;
use crate::snapshot::{Snapshot, has_short_runway};

/// The alert rules, as a rule file for Prometheus.
pub const ALERT_RULES: &str = include_str!("../alerts.yml");

/// Lengths of time, in seconds.
const MINUTE: u64 = 60;
const DAY: u64 = 86_400;

/// How urgent an alert is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Severity {
    /// Ids are wrong or missing, or soon will be.
    Critical,
    /// The operator has time to plan a remedy.
    Warning,
    /// Something has changed, perhaps on purpose.
    Info,
}

impl Severity {
    /// The value of the label `severity`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

/// A rule whose condition holds.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Alert {
    /// The rule's name in [`ALERT_RULES`].
    pub name: &'static str,
    /// How urgent the alert is.
    pub severity: Severity,
    /// What is wrong.
    pub summary: &'static str,
    /// What the operator should do.
    pub advice: &'static str,
    /// The affected namespaces, sequences or protocols. Empty if the whole process is affected.
    pub subjects: Vec<String>,
}

impl Snapshot {
    /// The rules whose conditions hold in this snapshot, the most urgent first.
    #[must_use]
    pub fn alerts(&self) -> Vec<Alert> {
        let evaluate = |&Rule { name, severity, summary, advice, check }| {
            Some(Alert { name, severity, summary, advice, subjects: check(self)? })
        };
        RULES.iter().filter_map(evaluate).collect()
    }
}

/// The subjects for which a rule fires, or `None` if the rule does not fire.
type Firing = Option<Vec<String>>;

struct Rule {
    name: &'static str,
    severity: Severity,
    summary: &'static str,
    advice: &'static str,
    check: fn(&Snapshot) -> Firing,
}

/// The rules in order of severity, which is also the order of `Snapshot::alerts`. A test checks
/// that `alerts.yml` has the same order.
const RULES: &[Rule] = &[
    Rule {
        name: "IdgenCollisionDetected",
        severity: Severity::Critical,
        summary: "An id was issued twice, or two processes issued ids with one node id",
        advice: "Stop the generators of this namespace, and look for a shared node id or a \
                 restored state folder. Find the affected rows with idgen verify.",
        check: |all| generators(all, |generator| generator.collisions > 0),
    },
    Rule {
        name: "IdgenNodeIdDoubled",
        severity: Severity::Critical,
        summary: "Another process has used the same node id",
        advice: "Give each process its own node id, or one store for all. The log and the \
                 dashboard show the range of ids that may have repeated.",
        check: |all| gossip(all, |gossip| gossip.conflicts > 0),
    },
    Rule {
        name: "IdgenGenerationFailing",
        severity: Severity::Critical,
        summary: "Calls to generate ids failed in the last minute",
        advice: "Check the store and the clock. If both work, the load exceeds what one node \
                 id can issue.",
        check: |all| generators(all, |generator| generator.history.last(MINUTE).errors > 0),
    },
    Rule {
        name: "IdgenRequestsFailing",
        severity: Severity::Critical,
        summary: "Over 1% of the last minute's requests failed",
        advice: "Read the server's log, and send clients to a replica that is ready.",
        check: failing_protocols,
    },
    Rule {
        name: "IdgenLeaseFailing",
        severity: Severity::Critical,
        summary: "A lease cannot be renewed",
        advice: "The log names the cause, often a store that is down or full. Id generation stops \
                 when the window and any reserve run out, and resumes without a restart.",
        check: |all| {
            generators(all, |generator| {
                generator.lease.as_ref().is_some_and(|lease| lease.error.is_some())
            })
        },
    },
    Rule {
        name: "IdgenClockSkew",
        severity: Severity::Critical,
        summary: "The clock is off by more than 1 s",
        advice: "Check the time service with chronyc tracking or timedatectl. If the system's \
                 time is right and the skew stays, restart the process.",
        check: |all| (all.clock.skew > Duration::from_secs(1)).then(Vec::new),
    },
    Rule {
        name: "IdgenFleetClockSkew",
        severity: Severity::Critical,
        summary: "The clock is over 1 s from the fleet's median",
        advice: "Check the time service with chronyc tracking or timedatectl, on this machine \
                 first.",
        check: |all| gossip(all, |gossip| gossip.is_clock_off_by(1.0)),
    },
    Rule {
        name: "IdgenSequenceFailing",
        severity: Severity::Critical,
        summary: "A sequence cannot reserve numbers",
        advice: "If the store is down, restore it before the buffers run dry. A backup repeats \
            numbers, so run idgen store recover on it before clients connect. If the sequence is \
            stopped, run idgen store recover. If it is exhausted, set a higher --limit, but only \
            if the columns can hold the numbers and no other site issues them, or they repeat. \
            Pass the program's --store or --state to each command.",
        check: |all| sequences(all, |sequence| sequence.state != State::Ready),
    },
    Rule {
        name: "IdgenConfigurationUnsettled",
        severity: Severity::Warning,
        summary: "The process's settings differ from the fleet's configuration",
        advice: "Deploy the settings that idgen fleet status shows. Until then, ids can repeat if \
                 the store forgets the change.",
        check: |all| generators(all, |generator| generator.is_unsettled),
    },
    Rule {
        name: "IdgenReserveInUse",
        severity: Severity::Warning,
        summary: "Ids come from the reserve",
        advice: "Restore the store before the reserve ends. A backup can repeat ids, so run idgen \
            store recover on it before clients connect. Do not restart the process, because it \
            cannot start without the store.",
        check: |all| {
            generators(all, |generator| {
                generator.reserve().is_some_and(|reserve| reserve.is_in_use)
            })
        },
    },
    Rule {
        name: "IdgenReserveLow",
        severity: Severity::Warning,
        summary: "Less than half of the reserve is left",
        advice: "If the store is down, bring it back. If it has lost writes, the reserve recovers \
            by itself. Otherwise use idgen node list to check that the reserve has a free node \
            id.",
        check: |all| {
            generators(all, |generator| {
                generator.reserve().is_some_and(|reserve| reserve.left < reserve.outage / 2)
            })
        },
    },
    Rule {
        name: "IdgenStoreClockOffset",
        severity: Severity::Warning,
        summary: "The system clock is over 2 s from the store's clock",
        advice: "Check the time service on both hosts. If the offset grows to the length of a \
                 window, id generation stops and processes cannot start.",
        check: |all| generators(all, differs_from_store_clock),
    },
    Rule {
        name: "IdgenFleetClockDrift",
        severity: Severity::Warning,
        summary: "The clock is over 100 ms from the fleet's median",
        advice: "Check that this machine uses the same time service as the others. Until then, \
                 ids of different machines sort less exactly by time.",
        check: |all| gossip(all, |gossip| gossip.is_clock_off_by(0.1)),
    },
    Rule {
        name: "IdgenLayoutsMixed",
        severity: Severity::Warning,
        summary: "Members use one namespace with different layouts or epochs",
        advice: "Unless one layout is the successor of the other, their ids can be equal. Give \
            all members the same scheme: the one that issued the existing ids, or its successor. \
            Any other can repeat them.",
        check: |all| firing(all.gossip.as_ref()?.mixed_namespaces.iter().map(String::as_str)),
    },
    Rule {
        name: "IdgenSequenceRunwayShort",
        severity: Severity::Warning,
        summary: "A sequence reaches its limit within 30 days",
        advice: "Widen the columns that store the numbers, then raise the sequence's limit.",
        check: |all| sequences(all, has_short_runway),
    },
    Rule {
        name: "IdgenSequenceOverflows",
        severity: Severity::Warning,
        summary: "The sequence bits ran out in over 100 ticks per minute",
        advice: "Callers are waiting for the next tick. Add replicas, lease a block of node ids, \
            or plan a successor for this rate with `idgen plan --successor-of`. Any other new \
            layout can repeat the old ids.",
        check: |all| generators(all, |generator| generator.history.last(MINUTE).overflows > 100),
    },
    Rule {
        name: "IdgenLatencyHigh",
        severity: Severity::Warning,
        summary: "Over 1% of calls take more than 10 µs per id",
        advice: "Look for sequence overflows, a slow store or CPU throttling. Batches cost less \
                 per id.",
        check: |all| generators(all, is_slow),
    },
    Rule {
        name: "IdgenIdSpaceLow",
        severity: Severity::Warning,
        summary: "More than 80% of the id space is used",
        advice: "Before the layout's last day, plan a successor with `idgen plan --successor-of`. \
            Any other new layout can repeat the old ids.",
        check: |all| generators(all, |generator| generator.space_used > Some(0.8)),
    },
    Rule {
        name: "IdgenLayoutEnding",
        severity: Severity::Warning,
        summary: "A layout ends within a year",
        advice: "Plan a successor now, with `idgen plan --successor-of`. Any other new layout can \
            repeat the old ids. After the last day the generator issues no ids.",
        check: |all| generators(all, |generator| ends_soon(generator, all.clock.now)),
    },
    Rule {
        name: "IdgenRateHigh",
        severity: Severity::Warning,
        summary: "The rate is above 10 million ids per second",
        advice: "Look for a client that is stuck in a loop or discards its batches, and limit its \
                 rate.",
        check: |all| generators(all, |generator| rate(generator) > 1e7),
    },
    Rule {
        name: "IdgenRateLow",
        severity: Severity::Info,
        summary: "The rate has fallen below 1,000 ids per second",
        advice: "If you did not expect less traffic, check the clients and the load balancer.",
        check: |all| generators(all, has_slowed_down),
    },
];

fn generators(all: &Snapshot, fires: impl Fn(&GeneratorSnapshot) -> bool) -> Firing {
    firing(
        all.generators
            .iter()
            .filter(|generator| fires(generator))
            .map(|generator| &*generator.namespace),
    )
}

fn sequences(all: &Snapshot, fires: fn(&Status) -> bool) -> Firing {
    firing(all.sequences.iter().filter(|sequence| fires(sequence)).map(|sequence| &*sequence.name))
}

fn gossip(all: &Snapshot, fires: fn(&GossipSnapshot) -> bool) -> Firing {
    all.gossip.as_ref().is_some_and(fires).then(Vec::new)
}

fn failing_protocols(all: &Snapshot) -> Firing {
    firing(all.requests.iter().filter_map(|requests| {
        let minute = requests.history.last(MINUTE);
        (minute.errors * 100 > minute.count).then_some(requests.protocol)
    }))
}

fn firing<'a>(subjects: impl Iterator<Item = &'a str>) -> Firing {
    let subjects: Vec<_> = subjects.map(String::from).collect();
    (!subjects.is_empty()).then_some(subjects)
}

fn rate(generator: &GeneratorSnapshot) -> f64 {
    generator.history.last(MINUTE).count as f64 / MINUTE as f64
}

/// Whether the rate has fallen below 1,000 ids per second after a sustained busy period.
///
/// The history must contain at least 60 busy seconds, each with 1,000 ids or more. Without this
/// condition, the end of every short burst would raise an alert.
fn has_slowed_down(generator: &GeneratorSnapshot) -> bool {
    let busy_seconds = generator.history.by_age().filter(|(_, second)| second.count >= 1_000);
    rate(generator) < 1e3 && busy_seconds.count() as u64 >= MINUTE
}

/// Whether over 1% of calls take more than 10 µs per id.
///
/// Always false below 100 calls per second. Infrequent calls are expected to be slow, because caches
/// are cold and an idle lease has to wake up.
fn is_slow(generator: &GeneratorSnapshot) -> bool {
    let latency = generator.history.last(MINUTE).latency;
    latency.count() >= 100 * MINUTE && latency.quantile_seconds(0.99) > Some(10e-6)
}

fn differs_from_store_clock(generator: &GeneratorSnapshot) -> bool {
    let offset = generator.lease.as_ref().and_then(|lease| lease.store_clock_offset_seconds);
    offset.is_some_and(|seconds| seconds.abs() > ClockOffset::TOLERANCE)
}

fn ends_soon(generator: &GeneratorSnapshot, now: UnixTime) -> bool {
    let seconds_left = |end: UnixTime| (end.as_millis() - now.as_millis()) / 1_000;
    generator.layout_end.is_some_and(|end| seconds_left(end) < i128::from(365 * DAY))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rule_file_has_the_same_names_and_texts() {
        let file = ALERT_RULES.split_whitespace().collect::<Vec<_>>().join(" ");
        // The server evaluates the rules of the later groups.
        let (file, _) = file.split_once("- name: idgen-lending").unwrap();
        let entries: Vec<_> = file.split("- alert: ").skip(1).collect();
        assert_eq!(entries.len(), RULES.len());
        for (entry, rule) in entries.iter().zip(RULES) {
            for text in [rule.name, rule.severity.name(), rule.summary, rule.advice] {
                assert!(entry.contains(text), "'{text}' is missing from: {entry}");
            }
        }
    }
}
