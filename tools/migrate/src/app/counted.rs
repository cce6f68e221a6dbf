//! Helps the app insert rows whose old id comes from the database: from a sequence, AUTO_INCREMENT
//! or a rowid. The app generates only the new id.

use std::fmt;
use std::sync::Arc;

use idgen_core::generator::Generator;
use idgen_core::{Id, IdScheme};

use super::fresh::{new_id_for, new_id_for_async};
use super::{Known, Live, MintError, Moment, New, Old};
use crate::Phase;

/// Generates the new id of each inserted row, for tables where the database generates the old id.
pub struct Counted<G> {
    live: Arc<Live>,
    new: G,
}

impl<G> fmt::Debug for Counted<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Counted").field("live", &self.live).finish_non_exhaustive()
    }
}

impl<G: Generator> Counted<G> {
    /// Creates a `Counted` that takes new ids from the generator `new`.
    ///
    /// The generator must not use the node ids that the plan's [`Target`](crate::target::Target)
    /// reserves for the backfill and the triggers. By default, these are the two greatest.
    pub fn new(live: Arc<Live>, new: G) -> Self {
        Self { live, new }
    }

    /// Prepares the insert of a row: generates a new id if the current phase writes new ids.
    ///
    /// # Errors
    /// If the phase is not known, or the generator makes no id.
    pub fn mint(&self) -> Result<Half<G::Scheme>, MintError> {
        self.mint_at(self.live.moment()?)
    }

    /// Like `mint`, but uses the phase in `moment`, which the request read when it began.
    ///
    /// # Errors
    /// If the generator makes no id.
    pub fn mint_at(&self, moment: Moment) -> Result<Half<G::Scheme>, MintError> {
        let new = new_id_for(&self.live, &self.new, moment.phase())?;
        Ok(Half { new, moment })
    }

    /// Like [`mint`](Self::mint), for a task on Tokio. It waits for `Ids` and other leased
    /// generators without blocking the thread.
    ///
    /// # Errors
    /// As `mint`.
    pub async fn mint_async(&self) -> Result<Half<G::Scheme>, MintError> {
        self.mint_at_async(self.live.moment()?).await
    }

    /// Like [`mint_at`](Self::mint_at), but waits as [`mint_async`](Self::mint_async) does.
    ///
    /// # Errors
    /// As `mint_at`.
    pub async fn mint_at_async(&self, moment: Moment) -> Result<Half<G::Scheme>, MintError> {
        let new = new_id_for_async(&self.live, &self.new, moment.phase()).await?;
        Ok(Half { new, moment })
    }
}

/// The ids of a row that is about to be inserted. The old id is unknown until the database has
/// generated it.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme};
/// use idgen_migrate::app::{Half, Known, New, Old};
///
/// /// Inserts a row and returns its ids. `run` executes SQL and returns the old id, if any.
/// fn insert<S: IdScheme>(half: Half<S>, run: impl Fn(&str) -> Option<i64>) -> Known<i64, Id<S>> {
///     let old = match (half.written(), half.asks()) {
///         (None, _) => run("INSERT INTO orders (item) VALUES ('tea') RETURNING id"),
///         (Some(New(id)), true) => {
///             run(&format!("INSERT INTO orders (id_new, item) VALUES ({id}, 'tea') RETURNING id"))
///         }
///         (Some(New(id)), false) => {
///             run(&format!("INSERT INTO orders (id_new, item) VALUES ({id}, 'tea')"))
///         }
///     };
///     half.told(old.map(Old)).expect("RETURNING gives the old id")
/// }
/// ```
#[derive(Debug)]
#[must_use = "the row's old id has not been read from the database yet"]
pub struct Half<S: IdScheme> {
    new: Option<New<Id<S>>>,
    moment: Moment,
}

impl<S: IdScheme> Half<S> {
    /// The new id to write, or `None` in phases that must not use the new column. The app never
    /// writes the old id, because the database generates it.
    #[must_use]
    pub fn written(&self) -> Option<New<Id<S>>> {
        self.new
    }

    /// Whether the app must read the row's old id from the database, usually with `RETURNING`.
    ///
    /// On SQLite, `RETURNING` cannot return the old id once the migration has reached the phase
    /// `swapped`, because a trigger then generates the old id after the insert. Use
    /// `SELECT id FROM t WHERE id_new = …` instead.
    #[must_use]
    pub fn asks(&self) -> bool {
        let (uses_old_column, _) = self.moment.columns();
        uses_old_column
    }

    /// Returns the phase in which these ids were generated. Use this phase for the whole request.
    #[must_use]
    pub fn moment(&self) -> Moment {
        self.moment
    }

    /// Adds the old id that the database returned, and returns the ids of the inserted row.
    ///
    /// # Errors
    /// If `old` is `None` although the app had to read the old id (see [`asks`](Self::asks)).
    pub fn told<O>(self, old: Option<Old<O>>) -> Result<Known<O, Id<S>>, Untold> {
        match (self.asks(), old) {
            (true, None) => Err(Untold { phase: self.moment.phase() }),
            (true, old) => Ok(Known { old, new: self.new }),
            (false, _) => Ok(Known { old: None, new: self.new }),
        }
    }
}

/// The error when the app did not read back the old id that the database generated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the database generates an old id in phase {phase}, but the app did not read it back: use \
     RETURNING, or look the row up by its new id"
)]
pub struct Untold {
    phase: Phase,
}
