//! Classifies a statement by its first word.
//!
//! **Invariant:** a statement is skipped only if it is listed here as holding no rows.

/// Statements that hold no rows, and the commands and replies of SQL clients.
const WITHOUT_ROWS: &str = "\
    abort alter analyse analyze attach begin bye call change checkpoint close cluster comment \
    commit connect database deallocate declare define delete deny desc describe detach disable \
    discard disconnect drop else elsif empty enable end exception exit fetch flush grant if \
    import install listen lock loop notify open optimize print query quit raise raiserror \
    reassign records refresh reindex release rename repair reset return revoke rollback \
    savepoint security select set show spool start stop throw truncate unlock update vacuum when \
    whenever while";

/// Words that may stand between a statement's first word and the name of its table.
pub(super) const BEFORE_NAME: [&str; 13] = [
    "into",
    "ignore",
    "or",
    "replace",
    "delayed",
    "low_priority",
    "high_priority",
    "if",
    "not",
    "exists",
    "abort",
    "fail",
    "rollback",
];

/// The objects whose statements are not data.
pub(super) const ROUTINES: [&str; 6] =
    ["trigger", "function", "procedure", "proc", "rule", "event"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Insert,
    Copy,
    Create,
    Delimiter,
    Use,
    Pragma,
    /// SQL Server's `GO`, or a byte-order mark.
    Separator,
    /// Oracle's `REM` or `PROMPT`, whose text ends with the line.
    Remark,
    /// A statement that runs the SQL in a string.
    Dynamic,
    /// A statement that may have an `INSERT`, but does not execute it.
    Definition,
    WithoutRows,
    /// Any other statement, such as `MERGE` or `LOAD DATA`. It may hold rows.
    Unknown,
}

impl Kind {
    pub(super) fn of(first_word: &[u8]) -> Self {
        match &*first_word.to_ascii_lowercase() {
            b"insert" | b"replace" | b"upsert" => Self::Insert,
            b"copy" => Self::Copy,
            b"create" => Self::Create,
            b"delimiter" => Self::Delimiter,
            b"use" => Self::Use,
            b"pragma" => Self::Pragma,
            b"go" | b"" => Self::Separator,
            b"prompt" | b"rem" => Self::Remark,
            b"do" | b"exec" | b"execute" => Self::Dynamic,
            b"explain" | b"prepare" => Self::Definition,
            word if WITHOUT_ROWS.split(' ').any(|listed| listed.as_bytes() == word) => {
                Self::WithoutRows
            }
            _ => Self::Unknown,
        }
    }
}
