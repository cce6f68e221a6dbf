//! Reports whether the server can issue ids. A report uses only state in memory, so a hanging store
//! cannot delay it.

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_range::{Error, Status};
use tokio::time::Instant;

use crate::advice::Advice;
use crate::served::Served;
use crate::service::Service;

/// A report names at most this many sequences.
pub(crate) const MAX_SEQUENCES: usize = 20;

const WATCH_INTERVAL: Duration = Duration::from_secs(15);
const CERTIFICATE_INTERVAL: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Readiness {
    Ready,
    /// The server issues what its clients ask for, but something needs attention.
    Degraded,
    /// A required generator has not started yet.
    Starting,
    /// A required generator cannot issue ids: its lease's time window has run out or it has lost its
    /// node id, and it has no reserve.
    Unavailable,
    /// The server is stopping.
    Draining,
}

pub(crate) struct Report {
    pub(crate) state: Readiness,
    /// Empty only if the state is `Ready`.
    pub(crate) problems: Vec<String>,
}

impl Readiness {
    /// Whether a load balancer should send requests.
    pub(crate) const fn is_ready(self) -> bool {
        matches!(self, Self::Ready | Self::Degraded)
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Degraded => "degraded",
            Self::Starting => "starting",
            Self::Unavailable => "unavailable",
            Self::Draining => "draining",
        }
    }
}

impl Report {
    pub(crate) fn collect(service: &Service, advice: &Advice) -> Self {
        let sequences = logged_statuses(service);
        let mut problems = minor_problems(service, &sequences, advice);
        let state = match obstacle(service, &sequences, advice) {
            Some((state, problem)) => {
                problems.insert(0, problem);
                state
            }
            None if problems.is_empty() => Readiness::Ready,
            None => Readiness::Degraded,
        };
        Self { state, problems }
    }
}

/// Logs stopped sequences, even if no client or probe asks for them. Only a remote store can stop a
/// sequence by itself, so with a state folder this task ends and the server can stay idle.
pub(crate) async fn watch_sequences(service: &Service) {
    while service.place.folder().is_none() || service.place.next().is_some() {
        tokio::time::sleep(WATCH_INTERVAL).await;
        logged_statuses(service);
    }
}

/// Logs a warning every hour while the certificate is about to expire.
pub(crate) async fn watch_certificate(service: &Service) {
    while service.config().tls.is_some() {
        tokio::time::sleep(CERTIFICATE_INTERVAL).await;
        service.config().certificate_warning().inspect(|warning| tracing::warn!("{warning}"));
    }
}

/// Returns the status of each open sequence, and logs their errors.
fn logged_statuses(service: &Service) -> Vec<Status> {
    let statuses = service.sequences().statuses();
    let errors = statuses.iter().filter_map(|status| status.error.as_ref());
    errors.take(MAX_SEQUENCES).for_each(|error| service.failure_log.note(error));
    statuses
}

/// Returns the state and its explanation if the server is stopping, or for the first required
/// generator that cannot issue ids.
fn obstacle(
    service: &Service,
    sequences: &[Status],
    advice: &Advice,
) -> Option<(Readiness, String)> {
    if service.is_draining() {
        return Some((Readiness::Draining, "the server is stopping".into()));
    }

    // If the operator has named no generator and no client has used one, the server may be meant
    // only for sequences. A failing default generator then only degrades it, so that a load
    // balancer keeps sending requests while it has buffered numbers.
    let has_numbers =
        |status: &Status| status.buffered > 0 && !matches!(status.error, Some(Error::Moved));
    let is_spare = |served: &Served| {
        !service.arguments.names_generator()
            && sequences.iter().any(has_numbers)
            && !served.was_asked()
    };

    service.generators.required().find_map(|generator| match generator {
        Ok(served) if served.can_issue() => None,
        Ok(served) => {
            let state = if is_spare(served) { Readiness::Degraded } else { Readiness::Unavailable };
            Some((state, format!("{} cannot issue ids", served.scheme().name)))
        }
        Err(refusal) => Some((Readiness::Starting, refusal.told(advice.shows_store).message)),
    })
}

/// Lists the problems that need attention, but do not by themselves make the server unready.
fn minor_problems(service: &Service, sequences: &[Status], advice: &Advice) -> Vec<String> {
    let leases = service.generators.started().filter_map(|served| {
        let health = Some(served.health()).filter(|health| !health.is_good())?;
        let cause = health.error().map_or_else(|| health.to_string(), |error| advice.cause(error));
        Some(format!("{}: {cause}", served.scheme().name))
    });

    let reserves = service.generators.started().filter_map(|served| {
        let mut reserve = served.reserve()?;
        let is_needed = reserve.is_in_use && served.health().error().is_some();
        let is_low = reserve.error.is_some() && reserve.left < reserve.outage / 2;
        reserve.error.take_if(|_| !advice.shows_store);
        (is_needed || is_low).then(|| format!("{}: {reserve}", served.scheme().name))
    });

    let sequences = sequences.iter().filter_map(|status| {
        let free_at =
            status.free_at.filter(|&time| status.buffered == 0 && time > SystemClock.wall());
        let wait = || free_at.map(|time| format!("the cycle has no free number before {time}"));
        let problem = status.error.as_ref().map(|error| advice.message(error)).or_else(wait)?;
        Some(format!("{}: {problem}", status.name))
    });

    let leftovers = service.leftovers.problems(advice);
    let certificate = service.config().certificate_problem().map(String::from);
    let sequences = sequences.take(MAX_SEQUENCES);

    let problems = leases.chain(reserves).chain(sequences).chain(leftovers).chain(certificate);
    problems.chain(lending_problems(service, advice)).collect()
}

/// Returns the problems with lending node ids. None of them makes the replica unready, because the
/// other replicas would have them too.
fn lending_problems(service: &Service, advice: &Advice) -> Vec<String> {
    let config = service.config();
    let refusals = config.borrowing().filter_map(|(caller, right)| {
        let cause = right.refusals.problem(Instant::now())?.told(advice.shows_store).message;
        Some(format!("borrowers with the token {} are refused: {cause}", caller.name))
    });

    let jump = config.ticket_keys.as_ref().and_then(|_| service.lending()?.clock_jump());
    let jump = jump.map(|seconds| {
        format!(
            "the store's clock has jumped by {seconds:+.0} s; check the clock on the store's host"
        )
    });

    refusals.chain(jump).collect()
}
