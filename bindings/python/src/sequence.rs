//! The class `Sequence`.

use idgen_binding::{self as shared, Pending, Run, batch_size};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyRange, PyTuple};

use crate::call::{Reduced, Result, coroutine, helper, invalid, wait};
use crate::process;
use crate::scheme::store_text;

type Any<'py> = Bound<'py, PyAny>;

/// A thread-safe handle on a named sequence of plain numbers. Forked children can use it too.
///
/// `store` and `pickle_password` are the same as for `Ids`. With `create_at`, a missing sequence is
/// created and starts at that number. A blank store refuses that until `idgen store setup` has
/// prepared it, unless `store` is a folder's path.
#[pyclass(frozen, weakref, module = "idgen")]
pub(crate) struct Sequence {
    sequence: shared::SequenceHandle,
    /// Whether a pickle may include the password.
    pickle_password: bool,
    /// The origin in the pickle that this handle was loaded from.
    origin: Option<String>,
}

fn natural(name: &str, number: i128) -> Result<u64> {
    u64::try_from(number).map_err(|_| invalid(format_args!("{name} cannot be {number}")))
}

fn opening(
    py: Python<'_>,
    name: String,
    store: Option<String>,
    create_at: Option<i128>,
    pickle_password: bool,
) -> Result<Pending<Sequence>> {
    let create_at = create_at.map(|first| natural("create_at", first)).transpose()?;
    let opening =
        shared::SequenceHandle::open(name, store, create_at).within(process::prepare(py)?);
    Ok(Pending::new(async move {
        Ok(Sequence { sequence: opening.await?, pickle_password, origin: None })
    }))
}

