//! The one error of all packages, and the guard that turns a panic into it.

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
    /// An argument, a configuration file or an environment variable is wrong.
    Invalid,
    /// There is no id at the moment: the store is away, no node id is free, or the clock is behind.
    /// A retry may help.
    Unavailable,
    /// An operator must act: the layout has ended, a sequence is stopped or used up, or the store
    /// has other records than this process expects.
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

/// Why a call has failed. It has 32 bytes, so that the result of a call is copied without `memcpy`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// What the caller can do.
    pub kind: Kind,
    /// What is wrong, and the way out if that is the same in every language.
    pub message: Box<str>,
    /// The way out if each language spells it differently.
    advice: Option<Box<Advice>>,
    /// A second kind: the one that an earlier release gave this error, or that other calls give it.
    /// Programs have handlers for either.
    pub former: Option<Kind>,
    /// The code in Node and in C. An error has only one code there, so it stays as it was released,
    /// even if `kind` tells more.
    pub code: Kind,
}

impl Error {
    /// An error of this kind.
    pub fn new(kind: Kind, message: impl fmt::Display) -> Self {
        Self { kind, message: message.to_string().into(), advice: None, former: None, code: kind }
    }

    /// The error for a wrong argument.
    pub fn invalid(message: impl fmt::Display) -> Self {
        Self::new(Kind::Invalid, message)
    }

    /// The error for a handle that was closed.
    #[must_use]
    pub fn closed() -> Self {
        Self::new(Kind::Closed, "the handle is closed; open a new one")
    }

    /// What is wrong, and the way out for a caller in this language.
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

    /// The error of a call on a handle of this scheme.
    pub(crate) fn of_call(error: GenerateError, scheme: &Scheme) -> Self {
        match error {
            GenerateError::NoShard(it) => match (it.shard, it.last) {
                (None, _) => missing_value(scheme, "shard")
                    .advising(Advice::GiveShard { is_wide: scheme.layout.width() > 64 }),
                (Some(shard), None) => no_field_for_shard(scheme, shard),
                (Some(_), Some(_)) => Self::invalid(it),
            },
            // `with_field` reports a wrong name or value itself.
            GenerateError::Field(it) => match it.field {
                Some(field) => {
                    missing_value(scheme, field.as_str()).advising(Advice::GiveValue(field))
                }
                None => missing_value(scheme, "data"),
            },
            _ => match error.kind() {
                ErrorKind::Refused if error.is_layout_ended() => Self::new(Kind::Refused, error),
                ErrorKind::Refused => Self::new(Kind::Refused, error).released_as_unavailable(),
                // The handles report themselves that they are closed.
                ErrorKind::Unavailable | ErrorKind::Invalid => Self::new(Kind::Unavailable, error),
            },
        }
    }

    fn formerly(self, kind: Kind) -> Self {
        Self { former: (kind != self.kind).then_some(kind), ..self }
    }

    /// The error of a handle that cannot open. If a lender rejects a setting, such as the token,
    /// running handles and sequences call that a refusal.
    pub(crate) fn of_opening(error: OpenError, is_lender: bool) -> Self {
        let is_rejected = is_lender
            && matches!(&error, OpenError::Lease(LeaseError::Store(cause))
                if matches!(**cause, StoreError::Unsupported { .. }));
        if is_rejected { Self::from(error).formerly(Kind::Refused) } else { error.into() }
    }

    /// An error that all releases have called `Unavailable`, whatever its kind is.
    fn released_as_unavailable(self) -> Self {
        Self { code: Kind::Unavailable, ..self.formerly(Kind::Unavailable) }
    }

    /// Adds the ways out for a folder that cannot be used.
    pub(crate) fn of_folder(mut self, remedy: Option<&str>) -> Self {
        if let Some(remedy) = remedy {
            let others =
                "set IDGEN_STATE to a folder that survives restarts, or IDGEN_STORE to a server";
            self.message =
                format!("{self}; {remedy}, or if no other process uses it, {others}").into();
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
    // A panic leaves no state behind that could repeat an id: a position is used up before its id
    // is made.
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
                // The message for too many open files has its own advice.
                let remedy = if cause.is_limit_on_files() { None } else { cause.remedy() };
                failed.of_folder(remedy).released_as_unavailable()
            }
            OpenError::Lease(LeaseError::Store(cause)) => failed.formerly(former_kind(cause)),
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

const fn is_io(error: &StoreError) -> bool {
    matches!(error, StoreError::Io { .. })
}

const fn former_kind(error: &StoreError) -> Kind {
    match error {
        StoreError::Held { .. }
        | StoreError::NoneFree { .. }
        | StoreError::NotStarted { .. }
        | StoreError::Lost { .. }
        | StoreError::Reassigned { .. }
        | StoreError::Declined { .. }
        | StoreError::Server { .. } => Kind::Unavailable,
        StoreError::Unsupported { .. } => Kind::Invalid,
        _ => Kind::Refused,
    }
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

/// The error for a shard that no data field takes. A call without it would make an id of another shard.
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
        match error.kind() {
            // An id that is too far ahead comes from a wrong clock, or is a corrupt argument.
            ErrorKind::Refused => Self::new(Kind::Refused, message).formerly(Kind::Invalid),
            kind => Self::new(kind.into(), message),
        }
    }
}

impl From<sequence::Error> for Error {
    fn from(error: sequence::Error) -> Self {
        let failed = Self::new(error.kind().into(), &error);
        match error {
            sequence::Error::Unavailable(cause) if cause.downcast_ref().is_some_and(is_io) => {
                failed.released_as_unavailable()
            }
            sequence::Error::Unavailable(_) => failed.formerly(Kind::Unavailable),
            _ => failed,
        }
    }
}
