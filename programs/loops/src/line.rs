//! The lines that `idgen generate` writes.

use idgen::Scheme;
use idgen::text::{Form, TextBuf};
use idgen::typed::Prefix;

/// The format of one line of output.
#[derive(Debug)]
pub struct Line<'a> {
    scheme: &'a Scheme,
    form: Form,
    /// The prefix, for typed ids.
    pub prefix: Option<Prefix<'a>>,
    before: String,
    after: &'static str,
}

impl<'a> Line<'a> {
    /// Creates the format for ids in `form`, or in the scheme's own form. With `json`, each id is
    /// wrapped in a JSON object.
    #[must_use]
    pub fn new(scheme: &'a Scheme, form: Option<Form>, json: bool) -> Self {
        let (before, after) = if json {
            // Some forms look alike, such as base 58 and base 62. The JSON therefore names the
            // form, unless it is the scheme's default.
            let other = form.filter(|form| *form != scheme.text);
            let form = other.map(|form| format!("\"form\":\"{form}\",")).unwrap_or_default();
            (format!("{{\"scheme\":\"{}\",{form}\"id\":\"", scheme.name), "\"}")
        } else {
            (String::new(), "")
        };
        Self { scheme, form: form.unwrap_or(scheme.text), prefix: None, before, after }
    }

    /// Appends a line for each id.
    pub fn append_all(&self, words: &[u128], text: &mut Vec<u8>) {
        let is_bare = self.prefix.is_none() && self.before.is_empty();
        // With a constant form, the encoder is inlined and its text is copied only once.
        match (self.form, self.scheme.layout.width()) {
            #[expect(clippy::cast_possible_truncation, reason = "the layout has 64 bits")]
            (Form::Decimal, 64) if is_bare => {
                append_bare(words, text, |word| Form::Decimal.encode(word as u64));
            }
            (Form::Uuid, 128) if is_bare => {
                append_bare(words, text, |word| Form::Uuid.encode(word))
            }
            _ => words.iter().for_each(|&word| self.append(word, text)),
        }
    }

    fn append(&self, word: u128, text: &mut Vec<u8>) {
        // Appending an empty string still calls `memcpy`, which takes longer than generating an id.
        // So check for empty strings first.
        if !self.before.is_empty() {
            text.extend_from_slice(self.before.as_bytes());
        }
        match self.prefix {
            Some(prefix) => text.extend_from_slice(self.scheme.typed(prefix, word).as_bytes()),
            None => text.extend_from_slice(self.scheme.format_as(word, self.form).as_bytes()),
        }
        if !self.after.is_empty() {
            text.extend_from_slice(self.after.as_bytes());
        }
        text.push(b'\n');
    }
}

fn append_bare(words: &[u128], text: &mut Vec<u8>, encode: impl Fn(u128) -> TextBuf) {
    for &word in words {
        text.extend_from_slice(encode(word).as_bytes());
        text.push(b'\n');
    }
}
