//! Renews and releases a block of node ids that this process has leased from a server.
//!
//! [`Holding`] builds the requests. This module sends them, and handles refusals and lost answers. A
//! *loss* means that the server has forgotten writes, as after a failover. The *era* is a number that
//! changes when the process may have been restored from a snapshot.

use core::fmt;
use core::time::Duration;

use idgen_core::clock::Clock;
use idgen_core::{UnixTime, Window, restore};
use idgen_fork::generation;

use super::client::{Client, OpenNamespace};
use super::clock::ServerClock;
use super::namespaces::NamespaceSettings;
use super::{Holding, Node, Seen, Update, after};
use crate::rules::grant::Refusal;
use crate::{Ask, Block, ClockOffset, Hold, Realm, StoreError};

/// How many times to try a renewal. Even a healthy server may refuse two attempts, one for each of
/// these reasons:
///
/// - Since the last renewal, the server has had an event that can lose writes, such as a restart.
/// - An earlier request changed the record, but its answer was lost. So this client's copy of the
///   record is out of date.
const TRIES: u32 = 3;

/// The first pause after a failure. It doubles with each failure, up to the longest one.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// A counter that has caught up with the server's microseconds waits until this many ticks are
/// available. It then writes four times a second at most, however many ids it needs.
const MIN_COUNTER_WINDOW: u64 = 250_000;

/// A release gives back the ticks from its argument on. With this value it only frees the block.
const RETURN_NO_TICKS: u64 = u64::MAX;

/// Exponential backoff: limits how often a holder retries after failed requests.
#[derive(Default)]
struct Backoff {
    failures: u32,
    /// When to ask again, by the monotonic clock.
    until: Duration,
    /// The last error. Calls during the pause fail with a copy of it.
    error: Option<StoreError>,
}

/// A block of node ids that this process has leased from a server.
pub(super) struct RemoteHold {
    client: Client,
    realm: Realm,
    block: Block,
    term: u64,
    holding: Holding,
    server_clock: ServerClock,
    clock_offset: Option<ClockOffset>,
    backoff: Backoff,
    /// The fork generation of the process that took the block. A child of fork has a different
    /// generation.
    fork_generation: u64,
    /// The era in which the last window was granted.
    last_grant_era: u64,
    /// Whether the block was given back or lost.
    is_over: bool,
    /// Whether this process took the block from a holder that may still be running.
    pub(super) was_taken_over: bool,
}

impl RemoteHold {
    pub(super) fn new(
        client: Client,
        realm: Realm,
        block: Block,
        term: u64,
        holding: Holding,
        now: UnixTime,
    ) -> Self {
        Self {
            server_clock: ServerClock::new(now, client.server().clock()),
            holding: if client.terms.is_durable { holding.unpaced() } else { holding },
            client,
            realm,
            block,
            term,
            clock_offset: None,
            backoff: Backoff::default(),
            fork_generation: generation(),
            last_grant_era: restore::era(),
            is_over: false,
            was_taken_over: false,
        }
    }

    fn clock(&self) -> &dyn Clock {
        self.client.server().clock()
    }

    /// The server's time, as far as this process knows.
    fn server_now(&self) -> UnixTime {
        self.server_clock.now(self.clock())
    }

    /// Notes the time in the answer to a request that was `sent` at this monotonic time.
    fn note_server_time(&mut self, now: UnixTime, sent: Duration) {
        self.server_clock = ServerClock::new(now, self.clock());
        self.clock_offset = Some(ClockOffset::measure(now, sent, self.clock()));
    }

    /// Runs `attempt`, unless an earlier failure calls for a pause.
    fn with_backoff<T>(
        &mut self,
        attempt: impl FnOnce(&mut Self) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let Backoff { failures, until, error } = &self.backoff;

        // Repeat the last error during the pause, and for good once the block is lost.
        if let Some(error) = error
            && (self.is_over || self.clock().monotonic() < *until)
        {
            return Err(self.copy_of(error));
        }

        let failures = *failures;
        let result = attempt(self);
        self.backoff = match &result {
            Ok(_) => Backoff::default(),
            Err(error) => {
                // Five doublings exceed the longest pause, and the cap keeps the shift from
                // overflowing.
                let length = (FIRST_PAUSE * (1 << failures.min(5))).min(LONGEST_PAUSE);
                Backoff {
                    failures: failures + 1,
                    until: self.clock().monotonic() + length,
                    error: Some(self.copy_of(error)),
                }
            }
        };
        result
    }

