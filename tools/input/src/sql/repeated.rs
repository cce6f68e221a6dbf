//! Remembers the head of an `INSERT`, which most dumps repeat for each row.
//!
//! **Invariant:** a head is skipped only if parsing it again would give the same result. So its bytes and
//! the lexer's context are the same, and no other statement has begun since it was parsed.

use super::lexer::{Context, Lexer};
use super::row::ColumnPosition;

/// The start of a statement, up to the parenthesis of its first row.
#[derive(Debug)]
pub(super) struct Head {
    pub(super) bytes: Vec<u8>,
    /// The selected column in its rows.
    pub(super) place: Option<ColumnPosition>,
    /// The number of statements so far, including this one.
    statements: u64,
    context: Context,
}

/// The first byte of a statement that is being parsed.
#[derive(Debug)]
pub(super) struct Start<'a> {
    /// The input from that byte on.
    input: &'a [u8],
    statements: u64,
    context: Context,
}

impl Head {
    pub(super) fn begins(&self, input: &[u8], statements: u64, lexer: &Lexer) -> bool {
        self.statements == statements
            && self.context == lexer.context()
            && input.starts_with(&self.bytes)
    }
}

impl<'a> Start<'a> {
    pub(super) fn new(input: &'a [u8], statements: u64, lexer: &Lexer) -> Self {
        Self { input, statements, context: lexer.context() }
    }

    /// Returns the head that ends before `rest`, if it is one statement on one line, and has taught the
    /// lexer nothing.
    pub(super) fn head(
        self,
        rest: &[u8],
        statements: u64,
        lexer: &Lexer,
        place: Option<ColumnPosition>,
    ) -> Option<Head> {
        let Self { input, context, .. } = self;
        let bytes = &input[..input.len() - rest.len()];

        // A comment may have to be reported each time.
        let is_simple = !bytes.iter().any(|byte| matches!(byte, b'\n' | b'/'));
        let is_repeatable = statements == self.statements + 1 && context == lexer.context();
        (is_simple && is_repeatable).then(|| Head {
            bytes: bytes.into(),
            place,
            statements,
            context,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;

    use crate::options::Options;
    use crate::record::Record;
    use crate::sql::Dump;

    const STATEMENTS: [&str; 18] = [
        "INSERT INTO t VALUES (7, 'a');\n",
        "INSERT INTO t VALUES (7, 'a', 3), (8, 'b', 4); ",
        "INSERT INTO t VALUES (7, 'a') ON CONFLICT DO NOTHING;\n",
        "INSERT INTO t VALUES (7, 'a';\n",
        "INSERT INTO t VALUES (7, 'a')\n",
        "INSERT INTO t VALUES ('a\\tb', _binary 'a');\n",
        "INSERT INTO t VALUES (7, 'INSERT INTO t VALUES (8)');\n",
        "INSERT INTO `t` (note, id) VALUES ('a\\'', 7);\n",
        "INSERT INTO [t] VALUES ('a\\tb', _binary 'a');\n",
        "INSERT INTO t\nVALUES (7, 'a');\n",
        "INSERT /*!40000 INSERT */ INTO t VALUES (7, 'a');\n",
        "INSERT INTO t SELECT 1 INSERT INTO t VALUES (7, 'a');\n",
        "INSERT INTO u (n) VALUES (7);\n",
        "CREATE TABLE t (note text, id bigint);\n",
        "\\connect other\n",
        "-- PostgreSQL database dump\n",
        "USE third;\n",
        "DELIMITER //\n",
    ];

    fn read(text: &str, piece_bytes: usize) -> (VecDeque<Record>, bool, Option<String>) {
        let mut dump = Dump::new(None, &Options::ids());
        let mut records = VecDeque::new();
        let mut pieces = text.as_bytes().chunks(piece_bytes);
        let fed = pieces.try_for_each(|piece| dump.feed(piece, &mut records));
        let is_read = fed.and_then(|()| dump.end(&mut records)).is_ok();
        (records, is_read, dump.note())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        /// No head fits into a piece of one byte, so each is then parsed.
        #[test]
        fn prop_skipping_a_head_changes_nothing(
            usual in select(&STATEMENTS[..]),
            others in vec(proptest::option::of(select(&STATEMENTS[..])), 0..4),
        ) {
            let mut text = "CREATE TABLE t (id bigint, note text);\n".to_owned();
            for other in others {
                text.extend([usual, usual, other.unwrap_or_default(), usual]);
            }
            prop_assert_eq!(read(&text, usize::MAX), read(&text, 1), "\n{}", text);
        }
    }
}
