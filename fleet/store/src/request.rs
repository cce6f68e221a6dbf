//! Applies a timeout to a store request, and keeps that request's task-local state.
//!
//! A request can take many round trips, and it can queue behind the other requests of its process.
//! Neither means that the server is down. So the timeout is measured from the server's last
//! response, not from the start of the request.

use core::cell::{Cell, OnceCell};
use core::pin::pin;
use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;

use crate::answer::{Answer, Fault};

/// How long to wait for a server that is busy. The limit is generous, because a thousand clients may
/// start at once and queue up behind each other.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a request may pause in total, if an overloaded server asks it to retry later.
const PAUSE_BUDGET: Duration = Duration::from_secs(15);

tokio::task_local! {
    static REQUEST: Request;
}

/// When a request to one store last succeeded, by the monotonic clock.
#[derive(Default)]
pub(crate) struct LastSuccess(Mutex<Duration>);

impl LastSuccess {
    pub(crate) fn get(&self) -> Duration {
        *self.0.lock().ignore_poison()
    }

    /// Runs a request to this store, and notes the time if it succeeds.
    pub(crate) async fn watch<T>(self: Arc<Self>, answer: Answer<T>) -> Result<T, Fault> {
        with_request(|request| {
            request.last_success.get_or_init(|| Arc::clone(&self));
        });

        let answer = answer.await?;
        *self.0.lock().ignore_poison() = SystemClock.monotonic();
        Ok(answer)
    }
}

/// Why the last attempt to connect has failed. A request that times out during the retries reports it.
pub(crate) type LastConnectError = Arc<Mutex<Option<ConnectError>>>;

#[derive(Clone)]
pub(crate) struct ConnectError {
    pub(crate) why: String,
    /// Whether the server was silent, as opposed to refusing the connection.
    pub(crate) is_timeout: bool,
}

/// What a request does if it must write to a SQL store whose tables are missing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum MissingTables {
    /// Fail. The address names a fleet, so the tables existed, and may only have been moved.
    #[default]
    Refuse,
    /// Create them, unless a publication would pass them on to subscribers that may lack them.
    CreateUnlessPublished,
    /// Create them.
    Create,
}

impl MissingTables {
    /// The rule for an ordinary process.
    pub(crate) const fn for_fleet(is_named: bool) -> Self {
        if is_named { Self::Refuse } else { Self::CreateUnlessPublished }
    }
}

/// The state of one running request. All times are from the monotonic clock.
struct Request {
    begun: Duration,
    /// When the server last answered a part of this request.
    last_answer: Cell<Duration>,
    /// Whether the request waits for a connection that another request is using.
    is_queued: Cell<bool>,
    /// How much longer the request may [`pause`].
    pause_budget: Cell<Duration>,
    /// Set if the request shares its connection with others.
    last_success: OnceCell<Arc<LastSuccess>>,
    /// The number that identifies the request's SQL connection on the server.
    tag: Cell<Option<u64>>,
    connect_error: OnceCell<LastConnectError>,
    /// How long the server's first answer may take, if that is longer than the request's own limit.
    /// It is zero once the server has answered.
    connect_timeout: Cell<Duration>,
    missing_tables: Cell<MissingTables>,
}

impl Request {
    /// Returns the time from which the timeout is measured.
    fn waits_since(&self) -> Duration {
        let last_answer = self.last_answer.get();
        if !self.is_queued.get() {
            return last_answer;
        }

        // The queue moves with each success of another request. That counts as an answer, but only
        // for `BUSY_TIMEOUT`.
        let queue_moved = self.last_success.get().map_or(self.begun, |success| success.get());
        last_answer.max(queue_moved.min(self.begun + BUSY_TIMEOUT))
    }

    /// Returns how long the server may stay silent. A refused connection gets no extra time.
    fn patience(&self, limit: Duration) -> Duration {
        let is_refused = self.connect_error().is_some_and(|error| !error.is_timeout);
        if is_refused { limit } else { limit.max(self.connect_timeout.get()) }
    }

    /// Why the request has no connection, if an attempt to connect has failed.
    fn connect_error(&self) -> Option<ConnectError> {
        self.connect_error.get()?.lock().ignore_poison().clone()
    }
}

/// Calls `action` with the running request. A background task has none, and gets `None`.
fn with_request<T>(action: impl FnOnce(&Request) -> T) -> Option<T> {
    REQUEST.try_with(action).ok()
}

