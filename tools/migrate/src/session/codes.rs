//! Classifies database errors by each engine's own error codes.

use sqlx::error::DatabaseError;

use super::Engine;
use super::driver::{Codes, ErrorPattern, Facts};
use crate::Error;

/// The facts of every engine that was built in.
static ENGINES: &[&Facts] = &[
    #[cfg(feature = "postgres")]
    &super::postgres::FACTS,
    #[cfg(feature = "mysql")]
    &super::mysql::FACTS,
    #[cfg(feature = "sqlite")]
    &super::sqlite::FACTS,
];

impl Engine {
    /// Like [`Error::is_retryable`], for an error from the app's own driver.
    ///
    /// `code` is the SQLSTATE on PostgreSQL, the error's number on MariaDB and MySQL, and the result
    /// code on SQLite. The answer is `false` if the engine's Cargo feature is off.
    #[must_use]
    pub fn is_retryable(self, code: &str, message: &str) -> bool {
        let Some(facts) = ENGINES.iter().find(|facts| facts.engine == self) else { return false };
        matches(facts.codes.lock_timeout, code, message)
            || matches(facts.codes.conflict, code, message)
    }
}

impl Error {
    /// Whether a wait for a lock timed out.
    #[must_use]
    pub fn is_lock_timeout(&self) -> bool {
        self.is_one_of(|codes| codes.lock_timeout)
    }

    /// Whether a retry may succeed.
    ///
    /// This is true after a lock timeout, a deadlock or a serialization failure. On MariaDB, it is
    /// also true if a prepared statement failed because a trigger was created after it was
    /// prepared, or if a table was rebuilt after the transaction took its snapshot.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        self.is_lock_timeout() || self.is_one_of(|codes| codes.conflict)
    }

    /// Whether the connection is gone.
    #[must_use]
    pub fn is_connection_lost(&self) -> bool {
        let Self::Database { source, .. } = self else { return false };
        matches!(source, sqlx::Error::Io(_) | sqlx::Error::Tls(_) | sqlx::Error::WorkerCrashed)
            || self.is_one_of(|codes| codes.disconnected)
    }

    /// Whether a table is not there.
    pub(crate) fn is_no_table(&self) -> bool {
        self.is_one_of(|codes| codes.no_table)
    }

    /// Whether a literal is not a valid value of its type.
    pub(crate) fn is_invalid_text(&self) -> bool {
        self.is_one_of(|codes| codes.invalid_text)
    }

    /// Whether the server failed to read a table's triggers and cached that failure. Every
    /// statement on the table then fails until the triggers are recreated or the tables are
    /// flushed.
    pub(crate) fn is_of_broken_triggers(&self) -> bool {
        self.is_one_of(|codes| codes.broken_triggers)
    }

    /// Whether the error has one of these engine-specific codes.
    pub(crate) fn has_code(&self, codes: &[&str]) -> bool {
        self.code().is_some_and(|(.., code)| codes.contains(&code.as_str()))
    }

    fn is_one_of(&self, patterns: fn(&'static Codes) -> &'static [ErrorPattern]) -> bool {
        let Some((codes, error, found)) = self.code() else { return false };
        matches(patterns(codes), &found, error.message())
    }

    /// Returns the engine's table of error codes, the database's error, and that error's code.
    fn code(&self) -> Option<(&'static Codes, &dyn DatabaseError, String)> {
        let Self::Database { source, .. } = self else { return None };
        let error = source.as_database_error()?;
        ENGINES.iter().find_map(|facts| Some((&facts.codes, error, (facts.codes.code)(error)?)))
    }
}

fn matches(patterns: &[ErrorPattern], found: &str, message: &str) -> bool {
    patterns.iter().any(|(code, text)| found == *code && message.contains(text))
}

#[cfg(all(test, feature = "postgres", feature = "mysql", feature = "sqlite"))]
mod tests {
    use super::*;

    #[test]
    fn an_error_of_the_app_is_retryable_by_the_codes_of_its_engine() {
        assert!(Engine::Postgres.is_retryable("40P01", "deadlock detected"));
        assert!(Engine::Sqlite.is_retryable("5", "database is locked"));
        assert!(!Engine::MariaDb.is_retryable("5", "out of memory"));
        assert!(Engine::MariaDb.is_retryable("1146", "Table 'idgen_migrate_lanes' doesn't exist"));
        assert!(!Engine::MariaDb.is_retryable("1146", "Table 'orders' doesn't exist"));
    }
}
