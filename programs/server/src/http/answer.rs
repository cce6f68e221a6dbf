//! Builds responses. All of them forbid caching, because a cache would hand out an id twice.

use std::time::{Duration, UNIX_EPOCH};

use axum::body::{Body, Bytes};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use idgen::clock::{Clock, SystemClock};
use idgen::lease::{ErrorKind, Remedy};
use serde_json::{Value, json};

use crate::memory::Buffer;
use crate::refusal::{Reason, Refusal};

pub(super) const JSON: HeaderValue = HeaderValue::from_static("application/json");
pub(super) const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");
pub(super) const BINARY: HeaderValue = HeaderValue::from_static("application/octet-stream");

/// What a handler returns.
pub(super) type Answer = Result<Response, Refusal>;

pub(super) fn with_type(content_type: HeaderValue, body: impl Into<Body>) -> Response {
    let mut response = Response::new(body.into());
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, content_type);
    headers.insert(CACHE_CONTROL, const { HeaderValue::from_static("no-store") });
    response
}

/// Builds the empty response to a `HEAD` or `OPTIONS` request, which takes no numbers.
pub(super) fn empty(content_type: HeaderValue) -> Response {
    with_type(content_type, ())
}

pub(super) fn json(value: &Value) -> Response {
    with_type(JSON, format!("{value}\n"))
}

/// Builds a response with `buffer` as its body. The buffer counts towards the server's memory limit
/// until the client has read the response.
pub(super) fn from_buffer((content_type, buffer): (HeaderValue, Buffer)) -> Response {
    with_type(content_type, Bytes::from_owner(buffer))
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        refused(&self).map(Body::from)
    }
}

/// Serialises a refusal as a complete HTTP response. `connection` is the value of the `Connection`
/// header.
pub(super) fn raw(refusal: &Refusal, connection: &str) -> Vec<u8> {
    let (head, body) = refused(refusal).into_parts();
    let mut text = format!("HTTP/1.1 {}\r\nconnection: {connection}\r\n", head.status);
    for (name, value) in &head.headers {
        text += &format!("{name}: {}\r\n", value.to_str().unwrap_or_default());
    }
    let date = http_date(unix_second());
    format!("{text}date: {date}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).into()
}

/// Returns the current Unix time in seconds.
pub(super) fn unix_second() -> u64 {
    u64::try_from(SystemClock.wall().as_nanos()).unwrap_or(0) / 1_000_000_000
}

/// Formats a time for the `Date` header.
pub(super) fn http_date(unix_second: u64) -> String {
    httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_secs(unix_second))
}

/// Returns the HTTP equivalent of the command that a message suggests, for callers without a shell.
fn routes_for(remedies: &[Remedy]) -> &'static str {
    match remedies.first() {
        Some(Remedy::Set(_)) => "; over HTTP, set is `PUT /v1/sequences/NAME?next=N`",
        Some(Remedy::Recover) => "; or over HTTP, set it with `PUT /v1/sequences/NAME?next=N`",
        _ => "",
    }
}

fn refused(Refusal { reason, message, kind, remedies, window, .. }: &Refusal) -> Response<String> {
    let (status, code) = reason.status_and_code();
    let message = format!("{message}{}", routes_for(remedies));
    let kind = match kind {
        ErrorKind::Invalid => "invalid",
        ErrorKind::Unavailable => "unavailable",
        ErrorKind::Refused => "refused",
    };

    let mut body = json!({ "error": { "code": code, "kind": kind, "message": message } });
    if let Some(window) = window {
        body["error"]["window_ms"] = json!(window.as_millis());
    }

    let mut response = with_type(JSON, ()).map(|_| format!("{body}\n"));
    *response.status_mut() = status.try_into().unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    if let Some(seconds) = reason.retry_after() {
        response.headers_mut().insert(RETRY_AFTER, seconds.into());
    }
    if *reason == Reason::Unauthorized {
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response.extensions_mut().insert(*reason); // for the metrics
    response
}
