//! The HTTP protocol: the routing table, and the lifecycle of a connection.

mod answer;
mod call;
mod ids;
mod inspect;
mod leaf;
mod leases;
mod monitoring;
mod operation;
mod recovery;
mod sequences;
mod source;
mod tinyid;

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::header::CONNECTION;
use axum::http::{HeaderValue, Request, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, options, post};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use idgen::input::excerpt;
use idgen_metrics::{Outcome, Requests};
use tokio::io::AsyncReadExt;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tower_service::Service as _;
use tracing::info;

use crate::departure::{self, Shared};
use crate::listener::{Exemption, Protocol};
use crate::log::ACCESS;
use crate::refusal::{Reason, Refusal};
use crate::service::Service;
use crate::timed::Timed;
use call::Call;

/// The greatest size of a request's first line and headers together.
const MAX_HEAD_BYTES: usize = 32 * 1_024;

/// How long a connection over the limit has to show that it is exempt from it.
const PROBE_TIME: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(crate) struct Http {
    service: Arc<Service>,
    router: Router,
    requests: Requests,
    /// The requests of borrowers, if the server lends node ids.
    lease_requests: Option<Requests>,
}

impl Http {
    pub(crate) fn new(service: &Arc<Service>) -> Self {
        let router = Router::new()
            .route("/v1/ids", get(ids::by_default).post(ids::by_default))
            .route("/v1/ids/{namespace}", get(ids::by_name).post(ids::by_name))
            .route("/v1/generators", get(ids::list))
            .route("/v1/generators/{namespace}", get(ids::describe))
            .route("/v1/sequences", get(sequences::list))
            .route("/v1/sequences/{name}", get(sequences::show).put(sequences::set))
            .route("/v1/sequences/{name}/numbers", get(sequences::take).post(sequences::take))
            .route("/v1/sequences/{name}/next", get(sequences::next).post(sequences::next))
            .route("/v1/leases/{namespace}", post(leases::lend))
            .route("/v1/leases/{namespace}/release", post(leases::release))
            .route("/v1/fleet", get(operation::fleet))
            .route("/v1/inspect", get(inspect::inspect))
            .route("/v1/reload", post(operation::reload))
            .route("/v1/resume", post(recovery::resume))
            .route("/v1/confirm", post(recovery::confirm))
            // HAProxy checks with OPTIONS, and by default asks for `/`.
            .route("/", options(operation::ready))
            .route("/health", get(operation::health).options(operation::health))
            .route("/health/live", get(operation::live).options(operation::live))
            .route("/health/ready", get(operation::ready).options(operation::ready))
            .route("/openapi.json", get(operation::openapi))
            .merge(leaf::routes())
            .merge(monitoring::routes())
            .merge(tinyid::routes())
            .with_state(Arc::clone(service))
            .method_not_allowed_fallback(wrong_method)
            .fallback(no_route);

        let requests = service.metrics.requests("http");
        let lends = service.arguments.lend_key_file.is_some();
        let lease_requests = lends.then(|| service.metrics.requests("leases"));
        Self { service: Arc::clone(service), router, requests, lease_requests }
    }

