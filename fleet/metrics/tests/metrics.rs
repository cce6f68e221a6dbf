//! Runs real generators, leases and sequences on a scripted clock, and checks the metrics that
//! Prometheus would scrape.

#![allow(clippy::unwrap_used, reason = "a failed step of a test should panic")]

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread::ThreadId;
use std::time::Duration;

use idgen_core::clock::{Clock, ClockTicks, Disciplined, NtpState, ScriptedClock, SystemClock};
use idgen_core::generator::{Builder, Generator, Shared};
use idgen_core::{FillError, GenerateError, Id, Scheme, Stall, UnixTime};
use idgen_lease::{FileStore, Lease, SystemDisk};
use idgen_metrics::{Call, Meter, Metered, Metrics, Outcome, WatchedSequence};
use idgen_range::{Entry, Error, FileSequences, Options, SequenceStore, Sequences};
use idgen_rig::wait_until;
use idgen_snowflake::Snowflake;

const SCHEME: Scheme = Scheme::of::<Snowflake>();
const SECOND: Duration = Duration::from_secs(1);
const TICKS: u64 = 1 << 41;

type Scripted = Metered<Shared<Snowflake, ClockTicks<Arc<ScriptedClock>>>>;

struct Process {
    clock: Arc<ScriptedClock>,
    metrics: Metrics,
    meter: Meter,
}

impl Process {
    fn new() -> Self {
        Self::at_tick(TICKS / 4)
    }

    fn at_tick(tick: u64) -> Self {
        let clock = Arc::new(ScriptedClock::at(SCHEME.timebase.unwrap().time_of(tick)));
        let metrics = Metrics::with_clock(Arc::new(Disciplined::new(Arc::clone(&clock))));
        Self { clock, meter: metrics.meter("orders", &SCHEME), metrics }
    }

    fn generator(&self, node: u64) -> Scripted {
        let builder = Builder::<Snowflake>::on(Arc::clone(&self.clock)).max_drift(Duration::ZERO);
        self.metrics.measure("orders", builder.node(node).shared().unwrap())
    }

    /// Encodes the metrics, and returns the value on the first line that starts with
    /// `idgen_{prefix}`. For example, `scrape("ids_total")` reads `idgen_ids_total`.
    fn scrape(&self, prefix: &str) -> f64 {
        let (text, prefix) = (self.metrics.encode(), format!("idgen_{prefix}"));
        let line = text.lines().find(|line| line.starts_with(&prefix));
        let line = line.unwrap_or_else(|| panic!("{prefix} is missing from:\n{text}"));
        line.rsplit(' ').next().unwrap().parse().unwrap()
    }

    fn alerts(&self) -> Vec<&'static str> {
        self.metrics.snapshot().alerts().iter().map(|alert| alert.name).collect()
    }
}

#[test]
fn the_rate_follows_the_load_and_the_total_stays() {
    let process = Process::new();
    let ids = process.generator(1);
    for _ in 0..100 {
        ids.generate_batch(4_000).unwrap();
        process.clock.advance(SECOND);
    }
    assert_eq!(process.scrape("generation_rate"), 4_000.0);
    assert!(process.alerts().is_empty());
    process.clock.advance(60 * SECOND);
    assert_eq!(process.scrape("generation_rate"), 0.0);
    assert_eq!(process.alerts(), ["IdgenRateLow"]);
    process.clock.advance(301 * SECOND);
    assert_eq!(process.meter.snapshot().history.by_age().count(), 0);
    assert_eq!(process.scrape("ids_total"), 400_000.0);
}

#[test]
fn the_end_of_one_burst_raises_no_alert() {
    let process = Process::new();
    process.generator(1).generate_batch(400_000).unwrap();
    process.clock.advance(70 * SECOND);
    assert!(process.alerts().is_empty());
}

#[test]
fn threads_lose_no_count_and_cause_no_collision() {
    let process = Process::new();
    let ids = process.generator(1);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..1_000).for_each(|_| assert!(ids.generate().is_ok())));
        }
    });
    assert_eq!(process.scrape("ids_total"), 4_000.0);
    assert_eq!(process.scrape("collisions"), 0.0);
}

