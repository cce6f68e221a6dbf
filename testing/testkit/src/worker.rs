//! A common interface for calls to a typed generator, a `Lane`, or a type-erased generator. The
//! calls return ids as plain integers.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::layout::{Parts, RangeError};
use idgen_core::{FillError, GenerateError, Id, IdScheme, Stall};

use crate::log::Log;
use crate::{Call, ScriptedTicks, Violation};

/// One thread's handle for calling the generator under test.
pub(crate) trait Worker {
    /// Makes one call, and appends its ids to `words`. `count` is the number of ids for a call that
    /// makes a batch.
    fn call(&mut self, call: Call, count: usize, words: &mut Vec<u128>) -> End;

    /// Whether the worker supports only `try_generate`.
    fn only_tries(&self) -> bool {
        false
    }
}

/// The workers of a generator.
pub(crate) type Workers<'a> = Vec<Box<dyn Worker + Send + 'a>>;

/// A worker, with the log of its calls.
pub(crate) struct Caller<'a> {
    pub(crate) worker: Box<dyn Worker + Send + 'a>,
    pub(crate) log: Log,
}

impl<'a> Caller<'a> {
    /// Makes a caller of each worker, to run on a thread of its own.
    pub(crate) fn for_threads(workers: Workers<'a>) -> Vec<Self> {
        let workers = workers.into_iter().enumerate();
        workers.map(|(index, worker)| Self { worker, log: Log::of_thread(index) }).collect()
    }

    /// Makes one call, and logs its ids. Fails if the call panics or contradicts itself.
    pub(crate) fn call(
        &mut self,
        call: Call,
        count: usize,
        ticks: &ScriptedTicks,
    ) -> Result<End, Violation> {
        self.log.begin(call, ticks.shown());
        match catch_unwind(AssertUnwindSafe(|| self.worker.call(call, count, &mut self.log.ids))) {
            Ok(End::Broken(fault)) => Err(Violation::new(fault)),
            Ok(end) => Ok(end),
            Err(panic) => Err(Violation::of_panic(&format!("{call:?} of {count}"), &*panic)),
        }
    }
}

/// The result of a call.
#[derive(Clone, Debug)]
pub(crate) enum End {
    /// All ids were generated.
    Done,
    /// The call stalled.
    Stalled(Stall),
    /// The call failed with an error. Before that, it used up `lost` ids that it did not return.
    Failed { error: GenerateError, lost: usize },
    /// The answer contradicts itself.
    Broken(String),
}

/// A typed generator that any number of workers share.
pub(crate) struct Typed<G: Generator> {
    ids: Arc<G>,
    batch: Vec<Id<G::Scheme>>,
    /// The id whose fields are all 0.
    blank: Result<Id<G::Scheme>, RangeError>,
}

impl<G: Generator> Typed<G> {
    pub(crate) fn over(ids: Arc<G>) -> Self {
        Self { ids, batch: Vec::new(), blank: Id::from_parts(Parts::default()) }
    }

    fn take_batch(&mut self, len: usize, words: &mut Vec<u128>) {
        words.extend(self.batch[..len].iter().map(|id| u128::from(*id)));
    }

    /// Fills the batch buffer with `count` placeholder ids, to catch a generator that reports more
    /// ids than it wrote. A leftover placeholder fails the checks, because it has tick 0, which no
    /// test allows.
    fn clear(&mut self, count: usize) -> Result<(), End> {
        let blank = *self.blank.as_ref().map_err(|error| {
            End::Broken(format!("the id with all fields 0 is refused: {error}"))
        })?;
        self.batch.clear();
        self.batch.resize(count, blank);
        Ok(())
    }
}

impl<G: Generator> Worker for Typed<G> {
    fn call(&mut self, call: Call, count: usize, words: &mut Vec<u128>) -> End {
        match call {
            Call::TryGenerate => {
                single(self.ids.try_generate().map(Into::into), words, End::Stalled)
            }
            Call::Generate => single(self.ids.generate().map(Into::into), words, failed),
            Call::TryFill => {
                if let Err(end) = self.clear(count) {
                    return end;
                }
                let filled = self.ids.try_fill(&mut self.batch);
                let (len, end) = try_fill_outcome(filled, count);
                self.take_batch(len, words);
                end
            }
            Call::Fill => {
                if let Err(end) = self.clear(count) {
                    return end;
                }
                let (len, end) = match self.ids.fill(&mut self.batch) {
                    Ok(()) => (count, End::Done),
                    Err(error) => {
                        failed_batch_outcome(error.filled, error.asked, count, error.error)
                    }
                };
                self.take_batch(len, words);
                end
            }
            Call::Batch => match self.ids.generate_batch(count) {
                Ok(batch) if batch.len() == count => {
                    words.extend(batch.into_iter().map(u128::from));
                    End::Done
                }
                Ok(batch) => End::Broken(format!(
                    "generate_batch({count}) made {} ids without an error",
                    batch.len()
                )),
                Err(error) => lost_batch(error, count),
            },
        }
    }
}

