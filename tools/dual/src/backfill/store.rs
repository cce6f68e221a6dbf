//! What the backfill needs from the app's store.

use std::fmt::Debug;

use crate::blocking::Blocking;
use crate::{AsyncPhaseStore, Either, Known, Phase, PhaseStore};

/// The old and new id fields of a record or reference, read together in one atomic operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored<L, O, N> {
    /// The location of the fields in the store.
    pub location: L,
    /// The old and new ids that the fields held when they were read.
    pub ids: Known<O, N>,
}

/// One page of id fields, as returned by [`BackfillStore::page`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<L, O, N> {
    /// The ids of the records on this page. Omit records whose own ids are not being migrated.
    pub records: Vec<Stored<L, O, N>>,
    /// The references that these records contain. Include every reference that has at least one id.
    pub references: Vec<Stored<L, O, N>>,
    /// The cursor of the next page, or `None` after the last page.
    pub next: Option<String>,
}

/// The operations that a [`Backfill`](crate::Backfill) needs from your database, as a blocking API.
/// `O` is the type of the old ids, and `N` is the type of the new ids.
///
/// Every read must see all writes that finished before it started, so read from the primary and not
/// from a lagging replica or index. Otherwise a pass can appear clean while ids are missing.
///
/// The backfill reads the phase through [`PhaseStore`]. If the phase record is in another database,
/// forward those two methods to it.
#[allow(clippy::type_complexity, reason = "an alias would hide what the app must return")]
pub trait BackfillStore<O, N>: PhaseStore {
    /// The type that identifies one pair of id fields, for example by a record's key and the name
    /// of a reference.
    type Location: Debug;
    /// The type of error that the store's operations return.
    type Error;

    /// Reads the page at `cursor`, or the first page if it is `None`. A page may be empty.
    ///
    /// Every record that exists throughout the pass must appear on a page, whatever its kind. A
    /// record may appear on several pages.
    ///
    /// # Errors
    /// Returns an error if the store fails.
    fn page(&mut self, cursor: Option<&str>) -> Result<Page<Self::Location, O, N>, Self::Error>;

    /// Finds the record with this id, and returns that record's own ids. `reference` is the
    /// location from which the id was read, which tells you what kind of record to look for.
    ///
    /// # Errors
    /// Returns an error if the store fails. It should also fail if two records have the id.
    fn find(
        &mut self,
        reference: &Self::Location,
        id: Either<O, N>,
    ) -> Result<Option<Stored<Self::Location, O, N>>, Self::Error>;

    /// Replaces `read.ids` with `ids`, erasing any field whose id is `None`. Returns whether the
    /// write was applied.
    ///
    /// The write must be an atomic compare-and-set: apply it only if the record still exists and
    /// both fields are unchanged. A field that was absent must still be absent. Never insert a
    /// record.
    ///
    /// # Errors
    /// Returns an error if the store fails.
    fn replace(
        &mut self,
        read: &Stored<Self::Location, O, N>,
        ids: &Known<O, N>,
    ) -> Result<bool, Self::Error>;

    /// Finds the targets of many references, and returns one answer per lookup, in the same order.
    /// The default implementation calls [`find`](Self::find) for each.
    ///
    /// The same id can occur several times. Merge such lookups only if they refer to the same kind
    /// of record.
    ///
    /// # Errors
    /// Returns the same errors as `find`.
    fn find_many(
        &mut self,
        lookups: Vec<(&Self::Location, Either<O, N>)>,
    ) -> Result<Vec<Option<Stored<Self::Location, O, N>>>, Self::Error> {
        lookups.into_iter().map(|(reference, id)| self.find(reference, id)).collect()
    }

    /// Replaces many entries, and returns how many writes were applied. The default implementation
    /// calls [`replace`](Self::replace) for each.
    ///
    /// Each write must be its own atomic compare-and-set, and they may run in any order. A failed
    /// comparison is not an error, and must not prevent the other writes.
    ///
    /// # Errors
    /// Returns an error if the store fails. Any of the writes may then have been applied.
    fn replace_many(
        &mut self,
        writes: &[(&Stored<Self::Location, O, N>, Known<O, N>)],
    ) -> Result<u64, Self::Error> {
        writes.iter().map(|(read, ids)| self.replace(read, ids).map(u64::from)).sum()
    }

    /// Generates the new id for a record that lacks one, for example from the record's shard or
    /// creation time. The default implementation returns `None`, so that the `Dual`'s generator is
    /// used.
    ///
    /// The record comes from either a page or a lookup, so both must put the data that you need
    /// into its `Location`. No two records may get the same id. This method must not store the id.
    ///
    /// # Errors
    /// Returns an error if the id cannot be generated, which fails the page.
    fn new_id_for(
        &mut self,
        record: &Stored<Self::Location, O, N>,
    ) -> Result<Option<N>, Self::Error> {
        let _ = record;
        Ok(None)
    }

