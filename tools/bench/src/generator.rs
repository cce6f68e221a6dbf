//! Measures how long a generator takes to generate an id. Waits for the next tick are excluded, so
//! the layout's capacity does not affect the result.

use std::time::Duration;

use idgen_core::Scheme;
use idgen_core::blueprint::Method;
use idgen_core::clock::{Clock, SystemClock};

use crate::{Contender, Issuer, look, timed, verify};

/// Number of ids that are checked for duplicates before the measurement.
const CHECKED: u64 = 10_000;

/// The number of ids that show whether a generator counts in random bits. Each may take a whole tick.
const PROBED: u64 = 4;

/// The shortest sleep before a turn.
const SHORTEST_SLEEP: Duration = Duration::from_millis(1);

/// The most ids in a turn of a counter without time. A lease renews its window after 5,000.
const COUNTER_BURST: u64 = 4_096;

impl<'c> Contender<'c> {
    /// Creates a contender that measures this generator, one id per call. The contender has the
    /// name of the scheme. `ids` is a `Generator` such as `Ids`, an `AnyIds`, or a
    /// `dyn ErasedGenerator`. If the ids need data, pass a handle that has it, such as
    /// `ids.for_shard(7)`.
    ///
    /// A layout has room for a fixed number of ids per tick. A generator that has used them up
    /// waits for the next tick. To keep this wait out of the result, each turn of the measurement
    /// first sleeps for one tick, and then generates at most half of a tick's ids. So
    /// [`nanos`](crate::Figures::nanos) is the cost of a call, and
    /// [`a_second`](crate::Figures::a_second) is the rate that the layout sustains.
    ///
    /// # Panics
    /// Panics if the generator returns an error, either now or during the measurement. Also panics
    /// if a first batch of its ids contains a duplicate.
    ///
    /// # Example
    /// ```
    /// # use idgen_core::{Id, IdScheme, Timebase, UnixTime};
    /// # use idgen_core::{layout::{Field, Kind, Layout}, text::Form};
    /// # struct Snowflake;
    /// # impl IdScheme for Snowflake {
    /// #     type Word = u64;
    /// #     const NAME: &'static str = "snowflake";
    /// #     const LAYOUT: Layout = Layout::new(64, &[
    /// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
    /// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
    /// #     const TIMEBASE: Option<Timebase> =
    /// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
    /// #     const TEXT: Form = Form::Decimal;
    /// # }
    /// use idgen_bench::{Contender, Plan, compare};
    /// use idgen_core::generator::Shared;
    ///
    /// let shared = Shared::<Snowflake>::builder().node(7).shared()?;
    /// let laned = Shared::<Snowflake>::builder().node(8).laned()?;
    /// let mut contenders = [Contender::generating(&shared), Contender::generating(&laned)];
    /// let figures = compare(&mut contenders, &Plan::QUICK, || ());
    /// println!("{} ns, {} ns", figures[0].nanos(), figures[1].nanos());
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn generating<G: Issuer<Kind> + ?Sized, Kind>(ids: &'c G) -> Self {
        let scheme = ids.issued_scheme();
        let name = scheme.name;
        let checked = |_: u64| -> u128 {
            ids.issue().unwrap_or_else(|error| panic!("{name}: {error}")).into()
        };

        let limit = match calls_per_second(scheme) {
            Some(_) if counts_in_random_bits(scheme, (0..PROBED).map(checked)) => None,
            limit => limit,
        };
        let (calls_per_turn, rest) = burst(scheme, limit);

        let mut words: Vec<u128> = (0..calls_per_turn.min(CHECKED)).map(checked).collect();
        if let Err(fault) = verify::distinct(&mut words) {
            panic!("{name}: {fault}");
        }

        let one = move || match ids.issue() {
            Ok(id) => look(&id),
            Err(error) => panic!("{name}: {error}"),
        };
        let turn = move |calls| {
            SystemClock.wait(rest);
            timed(|| (0..calls).for_each(|_| one()))
        };
        let mut contender = Self::timing(name.as_str(), 1, turn).at_most(calls_per_turn);
        contender.layout_limit = limit;
        contender
    }
}

/// Returns how many single-id calls per second the layout allows for one node id. There is no limit
/// if the layout has no time, or if it has random bits and no node id.
fn calls_per_second(scheme: &Scheme) -> Option<f64> {
    let capacity = Scheme { layout: scheme.layout.counted(), ..*scheme }.capacity();
    if !Method::of(scheme).is_ok_and(Method::needs_lease) {
        return None;
    }
    let tick = scheme.timebase?.tick();
    Some(capacity.ids_per_tick as f64 / tick.as_secs_f64())
}

