//! Opens a connection to a single Redis server, with or without TLS.
//!
//! The `redis` crate does not accept a crypto provider, and would let rustls choose one. That
//! panics in some apps, so we create the TLS stream ourselves.

use core::time::Duration;
use std::net::SocketAddr;
use std::sync::Arc;

use idgen_connect::{Address, lookup};
use redis::aio::{ConnectionLike, MultiplexedConnection};
use redis::{
    AsyncConnectionConfig, Client, Cmd, ConnectionAddr, ConnectionInfo, InfoDict,
    IntoConnectionInfo, Pipeline, RedisFuture, RedisResult, Value,
};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::AbortHandle;

use crate::client::Fault;
use crate::request;
use crate::tls::Certificates;

const CONNECT_WITHIN: Duration = Duration::from_secs(2);

/// How long a login may stay unanswered before the name's next address is tried too.
const LOGIN_PATIENCE: Duration = Duration::from_secs(1);

/// How long to wait for an answer before the connection counts as dead.
///
/// This must be shorter than every caller's timeout. The connection is discarded only if the
/// request fails here. If the caller gave up first, the next request would use the dead connection
/// again.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// A connection. It ends with its last clone.
#[derive(Clone)]
pub(crate) struct Link {
    connection: MultiplexedConnection,
    shared: Arc<Shared>,
}

struct Shared {
    server: ConnectionAddr,
    /// The task that drives a stream of our own. It is aborted on drop, because it would otherwise
    /// wait for a frozen server for ever.
    driver: Option<AbortHandle>,
}

/// Opens connections with the TLS settings of an address.
#[derive(Clone)]
pub(super) struct Dialer {
    /// Whether the caller can try another host instead of waiting for a slow one.
    has_other_hosts: bool,
    accepts_any_certificate: bool,
    #[cfg(feature = "tls")]
    tls: Option<tokio_rustls::TlsConnector>,
}

impl Link {
    fn new(
        host: &ConnectionInfo,
        connection: MultiplexedConnection,
        driver: Option<AbortHandle>,
    ) -> Self {
        Self { connection, shared: Arc::new(Shared { server: host.addr().clone(), driver }) }
    }

    /// Logs in on a stream of our own.
    async fn on_stream(
        host: &ConnectionInfo,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        settings: AsyncConnectionConfig,
    ) -> RedisResult<Self> {
        let (connection, driver) =
            MultiplexedConnection::new_with_config(host.redis_settings(), stream, settings).await?;
        Ok(Self::new(host, connection, Some(tokio::spawn(driver).abort_handle())))
    }

    pub(super) fn server(&self) -> &ConnectionAddr {
        &self.shared.server
    }

    /// Whether both are clones of one connection.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// Returns the server's `run_id`, a random id that changes each time the server starts.
    pub(super) async fn run_id(&mut self) -> RedisResult<Option<String>> {
        let info: InfoDict = redis::cmd("INFO").arg("server").query_async(self).await?;
        Ok(info.get("run_id"))
    }

    /// Returns whether the server is a replica. This uses `INFO`, because users need the permission
    /// to run `ROLE` only if they connect through Sentinels.
    pub(super) async fn is_replica(&mut self) -> RedisResult<bool> {
        let info: InfoDict = redis::cmd("INFO").arg("replication").query_async(self).await?;
        Ok(info.get("role").is_some_and(|role: String| role == "slave"))
    }

    #[cfg(all(feature = "postgres", feature = "mysql"))]
    pub(crate) fn set_response_timeout(&mut self, limit: Duration) {
        self.connection.set_response_timeout(limit);
    }
}

impl ConnectionLike for Link {
    fn req_packed_command<'a>(&'a mut self, command: &'a Cmd) -> RedisFuture<'a, Value> {
        self.connection.req_packed_command(command)
    }

    fn req_packed_commands<'a>(
        &'a mut self,
        commands: &'a Pipeline,
        offset: usize,
        count: usize,
    ) -> RedisFuture<'a, Vec<Value>> {
        self.connection.req_packed_commands(commands, offset, count)
    }

    fn get_db(&self) -> i64 {
        self.connection.get_db()
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        if let Some(driver) = &self.driver {
            driver.abort();
        }
    }
}

impl Dialer {
    /// Reads the certificates of the address. A server that is reached by its IP address may also
    /// show a certificate for one of the `aliases`.
    #[cfg_attr(not(feature = "tls"), allow(unused_variables, reason = "it only checks then"))]
    pub(super) fn new(
        address: &Address,
        is_encrypted: bool,
        aliases: &[ConnectionInfo],
    ) -> Result<Self, Fault> {
        let accepts_any_certificate = address.accepts_any_certificate();
        let certificates = Certificates::read(address, is_encrypted)?;
        Ok(Self {
            has_other_hosts: false,
            accepts_any_certificate,
            #[cfg(feature = "tls")]
            tls: if is_encrypted {
                Some(connector(&certificates, accepts_any_certificate, aliases)?)
            } else {
                None
            },
        })
    }

