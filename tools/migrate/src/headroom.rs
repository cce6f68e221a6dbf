//! How full the integer keys of a database are, and when they will run out.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;

use crate::Error;
use crate::engine::KeyRange;
use crate::schema::{Catalog, Column, Kind, Table, TableId};
use crate::session::Session;

/// How full an integer key is, or a reference to one.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Headroom {
    /// The table's schema, if the engine has schemas.
    pub schema: Option<String>,
    /// The table's name.
    pub table: String,
    /// The column's name.
    pub column: String,
    /// The column's type, as the engine writes it.
    pub sql_type: String,
    /// For a reference, the key whose values it must hold, as `table.column`.
    pub refers_to: Option<String>,
    /// The key's last number: its greatest value, or its counter if that is further. `None` if this
    /// user may not read it.
    pub last: Option<i128>,
    /// The number at which the column runs out. That is normally the greatest one that it and its
    /// counter can hold. It is the least one if the counter counts down.
    pub greatest: i128,
    /// Where the key has begun: see [`KeyRange`].
    #[serde(skip)]
    first: i128,
    /// How fast the key grew between two readings, in numbers per second.
    pub per_second: Option<f64>,
}

impl Headroom {
    /// Reads every integer column that is a primary key or has a counter, and every foreign key that
    /// leads to one. Uses up no number, and leaves the rates unknown. The fullest column is first.
    ///
    /// # Errors
    /// If the database's schema cannot be read.
    pub async fn read(session: &mut Session) -> Result<Vec<Self>, Error> {
        let sql = session.sql();
        session.begin_reading().await?;
        let catalog = sql.catalog(session).await;
        let catalog = session.end_reading(catalog).await?;

        let entry = |table: &Table, column: &Column, refers_to, range: KeyRange| Self {
            schema: table.schema.clone(),
            table: table.name.clone(),
            column: column.name.clone(),
            sql_type: column.sql_type.clone(),
            refers_to,
            last: range.last,
            greatest: range.end,
            first: range.first,
            per_second: None,
        };

        let mut all = Vec::new();
        for (table, column) in
            catalog.all_columns().filter(|(_, column)| column.kind == Kind::Integer)
        {
            // `None` for a table that cannot be migrated, which `catalog.tables` omits.
            let id = catalog.tables.id_of(table);
            let Some(range) = read_key_range(session, &catalog, id, table, column).await? else {
                continue;
            };
            all.push(entry(table, column, None, range));

            let name = format!("{}.{}", table.name, column.name);
            let referring = id.map(|id| referring_columns(&catalog, id, &column.name));
            for (table, column) in referring.into_iter().flatten() {
                let greatest = sql.greatest(column);
                let end = if range.end < range.first { -greatest - 1 } else { greatest };
                all.push(entry(table, column, Some(name.clone()), KeyRange { end, ..range }));
            }
        }

        all.sort_by(|a, b| b.used().unwrap_or(0.0).total_cmp(&a.used().unwrap_or(0.0)));
        Ok(all)
    }

    /// Like [`read`](Self::read), on a connection of its own. Unlike a [`Session`], this works through
    /// PgBouncer's transaction mode.
    ///
    /// # Errors
    /// If the database cannot be reached, or its schema cannot be read.
    pub async fn read_at(address: &str) -> Result<Vec<Self>, Error> {
        Self::read(&mut Session::connect_to_read(address).await?).await
    }

    /// Sets the rate from a reading that was taken `ago` before this one.
    pub fn compare(&mut self, earlier: &[Self], ago: Duration) {
        let is_same = |entry: &&Self| {
            (&entry.table, &entry.column, &entry.schema, &entry.refers_to)
                == (&self.table, &self.column, &self.schema, &self.refers_to)
        };
        let before = earlier.iter().find(is_same).and_then(|entry| entry.last);

        self.per_second = match (self.last, before) {
            (Some(now), Some(before)) if !ago.is_zero() => {
                Some(((now - before) * self.direction()).max(0) as f64 / ago.as_secs_f64())
            }
            _ => None,
        };
    }

