//! The testkit's check of a store passes a correct store, and names the fault of each broken one.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::panic::catch_unwind;
use std::sync::Mutex;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_dual::{
    AsyncBackfillStore, AsyncPhaseStore, BackfillStore, Either, Page, PhaseStore, Stored,
};
use idgen_testkit::{Sample, backfill_store, backfill_store_async, block_on};

use crate::memory::{EMPTY, Failure, Ids, yield_once};

const PAGE: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Unconditional,
    ComparesOnlyOld,
    ComparesOnlyNew,
    IgnoresAbsentFields,
    AlwaysReturnsTrue,
    NeverErases,
    Inserts,
    /// `replace` compares in one request, and writes in another.
    ReadsThenWrites,
    /// The same, under a lock that the app's writes do not take.
    LocksOnlyPasses,
    FindsOnlyByOld,
    SkipsAtBorders,
    PagesByOffset,
    HidesLoneNewIds,
    NeverEnds,
    BatchIsUnconditional,
    BatchReadsThenWrites,
    BatchEndsAtAMiss,
    BatchCountsAllOrNone,
    /// `replace_many` compares all entries, and then writes.
    BatchComparesFirst,
    DropsMissingAnswers,
    SortsAnswers,
    RepeatsNewIds,
    PhaseIsUnconditional,
    RecreatesPhase,
    OverwritesFirstPhase,
    PhaseReadsThenWrites,
    /// `read_phase` returns the record from before the last write.
    PhaseLags,
}

/// A record's key, and 0 for its own ids or 1 for its reference.
type Location = (u32, usize);
type Entry = Stored<Location, u32, u32>;
type Answer<T> = Result<T, Infallible>;

#[derive(Default)]
struct Server {
    records: Mutex<BTreeMap<u32, [Ids; 2]>>,
    lock_of_passes: Mutex<()>,
    /// Every phase record so far.
    phases: Mutex<Vec<String>>,
}

struct Store<'a> {
    server: &'a Server,
    fault: Option<Fault>,
}

impl Store<'_> {
    fn has(&self, fault: Fault) -> bool {
        self.fault == Some(fault)
    }

    fn put(&mut self, sample: &Sample<u32, u32>) -> Answer<()> {
        self.travel();
        let fields = [sample.ids(), sample.reference.unwrap_or(EMPTY)];
        self.server.records.lock().unwrap().insert(sample.old, fields);
        Ok(())
    }

    fn delete(&mut self, sample: &Sample<u32, u32>) -> Answer<()> {
        self.server.records.lock().unwrap().remove(&sample.old);
        Ok(())
    }

    /// Takes the time of a request to a server, where the test needs that.
    fn travel(&self) {
        if self.has(Fault::LocksOnlyPasses) {
            SystemClock.wait(Duration::from_micros(100));
        }
    }

    fn accepts(&self, records: &BTreeMap<u32, [Ids; 2]>, read: &Entry) -> bool {
        let (key, field) = read.location;
        let Some(now) = records.get(&key).map(|fields| fields[field]) else {
            return self.has(Fault::Inserts);
        };
        let Ids { old, new } = read.ids;
        match self.fault {
            Some(Fault::Unconditional) => true,
            Some(Fault::ComparesOnlyOld) => now.old == old,
            Some(Fault::ComparesOnlyNew) => now.new == new,
            Some(Fault::IgnoresAbsentFields) => {
                (old.is_none() || now.old == old) && (new.is_none() || now.new == new)
            }
            _ => now == read.ids,
        }
    }

    fn write(&self, records: &mut BTreeMap<u32, [Ids; 2]>, (key, field): Location, ids: Ids) {
        let stored = &mut records.entry(key).or_insert([EMPTY; 2])[field];
        let kept = stored.new.filter(|_| self.has(Fault::NeverErases));
        *stored = Ids { new: ids.new.or(kept), ..ids };
    }
}

impl PhaseStore for Store<'_> {
    fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        let phases = self.server.phases.lock().unwrap();
        Ok(phases.iter().nth_back(self.has(Fault::PhaseLags).into()).cloned())
    }

    fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        let mut phases = self.server.phases.lock().unwrap();
        let is_accepted = match self.fault {
            Some(Fault::PhaseIsUnconditional) => true,
            Some(Fault::RecreatesPhase) if phases.is_empty() => true,
            Some(Fault::OverwritesFirstPhase) if read.is_none() => true,
            _ => phases.last().map(String::as_str) == read,
        };
        if self.has(Fault::PhaseReadsThenWrites) {
            drop(phases);
            SystemClock.wait(Duration::from_millis(1));
            phases = self.server.phases.lock().unwrap();
        }
        phases.extend(is_accepted.then(|| record.into()));
        Ok(is_accepted)
    }
}

