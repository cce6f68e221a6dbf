//! Finds every integer that a string may encode: in decimal, in hex, with swapped bytes, and so on.

use std::ops::Deref;

use idgen_core::text::Form;
use idgen_core::{Word, typed};
use idgen_input::prefixed;

use crate::codec::{SHORTCODE, media_and_user};
use crate::habits::count_cost;
use crate::uuid::Swap;

/// The text of an id, without quotes or other wrappers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Text<'t> {
    /// The characters of the id.
    pub id: &'t str,
    /// Its form, if that is known. No other form is tried then.
    pub form: Option<Form>,
}

impl<'t> From<&'t str> for Text<'t> {
    fn from(id: &'t str) -> Self {
        Self { id, form: None }
    }
}

/// How an id was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Spelling {
    /// In one of idgen's text forms, such as decimal or hex.
    Form(Form),
    /// As a UUID with its bytes in another order.
    Swapped(Swap, Form),
    /// In base 64, as in Instagram's URLs.
    Base64,
    /// In a notation that belongs to the id format itself. This is the only spelling for formats
    /// that have no bit layout.
    Native,
    /// In decimal, followed by `_` and the id of a user, as Instagram's API writes media ids.
    WithUser,
}

impl Spelling {
    /// The text form; `None` for the other spellings.
    #[must_use]
    pub const fn form(self) -> Option<Form> {
        match self {
            Self::Form(form) | Self::Swapped(_, form) => Some(form),
            Self::Base64 | Self::Native | Self::WithUser => None,
        }
    }

    /// Returns `base64`, `native`, `media_user`, or the name of the text form, such as `hex`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Form(form) | Self::Swapped(_, form) => form.name(),
            Self::Base64 => "base64",
            Self::Native => "native",
            Self::WithUser => "media_user",
        }
    }
}

/// An integer that a text may encode, and how it was written.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Spelled {
    pub(crate) word: u128,
    pub(crate) width: u8,
    pub(crate) spelling: Spelling,
    /// Whether the text form was given by the caller, or implied by the prefix of a typed id. If
    /// so, we do not rank an id format lower just because it is rarely written in that form.
    pub(crate) is_form_known: bool,
    /// A penalty for leading zeros and other padding, in bits. A higher penalty makes this
    /// interpretation of the text rank lower.
    pub(crate) cost: f64,
    /// Whether a spreadsheet or JavaScript may have changed the last digits.
    pub(crate) looks_rounded: bool,
}

/// All integers that a text may encode.
pub(crate) enum Words {
    /// A UUID as written, and with each [`Swap`] undone. This common case needs no allocation.
    OfUuid([Spelled; 4]),
    /// A decimal number as an integer of 64 bits, and of 128. It needs no allocation either.
    OfNumber([Spelled; 2]),
    Any(Vec<Spelled>),
}

impl Deref for Words {
    type Target = [Spelled];

    fn deref(&self) -> &[Spelled] {
        match self {
            Self::OfUuid(words) => words,
            Self::OfNumber(words) => words,
            Self::Any(words) => words,
        }
    }
}

