//! Handles the signals with which an operator stops the server or reloads its configuration.

use std::io;

#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};

pub(crate) struct Signals {
    #[cfg(unix)]
    streams: [Signal; 3],
}

#[cfg(unix)]
impl Signals {
    /// Installs the handlers. From now on these signals no longer end the process.
    pub(crate) fn new() -> io::Result<Self> {
        let [hangup, interrupt, terminate] =
            [SignalKind::hangup(), SignalKind::interrupt(), SignalKind::terminate()].map(signal);
        Ok(Self { streams: [hangup?, interrupt?, terminate?] })
    }

    /// Waits for SIGINT or SIGTERM. Until then, calls `reload` at each SIGHUP.
    pub(crate) async fn stop(&mut self, reload: impl Fn()) {
        let [hangup, interrupt, terminate] = &mut self.streams;
        loop {
            tokio::select! {
                _ = hangup.recv() => reload(),
                _ = interrupt.recv() => return,
                _ = terminate.recv() => return,
            }
        }
    }
}

#[cfg(not(unix))]
impl Signals {
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self {})
    }

    /// Waits for Ctrl-C. This system has no signal for a reload.
    pub(crate) async fn stop(&mut self, _reload: impl Fn()) {
        let _ = tokio::signal::ctrl_c().await;
    }
}
