//! Formats a migration plan for a terminal.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;

use idgen::input::escaped;
use idgen_migrate::Phase;
use idgen_migrate::plan::{Estimate, Finding, Leg, Order, Plan, Risk, Timeline, room, span};
use idgen_support::prose::counted;

/// How many entries of one list the short plan shows.
const FEW: usize = 4;

/// Formats the plan to fit about one screen: the verdict, the most serious findings, and the cost
/// of each phase.
pub(super) fn short(
    plan: &Plan,
    accepted: &[String],
    node_ids: &str,
    timeline: &Timeline,
    course: &[Leg],
) -> String {
    let last = "--steps prints every finding, each step with its locks, and the assumptions.";
    format!(
        "{}{node_ids}\n{timeline:#}{}{last}\n",
        summary(plan, accepted, FEW),
        cost(plan, course)
    )
}

/// Formats the plan with every finding and every step.
pub(super) fn whole(
    plan: &Plan,
    accepted: &[String],
    node_ids: &str,
    estimate: &Estimate,
    timeline: &Timeline,
    course: &[Leg],
) -> String {
    let mut text = format!("{}{node_ids}\n{timeline}", summary(plan, accepted, usize::MAX));
    for leg in course {
        let _ = write!(text, "\n{leg}");
    }

    text += "\nAssumptions:\n";
    for assumption in estimate.to_string().lines() {
        let _ = writeln!(text, "  - {assumption}");
    }
    text + &cost(plan, course)
}

/// Formats what the operator still needs to know once the migration has started.
pub(super) fn started(plan: &Plan) -> String {
    let mut text = format!("{}  {}\n", title(plan), escaped(&order(plan)));

    // One `--accept` covers every finding with that name, so list the findings that it covered.
    let stops = plan.findings.iter().filter(|finding| finding.risk == Risk::Stop);
    let stops: Vec<_> = stops.flat_map(entries).collect();
    let accepted: Vec<_> = stops.iter().filter_map(|entry| entry.split(": ").next()).collect();
    if !accepted.is_empty() {
        let _ = write!(text, "\n  you accepted:\n{}", listed(&accepted, FEW));
    }
    text + &to_do(plan)
}

/// Lists every to-do, because the plan of a running migration cannot be printed again.
pub(super) fn to_do(plan: &Plan) -> String {
    let to_do = plan.findings.iter().filter(|finding| finding.risk == Risk::Care);
    findings(&Vec::from_iter(to_do.cloned()), &[], usize::MAX)
}

fn title(plan: &Plan) -> String {
    let bold = anstyle::Style::new().bold();
    let new = match plan.widens() {
        true => "bigint".into(),
        false => format!("{} ids in {}", plan.target.scheme, escaped(&plan.key().new)),
    };

    format!(
        "{bold}{}{bold:#}: {} of {} becomes {new}\n",
        escaped(&plan.name),
        escaped(&plan.key().column.name),
        rows(plan.root().rows),
    )
}

fn verdict(all: &[Finding], accepted: &[String]) -> String {
    let open = Vec::from_iter(all.iter().filter(|finding| !is_accepted(finding, accepted)));
    let count = |risk| open.iter().filter(|finding| finding.risk == risk).count();
    match (count(Risk::Stop), count(Risk::Care)) {
        (0, 0) => "The migration can start.".into(),
        (0, to_do) => format!("The migration can start, with {} to do.", counted(to_do, "thing")),
        (stops, _) => {
            format!("The migration cannot start, because of {}.", counted(stops, "finding"))
        }
    }
}

fn is_accepted(finding: &Finding, accepted: &[String]) -> bool {
    finding.risk == Risk::Stop && !finding.is_firm() && accepted.contains(&finding.name)
}

/// Formats everything above the timeline. Each list has at most `most` entries.
fn summary(plan: &Plan, accepted: &[String], most: usize) -> String {
    let mut text = format!("{}{}\n", title(plan), verdict(&plan.findings, accepted));
    text += &findings(&plan.findings, accepted, most);
    let _ = writeln!(text, "\n{}  {}", tables(plan, most), escaped(&order(plan)));

    let breakages = plan.breakages();
    if !breakages.is_empty() {
        text += "\n  in an app that is not changed:\n";
    }
    for breakage in breakages {
        let _ = writeln!(text, "  - from {} on, {}", breakage.from, escaped(&breakage.what));
    }
    text
}

fn cost(plan: &Plan, course: &[Leg]) -> String {
    let megabytes = room(course).max(1_000_000) / 1_000_000;
    let mut text = format!("\nThe migration temporarily needs {megabytes} MB more space.\n");

    let swap = course.iter().find(|leg| leg.phase == Phase::Swapped);
    if plan.is_rebuilt()
        && let Some(leg) = swap
    {
        let _ = writeln!(
            text,
            "The phases swapped and contracted copy the tables, which blocks all writes \
             (estimate: {} each). Give apps a longer busy_timeout, or use \
             --keep-key.",
            span(leg.seconds)
        );
    }
    text + "Try it on a copy first: `idgen migrate rehearse` finds problems that a plan cannot.\n"
}

