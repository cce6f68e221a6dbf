//! The table `[tls]`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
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

impl Tls {
    /// Reads both files. Relative paths start in `folder`.
    pub(super) fn acceptor(&self, folder: &Path) -> Result<TlsAcceptor, Error> {
        let (chain_file, key_file) = (folder.join(&self.certificate), folder.join(&self.key));
        let chain = CertificateDer::pem_slice_iter(read(&chain_file)?.as_bytes())
            .collect::<Result<Vec<_>, _>>()
            .ok()
            .filter(|chain| !chain.is_empty())
            .ok_or_else(|| fault(&chain_file, "found no certificate in PEM form"))?;
        let key = PrivateKeyDer::from_pem_slice(read(&key_file)?.as_bytes())
            .map_err(|_| fault(&key_file, "found no unencrypted private key in PEM form"))?;
        #[allow(deprecated, reason = "ring lacks post-quantum keys, but the stores use ring too")]
        let provider = rustls::crypto::ring::default_provider();
        ServerConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()
            .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key))
            .map(|config| Arc::new(config).into())
            .map_err(|error| fault(&key_file, format!("does not match the certificate: {error}")))
    }
}
