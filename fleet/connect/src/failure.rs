//! Adds the missing context to a driver's connection errors.

use std::io::{Error, ErrorKind};

use crate::address::Address;

/// Prepares a connection error for display: removes the password, and suggests a fix if idgen has
/// rejected a certificate. A network error keeps its kind.
#[must_use]
pub fn explained(address: &Address, error: sqlx::Error) -> sqlx::Error {
    let advice =
        certificate_advice(&error).map_or_else(String::new, |advice| format!("; {advice}"));
    let text = match &error {
        sqlx::Error::Io(cause) => cause.to_string(),
        error => error.to_string(),
    };
    let shown = format!("{}{advice}", address.without_password(text.as_str().into()));

    match error {
        error if shown == text => error,
        sqlx::Error::Io(cause) => Error::new(cause.kind(), shown).into(),
        _ => sqlx::Error::Configuration(shown.into()),
    }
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
