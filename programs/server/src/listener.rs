//! Accepts connections up to the limit, and gives each one to its protocol.

use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::config::Config;
use crate::error::Error;
use crate::refusal::{Reason, Refusal};
use crate::service::Service;
use crate::timed::{Stream, Timed};

/// Connections that the kernel holds until the server accepts them.
const BACKLOG: u32 = 4_096;

/// The idle time before the first TCP keepalive probe, as in Redis. The kernel's default of two hours
/// is longer than most firewalls remember a connection.
const KEEPALIVE: Duration = Duration::from_secs(300);

/// A connection over the limit stays open briefly, so that its client can request an operator page
/// or read the error. At most this many stay open at a time. Any further ones are closed as soon as
/// the error is written.
const MAX_REFUSING: usize = 128;

/// If more than this many connections over the limit are open, the oldest is closed at once. Even a
/// flood of clients then leaves room for an operator's connection.
const MAX_LINGERING: usize = 64;

/// How many requests of each [`Exemption`] are answered over the limit at a time.
const MAX_EXEMPT: usize = 32;

/// The number of file descriptors to keep free when admitting connections, so that the server can
/// always open its store.
const RESERVED_FILES: usize = 256 + MAX_REFUSING;

/// Why a request is answered although its connection is over the limit.
#[derive(Clone, Copy)]
pub(crate) enum Exemption {
    /// It asks for health, metrics, the dashboard or a reload.
    Operator,
    /// It is a borrower's lease request. A load balancer may send every retry to this same replica,
    /// so refusing it could leave the borrower without a window.
    Borrower,
}

/// HTTP, or the Redis protocol.
pub(crate) trait Protocol: Clone + Send + Sync + 'static {
    /// Answers requests until the client leaves. When `stop` is cancelled, finishes the open
    /// request and closes the connection.
    fn converse(self, stream: Timed, stop: CancellationToken) -> impl Future<Output = ()> + Send;

    /// Counts a refused connection in the metrics, and returns the refusal as bytes to send.
    fn refuse(&self, refusal: &Refusal) -> Vec<u8>;

    /// Looks at the first request of a connection over the limit.
    fn exemption(&self, _stream: &mut Timed) -> impl Future<Output = Option<Exemption>> + Send {
        async { None }
    }

    /// Answers one request, and closes the connection.
    fn answer_once(&self, _stream: Timed) -> impl Future<Output = ()> + Send {
        async {}
    }
}

/// The open connections of all listeners.
#[derive(Clone)]
pub(crate) struct Connections {
    service: Arc<Service>,
    /// Each connection over the limit holds a receiver, so the channel counts these connections.
    refusing: watch::Sender<()>,
    /// The latest connections over the limit. Cancelling one ends its waits.
    lingering: Arc<Mutex<VecDeque<CancellationToken>>>,
    /// One semaphore for each [`Exemption`], which limits how many such requests run at once.
    exempt: Arc<[Semaphore; 2]>,
    /// The number of connections that the open file limit allows.
    possible: usize,
    stop: CancellationToken,
}

pub(crate) fn bind(address: SocketAddr, flag: &str) -> Result<TcpListener, Error> {
    let listen = || -> io::Result<_> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        // Set `SO_REUSEADDR` only on Unix. On Windows, it would let two servers share the port.
        socket.set_reuseaddr(cfg!(unix))?;
        // Accepted connections inherit TCP keepalive, which detects idle clients that have
        // vanished.
        SockRef::from(&socket).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE))?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    };

    listen().map_err(|error| {
        Error::data(format!("cannot listen on {address}: {error}; pass another address to {flag}"))
    })
}

impl Connections {
    pub(crate) fn new(service: Arc<Service>) -> Self {
        let files = raise_open_file_limit();
        let possible = files.saturating_sub(RESERVED_FILES).max(files / 4);
        if possible < service.config().limits.max_connections {
            warn!("the open file limit caps connections at {possible}; raise `ulimit -n`");
        }

        Self {
            service,
            refusing: watch::Sender::default(),
            lingering: Arc::default(),
            exempt: Arc::new([MAX_EXEMPT; 2].map(Semaphore::new)),
            possible,
            stop: CancellationToken::new(),
        }
    }