#[test]
fn single_calls_of_several_threads_keep_their_order_and_their_second() {
    let process = Process::new();
    let ids = process.generator(1);

    // This thread's calls alternate with those of new threads. Each pair has the same time.
    let mut generated = Vec::new();
    for _ in 0..10 {
        let id = std::thread::scope(|scope| scope.spawn(|| ids.generate()).join());
        generated.push(u128::from(id.unwrap().unwrap()));
        generated.push(ids.generate().unwrap().into());
        process.clock.advance(SECOND);
    }

    let snapshot = process.meter.snapshot();
    generated.reverse();
    assert_eq!(snapshot.recent, generated);
    let counts = snapshot.history.by_age().take(10).map(|(_, second)| second.count);
    assert_eq!(counts.collect::<Vec<_>>(), [2; 10]);
}

/// With the system clock, calls are timed by the CPU's counter if the kernel trusts it.
#[test]
fn latency_on_the_system_clock_is_real_time() {
    /// A generator that takes at least two milliseconds for each id.
    struct Slow(Shared<Snowflake>);

    impl Generator for Slow {
        type Scheme = Snowflake;

        fn try_generate(&self) -> Result<Id<Snowflake>, Stall> {
            SystemClock.wait(Duration::from_millis(2));
            self.0.try_generate()
        }

        fn generate(&self) -> Result<Id<Snowflake>, GenerateError> {
            self.0.generate()
        }

        fn try_fill(&self, out: &mut [Id<Snowflake>]) -> Result<usize, Stall> {
            self.0.try_fill(out)
        }

        fn fill(&self, out: &mut [Id<Snowflake>]) -> Result<(), FillError> {
            self.0.fill(out)
        }
    }

    let generator = Slow(Builder::new().node(1).shared().unwrap());
    let ids = Metered::new(generator, Metrics::new().meter("orders", &SCHEME));
    let began = SystemClock.monotonic();
    for _ in 0..50 {
        ids.generate().unwrap();
    }
    let elapsed = (SystemClock.monotonic() - began).as_secs_f64();

    // On a loaded machine, the counter's measured rate can be a few percent off.
    let measured = ids.meter().snapshot().history.total().latency.sum_seconds();
    assert!((0.08..1.2 * elapsed).contains(&measured), "{measured} s of {elapsed} s");
}

#[test]
fn latency_includes_the_wait_for_the_next_tick() {
    let process = Process::new();
    let ids = process.generator(1);
    ids.generate_batch(4_096).unwrap();
    ids.generate_batch(10).unwrap();
    assert_eq!(process.scrape("generation_latency_seconds_sum"), 0.001 / 10.0);
    assert_eq!(process.scrape("generation_latency_seconds_count"), 2.0);

    let latency = process.meter.snapshot().history.total().latency;
    let used_buckets: Vec<_> = latency.buckets().filter(|&(_, count)| count > 0).collect();
    assert_eq!(used_buckets, [(3e-9, 1), (1e-4, 1)]);
}

/// Makes one call as a measured handle does. Returns whether it was timed.
fn call(process: &Process, id: u64, took: Duration, waits: bool) -> bool {
    let attempt = || (!waits).then(|| process.clock.advance(took));
    if process.meter.slots().untimed(attempt).is_some() {
        return false;
    }

    let mut call = Call::begin(Some(&process.meter));
    call.attempt(|| if waits { Err(Stall::NoShard) } else { Ok(()) });
    process.clock.advance(took);
    call.end(&Ok(id));
    true
}

#[test]
fn sampling_shows_every_wait_and_keeps_the_shares_of_the_other_calls() {
    let process = Process::new();
    let mut timed = 0;
    for id in 0..400_000 {
        let (nanos, waits) = match id % 1_000 {
            999 => (200_000, true),
            _ if id % 4 == 0 => (200, false),
            _ => (20, false),
        };
        timed += u32::from(call(&process, id, Duration::from_nanos(nanos), waits));
    }
    assert!((1_000..3_000).contains(&timed), "{timed}");

    let total = process.meter.snapshot().history.total();
    let used_buckets = total.latency.buckets().filter(|&(_, count)| count > 0);
    let counts: Vec<_> = used_buckets.map(|(_, count)| count).collect();
    let [fast, slow, waited] = counts[..] else { panic!("{counts:?}") };
    assert_eq!((total.count, fast + slow, waited), (400_000, 399_600, 400));
    assert!((85_000..115_000).contains(&slow), "{slow}");
}

