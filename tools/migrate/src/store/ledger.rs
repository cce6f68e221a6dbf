//! The *ledger*: a table that records each chunk of the backfill, and whether it is done.

use serde::{Deserialize, Serialize};

use super::{json, parsed};
use crate::Error;
use crate::engine::Dialect;
use crate::session::{Session, Value};
use crate::slot::Start;

/// A range of rows that one transaction fills.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Chunk {
    /// The column that the chunk fills, as an index into `plan.carriers`.
    pub pass: i64,
    /// The chunk's number among the chunks of its column.
    pub number: i64,
    /// The exclusive lower bound of the chunk, or `None` for the first chunk.
    ///
    /// Rows are sorted by one or more columns. The bound holds the values of these columns in the
    /// last row before the chunk.
    pub low: Option<Vec<String>>,
    /// The inclusive upper bound: the values of the same columns in the chunk's last row. `None` if
    /// the chunk has no upper bound.
    pub high: Option<Vec<String>>,
    /// The state from which a worker computes the chunk's new ids, without reading earlier rows.
    pub start: Start,
    /// The number of rows in the chunk at the time of planning.
    pub rows: i64,
    /// The tick and sequence, as one integer, of the new id planned for the chunk's last row.
    pub last_slot: i64,
    /// Whether the chunk is done.
    pub done: bool,
    /// When the chunk was finished, in Unix milliseconds of the database's clock. 0 if it is
    /// unfinished.
    pub done_millis: i64,
    /// How many rows were filled.
    pub filled: i64,
    /// A checksum of the chunk. Each row's old and new id are hashed together, and the hashes are
    /// added up.
    pub digest: i64,
    /// How long the filling took, in microseconds.
    pub micros: i64,
}

impl Chunk {
    /// Creates a chunk that has no rows and no upper bound yet.
    pub(crate) fn new(pass: i64, number: i64, low: Option<Vec<String>>, start: Start) -> Self {
        Self {
            pass,
            number,
            low,
            high: None,
            start,
            rows: 0,
            last_slot: 0,
            done: false,
            done_millis: 0,
            filled: 0,
            digest: 0,
            micros: 0,
        }
    }
}

/// Stores the planned chunks of one column in one transaction.
pub(crate) async fn insert_chunks(
    session: &mut Session,
    name: &str,
    chunks: &[Chunk],
) -> Result<(), Error> {
    let sql = session.sql();
    let insert = insert_chunk_sql(sql);

    session.run(sql.facts().begin).await?;
    for chunk in chunks {
        let values = [
            name.into(),
            chunk.pass.into(),
            chunk.number.into(),
            chunk.low.as_ref().map(json).transpose()?.into(),
            chunk.high.as_ref().map(json).transpose()?.into(),
            chunk.start.index.into(),
            chunk.start.carry.into(),
            chunk.rows.into(),
            chunk.last_slot.into(),
        ];
        if let Err(error) = session.execute(&insert, &values).await {
            return session.commit_or_roll_back(Err(error)).await;
        }
    }
    session.commit_or_roll_back(Ok(())).await
}

/// Deletes the chunks of a referring column, so that the backfill fills that column again.
pub(crate) async fn delete_chunks_of_pass(
    session: &mut Session,
    name: &str,
    pass: i64,
) -> Result<(), Error> {
    let sql =
        format!("DELETE FROM {} WHERE name = ? AND pass = ?", session.sql().own_name("ledger"));
    session.execute(&sql, &[name.into(), pass.into()]).await.map(drop)
}

/// A row of the query in [`chunks`].
#[derive(Deserialize)]
struct ChunkRow {
    chunk: i64,
    /// The bounds, as JSON lists.
    low: Option<String>,
    high: Option<String>,
    first_index: i64,
    carry: i64,
    rows_planned: i64,
    last_slot: i64,
    /// When the chunk was finished, in Unix milliseconds, or 0.
    done: i64,
    filled: i64,
    digest: i64,
    micros: i64,
}

