//! The class `Scheme`.

use std::path::PathBuf;

use once_cell::race::OnceBox;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyString, PyTuple};

use crate::call::{Result, invalid};
use crate::time;
use crate::value::{self, IdType};

type Id<'py> = Bound<'py, PyAny>;

/// Parses, formats and inspects the ids of a scheme. It needs no store.
///
/// `scheme` is a name such as "twitter", or the path of a configuration file.
#[pyclass(frozen, generic, module = "idgen")]
pub(crate) struct Scheme {
    pub(crate) scheme: idgen_binding::Scheme,
    pub(crate) id_type: IdType,
}

/// The text of an argument that is a `str` or a path.
pub(crate) fn path_text(path: PathBuf) -> Result<String> {
    path.into_os_string().into_string().map_err(|_| invalid("the path is not valid Unicode"))
}

/// The text of the argument `store`.
pub(crate) fn store_text(store: Option<&Bound<'_, PyAny>>) -> Result<Option<String>> {
    let Some(store) = store else { return Ok(None) };
    if let Ok(text) = store.extract() {
        return Ok(Some(text));
    }
    // pathlib drops the leading `./` that marks a folder.
    let folder = std::path::absolute(store.extract::<PathBuf>()?).map_err(invalid)?;
    path_text(folder).map(Some)
}

impl Scheme {
    /// Converts an id that the scheme has returned.
    #[inline]
    fn make<'py>(&self, py: Python<'py>, id: u128) -> Result<Id<'py>> {
        Ok(self.id_type.make(py, id, || self.scheme.text(id))?)
    }
}

/// Creates an `idgen.Inspection` from its items. This skips `__new__`, which is slow Python code.
fn inspection<'py>(items: &Bound<'py, PyTuple>) -> PyResult<Bound<'py, PyAny>> {
    static NEW_AND_CLASS: OnceBox<[Py<PyAny>; 2]> = OnceBox::new();
    let py = items.py();
    let [new, class] = NEW_AND_CLASS.get_or_try_init(|| {
        let new = py.get_type::<PyTuple>().getattr("__new__")?;
        let class = py.import("idgen")?.getattr("Inspection")?;
        PyResult::Ok(Box::new([new.unbind(), class.unbind()]))
    })?;
    new.bind(py).call1((class, items))
}

#[pymethods]
impl Scheme {
    #[new]
    #[pyo3(signature = (scheme, *, id_type = None))]
    pub(crate) fn new(scheme: PathBuf, id_type: Option<&Bound<'_, PyAny>>) -> Result<Self> {
        let scheme = idgen_binding::Scheme::find(&path_text(scheme)?)?;
        Ok(Self { id_type: IdType::of(id_type)?.unwrap_or(IdType::default_of(&scheme)), scheme })
    }