#[test]
fn a_busy_wrapped_generator_is_sampled_but_shows_every_id_and_wait() {
    let process = Process::new();
    // The outer wrapper must not count the same ids again.
    let ids = Metered::new(process.generator(1), process.meter.clone());
    let generated: Vec<u128> = (0..10 * 4_096).map(|_| ids.generate().unwrap().into()).collect();

    let snapshot = process.meter.snapshot();
    let total = snapshot.history.total();
    assert_eq!((total.count, total.overflows), (10 * 4_096, 9));
    assert!((total.latency.sum_seconds() - 0.009).abs() < 1e-9, "each wait takes one tick");

    // Only timed calls are remembered.
    let oldest = snapshot.recent.last().unwrap();
    assert!(generated[..generated.len() - 1_000].contains(oldest));
}

#[test]
fn a_quiet_thread_times_every_call() {
    let process = Process::new();
    assert!((0..2_000).all(|id| call(&process, id, SECOND / 200, false)));
}

#[test]
fn latency_alerts_when_over_one_call_in_a_hundred_is_slow() {
    for (slow_calls, expected) in [(99, &[][..]), (101, &["IdgenLatencyHigh"])] {
        let process = Process::new();
        for id in 0..10_000_u64 {
            process.meter.issued(&[id], Duration::from_micros(10 + u64::from(id < slow_calls)));
        }
        process.clock.advance(SECOND);
        assert_eq!(process.alerts(), expected);
    }
}

#[test]
fn each_exhausted_tick_is_one_overflow() {
    let process = Process::new();
    let ids = process.generator(1);
    assert!(ids.generate_batch(101 * 4_096).unwrap().is_sorted());
    assert_eq!(process.scrape("sequence_overflows"), 100.0);
    (0..5).for_each(|_| assert!(ids.try_generate().is_err()));
    assert_eq!(process.scrape("sequence_overflows"), 101.0);
    process.clock.advance(SECOND);
    assert_eq!(process.alerts(), ["IdgenSequenceOverflows"]);
}

#[test]
fn generators_collide_only_if_they_share_a_node_id() {
    let process = Process::new();
    let [first, other, twin] = [1, 2, 1].map(|node| process.generator(node));
    let id = first.generate().unwrap();
    other.generate().unwrap();
    assert_eq!(process.scrape("collisions"), 0.0);
    twin.generate().unwrap();
    assert_eq!(process.scrape("collisions"), 1.0);
    assert_eq!(process.meter.snapshot().last_collision, Some(id.into()));
    assert_eq!(process.alerts(), ["IdgenCollisionDetected"]);
}

#[test]
fn a_repeated_stretch_is_found_in_batches_of_another_size() {
    let process = Process::new();
    let ids = process.generator(1).generate_batch(500_000).unwrap();
    process.meter.issued(&[0, u128::MAX], SECOND);
    assert_eq!(process.scrape("collisions"), 0.0);
    ids[77..10_077].chunks(333).for_each(|part| process.meter.issued(part, SECOND));
    assert!((15.0..60.0).contains(&process.scrape("collisions")), "about one id in 256");
}

#[test]
fn a_step_of_the_system_clock_is_skew() {
    let process = Process::new();
    assert_eq!(process.scrape("clock_skew_seconds_sum"), 0.0);
    process.clock.set(UnixTime::from_nanos(process.clock.wall().as_nanos() + 60_000_000_000));
    process.clock.advance(SECOND);
    assert_eq!(process.scrape("clock_skew_seconds_sum").round(), 60.0);
    assert_eq!(process.scrape("clock_skew_seconds_count"), 2.0);
    assert_eq!(process.alerts(), ["IdgenClockSkew"]);
}

