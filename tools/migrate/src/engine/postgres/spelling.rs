//! Normalizes the expressions that the server prints, so that equivalent ones compare equal.
//!
//! The parser expands `IN`, `BETWEEN` and comparisons of rows into trees that it would not build from
//! their printed text. So a twin, or an object from a dump, can print differently from its original.
//! The rules here make the two changes that the second parsing makes. Both keep the meaning.

use crate::engine::tokens::{Token, replaced, tokens_of};

/// Returns the text that the server would print after it has parsed `printed`.
pub(super) fn normalized(printed: &str) -> String {
    let mut text = printed.to_owned();
    loop {
        let all = tokens_of(super::FACTS.syntax, &text);
        let mut opening = (0..all.len()).filter(|i| all[*i].is_word("("));
        let rewrite = |i| flattened(&text, &all, i).or_else(|| with_cast_elements(&text, &all, i));
        match opening.find_map(rewrite) {
            Some(next) => text = next,
            None => return text,
        }
    }
}

/// Turns `((a AND b) AND c)` at the token `open` into `(a AND b AND c)`, and likewise for OR.
fn flattened(text: &str, all: &[Token<'_>], open: usize) -> Option<String> {
    let inner = open + 1;
    if !all.get(inner)?.is_word("(") {
        return None;
    }

    let (members, close) = group(all, inner)?;
    let operator = all.get(close + 1).filter(|token| token.is_any(&["AND", "OR"]))?;
    let has_same_operator = members.iter().any(|i| all[*i].is_word(operator.text));
    if !has_same_operator {
        return None;
    }

    Some(replaced(text, all, |i| if i == inner || i == close { Some(String::new()) } else { None }))
}

/// Turns `(ARRAY[a, b])::text[]` at the token `open` into `ARRAY[(a)::text, (b)::text]`.
fn with_cast_elements(text: &str, all: &[Token<'_>], open: usize) -> Option<String> {
    let first = position_after(all, open, &["(", "ARRAY", "["])?;
    let (members, close) = group(all, first - 1)?;
    let type_start = position_after(all, close, &["]", ")", ":", ":"])?;
    let type_end =
        (type_start..all.len()).find(|i| all[*i].name().is_none() && !all[*i].is_word("."))?;
    let end = position_after(all, type_end, &["[", "]"])?;
    let element_type = &text[all[type_start].start..all[type_end].start];

    let mut elements = Vec::new();
    let mut start = first;
    for separator in members.into_iter().filter(|i| all[*i].is_word(",")).chain([close]) {
        let element = &text[all[start].start..all[separator].start];
        let dimension = if all[start].is_word("ARRAY") { "[]" } else { "" };
        elements.push(format!("({element})::{element_type}{dimension}"));
        start = separator + 1;
    }

    let before = &text[..all[open].start];
    let after = &text[all[end - 1].end()..];
    Some(format!("{before}ARRAY[{}]{after}", elements.join(", ")))
}

/// If the tokens from `start` on are these words, returns the position after them.
fn position_after(all: &[Token<'_>], start: usize, words: &[&str]) -> Option<usize> {
    let end = start + words.len();
    all.get(start..end)?.iter().zip(words).all(|(token, word)| token.is_word(word)).then_some(end)
}

/// Returns the positions of the tokens directly inside the bracket at `open`, and that of the closing
/// bracket.
fn group(all: &[Token<'_>], open: usize) -> Option<(Vec<usize>, usize)> {
    let mut members = Vec::new();
    let mut depth = 0;
    for (i, token) in all.iter().enumerate().skip(open + 1) {
        match token.text {
            "(" | "[" => depth += 1,
            ")" | "]" if depth == 0 => return Some((members, i)),
            ")" | "]" => depth -= 1,
            _ if depth == 0 => members.push(i),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_becomes_what_the_server_prints_the_second_time() {
        for (first, second) in [
            ("(((n >= 1) AND (n <= 3)) AND (b > 0))", "((n >= 1) AND (n <= 3) AND (b > 0))"),
            (
                "(ARRAY['a,]'::character varying, s])::text[]",
                "ARRAY[('a,]'::character varying)::text, (s)::text]",
            ),
            (
                "(ARRAY[ARRAY[1], ARRAY[n]])::numeric[]",
                "ARRAY[ARRAY[(1)::numeric], ARRAY[(n)::numeric]]",
            ),
        ] {
            assert_eq!(normalized(first), second);
        }
    }

    #[test]
    fn brackets_with_a_meaning_stay() {
        for text in [
            "((a OR b) AND c)",
            "((NOT (a AND b)) AND c)",
            "(ARRAY[1])::text",
            "'((a OR b) OR c)'",
            "((",
        ] {
            assert_eq!(normalized(text), text);
        }
    }
}
