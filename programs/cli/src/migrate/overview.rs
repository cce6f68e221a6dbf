//! Formats a migration plan for a terminal.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;

use idgen::input::escaped;
use idgen_input::prose::counted;
use idgen_migrate::Phase;
use idgen_migrate::plan::{Estimate, Finding, Leg, Order, Plan, Risk, Timeline, room, span};

pub(super) fn text(
    plan: &Plan,
    estimate: &Estimate,
    timeline: &Timeline,
    course: &[Leg],
) -> String {
    let bold = anstyle::Style::new().bold();
    let mut text = format!(
        "{bold}{}{bold:#}: {} of {} becomes {} ids in {}\n\n",
        escaped(&plan.name),
        escaped(&plan.key().column.name),
        rows(plan.root().rows),
        plan.target.scheme,
        escaped(&plan.key().new)
    );
    text += &tables(plan);
    let _ = write!(text, "\n  {}\n{}", escaped(&order(plan)), findings(&plan.findings));
    let breakages = plan.breakages();
    if !breakages.is_empty() {
        text += "\n  in an app that is not changed:\n";
    }
    for breakage in breakages {
        let _ = writeln!(text, "  - from {} on, {}", breakage.from, escaped(&breakage.what));
    }
    let _ = write!(text, "\n{timeline}");
    for leg in course {
        let _ = write!(text, "\n{leg}");
    }
    let megabytes = room(course).max(1_000_000) / 1_000_000;
    text += "\nAssumptions:\n";
    for assumption in estimate.to_string().lines() {
        let _ = writeln!(text, "  - {assumption}");
    }
    let _ = write!(text, "\nThe migration needs {megabytes} MB more while it runs.\n");
    let copied = course.iter().find(|leg| leg.phase == Phase::Swapped && plan.is_rebuilt());
    if let Some(leg) = copied {
        let _ = writeln!(
            text,
            "The phases swapped and contracted copy the tables, which blocks all writes (estimate: \
             {} each). Give apps a longer busy_timeout than that, or use --keep-key.",
            span(leg.seconds)
        );
    }
    text
}

/// Lists the tables, each with its size and the columns that get new ids.
fn tables(plan: &Plan) -> String {
    let sizes: Vec<_> = plan
        .tables
        .iter()
        .map(|table| {
            let megabytes = format!("{} MB", table.bytes / 1_000_000);
            [escaped(&table.name).into_owned(), rows(table.rows), megabytes]
        })
        .collect();
    let [name_width, rows_width, size_width] =
        [0, 1, 2].map(|i| sizes.iter().map(|cells| cells[i].chars().count()).max().unwrap_or(0));
    let mut text = String::new();
    for (number, [name, rows, size]) in sizes.iter().enumerate() {
        let columns: Vec<_> = plan.carriers_of(number).map(|c| c.column.name.as_str()).collect();
        let _ = writeln!(
            text,
            "  {name:<name_width$}   {rows:>rows_width$}   {size:>size_width$}  {}",
            escaped(&columns.join(", "))
        );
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

/// The findings by kind, the most serious first.
fn findings(all: &[Finding]) -> String {
    let mut kinds = BTreeMap::<_, Vec<_>>::new();
    for finding in all {
        let heading = match finding.risk {
            Risk::Note => "note".into(),
            Risk::Care => "to do".into(),
            Risk::Stop if finding.is_firm() => "stops the migration, and cannot be accepted".into(),
            Risk::Stop => format!("stops the migration without --accept {}", finding.name),
        };
        kinds.entry((Reverse(finding.risk), heading)).or_default().push(finding.what.as_str());
    }
    kinds.iter().map(|((_, heading), found)| format!("\n  {heading}:\n{}", listed(found))).collect()
}

/// Formats findings as a list. Findings with the same advice are grouped, and share one copy of it.
fn listed(findings: &[&str]) -> String {
    let mut by_advice = BTreeMap::<_, Vec<_>>::new();
    for finding in findings {
        let (what, advice) = finding.split_once(": ").unwrap_or((finding, ""));
        by_advice.entry(advice).or_default().push(escaped(what));
    }
    let item = |(advice, group): (&str, Vec<_>)| {
        let joint = match group.len() {
            _ if advice.is_empty() => "",
            1 => ": ",
            _ => "\n    for each of these: ",
        };
        format!("  - {}{joint}{}\n", group.join("\n  - "), escaped(advice))
    };
    by_advice.into_iter().map(item).collect()
}
