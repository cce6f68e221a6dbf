//! Lets a test run itself again in a child process, for example with another environment.

use std::process::Command;
use std::{env, thread};

/// Returns a command that runs only the calling test, even if it is ignored, and captures none of
/// its output. The caller sets a variable by which the test knows that it is the child.
///
/// # Panics
/// If the child would run no test, and so succeed without checking anything. The test's name is that
/// of its thread, so no other thread may call this function.
#[track_caller]
pub fn rerun() -> Command {
    let name = thread::current().name().unwrap_or("an unnamed thread").to_owned();
    let command = || {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["--exact", &name, "--include-ignored", "--nocapture"]);
        command
    };
    // The child's own report would not do, because many children are killed or exit before it.
    let selected = output_of(command().arg("--list"));
    assert!(selected.contains(&format!("{name}: test")), "{name} is no test: {selected}");
    command()
}

/// Runs a program to its end, and returns its standard output, followed by its standard error.
///
/// # Panics
/// If the program fails.
#[track_caller]
pub fn output_of(program: &mut Command) -> String {
    let output = program.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}
