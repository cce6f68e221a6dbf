//! Judges the certificate of a server as libpq does.
//!
//! rustls rejects a server whose certificate is itself a CA certificate, which is what a plain
//! `openssl req -x509` creates. It does so before it checks trust, so an attacker's certificate gets
//! the same error as the user's own.
//!
//! Invariant: such a certificate is accepted only if its bytes are in the user's own file.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme,
};

use super::certificate::Certificate;
use super::{provider, revocation};
use crate::Fault;

/// The certificates that a client trusts.
#[derive(Debug)]
pub struct Authorities {
    roots: RootCertStore,
    /// The user's own file, unless these are the system's authorities.
    file: Option<String>,
    /// The certificates in that file.
    listed: Vec<CertificateDer<'static>>,
}

/// Decides whether a server may be trusted.
#[derive(Debug)]
pub struct Verifier {
    /// `None` accepts any server. Handshake signatures are then not checked either, because any key
    /// would be accepted.
    trust: Option<Trust>,
    algorithms: WebPkiSupportedAlgorithms,
}

#[derive(Debug)]
struct Trust {
    chain: Arc<WebPkiServerVerifier>,
    authorities: Authorities,
    revocations: Vec<CertificateRevocationListDer<'static>>,
    /// The authorities in the user's file that the lists revoke. They are not among the roots.
    revoked: Vec<CertificateDer<'static>>,
    checks_name: bool,
}

impl Authorities {
    /// The authorities in the content of a PEM file. Errors name it as `file`.
    ///
    /// # Errors
    /// If it has no certificate.
    pub fn in_file(file: &str, pem: &[u8]) -> Result<Self, Fault> {
        let listed = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
        let listed =
            listed.map_err(|error| format!("{file} contains an invalid certificate: {error}"))?;
        let roots = roots(listed.clone());
        let roots = roots.ok_or_else(|| format!("{file} has no certificate in PEM format"))?;
        Ok(Self { roots, file: Some(file.into()), listed })
    }

    /// The authorities of the operating system.
    ///
    /// # Errors
    /// If it has none.
    pub fn of_system() -> Result<Self, Fault> {
        let roots = roots(rustls_native_certs::load_native_certs().certs);
        let roots = roots.ok_or("no CA certificate was found; set ssl-ca to a PEM file")?;
        Ok(Self { roots, file: None, listed: Vec::new() })
    }

    fn shown(&self) -> &str {
        self.file.as_deref().unwrap_or("the system's authorities")
    }
}

fn roots(certificates: Vec<CertificateDer<'_>>) -> Option<RootCertStore> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates);
    (!roots.is_empty()).then_some(roots)
}

impl Verifier {
    /// Accepts any server, as the modes `prefer` and `require` do.
    #[must_use]
    pub fn accepting_any() -> Self {
        Self { trust: None, algorithms: provider().signature_verification_algorithms }
    }

    /// Accepts the servers of these authorities. If there are lists of `revocations`, they must cover
    /// each certificate of the chain, and must not be expired.
    ///
    /// # Errors
    /// If a list cannot be used.
    pub fn new(
        mut authorities: Authorities,
        mut revocations: Vec<CertificateRevocationListDer<'static>>,
        checks_name: bool,
    ) -> Result<Self, Fault> {
        let mut revoked = Vec::new();
        if !revocations.is_empty() {
            let algorithms = provider().signature_verification_algorithms;
            let listed = &authorities.listed;
            let now = UnixTime::now();
            revocations = revocation::newest(revocations, listed, &algorithms, now);
            revoked = revocation::revoked_authorities(&revocations, listed, &algorithms, now);
        }
        if !revoked.is_empty() {
            let others = authorities.listed.iter().filter(|der| !revoked.contains(der)).cloned();
            authorities.roots = roots(others.collect()).ok_or("each authority is revoked")?;
        }

        let roots = Arc::new(authorities.roots.clone());
        let chain = WebPkiServerVerifier::builder_with_provider(roots, provider());
        let chain = chain.with_crls(revocations.clone()).enforce_revocation_expiration();
        let chain = chain.build().map_err(|error| {
            let rule = "it must have version 2, which OpenSSL writes if crlnumber is set";
            format!("a list of revoked certificates cannot be used: {error}; {rule}")
        })?;

        let trust = Some(Trust { chain, authorities, revocations, revoked, checks_name });
        Ok(Self { trust, ..Self::accepting_any() })
    }
}

