//! Sends a request to the replicas of a lender in turn.

use core::fmt;
use core::time::Duration;
use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_core::clock::{Clock, SystemClock};
use serde_json::Value;
use ureq::http::Method;

use super::address::Address;
use super::connections::{Connections, TIMEOUT, distrust};
use super::token::Token;
use crate::error::{Error, printable};
use crate::transport::retry_after;

pub(crate) struct Replicas {
    /// The addresses, for messages.
    pub(crate) place: String,
    connections: Connections,
    token: Token,
    /// The index of the replica that answered last. Relaxed ordering is enough, because the value
    /// guards no other memory.
    preferred: AtomicUsize,
    #[cfg(feature = "simulation")]
    simulation: Option<std::sync::Arc<dyn super::simulation::Simulation>>,
}

/// Why a replica gave no usable answer.
#[derive(Clone, Debug)]
pub(crate) struct Miss {
    pub(crate) replica: Box<str>,
    /// `None` if the replica did not answer.
    pub(crate) status: Option<u16>,
    /// Whether the replica took too long. It may be waiting for its store.
    pub(crate) is_timeout: bool,
    /// The server's name for the error. It is empty if the answer had none.
    pub(crate) code: String,
    /// The server's kind of the error, or empty. It is `refused` if the certificate is not trusted.
    pub(crate) kind: String,
    /// Safe to print.
    pub(crate) message: String,
    /// The pause that the replica has asked for, or zero.
    pub(crate) retry_after: Duration,
    /// The store's window, if the replica says that a first window can take about that long.
    pub(crate) window_ms: Option<u32>,
}

impl Replicas {
    pub(super) fn new(address: &Address, token: Token) -> Result<Self, Error> {
        let connections = Connections::new(address)?;
        // A random start spreads the borrowers over the replicas.
        let preferred = getrandom::u32().unwrap_or(0) as usize % connections.addresses().len();
        let place = connections.addresses().join(",");
        Ok(Self {
            place,
            connections,
            token,
            preferred: AtomicUsize::new(preferred),
            #[cfg(feature = "simulation")]
            simulation: None,
        })
    }

    #[cfg(feature = "simulation")]
    pub(super) fn in_simulation(
        self,
        simulation: std::sync::Arc<dyn super::simulation::Simulation>,
    ) -> Self {
        let preferred = usize::from(simulation.random().to_le_bytes()[0]) % self.addresses().len();
        Self { preferred: preferred.into(), simulation: Some(simulation), ..self }
    }

    pub(super) fn clock(&self) -> &dyn Clock {
        #[cfg(feature = "simulation")]
        if let Some(simulation) = &self.simulation {
            return simulation.clock();
        }
        &SystemClock
    }

    /// Returns a new nonce. It includes the time, because the clones of a virtual machine can
    /// produce the same random bits.
    pub(super) fn nonce(&self) -> String {
        #[cfg(feature = "simulation")]
        if let Some(simulation) = &self.simulation {
            return format!("{:016x}", simulation.random());
        }
        let random = getrandom::u64().unwrap_or(0);
        let time = SystemClock.wall().as_nanos();
        format!("{random:016x}-{:x}-{:x}", time.unsigned_abs(), std::process::id())
    }

    pub(super) fn addresses(&self) -> &[String] {
        self.connections.addresses()
    }

    /// Sends a request to each replica at most once, first to the one that answered last. The round
    /// ends with an answer of status 200 that `read` accepts, or with a miss that `is_final` accepts.
    ///
    /// The error has the misses in their order, so a final one is the last.
    pub(crate) fn round<T>(
        &self,
        (method, path): (&Method, &str),
        body: Option<&Value>,
        read: impl Fn(&Value) -> Option<T>,
        is_final: impl Fn(&Miss) -> bool,
    ) -> Result<T, Vec<Miss>> {
        let first = self.preferred();
        let count = self.addresses().len();
        let mut misses = Vec::new();

        for index in (first..first + count).map(|index| index % count) {
            match self.ask(index, (method, path), body, &read) {
                Ok(answer) => return Ok(answer),
                Err(miss) => misses.push(miss),
            }
            if misses.last().is_some_and(&is_final) {
                self.preferred.store(index, Ordering::Relaxed);
                break;
            }
        }
        Err(misses)
    }

