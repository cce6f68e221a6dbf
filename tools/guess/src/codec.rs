//! Reads and writes ids in notations that `idgen-core` has no text form for, such as those of
//! ObjectIds and short UUIDs. This crate's decoders use these codecs, and so do `idgen convert`,
//! `range` and `verify`.

use std::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};
use idgen_instagram::Instagram;
use idgen_uuid::AnyUuid;

use crate::radix::{Alphabet, BASE36, BASE62, BASE64_URL, HEX, bits};
use crate::uuid::version;

/// Reads and writes the ids of one system, or one way to write UUIDs.
///
/// An id is a pair: a *word* in the layout of [`scheme`](Self::scheme), and a *tail*. The tail holds
/// the lowest 32 bits of a KSUID, which has 160 bits. It is 0 in all other ids.
///
/// # Example
/// ```
/// let codec = idgen_guess::Codec::find("flickr58").unwrap();
/// let (word, tail) = codec.parse("8Xh3k5zY9t2rfTvXQCM9KH").unwrap();
/// assert_eq!(word, 0x4067c358_4ee2_47f8_9a94_e3e8ab73738f);
/// assert_eq!(codec.write(word, tail), "8Xh3k5zY9t2rfTvXQCM9KH");
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Codec {
    /// The name, such as `objectid` or `base64url`.
    pub name: &'static str,
    /// What the ids are.
    pub about: &'static str,
    /// The layout and the timebase of the words.
    pub scheme: Scheme,
    alphabet: &'static Alphabet,
    /// The number of digits. A shortcode may have fewer, because it has no leading zeros.
    length: usize,
    /// The number of bits in the id, and the number of zero bits that follow them in the text.
    bits: u32,
    padding: u32,
    /// What follows the digits. It is optional when parsing.
    suffix: &'static str,
}

static ALL: [&Codec; 13] = [
    &OBJECT_ID, &KSUID, &XID, &FIREBASE, &TID, &SCRU128, &SPOTIFY, &YOUTUBE, &SHORTCODE,
    &BASE64URL, &BASE64, &BASE57, &FLICKR58,
];

const SECONDS: Timebase = Timebase::new(UnixTime::EPOCH, Duration::from_secs(1));
const MILLIS: Timebase = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));

/// Seconds, a value for each process, and a counter.
const COUNTED: &[Field] =
    &[unused(32), tick(32), Field::new(Kind::Node, 40), Field::new(Kind::Sequence, 24)];

pub(crate) static OBJECT_ID: Codec =
    Codec::own("objectid", "MongoDB's ObjectIds", &HEX, 24, COUNTED).timed(SECONDS);

pub(crate) static KSUID: Codec = Codec {
    bits: 160,
    ..Codec::own("ksuid", "KSUIDs", &BASE62, 27, &[tick(32), high(32), low(64)])
        .timed(Timebase::new(UnixTime::from_seconds(1_400_000_000), Duration::from_secs(1)))
};

pub(crate) static XID: Codec = Codec {
    padding: 4,
    ..Codec::own("xid", "XIDs", &Alphabet::new(b"0123456789abcdefghijklmnopqrstuv"), 20, COUNTED)
        .timed(SECONDS)
};

pub(crate) static FIREBASE: Codec = Codec::own(
    "firebase",
    "Firebase's push ids",
    &Alphabet::new(b"-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz"),
    20,
    &[unused(8), tick(48), high(8), low(64)],
)
.timed(MILLIS);

pub(crate) static TID: Codec = Codec::own(
    "tid",
    "TIDs of the AT Protocol",
    &Alphabet::new(b"234567abcdefghijklmnopqrstuvwxyz"),
    13,
    &[tick(54), Field::new(Kind::Node, 10)],
)
.timed(Timebase::new(UnixTime::EPOCH, Duration::from_micros(1)));

pub(crate) static SCRU128: Codec =
    Codec::own("scru128", "SCRU128 ids", &BASE36.in_any_case(), 25, &[tick(48), high(16), low(64)])
        .timed(MILLIS);