impl Trust {
    /// Checks a server certificate that is itself a CA certificate. The caller checks the host
    /// name.
    fn check_listed(
        &self,
        (der, own): (&CertificateDer<'_>, &Certificate),
        algorithms: &WebPkiSupportedAlgorithms,
        now: UnixTime,
    ) -> Result<(), Error> {
        let listed = &self.authorities.listed;
        if !listed.contains(der) {
            return Err(refusal(format!(
                "the server's certificate is itself a CA certificate, and is not in {}; if you \
                 trust it, add it to the ssl-ca file, or else issue one with \
                 basicConstraints=CA:FALSE",
                self.authorities.shown()
            )));
        }

        own.check_use(now)?;
        if self.revoked.contains(der) {
            return Err(CertificateError::Revoked.into());
        }
        if !self.revocations.is_empty() {
            let trusted: Vec<_> = listed.iter().filter_map(|der| Certificate::parse(der)).collect();
            own.check_revocation(&self.revocations, &trusted, algorithms, now)?;
        }
        Ok(())
    }

    /// Returns whether the host name may be matched against a certificate's common name (CN).
    ///
    /// This needs the user's own CA file, because public CAs do not vouch for the CN. No CA may
    /// have name constraints either, because rustls does not apply them to the CN.
    fn trusts_common_names(&self, others: &[CertificateDer<'_>]) -> bool {
        let is_free = |der: &CertificateDer<'_>| {
            Certificate::parse(der).is_some_and(|certificate| !certificate.constrains_names())
        };
        self.authorities.file.is_some()
            && self.authorities.roots.roots.iter().all(|root| root.name_constraints.is_none())
            && others.iter().all(is_free)
    }
}

fn refusal(why: String) -> Error {
    Error::Other(OtherError(Fault::from(why).into()))
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(trust) = &self.trust else { return Ok(ServerCertVerified::assertion()) };

        // With the revoked authorities in the chain, the error names the revocation.
        let offered = [others, &trust.revoked].concat();
        let parsed = Certificate::parse(der);
        let verdict = match &parsed {
            // A version 1 certificate cannot be verified. Reject it, because otherwise any server
            // could bypass verification by presenting one.
            Some(own) if own.has_version_1() => Err(refusal(format!(
                "the server's certificate has X.509 version 1, so idgen cannot check it against \
                 {}; issue one with a subjectAltName, or encrypt without verification and without \
                 a CA file",
                trust.authorities.shown()
            ))),
            Some(own) if own.is_authority() => trust
                .check_listed((der, own), &self.algorithms, now)
                .and_then(|()| verify_server_name(&ParsedCertificate::try_from(der)?, name)),
            _ => trust.chain.verify_server_cert(der, &offered, name, ocsp, now).map(drop),
        };

        let has_common_name = parsed
            .is_some_and(|certificate| certificate.has_only_common_name(name))
            && trust.trusts_common_names(others);
        match verdict {
            // Both verification paths check the name last, so this error means that all other
            // checks have passed.
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if !trust.checks_name || has_common_name => Ok(ServerCertVerified::assertion()),
            verdict => verdict.map(|()| ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.trust {
            Some(_) => crypto::verify_tls12_signature(message, own, signature, &self.algorithms),
            None => Ok(HandshakeSignatureValid::assertion()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.trust {
            Some(_) => crypto::verify_tls13_signature(message, own, signature, &self.algorithms),
            None => Ok(HandshakeSignatureValid::assertion()),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::PrivateKeyDer;
    use rustls::sign::{CertifiedKey, SingleCertAndKey};
    use rustls::{ClientConnection, Connection, ServerConfig, ServerConnection};

    use super::*;

    /// From `openssl req -x509 -newkey ed25519 -subj /CN=db -days 36500`.
    const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----
MIIBMDCB46ADAgECAhRLi9UA4bfs94J5NwdtkrCcFTW40jAFBgMrZXAwDTELMAkG
A1UEAwwCZGIwIBcNMjYxMjMxMDEwMDQzWhgPMjEyNjEyMDcwMTAwNDNaMA0xCzAJ
BgNVBAMMAmRiMCowBQYDK2VwAyEAumXryl+iRl2L5l7jQgRdg0UH5FgA0d8VHmDB
hu0DCFSjUzBRMB0GA1UdDgQWBBQLofUKfbnc09Le9WvtCuiXedw7+DAfBgNVHSME
GDAWgBQLofUKfbnc09Le9WvtCuiXedw7+DAPBgNVHRMBAf8EBTADAQH/MAUGAytl
cANBAEdOB3xhnXSGjJ9YEsDp8OvKVQre1GnwW2SxTBZpRojIP5srgWmLaT9zF0AD
6P944XDtbFvXyqm9+EPsne+9OQY=
-----END CERTIFICATE-----";
    const KEY: &str = "-----BEGIN PRIVATE KEY-----
MC4CAQAwBQYDK2VwBCIEIOXRD3MZEVWhOjlBekh82G2nna/lkGmogUmzyGGDndL9
-----END PRIVATE KEY-----";
    const OTHER_KEY: &str = "-----BEGIN PRIVATE KEY-----
MC4CAQAwBQYDK2VwBCIEIH/hH5Qh5HNz9QtX4cGSK4aqOFTk3jK1jQJuyowFzfbT
-----END PRIVATE KEY-----";

    /// Shakes hands with a server that shows the trusted certificate, and signs with this key.
    fn shake_hands(
        key: &str,
        version: &'static rustls::SupportedProtocolVersion,
    ) -> Result<(), Error> {
        let authorities = Authorities::in_file("root.crt", CERTIFICATE.as_bytes()).unwrap();
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap();
        let key = provider().key_provider.load_private_key(key)?;
        let shown = SingleCertAndKey::from(CertifiedKey::new(authorities.listed.clone(), key));
        let server =
            ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[version])?;
        let server = server.with_no_client_auth().with_cert_resolver(Arc::new(shown));

        let verifier = Arc::new(Verifier::new(authorities, Vec::new(), true).unwrap());
        let client = crate::tls::config(verifier, None, &[version]).unwrap();

        let mut sender =
            Connection::from(ClientConnection::new(client.into(), "db".try_into().unwrap())?);
        let mut receiver = Connection::from(ServerConnection::new(server.into())?);
        while sender.is_handshaking() || receiver.is_handshaking() {
            let mut bytes = Vec::new();
            sender.write_tls(&mut bytes).unwrap();
            assert!(receiver.read_tls(&mut &bytes[..]).unwrap() > 0);
            receiver.process_new_packets()?;
            core::mem::swap(&mut sender, &mut receiver);
        }
        Ok(())
    }

    #[test]
    fn a_copy_of_a_listed_certificate_is_refused_without_its_key() {
        for version in rustls::ALL_VERSIONS {
            assert_eq!(shake_hands(KEY, version), Ok(()));
            assert_eq!(shake_hands(OTHER_KEY, version), Err(CertificateError::BadSignature.into()));
        }
    }
}
