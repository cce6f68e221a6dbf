//! The alerts that the dashboard shows. They include all alerts of `idgen_metrics`. This module
//! adds alerts about this replica, its store, and the other processes that use the store.

use idgen_metrics::{Severity, Snapshot};
use serde::Serialize;

use super::fleet::{self, NodeHealth};
use super::lending::Accounts;
use super::survey::Survey;
use crate::advice::Advice;
use crate::health::{self, Report};
use crate::service::Service;

/// Alerts and figures about recent activity cover this many seconds.
pub(super) const MINUTE_SECONDS: u64 = 60;

#[derive(Serialize)]
pub(super) struct Alert {
    name: &'static str,
    severity: &'static str,
    summary: &'static str,
    advice: &'static str,
    subjects: Vec<String>,
    /// The error message that caused the alert. For a collision, the id that was issued twice.
    detail: Option<String>,
}

const NOT_READY: Alert = Alert::new(
    "IdgenNotReady",
    Severity::Critical,
    "This replica is not ready",
    "Send clients to another replica. If the store has failed, bring it back.",
);
const STARTING: Alert = Alert::new(
    "IdgenStarting",
    Severity::Warning,
    "This replica is starting",
    "Wait a few seconds. If the start fails, remove the cause: the replica keeps trying.",
);
const STORE_UNREADABLE: Alert = Alert::new(
    "IdgenStoreUnreadable",
    Severity::Critical,
    "The store cannot be read",
    "Check the store and the network. Until the store answers, the fleet's state is unknown.",
);
const RECORD_DAMAGED: Alert = Alert::new(
    "IdgenRecordDamaged",
    Severity::Warning,
    "A node id's record is damaged",
    "Check the disk and the clock, then free the node id with idgen node release.",
);
const HOLDER_SILENT: Alert = Alert::new(
    "IdgenHolderSilent",
    Severity::Warning,
    "The holder of a node id has stopped reporting",
    "Check whether the process is running and can reach the store. Its node id becomes free by itself.",
);
const NODE_IDS_LOW: Alert = Alert::new(
    "IdgenNodeIdsLow",
    Severity::Warning,
    "More than 80% of the node ids are held",
    "Lease smaller blocks, or let small programs get their ids from the server.",
);
const BORROWERS_REFUSED: Alert = Alert::new(
    "IdgenBorrowersRefused",
    Severity::Critical,
    "Borrowers are refused",
    "The dashboard and the log name the cause. If a token has reached its cap, raise its lease and \
     reload. If the lenders do not know a token, give the borrower the right one.",
);
const TOKEN_NEAR_CAP: Alert = Alert::new(
    "IdgenTokenNearCap",
    Severity::Warning,
    "A token has more than 80% of the node ids that it may borrow",
    "Raise its lease and reload, before the next rollout needs more node ids.",
);
const REQUESTS_REFUSED: Alert = Alert::new(
    "IdgenRequestsRefused",
    Severity::Warning,
    "Over 1% of the last minute's requests were refused",
    "Check the clients' tokens, their rate limits, and the names that they ask for. With \
     --access-log, the log has the cause of each refusal.",
);
const CERTIFICATE_EXPIRING: Alert = Alert::new(
    "IdgenCertificateExpiring",
    Severity::Warning,
    "The server's certificate expires within 14 days, or has expired",
    "Replace the certificate's file, and reload the server.",
);

impl Alert {
    const fn new(
        name: &'static str,
        severity: Severity,
        summary: &'static str,
        advice: &'static str,
    ) -> Self {
        Self {
            name,
            severity: severity.name(),
            summary,
            advice,
            subjects: Vec::new(),
            detail: None,
        }
    }
}

