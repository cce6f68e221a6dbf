//! `AnyIds`: the handle for a scheme that is chosen at run time.

mod opening;
mod shards;

use std::fmt;
use std::time::Duration;

use idgen_core::clock::Gap;
use idgen_core::generator::{AnyGenerator, ErasedGenerator, Issuer};
use idgen_core::hint::cold_path;
use idgen_core::layout::WordError;
use idgen_core::succession::Succession;
use idgen_core::{FillError, GenerateError, ParseIdError, Scheme, Stall};
use idgen_lease::{Health, ReserveHealth};

use super::any_id::{AnyId, interned};
use super::backend::Backend;
use super::data::Data;
use super::installed;

/// Makes ids of a scheme that is chosen at run time. In all else it works as [`Ids`](crate::Ids)
/// does.
///
/// A scheme is given by its name, such as `snowflake`, `uuid-v7` or `yitter`. With the feature
/// `config`, it can also be the path of a configuration file.
///
/// If the fleet [changes its layout](idgen_lease::change), the handle follows without a restart. Each
/// id keeps the scheme that it was made with.
///
/// For plain integers instead of [`AnyId`]s, use the methods of [`ErasedGenerator`].
///
/// # Example
/// ```
/// # #[cfg(feature = "sonyflake")] {
/// # let folder = tempfile::tempdir()?;
/// # let store = folder.path().to_str().unwrap();
/// let ids = idgen::AnyIds::open("sonyflake", store)?; // a folder, or such as "redis://cache"
/// let id = ids.generate()?;
/// assert_eq!(ids.parse(&id.to_string())?, id);
/// assert_eq!(Some(id.parts().node), ids.node());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct AnyIds {
    pub(super) backend: Backend<AnyGenerator>,
    /// The scheme at the start.
    scheme: &'static Scheme,
    data: Data,
}

impl AnyIds {
    /// Returns the next id. If none is available yet, waits for up to `max_wait`, by default 1 s.
    ///
    /// # Errors
    /// If there was no id within that time. The error says why.
    #[inline(always)]
    #[doc(alias = "next_id")]
    pub fn generate(&self) -> Result<AnyId, GenerateError> {
        match self.try_generate_word_now() {
            Some(word) => Ok(self.id(word)),
            None => self.wait_for_word().map(|word| self.id(word)),
        }
    }