    /// A copy of an error, as far as errors can be copied.
    fn copy_of(&self, error: &StoreError) -> StoreError {
        match error {
            StoreError::Lost { what, why } => {
                StoreError::Lost { what: what.clone(), why: why.clone() }
            }
            StoreError::Moved { place, to } => {
                StoreError::Moved { place: place.clone(), to: to.clone() }
            }
            StoreError::Fleet { place, why, remedy } => {
                StoreError::Fleet { place: place.clone(), why: why.clone(), remedy: remedy.clone() }
            }
            StoreError::Server { source, .. } => self.renewal_error(source.to_string()),
            error => self.renewal_error(error.to_string()),
        }
    }

    fn renewal_error(&self, why: String) -> StoreError {
        self.client.namespaces.server_error("renew a node id", why)
    }

    /// Updates the record of this block, and returns whether the server accepted the update.
    fn write(&mut self, update: Update) -> Result<bool, StoreError> {
        let sent = self.clock().monotonic();
        let written = self.client.server().update(self.realm.namespace(), update)?;
        if let Some(now) = written {
            self.note_server_time(now, sent);
            self.client.observe_time(now);
        }
        Ok(written.is_some())
    }

    /// Re-reads this block's record, to learn the outcome of an update that was refused or got no
    /// answer. If the update did take effect and granted a window, returns that window.
    fn reread_record(&mut self) -> Result<Option<Window>, StoreError> {
        let sent = self.clock().monotonic();
        let opened = self.open_and_detect_loss()?;
        self.note_server_time(opened.now, sent);

        let record = opened.node(self.block).map(|node| &node.record);
        let place = self.client.server().place();
        let why = match self.holding.look(&opened.incarnation, record) {
            Seen::Lost => {
                // With `take-over=true`, this process would take the block back from its new
                // holder, which could do the same, without end. Noting the namespace prevents that.
                let is_later = |node: &Node| node.record.term > self.term;
                if self.client.terms.takes_over && opened.nodes.iter().any(is_later) {
                    self.client.memory().evicted_from.push(self.realm.namespace());
                }
                format!(
                    "another process took it on {place}, or its record was removed there, or the \
                     store's tables were moved"
                )
            }
            // The block is still ours, but an operator has removed it from the store's range.
            _ if !opened.granted.contains(self.block) => {
                let why =
                    format!("{place} now grants only the node ids {:?}", opened.granted.nodes);
                // If this fails, the block is free after its time to live.
                let _ = self.write(self.holding.release(RETURN_NO_TICKS));
                why
            }
            Seen::Granted(window) => return Ok(Some(window)),
            Seen::Held => return Ok(None),
        };

        self.is_over = true;
        Err(StoreError::Lost { what: self.block.to_string(), why })
    }

    /// Opens the namespace. If the server shows less than it has granted to this process, it has
    /// lost writes without noticing. This then records the loss for the whole server.
    fn open_and_detect_loss(&self) -> Result<OpenNamespace, StoreError> {
        let client = &self.client;
        let block = Some(self.block);
        for _ in 0..TRIES {
            let opened = client.open(&self.realm, block)?;
            let record = opened.node(self.block).map(|node| &node.record);

            // If this process is a restored snapshot, the original may have released its window
            // since. The record then has a lower mark although the server has lost nothing.
            if self.last_grant_era != restore::era() {
                return Ok(opened);
            }

            // The server has lost our window without noticing, and would grant its ticks again.
            if let Some(granted_until) = self.holding.forgotten(&opened.incarnation, record) {
                let is_recorded = self.record_loss_everywhere(granted_until)?;
                if is_recorded {
                    return client.open(&self.realm, block);
                }
                continue;
            }

            // The server may already suspect a loss, and be waiting it out. If our window is missing,
            // that loss was real. Record this, so that no operator can declare that nothing was lost.
            if self.holding.proves_loss(&opened.incarnation, record) {
                // Ids are safe without this write, so its failure must not stop them.
                let _ = client.server().record_proof();
            }
            return Ok(opened);
        }
        Err(client.namespaces.contention_error())
    }

