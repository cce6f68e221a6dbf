//! `Health`: the state of a handle's lease.

use std::time::Duration;

use idgen::AnyIds;
use idgen::lease::{self, ErrorKind};

/// The state of a handle's lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    /// Whether the store renews the lease.
    pub state: State,
    /// A description of the state, including the store's error and whether a retry helps.
    pub message: String,
    /// The node id; `None` if the scheme needs none, or the process has none at the moment.
    pub node: Option<u64>,
    /// How long generation can continue on the reserve; `None` if the store has no reserve.
    pub reserve: Option<Duration>,
}

/// Whether the store renews a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The lease is being renewed, or the scheme needs no lease.
    Good,
    /// Timestamps are wrong, or a renewal failed and generation will stop after the window and the
    /// reserve.
    Degraded,
    /// The process has no node id, and keeps trying to get one.
    Homeless,
}

impl Health {
    pub(crate) fn of(ids: &AnyIds) -> Self {
        let health = ids.health();
        let reserve = ids.reserve();
        let state = match health {
            lease::Health::Good => State::Good,
            lease::Health::Degraded { .. } | lease::Health::WrongTime { .. } => State::Degraded,
            _ => State::Homeless,
        };

        let outlook = health.error().map(|error| match error.kind() {
            ErrorKind::Unavailable => "a retry may help".to_owned(),
            _ => "an operator must act".to_owned(),
        });
        let parts = [Some(health.to_string()), outlook, reserve.as_ref().map(ToString::to_string)];
        let message = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");

        Self { state, message, node: ids.node(), reserve: reserve.map(|reserve| reserve.left) }
    }
}

impl State {
    /// The state's name in lower case, such as `good`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Degraded => "degraded",
            Self::Homeless => "homeless",
        }
    }
}
