//! Reads a request: its caller, its parameters, and the name in its path.
//!
//! Parameters may come in the query, in a form or in a JSON object.

use std::borrow::Cow;
use std::sync::Arc;

use axum::body::{Body, HttpBody as _};
use axum::extract::{FromRequest, FromRequestParts, Path, Request};
use axum::http::Method;
use axum::http::header::{ACCEPT, AUTHORIZATION, ORIGIN};
use axum::http::request::Parts;
use idgen::input::excerpt;
use serde_json::{Map, Value};
use tokio::time::timeout;

use super::source;
use crate::access::{Caller, Provenance};
use crate::data::Parameter;
use crate::refusal::{Reason, Refusal};
use crate::service::Service;
use crate::taken::{Form, Taken};

const MAX_BODY_BYTES: usize = 4 * 1_024;

/// A request, with the service that answers it.
pub(super) struct Call {
    pub(super) service: Arc<Service>,
    head: Parts,
    source: Provenance,
}

/// The name of a namespace or a sequence, from the path.
pub(super) struct Name(pub(super) String);

/// How an answer is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Json,
    Text,
    Binary,
}

/// The parameters of a request's body, encoded like a query.
#[derive(Clone)]
struct Posted(Vec<u8>);

/// Reads the body before routing. If a handler left the body unread, hyper would close the
/// connection.
pub(super) async fn read_body(request: Request, service: &Service) -> Result<Request, Refusal> {
    if request.body().is_end_stream() {
        return Ok(request);
    }

    let (mut head, body) = request.into_parts();
    if body.size_hint().lower() > MAX_BODY_BYTES as u64 {
        return Err(Reason::TooLarge.because("the request body is larger than the limit of 4 KiB"));
    }

    // The body needs its own time limit. The connection's timer (`Timed`) assumes that a request is
    // complete once the server writes anything, but the server can write `100 Continue` before the
    // body arrives. From then on, only the much longer `idle-timeout` would apply.
    let limit = service.config().limits.client_timeout;
    let read = timeout(limit, axum::body::to_bytes(body, MAX_BODY_BYTES)).await;
    let late =
        |_| Reason::TooSlow.because(format!("the request body did not arrive within {limit:?}"));
    let bytes = read.map_err(late)?.map_err(|_| {
        Reason::BadRequest
            .because("the request body is incomplete, or larger than the limit of 4 KiB")
    })?;

    // `read_text` removes the byte order mark that PowerShell and Notepad write. JSON is recognised
    // by its first character and not by the content type, because `curl -d` labels every body as a
    // form.
    let text = idgen::input::read_text(&*bytes, MAX_BODY_BYTES)
        .map_err(|error| Reason::BadRequest.because(format!("the body is not text: {error}")))?;
    let text = text.trim();
    let posted = if text.starts_with(['{', '[']) { json_as_query(text)? } else { text.into() };

    head.extensions.insert(Posted(posted.into()));
    Ok(Request::from_parts(head, Body::empty()))
}

impl Call {
    pub(super) fn new(service: &Arc<Service>, head: Parts) -> Self {
        let source = source::of(&head.headers, &service.arguments);
        Self { service: Arc::clone(service), head, source }
    }

    /// The caller that the `Authorization` header identifies.
    pub(super) fn caller(&self) -> Result<Arc<Caller>, Refusal> {
        let token = self.head.headers.get(AUTHORIZATION).and_then(|header| {
            let (kind, token) = header.as_bytes().split_at_checked("Bearer ".len())?;
            kind.eq_ignore_ascii_case(b"Bearer ").then(|| token.trim_ascii())
        });
        self.service.caller(token, self.source)
    }

    /// Like `caller`, but also accepts the parameter `token`, as tinyid does.
    pub(super) fn caller_by_parameter(&self) -> Result<Arc<Caller>, Refusal> {
        let Some(token) = self.parameter("token") else { return self.caller() };
        self.service.caller(Some(token.as_bytes()), self.source)
    }

    /// Returns the caller if it has the admin permission, and a refusal otherwise.
    pub(super) fn admin(&self) -> Result<Arc<Caller>, Refusal> {
        // Web pages must not reach the admin routes, even if `[anonymous]` has the permission.
        // After DNS rebinding, a page's requests look like same-origin requests, but they still
        // have an `Origin` header.
        if self.head.headers.contains_key(ORIGIN) {
            return Err(Reason::Forbidden.because("a web page may not change the server"));
        }
        let caller = self.caller()?;
        caller.check_admin()?;
        Ok(caller)
    }

    /// Whether this is a `HEAD` or `OPTIONS` request, as from a link checker. It takes no numbers.
    pub(super) fn is_probe(&self) -> bool {
        matches!(self.head.method, Method::HEAD | Method::OPTIONS)
    }

    pub(super) fn path(&self) -> &str {
        self.head.uri.path()
    }

    pub(super) fn accepts_only_json(&self) -> bool {
        self.head.headers.get(ACCEPT).is_some_and(|accepted| accepted == "application/json")
    }

