//! Connects to MariaDB and MySQL.

use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};

use crate::address::Address;
use crate::{Fault, authority};

/// The settings with which sqlx connects to the server of an address.
///
/// # Errors
/// If the address is invalid, or names an authority that would not be used.
pub fn options(address: &Address) -> Result<MySqlConnectOptions, Fault> {
    let (_, rest) = address.url().split_once("://").ok_or("write :// after mysql")?;
    // With `?socket=FILE` there is no host, but a URL with a login needs one.
    let rest = rest.replacen("@/", "@localhost/", 1);
    let mut options: MySqlConnectOptions = format!("mysql://{rest}").parse()?;
    if matches!(options.get_ssl_mode(), MySqlSslMode::Required)
        && authority::named(address).is_some()
    {
        options = options.ssl_mode(MySqlSslMode::VerifyCa);
    }
    let verifies =
        matches!(options.get_ssl_mode(), MySqlSslMode::VerifyCa | MySqlSslMode::VerifyIdentity);
    authority::check(address, verifies, "ssl-mode=VERIFY_IDENTITY")?;
    // sqlx keeps the brackets of an IPv6 address, and then cannot resolve it.
    let host = options.get_host().trim_matches(['[', ']']).to_owned();
    // Logins by IAM, LDAP or PAM send the password itself. Only a verified server may get it.
    Ok(options.host(&host).enable_cleartext_plugin(verifies))
}
