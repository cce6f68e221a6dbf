//! Computes the time that a disciplined clock shows between two readings of wall time.

/// How fast the clock runs, compared with monotonic time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Slew {
    /// At the same speed.
    None,
    /// Faster: wall time is ahead.
    Forward,
    /// Slower: wall time is behind.
    Back,
}

/// The clock's time as a linear function of monotonic time. The slope is 1, except during a slew,
/// when it is a given percentage higher or lower.
///
/// The function never decreases, so threads that use the same `Pace` never see the time move back.
/// `word` packs a `Pace` into one `u64`, which a thread can read atomically.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pace {
    /// Unix time at monotonic time 0, in nanoseconds.
    zero: i128,
    slew: Slew,
}

impl Pace {
    /// Creates a pace whose time is `time` at the moment when the monotonic clock shows
    /// `monotonic`.
    pub(crate) fn through(monotonic: u64, time: i128, slew: Slew, percent: u32) -> Self {
        let rise = rise(monotonic, slew, percent);
        Self { zero: time - rise, slew }
    }

    /// The time at this monotonic time, in nanoseconds.
    #[inline]
    pub(crate) fn at(self, monotonic: u64, percent: u32) -> i128 {
        self.zero + rise(monotonic, self.slew, percent)
    }

    pub(crate) const fn slew(self) -> Slew {
        self.slew
    }

    /// Packs the pace into a `u64`.
    ///
    /// The upper 62 bits hold `zero - base` in nanoseconds, so `zero` can be up to 292 years from
    /// `base`. The lowest two bits hold the slew. To free these two bits, the difference is rounded
    /// up to a multiple of 4, which adds at most 3 ns.
    #[expect(clippy::cast_possible_truncation, reason = "clamped to the range before")]
    pub(crate) fn word(self, base: i128) -> u64 {
        let nanos = (self.zero - base + 3).clamp(i64::MIN.into(), i64::MAX.into()) as i64;
        let slew = match self.slew {
            Slew::None => 0,
            Slew::Forward => 1,
            Slew::Back => 2,
        };
        (nanos & !3 | slew).cast_unsigned()
    }

    #[inline]
    pub(crate) const fn of_word(word: u64, base: i128) -> Self {
        let slew = match word & 3 {
            0 => Slew::None,
            1 => Slew::Forward,
            _ => Slew::Back,
        };
        Self { zero: base + (word & !3).cast_signed() as i128, slew }
    }
}

/// How far the clock's time advances from monotonic time 0 to `monotonic`.
#[inline]
fn rise(monotonic: u64, slew: Slew, percent: u32) -> i128 {
    let part = || i128::from(monotonic) * i128::from(percent) / 100;
    match slew {
        Slew::None => monotonic.into(),
        Slew::Forward => i128::from(monotonic) + part(),
        Slew::Back => i128::from(monotonic) - part(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SLEWS: [Slew; 3] = [Slew::None, Slew::Forward, Slew::Back];

    proptest! {
        #[test]
        fn prop_a_word_keeps_the_line_to_within_3_ns_and_never_falls(
            monotonic in 0..1_u64 << 60, time in any::<i64>(), base in any::<i32>(),
            slew in prop::sample::select(&SLEWS[..]), percent in 1..=50_u32,
            later in 0..1_u64 << 60,
        ) {
            let time = i128::from(time / 8);
            let base = i128::from(base);
            let pace = Pace::through(monotonic, time, slew, percent);
            prop_assert_eq!(pace.at(monotonic, percent), time);
            let read = Pace::of_word(pace.word(base), base);
            prop_assert_eq!(read.slew(), slew);
            let exact = pace.at(monotonic, percent);
            let at = read.at(monotonic, percent);
            prop_assert!((exact..exact + 4).contains(&at), "{} became {}", exact, at);
            prop_assert!(read.at(monotonic + later, percent) >= at);
        }
    }

    #[test]
    fn a_line_out_of_range_is_clamped() {
        let far = Pace::through(0, i128::MAX / 4, Slew::None, 10);
        let read = Pace::of_word(far.word(0), 0);
        assert_eq!(read.at(0, 10), i128::from(i64::MAX) - 3);
    }
}
