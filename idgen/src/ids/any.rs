//! `AnyIds`: the handle for a scheme that is chosen at run time.

mod decoding;
mod opening;
mod shards;

use std::fmt;
use std::hint::cold_path;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::Gap;
use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_core::succession::Succession;
use idgen_core::{FillError, GenerateError, Scheme, Stall};
use idgen_lease::{Health, Leased, ReserveHealth};

use super::any_id::AnyId;
use super::backend::Backend;
use super::handle::Handle;
use super::installed;

/// A thread-safe generator for a scheme that is chosen at run time. It otherwise works like
/// [`Ids`](crate::Ids), whose methods have more details and examples.
///
/// Specify the scheme by name, such as `snowflake`, `uuid-v7` or `yitter`. With the `config`
/// feature, you can also pass the path of a configuration file.
///
/// If the fleet [changes its layout](idgen_lease::change), the handle switches to the new one
/// without a restart. Each id keeps the scheme that it was generated with.
///
/// To get plain integers instead of [`AnyId`]s, use the methods of [`ErasedGenerator`].
///
/// # Example
/// ```
/// # #[cfg(feature = "sonyflake")] {
/// # let folder = tempfile::tempdir()?;
/// # let store = folder.path().to_str().unwrap();
/// let ids = idgen::AnyIds::open("sonyflake", store)?; // for example "redis://cache"
/// let id = ids.generate()?;
/// assert_eq!(ids.parse(&id.to_string())?, id);
/// assert_eq!(Some(id.parts().node), ids.node());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct AnyIds {
    pub(super) handle: Handle<AnyGenerator>,
    /// The handle's generator, if it has no lease, no meter and no data. The fast path of a UUID
    /// tests this field instead of those three.
    bare: Option<Arc<AnyGenerator>>,
    /// The old and the new scheme, if the handle was opened with a successor's file.
    configured: Option<Arc<Succession>>,
}

impl AnyIds {
    /// Returns the next id. If none is available yet, blocks for up to
    /// [`max_wait`](crate::IdsBuilder::max_wait), which defaults to 1 s.
    ///
    /// See [`Ids::generate`](crate::Ids::generate) for an example.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within `max_wait`, for example because the store
    /// is unreachable. See [`Ids::generate`](crate::Ids::generate) for the other causes.
    #[inline(always)]
    #[doc(alias = "next_id")]
    pub fn generate(&self) -> Result<AnyId, GenerateError> {
        match self.at_once() {
            Some(id) => Ok(id),
            None => self.wait_for_word().map(|word| self.id(word)),
        }
    }

    /// Returns the next id, like [`generate`](Self::generate), but waits without blocking the
    /// thread. It works with any async runtime.
    ///
    /// See [`Ids::generate_async`](crate::Ids::generate_async) for an example.
    ///
    /// # Errors
    /// Returns the same errors as [`generate`](Self::generate).
    pub async fn generate_async(&self) -> Result<AnyId, GenerateError> {
        match self.try_generate_word_now().or_else(|| self.try_generate_word_untimed()) {
            Some(word) => Ok(self.id(word)),
            None => self.handle.word_async(None).await.map(|word| self.id(word)),
        }
    }

    /// Returns the next id if one is available right now. It never waits.
    ///
    /// A handle that uses a state folder stops renewing its lease after 5 s without ids. The next
    /// call then fails and restarts the renewal. Either retry it, or call
    /// [`never_rest`](Self::never_rest) after opening.
    ///
    /// See [`Ids::try_generate`](crate::Ids::try_generate) for an example.
    ///
    /// # Errors
    /// Returns a [`Stall`] with the reason if no id is available.
    #[inline]
    pub fn try_generate(&self) -> Result<AnyId, Stall> {
        match self.at_once() {
            Some(id) => Ok(id),
            None => self.try_again().map(|word| self.id(word)),
        }
    }

    /// Returns `count` ids.
    ///
    /// See [`Ids::generate_batch`](crate::Ids::generate_batch) for an example.
    ///
    /// # Errors
    /// Returns an error in the same cases as [`generate`](Self::generate). `max_wait` limits each
    /// wait for more ids, so a large batch may take longer in total.
    ///
    /// # Panics
    /// Like [`Vec::with_capacity`], panics or aborts if `count` ids do not fit in memory.
    #[doc(alias = "iter")]
    pub fn generate_batch(&self, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        self.fill_words(&mut words).map(|()| self.ids(&words))
    }

