//! Exports a snapshot of the metrics to Prometheus, and defines their names, types and labels.
//!
//! The label for a namespace is called `generator`, because Kubernetes setups overwrite a label
//! called `namespace`.

use core::fmt;

use idgen_lease::ReserveHealth;
use idgen_range::{State, Status};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{
    DescriptorEncoder, MetricEncoder, NoLabelSet, prometheus_text, text,
};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;

use crate::clock::ClockSnapshot;
use crate::dual_write::DualWriteSnapshot;
use crate::gossip::GossipSnapshot;
use crate::histogram::Histogram;
use crate::meter::GeneratorSnapshot;
use crate::requests::RequestsSnapshot;
use crate::snapshot::Snapshot;

/// The HTTP content type of the text from [`Metrics::encode`](crate::Metrics::encode).
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The HTTP content type of the text from
/// [`Metrics::encode_prometheus`](crate::Metrics::encode_prometheus).
pub const PROMETHEUS_CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// A metric that has one value for each `T`.
struct Metric<T> {
    name: &'static str,
    help: &'static str,
    value: Value<T>,
}

enum Value<T> {
    Counter(fn(&T) -> u64),
    /// If the function returns `None`, the series is omitted. Reporting 0 instead would look like a
    /// real measurement.
    Gauge(fn(&T) -> Option<f64>),
    Histogram(fn(&T) -> Histogram),
}

impl<T> Value<T> {
    const fn kind(&self) -> MetricType {
        match self {
            Self::Counter(_) => MetricType::Counter,
            Self::Gauge(_) => MetricType::Gauge,
            Self::Histogram(_) => MetricType::Histogram,
        }
    }

    fn encode(&self, subject: &T, mut series: MetricEncoder<'_>) -> fmt::Result {
        match self {
            Self::Counter(read) => encode_counter(read(subject), series),
            Self::Gauge(read) => read(subject).map_or(Ok(()), |now| series.encode_gauge(&now)),
            Self::Histogram(read) => encode_histogram(&read(subject), series),
        }
    }
}

const CALLS: &[Metric<GeneratorSnapshot>] = &[
    Metric {
        name: "idgen_ids_total",
        help: "Ids issued.",
        value: Value::Counter(|generator| generator.history.total().count),
    },
    Metric {
        name: "idgen_generation_rate",
        help: "Ids per second, over the last five seconds.",
        value: Value::Gauge(|generator| Some(generator.history.rate())),
    },
    Metric {
        name: "idgen_generation_latency_seconds",
        help: "Duration of each call that generated ids, divided by its number of ids.",
        value: Value::Histogram(|generator| generator.history.total().latency),
    },
    Metric {
        name: "idgen_generation_errors_total",
        help: "Calls that gave up waiting for an id.",
        value: Value::Counter(|generator| generator.history.total().errors),
    },
    Metric {
        name: "idgen_sequence_overflows_total",
        help: "Ticks in which a caller found the sequence exhausted.",
        value: Value::Counter(|generator| generator.history.total().overflows),
    },
    Metric {
        name: "idgen_collisions_detected_total",
        help: "Repeated ids that were found in a sample or reported, and duplicate node ids.",
        value: Value::Counter(|generator| generator.collisions),
    },
];

const GENERATOR: &[Metric<GeneratorSnapshot>] = &[
    Metric {
        name: "idgen_id_space_used_ratio",
        help: "Fraction of the layout's ticks that have passed.",
        value: Value::Gauge(|generator| generator.space_used),
    },
    Metric {
        name: "idgen_layout_end_timestamp_seconds",
        help: "Unix time of the layout's last tick.",
        value: Value::Gauge(|generator| Some(generator.layout_end?.as_millis() as f64 / 1e3)),
    },
    Metric {
        name: "idgen_lease_remaining_seconds",
        help: "How long ids can be issued without another renewal.",
        value: Value::Gauge(|generator| Some(generator.lease.as_ref()?.time_left?.as_secs_f64())),
    },
    Metric {
        name: "idgen_store_clock_offset_seconds",
        help: "Lower bound on how far the system clock is ahead of the store's clock.",
        value: Value::Gauge(|generator| generator.lease.as_ref()?.store_clock_offset_seconds),
    },
    Metric {
        name: "idgen_reserve_outage_seconds",
        help: "Length of the store outage that the reserve is sized for, or 0 without a reserve.",
        value: Value::Gauge(|generator| {
            of_reserve(generator, |reserve| reserve.outage.as_secs_f64())
        }),
    },
    Metric {
        name: "idgen_reserve_remaining_seconds",
        help: "How long ids can be issued from the reserve.",
        value: Value::Gauge(|generator| {
            of_reserve(generator, |reserve| reserve.left.as_secs_f64())
        }),
    },
    Metric {
        name: "idgen_reserve_in_use",
        help: "1 while ids come from the reserve, otherwise 0.",
        value: Value::Gauge(|generator| of_reserve(generator, |reserve| reserve.is_in_use.into())),
    },
    Metric {
        name: "idgen_configuration_unsettled",
        help: "1 while the process follows a change that is missing from its own settings, otherwise 0.",
        value: Value::Gauge(|generator| Some(generator.is_unsettled.into())),
    },
];

