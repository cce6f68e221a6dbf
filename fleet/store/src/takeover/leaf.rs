//! Stops the counters of Meituan's Leaf. Leaf's table has a row with a `max_id` for each `biz_tag`.
//!
//! A Leaf server reserves numbers by raising `max_id`. To stop the counters, idgen renames the
//! table. The rename waits for reservations that are in progress, and makes all later ones fail.

use idgen_connect::Address;

use super::database::Database;
use super::report::{Counter, Mode, Report, Task};
use super::row_security;
use crate::client::Fault;

const SUFFIX: &str = "_moved_to_idgen";

/// PostgreSQL cuts names off after 63 bytes.
const LONGEST_NAME: usize = 63 - SUFFIX.len();

pub(super) async fn inspect_or_stop(
    address: &Address,
    table: &str,
    task: &Task,
) -> Result<Report, Fault> {
    let mode = task.mode;
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
    if !(1..=LONGEST_NAME).contains(&table.len()) || !table.chars().all(is_letter) {
        let rule = format!("the table name must have 1 to {LONGEST_NAME} letters, digits and _");
        return Err(rule.into());
    }

    let (mut database, role) = Database::connect(address, mode).await?;
    let moved = format!("{table}{SUFFIX}");
    let (found, was_stopped) = match (database.find(table).await?, database.find(&moved).await?) {
        (Some(found), None) => (found, false),
        (None, Some(found)) => (found, true),
        (None, None) => return Err(format!("there is no table {table}").into()),
        (Some(_), Some(_)) => {
            return Err(format!("both {table} and {moved} exist; rename the unused table").into());
        }
    };

    let may_hide_tags = row_security::admit_policies(&mut database, &found).await?;

    // Read the table before renaming it. The read fails if the table is not one of Leaf's, so an
    // unrelated table is never renamed.
    let mut counters = read(&mut database, &found).await?;
    if counters.is_empty() && may_hide_tags {
        return Err(row_security::doubt(&found).into());
    } else if counters.is_empty() {
        return Err(format!("the table {found} has no tags").into());
    }
    if !was_stopped {
        role.check(task.is_declared_primary)?;
    }

    let mut warnings = Vec::new();
    if mode == Mode::Stop && !was_stopped {
        database.run(&format!("ALTER TABLE {found} RENAME TO {moved}")).await?;
        // Leaf may have reserved more numbers since the first read.
        counters = read(&mut database, &moved).await?;
        if may_hide_tags {
            row_security::check_none_hidden(&mut database, &found, &moved, counters.len()).await?;
        }
        database.run("COMMIT").await?;
    } else if may_hide_tags && was_stopped {
        warnings.push(row_security::doubt(&found));
    } else if may_hide_tags {
        warnings.push(row_security::PENDING_CHECK.into());
    }

    let effect = format!("the table {table} is renamed to {moved}, so Leaf gets no new ranges");
    Ok(Report { counters, was_stopped, effect, warnings })
}

/// Reads the counter of each tag. Each counter continues at `max_id + 1`. Leaf itself issues only
/// numbers below `max_id`, but a variant of Leaf might have issued `max_id` too.
async fn read(database: &mut Database, table: &str) -> Result<Vec<Counter>, Fault> {
    let sql = format!("SELECT biz_tag, CONCAT(max_id, '') FROM {table} ORDER BY biz_tag");
    let rows = database.rows(&sql, &[]).await?;
    let counters = rows.iter().map(|row| {
        let [Some(tag), Some(max_id)] = row.texts() else {
            return Err("a row lacks biz_tag or max_id".into());
        };
        Counter::after(tag, max_id.parse::<i64>()?.into(), 1)
    });
    counters.collect()
}
