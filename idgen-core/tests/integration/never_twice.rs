//! Tests that no id repeats, with any clock, any mix of calls, and any number of successive holders
//! of a node id.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use idgen_core::clock::Ticks;
use idgen_core::generator::{Builder, Generator, Lane, Laned, Shared};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Id, IdScheme, Stall, Timebase, UnixTime, Window};
use proptest::prelude::*;

/// A small scheme whose limits a test can reach: 64 ticks, 2 nodes, 256 ids a tick. A `Lane`
/// reserves 4 ids at once.
#[derive(Debug)]
enum Tiny {}

impl IdScheme for Tiny {
    type Word = u64;
    const NAME: &'static str = "tiny";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 49),
            Field::new(Kind::Tick, 6),
            Field::new(Kind::Node, 1),
            Field::new(Kind::Sequence, 8),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

const LAST_TICK: u64 = 63;
const IDS_PER_TICK: u64 = 256;
const DRIFT: u64 = 4;

/// A clock that the test sets. Waiting does not move it.
#[derive(Clone, Default)]
struct Script(Arc<AtomicU64>);

impl Ticks for Script {
    fn now(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Each third tick is not cached, as if the ticker thread slept.
    fn peek(&self) -> u64 {
        if self.now() % 3 == 2 { u64::MAX } else { self.now() }
    }

    fn unchanged_tick(&self) -> Option<u64> {
        (self.peek() == u64::MAX).then(|| self.now())
    }

    fn wait_for(&self, _: u64, at_most: Duration) -> Duration {
        at_most
    }
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The clock shows this tick.
    Clock(u64),
    /// The node's next window goes to this holder.
    Grant { holder: usize, length: u64 },
    /// The holder loses its window. This happens to a generator in a child process after a fork.
    Revoke { holder: usize },
    /// The holder crashes. A new holder starts in its place, without a window.
    Crash { holder: usize },
    /// The holder is asked for ids with this kind of call.
    Ask { holder: usize, call: Call, count: usize },
}

#[derive(Clone, Copy, Debug)]
enum Call {
    Try,
    Wait,
    TryFill,
    Batch,
    Lane(usize),
}

const HOLDERS: usize = 4;
const LANES: usize = 2;

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let holder = 0..HOLDERS;
    let call = prop_oneof![
        3 => Just(Call::Try),
        1 => Just(Call::Wait),
        2 => Just(Call::TryFill),
        2 => Just(Call::Batch),
        3 => (0..LANES).prop_map(Call::Lane),
    ];
    let step = prop_oneof![
        3 => (0..LAST_TICK + 8).prop_map(Step::Clock),
        2 => (holder.clone(), 1..6_u64).prop_map(|(holder, length)| Step::Grant { holder, length }),
        1 => holder.clone().prop_map(|holder| Step::Revoke { holder }),
        1 => holder.clone().prop_map(|holder| Step::Crash { holder }),
        8 => (holder, call, prop_oneof![4 => 1..12_usize, 1 => 1..1_500_usize])
            .prop_map(|(holder, call, count)| Step::Ask { holder, call, count }),
    ];
    proptest::collection::vec(step, 1..120)
}

type SharedTiny = Arc<Shared<Tiny, Script>>;

/// The generator of a holder: a `Shared` with separate `Lane` handles, or a `Laned`.
enum AnyGenerator {
    Shared(SharedTiny, Vec<Lane<SharedTiny, Tiny, Script>>),
    Laned(Box<Laned<Tiny, Script>>),
}

struct Holder {
    node: u64,
    generator: AnyGenerator,
    windows: Vec<Window>,
    /// The last id that was issued, to check that ids increase. Key 0 is for the generator itself,
    /// and each lane has a key of its own.
    last: HashMap<usize, Id<Tiny>>,
}

impl Holder {
    /// Creates holder `number`. Holders 0 and 2 take turns with node id 0, and holders 1 and 3 with
    /// node id 1. Holders 0 and 1 have `Shared` generators, and the others have `Laned` generators.
    fn new(number: usize, script: &Script) -> Self {
        let node = (number % 2) as u64;
        let builder = Builder::<Tiny>::over(script.clone())
            .node(node)
            .max_drift(Duration::from_millis(DRIFT))
            .max_wait(Duration::from_millis(3))
            .no_window();
        let generator = if number < 2 {
            let shared = Arc::new(builder.shared().unwrap());
            let lanes = (0..LANES).map(|_| Lane::over(Arc::clone(&shared))).collect();
            AnyGenerator::Shared(shared, lanes)
        } else {
            AnyGenerator::Laned(Box::new(builder.laned().unwrap()))
        };
        Self { node, generator, windows: Vec::new(), last: HashMap::new() }
    }

