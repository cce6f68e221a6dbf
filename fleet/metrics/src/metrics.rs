//! The collection of all meters of a process.

use core::fmt;
use std::collections::BTreeMap;
use std::sync::Arc;

use idgen_core::Scheme;
use idgen_core::clock::{Clock, ClockObserver, Disciplined, ProcessClock};
use idgen_core::generator::ErasedGenerator;
use idgen_lease::Realm;
use idgen_ntp::Counter;
use idgen_range::Sequences;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::clock::{ProcessClockIfStarted, ReportingClock, SampledClock};
use crate::dual_write::{DualWriteSnapshot, DualWriteSource};
use crate::exposition;
use crate::failed_opens::FailedOpens;
use crate::gossip::{GossipSnapshot, GossipSource};
use crate::inherited::Inherited;
use crate::meter::{Meter, Meters, OpenedGenerator};
use crate::metered::Metered;
use crate::requests::Requests;
use crate::sequence_handles::{SequenceHandles, WatchedSequence};
use crate::snapshot::{MAX_SEQUENCES, Snapshot, most_urgent};
use crate::throughput::Throughput;

/// All measurements of a process. Clones share their measurements.
///
/// If the program already has a registry of `prometheus-client` 0.26, add the metrics to it:
/// ```
/// # let mut registry = prometheus_client::registry::Registry::default();
/// let metrics = idgen_metrics::Metrics::new();
/// registry.register_collector(Box::new(metrics.clone()));
/// ```
#[derive(Clone, Debug)]
pub struct Metrics {
    clock: Arc<SampledClock>,
    meters: Arc<Meters>,
    failed_opens: Arc<FailedOpens>,
    failed_sequences: Arc<FailedOpens>,
    sequence_handles: Arc<SequenceHandles>,
    sources: Arc<Inherited<Sources>>,
}

#[derive(Clone, Debug, Default)]
struct Sources {
    requests: BTreeMap<&'static str, Requests>,
    sequences: Option<Sequences>,
    gossip: Option<GossipSource>,
    dual_writes: BTreeMap<String, DualWriteSource>,
}

impl Metrics {
    /// Creates metrics that use the default clock of generators. If the program calls
    /// `ProcessClock::configure`, it must do so before calling this function.
    #[must_use]
    pub fn new() -> Self {
        Self::on(Box::new(ProcessClock::global()), Counter::if_trusted())
    }

    /// Like [`new`](Self::new), but leaves it to the first generator to start the default clock.
    #[doc(hidden)]
    #[must_use]
    pub fn without_starting_clock() -> Self {
        Self::on(Box::new(ProcessClockIfStarted), Counter::if_trusted())
    }

    /// Creates metrics for generators that use `clock` instead of the default clock.
    pub fn with_clock<C: Clock + 'static, O: ClockObserver + 'static>(
        clock: Arc<Disciplined<C, O>>,
    ) -> Self {
        Self::on(Box::new(clock), None)
    }

    fn on(clock: Box<dyn ReportingClock>, counter: Option<Counter>) -> Self {
        Self::empty(Arc::new(SampledClock::new(clock, counter)))
    }

    fn empty(clock: Arc<SampledClock>) -> Self {
        Self {
            clock,
            meters: Arc::default(),
            failed_opens: Arc::default(),
            failed_sequences: Arc::default(),
            sequence_handles: Arc::default(),
            sources: Arc::default(),
        }
    }

    /// Wraps a generator so that it reports to the meter of `namespace`.
    ///
    /// This does not export the generator's lease, so for an `AnyIds`, call its `measured` method
    /// instead.
    pub fn measure<G: ErasedGenerator>(&self, namespace: &str, generator: G) -> Metered<G> {
        let meter = self.meter(namespace, generator.scheme());
        Metered::new(generator, meter)
    }

    /// Returns the meter of a namespace. The first call creates the meter and sets its scheme.
    ///
    /// A meter uses up to 470 KiB of memory and is never removed, so do not let clients choose
    /// namespaces freely.
    #[must_use]
    pub fn meter(&self, namespace: &str, scheme: &Scheme) -> Meter {
        self.meters.named(namespace, *scheme, &self.clock)
    }

