//! Reads the certificates that an address names, for client libraries that take no such options.

#[cfg(feature = "tls")]
use std::sync::Arc;

use idgen_connect::Address;
#[cfg(feature = "tls")]
use idgen_connect::tls::{self, Authorities, Verifier};
use idgen_lease::saved;
#[cfg(feature = "tls")]
use rustls::{ClientConfig, client::danger::ServerCertVerifier};

use crate::client::Fault;

/// The contents of PEM files.
#[cfg_attr(not(feature = "tls"), expect(dead_code, reason = "it is then always empty"))]
pub(crate) struct Certificates {
    /// From `ssl-ca`: the path and contents of the CA certificates to trust instead of the
    /// system's.
    pub(crate) authority: Option<(String, Vec<u8>)>,
    /// The client's certificate and its key: `ssl-cert` and `ssl-key`.
    pub(crate) client_identity: Option<(Vec<u8>, Vec<u8>)>,
}

impl Certificates {
    /// Reads the files. `is_encrypted` says whether the address asks for TLS.
    pub(crate) fn read(address: &Address, is_encrypted: bool) -> Result<Self, Fault> {
        let read = |option: &str| match address.option(option) {
            None => Ok(None),
            Some(_) if !is_encrypted => Err(format!(
                "{option} needs TLS; begin the address with rediss, etcds or kubernetess"
            )),
            Some(_) if !cfg!(feature = "tls") => {
                Err(format!("{option} needs the feature store-tls-aws-lc-rs or store-tls-ring"))
            }
            Some(path) => match saved::read(&path) {
                Ok(pem) if contains(&pem, b"-----BEGIN") => Ok(Some(pem)),
                Ok(_) => Err(format!("{option} is {path}, which is not a PEM file")),
                Err(error) => Err(format!("{option} is {path}, which cannot be read: {error}")),
            },
        };
        let authority = read("ssl-ca")?;
        let certificate = read("ssl-cert")?;
        let mut key = read("ssl-key")?;

        // One file may hold both, as redis-py allows.
        if key.is_none() {
            key = certificate.clone().filter(|pem| contains(pem, b"PRIVATE KEY"));
        }
        if certificate.is_some() != key.is_some() {
            return Err("a client certificate needs both ssl-cert and ssl-key".into());
        }

        Ok(Self {
            authority: address.option("ssl-ca").zip(authority),
            client_identity: certificate.zip(key),
        })
    }

    /// The verifier of server certificates. Without a certificate authority, it is the result of `otherwise`.
    #[cfg(feature = "tls")]
    pub(crate) fn verifier(
        &self,
        otherwise: impl FnOnce() -> Result<Arc<dyn ServerCertVerifier>, Fault>,
    ) -> Result<Arc<dyn ServerCertVerifier>, Fault> {
        let Some((file, pem)) = &self.authority else { return otherwise() };
        let checks_name = true;
        Ok(Arc::new(Verifier::new(Authorities::in_file(file, pem)?, Vec::new(), checks_name)?))
    }

    /// The configuration of a client.
    #[cfg(feature = "tls")]
    pub(crate) fn config(
        &self,
        verifier: Arc<dyn ServerCertVerifier>,
    ) -> Result<ClientConfig, Fault> {
        tls::config(verifier, self.client_identity.as_ref(), rustls::DEFAULT_VERSIONS)
    }
}

fn contains(pem: &[u8], marker: &[u8]) -> bool {
    pem.windows(marker.len()).any(|window| window == marker)
}
