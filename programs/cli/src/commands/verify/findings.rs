//! Formats the report of `idgen verify` as text.

use std::cmp::Reverse;
use std::io::{self, Write};
use std::time::Duration;

use idgen::input::{Skipped, escaped};
use idgen_verify::{
    Bad, Cause, Disorder, Duplicates, Event, Location, NodeReport, Report, Span, VersionReport,
};

use super::outcome::{Declarations, Outcome, when};
use super::scheme::is_plain_number;
use crate::input::advice;
use crate::text::count::{counted, grouped};
use crate::text::width::{columns, hanging};

/// A label and its text. A row with an empty label continues the row above.
pub(super) type Row = (String, String);

/// Writes the report with at most `max_entries` entries in each list, and ends it with the verdict.
pub(super) fn write(
    outcome: &Outcome,
    max_entries: usize,
    declared: Declarations,
    out: &mut dyn Write,
) -> io::Result<()> {
    let report = &outcome.report;
    let mut text = Text { rows: checks(outcome), ..Text::new(outcome) };
    text.rows.splice(..0, outcome.rounding().map(|rounding| ("rounded".into(), rounding)));
    text.nodes_and_events(max_entries);

    for layout in &outcome.layouts {
        let mut own = Text::new(layout);
        own.row("layout", &layout.title());
        if let Some(span) = &layout.report.span {
            own.span(span);
        }
        own.nodes_and_events(max_entries);
        text.rows.extend(own.rows);
    }

    if report.files.len() > 1 {
        for file in &report.files {
            let ids = counted(file.ids, "id");
            text.row("file", &format!("{}: {ids}, {}", file.name, file.format));
        }
    }

    let bold = anstyle::Style::new().bold();
    let width = columns();
    let line = |(label, text): &Row| hanging(&format!("  {label:<11} "), 14, &escaped(text), width);
    writeln!(out, "{bold}{}{bold:#}\n", outcome.title())?;
    text.rows.iter().try_for_each(|row| out.write_all(line(row).as_bytes()))?;
    write!(
        out,
        "\n{bold}{}{bold:#}",
        hanging("", 0, &verdict(outcome, max_entries, declared, "above"), width)
    )
}

/// Returns the line that says whether the check passed and why. `lists` says where the reader finds
/// the lists of records: `above` or `below`.
pub(super) fn verdict(
    outcome: &Outcome,
    max_entries: usize,
    declared: Declarations,
    lists: &str,
) -> String {
    let needs_order = declared.needs_order;
    let Report { ids, duplicates, bad, order, .. } = &outcome.report;
    let mut problems = Vec::new();
    let mut longest_cut_list = 0;
    let mut add = |problem: String, count: u64, listed: usize| {
        if (listed as u64) < count {
            longest_cut_list = longest_cut_list.max(count);
            problems.push(format!("{problem} ({} listed {lists})", grouped(listed as u64)));
        } else if count > 0 {
            problems.push(problem);
        }
    };

    let repeated = match outcome.are_duplicates_rounded() {
        true => format!("{} repeated, possibly because of rounding", counted(duplicates.ids, "id")),
        false => counted(duplicates.ids, "duplicate id"),
    };
    add(repeated, duplicates.ids, duplicates.first.len());
    add(
        counted(bad.records, &format!("invalid {}", Text::new(outcome).record)),
        bad.records,
        bad.first.len(),
    );
    let out_of_order = format!("{} out of order", counted(order.of_nodes, "id"));
    if needs_order {
        add(out_of_order.clone(), order.of_nodes, order.first.len());
    }
    if needs_order && !order.meant {
        problems.push("the ids have no common order".into());
    }

    if problems.is_empty() {
        if let Some(doubt) = outcome.doubt(declared) {
            return format!("failed: {doubt}");
        }
        return match (*ids, order.of_nodes) {
            (0, _) => "passed: the input has no ids".into(),
            (_, 0) if needs_order => {
                "passed: no duplicates, no invalid ids, and none out of order".into()
            }
            (_, 0) => "passed: no duplicates and no invalid ids".into(),
            _ => format!(
                "passed: no duplicates and no invalid ids; {out_of_order}, which fails the check \
                 only with --ordered"
            ),
        };
    }
    let mut verdict = format!("failed: {}", problems.join(", "));
    // A list that was cut to fit the memory limit does not grow with `--list`.
    if longest_cut_list > 0 && !outcome.is_shortened(max_entries) {
        verdict += &format!("; pass --list {longest_cut_list} to see all");
    }
    verdict
}

