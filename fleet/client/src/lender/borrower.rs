//! The borrower's side of the lending protocol in `fleet/client/PROTOCOL.md`, as a state machine
//! without sockets, threads or clocks. It decides which request is due, and which windows are
//! valid.
//!
//! A borrower sends each request to one replica. If that fails, it repeats the request, with the
//! same nonce, at the next replica. A *round* ends when one replica answers or all have failed. The
//! failure of one replica is a *miss*.
//!
//! It implements that page's rules 1, 2, 5 and 6. The generator implements rule 4 with its own clock.

use core::time::Duration;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use idgen_core::UnixTime;

use super::answer::{Answer, LentWindow, Shape};
use super::replicas::Miss;

/// The first pause after a round in which all replicas have failed. It doubles with each further
/// failed round, up to `LONGEST_PAUSE`.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// A longer `Retry-After` counts as this long.
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(5);

const OTHER_NONCE: &str =
    "the answer is for another request; make sure that no proxy caches the lender's answers";

/// The least time between an answer and the next request, whatever the answer says.
const LEAST_AGAIN: Duration = Duration::from_millis(10);

/// A reading of the monotonic clock, and the [era](idgen_core::restore::era) at that time. The era
/// is a number that changes in a forked child and in a restored snapshot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) monotonic: Duration,
    pub(super) era: u64,
}

pub(super) struct Request {
    /// The index of the replica.
    pub(super) replica: usize,
    pub(super) nonce: String,
    pub(super) ticket: Option<String>,
}

/// Why the last round of requests, one to each replica, brought no answer.
#[derive(Clone, Debug)]
pub(super) enum RoundFailure {
    /// No replica could be reached.
    Unreachable(Vec<Miss>),
    /// A retry may help.
    Unavailable(Vec<Miss>),
    /// All replicas refuse the request.
    Refused(Vec<Miss>),
    /// The fleet has replaced the borrower's layout by vote. Later failures do not clear this
    /// state; only a successful answer does.
    Replaced(Vec<Miss>),
    /// An answer had this other layout, so the borrower has stopped for good.
    OtherLayout(Shape),
}

pub(super) struct Borrower {
    replicas: usize,
    /// The replica that gets the next request.
    replica: usize,
    /// The layout that every answer must have. If it is `None`, the first answer sets it.
    shape: Option<Shape>,
    is_stopped: bool,
    /// The era that `session` belongs to.
    era: u64,
    session: Session,
    is_in_flight: bool,
    failure: Option<RoundFailure>,
}

/// The state that a forked child or a restored snapshot must discard. Otherwise it would use the
/// same ticket and windows as the original process, and both would generate the same ids.
#[derive(Default)]
struct Session {
    ticket: Option<String>,
    /// The last answer, and the monotonic time of its arrival.
    answer: Option<(Answer, Duration)>,
    /// The nonce of the request that is being repeated.
    nonce: Option<String>,
    /// The monotonic time of the next round, or zero if a fresh request is due at once.
    due: Duration,
    /// The misses of the present round.
    misses: Vec<Miss>,
    failed_rounds: u32,
}

impl Session {
    /// The pause after a round in which all replicas have failed.
    fn pause_after_round(&self) -> Duration {
        let asked = self.misses.iter().map(|miss| miss.retry_after).min().unwrap_or_default();
        if asked.is_zero() {
            return LONGEST_PAUSE.min(FIRST_PAUSE * (1 << self.failed_rounds.min(5)));
        }
        if self.ticket.is_some() {
            return LONGEST_PAUSE; // a longer pause could cost the window
        }

        // Add jitter, so that borrowers that were refused together do not retry together. The
        // nonce is the source of randomness.
        let hasher = BuildHasherDefault::<DefaultHasher>::new();
        let random = hasher.hash_one((&self.nonce, self.failed_rounds)).to_le_bytes()[0];
        let least = asked.min(LONGEST_RETRY_AFTER);
        least + least * random.into() / 256
    }
}

impl Borrower {
    /// A borrower that knows this many replicas, and asks the one with the index `first` first.
    pub(super) fn new(replicas: usize, first: usize, shape: Option<Shape>, now: Moment) -> Self {
        Self {
            replicas,
            replica: first,
            shape,
            is_stopped: false,
            era: now.era,
            session: Session::default(),
            is_in_flight: false,
            failure: None,
        }
    }

    /// The request that is due, if any. The caller must pass its outcome to
    /// [`receive`](Self::receive).
    pub(super) fn request(
        &mut self,
        now: Moment,
        fresh_nonce: impl FnOnce() -> String,
    ) -> Option<Request> {
        self.notice_restore(now);
        if self.is_stopped || self.is_in_flight || now.monotonic < self.session.due {
            return None;
        }

        self.is_in_flight = true;
        let nonce = self.session.nonce.get_or_insert_with(fresh_nonce).clone();
        Some(Request { replica: self.replica, nonce, ticket: self.session.ticket.clone() })
    }

