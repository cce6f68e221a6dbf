//! The JSON-over-HTTP client for etcd and Kubernetes. It reads the server's time from each answer.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use idgen_connect::lookup;
use idgen_core::UnixTime;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{AUTHORIZATION, CONNECTION, CONTENT_TYPE, DATE, HeaderMap, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, Method, StatusCode, Url};
use serde_json::Value;
use tokio::sync::Mutex;

use crate::client::Fault;
use crate::request;
use crate::tls::Certificates;

const CONNECT_WITHIN: Duration = Duration::from_secs(1);

const MOST_REDIRECTS: usize = 10;

/// The pause if a server asks for one of 0 s.
const SHORTEST_PAUSE: Duration = Duration::from_millis(250);

/// A client of a service that runs on one or more servers.
pub(crate) struct Http {
    client: Client,
    resolver: Resolver,
    /// The base URL of each server, such as `http://host:2379`.
    servers: Vec<String>,
    /// Index of the server to ask first, modulo the number of servers.
    current: AtomicUsize,
    /// Whether the last answer was a server error. Only the holder of `turn` uses it.
    is_failing: AtomicBool,
    /// Held during a request, because each concurrent request would open another connection.
    turn: Mutex<()>,
}

/// An answer of the service.
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) body: Value,
    /// The server's time, rounded down to a second.
    pub(crate) now: UnixTime,
    /// The pause that an overloaded server asks for. It has not carried out the request.
    retry_after: Option<Duration>,
}

impl Http {
    /// A client of these servers.
    #[cfg_attr(not(feature = "tls"), allow(unused_variables, reason = "there are none then"))]
    pub(crate) fn new(
        servers: Vec<String>,
        certificates: &Certificates,
        connect_timeout: Duration,
    ) -> Result<Self, Fault> {
        let redirects = Policy::custom(|attempt| {
            if may_follow(attempt.status(), attempt.previous(), attempt.url()) {
                attempt.follow()
            } else {
                attempt.stop()
            }
        });
        let resolver = Resolver::default();
        let builder = Client::builder()
            .redirect(redirects)
            .connect_timeout(CONNECT_WITHIN.max(connect_timeout))
            .dns_resolver(resolver.clone())
            .no_proxy()
            .pool_max_idle_per_host(1);
        #[cfg(feature = "tls")]
        let builder = builder.tls_backend_preconfigured(tls_config(&servers, certificates)?);

        let client = builder.build().map_err(with_causes)?;
        Ok(Self::of_servers(client, resolver, servers))
    }

    fn of_servers(client: Client, resolver: Resolver, servers: Vec<String>) -> Self {
        Self {
            client,
            resolver,
            servers,
            current: AtomicUsize::new(0),
            is_failing: AtomicBool::new(false),
            turn: Mutex::new(()),
        }
    }

    /// A client of each server alone, with the server's host and port.
    #[cfg(feature = "etcd")]
    pub(crate) fn per_server(&self) -> Vec<(String, Self)> {
        let alone = |server: &String| {
            let name = server.rsplit('/').next().unwrap_or_default().to_owned();
            let servers = vec![server.clone()];
            (name, Self::of_servers(self.client.clone(), self.resolver.clone(), servers))
        };
        self.servers.iter().map(alone).collect()
    }

    /// Sends a request. If the server is overloaded and names a pause, waits and asks again.
    pub(crate) async fn send(
        &self,
        method: Method,
        path: &str,
        authorization: Option<&str>,
        body: Option<&Value>,
    ) -> Result<Reply, Fault> {
        loop {
            let reply = self.send_once(method.clone(), path, authorization, body).await?;
            let Some(time) = reply.retry_after else { return Ok(reply) };
            let has_paused = request::pause(time.max(SHORTEST_PAUSE)).await;
            if !has_paused {
                return Ok(reply);
            }
        }
    }

