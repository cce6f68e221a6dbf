//! Tests the limit on how far ahead of the clock a window ends.
//!
//! The limit is the store's setting `longest_window`: with 2 s, no window ends more than 2 s ahead
//! of the clock. A store that may have lost its records relies on this. It begins its first window
//! 2 s ahead, where every forgotten window has ended.

use idgen_lease::Wanted;
use idgen_lease::grant::Reach;
use proptest::prelude::*;

use super::*;

/// A scheme of 16 ids a tick, and one node id.
fn scheme(tick: Duration) -> Scheme {
    let layout = Layout::new(
        64,
        &[Field::new(Kind::Unused, 4), Field::new(Kind::Tick, 56), Field::new(Kind::Sequence, 4)],
    );
    let timebase = Some(Timebase::new(UnixTime::from_seconds(1_690_000_000), tick));
    Scheme { layout, timebase, ..Scheme::of::<Snowflake>() }
}

/// The start and end of each window, and the clock's tick when the window was granted.
type Granted = Arc<Mutex<Vec<(u64, u64, u64)>>>;

/// The test fixture: a folder that is sometimes removed, the windows granted in it, and the clock
/// of all holders.
struct Fixture {
    folder: tempfile::TempDir,
    clock: Arc<ScriptedClock>,
    scheme: Scheme,
    longest: Duration,
    drift: Duration,
    granted: Granted,
    behind: Arc<AtomicU64>,
}

impl Fixture {
    fn new(tick: Duration, longest: Duration, drift: Duration) -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            clock: clock(),
            scheme: scheme(tick),
            longest,
            drift,
            granted: Granted::default(),
            behind: Arc::default(),
        }
    }

    fn now(&self) -> u64 {
        Realm::of(self.scheme).tick_at(self.clock.wall()).unwrap()
    }

    fn reach(&self) -> u64 {
        Reach::of(self.scheme.timebase, self.longest).ticks()
    }

    fn store(&self) -> FileStore {
        let store = FileStore::on(self.folder.path(), SystemDisk, Arc::clone(&self.clock));
        store.longest_window(self.longest)
    }

    fn start(&self) -> Result<Leased<Box<dyn ErasedGenerator>>, LeaseError> {
        self.start_by(Arc::clone(&self.clock))
    }

    fn start_by(
        &self,
        clock: impl Clock + Clone + 'static,
    ) -> Result<Leased<Box<dyn ErasedGenerator>>, LeaseError> {
        let mut settings = Settings::default();
        settings.max_drift = Some(self.drift);
        settings.max_wait = Some(Duration::ZERO);
        let scheme = self.scheme;
        let wall = Arc::clone(&self.clock);
        let granted = Arc::clone(&self.granted);
        let behind = Arc::clone(&self.behind);
        let lease = Lease::new(Realm::of(scheme), self.store()).settings(settings);
        let lease = lease.without_keeper().watch(move |event: &Event| match event {
            Event::Granted { start, end } => {
                let now = Realm::of(scheme).tick_at(wall.wall()).unwrap();
                granted.lock().unwrap().push((*start, *end, now));
            }
            Event::ClockBehind { .. } => drop(behind.fetch_add(1, Ordering::Relaxed)),
            _ => {}
        });
        lease.start(move |settings| {
            Builder::of(scheme).clock(clock.clone()).settings(settings).erased()
        })
    }

    fn remove(&self) {
        std::fs::remove_dir_all(self.folder.path().join("snowflake")).unwrap();
    }

    /// Checks that no window ends more than `longest_window` ahead of the clock.
    fn check_reach(&self) -> Result<(), TestCaseError> {
        for &(start, end, now) in self.granted.lock().unwrap().iter() {
            let most = now + self.reach();
            prop_assert!(end <= most, "{start}..{end} at {now}, which is past {most}");
        }
        Ok(())
    }

    /// Checks that no two windows overlap.
    fn check_disjoint(&self) -> Result<(), TestCaseError> {
        let mut granted = self.granted.lock().unwrap().clone();
        granted.sort_unstable();
        for pair in granted.windows(2) {
            prop_assert!(pair[0].1 <= pair[1].0, "{:?} and {:?}", pair[0], pair[1]);
        }
        Ok(())
    }
}

/// Draws up to `count` ids, until the generator stalls.
fn draw(ids: &dyn ErasedGenerator, count: usize) -> Vec<u128> {
    let mut words = vec![0; count];
    let mut made = 0;
    while let Ok(more @ 1..) = ids.try_fill_words(&mut words[made..]) {
        made += more;
    }
    words.truncate(made);
    words
}

