//! A lane still has a part of its range when another caller makes an id for it.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

use core::time::Duration;
use std::boxed::Box;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use super::Wants;
use crate::clock::Ticks;
use crate::generator::{Builder, Generator, Shared};
use crate::layout::{Field, Kind, Layout};
use crate::text::Form;
use crate::{Id, IdScheme, Timebase, UnixTime, Window};

/// A lane reserves 64 of its ids at once.
enum Plain {}

impl IdScheme for Plain {
    type Word = u64;
    const NAME: &'static str = "plain";
    const LAYOUT: Layout =
        Layout::new(64, &[Field::new(Kind::Tick, 52), Field::new(Kind::Sequence, 12)]);
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

/// A clock that runs a function while a caller waits for it.
struct HookedTicks {
    tick: AtomicU64,
    meanwhile: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl Ticks for HookedTicks {
    fn now(&self) -> u64 {
        self.tick.load(Ordering::Relaxed)
    }

    fn wait_for(&self, _: u64, _: Duration) -> Duration {
        let meanwhile = self.meanwhile.lock().unwrap().take();
        meanwhile.unwrap()();
        Duration::ZERO
    }
}

fn builder() -> Builder<Plain, HookedTicks> {
    let ticks = HookedTicks { tick: AtomicU64::new(10), meanwhile: Mutex::new(None) };
    Builder::over(ticks).node(0).window(Window::from_start(0)).max_drift(Duration::ZERO)
}

/// Sets the clock back, so that the next call waits. During that wait the clock recovers, and
/// another caller serves the call. `shared` finds the generator inside `ids`.
fn serve_next_call<G: Send + Sync + 'static>(
    ids: &Arc<G>,
    shared: fn(&G) -> &Shared<Plain, HookedTicks>,
) {
    let ticks = shared(ids).line().ticks();
    ticks.tick.store(9, Ordering::Relaxed);
    let ids = Arc::clone(ids);
    *ticks.meanwhile.lock().unwrap() = Some(Box::new(move || {
        let engine = &shared(&ids).engine;
        engine.line.ticks().tick.store(10, Ordering::Relaxed);
        let words = |out: &mut [u128]| engine.try_fill(out, Into::into);
        engine.queue.join(Wants::One).attempt(true, words, || Ok(())).unwrap().unwrap();
    }));
}

fn sequences(ids: [Id<Plain>; 3]) -> [u64; 3] {
    ids.map(|id| id.word() - 10 * 4_096)
}

#[test]
fn a_lane_drops_its_range_after_a_given_id() {
    let ids = Arc::new(builder().shared().unwrap());
    let mut lane = ids.lane();
    let first = lane.generate().unwrap();
    serve_next_call(&ids, |shared| shared);
    assert_eq!(sequences([first, lane.generate().unwrap(), lane.generate().unwrap()]), [0, 64, 65]);
}

#[test]
fn a_thread_drops_its_range_after_a_given_id() {
    let ids = Arc::new(builder().laned().unwrap());
    let first = ids.generate().unwrap();
    serve_next_call(&ids, |laned| &laned.shared);
    assert_eq!(sequences([first, ids.generate().unwrap(), ids.generate().unwrap()]), [0, 64, 65]);
}
