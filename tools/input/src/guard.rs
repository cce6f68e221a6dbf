//! Checks that a skipped line holds no value of the selected key. `sql/guard.rs` does the same for
//! the statements of a dump.
//!
//! **Invariant:** the guard looks only at the skipped text. It shares no code with the parsers but the
//! spelling of names, so a line that they misunderstand becomes invalid, and cannot hide a duplicate.

use crate::error::Fault;
use crate::name::{ESCAPED_QUOTES, Fit, Key, Mention, is_word_char, last_part, mentions};
use crate::skip::Skip;
use crate::unit::Outcome;
use crate::words::looks_like_id;

const QUOTES: [char; 3] = ['"', '\'', '\\'];

/// The guard does not work out the path of a key inside more brackets than this.
const MAX_DEPTH: usize = 32;

/// Skips a line, unless the key is followed by a value in it.
pub(crate) fn skip_or_refuse(line: &str, key: &Key, skip: Skip) -> Outcome<'static> {
    hidden_value(line, key).map_or(Outcome::Skipped(skip), Outcome::Invalid)
}

fn hidden_value(line: &str, key: &Key) -> Option<Fault> {
    let mut nesting = Nesting::default();
    for mention in mentions(line, last_part(&key.path)).filter(has_value) {
        nesting.advance(mention.before);
        if nesting.labels.len() > MAX_DEPTH {
            return Some(Fault::UnreadKey);
        }

        // The word before the outermost bracket may be a key, or the end of a message.
        let path = nesting.path(1, &mention);
        match key.fit(&path).or_else(|| key.fit(&nesting.path(0, &mention))) {
            Some(Fit::Nested) => return Some(Fault::OtherPath(path)),
            Some(Fit::Exact | Fit::Respelled) => return Some(Fault::UnreadKey),
            None => {}
        }
    }
    None
}

/// Whether a separator and a value follow the key.
fn has_value(mention: &Mention<'_>) -> bool {
    let rest = after_quotes(mention.after);
    if let Some(value) = rest.trim_start().strip_prefix(['=', ':', '|']) {
        return !value.trim_start().is_empty();
    }

    // These signs also occur in prose and in code, so only a long id counts as a value after them.
    let spaced = rest.strip_prefix(']').unwrap_or(rest).trim_start();
    let after_arrow =
        ["=>", "->", "=", ":", "："].iter().find_map(|sign| spaced.strip_prefix(sign));

    // Rails writes the parameters of a query as `["key", value]`.
    let is_pair = mention.before.ends_with("[\"") && mention.after.starts_with("\",");
    let in_pair = if is_pair { rest.strip_prefix(',') } else { None };

    rest.strip_prefix(['>', '(', '[']).or(after_arrow).or(in_pair).is_some_and(|value| {
        let value = after_quotes(value.trim_start());
        value.split(|next| !is_word_char(next)).next().is_some_and(looks_like_id)
    })
}

/// Removes the quotes at the start of a text, also if they are escaped.
fn after_quotes(text: &str) -> &str {
    let unescaped = ESCAPED_QUOTES.iter().find_map(|quote| text.strip_prefix(quote));
    unescaped.unwrap_or(text).trim_start_matches(QUOTES)
}

/// The brackets that are open at a place in a line.
#[derive(Debug, Default)]
struct Nesting<'a> {
    /// The key before each bracket, or an empty string.
    labels: Vec<&'a str>,
    /// The number of bytes that have been looked at.
    offset: usize,
    is_in_string: bool,
}

impl<'a> Nesting<'a> {
    /// Follows the brackets up to the end of `start`, which is the start of the line.
    fn advance(&mut self, start: &'a str) {
        for at in self.offset..start.len() {
            match start.as_bytes()[at] {
                b'"' if !self.labels.is_empty() && !start[..at].ends_with('\\') => {
                    self.is_in_string = !self.is_in_string;
                }
                _ if self.is_in_string => {}
                b'{' | b'[' => self.labels.push(label_at_end(&start[..at])),
                b'}' | b']' => drop(self.labels.pop()),
                _ => {}
            }
        }
        self.offset = start.len();
    }

    /// Returns the path of a mentioned key, without the labels of the `outer` brackets.
    fn path(&self, outer: usize, mention: &Mention<'_>) -> String {
        let dotted = if mention.is_nested() { word_at_end(mention.before) } else { "" };
        let labels = self.labels.iter().skip(outer).copied();
        let parts = labels.chain([dotted.trim_matches('.'), mention.word]);
        Vec::from_iter(parts.filter(|part| !part.is_empty())).join(".")
    }
}

/// Returns the key of a text that ends like `"user": `, or an empty string.
fn label_at_end(text: &str) -> &str {
    match text.trim_end().trim_end_matches('>').strip_suffix([':', '=']) {
        Some(label) => word_at_end(label.trim_end().trim_end_matches(QUOTES)),
        None => "",
    }
}

/// Returns the key or the path at the end of a text. Only the end of a long one counts, which bounds
/// the work for each mention.
fn word_at_end(text: &str) -> &str {
    const MAX_CHARS: usize = 100;

    let is_part = |part: &char| part.is_alphanumeric() || "-_.$@".contains(*part);
    let parts = text.chars().rev().take(MAX_CHARS).take_while(is_part);
    &text[text.len() - parts.map(char::len_utf8).sum::<usize>()..]
}
