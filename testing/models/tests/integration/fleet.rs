//! Moves, ranges and restores: which designs hold, and which must have a counterexample.

use idgen_models::{Fleet, Guard, Loss, check};

const SOURCE_FAILS: Fleet =
    Fleet { losses: &[Loss::SourceFailover], lands_late: false, ..Fleet::MOVE };
const TARGET_FAILS: Fleet = Fleet { losses: &[Loss::TargetFailover], ..Fleet::MOVE };
const SOURCE_AHEAD: Fleet = Fleet { source_ahead: 1, last_tick: 2, ..Fleet::MOVE };
const COUNTER: Fleet =
    Fleet { is_counter: true, runs: 2, last_tick: 0, lands_late: false, ..Fleet::MOVE };
const FAILOVER_AND_RESTORE: Fleet =
    Fleet { losses: &[Loss::SourceFailover, Loss::Restore], ..Fleet::RESTORE };

fn holds(model: Fleet) {
    let verdict = check(model.clone());
    println!("{model:?}: {verdict}");
    assert!(verdict.violated.is_empty(), "{model:?}: {verdict}");
    assert!(verdict.states > 500, "{model:?}: so few states are no model");
}

/// Asserts that the model violates `property`, and that the shortest counterexample has `steps`
/// steps.
fn violates(model: Fleet, property: &str, steps: usize) {
    let verdict = check(model.clone());
    println!("{model:?}: {verdict}");
    let run = verdict.counterexample(property).unwrap_or_else(|| panic!("{model:?} holds"));
    assert_eq!(run.lines().count(), steps, "the shortest counterexample has changed");
}

/// Asserts that a tick is granted twice if `guard` is left out.
fn needs(model: Fleet, guard: Guard, steps: usize) {
    violates(Fleet { without: Some(guard), ..model }, "never twice", steps);
}

#[test]
fn model_a_move_holds_though_it_is_killed_or_paused_and_run_again() {
    holds(Fleet { runs: 2, ..Fleet::MOVE });
    holds(COUNTER);
}

#[test]
fn model_a_move_holds_though_a_store_fails_over() {
    holds(SOURCE_FAILS);
    holds(TARGET_FAILS);
}

#[test]
fn model_a_move_holds_though_the_source_has_a_fast_clock() {
    holds(SOURCE_AHEAD);
}

#[test]
fn thorough_model_a_move_that_is_run_twice_holds_though_a_store_fails_over() {
    holds(Fleet { runs: 2, lands_late: true, ..SOURCE_FAILS });
    holds(Fleet { runs: 2, ..TARGET_FAILS });
}

#[test]
fn model_a_move_needs_a_seal_a_new_token_and_a_new_format() {
    needs(Fleet::MOVE, Guard::Seal, 16);
    needs(Fleet::MOVE, Guard::Token, 18);
    needs(Fleet::MOVE, Guard::Format, 18);
}

#[test]
fn model_a_move_needs_the_source_to_be_cut_off() {
    needs(SOURCE_FAILS, Guard::CutOff, 19);
}

/// Otherwise a failover in the middle of the move can undo the fence, and the move still succeeds.
#[test]
fn model_a_move_needs_to_notice_a_failover_of_the_source() {
    needs(SOURCE_FAILS, Guard::SameServer, 19);
}

/// The copy lacks a renewal that lands after the fence, and windows that the source has forgotten.
#[test]
fn model_a_move_needs_a_wait_at_the_target() {
    needs(Fleet::MOVE, Guard::Wait, 17);
    needs(SOURCE_FAILS, Guard::Wait, 17);
    needs(SOURCE_AHEAD, Guard::SourceClock, 18);
}

#[test]
fn model_a_move_of_a_counter_needs_a_copy_that_comes_first_and_only_raises() {
    needs(COUNTER, Guard::CopyFirst, 14);
    needs(COUNTER, Guard::OnlyRaise, 20);
}

/// A counter that is too small to jump cannot wait, so nothing covers a renewal after the copy.
#[test]
fn model_a_move_of_a_counter_is_violated_if_a_renewal_lands_late() {
    violates(Fleet { lands_late: true, ..COUNTER }, "never twice", 17);
}

#[test]
fn model_a_follower_needs_the_arrival() {
    needs(Fleet::MOVE, Guard::Arrival, 8);
}

#[test]
fn model_a_client_needs_to_read_the_fleets_record_last() {
    needs(Fleet::MOVE, Guard::Order, 19);
    needs(Fleet::MOVE, Guard::SecondRead, 20);
    needs(Fleet::RANGE, Guard::Order, 13);
    needs(Fleet::RANGE, Guard::SecondRead, 14);
}

#[test]
fn model_ranges_hold_while_a_node_id_passes_to_another_store() {
    holds(Fleet::RANGE);
}

#[test]
fn model_a_range_needs_a_check_a_new_token_and_a_new_format() {
    needs(Fleet::RANGE, Guard::RangeCheck, 7);
    needs(Fleet::RANGE, Guard::Token, 12);
    needs(Fleet::RANGE, Guard::Format, 12);
}

/// The last holder on the other store still has its window, and a slow clock asks for past ticks.
#[test]
fn model_a_range_that_grows_needs_a_wait_and_must_skip_the_past() {
    needs(Fleet::RANGE, Guard::Past, 12);
    needs(Fleet::RANGE, Guard::Wait, 12);
}

#[test]
fn model_a_restore_holds_from_the_first_witness_on() {
    holds(Fleet::RESTORE);
    holds(FAILOVER_AND_RESTORE);
}

#[test]
fn thorough_model_two_restores_hold_from_the_first_witness_on() {
    holds(Fleet { losses: &[Loss::Restore, Loss::Restore], ..Fleet::RESTORE });
}

#[test]
fn model_a_restore_needs_a_witness_that_draws_a_new_token() {
    needs(Fleet::RESTORE, Guard::Witness, 9);
    needs(Fleet::RESTORE, Guard::Token, 12);
}

/// After a failover the marks are too low as well, but the store already waits.
#[test]
fn model_a_witness_that_looks_only_at_marks_raises_false_alarms() {
    let model = Fleet { without: Some(Guard::Beginning), ..FAILOVER_AND_RESTORE };
    violates(model, "no false alarm", 11);
}
