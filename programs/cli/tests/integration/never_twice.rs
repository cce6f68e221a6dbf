//! Concurrent processes on one state folder never repeat an id, even if they are killed and
//! restarted.
//!
//! `IDGEN_TEST_LEASE_IDS` sets the number of ids per process, and `IDGEN_TEST_LEASE_KILLS` how many
//! processes to kill.

use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Stdio};
use std::thread;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_testkit::SplitMix64;
use serde_json::Value;
use tempfile::TempDir;

use crate::program::{self, Run};
use crate::skew::{self, Skew};

/// How many processes run at the same time while they are killed and restarted.
const SLOTS: u64 = 8;

/// Some processes are killed after a random amount of output. This is the maximum amount in bytes,
/// which is about 100,000 ids.
const MAX_BYTES: u64 = 2_000_000;

/// The other processes are killed after a random time, up to this maximum. A new process has to
/// wait before its first id. The maximum is longer than that wait, so that some of these processes
/// live long enough to issue ids.
const MAX_LIFE: Duration = Duration::from_millis(2_500);

/// Reads a number from an environment variable, or returns `default` if it is not set.
fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |text| text.parse().unwrap())
}

/// A process that generates ids. It blocks while the test does not read them.
struct Generator {
    child: Child,
    ids: ChildStdout,
    file: PathBuf,
}

impl Generator {
    fn start(folder: &Path, name: &str, count: u64, wrong: Option<(&Skew, &str)>) -> Self {
        let mut command = program::process();
        // Allow a long wait, so that a slow disk does not make the process give up.
        command.args(["generate", "--max-wait", "5m", "-n", &count.to_string()]);
        command.env("IDGEN_STATE", folder.join("state"));
        if let Some((skew, offset)) = wrong {
            skew.set(&mut command, offset);
        }
        let errors = File::create(folder.join(format!("{name}.stderr"))).unwrap();
        let mut child = command.stdout(Stdio::piped()).stderr(errors).spawn().unwrap();
        let (ids, file) = (child.stdout.take().unwrap(), folder.join(format!("{name}.ids")));
        Self { child, ids, file }
    }

    /// Copies up to this many bytes of the output to the file.
    fn read(&mut self, bytes: u64) {
        let mut file = File::options().create(true).append(true).open(&self.file).unwrap();
        std::io::copy(&mut self.ids.by_ref().take(bytes), &mut file).unwrap();
    }

    /// Waits for the end of the process, or kills it, and returns the file with all its ids.
    fn end(mut self, kill: bool) -> PathBuf {
        if kill {
            self.child.kill().unwrap();
        }
        // Read the rest of the output, because those ids were issued too.
        self.read(u64::MAX);
        let status = self.child.wait().unwrap();
        skew::clean_up_after(self.child.id());
        let errors = std::fs::read_to_string(self.file.with_extension("stderr")).unwrap();
        let is_expected = if kill { status.signal() == Some(9) } else { status.success() };
        assert!(is_expected, "{}, {status}: {errors}", self.file.display());
        self.file
    }
}

/// Checks the ids of all files with `idgen verify`, and returns its report.
fn verified(files: &[PathBuf], folder: &Path) -> Value {
    let mut command = program::process();
    command.args(["verify", "--scheme", "snowflake", "--ordered", "--list", "100", "--json"]);
    let output = command.arg("--temp").arg(folder).args(files).run();
    let report: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr));
    assert_eq!(output.code, 0, "{report:#}");
    assert_eq!(report["duplicates"]["ids"], 0, "{report:#}");
    report
}

/// Runs this many processes at the same time, and checks their ids.
///
/// To make sure that they overlap, the test reads only one byte from each until all have started.
/// Meanwhile, each process blocks on its full output pipe.
fn run_concurrently(processes: u64) {
    let (folder, count) = (TempDir::new().unwrap(), number("IDGEN_TEST_LEASE_IDS", 100_000));
    let start = |number| Generator::start(folder.path(), &format!("{number}"), count, None);
    let mut all: Vec<_> = (0..processes).map(start).collect();
    all.iter_mut().for_each(|one| one.read(1));
    let files: Vec<_> = thread::scope(|scope| {
        let ends: Vec<_> = all.into_iter().map(|one| scope.spawn(move || one.end(false))).collect();
        ends.into_iter().map(|end| end.join().unwrap()).collect()
    });
    let report = verified(&files, folder.path());
    let nodes: Vec<_> =
        report["nodes"].as_array().unwrap().iter().map(|node| &node["ids"]).collect();
    assert_eq!(
        nodes,
        vec![count; usize::try_from(processes).unwrap()],
        "each process has its own node id"
    );
    println!(
        "{processes} processes: {} ids of {} node ids, no duplicates",
        report["ids"],
        nodes.len()
    );
}

#[test]
fn two_concurrent_processes_share_no_ids() {
    run_concurrently(2);
}

#[test]
fn eight_concurrent_processes_share_no_ids() {
    run_concurrently(8);
}

/// Starts and kills processes, one after the other, and returns the files with their ids.
///
/// About three in four processes get a clock that is an hour behind. Only those processes count
/// towards `kills`, the number of kills after which the function returns.
fn run_and_kill(folder: &Path, slot: u64, kills: u64, skew: &Skew) -> Vec<PathBuf> {
    let mut random = SplitMix64::new(slot);
    let (mut files, mut killed) = (Vec::new(), 0);
    while killed < kills {
        let wrong = (random.below(4) != 0).then_some((skew, "-3600"));
        let name = format!("{slot}-{}", files.len());
        let mut process = Generator::start(folder, &name, u64::MAX, wrong);
        if random.below(2) == 0 {
            process.read(random.below(MAX_BYTES));
        } else {
            SystemClock.wait(MAX_LIFE * u32::try_from(random.below(1_000)).unwrap() / 1_000);
        }
        let file = process.end(true);
        // Drops the last line if it is incomplete.
        let text = std::fs::read(&file).unwrap();
        let whole = text.iter().rposition(|&byte| byte == b'\n').map_or(0, |end| end + 1);
        File::create(&file).unwrap().write_all(&text[..whole]).unwrap();
        files.push(file);
        killed += u64::from(wrong.is_some());
    }
    files
}

#[test]
#[ignore = "needs libfaketime: scripts/test lease"]
fn killed_processes_with_wrong_clocks_repeat_no_id() {
    let (folder, kills) = (TempDir::new().unwrap(), number("IDGEN_TEST_LEASE_KILLS", 16));
    let skew =
        Skew::installed().unwrap_or_else(|| panic!("Debian's package libfaketime is missing"));
    // Create the folder with a correct clock. Processes whose clocks are behind will then see a
    // time before the folder was created.
    let mut files = vec![Generator::start(folder.path(), "first", 1_000, None).end(false)];
    thread::scope(|scope| {
        let (folder, skew) = (folder.path(), &skew);
        let slot =
            |slot| scope.spawn(move || run_and_kill(folder, slot, kills.div_ceil(SLOTS), skew));
        let slots: Vec<_> = (0..SLOTS).map(slot).collect();
        files.extend(slots.into_iter().flat_map(|slot| slot.join().unwrap()));
    });
    let report = verified(&files, folder.path());
    let (ids, nodes) = (&report["ids"], report["nodes"].as_array().unwrap().len());
    println!("{} processes: {ids} ids of {nodes} node ids, no duplicates", files.len());
    assert!(ids.as_u64().unwrap() > 1_000);
}