/// An erased generator that any number of workers share.
pub(crate) struct Erased(pub(crate) Arc<dyn ErasedGenerator>);

impl Worker for Erased {
    fn call(&mut self, call: Call, count: usize, words: &mut Vec<u128>) -> End {
        let ids = &self.0;
        // Fill each batch with `u128::MAX` first, to catch a generator that reports more ids than
        // it wrote. A leftover `u128::MAX` always fails the checks. In a 64-bit scheme it is too
        // large, and in a 128-bit scheme it has the last tick, which no test allows.
        match call {
            Call::TryGenerate => {
                let mut word = [u128::MAX];
                let (len, end) = try_fill_outcome(ids.try_fill_words(&mut word), 1);
                words.extend(&word[..len]);
                end
            }
            Call::Generate => single(ids.generate_word(), words, failed),
            Call::TryFill => {
                let mut batch = vec![u128::MAX; count];
                let (len, end) = try_fill_outcome(ids.try_fill_words(&mut batch), count);
                words.extend(&batch[..len]);
                end
            }
            // Like `generate_batch`, this returns all ids or none.
            Call::Batch => {
                let mut batch = vec![u128::MAX; count];
                let filled = ids.fill_words(&mut batch).inspect(|()| words.extend(batch));
                filled.map_or_else(|error| lost_batch(error, count), |()| End::Done)
            }
            Call::Fill => {
                let mut batch = vec![u128::MAX; count];
                let (len, end) = match ids.fill_words(&mut batch) {
                    Ok(()) => (count, End::Done),
                    Err(error) => {
                        failed_batch_outcome(error.filled, error.asked, count, error.error)
                    }
                };
                words.extend(&batch[..len]);
                end
            }
        }
    }
}

/// A worker that owns a `Lane`.
pub(crate) struct Owned<L>(pub(crate) L);

impl<L, S> Worker for Owned<L>
where
    L: FnMut() -> Result<Id<S>, Stall>,
    S: IdScheme,
{
    fn call(&mut self, _: Call, _: usize, words: &mut Vec<u128>) -> End {
        single((self.0)().map(Into::into), words, End::Stalled)
    }

    fn only_tries(&self) -> bool {
        true
    }
}

fn single<E>(made: Result<u128, E>, words: &mut Vec<u128>, end: impl FnOnce(E) -> End) -> End {
    match made {
        Ok(word) => {
            words.push(word);
            End::Done
        }
        Err(error) => end(error),
    }
}

fn failed(error: GenerateError) -> End {
    End::Failed { error, lost: 0 }
}

/// Returns how many ids of a `try_fill` are valid, and the result of the call.
fn try_fill_outcome(filled: Result<usize, Stall>, count: usize) -> (usize, End) {
    match filled {
        Ok(0) if count > 0 => (0, broken("try_fill", count, "filled nothing and did not stall")),
        Ok(len) if len > count => {
            (0, broken("try_fill", count, &format!("reports {len} filled ids")))
        }
        Ok(len) => (len, End::Done),
        Err(stall) if count == 0 => (0, broken("try_fill", 0, &format!("stalled: {stall}"))),
        Err(stall) => (0, End::Stalled(stall)),
    }
}

/// Returns how many ids of a failed batch are valid, and the result of the call.
fn failed_batch_outcome(
    filled: usize,
    asked: usize,
    count: usize,
    error: GenerateError,
) -> (usize, End) {
    if asked != count {
        (0, broken("fill", count, &format!("reports a request for {asked}")))
    } else if filled >= count {
        (0, broken("fill", count, &format!("reports {filled} filled ids and an error: {error}")))
    } else {
        (filled, failed(error))
    }
}

/// The result of a failed batch that returns none of its ids.
fn lost_batch(failed: FillError, count: usize) -> End {
    match failed_batch_outcome(failed.filled, failed.asked, count, failed.error) {
        (lost, End::Failed { error, .. }) => End::Failed { error, lost },
        (_, end) => end,
    }
}

fn broken(call: &str, count: usize, what: &str) -> End {
    End::Broken(format!("{call} of {count} ids {what}"))
}
