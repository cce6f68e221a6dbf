//! Reports a lease's events, waits and changes of health to `tracing`.
//!
//! Invariant: no event shows a store's `Debug` form or a password. Errors pass through [`redacted`].

use std::fmt::Display;
use std::mem::discriminant;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_address::password::without_password;
use idgen_core::GenerateError;
use tracing::Level;

use crate::{Event, Health, Realm, ReserveHealth};

/// A start that waits at least this many seconds is reported at the level `INFO`.
const NOTABLE_WAIT: f64 = 0.1;

/// Emits an event with the crate's target and the namespace.
macro_rules! emit {
    ($level:ident, $realm:expr, $($rest:tt)+) => {
        tracing::event!(
            target: "idgen_lease",
            Level::$level,
            namespace = $realm.namespace().as_str(),
            $($rest)+
        )
    };
}

pub(crate) fn event(realm: &Realm, event: &Event) {
    match event {
        Event::Acquired { block, term } => {
            emit!(
                INFO,
                realm,
                node = block.first(),
                block_bits = block.bits(),
                term,
                "took a node id"
            );
        }
        Event::Granted { start, end } => emit!(TRACE, realm, start, end, "got a window"),
        Event::Failed { error } => {
            let remedy = error.remedy();
            let error = redacted(error);
            emit!(
                WARN,
                realm,
                error,
                remedy,
                "cannot renew the window; ids stop when it ends, unless a reserve serves"
            );
        }
        Event::Recovered => emit!(INFO, realm, "windows are renewed again"),
        Event::Lost { error } => {
            emit!(WARN, realm, error = redacted(error), "lost the node id; taking another");
        }
        Event::Forked => emit!(DEBUG, realm, "this forked child takes a node id of its own"),
        Event::Restored => {
            emit!(WARN, realm, "dropped the window, because this may be a restored snapshot");
        }
        Event::OnReserve { block } => {
            emit!(WARN, realm, node = block.first(), "the window has ended; using the reserve");
        }
        Event::Reserve { health } => {
            let seconds = health.as_ref().map(|health| health.left.as_secs());
            let error = health.as_ref().and_then(|health| health.error.as_ref().map(redacted));
            emit!(DEBUG, realm, seconds, error, "asked for more of the reserve");
        }
        Event::OldRecord { block, written } => {
            emit!(INFO, realm, node = block.first(), %written, "the record is older than a day");
        }
        Event::Damaged { error } => {
            emit!(WARN, realm, error = redacted(error), "a record is damaged")
        }
        Event::NewStore { begins } => emit!(
            INFO,
            realm,
            begins = begins.map(tracing::field::display),
            "the store is new or may have lost records; ids begin after any forgotten window, \
             but can repeat if its tables were moved and are in use elsewhere"
        ),
        Event::ClockBehind { seconds } => {
            emit!(WARN, realm, seconds, "the clock was set back; ids continue from the later time");
        }
        Event::StoreClockDiffers { seconds } => emit!(
            WARN,
            realm,
            seconds,
            "the system clock differs from the store's by {seconds:+.1} s; check the time service \
             on both hosts"
        ),
        Event::Waiting { seconds } if *seconds >= NOTABLE_WAIT => {
            emit!(INFO, realm, seconds, "waiting {seconds:.1} s, so that no earlier id can repeat");
        }
        Event::Waiting { seconds } => emit!(DEBUG, realm, seconds, "waiting for the first tick"),
        Event::Voted { number, is_yes, reason } => {
            emit!(INFO, realm, number, is_yes, reason, "voted on a change of configuration");
        }
        Event::Configured { number, unsettled: None, .. } => {
            emit!(INFO, realm, number, "uses a later configuration");
        }
        // The lease has switched, but the settings of the process still name the old configuration.
        Event::Configured { number, unsettled: Some(why), .. } => {
            emit!(WARN, realm, number, why, "follows a change; see `idgen fleet status`");
        }
        Event::Released { block } => {
            emit!(INFO, realm, node = block.first(), "gave back the node id")
        }
    }
}

/// Reports a warning that has no [`Event`]. Returns whether a subscriber takes it.
pub(crate) fn warning(realm: &Realm, message: &str) -> bool {
    emit!(WARN, realm, "{message}");
    tracing::event_enabled!(target: "idgen_lease", Level::WARN)
}

/// Reports that the store has a reserve, but this process cannot use it.
pub(crate) fn missing_reserve(realm: &Realm, health: &ReserveHealth) {
    emit!(
        WARN,
        realm,
        error = health.error.as_ref().map(redacted),
        "this process has no reserve, so a store outage would stop its ids; run `idgen store check`"
    );
}

/// Reports that the process gets no node id, which has no [`Event`]. The keeper thread retries many
/// times a second, so only a new kind of error is reported.
pub(crate) fn health(realm: &Realm, before: &Health, now: &Health) {
    let kind = |health: &Health| health.error().map(|error| discriminant(&**error));
    if let Health::Homeless { error } = now
        && !error.is_lost()
        && kind(before) != kind(now)
    {
        emit!(ERROR, realm, error = redacted(error), "cannot get a node id; ids have stopped");
    }
}

/// Reports calls that wait or fail. Thousands may do so at once, so each kind is reported only once
/// between two windows.
///
/// The flags guard no data, so relaxed ordering is enough.
#[derive(Default)]
pub(crate) struct Calls {
    has_waited: AtomicBool,
    has_failed_without_window: AtomicBool,
    has_failed_otherwise: AtomicBool,
}

impl Calls {
    /// Reports that a call begins to wait for a window.
    pub(crate) fn lacks_window(&self, realm: &Realm) {
        if !self.has_waited.swap(true, Ordering::Relaxed) {
            emit!(DEBUG, realm, "calls are waiting for a window");
        }
    }

    pub(crate) fn failed(&self, realm: &Realm, error: &GenerateError) {
        let flag = match error.is_window_ended() {
            true => &self.has_failed_without_window,
            false => &self.has_failed_otherwise,
        };
        if !flag.swap(true, Ordering::Relaxed) {
            emit!(ERROR, realm, error = redacted(error), "calls get no id");
        }
    }

    pub(crate) fn got_window(&self, realm: &Realm) {
        self.has_waited.store(false, Ordering::Relaxed);
        self.has_failed_otherwise.store(false, Ordering::Relaxed);
        if self.has_failed_without_window.swap(false, Ordering::Relaxed) {
            emit!(INFO, realm, "ids resume");
        }
    }
}

/// The text of an error. Our stores put no password there, but another store or its client library
/// may quote an address.
fn redacted(error: &impl Display) -> String {
    error.to_string().split(' ').map(without_password).collect::<Vec<_>>().join(" ")
}
