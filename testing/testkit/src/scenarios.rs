//! Named schedules, each with one typical fault.
//!
//! A generator rejects ticks outside its window, and that check hides most other mistakes about the
//! clock. So each clock fault also needs a schedule in which the clock stays in the window.

use idgen_core::Scheme;

use crate::schedule::Limits;
use crate::{Call, Event, Schedule};

/// How many times a stalled generator is called again.
const MANY_POLLS: usize = 100_000;

/// The most ids that a schedule takes to fill one tick.
pub(crate) const MAX_IDS_TO_FILL: u128 = 1 << 20;

/// All named schedules that apply to the scheme.
///
/// If a tick has room for more than 2^17 ids, the schedules that exhaust many ticks would take
/// too long for a test. One schedule then fills a single tick, up to [`MAX_IDS_TO_FILL`].
pub(crate) fn scenarios(scheme: &Scheme, block_bits: u32) -> Vec<Schedule> {
    let limits = Limits::for_scheme(scheme, block_bits);
    let mut all = vec![
        schedule(&limits, "steady clock", 1_000, steady()),
        schedule(&limits, "another node id", 1_000, steady()),
        schedule(&limits, "small steps back", 1_000, small_steps_back(&limits)),
        schedule(&limits, "steps back inside the window", u64::MAX, steps_back_inside(&limits)),
        schedule(&limits, "a large step back", 1_000, large_step_back(limits.hour)),
        schedule(&limits, "steps forward", u64::MAX, steps_forward(&limits)),
        schedule(&limits, "crashes, the clock set back", 10, crashes(&limits)),
        schedule(&limits, "a window that has ended", 10, window_over()),
        schedule(&limits, "clock past the layout's end", u64::MAX, clock_past_the_end(&limits)),
    ];
    all[1].node = limits.node(1);

    if limits.can_exhaust(1) {
        all.extend([
            schedule(&limits, "exhausted sequence", 1_000, exhausted(&limits)),
            schedule(&limits, "frozen clock", 1_000, frozen()),
            schedule(&limits, "polled while stalled", 1_000, polled(&limits)),
            schedule(&limits, "an exhausted window", 2, window_used_up()),
        ]);
        let mut end = schedule(&limits, "the layout's last tick", u64::MAX, layout_used_up());
        end.start_tick = limits.end_tick.saturating_sub(2);
        all.push(end);
    } else if limits.per_tick <= MAX_IDS_TO_FILL {
        let one_too_many = usize::try_from(limits.per_tick + 1).unwrap_or(0);
        let events = vec![Event::Freeze, Event::Call(Call::Fill, one_too_many)];
        all.push(Schedule {
            max_drift_ticks: 0,
            ..schedule(&limits, "a full tick", 1_000, events)
        });
    }
    all
}

fn schedule(limits: &Limits, name: &str, window_ticks: u64, events: Vec<Event>) -> Schedule {
    Schedule {
        name: name.into(),
        start_tick: limits.middle(),
        window_ticks,
        max_drift_ticks: limits.drift,
        node: limits.node(2),
        events,
    }
}

/// Calls of every kind in each of many ticks.
fn steady() -> Vec<Event> {
    let tick = Call::ALL.into_iter().map(|call| Event::Call(call, 9));
    let tick: Vec<_> = tick.chain([Event::Poll(5), Event::Advance(1)]).collect();
    tick.repeat(20)
}

/// When a tick's sequence numbers are used up, the generator must continue in the next tick, even
/// before the clock gets there. It may run ahead of the clock by the allowed drift, and must then
/// stall.
fn exhausted(limits: &Limits) -> Vec<Event> {
    let mut events = Vec::new();
    for _ in 0..2 {
        events.extend([
            Event::Exhaust,
            Event::Poll(10),
            Event::Advance(1),
            Event::Call(Call::TryGenerate, 1),
            Event::Exhaust,
            Event::Call(Call::Generate, 2),
            Event::Call(Call::TryFill, 100),
        ]);
    }
    if limits.can_exhaust(8) {
        let several_ticks = usize::try_from(3 * limits.per_tick).unwrap_or(0);
        events.extend([
            Event::Call(Call::Fill, several_ticks),
            Event::Call(Call::Batch, several_ticks),
            Event::Call(Call::Generate, 1),
        ]);
    }
    events
}

