//! Sends a client's HTTP requests, and records which servers answer.

use core::convert::Infallible;
use core::time::Duration;
use std::sync::{Mutex, MutexGuard};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;
use idgen_lease::password::without_password;
use serde_json::Value;
use ureq::config::Config;
use ureq::http::header::{AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER};
use ureq::http::{HeaderValue, Method, Request, Response, Uri};
use ureq::{Agent, Body};

use crate::breaker::Breaker;
use crate::error::{Error, printable};

/// The size limit for an answer in JSON, or for the error page of a proxy.
const TEXT_BYTES: usize = 64 * 1024;

/// The size limit for an answer of a lender. The longest is a batch of a dated sequence's texts.
const LENDER_BYTES: usize = 128 * 1024 * 1024;

/// All buffers of a client share one transport.
pub(crate) struct Transport {
    /// Each address has a URL scheme and a host, and no slash at its end.
    pub(crate) addresses: Vec<String>,
    authorization: Option<HeaderValue>,
    pub(crate) timeout: Duration,
    config: Config,
    connections: PerProcess<Connections>,
}

struct Connections {
    agent: Agent,
    /// In the order of the addresses.
    contacts: Vec<Mutex<Contact>>,
}

/// Whether a server answers.
#[derive(Default)]
pub(crate) struct Contact {
    pub(crate) breaker: Breaker,
    pub(crate) answered: u64,
}

/// Why a request brought no result.
pub(crate) enum Failure {
    /// The server did not answer. The reason is recorded in the circuit breaker of the server's
    /// [`Contact`].
    Silent,
    /// The server sent an error or an invalid answer. It may still serve other namespaces.
    Answered { error: Error, retry_after: Duration },
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let retry_after = Duration::from_secs(if error.is_temporary() { 0 } else { 1 });
        Self::Answered { error, retry_after }
    }
}

/// The client's token, and the root certificates that it checks the servers against.
#[derive(Clone, Default)]
pub(crate) struct Credentials {
    pub(crate) token: Option<String>,
    #[cfg(feature = "tls")]
    pub(crate) roots_pem: Option<Vec<u8>>,
}

impl Transport {
    pub(crate) fn new(
        addresses: &[String],
        credentials: &Credentials,
        timeout: Duration,
    ) -> Result<Self, Error> {
        if addresses.is_empty() {
            return Err(Error::Setting("the client needs the address of a server".into()));
        }

        // Give each phase of a request its own timeout. An overall timeout would also cover DNS
        // lookups, and ureq can time out a lookup only by starting a thread for it.
        let config = Config::builder()
            .timeout_connect(Some(timeout))
            .timeout_send_request(Some(timeout))
            .timeout_recv_response(Some(timeout))
            .timeout_recv_body(Some(timeout))
            .http_status_as_error(false)
            .max_redirects(0)
            .proxy(None)
            .user_agent(concat!("idgen-client/", env!("CARGO_PKG_VERSION")));
        #[cfg(feature = "tls")]
        let config = config.tls_config(tls_config(credentials.roots_pem.as_deref())?);

        Ok(Self {
            addresses: addresses.iter().map(|text| base_url(text)).collect::<Result<_, _>>()?,
            authorization: credentials.token.as_deref().map(bearer).transpose()?,
            timeout,
            config: config.build(),
            connections: PerProcess::new(),
        })
    }

