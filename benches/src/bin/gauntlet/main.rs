//! Tests our generators and those of other libraries under the same faults, such as clock steps,
//! restarts and forks.
//!
//!     cargo run --release --manifest-path benches/Cargo.toml --bin gauntlet
//!
//! `--json` prints JSON, and `--only NAME` runs only the generators with this text in their names.
//!
//! Each combination of a generator and a fault runs in a separate process. To control that
//! process's wall clock, the program defines its own `clock_gettime`, which replaces the one in the
//! C library (see `clock.rs`).
//!
//! The output is a table with one result for each combination. A single run can show that a
//! generator fails, but not that it always works. The program exits with an error if one of our
//! generators fails.

mod clock;
#[cfg(target_arch = "x86_64")]
mod counter;
mod faults;
mod made;
mod ours;
mod peers;
mod process;
mod report;
mod roster;
mod subject;

use std::path::Path;
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    match arguments[..] {
        // The arguments with which this program starts itself, to run one generator under one
        // fault.
        ["--meet", subject, fault, folder] => faults::meet(subject, fault, Path::new(folder)),
        ["--only", name] => report::run(Some(name), false),
        ["--json", "--only", name] | ["--only", name, "--json"] => report::run(Some(name), true),
        ["--json"] => report::run(None, true),
        [] => report::run(None, false),
        _ => {
            eprintln!("usage: gauntlet [--json] [--only NAME]");
            ExitCode::from(2)
        }
    }
}
