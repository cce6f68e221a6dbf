use super::*;
use crate::clock::ScriptedClock;
use crate::layout::{Dressing, Layout};
use crate::{Line, Window};
use std::sync::mpsc;

/// A clock whose waits end when the test says so.
struct Stepped {
    wall: ScriptedClock,
    /// Gets a message when the ticker thread begins to wait.
    waiting: mpsc::Sender<()>,
    steps: Mutex<mpsc::Receiver<()>>,
}

impl Clock for Stepped {
    fn wall(&self) -> UnixTime {
        self.wall.wall()
    }

    fn monotonic(&self) -> Duration {
        self.wall.monotonic()
    }

    fn wait(&self, _: Duration) {
        let _ = self.waiting.send(());
        let _ = self.steps.lock().unwrap().recv();
    }
}

/// A ticker with one tick per second, whose clock and thread the test controls.
struct Rig {
    ticks: CachedTicks,
    clock: Arc<Stepped>,
    waiting: mpsc::Receiver<()>,
    step: mpsc::Sender<()>,
}

impl Rig {
    /// Starts at second 100.
    fn new() -> Self {
        let (step, steps) = mpsc::channel();
        let (waits, waiting) = mpsc::channel();
        let wall = ScriptedClock::at(UnixTime::from_seconds(100));
        let clock = Arc::new(Stepped { wall, waiting: waits, steps: Mutex::new(steps) });
        let seconds = Timebase::new(UnixTime::EPOCH, Duration::from_secs(1));
        let ticks = Ticker::on(Arc::clone(&clock)).ticks(seconds);
        Self { ticks, clock, waiting, step }
    }

    /// The number of ticker threads. Each holds a weak reference to the cell.
    fn threads(&self) -> usize {
        Arc::weak_count(&self.ticks.cell)
    }

    /// Asks for the tick `count` times, and lets `nanos` pass after each.
    fn ask(&self, count: u64, nanos: u64) {
        for _ in 0..count {
            self.ticks.now();
            self.clock.wall.advance(Duration::from_nanos(nanos));
        }
    }

    /// Wakes the thread, and waits until it has written its first tick.
    fn wake(&self) {
        self.ask(alarm::READINGS, 0);
        assert_ne!(self.ticks.peek(), word::ASLEEP);
        self.waiting.recv().unwrap();
    }

    /// Lets the woken thread run until it sleeps. Returns how many ticks it wrote.
    fn run_until_asleep(&self) -> u32 {
        let began = SystemClock.monotonic();
        for written in 1.. {
            self.step.send(()).unwrap();
            while self.waiting.try_recv().is_err() {
                if self.ticks.peek() == word::ASLEEP {
                    return written;
                }
                yield_to_the_thread(began);
            }
        }
        unreachable!("the thread never sleeps")
    }

    /// Drops the last reader, and waits until the thread has dropped its reference to the clock.
    fn end(self) {
        drop((self.ticks, self.step));
        let began = SystemClock.monotonic();
        while Arc::strong_count(&self.clock) > 1 {
            yield_to_the_thread(began);
        }
    }
}

#[track_caller]
fn yield_to_the_thread(waiting_since: Duration) {
    assert!(SystemClock.monotonic() < waiting_since + Duration::from_secs(120), "the thread hangs");
    std::thread::yield_now();
}

#[test]
fn the_thread_starts_at_about_500_000_readings_a_second() {
    let rig = Rig::new();
    rig.ask(50_000, 2_100); // 476,000 per second
    assert_eq!((rig.threads(), rig.ticks.peek()), (0, word::ASLEEP));
    rig.ask(2 * alarm::READINGS, 2_000); // 500,000 per second
    assert_eq!((rig.threads(), rig.ticks.peek()), (1, 100));
}

#[test]
fn readings_of_the_counter_count_towards_the_start_of_the_thread() {
    let rig = Rig::new();
    rig.ask(1, 0);
    let counted = (2..=alarm::READINGS).filter(|_| rig.ticks.cell.alarm.count_unless_due());
    assert_eq!(counted.max(), Some(alarm::READINGS - 1));
    assert_eq!(rig.threads(), 0);
    rig.ask(1, 0);
    assert_eq!(rig.threads(), 1);
}

#[test]
fn readings_of_the_clock_itself_start_no_thread() {
    let rig = Rig::new();
    (0..2 * alarm::READINGS).for_each(|_| _ = rig.ticks.read());
    assert_eq!(rig.threads(), 0, "keepers of idle leases read the clock like this");
}

#[test]
fn the_ticker_follows_every_step_of_the_clock_and_ends_with_its_last_reader() {
    let rig = Rig::new();
    rig.wake();
    for second in [107, 90, 1_000] {
        rig.clock.wall.set(UnixTime::from_seconds(second));
        rig.step.send(()).unwrap();
        rig.waiting.recv().unwrap();
        assert_eq!((rig.ticks.peek(), rig.ticks.lag()), (u64::try_from(second).unwrap(), 0));
    }
    rig.clock.wall.set(UnixTime::from_seconds(1_060));
    assert_eq!(rig.ticks.lag(), 60); // a ticker thread that does not run is noticed
    assert_eq!(rig.ticks.read(), 1_060); // and reading the clock directly still works
    rig.end();
}

#[test]
fn one_thread_stays_awake_longer_while_the_rate_stays_high() {
    let rig = Rig::new();
    let awake = [0, 1, 1, 1, 1, 1, 40, 1].map(|asleep_millis| {
        rig.clock.wall.advance(Duration::from_millis(asleep_millis));
        rig.wake();
        rig.run_until_asleep()
    });
    assert_eq!(awake, [16, 32, 64, 128, 256, 256, 16, 32]);
    assert_eq!(rig.threads(), 1);
    rig.end();
}

#[test]
fn rare_ids_have_the_right_time_and_let_the_ticker_sleep() {
    let rig = Rig::new();
    rig.wake();
    rig.run_until_asleep();
    let ticks = &rig.ticks;
    let layout = "41:10:12".parse::<Layout>().unwrap();
    let line = Line::new(Dressing::<u64>::new(&layout, 0, 0).unwrap().axis(), ticks, 0);
    line.grant(Window::from_start(0)).unwrap();
    for second in 101..200 {
        rig.clock.wall.advance(Duration::from_secs(1));
        assert_eq!([line.take(), line.take()], [Ok(second * 4_096), Ok(second * 4_096 + 1)]);
        assert_eq!((ticks.now(), ticks.read(), ticks.lag()), (second, second, 0));
        assert_eq!(ticks.peek(), word::ASLEEP);
    }
    line.revoke();
    assert!(line.take().is_err(), "the tick is unchanged, but the window is gone");
}

#[test]
fn the_child_of_a_fork_reads_the_clock_and_starts_no_thread() {
    let rig = Rig::new();
    rig.ticks.tick.store(word::FORKED, Ordering::Relaxed);
    assert_eq!((rig.ticks.lag(), rig.ticks.now()), (0, 100));
    assert_eq!((rig.threads(), rig.ticks.peek()), (0, word::ASLEEP));
}

#[test]
fn tick_0_is_not_mistaken_for_a_fork() {
    let rig = Rig::new();
    rig.clock.wall.set(UnixTime::EPOCH);
    rig.ask(2 * alarm::READINGS, 0);
    assert_eq!((rig.threads(), rig.ticks.now(), rig.ticks.peek()), (0, 0, word::ASLEEP));
}
