//! The one error of this crate.

use idgen_core::ErrorKind;
use idgen_dual::{MintError, PhaseError, Stale, Untimely};
use redis::RedisError;

/// The code with which our scripts refuse a record. The rest of their reply is the message.
const REFUSED: &str = "IDGEN";

/// An error from a [`RedisStore`](crate::RedisStore).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The connection or the server failed. A write may still have happened.
    #[error("the request to Redis failed: {0}")]
    Driver(#[source] RedisError),
    /// The call is wrong: an address, a pattern, a field or a cursor.
    #[error("{0}")]
    Invalid(String),
    /// The adapter cannot work with this server or record. Nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// A generator failed, or the phase is stale.
    #[error(transparent)]
    Mint(#[from] MintError),
    /// The phase does not allow the call with these ids.
    #[error(transparent)]
    Untimely(#[from] Untimely),
    /// A write found another phase in the store, and could not follow it.
    #[error(transparent)]
    Phase(#[from] PhaseError),
}

impl Error {
    /// Returns the kind of error, which tells you whether to retry.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Driver(_) => ErrorKind::Unavailable,
            Self::Invalid(_) => ErrorKind::Invalid,
            Self::Refused(_) => ErrorKind::Refused,
            Self::Mint(error) => error.kind(),
            Self::Untimely(error) => error.kind(),
            Self::Phase(error) => error.kind(),
        }
    }
}

impl From<RedisError> for Error {
    fn from(error: RedisError) -> Self {
        match error.detail() {
            Some(message) if error.code() == Some(REFUSED) => Self::Refused(message.into()),
            _ => Self::Driver(error),
        }
    }
}

impl From<Stale> for Error {
    fn from(stale: Stale) -> Self {
        Self::Mint(MintError::Stale(stale))
    }
}
