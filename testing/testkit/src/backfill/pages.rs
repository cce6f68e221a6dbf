//! Checks that a pass reads every record, also while other records change or are deleted.

use std::collections::HashMap;

use idgen_dual::{Known, New};

use super::client::{Client, Outcome, Pair, Record, Sample};
use super::trial::{Pass, Trial, only_new, only_old, subject, text};
use crate::violation::ensure;

/// The check adds records until a pass has this many pages, so that each kind of record has several.
const ENOUGH_PAGES: usize = 6;
const FIRST_RECORDS: usize = 32;
const MOST_RECORDS: usize = 8192;

/// The samples in the store, by the text of their `subject`.
type Samples<C> = HashMap<String, Record<C>>;

/// What happens to the records that a pass has read, before it reads the next page.
#[derive(Clone, Copy)]
enum Meanwhile {
    /// Finds pages that count only the records that need a repair.
    Completed,
    /// Finds a cursor that is an offset, or that needs its record.
    Deleted,
}

pub(super) async fn check<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    let mut samples = fill(trial).await?;
    for meanwhile in [Meanwhile::Completed, Meanwhile::Deleted] {
        samples = disturbed_pass(trial, samples, meanwhile).await?;
    }

    let left = trial.pass().await?.all_ids();
    ensure!(left.is_empty(), "`delete` must remove a record, but a page still has {:?}", left[0]);
    Ok(())
}

async fn fill<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome<Samples<C>> {
    let mut samples = Samples::<C>::new();
    loop {
        for index in 0..samples.len().max(FIRST_RECORDS) {
            let ids = trial.fresh_ids();
            let sample = match index % 5 {
                0 => trial.target(),
                1 => Sample { new: ids.new.map(|New(id)| id), ..trial.target() },
                2 => trial.referrer(only_old(&ids)),
                3 => trial.referrer(only_new(&ids)),
                _ => trial.referrer(ids),
            };
            trial.put(&sample).await?;
            let earlier = samples.insert(text(&subject(&sample)), sample);
            ensure!(earlier.is_none(), "`mint` must not repeat ids, but repeated {earlier:?}");
        }

        let mut pass = trial.pass().await?;
        samples.values().try_for_each(|sample| pass.take(sample).map(drop))?;
        if pass.filled_pages >= ENOUGH_PAGES || samples.len() >= MOST_RECORDS {
            return Ok(samples);
        }
    }
}

/// Returns the samples that the store has after the pass.
async fn disturbed_pass<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
    mut unread: Samples<C>,
    meanwhile: Meanwhile,
) -> Outcome<Samples<C>> {
    let mut kept = Samples::<C>::new();
    let mut pass = Pass::new();
    while let Some(page) = trial.next_page(&mut pass).await? {
        for entry in page.records.iter().chain(&page.references) {
            let Some(sample) = unread.remove(&text(&entry.ids)) else { continue };
            match meanwhile {
                Meanwhile::Completed => {
                    let sample = completed(sample, trial.fresh_ids());
                    trial.put(&sample).await?;
                    kept.insert(text(&subject(&sample)), sample);
                }
                Meanwhile::Deleted => trial.delete(&sample).await?,
            }
        }
    }

    let event = match meanwhile {
        Meanwhile::Completed => "get their new ids",
        Meanwhile::Deleted => "are deleted",
    };
    let skipped = Vec::from_iter(unread.values());
    ensure!(
        skipped.is_empty(),
        "the pages must not skip records while those on earlier pages {event}, but a pass lacks \
         {} records, such as {:?}; let the cursor name a key, not an offset",
        skipped.len(),
        skipped[0]
    );
    Ok(kept)
}

/// Fills the sample's missing ids from `fresh`.
fn completed<O, N: Clone>(sample: Sample<O, N>, fresh: Known<O, N>) -> Sample<O, N> {
    let new = sample.new.or(fresh.new.clone().map(|New(id)| id));
    let reference = sample
        .reference
        .map(|ids| Known { old: ids.old.or(fresh.old), new: ids.new.or(fresh.new) });
    Sample { old: sample.old, new, reference }
}
