//! A store in memory, whose records each have one reference to another record.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::error::Error;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::ScriptedClock;
use idgen_dual::{
    AsyncBackfillStore, AsyncPhaseStore, BackfillStore, Declaration, Dual, Either, Known, New, Old,
    Operator, Page, Phase, PhaseRecord, PhaseStore, Stored,
};
use idgen_testkit::SplitMix64;

const PAGE: usize = 2;

/// The default staleness limit.
pub(crate) const LIMIT: Duration = Duration::from_secs(10);

pub(crate) type Ids = Known<u32, u32>;
pub(crate) type Failure = Box<dyn Error + Send + Sync>;
pub(crate) type Entry = Stored<Location, u32, u32>;

pub(crate) const EMPTY: Ids = Known { old: None, new: None };

pub(crate) const fn both(old: u32, new: u32) -> Ids {
    Known { old: Some(Old(old)), new: Some(New(new)) }
}

/// The generators of a backfill job. Its phase comes from the store, so this one plays no part.
pub(crate) fn job() -> Dual<u32, u32> {
    Dual::for_test(|| 9, || 109, Phase::Planned)
}

pub(crate) fn clock() -> Arc<ScriptedClock> {
    Arc::new(ScriptedClock::at(UnixTime::EPOCH))
}

/// The text of a phase record that has settled.
pub(crate) fn settled(phase: Phase, version: u32) -> String {
    format!("format=1 phase={phase} version={version} limit-ms=10000 settled")
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Record {
    pub(crate) ids: Ids,
    pub(crate) reference: Ids,
}

/// Each variant has the record's key.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Location {
    Record(usize),
    Reference(usize),
}

#[derive(Debug, Default)]
pub(crate) struct Memory {
    pub(crate) records: RefCell<BTreeMap<usize, Record>>,
    /// Makes the next write report an error, after it has happened.
    pub(crate) loses_answer: Cell<bool>,
    /// Makes `find` return the record with this key.
    pub(crate) wrong_index: Cell<Option<usize>>,
    /// Makes `find` look among other records, and so find nothing.
    pub(crate) finds_nothing: Cell<bool>,
    pub(crate) phase: RefCell<Option<String>>,
    /// Decides when the simulation's batches fail.
    pub(crate) faults: RefCell<Option<SplitMix64>>,
}

impl Memory {
    /// A store in `backfilling` with these own ids and references, under the keys 0, 1, 2 and so on.
    pub(crate) fn with(records: &[(Ids, Ids)]) -> Self {
        let records = records.iter().map(|&(ids, reference)| Record { ids, reference });
        let store =
            Self { records: RefCell::new(records.enumerate().collect()), ..Self::default() };
        store.enter(Phase::Backfilling);
        store
    }

    /// Moves the phase record to a new version in any phase, and settles it.
    pub(crate) fn enter(&self, phase: Phase) {
        let version = self.phase_record().map_or(1, |record| record.version() + 1);
        self.phase.replace(Some(settled(phase, version)));
    }

    pub(crate) fn allow_erasures(&self) {
        Operator::new().declare(&mut &*self, Declaration::LoneNewIdsWereCleared).unwrap();
    }

    pub(crate) fn phase_record(&self) -> Option<PhaseRecord> {
        self.phase.borrow().as_ref().map(|text| text.parse().unwrap())
    }

    pub(crate) fn get(&self, key: usize) -> Record {
        self.records.borrow()[&key]
    }

    /// Whether a fault happens now.
    pub(crate) fn fails_one_in(&self, count: u64) -> bool {
        self.faults.borrow_mut().as_mut().is_some_and(|random| random.below(count) == 0)
    }

    pub(crate) fn key_of(&self, id: Either<u32, u32>) -> Option<usize> {
        let has_id = |record: &Record| match id {
            Either::Old(old) => record.ids.old == Some(old),
            Either::New(new) => record.ids.new == Some(new),
        };
        self.records.borrow().iter().find(|(_, record)| has_id(record)).map(|(&key, _)| key)
    }
}

impl PhaseStore for &Memory {
    fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        Ok(self.phase.borrow().clone())
    }

    fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        let is_as_read = self.phase.borrow().as_deref() == read;
        if is_as_read {
            self.phase.replace(Some(record.into()));
        }
        Ok(is_as_read)
    }
}

impl BackfillStore<u32, u32> for &Memory {
    type Location = Location;
    type Error = &'static str;

    fn page(&mut self, cursor: Option<&str>) -> Result<Page<Location, u32, u32>, &'static str> {
        let records = self.records.borrow();
        let mut rest = records.range(cursor.map_or(0, |key| key.parse().unwrap())..);
        let mut page = Page { records: Vec::new(), references: Vec::new(), next: None };
        for (&key, record) in rest.by_ref().take(PAGE) {
            page.records.push(Stored { location: Location::Record(key), ids: record.ids });
            page.references
                .push(Stored { location: Location::Reference(key), ids: record.reference });
        }
        page.next = rest.next().map(|(key, _)| key.to_string());
        Ok(page)
    }

    fn find(&mut self, _: &Location, id: Either<u32, u32>) -> Result<Option<Entry>, &'static str> {
        let key = self.wrong_index.get().or(self.key_of(id)).filter(|_| !self.finds_nothing.get());
        Ok(key.map(|key| Stored { location: Location::Record(key), ids: self.get(key).ids }))
    }

    fn replace(&mut self, read: &Entry, ids: &Ids) -> Result<bool, &'static str> {
        let mut records = self.records.borrow_mut();
        let fields = match read.location {
            Location::Record(key) => records.get_mut(&key).map(|record| &mut record.ids),
            Location::Reference(key) => records.get_mut(&key).map(|record| &mut record.reference),
        };
        let Some(fields) = fields.filter(|fields| **fields == read.ids) else { return Ok(false) };
        *fields = *ids;
        if self.loses_answer.take() { Err("timed out") } else { Ok(true) }
    }
}

/// Yields once before each request, so that a test can act between any two of them.
pub(crate) struct Slow<'a>(pub(crate) &'a Memory);

impl AsyncPhaseStore for Slow<'_> {
    /// Also yields before the answer arrives.
    async fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        yield_once().await;
        let answer = self.0.read_phase();
        yield_once().await;
        answer
    }

    async fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        yield_once().await;
        self.0.replace_phase(read, record)
    }
}

impl AsyncBackfillStore<u32, u32> for Slow<'_> {
    type Location = Location;
    type Error = &'static str;

    async fn page(
        &mut self,
        cursor: Option<&str>,
    ) -> Result<Page<Location, u32, u32>, &'static str> {
        yield_once().await;
        self.0.page(cursor)
    }

    async fn find(
        &mut self,
        reference: &Location,
        id: Either<u32, u32>,
    ) -> Result<Option<Entry>, &'static str> {
        yield_once().await;
        self.0.find(reference, id)
    }

    async fn replace(&mut self, read: &Entry, ids: &Ids) -> Result<bool, &'static str> {
        yield_once().await;
        self.0.replace(read, ids)
    }
}

/// Lets a task run until it next yields.
pub(crate) fn poll<F: Future + ?Sized>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

pub(crate) async fn yield_once() {
    let mut has_yielded = false;
    poll_fn(|context| {
        context.waker().wake_by_ref();
        if std::mem::replace(&mut has_yielded, true) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
