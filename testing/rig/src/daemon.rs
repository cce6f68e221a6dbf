//! A server that is a child of the test.

#[cfg(unix)]
use std::process::ExitStatus;
use std::process::{Child, Command, Stdio};
use std::{fs, thread};

#[cfg(unix)]
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use tempfile::NamedTempFile;

use crate::port::listens;
use crate::wait_until;

/// A server that a test can kill, freeze, and start again on the same port. If the test fails, it
/// prints its log.
#[derive(Debug)]
pub struct Daemon {
    /// The command of the next start.
    pub command: Command,
    port: u16,
    child: Option<Child>,
    log: NamedTempFile,
}

impl Daemon {
    /// Runs the command, and waits until it listens on the port.
    pub fn start(mut command: Command, port: u16) -> Self {
        let log = NamedTempFile::new().unwrap();
        let output = || log.as_file().try_clone().unwrap();
        command.stdin(Stdio::null()).stdout(output()).stderr(output());
        let mut daemon = Self { command, port, child: None, log };
        daemon.restart();
        daemon
    }

    /// Kills the server if it runs, starts it, and waits until it listens.
    pub fn restart(&mut self) {
        self.kill();
        let child = self.command.spawn();
        let child = child.unwrap_or_else(|error| panic!("{:?}: {error}", self.command));
        let child = self.child.insert(child);
        wait_until("the server listens", || {
            assert_eq!(child.try_wait().unwrap(), None, "the server has ended");
            listens(self.port)
        });
    }

    /// Ends the server without a warning.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            _ = child.kill();
            _ = child.wait();
        }
    }

    /// All that the server has printed.
    pub fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.log).unwrap()).into()
    }
}

#[cfg(unix)]
impl Daemon {
    /// Sends a signal, and waits until the server has ended.
    pub fn stop(&mut self, with: Signal) -> ExitStatus {
        self.signal(with);
        let child = self.child.as_mut().unwrap();
        wait_until("the server has ended", || child.try_wait().unwrap().is_some());
        self.child.take().unwrap().wait().unwrap()
    }

    /// Stops all threads of the server. The kernel still accepts connections for it.
    pub fn freeze(&self) {
        let child = self.child.as_ref().unwrap();
        self.signal(Signal::STOP);
        waitpid(Some(Pid::from_child(child)), WaitOptions::UNTRACED).unwrap();
    }

    /// Lets a frozen server go on.
    pub fn thaw(&self) {
        self.signal(Signal::CONT);
    }

    /// Freezes the server while `meanwhile` runs.
    pub fn frozen<T>(&self, meanwhile: impl FnOnce() -> T) -> T {
        self.freeze();
        let result = meanwhile();
        self.thaw();
        result
    }

    /// Kills this server's process, and takes that of the other server instead.
    pub(crate) fn adopt(&mut self, other: &mut Self) {
        self.kill();
        self.child = other.child.take();
    }

    /// Sends a signal, unless the server has ended.
    fn signal(&self, signal: Signal) {
        _ = kill_process(Pid::from_child(self.child.as_ref().unwrap()), signal);
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        self.kill();
        if thread::panicking() {
            eprintln!("{:?}\n{}", self.command, self.log());
        }
    }
}