    /// Creates the meter of one generator. It is exported until it is closed or dropped.
    #[doc(hidden)]
    #[must_use]
    pub fn open_meter(&self, generator: &OpenedGenerator<'_>) -> Meter {
        self.failed_opens.forget(generator.name);
        self.meters.open(generator, &self.clock)
    }

    /// Records that a handle with this name could not be opened because its store failed. For a
    /// while, the name is exported as an unhealthy lease.
    #[doc(hidden)]
    pub fn open_failed(&self, name: &str) {
        self.failed_opens.record(name, self.clock.monotonic());
    }

    /// Records that a sequence could not be opened because its store failed. For a while, it is
    /// exported as not ready.
    #[doc(hidden)]
    pub fn sequence_open_failed(&self, name: &str) {
        self.failed_sequences.record(name, self.clock.monotonic());
    }

    /// Frees the labels of generators whose lease was closed without [`Meter::close`].
    #[doc(hidden)]
    pub fn remove_closed(&self) {
        self.meters.remove_closed();
    }

    /// Returns the recorder for the requests of a protocol, such as `"http"`. The first call creates
    /// the recorder.
    #[must_use]
    pub fn requests(&self, protocol: &'static str) -> Requests {
        let sources = self.sources.lock();
        if let Some(requests) = sources.read(|sources| sources.requests.get(protocol).cloned()) {
            return requests;
        }

        let requests = Requests::new(protocol, Arc::clone(&self.clock));
        sources.update(|sources| drop(sources.requests.insert(protocol, requests.clone())));
        requests
    }

    /// Creates a rate on the clock of these metrics. It is not exported.
    #[doc(hidden)]
    #[must_use]
    pub fn throughput(&self) -> Throughput {
        Throughput::new(Arc::clone(&self.clock))
    }

    /// Adds `sequences` to the metrics. Each sequence appears once the process has opened it. A
    /// later call replaces the sequences of an earlier call.
    pub fn watch_sequences(&self, sequences: &Sequences) {
        self.sources.lock().update(|sources| sources.sequences = Some(sequences.clone()));
    }

    /// Adds a package's handle for one sequence. The handles with the same store and name are merged.
    #[doc(hidden)]
    #[must_use]
    pub fn watch_sequence(&self, store: &str, name: &str, handle: &Sequences) -> WatchedSequence {
        self.failed_sequences.forget(name);
        self.sequence_handles.add(store, name, handle)
    }

    /// Adds gossip metrics. `idgen_gossip::Settings::metrics` calls this for
    /// you. A later call replaces the source of an earlier call.
    pub fn watch_gossip(
        &self,
        source: impl Fn() -> Option<GossipSnapshot> + Send + Sync + 'static,
    ) {
        let source = GossipSource(Arc::new(source));
        self.sources.lock().update(|sources| sources.gossip = Some(source.clone()));
    }

    /// Adds the metrics of a migration by dual write. `idgen::measure_dual` calls this for you. A
    /// later call with the same name replaces the source.
    #[doc(hidden)]
    pub fn watch_dual_write(
        &self,
        migration: &str,
        source: impl Fn() -> Option<DualWriteSnapshot> + Send + Sync + 'static,
    ) {
        let source = DualWriteSource(Arc::new(source));
        self.sources.lock().update(|sources| {
            sources.dual_writes.insert(migration.into(), source.clone());
        });
    }

    /// Returns each namespace with its rate in ids per second, over the last five seconds. This is
    /// much cheaper than a [`snapshot`](Self::snapshot).
    #[must_use]
    pub fn rates(&self) -> Vec<(String, f64)> {
        self.meters.all().iter().map(|meter| (meter.leased_in(), meter.rate())).collect()
    }

