//! The module `idgen._native`. `python/idgen/_native.pyi` has its types, and a copy of its
//! docstrings for editors.
//!
//! **Invariant:** a call holds the interpreter lock unless it waits, because releasing the lock costs
//! more than an id.

mod array;
mod call;
mod derived;
mod fast;
mod functions;
mod ids;
mod json;
mod process;
mod public;
mod scheme;
mod sequence;
mod stand_ins;
mod time;
mod value;

use pyo3::prelude::*;

#[pymodule(gil_used = false)]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    value::find_uuid_class(module.py())?;
    time::find_datetime_class(module.py())?;
    call::find_error_classes(module.py())?;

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
    module.add_function(wrap_pyfunction!(process::after_restore, module)?)?;
    functions::add_to(module)?;
    fast::add_to(module)
}
