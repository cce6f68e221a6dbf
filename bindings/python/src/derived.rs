//! The state of a handle from `with_field`: the original handle, and its field values.
//!
//! **Invariant:** it never refers to another derived handle. A chain of parents would grow with each
//! call, and Python would free it by recursion.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use idgen_binding::Error;
use pyo3::prelude::*;
use pyo3::types::{PyWeakrefMethods, PyWeakrefReference};

use crate::call::{Reduced, Result};

pub(crate) struct Derived {
    /// The opened handle's object, until the derived handle is closed.
    opened: Mutex<Option<Py<PyAny>>>,
    /// The value of each data field that has one. It is never empty.
    values: BTreeMap<String, u64>,
}

impl Derived {
    /// The opened handle with one value.
    pub(crate) fn new(opened: Bound<'_, PyAny>, name: &str, value: u64) -> Self {
        Self { opened: Mutex::new(Some(opened.unbind())), values: [(name.into(), value)].into() }
    }

    /// The same opened handle, with one more value or a changed one.
    pub(crate) fn with(&self, py: Python<'_>, name: &str, value: u64) -> Result<Self> {
        let mut values = self.values.clone();
        values.insert(name.into(), value);
        Ok(Self { opened: Mutex::new(Some(self.opened(py)?.unbind())), values })
    }

    /// Drops the reference to the opened handle. Returns whether it was the last one, so that the
    /// program has no other way to close that handle. That is the usual case after unpickling.
    pub(crate) fn release(&self, py: Python<'_>) -> bool {
        let Some(opened) = self.lock().take() else { return false };
        let weak = PyWeakrefReference::new(opened.bind(py));
        opened.drop_ref(py);
        weak.is_ok_and(|weak| weak.upgrade().is_none())
    }

    /// A pickle has one call of `with_field` for each value, each on the result of the previous one.
    pub(crate) fn reduce<'py>(&self, py: Python<'py>) -> Result<Reduced<'py>> {
        let mut ids = self.opened(py)?;
        let with_field = ids.get_type().getattr("with_field")?;
        let mut values = self.values.iter();
        let (last_name, last_value) = values.next_back().unzip();
        for (name, value) in values {
            ids = with_field.call1((ids, name, value))?;
        }
        Ok((with_field, (ids, last_name, last_value).into_pyobject(py)?))
    }

    fn opened<'py>(&self, py: Python<'py>) -> Result<Bound<'py, PyAny>> {
        Ok(self.lock().as_ref().ok_or_else(Error::closed)?.bind(py).clone())
    }

    fn lock(&self) -> MutexGuard<'_, Option<Py<PyAny>>> {
        self.opened.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
