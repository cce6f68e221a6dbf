//! The SQL that defines a table before the swap, after the swap, and after the old ids are dropped.

use super::definition::{Clause, Column, Definition, Item, Rule};
use super::parser::parse;
use super::tokens::tokens;
use super::{Dialect, Sqlite, same_names};
use crate::Error;
use crate::engine::shape::twin_of_check;
use crate::engine::tokens::Token;
use crate::schema::{Carrier, Made, Plan, ROOT, Reference};

/// The name of the constraint that keeps the new ids unique while the old key stays the rowid.
///
/// It must be a table constraint, and not an index: see `store/format`.
// Stored text: the swap and its rollback search the table's definition for this name.
pub(super) const NEW_KEY: &str = "idgen_migrate_needs_0_1_5";

/// Which version of a table's definition to create.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// The table before the swap: its original definition, plus the new id columns at the end.
    Original,
    /// The table after the swap. It has both ids, but the primary key and the foreign keys use the
    /// new ids. The old id columns allow NULL, because a row can be inserted without them, and a
    /// trigger fills them in afterwards. [`KEEPS_OLD_KEYS`] names the exceptions.
    Both,
    /// The final table, with only the new ids.
    New,
}

/// Returns the table's original definition, parsed from the SQL that is stored in the plan.
pub(super) fn definition(plan: &Plan, table: usize) -> Result<Definition, Error> {
    let mut stored = plan.definitions.iter().filter(|definition| definition.table == table);
    let stored = stored.find(|definition| definition.what == Made::Table).ok_or_else(|| {
        Error::Kept(format!("the plan has no definition of {}", plan.tables[table].name))
    })?;
    parse(&stored.sql)
}

/// The statements that create a table in this form, under this name.
pub(super) fn create(
    plan: &Plan,
    table: usize,
    form: Form,
    name: &str,
) -> Result<Vec<String>, Error> {
    let original = definition(plan, table)?;
    let quoted = Sqlite.quote(name);
    if form == Form::Original {
        let mut sql = vec![format!("CREATE TABLE {quoted} {}", original.body)];
        sql.extend(add_columns(plan, table, &quoted));
        return Ok(sql);
    }

    let mut columns = Vec::new();
    let mut constraints = Vec::new();
    for item in &original.items {
        match item {
            Item::Column(column) => match find_carrier(plan, table, &column.name) {
                None => columns.push(column_without_ids(plan, table, column, form)),
                Some(carrier) => {
                    columns.push(carrier_column(plan, carrier, column, form));
                    // The column's keys and foreign keys become constraints of the table.
                    for clause in &column.clauses {
                        constraints.extend(table_constraint(
                            plan,
                            table,
                            form,
                            Some(column),
                            clause,
                        ));
                    }
                }
            },
            Item::Constraint(clause) => {
                constraints.extend(table_constraint(plan, table, form, None, clause));
            }
        }
    }
    if form == Form::Both {
        columns.extend(plan.carriers_of(table).map(|carrier| new_column(plan, carrier)));
        constraints.extend(old_foreign_keys(plan, table));
    }

    columns.extend(constraints);
    let options = if original.options.is_empty() { "" } else { &format!(" {}", original.options) };
    Ok(vec![format!("CREATE TABLE {quoted} (\n    {}\n){options}", columns.join(",\n    "))])
}

/// Whether this is the migrated table after a swap that has left the old key as its rowid.
pub(super) fn keeps_rowid(plan: &Plan, table: usize, form: Form) -> bool {
    table == ROOT && form == Form::Both && plan.keeps_rowid()
}

/// Returns the foreign keys that stay on the old ids after the swap. They have no ON DELETE or ON
/// UPDATE actions, because their twins carry those out.
///
/// If a foreign key is deferred, or the migrated table refers to itself, a row may be written
/// before its parent. Our trigger must then let an unknown old id through, and the twin sees only a
/// NULL new id. So only the old foreign key can refuse the row if the parent never comes.
fn old_foreign_keys(plan: &Plan, table: usize) -> Vec<String> {
    if !plan.sqlite.keeps_old_keys {
        return Vec::new();
    }

    let mut kept = Vec::new();
    for reference in plan.references.iter().filter(|reference| reference.table == table) {
        let key = Sqlite.foreign_key(plan, reference);
        if reference.is_deferred() {
            kept.push(format!("{key} DEFERRABLE INITIALLY DEFERRED"));
        } else if table == ROOT {
            kept.push(key);
        }
    }
    kept
}

/// The statements that add the new columns to a table.
pub(super) fn add_columns(plan: &Plan, table: usize, quoted: &str) -> Vec<String> {
    let add = |carrier| format!("ALTER TABLE {quoted} ADD COLUMN {}", new_column(plan, carrier));
    plan.carriers_of(table).map(add).collect()
}

fn new_column(plan: &Plan, carrier: &Carrier) -> String {
    format!("{} {}", Sqlite.quote(&carrier.new), Sqlite.new_column(&plan.target, "").sql_type)
}

