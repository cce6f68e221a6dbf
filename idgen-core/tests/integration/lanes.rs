//! Tests what becomes of the range that a lane has reserved.

use core::time::Duration;

use idgen_core::clock::ScriptedClock;
use idgen_core::generator::{Builder, Generator};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime, Window};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::any::Flake;

/// Asks the generators with these node ids in turn, and returns the ids of each. All have the same tick
/// and window, so nothing but its owner tells one lane from another.
fn ids_by_node(calls: &[u8]) -> Vec<Vec<u64>> {
    let clock = ScriptedClock::at(UnixTime::from_millis(5));
    let builder = |node| Builder::<Flake>::on(&clock).node(node).window(Window::from_start(0));
    let generators: Vec<_> = (0..12).map(|node| builder(node).laned().unwrap()).collect();
    let mut ids = vec![Vec::new(); generators.len()];
    for &node in calls {
        let id = generators[usize::from(node)].generate().unwrap();
        assert_eq!(id.node(), u64::from(node));
        ids[usize::from(node)].push(id.word());
    }
    ids
}

proptest! {
    #[test]
    fn prop_eight_generators_lose_no_id(calls in vec(0..8_u8, 0..1_000)) {
        for ids in ids_by_node(&calls) {
            prop_assert!(ids.is_sorted_by(|id, next| id + 1 == *next));
        }
    }

    #[test]
    fn prop_generators_that_evict_each_other_keep_their_order(calls in vec(0..12_u8, 0..1_000)) {
        for ids in ids_by_node(&calls) {
            prop_assert!(ids.is_sorted_by(|id, next| id < next));
        }
    }
}

/// Its neighbouring ids differ by more than 1, as Sonyflake's do.
enum NodeLast {}

impl IdScheme for NodeLast {
    type Word = u64;
    const NAME: &'static str = "node-last";
    const LAYOUT: Layout = Layout::new(
        64,
        &[Field::new(Kind::Tick, 50), Field::new(Kind::Sequence, 12), Field::new(Kind::Node, 2)],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

#[test]
fn a_lane_goes_on_in_its_range_after_a_small_step_back() {
    let clock = ScriptedClock::at(UnixTime::from_millis(5));
    let builder = Builder::<NodeLast>::on(&clock).node(3).window(Window::from_start(0));
    let ids = builder.max_drift(Duration::from_millis(10)).shared().unwrap();
    let mut lane = ids.lane();
    let sequences = [5, 5, 5, 4, 4, 5].map(|millis| {
        clock.set(UnixTime::from_millis(millis));
        (lane.try_generate().unwrap().word() >> 2) - 5 * 4_096
    });
    assert_eq!(sequences, [0, 1, 2, 3, 4, 5]);
}

#[test]
fn a_batch_ends_the_lane_of_its_thread() {
    let clock = ScriptedClock::at(UnixTime::from_millis(5));
    let ids = Builder::<Flake>::on(&clock).node(1).window(Window::from_start(0)).laned().unwrap();
    let first = ids.generate().unwrap();
    let mut batch = [first; 2];
    assert_eq!(ids.try_fill(&mut batch), Ok(2));
    let all = [first, batch[0], batch[1], ids.generate().unwrap()];
    assert!(all.is_sorted_by(|id, next| id < next), "{all:?}");
}
