//! Dated sequences, on scripted clocks. They need the machine's time zones.

use core::time::Duration;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use idgen_range::{Error, Kind, Options, Period, Sequences, Stride};
use proptest::prelude::*;

use crate::scripted::Store;

/// 2027-01-01 at 00:00 in Berlin.
const NEW_YEAR: i64 = 1_798_758_000;
/// 2010-11-07 at 00:00 in St. John's. A minute later, its clocks went back to 23:01.
const TWICE_MIDNIGHT: i64 = 1_289_097_000;
/// 2018-11-04 at 01:00 in São Paulo, which was the first moment of that day.
const NO_MIDNIGHT: i64 = 1_541_300_400;

const MIDNIGHTS: [(&str, i64); 3] = [
    ("Europe/Berlin", NEW_YEAR),
    ("America/St_Johns", TWICE_MIDNIGHT),
    ("America/Sao_Paulo", NO_MIDNIGHT),
];

fn kind(format: &str, period: Period, zone: &str) -> Kind {
    Kind::Dated { format: format.into(), period, zone: zone.into(), is_ordered: false }
}

fn daily(zone: &str, start: i64) -> Arc<Store> {
    let store = Store::at(start);
    store.process().create_with("bills", &kind("{date}-{n}", Period::Day, zone), None).unwrap();
    store
}

fn take(process: &Sequences, count: u64) -> Result<Vec<String>, Error> {
    // The language packages first try the buffer.
    let bills = process.open("bills")?;
    let texts = bills.try_take_texts(count).map_or_else(|| bills.take_texts(count), Ok)?;
    Ok(texts.iter().collect())
}

fn one(process: &Sequences) -> String {
    take(process, 1).unwrap().remove(0)
}

#[derive(Clone, Debug)]
enum Step {
    Take(usize, u64),
    Pass(u64),
    ClockError(i64),
    SlowAnswer(u64),
    Crash(usize),
    /// The store goes back to its first record, and an operator sets the count.
    Lose,
}

fn step(clock_error: BoxedStrategy<i64>) -> impl Strategy<Value = Step> {
    prop_oneof![
        16 => (0..3_usize, 1..30_u64).prop_map(|(process, count)| Step::Take(process, count)),
        8 => prop_oneof![8 => 0..4_000_u64, 2 => 0..90_000_u64, 1 => 0..90_000_000_u64]
            .prop_map(Step::Pass),
        4 => clock_error.prop_map(Step::ClockError),
        1 => (0..20_000_u64).prop_map(Step::SlowAnswer),
        1 => (0..3_usize).prop_map(Step::Crash),
        1 => Just(Step::Lose),
    ]
}

/// Runs the steps from shortly before a midnight, and returns all strings in the order of their issue.
fn run(kind: &Kind, midnight: i64, steps: &[Step]) -> Vec<String> {
    let store = Store::at(midnight - 12);
    store.process().create_with("bills", kind, None).unwrap();
    let mut processes = [(); 3].map(|()| store.process());
    let (backup, mut texts) = (store.state().records.clone(), Vec::new());
    let mut has_lost = false;
    for step in steps {
        match *step {
            Step::Take(process, count) => {
                texts.extend(take(&processes[process], count).into_iter().flatten());
            }
            Step::Pass(millis) => store.clock.advance(Duration::from_millis(millis)),
            Step::ClockError(millis) => store.state().error_millis = millis,
            Step::SlowAnswer(millis) => store.state().delay = Duration::from_millis(millis),
            Step::Crash(process) => processes[process] = store.process(),
            Step::Lose => {
                // The repair of a loss may begin the next date early. A second loss at once, with a
                // slower clock, would bring the old date back, though with a higher count.
                if core::mem::replace(&mut has_lost, true) {
                    store.clock.advance(Duration::from_secs(2));
                }
                // As the manual says: stop the processes, and go above every count in the data.
                processes.fill_with(|| store.process());
                store.fail_over(&backup);
                let counts = texts.iter().map(|text: &String| text[8..].parse::<u64>().unwrap());
                store.process().set_next("bills", counts.max().unwrap_or(0) + 2).unwrap();
            }
        }
    }
    texts
}

proptest! {
    // Each simulated process lists the machine's time zones, which is slow in a debug build.
    #![proptest_config(ProptestConfig::with_cases(128))]

    /// The store's clock may be wrong by any amount, as long as the store loses nothing.
    #[test]
    fn prop_no_text_comes_twice(
        (zone, midnight) in prop::sample::select(&MIDNIGHTS),
        period in prop::sample::select(&[Period::Day, Period::Month, Period::Year]),
        format in prop::sample::select(&["{date}{n}", "{n:02}{date}", "INV-{date}-{n:05}"]),
        mut steps in prop::collection::vec(
            step(prop_oneof![-9_000..9_000_i64, -200_000_000..200_000_000_i64].boxed()),
            1..60,
        ),
    ) {
        steps.retain(|step| !matches!(step, Step::Lose));
        let mut seen = HashSet::new();
        for text in run(&kind(format, period, zone), midnight, &steps) {
            prop_assert!(seen.insert(text.clone()), "{text} came twice");
        }
    }

    /// The store's clock is accurate to a second, and the store may lose writes every 2 s.
    #[test]
    fn prop_no_date_comes_back(
        (zone, midnight) in prop::sample::select(&MIDNIGHTS),
        steps in prop::collection::vec(step(prop_oneof![Just(-1_000), Just(1_000)].boxed()), 1..60),
    ) {
        let texts = run(&kind("{date}{n}", Period::Day, zone), midnight, &steps);
        prop_assert!(texts.is_sorted_by_key(|text| &text[..8]), "{texts:?}");
        prop_assert_eq!(texts.iter().collect::<HashSet<_>>().len(), texts.len());
    }
}

