//! Helpers for database addresses (connection strings). An address is kept as a string, and each
//! new session parses it again, so that it picks up a rotated password.

use core::fmt;
use core::ops::Deref;

use idgen_connect::{Kind, kind_of};
use idgen_lease::password::without_password;

use super::Engine;

/// The engine that an address names.
#[must_use]
pub fn engine_of(address: &str) -> Option<Engine> {
    match kind_of(address)? {
        Kind::Postgres => Some(Engine::Postgres),
        Kind::MySql => Some(Engine::MariaDb),
        Kind::Sqlite => Some(Engine::Sqlite),
        _ => None,
    }
}

/// What an operator should know about an address: options that have no effect. An invalid address
/// has no warnings, because connecting to it fails.
///
/// # Example
/// ```
/// let warnings = idgen_migrate::session::warnings_about("sqlite:shop.db?colour=red");
/// assert_eq!(warnings, ["the option 'colour' in the address has no effect"]);
/// ```
#[must_use]
pub fn warnings_about(address: &str) -> Vec<String> {
    if engine_of(address).is_none() {
        return Vec::new();
    }
    match idgen_connect::Address::of_app(address) {
        Ok(address) => address.warnings().iter().map(ToString::to_string).collect(),
        // `Session::connect` reports this error.
        Err(_) => Vec::new(),
    }
}

/// Returns the part of an unrecognized address that is safe to show in an error. A password could
/// be anywhere in it, so that is usually only the scheme. A single word or a path is shown whole.
pub(super) fn scheme_only(address: &str) -> String {
    match address.split_once("://") {
        Some((scheme, _)) if scheme.chars().all(|c| c.is_alphanumeric() || c == '+') => {
            format!("{scheme}://…")
        }
        _ if address.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) => address.into(),
        _ => "…".into(),
    }
}

/// The path of a database that is a file.
pub(crate) fn file_of(address: &str) -> Option<std::path::PathBuf> {
    match engine_of(address)? {
        #[cfg(feature = "sqlite")]
        Engine::Sqlite => {
            // An invalid address names no file. `Session::connect` reports its error.
            let address = idgen_connect::Address::of_app(address).ok()?;
            let options: sqlx::sqlite::SqliteConnectOptions = address.url().parse().ok()?;
            Some(options.get_filename().into())
        }
        _ => None,
    }
}

/// An address that `Debug` shows without its password.
pub(crate) struct Address(String);

impl From<&str> for Address {
    fn from(address: &str) -> Self {
        Self(address.into())
    }
}

impl Deref for Address {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        without_password(self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_has_no_password() {
        let address = Address::from("postgres://me:secret@host/db");
        assert_eq!(format!("{address:?}"), r#""postgres://me@host/db""#);
    }

    #[test]
    fn the_scheme_names_the_engine() {
        assert_eq!(engine_of("mariadb://host/db"), Some(Engine::MariaDb));
        assert_eq!(engine_of("sqlite:shop.db"), Some(Engine::Sqlite));
        assert_eq!(engine_of("host/db"), None);
    }
}
