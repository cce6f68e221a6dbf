//! A folder as the root of a file system, which stands in for the image of a container or a machine.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program;

/// A root with the command, its libraries and an empty `/home`.
pub(crate) struct Chroot(PathBuf);

impl Chroot {
    pub(crate) fn create(folder: &Path) -> Self {
        let root = folder.display();
        let program = program::PATH;
        idgen_rig::shell(&format!(
            "mkdir -p '{root}'/{{etc,home,run,usr/lib}}
             ln '{program}' '{root}/idgen' || cp '{program}' '{root}/idgen'
             cp --parents $(ldd '{program}' | awk '$1 ~ /^\\// {{ print $1 }}') '{root}'
             cp $(ldd '{program}' | awk '$2 == \"=>\" {{ print $3 }}') '{root}/usr/lib'"
        ));
        Self(folder.into())
    }

    /// Writes a file, such as `etc/hosts`.
    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.0.join(file), text).unwrap();
    }

    /// Returns the command with these arguments, and without any of idgen's variables.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut unshare = Command::new("unshare");
        unshare.args(["--map-root-user", "--root"]).arg(&self.0);
        unshare.arg("/idgen").args(line.split(' '));
        unshare.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", "/home");
        unshare
    }
}
