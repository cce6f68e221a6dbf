//! The state of the running request: how long it has waited, and which connection it uses.
//!
//! A request can take many round trips, and it can queue behind the other requests of its process.
//! Neither says that the server is gone. So a time limit counts from the server's last answer.

use core::cell::{Cell, OnceCell};
use core::pin::pin;
use core::time::Duration;
use std::sync::{Arc, Mutex, PoisonError};

use idgen_core::clock::{Clock, SystemClock};

use crate::answer::{Answer, Fault};

/// How long to wait for a server that is busy. The limit is generous, because a thousand clients may
/// start at once and queue up behind each other.
pub(crate) const BUSY_WITHIN: Duration = Duration::from_secs(30);

/// How long a request may pause in all, because the server asks for that.
const PATIENCE: Duration = Duration::from_secs(15);

tokio::task_local! {
    static REQUEST: Request;
}

/// When a request to one store last succeeded, by the monotonic clock.
#[derive(Default)]
pub(crate) struct LastSuccess(Mutex<Duration>);

impl LastSuccess {
    pub(crate) fn get(&self) -> Duration {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a request to this store.
    pub(crate) async fn watch<T>(self: Arc<Self>, answer: Answer<T>) -> Result<T, Fault> {
        _ = REQUEST.try_with(|request| request.last_success.set(Arc::clone(&self)));
        let answer = answer.await?;
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = SystemClock.monotonic();
        Ok(answer)
    }
}

/// Why the last attempt to connect has failed. A request that times out during the retries reports it.
pub(crate) type Obstacle = Arc<Mutex<Option<String>>>;

struct Request {
    begun: Duration,
    answered: Cell<Duration>,
    is_queued: Cell<bool>,
    /// How much longer the request may [`pause`].
    patience: Cell<Duration>,
    /// Set if the request shares its connection with others.
    last_success: OnceCell<Arc<LastSuccess>>,
    tag: Cell<Option<u64>>,
    obstacle: Cell<Option<Obstacle>>,
}

impl Request {
    /// The time from which the limit counts.
    fn waits_since(&self) -> Duration {
        let moved_up = self.last_success.get().map_or(self.begun, |it| it.get());
        let moved_up = moved_up.min(self.begun + BUSY_WITHIN);
        if self.is_queued.get() { self.answered.get().max(moved_up) } else { self.answered.get() }
    }
}

/// Runs a request, and drops it if the server is silent for `limit`.
pub(crate) async fn limited<T>(
    limit: Duration,
    answer: impl Future<Output = Result<T, Fault>>,
) -> Result<T, Fault> {
    let begun = SystemClock.monotonic();
    let request = Request {
        begun,
        answered: begun.into(),
        is_queued: false.into(),
        patience: PATIENCE.into(),
        last_success: OnceCell::new(),
        tag: None.into(),
        obstacle: None.into(),
    };
    let left = || (REQUEST.with(Request::waits_since) + limit).checked_sub(SystemClock.monotonic());
    let wait = async {
        let mut answer = pin!(answer);
        while let Some(left) = left() {
            if let Ok(answer) = tokio::time::timeout(left, &mut answer).await {
                return answer;
            }
        }
        let obstacle = REQUEST.with(|request| request.obstacle.take());
        Err(match obstacle.and_then(|it| it.lock().ok()?.clone()) {
            Some(why) => format!("no connection within {limit:?}: {why}").into(),
            None => format!("no answer within {limit:?}").into(),
        })
    };
    REQUEST.scope(request, wait).await
}

/// Notes that the server has answered a part of the running request.
pub(crate) fn note_answer() {
    _ = REQUEST.try_with(|request| request.answered.set(SystemClock.monotonic()));
}

/// Pauses as the server has asked, which does not count as its silence. Returns `false` at once if
/// the request has too little patience left.
#[cfg(feature = "http")]
pub(crate) async fn pause(time: Duration) -> bool {
    let begin = |request: &Request| {
        request.patience.set(request.patience.get().checked_sub(time)?);
        request.answered.set(SystemClock.monotonic() + time);
        Some(())
    };
    let may_pause = REQUEST.try_with(begin).is_ok_and(|begun| begun.is_some());
    if may_pause {
        tokio::time::sleep(time).await;
    }
    may_pause
}

/// Sets how long the running request may pause in all.
#[cfg(feature = "by-version")]
pub(crate) fn set_patience(time: Duration) {
    _ = REQUEST.try_with(|request| request.patience.set(time));
}

/// Waits for the connection. Each success of another request counts as an answer meanwhile.
pub(crate) async fn queue<T>(turn: impl Future<Output = T>) -> T {
    _ = REQUEST.try_with(|request| request.is_queued.set(true));
    let turn = turn.await;
    _ = REQUEST.try_with(|request| {
        request.answered.set(request.waits_since());
        request.is_queued.set(false);
    });
    turn
}

/// Notes where the running request can learn why it has no connection.
#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
pub(crate) fn set_obstacle(obstacle: &Obstacle) {
    _ = REQUEST.try_with(|request| request.obstacle.set(Some(Arc::clone(obstacle))));
}

/// Notes the tag of the request's connection, so that each statement can carry it.
pub(crate) fn set_tag(tag: u64) {
    _ = REQUEST.try_with(|request| request.tag.set(Some(tag)));
}

/// The tag of the request's connection. A program's pool has none.
#[cfg(feature = "postgres")]
pub(crate) fn tag() -> Option<u64> {
    REQUEST.try_with(|request| request.tag.get()).ok().flatten()
}