    /// Returns `count` ids, like [`generate_batch`](Self::generate_batch), but waits without
    /// blocking the thread.
    ///
    /// See [`Ids::generate_batch_async`](crate::Ids::generate_batch_async) for an example.
    ///
    /// # Errors
    /// Returns the same errors as [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        self.fill_words_async(&mut words).await.map(|()| self.ids(&words))
    }

    /// Fills `out` with ids as integers, like [`fill_words`](ErasedGenerator::fill_words), but
    /// waits without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as [`generate_batch`](Self::generate_batch).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// let ids = idgen::AnyIds::for_test("snowflake", 7)?;
    /// let mut words = [0; 100];
    /// # idgen_testkit::block_on(async {
    /// ids.fill_words_async(&mut words).await?;
    /// # Ok::<(), idgen::FillError>(())
    /// # })?;
    /// assert!(words.is_sorted());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn fill_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.handle.fill_async(out).await
    }

    /// Fills the start of `out`, and returns the number of ids. If none is available, waits in the
    /// queue. `max_wait` returns the timeout for each kind of stall, overriding the handle's own.
    #[doc(hidden)]
    pub async fn fill_part_async(
        &self,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        self.handle.fill_part_async(out, max_wait).await
    }

    /// Returns whether the handle has a value for each data field that its ids need.
    #[doc(hidden)]
    #[must_use]
    pub fn has_all_data(&self) -> bool {
        self.handle.data.values().is_ok()
    }

    /// Returns the scheme of the ids that this handle currently generates.
    ///
    /// See [`Ids::scheme`](crate::Ids::scheme) for an example.
    #[must_use]
    #[inline]
    pub fn scheme(&self) -> &'static Scheme {
        match self.succession() {
            Some(succession) => self.scheme_of_own(*succession.successor_ids().start()),
            None => self.handle.scheme,
        }
    }

    /// Like [`scheme_of`](Self::scheme_of), but faster, and only for an id that this handle has
    /// generated.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn scheme_of_own(&self, word: u128) -> &'static Scheme {
        self.handle
            .backend()
            .lease()
            .and_then(|leased| leased.later_scheme(word))
            .unwrap_or(self.handle.scheme)
    }

    /// Returns the old and the new scheme, if this handle has followed a vote that changed
    /// the fleet's layout. A successor's file does not count.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// let ids = idgen::AnyIds::for_test("snowflake", 7)?;
    /// assert!(ids.succession().is_none()); // its layout has never changed
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    pub fn succession(&self) -> Option<&Succession> {
        self.handle.backend().lease()?.succession()
    }

    /// Returns the node id that this handle has leased, or `None` if it needs no lease or currently
    /// has none.
    ///
    /// See [`Ids::node`](crate::Ids::node) for an example.
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        self.handle.backend().node()
    }

    /// Returns the handle's health: whether the lease is being renewed, and whether the timestamps
    /// in new ids are correct.
    ///
    /// See [`Ids::health`](crate::Ids::health) for an example.
    #[must_use]
    pub fn health(&self) -> Health {
        self.handle.backend().health()
    }

    /// Returns `true` if [`generate`](Self::generate) is expected to succeed. Use it for a
    /// readiness probe.
    ///
    /// This can be true even while [`health`](Self::health) reports a problem. After an idle
    /// period, [`try_generate`](Self::try_generate) can still fail.
    ///
    /// See [`Ids::can_generate`](crate::Ids::can_generate) for an example.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        self.handle.backend().can_generate()
    }

    /// Returns the difference between wall time and the timestamps in new ids. It is zero if the
    /// scheme has no timestamp.
    ///
    /// See [`Ids::clock_gap`](crate::Ids::clock_gap) for an example.
    #[must_use]
    pub fn clock_gap(&self) -> Gap {
        self.handle.backend().clock_gap()
    }

    /// Returns how long generation can continue during a store outage, like
    /// [`Ids::reserve`](crate::Ids::reserve).
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        self.handle.backend().lease()?.reserve()
    }

    /// Keeps renewing the lease while the handle is idle, like
    /// [`Ids::never_rest`](crate::Ids::never_rest).
    pub fn never_rest(&self) {
        self.handle.backend().lease().inspect(|leased| leased.never_rest());
    }

    /// Releases the node id, like [`Ids::close`](crate::Ids::close). If the handle has no lease,
    /// this does nothing.
    pub fn close(&self) {
        self.handle.backend().lease().inspect(|leased| leased.close());
    }

    /// Installs this handle as the process-wide `AnyIds`, like
    /// [`Ids::install`](crate::Ids::install). `str::parse` and serde then use its scheme to parse
    /// an [`AnyId`].
    pub fn install(self) -> &'static Self {
        installed::install(&self)
    }

    /// Returns the process-wide handle, or `None` if none has been [installed](Self::install).
    ///
    /// See [`Ids::install`](crate::Ids::install) for an example.
    #[must_use]
    pub fn installed() -> Option<&'static Self> {
        installed::get()
    }

    /// The fast path of `try_generate_word`. It does not wake an idle lease, so call that method if
    /// this returns `None`.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_generate_word_now(&self) -> Option<u128> {
        // Both arms share one call, so that the generator is inlined only once.
        let generator = match self.plain_lease() {
            Some(leased) => leased.generator(),
            None => self.bare.as_deref()?,
        };
        generator.try_word()
    }

    /// The fast path for one id, which also finds the id's scheme.
    #[inline(always)]
    fn at_once(&self) -> Option<AnyId> {
        let opened = self.handle.scheme;
        match self.plain_lease() {
            Some(leased) => {
                let word = leased.generator().try_word()?;
                Some(AnyId::unchecked(word, leased.later_scheme(word).unwrap_or(opened)))
            }
            None => Some(AnyId::unchecked(self.bare.as_deref()?.try_word()?, opened)),
        }
    }

    /// Returns the lease, if the handle has no meter and no data.
    #[inline(always)]
    fn plain_lease(&self) -> Option<&Leased<AnyGenerator>> {
        let leased = self.handle.unmeasured_lease()?;
        if self.handle.data.is_needed() {
            cold_path();
            return None;
        }
        Some(leased)
    }

    /// The fast path of a measured handle. After `None`, make a call that the meter can time.
    #[doc(hidden)]
    #[inline(always)]
    #[must_use]
    pub fn try_generate_word_untimed(&self) -> Option<u128> {
        self.handle.untimed(
            #[inline(always)]
            |backend| {
                let values = self.handle.data.values().ok()?;
                Some(values.put_into(backend.try_word_now()?))
            },
        )
    }

    #[cold]
    #[inline(never)]
    fn wait_for_word(&self) -> Result<u128, GenerateError> {
        self.try_generate_word_untimed().map_or_else(|| self.handle.word(None), Ok)
    }

    #[cold]
    #[inline(never)]
    fn try_again(&self) -> Result<u128, Stall> {
        self.try_generate_word_untimed().map_or_else(|| self.handle.try_word(), Ok)
    }

    fn new(handle: Handle<AnyGenerator>, configured: Option<Arc<Succession>>) -> Self {
        let bare = match handle.unmeasured() {
            Some(Backend::Unleased { generator, .. }) if !handle.data.is_needed() => {
                Some(Arc::clone(generator))
            }
            _ => None,
        };
        Self { handle, bare, configured }
    }

    pub(super) fn with_handle(&self, handle: Handle<AnyGenerator>) -> Self {
        Self::new(handle, self.configured.clone())
    }

    #[inline(always)]
    fn id(&self, word: u128) -> AnyId {
        AnyId::unchecked(word, self.scheme_of_own(word))
    }

    #[inline]
    fn ids(&self, words: &[u128]) -> Vec<AnyId> {
        words.iter().map(|&word| self.id(word)).collect()
    }
}