/// The clock stands still, so a call that waits for the next tick must give up with an error. If a
/// call fails in the middle of a batch, it must report how many ids it had already made.
fn frozen() -> Vec<Event> {
    vec![
        Event::Freeze,
        Event::Call(Call::Generate, 10),
        Event::Exhaust,
        Event::Call(Call::Generate, 2),
        Event::Call(Call::Fill, 10),
        Event::Call(Call::Batch, 10),
        Event::Call(Call::Fill, 0),
        Event::Call(Call::TryFill, 0),
        Event::Advance(1),
        Event::Call(Call::Fill, 1 << 18), // a part of the batch, and then an error
        Event::Advance(1),
        Event::Call(Call::Batch, 1 << 18), // all lost, and then an error
        Event::Advance(2),
        Event::Call(Call::Generate, 10),
        Event::Thaw,
        Event::Call(Call::Generate, 10),
    ]
}

/// If the clock steps back by no more than the allowed drift, the generator continues as before.
fn small_steps_back(limits: &Limits) -> Vec<Event> {
    let mut events = Vec::new();
    for _ in 0..10 {
        events.extend([
            Event::Advance(5),
            Event::Call(Call::TryGenerate, 5),
            Event::Back(limits.drift.max(1)),
            Event::Call(Call::TryGenerate, 5),
            Event::Call(Call::TryFill, 5),
            Event::Call(Call::Generate, 5),
        ]);
    }
    events
}

/// The clock returns to ticks that the generator has used, from every distance. Some generators
/// start over beyond a limit, and others truncate the distance to 32 bits.
fn steps_back_inside(limits: &Limits) -> Vec<Event> {
    let call = Event::Call(Call::TryGenerate, 2);
    let mut events = vec![Event::Freeze, call];

    for distance in limits.distances() {
        // Go forward in parts, so that a mistake about long steps forward does not come first.
        for part in [distance / 3, distance / 3, distance - distance / 3 * 2] {
            events.extend([Event::Advance(part), call]);
        }
        events.extend([Event::Back(distance), call]);
        events.extend(Call::ALL.map(|call| Event::Call(call, 1)));
        // The clock returns to the last used tick, whose sequence must continue where it stopped.
        events.extend([Event::Advance(distance), call, Event::Advance(1), call]);
    }
    events
}

/// The clock steps back to before the window. The generator must stall, and a waiting call
/// must return an error when its time limit is reached. Once the clock has caught up, the generator
/// must continue after its last id.
fn large_step_back(hour: u64) -> Vec<Event> {
    let mut events = vec![Event::Call(Call::TryGenerate, 5)];
    for back in [20, 100, hour] {
        events.extend([
            Event::Back(back),
            Event::Call(Call::TryGenerate, 5),
            Event::Call(Call::Generate, 2),
            Event::Call(Call::Fill, 20),
            Event::Poll(20),
            Event::Freeze,
            Event::Call(Call::Generate, 2),
            Event::Call(Call::Batch, 20),
            Event::Thaw,
            Event::Settle,
            Event::Advance(back.min(900)),
            Event::Call(Call::TryGenerate, 5),
            Event::Call(Call::Fill, 20),
        ]);
    }
    events
}

fn steps_forward(limits: &Limits) -> Vec<Event> {
    let mut events = Vec::new();
    for forward in [2, 100, limits.hour, 24 * limits.hour] {
        events.extend([
            Event::Call(Call::TryGenerate, 5),
            Event::Call(Call::TryFill, 5),
            Event::Advance(forward),
            Event::Call(Call::TryGenerate, 5),
            Event::Back(1),
            Event::Call(Call::Fill, 5),
        ]);
    }
    for distance in limits.distances() {
        events.extend([Event::Advance(1), Event::Call(Call::TryGenerate, 2)]);
        events.extend([Event::Advance(distance), Event::Call(Call::TryGenerate, 2)]);
    }
    events
}

