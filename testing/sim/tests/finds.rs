//! The simulator finds each bug that is put in on purpose, and reports nothing if no bug is put in.

#![allow(clippy::unwrap_used, reason = "a test that finds nothing should panic")]

use idgen_sim::{Fault, Mutation, Place, Report, World};

/// How many worlds run without a bug: the least, and the most if a kind of fault is still missing.
/// The step `simulate` runs many more, in an optimised build.
const WORLDS: (u64, u64) = (40, 200);

/// Each bug must show with one of this many seeds. Most show with one of the first twenty.
const SEEDS: u64 = 1_000;

/// Asserts that the simulator finds the bug as a duplicate id, and that the same seed reproduces
/// the failure.
fn assert_found(mutation: Mutation) {
    // With some seeds, the bug shows up as ids out of order instead. Skip those seeds, and look for
    // one that gives a duplicate.
    let duplicate = |seed| {
        let failure = World::run(seed, Some(mutation)).err()?;
        failure.violation.contains("was issued twice").then_some(failure)
    };
    // The README's seed saves the search, unless a change of the simulator has outdated it.
    let row = include_str!("../README.md").split(&format!("| `{mutation}` | ")).nth(1).unwrap();
    let known: u64 = row.split(' ').next().unwrap().parse().unwrap();
    let failure = [known].into_iter().chain(0..SEEDS).find_map(duplicate);
    let failure = failure.unwrap_or_else(|| panic!("{mutation} is not found"));
    println!("{failure}");
    assert_eq!(World::run(failure.seed, Some(mutation)), Err(failure.clone()), "not reproduced");
    let again = format!("--seed {} --mutation {mutation}", failure.seed);
    assert!(failure.to_string().ends_with(&again), "{failure}");
    let without = World::run_in(mutation.place(), failure.seed, None);
    assert!(without.is_ok(), "it fails without the mutation too: {failure}");
}

#[test]
fn it_finds_reserving_after_issuing() {
    assert_found(Mutation::ReserveAfterIssuing);
}

#[test]
fn it_finds_a_forgotten_sync_of_the_folder() {
    assert_found(Mutation::ForgetFolderSync);
}

#[test]
fn it_finds_trust_in_the_clock_on_restart() {
    assert_found(Mutation::TrustClockOnRestart);
}

#[test]
fn it_finds_a_node_id_recycled_below_its_mark() {
    assert_found(Mutation::RecycleBelowMark);
}

#[test]
fn it_finds_a_forked_child_that_keeps_its_parents_window() {
    assert_found(Mutation::ChildKeepsHorizon);
}

#[test]
fn it_finds_a_node_id_given_up_below_its_mark() {
    assert_found(Mutation::ReleaseBelowMark);
}

#[test]
fn it_finds_a_write_by_path_into_a_replaced_folder() {
    assert_found(Mutation::WriteByPath);
}

#[test]
fn it_finds_windows_that_begin_at_once_after_a_failover() {
    assert_found(Mutation::NoWait);
}

#[test]
fn it_finds_writes_that_do_not_name_the_incarnation() {
    assert_found(Mutation::UnnamedIncarnation);
}

#[test]
fn it_finds_a_server_that_believes_the_clocks_of_holders() {
    assert_found(Mutation::UnboundedWindow);
}

#[test]
fn it_finds_holders_that_share_a_stamp() {
    assert_found(Mutation::OneStamp);
}

#[test]
fn it_finds_holders_of_blocks_that_overlap() {
    assert_found(Mutation::OverlappingHolders);
}

#[test]
fn it_finds_processes_that_ignore_the_seal() {
    assert_found(Mutation::NoSeal);
}

#[test]
fn it_finds_processes_that_ignore_the_range() {
    assert_found(Mutation::NoRangeCheck);
}

#[test]
fn it_finds_a_restore_without_a_witness() {
    assert_found(Mutation::NoWitness);
}

#[test]
fn it_finds_a_counter_that_outruns_the_microseconds() {
    assert_found(Mutation::UnpacedCounter);
}

#[test]
fn it_finds_a_reserve_that_waits_only_as_long_as_usual_windows() {
    assert_found(Mutation::NoReserveWait);
}

#[test]
fn it_finds_processes_that_ignore_the_fence() {
    assert_found(Mutation::NoFence);
}

#[test]
fn without_a_mutation_it_finds_nothing() {
    finds_nothing(Place::Folder);
}

#[test]
fn without_a_mutation_it_finds_nothing_on_a_server() {
    finds_nothing(Place::Server);
}

/// Asserts that every kind of fault happens, and that no guarantee is violated.
fn finds_nothing(place: Place) {
    let mut sum = Report::default();
    let missing = |sum: &Report| {
        let faults = Fault::ALL.iter().filter(|fault| fault.is_in(place));
        Vec::from_iter(faults.filter(|fault| !sum.faults.contains_key(fault)))
    };
    for seed in 0..WORLDS.1 {
        if seed >= WORLDS.0 && missing(&sum).is_empty() {
            break;
        }
        let lived = World::run_in(place, seed, None);
        sum.add(&lived.unwrap_or_else(|failure| panic!("{failure}")));
    }
    println!("{sum}");
    assert!(missing(&sum).is_empty(), "these never happen: {:?}", missing(&sum));
    assert!(sum.ids > 10_000 && sum.stalls > 100 && sum.starts > 2 * sum.worlds);
    assert!(place == Place::Folder || sum.reserve_ids > 1_000, "{sum}");
    // The test would prove little if the processes hardly ever made ids.
    assert!(sum.issuing_hours > 0.4 * sum.node_hours, "{sum}");
}

#[test]
fn a_mutation_has_a_name_that_is_read_back() {
    for mutation in Mutation::ALL {
        assert_eq!(mutation.to_string().parse(), Ok(mutation));
    }
    assert!("forget".parse::<Mutation>().unwrap_err().contains("forget-folder-sync"));
}

#[test]
fn the_operators_drills_pass() {
    // Only the later drills have found the bugs of changes that a store has learned back from a file.
    (0..18)
        .chain([86, 343])
        .try_for_each(idgen_sim::Drill::run)
        .unwrap_or_else(|failure| panic!("{failure}"));
}
