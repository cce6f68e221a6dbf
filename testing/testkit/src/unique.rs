//! Checks any function that returns ids.

use core::fmt;
use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::crowd::{self, ENOUGH_INTERRUPTIONS, FEW_INTERRUPTIONS, MAX_IDS, Member, THREADS};
use crate::log::{Log, check_distinct};
use crate::{Report, Violation};

/// One thread makes this many calls if there is time, so that a counter of 18 bits wraps.
const CALLS: usize = (1 << 18) + 1;

/// The calls end after this time, unless few of them were interrupted.
const TIME: Duration = Duration::from_secs(1);

/// The calls end after this time in any case.
const MAX_TIME: Duration = Duration::from_secs(10);

/// Checks that a function never returns the same id twice when four threads call it concurrently.
///
/// The threads interrupt each other's calls for about a second, or up to ten if interruptions are
/// rare. The ids can have any sortable type.
///
/// The function keeps its own clock, so this check cannot step the clock back, restart the
/// generator, or make sure that a tick fills up. It does not check the order of the ids or their
/// fields either. [`generator`](crate::generator) does all that.
///
/// If the function passes, the check prints a [`Report`].
///
/// # Panics
/// Panics if an id is repeated, with a message that names the two calls. Also panics if the
/// function does, or if two ids cannot be compared, such as `AnyId`s of different schemes.
///
/// # Example
/// ```
/// use std::sync::atomic::{AtomicU64, Ordering};
///
/// let last = AtomicU64::new(0);
/// idgen_testkit::unique(|| last.fetch_add(1, Ordering::Relaxed));
/// ```
#[track_caller]
pub fn unique<T: PartialOrd + fmt::Debug + Send>(generate: impl Fn() -> T + Sync) {
    match check(&generate) {
        Ok(report) => report.print(),
        Err(violation) => panic!("{violation}"),
    }
}

fn check<T: PartialOrd + fmt::Debug + Send>(
    generate: &(impl Fn() -> T + Sync),
) -> Result<Report, Violation> {
    let mut threads: Vec<_> =
        (0..THREADS).map(|index| Thread { generate, log: Log::of_thread(index) }).collect();

    let start = SystemClock.monotonic();
    let interruptions = crowd::run(&mut threads, |calls, interruptions| {
        // Reading the time can take longer than the call itself, so do it rarely. The more time a
        // thread spends inside calls, the more likely it is to be interrupted there.
        if calls > 1_000 && calls % 64 != 0 {
            return false;
        }

        let time = SystemClock.monotonic().saturating_sub(start);
        (calls >= CALLS && interruptions >= ENOUGH_INTERRUPTIONS)
            || (time >= TIME && interruptions >= FEW_INTERRUPTIONS)
            || time >= MAX_TIME
            || calls >= MAX_IDS / 2
    })?;

    let logs: Vec<_> = threads.into_iter().map(|thread| thread.log).collect();
    let mut report = Report::new("the function");
    report.ids = check_distinct(&logs)?;
    report.interruptions = interruptions;
    report.not_shown("full ticks, clock faults and restarts: the function keeps its own clock");
    Ok(report)
}

struct Thread<'f, F, T> {
    generate: &'f F,
    log: Log<T>,
}

impl<F: Fn() -> T + Sync, T: Send> Member for Thread<'_, F, T> {
    fn call(&mut self) -> Result<bool, Violation> {
        self.log.ids.push((self.generate)());
        Ok(true)
    }
}
