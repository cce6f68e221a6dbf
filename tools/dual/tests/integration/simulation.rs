//! Compares a migrating store with a plain map that is never migrated.
//!
//! Three instances create and delete records, and set, change and clear references. An operator
//! moves them back and forth, one instance at a time. Two passes run all the time, and a third
//! when the operator needs a clean pass. A seed decides the order of all requests to the store.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll, Waker};

use idgen_dual::{
    Backfill, BackfillError, Change, Dual, Known, Lookup, Moment, Phase, Untimely, Update,
};
use idgen_testkit::SplitMix64;

use crate::memory::{BROKEN_BATCH, EMPTY, Ids, Memory, Record, Slow, yield_once};

const SEEDS: u64 = 200;
const INSTANCES: usize = 3;
const MOST_RECORDS: usize = 6;

/// The app pauses after this many passes in a phase, so that one can be clean.
const BUSY_PASSES: usize = 4;

type Instance = Dual<u32, u32>;
type Worker<'a> = Pin<Box<dyn Future<Output = String> + 'a>>;
type Outcome = Result<(), String>;

#[derive(Clone, Copy, PartialEq)]
enum Method {
    /// The app follows the guide.
    Guide,
    /// The same, on a store whose batches fail in part.
    BrokenBatches,
    /// The app writes as if it had triggers, and its backfill only fills missing ids.
    AsWithTriggers,
    /// The operator leaves these phases without a clean pass.
    NoPassIn(&'static [Phase]),
}

/// A request that has read its target, and has yet to write the reference.
struct Request {
    key: usize,
    target: Option<usize>,
    update: Update<u32, u32>,
}

struct World<'a> {
    method: Method,
    random: SplitMix64,
    instances: &'a [Instance; INSTANCES],
    store: &'a Memory,
    /// The key of each record, and that of its target.
    plain: BTreeMap<usize, Option<usize>>,
    next_key: usize,
    requests: Vec<Request>,
    workers: [Worker<'a>; 2],
    /// Each id that a record has had. Old and new ids come from one counter.
    confirmed: BTreeSet<u32>,
}

/// Goes to a few random phases, and then to the end.
fn simulate(seed: u64, method: Method) -> Outcome {
    let last = Arc::new(AtomicU32::new(0));
    let next = move || last.fetch_add(1, Ordering::Relaxed);
    let instances = [(); INSTANCES].map(|()| Dual::new(next.clone(), next.clone(), Phase::Planned));
    let store = Memory::default();
    let mut world = World {
        method,
        random: SplitMix64::new(seed),
        instances: &instances,
        store: &store,
        plain: BTreeMap::new(),
        next_key: 0,
        requests: Vec::new(),
        workers: workers(&instances, &store),
        confirmed: BTreeSet::new(),
    };
    for _ in 0..4 {
        let goal = Phase::ALL[world.below(Phase::ALL.len() - 1)];
        world.go_to(goal)?;
    }
    world.go_to(Phase::Contracted)
}

fn workers<'a>(instances: &'a [Instance; INSTANCES], store: &'a Memory) -> [Worker<'a>; 2] {
    [0, 2].map(|index| Box::pin(keep_backfilling(&instances[index], store)) as Worker<'a>)
}

/// Runs passes in every phase that allows them. Ends only with an error.
async fn keep_backfilling(instance: &Instance, store: &Memory) -> String {
    let mut pass = Backfill::new(instance);
    loop {
        match pass.next_page_async(&mut Slow(store)).await {
            Ok(true) | Err(BackfillError::Store(BROKEN_BATCH)) => {}
            Ok(false) | Err(BackfillError::Phase(_)) => pass = Backfill::new(instance),
            Err(error) => return error.to_string(),
        }
        yield_once().await;
    }
}

fn poll<F: Future + ?Sized>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

impl World<'_> {
    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.below(bound as u64)).unwrap()
    }

    fn any_key(&mut self) -> Option<usize> {
        let index = self.below(self.plain.len());
        self.plain.keys().nth(index).copied()
    }

    fn go_to(&mut self, goal: Phase) -> Outcome {
        loop {
            let from = self.instances[0].moment().phase();
            if from == goal {
                return Ok(());
            }
            let to = if from < goal { from.next() } else { from.previous() }.unwrap();
            if from.needs_clean_pass(to) {
                match self.method {
                    Method::AsWithTriggers => self.fill_missing_ids(),
                    Method::NoPassIn(phases) if phases.contains(&from) => {}
                    _ => self.reach_clean_pass(to)?,
                }
            }
            self.switch(to)?;
        }
    }

    /// Switches one instance after the other, and then waits for the end of earlier requests.
    fn switch(&mut self, to: Phase) -> Outcome {
        if self.method == Method::BrokenBatches {
            self.store.faults.replace(Some(SplitMix64::new(self.random.next_u64())));
        }
        let first = self.below(INSTANCES);
        // Most switches are quiet, so that a bad reference can last for several phases.
        let most_steps = if self.below(3) == 0 { 20 } else { 2 };
        for turn in 0..INSTANCES {
            self.instances[(first + turn) % INSTANCES].try_set_phase(to).unwrap();
            self.compare()?;
            for _ in 0..self.below(most_steps) {
                self.act()?;
            }
        }
        while !self.requests.is_empty() {
            self.finish_request();
            self.compare()?;
        }
        self.workers = workers(self.instances, self.store);
        Ok(())
    }

    fn reach_clean_pass(&mut self, to: Phase) -> Outcome {
        let instance = &self.instances[1];
        let mut store = Slow(self.store);
        for passes in 0..BUSY_PASSES + 3 {
            if passes == BUSY_PASSES {
                self.store.faults.take();
            }
            let mut pass = Backfill::new(instance);
            while self.beside_app(pass.next_page_async(&mut store), passes < BUSY_PASSES)? {
                if passes < BUSY_PASSES
                    && self.below(8) == 0
                    && let Some(cursor) = pass.cursor()
                {
                    pass = Backfill::resume(instance, cursor);
                }
            }
            if pass.check(to).is_ok() {
                return Ok(());
            }
        }
        Err(format!("no pass before {to} is clean, although the app has paused"))
    }

    /// Runs a page. If `is_busy`, the app acts between the page's requests.
    fn beside_app(
        &mut self,
        page: impl Future<Output = Result<bool, BackfillError<&'static str>>>,
        is_busy: bool,
    ) -> Result<bool, String> {
        let mut page = pin!(page);
        loop {
            let polled = poll(page.as_mut());
            self.compare()?;
            match polled {
                Poll::Ready(Err(BackfillError::Store(BROKEN_BATCH))) => return Ok(true),
                Poll::Ready(has_more) => return has_more.map_err(|error| error.to_string()),
                Poll::Pending => {}
            }
            while is_busy && self.below(2) == 0 {
                self.act()?;
            }
        }
    }

    fn fill_missing_ids(&self) {
        let mut records = self.store.records.borrow_mut();
        for record in records.values_mut() {
            record.ids = self.instances[0].complete(record.ids).unwrap();
        }
        let targets: Vec<Ids> = records.values().map(|record| record.ids).collect();
        for Record { reference, .. } in records.values_mut() {
            let is_target = |ids: &&Ids| match *reference {
                Known { old, new: None } => old == ids.old,
                Known { old: None, new } => new == ids.new,
                _ => false,
            };
            *reference = *targets.iter().find(is_target).unwrap_or(reference);
        }
    }

    /// Lets an instance or a worker take one step.
    fn act(&mut self) -> Outcome {
        let instance = &self.instances[self.below(INSTANCES)];
        match self.below(12) {
            0..2 if self.plain.len() < MOST_RECORDS => {
                let record = Record { ids: instance.mint().unwrap(), reference: EMPTY };
                self.store.records.borrow_mut().insert(self.next_key, record);
                self.plain.insert(self.next_key, None);
                self.next_key += 1;
            }
            0..3 => {
                let Some(key) = self.any_key() else { return Ok(()) };
                self.store.records.borrow_mut().remove(&key);
                self.plain.remove(&key);
            }
            3..6 => self.begin_request(instance.moment())?,
            6..9 => self.finish_request(),
            _ if !matches!(self.method, Method::Guide | Method::BrokenBatches) => {}
            _ => {
                let index = self.below(self.workers.len());
                if let Poll::Ready(error) = poll(self.workers[index].as_mut()) {
                    return Err(error);
                }
            }
        }
        self.compare()
    }

    fn begin_request(&mut self, moment: Moment) -> Outcome {
        let Some(key) = self.any_key() else { return Ok(()) };
        let target = if self.below(4) == 0 { None } else { self.any_key() };
        let ids = target.map(|target| self.store.get(target).ids);
        // A request that knows only one id of the target tries to do without the other.
        let attempt = match self.below(4) {
            0 => ids.map(|ids| Known { old: None, ..ids }),
            1 => ids.map(|ids| Known { new: None, ..ids }),
            _ => ids,
        };
        let update = match self.method {
            Method::AsWithTriggers => update_as_with_triggers(moment, ids),
            _ => update(moment, attempt).or_else(|_| update(moment, ids)),
        };
        let update = update.map_err(|error| error.to_string())?;
        self.requests.push(Request { key, target, update });
        Ok(())
    }

    fn finish_request(&mut self) {
        if self.requests.is_empty() {
            return;
        }
        let index = self.below(self.requests.len());
        let Request { key, target, update } = self.requests.swap_remove(index);
        if let Some(record) = self.store.records.borrow_mut().get_mut(&key) {
            record.reference = update.apply(record.reference);
            self.plain.insert(key, target);
        }
    }

    /// Reads every record and every reference, in each phase that an instance is in.
    fn compare(&mut self) -> Outcome {
        self.confirm_references()?;
        let mut readers = Vec::from_iter(self.instances);
        readers.sort_by_key(|reader| reader.moment().phase());
        readers.dedup_by_key(|reader| reader.moment());
        for (&key, target) in &self.plain {
            let record = self.store.get(key);
            let expected = target.filter(|target| self.plain.contains_key(target));
            for reader in &readers {
                let phase = reader.moment().phase();
                let found = self.read(reader.follow(record.reference));
                if found != expected {
                    return Err(format!(
                        "in {phase}, the reference of {key} leads to {found:?}, not to {expected:?}"
                    ));
                }
                for giver in &readers {
                    let given = giver.moment().choose(record.ids);
                    if self.read(given.and_then(|id| reader.lookup(id).ok())) != Some(key) {
                        return Err(format!("{phase} does not find {record:?} by {given:?}"));
                    }
                }
            }
        }
        Ok(())
    }

    /// Fails if a reference has an id that no record has had, also if no phase reads that id yet.
    fn confirm_references(&mut self) -> Outcome {
        let records = self.store.records.borrow();
        for Record { ids, .. } in records.values() {
            self.confirmed.extend(numbers(*ids));
        }
        let mut in_references = records.values().flat_map(|record| numbers(record.reference));
        match in_references.find(|id| !self.confirmed.contains(id)) {
            Some(id) => Err(format!("a reference has the unconfirmed id {id}")),
            None => Ok(()),
        }
    }

    fn read(&self, lookup: Option<Lookup<'_, u32, u32>>) -> Option<usize> {
        lookup?.read(|id| Ok::<_, Infallible>(self.store.key_of(id))).unwrap()
    }
}

