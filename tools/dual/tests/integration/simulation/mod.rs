//! Compares a migrating store with a plain map that is never migrated.
//!
//! Three instances create and delete records, and set, change and clear references. The operator
//! tries any step at any time, starts and kills jobs, loses the record and rolls back. Every process
//! can pause between any two requests to the store. A seed decides all of this.
//!
//! The simulation keeps two promises: its declarations are true, and a write that has paused for
//! twice the limit times out.

mod app;
mod checks;
mod job_store;
mod mistakes;
mod operator;
mod world;

use std::collections::BTreeMap;

use crate::memory::Memory;
use world::World;

const SEEDS: u64 = 300;

type Outcome = Result<(), String>;

fn seeds() -> u64 {
    std::env::var("IDGEN_TEST_DUAL_SEEDS").map_or(SEEDS, |text| text.parse().unwrap())
}

#[test]
fn prop_no_operator_loses_a_reference_or_leads_it_to_another_record() {
    let mut events = BTreeMap::<_, u64>::new();
    for seed in 0..seeds() {
        let store = Memory::default();
        let mut world = World::new(seed, &store);
        assert_eq!(world.play(), Ok(()), "seed {seed}");
        for event in &world.events {
            *events.entry(*event).or_default() += 1;
        }
    }

    // The runs must reach what they claim to cover.
    println!("{events:#?}");
    for event in [
        "a rollback from old-writes-stopped",
        "a skipped pass",
        "a stale instance",
        "a stale job",
        "an instance that missed a phase",
        "a lost record",
        "a restored record",
        "a lone new id",
        "the end in contracted",
        "the end in swapped",
    ] {
        assert!(events.contains_key(event), "no run had {event}");
    }
}