    /// The index of the replica that answered last.
    pub(super) fn preferred(&self) -> usize {
        self.preferred.load(Ordering::Relaxed)
    }

    /// Sends a request to the replica with this index.
    pub(super) fn ask<T>(
        &self,
        index: usize,
        route: (&Method, &str),
        body: Option<&Value>,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<T, Miss> {
        let replica = &self.addresses()[index];
        let json = self.send(replica, route, &body.map(Value::to_string).unwrap_or_default())?;
        let unreadable = || Miss::new(replica, Some(200), "the answer cannot be read");
        let answer = read(&json).ok_or_else(unreadable)?;
        self.preferred.store(index, Ordering::Relaxed);
        Ok(answer)
    }

    fn send(
        &self,
        replica: &str,
        (method, path): (&Method, &str),
        body: &str,
    ) -> Result<Value, Miss> {
        #[cfg(feature = "simulation")]
        if let Some(simulation) = &self.simulation {
            return match simulation.send(replica, path, body) {
                Some((200, json)) => Ok(json),
                Some((status, json)) => Err(Miss::of_answer(replica, status, &json)),
                None => Err(Miss { is_timeout: true, ..Miss::new(replica, None, "no answer") }),
            };
        }

        let url = format!("{replica}{path}");
        let send = |token: &_| self.connections.send((method, &url), token, body);
        let token = self.token.header();
        let answer = send(&token).and_then(|answer| match answer.status().as_u16() {
            401 => self.token.replacement(&token).map_or(Ok(answer), |token| send(&token)),
            _ => Ok(answer),
        });
        let answer = answer.map_err(|error| Miss::of_failure(replica, &error))?;

        let json = serde_json::from_slice(answer.body()).unwrap_or_default();
        match answer.status().as_u16() {
            200 => Ok(json),
            status => Err(Miss {
                retry_after: retry_after(&answer),
                ..Miss::of_answer(replica, status, &json)
            }),
        }
    }
}

impl Miss {
    pub(super) fn new(replica: &str, status: Option<u16>, message: &str) -> Self {
        let message = printable(message);
        Self {
            replica: replica.into(),
            status,
            is_timeout: false,
            code: String::new(),
            kind: String::new(),
            message,
            retry_after: Duration::ZERO,
            window_ms: None,
        }
    }

    pub(super) fn of_answer(replica: &str, status: u16, body: &Value) -> Self {
        let field = |name| body["error"][name].as_str().map(printable);
        let window_ms =
            body["error"]["window_ms"].as_u64().and_then(|millis| u32::try_from(millis).ok());
        Self {
            replica: replica.into(),
            status: Some(status),
            is_timeout: false,
            code: field("code").unwrap_or_default(),
            kind: field("kind").unwrap_or_default(),
            message: field("message").unwrap_or_else(|| format!("status {status}")),
            retry_after: Duration::ZERO,
            window_ms,
        }
    }

    fn of_failure(replica: &str, error: &ureq::Error) -> Self {
        if matches!(error, ureq::Error::Timeout(_)) {
            let message = format!("no answer within {TIMEOUT:?}");
            return Self { is_timeout: true, ..Self::new(replica, None, &message) };
        }
        match distrust(error) {
            Some(why) => Self { kind: "refused".into(), ..Self::new(replica, None, &why) },
            None => Self::new(replica, None, &error.to_string()),
        }
    }

    /// Whether the same request would fail again, until an operator acts. An error page of a proxy
    /// has no code, and proves nothing: the proxy may be waiting for its replicas.
    pub(crate) fn is_refusal(&self) -> bool {
        match self.status {
            Some(400 | 401 | 403 | 404 | 409 | 410 | 413) => !self.code.is_empty(),
            Some(_) => false,
            None => self.kind == "refused",
        }
    }
}

impl fmt::Display for Miss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.replica, self.message)
    }
}
