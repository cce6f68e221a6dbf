//! Reads certificates and keys. An address gives the path of a PEM file, or its content.

use idgen_address::saved;

use crate::Fault;

/// Returns the PEM data that `text` contains or names. `what` names the option in errors.
#[cfg_attr(not(any(feature = "mysql", feature = "postgres")), expect(dead_code))]
pub(crate) fn read(what: &str, text: &str) -> Result<Vec<u8>, Fault> {
    if is_inline(text) {
        return Ok(text.into());
    }
    Ok(saved::read(text)
        .map_err(|error| format!("{what} is {text}, which cannot be read: {error}"))?)
}

pub(crate) fn is_inline(text: &str) -> bool {
    text.trim_start().starts_with("-----BEGIN")
}
