//! The batches of a page, and new ids that come from the record.

use std::future::ready;

use idgen_dual::{
    Backfill, BackfillError, BackfillStore, Dual, Either, Old, Page, Phase, PhaseStore, Stored,
    Writes,
};
use idgen_testkit::block_on;

use crate::memory::{Failure, Ids, Memory, both, job};

type Entry = Stored<usize, u32, u32>;

/// Entry 0 is customer 1, and entry 1 is product 1. The only page has six references, which lead to
/// them in turns.
struct Shop {
    entries: [Ids; 8],
    /// The size of each batch of writes.
    batches: Vec<usize>,
    drops_an_answer: bool,
    /// Holds only the phase record.
    phase: Memory,
}

impl Shop {
    fn new() -> Self {
        Self {
            entries: [Old(1).into(); 8],
            batches: Vec::new(),
            drops_an_answer: false,
            phase: Memory::with(&[]),
        }
    }

    fn entry(&self, location: usize) -> Entry {
        Stored { location, ids: self.entries[location] }
    }

    fn repair(&mut self) -> Result<bool, BackfillError<()>> {
        Backfill::new(&job()).next_page(self)
    }
}

impl PhaseStore for Shop {
    fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        (&self.phase).read_phase()
    }

    fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        (&self.phase).replace_phase(read, record)
    }
}

impl BackfillStore<u32, u32> for Shop {
    type Location = usize;
    type Error = ();

    fn page(&mut self, _: Option<&str>) -> Result<Page<usize, u32, u32>, ()> {
        let references = (2..8).map(|location| self.entry(location)).collect();
        Ok(Page { records: Vec::new(), references, next: None })
    }

    fn find(&mut self, reference: &usize, _: Either<u32, u32>) -> Result<Option<Entry>, ()> {
        Ok(Some(self.entry(reference % 2)))
    }

    fn replace(&mut self, read: &Entry, ids: &Ids) -> Result<bool, ()> {
        let is_as_read = self.entry(read.location) == *read;
        if is_as_read {
            self.entries[read.location] = *ids;
        }
        Ok(is_as_read)
    }

    fn find_many(
        &mut self,
        lookups: Vec<(&usize, Either<u32, u32>)>,
    ) -> Result<Vec<Option<Entry>>, ()> {
        let answered = lookups.into_iter().skip(self.drops_an_answer.into());
        answered.map(|(reference, id)| self.find(reference, id)).collect()
    }

    fn replace_many(&mut self, writes: &[(&Entry, Ids)]) -> Result<u64, ()> {
        self.batches.push(writes.len());
        writes.iter().map(|(read, ids)| self.replace(read, ids).map(u64::from)).sum()
    }

    fn new_id_for(&mut self, record: &Entry) -> Result<Option<u32>, ()> {
        Ok((record.location == 0).then_some(500))
    }
}

/// Released programs may use the trait as an object.
const _: Option<&dyn BackfillStore<u32, u32, Location = usize, Error = ()>> = None;

#[test]
fn two_kinds_of_targets_with_one_old_id_each_get_one_write_and_their_own_new_id() {
    let mut shop = Shop::new();
    shop.repair().unwrap();
    assert_eq!(shop.entries[..], [both(1, 500), both(1, 109)].repeat(4));
    assert_eq!(shop.batches, [1, 1, 6]);
}

#[test]
fn a_missing_answer_changes_nothing() {
    let mut shop = Shop { drops_an_answer: true, ..Shop::new() };
    assert!(matches!(shop.repair(), Err(BackfillError::WrongCount { lookups: 6, answers: 5 })));
    assert!(shop.batches.is_empty());
}

#[test]
fn the_app_makes_a_new_id_only_if_the_phase_writes_one() {
    for phase in Phase::ALL {
        let ids = Dual::for_test(|| 9, || 109, phase);
        let expected = Dual::for_test(|| 9, || 500, phase).mint().unwrap();
        assert_eq!(ids.mint_with(|| "500".parse()).unwrap(), expected);
        assert_eq!(block_on(ids.mint_with_async(|| ready("500".parse()))).unwrap(), expected);
        assert_eq!(ids.mint_with(|| Err("no shard")).is_ok(), phase.writes() == Writes::Old);
    }
}
