//! Finds the default folder for the records of node ids.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use idgen_core::environment::variable;

/// The environment variable that overrides the [state folder](state_folder).
pub const STATE_VARIABLE: &str = "IDGEN_STATE";

/// Returns the *state folder*: the directory in which the store [`this-machine`](crate::THIS_MACHINE)
/// records node ids and windows.
///
/// It is the first of `$IDGEN_STATE`, `$XDG_STATE_HOME/idgen` and `$HOME/.local/state/idgen` whose
/// variable is set, or `None` if none is. Empty variables are ignored, and so is a relative path in
/// `XDG_STATE_HOME`.
///
/// On Windows, `%LOCALAPPDATA%\idgen` replaces the third option, unless `.local\state\idgen`
/// already exists in `%HOME%` or `%USERPROFILE%`.
///
/// The folder must survive process restarts and reboots, so do not use a temporary directory. Its path
/// must be absolute, or opening a handle fails.
#[must_use]
pub fn state_folder() -> Option<PathBuf> {
    choose_folder(cfg!(windows), variable)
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