impl ErasedGenerator for AnyIds {
    #[inline]
    fn scheme(&self) -> &Scheme {
        self.scheme()
    }

    #[inline]
    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.handle.try_fill(out)
    }

    #[inline]
    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.handle.fill(out)
    }

    #[cfg(feature = "metrics")]
    fn reports_words_to(&self, meter: usize) -> bool {
        self.handle.reports_to(meter)
    }

    #[inline(always)]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        match self.try_generate_word_now() {
            Some(word) => Ok(word),
            None => self.try_again(),
        }
    }

    #[inline(always)]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        // This way, the fast path's result stays in registers. If both arms shared a `Result` with
        // the large error type, it would pass through memory, which makes each id about 50% slower.
        match self.try_generate_word_now() {
            Some(word) => Ok(word),
            None => self.wait_for_word(),
        }
    }
}

impl AsRef<dyn ErasedGenerator> for AnyIds {
    #[inline(always)]
    fn as_ref(&self) -> &(dyn ErasedGenerator + 'static) {
        self
    }
}

impl installed::Installable for AnyIds {
    fn is_for_test(&self) -> bool {
        self.handle.backend().is_for_test()
    }

    fn close_at_exit(&self) {
        if let Some(leased) = self.handle.backend().lease() {
            leased.close_at_exit();
        }
    }
}

impl fmt::Debug for AnyIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("AnyIds");
        shown.field("scheme", &self.handle.scheme.name).field("node", &self.node());
        if self.handle.backend().is_for_test() {
            shown.field("for_test", &true);
        }
        shown.finish_non_exhaustive()
    }
}
