//! Builds the SQL of the backfill. Workers run these statements, and the plan displays them.

use serde_json::Value as Json;

use super::rows::{self, OLD_ID};
use crate::Error;
use crate::engine::{Link, Lock, NUMBERED, Step, Work, between, dialect, keeps_value_condition};
use crate::schema::{Column, Plan, ROOT};
use crate::session::Row;
use crate::store;

/// A query that selects a chunk's rows in order, and the layout of its result.
pub(super) struct Reading {
    pub(super) sql: String,
    /// Whether the result is one field, with all rows as a JSON list. The driver's work for each row
    /// would otherwise be much of the backfill's time.
    pub(super) is_gathered: bool,
    /// The index of the result column that locates the row for the update, such as SQLite's rowid.
    /// `None` if the update finds the row by its old id.
    pub(super) locator: Option<usize>,
}

/// The parameter of [`assign_statement`]: each row of a chunk, with its new id.
pub(super) struct Pairs {
    /// As in [`Reading`].
    locator: Option<usize>,
    /// The members of a JSON object or list, each followed by a comma.
    members: String,
}

impl Pairs {
    pub(super) const fn new(locator: Option<usize>) -> Self {
        Self { locator, members: String::new() }
    }

    /// Adds a row. Only the old id can contain characters that JSON must escape.
    pub(super) fn push(&mut self, row: &Row, old: String, new: &str) -> Result<(), Error> {
        match self.locator {
            Some(column) => self.members.extend(["\"", &row.text(column)?, "\":\"", new, "\","]),
            None => self.members.extend(["[", &Json::String(old).to_string(), ",\"", new, "\"],"]),
        }
        Ok(())
    }

    pub(super) fn into_json(self) -> String {
        let members = self.members.trim_end_matches(',');
        if self.locator.is_some() { format!("{{{members}}}") } else { format!("[{members}]") }
    }
}

/// Returns SQL that selects all rows without a new id, in the order that their new ids will have.
pub(super) fn planning_query(plan: &Plan) -> String {
    let (fields, order) = rows::select_and_order_lists(plan);
    in_order(plan, &fields, "", &order)
}

/// Like `planning_query`, but selects only the rows that match `condition`.
pub(super) fn chunk_query(plan: &Plan, condition: &str) -> Reading {
    let (mut fields, order) = rows::select_and_order_lists(plan);
    let facts = dialect(plan.engine).facts();

    // Of the columns that order the rows, only the last is needed here: the old id.
    fields.drain(OLD_ID..fields.len() - 1);
    fields.extend(facts.row_locator.map(|name| format!("c.{name}")));
    let locator = facts.row_locator.is_some().then_some(OLD_ID + 1);

    let and = format!(" AND {condition}");
    let Some([json_aggregate, json_array]) = facts.json_lists else {
        return Reading { sql: in_order(plan, &fields, &and, &order), is_gathered: false, locator };
    };
    let rows = format!(
        "CAST({json_aggregate}({json_array}({}) ORDER BY {order}) AS TEXT)",
        fields.join(", ")
    );
    let sql = select_unfilled(plan, &rows, &and);
    Reading { sql, is_gathered: true, locator }
}

/// Returns SQL that selects rows without a new id, in this order.
fn in_order(plan: &Plan, fields: &[String], and: &str, order: &str) -> String {
    format!("{} ORDER BY {order}", select_unfilled(plan, &fields.join(", "), and))
}

/// Returns SQL that selects from the rows without a new id.
fn select_unfilled(plan: &Plan, fields: &str, and: &str) -> String {
    let sql = dialect(plan.engine);
    let table = sql.table(plan, ROOT);
    let new = sql.quote(&plan.key().new);
    format!("SELECT {fields} FROM {table} c WHERE c.{new} IS NULL{and}")
}

/// The statement that gives rows their new ids.
pub(super) fn assign_statement(plan: &Plan) -> String {
    let sql = dialect(plan.engine);
    sql.assign(plan, &sql.new_column(&plan.target, &plan.key().new))
}