    /// Returns the names of the built-in schemes, except `sharded`, whose ids need a shard.
    #[staticmethod]
    fn names() -> Vec<&'static str> {
        idgen_binding::Scheme::names().collect()
    }

    /// The scheme's name.
    #[getter]
    fn name(&self) -> &str {
        self.scheme.name()
    }

    /// The width of the ids: 64 or 128.
    #[getter]
    fn bits(&self) -> u8 {
        self.scheme.bits()
    }

    /// Whether each id needs a value from the caller, such as a shard.
    #[getter]
    fn _needs_data(&self) -> bool {
        self.scheme.needs_data()
    }

    /// The type of the ids that the methods return.
    #[getter]
    fn id_type<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.id_type.class(py).map(Bound::into_any)
    }

    /// Parses an id from a string in the encoding `form`, or in the scheme's default encoding.
    #[pyo3(signature = (text, form = None))]
    pub(crate) fn parse<'py>(
        &self,
        py: Python<'py>,
        text: &str,
        form: Option<&str>,
    ) -> Result<Id<'py>> {
        self.make(py, self.scheme.parse(text, form.map(idgen_binding::form).transpose()?)?)
    }

    /// Formats an id in the encoding `form`, or in the scheme's default encoding.
    #[pyo3(signature = (id, form = None))]
    pub(crate) fn format<'py>(&self, id: &Id<'py>, form: Option<&str>) -> Result<Id<'py>> {
        let form = form.map(idgen_binding::form).transpose()?;
        let number = value::read(id, &self.scheme)?;
        match self.scheme.try_format(number, form, |text| value::make_string(id.py(), text)) {
            Some(text) => text,
            None => value::make_string(id.py(), self.scheme.format(number, form)?),
        }
    }

    /// Formats an id as `idgen generate --prefix` does, such as "order_1asd13xh1f800".
    fn format_prefixed<'py>(&self, prefix: &str, id: &Id<'py>) -> Result<Bound<'py, PyString>> {
        let text = self.scheme.format_prefixed(prefix, value::read(id, &self.scheme)?)?;
        Ok(PyString::new(id.py(), &text))
    }

    /// Parses the result of `format_prefixed`. Any other prefix raises InvalidError.
    fn parse_prefixed<'py>(&self, py: Python<'py>, text: &str, prefix: &str) -> Result<Id<'py>> {
        self.make(py, self.scheme.parse_prefixed(text, Some(prefix))?)
    }

    /// Returns an id's timestamp, in UTC.
    pub(crate) fn time_of<'py>(&self, id: &Id<'py>) -> Result<Bound<'py, PyAny>> {
        time::datetime(id.py(), self.scheme.time(value::read(id, &self.scheme)?)?)
    }

    /// Decodes an id into its timestamp, node id, sequence number and other fields.
    pub(crate) fn inspect<'py>(&self, id: &Id<'py>) -> Result<Bound<'py, PyAny>> {
        let py = id.py();
        let number = value::read(id, &self.scheme)?;
        let found = self.scheme.inspect(number)?;

        let fields = PyDict::new(py);
        for (name, value) in found.names().zip(found.values()) {
            fields.set_item(name.as_str(), value)?;
        }

        let items = (
            found.scheme_name(),
            IdType::Int.make(py, number, || found.text())?,
            value::make_string(py, found.text())?,
            found.time().map_or(Ok(None), |nanos| time::datetime_if_in_range(py, nanos))?,
            found.time(),
            found.node(),
            found.sequence(),
            fields,
        );
        Ok(inspection(&items.into_pyobject(py)?)?)
    }

    /// Returns the smallest and the largest id with `start <= time < end`, or None if there is
    /// none.
    pub(crate) fn between<'py>(
        &self,
        start: &Bound<'py, PyAny>,
        end: &Bound<'py, PyAny>,
    ) -> Result<Option<(Id<'py>, Id<'py>)>> {
        let py = start.py();
        let ids = self.scheme.between(time::unix_nanos(start)?, time::unix_nanos(end)?)?;
        let Some(ids) = ids else { return Ok(None) };
        Ok(Some((self.make(py, *ids.start())?, self.make(py, *ids.end())?)))
    }

    /// Returns an id with the given time and random bits, for a backfill. Of the built-in schemes,
    /// use "uuid-v7" or "ulid".
    pub(crate) fn at<'py>(&self, time: &Bound<'py, PyAny>) -> Result<Id<'py>> {
        self.make(time.py(), self.scheme.at(time::unix_nanos(time)?)?)
    }

    /// Hashes a key to a shard. The result is the same in every language. A str is encoded as
    /// UTF-8.
    pub(crate) fn shard_of_key(&self, key: &Bound<'_, PyAny>) -> Result<u64> {
        value::hashing("the key", key, |key| self.scheme.shard_of_key(key))
    }

    /// Returns whether the value is an id of this scheme.
    pub(crate) fn is_valid(&self, id: &Id<'_>) -> bool {
        match id.cast::<PyString>() {
            Ok(text) => text
                .to_str()
                .is_ok_and(|text| self.scheme.try_parse(text.as_bytes(), None).is_some()),
            Err(_) => value::read(id, &self.scheme).is_ok_and(|id| self.scheme.is_valid(id)),
        }
    }

    /// Returns the id as 8 or 16 big-endian bytes.
    fn to_bytes<'py>(&self, id: &Id<'py>) -> Result<Bound<'py, PyBytes>> {
        Ok(PyBytes::new(id.py(), &self.scheme.to_bytes(value::read(id, &self.scheme)?)?))
    }

    /// Converts the result of `to_bytes` back to an id.
    #[pyo3(name = "from_bytes")]
    fn read_bytes<'py>(&self, py: Python<'py>, data: &Bound<'py, PyAny>) -> Result<Id<'py>> {
        let id = match data.cast::<PyBytes>() {
            Ok(bytes) => self.scheme.read_bytes(bytes.as_bytes())?,
            Err(_) => self.scheme.read_bytes(&data.extract::<Vec<u8>>()?)?,
        };
        self.make(py, id)
    }

    fn __repr__(&self) -> String {
        format!("<idgen.Scheme {}>", self.scheme.name())
    }
}