/// All alerts that fire. Likely causes come before their effects.
pub(super) fn firing(
    snapshot: &Snapshot,
    report: &Report,
    survey: &Survey,
    accounts: &Accounts,
    service: &Service,
    advice: &Advice,
) -> Vec<Alert> {
    let mut alerts = Vec::new();
    if survey.error.is_some() {
        alerts.push(Alert { detail: survey.error.clone(), ..STORE_UNREADABLE });
    }
    if !report.state.is_ready() {
        let alert = if report.state == health::Readiness::Starting { STARTING } else { NOT_READY };
        alerts.push(Alert { detail: report.problems.first().cloned(), ..alert });
    }

    for rule in snapshot.alerts() {
        let detail = detail(rule.name, snapshot, advice);
        // The rule's own advice lists the possible causes, because Prometheus does not know which.
        let advice = match (rule.name, &detail) {
            ("IdgenReserveLow", Some(_)) => {
                "Without the store, id generation stops when the reserve runs out."
            }
            _ => rule.advice,
        };
        let alert = Alert::new(rule.name, rule.severity, rule.summary, advice);
        alerts.push(Alert { subjects: rule.subjects, detail, ..alert });
    }

    if let Some(warning) = service.config().certificate_warning() {
        alerts.push(Alert { detail: Some(warning), ..CERTIFICATE_EXPIRING });
    }

    let place = &service.place;
    let with_subjects = [
        Alert { subjects: fleet::nodes_in(NodeHealth::Damaged, survey, place), ..RECORD_DAMAGED },
        Alert { subjects: fleet::nodes_in(NodeHealth::Silent, survey, place), ..HOLDER_SILENT },
        Alert { subjects: fleet::crowded(survey), ..NODE_IDS_LOW },
        Alert { subjects: accounts.near_cap(), ..TOKEN_NEAR_CAP },
        Alert {
            subjects: accounts.refused(),
            detail: accounts.first_problem(advice),
            ..BORROWERS_REFUSED
        },
        Alert { subjects: refusing_protocols(snapshot), ..REQUESTS_REFUSED },
    ];
    alerts.extend(with_subjects.into_iter().filter(|alert| !alert.subjects.is_empty()));
    alerts
}

/// Returns the protocols that refused over 1% of the last minute's requests.
fn refusing_protocols(snapshot: &Snapshot) -> Vec<String> {
    let refusing = snapshot.requests.iter().filter(|requests| {
        let minute = requests.history.last(MINUTE_SECONDS);
        minute.refused * 100 > minute.count
    });
    refusing.map(|requests| requests.protocol.into()).collect()
}

/// Returns the `detail` for the alert named `rule`, which is the id that was issued twice or an
/// error message. If several generators or sequences are affected, the detail is about the first
/// one.
fn detail(rule: &str, snapshot: &Snapshot, advice: &Advice) -> Option<String> {
    let mut generators = snapshot.generators.iter();
    let mut sequences = snapshot.sequences.iter();
    match rule {
        "IdgenCollisionDetected" => {
            generators.find_map(|each| Some(each.scheme.format(each.last_collision?).to_string()))
        }
        "IdgenLeaseFailing" => {
            generators.find_map(|each| Some(advice.cause(each.lease.as_ref()?.error.as_ref()?)))
        }
        "IdgenReserveLow" if advice.shows_store => generators.find_map(|each| {
            let reserve = each.reserve()?;
            let is_low = reserve.left < reserve.outage / 2;
            (is_low && reserve.error.is_some()).then(|| reserve.to_string())
        }),
        "IdgenSequenceFailing" => {
            sequences.find_map(|each| Some(advice.message(each.error.as_ref()?)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rule_file_has_the_servers_alerts_with_the_same_texts() {
        let file = idgen_metrics::ALERT_RULES.split_whitespace().collect::<Vec<_>>().join(" ");
        for Alert { name, severity, summary, advice, .. } in
            [BORROWERS_REFUSED, TOKEN_NEAR_CAP, CERTIFICATE_EXPIRING]
        {
            let entry = file.split("- alert: ").find(|entry| entry.starts_with(name)).unwrap();
            assert!([severity, summary, advice].iter().all(|text| entry.contains(text)), "{entry}");
        }
    }
}
