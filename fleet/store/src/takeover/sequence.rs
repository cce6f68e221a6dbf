//! Stops a PostgreSQL or MariaDB sequence by lowering its maximum.
//!
//! idgen locks the sequence, reads it, and sets a new maximum. Database sessions may have cached
//! numbers in advance, so the new maximum is above all of those.
//!
//! idgen also notes the old and the new maximum in the sequence's SQL comment. This lets a repeated
//! takeover see that the sequence is already stopped.

use idgen_connect::Address;

use super::columns;
use super::database::Database;
use super::report::{Counter, Mode, Report, Task};
use crate::client::Fault;
use crate::sql::Row;

/// The start of the note in the comment. The old maximum, ` to ` and the new maximum follow.
const NOTE_PREFIX: &str = "idgen changed the maximum from ";

/// The settings of a sequence. The numbers have 128 bits, so that no sum of them overflows.
struct Settings {
    /// An upper bound of all issued and cached numbers.
    last: i128,
    step: u64,
    /// The smallest maximum that the server accepts.
    least_maximum: i128,
    maximum: i128,
    comment: String,
}

/// Reads the sequence, and stops it if `mode` says so. Old clients may take `headroom` more numbers.
pub(super) async fn inspect_or_stop(
    address: &Address,
    name: &str,
    headroom: u64,
    task: &Task,
) -> Result<Report, Fault> {
    let mode = task.mode;
    let (mut database, role) = Database::connect(address, mode).await?;
    let quoted =
        database.find(name).await?.ok_or_else(|| format!("there is no sequence {name}"))?;
    let mut settings = read(&mut database, name, &quoted).await?;
    if settings.maximum_before_stop().is_none() {
        role.check(task.is_declared_primary)?;
    }

    // Search before taking the lock, which blocks inserts. Their numbers come from the sequence.
    let greatest = match task.greatest {
        Some(greatest) => Some(greatest),
        None => columns::greatest_value(&mut database, name, &quoted, &task.columns).await?,
    };

    if mode == Mode::Stop {
        let lock = match database {
            // PostgreSQL has no LOCK for sequences, but ALTER blocks nextval until the commit. This
            // one changes nothing, because `read` has refused a sequence that cycles.
            Database::Postgres(_) => format!("ALTER SEQUENCE {quoted} NO CYCLE"),
            Database::MySql(_) => format!("LOCK TABLES {quoted} WRITE"),
        };
        database.run(&lock).await?;
        // Clients may have taken numbers before we got the lock.
        settings = read(&mut database, name, &quoted).await?;
    }

    let original_maximum = settings.maximum_before_stop();
    let was_stopped = original_maximum.is_some();
    let limit = original_maximum.unwrap_or(settings.maximum);
    let new_maximum = if was_stopped { settings.maximum } else { settings.new_maximum(headroom) };
    let mut counter = Counter::after(name, new_maximum, settings.step)?;
    counter.limit = counter.limit.min(limit.try_into()?);
    if let Some(greatest) = greatest {
        let above = Counter::after(name, greatest.into(), 1)?.next;
        counter.next = counter.stride.round_up(counter.next.max(above));
    }

    if mode == Mode::Stop && !was_stopped {
        // MariaDB commits each statement separately, so a crash can come between the two changes.
        // Write the note first. A note alone is harmless: the next run sees that the sequence's
        // maximum differs from the note, and ignores the note.
        let note = format!("{} {NOTE_PREFIX}{limit} to {new_maximum}", settings.comment);
        set_comment(&mut database, &quoted, note.trim_start()).await?;
        database.run(&format!("ALTER SEQUENCE {quoted} MAXVALUE {new_maximum}")).await?;
        database.run("COMMIT").await?;
    }

    let effect =
        format!("the database's sequence {name} ends at {new_maximum}, and nextval fails after it");
    Ok(Report { counters: vec![counter], was_stopped, effect, warnings: Vec::new() })
}

