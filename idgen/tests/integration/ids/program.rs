//! Runs a test again in another process, where it acts as the program under test.

use std::env;
use std::process::Command;

/// Set in the copy of a test that acts as the program.
const IS_PROGRAM: &str = "IDGEN_TEST_IS_PROGRAM";

pub(super) fn is_program() -> bool {
    env::var_os(IS_PROGRAM).is_some()
}

/// The command for a copy of the calling test, in an empty environment.
pub(super) fn program() -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", std::thread::current().name().unwrap()]);
    command.args(["--nocapture", "--include-ignored"]).env_clear().env(IS_PROGRAM, "1");
    command
}

/// Runs a program to its end, and returns all its output.
pub(super) fn output_of(program: &mut Command) -> String {
    let output = program.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}
