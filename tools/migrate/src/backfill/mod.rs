//! The backfill gives existing rows their new ids. First it plans: it reads the rows in order and
//! splits them into chunks. Then several workers fill the chunks in any order.
//!
//! **Invariant:** the number of rows without a new id never grows. This matters because planning
//! sets ids aside for each chunk. If a chunk gained unfilled rows later, it could run out of ids.
//!
//! An unfilled row could enter a chunk in two ways, and triggers prevent both:
//!
//! - The app inserts a row. A trigger gives it a new id at once.
//! - The app changes the key or the time of creation of an unfilled row, which could move the row
//!   into another chunk. A trigger gives that row a new id too.

mod lag;
mod planning;
mod rows;
mod snapshots;
mod statements;
mod worker;

pub use lag::Lag;
pub(crate) use lag::worst_lag;
pub(crate) use planning::plan_key;
pub(crate) use snapshots::{RENEWED, wait_for_exchange};
pub(crate) use statements::{fill_reference, to_fill, to_plan};

use std::collections::VecDeque;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use tokio::task::JoinSet;

use crate::check::{Check, MISSING};
use crate::engine::{and_refers, dialect};
use crate::options::Options;
use crate::plural;
use crate::schema::{KEY, Plan};
use crate::session::{Address, Session};
use crate::store::{self, Chunk, MigrationState};
use crate::survey::HISTORY_ADVICE;
use crate::target::Lanes;
use crate::{Error, fnv, runner};

/// Advice for the operator on how to redo the backfill, so that all ids are in the planned order.
pub(crate) const FILL_AGAIN: &str = "roll back to planned, and advance again, which destroys all new \
    ids, even those that clients have seen";

/// The interval between keep-alive queries on the operator's session while the workers run. Without
/// these queries, the server could close the session as idle.
const KEEP_ALIVE: Duration = Duration::from_secs(5);

/// How many times a sweep is retried while rows still lack their new id. A *sweep* searches a whole
/// table for rows that the chunks have missed.
const SWEEP_RETRIES: usize = 3;

/// The state that workers share during a pass. A pass fills one column of new ids.
#[derive(Debug)]
struct Pass {
    address: Address,
    plan: Plan,
    /// The version of the migration's state when the pass began. If an operator changes the state,
    /// the version no longer matches, and the workers must stop.
    version: i64,
    lanes: Lanes,
    number: usize,
    options: Options,
    queue: Mutex<VecDeque<Chunk>>,
    /// The number of rows that all workers have filled so far. The count only serves to show
    /// progress, so relaxed ordering is enough.
    filled: AtomicI64,
    /// The number of rows in all chunks.
    rows: i64,
}

impl Pass {
    /// Creates the pass that fills the column `plan.carriers[number]`, and queues its unfinished
    /// chunks.
    fn new(
        address: &str,
        state: &MigrationState,
        number: usize,
        options: &Options,
        chunks: Vec<Chunk>,
    ) -> Result<Arc<Self>, Error> {
        let (done, open): (Vec<_>, Vec<_>) = chunks.into_iter().partition(|chunk| chunk.done);
        let rows_of = |chunks: &[Chunk]| chunks.iter().map(|chunk| chunk.rows).sum::<i64>();

        Ok(Arc::new(Self {
            address: address.into(),
            plan: state.plan.clone(),
            version: state.version,
            lanes: state.plan.target.lanes()?,
            number,
            options: options.clone(),
            filled: AtomicI64::new(rows_of(&done)),
            rows: rows_of(&done) + rows_of(&open),
            queue: Mutex::new(open.into()),
        }))
    }

    fn title(&self) -> String {
        title(&self.plan, self.number)
    }

    /// Whether this pass fills the whole table as one chunk, because the table has no columns by
    /// which to split it.
    fn is_single_chunk(&self) -> bool {
        copies_existing_ids(&self.plan, self.number)
            && rows::chunking_columns(&self.plan, self.number).is_empty()
    }

    fn next_chunk(&self) -> Option<Chunk> {
        self.queue.lock().ignore_poison().pop_front()
    }

    fn report_filled(&self, rows: i64) {
        let filled = self.filled.fetch_add(rows, Ordering::Relaxed) + rows;
        self.options.watch.rows(&self.title(), filled, self.rows);
    }
}