    /// Records a loss in all namespaces. Returns `false` if this one has changed meanwhile, so that
    /// the caller must check again.
    fn record_loss_everywhere(&self, granted_until: UnixTime) -> Result<bool, StoreError> {
        let namespaces = &self.client.namespaces;
        let name = self.realm.namespace();

        // Record the loss in this namespace last. If this process dies halfway, the other holders
        // here can then still detect the loss, and finish the job.
        let except = Some(name);
        let others = namespaces.read_all(except)?;
        namespaces.record_loss_in(&others)?;

        let read = self.client.read(&self.realm, Some(self.block))?;
        let Some(record) = &read.reading.namespace else { return Ok(false) };
        namespaces.record_loss(name, &read, NamespaceSettings::from_record(record), granted_until)
    }

    /// Fails if it is too early to ask for the next window.
    ///
    /// After a server may have lost writes, it skips all ticks that it could have granted before.
    /// So its next window begins in the future. Asking for that window now would stall the
    /// generator, which drops its current window as soon as it gets a new one.
    fn check_next_window_has_begun(&self) -> Result<(), StoreError> {
        let Some(begins) = self.holding.begins_after_gap() else { return Ok(()) };
        let Some(base) = self.realm.scheme().timebase else { return Ok(()) };

        let left = seconds_until(base.time_of(begins), self.server_now());
        if left <= 0.0 {
            return Ok(());
        }
        let why = format!("it may have lost writes, so its next window begins in {left:.1} s");
        Err(self.renewal_error(why))
    }

    /// In a scheme without time, waits until the server's microseconds have caught up with the
    /// counter. Fails if that would take longer than it does after a loss.
    fn wait_for_counter(&self, ask: Ask) -> Result<(), StoreError> {
        // Wait only for a minimal window. The request is shortened later to what is available.
        let ask = Ask { length: ask.length.min(MIN_COUNTER_WINDOW), ..ask };
        let Some(due) = self.holding.counter_due(ask) else { return Ok(()) };

        let now = self.server_now();
        let margins = self.client.terms.margins;
        let left = seconds_until(due, now);

        // After a loss, the counter is ahead by the two skews. The seconds on top are slack.
        let longest_wait = margins.max_skew + margins.server_skew + Duration::from_secs(3);
        if due > after(now, longest_wait) {
            return Err(self.renewal_error(format!(
                "the counter is ahead of the server's microseconds, so ids would repeat if the \
                 server lost writes; wait {left:.0} s, or add durable=true to the address if the \
                 server never loses a write"
            )));
        }

        if left > 0.0 {
            self.clock().wait(Duration::from_secs_f64(left));
        }
        Ok(())
    }

    /// Gets the next window from the server.
    fn next_window(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let mut refusal = None;
        for _ in 0..TRIES {
            self.check_next_window_has_begun()?;
            self.wait_for_counter(ask)?;

            match self.holding.ask(ask, self.server_now()) {
                Ok(update) => {
                    if let Some(window) = self.request_window(update)? {
                        return Ok(window);
                    }
                }
                // No request was sent, because the window would be too far ahead of the server's
                // time. But that time is only an estimate, and may be out of date. `reread_record`
                // below refreshes it for the next attempt.
                Err(refused) => refusal = Some(refused),
            }

            if let Some(window) = self.reread_record()? {
                return Ok(window);
            }
        }

        // All attempts were refused, so find the best explanation.
        self.check_next_window_has_begun()?;
        let refusal = refusal.unwrap_or_else(|| {
            let now = self.realm.tick_at(self.server_now()).unwrap_or(0);
            Refusal::TooFarAhead { start: self.begins().max(now), now }
        });
        Err(StoreError::refused(&self.realm, self.block, refusal))
    }

    /// Sends the request for a window. Returns `None` if the server refuses it.
    fn request_window(&mut self, update: Update) -> Result<Option<Window>, StoreError> {
        let error = match self.write(update) {
            Ok(true) => return Ok(self.holding.granted()),
            Ok(false) => return Ok(None),
            Err(error) => error,
        };

        // The request failed, so check whether it took effect anyway. Do not retry here: the server may
        // be down for a long time, and the lease's keeper thread retries later.
        match self.reread_record() {
            Ok(Some(window)) => Ok(Some(window)),
            Err(lost) if lost.is_lost() => Err(lost),
            // The first error names the cause best.
            Ok(None) | Err(_) => Err(error),
        }
    }

