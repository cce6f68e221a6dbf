//! Adds the missing context to a driver's connection errors.

use std::io::{Error, ErrorKind};

use crate::address::Address;
use crate::logins::mariadb_advice;
use crate::message::message_of;

/// Prepares a connection error for display: removes the password, and suggests a fix if idgen has
/// rejected a certificate or lacks a login method. A network error keeps its kind.
#[must_use]
pub fn explained(address: &Address, error: sqlx::Error) -> sqlx::Error {
    let of_mariadb = mariadb_advice(address, &error.to_string());
    let advice = of_mariadb.or_else(|| certificate_advice(&error));
    let advice = advice.map_or_else(String::new, |advice| format!("; {advice}"));
    let text = match &error {
        sqlx::Error::Io(cause) => cause.to_string(),
        error => message_of(error),
    };
    let shown = format!("{}{advice}", address.without_password(text.as_str().into()));

    match error {
        error if shown == text => error,
        sqlx::Error::Io(cause) => Error::new(cause.kind(), shown).into(),
        _ => sqlx::Error::Configuration(shown.into()),
    }
}

/// Returns the way out, if a write has failed because the session's transactions are read-only.
#[doc(hidden)]
#[must_use]
pub fn read_only_advice(error: &sqlx::Error) -> Option<&'static str> {
    let code = error.as_database_error()?.code()?;
    (code == "25006").then_some(
        "; use the address of the primary, or turn off its default_transaction_read_only (on \
         MariaDB and MySQL, transaction_read_only or tx_read_only)",
    )
}

/// Adds the server's name to the error if nothing listens there. Preserves the error kind.
pub(crate) fn naming(server: &str, error: sqlx::Error) -> sqlx::Error {
    match error {
        sqlx::Error::Io(cause)
            if matches!(cause.kind(), ErrorKind::ConnectionRefused | ErrorKind::NotFound) =>
        {
            Error::new(cause.kind(), format!("{server}: {cause}")).into()
        }
        error => error,
    }
}

/// Returns a suggested fix, if the error says that idgen rejected the server's certificate.
pub(crate) fn certificate_advice(error: &sqlx::Error) -> Option<&'static str> {
    #[cfg(feature = "tls")]
    if let sqlx::Error::Io(error) = error
        && let Some(rustls::Error::InvalidCertificate(fault)) = error.get_ref()?.downcast_ref()
    {
        use rustls::CertificateError::*;

        return Some(match fault {
            UnknownIssuer | BadSignature => {
                "if a private certificate authority signed the server's certificate, add ssl-ca=FILE"
            }
            NotValidForName | NotValidForNameContext { .. } => {
                "use one of the certificate's names as the host"
            }
            _ => "check the server's certificate, and any certificate revocation list",
        });
    }
    _ = error;
    None
}
