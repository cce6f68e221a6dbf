//! Wraps the user's store and callbacks in one trait, and races two writes on threads or in one
//! task.

use std::error::Error;
use std::fmt::Debug;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::panic::resume_unwind;
use std::pin::pin;
use std::sync::Barrier;
use std::task::Poll;
use std::thread;

use idgen_dual::{
    AsyncBackfillStore, AsyncPhaseStore, BackfillStore, Either, Known, New, Old, Page, PhaseStore,
    Stored,
};

use crate::{Violation, block_on};

/// A record that [`backfill_store`](crate::backfill_store) asks your test to write or delete.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Sample<O, N> {
    /// The record's old id. It never changes, so it can serve as the key.
    pub old: O,
    /// The record's new id, if it has one.
    pub new: Option<N>,
    /// The ids of the record that this record refers to, as an order refers to a customer. The
    /// target need not exist. This is `None` for a record that is itself a possible target.
    pub reference: Option<Known<O, N>>,
}

impl<O: Clone, N: Clone> Sample<O, N> {
    /// Returns the record's own ids.
    #[must_use]
    pub fn ids(&self) -> Known<O, N> {
        Known { old: Some(Old(self.old.clone())), new: self.new.clone().map(New) }
    }
}

pub(super) type Ids<C> = Known<<C as Client>::Old, <C as Client>::New>;
pub(super) type Record<C> = Sample<<C as Client>::Old, <C as Client>::New>;
pub(super) type Entry<C> = Stored<<C as Client>::Location, <C as Client>::Old, <C as Client>::New>;
pub(super) type Entries<C> = Page<<C as Client>::Location, <C as Client>::Old, <C as Client>::New>;
pub(super) type OneId<C> = Either<<C as Client>::Old, <C as Client>::New>;
pub(super) type Outcome<T = ()> = Result<T, Violation>;

/// A write of the backfill, the app or the operator.
pub(super) enum Write<'a, C: Client> {
    Replace(&'a Entry<C>, &'a Ids<C>),
    /// The same write, as a batch of one.
    Batched(&'a Entry<C>, &'a Ids<C>),
    Put(&'a Record<C>),
    Delete(&'a Record<C>),
    /// The phase record that was read, and the one to store.
    Phase(Option<&'a str>, &'a str),
}

/// Which of the store's methods makes the backfill's writes.
#[derive(Clone, Copy)]
pub(super) enum Calls {
    Single,
    Batched,
}

impl Calls {
    pub(super) fn replace<'a, C: Client>(
        self,
        read: &'a Entry<C>,
        ids: &'a Ids<C>,
    ) -> Write<'a, C> {
        match self {
            Self::Single => Write::Replace(read, ids),
            Self::Batched => Write::Batched(read, ids),
        }
    }
}

/// One connection to the store.
pub(super) trait Client: Sized {
    type Old: Clone + Debug + PartialEq;
    type New: Clone + Debug + PartialEq;
    type Location: Debug;

    async fn read_phase(&mut self) -> Outcome<Option<String>>;

    async fn page(&mut self, cursor: Option<&str>) -> Outcome<Entries<Self>>;

    async fn find(
        &mut self,
        reference: &Self::Location,
        id: Either<Self::Old, Self::New>,
    ) -> Outcome<Option<Entry<Self>>>;

    async fn find_many(
        &mut self,
        lookups: Vec<(&Self::Location, OneId<Self>)>,
    ) -> Outcome<Vec<Option<Entry<Self>>>>;

    async fn replace_many(&mut self, writes: &[(&Entry<Self>, Ids<Self>)]) -> Outcome<u64>;

    async fn new_id_for(&mut self, record: &Entry<Self>) -> Outcome<Option<Self::New>>;

    /// Returns whether the store says that it made the write.
    async fn write(&mut self, write: Write<'_, Self>) -> Outcome<bool>;
}

pub(super) struct Connection<'a, S, O, N, P, D> {
    store: S,
    put: &'a P,
    delete: &'a D,
    ids: PhantomData<fn(O, N)>,
}

impl<'a, S, O, N, P, D> Connection<'a, S, O, N, P, D> {
    pub(super) fn new(store: S, put: &'a P, delete: &'a D) -> Self {
        Self { store, put, delete, ids: PhantomData }
    }
}

