//! Lets the real Cargo start each kind of program through the script `without-settings`.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

/// A program, its unit test and its doctest. Each succeeds only with the right settings.
const SOURCE: &str = r#"
/// ```
/// assert_eq!(std::env::var("IDGEN_STORE").unwrap(), "this-machine");
/// assert_ne!(std::env::var("IDGEN_STATE").unwrap(), "the user's");
/// ```
pub fn main() {
    assert_eq!(std::env::var("IDGEN_STORE").unwrap(), "the user's");
    assert_eq!(std::env::var("IDGEN_STATE").unwrap(), "the user's");
}

#[test]
fn is_isolated() {
    assert_eq!(std::env::var("IDGEN_STORE").unwrap(), "this-machine");
    assert_ne!(std::env::var("IDGEN_STATE").unwrap(), "the user's");
}
"#;

const MANIFEST: &str = r#"
[package]
name = "probe"
edition = "2024"

[[example]]
name = "shown"
test = true

[workspace]

[profile.unknown-to-the-runner]
inherits = "dev"
"#;

/// A crate with `SOURCE` as its library, its program and its example.
struct Probe {
    folder: TempDir,
    variables: Vec<(&'static str, String)>,
}

impl Probe {
    fn new(variables: Vec<(&'static str, String)>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("Cargo.toml"), MANIFEST).unwrap();
        for file in ["src/lib.rs", "src/main.rs", "examples/shown.rs"] {
            let path = folder.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, SOURCE).unwrap();
        }
        Self { folder, variables }
    }

    /// Runs Cargo with this workspace's configuration, and returns what the programs have printed.
    fn cargo(&self, arguments: &str) -> String {
        let output = Command::new(env!("CARGO"))
            .args(["--config", concat!(env!("CARGO_MANIFEST_DIR"), "/../../.cargo/config.toml")])
            .args(arguments.split(' '))
            .current_dir(&self.folder)
            .envs([("IDGEN_STORE", "the user's"), ("IDGEN_STATE", "the user's")])
            .env("CARGO_TARGET_DIR", self.folder.path().join("built here"))
            .envs(self.variables.clone())
            .output()
            .unwrap();
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "cargo {arguments}:\n{printed}\n{errors}");
        printed
    }

    fn assert_only_programs_get_the_settings(&self) {
        self.cargo("run");
        self.cargo("run --example shown");
        self.cargo("run --profile unknown-to-the-runner");
        assert_eq!(self.cargo("test").matches(" 1 passed;").count(), 4);
    }
}

fn with_target() -> Vec<(&'static str, String)> {
    let host = Command::new("rustc").args(["--print", "host-tuple"]).output().unwrap().stdout;
    vec![("CARGO_BUILD_TARGET", String::from_utf8(host).unwrap().trim().into())]
}

#[test]
fn only_programs_get_the_settings() {
    Probe::new(Vec::new()).assert_only_programs_get_the_settings();
}

#[test]
fn only_programs_get_the_settings_with_a_target() {
    Probe::new(with_target()).assert_only_programs_get_the_settings();
}
