//! Finds a line's id by the text that surrounded the id in an earlier line.
//!
//! The lines of a file usually differ only in their values, and comparing the rest is much faster than
//! parsing it.
//!
//! **Invariant:** a line that fits a frame has the same keys and brackets as the frame's own line.

use std::ops::Range;

use idgen_core::text::Form;

use crate::error::MAX_LINE_BYTES;
use crate::name::is_word_char;
use crate::tokens::{Token, Tokens};

/// The fixed text around an id, such as `{"id":` and `}`.
#[derive(Debug)]
pub(crate) struct Frame {
    before: Pieces,
    after: Pieces,
    pub(crate) form: Option<Form>,
}

/// Pieces of fixed text, with any JSON scalar between each two of them.
#[derive(Debug)]
struct Pieces {
    first: String,
    others: Vec<String>,
}

impl Frame {
    /// Creates the frame of a line whose id has this range. In a JSON object, other values may vary.
    pub(crate) fn new(line: &str, id: Range<usize>, is_object: bool, form: Option<Form>) -> Self {
        let values = if is_object { free_values(line) } else { Vec::new() };
        Self {
            before: Pieces::new(line, 0..id.start, &values),
            after: Pieces::new(line, id.end..line.len(), &values),
            form,
        }
    }

    /// Returns the text in the place of the id, if the line fits.
    #[inline]
    pub(crate) fn id_in<'a>(&self, line: &'a str) -> Option<&'a str> {
        if self.before.others.is_empty() && self.after.others.is_empty() {
            return line.strip_prefix(&*self.before.first)?.strip_suffix(&*self.after.first);
        }
        self.id_among_values(line)
    }

    #[inline(never)]
    fn id_among_values<'a>(&self, line: &'a str) -> Option<&'a str> {
        let rest = self.before.strip(line)?;
        let length = rest.bytes().take_while(|&byte| is_word_char(byte.into())).count();
        let (id, rest) = rest.split_at_checked(length)?;
        (self.after.strip(rest)?.is_empty() && line.len() <= MAX_LINE_BYTES).then_some(id)
    }
}

impl Pieces {
    /// Cuts a part of the line at the values that lie inside that part.
    fn new(line: &str, part: Range<usize>, values: &[Range<usize>]) -> Self {
        let inside =
            values.iter().filter(|value| part.start <= value.start && value.end <= part.end);
        let starts = [part.start].into_iter().chain(inside.clone().map(|value| value.end));
        let ends = inside.map(|value| value.start).chain([part.end]);

        let mut pieces = starts.zip(ends).map(|(start, end)| line[start..end].to_owned());
        Self { first: pieces.next().unwrap_or_default(), others: pieces.collect() }
    }

    /// Returns the rest of a text that begins with the pieces.
    fn strip<'a>(&self, text: &'a str) -> Option<&'a str> {
        let mut rest = text.strip_prefix(&*self.first)?;
        for piece in &self.others {
            rest = rest.get(scalar_length(rest.as_bytes())?..)?.strip_prefix(&**piece)?;
        }
        Some(rest)
    }
}

/// Returns the ranges of an object's values that say nothing about its id.
fn free_values(line: &str) -> Vec<Range<usize>> {
    let mut tokens = Tokens::default();
    let mut rest = line.as_bytes();
    let mut values = Vec::new();

    while let Some(token) = tokens.next(&mut rest) {
        // After a colon, the tokenizer still has the text of the key.
        if token == Token::Sign(b':') && !matches!(&*tokens.text, b"scheme" | b"form") {
            let value = rest.trim_ascii_start();
            let start = line.len() - value.len();
            values.extend(scalar_length(value).map(|length| start..start + length));
        }
    }
    values
}

/// Returns the length of the string, number or word of standard JSON with which a text begins.
fn scalar_length(text: &[u8]) -> Option<usize> {
    let length = if let [b'"', ..] = text {
        let mut at = 1;
        loop {
            at += memchr::memchr2(b'"', b'\\', text.get(at..)?)?;
            if text[at] == b'"' {
                break at + 1;
            }
            at += 2;
        }
    } else {
        let is_part =
            |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'.');
        text.iter().take_while(is_part).count()
    };

    let is_complete = matches!(text.get(length), Some(b',' | b'}' | b' '));
    (length > 0 && is_complete).then_some(length)
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::prelude::*;

    use super::*;
    use crate::json::Json;
    use crate::options::Content;
    use crate::path::Choice;

    fn frame(line: &str) -> Frame {
        let start = line.find("1234").unwrap();
        Frame::new(line, start..start + 4, true, None)
    }

    #[test]
    fn other_values_may_vary_unless_they_describe_the_id() {
        let frame = frame(r#"{"form": "hex", "a": {"b": 1}, "id": "1234", "c": "x"}"#);
        let line = r#"{"form": "hex", "a": {"b": "\"}"}, "id": "77", "c": null}"#;
        assert_eq!(frame.id_in(line), Some("77"));
        assert_eq!(frame.id_in(&line.replace("hex", "decimal")), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_000))]

        #[test]
        fn prop_a_line_that_fits_has_only_that_id(
            a in r#"("|\\|,"id":8|[a1 ,}{#/(']){0,3}|"(\\|"|a|","id":"8){0,3}"|-1.5|null"#,
            b in r#"("|\\|,"id":8|[a1 ,}{#/(']){0,3}|"(\\|"|a|","id":"8){0,3}"|-1.5|null"#,
        ) {
            let line = format!(r#"{{"a":{a},"id":77,"b":{b}}}"#);
            if let Some(id) = frame(r#"{"a":"x","id":1234,"b":5}"#).id_in(&line) {
                let mut json = Json::new(Choice::fixed("id"), Content::Ids);
                let mut records = VecDeque::new();
                json.feed(line.as_bytes(), &mut records);
                json.end(&mut records);

                let found = records.into_iter().map(|record| record.value.map(|value| value.text));
                prop_assert_eq!(Vec::from_iter(found), [Ok(id.to_owned())], "{}", line);
            }
        }
    }
}
