//! Inspects the values stored in a plan's tables, since SQLite does not enforce declared types.

use serde::Deserialize;

use super::parser::parse;
use super::{Dialect, Sqlite, table};
use crate::Error;
use crate::check::TIMES;
use crate::plural;
use crate::schema::{Column, Finding, Kind, Order, Plan, ROOT, Table};
use crate::session::Session;

/// Adds each table's size and the kinds of its values to the plan, and checks that the tables can
/// be migrated.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for (number, table) in plan.tables.iter().enumerate() {
        check_definition(session, plan, number).await?;
        check_rowid(session, table).await?;
    }
    for table in &mut plan.tables {
        read_size(session, table).await?;
    }

    let kind = kind_of_ids(session, plan).await?;
    for carrier in &mut plan.carriers {
        carrier.column.kind = kind;
    }
    record_key_kinds(session, plan).await?;
    check_times(session, plan).await?;
    check_other_references(session, plan).await?;

    read_encoding(session, plan).await?;
    if plan.sqlite.is_utf16 && plan.target.is_uuid() {
        let what = "the database is in UTF-16, where the triggers need unhex(): upgrade every app \
            to SQLite 3.41 or later before the phase expanded";
        plan.findings.push(Finding::care(what));
    }
    check_journal(session, plan).await
}

/// Records whether the database stores text in UTF-16.
pub(super) async fn read_encoding(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    // The cast yields the bytes of the database's encoding, and a letter has two in UTF-16.
    let bytes =
        session.number("SELECT length(CAST('a' AS BLOB)) FROM sqlite_schema LIMIT 1", &[]).await?;
    plan.sqlite.is_utf16 = bytes == 2;
    Ok(())
}

/// Adds findings about broken references from the plan's tables to other tables. The migration does
/// not change these references, but they would still make it fail: the step that copies a table
/// checks all of the table's foreign keys.
async fn check_other_references(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    #[derive(Deserialize)]
    struct Dangling {
        count: i64,
        parent: String,
    }

    // If the old key stays, no table is copied.
    if plan.keep_key {
        return Ok(());
    }

    let query = "SELECT count(*) AS count, parent FROM pragma_foreign_key_check(?) GROUP BY parent";
    for (number, Table { name, .. }) in plan.tables.iter().enumerate() {
        for Dangling { count, parent: to } in
            session.rows_as(query, &[name.as_str().into()]).await?
        {
            let mut planned = plan.references.iter().filter(|reference| reference.table == number);
            if !planned.any(|reference| plan.tables[reference.to].name.eq_ignore_ascii_case(&to)) {
                plan.findings.push(Finding::care(format!(
                    "{rows} of {name} {refer} to no row of {to}: clear these references, or delete \
                     the rows, before the phase swapped",
                    rows = plural::rows(count),
                    refer = plural::form(count, "refers", "refer")
                )));
            }
        }
    }
    Ok(())
}

/// Checks that the plan has the table's SQL, which is needed to recreate the table.
async fn check_definition(session: &mut Session, plan: &Plan, number: usize) -> Result<(), Error> {
    if table::definition(plan, number).is_ok() {
        return Ok(());
    }

    // Find out why: either the SQL does not parse, or our reading of it differs from SQLite's.
    let name = &plan.tables[number].name;
    let query = "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ?";
    let sql = session.text(query, &[name.as_str().into()]).await?.unwrap_or_default();
    parse(&sql)?;
    Err(Error::Schema(format!(
        "the definition of {name} is not understood: recreate the table with a simpler definition \
         than {sql}"
    )))
}

/// Checks that the table has a rowid, and no column that hides it.
async fn check_rowid(session: &mut Session, table: &Table) -> Result<(), Error> {
    let name = Sqlite.literal(&table.name);

    // `wr` is 1 for a table WITHOUT ROWID.
    let obstacles = format!(
        "SELECT (SELECT count(*) FROM pragma_table_list({name}) WHERE wr = 1) \
         + (SELECT count(*) FROM pragma_table_xinfo({name}) WHERE lower(name) IN ('rowid', '_rowid_', 'oid'))"
    );
    match session.number(&obstacles, &[]).await? {
        0 => Ok(()),
        _ => Err(Error::Schema(format!(
            "{} has no rowid, or a column of that name hides it; the triggers need the rowid to \
             find a row",
            table.name
        ))),
    }
}

/// Reads the number of rows and the size of a table.
async fn read_size(session: &mut Session, table: &mut Table) -> Result<(), Error> {
    let name = Sqlite.literal(&table.name);
    let quoted = Sqlite.quote(&table.name);
    table.rows = session.number(&format!("SELECT count(*) FROM {quoted}"), &[]).await?;

    let bytes = format!(
        "SELECT sum(pgsize) FROM dbstat WHERE aggregate = TRUE AND name IN \
         (SELECT name FROM sqlite_schema WHERE tbl_name = {name})"
    );
    table.bytes = session.number(&bytes, &[]).await?;
    Ok(())
}

/// The kind of the stored ids. They must all be of one kind.
async fn kind_of_ids(session: &mut Session, plan: &Plan) -> Result<Kind, Error> {
    #[derive(Deserialize)]
    struct Stored {
        storage_class: String,
        blob_length: Option<i64>,
    }

    let key = Sqlite.quote(&plan.key().column.name);
    let root = Sqlite.table(plan, ROOT);
    let stored = format!(
        "SELECT DISTINCT typeof({key}) AS storage_class, \
         CASE typeof({key}) WHEN 'blob' THEN length({key}) END AS blob_length FROM {root}"
    );

    Ok(match session.rows_as::<Stored>(&stored, &[]).await?.as_slice() {
        [] => plan.key().column.kind,
        [only] if only.storage_class == "integer" => Kind::Integer,
        [only] if only.storage_class == "text" => Kind::Text,
        [only] if only.blob_length == Some(16) => Kind::Bytes,
        _ => {
            return Err(Error::Schema(format!(
                "ids of {} have mixed types, or NULL values, or blobs that are not 16 bytes long: \
                 correct them first",
                plan.root().name
            )));
        }
    })
}

