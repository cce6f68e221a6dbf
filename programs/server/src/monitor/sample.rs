//! Splits a generator's recent ids into their fields, and counts how often each bit is 1.

use idgen::Scheme;
use idgen::layout::Field;
use serde_json::{Value, json};

/// The number of ids that the status lists.
const LISTED: usize = 8;

/// Describes recent ids as JSON. `ids` must be ordered newest first. Ids and their field values are
/// written as strings, because JavaScript would round large numbers.
pub(super) fn describe(scheme: &Scheme, ids: &[u128]) -> Value {
    let fields = scheme.layout.fields().iter().map(|field| {
        let name = field.name();
        let kind = field.kind().name();

        json!({ "name": name.as_str(), "kind": kind, "ones": ones(field, ids) })
    });
    let latest = ids.iter().take(LISTED).map(|&id| {
        json!({
            "id": scheme.format(id).to_string(),
            "time": scheme.time(id).map(|time| time.to_string()),
            "values": scheme.fields(id).map(|(_, value)| value.to_string()).collect::<Vec<_>>(),
        })
    });
    json!({
        "size": ids.len(),
        "fields": fields.collect::<Vec<_>>(),
        "latest": latest.collect::<Vec<_>>(),
    })
}

/// For each bit of the field, highest first, the number of ids in which the bit is 1.
fn ones(field: &Field, ids: &[u128]) -> Vec<u64> {
    (0..field.bits()).rev().map(|bit| ids.iter().map(|&id| field.of(id) >> bit & 1).sum()).collect()
}
