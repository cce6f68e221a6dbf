//! Finds the end of a trigger, a function, a procedure, a rule or an event. Its statements are not data.
//!
//! **Invariant:** in doubt, a word opens no block. A routine that ends too early gives rows that the
//! table does not have, but one that ends too late would hide rows.

use std::mem;

use super::lexer::{Lexer, Token};

/// After these words, `begin` is the name of a column or a routine.
const BEFORE_NAME: [&str; 12] = [
    "of",
    "select",
    "set",
    "by",
    "where",
    "and",
    "or",
    "when",
    "return",
    "function",
    "procedure",
    "trigger",
];

/// Before these words, `begin` is a name or starts a transaction.
const NO_STATEMENTS: [&str; 12] = [
    "tran",
    "transaction",
    "distributed",
    "work",
    "from",
    "as",
    "is",
    "on",
    "then",
    "and",
    "or",
    "end",
];

/// A word whose meaning depends on the next token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pending {
    Begin,
    End,
}

/// What is open at the current token of a routine.
#[derive(Debug, Default)]
pub(super) struct Routine {
    parentheses: usize,
    /// The number of `BEGIN`s and `CASE`s that have had no `END`.
    blocks: usize,
    pending: Option<Pending>,
    /// Whether the last token rules out that a block begins next.
    expects_name: bool,
    is_after_dot: bool,
}

impl Routine {
    /// Returns whether the routine has ended before this token.
    pub(super) fn ends_before(&mut self, token: Token, lexer: &Lexer, begins_line: bool) -> bool {
        let is = |keyword: &str| token == Token::Word && lexer.is(keyword);

        let pending = self.pending.take();
        match (pending, token) {
            (Some(Pending::Begin), Token::Symbol(symbol)) if symbol != b':' => {}
            (Some(Pending::Begin), _) if !NO_STATEMENTS.into_iter().any(is) => self.blocks += 1,
            (Some(Pending::End), _)
                if begins_line || !["if", "loop", "while", "repeat"].into_iter().any(is) =>
            {
                self.blocks -= 1;
                if self.blocks == 0 {
                    return true;
                }
            }
            _ => {}
        }

        let is_name = mem::replace(&mut self.is_after_dot, token == Token::Symbol(b'.'));
        match token {
            Token::Symbol(b'(') => self.parentheses += 1,
            Token::Symbol(b')') => self.parentheses = self.parentheses.saturating_sub(1),
            _ if self.parentheses > 0 || is_name => {}
            Token::Symbol(b';') => {
                self.expects_name = false;
                return self.blocks == 0;
            }
            _ if is("begin") && !self.expects_name => self.pending = Some(Pending::Begin),
            _ if self.blocks == 0 => {}
            _ if is("case") && pending != Some(Pending::End) => self.blocks += 1,
            _ if is("end") => self.pending = Some(Pending::End),
            _ => {}
        }

        self.expects_name = match token {
            Token::Symbol(symbol) => !b";):]".contains(&symbol),
            _ => BEFORE_NAME.into_iter().any(is),
        };
        false
    }

    /// Whether the input would be cut off if it ended here.
    pub(super) fn is_open(&self) -> bool {
        self.parentheses > 0 || self.blocks > usize::from(self.pending == Some(Pending::End))
    }
}
