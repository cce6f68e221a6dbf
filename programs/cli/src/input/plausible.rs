//! Guesses the scheme of a set of ids, for commands that read all their ids with the same scheme.

use idgen::clock::{Clock, SystemClock};
use idgen::text::Form;
use idgen::{Scheme, UnixTime};
use idgen_guess::{Format, Guesser, Spelling, Swap, Text, Verdict};

/// The most probable format of a set of ids.
pub(crate) struct SetGuess {
    pub(crate) name: &'static str,
    /// `None` for a format that can only be inspected.
    pub(crate) scheme: Option<Scheme>,
    pub(crate) form: Option<Form>,
    pub(crate) probability: f64,
    /// A message for the user that names the guessed format and says how certain it is.
    pub(crate) sentence: String,
    /// The other formats that occur among the ids, each with its number of ids.
    pub(crate) others: Vec<(&'static str, usize)>,
}

/// Guesses one scheme for all these ids. Returns `None` if no format fits any of them.
///
/// Each id comes with its text form, if that is known. `form` applies to the ids without a known
/// form.
pub(crate) fn guess_set(
    ids: &[(String, Option<Form>)],
    form: Option<Form>,
    now: UnixTime,
) -> Option<SetGuess> {
    let texts: Vec<_> = ids.iter().map(|(id, own)| Text { id, form: own.or(form) }).collect();
    let Verdict { format, spelling, certainty, others, .. } = Guesser::at(now).verdict(&texts)?;

    let name = format.name();
    let plural = if ids.len() == 1 { "" } else { "s" };
    let mut sentence = format!("guessed from {} id{plural}: {name}, {certainty}", ids.len());
    // Choose a scheme that can parse the ids as they are written. UUIDs with swapped bytes need the
    // general scheme `uuid`, and Unix times need `number`.
    let general = |name| idgen_guess::find(name)?.scheme;
    let scheme = match spelling {
        Spelling::Form(_) => format.scheme,
        Spelling::Swapped(swap, _) => {
            sentence += &format!("; {}", swap.explanation());
            general("uuid")
        }
        _ if name == "unix-time" => general("number"),
        _ => None,
    };

    let form = spelling.form();
    Some(SetGuess { name, scheme, form, probability: certainty.probability, sentence, others })
}

/// Returns advice on restoring the byte order, if the ids look like UUIDs with swapped bytes.
pub(crate) fn swap_advice(ids: &[Text<'_>]) -> Option<String> {
    let verdict = Guesser::at(SystemClock.wall()).only(Format::is_uuid).verdict(ids)?;
    let Spelling::Swapped(swap, _) = verdict.spelling else { return None };
    Some(advice_for(swap))
}

/// Returns advice on restoring UUIDs whose bytes are in this order.
pub(crate) fn advice_for(swap: Swap) -> String {
    let order = swap.name();
    format!("the bytes look swapped; restore them with `idgen convert --from-bytes {order}`")
}

/// Returns the name of an id's scheme, if the guess is likely and the id is in that scheme's own
/// text form.
pub(crate) fn likely_scheme(id: &str) -> Option<String> {
    let verdict = Guesser::at(SystemClock.wall()).verdict(&[id.into()])?;
    let is_native = verdict.spelling == Spelling::Form(verdict.format.scheme?.text);
    (is_native && verdict.certainty.is_likely()).then(|| verdict.format.name().into())
}

/// Returns advice to run `idgen inspect`, if the argument looks like an id.
pub(crate) fn inspect_hint(argument: &str) -> Option<String> {
    let digits = argument.matches(char::is_numeric).count();
    let is_id = idgen::input::is_plain(argument)
        && argument.len() >= 10
        && digits >= 2
        && !Guesser::at(SystemClock.wall()).rank(argument.into()).is_empty();
    is_id.then(|| format!("to check and decode an id, run `idgen inspect {argument}`"))
}

/// Returns whether an argument looks like a path, such as `orders.csv` or `./ids`.
pub(crate) fn looks_like_file(text: &str) -> bool {
    let is_extension = |end: &str| end.len() <= 7 && end.starts_with(char::is_alphabetic);
    let has_extension = text.rsplit_once('.').is_some_and(|(_, end)| is_extension(end));
    let has_folder = ["/", "./", "../", "~/"].iter().any(|start| text.starts_with(start));
    (has_extension || has_folder) && !text.contains([' ', '@']) && !text.contains("://")
}

/// Describes the damage, if a string looks like a damaged UUID, ULID or ObjectId.
pub(crate) fn damage(text: &str) -> Option<String> {
    // Skip a prefix such as `req-`. Unlike the first group of a UUID, it is short and not hex.
    let text = match text.split_once(['_', '-']) {
        Some((prefix, id)) if prefix.len() < 8 && !is_hex(prefix) => id,
        _ => text,
    };

    let groups: Vec<_> = text.split('-').map(str::len).collect();
    let digits = text.replace('-', "");
    let length = digits.len();
    let has_letter = digits.contains(char::is_alphabetic);

    let is_grouped = matches!(*groups, [8, 4, 4, ..] | [_, 4, 4, 4, 12]);
    let is_like_uuid = is_grouped || (has_letter && matches!(length, 28..=36));
    if is_hex(&digits) && is_like_uuid && length != 32 && length <= 36 {
        return Some(format!("it has {length} hex digits, and a UUID has 32"));
    }

    let bad_digits = digits.matches(|digit| !is_hex_digit(digit)).count();
    if groups == [8, 4, 4, 4, 12] && bad_digits == 1 {
        return Some("it is grouped like a UUID, but one character is not a hex digit".into());
    }

    let is_base32 =
        |byte: u8| matches!(byte, b'0'..=b'9' | b'A'..=b'Z') && !b"ILOU".contains(&byte);
    let is_like_ulid = has_letter && text.starts_with("01") && text.bytes().all(is_base32);
    if is_like_ulid && matches!(length, 20..=25 | 27 | 28) {
        return Some(format!("it has {length} characters, and a ULID has 26"));
    }

    let is_like_object_id = has_letter && is_hex(text) && text.starts_with(['5', '6']);
    if is_like_object_id && matches!(length, 22 | 23) {
        return Some(format!("it has {length} hex digits, and an ObjectId has 24"));
    }
    None
}

fn is_hex(text: &str) -> bool {
    text.chars().all(is_hex_digit)
}

fn is_hex_digit(character: char) -> bool {
    character.is_ascii_hexdigit()
}
