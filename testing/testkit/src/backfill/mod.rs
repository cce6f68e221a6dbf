//! Checks a store against the rules that the backfill of dual write relies on.
//!
//! The checks are asynchronous code. For a blocking store, each of their futures is ready at once.

mod batches;
mod client;
mod pages;
mod phase;
mod races;
mod replace;
mod trial;

use std::fmt::Debug;

use idgen_dual::{AsyncBackfillStore, BackfillStore};

pub use client::Sample;
use client::{Blocking, Calls, Client, Connection, Pair, Tasks, Threads};
use trial::Trial;

use crate::{Violation, block_on};

/// Checks that a [`BackfillStore`] follows the rules of its trait, and those of
/// [`PhaseStore`](idgen_dual::PhaseStore).
///
/// - `open` connects to a store, which must have no records and no phase record at first. The
///   check opens two connections.
/// - `mint` returns an old and a new id that it has not returned before.
/// - `put` stores a [`Sample`] in one atomic write, as the app would. It replaces the record that
///   has the same old id.
/// - `delete` removes that record.
///
/// The check detects a `replace` that is unconditional, compares only one field, inserts records or
/// loses a race. It also detects a `find` that misses records, and pagination that skips them. It
/// adds records until a pass has several pages, up to 8,192 at a time, so use a small page size. If
/// the check passes, only a phase record is left, which no instance can use.
///
/// It applies the same rules to `replace_many` and `find_many`, including batches with repeated,
/// changed or deleted entries. It also detects a `new_id_for` that repeats ids, or that only works
/// for records from a page.
///
/// For the phase record, it detects a `replace_phase` that is unconditional, recreates a missing
/// record or loses a race, and a `read_phase` that misses another connection's write.
///
/// The check runs each kind of race 100 times. It can miss a gap between a read and a write that is
/// much shorter than a request to a server.
///
/// # Panics
/// Panics if the store breaks a rule or returns an error. The message names the rule.
///
/// # Example
/// `adapters/redis/tests/integration/check.rs` in the repository checks a store on Redis.
#[track_caller]
pub fn backfill_store<S, O, N>(
    mut open: impl FnMut() -> S,
    mint: impl FnMut() -> (O, N),
    put: impl Fn(&mut S, &Sample<O, N>) -> Result<(), S::Error> + Sync,
    delete: impl Fn(&mut S, &Sample<O, N>) -> Result<(), S::Error> + Sync,
) where
    S: BackfillStore<O, N, Error: Debug, Location: Sync> + Send,
    O: Clone + Debug + PartialEq + Sync,
    N: Clone + Debug + PartialEq + Sync,
{
    let put = async |store: &mut Blocking<S>, sample: &Sample<O, N>| put(&mut store.0, sample);
    let delete =
        async |store: &mut Blocking<S>, sample: &Sample<O, N>| delete(&mut store.0, sample);
    let clients = [(); 2].map(|()| Connection::new(Blocking(open()), &put, &delete));
    report(block_on(check(Threads(clients), mint)));
}

/// Checks an [`AsyncBackfillStore`] on any runtime, like [`backfill_store`].
///
/// # Panics
/// Panics if the store breaks a rule or returns an error. The message names the rule.
pub async fn backfill_store_async<S, O, N>(
    mut open: impl AsyncFnMut() -> S,
    mint: impl FnMut() -> (O, N),
    put: impl AsyncFn(&mut S, &Sample<O, N>) -> Result<(), S::Error>,
    delete: impl AsyncFn(&mut S, &Sample<O, N>) -> Result<(), S::Error>,
) where
    S: AsyncBackfillStore<O, N, Error: Debug>,
    O: Clone + Debug + PartialEq,
    N: Clone + Debug + PartialEq,
{
    let clients = [open().await, open().await].map(|store| Connection::new(store, &put, &delete));
    report(check(Tasks(clients), mint).await);
}

async fn check<C: Client>(
    mut pair: impl Pair<Client = C>,
    mut mint: impl FnMut() -> (C::Old, C::New),
) -> Result<(), Violation> {
    phase::check(&mut pair).await?;

    let mut trial = Trial::begin(pair, &mut mint).await?;

    // The other checks read through pages, so check pagination first.
    pages::check(&mut trial).await?;
    check_writes(&mut trial).await?;

    trial.calls = Calls::Batched;
    check_writes(&mut trial).await.map_err(|violation| {
        Violation::new(format!("`replace_many` must keep the rules of `replace`: {violation}"))
    })?;

    batches::check(&mut trial).await
}

async fn check_writes<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
) -> Result<(), Violation> {
    replace::check(trial).await?;
    races::check(trial).await
}

#[track_caller]
fn report(outcome: Result<(), Violation>) {
    if let Err(violation) = outcome {
        panic!("{violation}");
    }
}