    /// Accepts connections until [`drain`](Self::drain) is called.
    pub(crate) async fn accept(self, listener: TcpListener, protocol: impl Protocol) {
        while let Some(accepted) = self.stop.run_until_cancelled(listener.accept()).await {
            match accepted {
                Ok((socket, peer)) => {
                    self.admit(socket, peer, protocol.clone());
                    if self.refusing.receiver_count() >= MAX_REFUSING {
                        // Give the evicted connections time to close.
                        sleep(Duration::from_millis(1)).await;
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
                Err(error) => {
                    warn!("cannot accept a connection: {error}");
                    sleep(Duration::from_secs(1)).await;
                }
            }
        }
    }

    /// Closes the listeners, and waits until all open requests are answered.
    pub(crate) async fn drain(&self) {
        self.stop.cancel();
        self.service.occupancy.open.closed().await;
    }

    fn admit(&self, socket: TcpStream, peer: SocketAddr, protocol: impl Protocol) {
        let config = Arc::clone(&self.service.config());
        let limit = config.limits.max_connections.min(self.possible);
        let occupancy = &self.service.occupancy;
        occupancy.limit.store(limit, Relaxed);

        if occupancy.open.receiver_count() >= limit {
            occupancy.refused.fetch_add(1, Relaxed);
            self.service.failure_log.note_connection_limit(limit, limit == self.possible);
            let message = format!("too many connections: the limit is {limit}; retry later");
            return self.turn_away(socket, peer, protocol, Reason::Busy.because(message));
        }

        let counted = occupancy.open.subscribe();
        let stop = self.stop.child_token();
        spawn(async move {
            if let Ok(stream) = prepare(socket, peer, config).await {
                protocol.converse(stream, stop).await;
            }
            drop(counted);
        });
    }

    /// Evicts the oldest lingering connection if there are too many, and returns the eviction token
    /// for a new one.
    fn make_room(&self) -> CancellationToken {
        let mut lingering = self.lingering.lock().ignore_poison();
        if lingering.len() >= MAX_LINGERING {
            lingering.pop_front().inspect(CancellationToken::cancel);
        }

        let eviction = CancellationToken::new();
        lingering.push_back(eviction.clone());
        eviction
    }

    /// Handles a connection over the limit: answers its first request if that is exempt, and
    /// otherwise sends `refusal`.
    fn turn_away(
        &self,
        socket: TcpStream,
        peer: SocketAddr,
        protocol: impl Protocol,
        refusal: Refusal,
    ) {
        let config = Arc::clone(&self.service.config());
        if self.refusing.receiver_count() < MAX_REFUSING {
            let counted = self.refusing.subscribe();
            let eviction = self.make_room();
            let exempt = Arc::clone(&self.exempt);

            spawn(async move {
                let _counted = counted;
                let prepared = until(&eviction, prepare(socket, peer, config)).await;
                let Some(Ok(mut stream)) = prepared else { return };

                if let Some(Some(exemption)) =
                    until(&eviction, protocol.exemption(&mut stream)).await
                    && let Ok(_permit) = exempt[exemption as usize].try_acquire()
                {
                    return protocol.answer_once(stream).await;
                }
                until(&eviction, stream.close_with(&protocol.refuse(&refusal))).await;
            });
            return;
        }

        let answer = protocol.refuse(&refusal);
        if config.tls.is_none() {
            // Too many refused connections are open already, so write the error and close at once.
            // The write cannot block, because a new socket's send buffer is empty.
            let _ = socket.into_std().and_then(|mut socket| socket.write_all(&answer));
        }
    }
}

/// Starts a task. The box gives all tasks one type, so that tokio's code for a task is compiled once.
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    let task: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(task);
    tokio::spawn(task);
}

/// Awaits the future until `eviction` is cancelled. It is polled at least once.
async fn until<T>(eviction: &CancellationToken, future: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        done = future => Some(done),
        () = eviction.cancelled() => None,
    }
}

/// Adds the time limits to a new connection, and TLS if it is configured.
async fn prepare(socket: TcpStream, peer: SocketAddr, config: Arc<Config>) -> io::Result<Timed> {
    socket.set_nodelay(true)?;
    let stream: Box<dyn Stream> = match &config.tls {
        Some(tls) => {
            let accepted =
                timeout(config.limits.client_timeout, tls.acceptor.accept(socket)).await?;
            Box::new(accepted.inspect_err(|error| debug!("TLS with {peer} failed: {error}"))?)
        }
        None => Box::new(socket),
    };
    Ok(Timed::new(stream, peer, &config.limits))
}

/// Raises the soft limit on open files to the hard limit, and returns the limit in effect.
#[cfg(unix)]
fn raise_open_file_limit() -> usize {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let maximum = getrlimit(Resource::Nofile).maximum;
    // macOS reports no hard limit, but refuses a soft limit above 10,240.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum.or(Some(10_240)), maximum });
    let current = getrlimit(Resource::Nofile).current;
    current.and_then(|files| files.try_into().ok()).unwrap_or(usize::MAX)
}

#[cfg(not(unix))]
fn raise_open_file_limit() -> usize {
    usize::MAX
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_accepted_connection_is_probed_after_five_minutes() {
        let listener = bind(([127, 0, 0, 1], 0).into(), "--redis").unwrap();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (accepted, _) = listener.accept().await.unwrap();

        let socket = SockRef::from(&accepted);
        assert!(socket.keepalive().unwrap());
        assert_eq!(socket.tcp_keepalive_time().unwrap().as_secs(), 300);
    }
}
