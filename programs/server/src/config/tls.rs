//! The `[tls]` table of the configuration file.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, RootCertStore, ServerConfig};
use serde::Deserialize;
use tokio_rustls::TlsAcceptor;

use super::text::{fault, read};
use crate::error::Error;

/// How long before its expiry a certificate causes warnings, in seconds. The Prometheus alert rule
/// uses the same 14 days.
const NOTICE: u64 = 14 * 86_400;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Tls {
    /// A PEM file with the server's certificate, followed by the intermediate certificates.
    certificate: PathBuf,
    /// A PEM file with the private key.
    key: PathBuf,
}

/// What the server needs for TLS.
pub(crate) struct Identity {
    pub(crate) acceptor: TlsAcceptor,
    /// When the certificate expires, in seconds since 1970. `None` if its dates cannot be read.
    pub(crate) expiry: Option<u64>,
}

impl Tls {
    /// Reads both files. Relative paths start in `folder`.
    pub(super) fn identity(&self, folder: &Path) -> Result<Identity, Error> {
        let chain_file = folder.join(&self.certificate);
        let key_file = folder.join(&self.key);

        let chain = CertificateDer::pem_slice_iter(read(&chain_file)?.as_bytes())
            .collect::<Result<Vec<_>, _>>()
            .ok()
            .filter(|chain| !chain.is_empty())
            .ok_or_else(|| fault(&chain_file, "found no certificate in PEM format"))?;
        let expiry = expiry_of(&chain[0]);

        let key = PrivateKeyDer::from_pem_slice(read(&key_file)?.as_bytes())
            .map_err(|_| fault(&key_file, "found no unencrypted private key in PEM format"))?;

        #[allow(deprecated, reason = "ring lacks post-quantum keys, but the stores use ring too")]
        let ring = || rustls::crypto::ring::default_provider().into();
        let provider = CryptoProvider::get_default().cloned().unwrap_or_else(ring);

        ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key))
            .map(|config| Identity { acceptor: Arc::new(config).into(), expiry })
            .map_err(|error| fault(&key_file, format!("does not match the certificate: {error}")))
    }
}

impl Identity {
    /// Whether clients would reject the certificate as expired.
    pub(super) fn has_expired(&self) -> bool {
        self.expiry.is_some_and(|expiry| expiry < UnixTime::now().as_secs())
    }

    /// Returns a warning if the certificate expires soon.
    pub(super) fn expiry_warning(&self) -> Option<String> {
        let expiry = self.expiry.filter(|&expiry| expiry < UnixTime::now().as_secs() + NOTICE)?;
        let time = idgen::UnixTime::from_seconds(expiry.cast_signed());
        Some(format!("the certificate expires at {time}; replace its file, and reload"))
    }
}

/// Returns when a certificate expires, in Unix seconds. rustls has no accessor for that. So verify
/// the certificate as of the far future, and read the date from the "expired" error. rustls checks
/// the dates before it needs a CA.
fn expiry_of(certificate: &CertificateDer<'_>) -> Option<u64> {
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    let no_authorities = RootCertStore::empty();
    let far_future = UnixTime::since_unix_epoch(Duration::MAX);

    match verify_server_cert_signed_by_trust_anchor(&parsed, &no_authorities, &[], far_future, &[])
    {
        Err(rustls::Error::InvalidCertificate(error)) => match error {
            CertificateError::ExpiredContext { not_after, .. } => Some(not_after.as_secs()),
            // The certificate ends before it begins.
            CertificateError::Expired => Some(0),
            _ => None,
        },
        _ => None,
    }
}
