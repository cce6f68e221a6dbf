//! The error type that all packages share, and the guard that converts a panic into it.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use idgen::lamport::ObserveError;
use idgen::layout::{self, Field};
use idgen::lease::{ErrorKind, LeaseError, StoreError};
use idgen::{GenerateError, OpenError, Scheme, sequence};

use crate::advice::{Advice, Language};

/// What the caller can do about an [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An argument, configuration file or environment variable is invalid.
    Invalid,
    /// No id is available at the moment: the store is unreachable, no node id is free, or the clock
    /// is behind. A retry may help.
    Unavailable,
    /// An operator must act: the layout has expired, a sequence is stopped or exhausted, or the
    /// store's records differ from what this process expects.
    Refused,
    /// The handle was closed.
    Closed,
    /// idgen has a bug.
    Internal,
}

impl Kind {
    /// The kind's name in lower case, such as `invalid`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::Unavailable => "unavailable",
            Self::Refused => "refused",
            Self::Closed => "closed",
            Self::Internal => "internal",
        }
    }
}

/// The error from a call. It is only 32 bytes, so that a call's result is copied without `memcpy`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// What the caller can do.
    pub kind: Kind,
    /// The problem, and its remedy if that is the same in every language.
    pub message: Box<str>,
    /// The remedy, if its wording depends on the language.
    advice: Option<Box<Advice>>,
}

impl Error {
    /// Creates an error of this kind.
    pub fn new(kind: Kind, message: impl fmt::Display) -> Self {
        Self { kind, message: message.to_string().into(), advice: None }
    }

    /// Creates the error for an invalid argument.
    pub fn invalid(message: impl fmt::Display) -> Self {
        Self::new(Kind::Invalid, message)
    }

    /// Creates the error for a closed handle.
    #[must_use]
    pub fn closed() -> Self {
        Self::new(Kind::Closed, "the handle is closed; open a new one")
    }

    /// Returns the message, with the remedy worded for this language.
    #[must_use]
    pub fn message_in(&self, language: Language) -> String {
        match &self.advice {
            Some(advice) => format!("{}; {}", self.message, advice.text(language)),
            None => self.message.to_string(),
        }
    }

    pub(crate) fn advising(self, advice: Advice) -> Self {
        Self { advice: Some(Box::new(advice)), ..self }
    }

    /// Converts the error from a call on a handle for this scheme.
    pub(crate) fn of_call(error: GenerateError, scheme: &Scheme) -> Self {
        match error {
            GenerateError::NoShard(cause) => match (cause.shard, cause.last) {
                (None, _) => missing_value(scheme, "shard")
                    .advising(Advice::GiveShard { is_wide: scheme.layout.width() > 64 }),
                (Some(shard), None) => no_field_for_shard(scheme, shard),
                (Some(_), Some(_)) => Self::invalid(cause),
            },
            // `with_field` reports a wrong name or value itself.
            GenerateError::Field(cause) => match cause.field {
                Some(field) => {
                    missing_value(scheme, field.as_str()).advising(Advice::GiveValue(field))
                }
                None => missing_value(scheme, "data"),
            },
            _ => match error.kind() {
                ErrorKind::Refused => Self::new(Kind::Refused, error),
                // `Invalid` cannot mean a closed handle here, because handles check that first.
                ErrorKind::Unavailable | ErrorKind::Invalid => Self::new(Kind::Unavailable, error),
            },
        }
    }

    /// Adds the remedies for a folder that cannot be used.
    pub(crate) fn of_folder(mut self, remedy: Option<&str>) -> Self {
        if let Some(remedy) = remedy {
            self.message = format!(
                "{self}; {remedy}, or stop its processes and move the folder with its contents; \
                 only if it has no sequences and no other process uses it, set IDGEN_STATE to a \
                 folder that survives restarts, or IDGEN_STORE to a server, because otherwise ids \
                 and numbers can repeat"
            )
            .into();
        }
        self
    }
}

