//! Lending: which designs hold, and which must have a counterexample.

use idgen_models::{Lending, Precaution, check};

const TWICE: &str = "never twice";

const LEAK: &str = "no leak";

/// Clones on a store that loses writes.
const LOSS: Lending = Lending { last_tick: 0, has_loss: true, lag: 0, ..Lending::CLONES };

fn holds(model: Lending) {
    let verdict = check(model.clone());
    println!("{model:?}: {verdict}");
    assert!(verdict.violated.is_empty(), "{model:?}: {verdict}");
    assert!(verdict.states > 5_000, "{model:?}: so few states are no model");
}

/// Asserts that `property` is violated if `precaution` is left out, and that the shortest
/// counterexample has `steps` steps.
fn needs(model: Lending, precaution: Precaution, property: &str, steps: usize) {
    let model = Lending { without: Some(precaution), ..model };
    let verdict = check(model.clone());
    println!("{model:?}: {verdict}");
    let run = verdict.counterexample(property).unwrap_or_else(|| panic!("{model:?} holds"));
    assert_eq!(run.lines().count(), steps, "the shortest counterexample has changed");
}

#[test]
fn model_lending_holds_though_borrowers_are_cloned() {
    holds(Lending::CLONES);
}

#[test]
fn model_lending_holds_though_the_store_forgets() {
    holds(Lending::RACE);
    holds(LOSS);
}

#[test]
fn model_lending_holds_beside_releases_and_a_direct_holder() {
    holds(Lending::TURNOVER);
}

#[test]
fn thorough_model_lending_holds_if_faults_combine() {
    holds(Lending { replicas: 2, lag: 0, ..Lending::CLONES });
    holds(Lending { has_loss: true, lag: 0, ..Lending::CLONES });
    holds(Lending { has_loss: true, last_tick: 0, ..Lending::TURNOVER });
}

#[test]
fn model_lending_leaks_no_node_id_if_requests_are_served_in_order() {
    holds(Lending::IN_ORDER);
}

/// Two clones send the same ticket, and the second request looks like a repetition of the first.
#[test]
fn model_lending_needs_the_nonce_in_the_record() {
    needs(Lending::CLONES, Precaution::Nonce, TWICE, 11);
}

#[test]
fn model_lending_needs_clones_to_drop_their_request() {
    needs(Lending::CLONES, Precaution::DropRequest, TWICE, 6);
}

#[test]
fn model_lending_needs_the_wait_after_a_loss_in_a_repetition() {
    needs(LOSS, Precaution::RepeatAfterWait, TWICE, 13);
}

/// Another replica grants the request after a loss, between the two reads of this one.
#[test]
fn model_lending_needs_the_incarnation_that_wrote_the_record() {
    needs(Lending::RACE, Precaution::IncarnationLast, TWICE, 17);
}

#[test]
fn model_lending_needs_the_term_to_repeat_a_first_window() {
    needs(Lending::CLONES, Precaution::Term, TWICE, 8);
}

#[test]
fn model_lending_needs_a_mark_that_never_falls() {
    needs(Lending::CLONES, Precaution::RisingMark, TWICE, 11);
}

#[test]
fn model_lending_needs_a_first_request_to_find_its_node_id() {
    needs(Lending::IN_ORDER, Precaution::FindByNonce, LEAK, 5);
    needs(Lending::IN_ORDER, Precaution::RefuseLateCopy, LEAK, 9);
}
