//! Process-wide concerns: logging and exit.

use std::ffi::{c_int, c_void};

use idgen_binding::Environment;
use idgen_binding::log::{self, Level};
use pyo3::ffi;
use pyo3::prelude::*;

/// Connects the log, and sets the hooks for forks and the exit. Call it before a handle is opened.
/// Returns `os.environ`, which lacks what `os.putenv` has set.
pub(crate) fn prepare(py: Python<'_>) -> PyResult<Environment> {
    let process = py.import("idgen._loading")?.call_method0("process_hooks")?;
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
        if let Err(error) = pass_on(py, level, message) {
            error.write_unraisable(py, None);
        }
    });
}

fn pass_on<'py>(py: Python<'py>, level: u8, message: &str) -> PyResult<Bound<'py, PyAny>> {
    match py.import("sys")?.getattr("modules")?.get_item("idgen._log") {
        Ok(log) => log.call_method1("receive", (level, message)),
        // This thread belongs to the main interpreter, and mod_wsgi imports idgen in another one.
        Err(_) => {
            let logger = py.import("logging")?.call_method1("getLogger", ("idgen",))?;
            logger.call_method1("log", (level, "%s", message))
        }
    }
}

/// Makes the main thread call `function` between two bytecodes, as it calls a signal handler. Does
/// nothing if too many such calls are waiting.
#[pyfunction]
pub(crate) fn call_in_main_thread(function: Bound<'_, PyAny>) {
    extern "C" fn call(function: *mut c_void) -> c_int {
        // SAFETY: the interpreter holds its lock during this call, which owns the reference.
        unsafe {
            let result = ffi::PyObject_CallNoArgs(function.cast());
            ffi::Py_DecRef(function.cast());
            ffi::Py_DecRef(result);
            // An exception, such as a KeyboardInterrupt, goes to the interrupted code.
            if result.is_null() { -1 } else { 0 }
        }
    }

    // SAFETY: this thread holds the interpreter lock. Either the call takes over the reference, or
    // it is released here.
    unsafe {
        let function = function.into_ptr();
        if ffi::Py_AddPendingCall(Some(call), function.cast()) != 0 {
            ffi::Py_DecRef(function);
        }
    }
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
