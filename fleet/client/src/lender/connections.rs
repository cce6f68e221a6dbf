//! A borrower's HTTP connections to the replicas, and the CA certificates that they trust.
//!
//! After a failed request, the `ssl-ca=` file is read again, because an operator may have changed it.

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_fork::IgnorePoison;
use idgen_lease::{PerProcess, saved};
use ureq::http::{HeaderValue, Method, Response};

use super::address::Address;
use crate::error::Error;
use crate::transport::{Credentials, Transport};

/// How long a replica may take for a whole request.
pub(super) const TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Connections {
    first: Arc<Pool>,
    authority_file: Option<PathBuf>,
    /// The pool that has replaced `first` in this process, if any.
    latest: PerProcess<Mutex<Option<Arc<Pool>>>>,
}

struct Pool {
    transport: Transport,
    /// What the CA file contained when the transport was created.
    authorities: Option<Vec<u8>>,
}

impl Connections {
    pub(super) fn new(address: &Address) -> Result<Self, Error> {
        if cfg!(not(feature = "tls"))
            && address.replicas.iter().any(|replica| replica.starts_with("https://"))
        {
            let need = "https:// needs idgen's feature `store-tls-aws-lc-rs` or `store-tls-ring`; in \
                 idgen-client, they lack the prefix `store-`";
            return Err(Error::Setting(need.into()));
        }

        let authority_file = address.authority_file.clone();
        let authorities = authority_file.as_deref().map(read).transpose()?;
        let first = Arc::new(Pool::new(&address.replicas, authorities)?);
        Ok(Self { first, authority_file, latest: PerProcess::new() })
    }

    pub(super) fn addresses(&self) -> &[String] {
        &self.first.transport.addresses
    }

    /// Sends a request with a body in JSON, and returns any answer.
    pub(super) fn send(
        &self,
        route: (&Method, &str),
        token: &HeaderValue,
        json: &str,
    ) -> Result<Response<Vec<u8>>, ureq::Error> {
        let pool = Arc::clone(self.latest().as_ref().unwrap_or(&self.first));
        pool.transport.send_json(route, token, json).or_else(|error| {
            match self.replace(&pool, matches!(error, ureq::Error::Timeout(_))) {
                // The old CA certificates rejected the replica during the TLS handshake, so the
                // request was never sent. Retry it with the new ones.
                Some(new) if distrust(&error).is_some() => {
                    new.transport.send_json(route, token, json)
                }
                _ => Err(error),
            }
        })
    }

    /// Replaces a pool if the CA file has changed. Also replaces it after a timeout, because behind
    /// a load balancer its idle connections may all lead to the same unresponsive replica. Returns
    /// the new pool, or `None` if the old one stays.
    fn replace(&self, old: &Pool, is_timeout: bool) -> Option<Arc<Pool>> {
        let reread = self.authority_file.as_deref().and_then(|file| read(file).ok());
        let changed = reread.filter(|pem| old.authorities.as_ref() != Some(pem));

        // If the CA file is invalid, perhaps because it is half written, keep the old certificates.
        let new = match changed.and_then(|pem| Pool::new(self.addresses(), Some(pem)).ok()) {
            Some(new) => new,
            None if is_timeout => Pool::new(self.addresses(), old.authorities.clone()).ok()?,
            None => return None,
        };
        Some(Arc::clone(self.latest().insert(Arc::new(new))))
    }

    fn latest(&self) -> MutexGuard<'_, Option<Arc<Pool>>> {
        self.latest.here().lock().ignore_poison()
    }
}

impl Pool {
    fn new(addresses: &[String], authorities: Option<Vec<u8>>) -> Result<Self, Error> {
        let credentials = Credentials {
            token: None,
            #[cfg(feature = "tls")]
            roots_pem: authorities.clone(),
        };
        Ok(Self { transport: Transport::new(addresses, &credentials, TIMEOUT)?, authorities })
    }
}

fn read(file: &Path) -> Result<Vec<u8>, Error> {
    saved::read(file)
        .map_err(|error| Error::Setting(format!("cannot read ssl-ca={}: {error}", file.display())))
}

/// Why the replica's certificate is not trusted, if that is the error.
#[cfg(feature = "tls")]
pub(super) fn distrust(error: &ureq::Error) -> Option<String> {
    use rustls::CertificateError::UnknownIssuer;
    use rustls::Error::InvalidCertificate;

    let cause = match error {
        ureq::Error::Rustls(cause) => cause,
        ureq::Error::Io(error) => error.get_ref()?.downcast_ref()?,
        _ => return None,
    };
    match cause {
        InvalidCertificate(UnknownIssuer) => Some(format!(
            "{cause}; if a private certificate authority signed it, add ?ssl-ca=FILE to the address"
        )),
        InvalidCertificate(_) => Some(cause.to_string()),
        _ => None,
    }
}

#[cfg(not(feature = "tls"))]
pub(super) const fn distrust(_: &ureq::Error) -> Option<String> {
    None
}
