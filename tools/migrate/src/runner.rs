//! Runs the steps that change the schema. The runner skips steps that are already done, cleans up
//! after a failed attempt, and limits how long each attempt waits for its locks.

use std::time::Duration;

use serde::Serialize;

use crate::engine::{Dialect, Lock, Step};
use crate::options::Options;
use crate::session::Session;
use crate::store::Change;
use crate::{Error, plural};

/// How long a session waits for a lock outside of steps.
const USUAL_WAIT: Duration = Duration::from_secs(5);

/// A step that was carried out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Done {
    /// What the step does.
    pub title: String,
    /// The lock that the step holds.
    pub lock: Lock,
    /// How many attempts the step took; 0 if the step was already done.
    pub attempts: u32,
    /// How long the longest attempt took, in milliseconds.
    pub millis: u64,
    /// The longest time for which one attempt may have blocked other clients, in milliseconds.
    pub held_up_millis: u64,
    /// The total time for which all attempts may have blocked other clients, in milliseconds.
    pub held_up_in_all_millis: u64,
}

impl Done {
    /// Records an attempt that took `millis`.
    ///
    /// `most` is an upper limit on how long the attempt blocked other clients, in milliseconds. It
    /// is `None` if the attempt blocked no client.
    pub(crate) fn tried(&mut self, millis: u64, most: Option<u64>) {
        let held_up = most.map_or(0, |most| millis.min(most));
        self.attempts += 1;
        self.millis = self.millis.max(millis);
        self.held_up_millis = self.held_up_millis.max(held_up);
        self.held_up_in_all_millis += held_up;
    }
}

/// Runs steps in order.
pub(crate) async fn carry_out(
    session: &mut Session,
    steps: &[Step],
    options: &Options,
) -> Result<Vec<Done>, Error> {
    let mut done = Vec::new();
    for step in steps {
        done.push(run(session, step, None, options).await?);
    }
    Ok(done)
}

/// Runs a step that is a transaction, and stores `change` in that same transaction.
pub(crate) async fn carry_out_with(
    session: &mut Session,
    step: &Step,
    change: &Change<'_>,
    options: &Options,
) -> Result<Done, Error> {
    debug_assert!(step.transaction && step.done.is_none(), "the change would be skipped");
    run(session, step, Some(change), options).await
}

async fn run(
    session: &mut Session,
    step: &Step,
    change: Option<&Change<'_>>,
    options: &Options,
) -> Result<Done, Error> {
    options.crash_point(format!("before: {}", step.title))?;
    options.watch.step(&step.title);
    let done = retry_until_done(session, step, change, options).await;

    // Restore the usual lock timeout even if the step has failed. The step's error takes
    // precedence.
    let usual = session.sql().wait_for_locks(whole_millis(USUAL_WAIT));
    let reset = session.run(&usual).await;
    let done = done?;
    reset?;

    // A step in a transaction has run this check before its commit.
    if !step.transaction {
        check_no_conflicts(session, step).await?;
    }
    options.crash_point(format!("after: {}", step.title))?;
    Ok(done)
}

/// Runs the query `step.none`, which counts the rows that conflict with the step. Fails unless the
/// count is 0.
async fn check_no_conflicts(session: &mut Session, step: &Step) -> Result<(), Error> {
    let Some(query) = &step.none else { return Ok(()) };
    match session.number(query, &[]).await? {
        0 => Ok(()),
        count => Err(Error::Schema(format!(
            "{} the step '{}'; correct the data, and continue",
            plural::counted_as(count, "row prevents", "rows prevent"),
            step.title
        ))),
    }
}

/// Runs the query `step.guard`, and fails if the step would destroy an object that is not in the
/// plan, or would lose writes.
async fn check_nothing_lost(session: &mut Session, step: &Step) -> Result<(), Error> {
    let Some(query) = &step.guard else { return Ok(()) };
    let rows = session.rows(query, &[]).await?;
    if rows.is_empty() {
        return Ok(());
    }

    // A guard's columns have no fixed names. The first describes the object, and an optional second
    // one has advice of its own.
    let mut lost = Vec::new();
    for row in rows {
        let Some(what) = row.optional(0) else { continue };
        if let Some(advice) = row.optional(1) {
            return Err(Error::Schema(format!("{what}: {advice}")));
        }
        lost.push(what);
    }

    Err(Error::Schema(format!(
        "{} would be lost: correct or remove it, or roll back to planned and plan again, which \
         destroys any new ids",
        lost.join(", ")
    )))
}

