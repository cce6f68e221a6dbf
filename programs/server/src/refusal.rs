//! Why a request gets no ids. Each protocol writes a refusal in its own form.

use std::time::Duration;

use idgen::lease::{ErrorKind, Remedy};
use idgen_metrics::Outcome;

pub(crate) const SEE_LOG: &str = "the server's log has the cause";

/// The refusal of a request that needs the store while the store fails.
pub(crate) fn store_failed(cause: impl ToString) -> Refusal {
    Reason::Unavailable.because("the store has failed").caused_by(cause)
}

/// A request that the server does not fulfil.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) reason: Reason,
    /// A human-readable message that gives the cause and what to do about it.
    pub(crate) message: String,
    /// An error of the store, which may name its address. The protocols never send this field.
    cause: Option<Box<str>>,
    pub(crate) kind: ErrorKind,
    /// The steps that the message advises.
    pub(crate) remedies: Box<[Remedy]>,
    /// The store's window, if a borrower may have to wait about that long for its first one.
    pub(crate) window: Option<Duration>,
}

/// The kinds of refusals that programs can tell apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    BadRequest,
    TooManyIds,
    Unauthorized,
    Forbidden,
    NotFound,
    WrongMethod,
    TooSlow,
    Conflict,
    /// The layout or the sequence has reached its end.
    Exhausted,
    /// The layout had ended before its generator started. That is no failure of the server.
    Retired,
    TooLarge,
    /// The caller may ask again after this time.
    RateLimited(Duration),
    /// The server is at its limit of connections or memory.
    Busy,
    /// The store may have lost track of which numbers were issued, so the sequence is stopped until
    /// an operator steps in.
    Stopped,
    Unavailable,
    /// A cycle, a dated sequence or a namespace may have something free after this time.
    NoneFree(Duration),
    /// A borrower must ask again without its ticket.
    TicketRefused,
    /// A vote has replaced a borrower's layout.
    Replaced,
    /// The token has as many node ids as it may.
    TooManyNodes,
}

impl Refusal {
    pub(crate) fn caused_by(self, cause: impl ToString) -> Self {
        Self { cause: Some(cause.to_string().into()), ..self }
    }

    /// Moves the cause into the message if `shows_cause` is set. Otherwise points to the log.
    pub(crate) fn told(self, shows_cause: bool) -> Self {
        let message = match &self.cause {
            Some(cause) if shows_cause => format!("{}: {cause}", self.message),
            Some(_) => format!("{}; {SEE_LOG}", self.message),
            None => return self,
        };
        Self { message, cause: None, ..self }
    }

    pub(crate) fn of_kind(self, kind: ErrorKind) -> Self {
        Self { kind, ..self }
    }

    pub(crate) fn lasting(self, window: Option<Duration>) -> Self {
        Self { window, ..self }
    }

    /// The cause, or the message if that has the cause already.
    pub(crate) fn cause(&self) -> &str {
        self.cause.as_deref().unwrap_or(&self.message)
    }

    /// The message with the cause, for the operator.
    pub(crate) fn in_full(&self) -> String {
        self.clone().told(true).message
    }
}

impl Reason {
    pub(crate) fn because(self, message: impl ToString) -> Refusal {
        let kind = match self.status_and_code().0 {
            408 | 429 | 503 => ErrorKind::Unavailable,
            409 | 410 => ErrorKind::Refused,
            _ => ErrorKind::Invalid,
        };
        Refusal {
            reason: self,
            message: message.to_string(),
            cause: None,
            kind,
            remedies: [].into(),
            window: None,
        }
    }

    /// The HTTP status, and the code that programs compare.
    pub(crate) const fn status_and_code(self) -> (u16, &'static str) {
        match self {
            Self::BadRequest => (400, "bad_request"),
            Self::TooManyIds => (400, "too_many_ids"),
            Self::Unauthorized => (401, "unauthorized"),
            Self::Forbidden => (403, "forbidden"),
            Self::NotFound => (404, "not_found"),
            Self::WrongMethod => (405, "wrong_method"),
            Self::TooSlow => (408, "too_slow"),
            Self::Conflict => (409, "conflict"),
            Self::Exhausted | Self::Retired => (410, "exhausted"),
            Self::TooLarge => (413, "too_large"),
            Self::RateLimited(_) => (429, "rate_limited"),
            Self::Busy => (503, "busy"),
            Self::Stopped => (409, "stopped"),
            Self::Unavailable => (503, "unavailable"),
            Self::NoneFree(_) => (503, "none_free"),
            Self::TicketRefused => (409, "ticket_refused"),
            Self::Replaced => (410, "replaced"),
            Self::TooManyNodes => (429, "too_many_nodes"),
        }
    }

    /// How the metrics count a request that is refused for this reason.
    pub(crate) const fn outcome(self) -> Outcome {
        match self {
            Self::Stopped | Self::Exhausted => Outcome::Failed,
            _ => Outcome::of_status(self.status_and_code().0),
        }
    }

    /// Whole seconds until a retry is worthwhile; `None` if the same request would fail again.
    pub(crate) const fn retry_after(self) -> Option<u64> {
        match self {
            Self::RateLimited(wait) | Self::NoneFree(wait) => Some(wait.as_secs() + 1),
            Self::Busy | Self::Unavailable | Self::TooManyNodes => Some(1),
            _ => None,
        }
    }
}