    /// [`generate`](Self::generate) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub async fn generate_async(&self) -> Result<AnyId, GenerateError> {
        let values = self.data.values_in(self.scheme)?;
        Ok(self.id(values.put_into(self.backend.word_async().await?)))
    }

    /// Returns the next id, without waiting.
    ///
    /// A handle with a state folder stops renewing its window after 5 s without ids. The next call then
    /// fails and starts the renewal, so retry it, or call [`never_rest`](Self::never_rest) after opening.
    ///
    /// # Errors
    /// If there is no id at the moment. The error says why.
    #[inline]
    pub fn try_generate(&self) -> Result<AnyId, Stall> {
        self.try_generate_word().map(|word| self.id(word))
    }

    /// Returns `count` ids.
    ///
    /// # Errors
    /// If the generator had no id for `max_wait`.
    pub fn generate_batch(&self, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        self.fill_words(&mut words).map(|()| self.ids(&words))
    }

    /// [`generate_batch`](Self::generate_batch) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        self.fill_words_async(&mut words).await.map(|()| self.ids(&words))
    }

    /// [`fill_words`](ErasedGenerator::fill_words) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_batch`](Self::generate_batch).
    pub async fn fill_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        let values = self.data.values_of_batch(self.scheme, out.len())?;
        let filled = self.backend.fill_async(out).await;
        values.put_into_all(out);
        filled
    }

    /// Fills the front of `out`, and returns the number of ids. If there are none, waits in turn.
    /// `max_wait` gives the limit for each stall, in place of the handle's own.
    #[doc(hidden)]
    pub async fn fill_part_async(
        &self,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        let values = self.data.values_in(self.scheme)?;
        let made = self.backend.fill_part_async(out, max_wait).await?;
        values.put_into_all(&mut out[..made]);
        Ok(made)
    }

    /// Reads an id from the scheme's text form.
    ///
    /// # Errors
    /// If the text is not an id of the scheme.
    pub fn parse(&self, text: &str) -> Result<AnyId, ParseIdError> {
        // If the text is no id of the old scheme, the present scheme reports the error.
        if let Some(old) = self.succession().map(Succession::predecessor)
            && let Ok(word) = old.scheme.parse(text)
            && word <= old.last_id.into()
        {
            return Ok(AnyId::new(word, interned(&old.scheme)));
        }

        let scheme = self.scheme();
        Ok(AnyId::new(scheme.parse(text)?, scheme))
    }

    /// Reads an id from its [number](AnyId::word), as a database returns it.
    ///
    /// # Errors
    /// If the number is not an id of the scheme.
    pub fn id_of(&self, word: impl Into<u128>) -> Result<AnyId, WordError> {
        let word = word.into();
        let earlier = self.succession().map(Succession::predecessor);
        let scheme = match earlier.filter(|old| word <= old.last_id.into()) {
            Some(old) => interned(&old.scheme),
            None => self.scheme(),
        };
        scheme.layout.check(word).map(|()| AnyId::new(word, scheme))
    }

    /// The scheme of the ids that are made now.
    #[must_use]
    #[inline]
    pub fn scheme(&self) -> &'static Scheme {
        match self.succession() {
            Some(succession) => self.scheme_of(*succession.successor_ids().start()),
            None => self.scheme,
        }
    }

    /// The scheme of an id that this handle has made, given as a number.
    #[must_use]
    #[inline(always)]
    pub fn scheme_of(&self, word: u128) -> &'static Scheme {
        self.backend.lease().and_then(|leased| leased.later_scheme(word)).unwrap_or(self.scheme)
    }

    /// The old and the new scheme, if the handle has followed a change of the fleet's layout.
    #[must_use]
    #[inline]
    pub fn succession(&self) -> Option<&Succession> {
        self.backend.lease()?.succession()
    }

    /// The node id that this process has leased; `None` if it holds none at the moment, or needs
    /// none.
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        self.backend.node()
    }

    /// Whether the store renews the lease, and ids have the right time.
    #[must_use]
    pub fn health(&self) -> Health {
        self.backend.health()
    }

    /// Whether [`generate`](Self::generate) would get an id. That can be so while
    /// [`health`](Self::health) is bad. After an idle period, [`try_generate`](Self::try_generate) can
    /// still fail.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        self.backend.can_generate()
    }

    /// How far wall time is from the time in new ids. It is zero if they have no time.
    #[must_use]
    pub fn clock_gap(&self) -> Gap {
        self.backend.clock_gap()
    }

    /// The state of the reserve, as [`Ids::reserve`](crate::Ids::reserve) returns it.
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        self.backend.lease()?.reserve()
    }

    /// Keeps the window renewed while no ids are made, also in a folder. A call that does not wait
    /// then finds an id after any pause, unless the store fails.
    pub fn never_rest(&self) {
        self.backend.lease().inspect(|leased| leased.never_rest());
    }

    /// Gives back the node id, as [`Ids::close`](crate::Ids::close) does.
    pub fn close(&self) {
        self.backend.lease().inspect(|leased| leased.close());
    }

    /// Makes this the process's `AnyIds`, as [`Ids::install`](crate::Ids::install) does. `str::parse` and
    /// serde then read an [`AnyId`] in its scheme.
    pub fn install(self) -> &'static Self {
        installed::install(&self)
    }

    /// The handle that was [installed](Self::install), if any.
    #[must_use]
    pub fn installed() -> Option<&'static Self> {
        installed::get()
    }

    /// The first attempt of `try_generate_word`. It wakes no lease, so call that method after `None`.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_generate_word_now(&self) -> Option<u128> {
        if self.data.is_needed() {
            cold_path();
            return None;
        }
        self.backend.try_word_now()
    }

    #[cold]
    #[inline(never)]
    fn wait_for_word(&self) -> Result<u128, GenerateError> {
        let values = self.data.values_in(self.scheme)?;
        Ok(values.put_into(self.backend.word()?))
    }

    #[inline(always)]
    fn id(&self, word: u128) -> AnyId {
        AnyId::new(word, self.scheme_of(word))
    }

    #[inline]
    pub(super) fn ids(&self, words: &[u128]) -> Vec<AnyId> {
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
        let values = self.data.values()?;
        let made = self.backend.try_fill(out)?;
        values.put_into_all(&mut out[..made]);
        Ok(made)
    }

    #[inline]
    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let values = self.data.values_of_batch(self.scheme, out.len())?;
        let filled = self.backend.fill(out);
        values.put_into_all(out);
        filled
    }

    #[inline(always)]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        let values = self.data.values()?;
        Ok(values.put_into(self.backend.try_word()?))
    }

    #[inline(always)]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        // The result of a single attempt stays in registers. If the two arms shared a `Result` with
        // the large error, it would pass through memory, which costs half as much again as the id.
        match self.try_generate_word_now() {
            Some(word) => Ok(word),
            None => self.wait_for_word(),
        }
    }
}

impl Issuer for AnyIds {
    type Id = AnyId;

    fn issued_scheme(&self) -> &Scheme {
        self.scheme()
    }

    #[inline(always)]
    fn issue(&self) -> Result<AnyId, GenerateError> {
        self.generate()
    }
}

impl installed::Handle for AnyIds {
    fn close_at_exit(&self) {
        if let Some(leased) = self.backend.lease() {
            leased.close_at_exit();
        }
    }
}

impl fmt::Debug for AnyIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("AnyIds");
        shown.field("scheme", &self.scheme.name).field("node", &self.node()).finish_non_exhaustive()
    }
}
