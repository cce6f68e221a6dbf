//! Builds the script of `idgen migrate repair`, which replaces the ids that an app stores as text.
//!
//! The *source* ids are those that the script replaces: the old ones, or in an undo the new ones. A
//! *dead* value can only be a source id, but matches no row. The app's other version could fail on
//! it, so it moves to the *spare* column if there is one. An undo also brings the dead old ids back
//! from there.
//!
//! **Invariant:** one UPDATE reads the lookup and changes all rows. Clients such as psql continue
//! after an error, so a second statement could run although the first has failed.
//!
//! **Invariant:** the script never casts a value to a number, which turns the UUID `01a2…` into 1.

mod forms;
mod search;

pub(crate) use forms::{Form, Forms};
pub(crate) use search::Search;

use idgen_support::escape::escaped;

use super::repairing::Update;
use super::{Dialect, Side, dialect, type_constant};
use crate::schema::{Column, Kind, Plan, Table};

/// Whether the old ids become new ones, or the new ids old ones.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Direction {
    Forward,
    Undo,
}

/// The repair of one column.
pub(crate) struct TextRepair<'a> {
    pub(crate) plan: &'a Plan,
    /// The quoted name of the view or the table with the columns `old_id` and `new_id`.
    pub(crate) lookup: &'a str,
    pub(crate) direction: Direction,
    pub(crate) table: Table,
    pub(crate) column: &'a Column,
    pub(crate) spare: Option<&'a Column>,
    /// The type column of a polymorphic reference, and the value that stands for the migrated table.
    pub(crate) of_type: Option<(&'a Column, &'a str)>,
    /// The other columns of each unique index that includes `column`.
    pub(crate) unique_with: Vec<Vec<&'a str>>,
    pub(crate) forms: Forms,
    /// Whether the app writes a UUID with hyphens, even if the key stores it without.
    pub(crate) adds_hyphens: bool,
}

