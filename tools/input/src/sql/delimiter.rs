//! Follows the statements under MySQL's `DELIMITER`, which dumps change only around stored routines.

use super::kinds::ROUTINES;
use super::lexer::{Lexer, Token};

/// A delimiter is compared by at most this many bytes.
const MAX_BYTES: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Delimiter {
    text: Vec<u8>,
    /// The end of the SQL so far, without blanks, comments and quoted text.
    tail: Vec<u8>,
    /// Whether the current statement has had the word `CREATE`, and then a word such as `PROCEDURE`.
    has_create: bool,
    is_in_routine: bool,
}

impl Delimiter {
    /// Whether the delimiter is not `;`.
    #[inline]
    pub(super) fn is_changed(&self) -> bool {
        !matches!(*self.text, [] | [b';'])
    }

    /// Whether the last token belongs to the definition of a routine.
    pub(super) fn is_in_routine(&self) -> bool {
        self.is_in_routine
    }

    /// Adds a token of the `DELIMITER` command.
    pub(super) fn define(&mut self, token: Token, lexer: &Lexer) {
        self.pass(token, lexer);
        self.text.clone_from(&self.tail);
    }

    /// Adds a token of a statement. Returns whether it is the first one.
    pub(super) fn pass(&mut self, token: Token, lexer: &Lexer) -> bool {
        let is_first = self.tail.ends_with(&self.text);
        let is = |keyword: &str| token == Token::Word && lexer.is(keyword);
        self.has_create = (self.has_create && !is_first) || is("create");
        self.is_in_routine =
            self.has_create && ((self.is_in_routine && !is_first) || ROUTINES.into_iter().any(is));

        match token {
            Token::Word => self.tail.extend_from_slice(&lexer.text),
            Token::Symbol(symbol) => self.tail.push(symbol),
            Token::Name | Token::Text => self.tail.push(b'\''),
        }
        self.tail.drain(..self.tail.len().saturating_sub(MAX_BYTES));
        is_first
    }
}
