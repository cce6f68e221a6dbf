//! Decides at which address of a host name sqlx logs in.
//!
//! Left to itself, sqlx would wait for a name's first address even if that drops packets, and would
//! prefer `PGHOSTADDR` to any host. So it always gets a finished [`Route`], and uses the name only
//! for TLS.
//!
//! sqlx accepts no stream from its caller, and does not tell when it has connected. So to try several
//! addresses at once, we connect, and relay between a private Unix socket and the server.

use core::time::Duration;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use crate::lookup;

/// How long a login may stay unanswered before the name's next address is tried too.
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has a relay"))]
pub(crate) const LOGIN_PATIENCE: Duration = Duration::from_millis(1_500);

/// Where the driver connects.
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has a relay"))]
pub(crate) enum Route<'a> {
    Direct(IpAddr),
    Relayed(&'a Socket),
}

/// The socket of a relay.
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has a relay"))]
pub(crate) struct Socket {
    /// The folder, in which the socket has the name that PostgreSQL's clients expect.
    pub(crate) folder: PathBuf,
    pub(crate) path: PathBuf,
}

/// Runs `log_in` with a route to each address of the host, until one succeeds or rejects the login.
pub(crate) async fn connect<C, F: Future<Output = sqlx::Result<C>>>(
    host: &str,
    port: u16,
    log_in: impl Fn(Route<'_>) -> F,
) -> sqlx::Result<C> {
    let addresses = lookup::find(host, port).await?.addresses;
    #[cfg(unix)]
    if relay::is_suitable(&addresses) {
        return relay::connect(&addresses, port, log_in).await;
    }
    connect_in_turn(&addresses, log_in).await
}

/// Whether a server has rejected the user or the password, as the name's other addresses would. Any
/// other answer, as from a full server, may be that address's alone.
pub(crate) fn is_rejected_login(error: &sqlx::Error) -> bool {
    // On every engine, this class of SQLSTATE is "invalid authorization specification".
    let code = error.as_database_error().and_then(|error| error.code());
    code.is_some_and(|code| code.starts_with("28"))
}

/// If all addresses fail, returns the error of the first server that has answered.
async fn connect_in_turn<C, F: Future<Output = sqlx::Result<C>>>(
    addresses: &[SocketAddr],
    log_in: impl Fn(Route<'_>) -> F,
) -> sqlx::Result<C> {
    let mut failure = sqlx::Error::Io(ErrorKind::AddrNotAvailable.into());
    for address in addresses {
        match log_in(Route::Direct(address.ip())).await {
            Err(error) if !is_rejected_login(&error) => {
                if !is_answer(&failure) {
                    failure = error;
                }
            }
            done => return done,
        }
    }
    Err(failure)
}

/// Whether an error comes from a server. That of a TLS handshake is `InvalidData`.
fn is_answer(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Io(cause) => cause.kind() == ErrorKind::InvalidData,
        _ => true,
    }
}

#[cfg(unix)]
mod relay {
    use core::hash::BuildHasher;
    use core::pin::pin;
    use std::hash::RandomState;
    use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
    use std::os::unix::fs::DirBuilderExt;
    use std::path::PathBuf;
    use std::{env, fs, io, process};

    use futures_util::future::{select, try_join};
    use tokio::io::copy;
    use tokio::net::{TcpStream, UnixListener, UnixStream};

    use super::{LOGIN_PATIENCE, Route, Socket, is_rejected_login};
    use crate::lookup;

    /// Linux has sockets without a file, which also work on a read-only file system.
    const HAS_ABSTRACT_SOCKETS: bool = cfg!(target_os = "linux");

    /// Whether these addresses need a relay, and the process may open one.
    pub(super) fn is_suitable(addresses: &[SocketAddr]) -> bool {
        let is_needed = match addresses {
            // sqlx would lose the interface of a link-local address.
            [SocketAddr::V6(only)] => only.scope_id() != 0,
            [_] => false,
            // The addresses of `localhost` drop no packets.
            several => !several.iter().all(is_localhost),
        };
        // A sandbox may forbid the socket.
        is_needed && Relay::listen(0).is_ok()
    }

    fn is_localhost(address: &SocketAddr) -> bool {
        address.ip() == Ipv4Addr::LOCALHOST || address.ip() == Ipv6Addr::LOCALHOST
    }

    pub(super) async fn connect<C, F: Future<Output = sqlx::Result<C>>>(
        addresses: &[SocketAddr],
        port: u16,
        log_in: impl Fn(Route<'_>) -> F,
    ) -> sqlx::Result<C> {
        let log_in = &log_in;
        let through_relay = |server| async move {
            let relay = Relay::listen(port)?;
            let start_relay = async { Ok(relay.start(server).await?) };
            Ok(try_join(log_in(Route::Relayed(&relay.socket)), start_relay).await?.0)
        };
        lookup::log_in_to_first(addresses, LOGIN_PATIENCE, is_rejected_login, through_relay).await
    }

    /// A socket that waits for the driver.
    struct Relay {
        listener: UnixListener,
        socket: Socket,
    }

    impl Relay {
        fn listen(port: u16) -> io::Result<Self> {
            let name = format!("idgen-{:016x}", RandomState::new().hash_one(process::id()));
            let folder = if HAS_ABSTRACT_SOCKETS {
                PathBuf::from(format!("\0{name}"))
            } else {
                let folder = env::temp_dir().join(name);
                fs::DirBuilder::new().mode(0o700).create(&folder)?;
                folder
            };

            let socket = Socket { path: folder.join(format!(".s.PGSQL.{port}")), folder };
            Ok(Self { listener: UnixListener::bind(&socket.path)?, socket })
        }

        /// Accepts the driver's connection, and relays it in a task of its own.
        async fn start(&self, server: TcpStream) -> io::Result<()> {
            let (driver, _) = self.listener.accept().await?;

            // Any local user can connect to an abstract socket.
            let peer = driver.peer_cred()?.pid();
            if peer.is_some_and(|peer| peer.cast_unsigned() != process::id()) {
                return Err(io::Error::other("another program has connected to the relay"));
            }

            tokio::spawn(forward(driver, server));
            Ok(())
        }
    }

    impl Drop for Socket {
        fn drop(&mut self) {
            if !HAS_ABSTRACT_SOCKETS {
                // A folder that stays behind does no harm.
                _ = fs::remove_dir_all(&self.folder);
            }
        }
    }

    /// Ends with either side. Waiting for both would never end if the server has vanished.
    async fn forward(mut driver: UnixStream, mut server: TcpStream) {
        let (mut from_driver, mut to_driver) = driver.split();
        let (mut from_server, mut to_server) = server.split();
        let answers = pin!(copy(&mut from_server, &mut to_driver));
        let requests = pin!(copy(&mut from_driver, &mut to_server));
        select(answers, requests).await;
    }
}
