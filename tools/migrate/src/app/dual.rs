//! Generates both ids of a new row, for apps that generate their old ids themselves.

use std::fmt;
use std::sync::Arc;

use idgen_core::generator::Generator;
use idgen_core::{Id, IdScheme};

use super::fresh::{new_id_for, new_id_for_async};
use super::{Known, Live, MintError, Moment, New, Old};
use crate::Writes;

/// Generates both ids of each inserted row: the old id with the app's existing function, and the
/// new id with a generator.
pub struct Dual<F, G> {
    live: Arc<Live>,
    old: F,
    new: G,
}

impl<F, G> fmt::Debug for Dual<F, G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dual").field("live", &self.live).finish_non_exhaustive()
    }
}

/// The ids of a new row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Minted<O, S: IdScheme> {
    /// The ids to write. If an id is `None`, leave its column out of the statement. A trigger fills
    /// that column if the column exists.
    pub ids: Known<O, Id<S>>,
    /// The phase in which the ids were generated. Use this phase for the whole request.
    pub moment: Moment,
}

impl<O, S, F, G> Dual<F, G>
where
    S: IdScheme,
    F: Fn() -> O,
    G: Generator<Scheme = S>,
{
    /// Creates a `Dual` that takes old ids from the function `old`, and new ids from the generator
    /// `new`.
    ///
    /// The generator must not use the node ids that the plan's [`Target`](crate::target::Target)
    /// reserves for the backfill and the triggers. By default, these are the two greatest. A
    /// migration to UUIDs takes an ordinary UUIDv7 generator, such as `Ids<UuidV7>`.
    pub fn new(live: Arc<Live>, old: F, new: G) -> Self {
        Self { live, old, new }
    }

    /// Generates the ids that the current phase writes into a new row.
    ///
    /// # Errors
    /// If the phase is not known, or the generator makes no id.
    pub fn mint(&self) -> Result<Minted<O, S>, MintError> {
        self.mint_at(self.live.moment()?)
    }

    /// Like `mint`, but uses the phase in `moment`, which the request read when it began.
    ///
    /// # Errors
    /// If the generator makes no id.
    pub fn mint_at(&self, moment: Moment) -> Result<Minted<O, S>, MintError> {
        let new = new_id_for(&self.live, &self.new, moment.phase())?;
        Ok(self.with_old_id(new, moment))
    }

    /// Like [`mint`](Self::mint), for a task on Tokio. It waits for `Ids` and other leased
    /// generators without blocking the thread.
    ///
    /// # Errors
    /// As `mint`.
    pub async fn mint_async(&self) -> Result<Minted<O, S>, MintError> {
        self.mint_at_async(self.live.moment()?).await
    }

    /// Like [`mint_at`](Self::mint_at), but waits as [`mint_async`](Self::mint_async) does.
    ///
    /// # Errors
    /// As `mint_at`.
    pub async fn mint_at_async(&self, moment: Moment) -> Result<Minted<O, S>, MintError> {
        let new = new_id_for_async(&self.live, &self.new, moment.phase()).await?;
        Ok(self.with_old_id(new, moment))
    }

    fn with_old_id(&self, new: Option<New<Id<S>>>, moment: Moment) -> Minted<O, S> {
        let writes_old_id = moment.phase().writes() != Writes::New;
        let old = if writes_old_id { Some(Old((self.old)())) } else { None };
        Minted { ids: Known { old, new }, moment }
    }
}
