//! Parses the address of a store, and keeps its password out of messages.

use idgen_core::environment::Environment;
use idgen_lease::password::{passwords, without_password};
use idgen_lease::shell::with_options;

use crate::client::Fault;
use crate::options::Options;

/// The prefix if the address has no `idgen=` option.
const PREFIX: &str = "idgen";

/// The longest allowed prefix. It leaves room for suffixes such as `_namespaces` within
/// PostgreSQL's limit of 63 characters for a table name.
const LONGEST_PREFIX: usize = 40;

/// An address, split into idgen's own options and the URL for the client library.
#[derive(Clone)]
pub(crate) struct Address {
    /// The address as it was given.
    text: String,
    /// The address for the client library: without our options.
    url: String,
    shown: String,
    /// `shown` without its user and its options.
    bare: String,
    /// Each password, both as it is written and decoded.
    passwords: Vec<String>,
    prefix: String,
    pub(crate) options: Options,
    /// The variables that applied when the address was read. Other threads connect later.
    pub(crate) environment: Environment,
}

impl Address {
    /// Parses an address. Only the scheme is required.
    pub(crate) fn read(text: &str) -> Result<Self, String> {
        let (path, query) = text.split_once('?').unwrap_or((text, ""));
        if has_delimiter_in_login(text) {
            return Err(
                "the address has / ? or # before an @; in a password write them as %2F, %3F \
                and %23, and elsewhere write @ as %40"
                    .into(),
            );
        }
        let mut options = Options::read(path.split(':').next().unwrap_or_default(), query)?;
        let with_password =
            options.password_file.as_deref().map(|file| with_password(path, file)).transpose()?;
        let path = with_password.as_deref().unwrap_or(path);
        let mut passwords = passwords(text);
        passwords.extend(with_password.iter().flat_map(|path| self::passwords(path)));
        // After an unescaped `&`, the rest of a password looks like the name of an option.
        for name in &mut options.ignored {
            if passwords.iter().any(|it| it.split('&').skip(1).any(|part| part == name)) {
                *name = "…".into();
            }
        }
        let theirs = options.theirs.iter().map(String::as_str);
        let with_user = without_password(path);
        let bare = match (with_user.split_once("://"), with_user.rsplit_once('@')) {
            (Some((scheme, _)), Some((_, host))) if scheme != "sqlite" => {
                format!("{scheme}://{host}")
            }
            _ => with_user.clone(),
        };
        let address = Self {
            text: text.into(),
            environment: Environment::current(),
            url: with_options(path, theirs.clone()),
            // A second look at the login would take the user of Redis for a password.
            shown: without_password(&with_options("x", theirs)).replacen('x', &with_user, 1),
            bare,
            passwords: passwords.iter().flat_map(|&it| [it.into(), decoded(it)]).collect(),
            prefix: String::new(),
            options: options.clone(),
        };
        address.prefixed(options.prefix.as_deref().unwrap_or(PREFIX))
    }

    /// Creates a placeholder address with the name `shown`, for use in error messages. A store that
    /// uses the program's own connection pool has no real address.
    #[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
    pub(crate) fn named(shown: &str) -> Self {
        let (url, shown, bare) = (String::new(), shown.into(), shown.into());
        Self {
            text: String::new(),
            environment: Environment::default(),
            url,
            shown,
            bare,
            passwords: Vec::new(),
            prefix: PREFIX.into(),
            options: Options::default(),
        }
    }

    /// The same address with another prefix.
    pub(crate) fn prefixed(&self, prefix: &str) -> Result<Self, String> {
        let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
        if prefix.is_empty() || prefix.len() > LONGEST_PREFIX || !prefix.chars().all(is_letter) {
            let rule = format!("use 1 to {LONGEST_PREFIX} ASCII letters, digits and _");
            return Err(format!("'{prefix}' is not a valid prefix for tables and keys; {rule}"));
        }
        Ok(Self { prefix: prefix.into(), ..self.clone() })
    }

    /// The same address with the password that its file has now. If the file cannot be read, as
    /// while it is replaced, the password stays.
    pub(crate) fn reread(&self) -> Self {
        let read =
            |_| self.environment.apply(|| Self::read(&self.text)?.prefixed(&self.prefix)).ok();
        self.options.password_file.as_ref().and_then(read).unwrap_or_else(|| self.clone())
    }

    /// The password and the present contents of the certificates' files, to compare them later.
    pub(crate) fn secrets(&self) -> Vec<Vec<u8>> {
        let paths = ["ssl-ca", "ssl-cert", "ssl-key"].into_iter().filter_map(|it| self.option(it));
        let files = paths.map(|path| std::fs::read(path).unwrap_or_default());
        files.chain([self.url.clone().into()]).collect()
    }

