//! A proxy in front of a database server. A test can tell the proxy to drop answers or to fall
//! silent.

use std::future::pending;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::server::Database;

/// What happens to the answer to a commit that ends a chunk of the backfill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    /// The connection closes before the answer arrives.
    Ended,
    /// The connection stays open, and no answer comes.
    Silent,
}

#[derive(Debug, Default)]
struct Controls {
    /// Whether data is held back in both directions.
    silent: AtomicBool,
    /// How many more answers to drop. `lost` counts the answers dropped so far.
    to_lose: AtomicUsize,
    lost: AtomicUsize,
}

/// The proxy, at an address of its own.
pub(crate) struct Wire {
    pub(crate) address: String,
    controls: Arc<Controls>,
}

impl Wire {
    pub(crate) async fn to(database: &Database, loss: Loss) -> Self {
        let (before, rest) = database.address.split_once('@').unwrap();
        let (server, name) = rest.split_once('/').unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        // The proxy reads the statements, so they must not be encrypted.
        let plain = if before.starts_with("mysql:") { "?ssl-mode=disabled" } else { "" };
        let address = format!("{before}@{}/{name}{plain}", listener.local_addr().unwrap());
        let controls = Arc::new(Controls::default());
        let (server, of_wire) = (server.to_owned(), Arc::clone(&controls));
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(&server).await.unwrap();
                tokio::spawn(forward(client, server, Arc::clone(&of_wire), loss));
            }
        });
        Self { address, controls }
    }

    pub(crate) fn lose(&self, commits: usize) {
        self.controls.to_lose.store(commits, Ordering::SeqCst);
    }

    pub(crate) fn lost(&self) -> usize {
        self.controls.lost.load(Ordering::SeqCst)
    }

    pub(crate) fn fall_silent(&self, silent: bool) {
        self.controls.silent.store(silent, Ordering::SeqCst);
    }
}

fn has(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

async fn forward(
    mut client: TcpStream,
    mut server: TcpStream,
    controls: Arc<Controls>,
    loss: Loss,
) -> io::Result<()> {
    let (mut request, mut response) = (vec![0; 1 << 16], vec![0; 1 << 16]);
    let mut finishing = false;
    loop {
        tokio::select! {
            read = client.read(&mut request) => {
                let text = &request[..read?];
                if text.is_empty() {
                    return Ok(());
                }
                if controls.silent.load(Ordering::SeqCst) {
                    pending::<()>().await;
                }
                server.write_all(text).await?;
                finishing |= has(text, "SET done =");
                if finishing && has(text, "COMMIT") {
                    finishing = false;
                    let one = |left: usize| left.checked_sub(1);
                    if controls.to_lose.fetch_update(Ordering::SeqCst, Ordering::SeqCst, one).is_ok() {
                        // Wait for the server's answer, which shows that it has committed, and
                        // discard the answer.
                        if server.read(&mut response).await? > 0 {
                            controls.lost.fetch_add(1, Ordering::SeqCst);
                        }
                        if loss == Loss::Silent {
                            pending::<()>().await;
                        }
                        return Ok(());
                    }
                }
            }
            read = server.read(&mut response) => {
                let text = &response[..read?];
                if text.is_empty() {
                    return Ok(());
                }
                client.write_all(text).await?;
            }
        }
    }
}
