//! Runs a test again in another process, where it acts as the program under test.

use std::env;
use std::process::Command;

pub(super) use idgen_rig::output_of;

/// Set in the copy of a test that acts as the program.
const IS_PROGRAM: &str = "IDGEN_TEST_IS_PROGRAM";

pub(super) fn is_program() -> bool {
    env::var_os(IS_PROGRAM).is_some()
}

/// The command for a copy of the calling test, in an empty environment.
pub(super) fn program() -> Command {
    let mut command = idgen_rig::rerun();
    command.env_clear().env(IS_PROGRAM, "1");

    // Without these, Windows has neither sockets nor a writable temporary folder.
    if cfg!(windows) {
        for name in ["SystemRoot", "TEMP"] {
            command.envs(env::var_os(name).map(|value| (name, value)));
        }
    }
    command
}

/// Runs `test` in a process without other tests, because it changes the state of its whole process.
pub(super) fn in_own_process(test: impl FnOnce()) {
    if is_program() {
        test();
    } else {
        output_of(&mut program());
    }
}