impl BackfillStore<u32, u32> for Store<'_> {
    type Location = Location;
    type Error = Infallible;

    fn page(&mut self, cursor: Option<&str>) -> Answer<Page<Location, u32, u32>> {
        let start: u32 = cursor.map_or(0, |cursor| cursor.parse().unwrap());
        let records = self.server.records.lock().unwrap();
        let mut rest = match self.has(Fault::PagesByOffset) {
            true => records.range(0..).skip(start as usize),
            false => records
                .range(start..)
                .skip(usize::from(self.has(Fault::SkipsAtBorders) && start > 0)),
        };
        let mut page = Page { records: Vec::new(), references: Vec::new(), next: None };
        for (&key, &[ids, reference]) in rest.by_ref().take(PAGE) {
            page.records.push(Stored { location: (key, 0), ids });
            if reference.old.is_some() || !self.has(Fault::HidesLoneNewIds) {
                page.references.push(Stored { location: (key, 1), ids: reference });
            }
        }
        page.next = rest.next().map(|(key, _)| match self.fault {
            Some(Fault::PagesByOffset) => (start as usize + PAGE).to_string(),
            Some(Fault::NeverEnds) => start.to_string(),
            _ => key.to_string(),
        });
        Ok(page)
    }

    fn find(&mut self, _: &Location, id: Either<u32, u32>) -> Answer<Option<Entry>> {
        let has_id = |ids: Ids| match id {
            Either::Old(old) => ids.old == Some(old),
            Either::New(new) => ids.new == Some(new) && !self.has(Fault::FindsOnlyByOld),
        };
        let records = self.server.records.lock().unwrap();
        let found = records.iter().find(|(_, fields)| has_id(fields[0]));
        Ok(found.map(|(&key, fields)| Stored { location: (key, 0), ids: fields[0] }))
    }

    fn replace(&mut self, read: &Entry, ids: &Ids) -> Answer<bool> {
        let Server { records, lock_of_passes, .. } = self.server;
        let _turn = self.has(Fault::LocksOnlyPasses).then(|| lock_of_passes.lock().unwrap());
        let mut locked = records.lock().unwrap();
        let is_accepted = self.accepts(&locked, read);
        if self.has(Fault::ReadsThenWrites) || self.has(Fault::LocksOnlyPasses) {
            drop(locked);
            SystemClock.wait(Duration::from_millis(1));
            locked = records.lock().unwrap();
        }
        if is_accepted {
            self.write(&mut locked, read.location, *ids);
        }
        Ok(is_accepted || self.has(Fault::AlwaysReturnsTrue))
    }

    fn find_many(
        &mut self,
        lookups: Vec<(&Location, Either<u32, u32>)>,
    ) -> Answer<Vec<Option<Entry>>> {
        let answers = lookups.into_iter().map(|(reference, id)| self.find(reference, id));
        let mut answers = answers.collect::<Answer<Vec<_>>>()?;
        answers.retain(|answer| answer.is_some() || !self.has(Fault::DropsMissingAnswers));
        if self.has(Fault::SortsAnswers) {
            answers.sort_by_key(|answer| answer.as_ref().map(|record| record.location));
        }
        Ok(answers)
    }

    fn replace_many(&mut self, writes: &[(&Entry, Ids)]) -> Answer<u64> {
        let fault = match self.fault {
            Some(Fault::BatchIsUnconditional) => Some(Fault::Unconditional),
            Some(Fault::BatchReadsThenWrites) => Some(Fault::ReadsThenWrites),
            fault => fault,
        };
        if self.has(Fault::BatchComparesFirst) {
            let mut records = self.server.records.lock().unwrap();
            let accepted =
                Vec::from_iter(writes.iter().filter(|(read, _)| self.accepts(&records, read)));
            accepted.iter().for_each(|(read, ids)| self.write(&mut records, read.location, *ids));
            return Ok(accepted.len() as u64);
        }
        let mut count = 0;
        for (read, ids) in writes {
            let is_replaced = Store { fault, ..*self }.replace(read, ids)?;
            count += u64::from(is_replaced);
            if !is_replaced && self.has(Fault::BatchEndsAtAMiss) {
                break;
            }
        }
        Ok(if count > 0 && self.has(Fault::BatchCountsAllOrNone) {
            writes.len() as u64
        } else {
            count
        })
    }

    fn new_id_for(&mut self, record: &Entry) -> Answer<Option<u32>> {
        Ok(Some(if self.has(Fault::RepeatsNewIds) { 7 } else { record.location.0 }))
    }
}

/// The same store. It waits between its two requests by yielding.
struct Awaited<'a>(Store<'a>);

