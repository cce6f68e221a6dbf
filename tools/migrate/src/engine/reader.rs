//! The trait through which an engine reads a database's schema and reports problems in it.

use futures_util::future::BoxFuture;

use crate::Error;
use crate::schema::{Catalog, Plan};
use crate::session::Session;

/// Marks an object among `Method::dependents` that must be replaced, because dropping it would
/// lose or reveal rows, or allow duplicates. Its description includes the way out.
pub(crate) const SAFEGUARD: &str = "safeguard";

/// The future result of a query.
pub(crate) type Answer<'a, T> = BoxFuture<'a, Result<T, Error>>;

/// Reads a database's schema.
pub(crate) trait Reader {
    /// Reads all tables that a session sees.
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog>;

    /// Lists the app's objects that depend on the primary key constraints, which the migration
    /// replaces. `new` selects the constraints: those on the new columns if true, and those on the
    /// old columns if false.
    fn key_dependents<'a>(
        &self,
        _session: &'a mut Session,
        _plan: &'a Plan,
        _new: bool,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Lists the app's objects that prevent dropping the new columns.
    fn new_dependents<'a>(
        &self,
        _session: &'a mut Session,
        _plan: &'a Plan,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// A message for each stored program that would fail once the new columns exist.
    fn column_counts<'a>(
        &self,
        _session: &'a mut Session,
        _plan: &'a Plan,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}

/// Runs a query that lists objects for `Method::dependents`, and removes duplicates from the
/// result.
pub(super) async fn dependents(
    session: &mut Session,
    query: &str,
) -> Result<Vec<(String, String)>, Error> {
    let mut found = Vec::new();
    for row in session.rows(query, &[]).await? {
        found.push((row.text(0)?, row.text(1)?));
    }
    found.sort();
    found.dedup();
    Ok(found)
}
