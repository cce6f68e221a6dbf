//! Switches a table to *segments*: the app reserves a range of numbers and hands them out itself,
//! instead of asking the database for each number.
//!
//! The existing ids keep their values. An app takes each segment from the counter that the table
//! already uses: a sequence, AUTO_INCREMENT, or AUTOINCREMENT on SQLite.
//!
//! Because the counter stays the same, old versions of the app can keep asking it for single
//! numbers, which lie outside all segments. A rollback is safe too, since the counter is past every
//! number that was issued.
//!
//! When a process ends, the unused numbers of its segment are lost. That leaves a gap, but never a
//! duplicate.
//!
//! The switch has three stages:
//!
//! ```text
//! planned → granted → guarded
//! ```
//!
//! **Invariant:** an app gets numbers only from the database's counter, which never returns a
//! number twice. Inside the app, a [`Buffer`](idgen_range::Buffer), the type behind idgen's named
//! sequences, hands out each number of a segment at most once.

mod app;
mod cache;
mod change;
mod source;

pub use app::{Number, Segments};
pub use change::{Change, Found};
pub use source::find;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::UnknownPhase;
pub use crate::schema::{CountedKey, Counter};

/// The stages in which a table switches to segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// The table's counter has been identified. The database still hands out single numbers.
    Planned,
    /// Apps take segments. Other clients may still take single numbers.
    Granted,
    /// No client takes single numbers any more.
    ///
    /// To enforce this, the key column's default is dropped, so an insert without a number fails.
    /// If there is no default that can be dropped, such an insert still succeeds, and gets an
    /// unused number from the counter.
    Guarded,
}

impl Stage {
    /// All stages, in order.
    pub const ALL: [Self; 3] = [Self::Planned, Self::Granted, Self::Guarded];

    /// The stage's name, in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Planned => "planned",
            Self::Granted => "granted",
            Self::Guarded => "guarded",
        }
    }

    /// The next stage.
    #[must_use]
    pub fn next(self) -> Option<Self> {
        Self::ALL.into_iter().find(|stage| *stage > self)
    }

    /// The stage to which this one can be rolled back.
    #[must_use]
    pub fn previous(self) -> Option<Self> {
        Self::ALL.into_iter().rev().find(|stage| *stage < self)
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Stage {
    type Err = UnknownPhase;

    fn from_str(name: &str) -> Result<Self, UnknownPhase> {
        let found = Self::ALL.into_iter().find(|stage| stage.name() == name);
        found.ok_or_else(|| UnknownPhase::new(name))
    }
}
