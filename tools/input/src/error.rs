//! Why an input, or one record in it, cannot be read.

use std::io;

use idgen_support::escape::excerpt;

use crate::doubt::Doubt;
use crate::name::is_same_name;

/// Greatest length of an id in bytes, without the quotes and blanks around it.
pub const MAX_ID_BYTES: usize = 256;

/// Greatest length of a line or of a table's row: 1 MiB of UTF-8. If the caller reads names instead
/// of ids, this is also the limit for a name.
pub const MAX_LINE_BYTES: usize = 1 << 20;

/// Number of lines in which a header is searched: 1,000 above it, and the header itself.
pub(crate) const HEADER_LINES: usize = 1_001;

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
    /// The input has zero bytes or other control bytes, and no byte-order mark or option names its encoding.
    #[error("it is binary data, UTF-32, or UTF-16 without a byte-order mark")]
    Binary,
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
    /// No column of this name is in the lines that are searched for a header, and more lines follow.
    #[error("{}, within the limit of 1,000 lines or 1 MiB above a header", .0)]
    LateHeader(Box<Self>),
    /// A line may be the header or a row. [`Options::header`](crate::Options::header) decides.
    #[error("line {line} is ambiguous, because it may be a header or a row: '{text}'")]
    Header {
        /// The number of the line.
        line: u64,
        /// An excerpt of it.
        text: String,
    },
    /// The first line of a list of names is a usual header. [`Options::column`](crate::Options::column)
    /// or [`Options::exact`](crate::Options::exact) decides.
    #[error("'{0}' is ambiguous, because it may be a header or a name")]
    HeaderOrName(String),
    /// The selected key fits both the pairs of a log and a column of a table.
    #[error("key '{}' is ambiguous, because it is both in pairs and the name of a column", excerpt(.0))]
    KeyOrColumn(String),
    /// The comma after each time may be a decimal comma, as in `09:15:30,123 started`.
    #[error("the three digits after each time are ambiguous: milliseconds, or the next column")]
    Fraction,
    /// Two paths in JSON fit the selected key, or have ids if no key is selected.
    #[error("key '{}' is ambiguous (keys: {})", excerpt(wanted), listed(found))]
    SeveralKeys {
        /// The key that the options name, or `id`.
        wanted: String,
        /// The paths that fit.
        found: Vec<String>,
    },
    /// The input does not have the selected key.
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
    /// The value's bytes are not valid in the encoding of the input, or it has U+FFFD in their place.
    #[error("has an undecodable character; the file is Latin-1 (Windows-1252), or mixes encodings")]
    Encoding,
    /// The record contains bytes with the value zero.
    #[error("has zero bytes, as UTF-16 without a byte-order mark and UTF-32 do")]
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
    /// The lines of a quoted cell look like rows, up to this line. The reader reads them as rows,
    /// unless [`Options::valid_csv`](crate::Options::valid_csv) is set.
    #[error(
        "a quote in this row is ambiguous: if it begins a cell, that hides the rows up to line {0}"
    )]
    JoinedRows(u64),
    /// The name may differ from the value that was exported.
    #[error("this name is ambiguous: it {0}")]
    Doubtful(Doubt),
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
    /// The row is a second header with other columns, as where different files were concatenated.
    #[error("a second header with other columns, so the rows below it may be read wrongly")]
    OtherHeader,
    /// A line has the selected key only under this path, as in `{"user": {"id": 7}}` for the key `id`.
    #[error("the key is ambiguous here, because it is only under the path {}", excerpt(.0))]
    OtherPath(String),
    /// A line has the selected key with a value, in a notation that the reader does not know.
    #[error("has the key with a value, but not as key=value, key: value or JSON")]
    UnreadKey,
    /// The value is binary data of MongoDB, and is not 16 bytes in base 64.
    #[error("binary data that is not a UUID")]
    NoUuid,
    /// The value is binary data of MongoDB, whose subtype does not define the order of a UUID's bytes.
    /// [`Options::exact`](crate::Options::exact) reads them in the stored order.
    #[error("the byte order of this UUID is ambiguous, because its subtype is not 04")]
    ByteOrder,
    /// The input has both standard and legacy UUIDs of MongoDB, whose byte orders may differ.
    #[error(
        "the subtype of this UUID differs from that of the first; export each subtype on its own"
    )]
    MixedByteOrders,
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
    let keys = if found.is_empty() { String::new() } else { format!(" (keys: {})", listed(found)) };
    format!("key '{}' was not found{keys}", excerpt(wanted))
}

pub(crate) fn listed(names: &[String]) -> String {
    const MAX_LISTED: usize = 30;
    let shown: Vec<_> = names.iter().take(MAX_LISTED).map(|name| excerpt(name)).collect();
    shown.join(", ") + if names.len() > MAX_LISTED { ", …" } else { "" }
}
