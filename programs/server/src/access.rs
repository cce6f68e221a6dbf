//! Callers, and what each of them may do.

use std::sync::Arc;

use idgen::clock::{Clock, SystemClock};
use idgen::input::excerpt;
use subtle::ConstantTimeEq;

use crate::rate::Rate;
use crate::refusal::{Reason, Refusal};

/// All callers that the server knows. The type does not implement `Debug`, because it contains the
/// secrets.
pub(crate) struct Access {
    pub(crate) tokens: Vec<(String, Arc<Caller>)>,
    /// The rights of clients that send no token; `None` if such clients are refused.
    pub(crate) anonymous: Option<Arc<Caller>>,
}

/// A set of rights and limits. All clients that send the same token count as one caller, and so do
/// all clients that send no token.
#[derive(Debug)]
pub(crate) struct Caller {
    /// The names of the generators and sequences that the caller may use. A `*` at the end of a
    /// name matches any text.
    pub(crate) namespaces: Vec<String>,
    /// Whether the caller may read the metrics and the dashboard, which show all namespaces.
    pub(crate) may_monitor: bool,
    /// Whether the caller may set sequences and reload the configuration.
    pub(crate) is_admin: bool,
    pub(crate) rate: Option<Rate>,
}

impl Access {
    /// The caller with this token.
    ///
    /// If no token is configured, `token` is ignored. This lets a Redis or tinyid client switch to
    /// this server while it still sends its old password.
    pub(crate) fn caller(&self, token: Option<&[u8]>) -> Result<&Arc<Caller>, Refusal> {
        let Some(token) = token.filter(|_| !self.tokens.is_empty()) else {
            let message = "this server needs a token; send `Authorization: Bearer TOKEN` over \
                           HTTP, or `AUTH TOKEN` over the Redis protocol";
            return self.anonymous.as_ref().ok_or_else(|| Reason::Unauthorized.because(message));
        };
        match self.tokens.iter().find(|(secret, _)| secret.as_bytes().ct_eq(token).into()) {
            Some((_, caller)) => Ok(caller),
            None => Err(Reason::Unauthorized.because("this server does not know the token")),
        }
    }
}

impl Caller {
    pub(crate) fn may_use(&self, name: &str) -> bool {
        self.namespaces.iter().any(|pattern| match pattern.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix),
            None => name == pattern,
        })
    }

    pub(crate) fn check_namespace(&self, name: &str) -> Result<(), Refusal> {
        if self.may_use(name) {
            return Ok(());
        }
        let name = excerpt(name);
        Err(Reason::Forbidden.because(format!("this needs a token with the namespace '{name}'")))
    }

    pub(crate) fn check_monitor(&self) -> Result<(), Refusal> {
        check_right(self.may_monitor || self.is_admin, "monitor")
    }

    pub(crate) fn check_admin(&self) -> Result<(), Refusal> {
        check_right(self.is_admin, "admin")
    }

    /// Counts ids or numbers against the caller's rate limit, and fails if the limit is exceeded.
    pub(crate) fn charge(&self, count: u64) -> Result<(), Refusal> {
        let Some(rate) = &self.rate else { return Ok(()) };
        rate.take(count, SystemClock.monotonic()).map_err(|wait| {
            let (limit, millis) = (rate.per_second, wait.as_millis() + 1);
            let message = format!("the rate is limited to {limit} a second; retry in {millis} ms");
            Reason::RateLimited(wait).because(message)
        })
    }
}

fn check_right(is_given: bool, right: &str) -> Result<(), Refusal> {
    match is_given {
        true => Ok(()),
        false => Err(Reason::Forbidden.because(format!("this needs a token with {right} = true"))),
    }
}
