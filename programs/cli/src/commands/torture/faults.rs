//! The worker processes, and the faults that are injected into them.

use std::ffi::OsString;
use std::fmt;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use rand::RngExt;
use rand::rngs::SmallRng;
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;

use super::Arguments;
use super::skew::{self, Skew};
use crate::exit::Failure;
use crate::scheme::arguments::Custom;

/// Some workers are told to use a specific node id below this number. That forces the same few node
/// ids to pass from one process to the next.
const SHARED_NODES: u64 = 2;

/// How long to wait at the end for forked children to exit. They exit after a few batches of ids.
const CHILDREN_TIMEOUT: Duration = Duration::from_secs(60);

/// The exit code of a Rust program that panicked.
const PANICKED: i32 = 101;

/// Name of the file that collects the standard error of all workers.
const ERRORS: &str = "stderr";

/// Each step picks one worker at random, and kills it with a chance of one in this number.
const KILL_ONE_IN: u32 = 4;

/// If that worker is not killed, it is paused with a chance of one in this number.
const PAUSE_ONE_IN: u32 = 6;

/// How often each fault occurred.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Counts {
    pub(super) started: u64,
    pub(super) killed: u64,
    pub(super) paused: u64,
    pub(super) forked: u64,
    pub(super) skewed: u64,
    /// Whether libfaketime is installed.
    pub(super) can_skew: bool,
    /// Processes that ended with an error, usually because they got no node id in time.
    pub(super) gave_up: u64,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { started, killed, paused, skewed, .. } = self;
        write!(
            f,
            "{started} started, {killed} killed, {paused} paused, {skewed} with a wrong clock"
        )
    }
}

/// The worker processes.
pub(super) struct Workers {
    /// The arguments that select the scheme.
    scheme: Vec<OsString>,
    folder: PathBuf,
    window: Duration,
    /// The server's address and the namespace to use on it. `None` for a state folder.
    store: Option<(String, String)>,
    skew: Option<Skew>,
    running: Vec<Worker>,
    pub(super) counts: Counts,
}

struct Worker {
    child: Child,
    /// When to resume the process, in monotonic time. `None` if it is not paused.
    paused_until: Option<Duration>,
    /// Whether this command killed the process.
    killed: bool,
}

impl Worker {
    fn signal(&self, signal: Signal) {
        let pid = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
        // Fails if the process has already ended. `replace_ended` notices that.
        let _ = pid.map(|pid| kill_process(pid, signal));
    }

    fn kill(&mut self) {
        self.killed = true;
        // SIGKILL also ends a stopped process.
        let _ = self.child.kill();
        let _ = self.child.wait();
        skew::clean_up_after(self.child.id());
    }
}

impl Workers {
    /// Starts the workers.
    ///
    /// Before the workers start, one process with a correct clock creates the state folder. This
    /// tests a hard case: to a worker with a clock that is behind, the folder was created in the
    /// future.
    pub(super) fn start(
        arguments: &Arguments,
        custom: &Custom,
        folder: &Path,
        random: &mut SmallRng,
    ) -> Result<Self, Failure> {
        fs::create_dir_all(folder.join("ids"))?;
        let skew = Skew::installed();
        let mut workers = Self {
            scheme: scheme_arguments(&arguments.scheme, custom),
            folder: folder.into(),
            window: arguments.window,
            store: arguments
                .server()
                .map(|address| (address, format!("torture-{:x}", random.random::<u32>()))),
            counts: Counts { can_skew: skew.is_some(), ..Counts::default() },
            skew,
            running: Vec::new(),
        };

        let mut first = workers.command(random)?;
        first.arg("--once");
        let first = first.stderr(Stdio::piped()).output()?;
        if !first.status.success() {
            let error = String::from_utf8_lossy(&first.stderr);
            return Err(Failure::Data(format!("the first process failed: {error}")));
        }

        for _ in 0..arguments.processes {
            let worker = workers.start_worker(random)?;
            workers.running.push(worker);
        }
        Ok(workers)
    }

    /// Kills or pauses at most one process, resumes processes whose pause is over, and replaces
    /// processes that have ended.
    pub(super) fn disturb(&mut self, random: &mut SmallRng) -> Result<(), Failure> {
        let now = SystemClock.monotonic();
        let next = random.random_range(0..self.running.len());

        for (index, worker) in self.running.iter_mut().enumerate() {
            if worker.paused_until.is_some_and(|until| until <= now) {
                worker.paused_until = None;
                worker.signal(Signal::CONT);
                // Kill some workers right after resuming them, before they can reserve more ticks.
                if random.random_ratio(1, 3) {
                    worker.kill();
                    self.counts.killed += 1;
                }
            }

            if index == next && worker.paused_until.is_none() {
                if random.random_ratio(1, KILL_ONE_IN) {
                    worker.kill();
                    self.counts.killed += 1;
                } else if random.random_ratio(1, PAUSE_ONE_IN) {
                    worker.signal(Signal::STOP);
                    let long = self.window.mul_f64(random.random_range(0.2..4.0));
                    worker.paused_until = Some(now + long);
                    self.counts.paused += 1;
                }
            }
        }

        self.replace_ended(random)
    }

