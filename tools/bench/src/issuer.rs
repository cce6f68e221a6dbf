//! The one call that all kinds of generators have in common.

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{GenerateError, Id, Scheme};

/// A generator whose scheme is known either at compile time or at run time. It lets the harness
/// accept both a [`Generator`] and `AnyIds`.
///
/// The compiler infers `Kind`, which only keeps the two blanket implementations apart.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a generator of ids",
    note = "use a `Generator` such as `Ids`, an `AnyIds`, or a `&dyn ErasedGenerator`"
)]
pub trait Issuer<Kind = ()> {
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

/// For `AnyIds`, which this crate cannot name.
impl<G: AsRef<dyn ErasedGenerator>> Issuer<u128> for G {
    type Id = u128;

    fn issued_scheme(&self) -> &Scheme {
        self.as_ref().scheme()
    }

    #[inline(always)]
    fn issue(&self) -> Result<u128, GenerateError> {
        self.as_ref().generate_word()
    }
}
