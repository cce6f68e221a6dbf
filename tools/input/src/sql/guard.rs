//! Notices a statement with rows wherever it begins, so that the parser cannot skip one unnoticed.
//!
//! **Invariant:** the guard sees only tokens. It does not know where the parser thinks that a statement
//! begins, nor what kind it takes it for.

use std::mem;

use super::kinds::BEFORE_NAME;
use super::lexer::{Lexer, Token};
use crate::error::MAX_ID_BYTES;

/// The kinds of statements that can have rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    /// Also `REPLACE` and `UPSERT`.
    Insert,
    Merge,
    Copy,
    /// `CREATE TABLE t (…) AS`.
    Create,
}

/// The words that change the meaning of the next token.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Previous {
    #[default]
    Other,
    Create,
    /// The next string is a comment on an object.
    Comment,
    Values,
    /// The parenthesis that ends a list of columns.
    Columns,
}

/// Follows the head of a statement, from its verb to its rows.
#[derive(Debug, Default)]
pub(super) struct Guard {
    verb: Option<Verb>,
    /// Whether `INTO` has followed the verb. Without it, the verb may be a word of a sentence.
    has_into: bool,
    table: Vec<u8>,
    /// The number of open parentheses since the verb.
    depth: usize,
    previous: Previous,
}

impl Guard {
    /// Returns the name of a table, if its rows begin at the lexer's last token.
    pub(super) fn see(&mut self, token: Token, lexer: &Lexer) -> Option<&[u8]> {
        self.step(token, &lexer.text).then_some(&self.table)
    }

    /// Whether the next string describes an object, as in `COMMENT ON TABLE t IS '…'`.
    pub(super) fn expects_comment(&self) -> bool {
        self.previous == Previous::Comment
    }

    /// Forgets the statement so far.
    pub(super) fn reset(&mut self) {
        self.verb = None;
        self.depth = 0;
    }

    /// Returns whether a string has rows for a wanted table. A later statement may execute the string,
    /// or a stray quote may have begun it.
    pub(super) fn finds_rows_in(mut text: &[u8], is_wanted: impl Fn(&[u8]) -> bool) -> bool {
        let mut guard = Self::default();
        while let [first, ..] = *text {
            let is_word =
                |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | 0x80..);
            let length = text.iter().take_while(is_word).count();
            let token = if length == 0 { Token::Symbol(first) } else { Token::Word };

            let word;
            (word, text) = text.split_at(length.max(1));
            let is_blank = first.is_ascii_whitespace() || b"\"`".contains(&first);
            if !is_blank && guard.step(token, word) && is_wanted(&guard.table) {
                return true;
            }
        }
        false
    }

    fn step(&mut self, token: Token, text: &[u8]) -> bool {
        let previous = mem::take(&mut self.previous);
        let has_rows = match token {
            Token::Symbol(symbol) => self.symbol(symbol, previous),
            _ if self.depth > 0 => false,
            Token::Word => self.word(text, previous),
            Token::Name | Token::Text => {
                self.add_to_name(text);
                false
            }
        };

        if has_rows {
            self.reset();
        }
        has_rows
    }

    fn symbol(&mut self, symbol: u8, previous: Previous) -> bool {
        match symbol {
            b'=' => self.previous = previous, // as in MySQL's `COMMENT='…'`
            _ if self.verb.is_none() => {}
            b';' => self.reset(),
            b'(' if previous == Previous::Values => return true,
            // A function such as `replace(…)`, or a privilege such as `INSERT (id)`.
            b'(' if self.table.is_empty() => self.reset(),
            b'(' => self.depth += 1,
            b')' if self.depth > 0 => {
                self.depth -= 1;
                self.previous = Previous::Columns;
            }
            _ if self.depth > 0 => {}
            b',' | b')' => self.reset(),
            b'.' if self.table.len() < 8 * MAX_ID_BYTES => self.table.push(b'.'),
            _ => {}
        }
        false
    }

    fn word(&mut self, word: &[u8], previous: Previous) -> bool {
        let is = |keyword: &str| word.eq_ignore_ascii_case(keyword.as_bytes());
        let expects_name = self.verb.is_some() && self.expects_name();

        if expects_name && self.table.is_empty() && BEFORE_NAME.into_iter().any(is) {
            self.has_into |= is("into");
            return false;
        }
        if expects_name && !is("insert") {
            self.add_to_name(word);
            return false;
        }

        match self.verb {
            Some(Verb::Insert) if is("values") || is("value") => self.previous = Previous::Values,
            Some(Verb::Insert) if is("row") => self.previous = previous,
            Some(Verb::Insert) if is("select") || (is("set") && self.has_into) => return true,
            Some(Verb::Merge) if is("using") => return true,
            Some(Verb::Copy) if is("stdin") => return true,
            Some(Verb::Create) if is("as") && previous == Previous::Columns => return true,
            _ if is("insert") || is("replace") || is("upsert") => self.begin(Verb::Insert),
            _ if is("merge") => self.begin(Verb::Merge),
            _ if is("copy") => self.begin(Verb::Copy),
            _ if is("table") && previous == Previous::Create => self.begin(Verb::Create),
            _ if is("create") => {
                self.reset();
                self.previous = Previous::Create;
            }
            _ if is("comment") || is("is") => self.previous = Previous::Comment,
            // An alias or a hint may follow the name. Other words show that this is no such statement.
            Some(Verb::Insert) if self.has_into || is("with") => {}
            Some(Verb::Merge) => {}
            Some(Verb::Copy) if is("from") => {}
            _ => self.reset(),
        }
        false
    }

    fn begin(&mut self, verb: Verb) {
        self.verb = Some(verb);
        self.has_into = false;
        self.table.clear();
    }

    fn expects_name(&self) -> bool {
        matches!(self.table.last(), None | Some(b'.'))
    }

    fn add_to_name(&mut self, part: &[u8]) {
        if self.verb.is_none() || !self.expects_name() {
            return;
        }
        self.table.extend_from_slice(&part[..part.len().min(MAX_ID_BYTES)]);

        // psql replies to each statement with `INSERT 0 1`.
        if self.table == b"0" {
            self.reset();
        }
    }
}
