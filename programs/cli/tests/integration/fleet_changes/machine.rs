//! Runs the command as on one machine: once, as a stream of ids, or as a server.

use std::collections::HashSet;
use std::ffi::OsString;
use std::fs;
use std::io::{BufRead, BufReader, Lines, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};

use idgen::clock::{Clock, SystemClock};
use idgen_rig::wait_until;
#[cfg(unix)]
use rustix::fs::{Mode, OFlags};
#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process};
#[cfg(unix)]
use rustix::pty::{self, OpenptFlags};
use serde_json::Value;
use tempfile::{TempDir, tempdir};

use crate::program::{self, Run};

/// A machine with a state folder of its own.
pub(crate) struct Machine {
    program: OsString,
    home: TempDir,
}

impl Machine {
    pub(crate) fn new() -> Self {
        Self::with_program(program::PATH.into())
    }

    pub(crate) fn with_program(program: OsString) -> Self {
        Self { program, home: tempdir().unwrap() }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub(crate) fn folder(&self) -> String {
        self.path("state").display().to_string()
    }

    /// The address of a SQLite file on this machine.
    pub(crate) fn sqlite(&self, name: &str) -> String {
        format!("sqlite:{}?mode=rwc", self.path(name).display())
    }

    /// A `·` stands for a space within an argument.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = idgen_rig::isolated(&self.program);
        command
            .env("IDGEN_STATE", self.folder())
            .args(line.split(' ').map(|it| it.replace('·', " ")));
        command
    }

    /// The command, with a wall clock that is wrong by `offset`, such as `+6` seconds or `-1h`.
    #[cfg(unix)]
    pub(crate) fn with_clock(&self, offset: &str, line: &str) -> Command {
        let mut command = self.command(line);
        crate::skew::Skew::installed().unwrap().set(&mut command, offset);
        command
    }

    /// Runs the command. Returns its output, or its standard error if it fails.
    pub(crate) fn run(&self, line: &str) -> Result<String, String> {
        let output = self.command(line).run();
        if output.succeeded() { Ok(output.stdout) } else { Err(output.stderr) }
    }

    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        self.run(line).unwrap_or_else(|error| panic!("{line}: {error}"))
    }

    /// Checks that the command fails with an error that contains `words`.
    #[track_caller]
    pub(crate) fn refuses(&self, line: &str, words: &str) {
        let result = self.run(line);
        assert!(result.as_ref().is_err_and(|error| error.contains(words)), "{line}: {result:?}");
    }

    /// Checks that the command succeeds with a note that contains `words`.
    #[track_caller]
    pub(crate) fn warns(&self, line: &str, words: &str) {
        let output = self.command(line).run();
        let notes = &output.stderr;
        assert!(output.succeeded() && notes.contains(words), "{line}: {output:?}");
    }

    /// Runs the command on a terminal on which this was typed. Returns whether it succeeds.
    #[cfg(unix)]
    pub(crate) fn on_terminal(&self, line: &str, typed: &str) -> bool {
        let screen = pty::openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
        let mut screen = fs::File::from(screen);
        pty::grantpt(&screen).and_then(|()| pty::unlockpt(&screen)).unwrap();
        let name = pty::ptsname(&screen, Vec::new()).unwrap();
        let open =
            || rustix::fs::open(&name, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap();
        let mut command = self.command(line);
        command.stdin(open()).stderr(open());
        // The end of the input keeps an unexpected question from hanging the test.
        write!(screen, "{typed}\x04").unwrap();
        command.run().succeeded()
    }

    /// Runs `idgen store init`, and returns the address to deploy.
    #[track_caller]
    pub(crate) fn init(&self, store: &str) -> String {
        let done: Value = self.ok(&format!("store init --json --store {store}")).parse().unwrap();
        done["address"].as_str().unwrap().into()
    }

    /// Runs `idgen store setup`, and returns the address in its one line.
    #[track_caller]
    pub(crate) fn setup(&self, arguments: &str) -> String {
        let line = self.ok(&format!("store setup {arguments}"));
        line.strip_prefix("IDGEN_STORE='").unwrap().strip_suffix("'\n").unwrap().into()
    }

    /// Starts an `idgen generate` that makes ids for as long as the test reads them.
    pub(crate) fn stream(&self, flags: &str) -> Stream {
        Stream::start(self.command(&format!("generate -n 1000000000000 {flags}")))
    }

    /// The command for a server whose sequences reserve few numbers at a time.
    pub(crate) fn serve(&self, flags: &str) -> Command {
        let config = self.path("server.toml");
        if !config.exists() {
            fs::write(&config, "[sequences]\nmin-refill = 20\nmax-refill = 20\n").unwrap();
        }
        self.command(&format!("serve --listen 0 --threads 1 --config {} {flags}", config.display()))
    }
}

