//! The environment variables that configure idgen. This module is internal to idgen.
//!
//! Some runtimes keep their own copy of the environment: Bun loads `.env`, and Jest copies
//! `process.env`. A language package passes that copy to idgen while it opens a generator.

use core::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::string::String;
use std::sync::Arc;

std::thread_local!(static CURRENT: RefCell<Environment> = RefCell::default());

/// A set of environment variables. The default is the process's environment.
#[derive(Clone, Default, PartialEq, Eq)]
#[expect(missing_debug_implementations, reason = "variables hold passwords")]
pub struct Environment {
    given: Arc<BTreeMap<String, String>>,
    is_complete: bool,
}

impl Environment {
    /// Creates an environment from `given`. Unless `is_complete` is set, other variables are read
    /// from the process's environment.
    pub fn new(given: impl IntoIterator<Item = (String, String)>, is_complete: bool) -> Self {
        Self { given: Arc::new(given.into_iter().collect()), is_complete }
    }

    /// Returns the variables that apply on this thread.
    #[must_use]
    pub fn current() -> Self {
        CURRENT.try_with(|current| current.borrow().clone()).unwrap_or_default()
    }

    /// Runs `call` with this environment as the current one on this thread.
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

    /// Returns a variable's value if it is set and is valid Unicode.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<String> {
        self.get(name)?.into_string().ok()
    }

    fn get(&self, name: &str) -> Option<OsString> {
        match self.given.get(name) {
            Some(value) => Some(value.into()),
            None if self.is_complete => None,
            None => std::env::var_os(name),
        }
    }
}

/// Reads a variable of the [current](Environment::current) environment.
#[must_use]
pub fn variable(name: &str) -> Option<OsString> {
    Environment::current().get(name)
}
