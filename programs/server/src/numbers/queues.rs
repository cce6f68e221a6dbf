//! One queue for each sequence, and the threads that serve the queues in turn.
//!
//! **Invariant:** a queue has at most one thread, and gives it up after each call to the store. So a
//! busy sequence delays no other.

use std::collections::{HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use idgen_range::{Error, Kind, Sequences, Texts};
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use super::creations::Creations;
use crate::refusal::{Reason, Refusal, store_failed};
use crate::taken::{Form, open_or_explain};

/// At most this many threads wait for the store, however long the store hangs.
const MAX_THREADS: usize = 32;

/// The most requests in one queue.
pub(super) const MAX_WAITING: usize = 1_024;

/// The most queues that wait for a thread.
const MAX_QUEUES: usize = 4_096;

/// How long calls fail at once after the store has failed slowly and has answered no other call.
/// Without this pause, if the store hangs, every command of a pipeline would wait for its own
/// timeout, one after another. A failure is slow if it takes this long, or is a timeout.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// What the calls of one queue have in common.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Subject {
    Sequence(String),
    /// Each listing reads all records into memory, so only one may run at a time.
    Listing,
    /// The changes of operators, which must not wait behind clients.
    Operator,
}

pub(super) struct Job {
    /// Tells the request that its work begins, or why it will not. Sending fails if it has left.
    pub(super) begin: oneshot::Sender<Result<(), Refusal>>,
    pub(super) work: Work,
}

/// A call that sends its own answer, and returns its error.
type Call = Box<dyn FnOnce(&Sequences) -> Option<Error> + Send>;

pub(super) enum Work {
    Call(Call),
    Take(Take),
}

/// A request for numbers.
pub(super) struct Take {
    pub(super) name: String,
    pub(super) form: Form,
    pub(super) creates: bool,
    pub(super) count: u64,
    pub(super) reply: oneshot::Sender<Result<Texts, Error>>,
}

pub(super) struct Queues {
    pub(super) sequences: Sequences,
    pub(super) creations: Creations,
    state: Mutex<WaitingJobs>,
}

#[derive(Default)]
struct WaitingJobs {
    /// A subject is here while it has a thread, or is in `turns`.
    waiting: HashMap<Subject, VecDeque<Job>>,
    /// The queues that wait for a thread, in the order of their turns.
    turns: VecDeque<Subject>,
    threads: usize,
    /// Counts the calls that the store has answered.
    answers: u64,
    /// When the present pause began, and why.
    pause: Option<(Instant, Refusal)>,
}

impl Queues {
    pub(super) fn new(sequences: Sequences) -> Self {
        Self { sequences, creations: Creations::default(), state: Mutex::default() }
    }

    pub(super) fn answers(&self) -> u64 {
        self.state().answers
    }

    /// Puts a job at the end of its queue, unless that is full.
    pub(super) fn push(self: &Arc<Self>, subject: Subject, job: Job) -> Result<(), Refusal> {
        let mut state = self.state();
        state.check_no_pause()?;
        if !state.has_room(&subject) {
            return Err(
                Reason::Busy.because("too many requests are waiting for the store; retry later")
            );
        }

        if let Some(queue) = state.waiting.get_mut(&subject) {
            queue.push_back(job);
            return Ok(());
        }

        state.waiting.insert(subject.clone(), [job].into());
        match subject {
            Subject::Operator => state.turns.push_front(subject),
            _ => state.turns.push_back(subject),
        }

        if state.threads < MAX_THREADS {
            state.threads += 1;
            let queues = Arc::clone(self);
            spawn_blocking(move || queues.work());
        }
        Ok(())
    }

    /// Records a slow failure, and returns `refusal`. Unless the store has answered another call
    /// since `answers_before` was read, new calls then fail at once for the length of `PAUSE`.
    pub(super) fn failed_slowly(
        &self,
        subject: &Subject,
        answers_before: u64,
        refusal: Refusal,
    ) -> Refusal {
        let mut state = self.state();
        // A healthy store can take long to list many sequences.
        if state.answers == answers_before && *subject != Subject::Listing {
            state.pause = Some((Instant::now(), refusal.clone()));
        }
        refusal
    }

    /// Gives the queues their turns, until none is left.
    fn work(&self) {
        let mut state = self.state();
        while let Some(subject) = state.turns.pop_front() {
            drop(state);
            // The requests of a call that panics learn of it, because their channels close.
            drop(catch_unwind(AssertUnwindSafe(|| self.turn(&subject))));

            state = self.state();
            match state.waiting.get(&subject).is_some_and(|queue| !queue.is_empty()) {
                true => state.turns.push_back(subject),
                false => drop(state.waiting.remove(&subject)),
            }
        }
        state.threads -= 1;
    }

