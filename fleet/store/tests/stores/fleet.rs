//! Runs fifty processes that generate ids with one store, and kills or pauses some of them.
//!
//! The layout has only 64 node ids. Processes that start after a fault are therefore likely to
//! reuse the node ids of earlier processes, and would repeat their ids if the store did not prevent
//! it.

use core::time::Duration;
use std::collections::{HashMap, HashSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, process, thread};

use idgen_core::catalog::Settings;
use idgen_core::clock::SystemClock;
use idgen_core::generator::{Builder, Generator};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Id, IdScheme, Scheme, Timebase, UnixTime};
use idgen_lease::remote::Margins;
use idgen_lease::{Idle, Lease, Realm};
use idgen_rig::{Signal, signal, wait_until};
use idgen_store::RemoteStore;
use tempfile::TempDir;

use crate::pause;
use crate::server::Server;

const PROCESSES: usize = 50;

/// Before the fault, the test pauses `FEW` processes and kills another `FEW`. After the fault, it
/// starts `2 * FEW` new processes.
const FEW: usize = 6;

const TICK_MILLIS: u64 = 100;
const TIME_TO_LIVE_MILLIS: u64 = 4_000;

/// The environment variable that makes the test program run as a member of a fleet. Its value is
/// the store's address.
const MEMBER_OF: &str = "IDGEN_TEST_MEMBER_OF";

/// The line with which a process says that it has a reserve.
const HAS_RESERVE: &str = "has a reserve";

/// A scheme with 6 bits for the node. The sequence starts at 0 in each tick, so a shared node id
/// quickly leads to duplicate ids.
enum Few {}

impl IdScheme for Few {
    type Word = u64;
    const NAME: &'static str = "few";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 6),
            Field::new(Kind::Sequence, 16),
        ],
    );
    const TIMEBASE: Option<Timebase> = Some(Timebase::new(
        UnixTime::from_seconds(1_704_067_200),
        Duration::from_millis(TICK_MILLIS),
    ));
    const TEXT: Form = Form::Decimal;
}

/// Small margins, to keep the test short. After a failover, new ids have to wait for the sum of
/// these three values, which is 3.2 s.
const MARGINS: Margins = Margins {
    longest_window: Duration::from_secs(2),
    max_skew: Duration::from_secs(1),
    server_skew: Duration::from_millis(200),
};

/// Runs a fleet before, during and after a fault, and compares all its ids.
pub(crate) fn survives(address: &str, fault: impl FnOnce(&Fleet)) {
    survives_within(&[], address, fault);
}

/// Like `survives`, but runs each process in a network namespace. `enter` is the command prefix
/// that joins that namespace.
pub(crate) fn survives_within(enter: &[String], address: &str, fault: impl FnOnce(&Fleet)) {
    let (enter, address, folder) = (enter.into(), address.into(), tempfile::tempdir().unwrap());
    let mut fleet = Fleet { enter, address, running: Vec::new(), started: 0, folder };
    fleet.start(PROCESSES);
    fleet.wait_for_progress();
    wait_until("all processes have different node ids", || {
        let newest = fleet.running.iter().filter_map(|member| ids(&read(&member.log)).last());
        newest.map(|id| id.node()).collect::<HashSet<_>>().len() == PROCESSES
    });

    let paused = fleet.running.split_off(PROCESSES - FEW);
    paused.iter().for_each(|member| signal(member.child.id(), Signal::STOP));
    let expiry = thread::spawn(|| pause(TIME_TO_LIVE_MILLIS));
    fleet.running.drain(..FEW);
    fault(&fleet);
    fleet.start(2 * FEW);
    fleet.wait_for_progress();
    expiry.join().unwrap();
    paused.iter().for_each(|member| signal(member.child.id(), Signal::CONT));
    fleet.running.extend(paused);
    fleet.wait_for_progress();
    fleet.compare_ids();
}

/// Runs twenty processes with a reserve through a fault. No call may fail, and no id may come twice.
pub(crate) fn outlasts(address: &str, fault: impl FnOnce()) {
    let address = format!("{address}?outage=1h");
    let store = RemoteStore::connect(&address).unwrap().margins(MARGINS);
    assert!((0..20).any(|_| store.declare_unused(&Realm::of(Scheme::of::<Few>())).is_ok()));
    let folder = tempfile::tempdir().unwrap();
    let mut fleet = Fleet { enter: Vec::new(), address, running: Vec::new(), started: 0, folder };
    fleet.start(20);
    let logs = |fleet: &Fleet| Vec::from_iter(fleet.running.iter().map(|it| read(&it.log)));
    wait_until("all processes have a reserve", || {
        logs(&fleet).iter().all(|it| it.contains(HAS_RESERVE))
    });
    fault();
    // These may take the node ids that the store has forgotten.
    fleet.start(FEW);
    let is_reserved = |id: Id<Few>| id.node() >= 32;
    let is_back = |log: &String| {
        let mut after_reserve = ids(log).skip_while(|&id| !is_reserved(id));
        after_reserve.any(|id| !is_reserved(id))
    };
    wait_until("all processes return from the reserve", || logs(&fleet)[..20].iter().all(is_back));
    fleet.wait_for_progress();
    for log in &logs(&fleet)[..20] {
        let mut running = log.split_once(HAS_RESERVE).unwrap().1.lines().skip(1);
        assert_eq!(running.find(|line| line.parse::<u64>().is_err()), None);
        assert!(ids(log).is_sorted(), "{log}");
    }
    fleet.compare_ids();
}

