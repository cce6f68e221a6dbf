//! Successors of random layouts, compared with a model of old generators that shifts bits itself.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::ScriptedClock;
use idgen_core::generator::{BuildError, Builder, ErasedGenerator};
use idgen_core::layout::Parts;
use idgen_core::succession::{AfterEnd, Predecessor, Succession, SuccessionError};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Stall, Timebase, UnixTime, Window};
use proptest::prelude::*;
use proptest::test_runner::Config;

fn scheme(layout: &str, epoch_millis: i64, tick_millis: u64) -> Scheme {
    let tick = Duration::from_millis(tick_millis);
    let timebase = Some(Timebase::new(UnixTime::from_millis(epoch_millis), tick));
    Scheme {
        name: Name::new("ids"),
        layout: layout.parse().unwrap(),
        timebase,
        text: Form::Decimal,
    }
}

fn schemes() -> impl Strategy<Value = Scheme> {
    let ticks = prop::sample::select(vec![1, 7, 10, 1_000]);
    (44..=64_u32, 1..=14_u32, 1..=14_u32, 0..1_i64 << 41, ticks).prop_map(
        |(bits, node, sequence, epoch, tick)| {
            scheme(&format!("{}:{node}:{sequence}", bits - node - sequence), epoch, tick)
        },
    )
}

/// An old system, and the successors that were computed for it.
#[derive(Clone, Debug)]
struct Case {
    old: Scheme,
    after_end: AfterEnd,
    /// The first and the last tick of the old generators. The last may lie past the layout's end.
    ticks: (u64, u64),
    change: UnixTime,
    wanted: Scheme,
}

impl Case {
    /// The id that an old generator makes in this tick, if it makes one.
    fn old_id(&self, tick: u64, low: u64) -> Option<u64> {
        let bits = self.old.layout.tick_bits();
        let shift = self.old.layout.significant_bits() - bits;
        let tick = match self.after_end {
            AfterEnd::Stop if tick >> bits > 0 => return None,
            AfterEnd::Wrap => tick % (1 << bits),
            _ => tick,
        };
        Some((tick << shift) | (low % (1 << shift)))
    }

    /// Old ids with their ticks: at both ends, around the layout's end, and in between.
    fn old_ids(&self, random: u64) -> Vec<(u64, u64)> {
        let (first, last) = self.ticks;
        let end = 1 << self.old.layout.tick_bits();
        let ticks = [first, last, end - 1, end, first + random % (last - first + 1)];
        let ticks = ticks.into_iter().filter(|tick| (first..=last).contains(tick));
        let all = ticks.flat_map(|tick| [0, random, u64::MAX].map(|low| (tick, low)));
        all.filter_map(|(tick, low)| Some((tick, self.old_id(tick, low)?))).collect()
    }

    fn successions(&self) -> Vec<Succession> {
        let first_id = self.old_id(self.ticks.0, u64::MAX).unwrap();
        // One nanosecond of the last tick is enough for an old generator to use it.
        let end = self.old.timebase.unwrap().time_of(self.ticks.1).as_nanos() + 1;
        let old = Predecessor::until(self.old, first_id, UnixTime::from_nanos(end), self.after_end);
        let sides = [Succession::above, Succession::below];
        let found = sides.map(|side| side(old.unwrap(), self.wanted, self.change));
        assert!(found.iter().all(|it| matches!(it, Ok(_) | Err(SuccessionError::NoRoom))));
        found.into_iter().flatten().collect()
    }
}

fn cases() -> impl Strategy<Value = Case> {
    let ends = prop::sample::select(vec![AfterEnd::Stop, AfterEnd::Overflow, AfterEnd::Wrap]);
    (schemes(), schemes(), ends, any::<[u64; 3]>()).prop_map(|(old, wanted, after_end, random)| {
        let ticks = 1 << old.layout.tick_bits();
        let first = random[0] % ticks;
        let last = first + random[1] % (ticks + ticks / 4);
        let change = old.timebase.unwrap().time_of(last - random[2] % (last - first + 1));
        Case { old, after_end, ticks: (first, last), change, wanted }
    })
}

/// New ids with their times: at the change, at the layout's end, and in between.
fn new_ids(both: &Succession, random: u64) -> Vec<(UnixTime, u128)> {
    let new = both.successor();
    let base = new.timebase.unwrap();
    let greatest = new.layout.unpack(u128::MAX);
    let first = base.tick_at(both.change()).unwrap();
    let ticks = [first, greatest.tick, first + random % (greatest.tick - first + 1)];
    let id = |tick, low| (base.time_of(tick), new.pack(Parts { tick, ..low }).unwrap());
    ticks.into_iter().flat_map(|tick| [id(tick, Parts::default()), id(tick, greatest)]).collect()
}

