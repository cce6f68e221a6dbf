//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

mod bench;
#[cfg(target_os = "linux")] // uses user namespaces
mod chroot;
mod command;
#[cfg(target_os = "linux")] // uses mount namespaces
mod copies;
mod decoded;
mod doubts;
#[cfg(all(feature = "migrate", feature = "stores", feature = "serve"))]
mod every_tool;
mod exports;
mod fast_columns;
#[cfg(all(unix, feature = "stores"))]
mod first_advice;
mod first_start;
// These tests use signals, pseudo-terminals and Unix servers.
#[cfg(all(unix, feature = "stores", feature = "serve"))]
mod fleet_changes;
#[cfg(all(not(unix), feature = "stores", feature = "serve"))]
#[allow(dead_code, unused_imports, reason = "`every_tool` needs only a part")]
mod fleet_changes {
    pub(crate) mod machine;
}
mod guesses;
mod input;
#[cfg(all(feature = "stores", feature = "serve"))]
mod lent_sequences;
mod lookalikes;
#[cfg(feature = "migrate")]
mod migrate;
#[cfg(feature = "migrate")]
mod migrate_killed;
#[cfg(all(unix, feature = "migrate"))] // the rig starts servers only on Unix
mod migrate_proxied;
mod namespaces;
#[cfg(unix)] // uses signals and libfaketime
mod never_twice;
mod other_layouts;
mod pages;
#[cfg(unix)] // tests POSIX's rules for pipes
mod pipes;
mod plan;
mod program;
mod public;
mod range;
#[cfg(all(unix, feature = "stores", feature = "serve"))]
mod recoveries;
mod refusals;
mod released;
mod rows;
mod schemes;
#[cfg(feature = "stores")]
mod sequence;
mod settings;
#[cfg(unix)]
#[allow(dead_code, reason = "only the torture uses the rest")]
#[path = "../../src/commands/torture/skew.rs"]
mod skew;
mod sql;
mod sql_times;
#[cfg(unix)] // tests modes, limits and redirections in `sh`
mod state_folder;
#[cfg(all(target_os = "linux", feature = "stores", feature = "serve"))] // uses mount namespaces
mod store_access;
#[cfg(feature = "stores")]
mod store_check;
mod suggestions;
mod times;
#[cfg(unix)] // the subcommand exists only there
mod torture;
mod vectors;
mod verify;
mod width;
mod wrong_results;
