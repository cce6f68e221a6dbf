//! Converts ids to and from `int`, `str` and `uuid.UUID`.

use idgen_binding::{Form, Scheme, TextBuf};
use pyo3::exceptions::{PyOverflowError, PyRuntimeError, PyTypeError};
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBool, PyInt, PyString, PyType};

use crate::call::{Result, invalid};

/// The Python type of the ids that a handle or a scheme returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IdType {
    Int,
    Str,
    Uuid,
}

impl IdType {
    /// Reads the argument `id_type`. The default depends on the scheme.
    pub(crate) fn of(class: Option<&Bound<'_, PyAny>>) -> Result<Option<Self>> {
        let Some(class) = class else { return Ok(None) };
        for id_type in [Self::Int, Self::Str, Self::Uuid] {
            if class.is(id_type.class(class.py())?) {
                return Ok(Some(id_type));
            }
        }
        Err(invalid(format_args!("id_type is {class}; it must be int, str or uuid.UUID")))
    }

    pub(crate) fn default_of(scheme: &Scheme) -> Self {
        match (scheme.bits(), scheme.form()) {
            (64, _) => Self::Int,
            (_, Form::Uuid) => Self::Uuid,
            _ => Self::Str,
        }
    }

    pub(crate) fn class(self, py: Python<'_>) -> PyResult<Bound<'_, PyType>> {
        Ok(match self {
            Self::Int => py.get_type::<PyInt>(),
            Self::Str => py.get_type::<PyString>(),
            Self::Uuid => uuid_class(py)?.class.bind(py).clone(),
        })
    }

    #[inline(always)]
    pub(crate) fn make(
        self,
        py: Python<'_>,
        id: u128,
        text: impl FnOnce() -> TextBuf,
    ) -> PyResult<Bound<'_, PyAny>> {
        self.try_make(py, id, text).ok_or_else(|| PyErr::fetch(py))
    }

    /// Returns `None` after Python has raised an exception.
    #[inline(always)]
    pub(crate) fn try_make(
        self,
        py: Python<'_>,
        id: u128,
        text: impl FnOnce() -> TextBuf,
    ) -> Option<Bound<'_, PyAny>> {
        match self {
            Self::Int => int(py, id),
            Self::Str => string(py, &Aligned(text())),
            Self::Uuid => uuid(py, id),
        }
    }
}

/// Reads an id that is given as `int`, as `str` in the scheme's text form, or as `uuid.UUID`.
#[inline]
pub(crate) fn read(id: &Bound<'_, PyAny>, scheme: &Scheme) -> Result<u128> {
    // The checks below take several times as long as the rest of a call.
    if let Some(number) = small_int(id) {
        return Ok(number.into());
    }
    if let Ok(text) = id.cast::<PyString>() {
        return Ok(scheme.parse(&text.to_string_lossy(), None)?);
    }

    if let Some(number) = read_uuid(id)? {
        return Ok(number);
    }

    // NumPy's integers have `__index__`. A float has lost digits.
    if id.is_instance_of::<PyBool>() || !id.hasattr("__index__")? {
        let found = id.get_type().name()?;
        let message = format!("an id must be an int, a str or a uuid.UUID, not {found}");
        return Err(PyTypeError::new_err(message).into());
    }

    let number = id.call_method0("__index__")?;
    number
        .extract()
        .map_err(|_| invalid("expected an id that is not negative and has at most 128 bits"))
}

/// Reads an `int` from 0 to 2^63 - 1. Python's functions for unsigned numbers are slower.
#[inline(always)]
fn small_int(id: &Bound<'_, PyAny>) -> Option<u64> {
    if !id.is_exact_instance_of::<PyInt>() {
        return None;
    }

    let mut overflow = 0;
    // SAFETY: the object is an `int`, so the function raises nothing. After an overflow it returns -1.
    unsafe { ffi::PyLong_AsLongLongAndOverflow(id.as_ptr(), &raw mut overflow) }.try_into().ok()
}

/// Returns the number of a `uuid.UUID`, or `None` for any other object.
#[inline]
pub(crate) fn read_uuid(id: &Bound<'_, PyAny>) -> Result<Option<u128>> {
    let uuid = uuid_class(id.py())?;
    if !id.is_instance(uuid.class.bind(id.py()))? {
        return Ok(None);
    }
    Ok(Some(id.getattr(&uuid.int)?.extract()?))
}

/// Like [`read_uuid`], but also reads the UUIDs of other libraries, such as uuid-utils. They are not
/// `uuid.UUID` objects, but have its attributes.
pub(crate) fn read_any_uuid(id: &Bound<'_, PyAny>) -> Result<Option<u128>> {
    match read_uuid(id)? {
        None if id.hasattr(pyo3::intern!(id.py(), "urn"))? => {
            Ok(Form::Uuid.try_decode(id.str()?.to_string_lossy().as_bytes()))
        }
        found => Ok(found),
    }
}