/// Each subject is a label, and whether its lease is healthy.
const LEASE_HEALTH: &[Metric<(String, bool)>] = &[Metric {
    name: "idgen_lease_healthy",
    help: "0 if the last attempt to get or renew the lease failed or the node id was lost, otherwise 1.",
    value: Value::Gauge(|&(_, is_healthy)| Some(is_healthy.into())),
}];

const SEQUENCE: &[Metric<Status>] = &[
    Metric {
        name: "idgen_sequence_numbers_total",
        help: "Numbers issued.",
        value: Value::Counter(|sequence| sequence.issued),
    },
    Metric {
        name: "idgen_sequence_buffered_numbers",
        help: "Numbers that this process can issue without the store.",
        value: Value::Gauge(|sequence| Some(sequence.buffered as f64)),
    },
    Metric {
        name: "idgen_sequence_remaining_numbers",
        help: "Numbers left before the limit.",
        value: Value::Gauge(|sequence| Some(sequence.remaining as f64)),
    },
    Metric {
        name: "idgen_sequence_reuses_numbers",
        help: "1 for a cyclic or dated sequence, which starts over, otherwise 0.",
        value: Value::Gauge(|sequence| Some(sequence.kind.reuses_numbers().into())),
    },
    Metric {
        name: "idgen_sequence_runway_seconds",
        help: "Time until the limit, at the rate of this process.",
        value: Value::Gauge(|sequence| {
            Some(sequence.runway.map_or(f64::INFINITY, |left| left.as_secs_f64()))
        }),
    },
];

/// Its subjects are names with their readiness, because a sequence that failed to open has no status.
const SEQUENCE_READINESS: &[Metric<(String, bool)>] = &[Metric {
    name: "idgen_sequence_ready",
    help: "0 if the sequence is stopped or exhausted or its store fails, otherwise 1.",
    value: Value::Gauge(|&(_, is_ready)| Some(is_ready.into())),
}];

const PROTOCOL: &[Metric<RequestsSnapshot>] = &[Metric {
    name: "idgen_request_duration_seconds",
    help: "Request latency, excluding the network.",
    value: Value::Histogram(|requests| requests.history.total().latency),
}];

const GOSSIP: &[Metric<GossipSnapshot>] = &[
    Metric {
        name: "idgen_gossip_members",
        help: "Members that answer, including this process.",
        value: Value::Gauge(|gossip| Some(gossip.members_up as f64)),
    },
    Metric {
        name: "idgen_gossip_members_down",
        help: "Members that stopped answering within the last hour, without announcing that they leave.",
        value: Value::Gauge(|gossip| Some(gossip.members_down as f64)),
    },
    Metric {
        name: "idgen_gossip_clock_offset_seconds",
        help: "How far this machine's clock is ahead of the median of the members' clocks.",
        value: Value::Gauge(|gossip| Some(gossip.clock_offset_seconds)),
    },
    Metric {
        name: "idgen_gossip_clock_uncertainty_seconds",
        help: "Maximum error of the clock offset.",
        value: Value::Gauge(|gossip| Some(gossip.clock_uncertainty_seconds)),
    },
    Metric {
        name: "idgen_gossip_conflicts_total",
        help: "Times that this process has had the same node id as another member.",
        value: Value::Counter(|gossip| gossip.conflicts),
    },
    Metric {
        name: "idgen_gossip_mixed_namespaces",
        help: "Namespaces in which a member has another layout, tick or epoch.",
        value: Value::Gauge(|gossip| Some(gossip.mixed_namespaces.len() as f64)),
    },
    Metric {
        name: "idgen_gossip_sent_bytes_total",
        help: "Bytes sent, excluding UDP and IP headers.",
        value: Value::Counter(|gossip| gossip.sent_bytes),
    },
    Metric {
        name: "idgen_gossip_received_bytes_total",
        help: "Bytes received, excluding UDP and IP headers.",
        value: Value::Counter(|gossip| gossip.received_bytes),
    },
];

