//! Tests migrations on real databases under load, including crashes, races and rollbacks.
//!
//! Tests that need a server are ignored by default; `scripts/test migrate schemas` starts PostgreSQL
//! and MariaDB for them, and `scripts/test mysql` runs the tests named `mariadb` on MySQL.
//! SQLite is built in. IDGEN_TEST_MIGRATE_ROWS sets the number of rows in the
//! test table `customers`.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test ends where it fails")]

mod acting;
mod actor;
mod adopted;
mod advice;
mod afterwards;
mod altered;
mod answered;
mod between;
mod cascades;
mod clocks;
mod connections;
mod conversion;
mod copied;
mod counter;
mod course;
mod crashes;
mod created;
mod damaged;
mod declared;
mod defaults;
mod deletions;
mod dependents;
mod domains;
mod dotted;
mod drift;
mod dump;
mod early;
mod early_findings;
mod empty;
mod ending;
mod fast_clock;
mod gates;
mod inserts;
mod instances;
mod kept;
mod keyless;
mod keys;
mod lanes;
mod linked;
mod load;
mod locked;
mod locks;
mod logical;
mod mariadb;
mod mint;
mod mysql;
mod names;
mod obstacles;
mod old_apps;
mod orms;
mod outlying;
mod overlap;
mod partitions;
mod polymorphic;
#[cfg(unix)]
mod pooled;
mod programs;
mod progress_reports;
mod races;
mod record;
mod recreated;
mod references;
mod rehearsal;
mod rekeyed;
mod released;
mod renamed;
mod repair;
mod rights;
mod rollback;
mod rowid;
mod saved;
mod segments;
mod server;
#[cfg(unix)]
mod server_defaults;
mod settings;
mod several;
mod shop;
mod silence;
mod snapshots;
mod sqlite;
mod status;
mod storage;
mod text_references;
mod trial;
mod triggers;
mod turns;
mod twins;
mod unlinked;
mod unusual_schemas;
mod unusual_sqlite;
mod upserts;
mod views;
mod widening;

/// After this time a test counts as hanging, even on a loaded machine.
const HANGING: std::time::Duration = std::time::Duration::from_secs(600);

/// Makes a test of each function for each engine, to be run only in thorough mode.
#[macro_export]
macro_rules! thorough {
    ($($check:ident),+) => {
        mod thorough {
            $(mod $check {
                use idgen_migrate::session::Engine;

                #[tokio::test(flavor = "multi_thread")]
                #[ignore = "long: scripts/test --thorough migrate"]
                async fn postgres() {
                    super::super::$check(Engine::Postgres).await;
                }

                #[tokio::test(flavor = "multi_thread")]
                #[ignore = "long: scripts/test --thorough migrate"]
                async fn mariadb() {
                    super::super::$check(Engine::MariaDb).await;
                }

                #[tokio::test(flavor = "multi_thread")]
                #[ignore = "long: scripts/test --thorough migrate"]
                async fn sqlite() {
                    super::super::$check(Engine::Sqlite).await;
                }
            })+
        }
    };
}

/// Makes a test of each function for each engine. Tests that need a server are ignored by default.
/// The step `migrate` runs them, unless the list begins with `schemas:`. An attribute before a name
/// applies to its test on SQLite.
#[macro_export]
macro_rules! every_engine {
    (schemas: $($checks:tt)+) => {
        $crate::every_engine!(
            ["needs a PostgreSQL: scripts/test schemas", "needs a MariaDB: scripts/test schemas"]
            $($checks)+
        );
    };
    ([$postgres:literal, $mariadb:literal] $($(#[$on_sqlite:meta])? $check:ident),+) => {
        mod postgres {
            $(#[tokio::test(flavor = "multi_thread")]
            #[ignore = $postgres]
            async fn $check() {
                super::$check(idgen_migrate::session::Engine::Postgres).await;
            })+
        }

        mod mariadb {
            $(#[tokio::test(flavor = "multi_thread")]
            #[ignore = $mariadb]
            async fn $check() {
                super::$check(idgen_migrate::session::Engine::MariaDb).await;
            })+
        }

        mod sqlite {
            $(#[tokio::test(flavor = "multi_thread")]
            $(#[$on_sqlite])?
            async fn $check() {
                super::$check(idgen_migrate::session::Engine::Sqlite).await;
            })+
        }
    };
    ($($checks:tt)+) => {
        $crate::every_engine!(
            ["needs a PostgreSQL: scripts/test migrate", "needs a MariaDB: scripts/test migrate"]
            $($checks)+
        );
    };
}
