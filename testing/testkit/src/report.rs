//! The coverage report of a passing check.

use core::fmt;
use std::io::{Write, stderr};

use crate::crowd::FEW_INTERRUPTIONS;

/// A summary of what a passing check covered, and what it could not.
///
/// [`Suite::check`](crate::Suite::check) returns it, and the other generator checks print it.
///
/// `cargo test` hides the output of passing tests, so a report with [gaps](Self::gaps) is written
/// directly to standard error, where it is always visible.
#[derive(Clone, Debug)]
pub struct Report {
    subject: String,
    pub(crate) ids: usize,
    pub(crate) schedules: usize,
    pub(crate) filled_a_tick: bool,
    /// Calls that were paused in a reading of the clock.
    pub(crate) pauses: usize,
    /// Calls that began during a call of another thread.
    pub(crate) interruptions: usize,
    gaps: Vec<String>,
}

impl Report {
    pub(crate) fn new(subject: impl fmt::Display) -> Self {
        Self {
            subject: subject.to_string(),
            ids: 0,
            schedules: 0,
            filled_a_tick: false,
            pauses: 0,
            interruptions: 0,
            gaps: Vec::new(),
        }
    }

    /// Returns the cases that the check could not cover, each with its reason. For example, a tick
    /// may have too many ids to exhaust.
    #[must_use]
    pub fn gaps(&self) -> Vec<String> {
        let mut gaps = self.gaps.clone();
        if self.interruptions < FEW_INTERRUPTIONS {
            gaps.push(format!(
                "threads side by side: only {} calls began during a call of another thread",
                self.interruptions
            ));
        }
        gaps
    }

    pub(crate) fn not_shown(&mut self, gap: impl Into<String>) {
        self.gaps.push(gap.into());
    }

    pub(crate) fn print(&self) {
        let text = format!("{self}\n");
        if self.gaps().is_empty() || stderr().write_all(text.as_bytes()).is_err() {
            print!("{text}");
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} repeated none of {} ids, with ", self.subject, self.ids)?;
        if self.schedules > 0 {
            write!(f, "{} schedules, ", self.schedules)?;
        }
        if self.filled_a_tick {
            f.write_str("a full tick, ")?;
        }
        if self.pauses > 0 {
            write!(f, "{} paused calls, ", self.pauses)?;
        }
        write!(f, "{} interrupted calls", self.interruptions)?;
        self.gaps().iter().try_for_each(|gap| write!(f, "\n  not tested: {gap}"))
    }
}
