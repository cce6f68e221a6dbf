//! Text that operators write or read: the names of folders, commands and warnings.
//! The other crates of the fleet use these modules too.

pub mod folder_name;
pub mod shell;
pub(crate) mod warning;
