//! The class `Ids`. Its method `generate` is in `fast.rs`.

use std::path::PathBuf;
use std::time::Duration;

use idgen_binding::{self as shared, Options, Pending, batch_size};
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyDelta, PyList, PyTuple};

use crate::call::{Reduced, Result, coroutine, helper, invalid, wait};
use crate::derived::Derived;
use crate::scheme::{Scheme, path_text, store_text};
use crate::value::{self, IdType};
use crate::{array, process, stand_ins};

type Any<'py> = Bound<'py, PyAny>;

/// A thread-safe id generator. Open one at startup and keep it; forked children can use it too.
///
/// - `scheme`: a name such as "snowflake", or the path of a configuration file.
/// - `store`: a server address or a folder, from which the node id is leased. The default is
///   IDGEN_STORE. "this-machine" is the local state folder. Several machines or containers must
///   share a store.
/// - `id_type`: `int`, `str` or `uuid.UUID`. The default depends on the scheme.
/// - `node`: lease exactly this node id, instead of any free one.
/// - `max_wait`: how long a call may wait for an id, in seconds or as a `timedelta`. The default is
///   1 s.
/// - `spread`: distribute `id % n` evenly even at low rates, for sharding.
/// - `reserve`: pass `False` in batch jobs, to take no node id from the store's outage reserve.
/// - `block_bits`: lease 2^`block_bits` node ids, for a higher rate.
/// - `pickle_password`: include the store's password when this handle is pickled.
#[pyclass(frozen, generic, weakref, module = "idgen")]
pub(crate) struct Ids {
    pub(crate) ids: shared::Ids,
    pub(crate) id_type: IdType,
    options: Options,
    source: HandleOrigin,
    /// Whether `shared` has opened this handle for the whole process, so that `with` leaves it open.
    is_shared: bool,
    /// `None` unless `with_field` has made this handle. It must be dropped after `ids`.
    derived: Option<Derived>,
}

/// Where a handle has come from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum HandleOrigin {
    Opened { pickle_password: bool },
    Pickle,
    ForTest,
}

fn options(
    scheme: PathBuf,
    store: Option<&Any<'_>>,
    node: Option<i128>,
    max_wait: Option<&Any<'_>>,
    spread: bool,
) -> Result<Options> {
    let node = node.map(|node| {
        u64::try_from(node).map_err(|_| {
            invalid(format_args!(
                "{node} is not a node id; pass a non-negative integer that fits the scheme"
            ))
        })
    });
    let scheme = path_text(scheme)?;
    let store = store_text(store)?;

    Ok(Options {
        store,
        node: node.transpose()?,
        max_wait: max_wait.map(read_max_wait).transpose()?,
        spread,
        ..Options::of(scheme)
    })
}

fn read_max_wait(wait: &Any<'_>) -> Result<Duration> {
    let seconds: f64 = match wait.is_instance_of::<PyDelta>() {
        true => wait.call_method0("total_seconds")?.extract()?,
        false => wait.extract()?,
    };
    Duration::try_from_secs_f64(seconds)
        .map_err(|_| invalid(format_args!("max_wait is {seconds}; it must be 0 or more seconds")))
}

impl Ids {
    fn of(
        ids: shared::Ids,
        id_type: Option<IdType>,
        options: Options,
        source: HandleOrigin,
    ) -> Self {
        let id_type = id_type.unwrap_or_else(|| IdType::default_of(&ids.scheme()));
        Self { ids, id_type, options, source, is_shared: false, derived: None }
    }

    fn open(
        py: Python<'_>,
        options: Options,
        id_type: Option<IdType>,
        source: HandleOrigin,
    ) -> Result<Self> {
        let ids = wait(py, shared::Ids::open(options.clone()).within(process::prepare(py)?))?;
        process::flush_log(py);
        Ok(Self::of(ids, id_type, options, source))
    }

