//! Text that operators write or read: addresses with passwords, files with secrets, and commands.
//! The other crates of the fleet use these modules too.

pub mod folder_name;
pub mod password;
pub mod saved;
pub mod shell;
pub(crate) mod warning;
