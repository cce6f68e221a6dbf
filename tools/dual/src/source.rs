//! Lets a generator and a closure both supply ids.

use std::error::Error;
use std::pin::Pin;

use idgen_core::Id;
use idgen_core::generator::Generator;

/// The error from a source that failed to generate an id.
pub(crate) type Cause = Box<dyn Error + Send + Sync>;

/// A future that resolves to a source's next id.
pub(crate) type IdFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, Cause>> + Send + 'a>>;

/// A source of old or new ids for a [`Dual`](crate::Dual): a [`Generator`], a function that returns
/// an id, or a function wrapped in [`Fallible`].
///
/// The compiler infers `Kind`, which only distinguishes the three implementations.
#[diagnostic::on_unimplemented(
    note = "use a generator such as `Ids`, a closure that returns an id, or `Fallible(closure)`"
)]
pub trait Source<Kind>: Send + Sync + 'static {
    /// The type of id that this source generates.
    type Id;

    /// Generates an id.
    ///
    /// # Errors
    /// Returns an error if the source fails to generate an id.
    fn make(&self) -> Result<Self::Id, Cause>;

    /// Generates an id for an async caller. The default implementation calls [`make`](Self::make).
    fn make_async(&self) -> IdFuture<'_, Self::Id> {
        Box::pin(async { self.make() })
    }
}

/// A wrapper for a function that returns a `Result`, so that its error becomes a
/// [`MintError`](crate::MintError).
///
/// # Example
/// ```
/// use idgen_dual::{Dual, Fallible, Old, Phase};
///
/// let ids = Dual::for_test(Fallible(|| "7".parse::<u32>()), || 'n', Phase::Planned);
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

    fn make_async(&self) -> IdFuture<'_, Self::Id> {
        Box::pin(async { Ok(self.generate_boxed().await?) })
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

/// A [`Source`] whose `Kind` is hidden, so that a `Dual` need not name it.
pub(crate) trait AnySource<T>: Send + Sync {
    fn make(&self) -> Result<T, Cause>;
    fn make_async(&self) -> IdFuture<'_, T>;
}

/// Hides the `Kind` of a source.
pub(crate) fn erase<Kind, S: Source<Kind>>(source: S) -> Box<dyn AnySource<S::Id>> {
    Erased::boxed(source, |source| source.make(), |source| source.make_async())
}

/// Holds the two methods as closures. A type that named `Kind` would need `Kind: 'static`.
struct Erased<S, F, G> {
    source: S,
    make: F,
    make_async: G,
}

impl<T, S, F, G> Erased<S, F, G>
where
    F: Fn(&S) -> Result<T, Cause>,
    G: Fn(&S) -> IdFuture<'_, T>,
{
    fn boxed(source: S, make: F, make_async: G) -> Box<Self> {
        Box::new(Self { source, make, make_async })
    }
}

impl<T, S, F, G> AnySource<T> for Erased<S, F, G>
where
    S: Send + Sync,
    F: Fn(&S) -> Result<T, Cause> + Send + Sync,
    G: Fn(&S) -> IdFuture<'_, T> + Send + Sync,
{
    fn make(&self) -> Result<T, Cause> {
        (self.make)(&self.source)
    }

    fn make_async(&self) -> IdFuture<'_, T> {
        (self.make_async)(&self.source)
    }
}
