//! Checks the read and the compare-and-set of the phase record.

use idgen_dual::{MemoryPhase, Operator, Phase, PhaseError};

use super::client::{Client, Outcome, Pair, Write};
use crate::Violation;
use crate::violation::ensure;

const ROUNDS: usize = 100;

pub(super) async fn check(pair: &mut impl Pair) -> Outcome {
    let history = history().map_err(|error| Violation::new(error.to_string()))?;
    let (first, later) = history.split_at(2);

    let found = pair.clients()[0].read_phase().await?;
    ensure!(found.is_none(), "the store must have no phase record at first, but it has {found:?}");
    refuses(pair, Some(&first[0]), &first[1], None).await?;

    let mut stored = race(pair, None, first).await?;
    refuses(pair, None, &later[0], Some(stored)).await?;
    refuses(pair, Some(&later[0]), &later[1], Some(stored)).await?;

    for records in later.chunks(2) {
        stored = race(pair, Some(stored), records).await?;
    }
    Ok(())
}

/// Returns two different records for each round. They are valid, because a store may parse them.
fn history() -> Result<Vec<String>, PhaseError> {
    let operator = Operator::new();
    let mut memory = MemoryPhase::new();
    let mut records = Vec::new();
    for to in [Phase::Expanded, Phase::Planned].into_iter().cycle().take(ROUNDS) {
        records.push(operator.status(&mut memory)?.to_string());
        records.push(operator.settle(&mut memory)?.to_string());
        operator.set_phase(&mut memory, to)?;
    }
    Ok(records)
}

/// Writes `record` under a condition that does not hold.
async fn refuses(
    pair: &mut impl Pair,
    read: Option<&str>,
    record: &str,
    stored: Option<&str>,
) -> Outcome {
    let client = &mut pair.clients()[0];
    let is_replaced = client.write(Write::Phase(read, record)).await?;
    ensure!(
        !is_replaced && client.read_phase().await?.as_deref() == stored,
        "`replace_phase` must compare the record, also in its absence, but it accepted {read:?} \
         for {stored:?}"
    );
    Ok(())
}

/// Writes one of two records on each connection at the same moment, and returns the one that won.
async fn race<'r>(
    pair: &mut impl Pair,
    read: Option<&str>,
    records: &'r [String],
) -> Outcome<&'r str> {
    let answers = pair.race([0, 1].map(|index| Write::Phase(read, &records[index]))).await;

    // A store may report a conflict as an error, because the caller can repeat the call.
    let winner = match answers {
        [Ok(true), Ok(true)] => {
            return Err(Violation::new(format!(
                "`replace_phase` must compare and write in one atomic step, but two calls both \
                 replaced {read:?}"
            )));
        }
        [Ok(true), _] => &records[0],
        [_, Ok(true)] => &records[1],
        [Err(error), _] | [_, Err(error)] => return Err(error),
        [Ok(false), Ok(false)] => {
            return Err(Violation::new(format!(
                "`replace_phase` must write if the record is unchanged, but it refused {read:?}"
            )));
        }
    };

    for client in pair.clients() {
        let found = client.read_phase().await?;
        ensure!(
            found.as_ref() == Some(winner),
            "`read_phase` must return the last write, {winner:?}, but it returned {found:?}"
        );
    }
    Ok(winner)
}
