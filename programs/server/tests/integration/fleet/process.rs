//! Replicas that a test starts, kills, freezes and starts again on the same ports.

use std::fs;
use std::path::Path;
use std::time::Duration;

use idgen_client::{Builder, Client};
#[cfg(unix)]
use idgen_rig::Signal;
use idgen_rig::{Daemon, PATIENCE, free_port};
use tempfile::NamedTempFile;

pub(crate) struct Server {
    pub(crate) daemon: Daemon,
    http_port: u16,
    pub(crate) redis_port: u16,
}

impl Server {
    /// An idgen server with these flags.
    pub(crate) fn replica(flags: &[&str]) -> Self {
        let (http_port, redis_port) = (free_port(), free_port());
        let mut command = idgen_rig::isolated(env!("CARGO_BIN_EXE_idgen-server"));
        command.args(["--listen", &http_port.to_string(), "--redis", &redis_port.to_string()]);
        command.args(["--threads", "2"]).args(flags);
        // A replica opens its port for Redis last.
        Self { daemon: Daemon::start(command, redis_port), http_port, redis_port }
    }

    /// An idgen server with its state in `folder/state`, and with this configuration.
    pub(crate) fn in_folder(folder: &Path, config: &str) -> Self {
        let (_, file) = NamedTempFile::new_in(folder).unwrap().keep().unwrap();
        fs::write(&file, config).unwrap();
        let state = folder.join("state");
        Self::replica(&["--state", state.to_str().unwrap(), "--config", file.to_str().unwrap()])
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.http_port)
    }

    /// Starts the process again, and waits until it listens.
    pub(crate) fn start(&mut self) {
        self.daemon.restart();
    }

    /// Ends the process as a crash would.
    pub(crate) fn kill(&mut self) {
        #[cfg(unix)]
        self.stop(Signal::KILL);
        #[cfg(not(unix))]
        self.daemon.kill();
    }

    /// Ends the process with SIGKILL or SIGTERM. After SIGTERM, the exit code must be 0.
    #[cfg(unix)]
    pub(crate) fn stop(&mut self, signal: Signal) {
        assert_eq!(self.daemon.stop(signal).code(), (signal == Signal::TERM).then_some(0));
    }
}

/// Returns a builder for a client with very long timeouts, so that test results do not depend on
/// the speed of the machine.
pub(crate) fn patient_client<'a>(servers: impl IntoIterator<Item = &'a Server>) -> Builder {
    Client::builder(servers.into_iter().map(Server::url))
        .max_age(Duration::MAX)
        .max_wait(PATIENCE)
        .request_timeout(PATIENCE)
        .fallback_after(PATIENCE)
}
