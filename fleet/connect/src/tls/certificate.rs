//! The checks of a certificate that libpq makes and rustls lacks.

use rustls::CertificateError;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateRevocationListDer, ServerName, UnixTime};
use x509_cert::crl::CertificateList;
use x509_cert::der::oid::db::{rfc4519, rfc5280};
use x509_cert::der::oid::{AssociatedOid, ObjectIdentifier};
use x509_cert::der::{Decode, Encode};
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage, NameConstraints, SubjectAltName};
use x509_cert::time::Time;
use x509_cert::{TbsCertificate, Version};

/// A parsed certificate. Parsing proves nothing about it.
#[derive(Debug)]
pub(super) struct Certificate(TbsCertificate);

impl Certificate {
    pub(super) fn parse(der: &[u8]) -> Option<Self> {
        x509_cert::Certificate::from_der(der)
            .ok()
            .map(|parsed| Self(parsed.tbs_certificate().clone()))
    }

    pub(super) fn has_version_1(&self) -> bool {
        self.0.version() == Version::V1
    }

    pub(super) fn is_authority(&self) -> bool {
        matches!(self.0.get_extension(), Ok(Some((_, BasicConstraints { ca: true, .. }))))
    }

    pub(super) fn constrains_names(&self) -> bool {
        self.has(NameConstraints::OID)
    }

    /// Compares only the names.
    pub(super) fn is_issued_by(&self, issuer: &Self) -> bool {
        self.0.issuer() == issuer.0.subject()
    }

    /// Checks the dates, and that a server may use the certificate.
    pub(super) fn check_use(&self, now: UnixTime) -> Result<(), CertificateError> {
        if now.as_secs() < seconds(self.0.validity().not_before) {
            return Err(CertificateError::NotValidYet);
        }
        if now.as_secs() > seconds(self.0.validity().not_after) {
            return Err(CertificateError::Expired);
        }
        match self.0.get_extension() {
            Ok(None) => Ok(()),
            Ok(Some((_, ExtendedKeyUsage(uses)))) if uses.contains(&rfc5280::ID_KP_SERVER_AUTH) => {
                Ok(())
            }
            _ => Err(CertificateError::InvalidPurpose),
        }
    }

    /// Checks the certificate against the first of the lists that its issuer has signed. That issuer
    /// must be among the `trusted` certificates.
    pub(super) fn check_revocation(
        &self,
        lists: &[CertificateRevocationListDer<'_>],
        trusted: &[Self],
        algorithms: &WebPkiSupportedAlgorithms,
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        let issuers = || trusted.iter().filter(|issuer| self.is_issued_by(issuer));
        let mut lists = lists.iter().filter_map(|der| CertificateList::from_der(der).ok());
        let list = lists.find(|list| issuers().any(|issuer| issuer.has_signed(list, algorithms)));
        let list = list.ok_or(CertificateError::UnknownRevocationStatus)?.tbs_cert_list;

        let mut revoked = list.revoked_certificates.iter().flatten();
        if revoked.any(|entry| &entry.serial_number == self.0.serial_number()) {
            return Err(CertificateError::Revoked);
        }
        match list.next_update.is_some_and(|end| now.as_secs() >= seconds(end)) {
            true => Err(CertificateError::ExpiredRevocationList),
            false => Ok(()),
        }
    }

    /// Whether the certificate has no subjectAltName, and its first common name fits the host.
    pub(super) fn has_only_common_name(&self, host: &ServerName<'_>) -> bool {
        let mut attributes = self.0.subject().iter();
        let name = attributes.find(|attribute| attribute.oid == rfc4519::COMMON_NAME);
        let name = name.and_then(|attribute| str::from_utf8(attribute.value.value()).ok());
        !self.has(SubjectAltName::OID) && name.is_some_and(|name| fits(name, host))
    }

    fn has(&self, extension: ObjectIdentifier) -> bool {
        self.0.extensions().into_iter().flatten().any(|present| present.extn_id == extension)
    }

    pub(super) fn has_signed(
        &self,
        list: &CertificateList,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> bool {
        let Ok(text) = list.tbs_cert_list.to_der() else { return false };
        let key = self.0.subject_public_key_info().subject_public_key.raw_bytes();
        let signature = list.signature.raw_bytes();
        &list.tbs_cert_list.issuer == self.0.subject()
            && algorithms
                .all
                .iter()
                .any(|algorithm| algorithm.verify_signature(key, &text, signature).is_ok())
    }
}

pub(super) fn seconds(time: Time) -> u64 {
    time.to_unix_duration().as_secs()
}

/// A leading `*` stands for one label of a host's name.
fn fits(pattern: &str, host: &ServerName<'_>) -> bool {
    let name = host.to_str();
    match (pattern.strip_prefix("*."), name.split_once('.'), host) {
        (Some(domain), Some((_, rest)), ServerName::DnsName(_)) => {
            domain.eq_ignore_ascii_case(rest)
        }
        _ => pattern.eq_ignore_ascii_case(&name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_one_label_of_a_name() {
        for (pattern, host, is_fit) in [
            ("DB.example", "db.example", true),
            ("*.example", "db.example", true),
            ("*.example", "a.db.example", false),
            ("*.example", "example", false),
            ("*", "db", false),
            ("127.0.0.1", "127.0.0.1", true),
            ("*.0.0.1", "127.0.0.1", false),
        ] {
            assert_eq!(fits(pattern, &host.try_into().unwrap()), is_fit, "{pattern} {host}");
        }
    }
}
