//! The order in which waiting callers get ids.
//!
//! A call that need not wait never looks at the queue. So a thread that has just been served can
//! take the rest of a tick before the next caller has woken up, and waking callers one by one would
//! serve one for each tick. Instead, only the first caller waits for the clock. When ids are
//! available again, it also makes one for each of the next callers that want a single id.
//!
//! The first caller also gets most of the tick, and stalls before the others have run. It would be
//! the first again in each tick. So it leaves the last caller in the queue, to take that part next.
//!
//! **Invariant:** the queue decides only the order. Every id comes from the generator, after its
//! caller has joined. If the first caller is not running, another one takes its part after
//! [`Place::LONGEST_SLEEP`].

use core::future::poll_fn;
use core::pin::pin;
use core::task::{Poll, Waker};
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::Wake;
use std::vec::Vec;

use idgen_fork::{PerProcess, era, generation};

use crate::Stall;
use crate::clock::{Clock, SystemClock};

/// The first caller serves this many others, or an eighth of the queue if that is more. Each one
/// costs a wake-up, so serving all in every tick would keep the processors busy.
const LEAST_SERVED: usize = 16;

/// By how much a sleep may overrun and still count as waiting. If it takes longer, the process was
/// stopped, and no other thread had a chance to end the stall.
const LONGEST_OVERRUN: Duration = Duration::from_millis(10);

/// The callers that wait for one generator. A forked child begins with an empty queue.
///
/// This serves idgen's own crates, and may change in any release.
#[derive(Debug, Default)]
pub struct Queue(PerProcess<Mutex<Waiting>>);

#[derive(Default)]
struct Waiting {
    /// The callers by their tickets, which count upwards.
    callers: BTreeMap<u64, Caller>,
    /// The ids for callers that have not woken up yet, each with the era in which it was made.
    given: BTreeMap<u64, (u128, u64)>,
    next_ticket: u64,
}

struct Caller {
    wants: Wants,
    waker: Option<Waker>,
}

/// What a caller waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wants {
    /// One id, which another caller may make for it.
    One,
    /// An attempt of its own, as for a batch.
    Turn,
}

/// How a wait has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Served<R> {
    /// The caller's own attempt has succeeded.
    Own(R),
    /// Another caller has made this id.
    Given(u128),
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
    has_served_others: bool,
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
        let ticket = waiting.add(wants);
        let first = waiting.first().unwrap_or(ticket);
        let generation = generation();
        Place { queue: self, wants, generation, ticket, first, has_served_others: false }
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.0.here().lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wants {
    /// What a caller wants that still lacks this many ids.
    #[must_use]
    pub const fn of(count: usize) -> Self {
        if count == 1 { Self::One } else { Self::Turn }
    }
}

impl<R> Served<R> {
    /// The caller's result. `given` converts an id that another caller has made.
    pub fn or_given(self, given: impl FnOnce(u128) -> R) -> R {
        match self {
            Self::Own(made) => made,
            Self::Given(word) => given(word),
        }
    }
}

impl Served<usize> {
    /// How many ids the front of `out` has now. `given` converts an id that another caller has made.
    pub fn fill<I>(self, out: &mut [I], given: impl FnOnce(u128) -> I) -> usize {
        self.or_given(|word| {
            out[0] = given(word);
            1
        })
    }
}

impl Waiting {
    fn add(&mut self, wants: Wants) -> u64 {
        self.next_ticket += 1;
        self.callers.insert(self.next_ticket, Caller { wants, waker: None });
        self.next_ticket
    }

    fn first(&self) -> Option<u64> {
        self.callers.keys().next().copied()
    }

    fn waker_of_first(&mut self) -> Option<Waker> {
        self.callers.values_mut().next()?.waker.take()
    }
}