    /// Sends a heartbeat if the server's last answer is at least this old.
    fn heartbeat_if_older_than(&mut self, age: Duration) -> Result<(), StoreError> {
        if self.server_clock.age(self.clock()) < age {
            return Ok(());
        }

        self.with_backoff(|hold| {
            let is_accepted = hold.write(hold.holding.stay())?;
            if !is_accepted {
                // After an event that can lose writes, such as a failover, the server refuses updates
                // until this client has read the record again. Do that, and try once more.
                hold.reread_record()?;
                hold.write(hold.holding.stay())?;
            }
            Ok(())
        })
    }

    /// Frees the block, and gives back its ticks from `reached` on. Only the first call does anything.
    fn give_back(&mut self, reached: u64) -> Result<(), StoreError> {
        let belongs_to_parent = self.fork_generation != generation();
        if belongs_to_parent || self.is_over {
            return Ok(());
        }
        self.is_over = true;

        if self.write(self.holding.release(reached))? {
            return Ok(());
        }

        // The server refused the release. This client's copy of the record may be out of date, if
        // an earlier renewal succeeded but its answer was lost. Read the record, and try once more.
        self.reread_record()?;
        self.write(self.holding.release(reached)).map(drop)
    }
}

impl Hold for RemoteHold {
    fn block(&self) -> Block {
        self.block
    }

    fn term(&self) -> u64 {
        self.term
    }

    fn was_taken_over(&self) -> bool {
        self.was_taken_over
    }

    fn begins(&self) -> u64 {
        self.holding.begins()
    }

    fn shown(&self, _from: u64) -> Result<Option<u64>, StoreError> {
        // The caller compares its clock with this tick, to find out whether the clock was set back.
        // The server's current tick is good enough for that: the server grants no window far ahead
        // of its own clock, so no earlier holder can have reached a much later tick.
        Ok(self.realm.tick_at(self.server_now()))
    }

    fn latest_time(&self) -> Option<UnixTime> {
        Some(after(self.server_now(), self.client.terms.margins.max_skew))
    }

    fn clock_offset(&self) -> Option<ClockOffset> {
        let is_in_process = self.client.server().place().starts_with("sqlite:");
        if is_in_process { None } else { self.clock_offset }
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let era = restore::era();
        let window = self.with_backoff(|hold| hold.next_window(ask))?;
        self.last_grant_era = era;
        Ok(window)
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        // Send a heartbeat after a quarter of the time to live. If it fails, three quarters are
        // left for retries.
        self.heartbeat_if_older_than(self.client.terms.time_to_live / 4)
    }

    fn keep_resting(&mut self) -> Result<(), StoreError> {
        // An idle lease calls this only once per `rest_period`. If the heartbeat is skipped now,
        // the next one is a whole period away. So skip it only if the server answered very
        // recently.
        self.heartbeat_if_older_than(self.client.terms.time_to_live / 12)
    }

    fn keep_period(&self) -> Duration {
        self.client.terms.keep_period()
    }

    fn rest_period(&self) -> Option<Duration> {
        // Send a heartbeat after a third of the time to live. If it fails, the lease stops resting,
        // and its keeper thread has the other two thirds in which to retry.
        let terms = &self.client.terms;
        if terms.may_rest { Some(terms.time_to_live / 3) } else { None }
    }

    fn release(mut self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        self.give_back(reached)
    }
}

impl Drop for RemoteHold {
    fn drop(&mut self) {
        // The last tick used is unknown here, so no part of the last window is given back. If the
        // release fails, the node id still becomes free when its time to live ends.
        let _ = self.give_back(RETURN_NO_TICKS);
    }
}

impl fmt::Debug for RemoteHold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("RemoteHold");
        debug.field("server", &self.client.server()).field("block", &self.block);
        debug.finish_non_exhaustive()
    }
}

/// The seconds from `server_now` to `time`; negative if `time` has passed.
fn seconds_until(time: UnixTime, now: UnixTime) -> f64 {
    (time.as_nanos() - now.as_nanos()) as f64 / 1e9
}
