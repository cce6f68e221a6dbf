//! Checks the structure of the whole workspace: no modules import each other, and each ignored test
//! names its step. `scripts/test docs` checks the layers of the crates.
//!
//! The tests read the sources as text, so that they see the code of all features
//! and all systems. They rely on the format that rustfmt gives to the code.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test ends where it fails")]

mod circles;
mod modules;
mod steps;

use std::fs;
use std::path::{Path, PathBuf};

/// The path of a file or folder, given relative to the root of the workspace.
fn in_workspace(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

/// The folders of the workspace's default members.
fn members() -> Vec<String> {
    let manifest = read(&in_workspace("Cargo.toml"));
    let list = manifest.split_once("\ndefault-members = [").unwrap().1.split_once(']').unwrap().0;
    list.split('"').skip(1).step_by(2).map(str::to_owned).collect()
}

/// The folders of the crates whose structure is checked: the product, the Python package, the
/// testkit, the simulator, the models and the benchmarks.
fn checked_crates() -> Vec<String> {
    let others = ["benches", "bindings/python", "testing/models", "testing/sim", "testing/testkit"];
    let mut folders = others.map(str::to_owned).to_vec();
    for parent in ["", "fleet/", "platform/", "programs/", "tools/"] {
        for entry in fs::read_dir(in_workspace(parent)).unwrap() {
            let folder = format!("{parent}{}", entry.unwrap().file_name().display());
            let is_product = !parent.is_empty() || folder.starts_with("idgen");
            if is_product && in_workspace(&folder).join("Cargo.toml").exists() {
                folders.push(folder);
            }
        }
    }
    folders
}