/// Returns the report's rows about all ids together, such as duplicates and order. The caller must
/// escape the rows before it prints them.
pub(super) fn checks(outcome: &Outcome) -> Vec<Row> {
    let report = &outcome.report;
    let mut text = Text::new(outcome);

    let is_known = outcome.guess.as_ref().is_none_or(|guess| guess.is_probable());
    let condition = if is_known { "" } else { "if the guessed scheme is right, " };
    // Rounding has its own row.
    for found in report.causes.iter().filter(|found| found.cause != Cause::Rounding) {
        let duplicates = counted(found.duplicates, "duplicate");
        let cause = match found.cause {
            Cause::Unknown => found.cause.name().into(),
            cause => format!("{condition}probably {}", cause.name()),
        };
        text.row("cause", &format!("{cause}: {duplicates}"));
        text.row("evidence", &found.evidence);
        text.row("remedy", found.remedy);
    }

    if let Some(guess) = &outcome.guess {
        text.row("scheme", &guess.text);
    }
    text.rows.extend(outcome.mixture().map(|mixture| ("other ids".into(), mixture)));
    text.rows.extend(outcome.caution.clone().map(|caution| ("caution".into(), caution)));
    for file in &report.files {
        text.rows.extend(
            file.note.as_ref().map(|note| ("note".into(), format!("{}: {note}", file.name))),
        );
    }
    if report.skipped != Skipped::default() {
        let [read, invalid] = [report.ids, report.bad.records].map(grouped);
        text.row("rows", &format!("{read} read, {invalid} invalid, {}", report.skipped));
    }

    text.row("distinct", &grouped(report.distinct));
    text.duplicates(&report.duplicates);
    text.bad(&report.bad);
    text.versions(&report.versions);
    if report.order.meant {
        text.order(&report.order);
    }
    text.skewed_sequences();

    match &report.span {
        // The ticks of two layouts can differ in length, so each layout has its own rows for them.
        Some(span) if !outcome.layouts.is_empty() => text.time(span),
        Some(span) => text.span(span),
        None => {}
    }
    text.rows
}

/// The rows of the report so far.
struct Text<'a> {
    outcome: &'a Outcome,
    /// What to call a record in messages, such as "line" or "item".
    record: &'static str,
    rows: Vec<Row>,
}

impl<'a> Text<'a> {
    fn new(outcome: &'a Outcome) -> Self {
        let units = outcome.report.files.iter().map(|file| file.unit);
        let record = units.reduce(|one, other| if one == other { one } else { "record" });
        Self { outcome, record: record.unwrap_or("line"), rows: Vec::new() }
    }

    fn row(&mut self, label: &str, text: &str) {
        self.rows.push((label.into(), text.into()));
    }

    fn place(&self, place: &Location) -> String {
        self.outcome.place(place)
    }

    /// Warns if so many ids have the sequence number 0 that sharding by `id % n` would be uneven.
    fn skewed_sequences(&mut self) {
        let report = &self.outcome.report;
        let zeros: u64 = report.nodes.iter().filter_map(|node| node.sequence_zeros).sum();

        // In an evenly spread set, at most one id in 64 has the sequence number 0.
        let is_skewed = zeros >= 50 && zeros > report.distinct / 16;
        let can_spread = self.outcome.scheme.spread_offsets().is_ok_and(|offsets| offsets > 1);
        if is_skewed && can_spread {
            let found = format!(
                "{} % of the ids have the sequence number 0",
                100 * zeros / report.distinct
            );
            self.row(
                "shards",
                &format!("{found}; to shard by id % n, generate the ids with the spread setting"),
            );
        }
    }
    /// Ends a list that shows only `listed` of `all` entries.
    fn unlisted(&mut self, all: u64, listed: usize) {
        let more = all.saturating_sub(listed as u64);
        if listed > 0 && more > 0 {
            self.row("", &format!("and {} more", grouped(more)));
        }
    }

    fn versions(&mut self, versions: &[VersionReport]) {
        for (i, found) in versions.iter().enumerate() {
            let ids = counted(found.ids, "id");
            let duplicates = counted(found.duplicates, "duplicate");
            let version = found.version;
            let first = self.place(&found.first);
            let mut text = format!("{version}: {ids}, {duplicates}, first in {first}");
            if let (Some(from), Some(to)) = (found.from, found.to) {
                text += &format!(", {from} to {to}");
            }
            self.row(if i == 0 { "versions" } else { "" }, &text);
        }
    }

    fn event(&mut self, event: &Event) {
        let (name, sentence) = self.outcome.event(event);
        self.row(&name, &sentence);
        self.row("", &format!("from {} {}", event.from.id, when(&event.from)));
        self.row("", &format!("to   {} {}", event.to.id, when(&event.to)));
    }

    fn duplicates(&mut self, found: &Duplicates) {
        let records = match found.ids {
            0 => "none".into(),
            ids => {
                let further = counted(found.further, &format!("more {}", self.record));
                format!("{}, repeated in {further}", counted(ids, "id"))
            }
        };
        if self.outcome.are_duplicates_rounded() {
            self.row("duplicates", &format!("unknown; equal after rounding: {records}"));
        } else {
            self.row("duplicates", &records);
        }

        for id in &found.first {
            let places: Vec<_> = id.places.iter().map(|place| self.place(place)).collect();
            let written =
                if id.written == id.id { String::new() } else { format!("{} = ", id.written) };
            self.row("", &format!("{written}{}, {} times: {}", id.id, id.times, places.join(", ")));
        }
        self.unlisted(found.ids, found.first.len());
    }

