//! Parses a server's address (its connection string), and keeps the password out of messages.
//!
//! An address mixes idgen's options with those of the client library, and may contain a password.
//! `Address` therefore keeps several forms of it. For
//! `postgres://me:secret@db/shop?sslmode=require&idgen=ids`:
//!
//! - `text` is the whole URL;
//! - `url`, for the client library, is `postgres://me:secret@db/shop?sslmode=require`;
//! - `shown`, for messages, is `postgres://me@db/shop?sslmode=require`;
//! - `bare`, for labels, is `postgres://db/shop`.
//!
//! "Our" options are those that idgen reads itself, and `theirs` are the client library's.

mod labels;
mod meanings;

use core::fmt;

use core::time::Duration;

use idgen_address::password::{passwords, without_password};
use idgen_address::{saved, with_options};
use idgen_core::environment::Environment;

use crate::escapes::{decoded, encoded_name, trimmed_as_url};
use crate::kind::Kind;
use crate::options::Options;
use crate::parts::{Parts, host_and_port, port};
use crate::protection::{Protection, Request};
use crate::secrecy::{shown_option, without};
use crate::settings::{Origin, Settings};
use crate::table::{Effect, Level};
use crate::targets::{Reader, Target};
use crate::warning::Warning;
use crate::{Fault, search_path, selection, separators, spelling};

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
    /// `url` without passwords, for messages.
    shown: String,
    /// `shown` without its user and its options.
    bare: String,
    /// Each password, both as it is written and decoded.
    passwords: Vec<String>,
    /// The prefix of idgen's table and key names, from the `idgen=` option.
    prefix: String,
    /// The options, grouped by whether idgen or the client library reads them.
    pub options: Options,
    /// The environment variables at the time of parsing. They are saved because the connection is
    /// opened later, on other threads.
    pub environment: Environment,
    /// Whether this is the address of a store (idgen's own records), as opposed to an app's data.
    is_store: bool,
    /// The client library's settings, from the address, the service file and the environment.
    pub(crate) settings: Settings,
    /// The resolved TLS settings.
    pub(crate) protection: Protection,
    /// The servers, database and login to connect with. Empty unless the server is PostgreSQL,
    /// MariaDB or MySQL.
    pub(crate) target: Target,
    warnings: Vec<Warning>,
}

impl Address {
    /// Parses the address of a store. Only the scheme is required.
    ///
    /// # Errors
    /// If an option is invalid, would leave the connection less protected than it says, or looks
    /// like a mistyped one of ours, or if the address has two meanings. No error shows the password.
    pub fn read(text: &str) -> Result<Self, String> {
        let mut address = Self::of_url(&spelling::url(text)?, true)?;
        address.warnings.extend(spelling::srv_warning(text));
        address.options.check_spelling()?;
        address.check_meaning()?;
        Ok(address)
    }

    /// Parses the address of an app's own data, for a takeover or a migration. Unlike `read`, it
    /// honours the options with which the app selects a schema or a database, such as `schema=`.
    ///
    /// # Errors
    /// If an option is invalid, would leave the connection less protected than it says, or selects
    /// data in a way that idgen cannot follow, or if the address has two meanings. No error shows the
    /// password.
    pub fn of_app(text: &str) -> Result<Self, String> {
        let mut address = Self::of_url(&selection::followed(&spelling::url(text)?)?, false)?;
        address.warnings.extend(spelling::srv_warning(text));
        selection::check_ignored(&address.options.ignored)?;
        address.check_meaning()?;
        Ok(address)
    }

    /// Parses an address that `spelling::url` has already converted to a URL.
    fn of_url(text: &str, is_store: bool) -> Result<Self, String> {
        let (path, query) = text.split_once('?').unwrap_or((text, ""));
        let scheme = path.split(':').next().unwrap_or_default();
        let kind = Kind::of_scheme(scheme);
        separators::check(kind, text)?;

        let mut passwords = passwords(text);
        let (mut options, foreign) = Options::read(scheme, query, &passwords)?;

        // Resolve the TLS settings, which also depend on the environment and the service file.
        let environment = Environment::current();
        let settings = Settings::gather(kind, foreign.settings, &environment);

        let request = Request { scheme, settings: &settings, environment: &environment };
        let protection = request.protection()?;
        for option in foreign.unknown {
            request.check_unknown(option, &passwords, protection.level)?;
        }
        if let Some(level) = protection.raised_to {
            options.raise_mode(kind, level);
        }

        // Insert the password from `password-file`, and add it to those that messages must hide.
        let with_password =
            options.password_file.as_deref().map(|file| with_password(path, file)).transpose()?;
        let path = with_password.as_deref().unwrap_or(path);
        passwords.extend(with_password.iter().flat_map(|path| self::passwords(path)));

        // Build the forms that are safe to display.
        let with_user = without_password(path);
        let bare = match (with_user.split_once("://"), with_user.rsplit_once('@')) {
            (Some((scheme, _)), Some((_, host))) if scheme != "sqlite" => {
                format!("{scheme}://{host}")
            }
            _ => with_user.clone(),
        };
        let shown: Vec<_> =
            options.theirs.iter().filter_map(|option| shown_option(option)).collect();

        let mut address = Self {
            text: text.into(),
            url: with_options(path, options.theirs.iter().map(String::as_str)),
            shown: with_options(&with_user, shown.iter().map(String::as_str)),
            bare,
            passwords: passwords
                .iter()
                .flat_map(|&password| [password.into(), decoded(password)])
                .collect(),
            prefix: String::new(),
            options,
            environment,
            is_store,
            settings,
            warnings: protection.warnings.clone(),
            protection,
            target: Target::default(),
        };
        address.find_target()?;
        address.prefixed(address.options.prefix.as_deref().unwrap_or(PREFIX))
    }

