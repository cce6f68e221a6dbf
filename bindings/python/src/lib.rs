//! The module `idgen._native`. `python/idgen/_native.pyi` has its types, and a copy of its
//! docstrings for editors.
//!
//! **Invariant:** a call holds the interpreter lock unless it waits, because releasing the lock costs
//! more than an id.

mod array;
mod call;
mod derived;
mod fast;
mod ids;
mod json;
mod process;
mod public;
mod scheme;
mod sequence;
mod stand_ins;
mod value;

use pyo3::prelude::*;

use call::Result;

/// Returns a name-based UUID: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256).
///
/// `namespace` is a UUID, or one of "dns", "url", "oid" and "x500".
#[pyfunction]
#[pyo3(signature = (namespace, name, *, version = 5))]
fn uuid_of_name<'py>(
    namespace: &Bound<'py, PyAny>,
    name: &Bound<'py, PyAny>,
    version: u32,
) -> Result<Bound<'py, PyAny>> {
    let namespace = namespace.str()?;
    let namespace = namespace.to_str()?;
    let hash = |name: &[u8]| idgen_binding::uuid_of_name(version, namespace, name);
    let id = value::hashing("the name", name, hash)?;
    Ok(value::IdType::Uuid.make(name.py(), id, || idgen_binding::Form::Uuid.encode(id))?)
}

#[pyfunction]
fn write_typeid(prefix: &str, uuid: u128) -> Result<String> {
    Ok(idgen_binding::typeid(prefix, uuid)?.to_string())
}

#[pyfunction]
fn read_typeid<'a>(text: &'a str, prefix: Option<&str>) -> Result<(&'a str, u128)> {
    Ok(idgen_binding::parse_typeid(text, prefix)?)
}

#[pyfunction]
fn time_of_text<'py>(py: Python<'py>, text: &str) -> Result<Bound<'py, PyAny>> {
    value::datetime(py, idgen_binding::time_of_text(text)?)
}

#[pymodule(gil_used = false)]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    value::find_uuid_class(module.py())?;
    module.add("__version__", idgen_binding::VERSION)?;
    module.add_class::<call::Call>()?;
    module.add_class::<ids::Ids>()?;
    module.add_class::<public::PublicIds>()?;
    module.add_class::<scheme::Scheme>()?;
    module.add_class::<sequence::Sequence>()?;
    module.add_function(wrap_pyfunction!(process::close_all, module)?)?;
    module.add_function(wrap_pyfunction!(process::metrics, module)?)?;
    module.add_function(wrap_pyfunction!(process::metrics_with_closed, module)?)?;
    module.add_function(wrap_pyfunction!(process::prometheus_metrics, module)?)?;
    module.add_function(wrap_pyfunction!(process::flush_log, module)?)?;
    module.add_function(wrap_pyfunction!(process::end_log, module)?)?;
    module.add_function(wrap_pyfunction!(process::call_in_main_thread, module)?)?;
    module.add_function(wrap_pyfunction!(json::integers_above, module)?)?;
    module.add_function(wrap_pyfunction!(uuid_of_name, module)?)?;
    module.add_function(wrap_pyfunction!(process::after_restore, module)?)?;
    module.add_function(wrap_pyfunction!(read_typeid, module)?)?;
    module.add_function(wrap_pyfunction!(write_typeid, module)?)?;
    module.add_function(wrap_pyfunction!(time_of_text, module)?)?;
    fast::add_to(module)
}
