//! Searches a parsed JSON body. In Python, this search would take longer than the parsing.

use pyo3::prelude::*;
use pyo3::types::{PyDict, PyInt, PyList};

/// Returns the integers above `least` in nested lists and dictionaries.
#[pyfunction]
pub(crate) fn integers_above<'py>(
    least: Bound<'py, PyInt>,
    body: Bound<'py, PyAny>,
) -> PyResult<Vec<Bound<'py, PyAny>>> {
    let mut found = Vec::new();
    let mut unvisited = vec![body];

    while let Some(value) = unvisited.pop() {
        if value.is_instance_of::<PyInt>() {
            if value.gt(&least)? {
                found.push(value);
            }
        } else if let Ok(dictionary) = value.cast::<PyDict>() {
            unvisited.extend(dictionary.iter().map(|(_, item)| item));
        } else if let Ok(list) = value.cast::<PyList>() {
            unvisited.extend(list.iter());
        }
    }
    Ok(found)
}
