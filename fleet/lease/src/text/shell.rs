//! Writes the arguments of the commands that errors advise.

use std::path::Path;

#[doc(inline)]
pub use idgen_core::shell::quoted;

/// Returns the flag that selects a store in the `idgen` command: `--state` for the absolute path of
/// a folder, and `--store` for an address.
#[must_use]
pub fn flag_for(place: &str) -> String {
    let flag = if Path::new(place).is_absolute() { "--state" } else { "--store" };
    format!("{flag} {}", quoted(place))
}
