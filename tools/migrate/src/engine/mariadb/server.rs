//! Checks the server's settings and the operator's privileges. Also rereads the properties of columns
//! and triggers that may change during a migration.

use serde::Deserialize;

use super::lookup::{describes_table, is_trigger_of};
use super::{Dialect, MariaDb, blanks, catalog, numbers, triggers};
use crate::Error;
use crate::check::RIGHTS;
use crate::engine::numbers::Numbers;
use crate::schema::{Carrier, Finding, Plan};
use crate::session::Session;

/// A statement that tests whether this user may create triggers. It always fails, because its table
/// does not exist. But the server checks privileges first, so the error code gives the answer.
const TRIGGER_PROBE: &str = "CREATE TRIGGER idgen_migrate_probe BEFORE INSERT ON idgen_migrate_no_such_table FOR EACH ROW DO 0";

/// Like `TRIGGER_PROBE`, for the privilege to create views.
const VIEW_PROBE: &str =
    "CREATE OR REPLACE VIEW idgen_migrate_probe AS SELECT 1 FROM idgen_migrate_no_such_table";

/// Records whether the server is MySQL.
/// Adds findings if the server's settings or the user's privileges would make the migration fail.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    plan.mariadb.is_mysql = session.is_mysql();

    match session.run(TRIGGER_PROBE).await {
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

    // The session has turned this setting on, unless the server forbids that.
    if session.number("SELECT @@explicit_defaults_for_timestamp", &[]).await? == 0 {
        for table in &plan.tables {
            plan.findings.extend(timestamp_without_default(session, &table.name).await?);
        }
    }
    Ok(())
}

/// Returns a finding if the table's first timestamp is NOT NULL, and has no default. Without
/// `explicit_defaults_for_timestamp`, each ALTER TABLE makes such a column follow the clock.
async fn timestamp_without_default(
    session: &mut Session,
    table: &str,
) -> Result<Option<Finding>, Error> {
    let query = format!(
        "SELECT IF(is_nullable = 'NO' AND column_default IS NULL AND extra NOT LIKE '%update%', column_name, NULL) \
         FROM information_schema.columns WHERE {} AND data_type = 'timestamp' ORDER BY ordinal_position LIMIT 1",
        describes_table(table)
    );
    let Some(column) = session.text(&query, &[]).await? else { return Ok(None) };

    let what = format!(
        "explicit_defaults_for_timestamp is off, so the migration would add ON UPDATE \
         CURRENT_TIMESTAMP to {table}.{column}: turn that setting on"
    );
    Ok(Some(Finding::stop(RIGHTS, what)))
}

/// Brings the plan's properties up to date.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let setting = session.row("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'", &[]).await?;
    plan.mariadb.has_snapshot_isolation = setting.is_some();

    let has_random_bytes = "SELECT version() NOT REGEXP '^10[.][0-9][.].*MariaDB'";
    plan.mariadb.has_random_bytes = session.number(has_random_bytes, &[]).await? == 1;

    // The probe always fails, and only error 1142 says that a privilege is missing.
    let is_denied = session.run(VIEW_PROBE).await.is_err_and(|error| error.has_code(&["1142"]));
    plan.details.lacks_view_rights = is_denied;

    let key = &plan.key().column;
    let counted = MariaDb.counted(session, plan.root(), key).await?;

    // If a signed AUTO_INCREMENT is about to run out, the triggers use negative old ids. Never
    // clear this property: the last phase removes the AUTO_INCREMENT while the triggers still need
    // it.
    if counted.is_some_and(numbers::is_nearly_full) && !super::is_unsigned(&key.sql_type) {
        plan.details.is_nearly_full = true;
    }

    let mut has_other_definer = false;
    for table in 0..plan.tables.len() {
        refresh_columns(session, plan, table).await?;
        record_first_trigger(session, plan, table).await?;
        has_other_definer |= triggers_run_as_other_user(session, plan, table).await?;
    }
    plan.mariadb.has_other_definer = has_other_definer;
    Ok(())
}

/// Whether another database user has created our triggers on this table.
async fn triggers_run_as_other_user(
    session: &mut Session,
    plan: &Plan,
    table: usize,
) -> Result<bool, Error> {
    let [insert, update] =
        ["insert", "update"].map(|event| MariaDb.literal(&triggers::name(plan, table, event)));
    let query = format!(
        "SELECT count(*) FROM information_schema.triggers WHERE {} \
         AND trigger_name IN ({insert}, {update}) AND definer <> CURRENT_USER()",
        is_trigger_of(&plan.tables[table].name)
    );
    Ok(session.number(&query, &[]).await? > 0)
}

/// Records the app's first BEFORE INSERT trigger, which our trigger that clears blanks must
/// precede.
async fn record_first_trigger(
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

    let has_ours = names.contains(&triggers::name(plan, table, "blanks"));
    let first = match names.into_iter().find(|name| !name.starts_with(triggers::PREFIX)) {
        // The app has dropped its trigger. The empty name says that ours still exists.
        None if has_ours => Some(String::new()),
        first => first,
    };
    plan.mariadb.tables[table].first_trigger = first;
    Ok(())
}

