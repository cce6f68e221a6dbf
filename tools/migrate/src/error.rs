//! The errors of a migration. Their messages tell the operator how to continue.

use std::time::Duration;

use idgen_connect::message_of;
use idgen_support::escape::escaped;
#[cfg(feature = "mysql")]
use sqlx::mysql::MySqlDatabaseError;

use crate::plural::counted_as;
use crate::target::TargetError;
use crate::{Obstacle, Phase};

/// Why a migration could not do what it was asked to do.
///
/// Messages escape control characters, so that names from a database are safe in a log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The database refused a statement, or could not be reached.
    #[error("{}: {}{}", escaped(.doing), escaped(&message_of(.source)), way_out(.source))]
    Database {
        /// What the migration was doing.
        doing: String,
        /// The driver's error.
        source: sqlx::Error,
    },
    /// The address does not name an engine that this build supports.
    #[error(
        "'{}' is not a supported database address; use postgres://, mysql:// or sqlite:PATH",
        escaped(.address)
    )]
    Address {
        /// The address, without its password.
        address: String,
    },
    /// The server is a MySQL before version 8.4.
    #[error(
        "the server has version {version}, which is too old for a migration; use MySQL 8.4 or \
         MariaDB 10.6, or a later version"
    )]
    Server {
        /// The version that the server reports.
        version: String,
    },
    /// The schema, or the rows in it, cannot be migrated as they are.
    #[error("{}", escaped(.0))]
    Schema(String),
    /// There is no migration of this name.
    #[error(
        "there is no migration '{}' in this database; `idgen migrate prepare` begins one, and \
         `idgen migrate status` lists them",
        escaped(.name)
    )]
    Unknown {
        /// The name.
        name: String,
    },
    /// There is a migration of this name already.
    #[error(
        "the migration '{}' already exists, in phase {phase}; continue it, or {}forget it",
        escaped(.name),
        if *.phase == Phase::Planned { "" } else { "roll it back to planned and " }
    )]
    Exists {
        /// The migration's name.
        name: String,
        /// The phase of that migration.
        phase: Phase,
    },
    /// Another migration changes the same columns.
    #[error(
        "{} also changed by the migration {}, which is in phase {phase}; finish that migration \
         first, or roll it back and forget it",
        escaped(.what), escaped(.name)
    )]
    Shared {
        /// The start of the message: the object that both migrations would change, and a verb. For
        /// example, "the table orders is".
        what: String,
        /// The name of the other migration.
        name: String,
        /// The phase of the other migration.
        phase: Phase,
    },
    /// Another operator has changed the migration's state since this operator read it.
    #[error(
        "the migration '{}' is no longer at version {version}: another operator has changed it; \
         read its status and decide again",
        escaped(.name)
    )]
    Moved {
        /// The migration's name.
        name: String,
        /// The version that this operator saw.
        version: i64,
    },
    /// Another operator is working on the migration.
    #[error(
        "another operator is working on '{}' ({}); wait until that operator has finished",
        escaped(.name), escaped(.holder)
    )]
    Busy {
        /// The migration's name.
        name: String,
        /// The process or connection of that operator.
        holder: String,
    },
    /// A check has failed, so the requested phase or stage cannot be entered.
    #[error("the gate of {into} is closed: {}", escaped(.reasons))]
    Gate {
        /// The phase or stage that the operator wanted to enter.
        into: &'static str,
        /// The checks that have failed.
        reasons: String,
        /// The same, object by object.
        obstacles: Vec<Obstacle>,
    },
    /// The operator tried to accept a finding or a check that does not exist.
    #[error(
        "'{}' is not the name of a finding or a check; the names are {known}",
        escaped(.name)
    )]
    NoCheck {
        /// The name that the operator gave.
        name: String,
        /// The names that exist.
        known: String,
    },
    /// A step did not get its lock.
    #[error(
        "the step '{}' did not get its lock in {} (up to {longest:?} each, {in_all:?} in total): \
         {}; end the transactions that hold the lock, or try again under less load",
        escaped(.step), counted_as(.attempts, "attempt", "attempts"), escaped(.holders)
    )]
    Locked {
        /// The title of the step.
        step: String,
        /// The number of attempts.
        attempts: u32,
        /// The longest wait of one attempt.
        longest: Duration,
        /// The time that all attempts took together.
        in_all: Duration,
        /// The transactions that might be holding the lock, according to the database.
        holders: String,
    },
    /// Transactions that began before the end of the backfill are still open.
    #[error(
        "timed out waiting for {} that began before the end of the backfill ({}); end each such \
         transaction, or wait longer",
        counted_as(.count, "transaction", "transactions"), escaped(.who)
    )]
    OldSnapshots {
        /// The number of old transactions that are still open.
        count: usize,
        /// The transactions, as the database describes them.
        who: String,
    },
    /// A replica did not catch up.
    #[error(
        "replica {} lags {lag:?} behind after a wait of {waited:?}, but the limit is {most:?}; \
         repair or remove the replica, or raise the limit, and advance again",
        escaped(.replica)
    )]
    Lags {
        /// The replica's name, as the server knows it.
        replica: String,
        /// How far the replica lags behind.
        lag: Duration,
        /// The greatest lag that is allowed.
        most: Duration,
        /// How long the backfill has waited for the replica.
        waited: Duration,
    },
    /// There is no next phase or stage to advance to, or no previous one to roll back to.
    #[error("there is no way {} from {from}", direction(.way))]
    NoWay {
        /// The direction: `on` or `back`.
        way: &'static str,
        /// The current phase or stage.
        from: &'static str,
    },
    /// An unfinished advance or rollback must be finished first.
    #[error(
        "'{}' was interrupted during its steps to {to}; {way} to finish these steps first",
        escaped(.name)
    )]
    UnderWay {
        /// The migration's name.
        name: String,
        /// The target phase of the unfinished steps.
        to: Phase,
        /// What the operator has to do to finish the steps.
        way: &'static str,
    },
    /// The new ids cannot be made.
    #[error(transparent)]
    Target(#[from] TargetError),
    /// The migration's record in the database is damaged or inconsistent.
    #[error("the record of the migration cannot be used: {}", escaped(.0))]
    Kept(String),
    /// A test stopped the migration.
    #[cfg(feature = "failpoints")]
    #[error("stopped at the failpoint '{0}'")]
    Failpoint(String),
}

