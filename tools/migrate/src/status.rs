//! The state of a migration, as an operator sees it.

use serde::Serialize;

use crate::backfill::{self, Lag};
use crate::check::{Check, DAMAGED};
use crate::gate;
use crate::options::Options;
use crate::session::Session;
use crate::store::{self, Chunk, Entry, Instance, MigrationState};
use crate::{Error, Phase};

/// The state of a migration.
#[derive(Clone, Debug, Serialize)]
pub struct Status {
    /// The current phase.
    pub phase: Phase,
    /// A number that grows whenever a phase change begins or ends.
    pub version: i64,
    /// Whether an operator has paused the backfill.
    pub paused: bool,
    /// The target phase of an unfinished advance or rollback.
    pub under_way: Option<Phase>,
    /// The phase to which the migration can go back.
    pub back: Option<Phase>,
    /// The next phase.
    pub next: Option<Phase>,
    /// The results of the checks for the next phase, except for checks that read every table.
    /// If there is no next phase, only the views are checked.
    pub gate: Vec<Check>,
    /// The checks that the status skips because they read every table. They run when the operator
    /// advances.
    pub unasked: Vec<Unasked>,
    /// The backfill's progress in each column of new ids.
    pub passes: Vec<Progress>,
    /// The rate of the backfill, while it runs.
    pub filling: Option<Filling>,
    /// The instances of the app.
    pub instances: Vec<Instance>,
    /// The audit trail.
    pub trail: Vec<Entry>,
}

/// A check that the status skips, because it would read every table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Unasked {
    /// Name of the check.
    pub name: &'static str,
    /// The check's last result, and the time of that result in Unix milliseconds. `None` if the
    /// check has not run yet.
    pub last: Option<(String, i64)>,
}

/// The last result of a check, from the audit trail.
fn last_check_result(trail: &[Entry], name: &str) -> Option<(String, i64)> {
    trail.iter().rev().find_map(|entry| {
        // Only some entries have JSON as their detail. The others hold no checks.
        let seen: serde_json::Value = serde_json::from_str(&entry.detail).ok()?;
        let checks = seen.get("checks")?.as_array()?.iter();
        let of_name = checks.filter(|check| check["name"] == name);
        let found: Vec<_> = of_name.filter_map(|check| check["found"].as_str()).collect();
        if found.is_empty() { None } else { Some((found.join("; "), entry.at_millis)) }
    })
}

/// The backfill's progress in one column of new ids.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Progress {
    /// The column's name, as `table.column`.
    pub column: String,
    /// The number of finished chunks, and of all chunks.
    pub chunks: (usize, usize),
    /// The number of rows in finished chunks, and in all chunks.
    pub rows: (i64, i64),
    /// Rows per second that one worker fills.
    pub rows_per_second: Option<f64>,
}

impl Progress {
    fn of(column: String, chunks: &[Chunk]) -> Self {
        let done: Vec<_> = chunks.iter().filter(|chunk| chunk.done).collect();
        let micros: i64 = done.iter().map(|chunk| chunk.micros).sum();
        let rows: i64 = done.iter().map(|chunk| chunk.rows).sum();

        Self {
            column,
            chunks: (done.len(), chunks.len()),
            rows: (rows, chunks.iter().map(|chunk| chunk.rows).sum()),
            rows_per_second: if micros > 0 {
                Some(rows as f64 * 1e6 / micros as f64)
            } else {
                None
            },
        }
    }
}

/// The speed and the remaining work of a backfill. The figures come from the chunks recorded in the
/// database, so they cover all processes.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Filling {
    /// The combined rate of all workers over the last minute, including the time that they slept.
    /// `None` if they filled no row in that minute.
    pub rows_per_second: Option<f64>,
    /// How many rows are still to be filled. This is an estimate while some columns have not been
    /// split into chunks yet.
    pub rows_left: i64,
    /// How long the remaining rows will take at the current rate, in seconds.
    pub seconds_left: Option<f64>,
    /// The replica that lags the most; none if there is no replica, or if the engine does not know.
    /// The workers wait while this lag exceeds the allowed maximum.
    pub lag: Option<Lag>,
}

/// The rate is measured over this many recent milliseconds.
const RATE_WINDOW_MILLIS: i64 = 60_000;

