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
    let change = section.text(CHANGE.0, CHANGE.1, faults, parse_instant);
    section.require(change.is_some(), CHANGE.0, CHANGE.1, faults);
    let since = section.text(SINCE.0, SINCE.1, faults, parse_instant);
    let signed = section.get(SIGNED.0).map_or(Some(false), Value::as_bool);
    if signed.is_none() {
        faults.push(Fault::new("predecessor.signed", "true or false is needed", SIGNED.1));
    }
    let mut old = Predecessor::new(scheme?, first_id?, last_id?);
    old.is_signed = signed?;
    old.since = since;
    let succession = Succession::new(old, successor?, change?);
    succession.map_err(|error| faults.push(Fault::new("predecessor", error, CHANGE.1))).ok()
}