/// Runs a request, and drops it if the server is silent for `limit`.
pub(crate) async fn with_timeout<T>(
    limit: Duration,
    answer: impl Future<Output = Result<T, Fault>>,
) -> Result<T, Fault> {
    let begun = SystemClock.monotonic();
    let request = Request {
        begun,
        last_answer: begun.into(),
        is_queued: false.into(),
        pause_budget: PAUSE_BUDGET.into(),
        last_success: OnceCell::new(),
        tag: None.into(),
        connect_error: OnceCell::new(),
        connect_timeout: Duration::ZERO.into(),
        missing_tables: Cell::default(),
    };
    let time_left = || {
        let deadline = REQUEST.with(|request| request.waits_since() + request.patience(limit));
        // An answer or a refusal ends a longer patience, so look again after `limit`.
        Some(deadline.checked_sub(SystemClock.monotonic())?.min(limit))
    };

    let wait = async {
        let mut answer = pin!(answer);
        // Each partial answer moves the deadline, so compute it again after a timeout.
        while let Some(left) = time_left() {
            if let Ok(answer) = tokio::time::timeout(left, &mut answer).await {
                return answer;
            }
        }

        let limit = REQUEST.with(|request| request.patience(limit));
        Err(match REQUEST.with(Request::connect_error) {
            Some(ConnectError { why, .. }) => {
                format!("no connection within {limit:?}: {why}").into()
            }
            None => format!("no answer within {limit:?}").into(),
        })
    };
    REQUEST.scope(request, wait).await
}

/// Restarts the running request's timeout, normally because the server has answered a part of it.
pub(crate) fn restart_timeout() {
    with_request(|request| {
        request.last_answer.set(SystemClock.monotonic());
        request.connect_timeout.set(Duration::ZERO);
    });
}

/// Lets the running request wait this long for the server's first answer, unless its limit is longer.
pub(crate) fn set_connect_timeout(time: Duration) {
    with_request(|request| request.connect_timeout.set(time));
}

/// Returns how long an attempt to connect may take: `usual`, or the request's longer time.
#[allow(dead_code, reason = "not every kind of server needs it")]
pub(crate) fn connect_timeout(usual: Duration) -> Duration {
    with_request(|request| request.connect_timeout.get()).unwrap_or_default().max(usual)
}

pub(crate) fn set_missing_tables(rule: MissingTables) {
    with_request(|request| request.missing_tables.set(rule));
}

/// Returns the running request's rule. Handles with different rules can share one client.
#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
pub(crate) fn missing_tables() -> MissingTables {
    with_request(|request| request.missing_tables.get()).unwrap_or_default()
}

/// Sleeps as the server has asked, without counting that time towards the timeout. Returns `false`
/// at once if the request has used up its budget for pauses.
#[cfg(feature = "http")]
pub(crate) async fn pause(time: Duration) -> bool {
    let begin_pause = |request: &Request| {
        let Some(pause_budget) = request.pause_budget.get().checked_sub(time) else { return false };
        request.pause_budget.set(pause_budget);
        // Let the timeout count from the end of the pause.
        request.last_answer.set(SystemClock.monotonic() + time);
        true
    };

    let may_pause = with_request(begin_pause).unwrap_or(false);
    if may_pause {
        tokio::time::sleep(time).await;
    }
    may_pause
}

/// Sets how long the running request may pause in all.
#[cfg(feature = "by-version")]
pub(crate) fn set_pause_budget(time: Duration) {
    with_request(|request| request.pause_budget.set(time));
}

/// Waits for the connection. Each success of another request counts as an answer meanwhile.
pub(crate) async fn wait_in_queue<T>(turn: impl Future<Output = T>) -> T {
    with_request(|request| request.is_queued.set(true));
    let turn = turn.await;
    with_request(|request| {
        // Keep the extension of the timeout that the request has gained in the queue.
        request.last_answer.set(request.waits_since());
        request.is_queued.set(false);
    });
    turn
}

/// Notes where the running request can learn why it has no connection.
#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
pub(crate) fn watch_connect_errors(connect_error: &LastConnectError) {
    with_request(|request| _ = request.connect_error.set(Arc::clone(connect_error)));
}

/// Notes the tag of the request's connection, so that each statement can carry it.
pub(crate) fn set_tag(tag: u64) {
    with_request(|request| request.tag.set(Some(tag)));
}

/// The tag of the request's connection. A program's pool has none.
#[cfg(feature = "postgres")]
pub(crate) fn tag() -> Option<u64> {
    with_request(|request| request.tag.get()).flatten()
}
