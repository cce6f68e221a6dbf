//! `idgen schemes`: lists the schemes, or describes one.

use std::borrow::Cow;
use std::io::Write;

use clap::Args;
use idgen::blueprint::Method;
use idgen::catalog::Entry;
use idgen::layout::{Capacity, database_nodes};
use idgen::{Recipe, Scheme};
use idgen_guess::Format;
use idgen_support::prose::wrapped;
use serde_json::{Value, json};

use crate::exit::Failure;
use crate::output::stdout;
use crate::scheme::arguments::{format_names, generates, has_ended, is_preset, other_formats};
use crate::scheme::choice::entry;
use crate::text::count::grouped;
use crate::text::width::{columns, hanging};

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen schemes
  idgen schemes discord
  idgen schemes --json";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Describe this scheme in full
    #[arg(id = "scheme", value_name = "NAME", value_parser = format_names())]
    pub(crate) name: Option<String>,
    /// Print JSON: an object for one scheme, otherwise a list of objects
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let mut out = stdout::Lines::report().styled();
    if let Some(format) =
        other_formats().find(|format| Some(format.name()) == arguments.name.as_deref())
    {
        return Ok(out.write_all(other(format, arguments.json).as_bytes())?);
    }

    let named = arguments.name.as_deref().map(entry).transpose()?;
    let shown = match (named, arguments.json) {
        (Some(entry), true) => format!("{:#}\n", object(entry)),
        (Some(entry), false) => full(entry),
        (None, true) => {
            format!("{:#}\n", Value::from_iter(idgen::catalog().iter().map(object)))
        }
        (None, false) => table(columns()),
    };
    Ok(out.write_all(shown.as_bytes())?)
}

const COLUMNS: [&str; 9] =
    ["scheme", "bits", "layout", "nodes", "ids/s/node", "random", "until", "fits", "about"];

/// Columns of numbers, which align right.
const NUMBERS: [usize; 4] = [1, 3, 4, 5];

/// Columns that are shown at any width, in addition to the last column.
const ALWAYS: [usize; 4] = [0, 1, 6, 7];

/// Columns that are added if the terminal is wide enough, the most useful first.
const OPTIONAL: [usize; 4] = [4, 3, 5, 2];

/// The index of the last column, "about". An optional column is added only if at least
/// `MIN_ABOUT_WIDTH` characters remain for this column.
const ABOUT: usize = 8;
const MIN_ABOUT_WIDTH: usize = 60;

/// Renders a table of all schemes, at most `width` characters wide.
fn table(width: usize) -> String {
    let mut rows = vec![COLUMNS.map(String::from)];
    rows.extend(idgen::catalog().iter().map(row));
    let widths: [usize; COLUMNS.len()] =
        std::array::from_fn(|i| rows.iter().map(|row| row[i].len()).max().unwrap_or(0));
    let shown = columns_within(widths, width);

    let mut table = String::new();
    for (number, row) in rows.iter().enumerate() {
        let mut line = String::new();
        for &i in &shown {
            let cell = &row[i];
            let width = widths[i];
            line += &if NUMBERS.contains(&i) {
                format!("{cell:>width$}  ")
            } else {
                format!("{cell:<width$}  ")
            };
        }

        let bold = if number == 0 { anstyle::Style::new().bold() } else { anstyle::Style::new() };
        let about = summary(&row[ABOUT], width.saturating_sub(line.len()));
        table += &format!("{bold}{}{bold:#}", hanging(&line, line.len(), &about, width));
    }

    let mut notes = String::from(
        "fits: J = a JavaScript number, B = a signed 64-bit integer (BIGINT). For details, \
         run idgen schemes NAME.",
    );
    if shown.len() + 1 < COLUMNS.len() {
        notes += " A wider terminal shows more columns.";
    }

    let (presets, decoded): (Vec<_>, _) = other_formats().partition(|format| is_preset(format));
    let presets = name_list("presets:  ", &presets, width);
    let decoded = name_list("decoded:  ", &decoded, width);
    format!("{table}\n{presets}{decoded}\n{}\n", wrapped(&notes, width).join("\n"))
}

/// Lists the names of formats after a label, wrapped to `width`.
fn name_list(label: &str, formats: &[&Format], width: usize) -> String {
    let names: Vec<_> = formats.iter().map(|format| format.name()).collect();
    hanging(label, label.len(), &names.join(", "), width)
}

