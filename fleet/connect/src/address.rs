//! The parsed address of a server. It keeps its password out of messages.

use core::fmt;

use idgen_core::environment::Environment;
use idgen_lease::password::{passwords, without_password};
use idgen_lease::shell::with_options;

use crate::escapes::{decoded, encoded_name};
use crate::kind::{Kind, SYNONYMS};
use crate::options::Options;
use crate::{Fault, search_path, selection, spelling};

/// The prefix if the address has no `idgen=` option.
const PREFIX: &str = "idgen";

/// The longest allowed prefix. It leaves room for suffixes such as `_namespaces` within
/// PostgreSQL's limit of 63 characters for a table name.
const LONGEST_PREFIX: usize = 40;

/// An address, split into idgen's own options and the URL for the client library.
#[derive(Clone)]
pub struct Address {
    /// The address as a URL, with all its options.
    text: String,
    /// The address for the client library: without our options.
    url: String,
    shown: String,
    /// `shown` without its user and its options.
    bare: String,
    /// Each password, both as it is written and decoded.
    passwords: Vec<String>,
    prefix: String,
    /// The options, sorted by what reads them.
    pub options: Options,
    /// The variables that applied when the address was read. Other threads connect later.
    pub environment: Environment,
}

impl Address {
    /// Parses the address of a store. Only the scheme is required.
    ///
    /// # Errors
    /// If an option is invalid, would leave the connection less protected than it says, or looks
    /// like a mistyped one of ours. No error shows the password.
    pub fn read(text: &str) -> Result<Self, String> {
        let address = Self::of_url(&spelling::url(text)?)?;
        address.options.check_spelling()?;
        Ok(address)
    }

    /// Parses the address of an app's own data, for a takeover or a migration. It follows the
    /// options with which the app selects a schema or a database.
    ///
    /// # Errors
    /// If an option is invalid, would leave the connection less protected than it says, or selects
    /// data in a way that idgen cannot follow. No error shows the password.
    pub fn of_app(text: &str) -> Result<Self, String> {
        let address = Self::of_url(&selection::followed(&spelling::url(text)?)?)?;
        selection::check_ignored(&address.options.ignored)?;
        Ok(address)
    }

