//! Finds the full-text indexes that read their rows from a table of the plan, and hold its old ids.
//! Any other virtual table may hold ids too, so its columns are searched like those of an ordinary table.
//!
//! # Source
//! "External Content Tables", on SQLite's pages about FTS5 and FTS4.

use serde::Deserialize;

use super::tokens::tokens;
use super::{Dialect, Sqlite};
use crate::Error;
use crate::engine::reader::{Fate, Loss};
use crate::engine::tokens::Token;
use crate::object::Object;
use crate::schema::{Carrier, Column, Kind, Plan, Table};
use crate::session::Session;

const VIRTUAL_TABLES: &str = "SELECT name, sql FROM sqlite_schema \
    WHERE type = 'table' AND sql LIKE 'CREATE VIRTUAL%' ORDER BY name";

#[derive(Deserialize)]
struct VirtualTable {
    name: String,
    sql: String,
}

/// What a CREATE VIRTUAL TABLE says about the table that it indexes.
#[derive(Debug, Default, PartialEq)]
struct SearchIndex {
    /// The name of that table.
    content: String,
    /// The column by which the index finds a row. `None` stands for the rowid.
    rowid: Option<String>,
    columns: Vec<String>,
}

/// Describes each such index, with the statement that rebuilds it.
pub(super) async fn outdated(session: &mut Session, plan: &Plan) -> Result<Vec<Loss>, Error> {
    let mut found = Vec::new();
    for VirtualTable { name, sql } in session.rows_as(VIRTUAL_TABLES, &[]).await? {
        let Some(index) = parse(&sql) else { continue };

        // The index holds old ids if it finds its rows by them, or has them as a column.
        let is_content = |carrier: &&Carrier| {
            plan.tables[carrier.table].name.eq_ignore_ascii_case(&index.content)
        };
        let carriers = Vec::from_iter(plan.carriers.iter().filter(is_content));
        let finds_by = carriers.iter().find(|carrier| index.finds_rows_by(carrier));
        let indexed = carriers.iter().find(|carrier| index.has_column(carrier));
        let Some(carrier) = finds_by.or(indexed) else {
            continue;
        };

        let column = &carrier.column.name;
        let rebuild = format!("INSERT INTO {0} ({0}) VALUES ('rebuild')", Sqlite.quote(&name));
        let id_is_content_rowid = finds_by.is_some() && index.rowid.is_some();
        let advice = if id_is_content_rowid && plan.target.is_uuid() {
            "a UUID cannot be its content_rowid, so after the last phase create it again with another \
             integer column, and run"
        } else {
            "its searches can fail from the last phase on, so after that phase create it again on the \
             new column names, unless `idgen migrate rename` restores the old ones, and then run"
        };
        let what = format!(
            "the full-text index {name} holds the old ids in {column} of {}, and does not follow the \
             migration; {advice}: {rebuild}",
            index.content
        );
        found.push(Loss { object: Object::SearchIndex(name), fate: Fate::Outdated, what });
    }
    Ok(found)
}

/// Lists the rowid and the columns of each virtual table, unless it indexes an ordinary table.
pub(super) async fn columns_with_own_content(
    session: &mut Session,
) -> Result<Vec<(Table, Column)>, Error> {
    let views = session.texts("SELECT name FROM sqlite_schema WHERE type = 'view'").await?;

    let mut found = Vec::new();
    for VirtualTable { name, sql } in session.rows_as(VIRTUAL_TABLES, &[]).await? {
        let reads_view = |index: &SearchIndex| {
            views.iter().any(|view| view.eq_ignore_ascii_case(&index.content))
        };
        if parse(&sql).is_some_and(|index| !reads_view(&index)) {
            continue;
        }

        // This fails if only the app has the table's module. Its rowid is then reported as unread.
        let query = format!("SELECT name FROM pragma_table_info({})", Sqlite.literal(&name));
        let declared = session.texts(&query).await.unwrap_or_default();

        let table = Table::new(None, name);
        found.push((table.clone(), Column::new("rowid", "INTEGER", Kind::Integer)));
        found
            .extend(declared.iter().map(|name| (table.clone(), Column::new(name, "", Kind::Text))));
    }
    Ok(found)
}

impl SearchIndex {
    /// Whether the index identifies a row by this old column: through `content_rowid`, or because
    /// the column is the rowid.
    fn finds_rows_by(&self, Carrier { column, .. }: &Carrier) -> bool {
        match &self.rowid {
            Some(rowid) => rowid.eq_ignore_ascii_case(&column.name),
            None => column.is_identity(),
        }
    }

    fn has_column(&self, carrier: &Carrier) -> bool {
        self.columns.iter().any(|name| name.eq_ignore_ascii_case(&carrier.column.name))
    }
}

/// Returns `None` unless the table is a full-text index on the rows of another table.
fn parse(sql: &str) -> Option<SearchIndex> {
    // The statement ends `USING module (arguments)`.
    let tokens = tokens(sql);
    let using = tokens.iter().position(|token| token.is_word("USING"))?;
    let [module, _, arguments @ .., _] = &tokens[using + 1..] else { return None };
    let module = module.label()?.to_ascii_lowercase();

    let mut index = SearchIndex::default();
    for argument in arguments.split(|token| token.is_word(",")) {
        match argument {
            [key, sign, value] if sign.is_word("=") && key.is_word("content") => {
                index.content = value.label()?;
            }
            [key, sign, value] if sign.is_word("=") && key.is_word("content_rowid") => {
                index.rowid = value.label().filter(|name| !name.eq_ignore_ascii_case("rowid"));
            }
            [_, sign, ..] if sign.is_word("=") => {}
            column => index.columns.extend(column.first().and_then(Token::label)),
        }
    }

    let is_full_text = module == "fts4" || module == "fts5";
    if is_full_text && !index.content.is_empty() { Some(index) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_index_with_external_content_is_read() {
        let create = |rest| parse(&format!("CREATE VIRTUAL TABLE s USING {rest}"));
        let expected = SearchIndex {
            content: "my users".into(),
            rowid: Some("id".into()),
            columns: vec!["name".into(), "team".into()],
        };
        let options = "content = \"my users\", content_rowid='id', tokenize = 'a, b'";
        assert_eq!(create(format!("FTS5(name, [team] UNINDEXED, {options})")), Some(expected));
        for other in ["fts5(name)", "fts5(name, content='')", "rtree(id, a, b)", "dbstat"] {
            assert_eq!(create(other.into()), None, "{other}");
        }
    }
}
