//! The routes under `/v1/leases`. `fleet/client/PROTOCOL.md` specifies them.

use std::ops::RangeInclusive;

use axum::http::HeaderValue;
use axum::http::header::{CONNECTION, RETRY_AFTER};
use axum::response::IntoResponse;
use serde_json::json;
use tokio::time::Instant;

use super::answer::{self, Answer};
use super::call::{Call, Name};
use crate::lender::{Admitted, LeaseRequest, refused};
use crate::refusal::{Reason, Refusal};

pub(super) async fn lend(Name(namespace): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    let mut is_renewal = false;

    let lend = async {
        let admitted = Admitted::new(&call.service, &caller, &namespace)?;

        let [holder, nonce, ticket] = call.parameters(["holder", "nonce", "ticket"])?;
        let holder = required(holder.as_deref(), 1..=100, u8::is_ascii_graphic)
            .ok_or_else(|| bad("holder needs 1 to 100 ASCII characters, without spaces"))?;
        let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        let nonce = required(nonce.as_deref(), 16..=64, is_plain)
            .ok_or_else(|| bad("nonce needs 16 to 64 ASCII letters, digits, - and _"))?;
        let ticket = ticket.as_deref().filter(|ticket| !ticket.is_empty());
        is_renewal = ticket.is_some();

        let (lent, ticket) = admitted.lend(&LeaseRequest { holder, nonce, ticket }).await?;
        Ok(answer::json(&lent.answer(&ticket, nonce)))
    };
    let refusal = match lend.await {
        Ok(answer) => return Ok(answer),
        Err(refusal) => refused(&call.service, &caller, refusal),
    };

    let is_busy = refusal.reason == Reason::Busy;
    let is_unavailable = refusal.reason == Reason::Unavailable;
    let mut answer = refusal.into_response();

    // Close the connection, so that the retry can reach another replica. Behind a TCP load
    // balancer, a retry on the same connection would come here again.
    if is_unavailable || (is_renewal && is_busy) {
        answer.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }

    // A renewing borrower must succeed before its window ends. Omit `Retry-After`, so that it
    // retries at its own, faster pace. Starting borrowers are told to pause instead.
    if is_renewal && (is_busy || is_unavailable) {
        answer.headers_mut().remove(RETRY_AFTER);
    } else if is_busy && let Some(right) = &caller.lease {
        answer.headers_mut().insert(RETRY_AFTER, right.pause_of_start(Instant::now()).into());
    }
    Ok(answer)
}

pub(super) async fn release(Name(namespace): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    let release = async {
        let admitted = Admitted::new(&call.service, &caller, &namespace)?;
        let [ticket] = call.parameters(["ticket"])?;
        admitted
            .release(&ticket.ok_or_else(|| {
                bad("the parameter ticket is missing; pass the ticket from the last response")
            })?)
            .await
    };
    release.await.map_err(|refusal| caller.refused(refusal))?;
    Ok(answer::json(&json!({ "status": "released" })))
}

fn required(
    text: Option<&str>,
    lengths: RangeInclusive<usize>,
    is_allowed: impl Fn(&u8) -> bool,
) -> Option<&str> {
    text.filter(|text| lengths.contains(&text.len()) && text.as_bytes().iter().all(is_allowed))
}

fn bad(message: &str) -> Refusal {
    Reason::BadRequest.because(message)
}
