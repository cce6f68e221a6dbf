//! Parses an id of a known scheme in any notation that `docs/reference/input.md` lists.

use idgen::clock::{Clock, SystemClock};
use idgen::input::decimal;
use idgen::text::Form;
use idgen::{ParseIdError, Scheme};
use idgen_guess::{Format, Spelling, Text};

use crate::input::Id;

/// Why a string could not be parsed as an id.
pub(crate) enum Unread {
    /// The string has as many digits as a hex id and begins with a zero, so it could be hex or
    /// decimal.
    MayBeHex,
    Invalid(ParseIdError),
}

/// Parses an id in its scheme's text form. Also accepts notations that cannot be mistaken for
/// another id: numbers as databases and spreadsheets print them, the UUID form and hex for 128-bit
/// ids, decimal for TSIDs, and Instagram's own notations.
///
/// `is_decimal` says that the user has ruled out hex.
pub(crate) fn word_of(id: &Id, scheme: &Scheme, is_decimal: bool) -> Result<u128, Unread> {
    let form = id.form.unwrap_or(scheme.text);
    scheme.parse_as(&id.text, form).or_else(|error| {
        if form == Form::Decimal && !is_decimal && Form::Hex.decode::<u64>(&id.text).is_ok() {
            return Err(Unread::MayBeHex);
        }
        in_other_notation(&id.text, scheme, form).ok_or(Unread::Invalid(error))
    })
}

fn in_other_notation(id: &str, scheme: &Scheme, form: Form) -> Option<u128> {
    let is_wide = scheme.layout.width() == 128;
    let is_instagram = form == Form::Decimal && scheme.name.as_str() == "instagram";
    let digits = decimal(id).ok().flatten();

    // Databases hold TSIDs as numbers. With over 16 digits, those can be neither base 32 nor hex.
    if form == Form::Base32
        && !is_wide
        && let Some(digits) = digits.as_ref().filter(|digits| digits.len() > 16)
    {
        return scheme.parse_as(digits, Form::Decimal).ok();
    }

    // The search below is slow, so first rule out what no notation fits.
    let may_be_hex = form == Form::Hex || (is_wide && matches!(id.len(), 32 | 36));
    if !(may_be_hex || is_instagram || digits.is_some() || Text::from(id).prefix().is_some()) {
        return None;
    }

    // A configuration file can change a built-in scheme's layout and keep its name, so compare
    // both.
    let has_layout =
        |format: &&Format| format.scheme.is_some_and(|known| known.layout == scheme.layout);
    let known = idgen_guess::find(scheme.name.as_str()).filter(has_layout);
    let format = known.copied().unwrap_or(Format::of(*scheme));

    let forms = [form, Form::Uuid, Form::Hex];
    let forms = if is_wide { &forms[..] } else { &forms[..1] };
    let read = |form| idgen_guess::read(&format, Text { id, form }, SystemClock.wall());

    let in_instagram_notation = || {
        let reading = is_instagram.then(|| read(None))??;
        matches!(reading.spelling, Spelling::Base64 | Spelling::WithUser).then_some(reading)
    };
    forms.iter().find_map(|form| read(Some(*form))).or_else(in_instagram_notation)?.word
}
