//! Reports whether the server can issue ids. A report uses only state in memory, so a hanging store
//! cannot delay it.

use crate::advice::Advice;
use crate::service::Service;

/// A report names at most this many sequences.
pub(crate) const MAX_SEQUENCES: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Ready,
    /// The required generators issue ids, but something needs attention.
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
    pub(crate) state: State,
    /// Empty only if the state is `Ready`.
    pub(crate) problems: Vec<String>,
}

impl State {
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
        let mut problems = minor_problems(service, advice);
        let state = match obstacle(service) {
            Some((state, problem)) => {
                problems.insert(0, problem);
                state
            }
            None if problems.is_empty() => State::Ready,
            None => State::Degraded,
        };
        Self { state, problems }
    }
}

/// The reason why the server is not ready, if there is one.
fn obstacle(service: &Service) -> Option<(State, String)> {
    if service.is_draining() {
        return Some((State::Draining, "the server is stopping".into()));
    }
    service.generators.required().find_map(|generator| match generator {
        Ok(served) if served.can_issue() => None,
        Ok(served) => Some((State::Unavailable, format!("{} issues no ids", served.scheme().name))),
        Err(refusal) => Some((State::Starting, refusal.message)),
    })
}

fn minor_problems(service: &Service, advice: &Advice) -> Vec<String> {
    let leases = service.generators.started().filter_map(|served| {
        served.health().error().map(|error| format!("{}: {error}", served.scheme().name))
    });
    let reserves = service.generators.started().filter_map(|served| {
        let reserve = served.reserve()?;
        let is_needed = reserve.is_in_use && !served.health().is_good();
        (is_needed || (reserve.error.is_some() && reserve.left < reserve.outage / 2))
            .then(|| format!("{}: {reserve}", served.scheme().name))
    });
    let sequences = service.sequences().in_use().into_iter().filter_map(|sequence| {
        sequence
            .status()
            .error
            .map(|error| format!("{}: {}", sequence.name(), advice.message(&error)))
    });
    let leftovers = service.leftovers.problems(advice);
    leases.chain(reserves).chain(sequences.take(MAX_SEQUENCES)).chain(leftovers).collect()
}
