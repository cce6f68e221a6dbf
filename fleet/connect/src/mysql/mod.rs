//! Connects to MariaDB and MySQL.

#[doc(hidden)]
pub mod session;

use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use sqlx::{Connection as _, MySqlConnection};

use crate::address::Address;
use crate::table::{Effect, Level};
use crate::{Fault, failure, pem};

/// The settings with which sqlx connects to the server of an address.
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

    // sqlx would report a missing file as a network error.
    let is_required = protection.level >= Level::Encrypted;
    let read = |what, text: &Option<String>| match text {
        Some(text) if is_required => for_driver(what, text).map(Some),
        Some(text) => Ok(Some(for_driver(what, text).unwrap_or_else(|_| text.clone()))),
        None => Ok(None),
    };
    let authority = read("ssl-ca", &protection.authority)?;
    let certificate = read("ssl-cert", &protection.certificate)?;
    let key = read("ssl-key", &protection.key)?;

    type Setter = fn(MySqlConnectOptions, &str) -> MySqlConnectOptions;
    let values: [(Option<&String>, Setter); 8] = [
        (server.host.as_ref(), MySqlConnectOptions::host),
        (target.socket.as_ref(), |options, path| options.socket(path)),
        (target.user.as_ref(), MySqlConnectOptions::username),
        (target.passwords.first(), MySqlConnectOptions::password),
        (target.database.as_ref(), MySqlConnectOptions::database),
        (authority.as_ref(), |options, source| match pem::is_inline(source) {
            true => options.ssl_ca_from_pem(source.into()),
            false => options.ssl_ca(source),
        }),
        (certificate.as_ref(), |options, source| match pem::is_inline(source) {
            true => options.ssl_client_cert_from_pem(source),
            false => options.ssl_client_cert(source),
        }),
        (key.as_ref(), |options, source| match pem::is_inline(source) {
            true => options.ssl_client_key_from_pem(source),
            false => options.ssl_client_key(source),
        }),
    ];
    for (value, set) in values {
        if let Some(value) = value {
            options = set(options, value);
        }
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

/// The path of a PEM file, which sqlx reads for each connection. If sqlx would not understand the
/// file's encoding, returns the content instead.
fn for_driver(what: &str, path: &str) -> Result<String, Fault> {
    let content = pem::read(what, path)?;
    if std::fs::read(path).is_ok_and(|saved| saved == content) {
        return Ok(path.into());
    }
    let content = String::from_utf8_lossy(&content);
    let start = content.find("-----BEGIN").ok_or_else(|| format!("{path} is not a PEM file"))?;
    Ok(content[start..].into())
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
    MySqlConnection::connect_with(options).await.map_err(|error| failure::naming(&server, error))
}
