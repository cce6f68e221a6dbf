//! Lets `idgen verify` read the ids of other systems.
//!
//! The checker compares 128-bit integers (words). A notation turns an id such as a KSUID or a
//! NanoID into one, by decoding or hashing it.

use std::borrow::Cow;

use idgen::text::Form;
use idgen::{Name, Scheme, UnixTime};
use idgen_guess::{Codec, Format, Spelling, find, is_foreign_id, read};
use idgen_input::{bare, is_plain};
use idgen_verify::{AnyText, Notation};

/// A KSUID has 160 bits: a 128-bit word and a 32-bit tail. Multiplying by this odd number spreads
/// the tail over the word's 96 random bits, so that the tail counts in comparisons.
const SPREAD: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c061;

/// A way to write ids that is not one of idgen's text forms.
#[derive(Clone, Copy, Debug)]
pub enum Written {
    /// Ids that a codec decodes, such as KSUIDs.
    Codec(&'static Codec),
    /// Shortcodes, decimal ids, or decimal ids with the id of a user.
    Instagram(&'static Codec, &'static Format),
    /// Ids that are not numbers, such as NanoIDs. Their hashes are compared.
    Hashed(&'static Format),
    /// Strings that the user wants compared as they are.
    Text,
    /// Strings for which no format was found. Some of them may still be ids of a known format.
    Codes,
}

impl Written {
    /// Returns whether ids with this format name can be read only through a notation.
    #[must_use]
    pub fn is_needed(name: &str) -> bool {
        name == AnyText.name()
            || Codec::find(name).is_some()
            || find(name).is_some_and(|format| format.scheme.is_none())
    }

    /// Chooses the notation for a format, given the `first` ids of the input. Returns `None` if a
    /// text form can read them.
    #[must_use]
    pub fn choose(name: &str, first: &[&str], now: UnixTime) -> Option<Self> {
        let shortcode = Codec::find("shortcode")?;
        let instagram = find("instagram")?;
        let has_no_form = |id: &&str| {
            let spelling = read(instagram, (*id).into(), now).map(|reading| reading.spelling);
            matches!(spelling, Some(Spelling::Base64 | Spelling::WithUser))
        };

        // Both thresholds below are one half: the majority of the first ids decides.
        let [(short, fitting), _] = Codec::of_short_uuids(first);

        match name {
            "text" => Some(Self::Text),
            "instagram"
                if 2 * first.iter().copied().filter(has_no_form).count() < first.len().max(1) =>
            {
                None
            }
            "instagram" | "shortcode" => Some(Self::Instagram(shortcode, instagram)),
            "shortuuid" if 2 * fitting > first.len() => Some(Self::Codec(short)),
            _ => (Codec::find(name).map(Self::Codec))
                .or(find(name).filter(|format| format.scheme.is_none()).map(Self::Hashed)),
        }
    }

    /// Returns the scheme of the words.
    #[must_use]
    pub fn scheme(self) -> Scheme {
        match self {
            Self::Codec(codec) | Self::Instagram(codec, _) => codec.scheme,
            Self::Hashed(format) => Scheme { name: Name::new(format.name()), ..AnyText::SCHEME },
            Self::Text | Self::Codes => AnyText::SCHEME,
        }
    }
}

impl Notation for Written {
    fn name(&self) -> &str {
        match self {
            Self::Codec(codec) => codec.name,
            Self::Instagram(_, format) | Self::Hashed(format) => format.name(),
            Self::Text | Self::Codes => AnyText.name(),
        }
    }

    fn word(&self, text: &str) -> Option<u128> {
        match self {
            Self::Codec(codec) => {
                let (word, tail) = codec.parse(text)?;
                Some(word ^ (u128::from(tail) * SPREAD % (1 << 96)))
            }
            Self::Instagram(codec, _) if (9..=11).contains(&text.len()) => {
                Some(codec.parse(text)?.0)
            }
            Self::Instagram(_, format) => {
                let reading = read(format, text.into(), UnixTime::EPOCH)?;
                let decimal_spellings = [Spelling::WithUser, Spelling::Form(Form::Decimal)];
                if decimal_spellings.contains(&reading.spelling) { reading.word } else { None }
            }
            Self::Hashed(format) if !is_foreign_id(format, text) => None,
            Self::Hashed(_) | Self::Codes => AnyText.word(&canonical(text)),
            Self::Text => AnyText.word(text),
        }
    }

    fn text(&self, word: u128) -> Option<String> {
        match self {
            Self::Codec(codec) => (!codec.has_tail()).then(|| codec.write(word, 0)),
            Self::Instagram(..) => Some(word.to_string()),
            Self::Hashed(_) | Self::Text | Self::Codes => None,
        }
    }
}

/// Normalises the different spellings of a long id to one string. Even if the format was guessed
/// wrongly, a UUID that occurs once in lower case and once in upper case must be found as a
/// duplicate.
fn canonical(text: &str) -> Cow<'_, str> {
    const SHORTEST: usize = 16;
    if text.len() < SHORTEST {
        return text.into();
    }

    let id = bare(text).text;
    let is_hex = id.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    match id.len() {
        36 if is_hex => id.replace('-', "").to_ascii_lowercase().into(),
        24 | 32 if is_hex => id.to_ascii_lowercase().into(),
        26 if Form::Base32.decode::<u128>(id).is_ok() => id.to_ascii_lowercase().into(),
        SHORTEST.. if is_plain(id) && id.contains(char::is_numeric) => id.into(),
        _ => text.into(),
    }
}
