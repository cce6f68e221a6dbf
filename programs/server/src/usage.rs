//! Counts the connections, and what each token takes, for the metrics.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use idgen_metrics::{Metrics, Outcome};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use tokio::sync::watch;

const OUTCOMES: [Outcome; 5] =
    [Outcome::Ok, Outcome::Invalid, Outcome::Denied, Outcome::Limited, Outcome::Failed];

/// The counts of one token.
#[derive(Debug, Default)]
pub(crate) struct Usage {
    /// In the order of `OUTCOMES`.
    requests: [AtomicU64; OUTCOMES.len()],
    /// Ids and numbers together.
    issued: AtomicU64,
}

/// How full the server is. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Occupancy {
    /// Each connection within the limit holds a receiver, so the channel counts these connections.
    pub(crate) open: watch::Sender<()>,
    /// The limit that applied to the last connection.
    pub(crate) limit: Arc<AtomicUsize>,
    pub(crate) refused: Arc<AtomicU64>,
}

impl Usage {
    pub(crate) fn served(&self, count: u64) {
        self.requests[0].fetch_add(1, Relaxed);
        self.issued.fetch_add(count, Relaxed);
    }

    pub(crate) fn refused(&self, outcome: Outcome) {
        if let Some(index) = OUTCOMES.iter().position(|known| *known == outcome) {
            self.requests[index].fetch_add(1, Relaxed);
        }
    }
}

/// The text for Prometheus: `metrics`, the connections, the certificate, each token, and `more`.
pub(crate) fn encode(
    metrics: &Metrics,
    occupancy: Occupancy,
    certificate_expiry: Option<u64>,
    tokens: Vec<(String, Arc<Usage>)>,
    more: impl Collector,
) -> String {
    let mut registry = Registry::default();
    if let Some(expiry) = certificate_expiry {
        let name = "idgen_certificate_expiry_timestamp_seconds";
        let help = "Unix time at which the server's certificate expires";
        registry.register(name, help, ConstGauge::new(expiry as f64));
    }

    registry.register_collector(Box::new(metrics.clone()));
    registry.register_collector(Box::new(occupancy));
    if !tokens.is_empty() {
        registry.register_collector(Box::new(Tokens(tokens)));
    }
    registry.register_collector(Box::new(more));

    let mut encoded = String::new();
    let written = text::encode(&mut encoded, &registry);
    debug_assert!(written.is_ok(), "writing to a string cannot fail");
    encoded
}

impl Collector for Occupancy {
    fn encode(&self, mut out: DescriptorEncoder<'_>) -> fmt::Result {
        let gauges = [
            ("idgen_connections_open", "Connections within the limit.", self.open.receiver_count()),
            ("idgen_connections_limit", "The connection limit.", self.limit.load(Relaxed)),
        ];
        for (name, help, value) in gauges {
            let gauge = out.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(value as f64).encode(gauge)?;
        }
        let name = "idgen_connections_refused";
        let help = "Connections that arrived over the limit.";
        let counter = out.encode_descriptor(name, help, None, MetricType::Counter)?;
        ConstCounter::new(self.refused.load(Relaxed)).encode(counter)
    }
}

#[derive(Debug)]
struct Tokens(Vec<(String, Arc<Usage>)>);

impl Collector for Tokens {
    fn encode(&self, mut out: DescriptorEncoder<'_>) -> fmt::Result {
        let counter = |count: &AtomicU64| ConstCounter::new(count.load(Relaxed));
        let name = "idgen_token_issued";
        let help = "Ids and numbers that a token has taken.";
        let mut family = out.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (token, usage) in &self.0 {
            counter(&usage.issued).encode(family.encode_family(&[("token", token.as_str())])?)?;
        }
        let name = "idgen_token_requests";
        let help = "A token's requests for ids and numbers.";
        let mut family = out.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (token, usage) in &self.0 {
            for (outcome, count) in OUTCOMES.iter().zip(&usage.requests) {
                let labels = [("token", token.as_str()), ("outcome", outcome.name())];
                counter(count).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
