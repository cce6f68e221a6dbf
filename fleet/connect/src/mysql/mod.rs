//! Connects to MariaDB and MySQL.

#[doc(hidden)]
pub mod session;

use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use sqlx::{Connection as _, MySqlConnection};

use crate::address::Address;
use crate::route::{self, Route};
use crate::table::{Effect, Level};
use crate::{Fault, failure, pem};

/// The settings with which sqlx connects to the server of an address.
///
/// Use them for one connection only. They keep the contents of the TLS files from their first use,
/// and so would miss a new certificate.
///
/// # Errors
/// If the address is invalid, or names a file for TLS that cannot be read.
pub fn options(address: &Address) -> Result<MySqlConnectOptions, Fault> {
    let target = &address.target;
    let protection = &address.protection;
    let server = target.servers.first().ok_or("write :// after mysql")?;
    let mut options =
        MySqlConnectOptions::new().port(server.port).ssl_mode(match protection.level {
            Level::Off => MySqlSslMode::Disabled,
            Level::Preferred => MySqlSslMode::Preferred,
            Level::Encrypted => MySqlSslMode::Required,
            Level::VerifiedAuthority if !cfg!(feature = "tls") => MySqlSslMode::VerifyCa,
            // With `VerifyCa`, sqlx would check the name too, and would let rustls choose a crypto
            // provider. That panics in some apps: see `crate::tls`.
            Level::VerifiedAuthority | Level::VerifiedName => MySqlSslMode::VerifyIdentity,
        });

    if let Some(host) = &server.host {
        options = options.host(host);
    }
    if let Some(socket) = &target.socket {
        options = options.socket(socket);
    }
    if let Some(user) = &target.user {
        options = options.username(user);
    }
    if let Some(password) = target.passwords.first() {
        options = options.password(password);
    }
    if let Some(database) = &target.database {
        options = options.database(database);
    }

    if let Some(authority) = &protection.authority {
        options = match Pem::for_driver("ssl-ca", authority, protection.level)? {
            Pem::File(path) => options.ssl_ca(path),
            Pem::Content(content) => options.ssl_ca_from_pem(content.into()),
        };
    }
    if let Some(certificate) = &protection.certificate {
        options = match Pem::for_driver("ssl-cert", certificate, protection.level)? {
            Pem::File(path) => options.ssl_client_cert(path),
            Pem::Content(content) => options.ssl_client_cert_from_pem(content),
        };
    }
    if let Some(key) = &protection.key {
        options = match Pem::for_driver("ssl-key", key, protection.level)? {
            Pem::File(path) => options.ssl_client_key(path),
            Pem::Content(content) => options.ssl_client_key_from_pem(content),
        };
    }

    // sqlx would take the server's default collation, which decides how our statements and the
    // triggers that they create compare strings.
    if !address.settings.with(Effect::Driver).any(|setting| setting.name == "charset") {
        options = options.collation("utf8mb4_unicode_ci");
    }
    for setting in address.settings.with(Effect::Driver) {
        let value = &setting.url_value;
        options = match &*setting.name {
            "charset" => options.charset(value),
            "collation" => options.collation(value),
            "statement-cache-capacity" => options.statement_cache_capacity(value.parse()?),
            _ => options.timezone(value.clone()),
        };
    }

    // IAM, LDAP and PAM authentication send the password in clear text, so allow them only if the
    // server is verified.
    Ok(options.enable_cleartext_plugin(protection.level >= Level::VerifiedAuthority))
}

/// A certificate or a key, as sqlx gets it.
enum Pem {
    /// The path of a file, which sqlx reads when it connects.
    File(String),
    Content(String),
}

impl Pem {
    /// Takes the value of the option `what`: a path, or PEM data. If `level` requires TLS, an
    /// unreadable file is an error here, because sqlx would report it as a network error.
    fn for_driver(what: &str, value: &str, level: Level) -> Result<Self, Fault> {
        match Self::read(what, value) {
            Err(_) if level < Level::Encrypted => Ok(Self::File(value.into())),
            read => read,
        }
    }

    /// Prefers the path. Returns the content if sqlx would not understand the file's encoding.
    fn read(what: &str, value: &str) -> Result<Self, Fault> {
        let content = pem::read(what, value)?;
        if std::fs::read(value).is_ok_and(|saved| saved == content) {
            return Ok(Self::File(value.into()));
        }

        let content = String::from_utf8_lossy(&content);
        let start =
            content.find("-----BEGIN").ok_or_else(|| format!("{value} is not a PEM file"))?;
        Ok(Self::Content(content[start..].into()))
    }
}

/// Opens a connection.
///
/// # Errors
/// With the driver's error. If nothing listens, the error names the server.
pub async fn connect(options: &MySqlConnectOptions) -> sqlx::Result<MySqlConnection> {
    let server = match options.get_socket() {
        Some(socket) => socket.display().to_string(),
        None => format!("{}:{}", options.get_host(), options.get_port()),
    };
    let opened = match options.get_socket() {
        Some(_) => MySqlConnection::connect_with(options).await,
        None => connect_by_tcp(options).await,
    };
    let opened = opened.map_err(|error| failure::naming(&server, error));

    #[cfg(not(feature = "tls"))]
    let opened = refuse_cleartext(opened?, options).await;
    opened
}

/// Fails if the connection is not encrypted, although the server is on another machine and offers TLS.
///
/// The login has not revealed the password. Asking before it would count toward the server's
/// `max_connect_errors`.
#[cfg(not(feature = "tls"))]
async fn refuse_cleartext(
    mut connection: MySqlConnection,
    options: &MySqlConnectOptions,
) -> sqlx::Result<MySqlConnection> {
    use sqlx::{Executor as _, Row as _};

    use crate::cleartext::{refusal, remote_addresses};

    if !matches!(options.get_ssl_mode(), MySqlSslMode::Preferred)
        || options.get_socket().is_some()
        || remote_addresses(options.get_host(), options.get_port()).await?.is_empty()
    {
        return Ok(connection);
    }

    // MySQL 8.4 has no `have_ssl`, and MariaDB no `Current_tls_cert`.
    let sql = "SHOW STATUS WHERE variable_name IN ('Ssl_cipher', 'Current_tls_cert'); \
        SHOW VARIABLES WHERE variable_name = 'have_ssl'";
    let mut offers_tls = false;
    for row in connection.fetch_all(sql).await? {
        match (row.try_get_unchecked::<&str, _>(0)?, row.try_get_unchecked::<&str, _>(1)?) {
            (_, "") => {}
            ("Ssl_cipher", _) => return Ok(connection),
            ("Current_tls_cert", _) | ("have_ssl", "YES") => offers_tls = true,
            _ => {}
        }
    }

    if offers_tls {
        connection.close().await?;
        return Err(refusal(&"sqlx 0.9 was built without TLS", "ssl-mode=DISABLED"));
    }
    Ok(connection)
}

async fn connect_by_tcp(options: &MySqlConnectOptions) -> sqlx::Result<MySqlConnection> {
    let name = options.get_host().trim_matches(['[', ']']);
    let log_in = |route: Route<'_>| {
        let options = options.clone().tls_sni_servername(name);
        let options = match route {
            Route::Direct(address) => options.host(&address.to_string()),
            Route::Relayed(socket) => options.socket(&socket.path),
        };
        async move { MySqlConnection::connect_with(&options).await }
    };
    route::connect(options.get_host(), options.get_port(), log_in).await
}
