//! Verifies the TLS certificate of a shard to which a Redis cluster has redirected the client.
//!
//! By default, a cluster redirects to IP addresses, but its certificates name hosts. The usual
//! check would fail, so the host names in the store's address are tried as aliases.
//!
//! Invariant: a certificate must pass the whole check for the IP address, or for a host that the user
//! has written into the address. No name that a server has sent becomes an alias.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};

/// A verifier that tries further names for a server that is reached by its IP address.
#[derive(Debug)]
pub(super) struct WithAliases {
    pub(super) verifier: Arc<dyn ServerCertVerifier>,
    pub(super) names: Vec<ServerName<'static>>,
}

impl ServerCertVerifier for WithAliases {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |name: &ServerName<'_>| {
            self.verifier.verify_server_cert(certificate, intermediates, name, ocsp, now)
        };
        let aliases = if matches!(name, ServerName::IpAddress(_)) { &self.names[..] } else { &[] };

        // If no alias passes either, report the error for the server's own name.
        verify(name)
            .or_else(|error| aliases.iter().find_map(|alias| verify(alias).ok()).ok_or(error))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verifier.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verifier.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.verifier.supported_verify_schemes()
    }
}