    /// Sets `target` for PostgreSQL and MySQL, and validates the ports for Redis. Adds warnings
    /// about parts of the address that have no effect.
    fn find_target(&mut self) -> Result<(), String> {
        if let Some(reader) = self.reader() {
            self.target = reader.target(self.is_store)?;
        }

        if self.kind() == Some(Kind::Redis) {
            for host in trimmed_as_url(self.parts().hosts).split(',') {
                port(host_and_port(host).1)?;
            }
            if self.url.contains('#') {
                let what = "idgen ignores any database or login after the # in the address";
                self.warnings.push(Warning::new(what, "within a value, write # as %23"));
            }
        }

        // Like `schema=`, these would move a store's tables.
        if let Some(setting) = self.settings.get(Effect::Arguments)
            && setting.origin == Origin::Service
            && self.target.arguments.is_empty()
        {
            let fact = format!("{} has no effect on a store", setting.subject());
            self.warnings.push(Warning::without_advice(fact));
        }
        Ok(())
    }

    /// Returns the reader of the target, if the server is PostgreSQL, MariaDB or MySQL.
    fn reader(&self) -> Option<Reader<'_>> {
        let kind = self.kind().filter(|kind| matches!(kind, Kind::Postgres | Kind::MySql))?;
        let Self { url, settings, environment, .. } = self;
        url.contains("://").then_some(Reader { kind, url, settings, environment })
    }

    /// Returns warnings about parts of the address that have no effect. No warning includes an
    /// option's value.
    #[must_use]
    pub fn warnings(&self) -> Vec<Warning> {
        let ignored = self.options.ignored.iter().map(|name| {
            Warning::without_advice(format!("the option '{name}' in the address has no effect"))
        });
        ignored.chain(self.warnings.iter().cloned()).collect()
    }

    /// Creates a placeholder address with the name `shown`, for use in error messages. A store that
    /// uses the program's own connection pool has no real address.
    #[must_use]
    pub fn named(shown: &str) -> Self {
        Self {
            text: String::new(),
            environment: Environment::default(),
            url: String::new(),
            shown: shown.into(),
            bare: shown.into(),
            passwords: Vec::new(),
            prefix: PREFIX.into(),
            options: Options::default(),
            is_store: true,
            settings: Settings::default(),
            protection: Protection::default(),
            target: Target::default(),
            warnings: Vec::new(),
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

    /// Returns a copy with the current password from `password-file`. If the file cannot be read,
    /// for example while it is being replaced, the copy keeps the old password.
    #[must_use]
    pub fn reread(&self) -> Self {
        if self.options.password_file.is_none() {
            return self.clone();
        }

        let read = || Self::of_url(&self.text, self.is_store)?.prefixed(&self.prefix);
        self.environment.apply(read).unwrap_or_else(|_| self.clone())
    }

    /// Returns the current contents of the TLS files, and the URL with its password. A caller can
    /// compare two results to detect that credentials were rotated.
    #[must_use]
    pub fn secrets(&self) -> Vec<Vec<u8>> {
        let paths =
            ["ssl-ca", "ssl-cert", "ssl-key"].into_iter().filter_map(|name| self.option(name));
        let files = paths.map(|path| saved::read(path).unwrap_or_default());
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

    /// How long the first connection may take, by `connect_timeout`. It is zero if that is unset or
    /// not a number.
    #[doc(hidden)]
    #[must_use]
    pub fn connect_timeout(&self) -> Duration {
        let Some(setting) = self.settings.get(Effect::ConnectTimeout) else {
            return Duration::ZERO;
        };
        let number = setting.url_value.trim().parse::<u32>().unwrap_or(0).into();

        // The Java and Node drivers of other servers count this spelling in milliseconds.
        if setting.name == "connectTimeout" && self.kind() != Some(Kind::Postgres) {
            Duration::from_millis(number)
        } else {
            Duration::from_secs(number)
        }
    }

    /// The search path that the address sets on PostgreSQL, in the syntax of that setting.
    #[must_use]
    pub fn search_path(&self) -> Option<String> {
        // The arguments of an app's target may come from its service.
        search_path::split(&self.options.theirs)
            .0
            .or_else(|| search_path::split(&self.target.arguments).0)
    }

    /// Returns whether the [search path](Self::search_path) comes after a `#` in the address. The
    /// earliest releases of idgen stopped parsing at the `#`, so they did not see it.
    #[doc(hidden)]
    #[must_use]
    pub fn is_schema_cut_off(&self) -> bool {
        self.search_path().is_some() && search_path::split(&self.target.arguments).0.is_none()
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
        address.target.arguments.push(option.clone());
        address.options.theirs.push(option);
        address
    }

    /// Returns a copy whose connections send no [search path](Self::search_path).
    #[must_use]
    pub fn without_schema(&self) -> Self {
        let (_, theirs) = search_path::split(&self.options.theirs);
        let place = self.url.split('?').next().unwrap_or_default();
        let url = with_options(place, theirs.iter().map(String::as_str));
        let (_, arguments) = search_path::split(&self.target.arguments);
        let target = Target { arguments, ..self.target.clone() };
        Self { url, target, options: Options { theirs, ..self.options.clone() }, ..self.clone() }
    }

    /// The address for the client library, with the password.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Scheme, login, hosts and path, for client libraries that cannot parse a URL.
    #[must_use]
    pub fn parts(&self) -> Parts<'_> {
        Parts::of(&self.url)
    }

    /// The decoded value of an option for the client library.
    #[must_use]
    pub fn option(&self, name: &str) -> Option<String> {
        let mut theirs = self.options.theirs.iter();
        theirs.find_map(|option| option.strip_prefix(name)?.strip_prefix('=')).map(decoded)
    }

    /// Whether the address requires TLS, but no check of the server's certificate.
    #[must_use]
    pub fn accepts_any_certificate(&self) -> bool {
        self.protection.level == Level::Encrypted
    }

    /// The address for errors and lists, without the password.
    #[must_use]
    pub fn shown(&self) -> &str {
        &self.shown
    }

    /// How many hosts the address lists.
    #[must_use]
    pub fn hosts(&self) -> usize {
        self.parts().hosts.split(',').count().max(self.target.servers.len())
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
        let hidden =
            self.passwords.iter().fold(text.clone(), |text, password| without(&text, password));
        if hidden == text { fault } else { hidden.into() }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.shown.fmt(f)
    }
}

/// Inserts the password from `file` into `address`, which is the part of a URL before the `?`.
fn with_password(address: &str, file: &str) -> Result<String, String> {
    let file = decoded(file);
    let text = saved::read_text(&file)
        .map_err(|error| format!("password-file is {file}, which cannot be read: {error}"))?;
    // Editors and `echo` add a trailing newline, which is not part of the password.
    let password = text.trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(format!("password-file is {file}, which is empty"));
    }

    let (scheme, rest) =
        address.split_once("://").ok_or("this kind of address does not take a password")?;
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
    fn a_password_in_the_wrong_place_is_not_shown() {
        for text in [
            "dbname=shop;user=app;password=secret",
            "host=db;Pwd=secret",
            "host=db user= password=secret",
            "host=db dbname=postgres://app:secret@db/shop",
            "host=db application_name=a;password=secret",
            "jdbc:mysql://db/shop?user=app;password=secret",
            "postgres://db/shop&password=secret",
            "postgres://db/shop?sslmode=require;password=secret",
            "postgres://db/shop?password:secret",
            "postgres://db/shop?password%3Dsecret",
            "redis://app:secret/0",
        ] {
            for read in [Address::read, Address::of_app] {
                let shown = read(text)
                    .map(|address| (address.place(), address.label(), address.warnings()));
                assert!(!format!("{shown:?}").contains("secret"), "{text}: {shown:?}");
            }
        }
    }

    #[test]
    fn only_one_option_makes_redis_accept_any_certificate() {
        let accepts = |query| {
            Address::read(&format!("rediss://cache?{query}")).unwrap().accepts_any_certificate()
        };
        assert!(accepts("ssl_cert_reqs=none"));
        for query in
            ["ssl_cert_reqs=required", "ssl_cert_reqs=none&ssl_ca_certs=ca.pem", "ssl=false"]
        {
            assert!(!accepts(query), "{query}");
        }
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
