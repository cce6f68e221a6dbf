//! The text of a client library's error.

use std::error::Error;

/// Returns an error's message for users.
///
/// sqlx appends `at line 331` to an error of PostgreSQL. That is a line of the server's own source
/// code, but a reader would look for it in a statement or a file.
#[must_use]
pub fn message_of(error: &(dyn Error + 'static)) -> String {
    let text = error.to_string();
    let suffix = source_line(error).map(|line| format!(" at line {line}"));
    suffix.and_then(|suffix| text.strip_suffix(&suffix)).unwrap_or(&text).into()
}

#[cfg(feature = "postgres")]
fn source_line(error: &(dyn Error + 'static)) -> Option<usize> {
    let error = error.downcast_ref::<sqlx::Error>()?.as_database_error()?;
    error.try_downcast_ref::<sqlx::postgres::PgDatabaseError>()?.line()
}

#[cfg(not(feature = "postgres"))]
const fn source_line(_: &(dyn Error + 'static)) -> Option<usize> {
    None
}
