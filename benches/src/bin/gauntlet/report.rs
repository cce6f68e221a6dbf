//! Runs all generators under all faults, and prints the table.

use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};
use std::sync::Mutex;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_benches::{optional_features, version};
use serde_json::json;

use crate::clock;
use crate::faults::{FAULTS, Finding};
use crate::roster::subjects;
use crate::subject::Subject;

/// Time after which a process is ended. It allows for ten forks, after each of which a child may
/// wait 5 s.
const PATIENCE: Duration = Duration::from_secs(75);

/// The result of a process that does not end.
const HANGS: &str = "hangs";

/// How many test processes run at once per processor. The processes spend most of their time
/// waiting.
const AT_ONCE: usize = 2;

/// A generator, and its results for all faults.
type Row<'s> = (&'s Subject, Vec<Finding>);

/// Runs all generators, or those with this text in their name. Fails if one of our generators
/// fails.
pub fn run(only: Option<&str>, json: bool) -> ExitCode {
    let subjects: Vec<_> = subjects()
        .into_iter()
        .filter(|subject| only.is_none_or(|name| subject.name.contains(name)))
        .collect();
    let names: Vec<_> = subjects.iter().map(|subject| subject.name.as_str()).collect();
    let seen = meet_all(&names);
    let rows: Vec<_> = subjects.iter().zip(seen).collect();
    if json {
        print_json(&rows)
    } else {
        print_table(&rows)
    }
    let ours = rows.iter().filter(|(subject, _)| subject.promised);
    let bad = ours.flat_map(|(subject, seen)| {
        let bad = seen.iter().zip(FAULTS).filter(|(seen, _)| matches!(seen, Finding::Failed(_)));
        bad.map(move |(_, (fault, _))| format!("{} under {fault}", subject.name))
    });
    let bad: Vec<_> = bad.collect();
    if bad.is_empty() && !rows.is_empty() {
        return ExitCode::SUCCESS;
    }
    eprintln!("error: these fail: {}", bad.join(", "));
    ExitCode::FAILURE
}

/// Runs each generator under every fault, with a few processes at a time.
fn meet_all(names: &[&str]) -> Vec<Vec<Finding>> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let jobs = names.iter().flat_map(|&name| FAULTS.map(|(fault, _)| (name, fault)));
    let jobs = Mutex::new(jobs.enumerate());
    let seen = Mutex::new(Vec::new());
    let work = || {
        loop {
            let job = jobs.lock().expect("no worker panics").next();
            let Some((place, (name, fault))) = job else { return };
            eprintln!("{name}: {fault}");
            let met = meet(name, fault);
            seen.lock().expect("no worker panics").push((place, met));
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..cores * AT_ONCE {
            scope.spawn(work);
        }
    });
    let mut seen = seen.into_inner().expect("no worker panics");
    seen.sort_by_key(|(place, _)| *place);
    let mut seen = seen.into_iter().map(|(_, seen)| seen);
    names.iter().map(|_| seen.by_ref().take(FAULTS.len()).collect()).collect()
}

/// Runs one fault in a separate process with its own folder.
fn meet(name: &str, fault: &str) -> Finding {
    let once =
        || run_in_process(name, fault).unwrap_or_else(|error| Finding::Failed(error.to_string()));
    match once() {
        // Retry once after a hang. If a child is forked while another thread holds a lock in a
        // system library, the child waits for that lock forever. That is not the generator's fault,
        // and it seldom happens twice in a row.
        Finding::Failed(how) if how == HANGS => once(),
        seen => seen,
    }
}

fn run_in_process(name: &str, fault: &str) -> std::io::Result<Finding> {
    let folder = tempfile::tempdir()?;
    let mut child = Command::new(std::env::current_exe()?)
        .args(["--meet", name, fault])
        .arg(folder.path())
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::null())
        .process_group(0)
        .spawn()?;
    let start = clock::monotonic();
    while child.try_wait()?.is_none() {
        if clock::since(start) > PATIENCE {
            // Kill the whole process group, because the hang could be in a forked child.
            if let Ok(group) = i32::try_from(child.id()) {
                // SAFETY: this call involves no memory, and the group belongs to a process that was
                // started here.
                unsafe { libc::kill(-group, libc::SIGKILL) };
            }
            child.wait()?;
            return Ok(Finding::Failed(HANGS.into()));
        }
        SystemClock.wait(Duration::from_millis(5));
    }
    let output = child.wait_with_output()?;
    let seen = String::from_utf8_lossy(&output.stdout).trim_end().to_owned();
    Ok(match seen.split_once(' ').unwrap_or((&seen, "")) {
        ("well", how) => Finding::Passed(how.into()),
        ("badly", how) => Finding::Failed(how.into()),
        ("nothing", why) => Finding::Inconclusive(why.into()),
        _ => Finding::Failed("the process dies".into()),
    })
}

fn print_table(rows: &[Row<'_>]) {
    println!("| generator | version | {} |", FAULTS.map(|(fault, _)| fault).join(" | "));
    println!("|---|---|{}", "---|".repeat(FAULTS.len()));
    for (subject, seen) in rows {
        let cells = seen.iter().map(|seen| match seen {
            Finding::Passed(how) if how.is_empty() => "✓".to_owned(),
            Finding::Passed(how) => format!("✓ {how}"),
            Finding::Failed(how) => format!("**{how}**"),
            Finding::Inconclusive(why) => format!("- {why}"),
        });
        let cells: Vec<_> = cells.collect();
        println!("| {} | {} | {} |", subject.name, version(subject.package), cells.join(" | "));
    }
    println!("\n{}\n", optional_features(rows.iter().map(|(subject, _)| subject.package)));
    for (fault, about) in FAULTS {
        println!("- *{fault}*: {about}");
    }
}

fn print_json(rows: &[Row<'_>]) {
    let rows = rows.iter().map(|(subject, seen)| {
        let cells = FAULTS.iter().zip(seen).map(|((fault, _), seen)| {
            let (seen, words) = match seen {
                Finding::Passed(how) => ("well", how),
                Finding::Failed(how) => ("badly", how),
                Finding::Inconclusive(why) => ("nothing", why),
            };
            ((*fault).to_owned(), json!({ "seen": seen, "words": words }))
        });
        json!({
            "name": subject.name,
            "version": version(subject.package),
            "faults": cells.collect::<serde_json::Map<_, _>>(),
        })
    });
    println!("{:#}", serde_json::Value::Array(rows.collect()));
}
