//! Lists the indexes that a table has in each phase of a migration. Each index on old ids gets a
//! copy, called its *twin*, which has a new name and uses the new columns.

use super::table::{Form, find_carrier, keeps_rowid, mentions_old};
use super::tokens::tokens;
use super::{Dialect, Sqlite};
use crate::engine::tokens::{Token, replaced};
use crate::schema::{Index, Made, Plan};

/// The name of an index, and the statement that creates it.
pub(super) struct IndexSql {
    pub(super) name: String,
    pub(super) sql: String,
}

/// Returns the SQL of each index of a table. `form` selects the version of the table:
/// keyed by the old ids, keyed by the new ids with the old ones kept, or with only the new ids.
pub(super) fn indexes(plan: &Plan, table: usize, form: Form) -> Vec<String> {
    let mut all = Vec::new();
    let of_table = plan.definitions.iter().filter(|definition| definition.table == table);
    for definition in of_table.filter(|definition| definition.what == Made::Index) {
        let has_twin =
            plan.indexes.iter().any(|index| index.table == table && index.name == definition.name);
        match form {
            Form::New if has_twin => {
                all.push(twin_sql(plan, table, &definition.sql, None));
            }
            // This index uses old ids and has no copy on the new ids, so it is dropped.
            Form::New if mentions_old(plan, table, text_after_table(&definition.sql)) => {}
            _ => all.push(definition.sql.clone()),
        }
    }
    if form == Form::New {
        return all;
    }

    // While the table has both ids, it also has the migration's own indexes.
    for index in plan.indexes.iter().filter(|index| index.table == table) {
        // In this form, the table's own constraints keep both ids unique.
        if index.primary && keeps_rowid(plan, table, form) {
            continue;
        }
        if form == Form::Both && index.primary {
            // The primary key is on the new ids, so the old ones need a unique index.
            all.push(plain(plan, &plan.kept_index(index)).sql);
        } else {
            all.push(twin(plan, index).sql);
        }
    }
    all
}

/// The part of an index's SQL that follows the table name.
fn text_after_table(sql: &str) -> &str {
    let words = tokens(sql);
    let open = words.iter().find(|word| word.is_word("("));
    open.map_or("", |open| &sql[open.start..])
}

/// The name and the SQL of an index's copy on the new columns.
pub(super) fn twin(plan: &Plan, index: &Index) -> IndexSql {
    let twin = plan.twin_index(index);
    let mut definitions =
        plan.definitions.iter().filter(|definition| definition.what == Made::Index);
    match definitions.find(|original| original.table == index.table && original.name == index.name)
    {
        Some(original) => {
            let sql = twin_sql(plan, index.table, &original.sql, Some(&twin.name));
            IndexSql { name: twin.name, sql }
        }
        // The index of a constraint has no SQL of its own.
        None => plain(plan, &twin),
    }
}

/// The name and the SQL of an index that is a plain list of columns.
pub(super) fn plain(plan: &Plan, index: &Index) -> IndexSql {
    let name = Sqlite.quote(&index.name);
    let table = Sqlite.table(plan, index.table);
    let unique = if index.unique { "UNIQUE " } else { "" };
    let columns = Sqlite.quote_all(&index.columns);
    let sql = format!("CREATE {unique}INDEX {name} ON {table} ({columns})");
    IndexSql { name: index.name.clone(), sql }
}

/// Rewrites the CREATE INDEX statement `sql` to use the new id columns instead of the old ones. If
/// `name` is given, the index is also renamed.
fn twin_sql(plan: &Plan, table: usize, sql: &str, name: Option<&str>) -> String {
    let all = tokens(sql);
    // The statement begins `CREATE [UNIQUE] INDEX name ON table`.
    let name_at = all.iter().position(|token| token.is_word("INDEX")).map_or(0, |i| i + 1);
    let table_at = name_at + 2;

    replaced(sql, &all, |i| {
        if i == name_at {
            return name.map(|name| Sqlite.quote(name));
        }
        if i <= table_at {
            return None;
        }

        // SQLite reads the string in `ON t ('a')` as a column's name, and `label` accepts that too.
        let old = if is_column(&all, i) { all[i].label() } else { all[i].name() };
        find_carrier(plan, table, &old?).map(|carrier| Sqlite.quote(&carrier.new))
    })
}

/// Whether this token of an index's SQL is a plain indexed column, outside any expression.
pub(super) fn is_column(all: &[Token<'_>], i: usize) -> bool {
    let before = &all[..i];
    let count = |sign: &str| before.iter().filter(|token| token.is_word(sign)).count();
    let begins_item = before.last().is_some_and(|last| last.is_word("(") || last.is_word(","));
    let is_in_column_list = count("(") == count(")") + 1 && count("WHERE") == 0;

    let ends_item = |at: usize| {
        all.get(at).is_none_or(|next| [",", ")", "ASC", "DESC"].iter().any(|end| next.is_word(end)))
    };
    let collated = all.get(i + 1).is_some_and(|next| next.is_word("COLLATE")) && ends_item(i + 3);
    begins_item && is_in_column_list && (ends_item(i + 1) || collated)
}

/// Whether an index uses the value of `column` in an expression or in its WHERE clause, as in
/// `WHERE a > 1`. A test such as `a IS NULL` does not count.
pub(super) fn uses_value_of(sql: &str, column: &str) -> bool {
    let all = tokens(sql);
    let open = all.iter().position(|token| token.is_word("(")).unwrap_or(all.len());
    let is_null_test = |i: usize| {
        let words: Vec<_> = all[i + 1..].iter().take(3).map(|word| word.text).collect();
        let words = words.join(" ").to_ascii_uppercase();
        ["IS NULL", "IS NOT NULL", "NOTNULL", "ISNULL", "NOT NULL"]
            .iter()
            .any(|test| words.starts_with(test))
    };

    (open..all.len()).any(|i| {
        let names_column = all[i].name().is_some_and(|name| name.eq_ignore_ascii_case(column));
        names_column && !is_column(&all, i) && !is_null_test(i)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_expressions_and_conditions_use_values() {
        for (covers, expected) in [
            ("(a)", false),
            ("(b, A DESC)", false),
            ("(\"a\" COLLATE NOCASE ASC, b) WHERE b > 1", false),
            ("(a, b) WHERE a IS NOT NULL AND b = 'a'", false),
            ("('a') WHERE (a) IS NULL", true),
            ("('a') WHERE a NOTNULL", false),
            ("(lower(a))", true),
            ("(a COLLATE NOCASE || b)", true),
            ("(b, (a))", true),
            ("(b) WHERE a > 1", true),
            ("(b) WHERE b = 1 AND (a)", true),
            ("(b) WHERE b = 'a'", false),
        ] {
            assert_eq!(
                uses_value_of(&format!("CREATE UNIQUE INDEX a ON a {covers}"), "a"),
                expected,
                "{covers}"
            );
        }
    }
}
