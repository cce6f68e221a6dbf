//! Queues the requests of borrowers for each token, and records why they were refused.
//!
//! A *borrower* is a process that leases its node id and time windows through this server. If its
//! renewal is late, it cannot generate ids. So a burst of new borrowers must not delay those that
//! are already running.
//!
//! A *start* is a borrower's first request. A *renewal* is a later one, which has the signed ticket
//! from the previous response. A *turn* is a semaphore permit to call the store.
//!
//! **Invariant:** a renewal waits only for other renewals of its token. Starts, ids and numbers use
//! up neither its turns nor its rate.

use std::num::NonZeroU64;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

use crate::rate::Rate;
use crate::refusal::{Reason, Refusal};

/// How many requests with a ticket a token may have running at once.
const RUNNING_RENEWALS: usize = 8;

/// How many starts a token may have running at once. The store's other connections stay free for
/// renewals.
const RUNNING_STARTS: usize = 2;

/// How many starts of a token may wait for their turn. That many keep the store busy between two
/// retries, and more would only wait in vain.
const WAITING_STARTS: usize = 64;

/// How much each refused start adds to the `Retry-After` of the next. Otherwise, when thousands of
/// borrowers start together, their retries would leave the replica no time to serve any of them.
const PAUSE_PER_START: Duration = Duration::from_millis(10);

/// The longest `Retry-After` that borrowers obey.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// A refused borrower retries within this time, so a longer silence means that the problem is over.
const QUIET: Duration = Duration::from_secs(10);

/// A refusal that a retry usually cures is a problem only if such refusals go on for this long.
const PERSISTENT: Duration = Duration::from_secs(5);

/// The codes of the refusals that are counted, and how long they must go on to be a problem. The
/// order matters: `Refusals::problem` reports the first code that applies, so those that need an
/// operator come first.
const COUNTED: [(&str, Duration); 9] = [
    ("too_many_nodes", Duration::ZERO),
    ("none_free", Duration::ZERO),
    ("replaced", Duration::ZERO),
    ("forbidden", PERSISTENT),
    ("not_found", PERSISTENT),
    ("rate_limited", PERSISTENT),
    ("unavailable", PERSISTENT),
    ("busy", PERSISTENT),
    ("ticket_refused", PERSISTENT),
];

/// The permission to borrow node ids. Each token has its own queues, so it cannot delay another.
#[derive(Clone, Debug)]
pub(crate) struct LeaseRight {
    /// The most node ids in one namespace. `None` means half of all.
    pub(crate) cap: Option<u64>,
    starts: Queue,
    /// Has a permit for each start that may wait.
    waiting_starts: Arc<Semaphore>,
    /// When the pause of the last refused start ends.
    paused_until: Arc<Mutex<Option<Instant>>>,
    /// The queue for renewals, and for requests that release a node id.
    renewals: Queue,
    pub(crate) refusals: Arc<Refusals>,
}

#[derive(Clone, Debug)]
struct Queue {
    turns: Arc<Semaphore>,
    rate: Option<Rate>,
}

/// The refused requests for windows: one tally for each code in `COUNTED`, in the same order.
#[derive(Debug, Default)]
pub(crate) struct Refusals(Mutex<[Tally; COUNTED.len()]>);

#[derive(Debug, Default)]
struct Tally {
    count: u64,
    streak: Option<Streak>,
}

/// Refusals with one code that have followed each other within `QUIET`.
#[derive(Debug)]
struct Streak {
    first: Instant,
    last: Instant,
    latest: Refusal,
}

impl LeaseRight {
    /// Creates the permission. After a reload, it takes over the queues and counts of `old`.
    pub(crate) fn new(cap: Option<u64>, rate: Option<NonZeroU64>, old: Option<&Self>) -> Self {
        let permits = |count| Arc::new(Semaphore::new(count));
        let queue = |running, old: Option<&Queue>| Queue {
            turns: old.map_or_else(|| permits(running), |old| Arc::clone(&old.turns)),
            rate: rate.map(|rate| Rate::new(rate, old.and_then(|old| old.rate.as_ref()))),
        };

        Self {
            cap,
            starts: queue(RUNNING_STARTS, old.map(|old| &old.starts)),
            waiting_starts: old
                .map_or_else(|| permits(WAITING_STARTS), |old| Arc::clone(&old.waiting_starts)),
            paused_until: old.map(|old| Arc::clone(&old.paused_until)).unwrap_or_default(),
            renewals: queue(RUNNING_RENEWALS, old.map(|old| &old.renewals)),
            refusals: old.map(|old| Arc::clone(&old.refusals)).unwrap_or_default(),
        }
    }

    /// Waits for the turn of a request with a ticket.
    pub(crate) async fn turn_to_renew(
        &self,
        max_wait: Duration,
    ) -> Result<OwnedSemaphorePermit, Refusal> {
        self.renewals.turn(max_wait).await
    }

    /// Waits for the turn of a request without a ticket. If the renewals need the store, or many
    /// starts are waiting, refuses at once.
    pub(crate) async fn turn_to_start(
        &self,
        max_wait: Duration,
    ) -> Result<OwnedSemaphorePermit, Refusal> {
        if self.renewals.turns.available_permits() == 0 {
            return Err(
                Reason::Busy.because("the store is busy with renewals, which have priority")
            );
        }
        let Ok(_waiting) = self.waiting_starts.try_acquire() else {
            return Err(
                Reason::Busy.because("too many borrowers with this token are starting at once")
            );
        };
        self.starts.turn(max_wait).await
    }

