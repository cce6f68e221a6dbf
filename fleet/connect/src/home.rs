//! Finds the variables and the user's files that libpq would read.

use std::path::{Path, PathBuf};

use idgen_core::environment::Environment;

/// Returns an environment variable, unless it is empty. Falls back to the process's environment,
/// because sqlx reads that even if a language package supplies its own variables.
pub(crate) fn variable(environment: &Environment, name: &str) -> Option<String> {
    environment.text(name).or_else(|| std::env::var(name).ok()).filter(|value| !value.is_empty())
}

/// A file of libpq in the user's home, by its names on Unix and on Windows.
pub(crate) fn user_file(environment: &Environment, unix: &str, windows: &str) -> Option<PathBuf> {
    if cfg!(windows) {
        return Some(
            Path::new(&variable(environment, "APPDATA")?).join("postgresql").join(windows),
        );
    }
    let home = variable(environment, "HOME").map(PathBuf::from).or_else(std::env::home_dir)?;
    Some(home.join(unix))
}
