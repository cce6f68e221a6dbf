//! What the operator has accepted. Later gates let the same object pass, but still report new ones.

use super::{Finding, Plan};
use crate::check::Check;
use crate::object::Object;

/// A problem with one object, which the operator has to accept only once.
#[derive(Clone, Debug)]
pub(crate) struct Question {
    /// The name that `--accept` takes.
    pub(crate) check: &'static str,
    pub(crate) object: Object,
    /// The message for the operator.
    pub(crate) text: String,
}

impl Question {
    pub(crate) fn new(check: &'static str, object: Object, text: impl Into<String>) -> Self {
        Self { check, object, text: text.into() }
    }

    /// Returns the failed check with which a gate asks this question.
    pub(crate) fn into_check(self) -> Check {
        Check { object: Some(self.object), ..Check::new(self.check, false, self.text) }
    }
}

impl Plan {
    /// Adds a finding that stops the migration, and records its object as accepted. The caller
    /// enforces the plan's findings before it stores the plan.
    pub(crate) fn ask(&mut self, Question { check, object, text }: Question) {
        self.accept(check, object);
        self.findings.push(Finding::stop(check, text));
    }

    pub(crate) fn accept(&mut self, check: &'static str, object: Object) {
        self.declarations.accepted.insert((check, object));
    }

    /// Whether the operator has accepted `check` for this object, at the start or at a gate.
    pub(crate) fn has_accepted(&self, check: &'static str, object: &Object) -> bool {
        self.declarations.accepted.contains(&(check, object.clone()))
    }

    pub(crate) fn is_answered(&self, question: &Question) -> bool {
        self.has_accepted(question.check, &question.object)
    }

    /// Lists the columns for which the operator has accepted `check`.
    pub(crate) fn accepted_columns(&self, check: &str) -> impl Iterator<Item = &str> {
        self.declarations.accepted.iter().filter_map(move |accepted| match accepted {
            (name, Object::Column(column)) if *name == check => Some(column.as_str()),
            _ => None,
        })
    }
}