    /// The seconds for which a refused start should pause: 1 to 5, and more if many are refused.
    pub(crate) fn pause_of_start(&self, now: Instant) -> u64 {
        let mut until = self.paused_until.lock().ignore_poison();
        let left = until.map_or(Duration::ZERO, |until| until.saturating_duration_since(now));
        *until = Some(now + (left + PAUSE_PER_START).min(LONGEST_PAUSE));
        (left.as_secs() + 1).min(LONGEST_PAUSE.as_secs())
    }
}

impl Queue {
    async fn turn(&self, max_wait: Duration) -> Result<OwnedSemaphorePermit, Refusal> {
        self.rate.iter().try_for_each(|rate| rate.charge(1))?;
        match timeout(max_wait, Arc::clone(&self.turns).acquire_owned()).await {
            Ok(Ok(turn)) => Ok(turn),
            _ => Err(Reason::Busy
                .because("too many borrowers with this token are waiting for the store")),
        }
    }
}

impl Refusals {
    /// Counts a refusal, unless the request was malformed. Returns whether it is a problem.
    pub(crate) fn note(&self, refusal: &Refusal, now: Instant) -> bool {
        let (_, code) = refusal.reason.status_and_code();
        let Some(index) = COUNTED.iter().position(|(counted, _)| *counted == code) else {
            return false;
        };

        let tally = &mut self.tallies()[index];
        let ongoing = tally.streak.take().filter(|streak| now - streak.last < QUIET);
        let first = ongoing.map_or(now, |streak| streak.first);
        tally.count += 1;
        tally.streak = Some(Streak { first, last: now, latest: refusal.clone() });

        now - first >= COUNTED[index].1
    }

    /// How many requests were refused with each code.
    pub(crate) fn counts(&self) -> Vec<(&'static str, u64)> {
        let tallies = self.tallies();
        COUNTED.iter().zip(&*tallies).map(|((code, _), tally)| (*code, tally.count)).collect()
    }

    /// The latest refusal that keeps borrowers from their windows at present. If there are several
    /// causes, one that needs an operator comes first.
    pub(crate) fn problem(&self, now: Instant) -> Option<Refusal> {
        self.tallies().iter().zip(COUNTED).find_map(|(tally, (_, least))| {
            let Streak { first, last, latest } = tally.streak.as_ref()?;
            let is_ongoing = now - *last < QUIET;
            (is_ongoing && *last - *first >= least).then(|| latest.clone())
        })
    }

    fn tallies(&self) -> MutexGuard<'_, [Tally; COUNTED.len()]> {
        self.0.lock().ignore_poison()
    }
}

#[cfg(test)]
mod tests {
    use std::pin::{Pin, pin};
    use std::task::{Context, Poll, Waker};

    use super::*;

    const LONG: Duration = Duration::from_secs(3_600);

    /// What a request gets without waiting.
    fn at_once<T>(
        request: Pin<&mut impl Future<Output = Result<T, Refusal>>>,
    ) -> Poll<Result<T, Reason>> {
        request.poll(&mut Context::from_waker(Waker::noop())).map_err(|refusal| refusal.reason)
    }

    #[tokio::test]
    async fn surplus_starts_are_refused_at_once_and_delay_no_renewal() {
        let right = LeaseRight::new(None, None, None);
        let turns = Arc::clone(&right.starts.turns);
        let _running = turns.acquire_many(RUNNING_STARTS.try_into().unwrap()).await.unwrap();
        let mut waiting: Vec<_> =
            (0..WAITING_STARTS).map(|_| Box::pin(right.turn_to_start(LONG))).collect();

        assert!(waiting.iter_mut().all(|start| at_once(start.as_mut()).is_pending()));
        assert!(matches!(at_once(pin!(right.turn_to_start(LONG))), Poll::Ready(Err(Reason::Busy))));
        assert!(matches!(at_once(pin!(right.turn_to_renew(LONG))), Poll::Ready(Ok(_))));

        waiting.pop();
        assert!(at_once(pin!(right.turn_to_start(LONG))).is_pending());
    }

    #[tokio::test]
    async fn starts_are_refused_while_renewals_have_all_their_turns() {
        let right = LeaseRight::new(None, None, None);
        let mut running = Vec::new();
        for _ in 0..RUNNING_RENEWALS {
            running.push(right.turn_to_renew(LONG).await.unwrap());
        }
        let reloaded = LeaseRight::new(Some(1), None, Some(&right));
        assert_eq!(reloaded.turn_to_start(LONG).await.unwrap_err().reason, Reason::Busy);
        running.pop();
        assert!(reloaded.turn_to_start(LONG).await.is_ok());
    }

    #[test]
    fn refused_starts_pause_longer_in_a_storm() {
        let right = LeaseRight::new(None, None, None);
        let now = Instant::now();
        let pauses: Vec<_> = (0..1_000).map(|_| right.pause_of_start(now)).collect();
        assert_eq!([pauses[0], pauses[99], pauses[100], pauses[999]], [1, 1, 2, 5]);
        assert_eq!(right.pause_of_start(now + LONGEST_PAUSE), 1);
    }

    #[test]
    fn a_passing_refusal_is_a_problem_only_while_it_persists() {
        let refusals = Refusals::default();
        let begun = Instant::now();
        let at = |seconds| begun + Duration::from_secs(seconds);
        let problem = |seconds| refusals.problem(at(seconds)).map(|refusal| refusal.reason);
        let busy = Reason::Busy.because("busy");

        assert_eq!([0, 4, 5].map(|second| refusals.note(&busy, at(second))), [false, false, true]);
        assert_eq!([14, 15].map(problem), [Some(Reason::Busy), None]);

        assert!(!refusals.note(&busy, at(15)));
        assert!(refusals.note(&Reason::TooManyNodes.because("cap"), at(16)));
        assert_eq!(problem(16), Some(Reason::TooManyNodes));
    }
}
