//! Logs in with sqlx.

use sqlx::postgres::PgConnectOptions;
use sqlx::{Connection, PgConnection};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::route::{self, Route};

/// Connects to the first address of `host` that answers, and leaves TLS to sqlx. `host` may also be
/// a socket's folder. The host in `options` is only the name for TLS.
pub(super) async fn connect(options: &PgConnectOptions, host: &str) -> sqlx::Result<PgConnection> {
    if host.starts_with('/') {
        return PgConnection::connect_with(&options.clone().socket(host)).await;
    }

    let log_in = |route: Route<'_>| {
        let options = match route {
            Route::Direct(address) => options.clone().hostaddr(address),
            Route::Relayed(socket) => options.clone().socket(&socket.folder),
        };
        async move { PgConnection::connect_with(&options).await }
    };
    route::connect(host, options.get_port(), log_in).await
}

/// Sends `SSLRequest`, and returns whether the server now expects a TLS handshake.
pub(super) async fn ask_for_tls(server: &mut TcpStream) -> std::io::Result<bool> {
    // The message's length, and its code.
    server.write_all(&[0, 0, 0, 8, 4, 210, 22, 47]).await?;
    Ok(server.read_u8().await? == b'S')
}
