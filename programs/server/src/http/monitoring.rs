//! The routes for Prometheus and the dashboard.

use std::sync::Arc;

use axum::Router;
use axum::http::HeaderValue;
use axum::response::Response;
use axum::routing::get;
use tokio::sync::Semaphore;

use super::answer::{self, Answer};
use super::call::Call;
use crate::monitor::{self, Accounts, Survey, Surveyor};
use crate::refusal::Reason;
use crate::service::Service;

/// Limits how many reports are built at the same time, to bound the threads and memory that they
/// use.
static REPORTS: Semaphore = Semaphore::const_new(2);

pub(super) fn routes() -> Router<Arc<Service>> {
    let surveyor = Surveyor::default();
    let for_metrics = surveyor.clone();
    monitor::pages()
        .route("/metrics", get(move |call| metrics(call, for_metrics)))
        .route("/v1/status", get(move |call| status(call, surveyor)))
}

async fn metrics(call: Call, surveyor: Surveyor) -> Answer {
    call.caller()?.check_monitor()?;
    // Only the metrics of a lender need the store.
    let lends = call.service.config().ticket_keys.is_some();
    let survey = if lends { surveyor.latest(&call.service).await } else { Survey::default() };

    // A generated OpenAPI client asks for JSON, the type of our errors. It also reads plain text, but
    // rejects the OpenMetrics type.
    let content_type = if call.accepts_only_json() {
        answer::TEXT
    } else {
        HeaderValue::from_static(idgen_metrics::CONTENT_TYPE)
    };
    on_another_thread(move || {
        let text = call.service.encode_metrics(Accounts::collect(&call.service, &survey));
        answer::with_type(content_type, text)
    })
    .await
}

async fn status(call: Call, surveyor: Surveyor) -> Answer {
    let caller = call.caller()?;
    caller.check_monitor()?;
    let survey = surveyor.latest(&call.service).await;
    on_another_thread(move || answer::json(&monitor::status(&call.service, survey, &caller))).await
}

/// Builds a report outside the threads that answer requests. A report on many sequences takes
/// milliseconds, which would delay the requests for ids.
async fn on_another_thread(report: impl FnOnce() -> Response + Send + 'static) -> Answer {
    let permit = REPORTS.acquire().await;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit; // The task keeps running if the client leaves.
        report()
    });
    task.await.map_err(|error| Reason::Unavailable.because(error))
}
