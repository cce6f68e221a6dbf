//! Connects to one of the servers of an address.

use std::path::PathBuf;

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{Error, PgConnection};

use super::passfile::{self, Login};
use crate::address::Address;
use crate::escapes::{decoded, decoded_as_url, encoded_name, letters, name_and_value};
use crate::home::{user_file, variable};
use crate::protection::Protection;
use crate::settings::Setting;
use crate::table::{Effect, Level};
use crate::targets::Destination;
use crate::{Fault, failure, pem};

/// The codes with which PostgreSQL and PgBouncer reject a password.
const WRONG_PASSWORD: [&str; 2] = ["28P01", "08P01"];

/// The connection settings for one PostgreSQL server.
pub(super) struct Host {
    /// All settings except the route, the password and the TLS files. Their host is the name that the
    /// certificate must have.
    options: PgConnectOptions,
    /// The host name, the IP address or the socket's folder to connect to.
    route: String,
    protection: Protection,
    passwords: Vec<String>,
    /// The password files. If the address has no password, each new connection reads them.
    passfiles: Vec<PathBuf>,
}

impl Host {
    pub(super) fn new(address: &Address, server: &Destination) -> Result<Self, Fault> {
        let options = options(address)?.port(server.port);
        // Without a host, sqlx has looked for a socket in the usual folders.
        let route = server.route().unwrap_or_else(|| options.get_host().into());
        let name = server.host.as_deref().filter(|host| !host.starts_with('/'));
        let options = options.host(name.unwrap_or(&route));

        let mut protection = address.protection.clone();
        if route.starts_with('/') {
            if let Some(subject) = protection.needs_tcp {
                return Err(
                    format!("{subject} would have no effect on a socket; name a host").into()
                );
            }
            // PostgreSQL has no TLS on a socket, so libpq ignores the mode there.
            protection = Protection { level: Level::Off, ..Protection::default() };
        }
        if let Some(authority) = &protection.authority {
            pem::read("sslrootcert", authority)?;
        }

        let options = options.ssl_mode(match protection.level {
            Level::Off => PgSslMode::Disable,
            Level::Preferred if is_allow(address) => PgSslMode::Allow,
            Level::Preferred => PgSslMode::Prefer,
            Level::Encrypted => PgSslMode::Require,
            // sqlx verifies only against the system's authorities, and then the name counts too.
            Level::VerifiedAuthority if !cfg!(feature = "tls") => PgSslMode::VerifyCa,
            Level::VerifiedAuthority | Level::VerifiedName => PgSslMode::VerifyFull,
        });

        let passfiles =
            address.settings.with(Effect::Passfile).rev().map(|setting| setting.path().into());
        let default = user_file(&address.environment, ".pgpass", "pgpass.conf");
        Ok(Self {
            options,
            route,
            protection,
            passwords: address.target.passwords.clone(),
            passfiles: passfiles.chain(default).collect(),
        })
    }

    pub(super) fn application_name(&self) -> Option<&str> {
        self.options.get_application_name()
    }

    /// Whether the login or the server's arguments set `application_name`, in any spelling.
    pub(super) fn is_named(&self) -> bool {
        let arguments = letters(self.options.get_options().unwrap_or_default());
        self.application_name().is_some() || arguments.contains("applicationname")
    }

    /// The host and the port.
    pub(super) fn server(&self) -> String {
        format!("{}:{}", self.route, self.options.get_port())
    }

    /// Connects, trying each candidate password in turn. Usually there is only one, but a password
    /// with a `#` or a `+` can be parsed in two ways.
    pub(super) async fn connect(
        &self,
        application_name: Option<&str>,
    ) -> sqlx::Result<PgConnection> {
        let mut options = self.options.clone();
        if let Some(name) = application_name {
            options = options.application_name(name);
        }

        let mut passwords = self.passwords().into_iter();
        loop {
            let options = options.clone().password(&passwords.next().unwrap_or_default());
            match self.open(options).await {
                Err(Error::Database(error))
                    if passwords.len() > 0
                        && error.code().is_some_and(|code| WRONG_PASSWORD.contains(&&*code)) => {}
                Err(error)
                    if self.protection.has_lenient_factory
                        && failure::certificate_advice(&error).is_some() =>
                {
                    let why = format!(
                        "{error}; idgen ignores sslfactory, so to encrypt without checking the \
                         certificate, use sslmode=require"
                    );
                    return Err(Error::Configuration(why.into()));
                }
                opened => return opened.map_err(|error| failure::naming(&self.server(), error)),
            }
        }
    }

    fn passwords(&self) -> Vec<String> {
        if !self.passwords.is_empty() {
            return self.passwords.clone();
        }

        let user = self.options.get_username();
        let local = if self.route.starts_with('/') { "localhost" } else { &self.route };
        let login = Login {
            hosts: &[self.options.get_host().into(), local.into()],
            port: self.options.get_port(),
            database: self.options.get_database().unwrap_or(user),
            user,
        };
        let mut passwords = passfile::passwords(&self.passfiles, &login);
        passwords.dedup();
        passwords
    }

    /// Returns whether the TLS settings need something that sqlx cannot be configured to do.
    fn exceeds_driver(&self) -> bool {
        self.protection.needs_tls_1_3 || !self.protection.revocations.is_empty()
    }

