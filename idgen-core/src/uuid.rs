//! Converts between 128-bit ids and the `uuid` crate's type.

use ::uuid::Uuid;

use crate::layout::WordError;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// Converts a 128-bit id of any scheme to the UUID with the same bits.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, layout::{Field, Kind, Layout}, text::Form};
/// # struct UuidV4;
/// # impl IdScheme for UuidV4 {
/// #     type Word = u128;
/// #     const NAME: &'static str = "uuid-v4";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Random, 48).named("a"), Field::new(Kind::Version(4), 4),
/// #         Field::new(Kind::Random, 12).named("b"),
/// #         Field::new(Kind::Version(2), 2).named("variant"),
/// #         Field::new(Kind::Random, 62).named("c")]);
/// #     const TIMEBASE: Option<Timebase> = None;
/// #     const TEXT: Form = Form::Uuid;
/// # }
/// use uuid::Uuid;
///
/// let id: Id<UuidV4> = "919108f7-52d1-4320-9bac-f847db4148a8".parse()?;
/// let uuid = Uuid::from(id);
/// assert_eq!(uuid.to_string(), id.to_string());
/// assert_eq!(Id::try_from(uuid), Ok(id));
/// assert!(Id::<UuidV4>::try_from(Uuid::nil()).is_err());
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
impl<S: IdScheme<Word = u128>> From<Id<S>> for Uuid {
    fn from(id: Id<S>) -> Self {
        Self::from_u128(id.word())
    }
}

/// Converts a UUID if it is a valid id of the scheme. In particular, the UUID must have the
/// scheme's version.
impl<S: IdScheme<Word = u128>> TryFrom<Uuid> for Id<S> {
    type Error = WordError;

    fn try_from(uuid: Uuid) -> Result<Self, WordError> {
        Self::from_word(uuid.as_u128())
    }
}

/// Converts a typed id to the UUID with the same bits, dropping the prefix.
impl<E: Entity, S: IdScheme<Word = u128>> From<TypedId<E, S>> for Uuid {
    fn from(typed: TypedId<E, S>) -> Self {
        typed.id().into()
    }
}

/// Converts a UUID if it is a valid id of the scheme.
impl<E: Entity, S: IdScheme<Word = u128>> TryFrom<Uuid> for TypedId<E, S> {
    type Error = WordError;

    fn try_from(uuid: Uuid) -> Result<Self, WordError> {
        Id::try_from(uuid).map(Self::new)
    }
}
