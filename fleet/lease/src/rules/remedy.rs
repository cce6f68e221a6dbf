//! The fixes that errors suggest, as values that a program can match on or format as a command.

use idgen_address::{Nodes, Reserve};

use crate::text::shell::quoted;

/// The step that resolves an error, such as a retry or an operator's command.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Remedy {
    /// Try again later.
    Wait,
    /// Wait for the move, or run it again if it was interrupted.
    FinishMove,
    /// Start again, with the fleet's present address and settings.
    Redeploy,
    /// Run the recovery, which finds out what has happened to the store, and repairs it.
    Recover,
    /// Set the store's range. With `None`, the operator has to know it.
    Range(Option<Nodes>),
    /// Open this reserve, or with `None`, end the reserve.
    Reserve(Option<Reserve>),
    /// Abort the change of configuration.
    Abort,
    /// Create the sequence with this name.
    Create(String),
    /// Set the next number of the sequence with this name.
    Set(String),
    /// Declare that the store has lost no write, if that is true.
    Resume,
    /// Declare that no sequence is missing, if that is true.
    Confirm,
}

impl Remedy {
    /// The remedy for a message: a command in backticks, if it is one. `flags` select the store.
    #[must_use]
    pub fn text(&self, flags: &str) -> String {
        // A name that begins with `-` would be taken for a flag, unless it follows `--`.
        let sequence_command = |verb, name: &str, rest| match name.starts_with('-') {
            true => format!("sequence {verb} {flags} -- {}{rest}", quoted(name)),
            false => format!("sequence {verb} {}{rest} {flags}", quoted(name)),
        };

        let line = match self {
            Self::Wait => return "try again".into(),
            Self::FinishMove => {
                return "wait for `idgen store move`, or run it again if it was interrupted".into();
            }
            Self::Redeploy => return "correct the address".into(),
            Self::Recover => format!("store recover {flags}"),
            Self::Range(Some(nodes)) => format!("store range {nodes} {flags}"),
            Self::Range(None) => format!("store range RANGE {flags}"),
            Self::Reserve(Some(reserve)) => {
                format!("store reserve {} {flags}", reserve.arguments())
            }
            Self::Reserve(None) => format!("store reserve off {flags}"),
            Self::Abort => format!("fleet abort {flags}"),
            Self::Create(name) => sequence_command("create", name, ""),
            Self::Set(name) => sequence_command("set", name, " N"),
            Self::Resume => format!("sequence resume --nothing-was-lost {flags}"),
            Self::Confirm => format!("sequence confirm --none-missing {flags}"),
        };
        format!("`idgen {}`", line.trim_end())
    }
}
