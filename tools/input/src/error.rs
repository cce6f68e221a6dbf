//! Why an input, or one record in it, cannot be read.

use std::io;

use crate::escape::excerpt;
use crate::name::is_same_name;

/// Greatest length of an id in bytes, without the quotes and blanks around it.
pub const MAX_ID_BYTES: usize = 256;

/// Greatest length of a line or of a table's row: 1 MiB of UTF-8. If the caller reads names instead
/// of ids, this is also the limit for a name.
pub const MAX_LINE_BYTES: usize = 1 << 20;

/// Why an input cannot be read at all.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The source of the bytes failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The input is not text, but another kind of file.
    #[error("it is {kind}, not text; {advice}")]
    NotText {
        /// The kind of file.
        kind: &'static str,
        /// How to get text from it.
        advice: &'static str,
    },
    /// The input is a table, and the options do not select exactly one of its columns.
    #[error("{}", no_column(wanted.as_deref(), found, *has_header))]
    Column {
        /// The column that the options name.
        wanted: Option<String>,
        /// The cells of the first row.
        found: Vec<String>,
        /// Whether that row is a header.
        has_header: bool,
    },
    /// The options do not select exactly one of the input's keys.
    #[error("{}", no_key(wanted, found))]
    Key {
        /// The key that the options name, or `id`.
        wanted: String,
        /// The keys that were found at the start of the input, as paths such as `order.id`.
        found: Vec<String>,
    },
    /// The caller asked for names, but the input is a table whose columns are separated by spaces.
    /// A name may itself contain spaces, so it is unclear where it ends.
    #[error("only spaces separate its columns, so the end of a name is unclear; save it as CSV")]
    AlignedNames,
    /// The input of [`read_text`](crate::read_text) is too long.
    #[error("it is longer than the limit of {max_bytes} bytes; it begins with '{start}'")]
    TooLong {
        /// The limit.
        max_bytes: usize,
        /// An excerpt of the input.
        start: String,
    },
    /// The input is an SQL dump, and the options do not select one column of one table.
    #[error("it is an SQL dump, and {problem}")]
    Dump {
        /// What is missing or ambiguous.
        problem: String,
    },
    /// [`Options::with_rows`](crate::Options::with_rows) is set, but the input is not a table.
    #[error("it is JSON, a log or an SQL dump, but only a table can get a new column")]
    NoTable,
    /// The input has a line for each column, as from `psql -x`, and its values are names.
    #[error("it has a line for each column, so the end of a name is unclear; save it as CSV")]
    NamesInListing,
}

/// Why a record has no usable value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// The record has more than [`MAX_LINE_BYTES`].
    #[error("longer than the limit of 1 MiB for a line")]
    LongLine,
    /// The id has more than [`MAX_ID_BYTES`].
    #[error("longer than the limit of {MAX_ID_BYTES} bytes for an id")]
    LongId,
    /// The record's bytes are not valid in the encoding of the input.
    #[error("not valid UTF-8 or UTF-16; the file mixes encodings, or is Latin-1 (Windows-1252)")]
    Encoding,
    /// The record contains bytes with the value zero.
    #[error("has zero bytes, as UTF-16 text does; save the whole file in one encoding")]
    ZeroBytes,
    /// An id has a control character in it.
    #[error("has a control character or an invisible character, so it cannot be an id")]
    Control,
    /// The value is a rounded number such as `1.76349E+18`.
    #[error(
        "a spreadsheet or another program has rounded this number, and its last digits are lost; \
         export the ids again as text"
    )]
    Rounded,
    /// The cell or value is empty or null.
    #[error("the value is empty")]
    Empty,
    /// The cells of a row do not match the columns of its table.
    #[error("the table has {expected} columns, but this row has {found}")]
    Cells {
        /// Number of cells in the row.
        found: usize,
        /// Number of columns.
        expected: usize,
    },
    /// A quoted cell has no proper end. The reader continues with the next line.
    #[error("a quote in this row is not closed, which hides the rows up to line {0}")]
    OpenQuote(u64),
    /// The record is not valid JSON, for this reason.
    #[error("not valid JSON: {0}")]
    Json(&'static str),
    /// The record is an object without this key.
    #[error("an object without the key '{}'", excerpt(.0))]
    NoKey(String),
    /// The record has several values, and the options do not say which of them is the id.
    #[error("has several values or keys, and it is unclear which is the id")]
    Several,
    /// A statement of an SQL dump cannot be read, for this reason.
    #[error("cannot read this SQL: {0}")]
    Sql(&'static str),
    /// The selected cell of an aligned table continues in the next line.
    #[error("the cell has a line break; export the table as CSV")]
    BrokenCell,
    /// The value also occurs in this line, which the reader has skipped as a header or a title.
    #[error("a duplicate of line {0}, unless that line is a header or a title")]
    LikeSkipped(u64),
    /// A quoted cell is still open when its row exceeds [`MAX_LINE_BYTES`]. The reader continues with
    /// the next line.
    #[error(
        "a quoted cell makes this row longer than the limit of 1 MiB, or its quote is not closed"
    )]
    LongCell,
}

fn no_column(wanted: Option<&str>, found: &[String], has_header: bool) -> String {
    let is_ambiguous = |wanted: &str| {
        let matches = |cell: &&String| {
            let unquoted = cell.trim().trim_matches(['"', '\'', '`']);
            *cell == wanted || is_same_name(unquoted, wanted)
        };
        has_header && found.iter().filter(matches).count() > 1
    };

    let cause = match wanted {
        Some(wanted) if is_ambiguous(wanted) => {
            format!("several columns are named '{}'", excerpt(wanted))
        }
        Some(wanted) => format!("column '{}' was not found", excerpt(wanted)),
        None => "it is a table".into(),
    };
    let what = if has_header { "columns" } else { "no header; first row" };
    format!("{cause} ({what}: {})", listed(found))
}

fn no_key(wanted: &str, found: &[String]) -> String {
    // If the key exists and was still rejected, it competes with the ids of a nested list.
    let exists = found.iter().any(|path| is_same_name(path, wanted));
    let last_segments = found.iter().filter_map(|path| path.rsplit('.').next());
    let matches = last_segments.filter(|segment| is_same_name(segment, wanted)).count();

    let problem = if exists || matches > 1 { "is ambiguous" } else { "was not found" };
    let keys = if found.is_empty() { String::new() } else { format!(" (keys: {})", listed(found)) };
    format!("key '{}' {problem}{keys}", excerpt(wanted))
}

pub(crate) fn listed(names: &[String]) -> String {
    const MAX_LISTED: usize = 30;
    let shown: Vec<_> = names.iter().take(MAX_LISTED).map(|name| excerpt(name)).collect();
    shown.join(", ") + if names.len() > MAX_LISTED { ", …" } else { "" }
}
