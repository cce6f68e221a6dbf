//! A measured handle counts each call exactly once, however the program reaches it.

use std::thread;
use std::time::Duration;

use idgen::clock::{Clock as _, SystemClock};
use idgen::dual::{Dual, Phase};
use idgen::generator::{ErasedGenerator, Generator};
use idgen::layout::{Field, Kind, Layout};
use idgen::metrics::{Meter, Metered, Metrics};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{Timebase, UnixTime};
use tempfile::tempdir;

use super::program::in_own_process;
use super::{block_on, quick_lease};

/// A scheme with a shard, and with so few ids in a tick that every batch has to wait.
enum Narrow {}

impl IdScheme for Narrow {
    type Word = u64;
    const NAME: &'static str = "narrow";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Tick, 48),
            Field::new(Kind::Node, 6),
            Field::new(Kind::Sequence, 2),
            Field::new(Kind::Data, 8).named("shard"),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

const SHARD: u64 = 3;
const BATCH: usize = 20;

/// Compares a meter with what the calls have returned.
struct Audit {
    meter: Meter,
    ids: u64,
    failures: u64,
}

impl Audit {
    fn of(meter: &Meter) -> Self {
        Self { meter: meter.clone(), ids: 0, failures: 0 }
    }

    #[track_caller]
    fn ids<I: Into<u128>>(&mut self, ids: impl IntoIterator<Item = I>) {
        let words: Vec<u128> = ids.into_iter().map(Into::into).collect();
        assert!(words.iter().all(|word| word % 256 == SHARD.into()), "{words:?}");
        self.ids += words.len() as u64;
        self.check();

        // The meter must have seen the ids with their data.
        assert!(words.contains(&self.meter.snapshot().recent[0]));
    }

    #[track_caller]
    fn failure<T, E>(&mut self, result: &Result<T, E>) {
        assert!(result.is_err());
        self.failures += 1;
        self.check();
    }