/// A process that is killed when this value is dropped.
pub(crate) struct Process(pub(crate) Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
        #[cfg(unix)]
        crate::skew::clean_up_after(self.0.id());
    }
}

/// A running `idgen generate`.
pub(crate) struct Stream {
    process: Process,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Stream {
    /// Returns when the process has printed its first id.
    pub(crate) fn start(mut command: Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut stream = Self { process: Process(child), lines };
        assert!(stream.next().is_some(), "{}", stream.errors());
        stream
    }

    /// Returns an id that was made a moment ago, or `None` if the process has ended. It skips the
    /// ids that have waited in the pipe.
    pub(crate) fn next(&mut self) -> Option<u64> {
        self.lines.nth(20_000).map(|line| line.unwrap().parse().unwrap())
    }

    #[cfg(unix)]
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process.0), signal).unwrap();
    }

    /// Sends SIGTERM, and returns how the process has ended.
    #[cfg(unix)]
    pub(crate) fn terminate(mut self) -> ExitStatus {
        self.signal(Signal::TERM);
        self.process.0.wait().unwrap()
    }

    /// Reads ids until the process ends. Returns the last that was looked at, and the error.
    pub(crate) fn until_it_stops(mut self) -> (Option<u64>, String) {
        let mut last = None;
        wait_until("the process stops", || self.next().map(|id| last = Some(id)).is_none());
        (last, self.errors())
    }

    fn errors(&mut self) -> String {
        let mut text = String::new();
        self.process.0.stderr.take().unwrap().read_to_string(&mut text).unwrap();
        text
    }
}

/// A running `idgen serve`.
pub(crate) struct Replica {
    process: Process,
    pub(crate) address: String,
}

impl Replica {
    pub(crate) fn start(command: &mut Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let line = BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        Self { process: Process(child), address: line.rsplit('/').next().unwrap().into() }
    }

    #[cfg(unix)]
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process.0), signal).unwrap();
    }

    pub(crate) fn ids(&self) -> Option<Vec<u64>> {
        ids(&self.address)
    }

    pub(crate) fn numbers(&self) -> Option<Vec<u64>> {
        numbers(&self.address)
    }

    /// The body of a page, or `None` unless its status is 200.
    pub(crate) fn page(&self, path: &str) -> Option<String> {
        request(&self.address, "GET", path)
    }
}

/// Asks a server for ids. Returns `None` if it refuses or is gone.
pub(crate) fn ids(address: &str) -> Option<Vec<u64>> {
    post(address, "/v1/ids?count=200&format=text")
}

/// Asks a server for numbers of the sequence `orders`.
pub(crate) fn numbers(address: &str) -> Option<Vec<u64>> {
    post(address, "/v1/sequences/orders/numbers?count=5&format=text")
}

fn post(address: &str, path: &str) -> Option<Vec<u64>> {
    request(address, "POST", path).filter(|body| body.ends_with('\n')).map(|body| parsed(&body))
}

pub(crate) fn request(address: &str, method: &str, path: &str) -> Option<String> {
    request_with(address, method, path, "")
}

/// Each of the `headers` has its line end.
pub(crate) fn request_with(
    address: &str,
    method: &str,
    path: &str,
    headers: &str,
) -> Option<String> {
    let (status, body) = exchange(address, method, path, headers)?;
    (status == 200).then_some(body)
}

/// Returns the status and the body of the answer, or `None` if the server is gone.
pub(crate) fn exchange(
    address: &str,
    method: &str,
    path: &str,
    headers: &str,
) -> Option<(u16, String)> {
    let (mut connection, mut answer) = (TcpStream::connect(address).ok()?, String::new());
    let head = format!("{headers}Host: localhost\r\nConnection: close\r\nContent-Length: 0");
    connection.write_all(format!("{method} {path} HTTP/1.1\r\n{head}\r\n\r\n").as_bytes()).ok()?;
    connection.read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, body.into()))
}

/// The node id in a snowflake id.
pub(crate) const fn node_of(id: u64) -> u64 {
    id >> 12 & 1_023
}

/// The Unix milliseconds in a snowflake id.
pub(crate) fn millis_of(id: u64) -> i128 {
    i128::from(id >> 22) + 1_577_836_800_000
}

pub(crate) fn now() -> i128 {
    SystemClock.wall().as_millis()
}

pub(crate) fn parsed(output: &str) -> Vec<u64> {
    output.lines().map(|line| line.parse().unwrap()).collect()
}

#[track_caller]
pub(crate) fn assert_unique(all: &[u64]) {
    let twice = all.len() - all.iter().collect::<HashSet<_>>().len();
    assert!(!all.is_empty() && twice == 0, "{twice} of {} came twice", all.len());
}
