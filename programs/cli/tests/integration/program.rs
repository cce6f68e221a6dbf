//! Starts the command. Every test does so here, so that none sees the user's settings.

use std::process::Command;

use idgen_rig::isolated;

pub(crate) const PATH: &str = env!("CARGO_BIN_EXE_idgen");

/// The command, for a test that handles the process itself.
pub(crate) fn process() -> Command {
    isolated(PATH)
}

/// The command, with input and assertions.
pub(crate) fn command() -> assert_cmd::Command {
    process().into()
}

/// A script for `sh`, in which `$0` is the command.
#[cfg(unix)]
pub(crate) fn shell(script: &str) -> assert_cmd::Command {
    let mut shell = isolated("sh");
    shell.args(["-c", script, PATH]);
    shell.into()
}
