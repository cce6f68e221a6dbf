//! Reads a record by one id, and falls back to the other.

use crate::shadow::Counters;
use crate::{Either, Known, Moment, Untimely};

/// The ids by which to look for one record, in the order that the phase prefers.
///
/// Each method takes the app's function `get`, which asks the store for one id and returns `None`
/// if no record has that id.
///
/// # Example
/// ```
/// use idgen_dual::{Dual, Either, Old, Phase};
///
/// let ids = Dual::new(|| 1, || 'a', Phase::ReadingNew);
/// // The index of new ids does not have the record yet.
/// let get = |id| Ok::<_, std::io::Error>((id == Either::Old(Old(1))).then_some("Ada"));
/// assert_eq!(ids.lookup(ids.mint()?)?.shadow_read(get)?, Some("Ada"));
/// assert_eq!(ids.shadow_reads().disagreed, 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
#[must_use = "a lookup does not query the store until you read it"]
pub struct Lookup<'d, O, N> {
    first: Either<O, N>,
    second: Option<Either<O, N>>,
    counters: &'d Counters,
}

impl<'d, O, N> Lookup<'d, O, N> {
    pub(crate) fn new(
        moment: Moment,
        known: Known<O, N>,
        counters: &'d Counters,
    ) -> Result<Self, Untimely> {
        let mut usable = moment.usable(known);
        let first = usable.next().ok_or(moment.refusal())?;
        Ok(Self { first, second: usable.next(), counters })
    }

    /// Reads by the preferred id. If that finds nothing, reads by the other id, provided that it is
    /// known and the phase allows it.
    ///
    /// # Errors
    /// The first error of `get`. An error causes no fallback.
    pub fn read<T, E>(
        self,
        mut get: impl FnMut(Either<O, N>) -> Result<Option<T>, E>,
    ) -> Result<Option<T>, E> {
        match (get(self.first)?, self.second) {
            (None, Some(second)) => get(second),
            (found, _) => Ok(found),
        }
    }

    /// Like [`read`](Self::read), for an asynchronous store on any runtime.
    ///
    /// # Errors
    /// The first error of `get`.
    pub async fn read_async<T, E, F: Future<Output = Result<Option<T>, E>>>(
        self,
        mut get: impl FnMut(Either<O, N>) -> F,
    ) -> Result<Option<T>, E> {
        let found = get(self.first).await?;
        match self.second {
            Some(second) if found.is_none() => get(second).await,
            _ => Ok(found),
        }
    }

    /// Returns the same as [`read`](Self::read), but always reads by both ids, and counts whether
    /// the results agree. If only one id can be used, the read counts as unpaired. If neither of
    /// two ids finds a record, nothing is counted.
    ///
    /// An update between the two reads counts as a disagreement. For records that change often, let
    /// `get` return only the record's key.
    ///
    /// # Errors
    /// As `read`. If the first id finds the record, an error of the second read is only counted.
    pub fn shadow_read<T: PartialEq, E>(
        self,
        mut get: impl FnMut(Either<O, N>) -> Result<Option<T>, E>,
    ) -> Result<Option<T>, E> {
        let found = get(self.first)?;
        let Some(second) = self.second else {
            self.counters.count_unpaired();
            return Ok(found);
        };
        compare(self.counters, found, get(second))
    }

    /// Like [`shadow_read`](Self::shadow_read), for an asynchronous store on any runtime.
    ///
    /// # Errors
    /// As `shadow_read`.
    pub async fn shadow_read_async<T: PartialEq, E, F: Future<Output = Result<Option<T>, E>>>(
        self,
        mut get: impl FnMut(Either<O, N>) -> F,
    ) -> Result<Option<T>, E> {
        let found = get(self.first).await?;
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