fn numbers(ids: Ids) -> impl Iterator<Item = u32> {
    ids.old.map(|id| id.0).into_iter().chain(ids.new.map(|id| id.0))
}

fn update(moment: Moment, target: Option<Ids>) -> Result<Update<u32, u32>, Untimely> {
    target.map_or(Ok(moment.clear_reference()), |ids| moment.set_reference(ids))
}

fn update_as_with_triggers(
    moment: Moment,
    target: Option<Ids>,
) -> Result<Update<u32, u32>, Untimely> {
    let written = target.map_or(Ok(EMPTY), |ids| moment.write(ids))?;
    let (may_name_old, may_name_new) = moment.columns();
    let change = |may_name, id: Option<u32>| {
        if may_name { id.map_or(Change::Erase, Change::Set) } else { Change::Keep }
    };
    Ok(Update {
        old: change(may_name_old, written.old.map(|id| id.0)),
        new: change(may_name_new, written.new.map(|id| id.0)),
    })
}

fn first_fault(method: Method) -> Option<String> {
    (0..10 * SEEDS).find_map(|seed| simulate(seed, method).err())
}

#[test]
fn prop_each_read_equals_that_of_a_plain_map() {
    let seeds = std::env::var("IDGEN_TEST_DUAL_SEEDS").map_or(SEEDS, |text| text.parse().unwrap());
    for seed in 0..seeds {
        assert_eq!(simulate(seed, Method::Guide), Ok(()), "seed {seed}");
    }
    for seed in 0..seeds / 2 {
        assert_eq!(simulate(seed, Method::BrokenBatches), Ok(()), "seed {seed}, broken batches");
    }
}

#[test]
fn the_rule_for_triggers_leads_references_to_their_former_targets() {
    let fault = first_fault(Method::AsWithTriggers).unwrap();
    assert!(fault.contains("leads to Some("), "{fault}");
}

/// The passes in `backfilling` and `backfilled` can replace each other.
#[test]
fn the_clean_passes_are_needed() {
    for phases in [
        &[Phase::Backfilling, Phase::Backfilled][..],
        &[Phase::Constrained],
        &[Phase::ReadingNew],
        &[Phase::Swapped],
    ] {
        assert!(first_fault(Method::NoPassIn(phases)).is_some(), "{phases:?}");
    }
}
