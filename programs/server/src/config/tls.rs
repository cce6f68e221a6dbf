//! The table `[tls]`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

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
    certificate: CertificateDer<'static>,
}

impl Tls {
    /// Reads both files. Relative paths start in `folder`.
    pub(super) fn identity(&self, folder: &Path) -> Result<Identity, Error> {
        let (chain_file, key_file) = (folder.join(&self.certificate), folder.join(&self.key));
        let chain = CertificateDer::pem_slice_iter(read(&chain_file)?.as_bytes())
            .collect::<Result<Vec<_>, _>>()
            .ok()
            .filter(|chain| !chain.is_empty())
            .ok_or_else(|| fault(&chain_file, "found no certificate in PEM form"))?;
        let certificate = chain[0].clone();
        let key = PrivateKeyDer::from_pem_slice(read(&key_file)?.as_bytes())
            .map_err(|_| fault(&key_file, "found no unencrypted private key in PEM form"))?;
        #[allow(deprecated, reason = "ring lacks post-quantum keys, but the stores use ring too")]
        let ring = || rustls::crypto::ring::default_provider().into();
        let provider = CryptoProvider::get_default().cloned().unwrap_or_else(ring);
        ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key))
            .map(|config| Identity { acceptor: Arc::new(config).into(), certificate })
            .map_err(|error| fault(&key_file, format!("does not match the certificate: {error}")))
    }
}

impl Identity {
    /// Whether clients would refuse the certificate for its age.
    pub(super) fn has_expired(&self) -> bool {
        // Without authorities the check always fails, but it looks at the dates first.
        let checked = ParsedCertificate::try_from(&self.certificate).and_then(|own| {
            let none = RootCertStore::empty();
            verify_server_cert_signed_by_trust_anchor(&own, &none, &[], UnixTime::now(), &[])
        });
        matches!(
            checked,
            Err(rustls::Error::InvalidCertificate(
                CertificateError::Expired | CertificateError::ExpiredContext { .. }
            ))
        )
    }
}
