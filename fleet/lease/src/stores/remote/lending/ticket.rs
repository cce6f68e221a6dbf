//! Signs a borrower's state, so that the borrower can carry it from one replica to the next.
//!
//! A ticket is `1.LOAN.SIGNATURE`: the number of this form, the loan as JSON, and an HMAC-SHA-256.
//! The last two are in URL-safe Base64.

use core::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use super::loan::{LendError, Loan};

const FORM: &str = "1";
const MIN_SECRET_BYTES: usize = 32;
const MAX_TICKET_BYTES: usize = 1_024;

type Key = Hmac<Sha256>;

/// The secrets of a lender. The first signs tickets, and a ticket is valid with any of them.
///
/// To replace a secret without refusing a ticket, give all replicas `[old, new]`, then `[new, old]`,
/// and then, once every borrower has renewed, `[new]`.
#[derive(Clone)]
pub struct TicketKeys {
    signing: Key,
    others: Vec<Key>,
}

/// The only account and namespace for which a ticket is valid.
#[derive(Clone, Copy, Debug)]
pub struct TicketScope<'a> {
    /// The name of the borrower's token.
    pub account: &'a str,
    /// The name of the namespace before any vote.
    pub namespace: &'a str,
}

impl TicketKeys {
    /// Returns `None` if there is no secret, or if one has fewer than 32 bytes.
    pub fn new<'a>(secrets: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        let mut keys = Vec::new();
        for secret in secrets {
            if secret.len() < MIN_SECRET_BYTES {
                return None;
            }
            // HMAC accepts a key of any length.
            keys.push(Key::new_from_slice(secret.as_bytes()).ok()?);
        }

        if keys.is_empty() {
            return None;
        }
        let signing = keys.remove(0);
        Some(Self { signing, others: keys })
    }

    /// The ticket for a loan.
    #[must_use]
    pub fn sign(&self, scope: TicketScope<'_>, loan: &Loan) -> String {
        // Serializing cannot fail: a loan consists of numbers and strings.
        let loan = BASE64.encode(serde_json::to_vec(loan).unwrap_or_default());
        let signed = format!("{FORM}.{loan}");
        let signature = mac(&self.signing, scope, &["ticket", &signed]).finalize().into_bytes();
        format!("{signed}.{}", BASE64.encode(signature))
    }

    /// The loan in a ticket.
    ///
    /// # Errors
    /// If the ticket is too long, or none of the keys has signed it for this scope.
    pub fn verify(&self, scope: TicketScope<'_>, ticket: &str) -> Result<Loan, LendError> {
        if ticket.len() > MAX_TICKET_BYTES {
            return Err(LendError::BadTicket("the ticket has more than 1,024 characters"));
        }

        self.signed_loan(scope, ticket).ok_or(LendError::BadTicket(
            "the ticket was not signed for this token and namespace with this replica's key",
        ))
    }

    /// The [digest](super::Borrower::digest) of a request.
    ///
    /// It depends on the key that has signed the ticket. So replicas that sign with different keys
    /// still recognise a repeated renewal.
    #[must_use]
    pub fn digest(
        &self,
        scope: TicketScope<'_>,
        holder: &str,
        nonce: &str,
        ticket: Option<&str>,
    ) -> u64 {
        let signer = ticket.and_then(|ticket| self.signer(scope, ticket));
        let key = signer.map_or(&self.signing, |(key, _)| key);

        let parts = ["request", holder, nonce, ticket.unwrap_or_default()];
        let hash = mac(key, scope, &parts).finalize().into_bytes();
        hash.iter().take(8).fold(0, |digest, &byte| (digest << 8) | u64::from(byte))
    }

    /// The loan in a genuine ticket. Any defect gives `None`, because the borrower's remedy is always
    /// to ask without a ticket.
    fn signed_loan(&self, scope: TicketScope<'_>, ticket: &str) -> Option<Loan> {
        let (_, signed) = self.signer(scope, ticket)?;
        let (form, loan) = signed.split_once('.')?;
        if form != FORM {
            return None;
        }
        serde_json::from_slice(&BASE64.decode(loan).ok()?).ok()
    }

    /// The key that has signed a ticket, and the signed part. A malformed ticket has no signer.
    fn signer<'a>(&self, scope: TicketScope<'_>, ticket: &'a str) -> Option<(&Key, &'a str)> {
        let (signed, signature) = ticket.rsplit_once('.')?;
        let signature = BASE64.decode(signature).ok()?;

        let has_signed =
            |key: &&Key| mac(key, scope, &["ticket", signed]).verify_slice(&signature).is_ok();
        let key = [&self.signing].into_iter().chain(&self.others).find(has_signed)?;
        Some((key, signed))
    }
}

impl fmt::Debug for TicketKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TicketKeys").finish_non_exhaustive()
    }
}

/// Each part follows its length, so that different parts never give the same input.
fn mac(key: &Key, scope: TicketScope<'_>, parts: &[&str]) -> Key {
    let mut mac = key.clone();
    for part in [scope.account, scope.namespace].iter().chain(parts) {
        mac.update(&(part.len() as u64).to_be_bytes());
        mac.update(part.as_bytes());
    }
    mac
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "the old secret, which has 32 bytes or more";
    const NEW: &str = "the new secret, which has 32 bytes or more";
    const SCOPE: TicketScope<'_> = TicketScope { account: "shop", namespace: "snowflake" };

    /// Signed with `OLD`. Borrowers keep their tickets through an upgrade of the lender.
    const TICKET: &str = "1.eyJmbGVldCI6bnVsbCwibmFtZXNwYWNlIjoic25vd2ZsYWtlIiwibm9kZSI6Nywic3\
        RhbXAiOjksIm1hcmsiOjIwLCJ0ZXJtIjoxLCJiYWxsb3QiOjAsIndpbmRvd3MiOltdfQ.bLRx1_4f4dz\
        xlOcb3oTWKObr1LvFtMN-ueyeVU7FU-E";

    #[test]
    fn reference_a_ticket_keeps_its_form() {
        let keys = TicketKeys::new([OLD]).unwrap();
        assert_eq!(keys.sign(SCOPE, &keys.verify(SCOPE, TICKET).unwrap()), TICKET);
        assert_eq!(keys.digest(SCOPE, "web-1:7", "nonce", Some(TICKET)), 0x6bd0_4ac2_ea53_1184);
    }

    #[test]
    fn replicas_agree_on_a_ticket_while_they_sign_with_different_keys() {
        let [before, after] = [[OLD, NEW], [NEW, OLD]].map(|it| TicketKeys::new(it).unwrap());
        let renewed = after.sign(SCOPE, &after.verify(SCOPE, TICKET).unwrap());
        assert_ne!(renewed, TICKET);
        for ticket in [TICKET, &renewed] {
            assert!(before.verify(SCOPE, ticket).is_ok());
            let digest = |keys: &TicketKeys| keys.digest(SCOPE, "web-1:7", "nonce", Some(ticket));
            assert_eq!(digest(&before), digest(&after));
        }
        let last = TicketKeys::new([NEW]).unwrap();
        assert!(last.verify(SCOPE, &renewed).is_ok() && last.verify(SCOPE, TICKET).is_err());
    }

    #[test]
    fn every_secret_must_be_long() {
        for secrets in [&[][..], &["short"], &[OLD, "short"]] {
            assert!(TicketKeys::new(secrets.iter().copied()).is_none(), "{secrets:?}");
        }
    }
}
