//! The variables from which idgen takes its settings. This module serves our own crates.
//!
//! Some runtimes keep variables that the process does not have: Bun loads `.env`, and Jest copies
//! `process.env`. A package passes its language's view while it opens a handle.

use core::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::string::String;
use std::sync::Arc;

std::thread_local!(static CURRENT: RefCell<Environment> = RefCell::default());

/// A set of variables. The default is that of the process.
#[derive(Clone, Default, PartialEq, Eq)]
#[expect(missing_debug_implementations, reason = "variables hold passwords")]
pub struct Environment {
    given: Arc<BTreeMap<String, String>>,
    is_complete: bool,
}

impl Environment {
    /// These variables. Unless they are complete, the process supplies the others.
    pub fn new(given: impl IntoIterator<Item = (String, String)>, is_complete: bool) -> Self {
        Self { given: Arc::new(given.into_iter().collect()), is_complete }
    }

    /// Returns the variables that apply on this thread.
    #[must_use]
    pub fn current() -> Self {
        CURRENT.try_with(|current| current.borrow().clone()).unwrap_or_default()
    }

    /// Makes these variables apply on this thread during the call.
    pub fn apply<T>(&self, call: impl FnOnce() -> T) -> T {
        struct Restore(Environment);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0.clone());
            }
        }
        let _restore = Restore(CURRENT.replace(self.clone()));
        call()
    }

    /// A variable's value, if it is set and is Unicode.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<String> {
        self.get(name)?.into_string().ok()
    }

    fn get(&self, name: &str) -> Option<OsString> {
        let of_process = || std::env::var_os(name).filter(|_| !self.is_complete);
        self.given.get(name).map(OsString::from).or_else(of_process)
    }
}

/// Reads a variable of the [current](Environment::current) environment.
#[must_use]
pub fn variable(name: &str) -> Option<OsString> {
    Environment::current().get(name)
}
