//! Commands, folders and signals for servers.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;

use crate::wait_until;

/// The id of the user `nobody`, and of its group. Some servers refuse to run as root.
const NOBODY: u32 = 65_534;

/// Returns a command that does not run as root.
pub fn as_server(program: &str) -> Command {
    let mut command = Command::new(program);
    if geteuid().is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    command
}

/// Makes a temporary folder in which a server may write.
pub fn server_folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    if geteuid().is_root() {
        std::os::unix::fs::chown(&folder, Some(NOBODY), Some(NOBODY)).unwrap();
    }
    folder
}

/// Runs a script of bash that must succeed, and returns its output.
#[track_caller]
pub fn shell(script: &str) -> String {
    output_of(Command::new("bash").args(["-eo", "pipefail", "-c", script]))
}

/// Like [`shell`], but in this folder and not as root.
#[track_caller]
pub fn shell_as_server(folder: &Path, script: &str) -> String {
    output_of(as_server("bash").current_dir(folder).args(["-ec", script]))
}

/// Sends a signal, unless the process has ended.
pub fn signal(process: u32, signal: Signal) {
    let process = i32::try_from(process).ok().and_then(Pid::from_raw).unwrap();
    _ = kill_process(process, signal);
}

#[track_caller]
pub(super) fn output_of(command: &mut Command) -> String {
    let output = command.stdin(Stdio::null()).output();
    let output = output.unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim_end().into()
}

/// Stops a process and its children, and returns them all. It needs Linux.
pub(super) fn freeze_family(process: u32) -> Vec<u32> {
    // A process that still runs could start a child that the list lacks.
    signal(process, Signal::STOP);
    wait_until("the server stands still", || has_ended(process) || state(process) == Some('T'));
    let children = fs::read_to_string(format!("/proc/{process}/task/{process}/children"));
    let children = children.unwrap_or_default();
    let mut family = vec![process];
    family.extend(children.split_whitespace().map(|child| child.parse::<u32>().unwrap()));
    family.iter().for_each(|&member| signal(member, Signal::STOP));
    family
}

/// Whether a process is gone, or a zombie. It needs Linux.
pub(super) fn has_ended(process: u32) -> bool {
    matches!(state(process), None | Some('Z'))
}

fn state(process: u32) -> Option<char> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix("State:"))?.trim().chars().next()
}
