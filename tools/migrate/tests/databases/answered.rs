//! Makes plans as an operator does who has answered the questions that nearly every small schema raises.
//!
//! The rows of a test are numbered 1, 2, 3, so most of their columns match the first ids. A test of the
//! questions themselves calls the library's `survey` instead.

use idgen_core::clock::Clock;
use idgen_migrate::Error;
use idgen_migrate::plan::{self, Links, Plan, Wish};
use idgen_migrate::session::Session;

/// The questions about the app, to which the answer in all tests is yes.
pub(crate) const ROUTINE: [&str; 3] = ["column-order", "shared-ids", "deferred-key"];

pub(crate) async fn survey(
    session: &mut Session,
    wish: &Wish,
    clock: &dyn Clock,
) -> Result<Plan, Error> {
    survey_with(session, wish, &Links::default(), clock).await
}

pub(crate) async fn survey_with(
    session: &mut Session,
    wish: &Wish,
    links: &Links,
    clock: &dyn Clock,
) -> Result<Plan, Error> {
    let mut plan = plan::survey_with(session, wish, links, clock).await?;
    let answered = with_answers(links, &plan);
    if answered != *links {
        plan = plan::survey_with(session, wish, &answered, clock).await?;
    }

    plan.findings.retain(|finding| {
        !ROUTINE.contains(&finding.name.as_str())
            && !finding.what.starts_with("a reference is the rowid")
    });
    Ok(plan)
}

/// Dismisses the columns about which `plan` asks without any real evidence.
pub(crate) fn with_answers(links: &Links, plan: &Plan) -> Links {
    let columns = plan.findings.iter().flat_map(|finding| matching_by_chance(&finding.what));
    columns.fold(links.clone(), Links::dismiss)
}

/// Lists the columns that a message asks about only because they hold small numbers, or nothing.
pub(crate) fn matching_by_chance(message: &str) -> Vec<&str> {
    let mut columns = Vec::new();
    for claim in [" has numbers that match", " is named like a reference to"] {
        for (end, _) in message.match_indices(claim) {
            let start =
                ["; ", ", ", ": "].iter().filter_map(|sign| message[..end].rfind(sign)).max();
            columns.push(&message[start.map_or(0, |start| start + 2)..end]);
        }
    }
    columns
}