    /// Starts a new process for each one that has ended. Fails if one of them crashed.
    fn replace_ended(&mut self, random: &mut SmallRng) -> Result<(), Failure> {
        for index in 0..self.running.len() {
            if let Some(status) = self.running[index].child.try_wait()? {
                // If there is no exit code, the process was ended by a signal.
                let killed = self.running[index].killed;
                if !killed && status.code().is_none_or(|code| code == PANICKED) {
                    let panic = self.panic().unwrap_or_default();
                    return Err(Failure::Data(format!("a process crashed ({status}): {panic}")));
                }

                self.counts.gave_up += u64::from(!killed && !status.success());
                self.running[index] = self.start_worker(random)?;
            }
        }
        Ok(())
    }

    fn start_worker(&mut self, random: &mut SmallRng) -> Result<Worker, Failure> {
        let mut command = self.command(random)?;
        if random.random_ratio(1, 4) {
            command.args(["--node", &random.random_range(0..SHARED_NODES).to_string()]);
        }
        if let Some(skew) = &self.skew {
            self.counts.skewed += u64::from(skew.set_at_random(&mut command, random));
        }

        self.counts.started += 1;
        let errors = File::options().create(true).append(true).open(self.folder.join(ERRORS))?;
        let child = command.stderr(errors).spawn().map_err(|error| {
            let program = command.get_program().display();
            Failure::Data(format!(
                "cannot start {program} again: {error}; do not move or replace the program until \
                 the test ends"
            ))
        })?;
        Ok(Worker { child, paused_until: None, killed: false })
    }

    /// Returns the message of the first panic in a worker or a forked child.
    fn panic(&self) -> Option<String> {
        let errors = fs::read(self.folder.join(ERRORS)).unwrap_or_default();
        let errors = String::from_utf8_lossy(&errors);
        let lines = errors.lines().skip_while(|line| !line.contains("panicked at"));
        Some(lines.take(8).collect::<Vec<_>>().join("\n")).filter(|panic| !panic.is_empty())
    }

    fn command(&self, random: &mut SmallRng) -> Result<Command, Failure> {
        let mut command = Command::new(std::env::current_exe()?);
        command
            .arg("torture-worker")
            .args(&self.scheme)
            .arg("--folder")
            .arg(&self.folder)
            .args(["--window", &format!("{}us", self.window.as_micros())])
            .args(["--seed", &random.random::<u64>().to_string()])
            .stdin(Stdio::null())
            .stdout(Stdio::null());

        if let Some((address, namespace)) = &self.store {
            // Pass the address in the environment: it may contain a password, and other users can
            // read a process's arguments.
            command.env(idgen::STORE_VARIABLE, address).args(["--namespace", namespace]);
        } else {
            command.env_remove(idgen::STORE_VARIABLE);
        }
        Ok(command)
    }

    /// Kills all processes, waits for forked children, and returns the counts.
    pub(super) fn end(mut self) -> Result<Counts, Failure> {
        self.running.iter_mut().for_each(Worker::kill);

        let until = SystemClock.monotonic() + CHILDREN_TIMEOUT;
        for file in super::check::files(&self.folder)? {
            wait_for_writer(&file, until)?;
            let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();

            // A forked child uses `u32::MAX` as the last part of its file's name.
            self.counts.forked += u64::from(name.ends_with(&format!("-{}.words", u32::MAX)));
        }

        match self.panic() {
            Some(panic) => Err(Failure::Data(format!("a process panicked: {panic}"))),
            None => Ok(self.counts.clone()),
        }
    }
}

/// Waits until the process that writes this file has exited, which releases its lock on the file.
fn wait_for_writer(path: &Path, until: Duration) -> Result<(), Failure> {
    let file = File::open(path)?;
    while let Err(error) = file.try_lock_shared() {
        if let TryLockError::Error(error) = error {
            return Err(error.into());
        }
        if SystemClock.monotonic() >= until {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let process = name.split('-').next().unwrap_or_default();
            return Err(Failure::Data(format!(
                "the forked process {process} hangs while writing {}; inspect it, then kill it",
                path.display()
            )));
        }
        SystemClock.wait(Duration::from_millis(20));
    }
    Ok(())
}

impl Drop for Workers {
    /// Kills all processes, also after an error.
    fn drop(&mut self) {
        self.running.iter_mut().for_each(Worker::kill);
    }
}

/// Returns the arguments that select this scheme in a worker.
fn scheme_arguments(name: &str, Custom { config, layout, epoch, tick }: &Custom) -> Vec<OsString> {
    let flags = [
        layout.map(|layout| format!("--layout={layout}")),
        epoch.map(|epoch| format!("--epoch={epoch}")),
        tick.map(|tick| format!("--tick={}ns", tick.as_nanos())),
    ];
    let file = config.iter().flat_map(|file| ["--config".into(), file.into()]);
    [name.into()]
        .into_iter()
        .chain(flags.into_iter().flatten().map(Into::into))
        .chain(file)
        .collect()
}
