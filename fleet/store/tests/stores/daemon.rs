//! Lets a test start, kill, freeze and restart a server.

use std::fs;
use std::net::TcpStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use rustix::process::{Pid, Signal, kill_process};

use crate::pause;

/// The id of the user `nobody`. It is needed because some servers refuse to run as root.
const NOBODY: u32 = 65_534;

pub(crate) struct Daemon {
    command: Vec<String>,
    port: u16,
    child: Option<Child>,
}

impl Daemon {
    /// Starts a server that listens on this port of the loopback interface.
    pub(crate) fn start(port: u16, command: &[&str]) -> Self {
        let command = command.iter().map(|&part| part.to_owned()).collect();
        let mut daemon = Self { command, port, child: None };
        daemon.restart();
        daemon
    }

    pub(crate) fn restart(&mut self) {
        for _ in 0..600 {
            // Spawn the server again if it has exited. PostgreSQL refuses to start until all
            // processes of its previous, killed run are gone.
            if self.child.as_mut().is_none_or(|child| child.try_wait().unwrap().is_some()) {
                let (program, arguments) = self.command.split_first().unwrap();
                let child = as_server(program).args(arguments).spawn();
                self.child = Some(child.unwrap_or_else(|error| panic!("{program}: {error}")));
            }
            if TcpStream::connect(("127.0.0.1", self.port)).is_ok() {
                return;
            }
            pause(100);
        }
        panic!("{:?} does not answer", self.command);
    }

    /// Appends arguments to the command of later starts.
    pub(crate) fn add_arguments(&mut self, arguments: &[&str]) {
        self.command.extend(arguments.iter().map(|&argument| argument.into()));
    }

    /// Ends the server without a warning.
    pub(crate) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            let family = family(child.id());
            let _ = child.kill();
            let _ = child.wait();
            family.iter().for_each(|&process| signal(process, Signal::KILL));
        }
    }

    /// Asks the server to shut down, and waits until it has.
    pub(crate) fn stop(&mut self) {
        let mut child = self.child.take().unwrap();
        signal(child.id(), Signal::INT);
        child.wait().unwrap();
    }

    /// Suspends all processes of the server while `meanwhile` runs.
    pub(crate) fn frozen(&self, meanwhile: impl FnOnce()) {
        // A server that still runs could start a child that the list lacks.
        let server = self.child.as_ref().unwrap().id();
        signal(server, Signal::STOP);
        while !fs::read_to_string(format!("/proc/{server}/status")).unwrap().contains("(stopped)") {
            std::thread::yield_now();
        }
        let family = family(server);
        family.iter().for_each(|&process| signal(process, Signal::STOP));
        meanwhile();
        family.iter().for_each(|&process| signal(process, Signal::CONT));
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        self.kill();
    }
}

/// The process with its children.
fn family(process: u32) -> Vec<u32> {
    let children = fs::read_to_string(format!("/proc/{process}/task/{process}/children"));
    let children = children.unwrap_or_default();
    let children = children.split_whitespace().filter_map(|child| child.parse().ok());
    std::iter::once(process).chain(children).collect()
}

pub(crate) fn signal(process: u32, signal: Signal) {
    let process = i32::try_from(process).ok().and_then(Pid::from_raw);
    // Ignore errors, because the process may have ended already.
    let _ = process.map(|process| kill_process(process, signal));
}

/// Returns a command that does not run as root, and whose output is discarded.
pub(crate) fn as_server(program: &str) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    if rustix::process::geteuid().is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    command
}

/// Makes a folder that a server may write to.
pub(crate) fn folder_of_server(path: &Path) {
    fs::create_dir_all(path).unwrap();
    if rustix::process::geteuid().is_root() {
        std::os::unix::fs::chown(path, Some(NOBODY), Some(NOBODY)).unwrap();
    }
}

/// Returns a free port below the kernel's ephemeral range, so that no outgoing connection can take
/// the port while the server is down.
pub(crate) fn free_port() -> u16 {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    let next =
        || 10_000 + (std::process::id() * 50 + TAKEN.fetch_add(1, Ordering::Relaxed)) % 10_000;
    let mut ports = std::iter::repeat_with(next).map(|port| u16::try_from(port).unwrap());
    // A port counts as free if connecting to it fails. Binding the port to test it would be risky:
    // if another test spawns a process at that moment, the process could inherit the socket and
    // keep the port busy.
    ports.find(|&port| TcpStream::connect(("127.0.0.1", port)).is_err()).unwrap()
}

/// Runs a shell command that must succeed, and returns its output.
#[track_caller]
pub(crate) fn shell(line: &str) -> String {
    let output = Command::new("bash").args(["-eo", "pipefail", "-c", line]).output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim_end().into()
}
