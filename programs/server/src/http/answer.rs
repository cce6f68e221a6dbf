//! Builds responses. All of them forbid caching, because a cache would hand out an id twice.

use std::time::{Duration, UNIX_EPOCH};

use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use idgen::clock::{Clock, SystemClock};
use idgen::lease::{ErrorKind, Remedy};
use serde_json::{Value, json};

use crate::memory::{Buffer, UNCOUNTED};
use crate::refusal::{Reason, Refusal};
use crate::service::Service;

pub(super) const JSON: HeaderValue = HeaderValue::from_static("application/json");
pub(super) const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");
pub(super) const BINARY: HeaderValue = HeaderValue::from_static("application/octet-stream");

/// What a handler returns.
pub(super) type Answer = Result<Response, Refusal>;

/// Marks a large response whose handler has reserved its memory before it took ids or numbers.
#[derive(Clone)]
struct Counted;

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
pub(super) fn from_buffer(content_type: HeaderValue, buffer: Buffer) -> Response {
    let mut response = with_type(content_type, Bytes::from_owner(buffer));
    if is_large(&response) {
        response.extensions_mut().insert(Counted);
    }
    response
}

/// Counts any other large body towards the same limit, or refuses. Every response passes through here.
pub(super) async fn within_memory(response: Response, service: &Service) -> Answer {
    if !is_large(&response) || response.extensions().get::<Counted>().is_some() {
        return Ok(response);
    }

    let (head, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await;
    let buffer = service.buffer_with(&body.map_err(|error| Reason::Unavailable.because(error))?)?;
    Ok(Response::from_parts(head, Bytes::from_owner(buffer).into()))
}

fn is_large(response: &Response) -> bool {
    response.body().size_hint().lower() > UNCOUNTED as u64
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        refused(&self).map(Body::from)
    }
}

/// Serialises a refusal as the last response of a connection, on which hyper has read no request.
pub(super) fn closing(refusal: &Refusal) -> Vec<u8> {
    let (head, body) = refused(refusal).into_parts();
    let mut text = format!("HTTP/1.1 {}\r\nconnection: close\r\n", head.status);
    for (name, value) in &head.headers {
        text += &format!("{name}: {}\r\n", value.to_str().unwrap_or_default());
    }

    let since_1970 =
        Duration::from_nanos(u64::try_from(SystemClock.wall().as_nanos()).unwrap_or(0));
    let date = httpdate::fmt_http_date(UNIX_EPOCH + since_1970);
    format!("{text}date: {date}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).into()
}

/// Returns the HTTP equivalent of the command that a message suggests, for callers without a shell.
fn routes_for(remedies: &[Remedy]) -> &'static str {
    match remedies {
        [Remedy::Set(_), ..] => "; over HTTP, set is `PUT /v1/sequences/NAME?next=N`",
        [Remedy::Recover, Remedy::Confirm] => {
            "; over HTTP, continue a lost sequence with `PUT /v1/sequences/NAME?next=N`, and \
             confirm a new store with `POST /v1/confirm?none_missing=true`"
        }
        [Remedy::Recover, ..] => "; or over HTTP, set it with `PUT /v1/sequences/NAME?next=N`",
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
