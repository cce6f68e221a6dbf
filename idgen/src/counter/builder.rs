//! `SequenceBuilder`: the ways to open a `Sequence`.

use idgen_lease::{LeaseError, on_thread};
use idgen_range::Options;

use super::stored::Unopened;
use super::{Sequence, Supply};
use crate::{OpenError, Place};

/// A builder for a [`Sequence`] with custom settings. Create one with [`Sequence::builder`], and
/// finish with `from_env` or `open`.
///
/// # Example
/// ```
/// # let folder = tempfile::tempdir()?;
/// # let store = folder.path().to_str().unwrap();
/// let tickets = idgen::Sequence::builder("tickets").create_at(1_000).open(store)?;
/// assert_eq!(tickets.generate()?.to_string(), "1000");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[must_use = "a builder does nothing until you call `from_env` or `open`"]
pub struct SequenceBuilder {
    name: String,
    create_at: Option<u64>,
    options: Options,
}

impl SequenceBuilder {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.into(), create_at: None, options: Options::new() }
    }

    /// Creates the sequence if the store does not have it, with `first` as its first number.
    ///
    /// An emptied store looks like a new one, so opening still fails unless the store is known to lack
    /// no sequence, as after `idgen store setup`.
    pub fn create_at(self, first: u64) -> Self {
        Self { create_at: Some(first), ..self }
    }

    /// Sets the size of ranges, the stride, the limit and the timeout.
    pub fn options(self, options: Options) -> Self {
        Self { options, ..self }
    }

    /// Opens the sequence like [`Sequence::from_env`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as `Sequence::from_env`, or an error if the sequence may not be created.
    pub fn from_env(self) -> Result<Sequence, OpenError> {
        let unopened = Unopened::at(Place::from_env()?, self.options)?;
        self.finish(unopened)
    }

    /// Opens the sequence like [`from_env`](Self::from_env), but without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as `from_env`.
    pub async fn from_env_async(self) -> Result<Sequence, OpenError> {
        self.finish_async(Place::from_env()?).await
    }

    /// Opens the sequence in the given store, which is an address or [a folder](Place::at).
    /// `IDGEN_STORE` is ignored.
    ///
    /// # Errors
    /// Returns an error if the address is invalid, and otherwise the same errors as
    /// [`from_env`](Self::from_env).
    pub fn open(self, store: &str) -> Result<Sequence, OpenError> {
        let unopened = Unopened::at(Place::at(store)?, self.options)?;
        self.finish(unopened)
    }

    /// Opens the sequence like [`open`](Self::open), but without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as `open`.
    pub async fn open_async(self, store: &str) -> Result<Sequence, OpenError> {
        self.finish_async(Place::at(store)?).await
    }

    fn finish(self, unopened: Unopened) -> Result<Sequence, OpenError> {
        Ok(Sequence::new(Supply::Stored(unopened.open(&self.name, self.create_at)?)))
    }

    async fn finish_async(self, place: Place) -> Result<Sequence, OpenError> {
        let unopened = Unopened::at(place, self.options)?;
        on_thread(move |_| self.finish(unopened)).map_err(LeaseError::Keeper)?.await
    }
}
