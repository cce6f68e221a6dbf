//! Version 3: the MD5 of a name.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};

#[cfg(feature = "names")]
use crate::Namespace;
#[cfg(feature = "names")]
use idgen_core::Id;

/// UUID version 3: the MD5 hash of a namespace and a name. The same name always gives the same id.
///
/// Call [`UuidV3::of_name`](Self::of_name) to compute an id, which has the type `Id<UuidV3>`; this
/// type only names the scheme.
///
/// Use version 3 only for compatibility with existing ids, because MD5 collisions are easy to
/// construct. For new ids, choose [`UuidV5`](crate::UuidV5). If a collision would help an attacker,
/// choose [`UuidV8::of_name`](crate::UuidV8::of_name).
///
/// # Source
/// RFC 9562, sections 5.3 and 6.5.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum UuidV3 {} // the type of its ids is `Id<UuidV3>`

idgen_core::scheme_is_no_id!(UuidV3);

impl IdScheme for UuidV3 {
    type Word = u128;
    const NAME: &'static str = "uuid-v3";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Data, 48).named("md5_high"),
            Field::new(Kind::Version(3), 4).named("ver"),
            Field::new(Kind::Data, 12).named("md5_mid"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Data, 62).named("md5_low"),
        ],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Uuid;
}

#[cfg(feature = "names")]
impl UuidV3 {
    /// Computes the UUID of `name` in `namespace`.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::{Namespace, UuidV3};
    ///
    /// let id = UuidV3::of_name(Namespace::DNS, b"www.example.com");
    /// assert_eq!(id.to_string(), "5df41881-3aed-3515-88a7-2f4a814cf09e");
    /// ```
    #[must_use]
    #[doc(alias = "new_v3")]
    pub fn of_name(namespace: Namespace, name: &[u8]) -> Id<Self> {
        Id::stamped(namespace.digest::<md5::Md5>(name))
    }
}