/// Runs the backfill. It writes the new ids of the migrated table first, and then those of each
/// column that refers to the table.
///
/// Returns one check per column, which fails if rows still lack a new id.
pub(crate) async fn fill(
    session: &mut Session,
    address: &str,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let plan = &state.plan;
    let mut worker_session = None;
    for number in columns_to_fill(plan) {
        if copies_existing_ids(plan, number) {
            // The chunks for generated ids were planned on entering `backfilling`. All others are
            // planned here.
            planning::plan_reference(session, plan, number, options).await?;
        }
        options.crash_point("pass planned")?;
        run_pass(session, &mut worker_session, address, state, number, options).await?;

        if generates_ids(plan, number) {
            // Rows that were inserted while the key's trigger was missing are in no chunk.
            if plan.progress.has_unplanned_rows {
                let steps = plan.method().complete_keys(plan, state.phase)?;
                runner::carry_out(session, &steps, options).await?;
            }
            // The keys are filled, but a transaction that is already open may not see their new ids
            // yet. Such a transaction could still write a reference without a new id. Wait for all
            // of them to end before filling the references.
            snapshots::wait_for_open(session, options).await?;
        }
    }

    // Sweep each column for rows that the chunks have missed. Open transactions may hide or lock
    // such rows, so wait for them before each retry.
    let mut checks = Vec::new();
    for number in columns_to_fill(plan) {
        let mut missing = sweep(session, address, state, number, options).await?;
        for _ in 0..SWEEP_RETRIES {
            if missing == 0 {
                break;
            }
            snapshots::wait_for_open(session, options).await?;
            missing = sweep(session, address, state, number, options).await?;
        }
        options.crash_point("swept")?;
        checks.push(missing_ids_check(plan, number, missing, advice_on_unfilled(plan, number)));
    }

    checks.extend(crate::survey::dangling_indirectly(session, plan).await?);
    Ok(checks)
}

/// Tells the operator what to do about rows that even the sweeps could not fill.
fn advice_on_unfilled(plan: &Plan, number: usize) -> &'static str {
    // The operator has named this column as a reference, without a type column.
    let declared = plan.declared(&plan.carriers[number]);
    let may_be_polymorphic = declared.is_some_and(|declared| declared.when.is_none());

    if plan.table_copies().is_some() {
        "other clients have locked these rows; advance again"
    } else if may_be_polymorphic {
        "advance again; any rows that remain refer to a missing row: clear these \
         references, unless the column is polymorphic (docs/guides/migration/references.md)"
    } else if plan.unfinished_adoption().is_some() {
        "adopt again; any rows that remain refer to a missing row: clear these \
         references, or delete the rows"
    } else {
        "advance again; any rows that remain refer to a missing row: clear these \
         references, or delete the rows"
    }
}

/// Builds the check that reports how many rows lack a new id in the column `plan.carriers[number]`.
///
/// `advice` tells the operator how to repair such rows. It is used only for referring columns. For
/// the key column (`number` 0), this function supplies the advice itself.
pub(crate) fn missing_ids_check(plan: &Plan, number: usize, missing: i64, advice: &str) -> Check {
    let found = describe_unfilled(plan, number, missing);
    if missing == 0 {
        return Check::new(MISSING, true, found);
    }

    let advice = if copies_existing_ids(plan, number) {
        advice
    } else {
        // If a row of the migrated table has no new id, it was written without firing the triggers.
        // No id was planned for it, so the backfill must be planned again.
        &format!("such rows bypassed the triggers; {FILL_AGAIN}")
    };

    let mut found = format!("{found}: {advice}");
    if !plan.widens() && plan.declared(&plan.carriers[number]).is_some() {
        found += &format!("; the id of a missing row gets no new id, so {HISTORY_ADVICE}");
    }
    Check::new(MISSING, false, found)
}

/// Says that `missing` rows lack their value in the column `plan.carriers[number]`.
pub(crate) fn describe_unfilled(plan: &Plan, number: usize, missing: i64) -> String {
    let carrier = &plan.carriers[number];
    format!(
        "{rows} of {table} {lack} {value}",
        table = plan.tables[carrier.table].name,
        value = if plan.table_copies().is_some() { "a copy" } else { &carrier.new },
        rows = plural::rows(missing),
        lack = plural::form(missing, "lacks", "lack")
    )
}

/// Fills the unfinished chunks of the column `plan.carriers[number]`.
///
/// SQLite parses the whole schema for each new connection. So its only worker keeps
/// `worker_session` from one pass to the next.
async fn run_pass(
    session: &mut Session,
    worker_session: &mut Option<Session>,
    address: &str,
    state: &MigrationState,
    number: usize,
    options: &Options,
) -> Result<(), Error> {
    let chunks = store::chunks(session, &state.plan.name, stored_pass_number(number)).await?;
    let pass = Pass::new(address, state, number, options, chunks)?;

    // A single chunk needs a session with another timeout.
    let writes_alone = dialect(pass.plan.engine).facts().writes_alone;
    if writes_alone && !pass.is_single_chunk() {
        return Box::pin(worker::work(&pass, worker_session)).await;
    }

    let mut workers = JoinSet::new();
    let workers_at_once = if writes_alone { 1 } else { options.workers.max(1) };
    for _ in 0..workers_at_once {
        let pass = Arc::clone(&pass);
        workers.spawn(async move { worker::work(&pass, &mut None).await });
    }
    join_workers(session, workers).await
}

