//! Counts the names whose exported text may differ from their value in the database.
//!
//! A damaged id fails to parse, but any string is a valid name, and its UUID shows no sign of the
//! damage. The reader never repairs such a name, because it must keep the UUID that earlier
//! releases gave it.

use std::collections::BTreeMap;

/// Why a name may differ from its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Warning {
    Null,
    Escape,
    Padding,
    Fragment,
    Expression,
}

impl Warning {
    /// Returns the warning that the name itself calls for. `may_have_escapes` is false for CSV,
    /// which has none.
    #[inline]
    pub(crate) fn for_name(name: &[u8], may_have_escapes: bool) -> Option<Self> {
        let is_escape =
            |at: usize| matches!(name.get(at + 1), Some(b'\\' | b'n' | b'r' | b't' | b'x'));

        match name {
            b"NULL" | b"null" | b"\\N" => Some(Self::Null),
            _ if may_have_escapes && memchr::memchr_iter(b'\\', name).any(is_escape) => {
                Some(Self::Escape)
            }
            _ => None,
        }
    }

    const fn explanation(self) -> &'static str {
        match self {
            Self::Null => r"may be null: NULL and \N are read as text, so all nulls get one UUID",
            Self::Escape => r"may have escapes such as \t or \\, which are not decoded",
            Self::Padding => {
                "may have had leading spaces or tabs, which a padded table does not keep"
            }
            Self::Fragment => "may be only a part of a value that spans several lines",
            Self::Expression => "may be SQL such as replace(...), which is not evaluated",
        }
    }
}

/// The warnings about one input.
#[derive(Debug, Default)]
pub(crate) struct Warnings(BTreeMap<Warning, Occurrences>);

#[derive(Debug)]
struct Occurrences {
    first_line: u64,
    count: u64,
}

impl Warnings {
    pub(crate) fn add(&mut self, line: u64, warning: Warning) {
        self.0.entry(warning).or_insert(Occurrences { first_line: line, count: 0 }).count += 1;
    }

    /// Returns one note for each kind of warning.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (warning, Occurrences { first_line, count }) in &self.0 {
            let names = match count {
                1 => format!("1 name (line {first_line})"),
                _ => format!("{count} names (from line {first_line})"),
            };
            let explanation = warning.explanation();
            notes.push(format!("{names} {explanation}; a JSON export keeps exact values"));
        }
        notes
    }
}
