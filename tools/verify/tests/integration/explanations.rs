//! Tests how the report explains its input: rounded ids, UUID versions, and events such as bursts.
//! Each must be reported exactly where the test data has it.

use idgen_core::Scheme;
use idgen_snowflake::Twitter;
use idgen_uuid::AnyUuid;
use idgen_verify::{Cause, Checker, EventKind, Format, Options, Report, Rounding};
use proptest::collection::vec;
use proptest::prelude::*;

fn check<T: ToString>(scheme: Scheme, lines: impl IntoIterator<Item = T>) -> Report {
    let text: String = lines.into_iter().map(|line| line.to_string() + "\n").collect();
    let mut options = Options::default();
    (options.profile, options.listed) = (true, 20);
    let mut checker = Checker::new(scheme, options);
    checker.check_reader("ids", text.as_bytes(), Format::Text(scheme.text)).unwrap();
    checker.finish().unwrap()
}

fn twitter<T: ToString>(lines: impl IntoIterator<Item = T>) -> Report {
    check(Scheme::of::<Twitter>(), lines)
}

fn id(millis: u64, node: u64, sequence: u64) -> u64 {
    (420_000_000_000 + millis) << 22 | node << 12 | sequence
}

/// An id every 100 ms for 10 minutes, from four nodes in turn.
fn steady() -> Vec<u64> {
    (0..6_000).map(|i| id(100 * i, i % 4, 0)).collect()
}

/// Kind, node, first id and last id of each event.
fn events(ids: impl IntoIterator<Item = u64>) -> Vec<(EventKind, Option<u64>, u64, u64)> {
    let events = twitter(ids).profile.unwrap().events.into_iter();
    events
        .map(|it| (it.kind, it.node, it.from.id.parse().unwrap(), it.to.id.parse().unwrap()))
        .collect()
}

#[test]
fn a_burst_fills_a_tick_and_makes_its_node_hot() {
    let mut ids = steady();
    ids.extend((1..4_096).map(|sequence| id(300_000, 0, sequence)));
    ids.sort_unstable();
    let (first, last) = (id(300_000, 0, 0), id(300_000, 0, 4_095));
    let expected = [
        (EventKind::Burst { ids: 4_096, usual: 1 }, None, first, last),
        (EventKind::FullTicks { ticks: 1 }, Some(0), last, last),
        (EventKind::HotNode { ids: 5_595, usual: 1_500 }, Some(0), ids[0], id(599_600, 0, 0)),
    ];
    assert_eq!(events(ids), expected);
}

#[test]
fn a_gap_of_one_node_differs_from_a_gap_of_all_nodes() {
    let ids = steady();
    let is_missing = |i: &usize| (1_000..1_200).contains(i) || (i / 1_000 == 4 && i % 4 == 1);
    let expected = [
        (EventKind::Gap, Some(1), ids[3_997], ids[5_001]),
        (EventKind::Gap, None, ids[999], ids[1_200]),
    ];
    assert_eq!(events((0..6_000).filter(|i| !is_missing(i)).map(|i| ids[i])), expected);
}

#[test]
fn quiet_hours_are_not_gaps() {
    let night = (0..90).map(|i| id(600_000 + 4_000 * i, i % 4, 0));
    let found = events(steady().into_iter().chain(night));
    // An event is acceptable near minute 10, where the rate suddenly drops. The slow ids after that
    // must not be reported.
    assert!(found.iter().all(|event| event.2 < id(630_000, 0, 0)), "{found:?}");
}

#[test]
fn wrong_clocks_are_named() {
    let mut ids = steady();
    ids[3_002] = id(9_000_000_000, 2, 0);
    let expected = [
        (EventKind::ClockJump, Some(2), ids[3_002], ids[3_006]),
        (EventKind::Outliers { ids: 1 }, None, ids[3_002], ids[3_002]),
    ];
    assert_eq!(events(ids), expected);
    let skewed = events((0..6_000).map(|i| id(100 * i + 5_000 * u64::from(i % 4 == 3), i % 4, 0)));
    assert!(matches!(*skewed, [(EventKind::ClockAhead, Some(3), ..)]), "{skewed:?}");
    // A file sorted newest first must not be reported as clock jumps.
    assert_eq!(events(steady().into_iter().rev()), []);
}