/// Returns SQL that fills the referring column `plan.carriers[number]` in the rows that match
/// `condition`.
pub(crate) fn fill_reference(plan: &Plan, number: usize, condition: &str) -> Result<String, Error> {
    if let Some(copies) = plan.table_copies() {
        return copies.fill(plan, plan.carriers[number].table, condition);
    }
    Ok(with_link(plan, number, |link| dialect(plan.engine).follow(link, condition)))
}

/// Returns SQL that fills the referring column `plan.carriers[number]` in at most `rows` rows,
/// anywhere in the table.
pub(super) fn sweep_statement(plan: &Plan, number: usize, rows: i64) -> Result<String, Error> {
    if plan.table_copies().is_some() {
        // The condition ends a subquery, so the limit can be appended to it.
        return fill_reference(plan, number, &format!("1 = 1 LIMIT {rows}"));
    }
    Ok(with_link(plan, number, |link| dialect(plan.engine).sweep(plan, link, rows)))
}

/// Calls `statement` with the quoted names that link a referring column to the migrated key.
fn with_link(plan: &Plan, number: usize, statement: impl Fn(&Link<'_>) -> String) -> String {
    let sql = dialect(plan.engine);
    let carrier = &plan.carriers[number];
    let quote = |name: &str| sql.quote(name);
    let link = Link {
        child: &sql.table(plan, carrier.table),
        reference: &quote(&carrier.column.name),
        new: &quote(&carrier.new),
        touched: &plan.tables[carrier.table].touched,
        root: &sql.table(plan, ROOT),
        root_old: &quote(&plan.key().column.name),
        root_new: &quote(&plan.key().new),
        // The condition for values that are copied unchanged, such as the ids of other tables.
        keeps_value_condition: &|alias| {
            let cell = |column: &str| format!("{alias}.{}", quote(column));
            keeps_value_condition(plan, carrier, &cell, &carrier.column.name)
        },
    };
    statement(&link)
}

/// Returns a step that describes how the backfill is planned. It is for display only: the backfill
/// does this work itself, and does not run the step.
pub(crate) fn to_plan(plan: &Plan) -> Vec<Step> {
    let title =
        format!("read {} once in order, to decide the new id of each row", plan.root().name);
    let sql = vec![planning_query(plan), store::insert_chunk_sql(dialect(plan.engine))];
    vec![Step::shown(title, Lock::None, sql).on([ROOT]).doing(Work::Read)]
}

/// Returns the steps of the backfill, to be shown to the operator. For each column of ids, a step
/// lists the statements that fill one chunk.
pub(crate) fn to_fill(plan: &Plan) -> Result<Vec<Step>, Error> {
    let sql = dialect(plan.engine);
    let mut steps = Vec::new();
    for number in super::columns_to_fill(plan) {
        let carrier = &plan.carriers[number];
        let makes_ids = super::generates_ids(plan, number);
        let statements = if makes_ids {
            let condition = chunk_condition(plan, &plan.order_columns());
            vec![chunk_query(plan, &condition).sql, assign_statement(plan)]
        } else {
            let columns = rows::chunking_columns(plan, number);
            let condition = chunk_condition(plan, &columns.iter().collect::<Vec<_>>());
            vec![fill_reference(plan, number, &condition)?]
        };

        let statements = statements.into_iter().chain([store::finish_chunk_sql(sql)]).collect();
        let title = format!("fill {} in chunks", super::title(plan, number));
        let fill = Step::shown(title, Lock::Chunk, statements);
        steps.push(fill.on([carrier.table]).doing(Work::Fill));

        if makes_ids && let Some(queries) = &sql.facts().old_transactions {
            let title = "wait for transactions that may not see all new ids";
            steps.push(Step::shown(title, Lock::None, vec![queries.older.into()]));
        }
    }
    Ok(steps)
}

/// Returns the SQL condition for a chunk with a lower and an upper bound, for display.
fn chunk_condition(plan: &Plan, columns: &[&Column]) -> String {
    let bound = vec![NUMBERED.to_owned(); columns.len()];
    let (condition, _) = between(dialect(plan.engine), "c", columns, Some(&bound), Some(&bound));
    condition
}
