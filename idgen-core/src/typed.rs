//! Typed ids: ids of one entity that cannot be mistaken for ids of another. Their texts start with
//! a prefix that names the entity.
//!
//! For every scheme the text has the form of the TypeID specification:
//! `order_01h455vb4pex5vsknk084sn02q`. The part after the underscore is Crockford's base 32 in
//! lower case. It has a fixed width, 13 characters for 64 bits and 26 for 128, so texts with the
//! same prefix sort as the ids do. Parsing is strict: it accepts no upper case, and no i, l, o or
//! u.
//!
//! # Source
//! The TypeID specification, version 0.3.0, <https://github.com/jetify-com/typeid/tree/main/spec>.

use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::marker::PhantomData;
use core::ops::Deref;
use core::str::FromStr;

use crate::layout::WordError;
use crate::text::{Form, ParseError, ascii};
use crate::wraps::wraps;
use crate::{Id, IdScheme, Scheme, Word};

/// Longest prefix, in bytes.
const MAX_PREFIX: usize = 63;

/// Longest text: a prefix, the underscore, and the digits of 128 bits.
const MAX_TEXT: usize = MAX_PREFIX + 1 + 26;

/// An entity: the kind of thing that an id identifies, such as an order or a user.
///
/// # Example
/// ```
/// enum Order {}
///
/// impl idgen_core::typed::Entity for Order {
///     const PREFIX: &'static str = "order";
/// }
/// ```
pub trait Entity: 'static {
    /// The prefix of the ids' texts. It must follow the rules of [`Prefix`]; otherwise the type
    /// does not compile.
    const PREFIX: &'static str;
}

/// An id of the entity `E` in the scheme `S`.
///
/// Ids of different entities cannot be compared or converted into each other. Parsing fails if the
/// text has another entity's prefix. Ids of the same entity compare like plain [`Id`]s.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # struct Snowflake;
/// # impl IdScheme for Snowflake {
/// #     type Word = u64;
/// #     const NAME: &'static str = "snowflake";
/// #     const LAYOUT: Layout = Layout::new(64, &[
/// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
/// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
/// #     const TIMEBASE: Option<Timebase> = None;
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// use idgen_core::typed::{Entity, TypedId};
///
/// enum Order {}
/// impl Entity for Order {
///     const PREFIX: &'static str = "order";
/// }
/// type OrderId = TypedId<Order, Snowflake>;
///
/// let order = OrderId::new("1541815603606036480".parse()?);
/// assert_eq!(order.to_string(), "order_1asd13xh1f800");
/// assert_eq!("order_1asd13xh1f800".parse(), Ok(order));
/// assert!("user_1asd13xh1f800".parse::<OrderId>().is_err());
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
///
/// A user's id is not accepted as an order's id:
///
/// ```compile_fail,E0308
/// # use idgen_core::{IdScheme, Timebase, layout::{Field, Kind, Layout}, text::Form};
/// # use idgen_core::typed::{Entity, TypedId};
/// # struct Plain;
/// # impl IdScheme for Plain {
/// #     type Word = u64;
/// #     const NAME: &'static str = "plain";
/// #     const LAYOUT: Layout = Layout::new(64, &[Field::new(Kind::Data, 64)]);
/// #     const TIMEBASE: Option<Timebase> = None;
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// # enum Order {}
/// # impl Entity for Order { const PREFIX: &'static str = "order"; }
/// # enum User {}
/// # impl Entity for User { const PREFIX: &'static str = "user"; }
/// fn cancel(order: TypedId<Order, Plain>) {}
///
/// let user: TypedId<User, Plain> = "user_0000000000007".parse().unwrap();
/// cancel(user);
/// ```
#[cfg_attr(
    any(feature = "diesel-mysql", feature = "diesel-postgres", feature = "diesel-sqlite"),
    derive(diesel::expression::AsExpression, diesel::deserialize::FromSqlRow),
    diesel(sql_type = diesel::sql_types::BigInt, sql_type = diesel::sql_types::Binary)
)]
#[cfg_attr(
    feature = "diesel-mysql",
    diesel(sql_type = diesel::sql_types::Unsigned<diesel::sql_types::BigInt>)
)]
#[cfg_attr(feature = "diesel-postgres", diesel(sql_type = diesel::sql_types::Uuid))]
#[repr(transparent)]
pub struct TypedId<E: Entity, S: IdScheme> {
    pub(crate) id: Id<S>,
    entity: PhantomData<fn() -> E>,
}

impl<E: Entity, S: IdScheme> TypedId<E, S> {
    const PREFIX: Prefix<'static> = Prefix::new(E::PREFIX);

    /// Marks the id as one of the entity `E`.
    #[must_use]
    #[inline]
    pub const fn new(id: Id<S>) -> Self {
        Self { id, entity: PhantomData }
    }

    /// The id without its entity.
    #[must_use]
    #[inline]
    pub const fn id(self) -> Id<S> {
        self.id
    }