impl Place<'_> {
    /// How long a caller that is not the first may sleep before its next attempt.
    pub const LONGEST_SLEEP: Duration = Duration::from_millis(50);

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

    /// Awaits `timer`, or news if that comes first.
    pub async fn sleep_async(&self, timer: impl Future<Output = ()>) {
        let mut timer = pin!(timer);
        poll_fn(|context| match self.has_news(context.waker()) {
            true => Poll::Ready(()),
            false => timer.as_mut().poll(context),
        })
        .await;
    }

    /// Blocks until there is news, for at most this long. Returns how long the caller has waited.
    pub(super) fn sleep(&self, at_most: Duration) -> Duration {
        let at_most = at_most.min(Self::LONGEST_SLEEP);
        let began = SystemClock.monotonic();
        let bell = Arc::new(Bell::default());
        if !self.has_news(&Arc::clone(&bell).into()) {
            bell.wait(at_most);
        }
        SystemClock.monotonic().saturating_sub(began).min(at_most + LONGEST_OVERRUN)
    }

    /// Call this after each sleep. Returns `None` if other callers are ahead, unless this attempt
    /// `is_last`. `own` makes what the caller wants, and `words` makes ids for the others.
    pub fn attempt<R>(
        &mut self,
        is_last: bool,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        own: impl FnOnce() -> Result<R, Stall>,
    ) -> Option<Result<Served<R>, Stall>> {
        let first_before = self.first;
        if let Some(word) = self.look() {
            // An empty batch ends this thread's lane, whose ids could be lower than the given one.
            _ = words(&mut []);
            return Some(Ok(Served::Given(word)));
        }
        let is_stuck = !self.is_first() && self.first == first_before;
        if !(self.is_first() || is_stuck || is_last) {
            return None;
        }
        // A batch would leave nothing for the others, so they come first, but only once.
        let is_single_at_front = self.is_first() && self.wants == Wants::One;
        if !is_single_at_front && !self.has_served_others {
            self.has_served_others = self.serve_others(&words, 0);
        }
        let made = own();
        if made.is_ok() && is_single_at_front {
            self.serve_others(&words, 1);
        }
        if made.is_ok() && is_stuck {
            // The first caller has left ids unused. It joins again when it runs.
            self.remove(first_before);
        }
        Some(made.map(Served::Own))
    }

    /// Takes the id that another caller has made, or else notes which caller is the first.
    fn look(&mut self) -> Option<u128> {
        let mut waiting = self.queue.lock();
        let is_here = self.generation == generation();
        let given = is_here.then(|| waiting.given.remove(&self.ticket)).flatten();
        // Each copy of a restored snapshot would have the same id.
        if let Some((word, _)) = given.filter(|&(_, made_in)| made_in == era()) {
            return Some(word);
        }
        if !is_here || !waiting.callers.contains_key(&self.ticket) {
            self.generation = generation();
            self.ticket = waiting.add(self.wants);
        }
        self.first = waiting.first().unwrap_or(self.ticket);
        None
    }

    /// Makes an id for each of the next callers that want one, but leaves at least `staying` other
    /// callers in the queue. Returns whether it has made any.
    fn serve_others(
        &self,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        staying: usize,
    ) -> bool {
        let tickets: Vec<u64> = {
            let callers = &self.queue.lock().callers;
            let singles = callers.iter().filter(|(_, caller)| caller.wants == Wants::One);
            let others = singles.map(|(&ticket, _)| ticket).filter(|&it| it != self.ticket);
            let most = LEAST_SERVED.max(callers.len() / 8);
            others.take(most.min(callers.len().saturating_sub(1 + staying))).collect()
        };
        if tickets.is_empty() {
            return false;
        }
        // The generator and the wakers may run any code, so the lock is not held for them.
        let made_in = era();
        let mut made = std::vec![0; tickets.len()];
        let Ok(count @ 1..) = words(&mut made) else { return false };
        let mut wakers = Vec::new();
        let mut waiting = self.queue.lock();
        for (ticket, &word) in tickets.into_iter().zip(&made[..count]) {
            // If the caller has left meanwhile, its id is a gap.
            if let Some(caller) = waiting.callers.remove(&ticket) {
                waiting.given.insert(ticket, (word, made_in));
                wakers.extend(caller.waker);
            }
        }
        wakers.extend(waiting.waker_of_first().filter(|_| !self.is_first()));
        drop(waiting);
        wakers.into_iter().for_each(Waker::wake);
        true
    }

    /// Takes a caller out of the queue. If it was the first, wakes the next.
    fn remove(&self, ticket: u64) {
        let mut waiting = self.queue.lock();
        let was_first = waiting.first() == Some(ticket);
        let removed = waiting.callers.remove(&ticket);
        let next = if was_first { waiting.waker_of_first() } else { None };
        drop(waiting);
        drop(removed);
        next.into_iter().for_each(Waker::wake);
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        if self.generation == generation() {
            self.remove(self.ticket);
            self.queue.lock().given.remove(&self.ticket);
        }
    }
}

/// Wakes a blocked thread. Parking would use up an `unpark` that is meant for the caller's own code.
#[derive(Default)]
struct Bell {
    has_rung: Mutex<bool>,
    changed: Condvar,
}

impl Bell {
    fn wait(&self, at_most: Duration) {
        let has_rung = self.has_rung.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.changed.wait_timeout_while(has_rung, at_most, |has_rung| !*has_rung));
    }
}

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        *self.has_rung.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.changed.notify_one();
    }
}

#[cfg(test)]
mod tests;