    #[track_caller]
    fn check(&self) {
        let snapshot = self.meter.snapshot();
        let total = snapshot.history.total();
        assert!(total.latency.count() >= self.failures, "each failure is timed");
        assert_eq!((total.count, total.errors, snapshot.collisions), (self.ids, self.failures, 0));
    }
}

/// Repeats a call that does not wait. Its stalls are not failures.
fn eventually<T, E>(mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let deadline = idgen_testkit::Deadline::start();
    loop {
        match attempt() {
            Ok(made) => return made,
            Err(_) => deadline.check(),
        }
    }
}

/// Calls the generating methods that both handles have. `$ids` still lacks its shard.
macro_rules! call_common_methods {
    ($audit:expr, $ids:expr) => {
        $audit.ids([$ids.generate_for(SHARD).unwrap()]);
        $audit.ids([block_on($ids.generate_for_async(SHARD)).unwrap()]);
        for derived in [$ids.for_shard(SHARD).unwrap(), $ids.with_field("shard", SHARD).unwrap()] {
            $audit.ids([eventually(|| derived.try_generate())]);
            $audit.ids([derived.generate().unwrap()]);
            $audit.ids([block_on(derived.generate_async()).unwrap()]);
            $audit.ids(derived.generate_batch(BATCH).unwrap());
            $audit.ids(block_on(derived.generate_batch_async(BATCH)).unwrap());

            let dual = Dual::for_test(|| 1, derived.clone(), Phase::DualWrite);
            $audit.ids([dual.mint().unwrap().new.unwrap().0]);
            $audit.ids([block_on(dual.mint_async()).unwrap().new.unwrap().0]);
        }

        assert!($ids.try_generate().is_err());
        $audit.failure(&$ids.generate());
        $audit.failure(&block_on($ids.generate_async()));
        $audit.failure(&$ids.generate_batch(BATCH));
        $audit.failure(&block_on($ids.generate_batch_async(BATCH)));
        $audit.failure(&$ids.generate_for(256));
        $audit.failure(&block_on($ids.generate_for_async(256)));
    };
}

macro_rules! call_typed {
    ($audit:expr, $ids:expr) => {{
        let ids = $ids;
        call_common_methods!($audit, ids);
        call_generator(&mut $audit, &ids.for_shard(SHARD).unwrap(), &ids.clone());
    }};
}

macro_rules! call_any {
    ($audit:expr, $ids:expr) => {{
        let ids = $ids;
        call_common_methods!($audit, ids);
        let derived = ids.for_shard(SHARD).unwrap();
        call_erased(&mut $audit, &derived, &ids.clone());

        let mut words = [0; BATCH];
        block_on(derived.fill_words_async(&mut words)).unwrap();
        $audit.ids(words);
        $audit.failure(&block_on(ids.fill_words_async(&mut words)));
    }};
}

fn call_generator<G: Generator<Scheme = Narrow>>(audit: &mut Audit, ids: &G, without_shard: &G) {
    audit.ids([eventually(|| ids.try_generate())]);
    audit.ids([ids.generate().unwrap()]);
    audit.ids([block_on(ids.generate_boxed()).unwrap()]);

    let mut batch = ids.generate_batch(BATCH).unwrap();
    audit.ids(batch.clone());
    ids.fill(&mut batch).unwrap();
    audit.ids(batch.clone());
    let made = eventually(|| ids.try_fill(&mut batch));
    audit.ids(batch[..made].to_vec());

    audit.failure(&without_shard.generate());
    audit.failure(&block_on(without_shard.generate_boxed()));
    audit.failure(&without_shard.fill(&mut batch));
}

fn call_erased(audit: &mut Audit, ids: &dyn ErasedGenerator, without_shard: &dyn ErasedGenerator) {
    audit.ids([eventually(|| ids.try_generate_word())]);
    audit.ids([ids.generate_word().unwrap()]);

    let mut words = [0; BATCH];
    ids.fill_words(&mut words).unwrap();
    audit.ids(words);
    let made = eventually(|| ids.try_fill_words(&mut words));
    audit.ids(words[..made].to_vec());

    audit.failure(&without_shard.generate_word());
    audit.failure(&without_shard.fill_words(&mut words));
}

fn open_any(folder: &tempfile::TempDir) -> AnyIds {
    let recipe = idgen::Recipe::of(idgen::Scheme::of::<Narrow>());
    AnyIds::start(recipe, quick_lease(recipe.scheme, folder)).unwrap()
}

fn open_typed(folder: &tempfile::TempDir) -> Ids<Narrow> {
    let builder = Ids::<Narrow>::builder().max_wait(Duration::from_secs(60));
    builder.open(folder.path().to_str().unwrap()).unwrap()
}

#[test]
fn each_id_and_each_failure_counts_once_by_every_way() {
    // A process can install only one `AnyIds`.
    in_own_process(|| {
        call_typed_by_every_way();
        call_any_by_every_way();
    });
}

fn call_typed_by_every_way() {
    let folder = tempdir().unwrap();
    let metrics = Metrics::new();

    let typed = open_typed(&folder).measured(&metrics, "typed");
    let mut audit = Audit::of(typed.meter().unwrap());
    call_typed!(audit, &typed);
    call_typed!(audit, typed.clone());
    call_typed!(audit, typed.clone().install());
    call_typed!(audit, Ids::<Narrow>::installed().unwrap());

    let derived = typed.for_shard(SHARD).unwrap();
    let wrapped = [&derived, &typed].map(|ids| Metered::new(ids, audit.meter.clone()));
    call_generator(&mut audit, &wrapped[0], &wrapped[1]);

    audit.ids([derived.generate().unwrap()]);
    typed.close();
    audit.failure(&derived.generate_batch(BATCH));
}

fn call_any_by_every_way() {
    let folder = tempdir().unwrap();
    let metrics = Metrics::new();

    let any = open_any(&folder).measured(&metrics, "any");
    let mut audit = Audit::of(any.meter().unwrap());
    call_any!(audit, &any);
    call_any!(audit, any.clone());
    call_any!(audit, any.clone().install());
    call_any!(audit, AnyIds::installed().unwrap());

    let derived = any.for_shard(SHARD).unwrap();
    let wrapped = [&derived, &any].map(|ids| metrics.measure("any", ids.clone()));
    call_erased(&mut audit, &wrapped[0], &wrapped[1]);

    let mut words = [0; BATCH];
    let made = block_on(derived.fill_part_async(&mut words, |_| Duration::from_secs(60))).unwrap();
    audit.ids(words[..made].to_vec());
    any.close();
    audit.failure(&derived.generate_batch(BATCH));
}

#[test]
fn every_scheme_leaves_its_fast_path_when_it_is_measured() {
    let folder = tempdir().unwrap();
    let metrics = Metrics::new();
    thread::scope(|scope| {
        // Each new namespace waits for its first window.
        idgen::each_scheme!(S => drop(scope.spawn(|| count_two_calls::<S>(&folder, &metrics))));
    });
}

fn count_two_calls<S: IdScheme>(folder: &tempfile::TempDir, metrics: &Metrics) {
    let has_ended = idgen::Scheme::of::<S>().has_ended(SystemClock.wall());
    if !idgen::find(S::NAME).unwrap().makes_ids() || has_ended {
        return;
    }
    let ids = Ids::<S>::open(folder.path().to_str().unwrap()).unwrap().measured(metrics, S::NAME);
    let outcomes = [ids.generate(), ids.generate()];

    let made = outcomes.iter().flatten().count() as u64;
    let total = ids.meter().unwrap().snapshot().history.total();
    assert_eq!((total.count, total.errors), (made, 2 - made), "{}", S::NAME);
}

#[test]
fn bare_handles_stay_unmeasured() {
    let metrics = Metrics::new();
    let earlier = Ids::<Snowflake>::for_test(7);
    let ids = earlier.clone().measured(&metrics, "orders");
    earlier.generate().unwrap();
    Audit::of(ids.meter().unwrap()).check();
}

#[test]
fn measuring_a_measured_handle_replaces_its_meter() {
    let metrics = Metrics::new();
    let first = AnyIds::for_test("snowflake", 7).unwrap().measured(&metrics, "first");
    let second = first.clone().measured(&metrics, "second");
    second.generate().unwrap();

    let counts = [&first, &second].map(|ids| ids.meter().unwrap().snapshot().history.total().count);
    assert_eq!(counts, [0, 1]);
}

#[test]
fn busy_threads_are_sampled_and_counted_exactly() {
    const CALLS: u64 = 5_000;
    let metrics = Metrics::new();
    let typed = Ids::<UuidV4>::from_env().unwrap().measured(&metrics, "typed");
    let any = AnyIds::from_env("uuid-v4").unwrap().measured(&metrics, "any");
    let meters = [typed.meter().unwrap(), any.meter().unwrap()];

    // Later threads take over the slots of those that have ended.
    for round in 1..=3 {
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    (0..CALLS).all(|_| typed.generate().is_ok() && any.generate().is_ok())
                });
            }
            scope.spawn(|| meters.map(Meter::snapshot));
        });

        for meter in meters {
            let total = meter.snapshot().history.total();
            assert_eq!([total.count, total.latency.count()], [round * 4 * CALLS; 2]);
        }
    }
}

#[test]
fn a_busy_thread_times_each_call_that_fails() {
    let folder = tempdir().unwrap();
    let ids = open_typed(&folder).measured(&Metrics::new(), "orders");
    for _ in 0..1_000 {
        assert_eq!(ids.generate_for(SHARD).unwrap().field("shard"), Some(SHARD));
        assert!(ids.generate_for(256).is_err());
    }

    let total = ids.meter().unwrap().snapshot().history.total();
    assert_eq!((total.count, total.errors, total.latency.count()), (1_000, 1_000, 2_000));
}
