//! The metrics of all handles and sequences of the process.

use idgen::metrics::Metrics;
use once_cell::race::OnceBox;

use crate::Environment;

/// Returns the metrics of all open handles and sequences in the OpenMetrics text format. Test handles
/// are omitted. The call never waits for a store.
#[must_use]
pub fn metrics() -> String {
    of_process().encode()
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