/// Returns the rows filled per second, counting only the chunks that were finished recently. The
/// time runs from the start of the first such chunk until now, so it includes the time that workers
/// slept.
fn rate(chunks: &[Chunk], now_millis: i64) -> Option<f64> {
    let recent = chunks
        .iter()
        .filter(|chunk| chunk.done && chunk.done_millis > now_millis - RATE_WINDOW_MILLIS);
    let began = recent.clone().map(|chunk| chunk.done_millis - chunk.micros / 1_000).min()?;
    let rows: i64 = recent.map(|chunk| chunk.rows).sum();
    Some(rows as f64 * 1_000.0 / (now_millis - began).max(1) as f64)
}

/// Estimates the remaining work. `all` has the chunks of each pass.
async fn estimate_remaining_work(
    session: &mut Session,
    state: &MigrationState,
    all: &[Vec<Chunk>],
) -> Result<Filling, Error> {
    let plan = &state.plan;
    let mut rows_left = 0;
    for (number, chunks) in backfill::columns_to_fill(plan).into_iter().zip(all) {
        rows_left += match chunks.is_empty() {
            // This column has not been split into chunks yet, so all its rows are left.
            true => plan.tables[plan.carriers[number].table].rows,
            false => chunks.iter().filter(|chunk| !chunk.done).map(|chunk| chunk.rows).sum(),
        };
    }

    let lag = backfill::worst_lag(session).await?;
    let rows_per_second = rate(&all.concat(), store::now(session).await?);
    let seconds_left = rows_per_second.map(|rate| rows_left as f64 / rate);
    Ok(Filling { rows_per_second, rows_left, seconds_left, lag })
}

/// Reads everything that the database stores about a migration, and runs the checks that must pass
/// before the next phase.
pub(crate) async fn read(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Status, Error> {
    let name = &state.plan.name;
    // There is no next phase during an unfinished rollback, which must be finished first.
    let next = if state.unfinished_rollback().is_some() { None } else { state.next() };
    let gate = match (state.plan.check_intact(), next) {
        // The other checks would judge the database by an incomplete plan.
        (Err(error), _) => vec![Check::new(DAMAGED, false, error.to_string())],
        (Ok(()), Some(to)) => gate::checks_for_advance(session, state, to, options).await?,
        // An app may stay on the views after the last phase.
        (Ok(()), None) => gate::views::checks(session, state).await?,
    };

    let trail = store::trail(session, name).await?;
    let skipped = match next {
        Some(to) => gate::row_check_names(state, state.phase, to),
        None => Vec::new(),
    };
    let unasked = skipped
        .iter()
        .map(|&name| Unasked { name, last: last_check_result(&trail, name) })
        .collect();

    let mut passes = Vec::new();
    let mut all = Vec::new();
    for number in backfill::columns_to_fill(&state.plan) {
        let chunks = store::chunks(session, name, backfill::stored_pass_number(number)).await?;
        passes.push(Progress::of(backfill::title(&state.plan, number), &chunks));
        all.push(chunks);
    }
    let filling = match state.phase {
        Phase::Backfilling => Some(estimate_remaining_work(session, state, &all).await?),
        _ => None,
    };

    Ok(Status {
        phase: state.phase,
        version: state.version,
        paused: state.paused,
        under_way: state.under_way,
        back: state.way_back().map(|(_, to)| to),
        next,
        gate,
        unasked,
        passes,
        filling,
        instances: store::instances(session, name).await?,
        trail,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slot::Start;

    #[test]
    fn a_rate_includes_rests_and_forgets_old_chunks() {
        let chunk = |done_millis| Chunk {
            rows: 1_000,
            done: done_millis > 0,
            done_millis,
            micros: 500_000,
            ..Chunk::new(0, 0, None, Start::FIRST)
        };
        let chunks = [chunk(100_000), chunk(200_500), chunk(205_000), chunk(0)];
        // At 210 s, only the second and the third chunk were finished within the last minute. The
        // second took 0.5 s, so it began at 200 s. That gives 2,000 rows in 10 s.
        assert_eq!(rate(&chunks, 210_000), Some(200.0));
        assert_eq!(rate(&chunks, 300_000), None);
        assert_eq!(rate(&[], 210_000), None);
    }
}
