//! Which server a process takes for the primary, with and without the rule for resets.

use idgen_models::Operation::{self, *};
use idgen_models::{Listing, Sentinels, check};

const WHILE_MOST_ANSWER: &str = "never twice while most answer";

const LISTINGS: [Listing; 3] = [Listing::All, Listing::One, Listing::Balancer];
const OPERATIONS: [Operation; 9] =
    [FailOver, Agree, Demote, Move, Reset, Recreate, RecreateOne, Toggle, Expire];

fn model(listing: Listing, epoch: u64, operations: &[Operation]) -> Sentinels {
    Sentinels {
        listing,
        hiding: 0,
        epoch,
        operations: operations.into(),
        misses_answers: false,
        restarts: false,
        follows_resets: true,
    }
}

fn without_the_rule(model: &Sentinels) -> Sentinels {
    Sentinels { follows_resets: false, ..model.clone() }
}

/// The properties that only the rule for resets violates.
fn regressions(model: &Sentinels) -> Vec<&'static str> {
    let mut violated = model.clone().violations();
    if !violated.is_empty() {
        let before = without_the_rule(model).violations();
        violated.retain(|it| !before.contains(it));
    }
    violated
}

/// Every `stride`th of the scenarios with this many operations.
fn scenarios(length: u32, stride: usize) -> impl Iterator<Item = Sentinels> {
    (0..54 * OPERATIONS.len().pow(length)).step_by(stride).map(move |mut number| {
        let mut digit = |base: usize| {
            let digit = number % base;
            number /= base;
            digit
        };
        let operations: Vec<_> = (0..length).map(|_| OPERATIONS[digit(OPERATIONS.len())]).collect();
        let model = model(LISTINGS[digit(3)], [0, 1, 2][digit(3)], &operations);
        Sentinels { hiding: [0, 1, 3][digit(3)], misses_answers: digit(2) == 1, ..model }
    })
}

#[test]
fn model_a_process_follows_sentinels_that_were_reset_while_most_answer() {
    let cases: [(u64, &[Operation]); 4] = [
        (1, &[Move, Reset]),
        (1, &[Toggle, Move, Reset, Expire]),
        (2, &[Recreate, FailOver, Agree, Demote]),
        (2, &[Toggle, Recreate, FailOver, FailOver, Agree]),
    ];
    for (epoch, operations) in cases {
        for listing in [Listing::All, Listing::One] {
            let model = model(listing, epoch, operations);
            let before = check(without_the_rule(&model));
            println!("{listing:?} {operations:?}, without the rule: {before}");
            assert!(before.counterexample(WHILE_MOST_ANSWER).is_some());
            let verdict = check(model);
            assert!(verdict.violated.iter().all(|it| it.0 == "never twice"), "{verdict}");
        }
    }
}

#[test]
fn model_stale_sentinels_neither_stop_a_process_nor_lead_it_back() {
    for listing in LISTINGS {
        for operations in [&[FailOver, Agree, Demote, Recreate][..], &[FailOver, Agree, Recreate]] {
            let model = model(listing, 1, operations);
            assert_eq!(regressions(&model), [""; 0], "{}", check(model));
        }
    }
}

/// New processes go to the old primary in any case, so the fleet repeats ids with either rule.
#[test]
fn model_a_process_follows_stale_sentinels_if_the_replication_ids_cannot_tell() {
    for second in [FailOver, Expire] {
        let model = model(Listing::All, 1, &[FailOver, second, Agree, Recreate]);
        assert_eq!(regressions(&model), ["never back"]);
        assert!(without_the_rule(&model).violations().contains(&WHILE_MOST_ANSWER));
    }
}

fn assert_never_worse(scenarios: impl Iterator<Item = Sentinels>) {
    for model in scenarios {
        // A process that never restarts may stop or go back, but only where it would repeat ids.
        for property in regressions(&model) {
            assert!(!property.starts_with("never twice"), "{model:?}");
            assert!(without_the_rule(&model).violations().contains(&"never twice"), "{model:?}");
        }
        let model = Sentinels { restarts: true, ..model };
        assert_eq!(regressions(&model), [""; 0], "{model:?}: {}", check(model.clone()));
    }
}

#[test]
fn model_the_rule_for_resets_harms_no_fleet() {
    assert_never_worse(scenarios(3, 197).chain(scenarios(5, 31_883)));
}

#[test]
fn model_thorough_the_rule_for_resets_harms_no_fleet() {
    assert_never_worse(scenarios(3, 5).chain(scenarios(5, 797)));
}