fn range(py: Python<'_>, run: Run) -> PyResult<Any<'_>> {
    py.get_type::<PyRange>().call1((run.first, run.last() + 1, run.step))
}

impl Sequence {
    #[inline]
    fn run(&self, py: Python<'_>, count: u64) -> Result<Run> {
        self.sequence.try_take(count).map_or_else(|| wait(py, self.sequence.take(count)), Ok)
    }

    fn taking(&self, count: u64) -> Pending<Run> {
        let sequence = self.sequence.clone();
        Pending::new(async move {
            match sequence.try_take(count) {
                Some(run) => Ok(run),
                None => sequence.take(count).await,
            }
        })
    }

    fn closing(&self) -> Pending<()> {
        let sequence = self.sequence.clone();
        Pending::blocking(move || sequence.close())
    }
}

#[pymethods]
impl Sequence {
    #[new]
    #[pyo3(signature = (name, store = None, *, create_at = None, pickle_password = false))]
    fn new(
        py: Python<'_>,
        name: String,
        store: Option<&Any<'_>>,
        create_at: Option<i128>,
        pickle_password: bool,
    ) -> Result<Self> {
        wait(py, opening(py, name, store_text(store)?, create_at, pickle_password)?)
    }

    /// Opens a sequence without blocking the event loop.
    #[staticmethod]
    #[pyo3(signature = (name, store = None, *, create_at = None, pickle_password = false))]
    fn open_async<'py>(
        py: Python<'py>,
        name: String,
        store: Option<&Any<'_>>,
        create_at: Option<i128>,
        pickle_password: bool,
    ) -> Result<Any<'py>> {
        let call = opening(py, name, store_text(store)?, create_at, pickle_password)?;
        coroutine(py, call, |py, sequence| sequence.into_py_any(py))
    }

    /// The sequence's name.
    #[getter]
    fn name(&self) -> &str {
        self.sequence.name()
    }

    /// Returns the next number.
    fn next(&self, py: Python<'_>) -> Result<u64> {
        self.run(py, 1).map(|run| run.first)
    }

    // There is no `__iter__`. Libraries such as Dask would read an iterator to its end.
    fn __next__(&self, py: Python<'_>) -> Result<u64> {
        self.next(py)
    }

    /// Returns the next number, without blocking the event loop.
    fn next_async<'py>(&self, py: Python<'py>) -> Result<Any<'py>> {
        coroutine(py, self.taking(1), |py, run| run.first.into_py_any(py))
    }

    /// Returns a range of `count` consecutive numbers. `count` must be at least 1.
    fn take<'py>(&self, py: Python<'py>, count: i128) -> Result<Any<'py>> {
        Ok(range(py, self.run(py, natural("count", count)?)?)?)
    }

    /// Returns a range of `count` consecutive numbers, without blocking the event loop.
    fn take_async<'py>(&self, py: Python<'py>, count: i128) -> Result<Any<'py>> {
        let taking = self.taking(natural("count", count)?);
        coroutine(py, taking, |py, run| range(py, run).map(Bound::unbind))
    }

    /// Returns `count` numbers as strings. This is the only way to read a sequence that restarts
    /// each day, month or year.
    fn take_texts(&self, py: Python<'_>, count: i64) -> Result<Vec<String>> {
        let count = batch_size(count)?;
        match self.sequence.try_take_texts(count) {
            Some(texts) => Ok(texts),
            None => wait(py, self.sequence.take_texts(count)),
        }
    }

    /// Returns `count` numbers as strings, without blocking the event loop.
    fn take_texts_async<'py>(&self, py: Python<'py>, count: i64) -> Result<Any<'py>> {
        let count = batch_size(count)?;
        let sequence = self.sequence.clone();
        let call = Pending::new(async move {
            match sequence.try_take_texts(count) {
                Some(texts) => Ok(texts),
                None => sequence.take_texts(count).await,
            }
        });
        coroutine(py, call, |py, texts| texts.into_py_any(py))
    }

    /// Whether the handle was closed.
    #[getter]
    fn closed(&self) -> bool {
        self.sequence.is_closed()
    }

    /// Returns unused numbers to the store if possible. Later attempts to take numbers raise
    /// ClosedError.
    fn close(&self, py: Python<'_>) -> Result<()> {
        wait(py, self.closing())
    }

    /// Closes the handle without blocking the event loop.
    fn aclose<'py>(&self, py: Python<'py>) -> Result<Any<'py>> {
        coroutine(py, self.closing(), |py, ()| Ok(py.None()))
    }

    fn __enter__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    #[pyo3(signature = (*_exception))]
    fn __exit__(&self, py: Python<'_>, _exception: &Bound<'_, PyTuple>) -> Result<()> {
        self.close(py)
    }

    fn __aenter__(this: Bound<'_, Self>) -> PyResult<Any<'_>> {
        helper(this.py(), "ready")?.call1((this,))
    }

    #[pyo3(signature = (*_exception))]
    fn __aexit__<'py>(&self, py: Python<'py>, _exception: &Bound<'_, PyTuple>) -> Result<Any<'py>> {
        self.aclose(py)
    }

    /// A pickle has no numbers, and never creates the sequence.
    fn __reduce__<'py>(&self, py: Python<'py>) -> Result<Reduced<'py>> {
        let origin = match &self.origin {
            _ if self.closed() => return Err(shared::Error::closed().into()),
            Some(origin) => origin.clone(),
            None => wait(py, self.sequence.origin(self.pickle_password))?,
        };
        let load = py.import("idgen._shared")?.getattr("load_sequence")?;
        Ok((load, (self.name(), origin).into_pyobject(py)?))
    }

    /// Opens the sequence for a pickle.
    #[staticmethod]
    fn _open_copy(py: Python<'_>, name: String, origin: String) -> Result<Self> {
        let opening = shared::SequenceHandle::open_copy(name, origin.clone());
        let sequence = wait(py, opening.within(process::prepare(py)?))?;
        Ok(Self { sequence, pickle_password: false, origin: Some(origin) })
    }

    /// Returns another handle on these numbers, or None if all of them were closed.
    fn _share(&self) -> Option<Self> {
        let sequence = self.sequence.share()?;
        Some(Self { sequence, pickle_password: self.pickle_password, origin: self.origin.clone() })
    }

    fn __copy__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    fn __deepcopy__<'py>(this: Bound<'py, Self>, _memo: &Any<'_>) -> Bound<'py, Self> {
        this
    }

    fn __repr__(&self) -> String {
        format!("<idgen.Sequence {}{}>", self.name(), if self.closed() { " closed" } else { "" })
    }
}

impl Drop for Sequence {
    fn drop(&mut self) {
        if !self.sequence.is_closed() && self.sequence.is_last() {
            process::close_collected(|| self.sequence.close());
        }
    }
}