    /// Takes numbers from a sequence. Returns `None` for a [probe](Self::is_probe) that would get some.
    pub(super) async fn take<T: Taken>(
        &self,
        caller: &Caller,
        name: &str,
        form: Form,
        count: u64,
    ) -> Result<Option<T>, Refusal> {
        match self.is_probe() {
            true => {
                Box::pin(self.service.check_take(caller, name, form, count)).await.map(|()| None)
            }
            false => self.service.take(caller, name, form, count).await.map(Some),
        }
    }

    /// The first value of a parameter.
    pub(super) fn parameter(&self, name: &str) -> Option<Cow<'_, str>> {
        self.pairs().find(|(key, _)| key == name).map(|(_, value)| value)
    }

    /// The values of these parameters. Any other parameter is an error, so a typo is not ignored.
    pub(super) fn parameters<const N: usize>(
        &self,
        names: [&str; N],
    ) -> Result<[Option<Cow<'_, str>>; N], Refusal> {
        self.parameters_and(names, |_| false)
    }

    /// Like [`parameters`](Self::parameters), but offers each other parameter to `take`, which returns
    /// whether it knows that one.
    pub(super) fn parameters_and<'a, const N: usize>(
        &'a self,
        names: [&str; N],
        mut take: impl FnMut(Parameter<'a>) -> bool,
    ) -> Result<[Option<Cow<'a, str>>; N], Refusal> {
        let mut values = [const { None }; N];
        // Some clients add a parameter `_` with a random value to get past caches.
        for (key, value) in self.pairs().filter(|(key, _)| key != "_") {
            let Some(index) = names.iter().position(|name| *name == key) else {
                if take((key.clone(), value)) {
                    continue;
                }
                let key = excerpt(&key);
                let names = names.join(", ");
                let message = format!("there is no parameter '{key}'; this route takes: {names}");
                return Err(Reason::BadRequest.because(message));
            };
            if values[index].replace(value).is_some() {
                return Err(Reason::BadRequest.because(format!("{key} is given twice")));
            }
        }
        Ok(values)
    }

    /// The format that the parameter names. Without the parameter, the `Accept` header decides.
    pub(super) fn format(&self, parameter: Option<&str>) -> Result<Format, Refusal> {
        let accepted = self.head.headers.get(ACCEPT).map_or(&b""[..], |value| value.as_bytes());
        match parameter {
            // Some clients list every type that they can read, in no useful order. So choose JSON
            // if it appears anywhere in the list.
            None if accepted.windows(5).any(|part| part == b"/json") => Ok(Format::Json),
            None if accepted.starts_with(b"text/plain") => Ok(Format::Text),
            None if accepted.starts_with(b"application/octet-stream") => Ok(Format::Binary),
            None | Some("json") => Ok(Format::Json),
            Some("text") => Ok(Format::Text),
            Some("binary") => Ok(Format::Binary),
            Some(other) => Err(Reason::BadRequest
                .because(format!("unknown format '{}'; use json, text or binary", excerpt(other)))),
        }
    }

    fn pairs(&self) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
        let query = self.head.uri.query().unwrap_or_default().as_bytes();
        let posted = self.head.extensions.get::<Posted>().map_or(&b""[..], |posted| &posted.0);
        form_urlencoded::parse(query).chain(form_urlencoded::parse(posted))
    }
}

/// Reads a parameter that counts ids. The default is 1.
pub(super) fn count(name: &str, value: Option<&str>) -> Result<u64, Refusal> {
    let Some(text) = value else { return Ok(1) };
    match text.parse::<u64>() {
        Ok(count @ 1..) => Ok(count),
        // The count is too large for a `u64`. Use the maximum, so that the later check of the batch
        // size refuses it with an error that states the limit.
        Err(error) if *error.kind() == std::num::IntErrorKind::PosOverflow => Ok(u64::MAX),
        _ => Err(Reason::BadRequest
            .because(format!("{name} '{}' is not a whole number of 1 or more", excerpt(text)))),
    }
}

/// Reads a parameter that is true or false. The default is false.
pub(super) fn is_true(name: &str, value: Option<&str>) -> Result<bool, Refusal> {
    let flag = value.map_or(Ok(false), str::parse);
    flag.map_err(|_| Reason::BadRequest.because(format!("{name} must be true or false")))
}

impl FromRequest<Arc<Service>> for Call {
    type Rejection = Refusal;

    async fn from_request(request: Request, service: &Arc<Service>) -> Result<Self, Refusal> {
        Ok(Self::new(service, request.into_parts().0))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Name {
    type Rejection = Refusal;

    async fn from_request_parts(head: &mut Parts, state: &S) -> Result<Self, Refusal> {
        match Path::from_request_parts(head, state).await {
            Ok(Path(name)) => Ok(Self(name)),
            Err(_) => Err(Reason::BadRequest.because("the name in the path is not valid UTF-8")),
        }
    }
}

fn json_as_query(text: &str) -> Result<String, Refusal> {
    let object: Map<String, Value> = serde_json::from_str(text).map_err(|error| {
        Reason::BadRequest.because(format!("the body is not a JSON object: {error}"))
    })?;
    let pairs = object.into_iter().filter_map(|(key, value)| match value {
        Value::Null => None,
        Value::String(text) => Some((key, text)),
        other => Some((key, other.to_string())),
    });
    Ok(form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish())
}
