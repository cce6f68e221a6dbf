//! Prints the state of a migration, and what its steps did.

use std::fmt::Write as _;

use idgen::input::escaped;
use idgen::lease::shell::quoted;
use idgen_migrate::plan::span;
use idgen_migrate::{Check, Evidence, Filling, Lag, Lock, Phase, Report, Status, Step};
use idgen_support::prose::counted;
use serde::Serialize;
use serde_json::json;

use crate::exit::{self, Failure};
use crate::output::stdout;
use crate::text::width::fitted;

/// Prints SQL or JSON byte for byte. This bypasses `anstream`, which would strip any part of a name
/// that looks like an escape sequence.
pub(super) fn print(text: &str) -> Result<(), Failure> {
    stdout::print(text)
}

/// Prints text for people, wrapped to the terminal. The caller has escaped the names in it.
pub(super) fn prose(text: &str) -> Result<(), Failure> {
    stdout::print_styled(&fitted(text))
}

pub(super) fn object<T: Serialize>(value: &T) -> Result<(), Failure> {
    let text = serde_json::to_string(value).map_err(|error| Failure::Data(error.to_string()))?;
    print(&format!("{text}\n"))
}

pub(super) fn all(migrations: &[(String, Phase)], json: bool) -> Result<(), Failure> {
    if json {
        let each = migrations.iter().map(|(name, phase)| json!({ "name": name, "phase": phase }));
        return object(&each.collect::<Vec<_>>());
    }
    let lines = migrations.iter().map(|(name, phase)| format!("{:<24} {phase}\n", escaped(name)));
    print(&lines.collect::<String>())
}

/// Prints the steps as an SQL script.
pub(super) fn steps(from: &str, to: &str, steps: &[Step]) -> Result<(), Failure> {
    let mut text = format!("-- {from} -> {to}\n");
    if steps.is_empty() {
        text += "\n-- changes only the migration's state, in idgen's own tables\n";
    }
    for step in steps {
        let _ = write!(text, "\n-- {}\n", escaped(&step.title));
        if step.lock == Lock::Chunk {
            text += "-- once for each chunk; ? is a bound, the pairs of rows and new ids, or a value \
                for the ledger\n";
        }

        let (begin, end) = if step.transaction { ("BEGIN;\n", "COMMIT;\n") } else { ("", "") };
        let (before, after) = match &step.frame {
            Some((before, after)) => (format!("{before};\n"), format!("{after};\n")),
            None => Default::default(),
        };

        text += &before;
        text += begin;
        for statement in &step.sql {
            let semicolon = if statement.ends_with("\\gexec") { "" } else { ";" };
            let _ = writeln!(text, "{statement}{semicolon}");
        }
        text += end;
        text += &after;
    }
    print(&text)
}

pub(super) fn evidence(evidence: &Evidence, json: bool) -> Result<(), Failure> {
    if json {
        return object(evidence);
    }
    let bold = anstyle::Style::new().bold();
    let mut text = format!("{bold}{} -> {}{bold:#}\n", evidence.from, evidence.to);
    checks(&mut text, &evidence.checks);
    if evidence.checks.iter().any(|check| !check.open) {
        text += "  entered the phase anyway, because you accepted each closed check\n";
    }

    if !evidence.steps.is_empty() {
        let _ = writeln!(
            text,
            "  {}; other clients were blocked for up to {} ms at a time, and {} ms in total",
            counted(evidence.steps.len(), "step"),
            evidence.longest_lock_millis,
            evidence.held_up_in_all_millis
        );
    }
    if let Some(found) = &evidence.report {
        text += &summary(found);
    }
    prose(&text)
}

pub(super) fn gate(found: &[Check], json: bool) -> Result<(), Failure> {
    if json {
        return object(&found);
    }
    let mut text = String::new();
    checks(&mut text, found);
    prose(&text)
}

pub(super) fn checks(text: &mut String, checks: &[Check]) {
    for check in checks {
        let mark = if check.open { "ok    " } else { "closed" };
        let _ = writeln!(text, "  {mark} {}: {}", check.name, escaped(&check.found));
    }
}

pub(super) fn report(report: &Report, json: bool) -> Result<(), Failure> {
    if json { object(report) } else { prose(&summary(report)) }
}