/// Runs a call, and turns a panic into an error of the kind [`Kind::Internal`]. Without a panic,
/// this costs nothing.
///
/// # Errors
/// The call's own error, or its panic.
#[inline(always)]
pub fn guard<T, E: From<Error>>(call: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    // A panic cannot leave state behind that repeats an id, because a position is consumed before
    // its id is built.
    catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|panic| Err(of_panic(&*panic).into()))
}

#[cold]
fn of_panic(panic: &(dyn std::any::Any + Send)) -> Error {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("a panic");
    Error::new(Kind::Internal, format_args!("idgen has a bug, please report it: {text}"))
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<OpenError> for Error {
    fn from(error: OpenError) -> Self {
        let failed = Self::new(error.kind().into(), &error);
        match &error {
            OpenError::Lease(LeaseError::Store(cause)) if is_io(cause) => {
                let has_advice = cause.is_limit_on_files() || error.advises_on_state_folder();
                failed.of_folder(if has_advice { None } else { cause.remedy() })
            }
            OpenError::Lease(LeaseError::Drift { drift, longest }) => Self::new(
                failed.kind,
                format_args!(
                    "a drift of {drift:?} is too large for the longest window, {longest:?}, which \
                     must be at least twice the drift and at least two ticks longer; lower the \
                     file's key max-drift, or use a server with a longer window= in the address of \
                     every process"
                ),
            ),
            _ => failed,
        }
    }
}

/// Returns whether the store is to blame for a failed open, rather than the caller's choice of a
/// namespace, a token or a node id.
pub(crate) fn is_failure_of_store(error: &OpenError) -> bool {
    let OpenError::Lease(LeaseError::Store(cause)) = error else { return false };
    cause.kind() != ErrorKind::Invalid && !matches!(**cause, StoreError::Held { .. })
}

const fn is_io(error: &StoreError) -> bool {
    matches!(error, StoreError::Io { .. })
}

impl From<ErrorKind> for Kind {
    fn from(kind: ErrorKind) -> Self {
        match kind {
            ErrorKind::Invalid => Self::Invalid,
            ErrorKind::Unavailable => Self::Unavailable,
            ErrorKind::Refused => Self::Refused,
        }
    }
}

fn missing_value(scheme: &Scheme, field: &str) -> Error {
    Error::invalid(format_args!("{}: each id needs a value for the field '{field}'", scheme.name))
}

/// Returns the error for a shard when the layout has no data field for it. Ignoring the shard would
/// generate an id for a different one.
fn no_field_for_shard(scheme: &Scheme, shard: u64) -> Error {
    let problem = format!("{} ids have no field for the caller's shard {shard}", scheme.name);
    let is_node_id = |field: &&Field| {
        matches!(field.kind(), layout::Kind::Node | layout::Kind::Shard)
            && u32::from(field.bits()) == scheme.layout.node_bits()
    };

    match scheme.layout.field("shard").filter(is_node_id) {
        Some(field) => {
            Error::invalid(format_args!("{problem}, because their shard is the node id"))
                .advising(Advice::LeaseShard((shard <= field.max()).then_some(shard)))
        }
        None => Error::invalid(format_args!("{problem}; use the scheme sharded")),
    }
}

impl From<ObserveError> for Error {
    fn from(error: ObserveError) -> Self {
        let message = match error {
            ObserveError::Ahead { remote, now, max_drift } => format!(
                "the observed tick {remote} is {} ticks ahead of this clock (now {now}), but the \
                 limit is {max_drift} ticks (a tick of hlc is 1 ms); check the time service of both \
                 machines, or open a configuration file with a greater max-drift under [generator]",
                remote - now
            ),
            _ => error.to_string(),
        };
        Self::new(error.kind().into(), message)
    }
}

impl From<sequence::Error> for Error {
    fn from(error: sequence::Error) -> Self {
        Self::new(error.kind().into(), error)
    }
}