    /// The address for the client library, with the password.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Scheme, login, hosts and path, for client libraries that cannot parse a URL.
    #[cfg(any(feature = "etcd", feature = "kubernetes", feature = "zookeeper"))]
    pub(crate) fn parts(&self) -> Parts<'_> {
        let (_, rest) = self.url.split_once(':').unwrap_or_default();
        let rest = rest.split_once('?').map_or(rest, |(rest, _)| rest);
        let Some(rest) = rest.strip_prefix("//") else {
            return Parts { login: None, hosts: "", path: rest };
        };
        let (login, rest) = match rest.rsplit_once('@') {
            Some((login, rest)) => (Some(login.split_once(':').unwrap_or((login, ""))), rest),
            None => (None, rest),
        };
        let (hosts, path) = rest.split_once('/').unwrap_or((rest, ""));
        let login = login.map(|(user, password)| (decoded(user), decoded(password)));
        Parts { login, hosts, path }
    }

    /// The decoded value of an option for the client library.
    pub(crate) fn option(&self, name: &str) -> Option<String> {
        let mut theirs = self.options.theirs.iter();
        theirs.find_map(|option| option.strip_prefix(name)?.strip_prefix('=')).map(decoded)
    }

    /// The address for errors and lists, without the password.
    pub(crate) fn shown(&self) -> &str {
        &self.shown
    }

    /// Like `shown`, and with the prefix unless it is the default.
    pub(crate) fn place(&self) -> String {
        with_options(&self.shown, self.prefix_option().as_deref())
    }

    /// The address without login, and with only the options that select the records.
    pub(crate) fn label(&self) -> String {
        let selects = ["host", "port", "dbname", "options", "socket", "db="];
        let theirs = self.options.theirs.iter().map(String::as_str);
        let theirs = theirs.filter(|option| selects.iter().any(|name| option.starts_with(name)));
        with_options(&self.bare, theirs.chain(self.prefix_option().as_deref()))
    }

    fn prefix_option(&self) -> Option<String> {
        (self.prefix != PREFIX).then(|| format!("idgen={}", self.prefix))
    }

    /// How many hosts the address lists.
    pub(crate) fn hosts(&self) -> usize {
        self.shown.split('/').nth(2).map_or(1, |hosts| hosts.split(',').count())
    }

    /// The prefix of the names of idgen's tables and keys on the server.
    pub(crate) fn prefix(&self) -> &str {
        &self.prefix
    }

    pub(crate) const fn has_password(&self) -> bool {
        !self.passwords.is_empty()
    }

    /// Removes the password from an error of the client library.
    pub(crate) fn without_password(&self, fault: Fault) -> Fault {
        let text = fault.to_string();
        let hidden = self.passwords.iter().fold(text.clone(), |text, it| without(&text, it));
        if hidden == text { fault } else { hidden.into() }
    }
}

/// The parts of an address.
#[cfg(any(feature = "etcd", feature = "kubernetes", feature = "zookeeper"))]
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Parts<'a> {
    /// User and password.
    pub(crate) login: Option<(String, String)>,
    /// Empty if the address names none.
    pub(crate) hosts: &'a str,
    /// The rest of the address: `c` in both `scheme://a,b/c` and `scheme:c`.
    pub(crate) path: &'a str,
}

/// Replaces a password in `text`. A short one stays where it is only a part of a word: the gaps
/// would garble the text, and spell the password out.
fn without(text: &str, password: &str) -> String {
    const SHORT: usize = 5;
    let (mut hidden, mut kept_from) = (String::new(), 0);
    for (at, _) in text.match_indices(password) {
        let end = at + password.len();
        let is_in_word = text[..at].ends_with(char::is_alphanumeric)
            || text[end..].starts_with(char::is_alphanumeric);
        if password.len() > SHORT || !is_in_word {
            hidden.extend([&text[kept_from..at], "…"]);
            kept_from = end;
        }
    }
    hidden + &text[kept_from..]
}

/// Appends a port to a host, unless it has one.
#[cfg(any(feature = "etcd", feature = "redis"))]
pub(crate) fn with_port(host: &str, default: u16) -> String {
    match host.rsplit_once(':') {
        Some((_, port)) if port.parse::<u16>().is_ok() => host.into(),
        _ => format!("{host}:{default}"),
    }
}

