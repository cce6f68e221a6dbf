//! Logs why clients get no numbers or node ids. Requests and health reports notice the same failure
//! many times per second, so each subject is logged at most once per minute.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use idgen::Place;
use idgen::input::excerpt;
use idgen_fork::IgnorePoison;
use idgen_range::Error;
use tokio::time::Instant;
use tracing::{error, warn};

use crate::advice::Advice;

const INTERVAL: Duration = Duration::from_secs(60);

/// At most this many sequences are logged in one interval, because clients choose the names.
const MAX_SUBJECTS: usize = 100;

pub(crate) struct FailureLog {
    place: Place,
    /// When each subject was last logged.
    logged: Mutex<HashMap<Subject, Instant>>,
}

#[derive(PartialEq, Eq, Hash)]
enum Subject {
    Store,
    Expiry,
    Connections,
    Borrowers(String),
    Sequence(String),
}

impl FailureLog {
    pub(crate) fn new(place: Place) -> Self {
        Self { place, logged: Mutex::default() }
    }

    /// Logs an error of a sequence, unless the caller has caused it.
    pub(crate) fn note(&self, error: &Error) {
        let subject = match error {
            Error::Stopped { name, .. } | Error::Exhausted { name, .. } => {
                Subject::Sequence(name.clone())
            }
            Error::Moved | Error::NewerFormat { .. } => Subject::Store,
            Error::Unavailable(cause) => return self.note_outage(&cause.to_string()),
            _ => return,
        };
        if self.is_due(subject) {
            error!("{}", Advice::full(&self.place).message(error));
        }
    }

    pub(crate) fn note_outage(&self, cause: &str) {
        if self.is_due(Subject::Store) {
            warn!("sequences cannot use the store: {cause}");
        }
    }

    pub(crate) fn note_borrowers(&self, token: &str, cause: &str) {
        if self.is_due(Subject::Borrowers(token.into())) {
            warn!("borrowers with the token {token} get no window: {cause}");
        }
    }

    /// `lacks_files` tells whether the open file limit allows no more connections.
    pub(crate) fn note_connection_limit(&self, limit: usize, lacks_files: bool) {
        if self.is_due(Subject::Connections) {
            let remedy = match lacks_files {
                true => "raise the open file limit (`ulimit -n`) and restart",
                false => "raise limits.max-connections and reload",
            };
            warn!(
                "new clients are refused, because {limit} connections are open; {remedy}, or lower \
                 limits.idle-timeout"
            );
        }
    }

    /// Warns that a client expects a counter to begin again, as a rate limiter does.
    pub(crate) fn note_expiry(&self, name: &str) {
        if self.is_due(Subject::Expiry) {
            warn!("a client asked for '{}' to expire, but sequences never expire", excerpt(name));
        }
    }

    /// Lets the next failure be logged at once. Call this after an operator has fixed something.
    pub(crate) fn forget(&self) {
        self.logged().clear();
    }

    fn is_due(&self, subject: Subject) -> bool {
        let mut logged = self.logged();
        let now = Instant::now();
        logged.retain(|_, time| now - *time < INTERVAL);

        let has_room = logged.len() < MAX_SUBJECTS || !matches!(subject, Subject::Sequence(_));
        has_room && !logged.contains_key(&subject) && logged.insert(subject, now).is_none()
    }

    fn logged(&self) -> MutexGuard<'_, HashMap<Subject, Instant>> {
        self.logged.lock().ignore_poison()
    }
}
