//! The order in which waiting callers get ids.
//!
//! A call that need not wait never looks at the queue. So a thread that has just been served can
//! take the rest of a tick before the next caller has woken up, and waking callers one by one would
//! serve one for each tick. Instead, only the first caller waits for the clock. When ids are
//! available again, it also makes those of the next callers.
//!
//! The first caller also gets most of the tick, and stalls before the others have run. It would be
//! the first again in each tick. So it leaves the last caller in the queue, to take that part next.
//!
//! **Invariant:** the queue decides only the order. Every id comes from the generator, after its
//! caller has joined.
//!
//! **Invariant:** a caller keeps its place until it is served or leaves. If the first caller is not
//! running, another one serves it.

use core::ops::Range;
use core::task::Waker;
use std::collections::BTreeMap;
use std::sync::PoisonError;
#[cfg(not(loom))]
use std::sync::{Mutex, MutexGuard};
use std::vec::Vec;

use idgen_fork::{PerProcess, era, generation};
#[cfg(loom)]
use loom::sync::{Mutex, MutexGuard};

use crate::Stall;

/// A caller serves this many others, or an eighth of the queue if that is more, and all urgent ones.
/// Each one costs a wake-up, so serving all in every tick would keep the processors busy.
const LEAST_SERVED: usize = 16;

/// The most ids that a caller gets from another one.
const MOST_GIVEN_IDS: usize = 16;

/// Makes ids for other callers. It is a trait object, so that only this crate compiles the queue's maps.
type Words<'a> = dyn Fn(&mut [u128]) -> Result<usize, Stall> + 'a;

/// The callers that wait for one generator. A forked child begins with an empty queue.
///
/// This serves idgen's own crates, and may change in any release.
#[derive(Debug, Default)]
pub struct Queue(PerProcess<Mutex<Waiting>>);

#[derive(Default)]
struct Waiting {
    /// The callers by their tickets, which count upwards.
    callers: BTreeMap<u64, Caller>,
    /// The ids for callers that have not woken up yet, with the era in which they were made. The
    /// era changes in a fork and in a restored snapshot.
    given: BTreeMap<u64, (Vec<u128>, u64)>,
    next_ticket: u64,
}

struct Caller {
    wants: Wants,
    is_urgent: bool,
    waker: Option<Waker>,
}

/// What a caller waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wants {
    /// One id.
    One,
    /// A small batch, all of which another caller may make.
    Few(usize),
    /// The rest of a tick, for a large batch. Another caller makes only its first ids.
    Turn,
}

/// How a wait has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Served<R> {
    /// The caller's own attempt has succeeded.
    Own(R),
    /// Another caller has made these ids: at least one, and no more than the caller wants.
    Given(Vec<u128>),
}

/// One caller's place in a [`Queue`]. Dropping it lets the next caller move up.
#[derive(Debug)]
pub struct Place<'a> {
    queue: &'a Queue,
    wants: Wants,
    /// The process that gave the ticket. A forked child can inherit a waiting future.
    generation: u64,
    ticket: u64,
    /// The first ticket of the queue when the caller last looked.
    first: u64,
    is_urgent: bool,
    has_let_others_pass: bool,
}

impl Queue {
    /// An empty queue.
    #[must_use]
    pub const fn new() -> Self {
        Self(PerProcess::new())
    }