    async fn answer(
        &self,
        request: Request<Incoming>,
        peer: SocketAddr,
        stream: &Shared<'_>,
    ) -> io::Result<Response> {
        let recorder = self.recorder_for(request.uri().path());
        let line = self.service.arguments.access_log.then(|| request_line(&request));
        let request = call::read_body(request.map(Body::new), &self.service).await;
        let (request, token) = match request {
            Ok(request) if line.is_some() => self.with_token_name(request),
            unlogged => (unlogged, None),
        };

        let began = Instant::now();
        let mut response = match request {
            // A request for ids, numbers or a lease is cancelled if its client disconnects. Other
            // requests, such as an operator's change, run to the end.
            Ok(request) if recorder.is_none() => self.route(request).await,
            Ok(request) => {
                departure::unless(pin!(self.route(request)), || stream.departure_of_http()).await?
            }
            Err(refusal) => refusal.into_response(),
        };
        let refused = response.extensions().get::<Reason>().copied();

        if let Some((method, path)) = line {
            let status = response.status().as_u16();
            let error = refused.map(|reason| reason.status_and_code().1);
            let micros = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
            info!(target: ACCESS, %peer, token, method, path, status, error, micros, "http");
        }
        if let Some(recorder) = recorder {
            recorder.record(refused.map_or(Outcome::Ok, Reason::outcome), began.elapsed());
        }

        if self.service.is_draining() {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        Ok(response)
    }

    /// Returns the metrics that count requests for this path, if any.
    fn recorder_for(&self, path: &str) -> Option<&Requests> {
        match path.starts_with("/v1/leases/") {
            true => self.lease_requests.as_ref(),
            false => asks_for_ids(path).then_some(&self.requests),
        }
    }

    async fn route(&self, request: Request<Body>) -> Response {
        // The router would take a quarter of the work for a single id.
        let response = if ids::is_plain_request(&request) {
            let call = Call::new(&self.service, request.into_parts().0);
            ids::plain(&call).await.into_response()
        } else {
            self.router.clone().call(request).await.into_response()
        };
        answer::within_memory(response, &self.service).await.into_response()
    }

    /// Returns the request again, and the name of its token for the access log.
    fn with_token_name(
        &self,
        request: Request<Body>,
    ) -> (Result<Request<Body>, Refusal>, Option<String>) {
        let (head, body) = request.into_parts();
        let call = Call::new(&self.service, head.clone());
        let is_tinyid = head.uri.path().starts_with("/tinyid/");
        let caller = if is_tinyid { call.caller_by_parameter() } else { call.caller() };
        (Ok(Request::from_parts(head, body)), caller.ok().map(|caller| caller.name.clone()))
    }

    async fn serve_requests(
        &self,
        stream: &mut Timed,
        keeps_alive: bool,
        stop: &CancellationToken,
    ) {
        let mut builder = http1::Builder::new();
        builder.keep_alive(keeps_alive);
        builder.max_buf_size(MAX_HEAD_BYTES).max_header_size(MAX_HEAD_BYTES);
        // Without this option, hyper keeps reading from the socket while a handler runs. To the
        // `Timed` stream, that looks like waiting for a slow client. A slow handler would then use
        // up the client's time limit.
        builder.half_close(true);
        // Without this option, hyper may copy an answer into its own buffer. That copy would escape
        // the server's limit on memory for answers.
        builder.writev(true);

        let peer = stream.peer;
        let stream = &Shared::new(stream);
        let answer = service_fn(|request| self.answer(request, peer, stream));
        let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), answer));

        tokio::select! {
            biased;
            _ = connection.as_mut() => return,
            () = stop.cancelled() => connection.as_mut().graceful_shutdown(),
        }
        let _ = connection.await;
    }
}

impl Protocol for Http {
    async fn converse(self, mut stream: Timed, stop: CancellationToken) {
        self.serve_requests(&mut stream, true, &stop).await;

        let last = stream.overdue().map(|refusal| answer::closing(&refusal));
        stream.close_with(&last.unwrap_or_default()).await;
    }

    fn refuse(&self, refusal: &Refusal) -> Vec<u8> {
        self.requests.record(refusal.reason.outcome(), Duration::ZERO);
        answer::closing(refusal)
    }

    async fn exemption(&self, stream: &mut Timed) -> Option<Exemption> {
        let mut start = [0; 64];
        let len = timeout(PROBE_TIME, stream.read(&mut start)).await.ok()?.ok()?;
        stream.put_back(&start[..len]);

        let path = start[..len].split(|byte| b" ?".contains(byte)).nth(1)?;
        match str::from_utf8(path).ok()? {
            path if is_for_operators(path) => Some(Exemption::Operator),
            path if path.starts_with("/v1/leases/") => Some(Exemption::Borrower),
            _ => None,
        }
    }

    async fn answer_once(&self, mut stream: Timed) {
        self.serve_requests(&mut stream, false, &CancellationToken::new()).await;
        stream.close_with(b"").await;
    }
}

/// Whether the server answers this path even at its connection limit.
fn is_for_operators(path: &str) -> bool {
    ["/", "/alerts.yml", "/metrics", "/v1/reload", "/v1/status"].contains(&path)
        || ["/health", "/dashboard/"].iter().any(|prefix| path.starts_with(prefix))
}

/// The method and the path, for the access log. The query may contain a token, so it is left out.
/// So is anything after a `=`, in case the client has mistyped the `?`.
fn request_line<B>(request: &Request<B>) -> (String, String) {
    let path = request.uri().path().split('=').next().unwrap_or_default();
    (excerpt(request.method().as_str()), path.chars().take(1_024).collect())
}

/// Whether the path asks for ids or numbers. Only such requests count in the metrics, because
/// probes and dashboards would distort rate and latency.
fn asks_for_ids(path: &str) -> bool {
    ["/v1/ids", "/api/", "/tinyid/"].iter().any(|prefix| path.starts_with(prefix))
        || path.ends_with("/numbers")
        || path.ends_with("/next")
}

async fn no_route(uri: Uri) -> Refusal {
    let path = excerpt(uri.path());
    Reason::NotFound.because(format!("there is no route {path}; try /v1/ids, or see /openapi.json"))
}

async fn wrong_method() -> Refusal {
    Reason::WrongMethod.because("this route does not support the method; see the Allow header")
}
