//! Dual write: the phase record keeps every reference right, and needs each of its protections.

use idgen_models::{DualWrite, Mistake, Protection, check};

#[test]
fn model_a_phase_that_is_a_plain_setting_loses_references() {
    let verdict = check(DualWrite { without: &Protection::ALL, mistake: None });
    println!("{verdict}");
    assert!(verdict.counterexample("right target").is_some(), "{verdict}");
}

#[test]
fn model_a_phase_record_keeps_references_through_pauses_crashes_and_rollbacks() {
    let verdict = check(DualWrite { without: &[], mistake: None });
    println!("{verdict}");
    assert!(verdict.violated.is_empty() && verdict.reached.len() == 1, "{verdict}");
}

#[test]
fn model_a_phase_record_needs_each_protection() {
    for without in Protection::ALL.chunks(1) {
        let verdict = check(DualWrite { without, mistake: None });
        println!("without {without:?}: {verdict}");
        assert!(verdict.counterexample("right target").is_some(), "it holds without {without:?}");
    }
}

#[test]
fn model_a_mistake_of_the_app_never_ends_with_a_lost_reference() {
    for mistake in [Mistake::ForgottenJob, Mistake::WrongFind] {
        let verdict = check(DualWrite { without: &[], mistake: Some(mistake) });
        println!("{mistake:?}: {verdict}");
        assert!(verdict.violated.is_empty() && verdict.reached.len() == 1, "{verdict}");
    }
}

#[test]
fn model_a_mistake_of_the_app_needs_the_late_passes() {
    for (mistake, without) in [
        (Mistake::ForgottenJob, &[Protection::PassBeforeReadingNew]),
        (Mistake::ForgottenJob, &[Protection::PassBeforeContracted]),
        (Mistake::WrongFind, &[Protection::DanglingLimit]),
    ] {
        let verdict = check(DualWrite { without, mistake: Some(mistake) });
        println!("{mistake:?} without {without:?}: {verdict}");
        assert!(verdict.counterexample("right target").is_some(), "it holds without {without:?}");
    }
}
