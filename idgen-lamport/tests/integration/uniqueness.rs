//! Checks that independent hybrid clocks are very unlikely to draw the same node id.

use std::collections::HashSet;

use idgen_core::random::collision_probability;
use idgen_lamport::{Hlc, LogicalClock};

/// Prints the probability that any two of a million clocks draw the same node id. Then creates
/// 2,000 clocks, and checks that their node ids are distinct and evenly spread.
#[test]
fn random_bits_keep_generators_apart() {
    let chance = collision_probability(1e6, 64);
    println!(
        "hlc: among a million clocks, two have the same node with a probability of {chance:.1e}"
    );
    assert!((2.6e-8..2.8e-8).contains(&chance), "{chance}");
    let clocks: Vec<_> = (0..2_000).map(|_| Hlc::clock().unwrap()).collect();
    let nodes: HashSet<u64> = clocks.iter().map(|clock| clock.tick().unwrap().node()).collect();
    assert_eq!(nodes.len(), clocks.len());
    let high = nodes.iter().filter(|&&node| node >= 1 << 63).count();
    assert!((800..1_200).contains(&high), "the highest bit was set in {high} of 2,000");
}