/// A column, as `information_schema.columns` describes it.
#[derive(Deserialize)]
struct ColumnRow {
    column_name: String,
    extra: Option<String>,
    column_default: Option<String>,
    comment_text: Option<String>,
    is_nullable: String,
    column_key: Option<String>,
}

impl ColumnRow {
    /// The column's further attributes, such as VIRTUAL or INVISIBLE.
    fn extra(&self) -> &str {
        self.extra.as_deref().unwrap_or_default()
    }

    fn comment_clause(&self) -> Option<String> {
        Some(format!(" COMMENT {}", MariaDb.literal(self.comment_text.as_ref()?)))
    }
}

fn column_named<'a>(columns: &'a [ColumnRow], name: &str) -> Option<&'a ColumnRow> {
    columns.iter().find(|column| column.column_name == name)
}

/// Records what the steps must know about a table's columns.
async fn refresh_columns(
    session: &mut Session,
    plan: &mut Plan,
    table: usize,
) -> Result<(), Error> {
    let query = format!(
        "SELECT column_name, extra, column_default, nullif(column_comment, '') AS comment_text, is_nullable, column_key \
         FROM information_schema.columns WHERE {}",
        describes_table(&plan.tables[table].name)
    );
    let columns: Vec<ColumnRow> = session.rows_as(&query, &[]).await?;
    let has_virtual = columns.iter().any(|column| column.extra().contains("VIRTUAL"));
    plan.mariadb.tables[table].has_virtual_columns = has_virtual;

    // Without a primary key, InnoDB stores the rows in a unique NOT NULL index. The catalog marks
    // the columns of that index as if it were the primary key.
    let carriers: Vec<_> = plan.carriers_of(table).cloned().collect();
    let is_marked_as_key = carriers
        .iter()
        .filter_map(|carrier| column_named(&columns, &carrier.column.name))
        .any(|column| column.column_key.as_deref() == Some("PRI"));
    let has_key = plan.primaries().any(|primary| primary.table == table);
    plan.mariadb.tables[table].is_clustered = is_marked_as_key && !has_key;

    // `refresh_carrier` sets this again if it finds a NOT NULL column without a default.
    plan.mariadb.tables[table].lacks_blanks = false;
    for carrier in &carriers {
        refresh_carrier(session, plan, carrier, &columns).await?;
    }
    Ok(())
}

/// Records the visibility, the default and the comment of a carrier's new column. MODIFY replaces a
/// column's whole definition, so the steps must repeat them.
async fn refresh_carrier(
    session: &mut Session,
    plan: &mut Plan,
    carrier: &Carrier,
    columns: &[ColumnRow],
) -> Result<(), Error> {
    let table = carrier.table;
    let old = &carrier.column.name;
    let new = &carrier.new;
    let new_column = column_named(columns, new);

    let is_visible = new_column.is_some_and(|column| !column.extra().contains("INVISIBLE"));
    plan.mariadb.tables[table].columns[new].is_visible = is_visible;

    // A default other than the blank comes from the operator.
    let mut extra_clauses = String::new();
    if let Some(column) = new_column {
        let kind = MariaDb.new_column(&plan.target, "").kind;
        let catalog_text = column.column_default.clone();
        if let Some(default) = catalog::default_as_sql(session, catalog_text, column.extra(), kind)
        {
            let default = exact_default(session, plan, table, new, default).await?;
            if default != blanks::for_new_id(plan) {
                extra_clauses += &format!(" DEFAULT {default}");
            }
        } else if column.is_nullable == "NO" {
            plan.mariadb.tables[table].lacks_blanks = true;
        }
    }

    // A new column without a comment gets that of the old one.
    let new_comment = new_column.and_then(ColumnRow::comment_clause);
    let old_comment = column_named(columns, old).and_then(ColumnRow::comment_clause);
    plan.mariadb.tables[table].columns[new].comment = new_comment.clone();
    plan.mariadb.tables[table].columns[old].comment = old_comment.clone();
    extra_clauses.extend(new_comment.or(old_comment));

    plan.mariadb.tables[table].columns[new].added_clauses =
        if extra_clauses.is_empty() { None } else { Some(extra_clauses) };
    Ok(())
}

/// Returns a new column's exact default as SQL. A binary default needs an extra query, because the
/// catalog shows it as text and loses some bytes.
async fn exact_default(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    column: &str,
    catalog_text: String,
) -> Result<String, Error> {
    let is_literal = catalog_text.trim_start_matches('x').starts_with('\'');
    if !plan.target.is_uuid() || !is_literal {
        return Ok(catalog_text);
    }

    // Recognize the blank, which is 16 zero bytes. MySQL shows only the bytes before the first
    // zero, so there it appears as `x''`.
    if catalog_text == format!("'{}'", "\\0".repeat(16)) || catalog_text == "x''" {
        return Ok(blanks::for_new_id(plan));
    }

    // DEFAULT() needs a row, and the outer join yields one even if the table is empty.
    let query = format!(
        "SELECT lower(hex(DEFAULT(t.{column}))) FROM (SELECT 1) one LEFT JOIN {table} t ON TRUE LIMIT 1",
        column = MariaDb.quote(column),
        table = MariaDb.table(plan, table)
    );
    let digits = session.text(&query, &[]).await?;
    Ok(digits.map_or(catalog_text, |digits| format!("x'{digits}'")))
}
