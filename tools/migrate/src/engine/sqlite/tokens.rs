//! Splits SQL into tokens by SQLite's syntax.

use super::FACTS;
use crate::engine::tokens::{Token, tokens_of};

/// Splits SQL into tokens, skipping whitespace and comments.
pub(super) fn tokens(sql: &str) -> Vec<Token<'_>> {
    tokens_of(FACTS.syntax, sql)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::tokens::replaced;

    fn texts(sql: &str) -> Vec<&str> {
        tokens(sql).iter().map(|token| token.text).collect()
    }

    #[test]
    fn names_and_labels_are_read_and_comments_skipped() {
        let sql = "a \"b \"\"c\" 'it''s' -- d\n /* e */ [f g] `h`,(1.5)";
        let all = ["a", "\"b \"\"c\"", "'it''s'", "[f g]", "`h`", ",", "(", "1.5", ")"];
        assert_eq!(texts(sql), all);
        let names: Vec<_> = tokens(sql).iter().filter_map(Token::name).collect();
        assert_eq!(names, ["a", "b \"c", "f g", "h"]);
        let labels: Vec<_> = tokens(sql).iter().filter_map(Token::label).collect();
        assert_eq!(labels, ["a", "b \"c", "it's", "f g", "h"]);
        let text = replaced(sql, &tokens(sql), |i| (all[i] == "[f g]").then(|| "x".into()));
        assert_eq!(text, sql.replace("[f g]", "x"));
    }

    #[test]
    fn a_literal_is_one_token_and_not_a_name() {
        for literal in ["x''", "X'00ff'", "1.5e-3", ".5", "2.E+10", "0xfe", "1e6", "''", "1_000"] {
            assert_eq!(texts(&format!("a {literal}-b")), ["a", literal, "-", "b"]);
            assert_eq!(tokens(literal)[0].name(), None, "{literal}");
        }
        // A hexadecimal number has no exponent.
        assert_eq!(texts("0x1e-3"), ["0x1e", "-", "3"]);
        assert_eq!(texts("a.b t.5"), ["a", ".", "b", "t", ".5"]);
    }

    #[test]
    fn blanks_and_words_are_those_of_sqlite() {
        assert_eq!(
            texts("/*/ not closed */ a\x0cb € \u{a0}c/**/d"),
            ["a", "b", "€", "\u{a0}c", "d"]
        );
        // Unclosed quotes must not cause a panic, although SQLite never stores such SQL.
        for open in ["\"", "[", "'", "x'", "/*", "[ü", "\"ü"] {
            let _ = tokens(open).iter().filter_map(Token::label).count();
        }
    }
}
