//! libpq's password file, whose lines are `host:port:database:user:password`.

use std::path::{Path, PathBuf};

use idgen_address::saved;

/// What a line must match.
pub(super) struct Login<'a> {
    /// All names of the server.
    pub(super) hosts: &'a [String],
    pub(super) port: u16,
    pub(super) database: &'a str,
    pub(super) user: &'a str,
}

/// Returns the password from each file that has a matching line.
pub(super) fn passwords(files: &[PathBuf], login: &Login<'_>) -> Vec<String> {
    let texts =
        files.iter().filter(|file| is_private(file)).filter_map(|file| saved::read(file).ok());
    let found = texts.filter_map(|text| {
        String::from_utf8_lossy(&text).lines().find_map(|line| password(line, login))
    });
    found.collect()
}

fn password(line: &str, login: &Login<'_>) -> Option<String> {
    let (host, rest) = field(line);
    let (port, rest) = field(rest?);
    let (database, rest) = field(rest?);
    let (user, rest) = field(rest?);

    let fits = |field: &str, value: &str| field == "*" || field == value;
    let is_match = login.hosts.iter().any(|name| fits(&host, name))
        && fits(&port, &login.port.to_string())
        && fits(&database, login.database)
        && fits(&user, login.user);
    if !is_match {
        return None;
    }
    rest.map(|rest| field(rest).0)
}

/// The first field without its escapes, and the text after its colon.
fn field(text: &str) -> (String, Option<&str>) {
    let mut field = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            ':' => return (field, Some(chars.as_str())),
            '\\' => field.push(chars.next().unwrap_or(c)),
            _ => field.push(c),
        }
    }
    (field, None)
}

/// Returns whether a password file may be used. libpq ignores a file that other users can access.
fn is_private(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|metadata| {
        #[cfg(unix)]
        if std::os::unix::fs::MetadataExt::mode(&metadata) & 0o77 != 0 {
            return false;
        }
        metadata.is_file()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_matches_by_value_or_by_star() {
        let login = Login { hosts: &["::1".into()], port: 7, database: "shop", user: "app" };
        assert_eq!(password(r"\:\:1:7:*:app:a\:b", &login).unwrap(), "a:b");
        for line in ["db:7:shop:app:a", "*:8:*:*:a", "*:*:other:*:a", "*:*:*:me:a", "*:*:*:*"] {
            assert_eq!(password(line, &login), None, "{line}");
        }
    }
}