    /// Runs the next job in the subject's queue, and records whether the store answered.
    fn turn(&self, subject: &Subject) {
        let Some(work) = self.state().begin_next(subject) else { return };
        let began = Instant::now();
        let answers_before = self.answers();
        let error = match work {
            Work::Call(call) => call(&self.sequences),
            Work::Take(take) => self.take(subject, take),
        };

        match &error {
            Some(error @ Error::Unavailable(cause)) if began.elapsed() >= PAUSE => {
                let refusal = store_failed(cause).of_kind(error.kind());
                self.failed_slowly(subject, answers_before, refusal);
            }
            // Neither a quick failure nor an invalid name shows that the store is working.
            Some(Error::Unavailable(_) | Error::BadName { .. }) => {}
            _ => self.state().answers += 1,
        }
    }

    /// Takes the numbers of one request. An ordered sequence must write to the store for each call,
    /// so all requests that are waiting for it are served with one call.
    fn take(&self, subject: &Subject, first: Take) -> Option<Error> {
        let opened = if first.creates {
            self.creations.open_or_create(&self.sequences, &first.name)
        } else {
            open_or_explain(&self.sequences, &first.name)
        };
        let sequence = match opened {
            Ok(sequence) => sequence,
            Err(error) => return first.answer(Err(error)),
        };

        let form = first.form;
        let mut all = vec![first];
        if matches!(sequence.kind(), Kind::Ordered | Kind::Dated { is_ordered: true, .. }) {
            all.extend(self.state().begin_all(subject, form));
        }

        let total = all.iter().map(|take| take.count).fold(0, u64::saturating_add);
        match form.take(&sequence, total) {
            Ok(mut texts) => all.into_iter().fold(None, |_, take| {
                let own = texts.split_to(take.count);
                take.answer(Ok(own))
            }),
            Err(error) if all.len() == 1 || is_about_the_store(&error) => {
                all.into_iter().fold(None, |_, take| take.answer(Err(error.clone())))
            }
            // The sequence may have enough numbers left for some of the requests.
            Err(_) => {
                all.into_iter().filter(|take| !take.reply.is_closed()).fold(None, |_, take| {
                    let taken = form.take(&sequence, take.count);
                    take.answer(taken)
                })
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, WaitingJobs> {
        self.state.lock().ignore_poison()
    }
}

impl WaitingJobs {
    fn check_no_pause(&self) -> Result<(), Refusal> {
        match &self.pause {
            Some((began, refusal)) if began.elapsed() < PAUSE => Err(refusal.clone()),
            _ => Ok(()),
        }
    }

    /// Whether the subject's queue can take another job. Jobs whose requests have left make room.
    fn has_room(&mut self, subject: &Subject) -> bool {
        let is_wanted = |job: &Job| !job.begin.is_closed();
        if let Some(queue) = self.waiting.get_mut(subject) {
            if queue.len() >= MAX_WAITING {
                queue.retain(is_wanted);
            }
            return queue.len() < MAX_WAITING;
        }

        if self.turns.len() >= MAX_QUEUES {
            let (left, wanted) = self.turns.drain(..).partition(|subject| {
                self.waiting.get(subject).is_none_or(|queue| !queue.iter().any(is_wanted))
            });
            self.turns = wanted;
            for subject in &left {
                self.waiting.remove(subject);
            }
        }
        self.turns.len() < MAX_QUEUES || *subject == Subject::Operator
    }

    /// The first work in the queue whose request still waits. During a pause, refuses all instead.
    fn begin_next(&mut self, subject: &Subject) -> Option<Work> {
        let verdict = self.check_no_pause();
        let queue = self.waiting.get_mut(subject)?;
        std::iter::from_fn(|| queue.pop_front()).find_map(|job| {
            (job.begin.send(verdict.clone()).is_ok() && verdict.is_ok()).then_some(job.work)
        })
    }

    /// All requests for numbers in this form that wait in the queue.
    fn begin_all(&mut self, subject: &Subject, form: Form) -> Vec<Take> {
        let Some(queue) = self.waiting.get_mut(subject) else { return Vec::new() };
        let mut begun = Vec::new();
        for Job { begin, work } in std::mem::take(queue) {
            match work {
                Work::Take(take) if take.form == form => {
                    begun.extend(begin.send(Ok(())).is_ok().then_some(take));
                }
                work => queue.push_back(Job { begin, work }),
            }
        }
        begun
    }
}

impl Take {
    /// Sends the answer, and returns its error.
    fn answer(self, answer: Result<Texts, Error>) -> Option<Error> {
        let error = answer.as_ref().err().cloned();
        drop(self.reply.send(answer));
        error
    }
}

/// Whether a request for fewer numbers would get the same error.
const fn is_about_the_store(error: &Error) -> bool {
    matches!(error, Error::Unavailable(_) | Error::Stopped { .. } | Error::Moved)
}