fn summary(report: &Report) -> String {
    let makers = &report.makers;
    let mut text = format!(
        "  {}: {} from the backfill, {} from apps, {} from triggers; digest {}\n",
        counted(report.rows, "row"),
        counted(makers.backfill, "id"),
        makers.app,
        makers.trigger,
        report.digest
    );

    for reference in &report.references {
        let _ = writeln!(
            text,
            "  {} of {} compared in both directions",
            counted(reference.new, "reference"),
            escaped(&reference.column)
        );
    }

    let _ = writeln!(
        text,
        "  the ids that the backfill wrote are unchanged in {} of {}",
        report.unchanged_chunks,
        counted(report.chunks.len(), "chunk")
    );
    if report.edited > 0 {
        let _ = writeln!(
            text,
            "  {} kept the new id, although the key or the creation time changed later",
            counted(report.edited, "row")
        );
    }

    for (name, found) in report.faults() {
        let _ = writeln!(text, "  fault {name}: {}", escaped(&found));
    }
    text
}

pub(super) fn status(name: &str, status: &Status, json: bool) -> Result<(), Failure> {
    if json {
        return object(status);
    }

    let bold = anstyle::Style::new().bold();
    let name = escaped(name);
    let paused = if status.paused { ", paused" } else { "" };
    let unfinished = status.under_way.map(|to| format!(", with unfinished steps to {to}"));
    let mut text = format!(
        "{bold}{name}{bold:#}: {}{paused}{}\n",
        status.phase,
        unfinished.unwrap_or_default()
    );

    let or_none = |phase: Option<Phase>| phase.map_or("none".into(), |phase| phase.to_string());
    let _ = writeln!(
        text,
        "  previous phase: {}; next phase: {}",
        or_none(status.back),
        or_none(status.next)
    );

    checks(&mut text, &status.gate);
    for check in &status.unasked {
        let _ = match &check.last {
            Some((found, at)) => {
                let at = idgen::UnixTime::from_millis(*at);
                writeln!(text, "  later  {}: last checked at {at}: {}", check.name, escaped(found))
            }
            None => writeln!(
                text,
                "  later  {}: not checked yet; run `idgen migrate check`",
                check.name
            ),
        };
    }

    for pass in &status.passes {
        let rate = pass.rows_per_second.map(|rate| format!(", {rate:.0} rows/s per worker"));
        let _ = writeln!(
            text,
            "  {:<32} {} of {}, {} of {}{}",
            escaped(&pass.column),
            pass.chunks.0,
            counted(pass.chunks.1, "chunk"),
            pass.rows.0,
            counted(pass.rows.1, "row"),
            rate.unwrap_or_default()
        );
    }
    if let Some(filling) = &status.filling {
        text += &progress(filling);
    }

    for instance in &status.instances {
        let _ = writeln!(
            text,
            "  instance {:<23} {}, shadow reads: {} of {} differed",
            escaped(&instance.instance),
            instance.phase,
            instance.mismatches,
            instance.compared
        );
    }

    for entry in &status.trail {
        let at = idgen::UnixTime::from_millis(entry.at_millis);
        let _ = writeln!(text, "  {at}  {}  {}", entry.event, escaped(&entry.who));
    }
    prose(&text)
}

/// Formats the progress of a backfill as one line.
fn progress(filling: &Filling) -> String {
    let rate = match filling.rows_per_second {
        Some(rate) => format!("{rate:.0} rows/s in the last minute"),
        None => "no rows were filled in the last minute".into(),
    };
    let left = filling.seconds_left.map(|seconds| format!(", about {}", span(seconds)));
    let lag = match &filling.lag {
        Some(Lag { replica, millis }) => {
            let replica = escaped(replica);
            format!(
                "; replica {replica} lags {millis} ms behind (beyond --max-lag, chunks wait for it)"
            )
        }
        None => String::new(),
    };

    let rows = counted(filling.rows_left, "row");
    format!("  {rate}; {rows} left{}{lag}\n", left.unwrap_or_default())
}

/// Prints a note with the name of the new migration and the command to run next.
pub(super) fn started(name: &str, next: &str) {
    let name = escaped(name);
    let word = quoted(&name);
    let end_of_flags = if name.starts_with('-') { "-- " } else { "" };
    exit::note(&format!(
        "the migration {name} is planned, and your tables are unchanged. Next, with the same \
         database: `idgen migrate {next} {end_of_flags}{word}`"
    ));
}
