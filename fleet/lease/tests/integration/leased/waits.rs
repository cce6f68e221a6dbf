//! Tests how a lease waits for its first window of ticks, and for later windows. The clocks in
//! these tests wake early, run slow or stand still.

use super::*;

/// A scheme with nanosecond ticks and eight node ids. The tests' clock starts 1 s after its epoch.
#[derive(Debug)]
struct Nanos;

impl IdScheme for Nanos {
    type Word = u64;
    const NAME: &'static str = "nanos";
    const LAYOUT: Layout = ONE_A_TICK;
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::from_seconds(1_699_999_999), Duration::from_nanos(1)));
    const TEXT: Form = Form::Decimal;
}

/// A clock whose waits take a different time than requested. The function computes that time from
/// the requested duration.
struct Changed<F>(Arc<ScriptedClock>, F);

impl<F: Fn(Duration) -> Duration + Send + Sync> Clock for Changed<F> {
    fn wall(&self) -> UnixTime {
        self.0.wall()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn wait(&self, duration: Duration) {
        self.0.advance((self.1)(duration));
    }
}

/// The `max_start_wait` for tests that are not about that limit.
const BOUND: Duration = Duration::from_secs(10);

/// Starts a lease on a new file store, whose first window begins 400 ns from now. The lease should
/// not get the window before then. Returns how many nanoseconds too early it got the window, so 0
/// is the correct result.
fn too_early(
    clock: impl Clock + 'static,
    time: &Arc<ScriptedClock>,
    bound: Duration,
) -> Result<u64, LeaseError> {
    let folder = tempfile::tempdir().unwrap();
    let longest = Duration::from_nanos(400);
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(time)).longest_window(longest);
    let mut settings = Settings::default();
    settings.max_drift = Some(Duration::ZERO);
    let early = Arc::new(AtomicU64::new(0));
    let most = Arc::clone(&early);
    let now = Arc::clone(time);
    let watch = move |event: &Event| {
        if let Event::Granted { start, .. } = event {
            let now = Nanos::TIMEBASE.unwrap().nearest_tick(now.wall());
            most.fetch_max(start.saturating_sub(now), Ordering::Relaxed);
        }
    };
    let lease = Lease::of::<Nanos>(store).settings(settings).watch(watch).without_keeper();
    let lease = lease.max_start_wait(bound);
    let clock = Arc::new(clock);
    lease.start(move |settings| {
        Builder::<Nanos>::on(Arc::clone(&clock)).settings(settings).shared()
    })?;
    Ok(early.load(Ordering::Relaxed))
}

/// The lease has to wait less than a microsecond, and each sleep ends after a tenth of the
/// requested time. The lease must measure the time that really passed, and keep waiting until its
/// window begins.
#[test]
fn a_wait_of_nanoseconds_does_not_end_early() {
    let clock = clock();
    let tenth = |wait: Duration| (wait / 10).max(Duration::from_nanos(1));
    assert_eq!(too_early(Changed(Arc::clone(&clock), tenth), &clock, BOUND).unwrap(), 0);
}

/// The clock stands still, so it never reaches the start of the first window. The lease must give
/// up instead of reserving the window early. Reserving too far ahead of the clock is unsafe: if the
/// store lost its records, it could grant the same ticks a second time.
#[test]
fn a_start_whose_clock_stands_still_is_given_up() {
    let clock = clock();
    let error =
        too_early(Changed(Arc::clone(&clock), |_| Duration::ZERO), &clock, BOUND).unwrap_err();
    assert!(matches!(error, LeaseError::Early { .. }), "{error}");
}

/// A clock whose wall time runs at 90 % of the real speed, as if it were being slewed.
struct Slewing(Arc<ScriptedClock>);

impl Clock for Slewing {
    fn wall(&self) -> UnixTime {
        let begin = UnixTime::from_seconds(1_700_000_000).as_nanos();
        UnixTime::from_nanos(begin + (self.0.wall().as_nanos() - begin) * 9 / 10)
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn wait(&self, duration: Duration) {
        self.0.wait(duration);
    }
}

/// On a new store, a lease has to wait for `longest_window` before its first window begins. In this
/// test the clock runs slow, so the wait takes longer than the lease would normally allow. The
/// lease must start anyway.
#[test]
fn a_start_whose_clock_slews_is_not_given_up() {
    let clock = clock();
    assert_eq!(too_early(Slewing(Arc::clone(&clock)), &clock, Duration::ZERO).unwrap(), 0);
}

/// Each sleep advances the clock by only one nanosecond, so the first window is practically never
/// reached. The lease must give up after a few thousand sleeps.
#[test]
fn a_start_whose_clock_creeps_is_given_up() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let looks = AtomicU64::new(0);
    let looks = Arc::new(looks);
    let store =
        FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock)).longest_window(LONGEST);
    let counted = Arc::clone(&looks);
    let creeping = Arc::new(Changed(clock, move |_| {
        looks.fetch_add(1, Ordering::Relaxed);
        Duration::from_nanos(1)
    }));
    let started = Lease::of::<Snowflake>(store).without_keeper().start(move |settings| {
        Builder::<Snowflake>::on(Arc::clone(&creeping)).settings(settings).shared()
    });
    assert!(matches!(started, Err(LeaseError::Early { .. })));
    assert!(counted.load(Ordering::Relaxed) < 10_000, "{counted:?} looks");
}

/// A clock that simulates a suspended process. The first call to `wait` lasts three seconds, as if
/// the process had been stopped. The third call runs `keep`, which does the work of the keeper (the
/// thread that renews leases).
struct Stopped {
    clock: Arc<ScriptedClock>,
    waits: AtomicU64,
    keep: OnceBox<Box<dyn Fn() + Send + Sync>>,
}

impl Clock for Stopped {
    fn wall(&self) -> UnixTime {
        self.clock.wall()
    }

    fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        let Some(keep) = self.keep.get() else { return self.clock.wait(duration) };
        match self.waits.fetch_add(1, Ordering::Relaxed) {
            0 => self.clock.advance(Duration::from_secs(3)),
            2 => keep(),
            _ => self.clock.wait(duration),
        }
    }
}

/// The process is stopped in the middle of a wait, as when `idgen generate -n 8000000` is suspended
/// and resumed. The wait must not time out because of that.
#[test]
fn time_in_which_the_process_stood_still_does_not_count_as_waited() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let stopped = Arc::new(Stopped { clock, waits: AtomicU64::new(0), keep: OnceBox::new() });
    let own_clock = Arc::clone(&stopped);
    let lease = Lease::of::<Snowflake>(store.longest_window(LONGEST)).without_keeper();
    let ids = lease.start(move |settings| {
        Builder::<Snowflake>::on(Arc::clone(&own_clock)).settings(settings).shared()
    });
    let ids = ids.unwrap();
    let kept = ids.clone();
    assert!(stopped.keep.set(Box::new(Box::new(move || kept.keep()))).is_ok());
    while ids.try_generate().is_ok() {} // ids are as far ahead of the clock as they may be
    ids.generate().unwrap();
    assert!(stopped.waits.load(Ordering::Relaxed) >= 3);
}