    fn grant(&mut self, window: Window) {
        match &self.generator {
            AnyGenerator::Shared(shared, _) => shared.line().grant(window).unwrap(),
            AnyGenerator::Laned(laned) => laned.line().grant(window).unwrap(),
        }
        self.windows.push(window);
    }

    fn revoke(&mut self) {
        match &self.generator {
            AnyGenerator::Shared(shared, _) => shared.line().revoke(),
            AnyGenerator::Laned(laned) => laned.line().revoke(),
        }
    }

    /// The ids that a call yields, and their key in `last`: 0 for the generator itself, or the
    /// lane's number plus 1.
    fn ask(&mut self, call: Call, count: usize) -> (Vec<Id<Tiny>>, usize) {
        match (&mut self.generator, call) {
            (AnyGenerator::Shared(_, lanes), Call::Lane(lane)) => {
                let ids = (0..count).map_while(|_| lanes[lane].try_generate().ok()).collect();
                (ids, lane + 1)
            }
            (AnyGenerator::Shared(shared, _), call) => (ask(&**shared, call, count), 0),
            (AnyGenerator::Laned(laned), call) => (ask(&**laned, call, count), 0),
        }
    }
}

fn ask(ids: &impl Generator<Scheme = Tiny>, call: Call, count: usize) -> Vec<Id<Tiny>> {
    let mut out = vec![Id::from_word(0).unwrap(); count];
    match call {
        Call::Try | Call::Lane(_) => (0..count).map_while(|_| ids.try_generate().ok()).collect(),
        Call::Wait => (0..count).map_while(|_| ids.generate().ok()).collect(),
        Call::TryFill => {
            let filled = ids.try_fill(&mut out).unwrap_or(0);
            out.truncate(filled);
            out
        }
        Call::Batch => {
            let filled = ids.fill(&mut out).map_or_else(|failed| failed.filled, |()| count);
            out.truncate(filled);
            out
        }
    }
}

/// Plays the steps, and checks every id that they yield. Returns how many ids each `Ask` got.
///
/// A call that gets no id is no failure here, because many steps rightly stall a generator.
fn play(steps: Vec<Step>) -> Result<Vec<usize>, TestCaseError> {
    let script = Script::default();
    let mut holders: Vec<_> = (0..HOLDERS).map(|number| Holder::new(number, &script)).collect();
    let mut high_water_mark = [0; 2];
    let mut seen = HashSet::new();
    let mut counts = Vec::new();

    for step in steps {
        match step {
            Step::Clock(tick) => script.0.store(tick, Ordering::Relaxed),
            Step::Grant { holder, length } => {
                let mark = &mut high_water_mark[holder % 2];
                let start = script.now().max(*mark);
                if start <= LAST_TICK {
                    *mark = start + length;
                    holders[holder].grant(Window::new(start, start + length).unwrap());
                }
            }
            Step::Revoke { holder } => holders[holder].revoke(),
            Step::Crash { holder } => holders[holder] = Holder::new(holder, &script),
            Step::Ask { holder, call, count } => {
                let holder = &mut holders[holder];
                let (ids, order) = holder.ask(call, count);
                counts.push(ids.len());

                for id in ids {
                    prop_assert!(seen.insert(id), "{id:?} was issued twice");
                    prop_assert_eq!(id.node(), holder.node);
                    prop_assert!(id.tick() <= script.now() + DRIFT, "{id:?} is past the drift");

                    let in_window =
                        |window: &Window| (window.start()..window.end()).contains(&id.tick());
                    prop_assert!(holder.windows.iter().any(in_window), "{id:?} has no window");

                    let last = holder.last.insert(order, id);
                    prop_assert!(last < Some(id), "{id:?} came after {last:?}");
                }
            }
        }
    }
    Ok(counts)
}

/// The property below would also hold for a generator that never issues an id. In this fixed
/// schedule, each call must get all of its ids while its holder has a window, and none otherwise.
#[test]
fn every_call_gets_ids_exactly_while_its_holder_has_a_window() {
    const COUNT: usize = 10;
    const CALLS: [Call; 5] = [Call::Try, Call::Wait, Call::TryFill, Call::Batch, Call::Lane(0)];

    for holder in 0..HOLDERS {
        let grant = Step::Grant { holder, length: 2 };
        let stages = [
            (Step::Clock(10), 0),
            (grant, COUNT),
            (Step::Clock(9), COUNT), // back, but within the drift
            (Step::Clock(12), 0),    // past the window
            (grant, COUNT),
            (Step::Revoke { holder }, 0),
            (grant, COUNT),
            (Step::Crash { holder }, 0),
            (grant, COUNT), // starts at tick 16, the last one within the drift
        ];

        let mut steps = Vec::new();
        let mut expected = Vec::new();
        for (step, count) in stages {
            steps.push(step);
            steps.extend(CALLS.map(|call| Step::Ask { holder, call, count: COUNT }));
            expected.extend([count; CALLS.len()]);
        }

        assert_eq!(play(steps).unwrap(), expected, "holder {holder}");
    }
}

/// Likewise, the property of static node ids would hold if no restarted generator issued an id.
#[test]
fn a_restarted_static_node_issues_ids_above_its_earlier_ones() {
    let script = Script::default();
    let mut last = None;
    for start in [10, 11, 12] {
        script.0.store(start, Ordering::Relaxed);
        let builder = Builder::<Tiny>::over(script.clone()).node(1);
        let ids = builder.max_drift(Duration::from_millis(DRIFT)).shared().unwrap();

        // The builder has waited for the next tick, but waiting does not move this clock.
        script.0.store(start + 1, Ordering::Relaxed);
        for _ in 0..IDS_PER_TICK {
            let id = Some(ids.try_generate().unwrap());
            assert!(last < id, "{id:?} came after {last:?}");
            last = id;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, ..ProptestConfig::default() })]

