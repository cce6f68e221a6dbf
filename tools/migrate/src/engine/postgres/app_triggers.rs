//! Reads the app's triggers that have an old column in UPDATE OF or WHEN.
//!
//! UPDATE OF fires only if the statement itself sets a listed column. An old id that our triggers
//! fill in does not count. So from the phase `constrained` on, such a trigger is *extended*: it
//! also lists the new column. It also gets a WHEN condition that skips our own follow-up updates
//! (see `settle.rs`), which complete a write that the trigger has already seen. That condition is
//! also how we recognize an extended trigger.

use std::ops::Range;

use serde::Deserialize;

use super::meaning::Meaning;
use super::names::{self, LAST};
use super::partitions::tree_of;
use super::settle::SETTLING;
use super::{Dialect, FACTS, Postgres};
use crate::Error;
use crate::engine::tokens::{Token, tokens_of};
use crate::schema::postgres::Recreated;
use crate::schema::{Carrier, Plan};
use crate::session::Session;

/// A row of [`query`].
#[derive(Deserialize)]
struct TriggerRow {
    /// A position in `plan.tables`.
    table_number: usize,
    table_oid: usize,
    what: String,
    digest: String,
    create_sql: String,
    drop_sql: String,
    /// The statements that restore the trigger's mode and comment.
    details: Vec<String>,
    /// The WHEN condition, as a `pg_node_tree`.
    condition_tree: Option<String>,
    /// The arguments and the function's source, if the trigger fires before our BEFORE triggers.
    early_code: Option<String>,
    may_execute: bool,
}

/// Returns SQL that lists the triggers. In `tgtype`, the flags 1 and 2 mean FOR EACH ROW and BEFORE.
pub(super) fn query(plan: &Plan) -> String {
    let ours = names::is_migration_trigger();
    let each = (0..plan.tables.len()).map(|table| {
        let tree = tree_of(plan, table);
        let old = plan.carriers_of(table).map(|carrier| Postgres.literal(&carrier.column.name));
        let old = old.collect::<Vec<_>>().join(", ");
        format!(
            "SELECT {table}::bigint AS table_number, pg_describe_object(g.tableoid, g.oid, 0) AS what,
    md5(concat(made, details)) AS digest, made AS create_sql,
    format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass) AS drop_sql, to_json(details)::text AS details,
    tgrelid::bigint AS table_oid, tgqual::text AS condition_tree,
    CASE WHEN tgtype & 3 = 3 AND tgname < '{LAST}' THEN replace(encode(tgargs, 'escape'), '\\000', ' ') || prosrc END AS early_code,
    has_function_privilege(tgfoid, 'EXECUTE')::int AS may_execute
FROM pg_trigger g JOIN pg_proc p ON p.oid = tgfoid, pg_get_triggerdef(g.oid) AS made,
    array_remove(ARRAY(SELECT unnest(ARRAY[
        format('ALTER TABLE ONLY %s ', tgrelid::regclass) || CASE tgenabled WHEN 'D' THEN 'DISABLE' WHEN 'R' THEN 'ENABLE REPLICA'
            WHEN 'A' THEN 'ENABLE ALWAYS' END || format(' TRIGGER %I', tgname),
        format('COMMENT ON TRIGGER %I ON %s IS ', tgname, tgrelid::regclass) || quote_literal(obj_description(oid, 'pg_trigger'))])
        FROM (SELECT * FROM pg_trigger WHERE tgname = g.tgname AND (oid = g.oid
            OR tgrelid IN (SELECT relid FROM pg_partition_tree(g.tgrelid))) ORDER BY tgrelid) AS parts), NULL) AS details
WHERE tgrelid IN {tree} AND tgparentid = 0 AND NOT tgisinternal AND NOT {ours}
    AND EXISTS (SELECT FROM pg_depend JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid)
        WHERE classid = g.tableoid AND objid = g.oid AND refclassid = 'pg_class'::regclass AND attname IN ({old}))"
        )
    });
    format!("{} ORDER BY 1, 2", each.collect::<Vec<_>>().join(" UNION ALL "))
}

pub(super) async fn read(
    session: &mut Session,
    plan: &Plan,
    meaning: &mut Meaning,
) -> Result<Vec<Recreated>, Error> {
    let rows = session.rows_as(&query(plan), &[]).await?;
    rows.iter().map(|row| plan_recreation(plan, meaning, row)).collect()
}

