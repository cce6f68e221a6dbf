//! The one call that all kinds of generators have in common.

use super::{ErasedGenerator, Generator};
use crate::{GenerateError, Id, Scheme};

/// A generator whose scheme is known either at compile time or at run time. It lets one function,
/// such as the benchmark harness, accept both a [`Generator`] and `AnyIds`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a generator of ids",
    note = "use a `Generator` such as `Ids`, an `AnyIds`, or a `&dyn ErasedGenerator`"
)]
pub trait Issuer {
    /// The type of the ids.
    type Id: Copy + Into<u128>;

    /// The scheme of the ids.
    fn issued_scheme(&self) -> &Scheme;

    /// Returns the next id, as [`Generator::generate`] does.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within the generator's `max_wait`.
    fn issue(&self) -> Result<Self::Id, GenerateError>;
}

impl<G: Generator> Issuer for G {
    type Id = Id<G::Scheme>;

    fn issued_scheme(&self) -> &Scheme {
        const { &Scheme::of::<G::Scheme>() }
    }

    #[inline(always)]
    fn issue(&self) -> Result<Self::Id, GenerateError> {
        self.generate()
    }
}

impl Issuer for dyn ErasedGenerator + '_ {
    type Id = u128;

    fn issued_scheme(&self) -> &Scheme {
        self.scheme()
    }

    #[inline(always)]
    fn issue(&self) -> Result<u128, GenerateError> {
        self.generate_word()
    }
}
