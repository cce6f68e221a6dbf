//! Finds the values that an expression compares with a column.
//!
//! The expression must come from `pg_get_expr`. The server puts each comparison in parentheses, and
//! prints IN and NOT IN as `= ANY (ARRAY[…])` and `<> ALL (ARRAY[…])`.

use std::ops::Range;

use crate::engine::tokens::Token;

/// Whether the column that ends at the token `at` is cast to text, as a `varchar` always is.
pub(super) fn is_as_text(tokens: &[Token<'_>], at: usize) -> bool {
    has_words_at(tokens, at + 1, &[")", ":", ":", "text"])
}

/// Returns the token ranges of the values that `=`, `<>`, IN or NOT IN compares with the column
/// that ends at the token `at`.
pub(super) fn operands(tokens: &[Token<'_>], at: usize) -> Vec<Range<usize>> {
    let Some(side) = other_side(tokens, at) else { return Vec::new() };
    if !tokens[side.start].is_any(&["ANY", "ALL"]) {
        return vec![side];
    }

    // The other side is `ANY (array)`. Unless it lists its elements, the array is one operand.
    let array = side.start + 2..side.end - 1;
    let first = array.clone().find(|at| !tokens[*at].is_word("("));
    let Some(first) = first.filter(|at| has_words_at(tokens, *at, &["ARRAY", "["])) else {
        return vec![array];
    };

    let mut elements = Vec::new();
    let mut start = first + 2;
    while let Some(end) = end_of_value(tokens, start) {
        elements.push(start..end);
        if !tokens[end].is_word(",") {
            break;
        }
        start = end + 1;
    }
    elements
}

/// If an operand is a constant, with any casts, returns its value.
pub(super) fn constant(operand: &[Token<'_>]) -> Option<String> {
    // Omit brackets and casts. The type `character varying` has two words.
    let is_type = |i: usize| i > 0 && operand[i - 1].is_any(&[":", "character"]);
    let is_punctuation = |i: usize| operand[i].is_any(&["(", ")", "[", "]", ":"]);
    let rest: Vec<_> = (0..operand.len()).filter(|i| !is_type(*i) && !is_punctuation(*i)).collect();
    let [only] = rest[..] else { return None };

    // A token that is neither a string nor an integer is not a constant id.
    let token = operand[only];
    match token.text.starts_with('\'') {
        true => token.label(),
        false => Some(token.text.parse::<i64>().ok()?.to_string()),
    }
}

/// If an operand ends in a cast to a type of ids, or to an array of them, returns the index of the
/// type's token. The cast may be the result of a subquery: `( SELECT (expression)::type AS name)`.
pub(super) fn cast_type_position(operand: &[Token<'_>]) -> Option<usize> {
    // Count the tokens after the type: `AS name )`, or `[ ]`.
    let after = match operand {
        [.., word, _, _] if word.is_word("AS") => 3,
        [.., last] if last.is_word("]") => 2,
        _ => 0,
    };
    let at = operand.len().checked_sub(after + 1)?;

    let is_cast = has_words_at(operand, at.checked_sub(3)?, &[")", ":", ":"]);
    let is_id_type = operand[at].is_any(&["uuid", "integer", "smallint", "bigint"]);
    if is_cast && is_id_type { Some(at) } else { None }
}

/// Returns the token range of everything on the other side of `=` or `<>`.
fn other_side(tokens: &[Token<'_>], at: usize) -> Option<Range<usize>> {
    // Find all tokens of the column, which may be written `(table.column)::text`.
    let first = if at >= 2 && tokens[at - 1].is_word(".") { at - 2 } else { at };

    // The cast adds `(` before the column, and the four tokens `)`, `:`, `:` and `text` after it.
    let column = if is_as_text(tokens, at) { first.checked_sub(1)?..at + 5 } else { first..at + 1 };
    let end = end_of_value(tokens, column.end)?;

    [&["="][..], &["<", ">"]].into_iter().find_map(|operator| {
        if has_words_at(tokens, column.end, operator) {
            return Some(column.end + operator.len()..end);
        }

        // The column may be on the right. The other side then begins after the comparison's `(`.
        let before = column
            .start
            .checked_sub(operator.len())
            .filter(|at| has_words_at(tokens, *at, operator))?;
        let opens =
            |at: &usize| tokens[*at].is_word("(") && end_of_value(tokens, at + 1) == Some(end);
        Some((0..before).rfind(opens)? + 1..before)
    })
}

/// Returns the comma or the closing bracket that follows the value that begins at `start`.
fn end_of_value(tokens: &[Token<'_>], start: usize) -> Option<usize> {
    let mut depth = 0;
    (start..tokens.len()).find(|at| {
        if tokens[*at].is_any(&["(", "["]) {
            depth += 1;
        } else if tokens[*at].is_any(&[")", "]"]) {
            depth -= 1;
        }
        depth < 0 || (depth == 0 && tokens[*at].is_word(","))
    })
}

/// Whether these words stand at the token `at`.
fn has_words_at(tokens: &[Token<'_>], at: usize, words: &[&str]) -> bool {
    words.iter().zip(at..).all(|(word, at)| tokens.get(at).is_some_and(|token| token.is_word(word)))
}