    #[test]
    fn prop_no_id_repeats_and_each_order_holds(steps in steps()) {
        play(steps)?;
    }

    /// Runs several generators with the same static node id in turn, and checks that no id repeats.
    /// The clock jumps both ways while a generator runs, but is never set back across a restart.
    #[test]
    fn prop_restarts_of_a_static_node_repeat_nothing(
        lives in proptest::collection::vec(
            (0..6_u64, proptest::collection::vec((0..3_u64, 1..2_000_usize), 0..6)),
            1..5,
        ),
    ) {
        let script = Script::default();
        let mut seen = HashSet::new();
        let mut latest = 0;
        for (pause, asks) in lives {
            script.0.store(latest + pause, Ordering::Relaxed);
            let built = Builder::<Tiny>::over(script.clone())
                .node(1)
                .max_drift(Duration::from_millis(DRIFT))
                .shared();
            let Ok(ids) = built else { break }; // the layout's end
            for (back, count) in asks {
                let now = script.now();
                script.0.store((now + 2).saturating_sub(back), Ordering::Relaxed);
                latest = latest.max(script.now());
                for _ in 0..count {
                    if let Ok(id) = ids.try_generate() {
                        prop_assert!(seen.insert(id), "{id:?} was issued twice");
                    }
                }
            }
        }
    }
}

fn tiny(script: &Script) -> Shared<Tiny, Script> {
    Builder::<Tiny>::over(script.clone())
        .node(1)
        .max_drift(Duration::from_millis(DRIFT))
        .window(Window::new(0, 1_000).unwrap())
        .shared()
        .unwrap()
}

#[test]
fn an_exhausted_sequence_borrows_up_to_the_drift_and_names_the_retry_tick() {
    let script = Script::default();
    let ids = tiny(&script);
    for expected in 0..(DRIFT + 1) * IDS_PER_TICK {
        let id = ids.try_generate().unwrap();
        assert_eq!((id.tick(), id.sequence()), (expected / IDS_PER_TICK, expected % IDS_PER_TICK));
    }
    let stall = ids.try_generate().unwrap_err();
    assert_eq!(stall, Stall::SequenceExhausted { now: 0, last: DRIFT, retry: 1 });
    script.0.store(1, Ordering::Relaxed);
    assert_eq!(ids.try_generate().unwrap().tick(), DRIFT + 1);
}

