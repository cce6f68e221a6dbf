//! Checks whether the store can handle a load that the layout itself has room for.

use crate::architecture::{architecture_for, needs_store};
use crate::candidate::{Basis, Candidate};
use crate::fleet::Fleet;
use crate::load::{Architecture, Load};
use crate::spelling::rate;

/// A server grants each node id one counter for each microsecond, so that it can continue safely
/// after losing its records.
const COUNTERS_PER_SECOND: f64 = 1e6;

/// Says why the store cannot sustain the peak, if it cannot.
pub(crate) fn of_peak(candidate: &Candidate, load: &Load) -> Option<String> {
    let busiest = Fleet::compute(candidate, load).needed_rate(load);
    if candidate.is_leased_counter()
        && needs_store(candidate, load)
        && busiest > COUNTERS_PER_SECOND
    {
        let [most, needed] =
            [COUNTERS_PER_SECOND, busiest].map(|per_second| rate(per_second, "id"));
        return Some(format!("The store allows a generator {most}, but it needs {needed}."));
    }

    let ranges = load.peak / load.batch as f64;
    let asks_store = candidate.basis == Basis::Ranges
        && architecture_for(candidate, load) == Architecture::Embedded;
    (asks_store && ranges > load.server_rate).then(|| too_many(ranges, "a larger --batch"))
}

/// Says why the store cannot renew the leases of all generators, if it cannot.
pub(crate) fn of_fleet(candidate: &Candidate, load: &Load) -> Option<String> {
    let writes = Fleet::compute(candidate, load).store_writes_per_second;
    let has_leases = candidate.basis == Basis::NodeIds && needs_store(candidate, load);
    (has_leases && writes > load.server_rate)
        .then(|| too_many(writes, "a longer --window, or --architecture ticket-server"))
}

fn too_many(writes: f64, remedy: &str) -> String {
    format!("{} are too many for one store; try {remedy}.", rate(writes, "write"))
}
