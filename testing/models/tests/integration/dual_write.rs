//! Dual write: the phase record keeps every reference right, and needs each of its protections.

use idgen_models::{DualWrite, Protection, check};

#[test]
fn model_a_phase_that_is_a_plain_setting_loses_references() {
    let verdict = check(DualWrite { without: &Protection::ALL });
    println!("{verdict}");
    assert!(verdict.counterexample("right target").is_some(), "{verdict}");
}

#[test]
fn model_a_phase_record_keeps_references_through_pauses_crashes_and_rollbacks() {
    let verdict = check(DualWrite { without: &[] });
    println!("{verdict}");
    assert!(verdict.violated.is_empty() && verdict.reached.len() == 1, "{verdict}");
}

#[test]
fn model_a_phase_record_needs_each_protection() {
    for without in Protection::ALL.chunks(1) {
        let verdict = check(DualWrite { without });
        println!("without {without:?}: {verdict}");
        assert!(verdict.counterexample("right target").is_some(), "it holds without {without:?}");
    }
}
