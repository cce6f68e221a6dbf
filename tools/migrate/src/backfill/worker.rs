//! Runs one backfill worker, which fills each chunk and marks it as done in one transaction.

use std::sync::Arc;
use std::time::Duration;

use super::lag::{LagTimer, worst_lag};
use super::statements::Pairs;
use super::{Pass, digest, rows, statements};
use crate::engine::{between, dialect};
use crate::pace::Pace;
use crate::schema::{Column, Plan};
use crate::session::{Row, Session};
use crate::slot::Slots;
use crate::store::{self, Chunk};
use crate::target::Lanes;
use crate::{Error, runner};

/// How often a waiting worker checks whether it may continue.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// What one transaction fills.
enum Part<'a> {
    /// A planned chunk.
    Chunk(&'a mut Chunk),
    /// A batch of the rows that the chunks have missed. The `u64` is an output: it receives the
    /// number of rows that were filled.
    Leftovers(&'a mut u64),
}

/// Fills chunks until none is left. Connects first if `session` is `None`.
pub(super) async fn work(pass: &Pass, session: &mut Option<Session>) -> Result<(), Error> {
    let mut pace = Pace::new(duty(pass));
    while let Some(mut chunk) = pass.next_chunk() {
        let took = fill_with_retries(pass, session, Part::Chunk(&mut chunk)).await?;
        pass.report_filled(chunk.rows);
        rest(&mut pace, took).await;
    }
    Ok(())
}

/// Fills the rows that are still unfilled after all chunks are done. Works in batches, until a
/// batch fills no row.
pub(super) async fn sweep(pass: Arc<Pass>) -> Result<(), Error> {
    let mut session = None;
    let mut pace = Pace::new(duty(&pass));
    loop {
        let mut filled = 0;
        let took = fill_with_retries(&pass, &mut session, Part::Leftovers(&mut filled)).await?;
        if filled == 0 {
            return Ok(());
        }
        rest(&mut pace, took).await;
    }
}

/// Sleeps between chunks, so that other clients can use the database.
async fn rest(pace: &mut Pace, took: Duration) {
    let rest = pace.rest(took);
    if !rest.is_zero() {
        tokio::time::sleep(rest).await;
    }
}

/// Fills `part`, and retries after temporary errors up to the configured limit. Returns how long
/// the successful attempt took.
async fn fill_with_retries(
    pass: &Pass,
    session: &mut Option<Session>,
    mut part: Part<'_>,
) -> Result<Duration, Error> {
    let mut failed = 0;
    loop {
        match attempt(pass, session, &mut part).await {
            Ok(took) => return Ok(took),
            Err(error) if failed < pass.options.retries && may_retry(&error) => {
                failed += 1;
                pass.options.watch.waits(&format!("{error}; attempt {failed}"));

                if error.is_connection_lost() {
                    *session = None;
                }
                if error.is_of_broken_triggers() {
                    reload_triggers(pass, session).await?;
                }

                // Back off exponentially, from 40 ms to 1,280 ms.
                tokio::time::sleep(Duration::from_millis(20 << failed.min(6))).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Tries once to fill `part`: connects if necessary, waits until the backfill may continue, and
/// fills the rows. Returns how long the filling took.
async fn attempt(
    pass: &Pass,
    session: &mut Option<Session>,
    part: &mut Part<'_>,
) -> Result<Duration, Error> {
    let session = match session {
        Some(session) => session,
        None => session.insert(connect(pass, part).await?),
    };
    wait_until_allowed(pass, session).await?;

    let began = pass.options.clock.monotonic();
    match part {
        Part::Chunk(chunk) => fill(pass, session, chunk).await?,
        Part::Leftovers(filled) => {
            let rows = pass.options.chunk_rows.max(1);
            let statement = statements::sweep_statement(&pass.plan, pass.number, rows)?;
            **filled = session.execute(&statement, &[]).await?;
            pass.options.crash_point("some swept")?;
        }
    }
    Ok(pass.options.clock.monotonic().saturating_sub(began))
}

/// Opens a worker's session. The session commits without waiting for the disk. This is safe,
/// because a chunk that is lost in a crash is simply filled again.
async fn connect(pass: &Pass, part: &Part<'_>) -> Result<Session, Error> {
    let mut session = if pass.is_single_chunk() || matches!(part, Part::Leftovers(_)) {
        // A single statement may read the whole table here, so set no fixed timeout.
        Session::connect_for_long(&pass.address).await?
    } else {
        Session::connect_own(&pass.address).await?.answering_within(pass.options.answer_within)
    };
    session.enable_async_commit().await?;
    Ok(session)
}

/// Returns the fraction of time that a worker is busy. On an engine that allows only one writer at
/// a time, the default is one half, so that the app can write too.
fn duty(pass: &Pass) -> f64 {
    let one_writer = dialect(pass.plan.engine).facts().writes_alone;
    pass.options.duty.unwrap_or(if one_writer { 0.5 } else { 1.0 })
}

fn may_retry(error: &Error) -> bool {
    error.is_retryable() || error.is_connection_lost() || error.is_of_broken_triggers()
}

/// Makes the server reload the migration's triggers. This is needed on MariaDB, where a lost
/// connection can leave a broken trigger in the server's cache. If several workers do this at once,
/// they wait for each other.
async fn reload_triggers(pass: &Pass, session: &mut Option<Session>) -> Result<(), Error> {
    let Some(session) = session else { return Ok(()) };
    let steps = pass.plan.method().read_triggers(&pass.plan, &pass.lanes)?;
    runner::carry_out(session, &steps, &pass.options).await.map(drop)
}

/// Waits while the migration is paused, or while a replica lags too much.
async fn wait_until_allowed(pass: &Pass, session: &mut Session) -> Result<(), Error> {
    let mut timer = LagTimer::default();
    loop {
        let why = if store::is_paused(session, &pass.plan.name).await? {
            timer.reset();
            "paused".into()
        } else {
            match timer.reason_to_wait(worst_lag(session).await?, &pass.options)? {
                Some(why) => why,
                None => return Ok(()),
            }
        };
        pass.options.watch.waits(&why);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Fills a chunk and marks it as done, both in one transaction.
async fn fill(pass: &Pass, session: &mut Session, chunk: &mut Chunk) -> Result<(), Error> {
    pass.options.crash_point("chunk begins")?;
    let began = pass.options.clock.monotonic();
    session.run(dialect(pass.plan.engine).facts().begin).await?;
    match fill_and_mark_done(pass, session, chunk, began).await {
        // A failpoint simulates a crash, so skip the cleanup.
        Err(error) if error.is_failpoint() => return Err(error),
        done => session.commit_or_roll_back(done).await?,
    }
    pass.options.crash_point("chunk committed")
}

/// The work of `fill`. The key gets new ids, and any other column gets copies of existing ones.
async fn fill_and_mark_done(
    pass: &Pass,
    session: &mut Session,
    chunk: &mut Chunk,
    began: Duration,
) -> Result<(), Error> {
    if super::generates_ids(&pass.plan, pass.number) {
        assign_new_ids(&pass.plan, &pass.lanes, session, chunk).await?;
    } else {
        let columns = rows::chunking_columns(&pass.plan, pass.number);
        let columns: Vec<&Column> = columns.iter().collect();
        let sql = dialect(pass.plan.engine);
        let (condition, parameters) =
            between(sql, "c", &columns, chunk.low.as_deref(), chunk.high.as_deref());
        let statement = statements::fill_reference(&pass.plan, pass.number, &condition)?;
        chunk.filled = row_count(session.execute(&statement, &parameters).await?);
    }
    pass.options.crash_point("chunk filled")?;

    let took = pass.options.clock.monotonic().saturating_sub(began);
    chunk.micros = i64::try_from(took.as_micros()).unwrap_or(i64::MAX);
    store::finish_chunk(session, &pass.plan.name, pass.version, chunk).await?;
    pass.options.crash_point("chunk marked")
}

fn row_count(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// Gives the rows of a chunk their new ids.
async fn assign_new_ids(
    plan: &Plan,
    lanes: &Lanes,
    session: &mut Session,
    chunk: &mut Chunk,
) -> Result<(), Error> {
    let sql = dialect(plan.engine);
    let (condition, parameters) =
        between(sql, "c", &plan.order_columns(), chunk.low.as_deref(), chunk.high.as_deref());
    let reading = statements::chunk_query(plan, &condition);
    let source = rows::old_id_scheme(plan)?;

    // Compute the id of each row, in the order in which the chunk was planned.
    let mut slots = Slots::from(chunk.start);
    let mut pairs = Pairs::new(reading.locator);
    let mut sum = 0_i64;
    let mut last = None;
    let mut each = |row: Row| {
        let slot = slots.next(rows::earliest_position(plan, lanes, source.as_ref(), &row)?);
        let old = row.text(rows::OLD_ID)?;
        let new = lanes.scheme().format(lanes.backfilled(slot)?);
        sum = sum.wrapping_add(digest(&old, &new));
        last = Some(slot);
        pairs.push(&row, old, &new)
    };

    // Some engines send the whole chunk aggregated into one row, which must be unpacked.
    let mut read =
        |row: Row| if reading.is_gathered { row.each_gathered(&mut each) } else { each(row) };
    session.stream(&reading.sql, &parameters, &mut read).await?;

    // The chunk has gained rows since it was planned. Their ids could repeat those of the next
    // chunk.
    if let Some(slot) = last.filter(|slot| *slot > chunk.last_slot) {
        return Err(Error::Kept(format!(
            "chunk {number} would need position {slot}, but its planned positions end at {last_slot}: some rows \
             bypassed the triggers; check that idgen's triggers are enabled",
            number = chunk.number,
            last_slot = chunk.last_slot
        )));
    }

    // Write all ids with one statement.
    chunk.filled = 0;
    chunk.digest = sum;
    if last.is_some() {
        let statement = statements::assign_statement(plan);
        chunk.filled = row_count(session.execute(&statement, &[pairs.into_json().into()]).await?);
    }
    Ok(())
}
