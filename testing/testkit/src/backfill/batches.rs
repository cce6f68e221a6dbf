//! Checks batches of several entries, and the new ids that a store generates.

use idgen_dual::{Either, Known, New, Old};

use super::client::{Client, Entry, Outcome, Pair, Sample};
use super::races::put_all;
use super::replace::repaired;
use super::trial::{Trial, only_old};
use crate::violation::ensure;

pub(super) async fn check<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    answers_each_lookup(trial).await?;
    writes_beside_missed_conditions(trial).await?;
    completes_targets(trial).await
}

/// Asks by both ids, out of order, twice for one record, and for a deleted one.
async fn answers_each_lookup<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
) -> Outcome {
    const DELETED: usize = 3;
    let targets =
        [(); 4].map(|()| Sample { new: trial.fresh_ids().new.map(|New(id)| id), ..trial.target() });
    let order = [2, DELETED, 0, 2, 1];
    let referrers = targets.each_ref().map(|target| trial.referrer(target.ids()));

    put_all(trial, &targets).await?;
    let references = put_all(trial, &referrers).await?;
    trial.delete(&targets[DELETED]).await?;

    let mut lookups = Vec::new();
    let mut expected = Vec::new();
    for index in order {
        let Known { old, new } = targets[index].ids();
        for id in old.map(Either::Old).into_iter().chain(new.map(Either::New)) {
            lookups.push((&references[index].location, id));
            expected.push((index != DELETED).then(|| targets[index].ids()));
        }
    }

    let answers = trial.client().find_many(lookups).await?;
    let found = Vec::from_iter(answers.into_iter().map(|answer| answer.map(|record| record.ids)));
    ensure!(
        found == expected,
        "`find_many` must return one answer for each lookup, in order, but returned {found:?} \
         instead of {expected:?}"
    );

    for sample in targets[..DELETED].iter().chain(&referrers) {
        trial.delete(sample).await?;
    }
    Ok(())
}

/// Before the batch, the app changes a third of its references and deletes another third.
async fn writes_beside_missed_conditions<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
) -> Outcome {
    let referrers = [(); 9].map(|()| only_old(&trial.fresh_ids())).map(|ids| trial.referrer(ids));
    let reads = put_all(trial, &referrers).await?;

    let mut writes = Vec::new();
    let mut kept = Vec::new();
    for (index, (read, referrer)) in reads.iter().zip(referrers).enumerate() {
        let ids = repaired(&read.ids, trial.fresh_ids());
        writes.push((read, ids.clone()));
        match index % 3 {
            0 => kept.push(Sample { reference: Some(ids), ..referrer }),
            1 => {
                let changed = Sample { reference: Some(only_old(&trial.fresh_ids())), ..referrer };
                trial.put(&changed).await?;
                kept.push(changed);
            }
            _ => trial.delete(&referrer).await?,
        }
    }

    let count = trial.client().replace_many(&writes).await?;
    let pass = trial.pass().await?;
    let stored = pass.reference_ids();
    ensure!(
        stored.len() == kept.len() && kept.iter().all(|sample| pass.has(sample)),
        "`replace_many` must make exactly the writes whose conditions hold, but left {stored:?} \
         instead of the references of {kept:?}"
    );
    ensure!(
        count == 3,
        "`replace_many` must count the writes that it made, but counted 3 as {count}"
    );

    for sample in &kept {
        trial.delete(sample).await?;
    }
    Ok(())
}

/// Offers each record two new ids in one batch: as it is on a page, and as a lookup returns it.
async fn completes_targets<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    let targets = [(); 2].map(|()| trial.target());
    let referrers = targets.each_ref().map(|target| trial.referrer(target.ids()));
    let mut reads = put_all(trial, &targets).await?;
    let references = put_all(trial, &referrers).await?;

    let old_ids = targets.each_ref().map(|target| Either::Old(Old(target.old.clone())));
    let lookups = references.iter().map(|entry| &entry.location).zip(old_ids).collect();
    reads.extend(trial.client().find_many(lookups).await?.into_iter().flatten());
    ensure!(
        reads.len() == 4,
        "`find_many` must find records without a new id, such as {targets:?}"
    );
    makes_distinct_ids(trial.client(), &reads).await?;

    let writes = Vec::from_iter(
        reads.iter().rev().map(|read| (read, repaired(&read.ids, trial.fresh_ids()))),
    );

    let count = trial.client().replace_many(&writes).await?;
    let stored = trial.pass().await?.all_ids();
    let written =
        Vec::from_iter(writes.iter().map(|(_, ids)| ids).filter(|ids| stored.contains(ids)));
    ensure!(
        count == 2 && written.len() == 2,
        "`replace_many` must make one of two writes to the same fields; for two such pairs, it \
         counted {count} and stored {written:?}"
    );

    for target in targets {
        let ids = written.iter().find(|ids| ids.old == target.ids().old);
        let new = ids.and_then(|ids| ids.new.clone()).map(|New(id)| id);
        trial.delete(&Sample { new, ..target }).await?;
    }
    for referrer in &referrers {
        trial.delete(referrer).await?;
    }
    Ok(())
}

async fn makes_distinct_ids<C: Client>(client: &mut C, records: &[Entry<C>]) -> Outcome {
    let mut made: Vec<Option<C::New>> = Vec::new();
    for record in records {
        let id = client.new_id_for(record).await?;
        for (earlier, earlier_id) in records.iter().zip(&made) {
            if earlier.ids == record.ids {
                ensure!(
                    earlier_id.is_some() == id.is_some(),
                    "`new_id_for` must work for a record from a page and from a lookup, but \
                     returned {earlier_id:?} and {id:?}"
                );
            } else {
                ensure!(
                    id.is_none() || id != *earlier_id,
                    "`new_id_for` must not give two records one id, but repeated {id:?}"
                );
            }
        }
        made.push(id);
    }
    Ok(())
}
