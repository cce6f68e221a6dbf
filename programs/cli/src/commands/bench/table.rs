//! Formats the benchmark results as tables for a terminal.

use super::measure::{Limits, SchemeResult, THREADS};
use super::{Report, digits, rate};
use crate::text::table::aligned;
use crate::text::width::{columns, hanging};

/// Formats the report: a line about the machine, a table of schemes and a table of text forms.
pub(super) fn text(report: &Report) -> String {
    let width = columns();
    let machine = format!("{}, idgen {}", report.machine, env!("CARGO_PKG_VERSION"));
    let mut text = hanging("", 0, &machine, width) + "\n";

    let mut heading = ["scheme", "one ns", "batch ns"].map(String::from).to_vec();
    heading.extend(THREADS.map(|threads| format!("{threads} thr/s")));
    heading.push("limit/s".into());
    let mut lines = vec![heading];
    lines.extend(report.schemes.iter().map(row));
    let Limits { addition, memset } = report.limits;
    lines.push(vec!["(addition)".into(), digits(addition)]);
    lines.push(vec!["(memory)".into(), String::new(), digits(memset)]);
    text += &aligned(&lines, &[0]);
    text.push('\n');

    for (label, about) in [
        (
            "one, batch",
            "the cost of an id in nanoseconds, alone or in a batch, without waits for the clock",
        ),
        ("1 thr/s", "the ids per second that this many threads can sustain with one generator"),
        ("limit/s", "the highest rate that the layout allows for one node id"),
        ("(addition)", "an atomic addition, for comparison"),
        ("(memory)", "filling 16 bytes of memory, for comparison"),
    ] {
        text += &hanging(&format!("  {label:<10}  "), 14, about, width);
    }
    text.push('\n');

    for why in &report.left_out {
        text += &hanging("skipped: ", 9, why, width);
    }
    if !report.left_out.is_empty() {
        text.push('\n');
    }

    let mut lines =
        vec![["form", "64-bit write", "read", "128-bit write", "read"].map(String::from).to_vec()];
    lines.extend(report.forms.iter().map(|result| {
        let nanos = [result.write[0], result.read[0], result.write[1], result.read[1]];
        [vec![result.form.name().into()], nanos.map(digits).to_vec()].concat()
    }));
    text += &aligned(&lines, &[0]);
    text + "\n  nanoseconds per id\n"
}

fn row(result: &SchemeResult) -> Vec<String> {
    let mut row = vec![result.scheme.name.to_string(), digits(result.one), digits(result.bulk)];
    row.extend(result.sustained.map(rate));
    row.push(capacity_text(result));
    row
}

pub(super) fn capacity_text(result: &SchemeResult) -> String {
    result.limit.map_or("-".into(), rate)
}

/// Describes how the ids sort.
pub(super) fn order(result: &SchemeResult) -> &'static str {
    if result.scheme.layout.tick_bits() == 0 {
        "none"
    } else if result.scheme.timebase.is_none() {
        "by count"
    } else if result.scheme.layout.is_time_ordered() {
        "by time"
    } else {
        "not by time"
    }
}
