//! Version 4: random bits.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};

#[cfg(any(feature = "std", feature = "light"))]
use idgen_core::Id;
#[cfg(feature = "std")]
use idgen_core::generator::{Drawn, Generator};

/// UUID version 4: 122 random bits. The ids are unordered.
///
/// Call [`UuidV4::generate()`](Self::generate), which needs no setup. Its ids have the type
/// `Id<UuidV4>`; this type only names the scheme.
///
/// Among a billion ids, the probability that two are equal is 9.4e-20. See
/// [`collision_probability`](idgen_core::random::collision_probability).
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_uuid::UuidV4;
///
/// let id: Id<UuidV4> = "919108f7-52d1-4320-9bac-f847db4148a8".parse()?;
/// assert_eq!(id.field("ver"), Some(4));
/// assert!("919108f7-52d1-7320-9bac-f847db4148a8".parse::<Id<UuidV4>>().is_err()); // version 7
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// RFC 9562, section 5.4.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum UuidV4 {} // the type of its ids is `Id<UuidV4>`

idgen_core::scheme_is_no_id!(UuidV4);

impl IdScheme for UuidV4 {
    type Word = u128;
    const NAME: &'static str = "uuid-v4";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Random, 48).named("random_a"),
            Field::new(Kind::Version(4), 4).named("ver"),
            Field::new(Kind::Random, 12).named("random_b"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Random, 62).named("random_c"),
        ],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Uuid;
}

#[cfg(feature = "std")]
impl UuidV4 {
    /// Generates a random UUID without any setup, like `Uuid::new_v4()` in the `uuid` crate.
    ///
    /// After a fork, parent and child get different ids.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::UuidV4;
    ///
    /// assert_ne!(UuidV4::generate(), UuidV4::generate());
    /// ```
    #[inline]
    #[must_use]
    #[doc(alias("new_v4", "new"))]
    pub fn generate() -> Id<Self> {
        match Self::generator().generate() {
            Ok(id) => id,
            Err(error) => unreachable!("a generator of random ids never stalls: {error}"),
        }
    }

    /// Returns a generator that uses the cryptographically secure random source.
    ///
    /// # Example
    /// ```
    /// use idgen_core::generator::Generator;
    /// use idgen_uuid::UuidV4;
    ///
    /// let ids = UuidV4::generator();
    /// assert_ne!(ids.generate()?, ids.generate()?);
    /// # Ok::<(), idgen_core::GenerateError>(())
    /// ```
    #[must_use]
    pub const fn generator() -> Drawn<Self> {
        Drawn::new()
    }
}

#[cfg(any(feature = "std", feature = "light"))]
impl idgen_core::ReadyScheme for UuidV4 {
    #[inline]
    fn generate() -> Id<Self> {
        Self::generate()
    }
}