    /// Does the store's own work for `phase`, such as creating indexes. The default implementation
    /// does nothing.
    ///
    /// [`Operator::advance`](crate::Operator::advance) calls it once the previous phase has settled,
    /// before the step's pass. It calls it again after a crash, so the work must be repeatable.
    ///
    /// # Errors
    /// Returns an error if the store fails, which prevents the step.
    fn prepare_for(&mut self, phase: Phase) -> Result<(), Self::Error> {
        let _ = phase;
        Ok(())
    }
}

/// The async version of [`BackfillStore`], for any runtime. Implement its methods with `async fn`.
/// If their futures are `Send`, so is the backfill's.
#[allow(clippy::type_complexity, reason = "an alias would hide what the app must return")]
pub trait AsyncBackfillStore<O, N>: AsyncPhaseStore {
    /// The type that identifies one pair of id fields. See [`BackfillStore::Location`].
    type Location: Debug;
    /// The type of error that the store's operations return.
    type Error;

    /// Reads the page at `cursor`, or the first page if it is `None`. See [`BackfillStore::page`].
    fn page(
        &mut self,
        cursor: Option<&str>,
    ) -> impl Future<Output = Result<Page<Self::Location, O, N>, Self::Error>>;

    /// Finds the record with the given id. See [`BackfillStore::find`].
    fn find(
        &mut self,
        reference: &Self::Location,
        id: Either<O, N>,
    ) -> impl Future<Output = Result<Option<Stored<Self::Location, O, N>>, Self::Error>>;

    /// Replaces an entry's ids with an atomic compare-and-set. See [`BackfillStore::replace`].
    fn replace(
        &mut self,
        read: &Stored<Self::Location, O, N>,
        ids: &Known<O, N>,
    ) -> impl Future<Output = Result<bool, Self::Error>>;

    /// Finds the targets of many references. See [`BackfillStore::find_many`].
    fn find_many(
        &mut self,
        lookups: Vec<(&Self::Location, Either<O, N>)>,
    ) -> impl Future<Output = Result<Vec<Option<Stored<Self::Location, O, N>>>, Self::Error>> {
        async move {
            let mut answers = Vec::with_capacity(lookups.len());
            for (reference, id) in lookups {
                answers.push(self.find(reference, id).await?);
            }
            Ok(answers)
        }
    }

    /// Replaces the ids of many entries. See [`BackfillStore::replace_many`].
    fn replace_many(
        &mut self,
        writes: &[(&Stored<Self::Location, O, N>, Known<O, N>)],
    ) -> impl Future<Output = Result<u64, Self::Error>> {
        async move {
            let mut replaced = 0;
            for (read, ids) in writes {
                replaced += u64::from(self.replace(read, ids).await?);
            }
            Ok(replaced)
        }
    }

    /// Generates the new id for a record that lacks one. See [`BackfillStore::new_id_for`].
    fn new_id_for(
        &mut self,
        record: &Stored<Self::Location, O, N>,
    ) -> impl Future<Output = Result<Option<N>, Self::Error>> {
        let _ = record;
        async { Ok(None) }
    }

    /// Does the store's own work for `phase`. See [`BackfillStore::prepare_for`].
    fn prepare_for(&mut self, phase: Phase) -> impl Future<Output = Result<(), Self::Error>> {
        let _ = phase;
        async { Ok(()) }
    }
}

impl<O, N, S: BackfillStore<O, N>> AsyncBackfillStore<O, N> for Blocking<'_, S> {
    type Location = S::Location;
    type Error = S::Error;

    async fn page(&mut self, cursor: Option<&str>) -> Result<Page<S::Location, O, N>, S::Error> {
        self.0.page(cursor)
    }

    async fn find(
        &mut self,
        reference: &S::Location,
        id: Either<O, N>,
    ) -> Result<Option<Stored<S::Location, O, N>>, S::Error> {
        self.0.find(reference, id)
    }

    async fn replace(
        &mut self,
        read: &Stored<S::Location, O, N>,
        ids: &Known<O, N>,
    ) -> Result<bool, S::Error> {
        self.0.replace(read, ids)
    }

    async fn find_many(
        &mut self,
        lookups: Vec<(&S::Location, Either<O, N>)>,
    ) -> Result<Vec<Option<Stored<S::Location, O, N>>>, S::Error> {
        self.0.find_many(lookups)
    }

    async fn replace_many(
        &mut self,
        writes: &[(&Stored<S::Location, O, N>, Known<O, N>)],
    ) -> Result<u64, S::Error> {
        self.0.replace_many(writes)
    }

    async fn new_id_for(
        &mut self,
        record: &Stored<S::Location, O, N>,
    ) -> Result<Option<N>, S::Error> {
        self.0.new_id_for(record)
    }

    async fn prepare_for(&mut self, phase: Phase) -> Result<(), S::Error> {
        self.0.prepare_for(phase)
    }
}
