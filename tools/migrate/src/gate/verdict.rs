//! Decides whether a phase change may proceed. Its *gate* is open if every check has passed or was
//! accepted by the operator.

use std::collections::BTreeSet;

use crate::Error;
use crate::check::{Check, Rule};
use crate::options::Options;
use crate::schema::{Finding, Risk};

/// A check or a finding that keeps a gate closed.
struct Failure<'a> {
    /// The name that `--accept` takes.
    name: &'a str,
    found: &'a str,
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
    let blocking = findings
        .iter()
        .filter(|finding| finding.risk == Risk::Stop)
        .filter(|finding| finding.is_firm() || !options.accepted.contains(&finding.name));
    let failures: Vec<_> =
        blocking.map(|finding| Failure { name: &finding.name, found: &finding.what }).collect();
    refuse_if_any(into, &failures, &how_to_accept(&failures))
}

/// Whether a check has failed and was not accepted.
pub(crate) fn blocks_gate(check: &Check, options: &Options) -> bool {
    let accepted = options.accepted.iter().any(|name| name == check.name);
    !check.open && (Rule::Firm.applies_to(check.name) || !accepted)
}

/// Returns an error if a check has failed and was not accepted. The error says how to accept it.
pub(crate) fn enforce(
    into: &'static str,
    checks: &[Check],
    options: &Options,
) -> Result<(), Error> {
    let closed = blocking_failures(checks, options);
    refuse_if_any(into, &closed, &how_to_accept(&closed))
}

/// Like `enforce`, but the error does not suggest `--accept`. This is for callers whose command has no
/// flag to accept the checks.
pub(crate) fn enforce_without_accept_hint(
    into: &'static str,
    checks: &[Check],
    options: &Options,
) -> Result<(), Error> {
    refuse_if_any(into, &blocking_failures(checks, options), "")
}

/// Returns the result text and the name of each check that failed and was not accepted.
fn blocking_failures<'a>(checks: &'a [Check], options: &Options) -> Vec<Failure<'a>> {
    let closed = checks.iter().filter(|check| blocks_gate(check, options));
    closed.map(|check| Failure { name: check.name, found: &check.found }).collect()
}

fn refuse_if_any(into: &'static str, closed: &[Failure<'_>], advice: &str) -> Result<(), Error> {
    let reasons: Vec<_> =
        closed.iter().map(|Failure { name, found }| format!("{found} ({name})")).collect();
    match reasons.is_empty() {
        true => Ok(()),
        false => Err(Error::Gate { into, reasons: reasons.join("; ") + advice }),
    }
}

/// Returns advice that names the `--accept` flags for these failures. Empty if any failure cannot
/// be accepted.
fn how_to_accept(closed: &[Failure<'_>]) -> String {
    if closed.iter().any(|Failure { name, .. }| Rule::Firm.applies_to(name)) {
        return String::new();
    }

    let flags: BTreeSet<_> =
        closed.iter().map(|Failure { name, .. }| format!("--accept {name}")).collect();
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
