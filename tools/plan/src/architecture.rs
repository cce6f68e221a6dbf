//! Computes what each architecture needs for a load, and describes how it behaves.

use serde::Serialize;

use crate::bits::round_up;
use crate::candidate::{Basis, Candidate};
use crate::fleet::Fleet;
use crate::load::{Architecture, Database, Load};
use crate::spelling::{amount, span};

/// What one architecture needs, and how it behaves, under the planned load.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Deployment {
    /// Where ids are generated.
    pub architecture: Architecture,
    /// Requests over the network at the average rate.
    pub requests_per_second: f64,
    /// The number of machines needed in addition to those of the application.
    pub machines: f64,
    /// Whether the servers can answer the requests of the peak.
    pub carries_peak: bool,
    /// What happens if one part fails.
    pub failure: String,
    /// How the ids from different machines are ordered.
    pub order: String,
    /// What an outsider can learn from the ids.
    pub reveals: String,
    /// The time for one id, if it was measured.
    pub latency: Option<Latency>,
}

/// A measured time for one id.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Latency {
    /// The median.
    pub seconds: f64,
    /// What was measured.
    pub method: String,
}

impl Deployment {
    pub(crate) fn new(architecture: Architecture, candidate: &Candidate, load: &Load) -> Self {
        let in_database = Self {
            architecture,
            // The id is a column's default, so the database generates it during the insert.
            requests_per_second: 0.0,
            machines: 0.0,
            carries_peak: load.peak <= load.server_rate,
            failure: "database down: no ids".into(),
            order: "strict".into(),
            reveals: "count, rate".into(),
            latency: None,
        };

        let fleet =
            Fleet::compute(candidate, &Load { architecture: Some(architecture), ..load.clone() });

        // A layout allows only so many ids per tick. Apply this limit only to the recommended
        // architecture, for which the candidate's layout was sized. For any other architecture, the
        // planner would have chosen a different layout.
        let is_recommended = architecture == architecture_for(candidate, load);
        let per_tick = if is_recommended { candidate.ids_per_tick() } else { None };
        let needed = round_up(fleet.busiest_rate * candidate.tick_seconds().unwrap_or(0.0));
        let by_library = Self {
            carries_peak: per_tick.is_none_or(|ids| needed <= ids),
            order: order(candidate),
            reveals: reveals(candidate),
            ..in_database.clone()
        };

        let has_store = candidate.scheme.is_none() || candidate.basis == Basis::NodeIds;
        let batches = load.rate / load.batch as f64;
        match architecture {
            Architecture::DatabaseSequence => in_database,
            Architecture::ShardedDatabase => Self {
                carries_peak: load.shards.is_none()
                    || Fleet::for_load(load).busiest_rate <= load.server_rate,
                failure: "shard down: no ids for its rows".into(),
                order: "by time".into(),
                reveals: "time, rate, shard".into(),
                ..in_database
            },
            Architecture::TicketServer => Self {
                requests_per_second: batches,
                machines: load.ticket_servers() + f64::from(has_store),
                failure: "server down: the spare takes over".into(),
                order: if candidate.is_sorted() { "by batch".into() } else { order(candidate) },
                ..by_library
            },
            Architecture::Embedded if !has_store || load.machines == 1 => Self {
                requests_per_second: 0.0,
                machines: 0.0,
                failure: "no shared part".into(),
                ..by_library
            },
            Architecture::Embedded if candidate.scheme.is_none() => Self {
                requests_per_second: batches,
                machines: 1.0,
                failure: "store down: ids until the range ends".into(),
                ..by_library
            },
            Architecture::Embedded => Self {
                requests_per_second: fleet.store_writes_per_second,
                machines: (fleet.store_writes_per_second / load.server_rate).ceil(),
                failure: format!(
                    "store down: ids stop after {} s",
                    amount(load.window_seconds / 2.0)
                ),
                ..by_library
            },
        }
    }
}

/// The architecture that the load asks for, if the candidate can run there. Otherwise the
/// candidate's usual architecture.
pub(crate) fn architecture_for(candidate: &Candidate, load: &Load) -> Architecture {
    // `idgen sql` writes functions for PostgreSQL only, and they take no data.
    let runs_in_shards = candidate.has_shard()
        && candidate.data_fields().next().is_none()
        && load.database == Database::Postgres
        && Fleet::compute(candidate, load).busiest_rate <= load.server_rate;

    match (candidate.basis, load.architecture) {
        (Basis::Sequence, _) => Architecture::DatabaseSequence,
        (Basis::Names(_), _) => Architecture::Embedded,
        (_, Some(Architecture::TicketServer)) if !candidate.can_be_served(load) => {
            Architecture::Embedded
        }
        (_, Some(asked @ (Architecture::Embedded | Architecture::TicketServer))) => asked,
        (Basis::Ranges, _) => Architecture::TicketServer,
        _ if runs_in_shards => Architecture::ShardedDatabase,
        _ => Architecture::Embedded,
    }
}

/// Whether the generators need a server that grants their node ids or ranges.
pub(crate) fn needs_store(candidate: &Candidate, load: &Load) -> bool {
    let is_shared = match architecture_for(candidate, load) {
        Architecture::Embedded => load.machines > 1,
        other => other == Architecture::TicketServer,
    };
    is_shared && matches!(candidate.basis, Basis::NodeIds | Basis::Ranges)
}

fn order(candidate: &Candidate) -> String {
    match candidate.tick_seconds() {
        _ if candidate.is_logical_clock() => "causal".into(),
        _ if candidate.scheme.is_none() => "by batch".into(),
        Some(tick) if candidate.is_sorted() => format!("by time, to {} and clock skew", span(tick)),
        _ => "none".into(),
    }
}

fn reveals(candidate: &Candidate) -> String {
    let when = if candidate.timebase().is_some() { "time" } else { "count" };
    match candidate.basis {
        Basis::Names(_) => "whether a guessed name is right".into(),
        Basis::Random(_) if candidate.timebase().is_none() => "nothing".into(),
        Basis::Random(_) | Basis::Sequence | Basis::Ranges => format!("{when}, rate"),
        _ if candidate.has_shard() => format!("{when}, rate, shard"),
        _ if candidate.shards_as_data().is_some() => format!("{when}, rate, machine, shard"),
        _ => format!("{when}, rate, machine"),
    }
}
