//! `idgen store check`: reports on a store, as text or as JSON.

use anstyle::{AnsiColor, Style};
use clap::Args;
use idgen::input::escaped;
use idgen::lease::fleet::overlaps;
use idgen::store::Source;
use idgen::store::check::{self, Finding, Level};
use serde_json::json;

use crate::exit::Failure;
use crate::leases::state::{StoreFlags, is_built_in};
use crate::output::stdout;
use crate::text::width::{columns, hanging};

/// The widths of the columns for the level and the topic.
const LEVEL: usize = 9;
const TOPIC: usize = 12;

#[derive(Args, Debug)]
pub(super) struct Arguments {
    #[command(flatten)]
    state: StoreFlags,
    /// Print the report as JSON
    #[arg(long)]
    json: bool,
    /// Exit with code 1 for a warning too
    #[arg(long)]
    strict: bool,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let store = arguments.state.real_store()?;
    let (place, mut findings) = match &store.present() {
        Source::Server(store) => (store.address().to_owned(), store.check()),
        Source::Folder(folder) => (store.to_string(), check::folder(folder)),
    };

    // If the namespaces could not be listed, the findings say so already.
    if let Some(at) = findings.iter().rposition(|finding| finding.topic == "namespaces") {
        let found = overlaps(store.records(), None, &is_built_in).unwrap_or_default();
        let warnings =
            found.iter().map(|[fact, advice]| Finding::warning("namespaces", fact, advice));
        findings.splice(at + 1..at + 1, warnings);
    }

    let level = findings.iter().map(|finding| finding.level).max().unwrap_or(Level::Ok);
    let has_passed = level < if arguments.strict { Level::Warning } else { Level::Fault };

    let report = if arguments.json {
        let findings = findings.iter().map(|Finding { topic, level, fact, remedy, .. }| {
            json!({ "topic": topic, "level": level.name(), "fact": fact, "remedy": remedy })
        });
        let findings: Vec<_> = findings.collect();
        let all = json!({ "store": place, "level": level.name(), "passed": has_passed, "findings": findings });
        format!("{all:#}\n")
    } else {
        text(&place, &findings)
    };

    stdout::print_styled(&report)?;
    if has_passed { Ok(()) } else { Err(Failure::Reported) }
}

fn text(place: &str, findings: &[Finding]) -> String {
    let bold = Style::new().bold();
    let width = columns();
    let indent = LEVEL + TOPIC;
    let mut text = format!("{bold}{}{bold:#}\n\n", escaped(place));
    for Finding { topic, level, fact, remedy, .. } in findings {
        let color = match level {
            Level::Ok => AnsiColor::Green.on_default(),
            Level::Unknown => Style::new().dimmed(),
            Level::Warning => AnsiColor::Yellow.on_default().bold(),
            _ => AnsiColor::Red.on_default().bold(),
        };
        let label = format!("{color}{level:<LEVEL$}{color:#}{topic:<TOPIC$}");
        text += &hanging(&label, indent, &escaped(fact), width);
        if let Some(remedy) = remedy {
            let label = format!("{:indent$}{bold}->{bold:#} ", "");
            text += &hanging(&label, indent + 3, &escaped(remedy), width);
        }
    }

    let faults = count(findings, Level::Fault, "fault");
    let warnings = count(findings, Level::Warning, "warning");
    format!("{text}\n{bold}{faults}, {warnings}{bold:#}\n")
}

/// Formats the number of findings with this level, such as `no fault` or `2 warnings`.
fn count(findings: &[Finding], level: Level, noun: &str) -> String {
    match findings.iter().filter(|finding| finding.level == level).count() {
        0 => format!("no {noun}"),
        1 => format!("1 {noun}"),
        count => format!("{count} {noun}s"),
    }
}
