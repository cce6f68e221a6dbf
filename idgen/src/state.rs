//! Finds the default folder for the records of node ids.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_core::environment::variable;
use idgen_lease::folder_name::is_address;

use crate::warning::warn;

/// The environment variable that overrides the [state folder](state_folder).
pub const STATE_VARIABLE: &str = "IDGEN_STATE";

/// Returns the *state folder*: the directory in which node ids and windows are recorded by default.
///
/// It is the first of `$IDGEN_STATE`, `$XDG_STATE_HOME/idgen` and `$HOME/.local/state/idgen` whose
/// variable is set, or `None` if none is. Empty variables are ignored, and so is a relative path in
/// `XDG_STATE_HOME`.
///
/// On Windows, `%LOCALAPPDATA%\idgen` replaces the third option, unless `.local\state\idgen`
/// already exists in `%HOME%` or `%USERPROFILE%`.
///
/// The folder must survive process restarts and reboots, so do not use a temporary directory. If
/// `$IDGEN_STATE` is a relative path, this function warns once per process.
#[must_use]
pub fn state_folder() -> Option<PathBuf> {
    // It guards no other memory.
    static HAS_WARNED: AtomicBool = AtomicBool::new(false);

    let folder = choose_folder(cfg!(windows), variable)?;
    if folder.is_relative()
        && !is_address(&folder)
        && variable(STATE_VARIABLE).is_some_and(|path| !path.is_empty())
        && !HAS_WARNED.swap(true, Ordering::Relaxed)
    {
        warn(&format!(
            "{STATE_VARIABLE} is the relative path {folder:?}, so processes in different working \
             directories can take the same node id; use an absolute path, without ~"
        ));
    }
    Some(folder)
}

/// Whether the path is inside the default folder.
pub(crate) fn is_in_state_folder(path: &Path) -> bool {
    choose_folder(cfg!(windows), variable).is_some_and(|folder| path.starts_with(folder))
}

fn choose_folder(windows: bool, variable: impl Fn(&str) -> Option<OsString>) -> Option<PathBuf> {
    let folder = |name| variable(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let in_home = |name| folder(name).map(|home| home.join(".local/state/idgen"));

    // Earlier releases used `HOME` on Windows too, if a shell such as Git Bash set it. Processes
    // from every shell must keep using those records, or two of them could take the same node id.
    let on_windows = || {
        let used =
            ["HOME", "USERPROFILE"].into_iter().filter_map(in_home).find(|old| may_be_in_use(old));
        used.or_else(|| folder("LOCALAPPDATA").map(|local| local.join("idgen")))
    };

    if let Some(own) = folder(STATE_VARIABLE) {
        return Some(own);
    }
    // The XDG specification says to ignore relative paths.
    if let Some(state) = folder("XDG_STATE_HOME")
        && state.is_absolute()
    {
        return Some(state.join("idgen"));
    }
    if windows && let Some(local) = on_windows() {
        return Some(local);
    }
    in_home("HOME")
}

/// Returns whether the folder exists, or might exist behind a disk error. If this user has no
/// permission to enter it, they cannot have used it.
fn may_be_in_use(folder: &Path) -> bool {
    use ErrorKind::{InvalidFilename, NotADirectory, NotFound, PermissionDenied};

    match folder.metadata() {
        Ok(found) => found.is_dir(),
        Err(error) => {
            !matches!(error.kind(), NotFound | NotADirectory | InvalidFilename | PermissionDenied)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choose(windows: bool, variables: &[(&str, &str)]) -> Option<PathBuf> {
        let find = |name: &str| variables.iter().find(|(known, _)| *known == name);
        choose_folder(windows, |name| find(name).map(|(_, value)| value.into()))
    }

    #[test]
    fn only_windows_uses_the_local_application_data() {
        let local = ("LOCALAPPDATA", "local");
        let home = ("HOME", "home");
        assert_eq!(choose(true, &[local]), Some("local/idgen".into()));
        assert_eq!(choose(true, &[local, home]), Some("local/idgen".into()));
        assert_eq!(choose(true, &[local, (STATE_VARIABLE, "own")]), Some("own".into()));
        assert_eq!(choose(true, &[("LOCALAPPDATA", "")]), None);
        assert_eq!(choose(false, &[local, home]), Some("home/.local/state/idgen".into()));
        assert_eq!(choose(false, &[local]), None);
    }

    #[test]
    fn windows_keeps_the_folder_of_an_earlier_release() {
        let home = tempfile::tempdir().unwrap();
        let used = home.path().join(".local/state/idgen");
        std::fs::create_dir_all(&used).unwrap();
        for name in ["HOME", "USERPROFILE"] {
            let variables = [("LOCALAPPDATA", "local"), (name, home.path().to_str().unwrap())];
            assert_eq!(choose(true, &variables).as_ref(), Some(&used), "{name}");
        }
    }
}