/// Creates a `uuid.UUID`.
pub(crate) fn make_uuid(py: Python<'_>, id: u128) -> Result<Bound<'_, PyAny>> {
    Ok(uuid(py, id).ok_or_else(|| PyErr::fetch(py))?)
}

/// Creates a `str`.
#[inline]
pub(crate) fn make_string(py: Python<'_>, text: TextBuf) -> Result<Bound<'_, PyAny>> {
    Ok(string(py, &Aligned(text)).ok_or_else(|| PyErr::fetch(py))?)
}

/// Passes the bytes of a name or a key to `hash`. A string with an unpaired surrogate has no UTF-8,
/// and raises `UnicodeEncodeError`.
pub(crate) fn hashing<T>(
    what: &str,
    value: &Bound<'_, PyAny>,
    hash: impl FnOnce(&[u8]) -> std::result::Result<T, idgen_binding::Error>,
) -> Result<T> {
    if let Ok(text) = value.cast::<PyString>() {
        return Ok(hash(text.to_str()?.as_bytes())?);
    }

    let bytes = value.extract::<PyBackedBytes>().map_err(|_| {
        PyTypeError::new_err(format!(
            "{what} must be a str or bytes; for a number, pass number.to_bytes(8, 'big')"
        ))
    })?;
    Ok(hash(&bytes)?)
}

/// Reads the value for a data field.
pub(crate) fn of_field(name: &str, value: &Bound<'_, PyAny>) -> Result<u64> {
    value.extract().map_err(|error: PyErr| {
        match error.is_instance_of::<PyOverflowError>(value.py()) {
            true => invalid(format_args!("{name} {value} is negative, or has more than 64 bits")),
            false => error.into(),
        }
    })
}

#[inline(always)]
fn int(py: Python<'_>, id: u128) -> Option<Bound<'_, PyAny>> {
    match u64::try_from(id) {
        // SAFETY: the thread is attached, and the function returns a new reference or null.
        Ok(id) => unsafe { Bound::from_owned_ptr_or_opt(py, ffi::PyLong_FromUnsignedLongLong(id)) },
        Err(_) => Some(wide_int(py, id)),
    }
}

#[inline(never)]
fn wide_int(py: Python<'_>, id: u128) -> Bound<'_, PyAny> {
    let Ok(number) = id.into_pyobject(py);
    number.into_any()
}

/// Python checks and copies an aligned text in one pass.
#[repr(align(8))]
struct Aligned(TextBuf);

#[inline(always)]
fn string<'py>(py: Python<'py>, text: &Aligned) -> Option<Bound<'py, PyAny>> {
    let bytes = text.0.as_bytes();
    let start = bytes.as_ptr().cast();
    let len = bytes.len().cast_signed();
    // SAFETY: the thread is attached, and the function reads `len` bytes. It returns a new reference
    // or null.
    unsafe { Bound::from_owned_ptr_or_opt(py, ffi::PyUnicode_FromStringAndSize(start, len)) }
}

/// Creates a `uuid.UUID` the way unpickling does. This skips `__init__`, which is slow Python code.
#[inline(never)]
fn uuid(py: Python<'_>, id: u128) -> Option<Bound<'_, PyAny>> {
    let found = UUID.get(py)?;
    let number = int(py, id)?;

    // SAFETY: the class is written in Python, so its instances begin as zeros. The function returns a
    // new reference or null.
    let uuid = unsafe {
        Bound::from_owned_ptr_or_opt(py, ffi::PyType_GenericAlloc(found.class.as_ptr().cast(), 0))?
    };

    for (name, value) in [(&found.int, number.as_ptr()), (&found.is_safe, found.unknown.as_ptr())] {
        // SAFETY: all three are live objects, and the name is a string.
        if unsafe { ffi::PyObject_GenericSetAttr(uuid.as_ptr(), name.as_ptr(), value) } != 0 {
            return None;
        }
    }
    Some(uuid)
}

/// `uuid.UUID`, the names of its two attributes, and `SafeUUID.unknown`.
struct UuidClass {
    class: Py<PyType>,
    int: Py<PyString>,
    is_safe: Py<PyString>,
    unknown: Py<PyAny>,
}

/// It is set at import, so a forked child can never find it half initialised.
static UUID: PyOnceLock<UuidClass> = PyOnceLock::new();

pub(crate) fn find_uuid_class(py: Python<'_>) -> PyResult<()> {
    let module = py.import("uuid")?;
    let found = UuidClass {
        class: module.getattr("UUID")?.cast_into::<PyType>()?.unbind(),
        int: PyString::intern(py, "int").unbind(),
        is_safe: PyString::intern(py, "is_safe").unbind(),
        unknown: module.getattr("SafeUUID")?.getattr("unknown")?.unbind(),
    };
    UUID.get_or_init(py, || found);
    Ok(())
}

#[inline]
fn uuid_class(py: Python<'_>) -> PyResult<&UuidClass> {
    UUID.get(py).ok_or_else(|| PyRuntimeError::new_err("idgen was not imported"))
}
