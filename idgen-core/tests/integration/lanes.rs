//! Tests a thread that uses several `Laned` generators in turn.

use idgen_core::clock::ScriptedClock;
use idgen_core::generator::{Builder, Generator};
use idgen_core::{UnixTime, Window};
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
