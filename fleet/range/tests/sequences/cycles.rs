//! Cycles, on scripted clocks.

use core::time::Duration;
use std::collections::HashMap;
use std::sync::Arc;

use idgen_core::clock::Clock;
use idgen_range::{Error, Kind, Loss, Options, Sequences, State, Stride};
use proptest::prelude::*;

use crate::scripted::Store;

const START: i64 = 1_800_000_000;
const WAIT: Duration = Duration::from_secs(60);

fn kind(high: u64) -> Kind {
    Kind::Cycle { low: 1, high, reuse_after: WAIT }
}

fn store_with(high: u64) -> Arc<Store> {
    let store = Store::at(START);
    store.process().create_with("codes", &kind(high), None).unwrap();
    store
}

fn take(process: &Sequences, count: u64) -> Result<u64, Error> {
    // The language packages first try the buffer.
    let codes = process.open("codes")?;
    Ok(codes.try_take_numbers(count).map_or_else(|| codes.take(count), Ok)?.first)
}

#[track_caller]
fn wait_of(refused: Result<u64, Error>) -> u64 {
    match refused {
        Err(Error::NoneFree { wait, .. }) => wait.as_secs(),
        other => panic!("{other:?}"),
    }
}

#[derive(Clone, Debug)]
enum Step {
    /// A process takes this many sixteenths of the cycle, or else one number.
    Take(usize, u64),
    /// A process takes numbers as soon as the store says that they are free.
    TakeWhenFree(usize, u64),
    Pass(u64),
    ClockError(i64),
    SlowAnswer(u64),
    Crash(usize),
    Close(usize),
    Backup,
    /// The store goes back to the backup. An operator then sets a number, or resumes.
    Lose(Option<u64>),
    Move,
}

fn step() -> impl Strategy<Value = Step> {
    let taker = || (0..3_usize, prop_oneof![Just(0), 0..=16_u64]);
    prop_oneof![
        12 => taker().prop_map(|(process, size)| Step::Take(process, size)),
        8 => taker().prop_map(|(process, size)| Step::TakeWhenFree(process, size)),
        6 => prop_oneof![0..2_000_u64, 9_000..11_000_u64, 0..80_000_u64].prop_map(Step::Pass),
        4 => prop_oneof![Just(-1_000), Just(1_000)].prop_map(Step::ClockError),
        2 => prop_oneof![9_000..11_000_u64, 0..80_000_u64].prop_map(Step::SlowAnswer),
        1 => (0..3_usize).prop_map(Step::Crash),
        1 => (0..3_usize).prop_map(Step::Close),
        1 => Just(Step::Backup),
        1 => any::<Option<u64>>().prop_map(Step::Lose),
        1 => Just(Step::Move),
    ]
}

proptest! {
    #[test]
    fn prop_no_number_returns_early(
        high in prop_oneof![1..40_u64, 64..200_u64],
        steps in prop::collection::vec(step(), 1..80),
    ) {
        let mut store = store_with(high);
        let mut processes = [(); 3].map(|()| store.process());
        let (mut backup, mut issued) = (store.state().records.clone(), HashMap::new());
        for step in steps {
            match step {
                Step::Take(process, size) | Step::TakeWhenFree(process, size) => {
                    let count = (high * size / 16).max(1);
                    let mut taken = take(&processes[process], count);
                    if let (Step::TakeWhenFree(..), Err(Error::NoneFree { wait, .. })) = (step, &taken) {
                        store.clock.advance(*wait);
                        taken = take(&processes[process], count);
                        prop_assert!(!matches!(taken, Err(Error::NoneFree { .. })), "{taken:?}");
                    }
                    let now = store.clock.monotonic();
                    for number in taken.into_iter().flat_map(|first| first..first + count) {
                        prop_assert!((1..=high).contains(&number));
                        let age = issued.insert(number, now).map(|last| now.saturating_sub(last));
                        prop_assert!(age.is_none_or(|age| age >= WAIT), "{number} after {age:?}");
                    }
                }
                Step::Pass(millis) => store.clock.advance(Duration::from_millis(millis)),
                Step::ClockError(millis) => store.state().error_millis = millis,
                Step::SlowAnswer(millis) => store.state().delay = Duration::from_millis(millis),
                Step::Crash(process) => processes[process] = store.process(),
                Step::Close(process) => drop(processes[process].close()),
                Step::Backup => backup.clone_from(&store.state().records),
                Step::Lose(next) => {
                    store.fail_over(&backup);
                    // A refusal leaves the cycle stopped, which is safe too.
                    drop(match next {
                        Some(next) => store.process().set_next("codes", next % high + 1),
                        None => store.process().resume().map(drop),
                    });
                }
                Step::Move => {
                    let next = store.sibling();
                    store.move_to(&next).unwrap();
                    store = next;
                    backup.clone_from(&store.state().records);
                    // The third process keeps its buffer, and never follows.
                    processes[..2].fill_with(|| store.process());
                }
            }
        }
    }
}

/// The worst case: the clock is behind at the grant and ahead later, and the number is issued last.
#[test]
fn the_wait_counts_from_the_expiry_of_a_buffer() {
    let store = store_with(640);
    let process = store.process();
    store.clock.advance(Duration::from_millis(999));
    store.state().error_millis = -1_000;
    assert_eq!([630, 1].map(|count| take(&process, count).unwrap()), [1, 631]);
    store.clock.advance(Duration::from_millis(9_999));
    let writes = store.state().writes;
    assert_eq!((take(&process, 9).unwrap(), store.state().writes), (632, writes));

    store.state().error_millis = 1_000;
    store.clock.advance(WAIT - Duration::from_millis(1));
    assert!(wait_of(take(&process, 640)) > 0);
}