/// Finds the carrier whose old column has this name.
pub(super) fn find_carrier<'a>(plan: &'a Plan, table: usize, column: &str) -> Option<&'a Carrier> {
    plan.carriers_of(table).find(|carrier| carrier.column.name.eq_ignore_ascii_case(column))
}

/// Whether a string contains the name of one of the table's old id columns.
pub(super) fn mentions_old(plan: &Plan, table: usize, text: &str) -> bool {
    let words = tokens(text);
    words.iter().filter_map(Token::name).any(|name| find_carrier(plan, table, &name).is_some())
}

/// Whether a constraint uses one of the old ids. The constraint's own name does not count.
pub(super) fn constrains_old(plan: &Plan, table: usize, clause: &Clause) -> bool {
    mentions_old(plan, table, without_name(clause))
}

/// If a CHECK constraint only tests old ids for NULL, returns its text in the recreated table.
///
/// While the table has both ids, a client may write either, and a trigger adds the other one only
/// after the check has run. So the check passes if it holds for the old or for the new ids. The
/// trigger's update is checked again, and then both mean the same.
pub(super) fn moved_check(
    plan: &Plan,
    table: usize,
    clause: &Clause,
    form: Form,
) -> Option<String> {
    if clause.rule != Rule::Check || !constrains_old(plan, table, clause) {
        return None;
    }

    // The condition reaches from the token after CHECK to the last parenthesis.
    let text = without_name(clause);
    let all = tokens(text);
    let end = all.iter().rfind(|token| token.is_word(")"))?.end();
    let old = &text[all.get(1)?.start..end];

    let new = twin_of_check(plan, table, old, str::eq_ignore_ascii_case)?;

    // This is `CONSTRAINT name `, or empty.
    let name = &clause.text[..clause.text.len() - text.len()];
    Some(match form {
        Form::New => format!("{name}CHECK {new}"),
        Form::Original | Form::Both => format!("{name}CHECK ({old} OR {new})"),
    })
}

/// Returns the text of a clause in the recreated table. The final table omits a CHECK constraint on
/// the values of old ids, because it cannot apply to the new ids.
fn kept_clause(plan: &Plan, table: usize, clause: &Clause, form: Form) -> Option<String> {
    if let Some(moved) = moved_check(plan, table, clause, form) {
        return Some(moved);
    }

    let checks_old_values = clause.rule == Rule::Check && constrains_old(plan, table, clause);
    if checks_old_values && form == Form::New { None } else { Some(clause.text.clone()) }
}

/// Returns the definition of a column that holds no ids. The definition is unchanged, except for
/// CHECK constraints that use an old id.
fn column_without_ids(plan: &Plan, table: usize, column: &Column, form: Form) -> String {
    let kept = |clause| kept_clause(plan, table, clause, form);
    if column.clauses.iter().all(|clause| kept(clause).as_ref() == Some(&clause.text)) {
        return column.text.clone();
    }
    column.head.clone() + &spaced(column.clauses.iter().filter_map(kept))
}

/// Returns the definition that replaces an old id column in the recreated table.
///
/// In `Form::New`, this is the new id column. In `Form::Both`, it is the old column without its
/// key, foreign key and NOT NULL clauses.
fn carrier_column(plan: &Plan, carrier: &Carrier, column: &Column, form: Form) -> String {
    if form == Form::New {
        return final_column(plan, carrier, column);
    }

    let stays =
        |clause: &&Clause| matches!(clause.rule, Rule::Check | Rule::Generated | Rule::Other);
    let kept = |clause| kept_clause(plan, carrier.table, clause, form);
    column.head.clone() + &spaced(column.clauses.iter().filter(stays).filter_map(kept))
}

/// Returns the definition of a new column in the final table, with what it takes over from `old`.
fn final_column(plan: &Plan, carrier: &Carrier, old: &Column) -> String {
    let mut sql = new_column(plan, carrier);
    if !carrier.column.nullable {
        sql += " NOT NULL";
    }
    if let Some(not_null) = old.clauses.iter().find(|clause| clause.rule == Rule::NotNull) {
        sql += &conflict_clause(not_null);
    }
    if plan.keeps_zero_default(carrier) {
        sql += " DEFAULT 0";
    }

    let moved = |clause| moved_check(plan, carrier.table, clause, Form::New);
    sql + &spaced(old.clauses.iter().filter_map(moved))
}

/// Joins clauses, with a space before each.
fn spaced(clauses: impl Iterator<Item = String>) -> String {
    clauses.map(|clause| format!(" {clause}")).collect()
}

