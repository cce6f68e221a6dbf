//! A fast path for *plain* requests. A plain request asks for ids, has no body, and arrives whole
//! in one read, with nothing after it. The fast path skips hyper and the router, which would take a
//! third of such a request's time.
//!
//! At the first request that is not plain, hyper takes over for the rest of the connection. So only
//! hyper ever has to decide where a body ends. Both paths make their answer with [`ids::batch`].

use std::io;
use std::pin::pin;
use std::sync::Arc;

use axum::body::Body;
use axum::http::{HeaderValue, Request};
use idgen_metrics::{Outcome, Requests};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::call::Call;
use super::{answer, ids};
use crate::departure::{self, Shared};
use crate::memory::UNCOUNTED;
use crate::service::Service;
use crate::timed::Timed;

/// The largest request that this fast path handles, in bytes. Larger requests go to hyper.
const MAX_BYTES: usize = 2_048;

/// The most headers that this fast path handles. Requests with more headers go to hyper.
const MAX_HEADERS: usize = 32;

/// Answers the requests of one connection on the fast path, until a request needs hyper.
///
/// Returns `true` if hyper has to take over the connection, and `false` if the connection is
/// finished.
pub(super) async fn converse(
    service: &Arc<Service>,
    requests: &Requests,
    stream: &mut Timed,
    stop: &CancellationToken,
) -> io::Result<bool> {
    let mut stopped = pin!(stop.cancelled());
    let mut input = vec![0; MAX_BYTES];
    let mut writer = Writer::default();
    let mut last: Option<Plain<'_>> = None;

    loop {
        let len = tokio::select! {
            biased;
            read = stream.read(&mut input) => read?,
            () = &mut stopped => return Ok(false),
        };

        // Most clients send the same bytes each time, so parse only if the bytes have changed.
        if last.as_ref().is_none_or(|plain| plain.bytes != input[..len]) {
            last = Plain::parse(service, &input[..len]);
        }

        // While the server shuts down, pass even plain requests to hyper, whose answers tell the
        // client that the connection will close.
        let plain = match &last {
            Some(plain) if !service.is_draining() => plain,
            _ => {
                stream.put_back(&input[..len]);
                return Ok(len > 0);
            }
        };

        let began = Instant::now();
        let batch = ids::batch(&plain.call, plain.namespace);
        let shared = Shared::new(stream);
        let batch = departure::unless(pin!(batch), || shared.departure_of_http()).await?;

        match batch {
            Ok((content_type, body)) => {
                requests.record(Outcome::Ok, began.elapsed());
                writer.send(stream, &content_type, &body.bytes).await?;
            }
            Err(refusal) => {
                requests.record(refusal.reason.outcome(), began.elapsed());
                stream.write_all(&answer::raw(&refusal, "keep-alive")).await?;
            }
        }
        stream.flush().await?;
    }
}

/// A parsed plain request, kept for reuse. Its token is checked again on every use, so that a
/// reload of the configuration takes effect at once.
struct Plain<'a> {
    bytes: Vec<u8>,
    namespace: &'a str,
    call: Call,
}

impl<'a> Plain<'a> {
    fn parse(service: &'a Arc<Service>, bytes: &[u8]) -> Option<Self> {
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut head = httparse::Request::new(&mut headers);
        let is_plain = head.parse(bytes) == Ok(httparse::Status::Complete(bytes.len()))
            && matches!((head.method, head.version), (Some("GET" | "POST"), Some(1)))
            && head.headers.iter().all(is_plain_header);
        if !is_plain {
            return None;
        }

        let mut request = Request::builder().uri(head.path?);
        for header in head.headers {
            request = request.header(header.name, header.value);
        }
        let request = request.body(Body::empty()).ok()?;

        let namespace = match request.uri().path().strip_prefix("/v1/ids")? {
            "" => service.generators.default_namespace(),
            rest => {
                let asked = rest.strip_prefix('/')?;
                // Permissions are checked against the name in the request, so leave aliases to hyper.
                let name = service.generators.recipe(asked).ok()?.scheme.name.as_str();
                (name == asked).then_some(name)?
            }
        };

        let call = Call::new(service, request.into_parts().0);
        Some(Self { bytes: bytes.into(), namespace, call })
    }
}

/// Whether a plain request may have this header. Headers that announce a body, or that close or
/// upgrade the connection, need hyper.
fn is_plain_header(header: &httparse::Header<'_>) -> bool {
    match header.name.to_ascii_lowercase().as_str() {
        "content-length" => header.value == b"0",
        "connection" => header.value.eq_ignore_ascii_case(b"keep-alive"),
        "transfer-encoding" | "expect" | "upgrade" => false,
        _ => true,
    }
}

/// Writes responses with status 200.
#[derive(Default)]
struct Writer {
    output: Vec<u8>,
    /// The value of the `Date` header, and its Unix time in seconds.
    date: (String, u64),
}

impl Writer {
    async fn send(
        &mut self,
        stream: &mut Timed,
        content_type: &HeaderValue,
        body: &[u8],
    ) -> io::Result<()> {
        let second = answer::unix_second();
        if self.date.1 != second {
            self.date = (answer::http_date(second), second);
        }

        // Append a small body to the headers, so that one system call sends both. Send a large body
        // separately, because an extra system call is cheaper than the copy.
        let (small, large) = body.split_at(if body.len() <= UNCOUNTED { body.len() } else { 0 });
        self.output.clear();
        for part in [
            b"HTTP/1.1 200 OK\r\ncontent-type: ",
            content_type.as_bytes(),
            b"\r\ncache-control: no-store\r\ncontent-length: ",
            itoa::Buffer::new().format(body.len()).as_bytes(),
            b"\r\ndate: ",
            self.date.0.as_bytes(),
            b"\r\n\r\n",
            small,
        ] {
            self.output.extend_from_slice(part);
        }

        stream.write_all(&self.output).await?;
        stream.write_all(large).await
    }
}
