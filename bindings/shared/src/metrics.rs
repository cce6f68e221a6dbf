//! The metrics of all handles and sequences of the process.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

use idgen::lease::PerProcess;
use idgen::metrics::{Meter, Metrics, WatchedSequence};
use idgen_fork::IgnorePoison;
use once_cell::race::OnceBox;

use crate::Environment;

/// The last metrics of the handles that were closed since [`metrics_with_closed`] was last called.
static CLOSED: PerProcess<Mutex<Vec<String>>> = PerProcess::new();

/// Whether that function has been called here or before a fork. Until then, `CLOSED` stays empty,
/// because nothing would drain it. The flag is accessed under that lock.
static HAS_READER: AtomicBool = AtomicBool::new(false);

/// Returns the metrics of all open handles and sequences in the OpenMetrics text format. Test handles
/// are omitted. The call never waits for a store.
#[must_use]
pub fn metrics() -> String {
    of_process().encode()
}

/// Returns the same metrics as [`metrics`], in Prometheus' own text format.
#[must_use]
pub fn prometheus_metrics() -> String {
    of_process().encode_prometheus()
}

/// Returns [`metrics`], and the last metrics of each handle that was closed since the previous
/// call. Each id is counted in only one of the texts.
#[must_use]
pub fn metrics_with_closed() -> (String, Vec<String>) {
    let mut closed = closed();
    HAS_READER.store(true, Ordering::Relaxed);
    (metrics(), std::mem::take(&mut closed))
}

/// Removes a generator from the metrics. Closing it again does nothing.
pub(crate) fn close_meter(meter: &Meter) {
    let mut closed = closed();
    if HAS_READER.load(Ordering::Relaxed) {
        closed.extend(Metrics::encode_last_calls(meter));
    }
    meter.close();
}

/// Removes a handle of a sequence from the metrics.
pub(crate) fn close_sequence(sequence: &WatchedSequence) {
    let mut closed = closed();
    if HAS_READER.load(Ordering::Relaxed) {
        closed.extend(sequence.encode_if_last());
    }
    sequence.close();
}

fn closed() -> MutexGuard<'static, Vec<String>> {
    CLOSED.here().lock().ignore_poison()
}

pub(crate) fn of_process() -> &'static Metrics {
    static METRICS: OnceBox<Metrics> = OnceBox::new();
    METRICS.get_or_init(|| Box::new(Metrics::without_starting_clock()))
}

/// Returns whether `IDGEN_METRICS` asks for the series about calls.
pub(crate) fn are_calls_measured() -> bool {
    let value = Environment::current().text("IDGEN_METRICS");
    value.is_some_and(|value| value == "1" || value.eq_ignore_ascii_case("true"))
}
