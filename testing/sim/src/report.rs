//! The outcome of a simulation: statistics, or a violated guarantee.

use std::collections::BTreeMap;
use std::fmt;

use crate::{Fault, Mutation, Place};

/// Statistics of simulated worlds in which no guarantee was violated.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    /// Number of worlds.
    pub worlds: u64,
    /// Hours of simulated time that processes lived, summed over all processes.
    pub node_hours: f64,
    /// The part of `node_hours` in which processes were able to generate ids.
    pub issuing_hours: f64,
    /// Number of ids, all different.
    pub ids: u64,
    /// The part of `ids` that came from a reserve.
    pub reserve_ids: u64,
    /// Number of process starts, including the first start of each process.
    pub starts: u64,
    /// Number of calls to a generator that returned no id.
    pub stalls: u64,
    /// How often each fault happened.
    pub faults: BTreeMap<Fault, u64>,
}

impl Report {
    /// Adds the numbers of another report.
    pub fn add(&mut self, other: &Self) {
        self.worlds += other.worlds;
        self.node_hours += other.node_hours;
        self.issuing_hours += other.issuing_hours;
        self.ids += other.ids;
        self.reserve_ids += other.reserve_ids;
        self.starts += other.starts;
        self.stalls += other.stalls;
        for (fault, count) in &other.faults {
            *self.faults.entry(*fault).or_default() += count;
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { worlds, node_hours, issuing_hours, ids, reserve_ids, starts, stalls, faults } =
            self;
        let issuing = 100.0 * issuing_hours / node_hours;
        let worlds = if *worlds == 1 { "1 world".into() } else { format!("{worlds} worlds") };
        writeln!(
            f,
            "{worlds}, {node_hours:.0} node-hours, {issuing:.0} % of them making ids, \
             {starts} starts"
        )?;
        writeln!(f, "{ids} ids, none twice; {reserve_ids} from a reserve; {stalls} stalls")?;
        let faults = faults.iter().map(|(fault, count)| format!("{count} {fault}"));
        write!(f, "faults: {}", faults.collect::<Vec<_>>().join(", "))
    }
}

/// A guarantee that was violated in a simulation, and the events that led to the violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Where the processes keep their node ids.
    pub place: Place,
    /// The world's seed.
    pub seed: u64,
    /// The bug that was put in, if any.
    pub mutation: Option<Mutation>,
    /// The guarantee, with the values that violate it.
    pub violation: String,
    /// The last events.
    pub trace: Vec<String>,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for line in &self.trace {
            writeln!(f, "{line}")?;
        }
        writeln!(f, "violated: {}", self.violation)?;
        write!(f, "to reproduce it: cargo run --release -p idgen-sim -- --seed {}", self.seed)?;
        match self.mutation {
            Some(mutation) => write!(f, " --mutation {mutation}"),
            None if self.place == Place::Server => write!(f, " --server"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for Failure {}
