//! Servers that a test starts, kills, freezes and starts again on the same port.

use std::fs;
use std::net::{TcpStream, UdpSocket};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_client::{Builder, Client};
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use tempfile::NamedTempFile;

/// The timeout for every wait. It is so long that only a real hang reaches it, even on a busy
/// machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

pub(crate) struct Server {
    command: Command,
    child: Option<Child>,
    log: NamedTempFile,
    pub(crate) http: Port,
    pub(crate) redis: Port,
}

/// A TCP port for a test's server. It must stay free while the server is down, so it lies below the
/// ephemeral range, from which the kernel assigns ports to other sockets.
pub(crate) struct Port {
    pub(crate) number: u16,
    /// A UDP socket on the same port number. It acts as a lock, so that no other test picks the
    /// port.
    _claim: UdpSocket,
}

impl Server {
    /// An idgen server with these flags.
    pub(crate) fn replica(flags: &[&str]) -> Self {
        Self::new(env!("CARGO_BIN_EXE_idgen-server"), |command, http, redis| {
            command.args(["--listen", http, "--redis", redis, "--threads", "2"]).args(flags);
            command.env_remove("IDGEN_STORE").env_remove("IDGEN_TOKEN");
        })
    }

    /// An idgen server with its state in `folder/state`, and with this configuration.
    pub(crate) fn in_folder(folder: &Path, config: &str) -> Self {
        let (_, file) = NamedTempFile::new_in(folder).unwrap().keep().unwrap();
        fs::write(&file, config).unwrap();
        let state = folder.join("state");
        Self::replica(&["--state", state.to_str().unwrap(), "--config", file.to_str().unwrap()])
    }

    /// A Redis that keeps every acknowledged write.
    pub(crate) fn store(folder: &Path) -> Self {
        // Debian's redis-tools package ships the Redis server binary as `redis-check-rdb`. It acts
        // as a server if it is started under the name `redis-server`.
        Self::new("redis-check-rdb", |command, _, redis| {
            command.arg0("redis-server").current_dir(folder);
            command.args(["--bind", "127.0.0.1", "--port", redis, "--save", ""]);
            command.args(["--appendonly", "yes", "--appendfsync", "always"]);
        })
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.http.number)
    }

    /// Starts the process, and waits until it listens. Checking the Redis port is enough, because a
    /// replica opens that port last.
    pub(crate) fn start(&mut self) {
        let child = self.child.insert(self.command.spawn().unwrap());
        wait_until("the server listens", || {
            assert_eq!(child.try_wait().unwrap(), None, "the server has ended");
            TcpStream::connect(("127.0.0.1", self.redis.number)).is_ok()
        });
    }

    /// Ends the process with SIGKILL or SIGTERM. After SIGTERM, the exit code must be 0.
    pub(crate) fn stop(&mut self, signal: Signal) {
        kill_process(self.pid(), signal).unwrap();
        let child = self.child.as_mut().unwrap();
        wait_until("the server has ended", || child.try_wait().unwrap().is_some());
        let status = self.child.take().unwrap().wait().unwrap();
        assert_eq!(status.code(), (signal == Signal::TERM).then_some(0));
    }

    /// Stops all threads of the process. The kernel still accepts connections for it.
    pub(crate) fn freeze(&self) {
        kill_process(self.pid(), Signal::STOP).unwrap();
        waitpid(Some(self.pid()), WaitOptions::UNTRACED).unwrap();
    }

    pub(crate) fn thaw(&self) {
        kill_process(self.pid(), Signal::CONT).unwrap();
    }

    fn new(program: &str, configure: impl FnOnce(&mut Command, &str, &str)) -> Self {
        let (http, redis, log) = (Port::free(), Port::free(), NamedTempFile::new().unwrap());
        let output = || log.as_file().try_clone().unwrap();
        let mut command = Command::new(program);
        command.stdin(Stdio::null()).stdout(output()).stderr(output());
        configure(&mut command, &http.number.to_string(), &redis.number.to_string());
        let mut server = Self { command, child: None, log, http, redis };
        server.start();
        server
    }

    fn pid(&self) -> Pid {
        Pid::from_child(self.child.as_ref().unwrap())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            eprintln!("{:?}\n{}", self.command, self.log());
        }
    }
}

impl Port {
    fn free() -> Self {
        let claim = |number| {
            let claim = UdpSocket::bind(("127.0.0.1", number)).ok()?;
            // Check that the TCP port is free by binding it, but do not listen. A child process
            // could inherit this socket, and if the socket were listening, the server could not use
            // the port.
            let probe = tokio::net::TcpSocket::new_v4().ok()?;
            probe.set_reuseaddr(true).ok()?;
            probe.bind(claim.local_addr().ok()?).ok()?;
            Some(Self { number, _claim: claim })
        };
        (32_000..32_768).find_map(claim).unwrap()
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

#[track_caller]
pub(crate) fn wait_until(what: &str, mut is_true: impl FnMut() -> bool) {
    let deadline = SystemClock.monotonic() + PATIENCE;
    while !is_true() {
        assert!(SystemClock.monotonic() < deadline, "timed out waiting until {what}");
        SystemClock.wait(Duration::from_millis(10));
    }
}