    pub(crate) fn contact(&self, server: usize) -> MutexGuard<'_, Contact> {
        self.connections().contacts[server].lock().ignore_poison()
    }

    /// Sends a request, and returns the body of a successful answer. The body may have up to
    /// `id_bytes + TEXT_BYTES` bytes.
    pub(crate) fn request(
        &self,
        server: usize,
        method: Method,
        path: &str,
        id_bytes: usize,
    ) -> Result<Vec<u8>, Failure> {
        let address = &self.addresses[server];
        self.contact(server).breaker.begin_request(SystemClock.monotonic() + self.timeout);
        let answer = self.exchange(method, &format!("{address}{path}"), id_bytes + TEXT_BYTES);

        let mut contact = self.contact(server);
        match answer {
            Ok(answer) => {
                contact.breaker = Breaker::default();
                contact.answered += 1;
                successful_body(address, answer)
            }
            Err(error) => {
                let reason = format!("{address}: {}", printable(&error.to_string()));
                let now = SystemClock.monotonic();
                contact.breaker.fail(Error::Unavailable(reason), Duration::ZERO, now);
                Err(Failure::Silent)
            }
        }
    }

    fn exchange(
        &self,
        method: Method,
        url: &str,
        max_bytes: usize,
    ) -> Result<Response<Vec<u8>>, ureq::Error> {
        let mut request = Request::builder().method(&method).uri(url);
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }

        let agent = &self.connections().agent;
        let answer = match method {
            // An empty string gives `Content-Length: 0`, which some proxies require of a POST.
            Method::POST => agent.run(request.body("")?),
            _ => agent.run(request.body(())?),
        };
        read_whole(answer?, max_bytes)
    }

    /// Sends a request with its own token and a body in JSON, and returns any answer. The timeout
    /// covers the whole request. The circuit breakers are left out.
    pub(crate) fn send_json(
        &self,
        (method, url): (&Method, &str),
        authorization: &HeaderValue,
        json: &str,
    ) -> Result<Response<Vec<u8>>, ureq::Error> {
        let request = Request::builder().method(method).uri(url);
        let request = request.header(AUTHORIZATION, authorization);
        let request = request.header(CONTENT_TYPE, "application/json").body(json)?;

        let agent = &self.connections().agent;
        let request = agent.configure_request(request).timeout_global(Some(self.timeout)).build();
        read_whole(agent.run(request)?, LENDER_BYTES)
    }

    fn connections(&self) -> &Connections {
        let Ok(connections) = self.connections.try_here(|| {
            let contacts = self.addresses.iter().map(|_| Mutex::default()).collect();
            Ok::<_, Infallible>(Connections { agent: self.config.new_agent(), contacts })
        });
        connections
    }
}

fn read_whole(answer: Response<Body>, max_bytes: usize) -> Result<Response<Vec<u8>>, ureq::Error> {
    let (head, mut body) = answer.into_parts();
    Ok(Response::from_parts(head, body.with_config().limit(max_bytes as u64).read_to_vec()?))
}

fn successful_body(address: &str, answer: Response<Vec<u8>>) -> Result<Vec<u8>, Failure> {
    let status = answer.status().as_u16();
    if status == 200 {
        return Ok(answer.into_body());
    }

    let json: Value = serde_json::from_slice(answer.body()).unwrap_or_default();
    let field = |name| json["error"][name].as_str().map(printable);
    let message =
        field("message").unwrap_or_else(|| printable(&String::from_utf8_lossy(answer.body())));
    let code = field("code").unwrap_or_default();

    // A 404 from `idgen serve` has an error code. A proxy such as Traefik sends a 404 without one
    // while its backend is down, so treat that as temporary.
    let has_no_backend = status == 404 && code.is_empty();
    if !has_no_backend && !matches!(status, 408 | 429 | 500..) {
        return Err(Error::Refused { server: address.into(), status, code, message }.into());
    }
    Err(Failure::Answered {
        error: Error::Unavailable(format!("{address}: status {status}: {message}")),
        retry_after: retry_after(&answer),
    })
}

/// The pause that an answer asks for, or zero.
pub(crate) fn retry_after(answer: &Response<Vec<u8>>) -> Duration {
    let seconds = answer.headers().get(RETRY_AFTER).and_then(|s| s.to_str().ok()?.parse().ok());
    Duration::from_secs(seconds.unwrap_or(0))
}

fn base_url(address: &str) -> Result<String, Error> {
    // This error does not quote the address, because a user name, query or fragment may hold a
    // secret.
    if address.contains(['@', '?', '#']) {
        let problem = "an address cannot contain @, ? or #; pass a token to Builder::token";
        return Err(Error::Setting(problem.into()));
    }

    let address = address.trim().trim_end_matches('/');
    let uri = address.parse::<Uri>().ok().filter(has_host_and_valid_port);
    let problem = match uri.as_ref().and_then(Uri::scheme_str) {
        Some("https") if cfg!(not(feature = "tls")) => {
            "needs idgen-client's feature `tls-aws-lc-rs` or `tls-ring`"
        }
        Some("http" | "https") => return Ok(address.into()),
        _ => "is not of the form http://host:7474",
    };
    Err(Error::Setting(format!("the address {:?} {problem}", without_password(address))))
}

