//! Notices that a record's file was restored from a backup, or copied.
//!
//! Each write creates a new file, and stores that file's birth time in the record's last field. No
//! tool can set a birth time, so a restored file has another one than its record names. A hard link,
//! as from `cp -al`, keeps the file's time, but lies in a new folder. So the field before it has the
//! folder's birth time. Renaming the folder or changing its owner keeps both.
//!
//! **Invariant:** the fields exist only on disk. Programs that do not know one drop it when they
//! write, and its absence shows no loss.

use idgen_core::UnixTime;

use crate::record::{Incarnation, verified, with_checksum};

// Stored text: the fields hold nanoseconds since 1970. 0.2.0 finds the file's only if it is the last.
const FOLDER_FIELD: &str = r#","folder_born":"#;
const FILE_FIELD: &str = r#","born":"#;

/// The birth times of a record's file and of its folder, as far as they are known.
#[derive(Clone, Copy)]
pub(super) struct Births {
    pub(super) folder: Option<UnixTime>,
    pub(super) file: Option<UnixTime>,
}

/// A record as the rest of the crate sees it.
pub(super) struct Checked {
    pub(super) text: String,
    /// Whether the file system has a birth time that the record does not name.
    pub(super) lacks_time: bool,
}

/// Adds the birth times of the file that will hold this record.
pub(super) fn dated(text: &str, births: Births) -> String {
    let Some(fields) = fields_of(text) else { return text.into() };

    let mut json = fields.to_owned();
    for (field, born) in [(FOLDER_FIELD, births.folder), (FILE_FIELD, births.file)] {
        if let Some(born) = born {
            json += &format!("{field}{}", born.as_nanos());
        }
    }
    with_checksum(&format!("{json}}}"))
}

/// Removes the birth times from a stored record. If they differ from the `actual` ones, marks the
/// record as restored.
pub(super) fn checked(stored: &str, actual: Births) -> Checked {
    let Some(fields) = fields_of(stored) else {
        return Checked { text: stored.into(), lacks_time: actual.file.is_some() };
    };
    let (fields, file) = split_off(fields, FILE_FIELD);
    let (fields, folder) = split_off(fields, FOLDER_FIELD);

    let mut is_restored = false;
    let mut lacks_time = false;
    for times in [(actual.file, file), (actual.folder, folder)] {
        match times {
            (Some(actual), Some(recorded)) => is_restored |= actual != recorded,
            (Some(_), None) => lacks_time = true,
            (None, _) => {}
        }
    }

    let mut json = format!("{fields}}}");
    if is_restored {
        // The mark is in the record itself, so that it outlasts any write but an operator's.
        let field = |incarnation: &str| format!(r#""incarnation":"{incarnation}""#);
        json = json.replace(&field(super::INCARNATION), &field(Incarnation::RESTORED));
    }
    Checked { text: with_checksum(&json), lacks_time: lacks_time && !is_restored }
}

/// Returns the JSON of an intact record, without its closing brace.
fn fields_of(text: &str) -> Option<&str> {
    verified(text)?.strip_suffix('}')
}

/// If `field` is the last of `fields`, returns the others and its time.
fn split_off<'a>(fields: &'a str, field: &str) -> (&'a str, Option<UnixTime>) {
    if let Some((others, nanos)) = fields.rsplit_once(field)
        && let Ok(nanos) = nanos.parse()
    {
        return (others, Some(UnixTime::from_nanos(nanos)));
    }
    (fields, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: &str = r#"{"incarnation":"folder"}"#;

    fn births(folder: i64, file: i64) -> Births {
        let time = |nanos: i64| Some(UnixTime::from_nanos(nanos.into()));
        Births { folder: time(folder), file: time(file) }
    }

    #[test]
    fn reference_the_file_s_time_is_the_last_field() {
        let stored = with_checksum(r#"{"incarnation":"folder","folder_born":1,"born":2}"#);
        assert_eq!(dated(&with_checksum(PLAIN), births(1, 2)), stored);
        assert_eq!(checked(&stored, births(1, 2)).text, with_checksum(PLAIN));
    }

    #[test]
    fn a_record_without_its_folder_s_time_shows_no_loss() {
        let read = checked(&with_checksum(r#"{"incarnation":"folder","born":2}"#), births(1, 2));
        assert_eq!((read.text, read.lacks_time), (with_checksum(PLAIN), true));
    }
}
