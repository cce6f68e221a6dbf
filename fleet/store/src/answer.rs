//! What a request to a server yields.

use core::future::Future;
use core::pin::Pin;

/// An error of a client library.
pub(crate) type Fault = Box<dyn std::error::Error + Send + Sync>;

/// The future of an answer.
pub(crate) type Answer<T> = Pin<Box<dyn Future<Output = Result<T, Fault>> + Send>>;
