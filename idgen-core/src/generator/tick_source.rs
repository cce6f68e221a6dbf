//! Makes the source of ticks for a scheme, and checks that the clock is within the scheme's time.

use super::BuildError;
use crate::Scheme;
use crate::clock::{Clock, ClockTicks};

/// Ticks that read `clock` for each id.
pub(super) fn clock_ticks<C: Clock>(
    scheme: &Scheme,
    clock: C,
) -> Result<ClockTicks<C>, BuildError> {
    let base = scheme.timebase.ok_or(BuildError::NoTimebase { scheme: scheme.name })?;
    let now = clock.wall();
    base.tick_at(now)?;
    if scheme.has_ended(now) {
        let last = base.time_of(scheme.layout.unpack(u128::MAX).tick);
        return Err(BuildError::Ended { scheme: scheme.name, last });
    }
    Ok(ClockTicks::new(clock, base))
}

/// Ticks of the operating system's clock, cached by the ticker thread of the process.
#[cfg(feature = "std")]
pub(super) fn system_ticks(scheme: &Scheme) -> Result<crate::clock::CachedTicks, BuildError> {
    let base = *clock_ticks(scheme, crate::clock::SystemClock)?.timebase();
    Ok(crate::clock::Ticker::global().ticks(base))
}
