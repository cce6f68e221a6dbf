//! A warning about a part of an address.

use core::fmt;

/// What is wrong, and what to do if the general advice does not fit. Neither shows a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// What is wrong.
    pub fact: String,
    /// What to do.
    pub advice: Option<String>,
}

impl Warning {
    pub(crate) fn new(fact: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { fact: fact.into(), advice: Some(advice.into()) }
    }

    pub(crate) const fn without_advice(fact: String) -> Self {
        Self { fact, advice: None }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.fact)?;
        self.advice.as_ref().map_or(Ok(()), |advice| write!(f, "; {advice}"))
    }
}