/// Tries a step until it succeeds, with a longer lock timeout each time.
async fn retry_until_done(
    session: &mut Session,
    step: &Step,
    change: Option<&Change<'_>>,
    options: &Options,
) -> Result<Done, Error> {
    let mut done = Done {
        title: step.title.clone(),
        lock: step.lock,
        attempts: 0,
        millis: 0,
        held_up_millis: 0,
        held_up_in_all_millis: 0,
    };
    if yields_one(session, step.done.as_deref()).await? {
        return Ok(done);
    }

    let sql = session.sql();
    let mut in_all = Duration::ZERO;
    for attempt in 0..options.ladder.attempts.max(1) {
        let wait = lock_timeout_millis(sql, step, options, attempt);
        session.run(&sql.wait_for_locks(wait)).await?;

        // A failed attempt may have left something behind, such as an invalid index.
        if let Some((has_leftover, clean_up)) = &step.ruin
            && yields_one(session, Some(has_leftover)).await?
        {
            session.run(clean_up).await?;
        }

        let began = options.clock.monotonic();
        let ended = attempt_once(session, step, change, options).await;
        let took = options.clock.monotonic().saturating_sub(began);
        in_all += took;
        let held_up = max_blocking_millis(sql, step, wait);
        done.tried(whole_millis(took), held_up);

        match ended {
            Ok(()) => return Ok(done),
            // MariaDB can end up with a broken copy of a table's triggers in its cache. CREATE
            // TRIGGER then fails, but it also repairs the cache, so the next attempt can succeed.
            Err(error) if error.is_retryable() || error.is_of_broken_triggers() => {
                if attempt + 1 < options.ladder.attempts {
                    let blocked_millis = if held_up.is_some() { sql.lock_wait(wait) } else { 0 };
                    let rest = options.ladder.rest(Duration::from_millis(blocked_millis));
                    let attempt = done.attempts;
                    options.watch.waits(&format!(
                        "attempt {attempt} failed, and the next one is in {rest:?}: {error}"
                    ));
                    tokio::time::sleep(rest).await;
                }
            }
            Err(error) => return Err(error),
        }
    }

    Err(Error::Locked {
        step: step.title.clone(),
        attempts: done.attempts,
        longest: options.ladder.longest.max(Duration::from_millis(done.millis)),
        in_all,
        holders: describe_lock_holders(session, step).await,
    })
}

/// How many milliseconds an attempt waits for its lock.
fn lock_timeout_millis(sql: &dyn Dialect, step: &Step, options: &Options, attempt: u32) -> u64 {
    // A step with `Lock::Beside` usually blocks no other client while it waits, so it gets the long
    // timeout. But on some engines, later statements queue up behind any waiting step. On those
    // engines it gets the short timeouts.
    let beside = step.lock == Lock::Beside && !sql.facts().queues;
    whole_millis(if beside { options.patience } else { options.ladder.wait(attempt) })
}

/// Returns an upper limit on how long an attempt can block other clients, in milliseconds. Returns
/// `None` if the step does not block them.
fn max_blocking_millis(sql: &dyn Dialect, step: &Step, wait: u64) -> Option<u64> {
    match step.lock {
        // These locks block others for the whole attempt, however long it takes.
        Lock::Moment | Lock::Writers => Some(u64::MAX),
        // Other clients are blocked only while the step waits for its lock. The engine may round
        // the timeout up, as MariaDB does to whole seconds.
        Lock::Beside if sql.facts().queues => Some(sql.lock_wait(wait)),
        Lock::Beside | Lock::Chunk | Lock::None => None,
    }
}

