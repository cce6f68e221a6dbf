//! Decides which ids a request may read and write in its phase.

use std::fmt;

use crate::{Change, Either, Known, New, Old, Phase, Reads, Update, Writes};

/// A snapshot of the phase, for one request to use from start to finish. It determines which ids
/// the request may read and write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    phase: Phase,
}

impl Moment {
    /// Creates the `Moment` for a request that runs in this phase.
    #[must_use]
    pub fn of(phase: Phase) -> Self {
        Self { phase }
    }

    /// Returns the phase that this snapshot captured.
    #[must_use]
    pub fn phase(self) -> Phase {
        self.phase
    }

    /// Returns the id to use in a lookup, given the id that a client sent.
    ///
    /// # Errors
    /// Returns an error if `by` is an old id and the old column may already be gone, or if it is a
    /// new id and the new column is not yet complete and indexed.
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

    /// Returns the update that points a reference at `target`, for a store without triggers.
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
        let Known { old, new } = self.write(target)?;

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

    /// Returns the update that clears a reference, for a store without triggers.
    #[must_use]
    pub fn clear_reference<O, N>(self) -> Update<O, N> {
        // Before `dual-write`, the store may not accept the new field, so a stale id can stay in
        // it. No phase reads that field before the backfill has corrected it.
        Update {
            old: if self.phase == Phase::Contracted { Change::Keep } else { Change::Erase },
            new: if self.phase < Phase::DualWrite { Change::Keep } else { Change::Erase },
        }
    }

    /// Returns the ids to write into a foreign key, for an app that uses `idgen-migrate`. The
    /// result contains at least one id. To get the ids for the entity's own row, use a `Dual`, or
    /// `Counted` from `idgen-migrate`.
    ///
    /// Without triggers, use [`set_reference`](Self::set_reference) instead. Otherwise the field
    /// that this method omits would still point to the previous entity.
    ///
    /// With `idgen-migrate`, triggers fill in the other id if the app writes only one. But before
    /// the phase `constrained`, the app must not write only the new id. That is what the backfill
    /// does, so the triggers could mistake the app for the backfill.
    ///
    /// Writing only the old id delays the migration, because it looks like an old version of the
    /// app. The migration does not enter the phase `old-writes-stopped` until such writes end. So
    /// as that phase approaches, look up the entity's new id too.
    ///
    /// # Errors
    /// Returns an error if neither id is known, or if only one is known and this phase does not
    /// allow writing that id alone.
    pub fn write<O, N>(self, known: Known<O, N>) -> Result<Known<O, N>, Untimely> {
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

    /// Returns `(old, new)`: whether a statement may name the old column, and whether it may name
    /// the new column. To clear a reference on `idgen-migrate`, set every allowed column to NULL.
    /// Without triggers, use [`clear_reference`](Self::clear_reference).
    #[must_use]
    pub fn columns(self) -> (bool, bool) {
        (self.phase.knows_old(), self.phase.writes() != Writes::Old)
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
        }
    }
}

impl Untimely {
    /// Returns the kind of error, which is always `Invalid`.
    #[must_use]
    pub const fn kind(&self) -> idgen_core::ErrorKind {
        idgen_core::ErrorKind::Invalid
    }
}

impl std::error::Error for Untimely {}

#[cfg(test)]
mod tests {
    use super::*;

    /// An app instance learns of a phase change with a delay, so the database can be one phase
    /// ahead of it or one phase behind. The app must therefore use only columns that exist in all
    /// three phases. Also, if the app reads by an id, it must write that id.
    #[test]
    fn no_statement_names_a_column_that_may_be_missing() {
        for phase in Phase::ALL {
            let (old, new) = Moment::of(phase).columns();
            assert!(old || new);
            assert!(!new || phase > Phase::Expanded, "{phase}: a rollback drops the new column");
            assert!(!old || phase < Phase::OldWritesStopped, "{phase}: old column may be gone");
            let known = Known { old: Some(Old(1)), new: Some(New(2)) };
            let written = Moment::of(phase).write(known).unwrap();
            assert_eq!(written.old.is_some(), old);
            assert_eq!(written.new.is_some(), new);
            let chosen = Moment::of(phase).choose(known);
            assert_eq!(matches!(chosen, Some(Either::New(_))), phase >= Phase::ReadingNew);
        }
    }

    /// If only one id is known, the app uses that id or gets an error.
    #[test]
    fn no_statement_names_no_id() {
        let old = Some(Old(1_u8));
        let new = Some(New(2_u8));
        for phase in Phase::ALL {
            let moment = Moment::of(phase);
            let retired = Untimely::Retired { phase };
            let early = Untimely::Early { phase };
            let of_old = Known { old, new: None::<New<u8>> };
            let of_new = Known { old: None::<Old<u8>>, new };
            let by_old = Either::<u8, u8>::Old(Old(1));
            let by_new = Either::<u8, u8>::New(New(2));
            let late = phase >= Phase::OldWritesStopped;
            let has_no_index = phase < Phase::Constrained;
            let after = if late { Err(retired) } else { Ok(of_old) };
            let before = if has_no_index { Err(early) } else { Ok(of_new) };
            assert_eq!(moment.write(of_old), after);
            assert_eq!(moment.write(of_new), before);
            assert_eq!(moment.find(by_old), if late { Err(retired) } else { Ok(by_old) });
            assert_eq!(moment.find(by_new), if has_no_index { Err(early) } else { Ok(by_new) });
            assert_eq!(moment.choose(of_old).is_some(), !late);
            assert_eq!(moment.choose(of_new).is_some(), !has_no_index);
        }
    }
}