const DUAL_WRITE: &[Metric<(String, DualWriteSnapshot)>] = &[
    Metric {
        name: "idgen_dual_write_phase",
        help: "The phase that this process last read, from 0 for planned to 10 for contracted.",
        value: Value::Gauge(|(_, dual)| Some(dual.phase.into())),
    },
    Metric {
        name: "idgen_dual_write_stale",
        help: "1 while the phase is too old to use, so that writes are refused.",
        value: Value::Gauge(|(_, dual)| Some(u8::from(dual.is_stale).into())),
    },
    Metric {
        name: "idgen_shadow_reads_agreed_total",
        help: "Shadow reads in which both ids gave the same result.",
        value: Value::Counter(|(_, dual)| dual.agreed),
    },
    Metric {
        name: "idgen_shadow_reads_disagreed_total",
        help: "Shadow reads in which the results differed.",
        value: Value::Counter(|(_, dual)| dual.disagreed),
    },
    Metric {
        name: "idgen_shadow_reads_unpaired_total",
        help: "Shadow reads that could use only one id.",
        value: Value::Counter(|(_, dual)| dual.unpaired),
    },
];

/// Reads a value of a lease's reserve. Returns 0 without a reserve, and `None` without a lease.
fn of_reserve(generator: &GeneratorSnapshot, read: fn(&ReserveHealth) -> f64) -> Option<f64> {
    Some(generator.lease.as_ref()?.reserve.as_ref().map_or(0.0, read))
}

pub(crate) fn to_text(snapshot: Snapshot) -> String {
    text_of(move |out| encode(&snapshot, out))
}

/// Encodes only the per-call metrics of one generator.
pub(crate) fn calls_to_text(generator: GeneratorSnapshot) -> String {
    text_of(move |out| {
        encode_table(CALLS, [&generator], |generator| ("generator", &generator.namespace), out)
    })
}

/// Encodes only the metrics of one sequence.
pub(crate) fn sequence_to_text(sequence: Status) -> String {
    text_of(move |out| {
        encode_table(SEQUENCE, [&sequence], |sequence| ("sequence", &sequence.name), out)
    })
}

pub(crate) fn to_prometheus_text(snapshot: Snapshot) -> String {
    encoded_by(prometheus_text::encode, move |out| encode(&snapshot, out))
}

fn text_of(
    collect: impl Fn(&mut DescriptorEncoder<'_>) -> fmt::Result + Send + Sync + 'static,
) -> String {
    encoded_by(text::encode, collect)
}

fn encoded_by(
    encoder: fn(&mut String, &Registry) -> fmt::Result,
    collect: impl Fn(&mut DescriptorEncoder<'_>) -> fmt::Result + Send + Sync + 'static,
) -> String {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(Scrape(collect)));

    let mut encoded = String::new();
    let written = encoder(&mut encoded, &registry);
    debug_assert!(written.is_ok(), "writing to a string cannot fail");
    encoded
}

/// Makes a collector of a function.
struct Scrape<F>(F);

impl<F> Collector for Scrape<F>
where
    F: Fn(&mut DescriptorEncoder<'_>) -> fmt::Result + Send + Sync + 'static,
{
    fn encode(&self, mut out: DescriptorEncoder<'_>) -> fmt::Result {
        self.0(&mut out)
    }
}

impl<F> fmt::Debug for Scrape<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scrape").finish_non_exhaustive()
    }
}

