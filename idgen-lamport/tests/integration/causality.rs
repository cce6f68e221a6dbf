//! Tests causality on random histories of messages: an event has a greater id than all events
//! before it.
//!
//! In each history, processes tick, send, receive, crash and restart. The network loses, repeats
//! and reorders messages. The tests use vector clocks to know which event happened before which. A
//! restarted process continues in its next window (range of ticks), which a simulated store grants.

use core::time::Duration;

use idgen_core::clock::{ClockTicks, ScriptedClock, Timeless};
use idgen_core::generator::{Builder, Shared};
use idgen_core::layout::{Field, Kind, Layout, Parts};
use idgen_core::text::Form;
use idgen_core::{GenerateError, Id, IdScheme, Timebase, UnixTime, Window};
use idgen_lamport::{Hlc, Lamport, LogicalClock, ObserveError};
use idgen_testkit::Oracle;
use proptest::prelude::*;

const PROCESSES: usize = 4;
const NOON: i64 = 1_700_000_000_000;
/// How far clocks may disagree: the paper's ε.
const OFFSET_MILLIS: i64 = 50;

/// The next event of a history.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// A local event of the process.
    Tick(usize),
    Send(usize),
    /// The process receives one of the messages, perhaps again.
    Receive(usize, prop::sample::Index),
    /// The clock of the process jumps forwards or back.
    Jump(usize, i64),
    /// The process loses its memory and continues in its next window.
    Restart(usize),
}

fn history() -> impl Strategy<Value = Vec<Step>> {
    let process = 0..PROCESSES;
    let step = prop_oneof![
        3 => process.clone().prop_map(Step::Tick),
        4 => process.clone().prop_map(Step::Send),
        6 => (process.clone(), any::<prop::sample::Index>()).prop_map(|(p, i)| Step::Receive(p, i)),
        2 => (process.clone(), -30..30_i64).prop_map(|(p, millis)| Step::Jump(p, millis)),
        1 => process.prop_map(Step::Restart),
    ];
    prop::collection::vec(step, 1..80)
}

/// The vector clock of an event. For each process, it counts the events of that process that
/// happened before this event. The event itself is counted too.
type Vector = [u64; PROCESSES];

fn happened_before(one: &Vector, other: &Vector) -> bool {
    one != other && one.iter().zip(other).all(|(one, other)| one <= other)
}

/// All events and messages so far.
struct World<S: IdScheme> {
    oracle: Oracle,
    events: Vec<(Vector, Id<S>)>,
    messages: Vec<(Vector, Id<S>)>,
    known: [Vector; PROCESSES],
}

impl<S: IdScheme> World<S> {
    fn new() -> Self {
        Self {
            oracle: Oracle::unordered(),
            events: Vec::new(),
            messages: Vec::new(),
            known: [[0; PROCESSES]; PROCESSES],
        }
    }

    /// Records an event with this id. The id must be new, and greater than the ids of all events
    /// that happened before this one.
    fn event(&mut self, process: usize, id: Id<S>) {
        self.known[process][process] += 1;
        let vector = self.known[process];
        self.oracle.see(process as u64, id.word().into());
        for (earlier, earlier_id) in &self.events {
            assert!(
                !happened_before(earlier, &vector) || *earlier_id < id,
                "{earlier_id:?} happened before {id:?}"
            );
        }
        self.events.push((vector, id));
    }

    fn send(&mut self, process: usize, id: Id<S>) {
        self.event(process, id);
        self.messages.push((self.known[process], id));
    }

    fn receive(&mut self, process: usize, message: usize) {
        let (vector, _) = self.messages[message];
        for (known, sent) in self.known[process].iter_mut().zip(vector) {
            *known = (*known).max(sent);
        }
    }
}

/// Grants successive windows to each process, as a store would. It records a window's end before it
/// grants the window.
struct WindowStore {
    high_water_mark: [u64; PROCESSES],
}

impl WindowStore {
    fn grant(&mut self, process: usize, at_least: u64, length: u64) -> Window {
        let start = self.high_water_mark[process].max(at_least);
        self.high_water_mark[process] = start + length;
        Window::new(start, start + length).unwrap()
    }
}