    /// Prepares for a caller that tries this many hosts in turn.
    pub(super) fn for_hosts(self, count: usize) -> Self {
        Self { has_other_hosts: count > 1, ..self }
    }

    /// The server of a URL, with its login and its database.
    pub(super) fn host(&self, url: &str) -> RedisResult<ConnectionInfo> {
        // An app can enable TLS in the redis crate without our `tls` feature. That crate then makes the
        // stream, and reads this fragment.
        let fragment = if self.accepts_any_certificate { "#insecure" } else { "" };
        format!("{url}{fragment}").into_connection_info()
    }

    pub(super) async fn open(&self, host: &ConnectionInfo) -> RedisResult<Link> {
        // Only the request's own timeout limits the lookup.
        let addresses = match host.addr() {
            ConnectionAddr::Tcp(name, port) | ConnectionAddr::TcpTls { host: name, port, .. } => {
                lookup::find(name, *port).await?.addresses
            }
            _ => Vec::new(),
        };

        // A dead host must not use up the whole `connect_timeout`.
        let limit = match self.has_other_hosts {
            true => CONNECT_WITHIN,
            false => request::connect_timeout(CONNECT_WITHIN),
        };
        let opened = tokio::time::timeout(limit, self.log_in(host, &addresses)).await;
        let mut link = opened.map_err(std::io::Error::from)??;
        link.connection.set_response_timeout(ANSWER_TIMEOUT);
        Ok(link)
    }

    async fn log_in(&self, host: &ConnectionInfo, addresses: &[SocketAddr]) -> RedisResult<Link> {
        // `open` sets the timeout for connecting.
        let settings = AsyncConnectionConfig::new()
            .set_connection_timeout(None)
            .set_response_timeout(Some(request::connect_timeout(ANSWER_TIMEOUT)));

        #[cfg(feature = "tls")]
        if let Some(tls) = &self.tls
            && let ConnectionAddr::TcpTls { host: name, .. } = host.addr()
        {
            let name: rustls::pki_types::ServerName<'static> =
                name.clone().try_into().map_err(std::io::Error::other)?;
            let log_in = |stream| async {
                let stream = tls.connect(name.clone(), stream).await?;
                Link::on_stream(host, stream, settings.clone()).await
            };
            return lookup::log_in_to_first(addresses, LOGIN_PATIENCE, is_rejected_login, log_in)
                .await;
        }
        if let ConnectionAddr::Tcp(..) = host.addr() {
            let log_in = |stream| Link::on_stream(host, stream, settings.clone());
            return lookup::log_in_to_first(addresses, LOGIN_PATIENCE, is_rejected_login, log_in)
                .await;
        }

        let client = Client::open(host.clone())?;
        let connection = client.get_multiplexed_async_connection_with_config(&settings).await?;
        Ok(Link::new(host, connection, None))
    }
}

/// Whether the server has rejected the user or the password, as the name's other addresses would.
/// Any other answer, as from a full server, may be that address's alone.
fn is_rejected_login(error: &redis::RedisError) -> bool {
    matches!(error.code(), Some("WRONGPASS" | "NOAUTH"))
}

#[cfg(feature = "tls")]
fn connector(
    certificates: &Certificates,
    accepts_any: bool,
    aliases: &[ConnectionInfo],
) -> Result<tokio_rustls::TlsConnector, Fault> {
    use idgen_connect::tls::{Authorities, Verifier};

    let verifier = certificates.verifier(|| {
        if accepts_any {
            return Ok(Arc::new(Verifier::accepting_any()));
        }
        let checks_name = true;
        Ok(Arc::new(Verifier::new(Authorities::of_system()?, Vec::new(), checks_name)?))
    })?;

    // A host that is not a valid server name can match no certificate, and is left out.
    let names = aliases.iter().filter_map(|host| match host.addr() {
        ConnectionAddr::TcpTls { host, .. } => host.clone().try_into().ok(),
        _ => None,
    });
    let verifier = Arc::new(super::aliases::WithAliases { verifier, names: names.collect() });
    Ok(Arc::new(certificates.config(verifier)?).into())
}

/// The server with this name and port, reached in the same way as `template`. An empty name means the
/// same machine.
pub(super) fn with_host_and_port(
    template: &ConnectionInfo,
    name: &str,
    new_port: u16,
) -> ConnectionInfo {
    let mut address = template.addr().clone();
    if let ConnectionAddr::Tcp(host, port) | ConnectionAddr::TcpTls { host, port, .. } =
        &mut address
    {
        *port = new_port;
        if !name.is_empty() {
            *host = name.to_owned();
        }
    }
    template.clone().set_addr(address)
}
