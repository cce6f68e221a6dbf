//! Serves the routes for operators and load balancers: health, reload, the fleet's identity, and
//! the OpenAPI description.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::json;

use super::answer::{self, Answer};
use super::call::Call;
use crate::advice::Advice;
use crate::config::Limits;
use crate::health::Report;
use crate::refusal::Reason;

pub(super) async fn live() -> Response {
    answer::json(&json!({ "status": "live" }))
}

/// Answers 200 while the server can issue ids, even if it is degraded.
pub(super) async fn ready(call: Call) -> Response {
    let report = report(&call);
    health_response(&call, &report, report.state.is_ready())
}

/// Answers 200 only if nothing needs attention.
pub(super) async fn health(call: Call) -> Response {
    let report = report(&call);
    health_response(&call, &report, report.problems.is_empty())
}

pub(super) async fn reload(call: Call) -> Answer {
    call.admin()?;
    call.service.reload().map_err(|error| Reason::Conflict.because(error))?;
    Ok(answer::json(&json!({ "status": "reloaded" })))
}

pub(super) async fn fleet(call: Call) -> Answer {
    let identity = call.service.identity(&*call.caller()?).await?;
    Ok(answer::json(&json!({ "identity": identity })))
}

/// Returns the OpenAPI description, with this server's limits in place of the default ones.
pub(super) async fn openapi(call: Call) -> Response {
    let limits = call.service.config().limits;
    let text = include_str!("../../openapi.json");
    let maximum = |key: &str, limit: u64| format!("\"maximum\": {limit}, \"x-limit\": \"{key}\"");
    let default = Limits::default();
    let text = text
        .replace(&maximum("max-batch", default.max_batch), &maximum("max-batch", limits.max_batch))
        .replace(&maximum("max-range", default.max_range), &maximum("max-range", limits.max_range));
    answer::with_type(answer::JSON, text)
}

fn report(call: &Call) -> Report {
    let anonymous = |_| Advice::anonymous(&call.service.place);
    let advice = call.caller().map_or_else(anonymous, |caller| call.service.advice(&caller));
    Report::collect(&call.service, &advice)
}

/// Answers a health probe, which needs no token. Only callers with the `monitor` permission get
/// the list of problems, because the list names namespaces and the store.
fn health_response(call: &Call, report: &Report, is_good: bool) -> Response {
    let mut body = json!({ "status": report.state.name() });
    if call.caller().and_then(|caller| caller.check_monitor()).is_ok() {
        body["problems"] = json!(report.problems);
        let generators = call.service.generators.started().map(|served| {
            let name = served.scheme().name.as_str();
            let gap = served.clock_gap();
            json!({ "name": name, "can_generate": served.can_issue(), "clock_gap_seconds": gap })
        });
        body["generators"] = generators.collect();
    }

    let status = if is_good { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, answer::json(&body)).into_response()
}
