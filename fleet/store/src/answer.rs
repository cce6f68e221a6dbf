//! The error and future types that all backend requests return.

use core::future::Future;
use core::pin::Pin;

/// An error of a client library.
pub(crate) type Fault = Box<dyn std::error::Error + Send + Sync>;

/// The future of a server's response.
pub(crate) type Answer<T> = Pin<Box<dyn Future<Output = Result<T, Fault>> + Send>>;