/// Returns advice to append to a database error whose message does not say how to fix it.
fn way_out(source: &sqlx::Error) -> &'static str {
    match source.as_database_error() {
        // MySQL adds or drops a table's columns instantly only 64 times, or 255 times from 9.1 on.
        #[cfg(feature = "mysql")]
        Some(error) if error.try_downcast_ref().map(MySqlDatabaseError::number) == Some(4092) => {
            " Copy the table online with `ALTER TABLE NAME FORCE, ALGORITHM=INPLACE, LOCK=NONE`, \
             and run this command again"
        }
        // The server cannot compare a declared reference with the key.
        #[cfg(feature = "mysql")]
        Some(error) if error.try_downcast_ref().map(MySqlDatabaseError::number) == Some(1267) => {
            "; give the reference the collation of the key with `ALTER TABLE … MODIFY`, and run this \
             command again"
        }
        #[cfg(any(feature = "postgres", feature = "mysql"))]
        Some(_) => idgen_connect::read_only_advice(source).unwrap_or_default(),
        _ => "",
    }
}

/// Words the direction of `Error::NoWay` for its message: `on` becomes "forward".
fn direction(way: &str) -> &str {
    if way == "on" { "forward" } else { way }
}

impl Error {
    pub(crate) fn database(doing: impl Into<String>) -> impl FnOnce(sqlx::Error) -> Self {
        let doing = doing.into();
        move |source| Self::Database { doing, source }
    }

    /// Whether a test stopped the migration to simulate a crash. Callers must then skip their
    /// cleanup.
    pub(crate) fn is_failpoint(&self) -> bool {
        match self {
            #[cfg(feature = "failpoints")]
            Self::Failpoint(_) => true,
            _ => false,
        }
    }
}
