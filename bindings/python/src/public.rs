//! The class `PublicIds`.

use std::path::PathBuf;

use pyo3::prelude::*;

use crate::call::Result;
use crate::scheme::path_text;
use crate::value::{self, IdType};

/// Encrypts the ids of one kind of entity, for use in URLs. It holds keys, so it cannot be pickled.
///
/// `scheme` may also be "number" or "uuid". `keys` defaults to IDGEN_PUBLIC_KEYS.
#[pyclass(frozen, generic, module = "idgen")]
pub(crate) struct PublicIds(idgen_binding::PublicIds);

#[pymethods]
impl PublicIds {
    #[new]
    #[pyo3(signature = (prefix, scheme = "number".into(), *, keys = None))]
    fn new(py: Python<'_>, prefix: &str, scheme: PathBuf, keys: Option<&str>) -> Result<Self> {
        let variable = py.import("os")?.call_method1("getenv", ("IDGEN_PUBLIC_KEYS",))?;
        let keys = keys.or_else(|| variable.extract().ok());
        Ok(Self(idgen_binding::PublicIds::open(prefix, &path_text(scheme)?, keys)?))
    }

    /// Encrypts an id, and returns its public string.
    fn encode(&self, id: &Bound<'_, PyAny>) -> Result<String> {
        Ok(self.0.encode(value::read(id, &self.0.scheme)?)?)
    }

    /// Decrypts a public string, and returns the id. Raises InvalidError if the string is invalid.
    fn decode<'py>(&self, text: &Bound<'py, pyo3::types::PyString>) -> Result<Bound<'py, PyAny>> {
        let id = self.0.decode(&text.to_string_lossy())?;
        let scheme = &self.0.scheme;
        Ok(IdType::default_of(scheme).make(text.py(), id, || scheme.text(id))?)
    }
}