fn whole_millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Makes one attempt, inside the step's frame: SQL that prepares the session, and SQL that restores
/// it even after a failure.
async fn attempt_once(
    session: &mut Session,
    step: &Step,
    change: Option<&Change<'_>>,
    options: &Options,
) -> Result<(), Error> {
    let Some((before, after)) = &step.frame else {
        return attempt_inside(session, step, change, options).await;
    };
    session.sql().run(session, before).await?;
    let ended = attempt_inside(session, step, change, options).await;
    session.run(after).await?;
    ended
}

/// Runs the step's checks and statements, in a transaction if the step asks for one.
async fn attempt_inside(
    session: &mut Session,
    step: &Step,
    change: Option<&Change<'_>>,
    options: &Options,
) -> Result<(), Error> {
    if !step.transaction {
        check_nothing_lost(session, step).await?;
        return run_statements(session, step, options).await;
    }

    session.run(session.sql().facts().begin).await?;
    let done = async {
        check_nothing_lost(session, step).await?;
        run_statements(session, step, options).await?;
        check_no_conflicts(session, step).await?;
        match change {
            Some(change) => change.write(session).await,
            None => Ok(()),
        }
    };
    let done = done.await;
    session.commit_or_roll_back(done).await
}

/// Runs the statements of a step. If the step is interrupted and is not a transaction, the
/// statements that already ran stay in effect.
async fn run_statements(
    session: &mut Session,
    step: &Step,
    options: &Options,
) -> Result<(), Error> {
    if let Some(query) = step.generator() {
        return run_generated_statements(session, step, query, options).await;
    }

    for (number, statement) in step.sql.iter().enumerate() {
        let place = format!("within: {}, {number}", step.title);
        match number {
            // `run` has the crash point before the first statement.
            0 => {}
            // A crash here would undo the whole transaction, so it needs no crash point of its own.
            _ if step.transaction => options.pause_point(&place),
            _ => options.crash_point(place)?,
        }
        session.sql().run(session, statement).await?;
    }
    Ok(())
}

/// Runs the statement that `query` returns, again and again until it returns none.
async fn run_generated_statements(
    session: &mut Session,
    step: &Step,
    query: &str,
    options: &Options,
) -> Result<(), Error> {
    let mut last = None;
    while let Some(row) = session.row(query, &[]).await? {
        let statement = row.text(0)?;

        // The same statement twice in a row would otherwise repeat forever.
        if last.as_ref() == Some(&statement) {
            return Err(Error::Schema(format!("`{statement}` had no effect; try again")));
        }

        session.run(&statement).await?;
        options.crash_point(format!("within: {}", step.title))?;
        last = Some(statement);
    }
    Ok(())
}

async fn yields_one(session: &mut Session, query: Option<&str>) -> Result<bool, Error> {
    match query {
        Some(query) => Ok(session.number(query, &[]).await? == 1),
        None => Ok(false),
    }
}

/// Describes who may hold the step's locks. This only adds detail to the error about the lock, so
/// its own failure must not replace that error.
async fn describe_lock_holders(session: &mut Session, step: &Step) -> String {
    let Some(query) = session.sql().lock_holders(&step.sql.join(";")) else {
        return "this database cannot show what holds the lock".into();
    };
    let Ok(rows) = session.rows(&query, &[]).await else {
        return "the query for the lock's holders failed".into();
    };

    let holders: Vec<_> = rows.iter().filter_map(|row| row.optional(0)).collect();
    match holders.is_empty() {
        true => "this role can see no holder of the lock".into(),
        false => format!("possible holders: {}", holders.join("; ")),
    }
}

#[cfg(all(test, feature = "sqlite"))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_session_is_restored_after_a_step_that_fails() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let address = format!("sqlite:{}", file.path().display());
        let mut session = Session::connect(&address).await.unwrap();
        let mut step = Step::exclusive("fail", vec!["SELECT * FROM nowhere".into()]);
        step.frame = Some(("PRAGMA foreign_keys = OFF".into(), "PRAGMA foreign_keys = ON".into()));
        assert!(carry_out(&mut session, &[step], &Options::default()).await.is_err());
        assert_eq!(session.number("PRAGMA foreign_keys", &[]).await.unwrap(), 1);
    }
}
