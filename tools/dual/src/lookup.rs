//! Reads a record by one id, and falls back to the other.

use crate::follower::Follower;
use crate::shadow::Counters;
use crate::{Either, Known, Moment, Phase, Untimely};

/// A prepared read of one record. It holds the ids to try, in the order that the phase prefers.
///
/// Each method takes your `get` function, which queries the store for one id and returns `None` if
/// no record has it.
///
/// # Example
/// ```
/// use idgen_dual::{Dual, Either, Old, Phase};
///
/// let ids = Dual::for_test(|| 1, || 'a', Phase::ReadingNew);
/// // The index of new ids does not have the record yet.
/// let get = |id| Ok::<_, std::io::Error>((id == Either::Old(Old(1))).then_some("Ada"));
/// assert_eq!(ids.lookup(ids.mint()?)?.shadow_read(get)?, Some("Ada"));
/// assert_eq!(ids.shadow_reads().disagreed, 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
#[must_use = "a lookup does not query the store until you read it"]
pub struct Lookup<'d, O, N> {
    /// `None` if the phase rules out that a record has the id.
    first: Option<Either<O, N>>,
    second: Option<Either<O, N>>,
    counters: &'d Counters,
}

impl<'d, O, N> Lookup<'d, O, N> {
    /// Looks for a record by its own ids.
    pub(crate) fn of_record(
        follower: &Follower,
        known: Known<O, N>,
        counters: &'d Counters,
    ) -> Result<Self, Untimely> {
        // A new id alone is reported as missing only on the word of a fresh phase.
        let mut phase = follower.last_phase();
        if phase < Phase::DualWrite && known.old.is_none() && known.new.is_some() {
            phase = follower.fresh_phase().map_err(Untimely::Stale)?;
        }

        // Only a reference's ids can be stale, so a link keeps working in any direction.
        let first = match known {
            Known { old: Some(old), new: None } => Some(Either::Old(old)),
            Known { old: None, new: Some(new) } if phase >= Phase::DualWrite => {
                Some(Either::New(new))
            }
            // The store may have no field or index for new ids yet.
            Known { old: None, new: Some(_) } => None,
            known => {
                let moment = Moment::of(phase);
                return Self::of_reference(moment, known, counters).ok_or(moment.refusal());
            }
        };
        Ok(Self { first, second: None, counters })
    }

    /// Looks for a reference's target. Returns `None` if the phase allows none of its ids.
    pub(crate) fn of_reference(
        moment: Moment,
        known: Known<O, N>,
        counters: &'d Counters,
    ) -> Option<Self> {
        let mut usable = moment.usable(known);
        Some(Self { first: Some(usable.next()?), second: usable.next(), counters })
    }

    /// Reads by the preferred id. If that finds nothing, reads by the other id, provided that it is
    /// known and the phase allows it.
    ///
    /// # Errors
    /// Returns the first error from `get`, without falling back to the other id.
    pub fn read<T, E>(
        self,
        mut get: impl FnMut(Either<O, N>) -> Result<Option<T>, E>,
    ) -> Result<Option<T>, E> {
        let Some(first) = self.first else { return Ok(None) };
        match (get(first)?, self.second) {
            (None, Some(second)) => get(second),
            (found, _) => Ok(found),
        }
    }

    /// Reads the record like [`read`](Self::read), but from an async store.
    ///
    /// # Errors
    /// Returns the first error from `get`.
    pub async fn read_async<T, E, F: Future<Output = Result<Option<T>, E>>>(
        self,
        mut get: impl FnMut(Either<O, N>) -> F,
    ) -> Result<Option<T>, E> {
        let Some(first) = self.first else { return Ok(None) };
        let found = get(first).await?;
        match self.second {
            Some(second) if found.is_none() => get(second).await,
            _ => Ok(found),
        }
    }

    /// Returns the same record as [`read`](Self::read), but always queries by both ids, and counts
    /// whether the results agree.
    ///
    /// If only one id can be used, the read is counted as unpaired. If neither of the two ids finds
    /// a record, nothing is counted. An update between the two queries counts as a disagreement, so
    /// for records that change often, have `get` return only the record's key.
    ///
    /// # Errors
    /// Returns the same errors as `read`. If the first id finds the record, an error from the
    /// second query only counts as a disagreement.
    pub fn shadow_read<T: PartialEq, E>(
        self,
        mut get: impl FnMut(Either<O, N>) -> Result<Option<T>, E>,
    ) -> Result<Option<T>, E> {
        let Some(first) = self.first else { return Ok(None) };
        let found = get(first)?;
        let Some(second) = self.second else {
            self.counters.count_unpaired();
            return Ok(found);
        };
        compare(self.counters, found, get(second))
    }

    /// Reads the record like [`shadow_read`](Self::shadow_read), but from an async store.
    ///
    /// # Errors
    /// Returns the same errors as `shadow_read`.
    pub async fn shadow_read_async<T: PartialEq, E, F: Future<Output = Result<Option<T>, E>>>(
        self,
        mut get: impl FnMut(Either<O, N>) -> F,
    ) -> Result<Option<T>, E> {
        let Some(first) = self.first else { return Ok(None) };
        let found = get(first).await?;
        let Some(second) = self.second else {
            self.counters.count_unpaired();
            return Ok(found);
        };
        compare(self.counters, found, get(second).await)
    }
}

/// Counts a shadow read, and returns the result that a plain read would have had.
fn compare<T: PartialEq, E>(
    counters: &Counters,
    first: Option<T>,
    second: Result<Option<T>, E>,
) -> Result<Option<T>, E> {
    match (&first, &second) {
        (None, Ok(None)) => {}
        (_, Ok(second)) => counters.count(first == *second),
        (_, Err(_)) => counters.count(false),
    }
    if first.is_some() { Ok(first) } else { second }
}
