//! Fallbacks and shadow reads. Each case runs with a blocking and with an asynchronous store.

use std::future::ready;

use idgen_dual::{Dual, Either, Known, New, Old, Phase, Untimely};
use idgen_testkit::block_on;

type Answer = Result<Option<&'static str>, &'static str>;

const ADA: Answer = Ok(Some("Ada"));
const GRACE: Answer = Ok(Some("Grace"));
const MISSING: Answer = Ok(None);
const DOWN: Answer = Err("the store is down");

#[derive(Debug, PartialEq)]
struct Outcome {
    answer: Answer,
    asked: Vec<&'static str>,
    /// The shadow reads that agreed, and those that disagreed.
    counts: (u64, u64),
}

/// Reads a record with both ids from a store that has these two answers.
fn read(phase: Phase, by_old: Answer, by_new: Answer, is_shadow: bool) -> Outcome {
    let [blocking, asynchronous] = [false, true].map(|is_async| {
        let ids = Dual::for_test(|| 1, || 'a', phase);
        let both = Known { old: Some(Old(1)), new: Some(New('a')) };
        let lookup = ids.lookup(both).unwrap();
        let mut asked = Vec::new();
        let mut get = |id| {
            let is_old = matches!(id, Either::Old(_));
            asked.push(if is_old { "old" } else { "new" });
            if is_old { by_old } else { by_new }
        };
        let answer = match (is_shadow, is_async) {
            (false, false) => lookup.read(get),
            (true, false) => lookup.shadow_read(get),
            (false, true) => block_on(sendable(lookup.read_async(|id| ready(get(id))))),
            (true, true) => block_on(sendable(lookup.shadow_read_async(|id| ready(get(id))))),
        };
        let counts = ids.shadow_reads();
        Outcome { answer, asked, counts: (counts.agreed, counts.disagreed) }
    });
    assert_eq!(blocking, asynchronous);
    blocking
}

/// Runtimes with several threads need futures that are `Send`.
fn sendable<F: Send>(future: F) -> F {
    future
}

#[test]
fn a_read_falls_back_only_if_the_preferred_id_finds_nothing() {
    for (phase, by_old, by_new, answer, asked) in [
        (Phase::Backfilled, MISSING, ADA, MISSING, vec!["old"]),
        (Phase::Verified, ADA, GRACE, ADA, vec!["old"]),
        (Phase::Verified, MISSING, ADA, ADA, vec!["old", "new"]),
        (Phase::ReadingNew, GRACE, ADA, ADA, vec!["new"]),
        (Phase::ReadingNew, ADA, MISSING, ADA, vec!["new", "old"]),
        (Phase::ReadingNew, ADA, DOWN, DOWN, vec!["new"]),
        (Phase::OldWritesStopped, ADA, MISSING, MISSING, vec!["new"]),
    ] {
        assert_eq!(read(phase, by_old, by_new, false), Outcome { answer, asked, counts: (0, 0) });
    }
}

#[test]
fn a_shadow_read_never_changes_the_answer() {
    let answers = [ADA, GRACE, MISSING, DOWN];
    for phase in Phase::ALL {
        for (by_old, by_new) in answers.iter().flat_map(|&old| answers.map(|new| (old, new))) {
            let plain = read(phase, by_old, by_new, false);
            assert_eq!(read(phase, by_old, by_new, true).answer, plain.answer);
        }
    }
}

#[test]
fn shadow_reads_that_disagree_are_counted() {
    for (phase, by_old, by_new, counts) in [
        (Phase::Constrained, ADA, ADA, (1, 0)),
        (Phase::Constrained, ADA, GRACE, (0, 1)),
        (Phase::Constrained, ADA, MISSING, (0, 1)),
        (Phase::Constrained, MISSING, ADA, (0, 1)),
        (Phase::Constrained, ADA, DOWN, (0, 1)),
        (Phase::Constrained, MISSING, MISSING, (0, 0)),
        (Phase::Backfilled, ADA, MISSING, (0, 0)),
    ] {
        assert_eq!(read(phase, by_old, by_new, true).counts, counts, "{by_old:?}, {by_new:?}");
    }
}

#[test]
fn a_lookup_without_any_id_is_refused() {
    let ids = Dual::for_test(|| 1, || 'a', Phase::Backfilled);
    let error = ids.lookup(Known::new(None, None)).unwrap_err();
    assert_eq!(error, Untimely::Early { phase: Phase::Backfilled });
}

#[test]
fn before_dual_write_a_new_id_finds_nothing_without_a_query() {
    for phase in [Phase::Planned, Phase::Expanded] {
        let ids = Dual::for_test(|| 1, || 'a', phase);
        let lookup = || ids.lookup(New('a')).unwrap();
        assert_eq!(lookup().read(|_| DOWN), MISSING);
        assert_eq!(lookup().shadow_read(|_| DOWN), MISSING);
        assert_eq!(block_on(lookup().read_async(|_| ready(DOWN))), MISSING);
        assert_eq!(block_on(lookup().shadow_read_async(|_| ready(DOWN))), MISSING);
    }
}

#[test]
fn an_old_link_works_in_every_phase_but_the_old_id_of_a_reference_does_not() {
    for phase in Phase::ALL {
        let ids = Dual::for_test(|| 1, || 'a', phase);
        let get = |id| if id == Either::Old(Old(1)) { ADA } else { MISSING };
        assert_eq!(ids.lookup(Old(1)).unwrap().read(get), ADA);

        // In `contracted`, clearing a reference leaves its old id.
        let is_followed = ids.follow(Old(1).into()).unwrap().is_some();
        assert_eq!(is_followed, phase <= Phase::Swapped);
    }
}

#[test]
fn shadow_reads_by_one_id_are_counted_apart() {
    let ids = Dual::for_test(|| 1, || 'a', Phase::Verified);
    assert_eq!(ids.lookup(Old(1)).unwrap().shadow_read(|_| ADA), ADA);
    assert_eq!(block_on(ids.lookup(New('a')).unwrap().shadow_read_async(|_| ready(ADA))), ADA);
    let counts = ids.shadow_reads();
    assert_eq!((counts.agreed, counts.disagreed, counts.unpaired), (0, 0, 2));
}
