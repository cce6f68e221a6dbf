//! Signs a borrower's state, so that the borrower can carry it from one replica to the next.
//!
//! A ticket is `1.LOAN.SIGNATURE`: the number of this form, the loan as JSON, and an HMAC-SHA-256.
//! The last two are in URL-safe Base64.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use hmac::{Hmac, KeyInit, Mac};
use idgen::lease::remote::Loan;
use sha2::Sha256;

use crate::refusal::{Reason, Refusal};

const FORM: &str = "1";
const MIN_KEY_CHARS: usize = 32;
const MAX_TICKET_BYTES: usize = 1_024;

/// The secret of `--lend-key-file`.
#[derive(Clone)]
pub(crate) struct TicketKey(Hmac<Sha256>);

/// The only caller and namespace for which a ticket is valid.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) token_name: &'a str,
    pub(crate) namespace: &'a str,
}

impl TicketKey {
    /// Returns `None` if the secret is too short.
    pub(crate) fn new(secret: &str) -> Option<Self> {
        let mac = Hmac::new_from_slice(secret.as_bytes()).ok();
        mac.filter(|_| secret.len() >= MIN_KEY_CHARS).map(Self)
    }

    pub(crate) fn sign(&self, scope: Scope<'_>, loan: &Loan) -> String {
        // Serializing cannot fail: a loan consists of numbers and strings.
        let loan = BASE64.encode(serde_json::to_vec(loan).unwrap_or_default());
        let signed = format!("{FORM}.{loan}");
        let signature = self.mac(scope, &["ticket", &signed]).finalize().into_bytes();
        format!("{signed}.{}", BASE64.encode(signature))
    }

    pub(crate) fn verify(&self, scope: Scope<'_>, ticket: &str) -> Result<Loan, Refusal> {
        let refuse = |why| Reason::TicketRefused.because(format!("{why}; ask without a ticket"));
        if ticket.len() > MAX_TICKET_BYTES {
            return Err(refuse("the ticket has more than 1,024 characters"));
        }
        let loan = || {
            let (signed, signature) = ticket.rsplit_once('.')?;
            let signature = BASE64.decode(signature).ok()?;
            self.mac(scope, &["ticket", signed]).verify_slice(&signature).ok()?;
            let (_, loan) = signed.split_once('.').filter(|(form, _)| *form == FORM)?;
            serde_json::from_slice(&BASE64.decode(loan).ok()?).ok()
        };
        loan().ok_or_else(|| {
            refuse("the ticket was not signed for this token and namespace with this replica's key")
        })
    }

    /// A hash of a request's fields that is the same on all replicas, and that no client can predict.
    pub(crate) fn digest(&self, scope: Scope<'_>, fields: [&str; 3]) -> u64 {
        let parts = [&["request"][..], &fields].concat();
        let hash = self.mac(scope, &parts).finalize().into_bytes();
        hash.iter().take(8).fold(0, |digest, &byte| digest << 8 | u64::from(byte))
    }

    /// Each part follows its length, so that different parts never give the same input.
    fn mac(&self, scope: Scope<'_>, parts: &[&str]) -> Hmac<Sha256> {
        let mut mac = self.0.clone();
        for part in [scope.token_name, scope.namespace].iter().chain(parts) {
            mac.update(&(part.len() as u64).to_be_bytes());
            mac.update(part.as_bytes());
        }
        mac
    }
}
