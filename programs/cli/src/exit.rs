//! Exit codes and messages: 0 for success, 1 for bad data, 2 for bad usage.

use std::io::{self, Write};
use std::process::ExitCode;

use anstyle::AnsiColor;
use idgen::input::escaped;

pub(crate) use crate::text::passwords::without_passwords;
use crate::text::width::{error_columns, wrapped_message};

/// The tip for a feature that this build lacks.
pub(crate) const INSTALL_FULL_BUILD: &str =
    "install the full build with `cargo install --locked --path programs/cli`";

/// The address of `--store` as messages show it, if only that flag has its password.
#[expect(clippy::disallowed_types, reason = "it is only set and read, so nothing waits for it")]
static STORE_WITHOUT_PASSWORD: std::sync::OnceLock<String> = std::sync::OnceLock::new();

/// Why a command ends early.
#[derive(Debug)]
pub(crate) enum Failure {
    /// An id or a file is invalid, or generating an id timed out. Exit code 1.
    Data(String),
    /// A bad flag or value. Exit code 2, as for errors that clap finds.
    Usage(String),
    /// Bad data, which the command has already reported. Exit code 1.
    Reported,
    /// The program that reads our output has closed the pipe, as `head` does. Exit code 0.
    BrokenPipe,
    /// Another failure, which decides the exit code, and advice for a `tip:` line after it.
    WithTip(Box<Self>, String),
}

impl Failure {
    pub(crate) fn data(message: impl ToString) -> Self {
        Self::Data(message.to_string())
    }

    pub(crate) fn usage(message: impl ToString) -> Self {
        Self::Usage(message.to_string())
    }

    /// Adds advice on how to fix the problem.
    pub(crate) fn tip(self, tip: impl Into<String>) -> Self {
        Self::WithTip(Box::new(self), tip.into())
    }

    /// Returns the message and its tip as one line, for use inside another message.
    pub(crate) fn one_line(&self) -> Option<String> {
        match self {
            Self::Data(message) | Self::Usage(message) => Some(message.clone()),
            Self::WithTip(failure, tip) => Some(format!("{}; {tip}", failure.one_line()?)),
            Self::Reported | Self::BrokenPipe => None,
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Self::BrokenPipe,
            _ => Self::Data(format!("cannot write: {error}")),
        }
    }
}

/// Prints the failure, if there is one, and returns the exit code.
pub(crate) fn code(done: Result<(), Failure>) -> ExitCode {
    match done {
        Ok(()) | Err(Failure::BrokenPipe) => ExitCode::SUCCESS,
        Err(Failure::Reported) => ExitCode::from(1),
        Err(Failure::Data(message)) => {
            complain(&message);
            ExitCode::from(1)
        }
        Err(Failure::Usage(message)) => {
            complain(&message);
            ExitCode::from(2)
        }
        Err(Failure::WithTip(failure, tip)) => {
            let exit_code = code(Err(*failure));
            print("tip:", AnsiColor::Green, &tip);
            exit_code
        }
    }
}

/// Makes each message that advises a command for this address say that it lacks the password.
#[cfg(feature = "stores")]
pub(crate) fn mention_password_of(address: &str) {
    STORE_WITHOUT_PASSWORD.get_or_init(|| address.into());
}

fn omits_password(message: &str) -> bool {
    STORE_WITHOUT_PASSWORD.get().is_some_and(|address| {
        ["", "'"].iter().any(|quote| message.contains(&format!("--store {quote}{address}")))
    })
}

/// Prints an error to standard error.
pub(crate) fn complain(message: &str) {
    print("error:", AnsiColor::Red, message);
}

/// Prints a note to standard error: information that is not an error.
pub(crate) fn note(message: &str) {
    print("note:", AnsiColor::Yellow, message);
}

/// Prints a message with all control characters escaped, except for line ends. Messages quote ids,
/// names and files, which may contain such characters.
fn print(label: &str, color: AnsiColor, message: &str) {
    let message = without_passwords(message);
    let lines: Vec<_> = message.split('\n').map(escaped).collect();
    let mut text = format!("{label} {}", lines.join("\n"));
    if omits_password(&message) {
        text += " (add your password to the address)";
    }
    if let Some(width) = error_columns() {
        text = wrapped_message(&text, width);
    }

    let style = color.on_default().bold();
    let message = text.strip_prefix(label).unwrap_or(&text);
    // If standard error is closed, there is no other place for the message.
    let _ = writeln!(anstream::stderr(), "{style}{label}{style:#}{message}");
}