/// A new folder begins its first window `longest_window` ahead of the clock. Here that is a minute,
/// which is longer than a starting lease normally waits. The lease must not conclude that the clock
/// was set back. If it moved its clock forward to close the gap, ids could repeat after the folder
/// is removed and created again.
#[test]
fn a_new_folder_moves_no_clock() {
    let minute = Duration::from_secs(60);
    let fixture = Fixture::new(Duration::from_millis(1), minute, Duration::from_millis(10));
    let disciplined = || Arc::new(Disciplined::new(Arc::clone(&fixture.clock)));
    let mut made = Vec::new();
    for _ in 0..3 {
        let clock = disciplined();
        let ids = fixture.start_by(Arc::clone(&clock)).unwrap();
        assert_eq!(clock.wall(), fixture.clock.wall(), "the clock was moved");
        made.extend(draw(&ids, 100));
        ids.abandon();
        fixture.remove();
    }
    assert_eq!(fixture.behind.load(Ordering::Relaxed), 0, "a correct clock was reported as behind");
    fixture.check_reach().unwrap();
    fixture.check_disjoint().unwrap();
    let distinct: HashSet<_> = made.iter().collect();
    assert_eq!((distinct.len(), made.len()), (48, 48)); // of one tick each
}

/// A holder crashes, and the system clock is set back by an hour. The next holder finds a record
/// that is ahead of its clock, and moves its clock forward. It must move the clock to the time that
/// the first holder had seen, and not as far as the end of that holder's window.
#[test]
fn a_clock_that_was_set_back_returns_to_where_it_was() {
    let fixture = Fixture::new(Duration::from_millis(1), LONGEST, Duration::from_millis(10));
    let ids = fixture.start().unwrap();
    let left = ids.window_end();
    let had_been = fixture.now();
    ids.abandon();
    fixture.clock.set(UnixTime::from_seconds(1_700_000_000 - 3_600));
    let clock = Arc::new(Disciplined::new(Arc::clone(&fixture.clock)));
    let ids = fixture.start_by(Arc::clone(&clock)).unwrap();
    assert_eq!(fixture.behind.load(Ordering::Relaxed), 1);
    let now = Realm::of(fixture.scheme).tick_at(clock.wall()).unwrap();
    assert!(now >= had_been && now < left, "{now} is not in {had_been}..{left}");
    assert!(ids.window_end() <= now + 1_000, "{} at {now}", ids.window_end());
}

/// The folder is created while the clock is an hour ahead, and the clock is then corrected. The
/// first window would begin in an hour. A lease moves its clock forward only to a time that an
/// earlier holder reached, and here no holder has issued ids. So the lease must fail to start, and
/// leave its clock alone.
#[test]
fn a_folder_created_by_a_clock_ahead_moves_no_clock() {
    let fixture = Fixture::new(Duration::from_millis(1), LONGEST, Duration::from_millis(10));
    fixture.clock.advance(Duration::from_secs(3_600));
    drop(fixture.store().acquire(&Realm::of(fixture.scheme), Wanted::Any { bits: 0 }, &|_| ()));
    fixture.clock.set(UnixTime::from_seconds(1_700_000_000));
    let clock = Arc::new(Disciplined::new(Arc::clone(&fixture.clock)));
    let error = fixture.start_by(Arc::clone(&clock)).unwrap_err().to_string();
    assert!(error.contains("ids of a new store begin"), "{error}");
    assert_eq!((clock.wall(), fixture.behind.load(Ordering::Relaxed)), (fixture.clock.wall(), 0));
}

/// A process recreates the namespace's record while its clock is an hour ahead, so no window can
/// begin for an hour. The next process has a clock that is a minute behind the last holder's.
/// Normally it would move its clock forward by that minute, but here it would still get no window.
/// So it must fail to start, and leave its clock alone.
#[test]
fn a_clock_is_not_moved_if_no_window_follows() {
    let fixture = Fixture::new(Duration::from_millis(1), LONGEST, Duration::from_millis(10));
    fixture.start().unwrap().abandon();
    std::fs::remove_file(fixture.folder.path().join("snowflake/namespace.json")).unwrap();
    fixture.clock.advance(Duration::from_secs(3_600));
    drop(fixture.store().acquire(&Realm::of(fixture.scheme), Wanted::Any { bits: 0 }, &|_| ()));
    fixture.clock.set(UnixTime::from_seconds(1_700_000_000 - 60));
    let clock = Arc::new(Disciplined::new(Arc::clone(&fixture.clock)));
    assert!(fixture.start_by(Arc::clone(&clock)).is_err());
    assert_eq!((clock.wall(), fixture.behind.load(Ordering::Relaxed)), (fixture.clock.wall(), 0));
}

/// `longest_window` is set to 2 s, but that limit is never less than two ticks, and here a tick
/// lasts a minute. So a new folder must wait two minutes, not 2 s, for the windows of a removed
/// folder to end.
#[test]
fn a_folder_of_minutes_begins_two_minutes_after_a_removed_one() {
    let minute = Duration::from_secs(60);
    let fixture = Fixture::new(minute, Duration::from_secs(2), Duration::ZERO);
    let mut made = draw(&fixture.start().unwrap(), 3);
    fixture.remove();
    let began = fixture.now();
    let ids = fixture.start().unwrap();
    assert_eq!(fixture.now(), began + 2, "the start did not wait for the folder's first tick");
    made.extend(draw(&ids, 3));
    let distinct: HashSet<_> = made.iter().collect();
    assert_eq!(distinct.len(), 6, "{made:?}");
    ids.abandon();
    // A released node id has the same delay.
    let realm = Realm::of(fixture.scheme);
    let store = fixture.store();
    store.forget(&realm, realm.block(0, 0).unwrap()).unwrap();
    let hold = store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    assert_eq!(hold.begins(), fixture.now() + 2);
}