/// Shortens the text to `width` by replacing its last clauses with `…`. The first clause always
/// stays, even if it is too long.
fn summary(text: &str, width: usize) -> Cow<'_, str> {
    const MORE: &str = " …";
    if text.chars().count() <= width {
        return text.into();
    }

    for (end, _) in text.rmatch_indices([',', ';', ':']) {
        let ends_clause = text[end + 1..].starts_with(' ');
        let shortened = format!("{}{MORE}", &text[..end]);
        if ends_clause && shortened.chars().count() <= width {
            return shortened.into();
        }
    }
    text.into()
}

/// Chooses the columns to show before the last one.
fn columns_within(widths: [usize; COLUMNS.len()], width: usize) -> Vec<usize> {
    let mut shown: Vec<_> = ALWAYS.to_vec();
    let mut used: usize = ALWAYS.iter().map(|&i| widths[i] + 2).sum();
    for optional in OPTIONAL {
        used += widths[optional] + 2;
        if used + MIN_ABOUT_WIDTH > width {
            break;
        }
        shown.push(optional);
    }

    shown.sort_unstable();
    shown
}

/// How many nodes and ids the layout has room for.
struct Counts {
    nodes: u128,
    per_tick: u128,
    per_second: Option<u128>,
}

impl Counts {
    /// Returns `None` for schemes that rely on random bits or hashes. No counter limits their ids,
    /// so these counts do not apply.
    fn new(scheme: &Scheme) -> Option<Self> {
        let Capacity { nodes, ids_per_tick: per_tick, ids_per_second: per_second, .. } =
            scheme.capacity();
        Method::of(scheme).is_ok_and(Method::needs_lease).then_some(Self {
            nodes,
            per_tick,
            per_second,
        })
    }
}

fn row(entry: &Entry) -> [String; COLUMNS.len()] {
    let Scheme { name, layout, .. } = &entry.scheme;
    let capacity = entry.scheme.capacity();
    let counts = Counts::new(&entry.scheme);

    [
        name.to_string(),
        layout.width().to_string(),
        widths(&entry.scheme),
        or_dash(counts.as_ref().map(|counts| counts.nodes)),
        or_dash(counts.and_then(|counts| counts.per_second)),
        or_dash((capacity.random_bits > 0).then_some(capacity.random_bits)),
        or_dash(capacity.last.map(|last| year(&last.to_string()))),
        fits(entry).into(),
        entry.about.into(),
    ]
}

/// Formats a table cell, with a dash for a missing value.
fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or("-".into(), |value| value.to_string())
}

/// Extracts the year from a date: `2089` from 2089-09-06, or `10889` from +010889-08-02.
fn year(date: &str) -> String {
    date.split('-').next().unwrap_or(date).trim_start_matches(['+', '0']).to_owned()
}

/// Formats the width of each field in bits, from the highest field down.
fn widths(scheme: &Scheme) -> String {
    let widths: Vec<_> =
        scheme.layout.fields().iter().map(|field| field.bits().to_string()).collect();
    widths.join(":")
}

fn fits(entry: &Entry) -> &'static str {
    let capacity = entry.scheme.capacity();
    match (capacity.fits_javascript, capacity.fits_i64) {
        (true, _) => "J B",
        (false, true) => "B",
        (false, false) => "-",
    }
}

/// Describes a scheme from the catalog.
fn full(entry: &Entry) -> String {
    let title = title(entry.scheme.name.as_str(), entry.about);
    let source = wrapped_property("source", entry.source);
    let relies_on = wrapped_property("relies on", entry.rests_on);
    format!("{title}\n{}\n{source}{relies_on}", describe(&entry.scheme))
}

/// Formats one property of a scheme, whose text may need several lines.
fn wrapped_property(label: &str, text: &str) -> String {
    hanging(&format!("  {label:<12}"), 14, text, columns())
}

fn title(name: &str, about: &str) -> String {
    let bold = anstyle::Style::new().bold();
    hanging(&format!("{bold}{name}{bold:#}: "), name.len() + 2, about, columns())
}

/// Describes a format that is not in the catalog.
fn other(format: &Format, json: bool) -> String {
    let Format { about, source, scheme, .. } = format;
    let name = format.name();
    if json {
        let timebase = scheme.and_then(|scheme| scheme.timebase);
        let object = json!({
            "name": name,
            "about": about,
            "source": source,
            "generates": is_preset(format) && !scheme.as_ref().is_some_and(has_ended),
            "layout": scheme.map(|scheme| scheme.layout.to_string()),
            "epoch": timebase.map(|base| base.epoch().to_string()),
            "tick_nanos": timebase.map(|base| base.tick_nanos()),
        });
        return format!("{object:#}\n");
    }

    let title = title(name, about);
    let layout = scheme.as_ref().map(describe).unwrap_or_default();
    format!("{title}\n{layout}{}", wrapped_property("source", source))
}

