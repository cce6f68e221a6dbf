//! Computes how many node ids a fleet needs, and how often the fleet writes to its store.

use std::time::Duration;

use serde::Serialize;

use crate::bits::round_up;
use crate::candidate::Candidate;
use crate::load::{Architecture, Load};

/// If a process stops renewing its lease, the store by default frees its node id after this time.
const TIME_TO_LIVE_SECONDS: f64 = 60.0;

/// A ticket server must generate a batch within this time. That is half of its default `max-wait`,
/// because other requests take turns with it.
const BATCH_SECONDS: f64 = 2.5;

/// How many generators and node ids a load needs, and how often they write to the store.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Fleet {
    /// Processes, ticket servers or shards that generate ids at the same time.
    pub generators: f64,
    /// Extra generators during a deployment.
    pub surge: f64,
    /// How many generators end each second without releasing their node id.
    pub restarts_per_second: f64,
    /// How many seconds a node id stays blocked if it was not released. This is the lease's time to
    /// live or the length of a window, whichever is longer.
    pub blocked_seconds: f64,
    /// Node ids that are still blocked because their generator ended without releasing them.
    pub blocked: f64,
    /// The sum of `generators`, `surge` and `blocked`.
    pub node_ids: f64,
    /// How many writes the store receives each second. Each generator renews its lease twice per
    /// window, and each restart costs two more writes.
    pub store_writes_per_second: f64,
    /// The rate of the busiest generator during the peak, in ids per second.
    pub busiest_rate: f64,
}

impl Fleet {
    /// Returns whether the fleet fits a reserve for store outages that has this many node ids. The
    /// regular node ids are at least as many.
    pub(crate) fn has_room_for_reserve(&self, in_reserve: f64) -> bool {
        self.node_ids <= in_reserve
    }

    /// Returns the rate that one generator must sustain, in ids per second.
    pub(crate) fn needed_rate(&self, load: &Load) -> f64 {
        match load.architecture {
            Some(Architecture::TicketServer) => {
                self.busiest_rate.max(load.batch as f64 / BATCH_SECONDS)
            }
            _ => self.busiest_rate,
        }
    }

    /// How many ids a tick must hold for the busiest generator, and for the load's burst. A burst
    /// may also use the ticks within the `drift`.
    pub(crate) fn ids_per_tick(&self, load: &Load, tick: Duration, drift: Duration) -> f64 {
        let ticks = (drift.as_nanos() / tick.as_nanos() + 1) as f64;
        (self.needed_rate(load) * tick.as_secs_f64()).max(load.burst as f64 / ticks)
    }

    /// Computes the fleet for a candidate. If the load has shards, each shard counts as one
    /// generator, but only if the candidate's layout has a shard field.
    pub(crate) fn compute(candidate: &Candidate, load: &Load) -> Self {
        let architecture = if candidate.can_be_served(load) { load.architecture } else { None };
        Self::for_load(&Load { shards: candidate.shards(load), architecture, ..load.clone() })
    }

    /// Computes the fleet from the load alone. Unlike `compute`, this assumes that the scheme has a
    /// shard field if the load asks for shards.
    pub(crate) fn for_load(load: &Load) -> Self {
        let generators = match (load.shards, load.architecture) {
            (Some(shards), _) => shards as f64,
            (None, Some(Architecture::TicketServer)) => load.ticket_servers(),
            (None, _) => (load.machines * load.processes) as f64,
        };
        let is_served =
            load.shards.is_none() && load.architecture == Some(Architecture::TicketServer);

        // A shard keeps its number through deployments and restarts.
        let (surge, restarts_per_second) = match load.shards {
            Some(_) => (0.0, 0.0),
            // `load.restarts` describes the clients. Assume that a ticket server restarts once a
            // day.
            None if is_served => (generators * load.surge, generators / 86_400.0),
            None => (generators * load.surge, load.restarts.unwrap_or(generators / 86_400.0)),
        };
        let blocked_seconds = TIME_TO_LIVE_SECONDS.max(load.window_seconds);
        let [surge, blocked] = [surge, restarts_per_second * blocked_seconds].map(round_up);

        // One ticket server is a spare, so the others must handle the peak without it.
        let working = generators - f64::from(is_served);
        Self {
            generators,
            surge,
            restarts_per_second,
            blocked_seconds,
            blocked,
            node_ids: generators + surge + blocked,
            store_writes_per_second: 2.0 * (generators / load.window_seconds + restarts_per_second),
            busiest_rate: load.peak.min(load.peak * load.imbalance / working),
        }
    }
}
