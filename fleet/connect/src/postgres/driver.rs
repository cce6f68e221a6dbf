//! Logs in with sqlx.

use sqlx::postgres::PgConnectOptions;
use sqlx::{Connection, PgConnection};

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