/// Uses up all 16 ids of each tick before the lease renews its window. Even under this load, no
/// window may end more than `longest_window` (2 s) ahead of the clock.
#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_used_up_tick_makes_no_window_reach_farther() {
    let second = Duration::from_secs(1);
    let fixture = Fixture::new(second, second * 2, Duration::ZERO);
    let ids = fixture.start().unwrap();
    for _ in 0..5 {
        assert_eq!(draw(&ids, 100).len(), 16);
        ids.keep();
        fixture.check_reach().unwrap();
        fixture.clock.advance(second);
    }
    assert_eq!(draw(&ids, 100).len(), 16);
    ids.keep();
    fixture.remove();
    let other = fixture.start().unwrap();
    assert!(draw(&other, 1).len() == 1);
    fixture.check_disjoint().unwrap();
}

/// Asks for more ids than fit in one tick, so the generator must wait up to 2 s for the next tick.
/// It must not give up: the default `max_wait` is at least two ticks, for a leased node id as for a
/// static one.
#[test]
fn ticks_longer_than_a_wait_are_waited_for() {
    let fixture = Fixture::new(Duration::from_secs(2), Duration::from_secs(4), Duration::ZERO);
    let scheme = fixture.scheme;
    let clock = Arc::clone(&fixture.clock);
    let lease = Lease::new(Realm::of(scheme), fixture.store()).without_keeper();
    let make = move |settings: &_| {
        Builder::of(scheme).clock(Arc::clone(&clock)).settings(settings).erased()
    };
    let ids = lease.start(make).unwrap();
    let mut words = [0; 20]; // 16 a tick
    ids.fill_words(&mut words).unwrap();
}

/// Generates one step of the property test as a pair. The first number selects the action. The
/// second is how far the clock moves, where 16 means the length of the longest window.
fn step() -> impl Strategy<Value = (u8, u32)> {
    (0..10_u8, 0..40_u32)
}

const TICKS: [u64; 7] =
    [1, 1_000, 1_000_000, 7_000_000, 1_000_000_000, 60_000_000_000, 86_400_000_000_000];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// Every window must end at most `longest_window` (or two ticks, if that is longer) ahead of
    /// the clock, whatever the tick length, drift, load and jumps of the clock. A new folder begins
    /// its first window that far ahead. So its windows never overlap those of a removed folder,
    /// unless the clock was set back.
    #[test]
    #[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
    fn prop_no_window_reaches_past_where_a_new_folder_begins(
        tick in proptest::sample::select(&TICKS[..]), part in 0..1_000_000_u64,
        longest in 0..20_u64, rest in 0..4_u64, drift in 0..100_u64,
        falls: bool, steps in proptest::collection::vec(step(), 1..40),
    ) {
        let nanos = |ticks: u64, parts: u64| Duration::from_nanos(ticks * tick + parts * tick / 4);
        let longest = nanos(longest, rest);
        let reach = Reach::of(scheme(nanos(1, 0)).timebase, longest).ticks();
        let drift = nanos((reach / 2).min(reach - 2) * drift / 99, 0);
        let fixture = Fixture::new(nanos(1, 0), longest, drift);
        fixture.clock.advance(Duration::from_nanos(tick / 1_000_000 * part));
        let mut last = None;
        let mut old = Vec::new();
        for (what, far) in steps {
            let far = Duration::from_nanos(reach * tick / 16) * far;
            match what {
                0 => old.extend(last.take()),
                1 if falls => {
                    let back = i128::try_from(far.as_nanos()).unwrap();
                    fixture.clock.set(UnixTime::from_nanos(fixture.clock.wall().as_nanos() - back));
                }
                1 if fixture.folder.path().join("snowflake").exists() => {
                    fixture.remove();
                    old.extend(last.take());
                }
                // Abandon the lease, as in a crash. Dropping the lease would give ticks back, and
                // those ticks would rightly be granted again.
                2..4 => last.take().map_or((), Leased::abandon),
                4..6 => fixture.clock.advance(far / 20),
                _ => fixture.clock.advance(far),
            }
            if last.is_none() && (old.is_empty() || !falls) {
                last = fixture.start().ok();
            }
            for ids in last.iter().chain(&old) {
                draw(ids, if what % 2 == 0 { 1_000 } else { 3 });
                ids.keep();
            }
            fixture.check_reach()?;
        }
        fixture.check_disjoint()?;
    }
}