pub(crate) static SPOTIFY: Codec = Codec::own(
    "spotify",
    "Spotify's ids",
    &Alphabet::new(b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"),
    22,
    &[high(64), low(64)],
);

pub(crate) static YOUTUBE: Codec =
    Codec { padding: 2, ..Codec::own("youtube", "YouTube's videos", &BASE64_URL, 11, &[low(64)]) };

pub(crate) static SHORTCODE: Codec = Codec {
    scheme: Scheme::of::<Instagram>(),
    length: 11,
    bits: 64,
    ..Codec::of_uuids("shortcode", "Instagram's ids as in its links", &BASE64_URL)
};

pub(crate) static BASE64URL: Codec = Codec {
    padding: 4,
    ..Codec::of_uuids("base64url", "128 bits in base 64 with - and _", &BASE64_URL.with(b"+/"))
};

static BASE64: Codec = Codec {
    padding: 4,
    suffix: "==",
    ..Codec::of_uuids(
        "base64",
        "128 bits in base 64 with +, / and ==",
        &Alphabet::new(b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")
            .with(b"-_"),
    )
};

pub(crate) static BASE57: Codec = Codec::of_uuids(
    "base57",
    "short UUIDs of the Python package shortuuid",
    &Alphabet::new(b"23456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"),
);

pub(crate) static FLICKR58: Codec = Codec::of_uuids(
    "flickr58",
    "short UUIDs of the npm package short-uuid: base 58 with lower case first",
    &Alphabet::new(b"123456789abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ"),
);

impl Codec {
    /// All codecs.
    pub fn all() -> impl Iterator<Item = &'static Self> {
        ALL.into_iter()
    }

    /// The codec with this name.
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Self> {
        Self::all().find(|codec| codec.name == name)
    }

    /// Returns the two codecs of short UUIDs, each with the number of texts that it reads as UUIDs
    /// of a usual version. The one with more comes first.
    #[must_use]
    pub fn of_short_uuids(texts: &[&str]) -> [(&'static Self, usize); 2] {
        let mut counted = [&BASE57, &FLICKR58].map(|codec| {
            let words = texts.iter().filter_map(|text| codec.parse(text));
            (codec, words.filter(|&(word, _)| is_usual_uuid(word)).count())
        });
        counted.sort_by_key(|&(_, count)| std::cmp::Reverse(count));
        counted
    }

    /// Whether this is only another way to write the ids of a scheme, as a text form is.
    #[must_use]
    pub fn is_form(&self) -> bool {
        self.scheme.name.as_str() != self.name
    }

    /// Whether the ids have a tail.
    #[must_use]
    pub const fn has_tail(&self) -> bool {
        self.bits > 128
    }

    /// Whether the texts sort bytewise as their ids do.
    #[must_use]
    pub fn sorts(&self) -> bool {
        self.alphabet.digits.is_sorted()
    }

    /// Whether upper and lower case are different digits.
    #[must_use]
    pub fn has_cases(&self) -> bool {
        self.alphabet.digits.contains(&b'A')
    }

    /// The codec that writes the same ids in hex, with two digits for each byte.
    #[must_use]
    pub const fn in_hex(&self) -> Self {
        Self { alphabet: &HEX, length: self.bits as usize / 4, padding: 0, suffix: "", ..*self }
    }

    /// Reads the word and the tail of an id; `None` if the string is not such an id.
    #[must_use]
    pub fn parse(&self, text: &str) -> Option<(u128, u32)> {
        let is_base64 = self.padding == 4 && self.bits == 128;
        let digits = if is_base64 { text.strip_suffix("==").unwrap_or(text) } else { text };
        if digits.len() != self.length && !(self.is_short() && (1..11).contains(&digits.len())) {
            return None;
        }

        // The number has up to 162 bits: `low` has the lowest 64, and `high` the others.
        let base = self.alphabet.digits.len() as u128;
        let mut high = 0_u128;
        let mut low = 0_u64;
        for byte in digits.bytes() {
            let sum = u128::from(low) * base + u128::from(self.alphabet.value(byte)?);
            high = high * base + (sum >> 64);
            low = bits(sum, 0, 64);
        }
        if high >> (self.bits + self.padding - 64) != 0 || low.trailing_zeros() < self.padding {
            return None;
        }

        let shift = self.shift();
        let tail = u32::try_from((low & !(u64::MAX << shift)) >> self.padding).ok()?;
        Some(((high << (64 - shift)) | u128::from(low >> shift), tail))
    }

    /// Writes an id. Its word must fit the layout of [`scheme`](Self::scheme). The tail is ignored
    /// if the ids have none.
    #[must_use]
    pub fn write(&self, word: u128, tail: u32) -> String {
        /// Each long division yields this many digits. 64^5 fits in 32 bits.
        const DIGITS: u32 = 5;

        // Split the number into 32-bit limbs, the most significant first.
        let tail = if self.has_tail() { tail } else { 0 };
        let low = (word << self.shift()) | u128::from(tail);
        let top = word.checked_shr(128 - self.shift()).unwrap_or(0);
        let [a, b, c, d] = [96, 64, 32, 0].map(|at| bits(low, at, 32));
        let mut limbs = [bits(top, 0, 32), a, b, c, d];

        // Divide it repeatedly. Each remainder yields a group of digits, from right to left.
        let base = self.alphabet.digits.len() as u64;
        let divisor = base.pow(DIGITS);
        let mut text = vec![0; self.length];
        for group in text.rchunks_mut(DIGITS as usize) {
            let mut rest = 0;
            for limb in &mut limbs {
                let both = (rest << 32) | *limb;
                *limb = both / divisor;
                rest = both % divisor;
            }
            for digit in group.iter_mut().rev() {
                *digit = self.alphabet.digits[usize::try_from(rest % base).unwrap_or(0)];
                rest /= base;
            }
        }

        let zero = self.alphabet.digits[0];
        let zeros = text.iter().take_while(|&&digit| digit == zero && self.is_short()).count();
        String::from_utf8_lossy(&text[zeros.min(self.length - 1)..]).into_owned() + self.suffix
    }

    /// The number of bits in the text below the word.
    const fn shift(&self) -> u32 {
        self.padding + self.bits.saturating_sub(128)
    }

    /// Returns whether this is the codec of Instagram's shortcodes, which omit leading zeros.
    fn is_short(&self) -> bool {
        self.length == SHORTCODE.length && self.padding == 0
    }

    const fn of_uuids(
        name: &'static str,
        about: &'static str,
        alphabet: &'static Alphabet,
    ) -> Self {
        let scheme = Scheme::of::<AnyUuid>();
        Self { name, about, scheme, alphabet, length: 22, bits: 128, padding: 0, suffix: "" }
    }

    /// The ids of another system, with these fields.
    const fn own(
        name: &'static str,
        about: &'static str,
        alphabet: &'static Alphabet,
        length: usize,
        fields: &[Field],
    ) -> Self {
        let layout = Layout::new(if length > 13 { 128 } else { 64 }, fields);
        let scheme = Scheme { name: Name::new(name), layout, timebase: None, text: Form::Hex };
        Self {
            scheme,
            length,
            bits: layout.significant_bits(),
            ..Self::of_uuids(name, about, alphabet)
        }
    }

    const fn timed(mut self, timebase: Timebase) -> Self {
        self.scheme.timebase = Some(timebase);
        self
    }
}

/// Whether the word is a UUID of version 1, 4, 5 or 7. One in 16 random words is.
#[must_use]
pub fn is_usual_uuid(word: u128) -> bool {
    matches!(version(word), Some(1 | 4 | 5 | 7))
}

/// Splits an id of Instagram's API, such as `2277033926878261772_1903424587`, into the ids of the
/// media and of its owner. The lengths exclude Facebook's pairs of page and post.
///
/// Source: the PyPI package instagrapi, function `media_id`.
pub(crate) fn media_and_user(text: &str) -> Option<(u64, u64)> {
    let (media, user) = text.split_once('_')?;
    let number = |digits| Form::Decimal.decode(digits).ok();
    let has_usual_lengths = media.len() >= 17 && user.len() <= 13;
    if has_usual_lengths { number(media).zip(number(user)) } else { None }
}

const fn tick(bits: u8) -> Field {
    Field::new(Kind::Tick, bits)
}

const fn unused(bits: u8) -> Field {
    Field::new(Kind::Unused, bits)
}

const fn high(bits: u8) -> Field {
    Field::new(Kind::Random, bits).named("random_high")
}

const fn low(bits: u8) -> Field {
    Field::new(Kind::Random, bits)
}
