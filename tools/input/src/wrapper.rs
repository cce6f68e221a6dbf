//! Removes what programs print around an id.

use idgen_core::text::Form;
use idgen_support::escape::is_invisible;

use crate::error::MAX_ID_BYTES;
use crate::link;
use crate::words::is_id_name;

/// An id without the text around it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Bare<'a> {
    /// The id.
    pub text: &'a str,
    /// Its text form, if a prefix such as `0x` tells it.
    pub form: Option<Form>,
    /// The name before it, as in `order_id=42`.
    pub label: Option<&'a str>,
    /// The name of its format, if the id was in a link to a known site.
    pub site: Option<&'static str>,
}

/// Greatest number of nested wrappers. It bounds the work for a long line.
const MAX_WRAPPERS: usize = 12;

/// Pairs of a prefix and a suffix that may surround an id. Letter case does not matter.
const PAIRS: [(&str, &str); 23] = [
    ("", ","),
    ("", ";"),
    ("\"", "\""),
    ("\\\"", "\\\""),
    ("'", "'"),
    ("`", "`"),
    ("“", "”"),
    ("„", "“"),
    ("‘", "’"),
    ("«", "»"),
    ("{", "}"),
    ("(", ")"),
    ("[", "]"),
    // Mentions of users and channels in Discord.
    ("<@", ">"),
    ("<#", ">"),
    ("<", ">"),
    ("urn:uuid:", ""),
    // String literals of SQL Server and Python.
    ("n'", "'"),
    ("b'", "'"),
    // Items of lists in YAML and Markdown.
    ("- ", ""),
    ("* ", ""),
    // This prefix and the next make a spreadsheet keep a number as text.
    ("=", ""),
    ("'", ""),
];

const HEX_PAIRS: [(&str, &str); 4] = [("0x", ""), ("\\x", ""), ("\\\\x", ""), ("x'", "'")];

/// Removes blanks, quotes, brackets, prefixes and punctuation around an id. Leading zeros, a minus
/// sign and the prefix of a typed id stay, because they are part of some ids. A link to a post yields
/// the id of that post.
///
/// # Example
/// ```
/// use idgen_input::bare;
///
/// for text in ["\"42\",", "{42}", "'42", "=\"42\"", "Long('42')", "'42'::bigint", "id: 42"] {
///     assert_eq!(bare(text).text, "42");
/// }
/// ```
#[must_use]
pub fn bare(text: &str) -> Bare<'_> {
    let found = unwrapped(text);
    let linked = match found.text.contains('/') {
        true => link::id_in(found.text),
        false => link::id_in_urn(found.text),
    };
    linked.map_or(found, |(text, site)| Bare { text, site, ..found })
}

/// Like [`bare`], but does not extract ids from links.
pub(crate) fn unwrapped(text: &str) -> Bare<'_> {
    let mut found = Bare { text: trimmed(text), form: None, label: None, site: None };
    for _ in 0..MAX_WRAPPERS {
        let text = found.text;
        if is_plain(text) {
            break;
        }
        if let Some(digits) = hex_digits(text) {
            return Bare { text: digits, form: Some(Form::Hex), ..found };
        }

        let inner = if let Some((label, value)) = labelled(text) {
            found.label = Some(label);
            Some(value)
        } else {
            without_colour(text)
                .or_else(|| without_type(text))
                .or_else(|| PAIRS.iter().find_map(|pair| between(text, *pair)))
        };
        match inner {
            Some(inner) => found.text = trimmed(inner),
            None => break,
        }
    }
    found
}

/// Like [`bare`], but removes only blanks, the comma of a list, and one pair of quotes.
pub(crate) fn verbatim(text: &str) -> Bare<'_> {
    let text = trimmed(text);
    let text = text.strip_suffix(',').unwrap_or(text);
    let inner = ["\"", "'"].into_iter().find_map(|quote| between(text, (quote, quote)));
    Bare { text: trimmed(inner.unwrap_or(text)), form: None, label: None, site: None }
}

