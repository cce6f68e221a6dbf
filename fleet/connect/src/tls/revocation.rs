//! Prepares certificate revocation lists, so that rustls comes to the same verdict as OpenSSL.
//!
//! rustls reads only the first list of each issuer, and never checks whether a trusted certificate
//! is itself revoked.

use rustls::CertificateError;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime};
use x509_cert::crl::CertificateList;
use x509_cert::der::Decode;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5280;

use super::certificate::{Certificate, seconds};

type Encoded = CertificateRevocationListDer<'static>;

/// Drops each list that a newer one replaces. A list that is valid now beats one that is not.
pub(super) fn newest(
    lists: Vec<Encoded>,
    listed: &[CertificateDer<'_>],
    algorithms: &WebPkiSupportedAlgorithms,
    now: UnixTime,
) -> Vec<Encoded> {
    let trusted: Vec<_> = listed.iter().filter_map(|der| Certificate::parse(der)).collect();
    let scope_and_rank = |der: &Encoded| {
        let list = CertificateList::from_der(der).ok()?;
        // An authority can keep its name when it gets a new key.
        let signer = trusted.iter().position(|authority| authority.has_signed(&list, algorithms));
        // If only the server has the signer's certificate, the list itself must name the key.
        let key = match signer {
            Some(_) => None,
            None => extension(&list, rfc5280::ID_CE_AUTHORITY_KEY_IDENTIFIER),
        };
        let part = extension(&list, rfc5280::ID_CE_ISSUING_DISTRIBUTION_POINT);
        // The DER encodings of these numbers sort in numeric order, so they need no decoding.
        let number = extension(&list, rfc5280::ID_CE_CRL_NUMBER);

        let list = list.tbs_cert_list;
        let period = seconds(list.this_update)..list.next_update.map_or(u64::MAX, seconds);

        // Lists with the same scope replace each other. They are ranked by whether they are valid
        // now, then by their issue date, and then by their number.
        let scope = (list.issuer, signer, key, part);
        Some((scope, (period.contains(&now.as_secs()), period.start, number)))
    };

    let ranked: Vec<_> = lists.iter().map(scope_and_rank).collect();
    let is_replaced = |(scope, rank): &(_, _)| {
        ranked.iter().flatten().any(|other| other.0 == *scope && other.1 > *rank)
    };
    let all = lists.into_iter().zip(&ranked);
    all.filter(|(_, own)| !own.as_ref().is_some_and(is_replaced)).map(|(der, _)| der).collect()
}

/// Returns the `listed` certificates that another of them has revoked, and those that have only
/// revoked issuers.
pub(super) fn revoked_authorities(
    lists: &[Encoded],
    listed: &[CertificateDer<'static>],
    algorithms: &WebPkiSupportedAlgorithms,
    now: UnixTime,
) -> Vec<CertificateDer<'static>> {
    let parsed = listed.iter().filter_map(|der| Some((der, Certificate::parse(der)?)));
    let (encoded, all): (Vec<_>, Vec<_>) = parsed.unzip();

    let is_named = |own: &Certificate| {
        !own.is_issued_by(own)
            && own.check_revocation(lists, &all, algorithms, now) == Err(CertificateError::Revoked)
    };
    let mut revoked: Vec<_> = (0..all.len()).filter(|&at| is_named(&all[at])).collect();

    // Propagate each revocation down the chain, until no more certificates are affected.
    while let Some(orphan) = (0..all.len()).filter(|at| !revoked.contains(at)).find(|&at| {
        let mut issuers =
            (0..all.len()).filter(|&issuer| all[at].is_issued_by(&all[issuer])).peekable();
        issuers.peek().is_some() && issuers.all(|issuer| revoked.contains(&issuer))
    }) {
        revoked.push(orphan);
    }

    revoked.into_iter().map(|at| encoded[at].clone()).collect()
}

fn extension(list: &CertificateList, id: ObjectIdentifier) -> Option<Vec<u8>> {
    let mut all = list.tbs_cert_list.crl_extensions.iter().flatten();
    all.find(|extension| extension.extn_id == id)
        .map(|extension| extension.extn_value.as_bytes().to_vec())
}
