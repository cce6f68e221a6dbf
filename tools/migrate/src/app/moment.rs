//! Decides which ids a request may read and write, in a database whose triggers keep both in sync.

use super::{Either, Known, Untimely};
use crate::{Phase, Writes};

/// A snapshot of the phase, for one request to use from start to finish. It determines which ids
/// the request may read and write.
///
/// Its writes rely on the migration's triggers. `idgen::dual` has its own `Moment`, for stores
/// without them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment(idgen_dual::Moment);

impl Moment {
    /// Creates the `Moment` for a request that runs in this phase.
    #[must_use]
    pub fn of(phase: Phase) -> Self {
        Self(idgen_dual::Moment::of(phase))
    }

    /// Returns the phase that this snapshot captured.
    #[must_use]
    pub fn phase(self) -> Phase {
        self.0.phase()
    }

    /// Returns the id to use in a lookup, given the id that a client sent.
    ///
    /// # Errors
    /// Returns an error if `by` is an old id and the old column may already be gone, or if it is a
    /// new id and the new column is not yet complete and indexed.
    pub fn find<O, N>(self, by: Either<O, N>) -> Result<Either<O, N>, Untimely> {
        self.0.find(by)
    }

    /// Chooses the id by which to look up an entity. Returns `None` if none of the known ids may be
    /// used for a lookup in this phase.
    #[must_use]
    pub fn choose<O, N>(self, known: Known<O, N>) -> Option<Either<O, N>> {
        self.0.choose(known)
    }

    /// Returns the ids to write into a foreign key. The result contains at least one id. To get the
    /// ids for the entity's own row, use a [`Dual`](super::Dual) or a [`Counted`](super::Counted).
    ///
    /// Triggers fill in the other id if the app writes only one. But before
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
        self.0.written(known)
    }

    /// Returns `(old, new)`: whether a statement may name the old column, and whether it may name
    /// the new column. To clear a reference, set every allowed column to NULL.
    #[must_use]
    pub fn columns(self) -> (bool, bool) {
        (self.phase().knows_old(), self.phase().writes() != Writes::Old)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::{New, Old};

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
