//! Reads an id of a known scheme in each notation that input.md lists.

use idgen::clock::{Clock, SystemClock};
use idgen::text::Form;
use idgen::{ParseIdError, Scheme};
use idgen_guess::{Format, Spelling, Text};

use crate::input::Id;

/// Why a text gives no id.
pub(crate) enum Unread {
    /// It has as many digits as a hex id, and begins with a zero.
    MayBeHex,
    Invalid(ParseIdError),
}

/// Parses an id in its scheme's form. It also accepts what cannot be mistaken for another id: numbers
/// as databases and spreadsheets print them, the UUID form and hex for 128-bit ids, and Instagram's
/// own notations.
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
    // A file may change a built-in scheme, and keep its name.
    let has_layout = |it: &&Format| it.scheme.is_some_and(|known| known.layout == scheme.layout);
    let known = idgen_guess::find(scheme.name.as_str()).filter(has_layout);
    let format = known.copied().unwrap_or(Format::of(*scheme));
    let forms = [form, Form::Uuid, Form::Hex];
    let forms = if scheme.layout.width() == 128 { &forms[..] } else { &forms[..1] };
    let read = |form| idgen_guess::read(&format, Text { id, form }, SystemClock.wall());
    let own = || {
        let is_own = |it: Spelling| matches!(it, Spelling::Base64 | Spelling::WithUser);
        read(None).filter(|it| form == Form::Decimal && is_own(it.spelling))
    };
    forms.iter().find_map(|form| read(Some(*form))).or_else(own)?.word
}
