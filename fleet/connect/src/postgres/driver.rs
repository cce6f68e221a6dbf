//! Logs in with sqlx.

use sqlx::postgres::PgConnectOptions;
use sqlx::{Connection, PgConnection};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::route::{self, Socket};

/// Connects to the first address of the host that answers, and leaves TLS to sqlx.
pub(super) async fn connect(options: &PgConnectOptions) -> sqlx::Result<PgConnection> {
    let log_in = |socket: Option<&Socket>| {
        let options = match socket {
            Some(socket) => options.clone().socket(&socket.folder),
            None => options.clone(),
        };
        async move { PgConnection::connect_with(&options).await }
    };
    route::connect(options.get_host(), options.get_port(), log_in).await
}

/// Sends `SSLRequest`, and returns whether the server now expects a TLS handshake.
pub(super) async fn ask_for_tls(server: &mut TcpStream) -> std::io::Result<bool> {
    // The message's length, and its code.
    server.write_all(&[0, 0, 0, 8, 4, 210, 22, 47]).await?;
    Ok(server.read_u8().await? == b'S')
}
