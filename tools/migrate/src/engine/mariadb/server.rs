//! Checks the server's settings and the operator's rights. Also rereads the properties of columns
//! and triggers that may change during a migration.

use super::lookup::{is_about, is_trigger_of};
use super::{Dialect, MariaDb, blanks, catalog, numbers, triggers};
use crate::Error;
use crate::check::RIGHTS;
use crate::engine::numbers::Numbers;
use crate::schema::{Finding, Plan, Property};
use crate::session::{Row, Session};

/// A statement that tests whether this user may create triggers. It always fails, because its table
/// does not exist. But the server checks rights first, so the error code gives the answer.
const PROBE: &str = "CREATE TRIGGER idgen_migrate_probe BEFORE INSERT ON idgen_migrate_no_such_table FOR EACH ROW DO 0";

/// Like `PROBE`, for the right to create views.
const VIEW_PROBE: &str =
    "CREATE OR REPLACE VIEW idgen_migrate_probe AS SELECT 1 FROM idgen_migrate_no_such_table";

/// Records whether the server is MySQL.
/// Adds findings if the server's settings or the user's privileges would make the migration fail.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    plan.set(Property::MySql, session.is_mysql());
    match session.run(PROBE).await {
        Err(error) if error.has_code(&["1419"]) => plan.findings.push(Finding::stop(
            RIGHTS,
            "the server writes a binary log, so this user may not create triggers (error 1419): \
             set log_bin_trust_function_creators = 1, or grant SUPER",
        )),
        Err(error) if error.has_code(&["1142"]) => plan.findings.push(Finding::care(
            "this user lacks the TRIGGER privilege on the database: grant it before the phase \
             expanded, at least on each table of the plan",
        )),
        // Other errors are not about privileges: the table is missing, as expected, or the server
        // is read-only. A lost connection can be ignored here too, because the next query reports
        // it.
        _ => {}
    }
    if session.number("SELECT @@log_bin AND @@binlog_format = 'STATEMENT'", &[]).await? == 1 {
        let what = "binlog_format is STATEMENT, so the server refuses the migration's writes \
            (error 1665): set it to ROW or MIXED";
        plan.findings.push(Finding::stop(RIGHTS, what));
    }
    Ok(())
}

/// Brings the plan's properties up to date.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let setting = session.row("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'", &[]).await?;
    plan.set(Property::SnapshotIsolation, setting.is_some());
    let is_denied = session.run(VIEW_PROBE).await.is_err_and(|error| error.has_code(&["1142"]));
    plan.set(Property::LacksViewRights, is_denied);
    let key = &plan.key().column;
    let counted = MariaDb.counted(session, plan.root(), key).await?;
    // The property is never cleared, because the last phase removes the counter while it is needed.
    if counted.is_some_and(numbers::is_nearly_full) && !super::is_unsigned(&key.sql_type) {
        plan.set(Property::NearlyFull, true);
    }
    let mut others = 0;
    for table in 0..plan.tables.len() {
        refresh_columns(session, plan, table).await?;
        find_first_trigger(session, plan, table).await?;
        let [insert, update] =
            ["insert", "update"].map(|event| MariaDb.literal(&triggers::name(plan, table, event)));
        let query = format!(
            "SELECT count(*) FROM information_schema.triggers WHERE {} \
             AND trigger_name IN ({insert}, {update}) AND definer <> CURRENT_USER()",
            is_trigger_of(&plan.tables[table].name)
        );
        others += session.number(&query, &[]).await?;
    }
    plan.set(Property::OtherDefiner, others > 0);
    Ok(())
}

async fn find_first_trigger(
    session: &mut Session,
    plan: &mut Plan,
    table: usize,
) -> Result<(), Error> {
    let query = format!(
        "SELECT trigger_name FROM information_schema.triggers WHERE {} \
         AND action_timing = 'BEFORE' AND FIND_IN_SET('INSERT', event_manipulation) \
         ORDER BY action_order",
        is_trigger_of(&plan.tables[table].name)
    );
    let names = session.texts(&query).await?;
    let ours = names.contains(&triggers::name(plan, table, "blanks")).then(String::new);
    let first = names.into_iter().find(|name| !name.starts_with(triggers::PREFIX));
    plan.set_text(Property::FirstTrigger(table), first.or(ours));
    Ok(())
}