/// Waits for the length of an outage: `IDGEN_TEST_OUTAGE_SECONDS`, or until all windows have ended.
pub(crate) fn wait_out_an_outage() {
    pause(env::var("IDGEN_TEST_OUTAGE_SECONDS").map_or(5, |it| it.parse().unwrap()) * 1_000);
}

pub(crate) struct Fleet {
    enter: Vec<String>,
    address: String,
    running: Vec<Member>,
    started: usize,
    /// Holds a log file for each process, with one id or error per line.
    folder: TempDir,
}

/// A process, which is killed when this value is dropped.
struct Member {
    child: Child,
    log: PathBuf,
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Fleet {
    fn start(&mut self, count: usize) {
        for number in self.started..self.started + count {
            let log = self.log(number);
            let child = Command::new("env")
                .args(&self.enter)
                .arg(env::current_exe().unwrap())
                .args(["--ignored", "--exact", "fleet::processes_share_a_file_of_sqlite"])
                .env(MEMBER_OF, &self.address)
                .env("HOME", log.with_extension("home"))
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(File::create(&log).unwrap())
                .spawn();
            self.running.push(Member { child: child.unwrap(), log });
        }
        self.started += count;
    }

    fn log(&self, number: usize) -> PathBuf {
        self.folder.path().join(number.to_string())
    }

    /// Waits until each process has made some more ids.
    fn wait_for_progress(&self) {
        let counts = || self.running.iter().map(|member| ids(&read(&member.log)).count());
        let before: Vec<_> = counts().collect();
        wait_until("all processes make progress", || {
            counts().zip(&before).all(|(now, before)| now > before + 3)
        });
    }

    /// Waits until each process has used up the window that it has now.
    pub(crate) fn wait_for_new_windows(&self) {
        let newest = || self.running.iter().map(|it| ids(&read(&it.log)).last().unwrap().tick());
        let longest = u64::try_from(MARGINS.longest_window.as_millis()).unwrap() / TICK_MILLIS;
        let before: Vec<_> = newest().collect();
        wait_until("all processes have new windows", || {
            newest().zip(&before).all(|(now, before)| now > before + longest)
        });
    }

    /// Waits until each process gets an error that names the store and the remedy.
    pub(crate) fn wait_until_stalled(&self) {
        let names_store_and_remedy =
            |line: String| line.contains(&self.address) && line.contains("check the server");
        wait_until("all processes stall", || self.last_lines().all(names_store_and_remedy));
    }

    fn last_lines(&self) -> impl Iterator<Item = String> {
        self.running.iter().map(|member| read(&member.log).lines().last().unwrap_or("").to_owned())
    }

    fn compare_ids(mut self) {
        self.running.clear();
        let mut makers = HashMap::new();
        for maker in 0..self.started {
            for id in ids(&read(&self.log(maker))) {
                if let Some(other) = makers.insert(id, maker) {
                    panic!("{other} and {maker} both made {id}, of node {}", id.node());
                }
            }
        }
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!(
                "the processes' last lines: {:#?}",
                HashSet::<_>::from_iter(self.last_lines())
            );
        }
    }
}

/// The complete lines of a log.
fn read(log: &Path) -> String {
    let mut text = String::from_utf8_lossy(&fs::read(log).unwrap()).into_owned();
    text.truncate(text.rfind('\n').unwrap_or(0));
    text
}

fn ids(log: &str) -> impl Iterator<Item = Id<Few>> {
    log.lines().filter_map(|line| Id::from_word(line.parse().ok()?).ok())
}

/// Makes an id in each tick, until the process is killed or the test has ended.
fn be_a_member(address: &str) -> ! {
    thread::spawn(|| {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        process::exit(0);
    });
    let report = |line: String| {
        io::stderr().write_all(format!("{line}\n").as_bytes()).unwrap();
        pause(TICK_MILLIS);
    };
    let store = RemoteStore::connect(address).unwrap().margins(MARGINS);
    let store = store.time_to_live(Duration::from_millis(TIME_TO_LIVE_MILLIS));
    // A waiting call checks for a window in every millisecond. If fifty processes did that all the
    // time, a busy machine would have no time left for the server.
    let mut settings = Settings::default();
    settings.max_wait = Some(Duration::from_millis(10));
    let lease = || Lease::of::<Few>(store.clone()).settings(settings);
    let build = |settings: &_| Builder::<Few>::on(SystemClock).settings(settings).shared();
    let generator = loop {
        // Retry, because the server may be unreachable.
        match lease().when_idle(Idle::Renew).start(build) {
            Ok(generator) => break generator,
            Err(error) => report(error.to_string()),
        }
    };
    while generator.reserve().is_none_or(|reserve| reserve.left.is_zero()) {
        match generator.generate() {
            Ok(id) => report(id.to_string()),
            Err(error) => {
                report(error.to_string());
                pause(2 * TICK_MILLIS);
            }
        }
    }
    report(HAS_RESERVE.into());
    loop {
        // This call never waits, so a wait for the store would show as an error.
        let id = generator.try_generate();
        report(id.map_or_else(|stall| stall.to_string(), |id| id.to_string()));
    }
}

/// This test is also the entry point for the processes of every fleet. They run the test binary
/// again with `MEMBER_OF` set, and then generate ids instead of testing.
#[test]
#[ignore = "starts fifty processes: scripts/test stores"]
fn processes_share_a_file_of_sqlite() {
    if let Ok(address) = env::var(MEMBER_OF) {
        be_a_member(&address);
    }
    survives(Server::sqlite().address(), |_| ());
}
