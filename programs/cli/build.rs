//! Finds the commit for `idgen --version`: in `IDGEN_COMMIT`, in the file `commit` of a published
//! package, or in the checkout. Also lets a debug build start sooner.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

fn main() {
    println!("cargo::rerun-if-env-changed=IDGEN_COMMIT");
    let given = env::var("IDGEN_COMMIT").or_else(|_| fs::read_to_string("commit")).ok();
    let commit = given.or_else(checkout_commit).unwrap_or_else(|| "unknown commit".into());
    println!("cargo::rustc-env=IDGEN_COMMIT={}", commit.trim());

    // Tests start the debug build thousands of times. If it is position-independent, it spends two
    // thirds of a short run on its 250,000 relocations.
    let is_debug = env::var("PROFILE").is_ok_and(|profile| profile == "debug");
    if is_debug && env::var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu")) {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}

/// Returns the commit that is checked out, and tells Cargo to rebuild when it changes.
fn checkout_commit() -> Option<String> {
    // Sources that were copied into another repository must not name its commit.
    git(&["--show-prefix"]).filter(|folder| folder == "programs/cli/")?;

    let files = ["HEAD", "logs/HEAD"].into_iter().filter_map(|name| git(&["--git-path", name]));
    for file in files.filter(|file| Path::new(file).exists()) {
        println!("cargo::rerun-if-changed={file}");
    }

    git(&["--short=8", "HEAD"])
}

/// Runs `git rev-parse`, and returns its output if it succeeds.
fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("rev-parse").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().into())
}