    /// Returns the meter whose lease is currently in this realm's namespace. If there is none, returns the
    /// [`meter`](Self::meter) with the name of the namespace.
    #[must_use]
    pub fn meter_of(&self, realm: &Realm) -> Meter {
        let namespace = realm.namespace();
        let found =
            self.meters.all().into_iter().find(|meter| meter.leased_in() == namespace.as_str());
        found.unwrap_or_else(|| self.meter(namespace.as_str(), realm.scheme()))
    }

    /// Returns a copy of the current measurements. This reads only from memory, so it does not
    /// block if the store of a sequence is slow.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        self.meters.remove_closed();
        let sources = self.sources.get();
        let mut in_use = sources.sequences.as_ref().map(Sequences::statuses).unwrap_or_default();
        in_use.extend(self.sequence_handles.statuses());

        // An open handle reports the state of its own lease or sequence.
        let generators: Vec<_> = self.meters.all().iter().map(Meter::snapshot).collect();
        let mut failed_opens = self.failed_opens.labels(self.clock.monotonic());
        failed_opens.retain(|label| {
            !generators.iter().any(|open| open.namespace == *label && open.lease.is_some())
        });
        let mut failed_sequences = self.failed_sequences.labels(self.clock.monotonic());
        failed_sequences.retain(|name| !in_use.iter().any(|open| open.name == *name));
        failed_sequences.truncate(MAX_SEQUENCES);

        let dual_writes = sources.dual_writes.into_iter();
        let dual_writes = dual_writes.filter_map(|(name, source)| Some((name, source.0()?)));

        Snapshot {
            clock: self.clock.snapshot(),
            generators,
            requests: sources.requests.values().map(Requests::snapshot).collect(),
            sequences_open: in_use.len(),
            numbers_issued: sources.sequences.as_ref().map_or(0, Sequences::issued),
            sequences: most_urgent(in_use, MAX_SEQUENCES),
            gossip: sources.gossip.and_then(|source| source.0()),
            dual_writes: dual_writes.collect(),
            failed_opens,
            failed_sequences,
        }
    }

    /// Encodes all metrics as the response to a Prometheus scrape, in the OpenMetrics text format.
    /// Serve it with [`CONTENT_TYPE`](crate::CONTENT_TYPE).
    #[must_use]
    pub fn encode(&self) -> String {
        exposition::to_text(self.snapshot())
    }

    /// Encodes all metrics in Prometheus' own text format, which the `prometheus` crate also
    /// writes. Serve it with [`PROMETHEUS_CONTENT_TYPE`](crate::PROMETHEUS_CONTENT_TYPE).
    #[must_use]
    pub fn encode_prometheus(&self) -> String {
        exposition::to_prometheus_text(self.snapshot())
    }

    /// Encodes only the clock and this meter, whose label then has no suffix.
    #[doc(hidden)]
    #[must_use]
    pub fn encode_meter(&self, meter: &Meter) -> String {
        let mut generator = meter.snapshot();
        generator.namespace = meter.name().into();

        let mut snapshot = Self::empty(Arc::clone(&self.clock)).snapshot();
        snapshot.generators.push(generator);
        exposition::to_text(snapshot)
    }

    /// Encodes only the clock and this handle of a sequence. It shares its checks of the store with
    /// all other handles.
    #[doc(hidden)]
    #[must_use]
    pub fn encode_sequence(&self, handle: &Sequences) -> String {
        self.sequence_handles.review_once_in(self.clock.second());

        let mut snapshot = Self::empty(Arc::clone(&self.clock)).snapshot();
        snapshot.sequences = handle.cached_statuses();
        snapshot.sequences_open = snapshot.sequences.len();
        exposition::to_text(snapshot)
    }

    /// Encodes the last values of a meter that is about to be closed. Returns `None` if it is already
    /// closed, or counts no calls.
    #[doc(hidden)]
    #[must_use]
    pub fn encode_last_calls(meter: &Meter) -> Option<String> {
        let generator = meter.is_registered().then(|| meter.snapshot())?;
        generator.counts_calls.then(|| exposition::calls_to_text(generator))
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Collector for Metrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        exposition::encode(&self.snapshot(), &mut encoder)
    }
}