proptest! {
    #[test]
    fn prop_lamport_ids_are_in_causal_order(history in history()) {
        let clock = ScriptedClock::at(UnixTime::EPOCH);
        let mut store = WindowStore { high_water_mark: [0; PROCESSES] };
        let mut world = World::<Lamport>::new();
        let start = |process: usize, store: &mut WindowStore| {
            let builder = Builder::<Lamport>::over(Timeless::new(&clock)).max_wait(Duration::ZERO);
            builder.node(process as u64).window(store.grant(process, 0, 5)).shared().unwrap()
        };
        let mut clocks: Vec<_> = (0..PROCESSES).map(|process| start(process, &mut store)).collect();
        // The counters that Lamport's plain algorithm would have. The counters in the ids can be
        // greater, because a restarted clock skips to its next window.
        let mut model = [0_u64; PROCESSES];
        for step in history {
            let tick = |process: usize, store: &mut WindowStore, model: &mut [u64; PROCESSES]| {
                let line = clocks[process].line();
                let id = clocks[process].tick().unwrap_or_else(|error| {
                    assert!(error.is_window_ended(), "{error}");
                    line.grant(store.grant(process, line.next(), 5)).unwrap();
                    clocks[process].tick().unwrap()
                });
                assert!(id.tick() >= model[process], "rules IR1 and IR2");
                model[process] = id.tick() + 1;
                id
            };
            match step {
                Step::Tick(process) => {
                    let id = tick(process, &mut store, &mut model);
                    world.event(process, id);
                }
                Step::Send(process) => {
                    let id = tick(process, &mut store, &mut model);
                    world.send(process, id);
                }
                Step::Receive(process, which) if !world.messages.is_empty() => {
                    let message = which.index(world.messages.len());
                    let sent = world.messages[message].1;
                    clocks[process].observe(sent).unwrap();
                    model[process] = model[process].max(sent.tick() + 1);
                    let id = tick(process, &mut store, &mut model);
                    world.receive(process, message);
                    world.event(process, id);
                }
                Step::Restart(process) => clocks[process] = start(process, &mut store),
                Step::Receive(..) | Step::Jump(..) => {}
            }
        }
    }

    /// The ids of a hybrid logical clock are in causal order, and at most `OFFSET_MILLIS` ahead of
    /// the wall clock. A message whose id is further ahead is refused and changes nothing.
    #[test]
    fn prop_hybrid_ids_are_in_causal_order_and_near_the_clock(history in history()) {
        let walls: Vec<_> =
            (0..PROCESSES).map(|_| ScriptedClock::at(UnixTime::from_millis(NOON))).collect();
        let start = |process: usize| hybrid(&walls[process], process as u64, Window::from_start(0));
        let mut clocks: Vec<_> = (0..PROCESSES).map(start).collect();
        let mut times = [NOON; PROCESSES];
        let mut world = World::<Hlc>::new();
        for step in history {
            let bound = |process: usize, id: Id<Hlc>| {
                let ahead = i64::try_from(id.tick()).unwrap() - times[process];
                assert!((0..=OFFSET_MILLIS).contains(&ahead), "{id:?} is {ahead} ms ahead");
            };
            match step {
                // If the wall clock has jumped far behind the process's own ids, `tick` fails until
                // the wall clock catches up.
                Step::Tick(process) | Step::Send(process) => match clocks[process].tick() {
                    Ok(id) => {
                        bound(process, id);
                        world.send(process, id);
                    }
                    Err(error) => {
                        prop_assert!(error.is_clock_skew() || error.is_sequence_overflow());
                        let next = clocks[process].line().next() >> 16;
                        prop_assert!(next > (times[process] + OFFSET_MILLIS).unsigned_abs());
                    }
                },
                Step::Receive(process, which) if !world.messages.is_empty() => {
                    let message = which.index(world.messages.len());
                    let sent = world.messages[message].1;
                    let ahead = i64::try_from(sent.tick()).unwrap() - times[process];
                    let before = clocks[process].line().next();
                    match clocks[process].observe(sent) {
                        Ok(()) => {
                            prop_assert!(ahead <= OFFSET_MILLIS);
                            if let Ok(id) = clocks[process].tick() {
                                bound(process, id);
                                world.receive(process, message);
                                world.event(process, id);
                            }
                        }
                        Err(error) => {
                            prop_assert!(matches!(error, ObserveError::Ahead { .. }), "{error}");
                            prop_assert!(ahead > OFFSET_MILLIS);
                            prop_assert_eq!(clocks[process].line().next(), before);
                        }
                    }
                }
                Step::Jump(process, millis) => {
                    times[process] += millis;
                    walls[process].set(UnixTime::from_millis(times[process]));
                }
                // Restart the process at the first millisecond that it has not used, as a store
                // would.
                Step::Restart(process) => {
                    let unused = clocks[process].line().next().div_ceil(1 << 16);
                    let window = Window::from_start(unused);
                    clocks[process] = hybrid(&walls[process], process as u64, window);
                }
                Step::Receive(..) => {}
            }
        }
    }

    /// Within one window the clock gives exactly the numbers of Lamport's algorithm.
    #[test]
    fn model_the_line_is_lamports_algorithm(
        events in prop::collection::vec(prop::option::of(0_u64..300), 1..100),
    ) {
        let waits = ScriptedClock::at(UnixTime::EPOCH);
        let builder = Builder::<Lamport>::over(Timeless::new(&waits)).node(1);
        let clock = builder.window(Window::from_start(1)).shared().unwrap();
        let mut counter = 0;
        for message in events {
            if let Some(remote) = message {
                clock.observe(id::<Lamport>(remote, 2)).unwrap();
                counter = counter.max(remote);
            }
            counter += 1;
            prop_assert_eq!(clock.tick().unwrap().tick(), counter);
        }
    }

    /// The hybrid clock gives exactly the same numbers as the algorithm in figure 5 of Kulkarni et
    /// al., *Logical Physical Clocks*.
    #[test]
    fn model_the_line_is_the_papers_algorithm(
        events in prop::collection::vec(
            (-3_i64..6, prop::option::of((-4_i64..5, 0_u64..4))), 1..100,
        ),
    ) {
        let wall = ScriptedClock::at(UnixTime::from_millis(NOON));
        let clock = hybrid(&wall, 1, Window::from_start(0));
        let mut pt = NOON;
        let mut l = 0;
        let mut c = 0;
        for (passed, message) in events {
            pt += passed;
            wall.set(UnixTime::from_millis(pt));
            let before = l;
            if let Some((ahead, c_m)) = message {
                let l_m = pt + ahead;
                let parts = Parts {
                    tick: u64::try_from(l_m).unwrap(), sequence: c_m, node: 9, payload: 0,
                };
                clock.observe(Id::from_parts(parts).unwrap()).unwrap();
                l = before.max(l_m).max(pt);
                c = if l == before && l == l_m {
                    c.max(c_m) + 1
                } else if l == before {
                    c + 1
                } else if l == l_m {
                    c_m + 1
                } else {
                    0
                };
            } else {
                l = before.max(pt);
                c = if l == before { c + 1 } else { 0 };
            }
            let id = clock.tick().unwrap();
            prop_assert_eq!((id.tick(), id.sequence()), (u64::try_from(l).unwrap(), c));
        }
    }
}