/// Whether two neighbouring ids differ only in their random bits. Their generator then has a counter
/// that the layout does not show, so the layout's limit does not apply.
fn counts_in_random_bits(scheme: &Scheme, words: impl Iterator<Item = u128>) -> bool {
    if scheme.capacity().random_bits == 0 {
        return false;
    }
    let uncounted = scheme.layout.payload_mask() | scheme.layout.computed_mask();
    let counted: Vec<_> = words.map(|word| word & !uncounted).collect();
    counted.windows(2).any(|pair| pair[0] == pair[1])
}

/// Returns how many ids one turn of the measurement can generate without waiting for the next tick
/// or window, and how long to sleep before each turn.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
fn burst(scheme: &Scheme, limit: Option<f64>) -> (u64, Duration) {
    match (limit, scheme.timebase) {
        (Some(rate), Some(base)) => {
            let rest = base.tick().max(SHORTEST_SLEEP);
            (((rate * rest.as_secs_f64() / 2.0).round() as u64).max(1), rest)
        }
        (_, None) if scheme.layout.payload_bits() == 0 => (COUNTER_BURST, SHORTEST_SLEEP),
        _ => (u64::MAX, Duration::ZERO),
    }
}

#[cfg(test)]
mod tests {
    use idgen_core::generator::{Generator, Shared};
    use idgen_core::layout::{Field, Kind, Layout};
    use idgen_core::text::Form;
    use idgen_core::{FillError, GenerateError, Id, IdScheme, Stall, Timebase, UnixTime};

    use super::*;
    use crate::{Plan, compare};

    /// A scheme with only 16 ids per millisecond.
    enum Few {}

    impl IdScheme for Few {
        type Word = u64;
        const NAME: &'static str = "few";
        const LAYOUT: Layout = Layout::new(
            64,
            &[
                Field::new(Kind::Unused, 9),
                Field::new(Kind::Tick, 41),
                Field::new(Kind::Node, 10),
                Field::new(Kind::Sequence, 4),
            ],
        );
        const TIMEBASE: Option<Timebase> =
            Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
        const TEXT: Form = Form::Decimal;
    }

    #[test]
    fn a_turn_takes_half_of_a_tick() {
        assert_eq!(burst(&Scheme::of::<Few>(), Some(16_000.0)), (8, Duration::from_millis(1)));
        let ids = Shared::<Few>::builder().node(1).shared().unwrap();
        let mut contenders = [Contender::generating(&ids)];
        let figures = compare(&mut contenders, &Plan::QUICK, || ());
        assert!(figures[0].name() == "few" && figures[0].nanos() > 0.0);
        assert_eq!(figures[0].layout_limit(), Some(16_000.0));
        assert_eq!(figures[0].a_second(), (1e9 / figures[0].nanos()).min(16_000.0));
    }

    #[test]
    fn a_counter_in_random_bits_is_told_from_a_new_tick() {
        let layout = "tick=41:node=6:random=16".parse().unwrap();
        let scheme = Scheme { layout, ..Scheme::of::<Few>() };
        assert!(counts_in_random_bits(&scheme, [0x40_ff00, 0x80_0012, 0x80_0134].into_iter()));
        assert!(!counts_in_random_bits(&scheme, [0x40_ff00, 0x80_0012, 0xc0_0134].into_iter()));
    }

    /// Always returns the same id.
    struct Stuck(Id<Few>);

    impl Generator for Stuck {
        type Scheme = Few;

        fn try_generate(&self) -> Result<Id<Few>, Stall> {
            Ok(self.0)
        }

        fn generate(&self) -> Result<Id<Few>, GenerateError> {
            Ok(self.0)
        }

        fn try_fill(&self, out: &mut [Id<Few>]) -> Result<usize, Stall> {
            out.fill(self.0);
            Ok(out.len())
        }

        fn fill(&self, out: &mut [Id<Few>]) -> Result<(), FillError> {
            out.fill(self.0);
            Ok(())
        }
    }

    #[test]
    #[should_panic(expected = "few: id 7 was generated twice; duplicates in total: 7")]
    fn a_generator_that_repeats_an_id_is_not_measured() {
        Contender::generating(&Stuck(Id::from_word(7).unwrap()));
    }
}