/// Adds a finding if readers and writers wait for each other in this journal mode.
async fn check_journal(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let mode = session.texts("PRAGMA journal_mode").await?.concat();
    if mode != "wal" {
        plan.findings.push(Finding::care(format!(
            "the journal mode is {mode}, in which readers and writers wait for each other: set \
             PRAGMA journal_mode = WAL"
        )));
    }
    Ok(())
}

/// Returns the kind of the values that a column really holds, or `None` unless they are all
/// integers, all text or all blobs.
///
/// The backfill stores the bounds of each chunk as text, and must later convert them back to
/// exactly the same values. That is not possible for NULL, for REAL values, or for a column with
/// mixed types.
async fn stored_kind(
    session: &mut Session,
    table: &str,
    column: &Column,
) -> Result<Option<Kind>, Error> {
    let name = Sqlite.quote(&column.name);
    let query = format!("SELECT DISTINCT typeof({name}) FROM {}", Sqlite.quote(table));
    Ok(match session.texts(&query).await?.as_slice() {
        [] => Some(column.kind),
        [kind] if kind == "integer" => Some(Kind::Integer),
        [kind] if kind == "text" => Some(Kind::Text),
        [kind] if kind == "blob" => Some(Kind::Bytes),
        _ => None,
    })
}

/// Sets the kind of each key column from its stored values. If the values have no single usable
/// kind, the backfill uses the rowid instead of that key.
async fn record_key_kinds(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in &mut plan.tables {
        let mut is_usable = true;
        for column in &mut table.key {
            match stored_kind(session, &table.name, column).await? {
                Some(kind) => column.kind = kind,
                None => is_usable = false,
            }
        }
        if !is_usable {
            table.key.clear();
        }
    }
    Ok(())
}

/// Sets the kind of the creation time column from the values that it holds.
///
/// The backfill splits the table into chunks at values of this column, and stores those bounds as
/// text. Returns an error where that does not work:
///
/// - The column has REAL values, which cannot be converted back from text exactly.
/// - The column has mixed types and no type affinity. SQLite then converts nothing when it compares
///   a value with a bound, so the backfill would miss rows.
async fn record_kind_of_times(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    #[derive(Deserialize)]
    struct Reals {
        real_count: i64,
        real_example: Option<String>,
    }

    let root = plan.root().name.clone();
    let Order::Time { column, .. } = &mut plan.order else { return Ok(()) };
    let name = &column.name;
    let quoted = Sqlite.quote(&column.name);

    let query = format!(
        "SELECT count(*) AS real_count, min({quoted}) AS real_example FROM {} WHERE typeof({quoted}) = 'real'",
        Sqlite.quote(&root)
    );
    if let Some(Reals { real_count, real_example: Some(example) }) =
        session.row_as(&query, &[]).await?
    {
        return Err(Error::Schema(format!(
            "{name} of {root} is of type REAL in {rows} (for example {example}), but the backfill cannot \
             split a table at REAL values: store whole seconds or milliseconds in a column of type \
             INTEGER, or choose another column",
            rows = plural::rows(real_count)
        )));
    }

    column.kind = match stored_kind(session, &root, column).await? {
        Some(kind) => kind,
        // A BLOB or untyped column has no type affinity, so SQLite converts none of its values.
        None if column.kind == Kind::Bytes => {
            return Err(Error::Schema(format!(
                "{name} of {root} holds values of several types, or NULL, and has no type affinity \
                 that would convert them: correct them first, or choose another column"
            )));
        }

        // The values are mixed, but the column's affinity converts a bound that is given as text.
        None => Kind::Other,
    };
    Ok(())
}

/// Adds a finding if creation times are strings in different formats or with different offsets from
/// UTC, which would not sort by time.
async fn check_times(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    record_kind_of_times(session, plan).await?;
    let Order::Time { column, .. } = &plan.order else { return Ok(()) };
    let name = column.name.clone();
    let column = Sqlite.quote(&column.name);
    let root = Sqlite.table(plan, ROOT);

    // Tell formats apart by their type, and by the character between the date and the time. Their
    // lengths may differ: Django omits a fraction of zero, and such times still sort correctly.
    let formats = format!(
        "SELECT max(count(DISTINCT typeof({column})), count(DISTINCT CASE typeof({column}) WHEN 'text' \
         THEN nullif(substr({column}, 11, 1), '') END)) FROM {root}"
    );
    let formats = session.number(&formats, &[]).await?;
    if formats > 1 {
        plan.findings.push(Finding::stop(TIMES, format!(
            "{name} has {formats} formats, so its text does not sort by time: convert all values to \
             one format"
        )));
    }

    let offsets = format!(
        "SELECT count(DISTINCT substr({column}, -6)) FROM {root} WHERE {column} GLOB '*[+-][0-9][0-9]:[0-9][0-9]'"
    );
    let offsets = session.number(&offsets, &[]).await?;
    if offsets > 1 {
        plan.findings.push(Finding::stop(TIMES, format!(
            "{name} has {offsets} offsets from UTC, so its text does not sort by time: convert all \
             values to UTC, or new ids will be out of order by up to the difference"
        )));
    }
    Ok(())
}
