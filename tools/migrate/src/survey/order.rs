//! Decides in which order the old rows get their new ids, and which column provides the time in
//! those ids.
//!
//! `believed` is the range of times that the new ids of old rows may contain, in Unix milliseconds.

use idgen_core::clock::Clock;
use serde::Deserialize;

use super::rows::can_hold_time;
use super::{Wish, overlap, zone};
use crate::engine::dialect;
use crate::schema::{Column, Finding, Kind, Order, Plan, ROOT, words_of};
use crate::session::Session;
use crate::{Error, millis, plural};

/// Column names that certainly mean the time of creation. If such a column has bad values, planning
/// stops.
const CERTAIN: [&str; 5] = ["created_at", "created", "inserted_at", "created_on", "creation_time"];

/// Parts of column names that suggest the time of creation, the best first. If such a column has
/// bad values, the plan skips the column.
const LIKELY: [&str; 13] = [
    "created",
    "creation",
    "create",
    "ctime",
    "inserted",
    "insert",
    "added",
    "joined",
    "registered",
    "registration",
    "signup",
    "posted",
    "published",
];

/// Parts of column names that only say that the column holds a time.
const TIME_WORDS: [&str; 9] =
    ["at", "on", "date", "time", "datetime", "timestamp", "ts", "utc", "gmt"];

/// Parts of column names that suggest a time that changes after the row was created.
const LATER: [&str; 8] =
    ["updated", "update", "modified", "changed", "edited", "deleted", "expires", "last"];

/// Chooses the order of old rows. Also returns findings about the time columns.
pub(super) async fn find_order(
    session: &mut Session,
    columns: &[&Column],
    wish: &Wish,
    plan: &Plan,
    clock: &dyn Clock,
) -> Result<(Order, Vec<Finding>), Error> {
    let now = millis::of_instant(clock.wall());
    let epoch = plan.target.epoch_millis;
    let earliest = overlap::earliest_millis(session, plan).await?.min(now).max(epoch);
    if let Some(source) = &wish.source {
        let from = earliest.max(source.epoch_millis);
        return Ok((Order::Id { source: source.clone(), believed: (from, now) }, Vec::new()));
    }

    let (column, findings) = match wish.created.as_deref() {
        // An empty name is how the operator asks for the order of the keys.
        Some("") => (None, Vec::new()),
        Some(name) => (Some(find_column(columns, name, plan)?), Vec::new()),
        None => guess_time_column(session, columns, plan, (epoch, now)).await?,
    };
    let Some(column) = column else { return Ok((Order::Key { millis: now }, findings)) };
    Ok((Order::Time { column: column.clone(), believed: (earliest, now) }, findings))
}

fn find_column<'a>(columns: &[&'a Column], name: &str, plan: &Plan) -> Result<&'a Column, Error> {
    columns.iter().copied().find(|column| column.name == name).ok_or_else(|| {
        let table = &plan.root().name;
        Error::Schema(format!(
            "{table} has no column {name}; choose the column that holds the time of creation"
        ))
    })
}

/// Guesses the column with the time of creation: the usable column with the most suitable name.
async fn guess_time_column<'a>(
    session: &mut Session,
    columns: &[&'a Column],
    plan: &Plan,
    plausible: (i64, i64),
) -> Result<(Option<&'a Column>, Vec<Finding>), Error> {
    let table = &plan.root().name;
    let is_candidate = |column: &&Column| {
        rank(table, &column.name).is_some() && (is_certain(column) || looks_like_time(column))
    };
    let mut candidates: Vec<_> = columns.iter().copied().filter(is_candidate).collect();
    candidates.sort_by_key(|column| rank(table, &column.name));

    let mut others: Vec<_> =
        columns.iter().copied().filter(|column| looks_like_time(column)).collect();
    let mut findings = Vec::new();
    let mut chosen = None;
    for column in candidates {
        others.retain(|other| other.name != column.name);
        let Some(fault) = reason_to_skip(session, plan, column, plausible).await? else {
            chosen = Some(column);
            break;
        };
        findings.push(Finding::care(format!(
            "{} of {table} {fault}, so it was not used: choose the column with the time of \
             creation using --created, or use --key-order",
            column.name
        )));
    }

    findings.extend(unused_columns_finding(table, &others, chosen.is_some()));
    Ok((chosen, findings))
}

