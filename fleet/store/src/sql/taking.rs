//! Takes a block of node ids, in a transaction of two round trips.
//!
//! The first round trip locks and reads the namespace's record and those of all overlapping blocks.
//! If they are as the caller read them before, the second writes the new records and commits.

use core::time::Duration;

use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{Acquisition, Present, Record};

use super::connection::Lent;
use super::engine::{is_conflict, is_lock_timeout};
use super::identity::Examined;
use super::records::{micros, parse_namespace_row, read_node};
use super::{Engine, Row, SqlClient, Value};
use crate::client::Fault;

/// An acquisition that the locked records allow.
struct Accepted {
    /// The server's time.
    now: UnixTime,
    /// The records to write.
    records: Vec<(Block, Record)>,
}

impl<DB: Engine> SqlClient<DB> {
    /// See [`StoreClient::acquire`](crate::client::StoreClient::acquire).
    pub(super) async fn take(
        &self,
        namespace: Name,
        acquisition: &Acquisition,
        holder: &str,
        lock_wait: Duration,
    ) -> Result<Option<UnixTime>, Fault> {
        // Each attempt waits up to a second for a lock. If a client vanishes while it holds the lock,
        // the server ends its transaction after 10 s.
        let most_attempts = lock_wait.as_secs();
        let mut attempts = 0;
        loop {
            // Between two waits, the connection is free for the renewals of this process.
            let examined = self.ensure_valid_token().await?;
            let mut connection = self.borrow_connection().await?;
            let name = Value::Text(namespace.to_string());
            let attempt =
                self.transact(&mut connection, &examined, name, acquisition, holder).await;
            let outcome = connection.after_write(attempt);
            attempts += 1;

            let sql_error = outcome.as_ref().err().and_then(|error| error.downcast_ref());
            let is_locked = sql_error.is_some_and(is_lock_timeout);
            // After a deadlock or a serialization failure, the caller reads again and retries.
            let has_lost_race = sql_error.is_some_and(is_conflict);
            if outcome.is_err() && !is_locked && !has_lost_race {
                return outcome;
            }

            // This does nothing if the transaction was committed.
            connection.roll_back().await?;
            connection.give_back();
            if has_lost_race {
                return Ok(None);
            }
            if !is_locked || attempts >= most_attempts {
                return outcome;
            }
        }
    }

    /// Locks the records, and takes the block if they are still as the caller read them. Returns
    /// the server's time. After any other result, the transaction may still be open.
    async fn transact(
        &self,
        connection: &mut Lent<'_, DB>,
        examined: &Examined,
        name: Value,
        acquisition: &Acquisition,
        holder: &str,
    ) -> Result<Option<UnixTime>, Fault> {
        let our_block = acquisition.block;
        let statements = &examined.statements;

        let node_range = [name.clone(), our_block.first().into(), our_block.last().into()];
        let locks = [
            (statements.lock.as_str(), core::slice::from_ref(&name)),
            (statements.lock_nodes.as_str(), node_range.as_slice()),
        ];
        let locked = connection.begin(&locks).await?;
        // The first results are those of the statements that begin the transaction.
        let [.., namespace_row, nodes] = &locked[..] else { return Ok(None) };
        let Some(Accepted { now, records }) = decide(acquisition, namespace_row, nodes)? else {
            return Ok(None);
        };

        let has_record = acquisition.overlapping.iter().any(|&(block, _)| block == our_block);
        let write_our_block =
            if has_record { &statements.take_block } else { &statements.add_block };
        let mut writes = Vec::new();
        for (block, record) in records {
            let key = vec![name.clone(), block.first().into(), i64::from(block.bits()).into()];
            if block == our_block {
                let mut values = record_values(record, holder);
                values.extend(key);
                values.push(our_block.last().into());
                writes.push((write_our_block, values));
            } else {
                // An overlapping block of another size loses its holder.
                writes.push((&statements.vacate_block, key));
            }
        }

        let batch: Vec<_> =
            writes.iter().map(|(sql, values)| (sql.as_str(), values.as_slice())).collect();
        let commit = connection.commit(&batch);
        self.unconfirmed.watch(examined.has_synchronous_standby(), commit).await?;
        Ok(Some(now))
    }
}

/// The first parameters of the statements `take_block` and `add_block`.
fn record_values(record: Record, holder: &str) -> Vec<Value> {
    let Record { stamp, mark, term, written } = record;
    vec![stamp.into(), mark.into(), term.into(), micros(written).into(), holder.to_owned().into()]
}

/// Judges an acquisition by the locked records. Returns `None` if it is refused.
///
/// `namespace_row` is the namespace's row, and `nodes` are the rows of the blocks that overlap ours.
fn decide(
    acquisition: &Acquisition,
    namespace_row: &[Row],
    nodes: &[Row],
) -> Result<Option<Accepted>, Fault> {
    // The caller has read the namespace's record, so the server has lost it since.
    if namespace_row.is_empty() {
        return Ok(None);
    }
    let namespace_row = parse_namespace_row(namespace_row)?;
    let Some(namespace) = &namespace_row.namespace else { return Ok(None) };

    // After an event such as a failover, the row lacks the server's identity. The server may have lost
    // writes, so the caller must read again.
    let Some(server) = &namespace_row.server else { return Ok(None) };

    let mut locked = Vec::new();
    for row in nodes {
        let Some(node) = read_node(row.columns()) else { return Ok(None) };
        let known = acquisition
            .overlapping
            .iter()
            .find(|(block, _)| block.first() == node.first && block.bits() == node.bits);

        // Another client may have added an overlapping block since the caller read the records. The
        // caller has then not allowed for that block's windows.
        let Some(&(block, _)) = known else { return Ok(None) };
        locked.push((block, node.record));
    }

    let present =
        Present { server, now: namespace_row.now, incarnation: Some(&namespace.incarnation) };
    match acquisition.decide(&present, &locked) {
        Ok(records) => Ok(Some(Accepted { now: namespace_row.now, records })),
        // Whatever has changed, the caller reads again.
        Err(_conflict) => Ok(None),
    }
}
