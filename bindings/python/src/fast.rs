//! The calls that return one id: `Ids.generate`, `uuid4`, `uuid7` and `ulid`.
//!
//! Python calls these directly. PyO3's wrapper counts each entry in thread-local storage, which in
//! a shared library costs as much as the id. A call enters PyO3 only if it must wait, or has
//! failed.

use std::ffi::CStr;
use std::ptr;

use idgen_binding::{Error, Ids, Options, guard};
use once_cell::race::OnceBox;
use pyo3::ffi::{self, PyObject};
use pyo3::prelude::*;

use crate::call::{self, wait};
use crate::value::IdType;
use crate::{ids, stand_ins};

#[cold]
#[inline(never)]
fn from_stand_in(py: Python<'_>, scheme: &str, id_type: IdType) -> Option<*mut PyObject> {
    let ids = stand_ins::get(scheme)?;
    Some(one(py, || Ok(&ids), id_type))
}

/// Adds the functions to the module, and the method to the class `Ids`.
pub(crate) fn add_to(module: &Bound<'_, PyModule>) -> PyResult<()> {
    let py = module.py();
    let functions: [(_, ffi::PyCFunction, _); 3] = [
        (c"uuid4", uuid4, c"uuid4()\n--\n\nReturns a random UUIDv4."),
        (
            c"uuid7",
            uuid7,
            c"uuid7()\n--\n\nReturns a UUIDv7 that is greater than the previous one.",
        ),
        (
            c"ulid",
            ulid,
            c"ulid()\n--\n\nReturns a ULID string that is greater than the previous one.",
        ),
    ];

    // Django writes the module's name into migrations.
    let public = pyo3::intern!(py, "idgen").as_ptr();
    for (name, function, doc) in functions {
        // SAFETY: the definition is never freed, and the call returns a new reference or null.
        let function = unsafe {
            let made = ffi::PyCFunction_NewEx(define(name, function, doc), module.as_ptr(), public);
            Bound::from_owned_ptr_or_err(py, made)?
        };
        module.add(&*name.to_string_lossy(), function)?;
    }

    let class = py.get_type::<ids::Ids>();
    let doc = c"generate($self)\n--\n\nReturns the next id. If none is available, waits for up to \
        `max_wait`, and then raises UnavailableError.";
    // SAFETY: as above.
    let method = unsafe {
        let made = ffi::PyDescr_NewMethod(class.as_type_ptr(), define(c"generate", generate, doc));
        Bound::from_owned_ptr_or_err(py, made)?
    };
    class.setattr("generate", method)
}

fn define(
    name: &'static CStr,
    function: ffi::PyCFunction,
    doc: &'static CStr,
) -> *mut ffi::PyMethodDef {
    Box::into_raw(Box::new(ffi::PyMethodDef {
        ml_name: name.as_ptr(),
        ml_meth: ffi::PyMethodDefPointer { PyCFunction: function },
        ml_flags: ffi::METH_NOARGS,
        ml_doc: doc.as_ptr(),
    }))
}

unsafe extern "C" fn generate(this: *mut PyObject, _: *mut PyObject) -> *mut PyObject {
    // SAFETY: Python calls a method on an attached thread, and with an instance of its class.
    let this =
        unsafe { Borrowed::from_ptr(Python::assume_attached(), this).cast_unchecked::<ids::Ids>() };
    let handle = this.get();
    one(this.py(), || Ok(&handle.ids), handle.id_type)
}

/// Defines a function whose generator needs no node id, and is opened by the first call.
macro_rules! ready {
    ($name:ident, $scheme:literal, $id_type:ident) => {
        unsafe extern "C" fn $name(_: *mut PyObject, _: *mut PyObject) -> *mut PyObject {
            static IDS: OnceBox<Ids> = OnceBox::new();
            let open = || Ids::open(Options::of($scheme)).block().map(Box::new);
            // SAFETY: Python calls a function on an attached thread.
            let py = unsafe { Python::assume_attached() };
            if stand_ins::exist()
                && let Some(id) = from_stand_in(py, $scheme, IdType::$id_type)
            {
                return id;
            }
            one(py, || IDS.get_or_try_init(open), IdType::$id_type)
        }
    };
}

ready!(uuid4, "uuid-v4", Uuid);
ready!(uuid7, "uuid-v7", Uuid);
ready!(ulid, "ulid", Str);

/// Returns a new reference to an id, or null after it has raised an exception.
#[inline(always)]
fn one<'a>(
    py: Python<'_>,
    ids: impl FnOnce() -> Result<&'a Ids, Error>,
    id_type: IdType,
) -> *mut PyObject {
    let made = guard(|| {
        let ids = ids()?;
        let id = ids.try_generate().or_else(|| wait_or_raise(ids));
        Ok(id.and_then(|id| id_type.try_make(py, id, || ids.text(id))))
    });
    made.unwrap_or_else(raise).map_or(ptr::null_mut(), Bound::into_ptr)
}

#[cold]
#[inline(never)]
fn wait_or_raise(ids: &Ids) -> Option<u128> {
    Python::attach(|py| wait(py, ids.generate()).map_err(|error| error.restore(py)).ok())
}

#[cold]
#[inline(never)]
fn raise<T>(error: Error) -> Option<T> {
    Python::attach(|py| call::Error::from(error).restore(py));
    None
}