    /// Returns the id as text, with its prefix. This does not allocate.
    #[must_use]
    pub fn text(self) -> TypedText {
        encode(const { Self::PREFIX }, self.id.word())
    }
}

/// Writes the text with its prefix.
impl<E: Entity, S: IdScheme> fmt::Display for TypedId<E, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text())
    }
}

impl<E: Entity, S: IdScheme> fmt::Debug for TypedId<E, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", S::NAME, &*self.text())
    }
}

/// Reads a text with the entity's prefix.
impl<E: Entity, S: IdScheme> FromStr for TypedId<E, S> {
    type Err = TypedIdError;

    fn from_str(text: &str) -> Result<Self, TypedIdError> {
        let (prefix, word) = decode::<S::Word>(text)?;
        if prefix.as_str() != E::PREFIX {
            return Err(TypedIdError::OtherPrefix { expected: E::PREFIX });
        }
        Ok(Self::new(Id::from_word(word)?))
    }
}

// These traits are implemented by hand. `#[derive]` would require `E` and `S` to implement them
// too, although they are only marker types.
impl<E: Entity, S: IdScheme> Clone for TypedId<E, S> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}

impl<E: Entity, S: IdScheme> Copy for TypedId<E, S> {}

impl<E: Entity, S: IdScheme> PartialEq for TypedId<E, S> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl<E: Entity, S: IdScheme> Eq for TypedId<E, S> {}

impl<E: Entity, S: IdScheme> PartialOrd for TypedId<E, S> {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<E: Entity, S: IdScheme> Ord for TypedId<E, S> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.id.cmp(&other.id)
    }
}

impl<E: Entity, S: IdScheme> Hash for TypedId<E, S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
    }
}

/// The part of the text before the underscore: 0 to 63 characters of `a-z` and `_`, with a letter
/// at both ends.
///
/// # Example
/// ```
/// use idgen_core::typed::Prefix;
///
/// const ORDER: Prefix = Prefix::new("order"); // checked at compile time
/// assert_eq!(ORDER.as_str(), "order");
/// assert!(Prefix::try_new("Order").is_err());
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Prefix<'a>(&'a str);

impl<'a> Prefix<'a> {
    /// Makes a prefix in a constant, where an invalid prefix is a compile error. For text that is
    /// read at run time, use [`try_new`](Self::try_new).
    ///
    /// # Panics
    /// If the prefix breaks the rules; in a constant that is a compile error.
    #[must_use]
    pub const fn new(prefix: &'a str) -> Self {
        match Self::try_new(prefix) {
            Ok(prefix) => prefix,
            Err(_) => {
                panic!("a prefix has 0 to 63 characters of a-z and '_', with a letter at both ends")
            }
        }
    }

    /// The prefix, for text read at run time.
    ///
    /// # Errors
    /// If the prefix is longer than 63 bytes, has a character other than `a-z` and `_`, or starts
    /// or ends with an underscore.
    pub const fn try_new(prefix: &'a str) -> Result<Self, PrefixError> {
        let bytes = prefix.as_bytes();
        if bytes.len() > MAX_PREFIX {
            return Err(PrefixError);
        }
        let mut i = 0;
        while i < bytes.len() {
            let is_end = i == 0 || i + 1 == bytes.len();
            match bytes[i] {
                b'a'..=b'z' => {}
                b'_' if !is_end => {}
                _ => return Err(PrefixError),
            }
            i += 1;
        }
        Ok(Self(prefix))
    }

    /// The prefix as text.
    #[must_use]
    pub const fn as_str(self) -> &'a str {
        self.0
    }
}

/// Writes a prefix, an underscore and the digits of an id of any scheme. If the prefix is empty,
/// there is no underscore.
///
/// # Example
/// ```
/// use idgen_core::typed::{Prefix, encode};
///
/// let word = 0x0189_0a5d_ac96_774b_bcce_b302_099a_8057_u128;
/// assert_eq!(&*encode(Prefix::new("prefix"), word), "prefix_01h455vb4pex5vsknk084sn02q");
/// ```
#[must_use]
#[inline]
pub fn encode<W: Word>(prefix: Prefix<'_>, word: W) -> TypedText {
    let digits = Form::Base32.encode(word);
    let mut text = TypedText { bytes: [0; MAX_TEXT], len: 0 };
    text.push(prefix.0.as_bytes());
    if !prefix.0.is_empty() {
        text.push(b"_");
    }
    let digits_at = text.len;
    text.push(digits.as_bytes());
    // Setting the bit 0x20 turns an ASCII letter into lower case, and leaves the digits 0 to 9
    // unchanged.
    text.bytes[digits_at..text.len].iter_mut().for_each(|digit| *digit |= 0x20);
    text
}

impl Scheme {
    /// An id with a prefix, as [`typed::encode`](encode) writes it.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "a 64-bit layout has words of 64 bits")]
    pub fn typed(&self, prefix: Prefix<'_>, word: u128) -> TypedText {
        if self.layout.width() == 64 { encode(prefix, word as u64) } else { encode(prefix, word) }
    }
}

