//! Finds the default folder for the records of node ids.

use std::env;
use std::path::PathBuf;

/// The environment variable for the folder in which node ids and windows are recorded.
pub const STATE_VARIABLE: &str = "IDGEN_STATE";

/// Returns the default folder in which node ids and windows are recorded.
///
/// This is the first of `$IDGEN_STATE`, `$XDG_STATE_HOME/idgen` and `$HOME/.local/state/idgen`
/// whose variable is set. Returns `None` if none is set. An empty variable counts as not set, and
/// so does a relative path in `XDG_STATE_HOME`.
///
/// The folder must survive restarts of the processes and of the machine. So do not use a temporary
/// folder.
#[must_use]
pub fn state_folder() -> Option<PathBuf> {
    let folder = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    folder(STATE_VARIABLE)
        // The XDG specification says to ignore relative paths.
        .or_else(|| {
            let state = folder("XDG_STATE_HOME").filter(|state| state.is_absolute());
            state.map(|state| state.join("idgen"))
        })
        .or_else(|| folder("HOME").map(|home| home.join(".local/state/idgen")))
}
