//! The text of an address. Each new session parses it again, and so reads a rotated password.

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

/// The path of a database that is a file.
pub(crate) fn file_of(address: &str) -> Option<std::path::PathBuf> {
    match engine_of(address)? {
        #[cfg(feature = "sqlite")]
        Engine::Sqlite => {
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
