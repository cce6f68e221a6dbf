//! Measures the clock skew between members, as NTP does. We send a member a question, and its
//! answer has its wall time. It read that time at some moment during the round trip, so the error
//! is at most half the round trip. All numbers are microseconds.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, SystemClock};

/// A sample loses one microsecond of accuracy in this many: clocks may drift apart by 100 ppm.
const DRIFT: i128 = 10_000;

/// One reading of this machine's clocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Now {
    pub(crate) wall: UnixTime,
    pub(crate) monotonic: Duration,
}

/// A difference between two clocks. The true value is within `uncertainty` of `value`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Offset {
    pub(crate) value: i128,
    pub(crate) uncertainty: i128,
}

/// A measurement of another member's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sample {
    /// The member's wall time minus our monotonic time. Using our monotonic time keeps the sample
    /// valid if our own wall clock is stepped.
    lead: Offset,
    /// Our monotonic time when the answer arrived.
    taken: u64,
}

impl Now {
    pub(crate) fn read() -> Self {
        Self { wall: SystemClock.wall(), monotonic: SystemClock.monotonic() }
    }

    pub(crate) fn wall_micros(self) -> i64 {
        i64::try_from(self.wall.as_nanos() / 1_000).unwrap_or(i64::MAX)
    }

    pub(crate) fn monotonic_micros(self) -> u64 {
        u64::try_from(self.monotonic.as_micros()).unwrap_or(u64::MAX)
    }
}

impl Sample {
    /// The sample from a question at the monotonic time `sent`, whose answer `wall` arrives now.
    pub(crate) fn new(sent: u64, wall: i64, now: Now) -> Self {
        let taken = now.monotonic_micros();
        let half = i128::from(taken.saturating_sub(sent).div_ceil(2));
        let value = i128::from(wall) - (i128::from(taken) - half);
        Self { lead: Offset { value, uncertainty: half + 1 }, taken }
    }

    /// Keeps the older sample if it is more accurate, unless the new one contradicts it.
    pub(crate) fn or_better(self, older: Option<Self>) -> Self {
        let is_better = |older: &Self| {
            let old = older.aged(self.taken);
            let new = self.lead;
            old.uncertainty < new.uncertainty
                && (old.value - new.value).abs() <= old.uncertainty + new.uncertainty
        };
        older.filter(is_better).unwrap_or(self)
    }

    /// How far the member's clock is ahead of ours.
    pub(crate) fn offset(self, now: Now) -> Offset {
        let lead = self.aged(now.monotonic_micros());
        let own = i128::from(now.wall_micros()) - i128::from(now.monotonic_micros());
        Offset { value: lead.value - own, ..lead }
    }

    /// Returns the measurement with its uncertainty increased by the possible drift until `now`.
    fn aged(self, now: u64) -> Offset {
        let drift = i128::from(now.saturating_sub(self.taken)) / DRIFT;
        Offset { uncertainty: self.lead.uncertainty + drift, ..self.lead }
    }
}

impl Offset {
    /// The median of our own clock and the `others`. The true median lies between the median of the
    /// lower bounds and that of the upper bounds, so a few slow answers do not widen it.
    pub(crate) fn median(others: &[Self]) -> Self {
        let of = |sign: i128| {
            let bounds = others.iter().map(|offset| offset.value + sign * offset.uncertainty);
            let mut bounds: Vec<_> = bounds.chain([0]).collect();
            bounds.sort_unstable();
            (bounds[(bounds.len() - 1) / 2] + bounds[bounds.len() / 2]) / 2
        };
        let low = of(-1);
        let value = of(0);
        let high = of(1);
        Self { value, uncertainty: (value - low).max(high - value) }
    }

    /// The distance from `median` and its uncertainty, in seconds.
    pub(crate) fn seconds_from(self, median: Self) -> (f64, f64) {
        let value = self.value - median.value;
        let uncertainty = self.uncertainty + median.uncertainty;
        (value as f64 / 1e6, uncertainty as f64 / 1e6)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn at(micros: u32) -> Now {
        let wall = UnixTime::from_nanos(i128::from(micros) * 1_000);
        Now { wall, monotonic: Duration::from_micros(micros.into()) }
    }

    /// A visit at the time `sent`, to a clock that is `ahead`, with a delay in each direction.
    fn visit(sent: u32, ahead: i64, there: u32, back: u32) -> Sample {
        Sample::new(sent.into(), i64::from(sent + there) + ahead, at(sent + there + back))
    }

    #[test]
    fn a_slow_answer_replaces_a_quick_one_only_if_the_clock_has_stepped() {
        let quick = Some(visit(0, 0, 100, 100));
        let kept = visit(1_000_000, 0, 50_000, 100).or_better(quick).offset(at(2_000_000));
        assert!(kept.value == 0 && kept.uncertainty < 400, "{kept:?}");
        let stepped = visit(1_000_000, 200_000, 9_000, 9_000).or_better(quick);
        assert_eq!(stepped.offset(at(2_000_000)).value, 200_000);
    }

    proptest! {
        #[test]
        fn prop_the_true_median_is_within_the_uncertainty(
            members in vec((-500_000..500_000_i64, 0..300_000_u32, 0..300_000_u32), 0..12),
        ) {
            let measure = |&(ahead, there, back)| visit(0, ahead, there, back).offset(at(600_000));
            let measured = Offset::median(&members.iter().map(measure).collect::<Vec<_>>());
            let offsets = members.iter().map(|&(ahead, _, _)| i128::from(ahead));
            let mut all: Vec<_> = offsets.chain([0]).collect();
            all.sort_unstable();
            let truth = (all[(all.len() - 1) / 2] + all[all.len() / 2]) / 2;
            prop_assert!((measured.value - truth).abs() <= measured.uncertainty);
        }
    }
}
