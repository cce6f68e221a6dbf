//! Reports the backslashes that were read without knowing the script's dialect.
//!
//! A backslash is an escape character in MySQL, and an ordinary one elsewhere. The wrong choice gives
//! another valid name, so the user must be told.

/// What the lexer has done with such a backslash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Backslash {
    /// It has read an escape sequence.
    Decoded,
    /// It has kept the backslash, because MySQL would not write the table's name that way.
    Kept,
}

impl Backslash {
    /// Returns the warning for the first value with such a backslash, which is in this line.
    pub(super) fn warning(self, line: u64) -> String {
        match self {
            Self::Decoded => format!(
                "a backslash in line {line} was read as an escape character, as in MySQL; if the \
                 script is for another database, add the first line `PRAGMA encoding;`, and for \
                 MySQL add `/*!40101 */;`"
            ),
            Self::Kept => format!(
                "a backslash in line {line} was kept, because the table's name is not quoted as in \
                 MySQL; releases before 0.1.7 read it as an escape character, and so got another \
                 value; to read it that way, add the first line `/*!40101 */;`"
            ),
        }
    }
}
