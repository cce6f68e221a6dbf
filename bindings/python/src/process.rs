//! Process-wide concerns: logging and exit.

use idgen_binding::Environment;
use idgen_binding::log::{self, Level};
use pyo3::prelude::*;

use crate::call::helper;

/// Connects the log, and sets the hooks for forks and the exit. Call it before a handle is opened.
/// Returns `os.environ`, which lacks what `os.putenv` has set.
pub(crate) fn prepare(py: Python<'_>) -> PyResult<Environment> {
    let process = helper(py, "process_hooks")?.call0()?;
    if process.call_method0("prepare")?.is_truthy()? {
        log::connect(Level::Debug, to_logging);
    }
    Ok(Environment::new(process.call_method0("variables")?.extract::<Vec<_>>()?, false))
}

fn to_logging(level: Level, message: &str) {
    let level = match level {
        Level::Debug => 10,
        Level::Info => 20,
        Level::Warning => 30,
        Level::Error => 40,
    };

    Python::try_attach(|py| {
        let log = || {
            let logger = py.import("logging")?.call_method1("getLogger", ("idgen",))?;
            logger.call_method1("log", (level, "%s", message))
        };
        if let Err(error) = log() {
            error.write_unraisable(py, None);
        }
    });
}

/// Closes a handle that Python has collected, without the interpreter lock.
pub(crate) fn close_collected(close: impl FnOnce() -> Result<(), idgen_binding::Error> + Send) {
    // During interpreter shutdown, the handle closes itself when it is dropped. If closing fails, a
    // node id expires and unused numbers become a gap.
    Python::try_attach(|py| drop(py.detach(close)));
}

/// Tells idgen that the process was restored from a snapshot. Call it from the platform's restore
/// hook.
#[pyfunction]
pub(crate) fn after_restore(py: Python<'_>) {
    py.detach(idgen_binding::after_restore);
}

/// Returns the metrics of all handles and sequences, in the OpenMetrics text format.
///
/// Set `IDGEN_METRICS=1` to include per-call metrics. The call never waits for a store.
#[pyfunction]
pub(crate) fn metrics(py: Python<'_>) -> String {
    py.detach(idgen_binding::metrics)
}

/// Returns the same metrics as `metrics`, in Prometheus' own text format.
#[pyfunction]
pub(crate) fn prometheus_metrics(py: Python<'_>) -> String {
    py.detach(idgen_binding::prometheus_metrics)
}

/// Returns `metrics()`, and the last metrics of each handle that was closed since the previous call.
#[pyfunction]
pub(crate) fn metrics_with_closed(py: Python<'_>) -> (String, Vec<String>) {
    py.detach(idgen_binding::metrics_with_closed)
}

/// Closes all handles in this process. Call it before `os.exec`.
#[pyfunction]
pub(crate) fn close_all(py: Python<'_>) {
    py.detach(idgen_binding::close_all);
    flush_log(py);
}

/// Waits until all pending events have been passed to `logging`.
#[pyfunction]
pub(crate) fn flush_log(py: Python<'_>) {
    py.detach(log::flush);
}

/// Stops calling `logging`, before the interpreter ends.
#[pyfunction]
pub(crate) fn end_log(py: Python<'_>) {
    flush_log(py);
    py.detach(log::disconnect);
}
