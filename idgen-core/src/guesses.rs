//! Turns calls that users of other crates try first into compiler errors that name the right call.
//!
//! Each guess is an `impl` that requires a trait which no type implements. The compiler reports that
//! trait's message. `for<'a>` makes it check the bound only where the `impl` is used.

use crate::{Id, IdScheme};

/// Rejects a scheme where an id is meant.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is a scheme, not an id",
    label = "the type of its ids is `Id<{Self}>`",
    note = "write `Id<{Self}>` in place of `{Self}`"
)]
pub trait SchemeIsNoId {}

/// Makes printing or parsing this scheme type fail with advice. For `Display`, the compiler ignores
/// the trait's message, but quotes the bound or the scheme's declaration, so their comments have it.
#[doc(hidden)]
#[macro_export]
macro_rules! scheme_is_no_id {
    ($Scheme:ty) => {
        #[doc(hidden)]
        impl ::core::fmt::Display for $Scheme
        where
            for<'a> $Scheme: $crate::guesses::SchemeIsNoId, // the type of its ids is `Id<Scheme>`
        {
            fn fmt(&self, _: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                match *self {}
            }
        }

        #[doc(hidden)]
        impl ::core::str::FromStr for $Scheme
        where
            for<'a> $Scheme: $crate::guesses::SchemeIsNoId,
        {
            type Err = $crate::ParseIdError;

            fn from_str(_: &str) -> Result<Self, Self::Err> {
                unreachable!("no type implements the bound")
            }
        }
    };
}

/// Rejects the names that other crates give to parsing.
#[diagnostic::on_unimplemented(
    message = "ids are parsed through `FromStr`",
    note = "call `text.parse()`"
)]
pub trait NoParseStr {}

#[doc(hidden)]
impl<S: IdScheme> Id<S>
where
    Self: NoParseStr,
{
    pub fn parse_str(text: &str) -> Result<Self, crate::ParseIdError> {
        text.parse()
    }

    pub fn try_parse(text: &str) -> Result<Self, crate::ParseIdError> {
        text.parse()
    }

    pub fn from_string(text: &str) -> Result<Self, crate::ParseIdError> {
        text.parse()
    }
}

/// Rejects `SystemTime::from`.
#[cfg(feature = "std")]
#[diagnostic::on_unimplemented(
    message = "an id's time can be outside the range of `SystemTime`",
    note = "call `time.to_system_time()?`"
)]
pub trait AlwaysFits {}

#[cfg(feature = "std")]
#[doc(hidden)]
impl From<crate::UnixTime> for std::time::SystemTime
where
    for<'a> crate::UnixTime: AlwaysFits,
{
    fn from(_: crate::UnixTime) -> Self {
        unreachable!("no type implements the bound")
    }
}