impl<S, O, N, P, D> Client for Connection<'_, S, O, N, P, D>
where
    S: AsyncBackfillStore<O, N, Error: Debug>,
    O: Clone + Debug + PartialEq,
    N: Clone + Debug + PartialEq,
    P: AsyncFn(&mut S, &Sample<O, N>) -> Result<(), S::Error>,
    D: AsyncFn(&mut S, &Sample<O, N>) -> Result<(), S::Error>,
{
    type Old = O;
    type New = N;
    type Location = S::Location;

    async fn read_phase(&mut self) -> Outcome<Option<String>> {
        named("read_phase", self.store.read_phase().await)
    }

    async fn page(&mut self, cursor: Option<&str>) -> Outcome<Entries<Self>> {
        named("page", self.store.page(cursor).await)
    }

    async fn find(
        &mut self,
        reference: &S::Location,
        id: Either<O, N>,
    ) -> Outcome<Option<Entry<Self>>> {
        named("find", self.store.find(reference, id).await)
    }

    async fn find_many(
        &mut self,
        lookups: Vec<(&S::Location, Either<O, N>)>,
    ) -> Outcome<Vec<Option<Entry<Self>>>> {
        named("find_many", self.store.find_many(lookups).await)
    }

    async fn replace_many(&mut self, writes: &[(&Entry<Self>, Ids<Self>)]) -> Outcome<u64> {
        named("replace_many", self.store.replace_many(writes).await)
    }

    async fn new_id_for(&mut self, record: &Entry<Self>) -> Outcome<Option<N>> {
        named("new_id_for", self.store.new_id_for(record).await)
    }

    async fn write(&mut self, write: Write<'_, Self>) -> Outcome<bool> {
        let store = &mut self.store;
        match write {
            Write::Replace(read, ids) => named("replace", store.replace(read, ids).await),
            Write::Batched(read, ids) => Ok(self.replace_many(&[(read, ids.clone())]).await? > 0),
            Write::Put(sample) => named("put", (self.put)(store, sample).await).map(|()| true),
            Write::Phase(read, record) => {
                named("replace_phase", store.replace_phase(read, record).await)
            }
            Write::Delete(sample) => {
                named("delete", (self.delete)(store, sample).await).map(|()| true)
            }
        }
    }
}

fn named<T>(function: &str, result: Result<T, impl Debug>) -> Outcome<T> {
    result.map_err(|error| Violation::new(format!("`{function}` failed: {error:?}")))
}

/// Presents a blocking store as an asynchronous one whose futures are always ready.
pub(super) struct Blocking<S>(pub(super) S);

impl<S: PhaseStore> AsyncPhaseStore for Blocking<S> {
    async fn read_phase(&mut self) -> Result<Option<String>, Box<dyn Error + Send + Sync>> {
        self.0.read_phase()
    }

    async fn replace_phase(
        &mut self,
        read: Option<&str>,
        record: &str,
    ) -> Result<bool, Box<dyn Error + Send + Sync>> {
        self.0.replace_phase(read, record)
    }
}

impl<O, N, S: BackfillStore<O, N>> AsyncBackfillStore<O, N> for Blocking<S> {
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
}

/// Two connections to one store.
pub(super) trait Pair {
    type Client: Client;

    fn clients(&mut self) -> &mut [Self::Client; 2];

    /// Begins one write on each connection at the same moment.
    async fn race(&mut self, writes: [Write<'_, Self::Client>; 2]) -> [Outcome<bool>; 2];
}

/// Blocking connections, which race on two threads.
pub(super) struct Threads<C>(pub(super) [C; 2]);

impl<C: Client<Old: Sync, New: Sync, Location: Sync> + Send> Pair for Threads<C> {
    type Client = C;

    fn clients(&mut self) -> &mut [C; 2] {
        &mut self.0
    }

    async fn race(&mut self, [first, second]: [Write<'_, C>; 2]) -> [Outcome<bool>; 2] {
        let start = Barrier::new(2);
        let run = |client: &mut C, write| {
            start.wait();
            block_on(client.write(write))
        };

        let [one, other] = &mut self.0;
        thread::scope(|scope| {
            [scope.spawn(|| run(one, first)), scope.spawn(|| run(other, second))]
                .map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
        })
    }
}

/// Asynchronous connections, which race within one task.
pub(super) struct Tasks<C>(pub(super) [C; 2]);

impl<C: Client> Pair for Tasks<C> {
    type Client = C;

    fn clients(&mut self) -> &mut [C; 2] {
        &mut self.0
    }

    async fn race(&mut self, [first, second]: [Write<'_, C>; 2]) -> [Outcome<bool>; 2] {
        let [one, other] = &mut self.0;
        let mut writes = [pin!(one.write(first)), pin!(other.write(second))];
        let mut answers = [None, None];

        poll_fn(|context| {
            for (write, answer) in writes.iter_mut().zip(&mut answers) {
                if answer.is_none()
                    && let Poll::Ready(ready) = write.as_mut().poll(context)
                {
                    *answer = Some(ready);
                }
            }
            match &answers {
                [Some(first), Some(second)] => Poll::Ready([first.clone(), second.clone()]),
                _ => Poll::Pending,
            }
        })
        .await
    }
}
