//! Reads libpq's TLS files.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::ClientConfig;
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject;

use crate::protection::Protection;
use crate::table::Level;
use crate::tls::{self, Authorities, Verifier};
use crate::{Fault, pem};

/// Reads the files that `protection` names.
pub(super) fn config(protection: &Protection) -> Result<ClientConfig, Fault> {
    let versions = match protection.needs_tls_1_3 {
        true => &[&rustls::version::TLS13],
        false => rustls::DEFAULT_VERSIONS,
    };
    let read =
        |what, text: &Option<String>| text.as_ref().map(|text| pem::read(what, text)).transpose();
    let own = read("sslcert", &protection.certificate)?.zip(read("sslkey", &protection.key)?);
    tls::config(Arc::new(verifier(protection)?), own.as_ref(), versions)
}

fn verifier(protection: &Protection) -> Result<Verifier, Fault> {
    if protection.level < Level::VerifiedAuthority {
        return Ok(Verifier::accepting_any());
    }

    let authorities = match &protection.authority {
        Some(text) => {
            let file = if pem::is_inline(text) { "sslrootcert" } else { text };
            Authorities::in_file(file, &pem::read("sslrootcert", text)?)?
        }
        None => Authorities::of_system()?,
    };
    let mut lists = Vec::new();
    for path in &protection.revocations {
        lists.extend(revocations(path)?);
    }

    // The system's CAs sign a certificate for any domain owner, so with them the chain alone proves
    // nothing, and the host name must be checked too.
    let checks_name = protection.level == Level::VerifiedName || protection.authority.is_none();
    Verifier::new(authorities, lists, checks_name)
}

/// Reads the certificate revocation lists from a file or a folder. In a folder, reads only the
/// files that `openssl rehash` has named, such as `1a2b.r0`.
fn revocations(path: &Path) -> Result<Vec<CertificateRevocationListDer<'static>>, Fault> {
    let is_list = |file: &PathBuf| {
        let number = file.extension().and_then(|suffix| suffix.to_str()?.strip_prefix('r'));
        number.is_some_and(|number| number.parse::<u32>().is_ok())
    };
    let mut files = match std::fs::read_dir(path) {
        Ok(folder) => folder.flatten().map(|entry| entry.path()).filter(is_list).collect(),
        Err(_) => vec![path.to_owned()],
    };
    // Of two lists that rank alike, the first counts. A later file has a higher number.
    files.sort_by(|a, b| b.cmp(a));

    let mut lists = Vec::new();
    for file in files {
        let text = pem::read("the list of revoked certificates", &file.to_string_lossy())?;
        for list in CertificateRevocationListDer::pem_slice_iter(&text) {
            lists.push(list?);
        }
    }

    if lists.is_empty() {
        let remedy = "name a PEM file, or a folder that `openssl rehash` has prepared";
        return Err(
            format!("{} has no list of revoked certificates; {remedy}", path.display()).into()
        );
    }
    Ok(lists)
}
