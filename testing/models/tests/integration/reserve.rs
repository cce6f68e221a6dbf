//! The reserve: which designs hold, and which must have a counterexample.

use idgen_models::{Reserve, Rule, Verdict, check};

const TWICE: &str = "never twice";

const OUTAGE: Reserve = Reserve { has_outage: true, ..Reserve::LOSS };

/// The store loses writes while the reserve ends.
const ENDING: Reserve = Reserve { losses: 1, ..Reserve::END };

fn holds(model: Reserve) -> Verdict {
    let verdict = check(model.clone());
    println!("{model:?}: {verdict}");
    assert!(verdict.violated.is_empty(), "{model:?}: {verdict}");
    assert!(verdict.states > 500, "{model:?}: so few states are no model");
    verdict
}

/// Asserts that the model violates only `property`, and that the shortest counterexample has
/// `steps` steps.
fn violates(model: Reserve, property: &str, steps: usize) {
    let verdict = check(model.clone());
    println!("{model:?}: {verdict}");
    let run = verdict.counterexample(property).unwrap_or_else(|| panic!("{model:?} holds"));
    assert_eq!(run.lines().count(), steps, "the shortest counterexample has changed");
    assert_eq!(verdict.violated.len(), 1, "{model:?}: {verdict}");
}

/// Asserts that a tick is issued twice if `rule` is left out.
fn needs(model: Reserve, rule: Rule, steps: usize) {
    violates(Reserve { without: Some(rule), ..model }, TWICE, steps);
}

#[test]
fn model_a_reserve_holds_though_the_store_forgets() {
    holds(Reserve::LOSS);
}

#[test]
fn model_ids_go_on_from_the_reserve_in_an_outage() {
    let verdict = holds(OUTAGE);
    assert!(verdict.reached.iter().any(|(name, _)| *name == "ids go on"), "{verdict}");
}

#[test]
fn model_a_reserve_holds_while_it_ends() {
    holds(Reserve::END);
}

#[test]
fn thorough_model_a_reserve_holds_through_two_losses() {
    holds(Reserve { losses: 2, last_tick: 12, ..Reserve::LOSS });
}

#[test]
fn model_a_reserve_needs_node_ids_of_its_own() {
    needs(Reserve::LOSS, Rule::Split, 4);
}

#[test]
fn model_a_reserve_needs_its_own_wait_after_a_loss() {
    needs(Reserve::LOSS, Rule::LongWait, 5);
}

/// An emptied store learns of the reserve only from its clients.
#[test]
fn model_a_reserve_needs_every_address_to_name_it() {
    needs(Reserve::LOSS, Rule::SameAddress, 6);
}

#[test]
fn model_a_reserve_needs_running_processes_to_restore_its_record() {
    needs(Reserve::LOSS, Rule::Restore, 7);
}

/// The mark alone prevents duplicates. But a process that takes the node id before its mark has
/// passed gets a reserve that it cannot use yet.
#[test]
fn model_a_reserve_is_usable_at_once_only_if_its_mark_has_passed() {
    let model = Reserve { without: Some(Rule::MarkPassed), losses: 0, ..OUTAGE };
    violates(model, "usable at once", 5);
}

#[test]
fn model_ending_a_reserve_needs_a_stop_a_wait_and_no_past_ticks() {
    needs(Reserve::END, Rule::Stop, 12);
    needs(Reserve::END, Rule::EndWait, 10);
    needs(Reserve::END, Rule::Past, 12);
}

/// An emptied store cannot learn of a reserve that is still in use.
#[test]
fn model_ending_a_reserve_needs_addresses_that_name_it_until_the_end() {
    needs(ENDING, Rule::KeepAddresses, 8);
}

/// On an emptied store the command would print no time, so the operator would not wait.
#[test]
fn model_ending_a_reserve_needs_its_record() {
    needs(ENDING, Rule::RefuseEmptyStore, 7);
}

/// The loss opens the reserve again, and it grants a window. A process that was cut off then
/// restores the old end, which does not wait for that window.
#[test]
fn model_ending_a_reserve_needs_a_new_wait_after_a_loss() {
    needs(ENDING, Rule::WaitAgain, 15);
}

#[test]
fn model_a_reserve_holds_though_the_store_forgets_while_it_ends() {
    holds(Reserve { last_tick: 5, ..ENDING });
}

/// Runs long enough for the reserve to return after the loss, and for usual windows to follow it.
#[test]
fn thorough_model_an_ending_reserve_holds_though_a_loss_opens_it_again() {
    holds(Reserve { last_tick: 8, ..ENDING });
}