/// Waits until all workers have ended. If a worker fails, the others are stopped at once. Their
/// finished chunks are already recorded in the database.
async fn join_workers(
    session: &mut Session,
    mut workers: JoinSet<Result<(), Error>>,
) -> Result<(), Error> {
    loop {
        tokio::select! {
            ended = workers.join_next() => match ended {
                None => return Ok(()),
                Some(ended) => ended.map_err(worker_failed)??,
            },
            // Keep the session alive. If the session is lost, the operator's lock is lost too, so
            // the error must stop the workers.
            () = tokio::time::sleep(KEEP_ALIVE) => session.run("SELECT 1").await?,
        }
    }
}

fn worker_failed(error: tokio::task::JoinError) -> Error {
    Error::Kept(format!("a worker of the backfill failed: {error}"))
}

/// Fills the references that the workers missed. For example, a row may have moved into a chunk
/// that was already finished. Returns how many rows still lack a new id.
async fn sweep(
    session: &mut Session,
    address: &str,
    state: &MigrationState,
    number: usize,
    options: &Options,
) -> Result<i64, Error> {
    if copies_existing_ids(&state.plan, number)
        && count_unfilled(session, &state.plan, number).await? > 0
    {
        let mut workers = JoinSet::new();
        workers.spawn(worker::sweep(Pass::new(address, state, number, options, Vec::new())?));
        join_workers(session, workers).await?;
    }
    count_unfilled(session, &state.plan, number).await
}

/// Counts the rows that lack a new id in the column `plan.carriers[number]`. In a referring column,
/// rows that refer to nothing need no new id, and are not counted.
pub(crate) async fn count_unfilled(
    session: &mut Session,
    plan: &Plan,
    number: usize,
) -> Result<i64, Error> {
    let sql = dialect(plan.engine);
    let carrier = &plan.carriers[number];
    if let Some(copies) = plan.table_copies() {
        return session.number(&copies.missing(plan, carrier.table)?, &[]).await;
    }

    let mut query = format!(
        "SELECT count(*) FROM {table} WHERE {new} IS NULL",
        table = sql.table(plan, carrier.table),
        new = sql.quote(&carrier.new)
    );
    if number != KEY {
        let refers = and_refers(plan, carrier, &|column| sql.quote(column));
        query += &format!(" AND {} IS NOT NULL{refers}", sql.quote(&carrier.column.name));
    }
    session.number(&query, &[]).await
}

/// Whether the backfill generates the ids of the column `plan.carriers[number]`. It does so only for
/// the key, and not in a widening.
pub(crate) fn generates_ids(plan: &Plan, number: usize) -> bool {
    number == KEY && !plan.widens()
}

/// Whether the backfill fills this column with ids that exist already.
pub(crate) fn copies_existing_ids(plan: &Plan, number: usize) -> bool {
    !generates_ids(plan, number)
}

/// The indexes into `plan.carriers` that have a pass. The copy of a whole table needs only one.
pub(crate) fn columns_to_fill(plan: &Plan) -> Vec<usize> {
    let numbers = 0..plan.carriers.len();
    if plan.table_copies().is_none() {
        return numbers.collect();
    }

    let is_first_of_table = |&number: &usize| {
        plan.carriers[..number].iter().all(|earlier| earlier.table != plan.carriers[number].table)
    };
    numbers.filter(is_first_of_table).collect()
}

/// What the pass for `plan.carriers[number]` fills, in words.
pub(crate) fn title(plan: &Plan, number: usize) -> String {
    let carrier = &plan.carriers[number];
    let table = &plan.tables[carrier.table].name;
    match plan.table_copies() {
        Some(_) => format!("the copy of {table}"),
        None => format!("{table}.{}", carrier.new),
    }
}

/// Converts an index into `plan.carriers` to the pass number that is stored with each chunk.
pub(crate) fn stored_pass_number(number: usize) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Hashes a pair of an old and a new id. Callers add up these hashes, which gives a checksum that
/// does not depend on the order of the rows.
pub(crate) fn digest(old: &str, new: &str) -> i64 {
    fnv::hash_all(&[old.as_bytes(), &[0], new.as_bytes()]).cast_signed()
}
