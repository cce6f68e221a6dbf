//! Conversions between 128-bit ids and the `ulid` crate's type.

use ::ulid::Ulid;

use crate::layout::WordError;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// Converts a 128-bit id of any scheme to the ULID with the same bits.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # use core::time::Duration;
/// # struct Millis;
/// # impl IdScheme for Millis {
/// #     type Word = u128;
/// #     const NAME: &'static str = "millis";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Tick, 48), Field::new(Kind::Random, 16),
/// #         Field::new(Kind::Random, 64).named("more")]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Base32;
/// # }
/// use ulid::Ulid;
///
/// let id: Id<Millis> = "01ARZ3NDEKTSV4RRFFQ69G5FAV".parse()?;
/// let ulid = Ulid::from(id);
/// assert_eq!((ulid.to_string(), ulid.timestamp_ms()), (id.to_string(), id.tick()));
/// assert_eq!(Id::try_from(ulid), Ok(id));
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
impl<S: IdScheme<Word = u128>> From<Id<S>> for Ulid {
    fn from(id: Id<S>) -> Self {
        Self(id.word())
    }
}

/// Converts a ULID to an id. Returns an error if its bits are not a valid id of the scheme.
impl<S: IdScheme<Word = u128>> TryFrom<Ulid> for Id<S> {
    type Error = WordError;

    fn try_from(ulid: Ulid) -> Result<Self, WordError> {
        Self::from_word(ulid.0)
    }
}

/// Converts a typed id to the ULID with the same bits, dropping the prefix.
impl<E: Entity, S: IdScheme<Word = u128>> From<TypedId<E, S>> for Ulid {
    fn from(typed: TypedId<E, S>) -> Self {
        typed.id().into()
    }
}

/// Converts a ULID if it is a valid id of the scheme.
impl<E: Entity, S: IdScheme<Word = u128>> TryFrom<Ulid> for TypedId<E, S> {
    type Error = WordError;

    fn try_from(ulid: Ulid) -> Result<Self, WordError> {
        Id::try_from(ulid).map(Self::new)
    }
}