impl AsyncPhaseStore for Awaited<'_> {
    async fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        self.0.read_phase()
    }

    async fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        self.0.replace_phase(read, record)
    }
}

impl AsyncBackfillStore<u32, u32> for Awaited<'_> {
    type Location = Location;
    type Error = Infallible;

    async fn page(&mut self, cursor: Option<&str>) -> Answer<Page<Location, u32, u32>> {
        self.0.page(cursor)
    }

    async fn find(&mut self, reference: &Location, id: Either<u32, u32>) -> Answer<Option<Entry>> {
        self.0.find(reference, id)
    }

    async fn replace(&mut self, read: &Entry, ids: &Ids) -> Answer<bool> {
        let was_accepted = self.0.accepts(&self.0.server.records.lock().unwrap(), read);
        yield_once().await;
        if was_accepted && self.0.has(Fault::ReadsThenWrites) {
            self.0.write(&mut self.0.server.records.lock().unwrap(), read.location, *ids);
            return Ok(true);
        }
        self.0.replace(read, ids)
    }
}

fn counter() -> impl FnMut() -> (u32, u32) {
    let mut last = 0;
    move || {
        last += 1;
        (last, last + 1_000_000)
    }
}

fn check_blocking(fault: Option<Fault>) {
    let server = Server::default();
    backfill_store(|| Store { server: &server, fault }, counter(), Store::put, Store::delete);
    assert!(server.records.lock().unwrap().is_empty());
}

fn check_awaited(fault: Option<Fault>) {
    let server = Server::default();
    block_on(backfill_store_async(
        async || Awaited(Store { server: &server, fault }),
        counter(),
        async |store, sample| store.0.put(sample),
        async |store, sample| store.0.delete(sample),
    ));
}

fn assert_names(check: fn(Option<Fault>), fault: Fault, rule: &str) {
    let Err(panic) = catch_unwind(|| check(Some(fault))) else { panic!("{fault:?} passes") };
    let message = panic.downcast_ref::<String>().unwrap();
    assert!(message.contains(rule), "{fault:?}: {message}");
}

#[test]
fn a_correct_store_passes() {
    check_blocking(None);
    check_awaited(None);
}

#[test]
fn the_check_names_the_rule_that_a_store_breaks() {
    for (fault, rule) in [
        (Fault::Unconditional, "`replace` must be conditional"),
        (Fault::ComparesOnlyOld, "`replace` must compare the new id"),
        (Fault::ComparesOnlyNew, "`replace` must compare the old id"),
        (Fault::IgnoresAbsentFields, "also in its absence"),
        (Fault::AlwaysReturnsTrue, "it returned true although"),
        (Fault::NeverErases, "`replace` must store the given ids"),
        (Fault::Inserts, "`replace` must never insert"),
        (Fault::ReadsThenWrites, "it lost a race"),
        (Fault::FindsOnlyByOld, "`find` must return the record"),
        (Fault::SkipsAtBorders, "the pages must not skip records, but"),
        (Fault::PagesByOffset, "while those on earlier pages are deleted"),
        (Fault::HidesLoneNewIds, "the pages must not skip records, but"),
        (Fault::NeverEnds, "the pages must end"),
    ] {
        assert_names(check_blocking, fault, rule);
        assert_names(check_awaited, fault, rule);
    }
}

#[test]
fn a_lock_that_the_app_does_not_take_loses_a_race() {
    assert_names(check_blocking, Fault::LocksOnlyPasses, "it lost a race");
}

#[test]
fn the_check_covers_the_provided_methods() {
    for (fault, rule) in [
        (Fault::BatchIsUnconditional, "rules of `replace`: `replace` must be conditional"),
        (Fault::BatchReadsThenWrites, "it lost a race"),
        (Fault::BatchEndsAtAMiss, "exactly the writes whose conditions hold"),
        (Fault::BatchCountsAllOrNone, "counted 3 as 9"),
        (Fault::BatchComparesFirst, "one of two writes to the same fields"),
        (Fault::DropsMissingAnswers, "one answer for each lookup"),
        (Fault::SortsAnswers, "one answer for each lookup"),
        (Fault::RepeatsNewIds, "must not give two records one id"),
    ] {
        assert_names(check_blocking, fault, rule);
    }
}

#[test]
fn the_check_covers_the_phase_record() {
    for (fault, rule) in [
        (Fault::PhaseIsUnconditional, "`replace_phase` must compare the record"),
        (Fault::RecreatesPhase, "also in its absence"),
        (Fault::OverwritesFirstPhase, "two calls both replaced None"),
        (Fault::PhaseReadsThenWrites, "in one atomic step"),
        (Fault::PhaseLags, "`read_phase` must return the last write"),
    ] {
        assert_names(check_blocking, fault, rule);
    }
}
