//! Builds the answer to `/v1/status`, which contains everything that the dashboard shows.

use idgen_metrics::{Activity, GeneratorSnapshot, History};
use serde_json::{Value, json};

use super::alerts::{self, MINUTE_SECONDS};
use super::lending::Accounts;
use super::survey::Survey;
use super::{fleet, members, sample};
use crate::access::Caller;
use crate::advice::Advice;
use crate::health::Report;
use crate::service::Service;

/// The most sequences that the status lists.
const MAX_SEQUENCES: usize = 200;

pub(crate) fn status(service: &Service, survey: Survey, caller: &Caller) -> Value {
    let advice = Advice::without_commands(&service.place, caller.may_see_store());
    let survey = &survey.told(&advice);
    let snapshot = service.metrics.snapshot();
    let report = Report::collect(service, &advice);
    let generators = snapshot.generators.iter().map(|each| generator(each, service));
    let sequences = snapshot.first_sequences(MAX_SEQUENCES);
    let accounts = Accounts::collect(service, survey);

    json!({
        "version": env!("CARGO_PKG_VERSION"),
        "state": report.state.name(),
        "uptime_seconds": service.started.elapsed().as_secs(),
        "alerts": alerts::firing(&snapshot, &report, survey, &accounts, service, &advice),
        "clock": {
            "now": snapshot.clock.now.to_string(),
            "second_began": snapshot.clock.second_began.to_string(),
            "skew_seconds": snapshot.clock.skew.as_secs_f64(),
            "time_service": snapshot.clock.health.ntp.to_string(),
        },
        "ids": activity(snapshot.generators.iter().map(|each| &each.history)),
        "numbers": { "total": snapshot.numbers_issued, "rate": service.numbers_served.rate() },
        "requests": activity(snapshot.requests.iter().map(|each| &each.history)),
        "generators": generators.collect::<Vec<_>>(),
        "fleet": fleet::describe(survey, &service.place, &snapshot, &advice),
        "borrowers": accounts.describe(&advice),
        "gossip": service.gossip.as_ref().map(|gossip| members::describe(&gossip.status())),
        "sequences": sequences.iter().map(sequence).collect::<Vec<_>>(),
        "sequences_omitted": snapshot.sequences_open.saturating_sub(MAX_SEQUENCES),
    })
}

fn generator(generator: &GeneratorSnapshot, service: &Service) -> Value {
    let lease_left = generator.lease.as_ref().and_then(|lease| lease.time_left);
    let name = generator.scheme.name;
    let state = match service.generators.started().find(|served| served.scheme().name == name) {
        None => "not started",
        Some(served) if !served.can_issue() => "failing",
        Some(served) if !served.health().is_good() => "degraded",
        // Check for errors in the last 5 s too. If the store hangs, calls start to fail before the
        // lease itself reports an error.
        Some(_) if generator.history.last(5).errors > 0 => "degraded",
        Some(_) if lease_left.is_some_and(|left| left.is_zero()) => "idle",
        Some(_) => "ready",
    };

    json!({
        "namespace": generator.namespace,
        "state": state,
        "activity": activity([&generator.history]),
        "overflows_last_minute": generator.history.last(MINUTE_SECONDS).overflows,
        "collisions": generator.collisions,
        "lease_left_seconds": lease_left.map(|left| left.as_secs_f64()),
        "reserve": generator.reserve().map(|reserve| {
            json!({ "left_seconds": reserve.left.as_secs_f64(), "is_in_use": reserve.is_in_use })
        }),
        "space_used": generator.space_used,
        "layout_end": generator.layout_end.map(|end| end.to_string()),
        "sample": sample::describe(&generator.scheme, &generator.recent),
    })
}

fn sequence(sequence: &idgen_range::Status) -> Value {
    json!({
        "name": sequence.name,
        "state": sequence.state.name(),
        "kind": sequence.kind.to_string(),
        "rate": sequence.rate,
        "issued": sequence.issued,
        "buffered": sequence.buffered,
        "buffer_seconds": sequence.buffer_lasts().map(|left| left.as_secs_f64()),
        "runway_seconds": sequence.runway.map(|left| left.as_secs_f64()),
    })
}

/// Adds up the histories and returns the result as JSON. Each array under `series` has one value
/// per second, oldest first.
#[expect(clippy::cast_possible_truncation, reason = "a history has 300 seconds")]
fn activity<'a>(histories: impl IntoIterator<Item = &'a History>) -> Value {
    let mut by_age = vec![Activity::default(); History::SECONDS as usize];
    let mut total = 0;
    let mut rate = 0.0;
    let mut minute = Activity::default();
    for history in histories {
        total += history.total().count;
        rate += history.rate();
        minute.add(&history.last(MINUTE_SECONDS));
        history.by_age().for_each(|(age, second)| by_age[age as usize].add(second));
    }

    let series = |value: fn(&Activity) -> Value| by_age.iter().rev().map(value).collect::<Value>();
    json!({
        "total": total,
        "rate": rate,
        "last_minute": {
            "count": minute.count,
            "errors": minute.errors,
            "refused": minute.refused,
            "p50_seconds": minute.latency.quantile_seconds(0.5),
            "p99_seconds": minute.latency.quantile_seconds(0.99),
        },
        "series": {
            "count": series(|second| second.count.into()),
            "errors": series(|second| second.errors.into()),
            "p99_seconds": series(|second| second.latency.quantile_seconds(0.99).into()),
        },
    })
}