    fn bad(&mut self, found: &Bad) {
        let records = match found.records {
            0 => "none".into(),
            records => counted(records, self.record),
        };
        self.row("invalid", &records);

        for bad in &found.first {
            let place = self.place(&bad.place);
            let is_header = bad.place.record == 1
                && self.record == "line"
                && !bad.found.contains(|part: char| part.is_ascii_digit());
            let advice = match &bad.input_fault {
                Some(fault) => advice(fault, self.outcome.is_selected),
                None if is_header => "if this is a header, pass the column's name with --column",
                None => "",
            };
            let joint = if advice.is_empty() { "" } else { "; " };
            self.row("", &format!("{place}: '{}': {}{joint}{advice}", bad.found, bad.fault));
        }
        self.unlisted(found.records, found.first.len());
    }

    fn order(&mut self, found: &Disorder) {
        let order = match (found.of_nodes, found.of_files) {
            (0, 0) => "ascending in each file".into(),
            (0, ids) => {
                let ids = counted(ids, "id");
                format!("ascending for each node; {ids} out of order across nodes")
            }
            (ids, _) => format!("{} out of order", counted(ids, "id")),
        };
        self.row("order", &order);

        for inversion in &found.first {
            let place = self.place(&inversion.place);
            self.row("", &format!("{place}: {} after {}", inversion.id, inversion.before));
        }
        self.unlisted(found.of_nodes, found.first.len());
    }

    fn nodes_and_events(&mut self, max_nodes: usize) {
        let report = &self.outcome.report;
        self.rows.extend(self.outcome.restarts().map(|text| ("file order".into(), text)));
        if !report.nodes.is_empty() {
            self.nodes(&report.nodes, max_nodes);
        }
        report
            .profile
            .iter()
            .flat_map(|profile| &profile.events)
            .for_each(|event| self.event(event));
    }

    fn time(&mut self, span: &Span) {
        match (span.from, span.to) {
            (Some(from), Some(to)) => self.row("time", &format!("{from} to {to}")),
            (None, Some(to)) => self.row("time", &format!("until {to}")),
            (_, None) => {}
        }
    }

    fn span(&mut self, span: &Span) {
        self.time(span);
        if is_plain_number(&self.outcome.scheme) {
            return self.missing_numbers(span);
        }

        let empty = match span.empty {
            0 => "no empty ticks".into(),
            empty => counted(empty, "empty tick"),
        };
        self.row("ticks", &format!("{} with ids, {empty} in between", grouped(span.ticks)));
        self.row("longest gap", &gap(span));
    }

    /// Adds the rows about gaps, for plain numbers. Each of their ticks is one number.
    fn missing_numbers(&mut self, span: &Span) {
        let Some(widest) = &span.widest else { return self.row("missing", "none") };
        let bounds = match &self.outcome.number_range {
            Some(range) => format!("{} and {}", range.start(), range.end()),
            None => "the smallest and the largest".into(),
        };
        self.row("missing", &format!("{} between {bounds}", counted(span.empty, "number")));
        self.row("longest gap", &counted(widest.ticks, "number"));
    }

    /// Adds the rows for the nodes with the most ids.
    fn nodes(&mut self, nodes: &[NodeReport], max_nodes: usize) {
        self.row("nodes", &grouped(nodes.len() as u64));

        let mut most: Vec<_> = nodes.iter().collect();
        most.sort_by_key(|node| Reverse(node.ids));
        for node in most.iter().take(max_nodes) {
            let gap = node.span.as_ref().map(gap).unwrap_or_default();
            let skipped = match node.left_out {
                Some(numbers) if numbers > 0 => {
                    format!(", {} skipped", counted(numbers, "sequence number"))
                }
                _ => String::new(),
            };
            let ids = counted(node.ids, "id");
            self.row("", &format!("{}: {ids}, longest gap {gap}{skipped}", node.node));
        }
        if let Some(others) = most.len().checked_sub(max_nodes).filter(|&others| others > 0) {
            self.row("", &format!("and {}", counted(others as u64, "more node")));
        }
    }
}

/// Formats the longest period without ids.
fn gap(span: &Span) -> String {
    let Some(gap) = &span.widest else { return "none".into() };
    let nanos = gap.nanos.and_then(|nanos| u64::try_from(nanos).ok());
    let length = match nanos.map(Duration::from_nanos) {
        Some(time) => crate::text::age::length(time),
        None => counted(gap.ticks, "tick"),
    };
    match gap.after {
        Some(after) => format!("{length} after {after}"),
        None => length,
    }
}
