//! UUIDs of any version.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};

/// A UUID of any version and variant, including the nil and max UUIDs.
///
/// `Id<AnyUuid>` is the counterpart of `uuid::Uuid`: it accepts all 128-bit values. Use it for
/// stored data with mixed versions, and for UUIDs from other systems. In contrast, `Id<UuidV7>`
/// rejects everything but version 7, including UUIDv4s and the nil UUID.
///
/// You can also keep `uuid::Uuid` as your field type, and only use idgen to generate ids. With the
/// `uuid` feature of `idgen` or `idgen-core`, `Uuid::from(UuidV7::generate())` does the conversion.
///
/// # Examples
/// Parse any UUID:
///
/// ```
/// use idgen_core::Id;
/// use idgen_uuid::AnyUuid;
///
/// let v4: Id<AnyUuid> = "919108f7-52d1-4320-9bac-f847db4148a8".parse()?;
/// let nil: Id<AnyUuid> = "00000000-0000-0000-0000-000000000000".parse()?;
/// assert_eq!(nil.word(), 0);
/// assert!(nil < v4);
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// To convert an `Id<UuidV7>`, or a UUID of any other version, pass its integer value to
/// [`Id::stamped`](idgen_core::Id::stamped). `AnyUuid` has no constant fields, so no bits change:
///
/// ```
/// # #[cfg(feature = "std")] {
/// use idgen_core::Id;
/// use idgen_uuid::{AnyUuid, UuidV7};
///
/// let v7 = UuidV7::generate();
/// let any = Id::<AnyUuid>::stamped(v7.word());
/// assert_eq!(any.to_string(), v7.to_string());
/// # }
/// ```
///
/// `AnyUuid` does not interpret its bits, so `time()` always returns `None`. Read the version from
/// the seventh byte. To read the timestamp, convert the id to that version's type, which checks the
/// version and the variant:
///
/// ```
/// use idgen_core::Id;
/// use idgen_uuid::{AnyUuid, UuidV7};
///
/// let any: Id<AnyUuid> = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse()?;
/// let version = any.to_bytes()[6] >> 4;
/// assert_eq!(version, 7);
///
/// let v7 = Id::<UuidV7>::from_word(any.word())?;
/// assert_eq!(v7.time().unwrap().to_string(), "2022-02-22T19:22:22Z");
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// RFC 9562, sections 4, 5.9 (nil) and 5.10 (max).
#[doc(alias("Uuid", "get_version", "get_version_num"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AnyUuid {} // the type of its ids is `Id<AnyUuid>`

idgen_core::scheme_is_no_id!(AnyUuid);

impl IdScheme for AnyUuid {
    type Word = u128;
    const NAME: &'static str = "uuid";
    const LAYOUT: Layout = Layout::new(
        128,
        &[Field::new(Kind::Data, 64).named("high"), Field::new(Kind::Data, 64).named("low")],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Uuid;
}