    /// Joins the queue at its end.
    #[must_use]
    pub fn join(&self, wants: Wants) -> Place<'_> {
        let mut waiting = self.lock();
        let ticket = waiting.new_ticket();
        waiting.caller(ticket, wants);
        Place {
            queue: self,
            wants,
            generation: generation(),
            ticket,
            first: waiting.first().unwrap_or(ticket),
            is_urgent: false,
            has_let_others_pass: false,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.0.here().lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wants {
    /// What a caller wants that still lacks this many ids.
    #[must_use]
    pub const fn of(count: usize) -> Self {
        match count {
            0..=1 => Self::One,
            2..=MOST_GIVEN_IDS => Self::Few(count),
            _ => Self::Turn,
        }
    }

    /// How many ids another caller makes for this one.
    const fn share(self) -> usize {
        match self {
            Self::One => 1,
            Self::Few(count) => count,
            Self::Turn => MOST_GIVEN_IDS,
        }
    }
}

impl<R> Served<R> {
    /// The result of a caller that wants one id. `given` converts an id that another caller has made.
    pub fn or_given(self, given: impl FnOnce(u128) -> R) -> R {
        match self {
            Self::Own(made) => made,
            Self::Given(words) => given(words[0]),
        }
    }
}

impl Served<usize> {
    /// How many ids the front of `out` has now. `given` converts an id that another caller has made.
    pub fn fill<I>(self, out: &mut [I], given: impl Fn(u128) -> I) -> usize {
        match self {
            Self::Own(count) => count,
            Self::Given(words) => {
                out.iter_mut().zip(&words).for_each(|(id, &word)| *id = given(word));
                words.len()
            }
        }
    }
}

impl Waiting {
    fn new_ticket(&mut self) -> u64 {
        self.next_ticket += 1;
        self.next_ticket
    }

    /// The caller with this ticket. It is added if it is missing.
    fn caller(&mut self, ticket: u64, wants: Wants) -> &mut Caller {
        self.callers.entry(ticket).or_insert(Caller { wants, is_urgent: false, waker: None })
    }

    fn first(&self) -> Option<u64> {
        self.callers.keys().next().copied()
    }

    fn waker_of_first(&mut self) -> Option<Waker> {
        self.callers.values_mut().next()?.waker.take()
    }
}

impl Place<'_> {
    /// Whether the caller must wait for the generator. Otherwise it waits for
    /// [news](Self::has_news).
    #[must_use]
    pub const fn is_first(&self) -> bool {
        self.first == self.ticket
    }

    /// Whether another caller has served this one, or has made it the first. If not, `waker` is
    /// called when that happens.
    #[must_use]
    pub fn has_news(&self, waker: &Waker) -> bool {
        let mut waiting = self.queue.lock();
        let has_moved_up = !self.is_first() && waiting.first() == Some(self.ticket);
        match waiting.callers.get_mut(&self.ticket) {
            Some(caller) if !has_moved_up && self.generation == generation() => {
                caller.waker = Some(waker.clone());
                false
            }
            _ => true,
        }
    }

    /// An urgent caller is served as soon as there are ids. The others learn of it in `attempt`.
    pub(super) const fn set_urgent(&mut self, is_urgent: bool) {
        self.is_urgent = is_urgent;
    }

    /// Call this after each sleep. Returns `None` if the callers ahead are moving, unless this attempt
    /// `is_last`. `own` makes what the caller wants, and `words` makes ids for the others.
    pub fn attempt<R>(
        &mut self,
        is_last: bool,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        own: impl FnOnce() -> Result<R, Stall>,
    ) -> Option<Result<Served<R>, Stall>> {
        // A caller that is woken at once could take the ids of those that are not served yet.
        let mut woken = Vec::new();
        let result = self.attempt_without_waking(is_last, words, own, &mut woken);
        woken.into_iter().for_each(Waker::wake);
        result
    }

    fn attempt_without_waking<R>(
        &mut self,
        is_last: bool,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        own: impl FnOnce() -> Result<R, Stall>,
        woken: &mut Vec<Waker>,
    ) -> Option<Result<Served<R>, Stall>> {
        let first_before = self.first;
        if let Some(given) = self.take_given() {
            // This caller may go on to take the rest of the tick, so urgent ones come first.
            if self.queue.lock().callers.values().next().is_some_and(|it| it.is_urgent) {
                self.serve(0..u64::MAX, true, &words, woken);
            }
            // An empty batch ends this thread's lane, whose ids could be lower than the given ones.
            _ = words(&mut []);
            return Some(Ok(Served::Given(given)));
        }
        let behind = self.ticket + 1..u64::MAX;
        if !self.is_first() {
            if self.first != first_before && !is_last {
                return None;
            }
            self.serve(0..self.ticket, false, &words, woken);
        } else if self.wants == Wants::Turn && !self.has_let_others_pass {
            // A large batch would leave nothing for the others, so they come first, but only once.
            self.has_let_others_pass = self.serve(behind, false, &words, woken);
            return Some(own().map(Served::Own));
        }
        let made = own();
        if made.is_ok() {
            self.serve(behind, true, &words, woken);
        }
        Some(made.map(Served::Own))
    }

    /// Takes the ids that another caller has made, or else notes which caller is the first.
    fn take_given(&mut self) -> Option<Vec<u128>> {
        let mut waiting = self.queue.lock();
        if self.generation != generation() {
            self.generation = generation();
            self.ticket = waiting.new_ticket();
        }
        // Each copy of a restored snapshot would have the same ids.
        let given = waiting.given.remove(&self.ticket).filter(|(_, made_in)| *made_in == era());
        if given.is_none() {
            waiting.caller(self.ticket, self.wants).is_urgent = self.is_urgent;
            self.first = waiting.first().unwrap_or(self.ticket);
        }
        given.map(|(words, _)| words)
    }

    /// Makes ids for the next callers with these tickets, until the generator stalls. If `leaves_last`,
    /// the last caller of the queue stays unless it is urgent. Returns whether it has made any ids.
    fn serve(
        &self,
        mut tickets: Range<u64>,
        leaves_last: bool,
        words: &Words<'_>,
        woken: &mut Vec<Waker>,
    ) -> bool {
        let mut waiting = self.queue.lock();
        let others = waiting.callers.len().saturating_sub(1 + usize::from(leaves_last));
        let most = LEAST_SERVED.max(waiting.callers.len() / 8).min(others);
        tickets.end = tickets.end.min(waiting.next_ticket + 1);
        let mut served = 0;
        while let Some((&ticket, caller)) =
            waiting.callers.range(tickets.clone()).find(|(_, it)| served < most || it.is_urgent)
        {
            let mut made = std::vec![0; caller.wants.share()];
            // The generator may run any code, so the lock is not held for it.
            drop(waiting);
            let made_in = era();
            let count = words(&mut made).unwrap_or(0);
            made.truncate(count);
            waiting = self.queue.lock();
            if made.is_empty() {
                break;
            }
            // If the caller has left meanwhile, its ids are a gap.
            if let Some(caller) = waiting.callers.remove(&ticket) {
                waiting.given.insert(ticket, (made, made_in));
                woken.extend(caller.waker);
            }
            served += 1;
            tickets.start = ticket + 1;
        }
        if served > 0 && waiting.first() != Some(self.ticket) {
            woken.extend(waiting.waker_of_first());
        }
        served > 0
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        if self.generation != generation() {
            return;
        }
        let mut waiting = self.queue.lock();
        let was_first = waiting.first() == Some(self.ticket);
        let removed = waiting.callers.remove(&self.ticket);
        waiting.given.remove(&self.ticket);
        let next = if was_first { waiting.waker_of_first() } else { None };
        drop(waiting);
        drop(removed);
        next.into_iter().for_each(Waker::wake);
    }
}

#[cfg(all(test, not(loom)))]
mod crowd;
#[cfg(all(test, not(loom)))]
mod lanes;
#[cfg(all(test, not(loom)))]
mod tests;
