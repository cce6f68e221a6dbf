//! Notices that a record's file was restored from a backup, or copied.
//!
//! Each write creates a new file, and stores that file's birth time in the record's last field. No
//! tool can set a birth time, so a restored file has another one than its record names. Renaming the
//! folder or changing its owner keeps the time.
//!
//! **Invariant:** the field exists only on disk. Programs that do not know it drop it when they
//! write, and a record without it shows no loss.

use idgen_core::UnixTime;

use crate::record::{Incarnation, verified, with_checksum};

// Stored text: the field holds nanoseconds since 1970.
const FIELD: &str = r#","born":"#;

/// A record as the rest of the crate sees it.
pub(super) struct Checked {
    pub(super) text: String,
    /// Whether the file system has birth times, and the record names none.
    pub(super) lacks_time: bool,
}

/// Adds the birth time of the file that will hold this record.
pub(super) fn dated(text: &str, born: Option<UnixTime>) -> String {
    let fields = verified(text).and_then(|json| json.strip_suffix('}'));
    match (fields, born) {
        (Some(fields), Some(born)) => {
            with_checksum(&format!("{fields}{FIELD}{}}}", born.as_nanos()))
        }
        _ => text.into(),
    }
}

/// Removes the birth time from a stored record. If its file was `born` at another time, marks the
/// record as restored.
pub(super) fn checked(stored: &str, born: Option<UnixTime>) -> Checked {
    let Some((fields, recorded)) = verified(stored).and_then(split) else {
        return Checked { text: stored.into(), lacks_time: born.is_some() };
    };

    let mut json = format!("{fields}}}");
    if born.is_some_and(|born| born != recorded) {
        // The mark is in the record itself, so that it outlasts any write but an operator's.
        let field = |incarnation: &str| format!(r#""incarnation":"{incarnation}""#);
        json = json.replace(&field(super::INCARNATION), &field(Incarnation::RESTORED));
    }
    Checked { text: with_checksum(&json), lacks_time: false }
}

/// Returns the other fields without their closing brace, and the time.
fn split(json: &str) -> Option<(&str, UnixTime)> {
    let (fields, nanos) = json.strip_suffix('}')?.rsplit_once(FIELD)?;
    Some((fields, UnixTime::from_nanos(nanos.parse().ok()?)))
}