    /// Sends a request to the server that answered last. If that server cannot be reached, tries
    /// the other servers.
    async fn send_once(
        &self,
        method: Method,
        path: &str,
        authorization: Option<&str>,
        body: Option<&Value>,
    ) -> Result<Reply, Fault> {
        let _turn = request::wait_in_queue(self.turn.lock()).await;
        let current = self.current.load(Ordering::Relaxed);
        let count = self.servers.len();

        let mut unreached = None;
        for attempt in 0..2 * count {
            let index = (current + attempt) % count;
            // A slow lookup uses up the time for connecting. Once all servers have failed, wait for
            // such a lookup, and try its server again.
            if attempt >= count && !has_slow_lookup_ended(&self.servers[index]).await {
                continue;
            }

            let address = format!("{}{path}", self.servers[index]);
            let mut request = self.client.request(method.clone(), address);
            if let Some(authorization) = authorization {
                request = request.header(AUTHORIZATION, authorization);
            }
            if let Some(body) = body {
                request = request
                    .header(CONTENT_TYPE, "application/json")
                    .body(serde_json::to_vec(body)?);
            }

            // A name can have several addresses, and an open connection stays with the failing one.
            let is_closing = self.is_failing.load(Ordering::Relaxed);
            if is_closing {
                request = request.header(CONNECTION, "close");
            }

            // If this server hangs, the caller times out and drops this future. That drops the
            // guard, which directs the next request to the next server.
            let failover_guard = FailoverGuard { current: &self.current, next: index + 1 };
            let hang_guard = HangGuard(&self.resolver);
            let sent = request.send().await;
            core::mem::forget(hang_guard);

            match sent {
                Ok(response) => {
                    let reply = read(response).await?;
                    let is_failing = reply.status.is_server_error();
                    self.is_failing.store(is_failing, Ordering::Relaxed);
                    if is_failing && is_closing {
                        self.resolver.skip_address();
                    }
                    if !is_failing {
                        // This server works, so stay with it.
                        core::mem::forget(failover_guard);
                        request::restart_timeout();
                    }
                    return Ok(reply);
                }
                // Try the next server only if connecting failed. After any other error, this server
                // may have executed the request already.
                Err(error) if error.is_connect() => unreached = Some(with_causes(error)),
                Err(error) => return Err(with_causes(error)),
            }
        }
        Err(unreached.unwrap_or_else(|| "the address has no host".into()))
    }
}

/// Lets a lookup outlive the attempt to connect that began it.
#[derive(Clone, Default)]
struct Resolver {
    /// How often an address has hung or kept failing. It guards no other memory.
    skipped: Arc<AtomicUsize>,
}

impl Resolver {
    /// Lets the next connection begin with a name's next address.
    fn skip_address(&self) {
        self.skipped.fetch_add(1, Ordering::Relaxed);
    }
}

/// Counts a request as unanswered if it is dropped.
struct HangGuard<'a>(&'a Resolver);

