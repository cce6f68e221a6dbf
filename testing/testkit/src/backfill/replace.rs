//! Checks `replace` and `find`, with one write at a time.

use idgen_dual::{Either, Known, New, Old};

use super::client::{Client, Ids, Outcome, Pair, Record, Sample};
use super::trial::{Trial, only_new, only_old, subject};
use crate::Violation;
use crate::violation::ensure;

pub(super) async fn check<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    writes_references(trial).await?;
    writes_and_finds_records(trial).await?;
    rejects_changed_fields(trial).await?;
    never_inserts(trial).await
}

/// Tries each kind of write that the backfill makes to a reference.
async fn writes_references<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    let both = trial.fresh_ids();
    let corrected = Known { old: both.old.clone(), new: trial.fresh_ids().new };
    for (before, after) in [
        (only_old(&both), Some(both.clone())),
        (only_new(&both), Some(both.clone())),
        (both.clone(), Some(corrected)),
        (both.clone(), Some(only_old(&both))),
        (only_new(&both), None),
    ] {
        let sample = trial.referrer(before);
        let read = trial.put_and_read(&sample).await?;
        let ids = after.clone().unwrap_or(Known { old: None, new: None });
        let answer = trial.replace(&read, &ids).await?;
        let stored = trial.pass().await?.reference_ids();

        ensure!(
            answer && stored == after.as_slice(),
            "`replace` must store the given ids if the fields are as read, and return true; asked \
             to change {:?} to {ids:?}, it returned {answer} and left {stored:?}",
            read.ids
        );
        trial.delete(&sample).await?;
    }
    Ok(())
}

/// Gives a record its new id, and looks for it before, afterwards, and after it is deleted.
async fn writes_and_finds_records<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
) -> Outcome {
    let target = trial.target();
    let referrer = trial.referrer(target.ids());
    let reference = trial.put_and_read(&referrer).await?.location;
    let ids = Known { new: trial.fresh_ids().new, ..target.ids() };
    trial.put(&target).await?;

    let found = trial.client().find(&reference, Either::Old(Old(target.old.clone())));
    let found = found.await?.filter(|found| found.ids == target.ids());
    let Some(read) = found else {
        return Err(Violation::new(format!(
            "`find` must return the record that has an id, but missed {target:?}"
        )));
    };

    let answer = trial.replace(&read, &ids).await?;
    let completed = Sample { new: ids.new.clone().map(|New(id)| id), ..target };
    ensure!(
        answer && trial.pass().await?.has(&completed),
        "`replace` must store the given ids if the fields are as read, and return true; asked to \
         change the record {:?} to {ids:?}, it returned {answer}",
        read.ids
    );

    expect_found(trial.client(), &reference, &ids, true).await?;
    trial.delete(&completed).await?;
    expect_found(trial.client(), &reference, &ids, false).await?;
    trial.delete(&referrer).await
}

async fn expect_found<C: Client>(
    client: &mut C,
    reference: &C::Location,
    ids: &Ids<C>,
    exists: bool,
) -> Outcome {
    let Known { old, new } = ids.clone();
    for id in old.map(Either::Old).into_iter().chain(new.map(Either::New)) {
        let found = client.find(reference, id.clone()).await?.map(|found| found.ids);
        let expected = exists.then_some(ids);
        ensure!(
            found.as_ref() == expected,
            "`find` must return the record that has an id, also after `replace` and `delete`; for \
             {id:?}, it returned {found:?} instead of {expected:?}"
        );
    }
    Ok(())
}

/// Lets the app change, erase or add one field between the read and `replace`.
async fn rejects_changed_fields<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
) -> Outcome {
    let both = trial.fresh_ids();
    let other = trial.fresh_ids();
    let with_other_old = Known { old: other.old.clone(), new: both.new.clone() };
    let with_other_new = Known { old: both.old.clone(), new: other.new.clone() };
    let mut cases = Vec::new();
    for (field, before, after) in [
        ("old id", only_old(&both), only_old(&other)),
        ("old id", both.clone(), with_other_old),
        ("old id", both.clone(), only_new(&both)),
        ("old id", only_new(&both), both.clone()),
        ("new id", only_new(&both), only_new(&other)),
        ("new id", both.clone(), with_other_new),
        ("new id", both.clone(), only_old(&both)),
        ("new id", only_old(&both), both.clone()),
    ] {
        let before = trial.referrer(before);
        cases.push((field, before.clone(), Sample { reference: Some(after), ..before }));
    }

    let target = trial.target();
    let completed = Sample { new: other.new.map(|New(id)| id), ..target.clone() };
    cases.push(("new id of a record", target, completed));

    let mut faults = Vec::new();
    for (field, before, after) in &cases {
        faults.extend(overwrites(trial, before, after).await?.map(|fault| (field, fault)));
    }

    let Some((field, fault)) = faults.first() else { return Ok(()) };
    ensure!(faults.len() < cases.len(), "`replace` must be conditional, but {fault}");
    Err(Violation::new(format!(
        "`replace` must compare the {field}, also in its absence, but {fault}"
    )))
}

/// Describes the fault if `replace` does not refuse after the app has stored `after`.
async fn overwrites<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
    before: &Record<C>,
    after: &Record<C>,
) -> Outcome<Option<String>> {
    let read = trial.put_and_read(before).await?;
    trial.put(after).await?;
    let ids = repaired(&read.ids, trial.fresh_ids());
    let answer = trial.replace(&read, &ids).await?;
    let is_kept = trial.pass().await?.has(after);
    trial.delete(after).await?;

    let action = if is_kept { "returned true" } else { "wrote" };
    Ok((answer || !is_kept)
        .then(|| format!("it {action} although {:?} had become {:?}", read.ids, subject(after))))
}

async fn never_inserts<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    let both = trial.fresh_ids();
    let referrers = [only_old(&both), only_new(&both)].map(|ids| trial.referrer(ids));
    for sample in [trial.target()].into_iter().chain(referrers) {
        let read = trial.put_and_read(&sample).await?;
        trial.delete(&sample).await?;
        let ids = repaired(&read.ids, trial.fresh_ids());
        let answer = trial.replace(&read, &ids).await?;
        let stored = trial.pass().await?.all_ids();
        ensure!(
            !answer && stored.is_empty(),
            "`replace` must never insert, and must return false for a deleted record; after \
             {sample:?} was deleted, it returned {answer} and left {stored:?}"
        );
    }
    Ok(())
}

/// What the backfill could write in place of `read`: it keeps one id, and takes the other from
/// `fresh`.
pub(super) fn repaired<O: Clone, N: Clone>(read: &Known<O, N>, fresh: Known<O, N>) -> Known<O, N> {
    match read.old {
        Some(_) => Known { old: read.old.clone(), new: fresh.new },
        None => Known { old: fresh.old, new: read.new.clone() },
    }
}