fn hybrid(
    wall: &ScriptedClock,
    node: u64,
    window: Window,
) -> Shared<Hlc, ClockTicks<&ScriptedClock>> {
    let builder = Builder::<Hlc>::on(wall).node(node).window(window);
    let offset = Duration::from_millis(OFFSET_MILLIS.unsigned_abs());
    builder.max_drift(offset).max_wait(Duration::ZERO).shared().unwrap()
}

/// A custom hybrid clock in 64 bits.
enum Short {}

impl IdScheme for Short {
    type Word = u64;
    const NAME: &'static str = "short";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Sequence, 12),
            Field::new(Kind::Node, 10),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

/// A generator that owns a block of node ids observes an id. Its next ids must be greater than that
/// id, whichever node id of the block they have.
#[test]
fn a_block_of_a_custom_scheme_continues_after_an_observed_id() {
    let wall = ScriptedClock::at(UnixTime::from_millis(NOON));
    let clock = |node, bits| {
        let builder = Builder::<Short>::on(&wall).window(Window::from_start(0));
        builder.node(node).block(bits).shared().unwrap()
    };
    let block = clock(16, 3);
    let other = clock(99, 0);
    for _ in 0..100 {
        let sent = other.tick().unwrap();
        block.observe(sent).unwrap();
        let received = block.tick().unwrap();
        assert!(sent < received && (16..24).contains(&received.node()));
        assert_eq!(received.sequence(), sent.sequence() + 1, "no other number is skipped");
        other.observe(received).unwrap();
    }
}

#[test]
fn an_id_from_the_far_future_is_refused_and_changes_nothing() {
    let wall = ScriptedClock::at(UnixTime::from_millis(NOON));
    let clock = hybrid(&wall, 1, Window::from_start(0));
    let first = clock.tick().unwrap();
    for millis in [OFFSET_MILLIS + 1, 3_600_000, 1 << 47] {
        let remote = id::<Hlc>(u64::try_from(NOON + millis).unwrap(), 2);
        let error = clock.observe(remote).unwrap_err();
        assert!(matches!(error, ObserveError::Ahead { max_drift: 50, .. }), "{error}");
        assert!(error.to_string().contains("ahead of this clock (now 1700000000000)"), "{error}");
    }
    assert_eq!(clock.tick().unwrap().word(), first.word() + (1 << 64), "the next count");
    // An id just within the bound is accepted.
    let sent = id::<Hlc>(u64::try_from(NOON + OFFSET_MILLIS).unwrap(), 2);
    clock.observe(sent).unwrap();
    assert!(clock.tick().unwrap() > sent);
}

#[test]
fn a_leap_over_much_of_the_line_is_refused() {
    let waits = ScriptedClock::at(UnixTime::EPOCH);
    let builder = Builder::<Lamport>::over(Timeless::new(&waits)).node(1);
    let clock = builder.window(Window::from_start(0)).shared().unwrap();
    let error = clock.observe(id::<Lamport>(u64::MAX >> 11, 2)).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the observed counter 9007199254740991 is 9007199254740991 ahead of this clock (next 0), \
         but the limit is 281474976710656; if the counter is correct, grant the clock a window \
         that starts there",
    );
    assert_eq!(clock.tick().unwrap().tick(), 0);
    clock.observe(id::<Lamport>(1 << 48, 2)).unwrap();
    assert_eq!(clock.tick().unwrap().tick(), (1 << 48) + 1);
}