/// Whether the text is a single word that a reader would return unchanged as an id. This test is
/// fast, and may return `false` for some such words.
#[must_use]
pub fn is_plain(text: &str) -> bool {
    match text.as_bytes() {
        [] | [b'-', ..] | [b'0', b'x' | b'X', ..] | b"NULL" | b"null" => false,
        [digits @ .., b'n' | b'L'] if (16..=20).contains(&digits.len()) => false,
        [b'x', digits @ ..] if is_long_number(digits) => false,
        bytes if bytes.len() > MAX_ID_BYTES => false,
        // The compiler tests 16 bytes at once. The last 16 may overlap the others.
        bytes => match bytes.last_chunk::<16>() {
            Some(last) => {
                is_word(last) && bytes.as_chunks::<16>().0.iter().all(|part| is_word(part))
            }
            None => is_word(bytes),
        },
    }
}

/// Whether there are only letters, digits, `-` and `_`. It has no branches, so that it is vectorised.
#[inline(always)]
fn is_word(bytes: &[u8]) -> bool {
    let mut all = true;
    for &byte in bytes {
        let is_letter = (byte | 0x20).wrapping_sub(b'a') < 26;
        all &= is_letter | byte.is_ascii_digit() | (byte == b'-') | (byte == b'_');
    }
    all
}

fn trimmed(text: &str) -> &str {
    text.trim_matches(|edge: char| edge.is_whitespace() || is_invisible(edge))
}

fn between<'a>(text: &'a str, (before, after): (&str, &str)) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(before.len())?;
    start.eq_ignore_ascii_case(before).then(|| rest.strip_suffix(after))?
}

fn hex_digits(text: &str) -> Option<&str> {
    // A leading `0x` is not always a prefix: both characters are also digits in base 32 and
    // base 62. If the whole text is as long as an id in one of those forms, do not treat it as
    // hexadecimal.
    let is_as_long =
        |form: Form| [form.max_width::<u64>(), form.max_width::<u128>()].contains(&text.len());
    if text.starts_with('0') && (is_as_long(Form::Base32) || is_as_long(Form::Base62)) {
        return None;
    }
    let digits = HEX_PAIRS.iter().find_map(|pair| between(text, *pair))?;
    (!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(digits)
}

/// The text without a terminal's colour code at its start or at its end.
fn without_colour(text: &str) -> Option<&str> {
    fn after_code(code: &str) -> Option<&str> {
        let is_parameter = |part: char| part.is_ascii_digit() || part == ';';
        code.strip_prefix('[')?.trim_start_matches(is_parameter).strip_prefix(['m', 'K'])
    }
    if let Some(code) = text.strip_prefix('\x1b') {
        return after_code(code);
    }
    let (before, code) = text.rsplit_once('\x1b')?;
    after_code(code)?.is_empty().then_some(before)
}

/// Splits `order_id=42` and `"id": 42`.
fn labelled(text: &str) -> Option<(&str, &str)> {
    let (label, value) = text.split_once([':', '='])?;
    let label = label.trim_end();
    let label = between(label, ("\"", "\"")).or(between(label, ("'", "'"))).unwrap_or(label);
    is_id_name(label).then_some((label, value))
}

/// The value in `UUID('…')`, `'…'::uuid`, literals such as `123n` and `123L`, and `x123`, which
/// keeps a number as text in the exports of R's rtweet.
fn without_type(text: &str) -> Option<&str> {
    let is_type = |name: &str| {
        name.starts_with(|first: char| first.is_ascii_alphabetic())
            && name.chars().all(|part| part.is_ascii_alphanumeric() || "._".contains(part))
    };
    if let Some((name, value)) = text.strip_suffix(')').and_then(|call| call.split_once('(')) {
        return is_type(name.trim_start_matches("new ")).then_some(value);
    }
    if let Some((value, name)) = text.rsplit_once(':') {
        let value = value.strip_suffix(':')?;
        return is_type(name).then_some(value);
    }

    // Such a letter could also be a digit of an id, for example in base 62. So remove it only beside
    // 16 to 20 decimal digits. The text then has 17 to 21 characters, and no text form with letters
    // has ids of that length.
    let rest = text.strip_suffix(['n', 'L']).or(text.strip_prefix('x'))?;
    is_long_number(rest.as_bytes()).then_some(rest)
}

fn is_long_number(digits: &[u8]) -> bool {
    (16..=20).contains(&digits.len()) && digits.iter().all(u8::is_ascii_digit)
}
