//! The record of a phase change. It is shown to the operator and stored in the audit trail.
//!
//! Stored text: the audit trail holds this record as JSON, in which `status` finds the last result
//! of each check by the field names.

use serde::Serialize;

use crate::Phase;
use crate::check::Check;
use crate::runner::Done;
use crate::verify::Report;

/// The record of a phase change: the results of its checks, and the steps that ran.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Evidence {
    /// The phase before the change.
    pub from: Phase,
    /// The phase after the change.
    pub to: Phase,
    /// The results of the checks that guard the phase change.
    pub checks: Vec<Check>,
    /// The steps that were carried out.
    pub steps: Vec<Done>,
    /// The longest time for which other clients may have been blocked by one attempt at a step, in
    /// milliseconds. This includes the time that the attempt waited for its lock.
    pub longest_lock_millis: u64,
    /// The total time that all steps and their retries may have blocked other clients, in
    /// milliseconds.
    pub held_up_in_all_millis: u64,
    /// The report of the verification, if there was one.
    pub report: Option<Report>,
}

impl Evidence {
    pub(crate) fn new(from: Phase, to: Phase, checks: Vec<Check>, steps: Vec<Done>) -> Self {
        let mut evidence = Self {
            from,
            to,
            checks,
            steps: Vec::new(),
            longest_lock_millis: 0,
            held_up_in_all_millis: 0,
            report: None,
        };
        evidence.record(steps);
        evidence
    }

    /// Adds the result of a check that has run again, unless it has found the same as before.
    pub(crate) fn add(&mut self, check: Check) {
        if !self.checks.contains(&check) {
            self.checks.push(check);
        }
    }

    /// Adds steps that were carried out.
    pub(crate) fn record(&mut self, steps: Vec<Done>) {
        for step in steps {
            self.longest_lock_millis = self.longest_lock_millis.max(step.held_up_millis);
            self.held_up_in_all_millis += step.held_up_in_all_millis;
            self.steps.push(step);
        }
    }
}