impl TextRepair<'_> {
    /// Returns the whole script.
    pub(crate) fn script(&self) -> String {
        let (source, target) = match self.direction {
            Direction::Forward => ("old", "new"),
            Direction::Undo => ("new", "old"),
        };
        let of_deleted_rows = match self.spare {
            Some(spare) => format!("moves those of deleted rows to {}", spare.name),
            None => "leaves those of deleted rows unchanged".into(),
        };
        let title = format!(
            "Replaces the {source} ids of {root} in {table}.{column} with their {target} ids, and \
             {of_deleted_rows}.",
            root = self.plan.root().name,
            table = self.table.name,
            column = self.column.name
        );
        let mut script = comment(&escaped(&title));
        script += &comment("It is safe to repeat. If it fails, no row has changed.");

        for others in &self.unique_with {
            script += &comment(
                "If it fails on a duplicate, delete or merge one of each pair of these rows:",
            );
            script += &comment(&self.conflicts_query(others));
        }
        script + &self.sql().update_statements(&self.update())
    }

    /// Returns a query for a value that stands for several rows, such as an old id that is also a
    /// new id.
    pub(crate) fn ambiguous_id_query(&self) -> String {
        format!("SELECT id FROM ({}) p WHERE meanings > 1 LIMIT 1", self.pairs().join(" "))
    }

    /// Returns a query for the length of the longest id that the script takes from the lookup.
    pub(crate) fn longest_target_query(&self) -> String {
        format!("SELECT coalesce(max(length({})), 0) FROM {}", self.target(), self.lookup)
    }

    /// Returns a query for one dead value of the column.
    pub(crate) fn dead_value_query(&self) -> String {
        match self.direction {
            Direction::Forward => self.unmatched_query(Forms::can_only_be_old, Side::Old),
            Direction::Undo => self.unmatched_query(Forms::can_only_be_new, Side::New),
        }
    }

    /// Returns a query for one value that meets `condition`, and is no row's id on this `side`.
    /// It has no join, for the reason that [`search`] gives.
    fn unmatched_query(&self, condition: fn(&Forms, &str) -> String, side: Side) -> String {
        let value = self.forms.text(&self.cell(self.column));
        let id = self.forms.normalized(&value);
        let values = format!(
            "SELECT {id} AS id, {value} AS held FROM {table} c WHERE {is_of_type} AND {condition}",
            table = self.sql().name_of(&self.table),
            is_of_type = self.is_of_type(),
            condition = condition(&self.forms, &id)
        );

        let id = self.forms.normalized(&self.forms.id_of_pair(self.plan, side));
        format!(
            "SELECT max(held) FROM ({values} UNION ALL SELECT {id}, NULL FROM {lookup}) ids \
             GROUP BY id HAVING count(held) = count(*) LIMIT 1",
            lookup = self.lookup
        )
    }

    fn sql(&self) -> &'static dyn Dialect {
        dialect(self.plan.engine)
    }

    fn update(&self) -> Update<'_> {
        let sql = self.sql();
        let mut assignments = vec![format!("{} = m.target", sql.quote(&self.column.name))];

        // Neither value reads the other column, because MariaDB may assign them in any order.
        if let Some(spare) = self.spare {
            assignments.push(format!(
                "{name} = CASE WHEN m.is_spare THEN NULL WHEN m.target IS NULL THEN m.held ELSE {present} END",
                name = sql.quote(&spare.name),
                present = sql.without_collation(&self.cell(spare))
            ));
        }

        Update {
            table: &self.table,
            assignments,
            changes: self.changes().join("\n"),
            join: self.join(),
            is_of_type: self.is_of_type(),
        }
    }

    /// Returns the condition that joins a row `c` to its change `m`. A dead value stays if it would
    /// overwrite something in the spare column.
    fn join(&self) -> String {
        let Some(spare) = self.spare else { return format!("m.held = {}", self.held()) };
        format!(
            "m.held = {held} AND m.is_spare = ({column} IS NULL) AND (m.target IS NOT NULL OR {spare} IS NULL)",
            held = self.held(),
            column = self.cell(self.column),
            spare = self.cell(spare)
        )
    }

    fn cell(&self, column: &Column) -> String {
        format!("c.{}", self.sql().quote(&column.name))
    }

    /// Returns the value of the row `c` that the script examines.
    fn held(&self) -> String {
        let value = self.forms.text(&self.cell(self.column));
        match (self.direction, self.spare) {
            (Direction::Undo, Some(spare)) => {
                format!("coalesce({value}, {})", self.forms.text(&self.cell(spare)))
            }
            _ => value,
        }
    }

    /// Returns the condition that the row `c` has the right type.
    pub(crate) fn is_of_type(&self) -> String {
        match self.of_type {
            Some((column, value)) => type_condition(self.plan, column, value),
            None => "1 = 1".into(),
        }
    }

    /// Returns the lines of a query with a row for each value that changes:
    ///
    /// - `held` is the value, and `is_spare` says whether it is in the spare column.
    /// - `target` is what the column gets. It is NULL if the value is dead.
    fn changes(&self) -> Vec<String> {
        let is_dead_old = self.forms.can_only_be_old("v.id");
        let is_dead = match self.direction {
            Direction::Forward => is_dead_old,
            Direction::Undo => format!(
                "CASE WHEN v.is_spare THEN {is_dead_old} ELSE {} END",
                self.forms.can_only_be_new("v.id")
            ),
        };
        let rows = format!(
            "SELECT {held} AS held, {column} IS NULL AS is_spare FROM {table} c WHERE {is_of_type}",
            held = self.held(),
            column = self.cell(self.column),
            table = self.sql().name_of(&self.table),
            is_of_type = self.is_of_type()
        );

        let mut lines = vec![
            "SELECT DISTINCT v.held, v.is_spare, CASE WHEN v.is_spare THEN v.held ELSE p.target END AS target".into(),
            "FROM (".into(),
            format!("  SELECT held, is_spare, {} AS id", self.forms.normalized("held")),
            format!("  FROM ({rows}) r"),
            ") v LEFT JOIN (".into(),
        ];
        lines.extend(indented(self.pairs()));
        lines.extend([
            ") p ON p.id = v.id".into(),
            "WHERE (p.meanings = 1 AND p.target IS NOT NULL AND NOT v.is_spare)".into(),
        ]);
        if self.spare.is_some() {
            lines.push(format!("  OR (p.id IS NULL AND {is_dead})"));
        }
        indented(lines).collect()
    }

    /// Returns the lines of a query with a row for each old and each new id. Only a source id has a
    /// `target`.
    fn pairs(&self) -> Vec<String> {
        let lookup = self.lookup;
        let old = self.forms.normalized(&self.old_id());
        let new = self.forms.normalized(&self.new_id());
        let (source, finished) = match self.direction {
            Direction::Forward => (old, new),
            Direction::Undo => (new, old),
        };

        vec![
            "SELECT id, count(*) AS meanings, max(target) AS target FROM (".into(),
            format!("  SELECT {source} AS id, {} AS target FROM {lookup}", self.target()),
            format!("  UNION ALL SELECT {finished}, NULL FROM {lookup}"),
            ") ids GROUP BY id".into(),
        ]
    }

    fn old_id(&self) -> String {
        self.forms.id_of_pair(self.plan, Side::Old)
    }

    fn new_id(&self) -> String {
        self.forms.id_of_pair(self.plan, Side::New)
    }

    /// Returns the id of a row of the lookup, as the script writes it.
    fn target(&self) -> String {
        let is_text_key = self.plan.key().column.kind == Kind::Text;
        match self.direction {
            Direction::Forward => self.new_id(),
            Direction::Undo if is_text_key && self.adds_hyphens => {
                self.forms.hyphenated(&self.old_id())
            }
            Direction::Undo => self.old_id(),
        }
    }

    /// Returns a query, in one line, for the rows that the script would make equal in a unique index.
    /// `others` are the index's other columns.
    fn conflicts_query(&self, others: &[&str]) -> String {
        let sql = self.sql();
        let mut present = self.forms.text(&self.cell(self.column));
        let mut target = "m.target".to_owned();
        if forms::ignores_case(self.column) {
            present = format!("lower({present})");
            target = format!("lower({target})");
        }

        let result = format!("CASE WHEN m.held IS NULL THEN {present} ELSE {target} END");
        let mut key: Vec<_> = others.iter().map(|name| format!("c.{}", sql.quote(name))).collect();
        key.push(result.clone());
        let has_key: Vec<_> = key.iter().map(|part| format!("{part} IS NOT NULL")).collect();
        let changes = self.changes();
        let changes: Vec<_> = changes.iter().map(|line| line.trim_start()).collect();

        format!(
            "SELECT * FROM (SELECT c.*, {result} AS idgen_result, count(*) OVER w AS idgen_rows, count(m.held) OVER w AS idgen_changes \
             FROM {table} c LEFT JOIN ({changes}) m ON {join} AND {is_of_type} WHERE {has_key} WINDOW w AS (PARTITION BY {key})) conflicts \
             WHERE idgen_rows > 1 AND idgen_changes > 0 ORDER BY idgen_result;",
            table = sql.name_of(&self.table),
            changes = changes.join(" "),
            join = self.join(),
            is_of_type = self.is_of_type(),
            has_key = has_key.join(" AND "),
            key = key.join(", ")
        )
    }
}

/// Returns the condition that the row `c` has this value in its type column.
pub(crate) fn type_condition(plan: &Plan, column: &Column, value: &str) -> String {
    let sql = dialect(plan.engine);
    let constant = sql.safer_literal(value).unwrap_or_else(|| type_constant(plan, column, value));
    format!("c.{} = {constant}", sql.quote(&column.name))
}

fn indented(lines: Vec<String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

/// Turns text into an SQL comment. A line break in a name does not end that comment.
fn comment(text: &str) -> String {
    text.split(['\n', '\r']).map(|line| format!("-- {line}\n")).collect()
}
