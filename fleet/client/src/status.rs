//! What the client reports for logs and metrics.

use crate::error::Error;

/// The state of one buffer in this process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The number of ids or numbers in the buffer. Ids that busy threads have set aside for
    /// themselves are not counted.
    pub buffered: usize,
    /// How many ids or numbers the client requests in one batch. The client adapts this size to how
    /// fast they are used.
    pub batch_size: usize,
    /// Batches that came from servers.
    pub batches: u64,
    /// Ids that the buffer dropped because of their age.
    pub expired: u64,
    /// Ids that the fallback generated.
    pub from_fallback: u64,
    /// Why the latest attempt to fetch a batch failed on all servers; `None` after a success.
    pub error: Option<Error>,
}

/// What this process knows about one server.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServerStatus {
    /// The server's address.
    pub address: String,
    /// Requests that the server answered, with any status.
    pub answered: u64,
    /// How many consecutive requests the server has failed to answer.
    pub failures: u32,
    /// Whether this server's circuit breaker is open. If so, the client tries this server only
    /// after all other servers have failed.
    pub circuit_open: bool,
}