    fn check_can_travel(&self) -> Result<()> {
        if self.source == HandleOrigin::ForTest {
            let why = "cannot pickle a handle from for_test, because each copy would generate the same ids";
            return Err(PyTypeError::new_err(why).into());
        }
        if self.closed() { Err(shared::Error::closed().into()) } else { Ok(()) }
    }

    /// Returns a coroutine that keeps this handle's object alive. Otherwise another handle on the
    /// lease could count as the last one, and closing it would fail this call.
    fn call_async<'py, T: Send + 'static>(
        this: &Bound<'py, Self>,
        call: Pending<T>,
        convert: for<'a> fn(&Self, Python<'a>, T) -> PyResult<Any<'a>>,
    ) -> Result<Any<'py>> {
        let kept = this.clone().unbind();
        coroutine(this.py(), call, move |py, made| convert(kept.get(), py, made).map(Bound::unbind))
    }

    fn make<'py>(&self, py: Python<'py>, id: u128) -> PyResult<Any<'py>> {
        self.id_type.make(py, id, || self.ids.text(id))
    }

    fn closing(&self, py: Python<'_>) -> Pending<()> {
        let is_last = self.derived.as_ref().is_some_and(|derived| derived.release(py));
        let ids = if is_last { self.ids.owner() } else { &self.ids }.clone();
        Pending::blocking(move || ids.close())
    }
}

#[pymethods]
impl Ids {
    #[new]
    #[pyo3(signature = (scheme, store = None, *, id_type = None, node = None, max_wait = None, spread = false, reserve = true, block_bits = 0, pickle_password = false))]
    #[expect(clippy::too_many_arguments, reason = "they are keywords in Python")]
    fn new(
        py: Python<'_>,
        scheme: PathBuf,
        store: Option<&Any<'_>>,
        id_type: Option<&Any<'_>>,
        node: Option<i128>,
        max_wait: Option<&Any<'_>>,
        spread: bool,
        reserve: bool,
        block_bits: u32,
        pickle_password: bool,
    ) -> Result<Self> {
        let options = options(scheme, store, node, max_wait, spread)?;
        let options = Options { declines_reserve: !reserve, block_bits, ..options };
        Self::open(py, options, IdType::of(id_type)?, HandleOrigin::Opened { pickle_password })
    }