/// Calls a stalled generator many times. These calls must not use up any ids.
fn polled(limits: &Limits) -> Vec<Event> {
    let behind = limits.drift + 50;
    vec![
        Event::Advance(behind), // keeps the step back inside the window
        Event::Exhaust,
        Event::Poll(MANY_POLLS),
        Event::Advance(1),
        Event::Call(Call::TryGenerate, 3),
        Event::Exhaust,
        Event::Back(behind),
        Event::Poll(MANY_POLLS / 10),
        Event::Advance(behind),
        Event::Poll(2), // the last tick is still full
        Event::Advance(1),
        Event::Call(Call::TryGenerate, 3),
        Event::Restart(1),
        Event::Settle,
        Event::Exhaust, // uses up the window
        Event::Poll(MANY_POLLS / 10),
        Event::Restart(1_000),
        Event::Settle,
        Event::Call(Call::TryGenerate, 3),
    ]
}

fn window_over() -> Vec<Event> {
    vec![
        Event::Call(Call::TryGenerate, 5),
        Event::Advance(9),
        Event::Call(Call::TryGenerate, 5),
        Event::Advance(1), // the first tick after the window
        Event::Poll(20),
        Event::Call(Call::Generate, 2),
        Event::Call(Call::Fill, 5),
        Event::Advance(1_000),
        Event::Poll(20),
        Event::Settle, // the clock is corrected
        Event::Advance(9),
        Event::Call(Call::TryGenerate, 5),
    ]
}

/// The generator reaches the end of its window in two ways: by running ahead of the clock, and in
/// the middle of a long batch.
fn window_used_up() -> Vec<Event> {
    vec![
        Event::Exhaust,
        Event::Advance(1),
        Event::Exhaust,
        Event::Poll(20),
        Event::Call(Call::Generate, 1),
        Event::Call(Call::Fill, 5),
        Event::Restart(2),
        Event::Settle,
        Event::Call(Call::Batch, 1 << 18),
        Event::Settle,
        Event::Poll(20),
        Event::Restart(2),
        Event::Settle,
        Event::Call(Call::Fill, 1 << 18),
        Event::Back(1_000),
        Event::Poll(20),
    ]
}

/// A generator crashes and restarts with the same node id several times. Each time, the clock is
/// set back by a different amount.
fn crashes(limits: &Limits) -> Vec<Event> {
    let mut events = Vec::new();
    for back in [0, 1, 5, 100, limits.hour] {
        events.extend([
            Event::Call(Call::TryGenerate, 20),
            Event::Call(Call::TryFill, 20),
            Event::Back(back),
            Event::Restart(10),
            Event::Call(Call::TryGenerate, 20), // ahead of the clock, or a stall
            Event::Call(Call::Generate, 2),
            Event::Settle,
            Event::Call(Call::TryGenerate, 20),
            Event::Restart(10), // immediately
            Event::Call(Call::TryFill, 20),
        ]);
    }
    events
}

/// Once the generator has used up the layout's last tick, it must keep failing, whatever the clock
/// shows afterwards.
fn layout_used_up() -> Vec<Event> {
    vec![
        Event::Call(Call::TryGenerate, 3),
        Event::Exhaust,
        Event::Advance(1),
        Event::Exhaust,
        Event::Advance(1),
        Event::Exhaust,
        Event::Poll(1_000),
        Event::Call(Call::Generate, 3),
        Event::Call(Call::Fill, 3),
        Event::Call(Call::Batch, 3),
        Event::Advance(1_000),
        Event::Poll(1_000),
        Event::Jump(u64::MAX),
        Event::Poll(1_000),
        Event::Settle,
        Event::Poll(1_000),
        Event::Back(1_000),
        Event::Call(Call::Generate, 3),
    ]
}

/// A clock that is wrong by years stops the generator only until the clock is corrected.
fn clock_past_the_end(limits: &Limits) -> Vec<Event> {
    vec![
        Event::Call(Call::TryGenerate, 3),
        Event::Jump(limits.end_tick),
        Event::Poll(20),
        Event::Call(Call::Generate, 2),
        Event::Call(Call::Fill, 2),
        Event::Jump(u64::MAX),
        Event::Poll(20),
        Event::Settle,
        Event::Advance(1),
        Event::Call(Call::TryGenerate, 3),
    ]
}
