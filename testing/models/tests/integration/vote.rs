//! A change of configuration: the protocol holds, and needs each of its safeguards.

use idgen_models::{Safeguard, Vote, check};

const SAME_IDS: Vote = Vote { last_tick: 4, losses: 1, is_new_layout: false, without: None };

/// Without a gap, a new layout is safe as long as the store keeps the commit.
const NEW_LAYOUT: Vote = Vote { losses: 0, is_new_layout: true, ..SAME_IDS };

#[test]
fn model_a_change_holds_through_aborts_restarts_and_a_loss() {
    for model in [SAME_IDS, NEW_LAYOUT] {
        let verdict = check(model.clone());
        println!("{model:?}: {verdict}");
        assert!(verdict.violated.is_empty() && verdict.reached.len() == 1, "{model:?}: {verdict}");
        assert!(verdict.states > 500, "{model:?}: so few states are no model");
    }
}

#[test]
fn thorough_model_a_change_holds_through_two_losses() {
    let verdict = check(Vote { losses: 2, ..SAME_IDS });
    println!("{verdict}");
    assert!(verdict.violated.is_empty(), "{verdict}");
}

#[test]
fn model_a_change_needs_each_safeguard() {
    for (model, safeguard) in [
        (NEW_LAYOUT, Safeguard::Fence),
        (Vote { losses: 0, ..SAME_IDS }, Safeguard::Fence),
        (NEW_LAYOUT, Safeguard::ReadAfterGrant),
        (NEW_LAYOUT, Safeguard::Lead),
        (NEW_LAYOUT, Safeguard::OneWinner),
        (SAME_IDS, Safeguard::WriteBack),
        (SAME_IDS, Safeguard::Marks),
        (SAME_IDS, Safeguard::OldWait),
        (SAME_IDS, Safeguard::NewToken),
    ] {
        let verdict = check(Vote { without: Some(safeguard), ..model });
        println!("without {safeguard:?}: {verdict}");
        assert!(verdict.counterexample("never twice").is_some(), "it holds without {safeguard:?}");
    }
}
