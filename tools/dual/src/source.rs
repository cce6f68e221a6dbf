//! Lets a generator and a closure both supply ids.

use std::error::Error;

use idgen_core::Id;
use idgen_core::generator::Generator;

/// Why a source made no id.
pub(crate) type Cause = Box<dyn Error + Send + Sync>;

/// Makes the old or the new ids of a [`Dual`](crate::Dual): a [`Generator`], a function that
/// returns an id, or a function in [`Fallible`].
///
/// The compiler infers `Kind`. It only keeps the three implementations apart.
#[diagnostic::on_unimplemented(
    note = "use a generator such as `Ids`, a closure that returns an id, or `Fallible(closure)`"
)]
pub trait Source<Kind>: Send + Sync + 'static {
    /// The type of the ids.
    type Id;

    /// Makes an id.
    ///
    /// # Errors
    /// If the source has no id at the moment.
    fn make(&self) -> Result<Self::Id, Cause>;
}

/// Wraps a function that returns a `Result`, so that its error becomes a
/// [`MintError`](crate::MintError).
///
/// # Example
/// ```
/// use idgen_dual::{Dual, Fallible, Old, Phase};
///
/// let ids = Dual::new(Fallible(|| "7".parse::<u32>()), || 'n', Phase::Planned);
/// assert_eq!(ids.mint()?.old, Some(Old(7)));
/// # Ok::<(), idgen_dual::MintError>(())
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Fallible<F>(pub F);

impl<G: Generator + 'static> Source<()> for G {
    type Id = Id<G::Scheme>;

    fn make(&self) -> Result<Self::Id, Cause> {
        Ok(self.generate()?)
    }
}

impl<T, F: Fn() -> T + Send + Sync + 'static> Source<fn()> for F {
    type Id = T;

    fn make(&self) -> Result<T, Cause> {
        Ok(self())
    }
}

impl<T, E, F> Source<Fallible<()>> for Fallible<F>
where
    E: Into<Cause>,
    F: Fn() -> Result<T, E> + Send + Sync + 'static,
{
    type Id = T;

    fn make(&self) -> Result<T, Cause> {
        (self.0)().map_err(Into::into)
    }
}