#[test]
fn the_offset_from_the_time_service_is_skew() {
    let process = Process::new();
    process.clock.set_ntp(NtpState::Synchronised { offset_nanos: -250_000_000 });
    process.clock.advance(600 * SECOND);
    assert_eq!(process.scrape("clock_skew_seconds_sum"), 0.25);
}

#[test]
fn an_old_layout_alerts_before_it_ends() {
    assert_eq!(Process::new().scrape("id_space_used_ratio"), 0.25);
    assert!(Process::at_tick(TICKS / 100 * 79).alerts().is_empty());
    assert_eq!(Process::at_tick(TICKS / 100 * 81).alerts(), ["IdgenIdSpaceLow"]);
    let last = Process::at_tick(TICKS - 1);
    assert_eq!(last.alerts(), ["IdgenIdSpaceLow", "IdgenLayoutEnding"]);
    assert_eq!(last.scrape("layout_end"), last.clock.wall().as_millis() as f64 / 1e3);
}

#[test]
fn a_lease_runs_out_while_its_folder_is_unusable() {
    let (process, parent) = (Process::new(), tempfile::tempdir().unwrap());
    let (clock, folder) = (Arc::clone(&process.clock), parent.path().join("state"));
    let lease = Lease::of::<Snowflake>(FileStore::on(&folder, SystemDisk, Arc::clone(&clock)))
        .without_keeper()
        .watch(process.meter.clone())
        .start(move |given| Builder::<Snowflake>::on(Arc::clone(&clock)).settings(given).shared());
    let ids = process.metrics.measure("orders", lease.unwrap());
    assert!((1.0..=2.1).contains(&process.scrape("lease_remaining")));
    assert_eq!(process.scrape("lease_healthy"), 1.0);

    std::fs::remove_dir_all(&folder).unwrap();
    std::fs::write(&folder, "a file in place of the folder").unwrap();
    process.clock.advance(3 * SECOND);
    ids.generator().keep();
    assert!(ids.generate().is_err() && ids.generate_batch(5).is_err());
    process.clock.advance(SECOND);
    assert_eq!(process.scrape("lease_remaining"), 0.0);
    assert_eq!(process.scrape("generation_errors"), 2.0);
    assert_eq!(process.scrape("generation_latency_seconds_count"), 2.0);
    assert_eq!(process.alerts(), ["IdgenGenerationFailing", "IdgenLeaseFailing"]);
}

