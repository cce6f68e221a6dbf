//! Plans the backfill: reads the rows once in order, splits them into chunks, and decides which new
//! ids each chunk assigns.

use super::rows::{earliest_position, old_id_scheme};
use super::{statements, stored_pass_number};
use crate::Error;
use crate::engine::{between, dialect};
use crate::options::Options;
use crate::schema::{Column, Plan};
use crate::session::{Row, Session, Value};
use crate::slot::{Slots, Start};
use crate::store::{self, Chunk};

/// The number under which the chunks of the key are stored.
const KEY_PASS: i64 = 0;

/// Splits the migrated table into chunks and stores them, unless that was done already. Stored
/// chunks must not be replaced: some may have been filled, and a second plan would not know which
/// new ids they have used.
pub(crate) async fn plan_key(
    session: &mut Session,
    plan: &Plan,
    options: &Options,
) -> Result<(), Error> {
    if !store::chunks(session, &plan.name, KEY_PASS).await?.is_empty() {
        return Ok(());
    }
    crate::survey::check_old_ids(session, plan).await?;

    let lanes = plan.target.lanes()?;
    let source = old_id_scheme(plan)?;
    let query = statements::planning_query(plan);
    let mut planner = Planner::new(options.chunk_rows);
    let mut each = |row: Row| {
        let begin = earliest_position(plan, &lanes, source.as_ref(), &row)?;
        planner.add_row(begin, row)
    };
    session.stream(&query, &[], &mut each).await?;
    let chunks = planner.finish()?;

    let fence = i64::try_from(plan.fence.unwrap_or(0)).unwrap_or(i64::MAX);
    if let Some(last) = chunks.last().filter(|last| last.last_slot >= lanes.first_of(fence)) {
        return Err(Error::Schema(format!(
            "the ids of the old rows would reach position {last_slot}, but the ids of new rows begin at \
             position {first_new}: the table has more rows or newer rows than the plan expected; roll back \
             to planned, and plan again",
            last_slot = last.last_slot,
            first_new = lanes.first_of(fence)
        )));
    }

    // Fail now if the last id does not fit the layout.
    if let Some(last) = chunks.last() {
        lanes.backfilled(last.last_slot)?;
    }

    store::insert_chunks(session, &plan.name, &chunks).await
}

fn next_chunk_number(chunks: &[Chunk]) -> i64 {
    i64::try_from(chunks.len()).unwrap_or(i64::MAX)
}

/// Splits the rows into chunks as they are read.
struct Planner {
    size: i64,
    slots: Slots,
    chunks: Vec<Chunk>,
    /// The chunk that is receiving rows.
    open: Option<Chunk>,
    /// The latest row. Only the last row of a chunk is converted to text.
    last: Row,
}

impl Planner {
    fn new(size: i64) -> Self {
        Self {
            size: size.max(1),
            slots: Slots::from(Start::FIRST),
            chunks: Vec::new(),
            open: None,
            last: Row(Vec::new()),
        }
    }

    /// Adds a row to the open chunk. `begin` is the first position of the tick in which the row was
    /// created.
    fn add_row(&mut self, begin: i64, row: Row) -> Result<(), Error> {
        // A row with NULL in a column that orders the rows would lie in no chunk's range. `text`
        // fails on NULL, and is called only for that error.
        if let Some(index) = row.0.iter().position(|field| matches!(field, Value::Null)) {
            row.text(index)?;
        }

        let open = self.open.get_or_insert_with(|| {
            let low = self.chunks.last().and_then(|chunk| chunk.high.clone());
            Chunk::new(KEY_PASS, next_chunk_number(&self.chunks), low, self.slots.start())
        });
        open.rows += 1;
        open.last_slot = self.slots.next(begin);
        self.last = row;
        if open.rows == self.size { self.close() } else { Ok(()) }
    }

    /// Ends the open chunk at the latest row.
    fn close(&mut self) -> Result<(), Error> {
        if let Some(chunk) = self.open.take() {
            // The first field is the time of creation. The others are the columns that order the rows.
            let high = (1..self.last.0.len()).map(|i| self.last.text(i));
            self.chunks.push(Chunk { high: Some(high.collect::<Result<_, _>>()?), ..chunk });
        }
        Ok(())
    }

    fn finish(mut self) -> Result<Vec<Chunk>, Error> {
        self.close()?;
        Ok(self.chunks)
    }
}