    /// The part of the key's numbers that is used. It is above 1 if a key has outgrown a
    /// reference.
    #[must_use]
    pub fn used(&self) -> Option<f64> {
        let taken = ((self.last? - self.first) * self.direction()).max(0);
        Some(taken as f64 / self.greatest.abs_diff(self.first).max(1) as f64)
    }

    /// How many numbers are left. `None` if this user may not read the key.
    #[must_use]
    pub fn left(&self) -> Option<i128> {
        Some(((self.greatest - self.last?) * self.direction()).max(0))
    }

    /// Returns 1 if the key counts up, and -1 if it counts down.
    fn direction(&self) -> i128 {
        if self.greatest < self.first { -1 } else { 1 }
    }

    /// The seconds until the column runs out at its present rate. `None` if it does not grow.
    #[must_use]
    pub fn seconds_left(&self) -> Option<f64> {
        match self.left()? {
            0 => Some(0.0),
            left => Some(left as f64 / self.per_second.filter(|rate| *rate > 0.0)?),
        }
    }
}

/// Returns the numbers that a column runs through, or `None` if the column is not a key. A
/// primary key that has a foreign key and no counter is listed as a reference instead.
async fn read_key_range(
    session: &mut Session,
    catalog: &Catalog,
    id: Option<TableId>,
    table: &Table,
    column: &Column,
) -> Result<Option<KeyRange>, Error> {
    let sql = session.sql();
    let is_primary = catalog.is_primary_key(table, column);
    if !is_primary && column.default.is_none() {
        return Ok(None);
    }

    session.begin_reading().await?;
    let negative_range = sql.negative_counter(session, table, column).await;
    if let Some(range) = session.end_reading(negative_range).await? {
        return Ok(Some(range));
    }

    session.begin_reading().await?;
    let counter_range = sql.counted(session, table, column).await;
    let counter_range = session.end_reading(counter_range).await?;

    let mut references = id.into_iter().flat_map(|id| catalog.references.of(id));
    let is_reference = references.any(|reference| reference.columns == [column.name.as_str()]);
    // Such a column is a key only if it has a counter of its own.
    if !is_primary || is_reference {
        return Ok(counter_range.map(|(last, end)| KeyRange { first: 0, last: Some(last), end }));
    }

    let name = sql.name_of(table);
    let query = format!(
        "SELECT {} FROM {name}",
        sql.read(&format!("max({})", sql.quote(&column.name)), Kind::Integer)
    );
    session.begin_reading().await?;
    let maximum = session.text(&query, &[]).await;
    let stored = match session.end_reading(maximum).await {
        // An empty table has no maximum, and SQLite lets an integer column hold other values.
        Ok(maximum) => Some(maximum.and_then(|digits| digits.parse().ok()).unwrap_or(0)),
        Err(error) if error.is_connection_lost() => return Err(error),
        // One table that this user cannot read must not hide the others.
        Err(_) => None,
    };

    let greatest = counter_range.map_or(sql.greatest(column), |(_, greatest)| greatest);
    // `None` is less than any number, so this takes whichever is known, or the greater of both.
    let last = stored.max(counter_range.map(|(last, _)| last));
    Ok(Some(KeyRange { first: 0, last, end: greatest }))
}

/// The integer columns that refer to a key, directly or through other foreign keys.
fn referring_columns<'a>(
    catalog: &'a Catalog,
    table: TableId,
    key: &str,
) -> Vec<(&'a Table, &'a Column)> {
    let mut found = catalog.with_referring(vec![(table, key.to_owned())], &[]);
    // The first entry is the key itself.
    found.remove(0);
    let tables = BTreeSet::from_iter(found.iter().map(|(id, _)| *id));
    let found = BTreeSet::from_iter(found);

    let columns =
        tables.into_iter().flat_map(|id| catalog.columns.of(id)).filter(|(id, column)| {
            column.kind == Kind::Integer && found.contains(&(*id, column.name.clone()))
        });
    columns.map(|(table, column)| (&catalog.tables[*table], column)).collect()
}
