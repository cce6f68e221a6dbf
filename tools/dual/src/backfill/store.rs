//! What the backfill needs from the app's store.

use std::fmt::Debug;

use crate::{Either, Known, Phase};

/// The two id fields of a record or of a reference, as they were read in one atomic step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored<L, O, N> {
    /// Where the fields are.
    pub location: L,
    /// Their values.
    pub ids: Known<O, N>,
}

/// The id fields of some records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<L, O, N> {
    /// The records' own ids. Leave out records whose own ids do not change their scheme.
    pub records: Vec<Stored<L, O, N>>,
    /// The references that these records contain. Include each reference that has any id.
    pub references: Vec<Stored<L, O, N>>,
    /// The cursor of the next page, or `None` after the last page.
    pub next: Option<String>,
}

/// A blocking store, as the [`Backfill`](crate::Backfill) sees it. `O` is the type of the old ids,
/// and `N` of the new.
///
/// Each read must see all writes that ended before it began. So read from the primary, not from a
/// replica or an index that lags. Otherwise a pass can be clean although ids are missing.
#[allow(clippy::type_complexity, reason = "an alias would hide what the app must return")]
pub trait BackfillStore<O, N> {
    /// Names one pair of id fields, for example by a record's key and the name of a reference.
    type Location: Debug;
    /// The store's error.
    type Error;

    /// Reads the page at `cursor`, or the first page. A page may be empty.
    ///
    /// Each record that exists from the first page to the last must be on a page, whatever its
    /// kind. A record may be on several pages.
    ///
    /// # Errors
    /// If the store fails.
    fn page(&mut self, cursor: Option<&str>) -> Result<Page<Self::Location, O, N>, Self::Error>;

    /// Finds the record that has this id, and returns its own ids. `reference` is where the id was
    /// read, which tells the kind of the record.
    ///
    /// # Errors
    /// If the store fails. It should also fail if two records have the id.
    fn find(
        &mut self,
        reference: &Self::Location,
        id: Either<O, N>,
    ) -> Result<Option<Stored<Self::Location, O, N>>, Self::Error>;

    /// Stores `ids` in place of `read.ids`, and erases a field whose id is `None`. Returns whether
    /// it did so.
    ///
    /// The write must be atomic and conditional: it happens only if the record still exists, and
    /// both fields are still as read, also in their absence. It must never insert a record.
    ///
    /// # Errors
    /// If the store fails.
    fn replace(
        &mut self,
        read: &Stored<Self::Location, O, N>,
        ids: &Known<O, N>,
    ) -> Result<bool, Self::Error>;

    /// Reads the phase from the record that the instances of the app read too. By default, it
    /// returns `None`: the store has no such record.
    ///
    /// A pass calls this after it reads each page, and stops if the phase is not its own. Without
    /// the record, a job with a stale phase can take valid references for cleared ones.
    ///
    /// # Errors
    /// If the store fails.
    fn recorded_phase(&mut self) -> Result<Option<Phase>, Self::Error> {
        Ok(None)
    }

    /// Like [`find`](Self::find), for many references. Returns one answer for each lookup, in the
    /// same order. By default, it calls `find` for each.
    ///
    /// An id can come several times. Merge such lookups only if they lead to one kind of record.
    ///
    /// # Errors
    /// As `find`.
    fn find_many(
        &mut self,
        lookups: Vec<(&Self::Location, Either<O, N>)>,
    ) -> Result<Vec<Option<Stored<Self::Location, O, N>>>, Self::Error> {
        lookups.into_iter().map(|(reference, id)| self.find(reference, id)).collect()
    }

    /// Like [`replace`](Self::replace), for many entries. Returns how many it replaced. By default,
    /// it calls `replace` for each.
    ///
    /// Each write must be atomic and conditional by itself, and their order is free. A missed
    /// condition is no error, and must not prevent the other writes.
    ///
    /// # Errors
    /// If the store fails. Any of the writes may then have happened.
    fn replace_many(
        &mut self,
        writes: &[(&Stored<Self::Location, O, N>, Known<O, N>)],
    ) -> Result<u64, Self::Error> {
        writes.iter().map(|(read, ids)| self.replace(read, ids).map(u64::from)).sum()
    }

    /// Makes the new id of a record that lacks one, for example with the record's shard or time of
    /// creation. By default, it returns `None`: the generator of the `Dual` makes the id.
    ///
    /// The record comes from a page or from a lookup, so let both put the data for the id into the
    /// `Location`. No two records may get the same id. This method must not store the id.
    ///
    /// # Errors
    /// If the store cannot make the id. The page then fails.
    fn new_id_for(
        &mut self,
        record: &Stored<Self::Location, O, N>,
    ) -> Result<Option<N>, Self::Error> {
        let _ = record;
        Ok(None)
    }
}

/// Like [`BackfillStore`], for an asynchronous store on any runtime. Implement its methods with
/// `async fn`. If their futures are `Send`, so is that of the backfill.
#[allow(clippy::type_complexity, reason = "an alias would hide what the app must return")]
pub trait AsyncBackfillStore<O, N> {
    /// See [`BackfillStore::Location`].
    type Location: Debug;
    /// The store's error.
    type Error;

    /// See [`BackfillStore::page`].
    fn page(
        &mut self,
        cursor: Option<&str>,
    ) -> impl Future<Output = Result<Page<Self::Location, O, N>, Self::Error>>;

    /// See [`BackfillStore::find`].
    fn find(
        &mut self,
        reference: &Self::Location,
        id: Either<O, N>,
    ) -> impl Future<Output = Result<Option<Stored<Self::Location, O, N>>, Self::Error>>;

    /// See [`BackfillStore::replace`].
    fn replace(
        &mut self,
        read: &Stored<Self::Location, O, N>,
        ids: &Known<O, N>,
    ) -> impl Future<Output = Result<bool, Self::Error>>;

    /// See [`BackfillStore::recorded_phase`].
    fn recorded_phase(&mut self) -> impl Future<Output = Result<Option<Phase>, Self::Error>> {
        async { Ok(None) }
    }

    /// See [`BackfillStore::find_many`].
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

    /// See [`BackfillStore::replace_many`].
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

    /// See [`BackfillStore::new_id_for`].
    fn new_id_for(
        &mut self,
        record: &Stored<Self::Location, O, N>,
    ) -> impl Future<Output = Result<Option<N>, Self::Error>> {
        let _ = record;
        async { Ok(None) }
    }
}

/// Presents a blocking store as an asynchronous one whose futures are always ready.
pub(super) struct Blocking<'s, S>(pub(super) &'s mut S);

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

    async fn recorded_phase(&mut self) -> Result<Option<Phase>, S::Error> {
        self.0.recorded_phase()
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
}
