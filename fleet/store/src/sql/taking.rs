//! Takes a block of node ids, in a transaction of two round trips.

use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{Acquisition, Namespace, Present, Record};

use super::connection::Lent;
use super::engine::{is_conflict, is_lock_timeout};
use super::identity::Examined;
use super::records::{micros, read_found, read_node};
use super::{Engine, Row, SqlClient, Value};
use crate::client::Fault;

/// How often to wait a second for the namespace's lock. If a client vanishes while it holds the
/// lock, the server ends its transaction after 10 s, well within this time.
const WAITS: u32 = 30;

/// The server's time, and the records to write.
type Decision = (UnixTime, Vec<(Block, Record)>);

impl<DB: Engine> SqlClient<DB> {
    /// See [`Client::acquire`](crate::client::Client::acquire).
    pub(super) async fn take(
        &self,
        namespace: Name,
        acquisition: &Acquisition,
        holder: &str,
    ) -> Result<Option<UnixTime>, Fault> {
        let mut waits = 1..WAITS;
        loop {
            // Between two waits, the connection is free for the renewals of this process.
            let examined = self.settled().await?;
            let mut connection = self.lend().await?;
            let name = Value::Text(namespace.to_string());
            let attempt =
                self.transact(&mut connection, &examined, name, acquisition, holder).await;
            let outcome = connection.after_write(attempt);
            let error = outcome.as_ref().err().and_then(|error| error.downcast_ref());
            let must_wait = error.is_some_and(is_lock_timeout) && waits.next().is_some();
            // After a deadlock or a serialization failure, the caller reads again and retries.
            let has_lost_race = error.is_some_and(is_conflict);
            let taken = if must_wait || has_lost_race { None } else { outcome? };
            connection.roll_back().await?;
            connection.give_back();
            if !must_wait {
                return Ok(taken);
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
        let own = acquisition.block;
        let statements = &examined.statements;
        let range = [name.clone(), own.first().into(), own.last().into()];
        let locks = [(&*statements.lock, &range[..1]), (&*statements.lock_nodes, &range[..])];
        let locked = connection.begin(&locks).await?;
        let [.., found, nodes] = &locked[..] else { return Ok(None) };
        let Some((now, records)) = decide(acquisition, found, nodes)? else { return Ok(None) };
        let has_record = acquisition.overlapping.iter().any(|&(block, _)| block == own);
        let write = |(block, record): (Block, Record)| {
            let key = [name.clone(), block.first().into(), i64::from(block.bits()).into()];
            if block != own {
                // An overlapping block of another size loses its holder.
                return (&statements.vacate, key.to_vec());
            }
            let record = [
                record.stamp.into(),
                record.mark.into(),
                record.term.into(),
                micros(record.written).into(),
                holder.to_owned().into(),
            ];
            let sql = if has_record { &statements.take } else { &statements.add };
            (sql, [&record[..], &key, &[own.last().into()]].concat())
        };
        let writes: Vec<_> = records.into_iter().map(write).collect();
        let writes: Vec<_> = writes.iter().map(|(sql, values)| (&***sql, &**values)).collect();
        self.unconfirmed
            .watch(examined.has_synchronous_standby(), connection.commit(&writes))
            .await?;
        Ok(Some(now))
    }
}

/// Judges an acquisition by the locked records. Returns `None` if it is refused.
///
/// `found` is the namespace's row, and `nodes` are the rows of the blocks that overlap ours.
fn decide(
    acquisition: &Acquisition,
    found: &[Row],
    nodes: &[Row],
) -> Result<Option<Decision>, Fault> {
    // The caller has read the namespace's record, so the server has lost it since.
    if found.is_empty() {
        return Ok(None);
    }
    let found = read_found(found)?;
    // If a fact has changed since the examination, as in a failover, the row has no identity. The
    // server may have lost writes, so the caller must read again.
    let (Some(server), Some(Namespace { incarnation, .. })) = (&found.server, &found.namespace)
    else {
        return Ok(None);
    };
    let known = acquisition.overlapping.iter().map(|&(block, _)| block);
    let nodes = nodes.iter().map(|row| {
        let node = read_node(row)?;
        let is_same_block =
            |block: &Block| (block.first(), block.bits()) == (node.first, node.bits);
        Some((known.clone().find(is_same_block)?, node.record))
    });
    // Another client may have added an overlapping block since the caller read the records. The
    // caller's mark does not cover that block's windows.
    let Some(nodes) = nodes.collect::<Option<Vec<_>>>() else { return Ok(None) };
    let present = Present { server, now: found.now, incarnation: Some(incarnation) };
    Ok(acquisition.decide(&present, &nodes).ok().map(|records| (found.now, records)))
}