/// Works out how to extend a trigger, and how to create it again in the last phase.
fn plan_recreation(
    plan: &Plan,
    meaning: &mut Meaning,
    row: &TriggerRow,
) -> Result<Recreated, Error> {
    let TriggerRow { what, create_sql, .. } = row;
    let table = row.table_number;
    let definition = Definition::parse(create_sql).ok_or_else(|| {
        Error::Schema(format!("cannot read the definition of {what}: {create_sql}"))
    })?;
    let condition = definition.condition.unwrap_or_default();

    // Find the columns of ids in UPDATE OF, and one whose new column is not listed yet.
    let columns = by_old_names(plan, table, &definition.columns);
    let listed: Vec<&Carrier> =
        plan.carriers_of(table).filter(|carrier| columns.contains(&carrier.column.name)).collect();
    let apps_write_new_ids = !plan.widens();
    let unlisted_new_column = if apps_write_new_ids {
        listed.iter().find(|carrier| !definition.columns.contains(&carrier.new))
    } else {
        None
    };

    let is_extensible =
        (unlisted_new_column.is_some() || definition.is_extended) && row.may_execute;
    let extended = if is_extensible { Some(definition.extended(&columns, &listed)) } else { None };

    let read_too_early =
        if apps_write_new_ids { old_id_read_too_early(row, condition, &listed) } else { None };

    let warning = match (read_too_early, unlisted_new_column) {
        (Some(Carrier { column, new, .. }), _) => Some(format!(
            "{what} sees the previous {} if an UPDATE sets only {new}: before the phase verified, \
             make it read {new} too, or give it a name that sorts after the triggers {LAST}*",
            column.name
        )),
        (None, Some(Carrier { new, .. })) => Some(format!(
            "{what} misses an UPDATE that sets only {new}: once the backfill is done, replace it with \
             `{}`",
            extended.as_deref().unwrap_or("one that has this column in its UPDATE OF")
        )),
        (None, None) => None,
    };

    let with_details = |sql: String| [vec![sql], row.details.clone()].concat();

    // A trial creates the trigger on a temporary table of the same name.
    let temporary = format!("pg_temp.{}", Postgres.quote(&plan.tables[table].name));
    Ok(Recreated {
        what: what.clone(),
        digest: row.digest.clone(),
        drop: row.drop_sql.clone(),
        create: with_details(definition.rewritten(&columns, condition, None)),
        trial: definition.rewritten(&columns, condition, Some(&temporary)),
        obstacle: obstacle(plan, meaning, row, condition).map(String::from),
        awaits_extension: read_too_early.is_none() && is_extensible,
        extended: extended.map(with_details),
        warning,
        ..Recreated::default()
    })
}

/// If an UPDATE sets only a new id, a trigger that fires before ours still sees the previous old id.
/// Finds a carrier of which such a trigger reads the old column, but not the new one.
fn old_id_read_too_early<'a>(
    row: &TriggerRow,
    condition: &str,
    carriers: &[&'a Carrier],
) -> Option<&'a Carrier> {
    let code = format!("{condition} {}", row.early_code.as_ref()?);
    carriers
        .iter()
        .copied()
        .find(|carrier| mentions(&code, &carrier.column.name) && !mentions(&code, &carrier.new))
}

/// Replaces each new column in the list with its old column, and drops the duplicates.
fn by_old_names(plan: &Plan, table: usize, columns: &[String]) -> Vec<String> {
    let mut old_names = Vec::new();
    for column in columns {
        let carrier = plan.carriers_of(table).find(|carrier| carrier.new == *column);
        let old = carrier.map_or(column, |carrier| &carrier.column.name);
        if !old_names.contains(old) {
            old_names.push(old.clone());
        }
    }
    old_names
}

/// Returns why the last phase cannot create the trigger again, if it cannot.
fn obstacle(
    plan: &Plan,
    meaning: &mut Meaning,
    row: &TriggerRow,
    condition: &str,
) -> Option<&'static str> {
    let carriers = || plan.carriers_of(row.table_number);
    if !row.may_execute {
        return Some("has a function that this role may not execute");
    }
    if carriers().any(|carrier| mentions(condition, &carrier.new)) {
        return Some("uses both old and new columns");
    }

    let uses_ids = carriers().any(|carrier| mentions(condition, &carrier.column.name));
    match &row.condition_tree {
        Some(tree) if uses_ids && !plan.widens() => {
            meaning.fault_of_expression(row.table_oid, tree)
        }
        _ => None,
    }
}

