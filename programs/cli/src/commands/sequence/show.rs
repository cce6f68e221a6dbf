//! Formats sequences as text and as JSON.

use idgen::input::escaped;
use idgen::sequence::{Kind, Status};
use serde_json::{Value, json};

use super::site::Site;
use crate::exit::Failure;
use crate::output::stdout;
use crate::text::count::grouped;
use crate::text::table;

pub(super) fn print(text: &str) -> Result<(), Failure> {
    stdout::print_styled(&format!("{}\n", text.trim_end()))
}

pub(super) fn continues(name: &str, next: u64) -> String {
    format!("{} continues at {next}", escaped(name))
}

pub(super) fn table(all: &[Status]) -> String {
    let mut heading = ["name", "state", "next", "stride", "limit"].map(String::from).to_vec();
    let has_kinds = all.iter().any(|status| status.kind != Kind::Plain);
    heading.extend(has_kinds.then(|| "kind".into()));

    let lines = all.iter().map(|status| {
        let mut line = vec![escaped(&status.name).to_string(), status.state.to_string()];
        if has_record(status) {
            line.extend([
                if_current(status, status.next.to_string()),
                status.stride.to_string(),
                status.limit.to_string(),
            ]);
            line.extend(has_kinds.then(|| status.kind.name().into()));
        }
        line
    });
    table::aligned(&[heading].into_iter().chain(lines).collect::<Vec<_>>(), &[0, 1, 5])
}

pub(super) fn details(status: &Status) -> String {
    let lines = [
        ("name", escaped(&status.name).to_string()),
        ("state", status.state.to_string()),
        ("next", if_current(status, status.next.to_string())),
        ("stride", status.stride.to_string()),
        ("limit", status.limit.to_string()),
        ("remaining", if_current(status, grouped(status.remaining))),
    ];

    let kind = (status.kind != Kind::Plain).then(|| escaped(&status.kind.to_string()).to_string());
    let more = [
        kind.map(|kind| ("kind", kind)),
        status.period.clone().map(|period| ("period", period)),
        status.free_at.map(|time| ("free at", time.to_string())),
    ];
    let lines = lines.into_iter().chain(more.into_iter().flatten());
    lines.map(|(label, value)| format!("{label:<11}{value}\n")).collect::<Vec<_>>().concat()
}

/// Formats a sequence's status as JSON. The numbers are strings, so that JavaScript keeps every
/// digit.
pub(super) fn json(site: &Site, status: &Status) -> Value {
    let if_known = |text: String| has_record(status).then_some(text);
    let if_current = |number: String| if status.is_stale() { None } else { if_known(number) };
    let stale_next = if status.is_stale() { if_known(status.next.to_string()) } else { None };
    json!({
        "name": status.name,
        "state": status.state.name(),
        "next": if_current(status.next.to_string()),
        "stale_next": stale_next,
        "stride": if_known(status.stride.to_string()),
        "limit": if_known(status.limit.to_string()),
        "remaining": if_current(status.remaining.to_string()),
        "kind": if_known(status.kind.to_string()),
        "period": status.period,
        "free_at": status.free_at.map(|time| time.to_string()),
        "error": status.error.as_ref().map(|error| site.message(error)),
    })
}

/// Returns `number`, or "unknown" if the record may be out of date. The store may have lost later
/// writes, and an operator could otherwise continue from a number that was already issued.
fn if_current(status: &Status, number: String) -> String {
    if status.is_stale() { "unknown".into() } else { number }
}

/// Returns whether the sequence's record could be read. If not, the status has an error and a limit
/// of 0, and its other fields mean nothing.
pub(crate) fn has_record(status: &Status) -> bool {
    status.error.is_none() || status.limit > 0
}