#[test]
fn an_exhausted_sequence_alerts_and_comes_first() {
    let (process, folder) = (Process::new(), tempfile::tempdir().unwrap());
    let options = Options::new().limit(50).timeout(600 * SECOND);
    let sequences = Sequences::new(Arc::new(FileSequences::new(folder.path())), options);
    process.metrics.watch_sequences(&sequences);
    sequences.open_or_create("a").unwrap().take(20).unwrap();
    sequences.open_or_create("b").unwrap().take(50).unwrap();
    assert_eq!(process.scrape(r#"sequence_numbers_total{sequence="a"}"#), 20.0);
    assert_eq!(process.scrape(r#"sequence_remaining_numbers{sequence="a"}"#), 30.0);
    let snapshot = process.metrics.snapshot();
    assert_eq!(snapshot.sequences[0].name, "b");
    assert_eq!(snapshot.alerts()[0].subjects, ["b"]);
}

/// A folder that records the thread of each read.
#[derive(Debug)]
struct TracedFolder {
    files: FileSequences,
    readers: Mutex<Vec<ThreadId>>,
}

impl SequenceStore for TracedFolder {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        self.readers.lock().unwrap().push(std::thread::current().id());
        self.files.read(key)
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        self.files.replace(read, text)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        self.files.entries()
    }

    fn is_new_if_blank(&self) -> bool {
        self.files.is_new_if_blank()
    }
}

/// Opens 20 sequences, each with its own handle, as the language packages do.
fn watch_handles(metrics: &Metrics, path: &Path) -> (Arc<TracedFolder>, Vec<WatchedSequence>) {
    let store =
        Arc::new(TracedFolder { files: FileSequences::new(path), readers: Mutex::default() });
    let mut watched = Vec::new();
    for number in 0..20 {
        let name = format!("tenant{number}");
        let handle = Sequences::new(store.clone(), Options::new().timeout(600 * SECOND));
        handle.open_or_create(&name).unwrap();
        watched.push(metrics.watch_sequence(path.to_str().unwrap(), &name, &handle));
    }

    store.readers.lock().unwrap().clear();
    (store, watched)
}

#[test]
fn a_scrape_reads_two_sequences_of_each_store_on_one_thread() {
    let metrics = Process::new().metrics;
    let root = tempfile::tempdir().unwrap();
    let stores = ["b", "a"].map(|name| watch_handles(&metrics, &root.path().join(name)));
    assert_eq!(metrics.snapshot().sequences_open, 40);

    for (store, watched) in stores {
        watched.iter().for_each(WatchedSequence::close);
        wait_until("the background reads have ended", || Arc::strong_count(&store) == 1);

        let readers = store.readers.lock().unwrap();
        assert_eq!(*readers, [readers[0]; 2]);
    }
}

#[test]
fn a_loss_in_the_sample_is_reported_for_every_handle() {
    let metrics = Process::new().metrics;
    let folder = tempfile::tempdir().unwrap();
    let (store, watched) = watch_handles(&metrics, folder.path());
    std::fs::remove_dir_all(folder.path().join("sequences.d")).unwrap();

    wait_until("all sequences have an error", || {
        let sequences = metrics.snapshot().sequences;
        sequences.iter().filter(|status| status.error.is_some()).count() == watched.len()
    });

    // Each review has its own thread. Samples alone would have taken ten reviews.
    let mut readers = store.readers.lock().unwrap().clone();
    readers.dedup();
    assert!(readers.len() < 5, "{readers:?}");
}

#[test]
fn only_failures_of_the_server_alert() {
    let process = Process::new();
    let requests = process.metrics.requests("http");
    requests.record_many(Outcome::of_status(404), 98, SECOND);
    process.clock.advance(SECOND);
    assert!(process.alerts().is_empty());
    requests.record(Outcome::of_status(503), SECOND);
    process.clock.advance(SECOND);
    assert_eq!(process.scrape(r#"requests_total{protocol="http",outcome="invalid"}"#), 98.0);
    assert_eq!(process.alerts(), ["IdgenRequestsFailing"]);
}

#[test]
fn refused_requests_are_counted_apart_from_failures() {
    let process = Process::new();
    let requests = process.metrics.requests("http");
    for (status, count) in [(200, 1), (401, 2), (404, 4), (429, 8), (503, 16)] {
        requests.record_many(Outcome::of_status(status), count, SECOND);
    }

    process.clock.advance(SECOND);
    let minute = requests.snapshot().history.last(60);
    assert_eq!((minute.count, minute.refused, minute.errors), (31, 14, 16));
}

#[test]
fn a_throughput_covers_the_same_seconds_as_the_rate_of_requests() {
    let process = Process::new();
    let requests = process.metrics.requests("http");
    let numbers = process.metrics.throughput();

    for count in [[30; 6], [0; 6]].concat() {
        numbers.add(count);
        requests.record_many(Outcome::Ok, count, SECOND);
        process.clock.advance(SECOND);
        assert_eq!(numbers.rate(), requests.snapshot().history.rate());
    }
    assert_eq!(numbers.rate(), 0.0);
}

#[test]
fn a_second_of_the_histories_has_one_time_in_all_snapshots() {
    let process = Process::new();
    let first = process.metrics.snapshot().clock.second_began;
    process.clock.advance(Duration::from_millis(2_700));

    let later = process.metrics.snapshot().clock.second_began;
    assert_eq!(later.as_millis() - first.as_millis(), 2_000);
}

#[test]
fn special_characters_in_a_label_are_escaped() {
    let process = Process::new();
    process.metrics.meter("a\"} 9\n\\", &SCHEME).collided(7_u64);
    assert_eq!(process.scrape(r#"collisions_detected_total{generator="a\"} 9\n\\"}"#), 1.0);
}
