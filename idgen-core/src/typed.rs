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

mod convert;
mod text;

pub use text::{Prefix, PrefixError, TypedIdError, TypedText, decode, encode};

use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::marker::PhantomData;
use core::str::FromStr;

use crate::layout::WordError;
use crate::{Id, IdScheme, ReadyScheme, UnixTime, Word};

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

    /// When the id's tick began, or `None` if the scheme keeps no time.
    #[must_use]
    #[doc(alias("get_timestamp", "timestamp_ms", "datetime"))]
    pub fn time(self) -> Option<UnixTime> {
        self.id.time()
    }

    /// The bytes of the id, without the prefix: see [`Id::to_bytes`].
    #[must_use]
    #[inline]
    #[doc(alias = "as_bytes")]
    pub fn to_bytes(self) -> <S::Word as Word>::Bytes {
        self.id.to_bytes()
    }

    /// Reads the bytes that [`to_bytes`](Self::to_bytes) returns.
    ///
    /// # Errors
    /// If their number is not an id of the scheme.
    #[inline]
    pub fn from_bytes(bytes: <S::Word as Word>::Bytes) -> Result<Self, WordError> {
        Id::from_bytes(bytes).map(Self::new)
    }
}

impl<E: Entity, S: ReadyScheme> TypedId<E, S> {
    /// Returns a new id, for the schemes that need no generator: UUIDs and ULIDs. For the other
    /// schemes, convert a generator's id with `into()`.
    ///
    /// # Panics
    /// As [`Id::generate`].
    #[must_use = "generating an id has no effect unless you use it"]
    #[inline]
    pub fn generate() -> Self {
        Self::new(S::generate())
    }
}

/// Writes the text with its prefix.
impl<E: Entity, S: IdScheme> fmt::Display for TypedId<E, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text())
    }
}

/// Writes the [`Id`] in hexadecimal, without the prefix.
impl<E: Entity, S: IdScheme> fmt::LowerHex for TypedId<E, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::LowerHex::fmt(&self.id, f)
    }
}

/// The same as `{:x}`, in upper case.
impl<E: Entity, S: IdScheme> fmt::UpperHex for TypedId<E, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::UpperHex::fmt(&self.id, f)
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