/// Parses a text into its prefix and the id's integer value.
///
/// # Errors
/// If the text is not a valid prefix followed by the digits of an integer of type `W`.
///
/// # Example
/// ```
/// use idgen_core::typed::decode;
///
/// let (prefix, word) = decode::<u128>("prefix_01h455vb4pex5vsknk084sn02q")?;
/// assert_eq!((prefix.as_str(), word), ("prefix", 0x0189_0a5d_ac96_774b_bcce_b302_099a_8057));
/// # Ok::<(), idgen_core::typed::TypedIdError>(())
/// ```
pub fn decode<W: Word>(text: &str) -> Result<(Prefix<'_>, W), TypedIdError> {
    // The fast path: in a valid text the digits have a fixed width, so there is no need to search
    // for the underscore.
    let width = Form::Base32.max_width::<W>();
    if let Some((front, digits)) = text.split_at_checked(text.len().wrapping_sub(width))
        && let Some(prefix) = front.strip_suffix('_').filter(|prefix| !prefix.is_empty())
        && let Ok(word) = Form::Base32.decode::<W>(digits)
        && is_lower_case_of(digits.as_bytes(), Form::Base32.encode(word).as_bytes())
    {
        return Ok((Prefix::try_new(prefix)?, word));
    }
    let (prefix, digits) = match text.rsplit_once('_') {
        Some(("", _)) => return Err(TypedIdError::LoneSeparator),
        Some((prefix, digits)) => (Prefix::try_new(prefix)?, digits),
        None => (Prefix(""), text),
    };
    let is_forbidden = |c: char| c.is_ascii_uppercase() || matches!(c, 'i' | 'l' | 'o' | 'u');
    let digits_at = text.len() - digits.len();
    if let Some((at, found)) = digits.char_indices().find(|&(_, c)| is_forbidden(c)) {
        return Err(TypedIdError::Alphabet { at: digits_at + at, found });
    }
    let word = Form::Base32.decode(digits);
    Ok((prefix, word.map_err(|error| TypedIdError::Suffix(error.in_typed_id(digits_at)))?))
}

/// Whether `text` equals `upper` in lower case. Both must consist of letters and digits, and have
/// the same length. The comparison has no branch.
#[inline]
fn is_lower_case_of(text: &[u8], upper: &[u8]) -> bool {
    text.iter().zip(upper).fold(0, |differs, (text, upper)| differs | text ^ (upper | 0x20)) == 0
}

/// The text of a typed id: 13 to 90 ASCII characters on the stack, which deref to [`str`].
#[derive(Clone, Copy)]
pub struct TypedText {
    bytes: [u8; MAX_TEXT],
    len: usize,
}

impl TypedText {
    #[inline]
    fn push(&mut self, text: &[u8]) {
        self.bytes[self.len..][..text.len()].copy_from_slice(text);
        self.len += text.len();
    }

    /// The text as ASCII bytes.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

impl Deref for TypedText {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        ascii(&self.bytes, self.len)
    }
}

impl fmt::Debug for TypedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

impl fmt::Display for TypedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

/// A prefix that breaks the rules of [`Prefix`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PrefixError;

impl fmt::Display for PrefixError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a prefix has 0 to 63 characters of a-z and '_', with a letter at both ends")
    }
}

impl core::error::Error for PrefixError {}

/// A text that is not a typed id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TypedIdError {
    /// The prefix breaks the rules.
    Prefix(PrefixError),
    /// The prefix belongs to another entity.
    OtherPrefix {
        /// The prefix of the expected entity.
        expected: &'static str,
    },
    /// The text starts with an underscore, so its prefix is empty.
    LoneSeparator,
    /// The part after the prefix has an upper-case letter, or one of i, l, o and u. Typed ids do
    /// not allow these.
    Alphabet {
        /// The character's offset, in bytes from the start of the text.
        at: usize,
        /// The character.
        found: char,
    },
    /// The part after the underscore is not a base 32 number of the right width. The offset in the
    /// inner error counts from the start of the whole text.
    Suffix(ParseError),
    /// The number is not an id of the scheme.
    Word(WordError),
}

impl fmt::Display for TypedIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prefix(error) => error.fmt(f),
            Self::OtherPrefix { expected } => {
                write!(f, "the text belongs to another entity: its prefix is not '{expected}'")
            }
            Self::LoneSeparator => {
                f.write_str("the text begins with '_'; without a prefix there is no underscore")
            }
            Self::Alphabet { at, found } => write!(
                f,
                "character '{found}' at {at} is not one of 0-9 and a-z without i, l, o, u"
            ),
            Self::Suffix(error) => write!(f, "after the prefix: {error}"),
            Self::Word(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for TypedIdError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Suffix(error) => Some(error),
            _ => None,
        }
    }
}

wraps!(TypedIdError: Prefix(PrefixError), Word(WordError));