    /// Opens a handle like `Ids(...)`, without blocking the event loop.
    #[staticmethod]
    #[pyo3(signature = (scheme, store = None, *, id_type = None, node = None, max_wait = None, spread = false, reserve = true, block_bits = 0, pickle_password = false))]
    #[expect(clippy::too_many_arguments, reason = "they are keywords in Python")]
    fn open_async<'py>(
        py: Python<'py>,
        scheme: PathBuf,
        store: Option<&Any<'_>>,
        id_type: Option<&Any<'_>>,
        node: Option<i128>,
        max_wait: Option<&Any<'_>>,
        spread: bool,
        reserve: bool,
        block_bits: u32,
        pickle_password: bool,
    ) -> Result<Any<'py>> {
        let options = options(scheme, store, node, max_wait, spread)?;
        let options = Options { declines_reserve: !reserve, block_bits, ..options };
        let id_type = IdType::of(id_type)?;
        let opening = shared::Ids::open(options.clone()).within(process::prepare(py)?);
        coroutine(py, opening, move |py, ids| {
            Py::new(py, Self::of(ids, id_type, options, HandleOrigin::Opened { pickle_password }))
                .map(Py::into_any)
        })
    }

    /// Returns a deterministic handle for tests, which generates the same ids in every run.
    #[staticmethod]
    #[pyo3(signature = (scheme, seed = 0, *, id_type = None))]
    fn for_test(scheme: PathBuf, seed: u64, id_type: Option<&Any<'_>>) -> Result<Self> {
        let options = Options::of(path_text(scheme)?);
        let ids = shared::Ids::for_test(&options.scheme, seed)?;
        Ok(Self::of(ids, IdType::of(id_type)?, options, HandleOrigin::ForTest))
    }

    /// Returns the next id, without blocking the event loop.
    fn generate_async<'py>(this: &Bound<'py, Self>) -> Result<Any<'py>> {
        Self::call_async(this, this.get().ids.generate(), Self::make)
    }

    /// Returns the next id for the given shard, in a scheme such as "sharded".
    fn generate_for<'py>(&self, py: Python<'py>, shard: &Any<'_>) -> Result<Any<'py>> {
        let shard = value::of_field("shard", shard)?;
        let id = match self.ids.try_generate_for(shard) {
            Some(id) => id,
            None => wait(py, self.ids.generate_for(shard))?,
        };
        Ok(self.id_type.make(py, id, || self.ids.text(id))?)
    }

    /// Returns the next id for the given shard, without blocking the event loop.
    fn generate_for_async<'py>(this: &Bound<'py, Self>, shard: &Any<'_>) -> Result<Any<'py>> {
        let shard = value::of_field("shard", shard)?;
        Self::call_async(this, this.get().ids.generate_for(shard), Self::make)
    }

    /// Returns a handle that shares this one's lease, and puts `value` into the data field `name`.
    ///
    /// You do not need to close it: it is closed together with the original handle.
    fn with_field(this: Bound<'_, Self>, name: &str, value: &Any<'_>) -> Result<Self> {
        let value = value::of_field(name, value)?;
        let Self { ids, id_type, options, source, derived, .. } = this.get();
        let mut made =
            Self::of(ids.with_field(name, value)?, Some(*id_type), options.clone(), *source);
        made.derived = Some(match derived {
            Some(derived) => derived.with(this.py(), name, value)?,
            None => Derived::new(this.into_any(), name, value),
        });
        Ok(made)
    }

    /// Returns a handle for the given shard. It is short for `with_field("shard", shard)`.
    fn for_shard(this: Bound<'_, Self>, shard: &Any<'_>) -> Result<Self> {
        Self::with_field(this, "shard", shard)
    }

    /// Hashes a key to a shard, like `Scheme.shard_of_key`.
    fn shard_of_key(&self, key: &Any<'_>) -> Result<u64> {
        self.scheme().shard_of_key(key)
    }

    /// Advances a "lamport" or "hlc" clock past an id from another process, so that all later ids
    /// are greater.
    fn observe(&self, py: Python<'_>, id: &Any<'_>) -> Result<()> {
        let id = value::read(id, &self.ids.scheme())?;
        if self.ids.try_observe(id)? { Ok(()) } else { wait(py, self.ids.observe(id)) }
    }

    /// Observes an id like `observe`, without blocking the event loop.
    fn observe_async<'py>(this: &Bound<'py, Self>, id: &Any<'_>) -> Result<Any<'py>> {
        let ids = &this.get().ids;
        let id = value::read(id, &ids.scheme())?;
        Self::call_async(this, ids.observe(id), |_, py, ()| Ok(py.None().into_bound(py)))
    }

    /// Returns a list of `count` ids. The maximum is 10,000,000.
    fn generate_batch<'py>(&self, py: Python<'py>, count: i64) -> Result<Bound<'py, PyList>> {
        let count = batch_size(count)?;
        let mut batch = Vec::with_capacity(count);
        let write = |made: &[u128]| -> Result<()> {
            for &id in made {
                batch.push(self.id_type.make(py, id, || self.ids.text(id))?);
            }
            Ok(py.check_signals()?)
        };
        self.ids.fill(count, write, |pending| wait(py, pending))?;
        Ok(PyList::new(py, batch)?)
    }

    /// Returns a list of `count` ids, without blocking the event loop while it waits.
    fn generate_batch_async<'py>(this: &Bound<'py, Self>, count: i64) -> Result<Any<'py>> {
        let call = this.get().ids.generate_batch(batch_size(count)?);
        Self::call_async(this, call, |this, py, made| {
            let batch = made.iter().map(|&id| this.make(py, id));
            Ok(PyList::new(py, batch.collect::<PyResult<Vec<_>>>()?)?.into_any())
        })
    }

    /// Fills a NumPy array or another writable buffer with ids, and returns it.
    ///
    /// 64-bit ids need uint64 or int64 items. Each 128-bit id takes 16 bytes, as in `UUID.bytes`.
    fn fill<'py>(&self, array: Any<'py>) -> Result<Any<'py>> {
        array::fill(&self.ids, &array).map(|()| array)
    }

    /// The scheme of the ids that this handle currently generates.
    #[getter]
    fn scheme(&self) -> Scheme {
        Scheme { scheme: self.ids.scheme(), id_type: self.id_type }
    }

    /// Whether the handle has a value for each data field that its ids need.
    #[getter]
    fn _has_all_data(&self) -> bool {
        self.ids.has_all_data()
    }

    /// The argument `scheme`.
    #[getter]
    fn _source(&self) -> &str {
        &self.options.scheme
    }

    /// Parses an id from a string in the encoding `form`, or in the scheme's default encoding.
    #[pyo3(signature = (text, form = None))]
    fn parse<'py>(&self, py: Python<'py>, text: &str, form: Option<&str>) -> Result<Any<'py>> {
        self.scheme().parse(py, text, form)
    }

    /// Formats an id in the encoding `form`, or in the scheme's default encoding.
    #[pyo3(signature = (id, form = None))]
    fn format<'py>(&self, id: &Any<'py>, form: Option<&str>) -> Result<Any<'py>> {
        self.scheme().format(id, form)
    }

    /// Decodes an id into its timestamp, node id, sequence number and other fields.
    fn inspect<'py>(&self, id: &Any<'py>) -> Result<Any<'py>> {
        self.scheme().inspect(id)
    }

    /// Returns the smallest and the largest id with `start <= time < end`, or None if there is
    /// none.
    fn between<'py>(
        &self,
        start: &Any<'py>,
        end: &Any<'py>,
    ) -> Result<Option<(Any<'py>, Any<'py>)>> {
        self.scheme().between(start, end)
    }

    /// Returns the state of the lease. It reports a failing store before generation stops.
    fn health<'py>(&self, py: Python<'py>) -> Result<Any<'py>> {
        let health = self.ids.health()?;
        let fields = (health.state.name(), health.message, health.node, health.reserve);
        Ok(helper(py, "Health")?.call1(fields)?)
    }

    /// Returns whether a call would get an id now. This can be true even if `health` is not good.
    fn can_generate(&self) -> bool {
        self.ids.can_generate()
    }

    /// Returns wall time minus the timestamp in new ids.
    fn clock_gap<'py>(&self, py: Python<'py>) -> Result<Any<'py>> {
        Ok(helper(py, "timedelta")?.call1((0, 0, 0, self.ids.clock_gap_millis()?))?)
    }

    /// Whether the handle was closed.
    #[getter]
    fn closed(&self) -> bool {
        self.ids.is_closed()
    }

    /// Releases the node id. Later attempts to generate ids raise ClosedError.
    fn close(&self, py: Python<'_>) -> Result<()> {
        wait(py, self.closing(py)).map(|()| process::flush_log(py))
    }

    /// Closes the handle without blocking the event loop.
    fn aclose<'py>(this: &Bound<'py, Self>) -> Result<Any<'py>> {
        // `closing` changes a derived handle, so it must wait until the coroutine runs.
        let kept = this.clone().unbind();
        let call = Pending::new(async move { Python::attach(|py| kept.get().closing(py)).await });
        coroutine(this.py(), call, |py, ()| Ok(py.None()))
    }

    fn __enter__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    #[pyo3(signature = (*_exception))]
    fn __exit__(&self, py: Python<'_>, _exception: &Bound<'_, PyTuple>) -> Result<()> {
        if self.is_shared { Ok(()) } else { self.close(py) }
    }

    fn __aenter__(this: Bound<'_, Self>) -> PyResult<Any<'_>> {
        helper(this.py(), "ready")?.call1((this,))
    }

    #[pyo3(signature = (*_exception))]
    fn __aexit__<'py>(
        this: &Bound<'py, Self>,
        _exception: &Bound<'_, PyTuple>,
    ) -> Result<Any<'py>> {
        if this.get().is_shared {
            return Ok(helper(this.py(), "ready")?.call1((this.py().None(),))?);
        }
        Self::aclose(this)
    }

    /// Whether the records are in a folder or a file, which other machines cannot use.
    #[getter]
    fn _is_local(&self) -> bool {
        self.ids.is_local()
    }

    /// If this is a test handle, makes it supply `uuid4`, `uuid7` or `ulid`. Any other handle
    /// undoes that.
    fn _install(&self) {
        stand_ins::set(
            &self.options.scheme,
            (self.source == HandleOrigin::ForTest).then_some(&self.ids),
        );
    }

    /// A pickle contains the arguments and the origin, but no lease state.
    fn __reduce__<'py>(&self, py: Python<'py>) -> Result<Reduced<'py>> {
        let options = &self.options;
        self.check_can_travel()?;
        if let Some(derived) = &self.derived {
            return derived.reduce(py);
        }

        let origin = match self.source {
            HandleOrigin::Pickle | HandleOrigin::ForTest => options.origin.clone(),
            HandleOrigin::Opened { pickle_password } => wait(py, self.ids.origin(pickle_password))?,
        };

        let Options { node, spread, declines_reserve, block_bits, .. } = *options;
        let max_wait = options.max_wait.map(|wait| wait.as_secs_f64());
        let settings = (node, max_wait, spread, !declines_reserve, block_bits);
        let arguments = (self.id_type.class(py)?, &options.scheme, origin, settings);
        Ok((py.import("idgen._shared")?.getattr("load_ids")?, arguments.into_pyobject(py)?))
    }

    /// Opens the handle that `shared` returns.
    #[staticmethod]
    fn _open_shared(py: Python<'_>, scheme: PathBuf) -> Result<Self> {
        let options = Options::of(path_text(scheme)?);
        let mut ids =
            Self::open(py, options, None, HandleOrigin::Opened { pickle_password: false })?;
        ids.is_shared = true;
        Ok(ids)
    }

    /// Opens the lease for a pickle.
    #[staticmethod]
    fn _open_copy(
        py: Python<'_>,
        scheme: PathBuf,
        origin: Option<String>,
        settings: (Option<i128>, Option<Any<'_>>, bool, bool, u32),
    ) -> Result<Self> {
        let (node, max_wait, spread, reserve, block_bits) = settings;
        let options = options(scheme, None, node, max_wait.as_ref(), spread)?;
        let options = Options { declines_reserve: !reserve, block_bits, origin, ..options };
        Self::open(py, options, None, HandleOrigin::Pickle)
    }

    /// Returns another handle on this lease, or None if all of them were closed.
    fn _share(&self, id_type: &Any<'_>) -> Result<Option<Self>> {
        let id_type = IdType::of(Some(id_type))?;
        Ok(self.ids.share().map(|ids| Self::of(ids, id_type, self.options.clone(), self.source)))
    }

    /// Frameworks copy their settings. A copy must not take another node id.
    fn __copy__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    fn __deepcopy__<'py>(this: Bound<'py, Self>, _memo: &Any<'_>) -> Bound<'py, Self> {
        this
    }

    fn __repr__(&self) -> String {
        let state = match self.ids.health() {
            Ok(health) => health.node.map(|node| format!(" node={node}")).unwrap_or_default(),
            Err(_) => " closed".into(),
        };
        format!("<idgen.Ids {}{state}>", self.ids.scheme().name())
    }
}

impl Drop for Ids {
    fn drop(&mut self) {
        // The next task will load the same pickle, so keep its lease. Release a fixed node id,
        // though, because the next task may run in another process.
        if self.source == HandleOrigin::Pickle && self.options.node.is_none() {
            return;
        }

        // If another handle on the lease outlives this object, the last one closes the opened handle.
        let opened = self.ids.owner();
        if !opened.is_closed() && opened.is_last() {
            process::close_collected(|| opened.close());
        }
    }
}
