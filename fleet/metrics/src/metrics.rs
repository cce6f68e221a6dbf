//! The collection of all meters of a process.

use core::fmt;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use idgen_core::Scheme;
use idgen_core::clock::{Clock, ClockObserver, Disciplined, ProcessClock};
use idgen_core::generator::ErasedGenerator;
use idgen_lease::Realm;
use idgen_range::Sequences;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, text};
use prometheus_client::registry::Registry;

use crate::clock::{ReportingClock, SampledClock};
use crate::exposition;
use crate::gossip::{GossipSnapshot, Source};
use crate::lock::lock;
use crate::meter::Meter;
use crate::metered::Metered;
use crate::requests::Requests;
use crate::snapshot::{MAX_SEQUENCES, Snapshot, most_urgent};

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
    sources: Arc<Mutex<Sources>>,
}

#[derive(Clone, Debug, Default)]
struct Sources {
    meters: BTreeMap<String, Meter>,
    requests: BTreeMap<&'static str, Requests>,
    sequences: Option<Sequences>,
    gossip: Option<Source>,
}

impl Metrics {
    /// Creates metrics that use the default clock of generators. If the program calls
    /// `ProcessClock::configure`, it must do so before calling this function.
    #[must_use]
    pub fn new() -> Self {
        Self::on(Box::new(ProcessClock::global()))
    }

    /// Creates metrics for generators that use `clock` instead of the default clock.
    pub fn with_clock<C: Clock + 'static, O: ClockObserver + 'static>(
        clock: Arc<Disciplined<C, O>>,
    ) -> Self {
        Self::on(Box::new(clock))
    }

    fn on(clock: Box<dyn ReportingClock>) -> Self {
        Self { clock: Arc::new(SampledClock::new(clock)), sources: Arc::default() }
    }

    /// Wraps a generator so that it reports to the meter of `namespace`.
    pub fn measure<G: ErasedGenerator>(&self, namespace: &str, generator: G) -> Metered<G> {
        let meter = self.meter(namespace, generator.scheme());
        Metered::new(generator, meter)
    }

    /// Returns the meter of a namespace. The first call creates the meter and sets its scheme.
    ///
    /// A meter uses up to 400 KiB of memory and is never removed, so do not let clients choose
    /// namespaces freely.
    #[must_use]
    pub fn meter(&self, namespace: &str, scheme: &Scheme) -> Meter {
        let new = || Meter::new(namespace, *scheme, Arc::clone(&self.clock));
        lock(&self.sources).meters.entry(namespace.into()).or_insert_with(new).clone()
    }

    /// The recorder for the requests of a protocol, such as `"http"`. The first call makes the
    /// recorder.
    #[must_use]
    pub fn requests(&self, protocol: &'static str) -> Requests {
        let new = || Requests::new(protocol, Arc::clone(&self.clock));
        lock(&self.sources).requests.entry(protocol).or_insert_with(new).clone()
    }

    /// Adds `sequences` to the metrics. Each sequence appears once the process has opened it. A
    /// later call replaces the sequences of an earlier call.
    pub fn watch_sequences(&self, sequences: &Sequences) {
        lock(&self.sources).sequences = Some(sequences.clone());
    }

    /// Adds the figures of gossip to the metrics. `idgen_gossip::Settings::metrics` calls this for
    /// you. A later call replaces the source of an earlier call.
    pub fn watch_gossip(
        &self,
        source: impl Fn() -> Option<GossipSnapshot> + Send + Sync + 'static,
    ) {
        lock(&self.sources).gossip = Some(Source(Arc::new(source)));
    }

    /// Each namespace with its ids a second, over the last five seconds. This costs far less than a
    /// [`snapshot`](Self::snapshot).
    #[must_use]
    pub fn rates(&self) -> Vec<(String, f64)> {
        let meters = lock(&self.sources).meters.clone();
        meters.values().map(|meter| (meter.leased_in(), meter.rate())).collect()
    }

    /// The meter whose lease is in this realm's namespace now. If there is none, the call returns the
    /// [`meter`](Self::meter) with the name of the namespace.
    #[must_use]
    pub fn meter_of(&self, realm: &Realm) -> Meter {
        let (meters, namespace) = (lock(&self.sources).meters.clone(), realm.namespace());
        let found = meters.into_values().find(|meter| meter.leased_in() == namespace.as_str());
        found.unwrap_or_else(|| self.meter(namespace.as_str(), realm.scheme()))
    }

    /// Returns a copy of the current measurements. This reads only from memory, so it does not
    /// block if the store of a sequence is slow.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        let sources = lock(&self.sources).clone();
        let in_use = sources.sequences.as_ref().map(Sequences::statuses).unwrap_or_default();
        Snapshot {
            clock: self.clock.snapshot(),
            generators: sources.meters.values().map(Meter::snapshot).collect(),
            requests: sources.requests.values().map(Requests::snapshot).collect(),
            sequences_open: in_use.len(),
            numbers_issued: sources.sequences.as_ref().map_or(0, Sequences::issued),
            numbers_rate: in_use.iter().fold(0.0, |sum, sequence| sum + sequence.rate),
            sequences: most_urgent(in_use, MAX_SEQUENCES),
            gossip: sources.gossip.and_then(|source| source.0()),
        }
    }

    /// Encodes all metrics as the response to a Prometheus scrape. The format is
    /// [`CONTENT_TYPE`](crate::CONTENT_TYPE).
    #[must_use]
    pub fn encode(&self) -> String {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(self.clone()));
        let mut encoded = String::new();
        let written = text::encode(&mut encoded, &registry);
        debug_assert!(written.is_ok(), "writing to a string cannot fail");
        encoded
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
