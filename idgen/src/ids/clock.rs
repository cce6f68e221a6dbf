//! Compares the time in a handle's ids with wall time.

use std::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, Gap, SystemClock};
use idgen_core::generator::ErasedGenerator;
use idgen_lease::Health;

/// If the gap is larger than this, the handle reports `Health::WrongTime`.
const TOLERANCE: Duration = Duration::from_secs(5);

/// Returns how far wall time is outside the generator's current tick.
pub(super) fn gap(ids: &dyn ErasedGenerator) -> Gap {
    let before = SystemClock.wall();
    let tick = ids.present_tick();
    let after = SystemClock.wall();
    let Some((base, tick)) = ids.scheme().timebase.zip(tick) else {
        return Gap::Behind(Duration::ZERO);
    };

    let between = |from: UnixTime, to: UnixTime| {
        Duration::from_nanos(
            (to.as_nanos() - from.as_nanos()).max(0).try_into().unwrap_or(u64::MAX),
        )
    };

    match between(base.time_of(tick.saturating_add(1)), before) {
        Duration::ZERO => Gap::Behind(between(after, base.time_of(tick))),
        lag => Gap::Ahead(lag),
    }
}

/// Combines the lease's health with the clock gap. A store failure takes priority, because it can
/// stop id generation.
pub(super) fn health(of_lease: Health, gap: Gap) -> Health {
    if of_lease.is_good() && gap.size() > TOLERANCE { Health::WrongTime { gap } } else { of_lease }
}
