//! The class `Scheme`.

use std::path::PathBuf;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};

use crate::call::{Result, helper, invalid};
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
    fn make<'py>(&self, py: Python<'py>, id: u128) -> Result<Id<'py>> {
        let text = self.scheme.format(id, None)?;
        Ok(self.id_type.make(py, id, || text)?)
    }
}

#[pymethods]
impl Scheme {
    #[new]
    #[pyo3(signature = (scheme, *, id_type = None))]
    fn new(scheme: PathBuf, id_type: Option<&Bound<'_, PyAny>>) -> Result<Self> {
        let scheme = idgen_binding::Scheme::find(&path_text(scheme)?)?;
        Ok(Self { scheme, id_type: IdType::of(id_type)?.unwrap_or(IdType::default_of(&scheme)) })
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
    pub(crate) fn format(&self, id: &Id<'_>, form: Option<&str>) -> Result<String> {
        let form = form.map(idgen_binding::form).transpose()?;
        Ok(self.scheme.format(value::read(id, &self.scheme)?, form)?.to_string())
    }

    /// Formats an id as `idgen generate --prefix` does, such as "order_1asd13xh1f800".
    fn format_prefixed(&self, prefix: &str, id: &Id<'_>) -> Result<String> {
        Ok(self.scheme.format_prefixed(prefix, value::read(id, &self.scheme)?)?.to_string())
    }

    /// Parses the result of `format_prefixed`. Any other prefix raises InvalidError.
    fn parse_prefixed<'py>(&self, py: Python<'py>, text: &str, prefix: &str) -> Result<Id<'py>> {
        self.make(py, self.scheme.parse_prefixed(text, Some(prefix))?)
    }

    /// Returns an id's timestamp, in UTC.
    fn time_of<'py>(&self, id: &Id<'py>) -> Result<Bound<'py, PyAny>> {
        value::datetime(id.py(), self.scheme.time(value::read(id, &self.scheme)?)?)
    }

    /// Decodes an id into its timestamp, node id, sequence number and other fields.
    pub(crate) fn inspect<'py>(&self, id: &Id<'py>) -> Result<Bound<'py, PyAny>> {
        let number = value::read(id, &self.scheme)?;
        let idgen_binding::Inspection { scheme, text, time, node, sequence, fields } =
            self.scheme.inspect(number)?;
        let parts = (scheme, number, text, time, node, sequence, fields);
        Ok(helper(id.py(), "inspection")?.call1(parts)?)
    }

    /// Returns the smallest and the largest id with `start <= time < end`, or None if there is
    /// none.
    pub(crate) fn between<'py>(
        &self,
        start: &Bound<'py, PyAny>,
        end: &Bound<'py, PyAny>,
    ) -> Result<Option<(Id<'py>, Id<'py>)>> {
        let py = start.py();
        let nanos = |time| helper(py, "unix_ns")?.call1((time,))?.extract::<i128>();
        let Some(ids) = self.scheme.between(nanos(start)?, nanos(end)?)? else { return Ok(None) };
        Ok(Some((self.make(py, *ids.start())?, self.make(py, *ids.end())?)))
    }

    /// Returns an id with the given time and random bits, for a backfill. Of the built-in schemes,
    /// use "uuid-v7" or "ulid".
    fn at<'py>(&self, time: &Bound<'py, PyAny>) -> Result<Id<'py>> {
        let nanos = helper(time.py(), "unix_ns")?.call1((time,))?.extract()?;
        self.make(time.py(), self.scheme.at(nanos)?)
    }

    /// Hashes a key to a shard. The result is the same in every language. A str is encoded as
    /// UTF-8.
    pub(crate) fn shard_of_key(&self, key: &Bound<'_, PyAny>) -> Result<u64> {
        value::hashing("the key", key, |key| self.scheme.shard_of_key(key))
    }

    /// Returns whether the value is an id of this scheme.
    fn is_valid(&self, id: &Id<'_>) -> bool {
        match id.cast::<PyString>() {
            Ok(text) => text.to_str().is_ok_and(|text| self.scheme.is_text_valid(text)),
            Err(_) => value::read(id, &self.scheme).is_ok_and(|id| self.scheme.is_valid(id)),
        }
    }

    /// Returns the id as 8 or 16 big-endian bytes.
    fn to_bytes<'py>(&self, id: &Id<'py>) -> Result<Bound<'py, PyBytes>> {
        Ok(PyBytes::new(id.py(), &self.scheme.to_bytes(value::read(id, &self.scheme)?)?))
    }

    /// Converts the result of `to_bytes` back to an id.
    #[pyo3(name = "from_bytes")]
    fn read_bytes<'py>(&self, py: Python<'py>, data: Vec<u8>) -> Result<Id<'py>> {
        self.make(py, self.scheme.read_bytes(&data)?)
    }

    fn __repr__(&self) -> String {
        format!("<idgen.Scheme {}>", self.scheme.name())
    }
}
