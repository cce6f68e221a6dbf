//! Checks that `replace` is atomic, by starting another write to its record at the same moment.

use idgen_dual::New;

use super::client::{Client, Entry, Outcome, Pair, Record, Sample, Write};
use super::replace::repaired;
use super::trial::{Trial, only_old};
use crate::violation::ensure;

const ROUNDS: usize = 100;
const RULE: &str = "`replace` must compare and write in one atomic step, but it lost a race";

pub(super) async fn check<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    against_another_pass(trial).await?;
    against_the_app(trial).await
}

/// Two passes give one record different new ids.
async fn against_another_pass<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
) -> Outcome {
    let targets = Vec::from_iter((0..ROUNDS).map(|_| trial.target()));
    let mut winners = Vec::new();
    for (read, target) in put_all(trial, &targets).await?.iter().zip(&targets) {
        let ids = [(); 2].map(|()| repaired(&read.ids, trial.fresh_ids()));
        let answers =
            trial.pair.race(ids.each_ref().map(|ids| trial.calls.replace(read, ids))).await;

        // A store may report a conflict as an error, because the backfill then repeats the page.
        let has_won = answers.map(|answer| answer == Ok(true));
        ensure!(has_won != [true; 2], "{RULE}: two calls both replaced {:?}", read.ids);

        let winner = ids.into_iter().zip(has_won).find(|(_, has_won)| *has_won);
        winners.extend(
            winner.map(|(ids, _)| Sample { new: ids.new.map(|New(id)| id), ..target.clone() }),
        );
    }

    let pass = trial.pass().await?;
    for winner in &winners {
        ensure!(pass.has(winner), "{RULE}: a second call overwrote {:?}", winner.ids());
    }

    for target in &targets {
        trial.delete(target).await?;
    }
    Ok(())
}

/// The app changes a reference or deletes its record. In either order, the app's write must stay.
async fn against_the_app<C: Client>(trial: &mut Trial<'_, C, impl Pair<Client = C>>) -> Outcome {
    let mut referrers = Vec::new();
    for _ in 0..2 * ROUNDS {
        let reference = only_old(&trial.fresh_ids());
        referrers.push(trial.referrer(reference));
    }

    let reads = put_all(trial, &referrers).await?;
    let mut kept = Vec::new();
    for (round, (read, referrer)) in reads.iter().zip(referrers).enumerate() {
        let ids = repaired(&read.ids, trial.fresh_ids());
        let changed = Sample { reference: Some(trial.fresh_ids()), ..referrer };
        let is_kept = round < ROUNDS;
        let app_write = || if is_kept { Write::Put(&changed) } else { Write::Delete(&changed) };
        let [_, answer] = trial.pair.race([trial.calls.replace(read, &ids), app_write()]).await;
        if answer.is_err() {
            // The app would retry after a conflict.
            trial.client().write(app_write()).await?;
        }
        kept.extend(is_kept.then_some(changed));
    }

    let pass = trial.pass().await?;
    for sample in &kept {
        ensure!(pass.has(sample), "{RULE}: it overwrote the app's write of {sample:?}");
        trial.delete(sample).await?;
    }

    let left = trial.pass().await?.all_ids();
    ensure!(left.is_empty(), "{RULE}: it brought back {:?}, which the app deleted", left[0]);
    Ok(())
}

/// Puts the samples, and returns their entries in the same order.
pub(super) async fn put_all<C: Client>(
    trial: &mut Trial<'_, C, impl Pair<Client = C>>,
    samples: &[Record<C>],
) -> Outcome<Vec<Entry<C>>> {
    for sample in samples {
        trial.put(sample).await?;
    }
    let mut pass = trial.pass().await?;
    samples.iter().map(|sample| pass.take(sample)).collect()
}