    fn of_url(text: &str) -> Result<Self, String> {
        let (path, query) = text.split_once('?').unwrap_or((text, ""));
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
    #[must_use]
    pub fn named(shown: &str) -> Self {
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
    ///
    /// # Errors
    /// If the prefix cannot begin the name of a table.
    pub fn prefixed(&self, prefix: &str) -> Result<Self, String> {
        let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
        if prefix.is_empty() || prefix.len() > LONGEST_PREFIX || !prefix.chars().all(is_letter) {
            let rule = format!("use 1 to {LONGEST_PREFIX} ASCII letters, digits and _");
            return Err(format!("'{prefix}' is not a valid prefix for tables and keys; {rule}"));
        }
        Ok(Self { prefix: prefix.into(), ..self.clone() })
    }

    /// The same address with the password that its file has now. If the file cannot be read, as
    /// while it is replaced, the password stays.
    #[must_use]
    pub fn reread(&self) -> Self {
        let read =
            |_| self.environment.apply(|| Self::of_url(&self.text)?.prefixed(&self.prefix)).ok();
        self.options.password_file.as_ref().and_then(read).unwrap_or_else(|| self.clone())
    }

    /// The password and the present contents of the certificates' files, to compare them later.
    #[must_use]
    pub fn secrets(&self) -> Vec<Vec<u8>> {
        let paths = ["ssl-ca", "ssl-cert", "ssl-key"].into_iter().filter_map(|it| self.option(it));
        let files = paths.map(|path| std::fs::read(path).unwrap_or_default());
        files.chain([self.url.clone().into()]).collect()
    }

    /// The scheme of the URL, such as `postgres` or `rediss+sentinel`.
    #[must_use]
    pub fn scheme(&self) -> &str {
        self.url.split(':').next().unwrap_or_default()
    }

    /// The kind of server, if idgen knows the scheme.
    #[must_use]
    pub fn kind(&self) -> Option<Kind> {
        Kind::of_scheme(self.scheme())
    }

    /// The search path that the address sets on PostgreSQL, in the syntax of that setting.
    #[must_use]
    pub fn search_path(&self) -> Option<String> {
        search_path::split(&self.options.theirs).0
    }

    /// The real name of the schema, if the [search path](Self::search_path) has exactly one.
    #[must_use]
    pub fn schema(&self) -> Option<String> {
        search_path::only_schema(&self.search_path()?)
    }

    /// The same address with this schema as its [search path](Self::search_path). The name must need
    /// neither quotes nor escapes.
    #[must_use]
    pub fn with_schema(&self, name: &str) -> Self {
        let option = format!("options[search_path]={name}");
        let mut address = self.clone();
        // The placeholder for a pool has no URL.
        for text in [&mut address.text, &mut address.url, &mut address.shown] {
            if !text.is_empty() {
                *text = with_options(text, [&*option]);
            }
        }
        address.options.theirs.push(option);
        address
    }

    /// The same address, whose connections send no [search path](Self::search_path).
    #[must_use]
    pub fn without_schema(&self) -> Self {
        let (_, theirs) = search_path::split(&self.options.theirs);
        let place = self.url.split('?').next().unwrap_or_default();
        let url = with_options(place, theirs.iter().map(String::as_str));
        Self { url, options: Options { theirs, ..self.options.clone() }, ..self.clone() }
    }

    /// The address for the client library, with the password.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Scheme, login, hosts and path, for client libraries that cannot parse a URL.
    #[must_use]
    pub fn parts(&self) -> Parts<'_> {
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
    #[must_use]
    pub fn option(&self, name: &str) -> Option<String> {
        let mut theirs = self.options.theirs.iter();
        theirs.find_map(|option| option.strip_prefix(name)?.strip_prefix('=')).map(decoded)
    }

    /// The address for errors and lists, without the password.
    #[must_use]
    pub fn shown(&self) -> &str {
        &self.shown
    }

    /// Like `shown`, and with the prefix unless it is the default.
    #[must_use]
    pub fn place(&self) -> String {
        with_options(&self.shown, self.prefix_option().as_deref())
    }

    /// The address without login, and with only the options that select the records.
    #[must_use]
    pub fn label(&self) -> String {
        let selects = ["host", "port", "dbname", "options", "socket", "db="];
        let theirs = self.options.theirs.iter().map(String::as_str);
        let theirs = theirs.filter(|option| selects.iter().any(|name| option.starts_with(name)));
        with_options(&self.bare, theirs.chain(self.prefix_option().as_deref()))
    }

    /// The [label](Self::label), and then the labels of the other spellings of the same place.
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        let label = self.label();
        let synonyms = SYNONYMS.iter().find(|(schemes, _)| schemes.contains(&self.scheme()));
        let (Some((schemes, port)), Some((_, rest))) = (synonyms, label.split_once("://")) else {
            return vec![label];
        };
        let (hosts, rest) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (path, query) = rest.split_at(rest.find('?').unwrap_or(rest.len()));
        let default = format!(":{port}");
        let each_host = |spell: &dyn Fn(&str) -> String| {
            hosts.split(',').map(spell).collect::<Vec<_>>().join(",")
        };
        let all_hosts = [
            hosts.to_owned(),
            each_host(&|host| host.strip_suffix(&default).unwrap_or(host).into()),
            each_host(&|host| if host.is_empty() { host.into() } else { with_port(host, *port) }),
        ];
        let first_database = ["", "/", "/0"];
        let is_first = self.kind() == Some(Kind::Redis) && first_database.contains(&path);
        let paths = if is_first { &first_database[..] } else { &[path] };
        let mut labels = vec![label.clone()];
        for scheme in schemes {
            for hosts in &all_hosts {
                for path in paths {
                    let other = format!("{scheme}://{hosts}{path}{query}");
                    if !labels.contains(&other) {
                        labels.push(other);
                    }
                }
            }
        }
        labels
    }

    fn prefix_option(&self) -> Option<String> {
        (self.prefix != PREFIX).then(|| format!("idgen={}", self.prefix))
    }

    /// How many hosts the address lists.
    #[must_use]
    pub fn hosts(&self) -> usize {
        self.shown.split('/').nth(2).map_or(1, |hosts| hosts.split(',').count())
    }

    /// The prefix of the names of idgen's tables and keys on the server.
    #[must_use]
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Whether the address or its `password-file` has a password.
    #[must_use]
    pub const fn has_password(&self) -> bool {
        !self.passwords.is_empty()
    }

    /// Removes the password from an error of the client library.
    #[must_use]
    pub fn without_password(&self, fault: Fault) -> Fault {
        let text = fault.to_string();
        let hidden = self.passwords.iter().fold(text.clone(), |text, it| without(&text, it));
        if hidden == text { fault } else { hidden.into() }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.shown.fmt(f)
    }
}

/// The parts of an address.
#[derive(Debug, PartialEq, Eq)]
pub struct Parts<'a> {
    /// User and password.
    pub login: Option<(String, String)>,
    /// Empty if the address names none.
    pub hosts: &'a str,
    /// The rest of the address: `c` in both `scheme://a,b/c` and `scheme:c`.
    pub path: &'a str,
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
#[must_use]
pub fn with_port(host: &str, default: u16) -> String {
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
    Ok(format!("{scheme}://{user}:{}@{host}", encoded_name(password)))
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
    fn two_spellings_of_a_place_have_each_other_s_label() {
        let knows = |one, other| {
            Address::read(one).unwrap().labels().contains(&Address::read(other).unwrap().label())
        };
        assert!(knows("postgresql://me@db:5432/shop?idgen=a", "postgres://db/shop?idgen=a"));
        assert!(knows("host=db dbname=shop", "postgresql://db:5432/shop"));
        assert!(knows("valkey://cache", "redis://cache:6379/0"));
        assert!(!knows("postgres://db:5433/shop", "postgres://db/shop"));
        assert!(!knows("redis://cache/1", "redis://cache"));
    }

    #[test]
    fn only_an_app_s_address_follows_the_app_s_options() {
        let redis = "redis://cache?db=3";
        assert_eq!(Address::of_app(redis).unwrap().url(), "redis://cache/3");
        assert_eq!(Address::read(redis).unwrap().url(), "redis://cache");
        let postgres = "postgres://db/shop?schema=Staging";
        assert_eq!(Address::of_app(postgres).unwrap().schema().unwrap(), "Staging");
        assert_eq!(Address::read(postgres).unwrap().schema(), None);
        for address in ["redis://cache/2?db=3", "mysql://db/shop?database=staging"] {
            assert!(Address::of_app(address).is_err(), "{address}");
        }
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
