//! Detects a commit that PostgreSQL's synchronous standby has not confirmed.
//!
//! A failover can lose such a commit, so no id may depend on it. It becomes visible on the primary in
//! two cases:
//!
//! - The request timed out, and its backend was ended while it waited for the standby.
//! - The wait for the standby was cancelled. The commit then succeeds with a warning. sqlx passes a
//!   warning only to `tracing`, so this module listens there while such a server commits.

use core::cell::Cell;
use core::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_lease::PerProcess;
use tracing::instrument::WithSubscriber;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber, field};

use crate::client::Refusal;

tokio::task_local! {
    static WAS_CANCELLED: Cell<bool>;
}

/// Two equal subscribers. The second is never used, and only works around a shortcut in `tracing`.
///
/// `tracing` caches whether any subscriber wants an event. While only one is registered, it asks
/// just the current thread's subscriber. A thread without ours could then turn the warning off for
/// good.
static LISTENERS: PerProcess<[Dispatch; 2]> = PerProcess::new();

/// Whether the primary may show a write of this process that the standby lacks. The store's one
/// thread uses it, or a thread that holds the client's lock, so relaxed ordering is enough.
#[derive(Default)]
pub(super) struct UnconfirmedWrites(AtomicBool);

impl UnconfirmedWrites {
    pub(super) fn inherit(&self, old: &Self) {
        self.0.fetch_or(old.0.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Runs a write. If `is_synchronous`, fails unless the standby has confirmed it.
    pub(super) async fn watch<T>(
        &self,
        is_synchronous: bool,
        write: impl Future<Output = sqlx::Result<T>>,
    ) -> sqlx::Result<T> {
        if is_synchronous { self.confirmed(write).await } else { write.await }
    }

    /// Runs a write, and fails unless the standby has confirmed it.
    async fn confirmed<T>(&self, write: impl Future<Output = sqlx::Result<T>>) -> sqlx::Result<T> {
        // Unless this guard is forgotten below, the write counts as unconfirmed.
        let pending = PendingWrite(self);

        let [listener, _] =
            LISTENERS.try_here(|| Ok::<_, sqlx::Error>([Listener; 2].map(Dispatch::new)))?;
        let write = write.with_subscriber(listener.clone());
        let watched = async { (write.await, WAS_CANCELLED.with(Cell::get)) };
        let (result, was_cancelled) = WAS_CANCELLED.scope(Cell::new(false), watched).await;
        if was_cancelled {
            let why = "the wait for the synchronous standby was cancelled; bring the standby back";
            return Err(sqlx::Error::Configuration(Refusal(why.into()).into()));
        }

        if result.is_ok() {
            core::mem::forget(pending);
        }
        result
    }

    /// If a write may be unconfirmed, runs `write`. The standby receives the log in order, so this
    /// confirmation covers all earlier writes.
    pub(super) async fn confirm_earlier_writes<T>(
        &self,
        write: impl Future<Output = sqlx::Result<T>>,
    ) -> sqlx::Result<()> {
        if self.0.load(Ordering::Relaxed) {
            self.confirmed(write).await?;
            self.0.store(false, Ordering::Relaxed);
        }
        Ok(())
    }
}

/// Records an unconfirmed write when it is dropped, as after an error or a timeout.
struct PendingWrite<'a>(&'a UnconfirmedWrites);

impl Drop for PendingWrite<'_> {
    fn drop(&mut self) {
        let Self(UnconfirmedWrites(flag)) = self;
        flag.store(true, Ordering::Relaxed);
    }
}

/// A `tracing` subscriber that sets `WAS_CANCELLED` when the server warns of a cancelled wait.
#[derive(Clone, Copy)]
struct Listener;

impl Subscriber for Listener {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == "sqlx::postgres::notice" && *metadata.level() == Level::WARN
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::WARN)
    }

    /// PostgreSQL localises its messages, so we cannot match the text. The only other expected warning
    /// is about transaction id wraparound, and it always contains a number. So a warning without
    /// digits means a cancelled wait.
    fn event(&self, event: &Event<'_>) {
        event.record(&mut |_: &field::Field, text: &dyn fmt::Debug| {
            let has_number = format!("{text:?}").contains(|letter: char| letter.is_ascii_digit());
            if !has_number {
                // This fails only outside `confirmed`, where no write is watched.
                _ = WAS_CANCELLED.try_with(|was_cancelled| was_cancelled.set(true));
            }
        });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}