/// Lists the tables, each with its size and the columns that get new ids.
fn tables(plan: &Plan, most: usize) -> String {
    let sizes: Vec<_> = plan
        .tables
        .iter()
        .take(most)
        .map(|table| {
            let megabytes = format!("{} MB", table.bytes / 1_000_000);
            [escaped(&table.name).into_owned(), rows(table.rows), megabytes]
        })
        .collect();
    let [name_width, rows_width, size_width] =
        [0, 1, 2].map(|i| sizes.iter().map(|cells| cells[i].chars().count()).max().unwrap_or(0));

    let mut text = String::new();
    for (number, [name, rows, size]) in sizes.iter().enumerate() {
        let columns: Vec<_> =
            plan.carriers_of(number).map(|carrier| carrier.column.name.as_str()).collect();
        let _ = writeln!(
            text,
            "  {name:<name_width$}   {rows:>rows_width$}   {size:>size_width$}  {}",
            escaped(&columns.join(", "))
        );
    }

    if plan.tables.len() > most {
        let _ = writeln!(text, "  and {}", counted(plan.tables.len() - most, "more table"));
    }
    text
}

fn rows(count: i64) -> String {
    counted(usize::try_from(count).unwrap_or(0), "row")
}

/// Returns a sentence that explains how existing rows get their order and their time.
fn order(plan: &Plan) -> String {
    let key = &plan.key().column.name;
    match &plan.order {
        _ if plan.widens() => "The ids, the names and the sequence stay the same.".into(),
        Order::Time { column, .. } => {
            format!(
                "Order and time come from {}; rows of equal time are ordered by {key}.",
                column.name
            )
        }
        Order::Id { source, .. } => {
            format!("Order and time come from the {} ids in {key}.", source.scheme)
        }
        Order::Key { .. } => {
            format!("The order comes from {key}. All old rows get the time at which you start.")
        }
    }
}

/// Formats the findings by kind, the most serious first.
fn findings(all: &[Finding], accepted: &[String], most: usize) -> String {
    let mut kinds = BTreeMap::<_, Vec<_>>::new();
    for finding in all {
        let heading = match finding.risk {
            Risk::Note => "note".into(),
            Risk::Care => "to do".into(),
            Risk::Stop if is_accepted(finding, accepted) => format!("you accept {}", finding.name),
            Risk::Stop if finding.is_firm() => "stops the migration, and cannot be accepted".into(),
            Risk::Stop => format!("stops the migration without --accept {}", finding.name),
        };
        kinds.entry((Reverse(finding.risk), heading)).or_default().extend(entries(finding));
    }

    let mut text = String::new();
    for ((Reverse(risk), heading), found) in &kinds {
        let found = Vec::from_iter(found.iter().map(String::as_str));
        // The operator sees all open questions at once.
        let most = if *risk == Risk::Stop { usize::MAX } else { most };
        let _ = write!(text, "\n  {heading}:\n{}", listed(&found, most));
    }
    text
}

/// Returns the text of a finding. One that is about several columns gives an entry for each.
fn entries(finding: &Finding) -> Vec<String> {
    let text = finding.to_string();
    match text.split_once(": ") {
        // Parsed text: the facts of an `unlinked` finding are separated by "; ".
        Some((facts, advice)) if finding.name == "unlinked" => {
            facts.split("; ").map(|fact| format!("{fact}: {advice}")).collect()
        }
        _ => vec![text],
    }
}

/// Formats findings as a list. Findings with the same advice are grouped, and share one copy of it.
/// The list has at most `most` groups, and a group at most `most` findings.
pub(super) fn listed(findings: &[&str], most: usize) -> String {
    let mut groups: Vec<(&str, Vec<_>)> = Vec::new();
    for finding in findings {
        // Parsed text: here and in `started`, the first ": " of a finding ends its fact.
        let (what, advice) = finding.split_once(": ").unwrap_or((finding, ""));
        match groups.iter_mut().find(|(known, _)| *known == advice) {
            Some((_, group)) => group.push(escaped(what)),
            None => groups.push((advice, vec![escaped(what)])),
        }
    }

    let mut text = String::new();
    let mut shown = 0;
    for (advice, group) in groups.iter().take(most) {
        let group = &group[..group.len().min(most)];
        let joint = match group.len() {
            _ if advice.is_empty() => "",
            1 => ": ",
            _ => "\n    for each of these: ",
        };
        let _ = writeln!(text, "  - {}{joint}{}", group.join("\n  - "), escaped(advice));
        shown += group.len();
    }

    if shown < findings.len() {
        let _ = writeln!(text, "  - and {} more, which --steps lists", findings.len() - shown);
    }
    text
}
