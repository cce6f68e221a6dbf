//! Typed ids, which keep the ids of different entities, such as orders and users, from being mixed
//! up.
//!
//! In every scheme, a typed id is formatted as in the TypeID specification:
//! `order_01h455vb4pex5vsknk084sn02q`. The prefix names the entity. The part after the underscore
//! is lower-case Crockford base 32, with a fixed width of 13 characters for 64 bits or 26 for 128
//! bits. Strings with the same prefix therefore sort like their ids. Parsing is strict: it rejects
//! upper case and the letters i, l, o and u.
//!
//! # Source
//! The TypeID specification, version 0.3.0, <https://github.com/jetify-com/typeid/tree/main/spec>.

mod convert;
mod text;

pub use text::{Prefix, TypedIdError, TypedText, decode, encode};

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
    /// The prefix of this entity's ids. If it is not a valid [`Prefix`], code that formats the ids
    /// does not compile.
    const PREFIX: &'static str;
}

/// An id of the entity `E` in the scheme `S`.
///
/// Ids of different entities cannot be compared or converted into each other. Parsing fails if the
/// string has another entity's prefix. Ids of the same entity compare like plain [`Id`]s.
///
/// # Example
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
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
/// The examples for the methods below use `type OrderId = TypedId<Order, UuidV7>`.
///
/// Passing a user's id where an order's id is expected is a compile error:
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

    /// Wraps a plain id as an id of the entity `E`. You can also use `into()`.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<UuidV7> = "01890a5d-ac96-774b-bcce-b302099a8057".parse()?;
    /// let order = OrderId::new(id);
    /// assert_eq!(order.to_string(), "order_01h455vb4pex5vsknk084sn02q");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    pub const fn new(id: Id<S>) -> Self {
        Self { id, entity: PhantomData }
    }

    /// Returns the plain id, without the entity.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let order: OrderId = "order_01h455vb4pex5vsknk084sn02q".parse()?;
    /// assert_eq!(order.id().to_string(), "01890a5d-ac96-774b-bcce-b302099a8057");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    pub const fn id(self) -> Id<S> {
        self.id
    }

    /// Formats the id with its prefix, like `to_string`, but without allocating.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let order: OrderId = "order_01h455vb4pex5vsknk084sn02q".parse()?;
    /// assert_eq!(&*order.text(), "order_01h455vb4pex5vsknk084sn02q");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    pub fn text(self) -> TypedText {
        encode(const { Self::PREFIX }, self.id.word())
    }

    /// Returns the id's timestamp, or `None` if the scheme has none. See [`Id::time`].
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let order: OrderId = "order_01h455vb4pex5vsknk084sn02q".parse()?;
    /// assert_eq!(order.time().unwrap().to_string(), "2023-06-30T03:34:18.518Z");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[doc(alias("timestamp", "get_timestamp", "timestamp_ms", "datetime"))]
    pub fn time(self) -> Option<UnixTime> {
        self.id.time()
    }

    /// Returns the id as big-endian bytes, without the prefix. See [`Id::to_bytes`].
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let order: OrderId = "order_01h455vb4pex5vsknk084sn02q".parse()?;
    /// let bytes: [u8; 16] = order.to_bytes();
    /// assert_eq!(OrderId::from_bytes(bytes)?, order);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    #[doc(alias = "as_bytes")]
    pub fn to_bytes(self) -> <S::Word as Word>::Bytes {
        self.id.to_bytes()
    }

    /// Creates a typed id from big-endian bytes. See [`to_bytes`](Self::to_bytes) for an example.
    ///
    /// # Errors
    /// Returns an error if the bytes are not a valid id of the scheme.
    #[inline]
    pub fn from_bytes(bytes: <S::Word as Word>::Bytes) -> Result<Self, WordError> {
        Id::from_bytes(bytes).map(Self::new)
    }
}

impl<E: Entity, S: ReadyScheme> TypedId<E, S> {
    /// Generates an id without any setup, for UUIDs and ULIDs.
    ///
    /// For schemes with a node id, generate a plain id with `idgen::Ids` and convert it with
    /// `into()`.
    ///
    /// # Panics
    /// Panics in the same cases as [`Id::generate`].
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// # #[cfg(feature = "random")] {
    /// let order = OrderId::generate();
    /// assert!(order.to_string().starts_with("order_"));
    /// # }
    /// ```
    #[must_use = "generating an id has no effect unless you use it"]
    #[inline]
    pub fn generate() -> Self {
        Self::new(S::generate())
    }
}

/// Formats the id with its prefix.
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

/// Formats the id like `{:x}`, but in upper case.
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

/// Parses a string that starts with the entity's prefix.
impl<E: Entity, S: IdScheme> FromStr for TypedId<E, S> {
    type Err = TypedIdError;

    fn from_str(text: &str) -> Result<Self, TypedIdError> {
        let (prefix, word) = decode::<S::Word>(text).map_err(|mut error| {
            if let TypedIdError::Suffix(cause) = &mut error {
                cause.lacks_prefix = !E::PREFIX.is_empty() && !text.contains('_');
            }
            error
        })?;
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
