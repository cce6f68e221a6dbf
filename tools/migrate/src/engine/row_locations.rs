//! Splits a table that has no key into chunks, using the physical location of its rows.
//!
//! If a row moves during the backfill, two chunks may see it, which is harmless. It is also
//! possible that no chunk sees it. Such rows are filled after all chunks are done.

use crate::schema::Column;

pub(crate) trait RowLocations: Sync {
    /// Returns the pseudo-column that holds a row's location, such as PostgreSQL's `ctid`.
    fn column(&self) -> Column;

    /// Returns a query that lists the end of each chunk in order. A chunk has about `chunk_rows`
    /// rows.
    fn chunk_ends(&self, table: &str, chunk_rows: i64) -> String;
}