/// Whether code has a word that is this column's name.
fn mentions(code: &str, column: &str) -> bool {
    let tokens = tokens_of(FACTS.syntax, code);
    tokens.iter().filter_map(Token::name).any(|name| name.eq_ignore_ascii_case(column))
}

/// Returns where these words first stand in a row, spelled exactly so.
fn position_of(words: &[&str], tokens: &[Token<'_>]) -> Option<usize> {
    let mut parts = tokens.windows(words.len());
    parts.position(|part| part.iter().zip(words).all(|(token, word)| token.text == *word))
}

/// Returns the bytes of the SQL that `tokens[range]` covers. If that range is empty, so is the
/// result, which then lies at the start of the next token.
fn byte_range(tokens: &[Token<'_>], range: Range<usize>) -> Range<usize> {
    let start = tokens[range.start].start;
    if range.is_empty() { start..start } else { start..tokens[range.end - 1].end() }
}

/// The result of `pg_get_triggerdef`, with the positions of its parts.
struct Definition<'a> {
    sql: &'a str,
    /// The columns of UPDATE OF.
    columns: Vec<String>,
    /// The condition in its parentheses, without what an extension has added.
    condition: Option<&'a str>,
    is_extended: bool,
    /// The byte ranges in `sql` of those columns, of the table's name, and of the WHEN clause.
    list: Range<usize>,
    table: Range<usize>,
    when: Range<usize>,
}

impl<'a> Definition<'a> {
    fn parse(sql: &'a str) -> Option<Self> {
        let all = tokens_of(FACTS.syntax, sql);
        let find = |words: &[&str]| position_of(words, &all);

        // The text begins `CREATE TRIGGER … [UPDATE OF columns] [OR TRUNCATE] ON schema.table`.
        let on = find(&["ON"])?;
        let listed = match find(&["UPDATE", "OF"]) {
            Some(at) => at + 2..find(&["OR", "TRUNCATE"]).unwrap_or(on),
            None => on..on,
        };

        // It ends `FOR EACH ROW [WHEN (condition)] EXECUTE FUNCTION …`.
        let when = find(&["FOR", "EACH"])? + 3;
        let execute = find(&["EXECUTE", "FUNCTION"])?;
        let marker = format!("'{SETTLING}'");
        let is_extended = all[when..execute].iter().any(|token| token.text == marker);
        let app_condition = if is_extended {
            // The text is `WHEN (((our test) AND condition))`, so omit two closing
            // parentheses. If the app had no condition, there is no AND.
            find(&["AND"]).map(|and| and + 1..execute - 2)
        } else if when < execute {
            // Omit `WHEN (` and `)`.
            Some(when + 2..execute - 1)
        } else {
            None
        };

        Some(Self {
            sql,
            columns: all[listed.clone()].iter().filter_map(Token::name).collect(),
            condition: app_condition.map(|range| &sql[byte_range(&all, range)]),
            is_extended,
            list: byte_range(&all, listed),
            // The server always writes the table with its schema.
            table: byte_range(&all, on + 1..on + 4),
            when: all[when].start..all[execute].start,
        })
    }

    /// Returns the extended definition, which lists `columns` and the new columns of `carriers`.
    fn extended(&self, columns: &[String], carriers: &[&Carrier]) -> String {
        let mut columns = columns.to_vec();
        columns.extend(carriers.iter().map(|carrier| carrier.new.clone()));

        let mut condition = format!(
            "current_setting('{SETTLING}', true) IS DISTINCT FROM pg_trigger_depth()::text"
        );
        if let Some(app_condition) = self.condition {
            condition += &format!(" AND {app_condition}");
        }
        self.rewritten(&columns, &condition, None)
    }

    /// Returns the definition with other columns and another condition, and perhaps another table.
    fn rewritten(&self, columns: &[String], condition: &str, table: Option<&str>) -> String {
        let mut sql = self.sql.to_owned();
        let when =
            if condition.is_empty() { String::new() } else { format!("WHEN ({condition}) ") };

        // Replace from the end, so that the earlier ranges stay valid.
        sql.replace_range(self.when.clone(), &when);
        if let Some(table) = table {
            sql.replace_range(self.table.clone(), table);
        }
        sql.replace_range(self.list.clone(), &Postgres.quote_all(columns));
        sql
    }
}
