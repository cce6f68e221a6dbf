//! Decides which ids a request may read and write in its phase.

use std::fmt;

use crate::{Change, Either, Known, New, Old, Phase, Reads, Stale, Update, Writes};

/// A snapshot of the phase, for one request to use from start to finish. It determines which ids
/// the request may read and write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    phase: Phase,
}

impl Moment {
    /// Creates a `Moment` in this phase, for tests. An app calls
    /// [`Dual::moment`](crate::Dual::moment), which refuses a stale phase.
    #[must_use]
    pub fn of(phase: Phase) -> Self {
        Self { phase }
    }

    /// Returns the phase that this snapshot captured.
    #[must_use]
    pub fn phase(self) -> Phase {
        self.phase
    }

    /// Checks that the phase allows this id. To read a record by the id that a client sent, call
    /// [`Dual::lookup`](crate::Dual::lookup), which accepts either id in every phase.
    ///
    /// # Errors
    /// Returns an error if `by` is an old id after `swapped`, or a new id before `constrained`.
    pub fn find<O, N>(self, by: Either<O, N>) -> Result<Either<O, N>, Untimely> {
        let phase = self.phase;
        match by {
            Either::Old(_) if !phase.knows_old() => Err(Untimely::Retired { phase }),
            Either::New(_) if !phase.knows_new() => Err(Untimely::Early { phase }),
            by => Ok(by),
        }
    }

    /// Chooses the id by which to look up an entity. Returns `None` if none of the known ids may be
    /// used for a lookup in this phase.
    #[must_use]
    pub fn choose<O, N>(self, known: Known<O, N>) -> Option<Either<O, N>> {
        self.usable(known).next()
    }

    /// The known ids that may be used for a lookup, the preferred one first.
    pub(crate) fn usable<O, N>(self, known: Known<O, N>) -> impl Iterator<Item = Either<O, N>> {
        let phase = self.phase;
        let old = if phase.knows_old() { known.old.map(Either::Old) } else { None };
        let new = if phase.knows_new() { known.new.map(Either::New) } else { None };

        match phase.reads() {
            Reads::Old => old.into_iter().chain(new),
            Reads::New => new.into_iter().chain(old),
        }
    }

    /// Returns the error for a request that has no id that this phase allows.
    pub(crate) fn refusal(self) -> Untimely {
        let phase = self.phase;
        if phase.knows_old() { Untimely::Early { phase } } else { Untimely::Retired { phase } }
    }

    /// Returns the update that points a reference at `target`.
    ///
    /// Pass all of the target record's ids, as read from that record. Never copy them from another
    /// reference, because one of its ids can be stale.
    ///
    /// # Errors
    /// Returns an error if `target` lacks an id that the phase needs: the old id through
    /// `reading-new`, and the new id from `constrained` on.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Change, Moment, Old, Phase};
    ///
    /// // This customer has no new id yet, so the previous customer's new id must be erased.
    /// let update = Moment::of(Phase::DualWrite).set_reference::<u32, u64>(Old(7).into())?;
    /// assert_eq!((update.old, update.new), (Change::Set(7), Change::Erase));
    /// # Ok::<(), idgen_dual::Untimely>(())
    /// ```
    pub fn set_reference<O, N>(self, target: Known<O, N>) -> Result<Update<O, N>, Untimely> {
        let phase = self.phase;
        let Known { old, new } = self.written(target)?;

        let lacks_old = old.is_none() && phase < Phase::Swapped;
        let lacks_new = new.is_none() && phase.knows_new();
        if lacks_old || lacks_new {
            return Err(Untimely::Incomplete { phase });
        }

        let cleared = self.clear_reference();
        Ok(Update {
            old: old.map_or(cleared.old, |Old(id)| Change::Set(id)),
            new: new.map_or(cleared.new, |New(id)| Change::Set(id)),
        })
    }

    /// Returns the update that clears a reference.
    #[must_use]
    pub fn clear_reference<O, N>(self) -> Update<O, N> {
        // Before `dual-write`, the store may not accept the new field, so a stale id can stay in
        // it. No phase reads that field before the backfill has corrected it.
        Update {
            old: if self.phase == Phase::Contracted { Change::Keep } else { Change::Erase },
            new: if self.phase < Phase::DualWrite { Change::Keep } else { Change::Erase },
        }
    }

    /// Returns the ids of a target that this phase writes into a reference. The result contains at
    /// least one id. `idgen-migrate` offers this as `write`.
    #[doc(hidden)]
    pub fn written<O, N>(self, known: Known<O, N>) -> Result<Known<O, N>, Untimely> {
        let phase = self.phase;
        let written = match phase.writes() {
            Writes::Old => Known { old: known.old, new: None },
            Writes::Both => known,
            Writes::New => Known { old: None, new: known.new },
        };

        match (&written.old, &written.new) {
            (None, Some(_)) if !phase.knows_new() => Err(Untimely::Early { phase }),
            (None, None) => Err(self.refusal()),
            _ => Ok(written),
        }
    }
}

/// An error returned when a request has neither of an entity's ids, or has only one that the
/// current phase does not allow on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Untimely {
    /// The request has no new id, and the phase no longer uses old ids.
    Retired {
        /// The phase in which the request ran.
        phase: Phase,
    },
    /// A new id was used before new ids are complete and indexed, or the request has neither id in
    /// a phase that still uses old ids.
    Early {
        /// The phase in which the request ran.
        phase: Phase,
    },
    /// Setting a reference requires an id of the target that the caller did not pass.
    Incomplete {
        /// The phase in which the request ran.
        phase: Phase,
    },
    /// The phase that was last read has no new ids, but it is stale, so the record may exist.
    Stale(Stale),
}

impl fmt::Display for Untimely {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Retired { phase } => write!(
                f,
                "old ids are no longer used in phase {phase}; use the entity's new id, or keep a \
                 table that maps old ids to new ids"
            ),
            Self::Early { phase } => {
                write!(f, "new ids are not used yet in phase {phase}; use the entity's old id")
            }
            Self::Incomplete { phase } => write!(
                f,
                "in phase {phase}, a reference needs its target's other id too; read the target, and \
                 pass all of its ids"
            ),
            Self::Stale(stale) => stale.fmt(f),
        }
    }
}

impl Untimely {
    /// Returns the kind of error, which is `Unavailable` for a stale phase, and otherwise `Invalid`.
    #[must_use]
    pub const fn kind(&self) -> idgen_core::ErrorKind {
        match self {
            Self::Stale(stale) => stale.kind(),
            _ => idgen_core::ErrorKind::Invalid,
        }
    }
}

impl std::error::Error for Untimely {}
