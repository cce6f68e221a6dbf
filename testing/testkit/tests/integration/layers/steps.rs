//! Names the tests that `cargo test` leaves to `scripts/test`.

use std::collections::BTreeSet;
use std::io::{Write, stderr};
use std::path::Path;

use super::{in_workspace, members, read};

/// The steps that test the crates outside the workspace's default members.
const OTHER_CRATES: &str = "bench c databases fleet fuzz java loom models node python";

fn add_steps(path: &Path, steps: &mut BTreeSet<String>) {
    if let Ok(entries) = path.read_dir() {
        entries.for_each(|entry| add_steps(&entry.unwrap().path(), steps));
    } else if path.extension().is_some_and(|ending| ending == "rs") {
        // If a macro takes the reason as an argument, the step itself checks it.
        let is_ignore = |line: &&str| line.trim().starts_with("#[ignore") && !line.contains("= $");
        for line in read(path).lines().filter(is_ignore) {
            assert!(line.contains(": scripts/test "), "{}: {line} names no step", path.display());
            steps.extend(line.trim_end_matches("\"]").rsplit(' ').next().map(Into::into));
        }
    }
}

#[test]
fn each_ignored_test_names_the_step_that_runs_it() {
    let mut steps = OTHER_CRATES.split(' ').map(String::from).collect();
    members().iter().for_each(|member| add_steps(&in_workspace(member), &mut steps));
    let script = read(&in_workspace("scripts/test"));
    for step in &steps {
        assert!(script.contains(&format!("\n    \"{step} ")), "there is no step {step}");
    }
    // The test harness would capture `eprintln!`.
    let steps = Vec::from_iter(steps).join(", ");
    writeln!(stderr(), "cargo test leaves tests to these steps of scripts/test: {steps}").unwrap();
}