proptest! {
    #![proptest_config(Config::with_cases(400))]

    #[test]
    fn prop_no_old_id_lies_among_the_new_ones(case in cases(), random: u64) {
        for both in case.successions() {
            let new = new_ids(&both, random);
            let least = new[0].1;
            let greatest = new[3].1;
            prop_assert!(greatest.ilog2() < case.wanted.layout.significant_bits());
            for (_, old) in case.old_ids(random) {
                prop_assert!(!(least..=greatest).contains(&old.into()), "{old} in {both:?}");
                prop_assert!(!both.keeps_order() || least > old.into(), "{old} in {both:?}");
            }
        }
    }

    #[test]
    fn prop_each_id_decodes_to_its_time(case in cases(), random: u64) {
        for both in case.successions() {
            prop_assert_eq!(new_ids(&both, random)[0].0, case.change);
            for (time, id) in new_ids(&both, random) {
                prop_assert_eq!(both.time(id), Some(time));
            }
            // After a wrap that has passed the first id, an old id can have two times.
            let ticks = 1 << both.predecessor().scheme.layout.tick_bits();
            if case.after_end == AfterEnd::Stop || case.ticks.1 - case.ticks.0 < ticks {
                for (tick, id) in case.old_ids(random) {
                    let time = case.old.timebase.unwrap().time_of(tick);
                    prop_assert_eq!(both.time(id.into()), Some(time));
                }
            }
        }
    }

    #[test]
    fn prop_an_earlier_change_above_is_refused(case in cases()) {
        for both in case.successions().into_iter().filter(Succession::keeps_order) {
            let tick = i128::from(case.wanted.timebase.unwrap().tick_nanos());
            let change = UnixTime::from_nanos(case.change.as_nanos() - tick);
            let earlier = Succession::new(*both.predecessor(), *both.successor(), change);
            prop_assert_eq!(earlier, Err(SuccessionError::Overlap { change }));
        }
    }
}

/// A successor whose ids begin at second 5,000, above or below the old ids.
fn planned(keeps_order: bool) -> Succession {
    let change = UnixTime::from_seconds(5_000);
    let end = UnixTime::from_seconds(6_000);
    let old = Predecessor::until(scheme("41:10:12", 0, 1), 1 << 40, end, AfterEnd::Stop).unwrap();
    let side = if keeps_order { Succession::above } else { Succession::below };
    side(old, scheme("43:10:10", 0, 1), change).unwrap()
}

fn generator(
    both: &Succession,
    clock: &Arc<ScriptedClock>,
) -> Result<Box<dyn ErasedGenerator>, BuildError> {
    let builder = Builder::of(*both.successor()).clock(clock.clone()).not_before(both.change());
    builder.node(1_023).window(Window::from_start(0)).erased()
}

#[test]
fn a_generator_does_not_start_before_the_change() {
    let clock = Arc::new(ScriptedClock::at(UnixTime::from_millis(4_999_999)));
    for both in [planned(true), planned(false)] {
        assert!(matches!(generator(&both, &clock), Err(BuildError::NotBegun { .. })));
    }
}

#[test]
fn a_clock_that_steps_back_gives_no_id_from_before_the_change() {
    let both = planned(true);
    let clock = Arc::new(ScriptedClock::at(both.change()));
    let ids = generator(&both, &clock).unwrap();
    clock.set(UnixTime::from_seconds(4_000));
    assert!(ids.try_generate_word().is_err());
    assert!(ids.try_fill_words(&mut [0; 100]).is_err());
    clock.set(UnixTime::from_millis(4_999_995)); // within the drift
    assert_eq!(both.time(ids.try_generate_word().unwrap()), Some(both.change()));
}

#[test]
fn a_generator_below_ends_before_the_first_old_id() {
    let both = planned(false);
    let clock = Arc::new(ScriptedClock::at(both.successor().capacity().last.unwrap()));
    let ids = generator(&both, &clock).unwrap();
    let last = std::iter::from_fn(|| ids.try_generate_word().ok()).last();
    assert_eq!(last, Some((1 << 40) - 1));
    assert!(matches!(ids.try_generate_word(), Err(Stall::LayoutEnded { .. })));
}
