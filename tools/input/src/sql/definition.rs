//! Classifies the items in the parentheses of `CREATE TABLE`.
//!
//! If an `INSERT` names no columns, its values are matched to these items by position. Indexes and
//! constraints have no value, and neither do SQLite's generated columns, so they must be
//! recognised.

use super::lexer::{Dialect, Lexer, Token};

/// Words that begin a constraint in every database.
const CONSTRAINTS: [&str; 5] = ["primary", "unique", "constraint", "foreign", "check"];

/// Words that begin an index in one database, and can name a column in another.
const INDEXES: [&str; 4] = ["key", "index", "fulltext", "spatial"];

/// What is known so far about the current item: a column, an index or a constraint.
#[derive(Debug, Default)]
pub(super) struct Definition {
    /// The number of tokens of this item so far.
    tokens: usize,
    /// Whether the first word could either begin an index or be a column name, such as `key`.
    may_be_index: bool,
    is_after_as: bool,
    pub(super) is_constraint: bool,
    /// Whether the item has `AS (…)`, which defines a generated column.
    pub(super) is_generated: bool,
}

impl Definition {
    /// `depth` counts the open brackets before the token, including the one around the whole list.
    pub(super) fn see(&mut self, token: Token, lexer: &Lexer, depth: usize) {
        let is = |keyword: &str| token == Token::Word && lexer.is(keyword);
        let opens = token == Token::Symbol(b'(');

        // The arms are the token's position in the item. If the first word is ambiguous, the next
        // three tokens decide.
        self.is_constraint |= match self.tokens {
            0 => {
                let is_index = INDEXES.into_iter().any(is);
                self.may_be_index =
                    is("exclude") || (is_index && lexer.dialect != Dialect::Standard);
                CONSTRAINTS.into_iter().any(is) || (is_index && lexer.dialect == Dialect::MySql)
            }
            _ if !self.may_be_index => false,
            1 => opens || ["key", "index", "using"].into_iter().any(is),
            2 => is("using"),
            // `KEY by_name (name)`, but not `key varchar(20)`.
            3 => depth > 1 && !is("max") && !lexer.text.iter().all(u8::is_ascii_digit),
            _ => false,
        };

        self.is_generated |= self.is_after_as && opens && depth == 1;
        self.is_after_as = is("as");
        self.tokens += 1;
    }
}