/// Returns a finding that lists the time columns that were not chosen.
///
/// If no column was chosen although one could be the time of creation, the finding asks the
/// operator to decide. Otherwise the finding is just a note.
fn unused_columns_finding(table: &str, others: &[&Column], has_chosen: bool) -> Option<Finding> {
    let names: Vec<_> = others.iter().map(|column| column.name.as_str()).collect();
    let is_later = |name: &&str| words_of(name).iter().any(|word| LATER.contains(&word.as_str()));
    let what = format!("these time columns of {table} were not used: {}", names.join(", "));

    if names.is_empty() {
        None
    } else if has_chosen || names.iter().all(is_later) {
        Some(Finding::note(what))
    } else {
        Some(Finding::care(format!(
            "{what}. Is one of them the time of creation? If so, choose it with --created; \
             otherwise use --key-order"
        )))
    }
}

fn is_certain(column: &Column) -> bool {
    CERTAIN.contains(&column.name.as_str())
}

/// Whether a column's type or name suggests that it holds times.
fn looks_like_time(column: &Column) -> bool {
    let words = words_of(&column.name);
    let declared = column.stored_type().to_lowercase();
    let ends_like_time = words.last().is_some_and(|word| TIME_WORDS.contains(&word.as_str()));
    let is_named_so = ends_like_time || words.first().is_some_and(|word| word == "date");
    column.kind == Kind::Time
        || ["date", "timestamp"].iter().any(|start| declared.starts_with(start))
        || (matches!(column.kind, Kind::Integer | Kind::Text) && is_named_so)
}

/// Ranks how strongly a column's name suggests the time of creation. 0 is best, and `None` means no
/// match. Words from the table's name are ignored, so `user_registered` in `wp_users` ranks as
/// `registered`.
fn rank(table: &str, name: &str) -> Option<usize> {
    if let Some(place) = CERTAIN.iter().position(|certain| *certain == name) {
        return Some(place);
    }

    let of_table = words_of(table);
    let mut words = words_of(name);
    words.retain(|word| {
        let repeats = of_table.iter().any(|own| own == word || own.strip_suffix('s') == Some(word));
        !repeats && !TIME_WORDS.contains(&word.as_str())
    });
    let [word] = &words[..] else { return None };

    // Also accept a name that has "at", "date" or a similar word joined to it without an
    // underscore, as in `createdat`. PostgreSQL turns an unquoted `CreatedAt` into that
    // spelling.
    let spells = |likely: &&str| {
        let rest = word.strip_prefix(likely).or_else(|| word.strip_suffix(likely));
        rest.is_some_and(|rest| rest.is_empty() || TIME_WORDS.contains(&rest))
    };
    LIKELY.iter().position(spells).map(|place| CERTAIN.len() + place)
}

/// The row of the query in [`reason_to_skip`].
#[derive(Deserialize)]
struct TimeCounts {
    row_count: i64,
    with_time: i64,
    plausible: i64,
}

/// Returns the reason why a column cannot be chosen automatically, if there is one.
async fn reason_to_skip(
    session: &mut Session,
    plan: &Plan,
    column: &Column,
    (from, to): (i64, i64),
) -> Result<Option<String>, Error> {
    if !can_hold_time(plan.engine, column) {
        return Ok(Some(format!("is of type {}, which cannot hold a time", column.sql_type)));
    }
    // Bad values in such a column must stop the plan, which a later check does. Skipping the column
    // here would silently choose another order.
    if is_certain(column) {
        return Ok(None);
    }

    let sql = dialect(plan.engine);
    let at = zone::unix_millis(plan, &sql.quote(&column.name), column);
    let query = format!(
        "SELECT count(*) AS row_count, count({at}) AS with_time, \
         count(CASE WHEN {at} BETWEEN ? AND ? THEN 1 END) AS plausible FROM {}",
        sql.table(plan, ROOT)
    );
    let counts = session.row_as(&query, &[from.into(), to.into()]).await?;
    let Some(TimeCounts { row_count, with_time, plausible }) = counts else { return Ok(None) };

    let without_time = row_count - with_time;
    Ok(if without_time > 0 {
        Some(format!("has no time in {without_time} of {}", plural::rows(row_count)))
    } else if plausible < row_count - plausible {
        Some("mostly has times that are in the future or before the epoch of the new ids".into())
    } else {
        None
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_ranked_in_any_spelling() {
        let names = [
            "created_at",
            "CreatedAt",
            "creationdate",
            "gmt_create",
            "date_joined",
            "user_registered",
            "published",
        ];
        let ranks = names.map(|name| rank("wp_users", name).expect(name));
        assert!(ranks.is_sorted_by(|better, worse| better < worse), "{ranks:?}");
        for name in ["updated_at", "created_by", "token_created_at", "birth_date", "date", ""] {
            assert_eq!(rank("wp_users", name), None, "{name}");
        }
    }
}