/// After the last counter value, `tick` must fail instead of wrapping around to 0.
#[test]
fn the_last_counter_is_the_end() {
    let waits = ScriptedClock::at(UnixTime::EPOCH);
    let last = u64::MAX >> 11;
    let builder = Builder::<Lamport>::over(Timeless::new(&waits)).node(1);
    let clock = builder.window(Window::from_start(last - 1)).shared().unwrap();
    clock.observe(id::<Lamport>(last - 1, 2)).unwrap();
    assert_eq!(clock.tick().unwrap().tick(), last);
    assert!(matches!(clock.tick(), Err(GenerateError::LayoutEnded(_))));
    clock.observe(id::<Lamport>(last, 2)).unwrap();
    assert!(matches!(clock.tick(), Err(GenerateError::LayoutEnded(_))));
}

fn id<S: IdScheme>(tick: u64, node: u64) -> Id<S> {
    let parts = Parts { tick, node, ..Default::default() };
    Id::from_parts(parts).unwrap()
}

#[test]
fn a_window_far_ahead_is_blamed_on_the_clock() {
    let clock = ScriptedClock::at(UnixTime::from_millis(NOON));
    let window = Window::from_start(NOON.unsigned_abs() + 10_000);
    let ids = Builder::<Hlc>::on(&clock).node(1).window(window).shared().unwrap();
    let error = idgen_core::generator::Generator::generate(&ids).unwrap_err();
    assert!(error.is_clock_skew(), "{error}");
}