    pub(super) fn receive(&mut self, now: Moment, outcome: Result<Answer, Miss>) {
        self.notice_restore(now);
        self.is_in_flight = false;
        let session = &mut self.session;
        if session.nonce.is_none() {
            return; // a restore has dropped the request
        }

        match outcome {
            Ok(answer) if Some(&answer.nonce) != session.nonce.as_ref() => {
                self.fail(Miss::new("a replica", Some(200), OTHER_NONCE), now.monotonic);
            }
            Ok(answer) => self.accept(answer, now.monotonic),
            Err(miss) if miss.code == "ticket_refused" && session.ticket.is_some() => {
                // Ask again at once, without a ticket. The windows of the last answer stay valid.
                *session = Session { answer: session.answer.take(), ..Session::default() };
            }
            Err(miss) => self.fail(miss, now.monotonic),
        }
    }

    /// The windows of the last answer.
    pub(super) fn windows(&mut self, now: Moment) -> &[LentWindow] {
        self.notice_restore(now);
        self.session.answer.as_ref().map_or(&[], |(answer, _)| &answer.windows)
    }

    /// The store's time, as far as the last answer shows it.
    pub(super) fn store_time(&self, now: Moment) -> Option<UnixTime> {
        let (answer, arrival) = self.session.answer.as_ref()?;
        let since = i128::try_from(now.monotonic.saturating_sub(*arrival).as_nanos()).ok()?;
        Some(UnixTime::from_nanos(answer.now.as_nanos() + since))
    }

    pub(super) fn longest_window(&self) -> Option<Duration> {
        self.session.answer.as_ref().map(|(answer, _)| answer.longest_window)
    }

    /// Whether a replica of the last round had more requests than it could serve.
    pub(super) fn is_lender_busy(&self) -> bool {
        let is_busy = |miss: &Miss| miss.code == "busy";
        matches!(&self.failure, Some(RoundFailure::Unavailable(misses)) if misses.iter().any(is_busy))
    }

    /// The store's window, if a replica of the last round has said that a start can take that long.
    pub(super) fn awaited_window(&self) -> Option<Duration> {
        let Some(RoundFailure::Unavailable(misses)) = &self.failure else { return None };
        let millis = misses.iter().filter_map(|miss| miss.window_ms).max()?;
        Some(Duration::from_millis(millis.into()))
    }

    pub(super) const fn failure(&self) -> Option<&RoundFailure> {
        self.failure.as_ref()
    }

    /// Whether an answer, or the failure of all replicas, has ended the last round of requests.
    pub(super) const fn is_between_rounds(&self) -> bool {
        self.session.misses.is_empty() && !self.session.due.is_zero()
    }

    /// How long it is until the next request is due.
    pub(super) const fn pause(&self, now: Moment) -> Duration {
        self.session.due.saturating_sub(now.monotonic)
    }

    /// Makes the next request due earlier, because this machine's clock is ahead of the store's by
    /// `lead`, and so reaches the end of each window early. The interval between requests shrinks
    /// to no less than a tenth.
    pub(super) fn expedite(&mut self, lead: Duration) {
        if let Session { answer: Some((answer, arrival)), nonce: None, due, .. } = &mut self.session
        {
            let again = answer.again.saturating_sub(lead).max(answer.again / 10).max(LEAST_AGAIN);
            *due = (*due).min(*arrival + again);
        }
    }

    /// Stops the borrower for good, and returns the ticket to release.
    pub(super) fn close(&mut self, now: Moment) -> Option<String> {
        self.notice_restore(now);
        self.is_stopped = true;
        core::mem::take(&mut self.session).ticket
    }

    /// Discards the session if the process has been forked or restored since the last call.
    fn notice_restore(&mut self, now: Moment) {
        if self.era != now.era {
            self.era = now.era;
            self.session = Session::default();
        }
    }

    fn accept(&mut self, answer: Answer, arrival: Duration) {
        self.session = Session { ticket: Some(answer.ticket.clone()), ..Session::default() };
        if self.shape.get_or_insert_with(|| answer.shape.clone()).has_same_ids(&answer.shape) {
            self.failure = None;
            self.session.due = arrival + answer.again.max(LEAST_AGAIN);
            self.session.answer = Some((answer, arrival));
        } else {
            self.failure = Some(RoundFailure::OtherLayout(answer.shape));
            self.is_stopped = true;
        }
    }

    fn fail(&mut self, miss: Miss, now: Duration) {
        let session = &mut self.session;
        self.replica = (self.replica + 1) % self.replicas;
        session.misses.push(miss);
        if session.misses.len() < self.replicas {
            return;
        }

        session.due = now + session.pause_after_round();
        session.failed_rounds = session.failed_rounds.saturating_add(1);

        let misses = core::mem::take(&mut session.misses);
        let is_replaced = |miss: &Miss| miss.code == "replaced";
        let is_unreachable = |miss: &Miss| miss.status.is_none() && !miss.is_timeout;

        // The first matching arm wins. One replica that reports a replaced layout is enough,
        // whereas `Refused` and `Unreachable` need all replicas to agree.
        self.failure = Some(match self.failure.take() {
            _ if misses.iter().any(is_replaced) => {
                RoundFailure::Replaced(misses.into_iter().filter(is_replaced).collect())
            }
            Some(replaced @ RoundFailure::Replaced(_)) => replaced,
            _ if misses.iter().all(Miss::is_refusal) => RoundFailure::Refused(misses),
            _ if misses.iter().all(is_unreachable) => RoundFailure::Unreachable(misses),
            _ => RoundFailure::Unavailable(misses),
        });
    }
}

#[cfg(test)]
mod exchanges;
