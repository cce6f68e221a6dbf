//! Leads sqlx to the address of a host name that answers.
//!
//! sqlx looks a name up by itself, and waits for its first address even if that drops packets. It
//! accepts no stream from its caller, and with an IP address as its host it would lose the name for
//! TLS. But it keeps that name on a Unix socket. So where sqlx would fail, we connect, and relay
//! between a private socket and the server.

use core::time::Duration;
use std::path::PathBuf;

#[cfg(unix)]
pub(crate) use relay::connect;

/// How long a login may stay unanswered before the name's next address is tried too.
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has a relay"))]
pub(crate) const LOGIN_PATIENCE: Duration = Duration::from_millis(1_500);

/// Whether a server has refused the login, so that the name's other addresses would too.
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has a relay"))]
pub(crate) fn is_refusal(error: &sqlx::Error) -> bool {
    error.as_database_error().is_some_and(|error| !error.is_transient_in_connect_phase())
}

/// The socket to which the driver should connect, instead of looking up its host.
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has a relay"))]
pub(crate) struct Socket {
    /// The folder, in which the socket has the name that PostgreSQL's clients expect.
    pub(crate) folder: PathBuf,
    pub(crate) path: PathBuf,
}

/// Leaves the host name to the driver.
#[cfg(not(unix))]
pub(crate) async fn connect<C, F: Future<Output = sqlx::Result<C>>>(
    _host: &str,
    _port: u16,
    log_in: impl Fn(Option<&Socket>) -> F,
) -> sqlx::Result<C> {
    log_in(None).await
}

#[cfg(unix)]
mod relay {
    use core::hash::BuildHasher;
    use core::pin::pin;
    use std::hash::RandomState;
    use std::os::unix::fs::DirBuilderExt;
    use std::path::PathBuf;
    use std::{env, fs, io, process};

    use futures_util::future::{select, try_join};
    use tokio::io::copy;
    use tokio::net::{TcpStream, UnixListener, UnixStream};

    use super::{LOGIN_PATIENCE, Socket, is_refusal};
    use crate::lookup::{self, Found, as_ip_address};

    /// Linux has sockets without a file, which also work on a read-only file system.
    const HAS_ABSTRACT_SOCKETS: bool = cfg!(target_os = "linux");

    /// Runs `log_in`, with a socket that leads to the server if the driver needs one.
    pub(crate) async fn connect<C, F: Future<Output = sqlx::Result<C>>>(
        host: &str,
        port: u16,
        log_in: impl Fn(Option<&Socket>) -> F,
    ) -> sqlx::Result<C> {
        let needs_no_name_server =
            host.starts_with('/') || host == "localhost" || as_ip_address(host).is_some();
        if needs_no_name_server {
            return log_in(None).await;
        }

        let Found { addresses, was_slow } = lookup::find(host, port).await?;
        if addresses.len() == 1 && !was_slow {
            return log_in(None).await;
        }
        // A sandbox may forbid the socket. The driver then does as well as it can.
        if Relay::listen(port).is_err() {
            return log_in(None).await;
        }

        let log_in = &log_in;
        let through_relay = |server| async move {
            let relay = Relay::listen(port)?;
            let start_relay = async { Ok(relay.start(server).await?) };
            Ok(try_join(log_in(Some(&relay.socket)), start_relay).await?.0)
        };
        lookup::log_in_to_first(&addresses, LOGIN_PATIENCE, is_refusal, through_relay).await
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