/// The port needs its own check: `Uri` accepts an invalid port such as 99999 and then reports no
/// port, so requests would go to port 80.
fn has_host_and_valid_port(uri: &Uri) -> bool {
    uri.authority().is_some_and(|authority| {
        let host = authority.host();
        !host.is_empty() && (authority.port().is_some() || authority.as_str() == host)
    })
}

pub(crate) fn bearer(token: &str) -> Result<HeaderValue, Error> {
    // A variable that was filled from a file has the file's byte-order mark.
    let token = token.trim_start_matches('\u{feff}').trim();
    let is_usable = !token.is_empty() && token.is_ascii();
    let value =
        if is_usable { HeaderValue::try_from(format!("Bearer {token}")).ok() } else { None };

    let problem = "the token is empty, or contains a control character or a non-ASCII character";
    let mut value = value.ok_or_else(|| Error::Setting(problem.into()))?;
    value.set_sensitive(true);
    Ok(value)
}

#[cfg(feature = "tls")]
fn tls_config(roots_pem: Option<&[u8]>) -> Result<ureq::tls::TlsConfig, Error> {
    use rustls::crypto::CryptoProvider;
    use ureq::tls::{PemItem, RootCerts, TlsConfig, parse_pem};

    let mut roots = RootCerts::PlatformVerifier;
    if let Some(pem) = roots_pem {
        let invalid = || {
            Error::Setting("root_certificates and ssl-ca= need certificates in PEM format".into())
        };
        let mut certificates = Vec::new();
        for item in parse_pem(pem) {
            if let PemItem::Certificate(certificate) = item.map_err(|_| invalid())? {
                certificates.push(certificate);
            }
        }
        if certificates.is_empty() {
            return Err(invalid());
        }
        roots = RootCerts::new_with_certs(&certificates);
    }

    #[cfg(not(any(feature = "tls-aws-lc-rs", feature = "tls-ring")))]
    compile_error!(
        "TLS needs a crypto provider. Enable idgen-client's feature `tls-aws-lc-rs`, which is \
         rustls' default, or `tls-ring` if the rest of the program uses ring"
    );
    #[cfg(not(feature = "tls-ring"))]
    let chosen = rustls::crypto::aws_lc_rs::default_provider;
    #[cfg(feature = "tls-ring")]
    #[expect(deprecated, reason = "the app has chosen ring")]
    let chosen = rustls::crypto::ring::default_provider;

    let ciphers = CryptoProvider::get_default().cloned().unwrap_or_else(|| chosen().into());
    Ok(TlsConfig::builder().root_certs(roots).unversioned_rustls_crypto_provider(ciphers).build())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_needs_a_scheme_a_host_and_a_valid_port() {
        assert_eq!(base_url(" http://[::1]:7474/ids/").unwrap(), "http://[::1]:7474/ids");
        assert_eq!(base_url("https://host").is_ok(), cfg!(feature = "tls"));
        for bad in ["", "host:7474", "redis://host", "http://", "http://:1", "http://host:99999"] {
            assert!(base_url(bad).unwrap_err().to_string().contains("http://host:7474"), "{bad}");
        }
    }

    #[test]
    fn a_token_may_begin_with_a_byte_order_mark() {
        assert_eq!(bearer("\u{feff}secret\r\n").unwrap(), "Bearer secret");
        assert!(bearer("sécret").unwrap_err().to_string().contains("non-ASCII"));
    }

    #[test]
    fn errors_do_not_show_secrets() {
        let errors =
            ["http://a:secret@host", "host;token=secret"].map(|address| base_url(address).err());
        let mut errors = errors.into_iter().chain([bearer("secret\r\nX: y").err()]);
        assert!(errors.all(|error| !error.unwrap().to_string().contains("secret")));
    }

    #[test]
    fn only_overload_server_errors_and_a_proxys_404_are_temporary() {
        for (status, expected) in
            [(302, (false, 1)), (404, (true, 3)), (429, (true, 3)), (502, (true, 3))]
        {
            let answer = Response::builder().status(status).header(RETRY_AFTER, "3");
            let failure = successful_body("a", answer.body(b"<html>".to_vec()).unwrap());
            let Err(Failure::Answered { error, retry_after }) = failure else { panic!("{status}") };
            assert_eq!((error.is_temporary(), retry_after.as_secs()), expected);
        }
    }
}