impl Settings {
    /// Returns the new maximum, which is the last number that old clients may take.
    ///
    /// The result is `last` plus a whole number of steps, so it is a number that the sequence could
    /// issue. For example, if the sequence issues only odd numbers, the result is odd. The caller
    /// relies on this when it continues counting from the result.
    fn new_maximum(&self, headroom: u64) -> i128 {
        let step = i128::from(self.step);

        // The new maximum must be one that the server accepts, and must not exceed the old one.
        let fewest_steps = (self.least_maximum - self.last + step - 1).div_euclid(step);
        let most_steps = (self.maximum - self.last).div_euclid(step);
        let steps = i128::from(headroom).max(fewest_steps).min(most_steps);
        self.last + step * steps
    }

    /// If an earlier takeover has stopped the sequence, returns the original maximum. The sequence
    /// counts as stopped if its comment has a note, and its maximum is the new one from that note.
    fn maximum_before_stop(&self) -> Option<i128> {
        let (_, note) = self.comment.rsplit_once(NOTE_PREFIX)?;
        let (old, new) = note.split_once(" to ")?;

        // A comment without two numbers there is not our note.
        if new.parse() == Ok(self.maximum) { old.parse().ok() } else { None }
    }
}

/// Reads the settings. Each query returns six numbers in one string, and the comment.
async fn read(database: &mut Database, name: &str, quoted: &str) -> Result<Settings, Fault> {
    let sql = match database {
        Database::Postgres(_) => format!(
            "SELECT concat_ws(' ', last_value, seqincrement, seqmin, seqstart, seqmax, \
             CAST(seqcycle AS integer)), obj_description(seqrelid, 'pg_class') \
             FROM {quoted}, pg_sequence WHERE seqrelid = to_regclass($1)"
        ),
        // The last cached number is normally `next_not_cached_value - increment`. Once the cache
        // has reached the maximum, that formula may give a number that the sequence would never
        // issue. In that case, compute the greatest number that the sequence can issue.
        Database::MySql(_) => format!(
            "SELECT CONCAT_WS(' ', IF(next_not_cached_value <= maximum_value, \
             next_not_cached_value - increment, \
             maximum_value - (maximum_value - start_value) % GREATEST(increment, 1)), \
             increment, minimum_value, start_value, maximum_value, cycle_option), \
             (SELECT table_comment FROM information_schema.tables \
             WHERE table_schema = DATABASE() AND table_name = ?) FROM {quoted}"
        ),
    };

    let rows = database.rows(&sql, &[name]).await;
    let rows = rows.map_err(|error| format!("{name} cannot be read as a sequence: {error}"))?;
    let [numbers, comment] = rows.first().map(Row::texts).unwrap_or_default();

    // A value that is not a number ends the list, which then fails the pattern.
    let words = numbers.unwrap_or_default().split(' ');
    let numbers: Vec<i128> = words.map_while(|word| word.parse().ok()).collect();
    let [last, step, minimum, start, maximum, cycles] = numbers[..] else {
        return Err(format!("{name} is not a sequence").into());
    };
    if step < 1 || cycles != 0 {
        return Err(format!("{name} must have a positive increment, and must not cycle").into());
    }

    Ok(Settings {
        last,
        step: step.try_into()?,
        least_maximum: start.max(minimum + 1),
        maximum,
        comment: comment.unwrap_or_default().into(),
    })
}

/// Sets the sequence's comment. These statements do not accept bound parameters, so the text is
/// escaped and embedded in the SQL.
async fn set_comment(database: &mut Database, quoted: &str, comment: &str) -> sqlx::Result<()> {
    let text = comment.replace('\\', "\\\\").replace('\'', "''");
    let sql = match database {
        Database::Postgres(_) => format!("COMMENT ON SEQUENCE {quoted} IS E'{text}'"),
        Database::MySql(_) => format!("ALTER TABLE {quoted} COMMENT '{text}'"),
    };
    database.run(&sql).await
}
