//! Converts times to and from `datetime`. The stable ABI has no functions for that.

use idgen_binding::seconds_and_nanos;
use jiff::SignedDuration;
use jiff::civil::DateTime;
use pyo3::exceptions::{PyRuntimeError, PyTypeError};
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBytes, PyString};

use crate::call::{Result, invalid};

const UNIX_EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// The objects of the `datetime` module that the conversions use.
struct Datetime {
    class: Py<PyAny>,
    utc: Py<PyAny>,
    /// The start of 1970, in UTC.
    epoch: Py<PyAny>,
    /// The attributes of a `timedelta`, each with its length in nanoseconds.
    units: [(Py<PyString>, i128); 3],
}

/// It is set at import, so a forked child can never find it half initialised.
static DATETIME: PyOnceLock<Datetime> = PyOnceLock::new();

pub(crate) fn find_datetime_class(py: Python<'_>) -> PyResult<()> {
    // `datetime` only re-exports this module, but takes ten times as long to import.
    let module = py.import("_datetime")?;
    let class = module.getattr("datetime")?;
    let utc = module.getattr("UTC")?;
    let epoch = class.call1((1970, 1, 1, 0, 0, 0, 0, &utc))?;
    let units = [("days", 86_400_000_000_000), ("seconds", 1_000_000_000), ("microseconds", 1_000)];

    let found = Datetime {
        class: class.unbind(),
        utc: utc.unbind(),
        epoch: epoch.unbind(),
        units: units.map(|(name, nanos)| (PyString::intern(py, name).unbind(), nanos)),
    };
    DATETIME.get_or_init(py, || found);
    Ok(())
}

/// Converts nanoseconds since 1970 to a `datetime` in UTC.
pub(crate) fn datetime(py: Python<'_>, nanos: i128) -> Result<Bound<'_, PyAny>> {
    datetime_if_in_range(py, nanos)?.ok_or_else(|| {
        invalid(
            "the time of this id lies beyond the year 9999, so a datetime cannot hold it; to get \
             it in nanoseconds, use its scheme's inspect(id).unix_ns",
        )
    })
}

/// Like [`datetime`], but returns `None` for a time outside the years 1 to 9999.
pub(crate) fn datetime_if_in_range(
    py: Python<'_>,
    nanos: i128,
) -> Result<Option<Bound<'_, PyAny>>> {
    let Some(state) = pickled(nanos) else { return Ok(None) };
    let found = datetime_class(py)?;
    Ok(Some(found.class.bind(py).call1((PyBytes::new(py, &state), &found.utc))?))
}

/// Reads a `datetime` as nanoseconds since 1970.
pub(crate) fn unix_nanos(time: &Bound<'_, PyAny>) -> Result<i128> {
    let py = time.py();
    let found = datetime_class(py)?;
    if !time.is_instance(found.class.bind(py))? {
        let message = format!("expected a datetime, not {}", time.get_type().name()?);
        return Err(PyTypeError::new_err(message).into());
    }

    let since = match time.sub(&found.epoch) {
        Ok(since) => since,
        Err(_) if time.call_method0("utcoffset")?.is_none() => {
            return Err(invalid(format_args!(
                "{time} has no time zone; add one, such as tzinfo=timezone.utc"
            )));
        }
        Err(error) => return Err(error.into()),
    };

    let mut nanos = 0;
    for (name, unit) in &found.units {
        nanos += i128::from(since.getattr(name)?.extract::<i64>()?) * unit;
    }
    Ok(nanos)
}

/// Returns the bytes with which a pickle describes a `datetime`. The constructor reads them in a
/// third of the time of seven numbers, and must do so for as long as old pickles load.
fn pickled(nanos: i128) -> Option<[u8; 10]> {
    let (seconds, nanos) = seconds_and_nanos(nanos)?;
    let time = UNIX_EPOCH.checked_add(SignedDuration::from_secs(seconds)).ok()?;
    if time.year() < 1 {
        return None;
    }

    let mut state = [0; 10];
    state[..2].copy_from_slice(&time.year().to_be_bytes());
    let calendar = [time.month(), time.day(), time.hour(), time.minute(), time.second()];
    state[2..7].copy_from_slice(&calendar.map(i8::cast_unsigned));
    state[7..].copy_from_slice(&(nanos / 1_000).to_be_bytes()[1..]);
    Some(state)
}

fn datetime_class(py: Python<'_>) -> PyResult<&Datetime> {
    DATETIME.get(py).ok_or_else(|| PyRuntimeError::new_err("idgen was not imported"))
}