/// Loads the chunks of the id column with the number `pass`, in order.
pub(crate) async fn chunks(
    session: &mut Session,
    name: &str,
    pass: i64,
) -> Result<Vec<Chunk>, Error> {
    let query = format!(
        "SELECT chunk, low, high, first_index, carry, rows_planned, last_slot, done, filled, digest, micros \
         FROM {} WHERE name = ? AND pass = ? ORDER BY chunk",
        session.sql().own_name("ledger")
    );

    let bound = |json: Option<String>| json.as_deref().map(parsed).transpose();
    let chunk = |row: ChunkRow| {
        Ok(Chunk {
            pass,
            number: row.chunk,
            low: bound(row.low)?,
            high: bound(row.high)?,
            start: Start { index: row.first_index, carry: row.carry },
            rows: row.rows_planned,
            last_slot: row.last_slot,
            done: row.done != 0,
            done_millis: row.done,
            filled: row.filled,
            digest: row.digest,
            micros: row.micros,
        })
    };
    session.rows_as(&query, &[name.into(), pass.into()]).await?.into_iter().map(chunk).collect()
}

/// Returns SQL that marks a chunk as done. The statement changes nothing in these two cases:
///
/// - The chunk is already marked. A worker repeats a chunk if the answer to its commit was lost,
///   and the repeat must not overwrite the results of the first run.
/// - The migration's version has changed since the worker started. A new version means that an
///   operator has changed the migration's state, so this worker could be left over from an earlier
///   backfill.
pub(crate) fn finish_chunk_sql(sql: &dyn Dialect) -> String {
    let ledger = sql.own_name("ledger");
    let now = sql.facts().now;
    format!(
        "UPDATE {ledger} SET done = {now}, filled = ?, digest = ?, micros = ? \
         WHERE name = ? AND pass = ? AND chunk = ? AND done = 0 AND {}",
        version_unchanged(sql)
    )
}

/// Returns an SQL condition: the migration still has the version given as parameter.
fn version_unchanged(sql: &dyn Dialect) -> String {
    let ledger = sql.own_name("ledger");
    let state = sql.own_name("state");
    format!("EXISTS (SELECT 1 FROM {state} s WHERE s.name = {ledger}.name AND s.version = ?)")
}

/// The statement that writes a planned chunk.
pub(crate) fn insert_chunk_sql(sql: &dyn Dialect) -> String {
    format!(
        "INSERT INTO {} (name, pass, chunk, low, high, first_index, carry, rows_planned, last_slot, done, filled, \
         digest, micros) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, 0, 0, 0, 0)",
        sql.own_name("ledger")
    )
}

/// Marks a chunk as done, in the transaction that filled it.
///
/// # Errors
/// If the migration's version is no longer `version`.
pub(crate) async fn finish_chunk(
    session: &mut Session,
    name: &str,
    version: i64,
    chunk: &Chunk,
) -> Result<(), Error> {
    let sql = session.sql();
    let found: [Value; 3] = [chunk.filled.into(), chunk.digest.into(), chunk.micros.into()];
    let which: [Value; 4] = [name.into(), chunk.pass.into(), chunk.number.into(), version.into()];
    if session.execute(&finish_chunk_sql(sql), &[found.as_slice(), &which].concat()).await? == 1 {
        return Ok(());
    }

    // Nothing was marked. That is fine if an earlier attempt has committed this chunk.
    let done = format!(
        "SELECT count(*) FROM {ledger} WHERE name = ? AND pass = ? AND chunk = ? AND done > 0 AND {is_current}",
        ledger = sql.own_name("ledger"),
        is_current = version_unchanged(sql)
    );
    match session.number(&done, &which).await? {
        1 => Ok(()),
        _ => Err(Error::Moved { name: name.into(), version }),
    }
}

/// Counts the rows whose key or time of creation changed after they got their new id. The triggers
/// record such rows.
pub(crate) async fn count_edited_rows(session: &mut Session, name: &str) -> Result<i64, Error> {
    let edited = session.sql().own_name("edited");
    let query = format!("SELECT count(*) FROM {edited} WHERE name = ?");
    session.number(&query, &[name.into()]).await
}