#[test]
fn after_a_regression_ids_continue_from_the_last_one_up_to_the_drift() {
    let script = Script::default();
    let ids = tiny(&script);
    script.0.store(20, Ordering::Relaxed);
    let before = ids.try_generate().unwrap();
    script.0.store(18, Ordering::Relaxed);
    let after = ids.try_generate().unwrap();
    assert!(before < after && after.tick() == 20);
    script.0.store(10, Ordering::Relaxed);
    let stall = ids.try_generate().unwrap_err();
    assert_eq!(stall, Stall::ClockRegressed { now: 10, last: 20, retry: 16 });
    let error = ids.generate().unwrap_err();
    assert!(error.is_clock_skew(), "{error}");
    assert!(error.to_string().contains("chronyc tracking"), "{error}");
    script.0.store(16, Ordering::Relaxed);
    assert_eq!(ids.try_generate().unwrap().word(), after.word() + 1, "a position was lost");
}

#[test]
fn the_layouts_end_is_a_permanent_error() {
    let script = Script::default();
    let ids = tiny(&script);
    script.0.store(LAST_TICK, Ordering::Relaxed);
    for _ in 0..IDS_PER_TICK {
        assert_eq!(ids.try_generate().unwrap().tick(), LAST_TICK);
    }
    for now in [LAST_TICK, LAST_TICK + 1, u64::MAX, 0] {
        script.0.store(now, Ordering::Relaxed);
        assert_eq!(ids.try_generate(), Err(Stall::LayoutEnded { now, last: LAST_TICK }));
        assert!(ids.generate().unwrap_err().is_layout_ended());
    }
    let late = Builder::<Tiny>::over(script.clone()).node(1);
    script.0.store(LAST_TICK + 1, Ordering::Relaxed);
    let error = late.shared().unwrap_err();
    assert!(error.to_string().contains("starts past tick 63, the layout's last"), "{error}");
}

#[test]
fn polling_a_stalled_line_does_not_move_it() {
    let script = Script::default();
    let ids = tiny(&script);
    while ids.try_generate().is_ok() {}
    for _ in 0..100_000 {
        assert!(ids.try_generate().is_err());
        assert!(ids.lane().try_generate().is_err());
    }
    script.0.store(1, Ordering::Relaxed);
    let id = ids.try_generate().unwrap();
    assert_eq!((id.tick(), id.sequence()), (DRIFT + 1, 0));
}

#[test]
fn a_failed_batch_reports_how_many_ids_it_holds() {
    let script = Script::default();
    let ids = tiny(&script);
    let mut out = [Id::from_word(0).unwrap(); 3_000];
    let failed = ids.fill(&mut out).unwrap_err();
    assert_eq!((failed.filled, failed.asked), (1_280, 3_000));
    assert!(failed.error.is_sequence_overflow());
    assert!(out[..1_280].windows(2).all(|pair| pair[0] < pair[1]));
    let error = failed.to_string();
    assert!(
        error.starts_with("1280 of 3000 ids were issued, then: tiny: sequence exhausted"),
        "{error}"
    );
}

#[test]
fn windows_must_not_overlap() {
    let script = Script::default();
    let ids = tiny(&script);
    let overlapping = Window::new(63, 70).unwrap();
    let error = ids.line().grant(overlapping).unwrap_err();
    assert!(error.to_string().contains("windows of a node must be disjoint"), "{error}");
    assert!(ids.line().grant(Window::new(70, 80).unwrap()).is_err(), "past the layout's end");
}

#[test]
fn threads_share_a_generator_and_get_no_id_twice() {
    let script = Script::default();
    let shared = tiny(&script);
    let laned = Builder::<Tiny>::over(script.clone()).node(0).no_window().laned().unwrap();
    laned.line().grant(Window::new(0, 64).unwrap()).unwrap();
    let collect = |ids: &dyn Fn() -> Option<Id<Tiny>>| {
        let mut got = Vec::new();
        while script.now() < LAST_TICK + 1 {
            match ids() {
                Some(id) => got.push(id),
                None => std::thread::yield_now(),
            }
        }
        assert!(got.windows(2).all(|pair| pair[0] < pair[1]), "a thread got ids out of order");
        got
    };
    let all: Vec<_> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..4)
            .map(|number| {
                let shared = &shared;
                let laned = &laned;
                scope.spawn(move || match number % 2 {
                    0 => collect(&|| shared.try_generate().ok()),
                    _ => collect(&|| laned.try_generate().ok()),
                })
            })
            .collect();
        for tick in 0..=LAST_TICK + 1 {
            script.0.store(tick, Ordering::Relaxed);
            std::thread::yield_now();
        }
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    let distinct: HashSet<_> = all.iter().collect();
    assert_eq!(distinct.len(), all.len());
}