#[test]
fn a_copied_line_is_not_a_clock_jump() {
    for (original, place) in [(100, 6_000), (100, 3_000), (5_000, 3_000)] {
        let mut ids = steady();
        ids.insert(place, ids[original]);
        assert_eq!(events(ids), [], "line {original} copied to {place}");
    }

    // A real jump elsewhere in the file is still reported.
    let mut ids = steady();
    ids.swap(3_002, 3_006);
    ids.push(ids[100]);
    assert_eq!(events(ids.clone()), [(EventKind::ClockJump, Some(2), ids[3_002], ids[3_006])]);
}

#[test]
fn a_clock_jump_that_causes_duplicates_is_reported() {
    // The second pass has more ids in each tick, so it is not a copy of the first.
    let before = (0..2_000).map(|tick| id(tick, 1, 0));
    let after = (1_900..3_000).flat_map(|tick| [id(tick, 1, 0), id(tick, 1, 1)]);
    let report = twitter(before.chain(after));

    assert_eq!(report.causes[0].cause, Cause::ClockSetBack);
    assert_eq!(report.profile.unwrap().events[0].kind, EventKind::ClockJump);
}

#[test]
fn the_shape_of_a_line_does_not_carry_over_to_the_next() {
    let lines = [
        (r#"{"id":48,"scheme":"48"}"#, true),
        (r#"{"id":48,"scheme":"50"}"#, true),
        (r#"{"scheme":"twitter"}"#, false),
        ("order_000000000001g", true),
        ("order_000000000001G", false),
        ("0x30", true),
        ("\t048  ", true),
        ("-1", false),
        ("9223372036854775808", false),
        ("48 48", false),
    ];
    for (first, second) in lines.iter().flat_map(|first| lines.map(|second| (first, second))) {
        let report = twitter([first.0, second.0]);
        let ids = u64::from(first.1) + u64::from(second.1);
        let found = (report.ids, report.distinct, report.bad.records);
        assert_eq!(found, (ids, ids.min(1), 2 - ids), "{first:?} {second:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn prop_only_rounded_ids_are_reported_as_rounded(
        parts in vec((0..9_000_000_u64, 1..9_u64, 0..3_u64), 30..3_000),
    ) {
        let mut ids: Vec<_> = parts.iter().map(|&(at, node, count)| id(at, node, count)).collect();
        ids.push(ids[0]);
        let cause = |write: fn(&u64) -> String| {
            twitter(ids.iter().map(write)).rounded.map(|it| (it.by, it.is_certain))
        };
        prop_assert_eq!(cause(u64::to_string), None);
        let cut = cause(|id| (id - id % 10_000).to_string());
        prop_assert_eq!(cut, Some((Rounding::Spreadsheet, true)));
        prop_assert_eq!(cause(|&id| (id as f64).to_string()), Some((Rounding::Double, true)));
        // A double clears a small sequence, as an idle generator does. It leaves traces in a large one.
        prop_assert_eq!(cause(|&id| format!("{:.0}", id as f64)), None);
        let exact = cause(|&id| format!("{:.0}", (id + 300) as f64));
        prop_assert_eq!(exact, Some((Rounding::Double, false)));
    }

    #[test]
    fn prop_random_traffic_is_fully_counted_and_has_no_events(
        parts in vec((0..9_000_000_u64, 0..4_u64), 1..4_000),
    ) {
        let report = twitter(parts.iter().map(|&(at, node)| id(at, node, 0)));
        let profile = report.profile.unwrap();
        prop_assert_eq!(profile.columns.iter().sum::<u64>(), report.distinct);
        let by_node = profile.nodes.iter().flat_map(|node| &node.columns);
        prop_assert_eq!(by_node.sum::<u64>(), report.distinct);
        prop_assert_eq!(profile.sequences[0], report.distinct);
        prop_assert!(profile.events.is_empty(), "{:?}", profile.events);
    }

    #[test]
    fn prop_versions_are_counted_separately(ids in vec((1..=8_u8, 0..20_u8), 1..100)) {
        let text = |(version, n): &(u8, u8)| format!("018f94d4-3fb2-{version}123-8123-{n:012}");
        let report = check(Scheme::of::<AnyUuid>(), ids.iter().map(text));
        for version in 1..=8 {
            let count = |n| ids.iter().filter(|id| **id == (version, n)).count() as u64;
            let (counts, name) = ((0..20).map(count), format!("version {version}"));
            let expected = (counts.clone().sum(), counts.filter(|&count| count > 1).count() as u64);
            let found = report.versions.iter().find(|it| it.version == name);
            prop_assert_eq!(found.map_or((0, 0), |it| (it.ids, it.duplicates)), expected);
        }
    }
}
