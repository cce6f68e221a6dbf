//! Finds the names whose exported text may differ from the value that the user means.
//!
//! A damaged id fails to parse, but any string is a valid name, and its UUID shows no sign of the
//! damage. The reader never repairs such a name, because a name must keep its UUID. It refuses the
//! name, unless the caller [declares it exact](crate::Options::exact).

use idgen_support::escape::is_hidden;

/// Why a name may differ from the value that was exported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Doubt {
    /// The name is `NULL`, `null` or `\N`.
    #[error("may be a null, and all nulls would get one UUID")]
    Null,
    /// The name has a backslash, in a format that may use it for escapes.
    #[error(r"may have escapes such as \t or \\, which are not decoded")]
    Escape,
    /// The name is indented in a padded table, or has a run of spaces.
    #[error("may have had leading spaces or tabs, which a padded table does not keep")]
    Padding,
    /// The row looks like one line of a longer row.
    #[error("may be only a part of a value that spans several lines")]
    Fragment,
    /// The name is an SQL expression.
    #[error("may be SQL such as replace(...), which is not evaluated")]
    Expression,
    /// The name begins or ends with whitespace.
    #[error("has whitespace around it, which may not belong to the name")]
    Whitespace,
    /// No column or key is selected, and the line looks like CSV or JSON.
    #[error("may be a whole row of CSV or JSON")]
    WholeRow,
    /// The name is in single quotes, as SQLite's `.mode quote` writes it.
    #[error("has single quotes around it, which may not belong to the name")]
    Quotes,
    /// The name equals the header of the table's only column.
    #[error("may be a repeated header")]
    Header,
    /// The name is the label of a row with totals.
    #[error("may be the label of the table's totals")]
    Total,
    /// The name has a line break, which the reader has turned into LF.
    #[error("has a line break, which may have been LF, CRLF or CR")]
    LineBreak,
    /// The name has a character that people do not see, or see as another one.
    #[error("has an invisible character, a special space or a combining accent")]
    Invisible,
}

/// Where a name comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A whole line.
    Line,
    /// A cell of CSV, which has no escapes.
    Csv,
    /// A cell of any other table.
    Table,
}

impl Doubt {
    /// Returns the doubt that the text of a name raises by itself.
    #[inline]
    pub(crate) fn about(name: &str, origin: Origin) -> Option<Self> {
        // Using `&` instead of `&&` lets the compiler vectorise the loop.
        let is_harmless = |all: bool, byte: u8| {
            all & matches!(byte, b'-'..=b'z') & (byte != b';') & (byte != b'[') & (byte != b'\\')
        };
        if name.len() > "total".len() && name.bytes().fold(true, is_harmless) {
            return None;
        }
        Self::about_unusual(name, origin)
    }

    fn about_unusual(name: &str, origin: Origin) -> Option<Self> {
        let is_total = |label: &&str| label.eq_ignore_ascii_case(name);
        let is_printable = name.bytes().all(|byte| matches!(byte, b' '..=b'~'));

        Some(match name {
            "NULL" | "null" | "\\N" => Self::Null,
            _ if origin != Origin::Csv && has_escape(name.as_bytes()) => Self::Escape,
            _ if name.trim() != name => Self::Whitespace,
            _ if name.len() > 1 && name.starts_with('\'') && name.ends_with('\'') => Self::Quotes,
            _ if origin == Origin::Line && is_whole_row(name) => Self::WholeRow,
            _ if origin != Origin::Line && ["total", "grand total", "sum"].iter().any(is_total) => {
                Self::Total
            }
            _ if is_printable => return None,
            _ if name.contains('\n') => Self::LineBreak,
            _ if name.contains(is_deceptive) => Self::Invisible,
            _ => return None,
        })
    }
}

fn has_escape(name: &[u8]) -> bool {
    let is_escape = |at: usize| matches!(name.get(at + 1), Some(b'\\' | b'n' | b'r' | b't' | b'x'));
    memchr::memchr_iter(b'\\', name).any(is_escape)
}

fn is_whole_row(line: &str) -> bool {
    // URLs and distinguished names have commas of their own.
    let has_columns = line.contains(['\t', ',', ';', '|']) && !line.contains(['=', '/']);
    has_columns || line.starts_with(['"', '{', '['])
}

fn is_deceptive(character: char) -> bool {
    is_hidden(character)
        || (character.is_whitespace() && character != ' ')
        || ('\u{300}'..='\u{36f}').contains(&character)
}
