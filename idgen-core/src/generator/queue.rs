//! The queue that decides in which order waiting callers get ids.
//!
//! Calls that do not have to wait bypass the queue. So a thread that has just been served can use
//! up the rest of a tick before the next caller wakes, and waking callers one by one would serve
//! only one per tick. Instead, only the first caller waits for the clock. When ids are available
//! again, it generates ids for the callers behind it too.
//!
//! The first caller also gets most of the tick, and stalls again before the others have run. If it
//! emptied the queue, it would be first again in every tick. So it leaves the last caller unserved,
//! and that caller takes over as the first.
//!
//! **Invariant:** the queue decides only the order. Every id comes from the generator, after its
//! caller has joined.
//!
//! **Invariant:** a caller keeps its place until it is served or leaves. If the first caller is not
//! running, another one serves it.

use core::ops::Range;
use core::task::Waker;
use std::collections::BTreeMap;
#[cfg(not(loom))]
use std::sync::{Mutex, MutexGuard};
use std::vec::Vec;

use idgen_fork::{IgnorePoison, PerProcess, era, generation};
#[cfg(loom)]
use loom::sync::{Mutex, MutexGuard};

use crate::Stall;

/// The minimum number of others that a caller serves. It serves an eighth of the queue if that is
/// more, plus all urgent callers. Each one costs a wake-up, so serving everyone in every tick would
/// waste CPU time.
const LEAST_SERVED: usize = 16;

/// The most ids that a caller gets from another one.
const MOST_GIVEN_IDS: usize = 16;

/// Generates ids for other callers. It is a trait object, so that the queue's code is compiled only
/// in this crate.
type Words<'a> = dyn Fn(&mut [u128]) -> Result<usize, Stall> + 'a;

/// The callers that wait for one generator. A forked child begins with an empty queue.
///
/// This type is internal to idgen, and may change in any release.
#[derive(Debug, Default)]
pub struct Queue(PerProcess<Mutex<Waiting>>);

#[derive(Default)]
struct Waiting {
    /// The waiting callers, keyed by ticket. Tickets increase in order of arrival.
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
    /// The fork generation in which the ticket was issued. A forked child can inherit a waiting
    /// future, whose ticket is then invalid.
    generation: u64,
    ticket: u64,
    /// The ticket of the first caller in the queue, when this caller last checked.
    first: u64,
    is_urgent: bool,
    /// Whether this caller, which wants a large batch, has already served those behind it once.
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
        self.0.here().lock().ignore_poison()
    }
}

impl Wants {
    /// Returns the request of a caller that still needs `count` ids.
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
    /// Copies any given ids to the front of `out`, and returns how many ids `out` now starts with.
    /// `given` converts an id that another caller generated.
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
    /// Returns `true` if this caller is first in the queue, and so must wait for the generator.
    /// Other callers wait for [`has_news`](Self::has_news).
    #[must_use]
    pub const fn is_first(&self) -> bool {
        self.first == self.ticket
    }

    /// Returns `true` if this caller has been served or has become the first. Otherwise it
    /// registers `waker`, which is woken when that happens.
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

    /// Marks the caller as urgent, so that it is served as soon as there are ids. Other callers see
    /// the mark after its next `attempt`.
    pub(super) const fn set_urgent(&mut self, is_urgent: bool) {
        self.is_urgent = is_urgent;
    }

    /// Tries to get the caller's ids. Call this after each sleep.
    ///
    /// Returns `None` if the callers ahead are making progress, unless `is_last` is set. `own`
    /// generates this caller's ids, and `words` generates ids for the others.
    pub fn attempt<R>(
        &mut self,
        is_last: bool,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        own: impl FnOnce() -> Result<R, Stall>,
    ) -> Option<Result<Served<R>, Stall>> {
        // Wake callers only at the end. One that ran earlier could use up the ids meant for those
        // that have not been served yet.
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
            // This caller may now use up the rest of the tick, so serve urgent callers first.
            if self.queue.lock().callers.values().next().is_some_and(|caller| caller.is_urgent) {
                self.serve(0..u64::MAX, true, &words, woken);
            }

            // Requesting an empty batch discards this thread's lane, whose remaining ids could be
            // lower than the given ones.
            _ = words(&mut []);
            return Some(Ok(Served::Given(given)));
        }

        let behind = self.ticket + 1..u64::MAX;
        // If the head of the queue has changed, the queue is moving, so keep waiting. Otherwise the
        // first caller is probably not running, or this is the last attempt: serve those ahead.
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

        // Serve this caller, and then those behind it.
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

        // Discard ids from before a restore, because every copy of the snapshot has the same ones.
        let given = waiting.given.remove(&self.ticket).filter(|(_, made_in)| *made_in == era());
        if given.is_none() {
            waiting.caller(self.ticket, self.wants).is_urgent = self.is_urgent;
            self.first = waiting.first().unwrap_or(self.ticket);
        }
        given.map(|(words, _)| words)
    }

    /// Generates ids for the callers in `tickets`, in order, until the generator stalls. If
    /// `leaves_last` is set, the last caller in the queue is only served if it is urgent. Returns
    /// `true` if any ids were generated.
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
        while let Some((&ticket, caller)) = waiting
            .callers
            .range(tickets.clone())
            .find(|(_, caller)| served < most || caller.is_urgent)
        {
            let mut made = std::vec![0; caller.wants.share()];
            // The generator may run arbitrary code, so release the lock before calling it.
            drop(waiting);
            let made_in = era();
            let count = words(&mut made).unwrap_or(0);
            made.truncate(count);
            waiting = self.queue.lock();
            if made.is_empty() {
                break;
            }

            // If the caller has left in the meantime, its ids are discarded.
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