/// Draws the scheme's layout, and lists its limits.
pub(crate) fn describe(scheme: &Scheme) -> String {
    let capacity = scheme.capacity();
    let mut shown = String::new();
    for line in scheme.layout.picture(None).to_string().lines() {
        shown += &format!("  {}\n", line.trim_end());
    }
    shown += &format!("\n  layout      {}\n", scheme.layout);

    if let (Some(base), Some(last)) = (scheme.timebase, capacity.last) {
        shown += &format!("  epoch       {}\n  tick        {:?}\n", base.epoch(), base.tick());
        let over = if has_ended(scheme) { ", so it generates no more ids" } else { "" };
        shown += &format!("  last tick   {last}{over}\n");

        if scheme.layout.width() == 64
            && let Some(signed) = capacity.last_signed
            && signed != last
        {
            shown += &format!("  signed      negative as a signed integer after {signed}\n");
        }
    }

    if capacity.random_bits > 0 {
        shown += &format!("  random      {} bits\n", capacity.random_bits);
    }
    if let Some(counts) = Counts::new(scheme) {
        shown += &format!("  nodes       {}\n", grouped(counts.nodes));
        if database_nodes(&scheme.layout).is_some() {
            let leased = grouped(counts.nodes - 2);
            shown += &format!("  leased      {leased}; two node ids belong to the database\n");
        }
        shown += &format!("  ids/tick    {} per node\n", grouped(counts.per_tick));
        if let Some(rate) = counts.per_second {
            shown += &format!("  ids/s       {}\n", rate_per_node(scheme, rate));
        }
    }

    shown += &format!("  BIGINT      {}\n", yes_or_no(capacity.fits_i64));
    shown += &format!("  JavaScript  {}\n", yes_or_no(capacity.fits_javascript));
    shown
}

/// Describes the layout's maximum rate, and the rate of single ids if that is lower.
fn rate_per_node(scheme: &Scheme, rate: u128) -> String {
    match scheme.capacity().single_ids_per_second {
        // UUID generators need no node id and count differently, so the lower limit does not apply
        // to them.
        Some(single) if single < rate && Recipe::of(*scheme).needs_node() => {
            format!("{} per node in batches, {} one by one", grouped(rate), grouped(single))
        }
        _ => format!("{} per node", grouped(rate)),
    }
}

fn yes_or_no(is_true: bool) -> &'static str {
    if is_true { "yes" } else { "no" }
}

/// Describes a scheme as a JSON object. Numbers that JavaScript might round are strings, and
/// properties that the scheme does not have are null.
fn object(entry: &Entry) -> Value {
    let Scheme { name, layout, timebase, text } = &entry.scheme;
    let capacity = entry.scheme.capacity();
    let counts = Counts::new(&entry.scheme);
    let per_second = counts.as_ref().and_then(|counts| counts.per_second);

    json!({
        "name": name.to_string(),
        "about": entry.about,
        "source": entry.source,
        "rests_on": entry.rests_on,
        "generates": generates(entry),
        "needs_node": entry.needs_node(),
        "bits": layout.width(),
        "layout": layout.to_string(),
        "text": text.name(),
        "epoch": timebase.map(|base| base.epoch().to_string()),
        "tick_nanos": timebase.map(|base| base.tick_nanos()),
        "last": capacity.last.map(|last| last.to_string()),
        "last_signed": capacity.last_signed.map(|last| last.to_string()),
        "nodes": counts.as_ref().map(|counts| counts.nodes.to_string()),
        "ids_per_tick": counts.as_ref().map(|counts| counts.per_tick.to_string()),
        "ids_per_second": per_second.map(|rate| rate.to_string()),
        "random_bits": capacity.random_bits,
        "time_ordered": layout.is_time_ordered(),
        "fits_bigint": capacity.fits_i64,
        "fits_javascript": capacity.fits_javascript,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_ends_between_clauses() {
        let text = "1,024 nodes, 4,096 ids a millisecond each; from 2020";
        assert_eq!(summary(text, 52), text);
        assert_eq!(summary(text, 51), "1,024 nodes, 4,096 ids a millisecond each …");
        assert_eq!(summary(text, 42), "1,024 nodes …");
        assert_eq!(summary(text, 10), text);
    }
}