    /// Returns whether a client certificate is configured for a connection that starts with TLS.
    ///
    /// Such a connection needs the tunnel, because sqlx reads fewer certificate and key formats
    /// than libpq. sqlx also fails on files named by environment variables that libpq would ignore.
    #[cfg(feature = "tls")]
    fn involves_own_certificate(&self) -> bool {
        let is_set = |name| std::env::var_os(name).is_some();
        let is_named =
            self.protection.certificate.is_some() || is_set("PGSSLCERT") || is_set("PGSSLKEY");
        is_named && !matches!(self.options.get_ssl_mode(), PgSslMode::Disable | PgSslMode::Allow)
    }

    #[cfg(feature = "tls")]
    async fn open(&self, options: PgConnectOptions) -> sqlx::Result<PgConnection> {
        let relayed = || super::tunnel::connect(&options, &self.route, &self.protection);
        // Given a CA file, sqlx would trust the system's CAs too, so that case needs the tunnel.
        if self.exceeds_driver()
            || self.protection.authority.is_some()
            || self.involves_own_certificate()
        {
            return relayed().await;
        }

        match self.open_directly(options.clone()).await {
            // sqlx refuses a certificate of X.509 version 1, even if it need not verify it.
            Err(error)
                if self.protection.level < Level::VerifiedAuthority
                    && failure::certificate_advice(&error).is_some() =>
            {
                relayed().await
            }
            opened => opened,
        }
    }

    /// The program may have enabled TLS in sqlx itself.
    #[cfg(not(feature = "tls"))]
    async fn open(&self, options: PgConnectOptions) -> sqlx::Result<PgConnection> {
        if self.exceeds_driver() {
            let why = "revocation lists and requiring TLS 1.3 need one of idgen's TLS features";
            return Err(Error::Configuration(why.into()));
        }

        if !matches!(options.get_ssl_mode(), PgSslMode::Prefer) || !self.offers_tls().await? {
            return self.open_directly(options).await;
        }
        // A driver without TLS then fails, instead of sending everything in plain text.
        match self.open_directly(options.ssl_mode(PgSslMode::Require)).await {
            Err(Error::Tls(cause)) => Err(crate::cleartext::refusal(&cause, "sslmode=disable")),
            opened => opened,
        }
    }

    /// Returns whether the server is on another machine, and can encrypt.
    #[cfg(not(feature = "tls"))]
    async fn offers_tls(&self) -> std::io::Result<bool> {
        let port = self.options.get_port();
        let addresses = crate::cleartext::remote_addresses(&self.route, port).await?;
        if addresses.is_empty() {
            return Ok(false);
        }

        let ask = |mut server| async move { super::driver::ask_for_tls(&mut server).await };
        crate::lookup::log_in_to_first(&addresses, crate::route::LOGIN_PATIENCE, |_| false, ask)
            .await
    }

    async fn open_directly(&self, mut options: PgConnectOptions) -> sqlx::Result<PgConnection> {
        let Protection { authority, certificate, key, .. } = &self.protection;
        // This replaces the file that sqlx takes from PGSSLROOTCERT, which may be `system`.
        let roots = authority.as_ref().map(|source| pem::read("sslrootcert", source)).transpose();
        options = options.ssl_root_cert_from_pem(roots.map_err(Error::Tls)?.unwrap_or_default());

        if let Some(certificate) = certificate {
            options = match pem::is_inline(certificate) {
                true => options.ssl_client_cert_from_pem(certificate),
                false => options.ssl_client_cert(certificate),
            };
        }
        if let Some(key) = key {
            options = match pem::is_inline(key) {
                true => options.ssl_client_key_from_pem(key),
                false => options.ssl_client_key(key),
            };
        }

        super::driver::connect(&options, &self.route).await
    }
}

/// The values that all servers of an address share.
fn options(address: &Address) -> Result<PgConnectOptions, Fault> {
    // Only a URL can give sqlx arguments that are not pairs. Without a password, sqlx would look
    // for one in the user's files.
    let arguments =
        arguments(address).map(|argument| format!("&options={}", encoded_name(&argument)));
    let options: PgConnectOptions =
        format!("postgres://?password={}", arguments.collect::<String>()).parse()?;
    // PgBouncer refuses a connection that sets the precision of floats.
    let mut options = options.extra_float_digits(None);

    if let Some(user) = &address.target.user {
        options = options.username(user);
    }
    let database = address.target.database.as_deref().unwrap_or(options.get_username()).to_owned();
    options = options.database(&database);

    for Setting { row, url_value, .. } in address.settings.with(Effect::Driver) {
        options = match row.has_name("application_name") {
            true => options.application_name(url_value),
            false => options.statement_cache_capacity(url_value.parse()?),
        };
    }
    Ok(options)
}

/// The server's arguments. sqlx itself puts the process's PGOPTIONS before them.
fn arguments(address: &Address) -> impl Iterator<Item = String> {
    let of_package = variable(&address.environment, "PGOPTIONS")
        .filter(|value| std::env::var("PGOPTIONS").as_ref() != Ok(value));
    let own = address.target.arguments.iter().filter_map(|option| {
        let (name, value) = name_and_value(option);
        let value = decoded_as_url(value);
        match decoded(name).strip_prefix("options[") {
            Some(setting) => Some(format!("-c {}={value}", setting.strip_suffix(']')?)),
            None => Some(value),
        }
    });
    of_package.into_iter().chain(own)
}

/// Whether the mode is `allow`, with which a connection begins without TLS.
fn is_allow(address: &Address) -> bool {
    address
        .settings
        .get(Effect::Mode)
        .is_some_and(|mode| mode.url_value.eq_ignore_ascii_case("allow"))
}
