//! What all checks of a store share: fresh samples, writes, and passes over the pages.

use std::collections::HashMap;
use std::fmt::Debug;

use idgen_dual::{Known, New, Old};

use super::client::{Calls, Client, Entries, Entry, Ids, Outcome, Pair, Record, Sample, Write};
use crate::Violation;
use crate::violation::ensure;

/// A pass counts as endless when its pages and their entries add up to this number. That is many
/// times what the check stores.
const ENDLESS: usize = 200_000;

pub(super) struct Trial<'a, C: Client, P> {
    pub(super) pair: P,
    pub(super) calls: Calls,
    mint: &'a mut dyn FnMut() -> (C::Old, C::New),
}

impl<'a, C: Client, P: Pair<Client = C>> Trial<'a, C, P> {
    pub(super) async fn begin(
        pair: P,
        mint: &'a mut dyn FnMut() -> (C::Old, C::New),
    ) -> Outcome<Self> {
        let mut trial = Self { pair, calls: Calls::Single, mint };
        let found = trial.pass().await?.all_ids();
        ensure!(found.is_empty(), "the check needs an empty store, but found {:?}", found[0]);
        Ok(trial)
    }

    /// An old and a new id that nothing has yet.
    pub(super) fn fresh_ids(&mut self) -> Ids<C> {
        let (old, new) = (self.mint)();
        Known { old: Some(Old(old)), new: Some(New(new)) }
    }

    /// A record without a reference and without a new id.
    pub(super) fn target(&mut self) -> Record<C> {
        Sample { old: (self.mint)().0, new: None, reference: None }
    }

    pub(super) fn referrer(&mut self, reference: Ids<C>) -> Record<C> {
        Sample { reference: Some(reference), ..self.target() }
    }

    pub(super) fn client(&mut self) -> &mut C {
        &mut self.pair.clients()[0]
    }

    pub(super) async fn put(&mut self, sample: &Record<C>) -> Outcome {
        self.client().write(Write::Put(sample)).await.map(drop)
    }

    pub(super) async fn delete(&mut self, sample: &Record<C>) -> Outcome {
        self.client().write(Write::Delete(sample)).await.map(drop)
    }

    pub(super) async fn replace(&mut self, read: &Entry<C>, ids: &Ids<C>) -> Outcome<bool> {
        let write = self.calls.replace(read, ids);
        self.client().write(write).await
    }

    /// Reads all pages.
    pub(super) async fn pass(&mut self) -> Outcome<Pass<C>> {
        let mut pass = Pass::new();
        while let Some(page) = self.next_page(&mut pass).await? {
            pass.add(page);
        }
        Ok(pass)
    }

    /// Reads the next page of a pass. The connections take turns, as after `Backfill::resume`.
    pub(super) async fn next_page(&mut self, pass: &mut Pass<C>) -> Outcome<Option<Entries<C>>> {
        if pass.pages > 0 && pass.cursor.is_none() {
            return Ok(None);
        }

        let page = self.pair.clients()[pass.pages % 2].page(pass.cursor.as_deref()).await?;
        pass.pages += 1;
        pass.entries += page.records.len() + page.references.len();
        pass.cursor.clone_from(&page.next);

        ensure!(
            pass.pages + pass.entries < ENDLESS,
            "the pages must end, but page {} still has a cursor",
            pass.pages
        );
        Ok(Some(page))
    }

    /// Puts a sample, and reads it as the backfill would.
    pub(super) async fn put_and_read(&mut self, sample: &Record<C>) -> Outcome<Entry<C>> {
        self.put(sample).await?;
        self.pass().await?.take(sample)
    }
}

/// What a pass has read so far.
pub(super) struct Pass<C: Client> {
    /// The entries by the text of their ids, because ids need not implement `Hash`.
    records: HashMap<String, Entry<C>>,
    references: HashMap<String, Entry<C>>,
    cursor: Option<String>,
    pages: usize,
    entries: usize,
    /// The pages that were not empty.
    pub(super) filled_pages: usize,
}

impl<C: Client> Pass<C> {
    pub(super) fn new() -> Self {
        Self {
            records: HashMap::new(),
            references: HashMap::new(),
            cursor: None,
            pages: 0,
            entries: 0,
            filled_pages: 0,
        }
    }

    pub(super) fn add(&mut self, page: Entries<C>) {
        let keyed = |entries: Vec<Entry<C>>| {
            let has_id = |entry: &Entry<C>| entry.ids.old.is_some() || entry.ids.new.is_some();
            entries.into_iter().filter(has_id).map(|entry| (text(&entry.ids), entry))
        };
        self.filled_pages += usize::from(page.records.len() + page.references.len() > 0);
        self.records.extend(keyed(page.records));
        self.references.extend(keyed(page.references));
    }

    /// Whether the pass has read the sample's reference, or else its own ids.
    pub(super) fn has(&self, sample: &Record<C>) -> bool {
        let entries = if sample.reference.is_some() { &self.references } else { &self.records };
        entries.contains_key(&text(&subject(sample)))
    }

    /// Takes out the entry that `has` looks for.
    pub(super) fn take(&mut self, sample: &Record<C>) -> Outcome<Entry<C>> {
        let entries =
            if sample.reference.is_some() { &mut self.references } else { &mut self.records };
        entries.remove(&text(&subject(sample))).ok_or_else(|| {
            Violation::new(format!("the pages must not skip records, but a pass lacks {sample:?}"))
        })
    }

    pub(super) fn reference_ids(&self) -> Vec<Ids<C>> {
        self.references.values().map(|entry| entry.ids.clone()).collect()
    }

    pub(super) fn all_ids(&self) -> Vec<Ids<C>> {
        let entries = self.records.values().chain(self.references.values());
        entries.map(|entry| entry.ids.clone()).collect()
    }
}

/// The ids of a sample that the checks look at. A page may omit a referrer's own ids.
pub(super) fn subject<O: Clone, N: Clone>(sample: &Sample<O, N>) -> Known<O, N> {
    sample.reference.clone().unwrap_or_else(|| sample.ids())
}

pub(super) fn text(ids: &impl Debug) -> String {
    format!("{ids:?}")
}

pub(super) fn only_old<O: Clone, N>(ids: &Known<O, N>) -> Known<O, N> {
    Known { old: ids.old.clone(), new: None }
}

pub(super) fn only_new<O, N: Clone>(ids: &Known<O, N>) -> Known<O, N> {
    Known { old: None, new: ids.new.clone() }
}