impl<'t> Text<'t> {
    /// The prefix before an id, such as `order` in `order_01h455vb4pex5vsknk084sn02q`, or `req`
    /// before a hyphen and a UUID.
    #[must_use]
    pub fn prefix(self) -> Option<&'t str> {
        self.typed_prefix().or_else(|| Some(prefixed(self.id)?.0))
    }

    fn typed_prefix(self) -> Option<&'t str> {
        let (prefix, _) = self.id.rsplit_once('_')?;
        let fits = typed::decode::<u64>(self.id).is_ok() || typed::decode::<u128>(self.id).is_ok();
        fits.then_some(prefix)
    }

    /// All integers that the text may encode.
    pub(crate) fn words(self) -> Words {
        if let Some(words) = self.words_of_number() {
            return Words::OfNumber(words);
        }
        match self.words_of_uuid() {
            Some(words) => Words::OfUuid(words),
            None => Words::Any(self.words_in_every_form()),
        }
    }

    /// The fast path of [`words`](Self::words) for a snowflake. No other form has 17 to 19 digits.
    fn words_of_number(self) -> Option<[Spelled; 2]> {
        let is_usual = (17..=19).contains(&self.id.len()) && !self.id.starts_with('0');
        if !is_usual || self.form.is_some_and(|form| form != Form::Decimal) {
            return None;
        }
        let word = decoded::<u64>(Form::Decimal, self.id)?.into();

        let narrow = Spelled {
            word,
            width: 64,
            spelling: Spelling::Form(Form::Decimal),
            is_form_known: self.form.is_some(),
            cost: 0.0,
            looks_rounded: looks_rounded(word),
        };
        Some([narrow, Spelled { width: 128, ..narrow }])
    }

    /// The fast path of [`words`](Self::words) for an ordinary UUID, which fits no other form.
    fn words_of_uuid(self) -> Option<[Spelled; 4]> {
        if self.form.is_some_and(|form| form != Form::Uuid) {
            return None;
        }
        let word = decoded::<u128>(Form::Uuid, self.id).filter(|word| word >> 64 != 0)?;

        let written = Spelled {
            word,
            width: 128,
            spelling: Spelling::Form(Form::Uuid),
            is_form_known: self.form.is_some(),
            cost: 0.0,
            looks_rounded: false,
        };
        let [microsoft, mysql, java] = Swap::ALL.map(|swap| Spelled {
            word: swap.undo(word),
            spelling: Spelling::Swapped(swap, Form::Uuid),
            ..written
        });
        Some([written, microsoft, mysql, java])
    }

    fn words_in_every_form(self) -> Vec<Spelled> {
        let (id, known_form) = match self.typed_prefix() {
            Some(prefix) => (&self.id[prefix.len() + 1..], Some(Form::Base32)),
            None => (prefixed(self.id).map_or(self.id, |(_, id, _)| id), self.form),
        };
        let is_digits = id.bytes().all(|byte| byte.is_ascii_digit());

        let mut words = Vec::new();
        let mut add = |word, width, spelling, cost| {
            let looks_rounded = spelling == Spelling::Form(Form::Decimal) && looks_rounded(word);
            words.push(Spelled {
                word,
                width,
                spelling,
                is_form_known: known_form.is_some(),
                cost,
                looks_rounded,
            });
        };

        let is_possible = |form: &Form| known_form.is_none_or(|known_form| known_form == *form);
        for form in Form::ALL.into_iter().filter(is_possible) {
            let canonical = match form {
                Form::Decimal if is_digits && !id.starts_with('0') => None,
                Form::Decimal if id.bytes().any(|byte| byte.is_ascii_alphabetic()) => continue,
                Form::Decimal => idgen_input::decimal(id).ok().flatten(),
                // Programs print 0x1f without leading zeros.
                Form::Hex if known_form.is_some() && !id.is_empty() => Some(format!("{id:0>16}")),
                _ => None,
            };
            let digits = canonical.as_deref().unwrap_or(id);
            let cost = id.len().saturating_sub(digits.len()) as f64;

            if let Some(word) = decoded::<u64>(form, digits) {
                add(word.into(), 64, Spelling::Form(form), cost);
            }
            let Some(word) = decoded::<u128>(form, digits) else { continue };
            add(word, 128, Spelling::Form(form), cost);
            if matches!(form, Form::Hex | Form::Uuid) {
                for swap in Swap::ALL {
                    add(swap.undo(word), 128, Spelling::Swapped(swap, form), cost);
                }
            }
        }

        if known_form.is_none()
            && (9..=11).contains(&id.len())
            && let Some((word, _)) = SHORTCODE.parse(id)
        {
            add(word, 64, Spelling::Base64, 0.0);
        }
        if known_form.is_none()
            && let Some((media, user)) = media_and_user(id)
        {
            add(media.into(), 64, Spelling::WithUser, count_cost(user));
        }
        words
    }
}

/// Decodes digits. It checks their number first, because the decoder is slow to explain a failure.
#[inline(always)]
pub(crate) fn decoded<W: Word>(form: Form, digits: &str) -> Option<W> {
    form.width::<W>().is_none_or(|width| width == digits.len()).then(|| form.decode(digits).ok())?
}

/// Whether the number seems to have been rounded by a program that stores numbers as `f64`.
///
/// Such a program prints just enough digits to identify the `f64`, and fills up with zeros. For
/// example, JavaScript prints 1541815603606036480 as 1541815603606036500. So we look for a number
/// that no `f64` can hold exactly, but that is the printed form of the nearest `f64`.
///
/// This also catches numbers that a spreadsheet cut to 15 digits. Numbers with fewer than 18 digits
/// are never reported, because too many correct ids would match by chance.
fn looks_rounded(number: u128) -> bool {
    let significant_bits = (number >> number.trailing_zeros().min(127)).checked_ilog2();
    number >= 10_u128.pow(17)
        && number.is_multiple_of(100)
        && significant_bits >= Some(f64::MANTISSA_DIGITS)
        && (number as f64).to_string() == number.to_string()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn prop_the_fast_path_for_numbers_finds_the_same_words(
            id in "[-+]?[0-9]{14,19}(00|[0-9_a]{1,2})",
            form in proptest::option::of(proptest::sample::select(&Form::ALL[..])),
        ) {
            let text = Text { id: &id, form };
            prop_assert_eq!(text.words().to_vec(), text.words_in_every_form());
        }

        #[test]
        fn prop_the_fast_path_for_uuids_finds_the_same_words(
            id in "(0{8}-0{4}-0{4}|[0-9]{8}-0{4}-[0-9]{4}|[0-9a-fA-F]{8}(-[0-9a-f]{4}){2})-[0-9]{4}-[0-9]{12}",
            form in proptest::option::of(proptest::sample::select(&Form::ALL[..])),
        ) {
            let text = Text { id: &id, form };
            prop_assert_eq!(text.words().to_vec(), text.words_in_every_form());
        }
    }
}
