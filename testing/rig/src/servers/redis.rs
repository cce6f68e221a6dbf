//! Redis and its Sentinel.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{env, fs};

use tempfile::TempDir;

use super::process::{as_server, server_folder};
use crate::Daemon;
use crate::{free_port, wait_until};

/// A Redis or a Sentinel.
#[derive(Debug)]
pub struct Redis {
    /// The process. It is declared first, so that it ends before its folder is removed.
    pub daemon: Daemon,
    /// It holds the data, and the configuration file `conf`.
    pub folder: TempDir,
    /// The port without TLS.
    pub port: u16,
}

impl Redis {
    /// Starts a Redis without persistence.
    pub fn start() -> Self {
        Self::with(&[])
    }

    /// Starts a Redis with these flags.
    pub fn with(flags: &[&str]) -> Self {
        Self::start_as("redis-server", "save ''", flags)
    }

    /// Starts a Redis that keeps every acknowledged write.
    pub fn durable() -> Self {
        Self::with(&["--appendonly", "yes", "--appendfsync", "always"])
    }

    /// Starts a Sentinel with these lines in its file `conf`.
    pub fn sentinel(lines: &str) -> Self {
        Self::start_as("redis-sentinel", lines, &[])
    }

    /// Starts a Sentinel that knows `primary` as `ids`, and replaces it after half a second.
    pub fn sentinel_of(primary: &Self) -> Self {
        Self::sentinel(&format!(
            "sentinel monitor ids 127.0.0.1 {} 1\n\
             sentinel down-after-milliseconds ids 500\nsentinel failover-timeout ids 3000\n",
            primary.port
        ))
    }

    fn start_as(name: &str, lines: &str, flags: &[&str]) -> Self {
        let (folder, port) = (server_folder(), free_port());
        let file = folder.path().join("conf");
        fs::write(&file, lines).unwrap();
        // A Sentinel rewrites its file.
        fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o666)).unwrap();
        // Debian's redis-tools has the server under this name. The name of the call decides what
        // the program does.
        let program = env::var("IDGEN_TEST_REDIS_PROGRAM").unwrap_or("redis-check-rdb".into());
        let mut command = as_server(&program);
        command.arg0(name).current_dir(&folder).arg(file);
        command.args(["--bind", "127.0.0.1", "--port", &port.to_string()]).args(flags);

        // Redis opens this port before its others, such as those for TLS and its Unix socket. Any
        // answer shows that all are open, even an error.
        let server = Self { daemon: Daemon::start(command, port), folder, port };
        wait_until("the server answers", || !server.send("PING").is_empty());
        server
    }

    /// The URL.
    pub fn address(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port)
    }

    /// Gives the words of this line to `redis-cli`, and returns the answer.
    pub fn send(&self, line: &str) -> String {
        let mut command = Command::new("redis-cli");
        command.args(["-p", &self.port.to_string()]).args(line.split(' '));
        String::from_utf8(command.output().unwrap().stdout).unwrap().trim().into()
    }

    /// Ends the server without a warning.
    pub fn kill(&mut self) {
        self.daemon.kill();
    }

    /// Kills the server, and starts it with the data that its folder has.
    pub fn restart(&mut self) {
        self.daemon.restart();
    }

    /// Starts a replica, and cuts it off when it has the present data.
    pub fn lagging_replica(&self) -> Self {
        let replica = Self::start();
        self.send("CONFIG SET repl-diskless-sync-delay 0");
        replica.send(&format!("REPLICAOF 127.0.0.1 {}", self.port));
        wait_until("the replica has the data", || replica.send("INFO").contains("link_status:up"));
        replica.send("CONFIG SET masterauth wrong");
        replica.send("CLIENT KILL TYPE master");
        replica
    }

    /// Kills the server, promotes a lagging replica, and moves that to this server's port.
    pub fn fail_over(&mut self, mut replica: Self) {
        assert!(replica.send("INFO").contains("link_status:down"));
        self.daemon.adopt(&mut replica.daemon);
        assert_eq!(replica.send("REPLICAOF NO ONE"), "OK");
        assert_eq!(replica.send(&format!("CONFIG SET port {}", self.port)), "OK");
    }
}
