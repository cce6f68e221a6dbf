//! Measures how long a generator takes to make an id. Waits for the next tick are left out, so the
//! layout's capacity does not affect the result.

use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::Generator;
use idgen_core::{IdScheme, Scheme};

use crate::{Contender, look, timed, verify};

/// Number of ids that are checked for duplicates before the measurement.
const CHECKED: u64 = 10_000;

impl<'c> Contender<'c> {
    /// Makes a contender that measures this generator, one id per call. The contender has the name
    /// of the scheme.
    ///
    /// A layout has room for a fixed number of ids per tick. A generator that has used them up
    /// waits for the next tick. To keep this wait out of the result, each turn of the measurement
    /// first sleeps for one tick, and then makes at most half of a tick's ids. For the highest rate
    /// that a layout allows, see [`Scheme::capacity`].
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
    pub fn generating<G: Generator>(ids: &'c G) -> Self {
        let name = G::Scheme::NAME;
        let (a_turn, rest) = burst(&Scheme::of::<G::Scheme>());
        let count = usize::try_from(a_turn.min(CHECKED)).unwrap_or(1);
        let made = match ids.generate_batch(count) {
            Ok(made) => made,
            Err(failed) => panic!("{name}: {}", failed.error),
        };
        let mut words: Vec<u128> = made.into_iter().map(|id| id.word().into()).collect();
        if let Err(fault) = verify::distinct(&mut words) {
            panic!("{name}: {fault}");
        }
        let one = move || match ids.generate() {
            Ok(id) => look(&id),
            Err(error) => panic!("{name}: {error}"),
        };
        let turn = move |calls| {
            SystemClock.wait(rest);
            timed(|| (0..calls).for_each(|_| one()))
        };
        Self::timing(name, 1, turn).at_most(a_turn)
    }
}

/// Returns how many ids one turn of the measurement can make without waiting for the next tick, and
/// how long to sleep before each turn.
fn burst(scheme: &Scheme) -> (u64, Duration) {
    match scheme.timebase {
        // A layout with random bits never runs out of ids in a turn, so it needs no limit.
        Some(base) if scheme.layout.payload_bits() == 0 => {
            let half = scheme.capacity().ids_per_tick / 2;
            (u64::try_from(half).unwrap_or(u64::MAX).max(1), base.tick())
        }
        _ => (u64::MAX, Duration::ZERO),
    }
}

#[cfg(test)]
mod tests {
    use idgen_core::generator::Shared;
    use idgen_core::layout::{Field, Kind, Layout};
    use idgen_core::text::Form;
    use idgen_core::{FillError, GenerateError, Id, Stall, Timebase, UnixTime};

    use super::*;
    use crate::{Plan, compare};

    /// A scheme with only 16 ids a millisecond.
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
        assert_eq!(burst(&Scheme::of::<Few>()), (8, Duration::from_millis(1)));
        let ids = Shared::<Few>::builder().node(1).shared().unwrap();
        let mut contenders = [Contender::generating(&ids)];
        let figures = compare(&mut contenders, &Plan::QUICK, || ());
        assert!(figures[0].name() == "few" && figures[0].nanos() > 0.0);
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
    #[should_panic(expected = "few: id 7 was made twice; duplicates in total: 7")]
    fn a_generator_that_repeats_an_id_is_not_measured() {
        Contender::generating(&Stuck(Id::from_word(7).unwrap()));
    }
}
