//! Recognises a store's address that was mistaken for the path of a state folder.
//!
//! `postgres://app:secret@db/shop` is a valid relative path. If each machine created that folder, they
//! would all issue the same numbers. Such folders may exist already, and their paths contain passwords.

use std::ffi::OsString;
use std::path::Path;

use idgen_address::password::hide_quoted;

/// The URL schemes of all stores and of lenders begin with one of these.
const SCHEMES: [&str; 11] = [
    "postgres",
    "mysql",
    "mariadb",
    "jdbc:",
    "redis",
    "valkey",
    "unix",
    "etcd",
    "zookeeper",
    "kubernetes",
    "http",
];

/// Returns whether a path begins like the address of a store.
#[must_use]
pub fn is_address(folder: &Path) -> bool {
    let text = folder.to_string_lossy();
    ["sqlite:", "kubernetes:"].iter().any(|prefix| text.starts_with(prefix))
        || text.split_once("://").is_some_and(|(scheme, _)| is_store_scheme(scheme))
}

/// Hides the password wherever a message shows the absolute path of a folder that is named like an
/// address. In such a path, the address has lost one of its two slashes.
#[must_use]
pub fn hide_passwords(message: &str) -> String {
    let addresses = message.match_indices(":/").filter_map(|(colon, _)| {
        let (parent, scheme) = message[..colon].rsplit_once('/')?;
        let address = message[parent.len() + 1..].split_whitespace().next()?;
        is_store_scheme(scheme).then_some(address)
    });
    hide_quoted(message, addresses)
}

/// Hides any password that a program's message quotes from a folder's path, from one of its
/// `arguments`, from an `IDGEN_` variable, or in a URL from a file.
#[doc(hidden)]
#[must_use]
pub fn without_passwords(message: &str, arguments: impl IntoIterator<Item = OsString>) -> String {
    let ours =
        std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"IDGEN_"));
    let words = arguments.into_iter().chain(ours.map(|(_, value)| value));
    let words = words.map(|word| word.to_string_lossy().into_owned());
    let message = hide_quoted(&hide_passwords(message), words);

    let is_boundary = |letter: char| letter.is_whitespace() || matches!(letter, '\'' | '"' | '`');
    let urls = message.split(is_boundary).filter_map(|word| {
        let (before, _) = word.split_once("://")?;
        Some(&word[before.trim_end_matches(|letter: char| letter.is_ascii_alphanumeric()).len()..])
    });
    hide_quoted(&message, urls)
}

/// Formats a path for a message, without any password.
#[must_use]
pub fn shown(path: &Path) -> String {
    hide_passwords(&path.to_string_lossy())
}

fn is_store_scheme(scheme: &str) -> bool {
    let scheme = scheme.to_ascii_lowercase();
    !scheme.contains(['/', ' ']) && SCHEMES.iter().any(|known| scheme.starts_with(known))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_paths_are_no_addresses() {
        for path in ["redis", "./redis://cache", "/var/lib/postgres:15", "C://state", "redis/a://b"]
        {
            assert!(!is_address(path.as_ref()), "{path}");
            assert_eq!(shown(path.as_ref()), path);
        }
    }

    #[test]
    fn a_quoted_line_is_shown_without_the_password_in_its_url() {
        let message = |password| format!("'URL=postgres://app:{password}@db/shop' is no id");
        assert_eq!(without_passwords(&message("secret"), []), message("…"));

        let advice = "run `idgen store check 'redis://cache:6379?fleet=1'`, or ask ann@example.org";
        assert_eq!(without_passwords(advice, []), advice);
    }

    #[test]
    fn an_absolute_path_is_shown_without_its_password() {
        assert_eq!(shown("/srv/postgres:/app:secret@db/shop".as_ref()), "/srv/postgres:…@db/shop");
        assert_eq!(
            shown("/srv/mysql:/db/a?password=secret".as_ref()),
            "/srv/mysql:/db/a?password=…"
        );
    }
}