async fn refresh_columns(
    session: &mut Session,
    plan: &mut Plan,
    table: usize,
) -> Result<(), Error> {
    let query = format!(
        "SELECT column_name, extra, column_default, nullif(column_comment, ''), is_nullable, column_key \
         FROM information_schema.columns WHERE {}",
        is_about(&plan.tables[table].name)
    );
    let rows = session.rows(&query, &[]).await?;
    let is_marked = |row: &Row, word| row.optional(1).is_some_and(|extra| extra.contains(word));
    plan.set(Property::Virtual(table), rows.iter().any(|row| is_marked(row, "VIRTUAL")));
    plan.set(Property::LacksBlanks(table), false);
    let row_of = |name: &String| rows.iter().find(|row| row.optional(0).as_ref() == Some(name));
    // The catalog marks the columns of such an index as if it were the primary key.
    let is_marked_key = |row: &Row| row.optional(5).as_deref() == Some("PRI");
    let is_in_key =
        plan.carriers_of(table).any(|it| row_of(&it.column.name).is_some_and(is_marked_key));
    let has_key = plan.primaries().any(|primary| primary.table == table);
    plan.set(Property::Clustered(table), is_in_key && !has_key);
    let names = plan.carriers_of(table).map(|it| (it.column.name.clone(), it.new.clone()));
    for (old, new) in names.collect::<Vec<_>>() {
        let row = row_of(&new);
        plan.set(
            Property::Visible(table, &new),
            row.is_some_and(|row| !is_marked(row, "INVISIBLE")),
        );
        let kind = MariaDb.new_column(&plan.target, "").kind;
        let default = row.and_then(|row| {
            let extra = row.optional(1).unwrap_or_default();
            catalog::default_as_sql(session, row.optional(2), &extra, kind)
        });
        if default.is_none() && row.is_some_and(|row| row.optional(4).as_deref() == Some("NO")) {
            plan.set(Property::LacksBlanks(table), true);
        }
        let mut added = String::new();
        if let Some(default) = default {
            let default = exact_default(session, plan, table, &new, default).await?;
            if default != blanks::of_new(plan) {
                added += &format!(" DEFAULT {default}");
            }
        }
        let comments = [&new, &old].map(|column| {
            let comment = row_of(column).and_then(|row| row.optional(3));
            let clause = comment.map(|comment| format!(" COMMENT {}", MariaDb.literal(&comment)));
            plan.set_text(Property::ColumnComment(table, column), clause.clone());
            clause
        });
        // A new column without a comment gets that of the old one.
        added.extend(comments.into_iter().flatten().next());
        plan.set_text(Property::Added(table, &new), Some(added).filter(|added| !added.is_empty()));
    }
    Ok(())
}

/// Returns a new column's exact default as SQL. A binary default needs an extra query, because the
/// catalog shows it as text and loses some bytes.
async fn exact_default(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    column: &str,
    shown: String,
) -> Result<String, Error> {
    if !plan.target.is_uuid() || !shown.trim_start_matches('x').starts_with('\'') {
        return Ok(shown);
    }
    // MySQL shows only the bytes before the first 0.
    if shown == format!("'{}'", "\\0".repeat(16)) || shown == "x''" {
        return Ok(blanks::of_new(plan));
    }
    let query = format!(
        "SELECT lower(hex(DEFAULT(t.{}))) FROM (SELECT 1) one LEFT JOIN {} t ON TRUE LIMIT 1",
        MariaDb.quote(column),
        MariaDb.table(plan, table)
    );
    let digits = session.row(&query, &[]).await?.and_then(|row| row.optional(0));
    Ok(digits.map_or(shown, |digits| format!("x'{digits}'")))
}
