//! Gives processes a wrong clock by means of libfaketime, if that is installed.

use std::path::{Path, PathBuf};
use std::process::Command;

use rand::RngExt;
use rand::rngs::SmallRng;

/// Offsets of wrong clocks in seconds, in the syntax of libfaketime.
const OFFSETS: [&str; 10] =
    ["-3600", "-3600", "-300", "-31", "-6", "-1.5", "-0.4", "+0.7", "+4", "+900"];

/// One in this many processes keeps the right clock.
const RIGHT_CLOCK: u32 = 2;

/// Paths of the library in different distributions.
const PATHS: [&str; 5] = [
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib64/faketime/libfaketimeMT.so.1",
    "/usr/lib/faketime/libfaketimeMT.so.1",
    "/usr/local/lib/faketime/libfaketimeMT.so.1",
];

/// The installed library.
#[derive(Debug)]
pub(super) struct Skew {
    library: PathBuf,
}

impl Skew {
    /// Looks for the library; `None` if it is not installed.
    pub(super) fn installed() -> Option<Self> {
        let library = PATHS.iter().map(Path::new).find(|path| path.exists())?;
        Some(Self { library: library.into() })
    }

    /// Sets a random wrong clock for some of the workers. Returns whether this worker got a wrong
    /// clock.
    pub(super) fn set_at_random(&self, worker: &mut Command, random: &mut SmallRng) -> bool {
        if random.random_ratio(1, RIGHT_CLOCK) {
            return false;
        }

        // This worker must not fork. libfaketime locks a mutex whenever the clock is read, and if
        // another thread held that mutex during a fork, the child would hang forever.
        worker.arg("--no-forks");
        self.set(worker, OFFSETS[random.random_range(0..OFFSETS.len())]);
        true
    }

    /// Shifts the clock of a command by `offset`.
    pub(super) fn set(&self, command: &mut Command, offset: &str) {
        // Only the wall clock is wrong. The monotonic clock stays right, as on a real machine.
        command
            .env("LD_PRELOAD", &self.library)
            .env("FAKETIME", offset)
            .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
            .env("FAKETIME_DONT_RESET", "1");
    }
}

/// Removes the semaphore and the shared memory that libfaketime leaves if its process is killed.
pub(super) fn clean_up_after(process: u32) {
    for name in ["sem.faketime_sem", "faketime_shm"] {
        // A process with the right clock has neither.
        let _ = std::fs::remove_file(format!("/dev/shm/{name}_{process}"));
    }
}
