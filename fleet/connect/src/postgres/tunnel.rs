//! Encrypts a connection to PostgreSQL where sqlx would not treat the certificates as libpq does.
//!
//! sqlx accepts neither a verifier nor a stream from its caller. So it connects to a port on
//! loopback, from which we relay.

use std::net::Ipv4Addr;
use std::sync::Arc;

use futures_util::future::try_join;
use rustls::pki_types::ServerName;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{Connection, Error, PgConnection};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;

use super::{driver, files};
use crate::lookup;
use crate::protection::Protection;
use crate::route::{LOGIN_PATIENCE, is_rejected_login};
use crate::table::Level;

/// The longest startup message that the server accepts, in bytes.
const LONGEST_STARTUP: u32 = 10_000;

/// Connects to `host` through a loopback relay that handles TLS. The host in `options` is the name that
/// the certificate must match. Each new connection reads the TLS files again.
pub(super) async fn connect(
    options: &PgConnectOptions,
    host: &str,
    protection: &Protection,
) -> sqlx::Result<PgConnection> {
    let found = lookup::find(host, options.get_port()).await?;
    let log_in = |server| log_in(server, options, host, protection);
    lookup::log_in_to_first(&found.addresses, LOGIN_PATIENCE, is_rejected_login, log_in).await
}

async fn log_in(
    mut server: TcpStream,
    options: &PgConnectOptions,
    host: &str,
    protection: &Protection,
) -> sqlx::Result<PgConnection> {
    if !driver::ask_for_tls(&mut server).await? {
        if protection.level >= Level::Encrypted {
            return Err(Error::Tls("server does not support TLS".into()));
        }
        drop(server);
        return driver::connect(&options.clone().ssl_mode(PgSslMode::Disable), host).await;
    }

    let connector = TlsConnector::from(Arc::new(files::config(protection).map_err(Error::Tls)?));
    let name = ServerName::try_from(options.get_host().to_owned())
        .map_err(|error| Error::Tls(error.into()))?;
    let mut server = connector.connect(name, server).await?;

    // Another local user could connect to the relay first, and would then be authenticated by our
    // client certificate. To prevent that, sqlx sends a random secret in its startup message, as a
    // prefix of the application name. The relay checks and removes it.
    let secret = format!("{:016x}", getrandom::u64().map_err(|error| Error::Tls(error.into()))?);
    let name = format!("{secret}{}", options.get_application_name().unwrap_or_default());
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let local = options.clone().hostaddr(Ipv4Addr::LOCALHOST).port(listener.local_addr()?.port());
    let local = local.ssl_mode(PgSslMode::Disable).application_name(&name);

    let relay = async {
        let (mut client, _) = listener.accept().await?;
        client.set_nodelay(true)?;
        server.write_all(&startup_without(&secret, &mut client).await?).await?;
        server.flush().await?;
        tokio::spawn(async move { copy_bidirectional(&mut client, &mut server).await });
        Ok(())
    };
    Ok(try_join(PgConnection::connect_with(&local), relay).await?.0)
}

/// Reads the client's startup message, and removes the secret. Fails if the message lacks it.
async fn startup_without(secret: &str, client: &mut TcpStream) -> sqlx::Result<Vec<u8>> {
    let mut body = vec![0; client.read_u32().await?.clamp(4, LONGEST_STARTUP) as usize - 4];
    client.read_exact(&mut body).await?;
    let at = body.windows(secret.len()).position(|window| window == secret.as_bytes());
    let at = at.ok_or_else(|| Error::Tls("another program has connected to the relay".into()))?;
    body.drain(at..at + secret.len());
    Ok([&u32::try_from(body.len() + 4).unwrap_or(0).to_be_bytes()[..], &body].concat())
}
