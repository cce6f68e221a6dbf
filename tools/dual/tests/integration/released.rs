//! The phase records of 0.2.0, whose instances can share a record with this version.

use std::collections::BTreeSet;

use idgen_dual::{Declaration, Dual, Operator, Phase, PhaseRecord};

use crate::memory::{clock, job};
use crate::reachable::{after, every_record};

const RELEASED: &str = include_str!("../fixtures/b7493d75/phase-records.txt");

#[test]
fn each_released_record_opens_and_its_migration_can_be_finished() {
    assert_eq!(BTreeSet::from_iter(RELEASED.lines().map(|text| split(text).0)).len(), 11);
    for text in RELEASED.lines() {
        let record: PhaseRecord = text.parse().unwrap();
        assert_eq!(record.to_string(), text);

        let end = after(Some(text), |mut store| {
            assert_eq!(Dual::open(|| 1, || 101, &mut store).unwrap().phase(), record.phase());
            let operator = Operator::new().clock(clock());
            operator.declare(&mut store, Declaration::NoEarlierProcessRuns).unwrap();
            let goal = if record.is_final() { record.phase() } else { Phase::Contracted };
            operator.advance(&job(), &mut store, goal, |_| {}).unwrap();
        });
        assert!(end.parse::<PhaseRecord>().unwrap().is_final());
    }
}

/// The released parser takes four fields in a fixed order, and then any of the marks that it knows.
#[test]
fn this_version_writes_nothing_that_the_released_parser_refuses() {
    let (heads, marks): (BTreeSet<_>, Vec<_>) = RELEASED.lines().map(split).unzip();
    let marks = BTreeSet::from_iter(marks.into_iter().flatten());

    let written = every_record();
    assert!(written.len() >= RELEASED.lines().count());
    for text in &written {
        let (head, own_marks) = split(text);
        assert!(heads.contains(&head), "{text}");
        assert!(own_marks.iter().all(|mark| marks.contains(mark)), "{text}");
    }
}

/// Returns a record's fields other than the version, and its marks.
fn split(text: &str) -> ([&str; 3], Vec<&str>) {
    let words = Vec::from_iter(text.split(' '));
    words[2].strip_prefix("version=").unwrap().parse::<u32>().unwrap();
    ([words[0], words[1], words[3]], words[4..].to_vec())
}
