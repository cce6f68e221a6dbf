//! Parses ids in text files into integers, and guesses their text form.

use idgen_core::text::Form;
use idgen_core::{Scheme, Word, typed};
use idgen_input::{Options, Reader, Value, decimal, prefixed};

/// Decodes a string that is exactly an id in this form, or a typed id with this prefix.
#[inline]
pub(crate) fn plain_word<W: Word>(text: &str, form: Form, prefix: &str) -> Option<W> {
    if !prefix.is_empty() {
        // Base 32 decoding tolerates upper case and look-alike letters. Reject them here.
        let is_alias = |byte| matches!(byte, b'A'..=b'Z' | b'i' | b'l' | b'o');
        let digits = text.strip_prefix(prefix).filter(|digits| !digits.bytes().any(is_alias))?;
        return Form::Base32.decode(digits).ok();
    }

    // Rejecting a long text here is faster than trying to decode it.
    if text.len() > form.max_width::<W>() {
        return None;
    }
    form.decode(text).ok()
}

/// Splits a typed id into its prefix, including the `_`, and its digits. `None` if the text is not
/// a typed id.
pub(crate) fn typed_parts(text: &str) -> Option<(&str, &str)> {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let end = text.rfind('_')?;
    Some(text.split_at(end + 1))
}

/// Parses a value into the id's integer, or returns why it is not an id of the scheme.
pub(crate) fn word(value: &Value, scheme: &Scheme, form: Form) -> Result<u128, String> {
    let text = &*value.text;
    let width = usize::from(scheme.layout.width());
    let form = value.form.unwrap_or(form);

    let parsed = if let Some((_, id, form)) = prefixed(text) {
        scheme.parse_as(id, form)
    } else if typed_parts(text).is_some() {
        let word = match width {
            64 => typed::decode::<u64>(text).map(|(_, word)| word.into()),
            _ => typed::decode::<u128>(text).map(|(_, word)| word),
        };
        let word = word.map_err(|error| format!("not a typed id: {error}"))?;
        scheme.layout.check(word).map(|()| word).map_err(Into::into)
    } else if value.form == Some(Form::Hex) {
        scheme.parse_as(&format!("{text:0>0$}", width / 4), form)
    } else if form == Form::Decimal
        && let Ok(Some(digits)) = decimal(text)
    {
        scheme.parse_as(&digits, form)
    } else if width == 128 && matches!((form, text.len()), (Form::Uuid, 32) | (Form::Hex, 36)) {
        // Accept a UUID both with and without hyphens.
        scheme.parse_as(text, if text.contains('-') { Form::Uuid } else { Form::Hex })
    } else {
        scheme.parse_as(text, form)
    };
    parsed.map_err(|error| error.to_string())
}

/// Returns the text of a value without its prefix, and its text form if that is
/// known. The digits of a typed id are always base 32.
pub(crate) fn digits(value: &Value) -> (String, Option<Form>) {
    if let Some((_, id, _)) = prefixed(&value.text) {
        return (id.into(), None);
    }
    match typed_parts(&value.text) {
        Some((_, digits)) => (digits.into(), Some(Form::Base32)),
        None => (value.text.clone(), value.form),
    }
}

/// Extracts the id from one line of text, which may be a JSON object.
fn value_in(line: &str) -> Option<Value> {
    if !line.contains('{') {
        return Value::id(line).ok();
    }
    Reader::new(line.as_bytes(), &Options::ids().line_by_line()).ok()?.next()?.ok()?.value.ok()
}

/// The text of the id in a line of [`Format::Text`](crate::Format::Text). A prefix is removed.
/// For a typed id, the form is then base 32. `None` if the line has no id.
///
/// # Example
/// ```
/// use idgen_core::text::Form;
/// use idgen_verify::id_of_line;
///
/// assert_eq!(id_of_line(r#"{"id":"42"}"#), Some(("42".into(), None)));
/// let till = Some(("00000000000z1".into(), Some(Form::Base32)));
/// assert_eq!(id_of_line("till_00000000000z1"), till);
/// assert_eq!(id_of_line(" "), None);
/// ```
#[must_use]
pub fn id_of_line(line: &str) -> Option<(String, Option<Form>)> {
    value_in(line).as_ref().map(digits)
}

/// Guesses the text form of some lines of a file: the form in which most lines are ids of the
/// scheme. The scheme's own form wins a tie. `None` if no line is an id in any form.
///
/// # Example
/// ```
/// use idgen_core::{Scheme, text::Form};
/// use idgen_snowflake::Twitter;
///
/// let twitter = Scheme::of::<Twitter>();
/// assert_eq!(idgen_verify::guess_form(&twitter, &["1565a11f6217a000", "?"]), Some(Form::Hex));
/// assert_eq!(idgen_verify::guess_form(&twitter, &["1234567890123"]), Some(Form::Decimal));
/// assert_eq!(idgen_verify::guess_form(&twitter, &["?"]), None);
/// ```
#[must_use]
pub fn guess_form(scheme: &Scheme, lines: &[&str]) -> Option<Form> {
    let values: Vec<_> = lines.iter().filter_map(|line| value_in(line)).collect();

    let mut best = ((0, 0), None);
    for form in [scheme.text].into_iter().chain(Form::ALL) {
        let fitting = values.iter().filter(|value| word(value, scheme, form).is_ok()).count();
        // If two forms fit equally many lines, prefer the one that parses more lines strictly. For
        // example, `0000000000001234` fits both decimal and hex. Hex wins, because a strict decimal
        // has no leading zeros.
        let exact = values.iter().filter(|value| scheme.parse_as(&value.text, form).is_ok());
        let score = (fitting, exact.count());
        if fitting > 0 && score > best.0 {
            best = (score, Some(form));
        }
    }
    best.1
}
