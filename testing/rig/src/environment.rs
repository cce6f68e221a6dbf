//! Keeps the user's settings and the time of day out of a test's result.

use std::env;
use std::ffi::OsStr;
use std::process::Command;

use idgen_core::clock::{Clock, SystemClock};
use tempfile::TempDir;

const SETTINGS: &str = include_str!("../settings.txt");

thread_local! {
    /// Each test has a thread of its own, so no test finds the records of another.
    static STATE: TempDir = tempfile::tempdir().unwrap();
}

/// Returns a command that sees none of the user's settings. It shares its state folder with the other
/// commands of the calling thread.
pub fn isolated(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in env::vars_os().filter(|(name, _)| is_setting(&name.to_string_lossy())) {
        command.env_remove(name);
    }
    STATE.with(|folder| command.env("IDGEN_STATE", folder.path()));
    command.env("IDGEN_STORE", "this-machine");
    command
}

/// The name of a time zone in which it is about noon, so that no day ends during a test.
pub fn zone_at_noon() -> String {
    let hour = SystemClock.wall().as_nanos() / 3_600_000_000_000 % 24;
    // These names count the hours by which the zone is behind UTC.
    format!("Etc/GMT{:+}", hour - 12)
}

fn is_setting(name: &str) -> bool {
    let mut exceptions = SETTINGS.lines().filter_map(|line| line.strip_prefix('!'));
    SETTINGS.lines().any(|start| name.starts_with(start))
        && !exceptions.any(|start| name.starts_with(start))
}