/// Splits a referring table into chunks and stores them, unless that was done already.
pub(crate) async fn plan_reference(
    session: &mut Session,
    plan: &Plan,
    number: usize,
    options: &Options,
) -> Result<(), Error> {
    let pass = stored_pass_number(number);
    if !store::chunks(session, &plan.name, pass).await?.is_empty() {
        return Ok(());
    }

    let sql = dialect(plan.engine);
    let table = plan.carriers[number].table;
    let chunk_rows = options.chunk_rows.max(1);
    let has_key = !plan.tables[table].key.is_empty();
    let ends = match sql.row_locations() {
        // A table without a key is split by the physical locations of its rows.
        Some(locations) if !has_key => {
            let query = locations.chunk_ends(&sql.table(plan, table), chunk_rows);
            session.texts(&query).await?.into_iter().map(|end| vec![end]).collect()
        }
        _ => chunk_ends(session, plan, table, chunk_rows).await?,
    };

    let count = format!("SELECT count(*) FROM {}", sql.table(plan, table));
    let mut left = session.number(&count, &[]).await?;
    let mut chunks: Vec<Chunk> = Vec::new();
    // The last chunk has no upper bound, so that it also covers rows that were inserted after the
    // ends were read.
    for high in ends.into_iter().map(Some).chain([None]) {
        let low = chunks.last().and_then(|chunk| chunk.high.clone());
        let rows = if high.is_some() { chunk_rows } else { left.max(0) };
        left -= rows;
        chunks.push(Chunk {
            high,
            rows,
            ..Chunk::new(pass, next_chunk_number(&chunks), low, Start::FIRST)
        });
    }
    store::insert_chunks(session, &plan.name, &chunks).await
}

/// Returns the key at which each chunk ends. To find a chunk's end, a query skips `chunk_rows` rows
/// from the end of the previous chunk.
///
/// A key is read as text and passed to the next query as text. If that conversion changes the key,
/// the next query may find the same row again, and the loop would never end. So a second query
/// checks that there is at least one row between the previous end and the new end.
async fn chunk_ends(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    chunk_rows: i64,
) -> Result<Vec<Vec<String>>, Error> {
    let sql = dialect(plan.engine);
    let columns: Vec<&Column> = plan.tables[table].key.iter().collect();
    if columns.is_empty() {
        return Ok(Vec::new());
    }

    let name = sql.table(plan, table);
    let cell = |column: &Column| format!("c.{}", sql.quote(&column.name));
    let quoted: Vec<_> = columns.iter().map(|column| cell(column)).collect();
    let read: Vec<_> = columns.iter().map(|column| sql.read_bound(&cell(column), column)).collect();

    let mut ends: Vec<Vec<String>> = Vec::new();
    let mut suspect_end = None;
    loop {
        let (condition, parameters) =
            between(sql, "c", &columns, ends.last().map(Vec::as_slice), None);
        let query = format!(
            "SELECT {fields} FROM {name} c WHERE {condition} ORDER BY {order} LIMIT 1 OFFSET {skipped}",
            fields = read.join(", "),
            order = quoted.join(", "),
            skipped = chunk_rows - 1
        );
        let Some(row) = session.row(&query, &parameters).await? else { break };
        let end = (0..row.0.len()).map(|i| row.text(i)).collect::<Result<Vec<_>, _>>()?;

        let (condition, parameters) =
            between(sql, "c", &columns, ends.last().map(Vec::as_slice), Some(&end));
        let within = format!("SELECT 1 FROM {name} c WHERE {condition} LIMIT 1");
        if session.row(&within, &parameters).await?.is_some() {
            ends.push(end);
        } else if suspect_end.as_ref() == Some(&end) {
            return Err(Error::Schema(format!(
                "no chunk of {table} can end at {end}: this key does not sort after the previous chunk \
                 once it is converted to text and back; either the keys have changed since the \
                 plan, or their type cannot be converted: roll back to planned and plan again, or \
                 remove the key",
                table = plan.tables[table].name,
                end = end.join(", ")
            )));
        } else {
            // The chunk is empty. That can be harmless: the row may have been deleted between the
            // two queries. So search once more, and report an error only if the search finds the
            // same key again.
            suspect_end = Some(end);
        }
    }
    Ok(ends)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn prop_chunks_meet_and_hold_every_row(mut begins in prop::collection::vec(0_i64..500, 0..200), size in 1_i64..30) {
            begins.sort_unstable();
            let mut planner = Planner::new(size);
            let mut slots = Slots::from(Start::FIRST);
            let mut whole = Vec::new();
            for (i, begin) in begins.iter().enumerate() {
                planner.add_row(*begin, Row(vec![0.into(), format!("{i:05}").into()])).unwrap();
                whole.push(slots.next(*begin));
            }
            let chunks = planner.finish().unwrap();
            let mut passed = 0;
            for chunk in &chunks {
                passed += chunk.rows;
                prop_assert_eq!(&chunk.high, &Some(vec![format!("{:05}", passed - 1)]));
            }
            prop_assert_eq!(chunks.iter().map(|c| c.rows).sum::<i64>(), i64::try_from(begins.len()).unwrap());
            let mut rows = begins.iter();
            let mut found = Vec::new();
            for pair in chunks.windows(2) {
                prop_assert_eq!(&pair[0].high, &pair[1].low);
                prop_assert!(pair[0].last_slot < pair[1].last_slot);
            }
            for chunk in &chunks {
                let mut slots = Slots::from(chunk.start);
                for begin in rows.by_ref().take(usize::try_from(chunk.rows).unwrap()) {
                    found.push(slots.next(*begin));
                }
                prop_assert_eq!(found.last(), Some(&chunk.last_slot));
            }
            prop_assert_eq!(found, whole);
        }
    }
}
