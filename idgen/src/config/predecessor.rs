//! Reads the table `[predecessor]`: the layout that the scheme replaces, and the range of its ids.

use idgen_core::Scheme;
use idgen_core::succession::{Predecessor, Succession};
use toml::{Table, Value};

use super::read::{self, Key, Section};
use super::{Fault, parse_instant};

/// The keys that the table has besides those of `[scheme]`.
pub(super) const KEYS: [Key; 5] = [FIRST_ID, LAST_ID, SIGNED, SINCE, CHANGE];

const FIRST_ID: Key = ("first-id", "first-id = \"0\"");
const LAST_ID: Key = ("last-id", "last-id = \"937497408307199999\"");
const SIGNED: Key = ("signed", "signed = true");
const SINCE: Key = ("since", "since = \"2025-01-01T00:00:00Z\"");
const CHANGE: Key = ("change", "change = \"2027-01-01T00:00:00Z\"");

/// Reads the table, and checks that the ids of `successor` cannot equal old ones. Returns `None` if
/// there is no such table, or after an error.
pub(super) fn succession(
    document: &Table,
    successor: Option<Scheme>,
    faults: &mut Vec<Fault>,
) -> Option<Succession> {
    document.get("predecessor")?;
    let scheme = read::scheme(document, "predecessor", faults)?.finished();
    let section = Section::open(document, "predecessor", faults);

    // Ids are strings, because a TOML integer has only 63 bits.
    let [first_id, last_id] = [FIRST_ID, LAST_ID].map(|(key, example)| {
        let id = section.text(key, example, faults, |text| {
            text.parse::<u64>().map_err(|_| format!("'{text}' is not an unsigned decimal id"))
        });
        section.require(id.is_some(), key, example, faults);
        id
    });

    let (key, change_example) = CHANGE;
    let change = section.text(key, change_example, faults, parse_instant);
    section.require(change.is_some(), key, change_example, faults);

    let (key, example) = SINCE;
    let since = section.text(key, example, faults, parse_instant);

    let (key, example) = SIGNED;
    let is_signed = match section.get(key) {
        None => false,
        Some(Value::Boolean(is_signed)) => *is_signed,
        Some(_) => {
            faults.push(Fault::new("predecessor.signed", "expected true or false", example));
            return None;
        }
    };

    // Each missing value has been reported by now.
    let mut old = Predecessor::new(scheme?, first_id?, last_id?);
    old.is_signed = is_signed;
    old.since = since;

    section.report(Succession::new(old, successor?, change?), "", change_example, faults)
}
