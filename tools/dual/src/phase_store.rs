//! What the phase record needs from a store: a consistent read, and a compare-and-set.

use std::error::Error;

use crate::blocking::Blocking;
use crate::{PhaseError, PhaseRecord};

/// The place where the [`PhaseRecord`] of one migration is stored, as a blocking API. This is
/// usually one key in the app's own database.
///
/// The record is a short line of ASCII text, which idgen encodes. Store it unchanged, and never let
/// it expire.
pub trait PhaseStore {
    /// Reads the record, or returns `None` if there is none.
    ///
    /// The read must see every write that finished before it started, so use the primary, and no
    /// cache. It should time out, and work again once a lost connection can be restored.
    ///
    /// # Errors
    /// Returns an error if the store fails.
    fn read_phase(&mut self) -> Result<Option<String>, Box<dyn Error + Send + Sync>>;

    /// Stores `record` if the stored record is still `read`, in one atomic compare-and-set. If
    /// `read` is `None`, there must still be no record. Returns whether the write was applied.
    ///
    /// # Errors
    /// Returns an error if the store fails.
    fn replace_phase(
        &mut self,
        read: Option<&str>,
        record: &str,
    ) -> Result<bool, Box<dyn Error + Send + Sync>>;
}

/// The async version of [`PhaseStore`], for any runtime. Implement its methods with `async fn`.
pub trait AsyncPhaseStore {
    /// Reads the record. See [`PhaseStore::read_phase`].
    fn read_phase(
        &mut self,
    ) -> impl Future<Output = Result<Option<String>, Box<dyn Error + Send + Sync>>>;

    /// Replaces the record with an atomic compare-and-set. See [`PhaseStore::replace_phase`].
    fn replace_phase(
        &mut self,
        read: Option<&str>,
        record: &str,
    ) -> impl Future<Output = Result<bool, Box<dyn Error + Send + Sync>>>;
}

impl<S: PhaseStore> AsyncPhaseStore for Blocking<'_, S> {
    async fn read_phase(&mut self) -> Result<Option<String>, Box<dyn Error + Send + Sync>> {
        self.0.read_phase()
    }

    async fn replace_phase(
        &mut self,
        read: Option<&str>,
        record: &str,
    ) -> Result<bool, Box<dyn Error + Send + Sync>> {
        self.0.replace_phase(read, record)
    }
}

pub(crate) async fn read(store: &mut impl AsyncPhaseStore) -> Result<PhaseRecord, PhaseError> {
    read_text(store).await?.parse()
}

/// Applies `change` to the stored record, and returns the result. If another process writes the
/// record in between, `change` decides again.
pub(crate) async fn update(
    store: &mut impl AsyncPhaseStore,
    change: impl Fn(PhaseRecord) -> Result<PhaseRecord, PhaseError>,
) -> Result<PhaseRecord, PhaseError> {
    loop {
        let text = read_text(store).await?;
        let before = text.parse()?;
        let after = change(before)?;
        if after == before {
            return Ok(after);
        }

        let is_stored = store.replace_phase(Some(&text), &after.to_string()).await;
        if is_stored.map_err(PhaseError::Store)? {
            return Ok(after);
        }
    }
}

async fn read_text(store: &mut impl AsyncPhaseStore) -> Result<String, PhaseError> {
    store.read_phase().await.map_err(PhaseError::Store)?.ok_or(PhaseError::Missing)
}
