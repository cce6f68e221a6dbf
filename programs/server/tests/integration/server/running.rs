//! Runs a server process with its own state folder and configuration file.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use idgen_range::{FileSequences, Options, Sequences};
#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use super::peer::{Peer, Reply};

/// A configuration that lets clients without a token do everything, including what needs `admin`.
pub(crate) const ALL_ARE_ADMINS: &str = "[anonymous]\nnamespaces = ['*']\nadmin = true\n";

pub(crate) struct Server {
    process: Child,
    pub(crate) folder: TempDir,
    pub(crate) http: String,
    pub(crate) redis: String,
}

/// Returns a command that runs the server in this folder, unaffected by idgen's variables in the
/// test's environment.
pub(crate) fn command(folder: &Path) -> Command {
    let mut command = idgen_rig::isolated(env!("CARGO_BIN_EXE_idgen-server"));
    command.current_dir(folder).env("IDGEN_STATE", folder.join("state"));
    command
}

impl Server {
    /// Starts a server. `config` is appended to a `[limits]` header, so it can set limits without
    /// naming that table. A blank state folder is first confirmed as new.
    pub(crate) fn start(config: &str) -> Self {
        Self::start_in(TempDir::new().unwrap(), config, &[])
    }

    pub(crate) fn start_in(folder: TempDir, config: &str, flags: &[&str]) -> Self {
        Self::start_with(folder, config, flags, &[])
    }

    pub(crate) fn start_with(
        folder: TempDir,
        config: &str,
        flags: &[&str],
        variables: &[(&str, &str)],
    ) -> Self {
        write_config(folder.path(), config);
        let state = folder.path().join("state");
        if !flags.contains(&"--store") && !state.join("sequences.d").exists() {
            Sequences::new(Arc::new(FileSequences::new(state)), Options::new()).confirm().unwrap();
        }

        let mut command = usual_command(folder.path(), flags);
        command.envs(variables.iter().copied());
        Self::run(folder, command)
    }

    /// Starts a server by a command that opens both ports.
    pub(crate) fn run(folder: TempDir, command: Command) -> Self {
        let (process, http, redis) = spawn(folder.path(), command);
        Self { process, folder, http, redis }
    }

    /// What the server has logged so far.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    pub(crate) fn configure(&self, config: &str) {
        write_config(self.folder.path(), config);
    }

    pub(crate) fn get(&self, path: &str) -> Reply {
        self.request(&format!("GET {path}"), "", "")
    }

    /// Sends a request on a new connection. Each line in `headers` must end with CR LF.
    pub(crate) fn request(&self, line: &str, headers: &str, body: &str) -> Reply {
        Peer::connect(&self.http).request(line, headers, body)
    }

    #[cfg(unix)]
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).unwrap();
    }

    pub(crate) fn exit_code(&mut self) -> Option<i32> {
        self.process.wait().unwrap().code()
    }

    /// Stops the process by a signal, and starts another process on the same folder.
    #[cfg(unix)]
    pub(crate) fn restart(&mut self, signal: Signal) {
        self.signal(signal);
        self.exit_code();
        let folder = self.folder.path();
        (self.process, self.http, self.redis) = spawn(folder, usual_command(folder, &[]));
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        if std::thread::panicking() {
            eprintln!("{}", self.log());
        }
    }
}

/// Writes `server.toml`. The long `max-wait` keeps a busy machine from causing refusals.
fn write_config(folder: &Path, config: &str) {
    fs::write(folder.join("server.toml"), format!("[limits]\nmax-wait = '50s'\n{config}")).unwrap();
}

fn usual_command(folder: &Path, flags: &[&str]) -> Command {
    let mut command = command(folder);
    command.args(["--listen", "0", "--redis", "0", "--config", "server.toml"]).args(flags);
    command
}

fn spawn(folder: &Path, mut command: Command) -> (Child, String, String) {
    let log = fs::File::options().create(true).append(true).open(folder.join("log")).unwrap();
    let mut process = command.stdout(Stdio::piped()).stderr(log).spawn().unwrap();
    let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
    let mut address = || {
        let line =
            lines.next().unwrap_or_else(|| panic!("{:?}", fs::read_to_string(folder.join("log"))));
        line.unwrap().split_once("://").unwrap().1.to_owned()
    };
    (process, address(), address())
}
