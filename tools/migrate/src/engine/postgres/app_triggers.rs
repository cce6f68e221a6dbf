//! Reads the app's triggers that have an old column in UPDATE OF or WHEN.
//!
//! UPDATE OF fires only if the statement itself sets a listed column. An old id that our triggers
//! fill in does not count. So from the phase `constrained` on, such a trigger is *extended*: it also
//! lists the new column. Its condition then skips the updates of `settle`, which complete a write
//! that the trigger has already seen. That condition also marks the trigger as extended.

use std::ops::Range;

use super::app_object::Recreated;
use super::meaning::Meaning;
use super::names::{self, LAST};
use super::partitions::tree_of;
use super::settle::SETTLING;
use super::{Dialect, FACTS, Postgres};
use crate::Error;
use crate::engine::tokens::{Token, tokens_of};
use crate::schema::{Carrier, Plan};
use crate::session::{Row, Session};

/// Returns SQL that lists the triggers. In `tgtype`, the flags 1 and 2 mean FOR EACH ROW and BEFORE.
pub(super) fn query(plan: &Plan) -> String {
    let ours = names::is_ours();
    let each = (0..plan.tables.len()).map(|table| {
        let tree = tree_of(plan, table);
        let old = plan.carriers_of(table).map(|it| Postgres.literal(&it.column.name));
        let old = old.collect::<Vec<_>>().join(", ");
        format!(
            "SELECT {table}::bigint, pg_describe_object(g.tableoid, g.oid, 0), md5(concat(made, details)) AS digest, made,
    format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass), to_json(details)::text, tgrelid::bigint, tgqual::text,
    CASE WHEN tgtype & 3 = 3 AND tgname < '{LAST}' THEN replace(encode(tgargs, 'escape'), '\\000', ' ') || prosrc END,
    has_function_privilege(tgfoid, 'EXECUTE')::int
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
    let rows = session.rows(&query(plan), &[]).await?;
    rows.iter().map(|row| trigger(plan, meaning, row)).collect()
}

fn trigger(plan: &Plan, meaning: &mut Meaning, row: &Row) -> Result<Recreated, Error> {
    let table = usize::try_from(row.integer(0)?).unwrap_or_default();
    let (what, made, details) = (row.text(1)?, row.text(3)?, row.texts(5)?);
    let found = Definition::parse(&made)
        .ok_or_else(|| Error::Schema(format!("cannot read the definition of {what}: {made}")))?;
    let with_details = |sql: String| [vec![sql], details.clone()].concat();
    let condition = found.condition.unwrap_or_default();

    // The columns of UPDATE OF, all by their old names.
    let mut columns = Vec::new();
    for column in &found.columns {
        let carrier = plan.carriers_of(table).find(|it| it.new == *column);
        let old = carrier.map_or(column, |it| &it.column.name);
        if !columns.contains(old) {
            columns.push(old.clone());
        }
    }
    let listed: Vec<&Carrier> =
        plan.carriers_of(table).filter(|it| columns.contains(&it.column.name)).collect();
    let original = found.with(&columns, condition, None);
    let temporary = format!("pg_temp.{}", Postgres.quote(&plan.tables[table].name));

    let uses_ids = plan.carriers_of(table).any(|it| names(condition, &it.column.name));
    let obstacle = match row.optional(7) {
        _ if row.integer(9)? == 0 => Some("has a function that this role may not execute"),
        _ if plan.carriers_of(table).any(|it| names(condition, &it.new)) => {
            Some("uses both old and new columns")
        }
        Some(tree) if uses_ids && !plan.widens() => {
            meaning.fault_of_expression(row.integer(6)?, &tree)
        }
        _ => None,
    };

    let missed = listed.iter().find(|it| !plan.widens() && !found.columns.contains(&it.new));
    let is_extensible = (missed.is_some() || found.is_extended) && row.integer(9)? == 1;
    let extended = is_extensible.then(|| {
        let both: Vec<_> =
            columns.iter().cloned().chain(listed.iter().map(|it| it.new.clone())).collect();
        let mut condition = format!(
            "current_setting('{SETTLING}', true) IS DISTINCT FROM pg_trigger_depth()::text"
        );
        condition.extend(found.condition.map(|own| format!(" AND {own}")));
        found.with(&both, &condition, None)
    });
    // A BEFORE trigger runs before ours has filled in the old id.
    let early =
        row.optional(8).filter(|_| !plan.widens()).map(|code| format!("{condition} {code}"));
    let stale = listed.iter().find(|it| {
        early.as_ref().is_some_and(|code| names(code, &it.column.name) && !names(code, &it.new))
    });
    let warning = match (stale, missed) {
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
    Ok(Recreated {
        digest: row.text(2)?,
        drop: row.text(4)?,
        create: with_details(original),
        trial: found.with(&columns, condition, Some(&temporary)),
        obstacle: obstacle.map(String::from),
        awaits_extension: stale.is_none() && is_extensible,
        extended: extended.map(with_details),
        warning,
        what,
        ..Recreated::default()
    })
}

/// Whether code has a word that is this column's name.
fn names(code: &str, column: &str) -> bool {
    let tokens = tokens_of(FACTS.syntax, code);
    tokens.iter().filter_map(Token::name).any(|name| name.eq_ignore_ascii_case(column))
}

/// The result of `pg_get_triggerdef`, with the places of its parts.
struct Definition<'a> {
    sql: &'a str,
    columns: Vec<String>,
    /// The condition in its parentheses, without what an extension has added.
    condition: Option<&'a str>,
    is_extended: bool,
    list: Range<usize>,
    table: Range<usize>,
    when: Range<usize>,
}

impl<'a> Definition<'a> {
    fn parse(sql: &'a str) -> Option<Self> {
        let all = tokens_of(FACTS.syntax, sql);
        let find = |words: &[&str]| {
            let is_it =
                |part: &[Token<'_>]| part.iter().zip(words).all(|(it, word)| it.text == *word);
            all.windows(words.len()).position(is_it)
        };
        let on = find(&["ON"])?;
        let listed = match find(&["UPDATE", "OF"]) {
            Some(at) => at + 2..find(&["OR", "TRUNCATE"]).unwrap_or(on),
            None => on..on,
        };
        let when = find(&["FOR", "EACH"])? + 3;
        let execute = find(&["EXECUTE", "FUNCTION"])?;
        let marker = format!("'{SETTLING}'");
        let is_extended = all[when..execute].iter().any(|it| it.text == marker);
        let own = match is_extended {
            // The text is `WHEN (((…) AND condition))`.
            true => find(&["AND"]).map(|and| and + 1..execute - 2),
            false => (when < execute).then(|| when + 2..execute - 1),
        };
        let place = |tokens: Range<usize>| match tokens.is_empty() {
            true => all[tokens.start].start..all[tokens.start].start,
            false => all[tokens.start].start..all[tokens.end - 1].end(),
        };
        Some(Self {
            sql,
            columns: all[listed.clone()].iter().filter_map(Token::name).collect(),
            condition: own.map(|own| &sql[place(own)]),
            is_extended,
            list: place(listed),
            // The server always writes the table with its schema.
            table: place(on + 1..on + 4),
            when: all[when].start..all[execute].start,
        })
    }

    /// Returns the definition with other columns and another condition, and perhaps another table.
    fn with(&self, columns: &[String], condition: &str, table: Option<&str>) -> String {
        let mut sql = self.sql.to_owned();
        let when =
            if condition.is_empty() { String::new() } else { format!("WHEN ({condition}) ") };
        sql.replace_range(self.when.clone(), &when);
        if let Some(table) = table {
            sql.replace_range(self.table.clone(), table);
        }
        sql.replace_range(self.list.clone(), &Postgres.quote_all(columns));
        sql
    }
}
