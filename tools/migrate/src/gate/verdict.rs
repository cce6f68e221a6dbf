//! Decides whether a phase change may proceed. Its *gate* is open if every check has passed or was
//! accepted by the operator.

use std::collections::BTreeSet;

use crate::check::{Check, Rule};
use crate::object::Subject;
use crate::options::Options;
use crate::schema::{Finding, Risk};
use crate::{Error, Obstacle};

/// A failed check or a blocking finding.
struct Failure<'a> {
    /// The name that `--accept` takes.
    name: &'a str,
    found: &'a str,
    subjects: &'a [Subject],
}

impl<'a> Failure<'a> {
    fn of_check(check: &'a Check) -> Option<Self> {
        let Check { name, found, subjects, open, .. } = check;
        (!open).then_some(Self { name, found, subjects })
    }

    fn of_finding(finding: &'a Finding) -> Option<Self> {
        let Finding { name, what, subjects, risk } = finding;
        (*risk == Risk::Stop).then_some(Self { name, found: what, subjects })
    }

    /// Returns an obstacle for each subject that the operator has not accepted.
    fn obstacles(&self, options: &Options) -> Vec<Obstacle> {
        let subjects = match self.subjects {
            [] => vec![Subject::of_message(None, self.found)],
            subjects => subjects.to_vec(),
        };
        let obstacles = subjects.into_iter().map(|subject| Obstacle::new(self.name, subject));
        obstacles.filter(|obstacle| !is_overcome(obstacle, options)).collect()
    }
}

/// Whether the operator has accepted an obstacle's whole check, or has answered for its object.
pub(crate) fn is_overcome(obstacle: &Obstacle, options: &Options) -> bool {
    let is_accepted = options.accepted.contains(&obstacle.check)
        || options.answered.iter().any(|answer| obstacle.is_answered_by(answer));
    is_accepted && !Rule::Firm.applies_to(&obstacle.check)
}

pub(crate) fn obstacles_of_check(check: &Check, options: &Options) -> Vec<Obstacle> {
    Failure::of_check(check).map(|failure| failure.obstacles(options)).unwrap_or_default()
}

pub(crate) fn obstacles_of_findings(findings: &[Finding], options: &Options) -> Vec<Obstacle> {
    let failures = findings.iter().filter_map(Failure::of_finding);
    failures.flat_map(|failure| failure.obstacles(options)).collect()
}

/// If the gate is closed only by checks that can pass without the operator's help, returns a
/// description of what they are waiting for. Otherwise returns `None`.
pub(crate) fn reason_to_wait(checks: &[Check], options: &Options) -> Option<String> {
    let closed: Vec<_> = checks.iter().filter(|check| blocks_gate(check, options)).collect();
    let by_itself = closed.iter().all(|check| Rule::PassesByItself.applies_to(check.name));
    if closed.is_empty() || !by_itself {
        return None;
    }

    let found: Vec<_> = closed.iter().map(|check| check.found.as_str()).collect();
    Some(found.join("; "))
}

/// Checks that each name in `options.accepted` belongs to an existing finding or check.
pub(crate) fn check_accepted_names(options: &Options) -> Result<(), Error> {
    let mut known = Vec::from_iter(
        [Rule::Finding, Rule::Gate, Rule::Segments, Rule::Views].into_iter().flat_map(Rule::names),
    );
    let is_known = |name: &&String| {
        let name = name.as_str();
        // The operator cannot override a firm check. Naming one is not an error here, but has no
        // effect: if the check fails, the gate still stays closed.
        known.contains(&name) || Rule::Firm.applies_to(name)
    };
    let Some(name) = options.accepted.iter().find(|name| !is_known(name)) else { return Ok(()) };

    known.sort_unstable();
    known.dedup();
    Err(Error::NoCheck { name: name.clone(), known: known.join(", ") })
}

/// Returns an error if there is a blocking finding (`Risk::Stop`) that the operator has not
/// accepted, or that cannot be accepted.
pub(crate) fn enforce_findings(
    into: &'static str,
    findings: &[Finding],
    options: &Options,
) -> Result<(), Error> {
    refuse_if_any(into, findings.iter().filter_map(Failure::of_finding), options, how_to_accept)
}

/// Whether a check has failed and was not accepted.
pub(crate) fn blocks_gate(check: &Check, options: &Options) -> bool {
    !obstacles_of_check(check, options).is_empty()
}

/// Returns an error if a check has failed and was not accepted. The error says how to accept it.
pub(crate) fn enforce(
    into: &'static str,
    checks: &[Check],
    options: &Options,
) -> Result<(), Error> {
    refuse_if_any(into, checks.iter().filter_map(Failure::of_check), options, how_to_accept)
}

/// Like `enforce`, but the error does not suggest `--accept`. This is for callers whose command has no
/// flag to accept the checks.
pub(crate) fn enforce_without_accept_hint(
    into: &'static str,
    checks: &[Check],
    options: &Options,
) -> Result<(), Error> {
    refuse_if_any(into, checks.iter().filter_map(Failure::of_check), options, |_| String::new())
}

fn refuse_if_any<'a>(
    into: &'static str,
    failures: impl Iterator<Item = Failure<'a>>,
    options: &Options,
    advice: fn(&[Obstacle]) -> String,
) -> Result<(), Error> {
    let mut reasons = Vec::new();
    let mut obstacles = Vec::new();
    for failure in failures {
        let open = failure.obstacles(options);
        if !open.is_empty() {
            reasons.push(format!("{} ({})", failure.found, failure.name));
            obstacles.extend(open);
        }
    }

    match obstacles.is_empty() {
        true => Ok(()),
        false => {
            Err(Error::Gate { into, reasons: reasons.join("; ") + &advice(&obstacles), obstacles })
        }
    }
}

/// Returns advice that names the `--accept` flags for these failures. Empty if any failure cannot
/// be accepted.
fn how_to_accept(closed: &[Obstacle]) -> String {
    if closed.iter().any(|obstacle| Rule::Firm.applies_to(&obstacle.check)) {
        return String::new();
    }

    let flags: BTreeSet<_> =
        closed.iter().map(|obstacle| format!("--accept {}", obstacle.check)).collect();
    format!("; to continue at your own risk, add `{}`", Vec::from_iter(flags).join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::{ABOVE, DEPENDENTS, LATE, SHADOW};

    #[test]
    fn only_checks_can_be_accepted() {
        let accepting = |name: &str| Options { accepted: vec![name.into()], ..Options::default() };
        for name in [SHADOW, LATE, ABOVE, DEPENDENTS] {
            assert!(check_accepted_names(&accepting(name)).is_ok(), "{name}");
        }
        for name in ["shadows", ""] {
            let error = check_accepted_names(&accepting(name)).unwrap_err().to_string();
            assert!(
                error.contains(&format!("'{name}'"))
                    && error.contains("late, locked, lookup, lost"),
                "{error}"
            );
        }
    }
}
