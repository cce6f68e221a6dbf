//! Records which object each blocking finding is about, its *subject*. The operator had to accept
//! that finding to start the migration, so later checks let the same object pass, but still report
//! new ones.
//!
//! Stored text: plans store each subject, and the gates compare it with a fresh description of the
//! object. If that is reworded, the operator's acceptance is lost.

use super::keys::{HAS_SUBJECTS, SUBJECT};
use super::{Finding, Plan};

impl Plan {
    /// Adds a finding about `subject` that stops the migration until the operator accepts `name`.
    pub(crate) fn stop_at(&mut self, name: &str, subject: &str, what: String) {
        self.record_subject(name, subject);
        self.findings.push(Finding::stop(name, what));
    }

    /// Records one of the objects that a blocking finding is about.
    pub(crate) fn record_subject(&mut self, name: &str, subject: &str) {
        self.set(HAS_SUBJECTS, true);
        self.set(SUBJECT.of(name, subject), true);
    }

    /// Like `stop_at`, for a question that a gate asks too. Its subject is its fact.
    pub(crate) fn ask(&mut self, name: &str, question: String) {
        self.record_answer(name, &question);
        self.findings.push(Finding::stop(name, question));
    }

    /// Records that the operator has accepted a question.
    pub(crate) fn record_answer(&mut self, name: &str, question: &str) {
        self.set(SUBJECT.of(name, fact_of(question)), true);
    }

    /// Whether the operator has accepted a question, at the start or at a gate.
    pub(crate) fn is_answered(&self, name: &str, question: &str) -> bool {
        self.has(SUBJECT.of(name, fact_of(question)))
    }

    /// Whether the plan has a finding of this name about `subject`.
    pub(crate) fn has_blocking_finding(&self, name: &str, subject: &str) -> bool {
        if self.has(HAS_SUBJECTS) {
            return self.has(SUBJECT.of(name, subject));
        }
        // The first releases stored a subject only as the first words of its finding.
        let start = format!("{subject} ");
        self.findings.iter().any(|found| found.name == name && found.what.starts_with(&start))
    }
}

/// Returns a question without its advice, which follows the first ": ".
fn fact_of(question: &str) -> &str {
    question.split_once(": ").map_or(question, |(fact, _)| fact)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::ON_UPDATE;
    use crate::schema::example;

    #[test]
    fn a_subject_is_found_in_the_plans_of_every_release() {
        let (mut released, mut plan) = (example(), example());
        released.findings.push(Finding::stop(ON_UPDATE, "trigger t of orders fires for every row"));
        plan.stop_at(ON_UPDATE, "trigger t of orders", "any text".into());
        for plan in [released, plan] {
            assert!(plan.has_blocking_finding(ON_UPDATE, "trigger t of orders"));
            assert!(!plan.has_blocking_finding(ON_UPDATE, "trigger t of order"));
        }
    }
}
