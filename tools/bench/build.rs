//! Passes the compiler's version to the crate, because figures depend on the compiler.

use std::env;
use std::process::Command;

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rerun-if-env-changed=RUSTC");
    let rustc = env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let output = Command::new(rustc).arg("--version").output().ok();
    let version =
        output.and_then(|output| String::from_utf8(output.stdout).ok()).unwrap_or_default();
    // `rustc 1.100.1 (20ddd0171 2026-11-25)`: the part in brackets is not needed.
    let short = version.split(" (").next().unwrap_or_default().trim();
    println!("cargo:rustc-env=IDGEN_COMPILER={short}");
}
