//! What keeps a gate closed, object by object, and how the operator can answer it.

use crate::check::{Rule, UNLINKED, ZONE};
use crate::object::Subject;

/// The operator's answer that a check may fail for one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acceptance {
    pub(crate) check: String,
    pub(crate) object: Option<String>,
}

impl Acceptance {
    /// Accepts `check` for `object`, which is `None` if the check is about the whole migration.
    /// [`Obstacle`] has both.
    ///
    /// Returns `None` if the check cannot be answered in advance, as `subscribers` cannot.
    #[must_use]
    pub fn new(check: &str, object: Option<&str>) -> Option<Self> {
        let acceptance = Self { check: check.into(), object: object.map(String::from) };
        is_lasting(check, object.is_some()).then_some(acceptance)
    }
}

/// Whether an answer to this check stays true, and cannot cover an object that appears later.
fn is_lasting(check: &str, has_object: bool) -> bool {
    let rule = if has_object { Rule::AnsweredPerObject } else { Rule::AnsweredPerMigration };
    rule.applies_to(check)
}

/// A problem that stops a migration.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Obstacle {
    /// The migration that it stops. Only a [rollout](crate::rollout) sets this, and not for the views.
    pub migration: Option<String>,
    /// The name of the check or finding.
    pub check: String,
    /// The column, trigger or other object that has the problem, if there is a single one.
    pub object: Option<String>,
    /// What was found.
    pub fact: String,
    /// What the operator can do. Empty if `fact` says that too.
    pub advice: String,
    /// The answer that overcomes it, or `None` if the operator must remove its cause.
    pub answer: Option<AnswerKind>,
}

/// The kind of answer that overcomes an [`Obstacle`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnswerKind {
    /// What does the column hold? The answer goes into [`Links`](crate::plan::Links).
    Column,
    /// In which time zone are the creation times?
    Zone,
    /// Will the next version of the app use the views?
    Views,
    /// Is this harmless? The answer is an [`Acceptance`].
    Harmless,
    /// Is this harmless right now? Only [`Options::accepted`](crate::Options::accepted) can say so.
    HarmlessNow,
}

impl Obstacle {
    pub(crate) fn new(check: &str, Subject { object, fact, advice }: Subject) -> Self {
        let answer = match check {
            ZONE => Some(AnswerKind::Zone),
            UNLINKED if object.is_some() => Some(AnswerKind::Column),
            _ if Rule::Firm.applies_to(check) => None,
            _ if is_lasting(check, object.is_some()) => Some(AnswerKind::Harmless),
            _ => Some(AnswerKind::HarmlessNow),
        };
        Self { migration: None, check: check.into(), object, fact, advice, answer }
    }

    /// Whether `acceptance` is about this very check and object.
    pub(crate) fn is_answered_by(&self, acceptance: &Acceptance) -> bool {
        self.check == acceptance.check && self.object == acceptance.object
    }
}

/// Writes the fact and the advice.
impl std::fmt::Display for Obstacle {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.advice.as_str() {
            "" => formatter.write_str(&self.fact),
            advice => write!(formatter, "{}: {advice}", self.fact),
        }
    }
}