#[test]
fn each_period_begins_at_1_at_midnight_in_its_zone() {
    let expected = HashMap::from([
        (Period::Day, ("{day}.{month}.{year}/{n:03}", ["31.12.2026/007", "01.01.2027/001"])),
        (Period::Month, ("{date}-{n}", ["202612-7", "202701-1"])),
        (Period::Year, ("{n}/{year}", ["7/2026", "1/2027"])),
    ]);
    for (period, (format, texts)) in expected {
        let store = Store::at(NEW_YEAR - 1);
        let process = store.process();
        process.create_with("bills", &kind(format, period, "Europe/Berlin"), Some(7)).unwrap();
        assert_eq!([(); 2].map(|()| (one(&process), store.pass(1)).0), texts);
    }
}

#[test]
fn a_day_that_has_begun_stays_when_clocks_go_back_over_midnight() {
    let store = daily("America/St_Johns", TWICE_MIDNIGHT - 10);
    assert_eq!(one(&store.process()), "20101106-1");
    store.pass(1_800);
    assert_eq!(one(&store.process()), "20101107-1");
    store.pass(3_600);
    assert_eq!(one(&store.process()), "20101107-2");
}

#[test]
fn the_limit_holds_for_each_period() {
    let store = Store::at(NO_MIDNIGHT - 100);
    let process = store.process_with(Options::new().limit(2));
    let kind = kind("{date}-{n}", Period::Day, "America/Sao_Paulo");
    process.create_with("bills", &kind, None).unwrap().take_texts(2).unwrap();
    assert!(
        matches!(take(&process, 1), Err(Error::NoneFree { wait, .. }) if wait.as_secs() == 100)
    );
    store.pass(100);
    assert_eq!(take(&process, 2).unwrap(), ["20181104-1", "20181104-2"]);
}

#[test]
fn set_and_a_move_keep_the_period() {
    let store = daily("UTC", NEW_YEAR);
    let process = store.process();
    take(&process, 5).unwrap();
    assert!(matches!(process.set_next("bills", 3), Err(Error::Backwards { least: 6, .. })));
    process.set_next("bills", 50).unwrap();
    let status = process.status("bills").unwrap();
    assert_eq!((status.next, status.period.as_deref()), (50, Some("2026-12-31")));
    let next = store.sibling();
    store.move_to(&next).unwrap();
    assert!(matches!(take(&process, 1), Err(Error::Moved)));
    assert_eq!(one(&next.process()), "20261231-50");
}

#[test]
fn a_busy_process_has_texts_in_memory_until_they_expire() {
    let store = daily("UTC", NEW_YEAR);
    let process = store.process();
    let bills = process.open("bills").unwrap();
    assert!(bills.try_take_texts(1).is_none());

    bills.take_texts(80).unwrap();
    bills.take_texts(1).unwrap();
    assert_eq!(Vec::from_iter(bills.try_take_texts(1).unwrap().iter()), ["20261231-82"]);
    assert_eq!((bills.try_take_numbers(1), bills.last()), (None, Some(82)));
    assert!(bills.try_take_texts(0).is_none());

    store.pass(60);
    assert!(bills.try_take_texts(1).is_none());
}

#[test]
fn an_ordered_count_has_no_buffer() {
    let store = Store::at(NEW_YEAR);
    let (format, zone) = ("{year}-{n}".into(), "UTC".into());
    let kind = Kind::Dated { format, period: Period::Year, zone, is_ordered: true };
    store.process().create_with("bills", &kind, None).unwrap();
    let processes = [store.process(), store.process()];
    (1..100).for_each(|count| assert_eq!(one(&processes[count % 2]), format!("2026-{count}")));
}

#[test]
fn a_count_is_not_issued_without_its_text() {
    let process = daily("UTC", NEW_YEAR).process();
    let bills = process.open("bills").unwrap();
    assert_eq!(bills.try_take(1), None);
    for refused in [bills.take(1), process.take_unbuffered("bills", 1)] {
        assert!(refused.unwrap_err().to_string().contains("repeat each day"));
    }
    assert_eq!(one(&process), "20261231-1");
}

#[test]
fn formats_that_could_repeat_and_other_bad_settings_are_refused() {
    let store = Store::at(NEW_YEAR);
    let refusal = |options, kind| {
        store.process_with(options).create_with("bills", &kind, None).unwrap_err().to_string()
    };
    for (format, period, words) in [
        ("INV-{n}", Period::Year, "would repeat"),
        ("{year}{month}-{n}", Period::Day, "would repeat"),
        ("INV-{year}-{n:05}", Period::Day, "--per year"),
        ("{month}{day}-{n}", Period::Day, "would repeat"),
        ("{year}{month}{day}-{n}", Period::Month, "has {day}, but the sequence counts per month"),
        ("{yy}{month}{day}-{n}", Period::Day, "unknown placeholder {yy}"),
        ("{date}{n}{n}", Period::Day, "more than one counter"),
        ("{{date}}{n}", Period::Day, "unknown placeholder {{date}"),
        ("{date}", Period::Day, "needs a count"),
        ("{date}{n:5}", Period::Day, "needs a count"),
        ("{date}\n{n}", Period::Day, "no control character"),
    ] {
        let message = refusal(Options::new(), kind(format, period, "UTC"));
        assert!(message.contains(words), "{message}");
    }
    let daily = |zone| kind("{date}{n}", Period::Day, zone);
    assert!(refusal(Options::new(), daily("Mars/Base")).contains("no time zone 'Mars/Base'"));
    assert!(refusal(Options::new().stride(Stride::ODD), daily("UTC")).contains("another prefix"));
}