/// Returns the table constraint that replaces `clause` in the recreated table, or `None` if the
/// table needs no such constraint in this `form`.
///
/// `owner` is the column whose definition contains the clause. It is `None` if the clause is
/// already a table constraint.
fn table_constraint(
    plan: &Plan,
    table: usize,
    form: Form,
    owner: Option<&Column>,
    clause: &Clause,
) -> Option<String> {
    let is_column_clause = owner.is_some();
    let columns = match owner {
        Some(column) => std::slice::from_ref(&column.name),
        None => clause.columns.as_slice(),
    };
    let has_ids = columns.iter().any(|column| find_carrier(plan, table, column).is_some());

    let name = match &clause.name {
        Some(name) => format!("CONSTRAINT {} ", Sqlite.quote(name)),
        None => String::new(),
    };
    let new_columns = Sqlite.quote_all(&plan.twin_columns(table, columns));
    let on_conflict = conflict_clause(clause);

    // The first matching arm wins: a key that stays the rowid also has ids, but must not move.
    match &clause.rule {
        // The old key stays the rowid. SQLite may reuse the rowid of a deleted row, and one old id
        // would then have two new ids in turn. AUTOINCREMENT prevents that.
        Rule::PrimaryKey { .. } if keeps_rowid(plan, table, form) => Some(format!(
            "{name}PRIMARY KEY ({} AUTOINCREMENT){on_conflict},\n    CONSTRAINT {NEW_KEY} UNIQUE ({new_columns}){on_conflict}",
            Sqlite.quote_all(columns)
        )),
        Rule::PrimaryKey { .. } if has_ids => {
            Some(format!("{name}PRIMARY KEY ({new_columns}){on_conflict}"))
        }
        Rule::Unique if has_ids && form == Form::New => {
            Some(format!("{name}UNIQUE ({new_columns}){on_conflict}"))
        }

        // While both ids exist, UNIQUE stays on the old column, and an index covers the new one.
        Rule::Unique if is_column_clause => {
            Some(format!("{name}UNIQUE ({}){on_conflict}", Sqlite.quote_all(columns)))
        }
        Rule::References { .. } if has_ids => {
            if let Some(reference) = planned_reference(plan, table, columns, &clause.rule) {
                let key = Sqlite.foreign_key(plan, &plan.twin_reference(reference));
                return Some(format!("{name}{key}{}", reference.clauses));
            }

            // This foreign key is on an old id column, but points to a column that is not being
            // migrated. It stays as long as the old column exists.
            if form != Form::Both {
                None
            } else if is_column_clause {
                let columns = Sqlite.quote_all(columns);
                Some(format!("{name}FOREIGN KEY ({columns}) {}", without_name(clause)))
            } else {
                Some(clause.text.clone())
            }
        }
        // `carrier_column` handles the other clauses of a column.
        _ if is_column_clause => None,
        _ => kept_clause(plan, table, clause, form),
    }
}

/// The clause ON CONFLICT, if there is one.
fn conflict_clause(clause: &Clause) -> String {
    clause.conflict.as_ref().map(|what| format!(" ON CONFLICT {what}")).unwrap_or_default()
}

/// The text of a clause without its name.
fn without_name(clause: &Clause) -> &str {
    // Skip `CONSTRAINT name`.
    let skipped = if clause.name.is_some() { 2 } else { 0 };
    tokens(&clause.text).get(skipped).map_or("", |first| &clause.text[first.start..])
}

/// Finds the plan's foreign key that matches a REFERENCES clause in a table's definition.
fn planned_reference<'a>(
    plan: &'a Plan,
    table: usize,
    columns: &[String],
    rule: &Rule,
) -> Option<&'a Reference> {
    let Rule::References { table: to, columns: to_columns, .. } = rule else { return None };
    plan.references.iter().find(|reference| {
        reference.table == table
            && same_names(&reference.columns, columns)
            && plan.tables[reference.to].name.eq_ignore_ascii_case(to)
            && (to_columns.is_empty() || same_names(&reference.to_columns, to_columns))
    })
}

/// Returns the columns to copy into the recreated table. These are the columns that the old and the
/// new table share, except for generated columns. The list also includes `rowid`, unless one of the
/// columns is an alias of the rowid.
pub(super) fn copied_columns(plan: &Plan, table: usize, form: Form) -> Result<Vec<String>, Error> {
    let original = definition(plan, table)?;
    let mut columns = Vec::new();
    for column in original.columns() {
        let computed = column.clauses.iter().any(|clause| clause.rule == Rule::Generated);
        let is_dropped = form == Form::New && find_carrier(plan, table, &column.name).is_some();
        if !computed && !is_dropped {
            columns.push(Sqlite.quote(&column.name));
        }
    }
    columns.extend(plan.carriers_of(table).map(|carrier| Sqlite.quote(&carrier.new)));

    // A key that was the rowid stays so, unless it has moved to the new ids.
    let key_is_rowid = match plan.tables[table].key.as_slice() {
        [key] if key.is_identity() => {
            form == Form::Original || find_carrier(plan, table, &key.name).is_none()
        }
        _ => false,
    };
    if !key_is_rowid && !keeps_rowid(plan, table, form) {
        columns.push("rowid".into());
    }
    Ok(columns)
}
