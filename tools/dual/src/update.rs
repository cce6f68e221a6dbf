//! What a write does to the two fields of a reference.

use crate::{Known, New, Old};

/// A write that changes or clears a reference. Apply both changes atomically.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Update<O, N> {
    /// The change to apply to the field that holds the old id.
    pub old: Change<O>,
    /// The change to apply to the field that holds the new id.
    pub new: Change<N>,
}

impl<O, N> Update<O, N> {
    /// Returns the reference's fields after this update. Use it for a store that replaces whole
    /// records. Make such a write conditional on the record's version, or it can undo a backfill
    /// write.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Known, Moment, New, Old, Phase};
    ///
    /// let stored = Known { old: Some(Old(1)), new: Some(New('a')) };
    /// let update = Moment::of(Phase::OldWritesStopped).set_reference(New('b').into())?;
    /// assert_eq!(update.apply(stored), New('b').into());
    /// # Ok::<(), idgen_dual::Untimely>(())
    /// ```
    #[must_use]
    pub fn apply(self, stored: Known<O, N>) -> Known<O, N> {
        Known { old: self.old.apply(Old, stored.old), new: self.new.apply(New, stored.new) }
    }
}

/// The change that a write makes to one field of a reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change<T> {
    /// Sets the field to the given id.
    Set(T),
    /// Removes the field, or sets it to null.
    Erase,
    /// Omits the field from the write, because the store may not have it in this phase.
    Keep,
}

impl<T> Change<T> {
    fn apply<W>(self, wrap: fn(T) -> W, stored: Option<W>) -> Option<W> {
        match self {
            Self::Set(id) => Some(wrap(id)),
            Self::Erase => None,
            Self::Keep => stored,
        }
    }
}
