//! Tests what an observer receives, and when.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_core::clock::Ticks;
use idgen_core::layout::{Dressing, Layout};
use idgen_core::observer::Observer;
use idgen_core::{Line, Stall, Window};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    Issued(u64),
    Stalled(Stall),
    Regressed { now: u64, last: u64 },
    Borrowed(u64),
}

#[derive(Default)]
struct EventLog(Mutex<Vec<Event>>);

impl EventLog {
    fn write(&self, event: Event) {
        self.0.lock().unwrap().push(event);
    }

    fn read(&self) -> Vec<Event> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl Observer for EventLog {
    fn issued(&self, count: u64) {
        self.write(Event::Issued(count));
    }

    fn stalled(&self, stall: &Stall) {
        self.write(Event::Stalled(*stall));
    }

    fn regressed(&self, now: u64, last: u64) {
        self.write(Event::Regressed { now, last });
    }

    fn borrowed(&self, ticks: u64) {
        self.write(Event::Borrowed(ticks));
    }
}

struct Script(AtomicU64);

impl Ticks for Script {
    fn now(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    fn wait_for(&self, _: u64, at_most: Duration) -> Duration {
        at_most
    }
}

#[test]
fn an_observer_receives_each_kind_of_event() {
    let layout: Layout = "tick=20:node=4:sequence=2".parse().unwrap();
    let axis = Dressing::<u64>::new(&layout, 0, 0).unwrap().axis();
    let log = Arc::new(EventLog::default());
    let script = Arc::new(Script(AtomicU64::new(10)));
    let line = Line::observed(axis, Arc::clone(&script), 1, Arc::clone(&log));
    line.grant(Window::new(10, 100).unwrap()).unwrap();

    line.take().unwrap();
    assert_eq!(log.read(), [Event::Issued(1)]);
    line.reserve(3).unwrap();
    assert_eq!(log.read(), [Event::Issued(3)]);
    line.take().unwrap();
    assert_eq!(log.read(), [Event::Borrowed(1), Event::Issued(1)]);
    script.0.store(11, Ordering::Relaxed);
    line.take().unwrap();
    assert_eq!(log.read(), [Event::Issued(1)]);
    script.0.store(10, Ordering::Relaxed);
    line.take().unwrap();
    assert_eq!(
        log.read(),
        [Event::Regressed { now: 10, last: 11 }, Event::Borrowed(1), Event::Issued(1)]
    );
    line.take().unwrap();
    assert_eq!(log.read(), [Event::Borrowed(1), Event::Issued(1)], "a regression is reported once");
    let stall = line.take().unwrap_err();
    assert_eq!(log.read(), [Event::Stalled(stall)]);
}