#[test]
fn the_error_says_when_a_number_is_free() {
    let store = store_with(4);
    let process = store.process();
    assert_eq!([(); 4].map(|()| take(&process, 1).unwrap()), [1, 2, 3, 4]);
    let message = take(&process, 1).unwrap_err().to_string();
    assert!(message.contains("until 2027-01-15T08:01:14") && message.ends_with("74s"), "{message}");
    let status = process.status("codes").unwrap();
    assert_eq!((status.state, status.next, status.runway), (State::Exhausted, 1, None));
    store.pass(73);
    assert_eq!(wait_of(take(&process, 1)), 1);
    store.pass(1);
    assert_eq!(take(&process, 1).unwrap(), 1);
    assert!(matches!(take(&process, 5), Err(Error::BadValue { .. })));
    assert_eq!(process.status("codes").unwrap().state, State::Ready);
}

#[test]
fn a_quiet_process_wastes_no_number_and_a_busy_one_seldom_writes() {
    let store = store_with(999_999);
    let process = store.process();
    for number in 1..100 {
        assert_eq!(take(&process, 1).unwrap(), number);
        store.pass(20);
    }
    let before = store.state().writes;
    assert!((0..10_000).all(|_| take(&process, 1).is_ok()));
    assert!(store.state().writes - before < 100);

    let codes = process.open("codes").unwrap();
    assert_eq!(codes.try_take_numbers(1).map(|run| run.first), Some(10_100));
    store.pass(20);
    assert_eq!(codes.try_take_numbers(1), None);
}

#[test]
fn a_clock_that_steps_back_for_a_while_shortens_no_wait() {
    let store = store_with(2);
    let process = store.process();
    take(&process, 1).unwrap();
    store.state().error_millis = -3_600_000;
    take(&process, 1).unwrap();
    store.state().error_millis = 0;
    assert_eq!(wait_of(take(&process, 2)), 74);
    assert_eq!(store.state().records.values().filter(|it| it.contains("1799996400")).count(), 0);
}

#[test]
fn only_a_declaration_that_nothing_was_lost_spares_the_wait() {
    let store = store_with(99);
    let restart = || store.state().incarnation += 1;
    assert_eq!(take(&store.process(), 2).unwrap(), 1);
    restart();
    assert!(matches!(take(&store.process(), 1), Err(Error::Stopped { .. })));
    store.process().declare_nothing_lost().unwrap();
    assert_eq!(take(&store.process(), 1).unwrap(), 3);
    restart();
    store.process().resume().unwrap();
    assert_eq!(wait_of(take(&store.process(), 1)), 74);
}

#[test]
fn a_lost_record_is_set_with_its_kind_and_waits() {
    let store = store_with(99);
    let witness = store.process();
    (0..3).for_each(|_| (take(&witness, 99).unwrap(), store.pass(74)).1);
    store.state().records.clear();
    store.process().set_next_with("codes", &kind(99), 7).unwrap();
    store.pass(wait_of(take(&witness, 1)));
    assert_eq!(take(&witness, 1).unwrap(), 7);
}

#[test]
fn a_witness_restores_the_kind_of_a_record_that_came_back_plain() {
    let store = store_with(99);
    let witness = store.process();
    take(&witness, 1).unwrap();
    store.state().records.clear();
    store.process().set_next("codes", 500).unwrap();
    assert!(matches!(take(&witness, 1), Err(Error::Stopped { loss: Loss::Forgotten, .. })));
    store.process().set_next("codes", 1).unwrap();
    assert_eq!(wait_of(take(&store.process(), 1)), 74);
}

#[test]
fn a_move_merges_the_waits_of_equal_cycles_and_refuses_other_kinds() {
    let from = store_with(160);
    let (to, other) = (from.sibling(), from.sibling());
    other.process().create("codes", 1).unwrap();
    assert!(from.move_to(&other).unwrap_err().to_string().contains("plain in the target"));

    to.process().create_with("codes", &kind(160), None).unwrap();
    take(&from.process(), 5).unwrap();
    take(&to.process(), 160).unwrap();
    to.pass(74);
    take(&to.process(), 2).unwrap();
    take(&from.process(), 1).unwrap();
    from.move_to(&to).unwrap();
    assert_eq!(wait_of(take(&to.process(), 1)), 74);
}

#[test]
fn settings_that_make_no_sense_are_refused() {
    let store = store_with(99);
    let create = |options, name: &str, kind: &Kind, first| {
        store.process_with(options).create_with(name, kind, first).unwrap_err().to_string()
    };
    let (usual, odd) = (Options::new(), Options::new().stride(Stride::ODD));
    for (message, words) in [
        (create(odd, "a", &kind(9), None), "give each site a cycle"),
        (create(usual.limit(5), "a", &kind(9), None), "the cycle ends at 9"),
        (create(usual, "a", &kind(9), Some(10)), "choose one from 1 to 9"),
        (create(usual, "a", &kind(0), None), "must have 1 to"),
        (create(usual, &"\"".repeat(101), &kind(9), None), "counts twice"),
        (Kind::cycle("1..9", Duration::ZERO).unwrap_err().to_string(), "whole seconds"),
        (store.process().set_next_with("codes", &kind(9), 1).unwrap_err().to_string(), "its kind"),
    ] {
        assert!(message.contains(words), "{message}");
    }
    // A process with a stride for its plain sequences still uses a cycle.
    assert_eq!(take(&store.process_with(odd), 2).unwrap(), 1);
}
