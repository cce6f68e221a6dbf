//! Configures TLS for the client libraries that accept a stream or a configuration from us.
//!
//! Invariant: idgen never installs a process-wide crypto provider, and never lets rustls choose one.
//! Installing one would make the app's own call to do so fail. Letting rustls choose panics if the
//! program has both providers.

mod certificate;
mod revocation;
mod verifier;

use std::sync::Arc;

use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, InconsistentKeys, SupportedProtocolVersion};

pub use self::verifier::{Authorities, Verifier};
use crate::Fault;

#[cfg(not(any(feature = "tls-aws-lc-rs", feature = "tls-ring")))]
compile_error!(
    "TLS needs a crypto provider. Enable idgen's feature `store-tls-aws-lc-rs`, which is rustls' \
     default, or `store-tls-ring` if the rest of the program uses ring"
);

/// Returns the crypto provider that the app has installed, or else the one that a feature chose.
#[must_use]
pub fn provider() -> Arc<CryptoProvider> {
    #[cfg(not(feature = "tls-ring"))]
    let chosen = rustls::crypto::aws_lc_rs::default_provider;
    #[cfg(feature = "tls-ring")]
    #[expect(deprecated, reason = "the app has chosen ring")]
    let chosen = rustls::crypto::ring::default_provider;

    CryptoProvider::get_default().cloned().unwrap_or_else(|| chosen().into())
}

/// The configuration of a client. `own` has the contents of the files with its certificate and its
/// key.
///
/// # Errors
/// If the certificate or the key cannot be used.
pub fn config(
    verifier: Arc<dyn ServerCertVerifier>,
    own: Option<&(Vec<u8>, Vec<u8>)>,
    versions: &[&'static SupportedProtocolVersion],
) -> Result<ClientConfig, Fault> {
    let config =
        ClientConfig::builder_with_provider(provider()).with_protocol_versions(versions)?;
    let config = config.dangerous().with_custom_certificate_verifier(verifier);
    let Some((chain, key)) = own else { return Ok(config.with_no_client_auth()) };
    Ok(config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity(chain, key)?))))
}

fn identity(chain: &[u8], key: &[u8]) -> Result<CertifiedKey, Fault> {
    let chain = CertificateDer::pem_slice_iter(chain).collect::<Result<Vec<_>, _>>().ok();
    let chain = chain.filter(|chain| !chain.is_empty());
    let chain = chain.ok_or("the client certificate is not in PEM format")?;

    // pgJDBC wants its keys in DER, and libpq reads those too.
    let key = PrivateKeyDer::from_pem_slice(key).ok().or_else(|| key.to_vec().try_into().ok());
    let key = key.and_then(|key| provider().key_provider.load_private_key(key).ok()).ok_or(
        "the client certificate's key is encrypted, or is not an RSA, P-256, P-384 or Ed25519 \
         key; `openssl pkey` decrypts a key",
    )?;

    let identity = CertifiedKey::new(chain, key);
    // rustls cannot read a certificate of version 1, but the server may.
    match identity.keys_match() {
        Err(rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
            Err("the client's key belongs to another certificate".into())
        }
        _ => Ok(identity),
    }
}
