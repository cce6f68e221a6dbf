//! Calls that wait, with or without `await`, and their exceptions.

use std::sync::Mutex;
use std::time::Duration;

use idgen_binding::{Kind, Language, Pending, SLICE};
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyTuple, PyType};

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// The result of `__reduce__`: the function that loads a pickle, and its arguments.
pub(crate) type Reduced<'py> = (Bound<'py, PyAny>, Bound<'py, PyTuple>);

/// The class of each kind of error. It is set at import, so a forked child can never find it half
/// initialised.
static ERROR_CLASSES: PyOnceLock<Vec<(Kind, Py<PyType>)>> = PyOnceLock::new();

pub(crate) fn find_error_classes(py: Python<'_>) -> PyResult<()> {
    let module = py.import("idgen._errors")?;
    let mut classes = Vec::new();
    for (kind, name) in [
        (Kind::Invalid, "InvalidError"),
        (Kind::Unavailable, "UnavailableError"),
        (Kind::Refused, "RefusedError"),
        (Kind::Closed, "ClosedError"),
        (Kind::Internal, "Error"),
    ] {
        classes.push((kind, module.getattr(name)?.cast_into::<PyType>()?.unbind()));
    }

    ERROR_CLASSES.get_or_init(py, || classes);
    Ok(())
}

/// An exception. It is boxed, so that a successful call's result fits in registers.
pub(crate) struct Error(Box<PyErr>);

impl Error {
    /// Raises the exception.
    pub(crate) fn restore(self, py: Python<'_>) {
        self.0.restore(py);
    }
}

impl From<idgen_binding::Error> for Error {
    #[cold]
    fn from(error: idgen_binding::Error) -> Self {
        Python::attach(|py| {
            let message = error.message_in(Language::Python);
            let mut classes = ERROR_CLASSES.get(py).into_iter().flatten();
            match classes.find(|(kind, _)| *kind == error.kind) {
                Some((_, class)) => PyErr::from_type(class.bind(py).clone(), message).into(),
                None => PyRuntimeError::new_err(message).into(),
            }
        })
    }
}

impl From<PyErr> for Error {
    #[cold]
    fn from(error: PyErr) -> Self {
        Self(Box::new(error))
    }
}

impl From<Error> for PyErr {
    #[cold]
    fn from(error: Error) -> Self {
        *error.0
    }
}

pub(crate) fn invalid(message: impl std::fmt::Display) -> Error {
    idgen_binding::Error::invalid(message).into()
}

/// A class or function of `idgen._types`.
pub(crate) fn helper<'py>(py: Python<'py>, name: &str) -> PyResult<Bound<'py, PyAny>> {
    py.import("idgen._types")?.getattr(name)
}

/// Waits without the interpreter lock. An exception from a signal handler cancels the call.
#[cold]
pub(crate) fn wait<T: Send + 'static>(py: Python<'_>, mut pending: Pending<T>) -> Result<T> {
    // `green_sleep` is unavailable during interpreter shutdown, when nothing can be imported.
    let sleep = helper(py, "green_sleep").ok().map(|find| find.call0()).transpose()?;
    if let Some(sleep) = sleep.filter(|sleep| !sleep.is_none()) {
        return wait_in_greenlet(&sleep, pending);
    }

    loop {
        if let Some(result) = py.detach(|| pending.wait(SLICE)) {
            return Ok(result?);
        }
        py.check_signals()?;
    }
}

/// Polls the call, and lets the other greenlets of this thread run in between.
fn wait_in_greenlet<T: Send + 'static>(
    sleep: &Bound<'_, PyAny>,
    mut call: Pending<T>,
) -> Result<T> {
    let mut pause = Duration::from_micros(500);
    loop {
        if let Some(result) = call.wait(Duration::ZERO) {
            return Ok(result?);
        }
        sleep.call1((pause.as_secs_f64(),))?;
        pause = SLICE.min(pause * 3 / 2);
    }
}

/// A coroutine that returns the call's result, converted by `convert`.
pub(crate) fn coroutine<'py, T: Send + 'static>(
    py: Python<'py>,
    pending: Pending<T>,
    convert: impl FnOnce(Python<'_>, T) -> PyResult<Py<PyAny>> + Send + 'static,
) -> Result<Bound<'py, PyAny>> {
    let pending = Pending::new(async move {
        let value = pending.await?;
        Ok(Box::new(move |py: Python<'_>| convert(py, value)) as Outcome)
    });
    Ok(helper(py, "finish")?.call1((Call(Mutex::new(Some(pending))),))?)
}

type Outcome = Box<dyn FnOnce(Python<'_>) -> PyResult<Py<PyAny>> + Send>;

/// A call that the event loop polls. A waker would need the interpreter lock, and the thread that
/// renews a lease must never wait for that.
#[pyclass(frozen, module = "idgen._native")]
pub(crate) struct Call(Mutex<Option<Pending<Outcome>>>);

#[pymethods]
impl Call {
    /// Returns the result in a tuple, or `None` if the call is still running.
    fn poll(&self, py: Python<'_>) -> Result<Option<(Py<PyAny>,)>> {
        let polled =
            self.0.try_lock().ok().and_then(|mut call| call.as_mut()?.wait(Duration::ZERO));
        let Some(result) = polled else { return Ok(None) };

        let outcome = result?;
        Ok(Some((outcome(py)?,)))
    }

    /// Cancels the call, unless it has ended.
    fn cancel(&self) {
        drop(self.0.try_lock().map(|mut call| call.take()));
    }
}