pub(crate) fn encode(snapshot: &Snapshot, out: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let Snapshot { clock, generators, requests, sequences, sequences_open, gossip, .. } = snapshot;
    encode_clock(clock, out)?;

    let measured = generators.iter().filter(|generator| generator.counts_calls);
    if generators.is_empty() || measured.clone().next().is_some() {
        encode_table(CALLS, measured, |generator| ("generator", &generator.namespace), out)?;
    }
    encode_table(GENERATOR, generators, |generator| ("generator", &generator.namespace), out)?;
    encode_lease_health(snapshot, out)?;

    let help = "Open sequences. At most 1,000 have series of their own.";
    out.encode_descriptor("idgen_sequences_open", help, None, MetricType::Gauge)?
        .encode_gauge(sequences_open)?;
    encode_table(SEQUENCE, sequences, |sequence| ("sequence", &sequence.name), out)?;
    encode_sequence_readiness(snapshot, out)?;
    encode_table(PROTOCOL, requests, |requests| ("protocol", requests.protocol), out)?;
    encode_outcomes(requests, out)?;
    if !snapshot.dual_writes.is_empty() {
        encode_table(DUAL_WRITE, &snapshot.dual_writes, |(name, _)| ("migration", name), out)?;
    }
    gossip.as_ref().map_or(Ok(()), |gossip| encode_gossip(gossip, out))
}

fn encode_table<'a, T: 'a>(
    metrics: &[Metric<T>],
    subjects: impl IntoIterator<Item = &'a T> + Clone,
    label: fn(&T) -> (&'static str, &str),
    out: &mut DescriptorEncoder<'_>,
) -> fmt::Result {
    for Metric { name, help, value } in metrics {
        let mut family = out.encode_descriptor(family_name(name), help, None, value.kind())?;
        for subject in subjects.clone() {
            let labels = [label(subject)];
            value.encode(subject, family.encode_family(&labels)?)?;
        }
    }
    Ok(())
}

fn encode_lease_health(snapshot: &Snapshot, out: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let open = snapshot.generators.iter().filter_map(|generator| {
        Some((generator.namespace.clone(), generator.lease.as_ref()?.error.is_none()))
    });
    let failed = snapshot.failed_opens.iter().map(|label| (label.clone(), false));

    let leases: Vec<_> = open.chain(failed).collect();
    encode_table(LEASE_HEALTH, &leases, |(label, _)| ("generator", label), out)
}

fn encode_sequence_readiness(snapshot: &Snapshot, out: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let open =
        snapshot.sequences.iter().map(|open| (open.name.clone(), open.state == State::Ready));
    let failed = snapshot.failed_sequences.iter().map(|name| (name.clone(), false));

    let sequences: Vec<_> = open.chain(failed).collect();
    encode_table(SEQUENCE_READINESS, &sequences, |(name, _)| ("sequence", name), out)
}

fn encode_clock(clock: &ClockSnapshot, out: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let name = "idgen_clock_skew_seconds";
    let help = "Offset of the system clock from the time in ids or from the time service.";
    encode_histogram(&clock.skews, out.encode_descriptor(name, help, None, MetricType::Histogram)?)
}

fn encode_outcomes(protocols: &[RequestsSnapshot], out: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let mut family = out.encode_descriptor(
        family_name("idgen_requests_total"),
        "Requests answered.",
        None,
        MetricType::Counter,
    )?;
    for requests in protocols {
        for &(outcome, count) in &requests.outcomes {
            let labels = [("protocol", requests.protocol), ("outcome", outcome.name())];
            encode_counter(count, family.encode_family(&labels)?)?;
        }
    }
    Ok(())
}

fn encode_gossip(gossip: &GossipSnapshot, out: &mut DescriptorEncoder<'_>) -> fmt::Result {
    for Metric { name, help, value } in GOSSIP {
        let series = out.encode_descriptor(family_name(name), help, None, value.kind())?;
        value.encode(gossip, series)?;
    }

    let name = family_name("idgen_gossip_dropped_total");
    let help = "Datagrams that were dropped.";
    let mut family = out.encode_descriptor(name, help, None, MetricType::Counter)?;
    for &(reason, count) in &gossip.dropped {
        encode_counter(count, family.encode_family(&[("reason", reason)])?)?;
    }
    Ok(())
}

/// Removes `_total` from the name of a counter, because the encoder appends that suffix again.
fn family_name(name: &str) -> &str {
    name.strip_suffix("_total").unwrap_or(name)
}

fn encode_counter(count: u64, mut series: MetricEncoder<'_>) -> fmt::Result {
    series.encode_counter::<NoLabelSet, _, f64>(&count, None)
}

fn encode_histogram(histogram: &Histogram, mut series: MetricEncoder<'_>) -> fmt::Result {
    let buckets: Vec<_> = histogram.buckets().collect();
    series.encode_histogram::<NoLabelSet>(
        histogram.sum_seconds(),
        histogram.count(),
        &buckets,
        None,
    )
}
