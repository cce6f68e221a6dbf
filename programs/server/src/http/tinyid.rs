//! Serves the same HTTP routes as tinyid, Didi's id service.
//!
//! tinyid answers with status 200 even after an error. Its JSON routes then put an error code in
//! the body, and its "simple" routes leave the body empty. The JSON routes send ids as numbers, not
//! as strings.

use std::sync::Arc;

use axum::Router;
use axum::http::HeaderValue;
use axum::response::Response;
use axum::routing::any;
use idgen_range::Run;
use serde_json::json;

use super::answer::{self, Answer};
use super::call::{self, Call};
use super::sequences::{MAX_NUMBER_BYTES, write_numbers};
use crate::refusal::{Reason, Refusal};
use crate::service::Service;
use crate::taken::Form;

/// The size of a segment: a range of numbers that a client then hands out by itself.
const SEGMENT_NUMBERS: u64 = 100_000;

#[derive(Clone, Copy)]
enum Style {
    Json,
    Simple,
}

pub(super) fn routes() -> Router<Arc<Service>> {
    let numbers = |style| any(move |call| async move { finish(numbers(call, style).await, style) });
    let segment = |style| any(move |call| async move { finish(segment(call, style).await, style) });
    Router::new()
        .route("/tinyid/id/nextId", numbers(Style::Json))
        .route("/tinyid/id/nextIdSimple", numbers(Style::Simple))
        .route("/tinyid/id/nextSegmentId", segment(Style::Json))
        .route("/tinyid/id/nextSegmentIdSimple", segment(Style::Simple))
}

async fn numbers(call: Call, style: Style) -> Answer {
    let asked = call.parameter("batchSize").filter(|size| !size.is_empty());
    // tinyid shortens a batch that is too large, instead of refusing it.
    let limit = call.service.config().limits.max_batch;
    let count = call::count("batchSize", asked.as_deref())?.min(limit);

    let (content_type, before, after) = match style {
        Style::Json => (answer::JSON, "{\"data\":[", "],\"code\":200,\"message\":\"\"}"),
        Style::Simple => (answer::TEXT, "", ""),
    };
    let mut buffer = call.service.buffer(count, MAX_NUMBER_BYTES)?;
    let Some(run) = take(&call, count).await? else { return Ok(answer::empty(content_type)) };

    buffer.bytes.extend_from_slice(before.as_bytes());
    write_numbers(&run, b',', &mut buffer.bytes);
    buffer.bytes.pop(); // the comma after the last number
    buffer.bytes.extend_from_slice(after.as_bytes());
    Ok(answer::from_buffer(content_type, buffer))
}

/// Reserves a segment, which is a range of numbers that the client hands out by itself.
///
/// The client uses each number `n` with `current < n <= max` and `n % delta == remainder`. When it
/// reaches the number `loading`, a fifth of the way through, it asks for the next segment.
async fn segment(call: Call, style: Style) -> Answer {
    // The client cannot choose the size. Limit it to one second's allowance, because a larger
    // segment would exceed the token's rate limit and block its next requests.
    let size = match &call.caller_by_parameter()?.rate {
        Some(rate) => rate.per_second.get().min(SEGMENT_NUMBERS),
        None => SEGMENT_NUMBERS,
    };
    let Some(run) = take(&call, size).await? else {
        return Ok(answer::empty(answer::TEXT));
    };

    let current = run.first.saturating_sub(1);
    let max = run.last();
    let delta = run.step;
    let remainder = run.first % run.step;
    let loading = current + (max - current) / 5;

    Ok(match style {
        Style::Json => answer::json(&json!({
            "data": {
                "currentId": current,
                "loadingId": loading,
                "maxId": max,
                "delta": delta,
                "remainder": remainder,
            },
            "code": 200,
            "message": "",
        })),
        Style::Simple => answer::with_type(
            answer::TEXT,
            format!("{current},{loading},{max},{delta},{remainder}"),
        ),
    })
}

async fn take(call: &Call, count: u64) -> Result<Option<Run>, Refusal> {
    let caller = call.caller_by_parameter()?;
    let name = call.parameter("bizType");
    let name =
        name.ok_or_else(|| Reason::BadRequest.because("the parameter bizType is missing"))?;
    let count = count.min(caller.max_range).min(caller.largest_batch());
    call.take(&caller, &name, Form::Lasting, count).await
}

/// Returns a successful response unchanged, and converts a refusal to tinyid's error format. The
/// "simple" routes report errors with an empty body, so our error code also goes into the header
/// `idgen-error`.
fn finish(answered: Answer, style: Style) -> Response {
    answered.unwrap_or_else(|Refusal { reason, message, .. }| {
        let (code, message) = match reason {
            Reason::Unauthorized | Reason::Forbidden => (5, "token is error"),
            _ => (6, message.as_str()),
        };
        let mut response = match style {
            Style::Json => answer::json(&json!({ "data": null, "code": code, "message": message })),
            Style::Simple => answer::with_type(answer::TEXT, ""),
        };

        let our_code = HeaderValue::from_static(reason.status_and_code().1);
        response.headers_mut().insert("idgen-error", our_code);
        response.extensions_mut().insert(reason); // for the metrics
        response
    })
}