impl Drop for HangGuard<'_> {
    fn drop(&mut self) {
        self.0.skip_address();
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let skipped = self.skipped.load(Ordering::Relaxed);
        Box::pin(async move {
            // reqwest replaces the port.
            let mut addresses = lookup::find(name.as_str(), 0).await?.addresses;

            // A frozen server accepts connections, so reqwest would never reach the next address.
            let first = skipped.checked_rem(addresses.len()).unwrap_or(0);
            addresses.rotate_left(first);
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}

/// See [`lookup::wait_if_slow`].
async fn has_slow_lookup_ended(server: &str) -> bool {
    let Ok(url) = Url::parse(server) else { return false };
    lookup::wait_if_slow(url.host_str().unwrap_or_default()).await
}

/// Returns whether a redirect is safe to follow.
///
/// Only 307 and 308 repeat the request. Other redirects turn a write into a GET, which would
/// succeed without writing. The request may carry a password, so it must keep its host and its
/// encryption.
fn may_follow(status: StatusCode, previous: &[Url], to: &Url) -> bool {
    let repeats_request =
        matches!(status, StatusCode::TEMPORARY_REDIRECT | StatusCode::PERMANENT_REDIRECT);
    let keeps_host = previous.iter().all(|from| from.host() == to.host());
    let keeps_encryption =
        to.scheme() == "https" || previous.iter().all(|from| from.scheme() == "http");

    repeats_request && keeps_host && keeps_encryption && previous.len() <= MOST_REDIRECTS
}

/// Builds the TLS configuration. reqwest's own would need a process-wide crypto provider.
#[cfg(feature = "tls")]
fn tls_config(
    servers: &[String],
    certificates: &Certificates,
) -> Result<rustls::ClientConfig, Fault> {
    let provider = idgen_connect::tls::provider();
    // Without an HTTPS server, use an empty trust store. Loading the system's certificates would
    // take longer than leasing a node id.
    if !servers.iter().any(|server| server.starts_with("https:")) {
        let config = rustls::ClientConfig::builder_with_provider(provider);
        let config = config.with_safe_default_protocol_versions()?;
        return Ok(config
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth());
    }

    let verifier = certificates
        .verifier(|| Ok(Arc::new(rustls_platform_verifier::Verifier::new(provider)?)))?;
    let mut config = certificates.config(verifier)?;
    // Insist on HTTP/1.1. The app may have enabled HTTP/2 in reqwest, which would keep using a
    // connection after a request on it has hung.
    config.alpn_protocols = vec![b"http/1.1".into()];
    Ok(config)
}

/// When dropped, switches to the server `next`, so that the following requests go there first. If
/// the current server answers properly, the caller forgets the guard instead of dropping it.
struct FailoverGuard<'a> {
    current: &'a AtomicUsize,
    next: usize,
}

impl Drop for FailoverGuard<'_> {
    fn drop(&mut self) {
        self.current.store(self.next, Ordering::Relaxed);
    }
}

async fn read(response: reqwest::Response) -> Result<Reply, Fault> {
    let status = response.status();
    if status.is_redirection() {
        let why = "the server redirects, and idgen follows only a few redirects, with status 307 \
                   or 308, that keep the host and the encryption; correct the address";
        return Err(format!("{status}: {why}").into());
    }

    let now = server_time(response.headers()).ok_or("the response has no Date header")?;
    let retry_after = match status {
        StatusCode::TOO_MANY_REQUESTS => requested_pause(response.headers()),
        _ => None,
    };

    // A body that is not JSON, such as a proxy's error page, is kept as a string for the message.
    let body = response.bytes().await.map_err(with_causes)?;
    let body = serde_json::from_slice(&body)
        .unwrap_or_else(|_| Value::String(String::from_utf8_lossy(&body).trim().to_owned()));
    Ok(Reply { status, body, now, retry_after })
}

/// The `Date` header. A malformed one counts as missing.
fn server_time(headers: &HeaderMap) -> Option<UnixTime> {
    let date = httpdate::parse_http_date(headers.get(DATE)?.to_str().ok()?).ok()?;
    let since_1970 = date.duration_since(std::time::UNIX_EPOCH).ok()?;
    Some(UnixTime::from_seconds(since_1970.as_secs().try_into().ok()?))
}

/// The `Retry-After` header, if it is a number of seconds. Otherwise the request is not repeated.
fn requested_pause(headers: &HeaderMap) -> Option<Duration> {
    let seconds = headers.get(RETRY_AFTER)?.to_str().ok()?.parse().ok()?;
    Some(Duration::from_secs(seconds))
}

/// Joins an error and its causes into one message. The URL is left out, because the caller adds the
/// store's address.
fn with_causes(error: reqwest::Error) -> Fault {
    let error = error.without_url();
    let mut text = error.to_string();
    let mut cause = std::error::Error::source(&error);
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_keeps_the_host_and_the_encryption_and_ends() {
        for (from, hops, to, is_followed) in [
            ("http://a/", 1, "https://a:2379/v3", true),
            ("https://a/", 1, "https://a/v3", true),
            ("https://a/", 1, "http://a/", false),
            ("http://a/", 1, "http://b/", false),
            ("http://a/", 11, "http://a/", false),
        ] {
            let (previous, to) = (vec![from.parse().unwrap(); hops], to.parse().unwrap());
            assert_eq!(
                may_follow(StatusCode::PERMANENT_REDIRECT, &previous, &to),
                is_followed,
                "{to}"
            );
        }
    }
}