/// Puts the password from a file into an address without options.
fn with_password(address: &str, file: &str) -> Result<String, String> {
    let file = decoded(file);
    let text = std::fs::read_to_string(&file)
        .map_err(|error| format!("password-file is {file}, which cannot be read: {error}"))?;
    // Editors and `echo` add these.
    let password = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(format!("password-file is {file}, which is empty"));
    }
    let (scheme, rest) =
        address.split_once("://").ok_or("this address has no place for a password")?;
    let (user, host) = rest.rsplit_once('@').unwrap_or(("", rest));
    if user.contains(':') {
        return Err("the address has both a password and password-file; remove one".into());
    }
    let encoded: String = password.bytes().map(|byte| format!("%{byte:02X}")).collect();
    Ok(format!("{scheme}://{user}:{encoded}@{host}"))
}

/// Whether the login contains an unescaped `/`, `?` or `#`. A client library would end the login at
/// that character, and mistake part of the password for the host, the path or an option. That part
/// could then leak into an error message.
fn has_delimiter_in_login(address: &str) -> bool {
    let rest = address.split_once("://").filter(|&(scheme, _)| scheme != "sqlite");
    let login = rest.and_then(|(_, rest)| rest.rsplit_once('@'));
    login.is_some_and(|(login, _)| login.contains(['/', '?', '#']))
}

/// Decodes a part of an address: `%40` is `@`.
fn decoded(text: &str) -> String {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((&first, after)) = rest.split_first() {
        let code = after
            .get(..2)
            .filter(|_| first == b'%')
            .and_then(|code| std::str::from_utf8(code).ok());
        match code.and_then(|code| u8::from_str_radix(code, 16).ok()) {
            Some(byte) => (bytes.push(byte), rest = &after[2..]),
            None => (bytes.push(first), rest = after),
        };
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_password_is_shown() {
        for (address, shown) in [
            ("postgres://me:secret@host:5432/db", "postgres://me@host:5432/db"),
            ("redis://:secret@host", "redis://host"),
            ("redis://app:secret@host", "redis://app@host"),
            (
                "mysql://me:sec%40ret@host/db?ssl-mode=REQUIRED",
                "mysql://me@host/db?ssl-mode=REQUIRED",
            ),
            ("postgres://host/db?user=me&password=secret", "postgres://host/db?user=me"),
            ("sqlite:shop.db?mode=rwc", "sqlite:shop.db?mode=rwc"),
        ] {
            assert_eq!(Address::read(address).unwrap().shown(), shown);
        }
        let address = Address::read("mysql://me:sec%40ret@host/db").unwrap();
        let fault = address.without_password("access denied with sec@ret".into());
        assert_eq!(fault.to_string(), "access denied with …");
        let fault = Address::read("redis://u:p@host").unwrap().without_password("script: p".into());
        assert_eq!(fault.to_string(), "script: …");
    }

    #[test]
    #[cfg(any(feature = "etcd", feature = "kubernetes", feature = "zookeeper"))]
    fn an_address_has_parts() {
        let parts = |address: &str| {
            let address = Address::read(address).unwrap();
            let Parts { login, hosts, path } = address.parts();
            (login, hosts.to_owned(), path.to_owned())
        };
        let login = Some(("me".into(), "sec@ret".into()));
        assert_eq!(parts("etcd://me:sec%40ret@a:1,b:2"), (login, "a:1,b:2".into(), String::new()));
        assert_eq!(parts("kubernetes:"), (None, String::new(), String::new()));
        assert_eq!(parts("kubernetes://host:1/shop"), (None, "host:1".into(), "shop".into()));
    }

    #[test]
    fn the_durable_option_takes_true_or_false_and_is_removed_from_the_url() {
        let address = Address::read("etcd://host?durable=true&idgen=shop").unwrap();
        assert_eq!((address.options.is_durable, address.url()), (true, "etcd://host"));
        assert!(!Address::read("etcd://host?durable=false").unwrap().options.is_durable);
        assert!(Address::read("etcd://host?durable=no").is_err());
    }

    #[test]
    fn a_label_has_no_login_and_tells_fleets_apart() {
        let label = |address| Address::read(address).unwrap().label();
        assert_eq!(
            label("postgres://me:secret@host/db?sslmode=require&user=you&idgen=shop&nodes=1-2"),
            "postgres://host/db?idgen=shop"
        );
        assert_eq!(label("redis://secret@host/1"), "redis://host/1");
    }

    #[test]
    fn our_option_names_tables_and_is_not_passed_on() {
        let address = Address::read("postgres://host/db?idgen=shop&sslmode=require").unwrap();
        assert_eq!(
            (address.prefix(), address.url()),
            ("shop", "postgres://host/db?sslmode=require")
        );
        assert_eq!(Address::read("redis://host").unwrap().prefix(), "idgen");
        for name in ["", "a-b", "x;drop", &"x".repeat(41)] {
            assert!(Address::read(&format!("redis://host?idgen={name}")).is_err(), "{name}");
        }
    }
}
