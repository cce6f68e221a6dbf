//! Runs the command. Every test does so here, so that none sees the user's settings.
//!
//! A test adds its arguments and variables to [`command`], calls [`Run::run`], and looks at the
//! [`Ended`] that it gets.

use std::env;
use std::ffi::OsString;
use std::process::{Child, Command, Output};

use idgen_rig::isolated;

pub(crate) const PATH: &str = env!("CARGO_BIN_EXE_idgen");

/// The command, for a test that sets up the pipes or handles the process itself.
pub(crate) fn process() -> Command {
    isolated(PATH)
}

/// The command, which can also take an input and a timeout.
pub(crate) fn command() -> assert_cmd::Command {
    process().into()
}

/// The path of the last release's command.
pub(crate) fn last_release() -> OsString {
    env::var_os("IDGEN_TEST_RELEASED")
        .unwrap_or_else(|| panic!("IDGEN_TEST_RELEASED: scripts/test released"))
}

/// A script for `sh`, in which `$0` is the command.
#[cfg(unix)]
pub(crate) fn shell(script: &str) -> assert_cmd::Command {
    let mut shell = isolated("sh");
    shell.args(["-c", script, PATH]);
    shell.into()
}

pub(crate) trait Run {
    /// Runs the program to its end. Fails if a signal ends it, or if its output is not UTF-8.
    #[track_caller]
    fn run(&mut self) -> Ended;
}

impl Run for Command {
    fn run(&mut self) -> Ended {
        Ended::new(format!("{:?}", Vec::from_iter(self.get_args())), self.output().unwrap())
    }
}

impl Run for assert_cmd::Command {
    fn run(&mut self) -> Ended {
        Ended::new(format!("{:?}", Vec::from_iter(self.get_args())), self.output().unwrap())
    }
}

/// The exit code and the output of a program that has ended.
#[derive(Debug)]
pub(crate) struct Ended {
    /// For the message of a failed test.
    arguments: String,
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ended {
    /// Like [`Run::run`], for a process that the test has started itself.
    #[track_caller]
    pub(crate) fn wait_for(child: Child) -> Self {
        Self::new(String::new(), child.wait_with_output().unwrap())
    }

    #[track_caller]
    fn new(arguments: String, output: Output) -> Self {
        let Some(code) = output.status.code() else { panic!("{arguments}: {output:?}") };
        let stdout = String::from_utf8(output.stdout).unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        Self { arguments, code, stdout, stderr }
    }

    pub(crate) fn succeeded(&self) -> bool {
        self.code == 0
    }

    /// Checks the exit code.
    #[track_caller]
    pub(crate) fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}: {:.2000}{}", self.arguments, self.stdout, self.stderr);
        self
    }

    /// Checks that the program has succeeded, and returns its standard output.
    #[track_caller]
    pub(crate) fn ok(self) -> String {
        self.exits(0).stdout
    }

    /// Standard output, followed by standard error.
    pub(crate) fn text(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }

    /// Standard output and standard error, for a test that compares both.
    pub(crate) fn streams(&self) -> [&str; 2] {
        [&self.stdout, &self.stderr]
    }
}
