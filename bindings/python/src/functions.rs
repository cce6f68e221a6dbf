//! The functions on single ids, which need no handle.

use idgen_binding::{Error, Form, is_uuid};
use once_cell::race::OnceBox;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyString};

use crate::call::Result;
use crate::scheme::Scheme;
use crate::{time, value};

type Any<'py> = Bound<'py, PyAny>;

pub(crate) fn add_to(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_function(wrap_pyfunction!(is_valid, module)?)?;
    module.add_function(wrap_pyfunction!(read_typeid, module)?)?;
    module.add_function(wrap_pyfunction!(time_of, module)?)?;
    module.add_function(wrap_pyfunction!(ulid_at, module)?)?;
    module.add_function(wrap_pyfunction!(uuid7_at, module)?)?;
    module.add_function(wrap_pyfunction!(uuid_of_name, module)?)?;
    module.add_function(wrap_pyfunction!(write_typeid, module)?)
}

/// Returns a UUIDv7 with the given time and 74 random bits. Ids within one millisecond are
/// unordered.
#[pyfunction]
fn uuid7_at<'py>(time: &Any<'py>) -> Result<Any<'py>> {
    named(intern!(time.py(), "uuid-v7"))?.get().at(time)
}

/// Returns a ULID with the given time and 80 random bits. Ids within one millisecond are unordered.
#[pyfunction]
fn ulid_at<'py>(time: &Any<'py>) -> Result<Any<'py>> {
    named(intern!(time.py(), "ulid"))?.get().at(time)
}

/// Returns a name-based UUID: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256).
///
/// `namespace` is a UUID, or one of "dns", "url", "oid" and "x500".
#[pyfunction]
#[pyo3(signature = (namespace, name, *, version = 5))]
fn uuid_of_name<'py>(namespace: &Any<'py>, name: &Any<'py>, version: u32) -> Result<Any<'py>> {
    let hash_in = |namespace: &str| {
        value::hashing("the name", name, |name| {
            idgen_binding::uuid_of_name(version, namespace, name)
        })
    };

    // `str` of a `uuid.UUID` is slow Python code.
    let id = match value::read_uuid(namespace)? {
        Some(uuid) => hash_in(&Form::Uuid.encode(uuid))?,
        None => hash_in(namespace.str()?.to_str()?)?,
    };
    value::make_uuid(name.py(), id)
}

/// Returns whether the value is an id of this scheme. "uuid" accepts versions 1 to 8, and the nil
/// and max UUIDs.
#[pyfunction]
#[pyo3(signature = (id, scheme = None), text_signature = "(id, scheme='uuid')")]
fn is_valid(id: &Any<'_>, scheme: Option<&Any<'_>>) -> Result<bool> {
    let is_any_uuid = |name: &Any<'_>| name.cast::<PyString>().is_ok_and(|name| name == "uuid");
    let scheme = scheme.filter(|name| !is_any_uuid(name)).map(named).transpose()?;

    if let Ok(text) = id.cast::<PyString>() {
        return Ok(match scheme {
            Some(scheme) => scheme.get().is_valid(id),
            None => Form::Uuid.try_decode(text.to_string_lossy().as_bytes()).is_some_and(is_uuid),
        });
    }

    Ok(match (scheme, value::read_any_uuid(id)?) {
        (Some(scheme), Some(uuid)) => scheme.get().scheme.is_valid(uuid),
        (Some(scheme), None) => scheme.get().is_valid(id),
        (None, uuid) => uuid.is_some_and(is_uuid),
    })
}

/// Returns an id's timestamp, in UTC. You can omit `scheme` for UUIDs, ULIDs and TypeIDs.
#[pyfunction]
#[pyo3(signature = (id, scheme = None))]
fn time_of<'py>(id: &Any<'py>, scheme: Option<&Any<'_>>) -> Result<Any<'py>> {
    if let Some(scheme) = scheme {
        return named(scheme)?.get().time_of(id);
    }

    let nanos = if let Ok(text) = id.cast::<PyString>() {
        idgen_binding::time_of_text(text.to_str()?)?
    } else if let Some(uuid) = value::read_uuid(id)? {
        idgen_binding::time_of_uuid(uuid)?
    } else {
        // The types of other libraries have the same strings.
        idgen_binding::time_of_text(id.str()?.to_str()?)?
    };
    time::datetime(id.py(), nanos)
}

#[pyfunction]
fn write_typeid<'py>(prefix: &str, uuid: &Any<'py>) -> Result<Bound<'py, PyString>> {
    let number = value::read_uuid(uuid)?.ok_or_else(|| Error::invalid("expected a uuid.UUID"))?;
    Ok(PyString::new(uuid.py(), &idgen_binding::typeid(prefix, number)?))
}

#[pyfunction]
fn read_typeid<'a, 'py>(
    py: Python<'py>,
    text: &'a str,
    prefix: Option<&str>,
) -> Result<(&'a str, Any<'py>)> {
    let (prefix, uuid) = idgen_binding::parse_typeid(text, prefix)?;
    Ok((prefix, value::make_uuid(py, uuid)?))
}

/// Returns the scheme with this name or path. Each is looked up once.
fn named<'py>(name: &Any<'py>) -> Result<Bound<'py, Scheme>> {
    static SCHEMES: OnceBox<Py<PyDict>> = OnceBox::new();
    let py = name.py();
    let schemes = SCHEMES.get_or_init(|| Box::new(PyDict::new(py).unbind())).bind(py);

    if let Some(Ok(scheme)) = schemes.get_item(name)?.map(Bound::cast_into) {
        return Ok(scheme);
    }
    let scheme = Bound::new(py, Scheme::new(name.extract()?, None)?)?;
    schemes.set_item(name, &scheme)?;
    Ok(scheme)
}
