//! Renders the benchmark results as an HTML page, which needs no script and loads nothing.

use std::fmt::Display;

use idgen_support::html::{Page, escaped};

use super::chart::{Bar, Kind, Scale, bars};
use super::measure::{SchemeResult, THREADS};
use super::table::{capacity_text, order};
use super::{Report, digits, rate};

pub(super) fn html(report: &Report) -> String {
    let style = include_str!("page.css");
    let time = escaped(&report.at.to_string());
    let day = time.split('T').next().unwrap_or(&time);
    let machine = escaped(&report.machine.to_string());

    let sections = [
        summary(report),
        single_ids(report),
        batches(report),
        threads(report),
        text_forms(report),
        capacities(report),
        schemes(report),
        numbers(report),
        method(report),
    ]
    .concat();

    let main = format!(
        "<header>\n<h1>How fast ids are generated</h1>\n<p>{machine}<br>idgen {version}, \
         <time datetime=\"{time}\">{day}</time>{quick}</p>\n</header>\n{sections}",
        version = env!("CARGO_PKG_VERSION"),
        quick = if report.quick { ", measured with <code>--quick</code>: less exact" } else { "" },
    );
    let title = format!("idgen bench, {day}");
    Page { title: &title, style, main: &main, has_style_attributes: true }.html()
}

/// Returns a scheme's colour, which shows whether node ids or random bits make its ids unique.
fn kind(result: &SchemeResult) -> Kind {
    if result.needs_node { Kind::First } else { Kind::Second }
}

fn section(title: &str, lead: &str, body: &str) -> String {
    format!("<section>\n<h2>{title}</h2>\n<p>{lead}</p>\n{body}</section>\n")
}

const LEGEND: &str = "<p class=\"legend\"><span><i class=\"first\"></i>unique by node id</span> \
    <span><i class=\"second\"></i>unique by random bits</span> \
    <span><i class=\"limit\"></i>CPU limit</span></p>\n";

/// Renders a column heading.
fn heading(name: &str) -> String {
    format!("<th scope=\"col\">{name}</th>")
}

/// Renders a table that scrolls sideways if the page is too narrow for it.
fn table(headings: &str, rows: &str) -> String {
    format!(
        "<div class=\"wide\" tabindex=\"0\"><table>\n<thead><tr>{headings}</tr></thead>\n\
         <tbody>\n{rows}</tbody>\n</table></div>\n"
    )
}

/// Renders a table row that begins with a heading.
fn row(name: impl Display, cells: &str) -> String {
    format!("<tr><th scope=\"row\">{name}</th>{cells}</tr>\n")
}

/// Renders the best results as headline figures.
fn summary(report: &Report) -> String {
    let results = &report.schemes;
    let (Some(single), Some(batch), Some(steady)) = (
        results.iter().min_by(|a, b| a.one.total_cmp(&b.one)),
        results.iter().min_by(|a, b| a.bulk.total_cmp(&b.bulk)),
        results.iter().max_by(|a, b| best_rate(a).total_cmp(&best_rate(b))),
    ) else {
        return String::new();
    };

    let cards = [
        card(&format!("{} ns", digits(single.one)), "fastest single id", single),
        card(&format!("{} ns", digits(batch.bulk)), "fastest id in a batch", batch),
        card(&format!("{}/s", rate(best_rate(steady))), "highest steady rate", steady),
    ];
    format!("<div class=\"cards\">\n{}</div>\n", cards.concat())
}

/// Returns a scheme's highest steady rate, on any number of threads.
fn best_rate(result: &SchemeResult) -> f64 {
    result.sustained.into_iter().fold(0.0, f64::max)
}

fn card(figure: &str, caption: &str, result: &SchemeResult) -> String {
    let name = result.scheme.name;
    format!("<div><strong>{figure}</strong><span>{caption}: {name}</span></div>\n")
}

/// Returns a bar that shows a time in nanoseconds.
fn time_bar(label: &str, nanos: f64, kind: Kind) -> Bar {
    Bar { label: label.into(), value: nanos, text: format!("{} ns", digits(nanos)), kind }
}

/// Renders a chart with one bar for each scheme, fastest first. `nanos` selects the result to show.
/// `limit` is an extra bar, which shows the fastest that the machine allows.
fn by_scheme(report: &Report, title: &str, limit: Bar, nanos: fn(&SchemeResult) -> f64) -> String {
    let mut rows = Vec::new();
    for result in &report.schemes {
        rows.push(time_bar(result.scheme.name.as_str(), nanos(result), kind(result)));
    }
    rows.push(limit);

    rows.sort_by(|one, other| one.value.total_cmp(&other.value));
    LEGEND.to_owned() + &bars(title, &rows, Scale::Linear)
}

fn single_ids(report: &Report) -> String {
    section(
        "Single ids",
        "Nanoseconds per id if a program asks for one at a time, compared with an atomic addition. \
         Shorter is better.",
        &by_scheme(
            report,
            "Nanoseconds per single id, by scheme",
            time_bar("addition", report.limits.addition, Kind::Limit),
            |result| result.one,
        ),
    )
}

fn batches(report: &Report) -> String {
    section(
        "Batches",
        "Nanoseconds per id if a program asks for 256 at once, compared with filling 16 bytes of \
         memory. Shorter is better.",
        &by_scheme(
            report,
            "Nanoseconds per id in a batch, by scheme",
            time_bar("memory", report.limits.memset, Kind::Limit),
            |result| result.bulk,
        ),
    )
}

fn threads(report: &Report) -> String {
    let rates = report.schemes.iter().flat_map(|result| result.sustained);
    let shade = Shade::new(rates.clone().fold(f64::MAX, f64::min), rates.fold(0.0, f64::max));

    let mut rows = String::new();
    for result in &report.schemes {
        let cells = result.sustained.map(|per_second| shade.cell(per_second)).concat();
        let capacity = capacity_text(result);
        rows += &row(result.scheme.name, &format!("{cells}<td>{capacity}</td>"));
    }

    let counts = THREADS.map(|threads| heading(&threads.to_string())).concat();
    let headings = [heading("threads"), counts, heading("capacity")].concat();
    section(
        "Steady rates on several threads",
        "Ids per second from one generator that all threads share, one id at a time and without a \
         pause. The capacity is the highest rate that the layout allows for one node id. Measured \
         rates can be above it, because ids may run up to 10 ms ahead of the clock.",
        &table(&headings, &rows),
    )
}

/// Maps a rate to the intensity of a table cell's colour.
///
/// The range of colours covers at least a factor of ten. Otherwise, if all rates were nearly equal,
/// measurement noise would look like a large difference.
struct Shade {
    least: f64,
    /// Logarithm of the ratio between the rates that get the darkest and the palest colour.
    span: f64,
}

impl Shade {
    fn new(least: f64, greatest: f64) -> Self {
        let least = least.max(1.0);
        Self { least, span: (greatest / least).max(10.0).ln() }
    }

    /// Returns the colour's intensity, from 8% for the lowest rate to at most 52%.
    fn percent(&self, rate: f64) -> f64 {
        8.0 + 44.0 * (rate.max(self.least) / self.least).ln() / self.span
    }

    /// Renders a table cell with a rate, in the colour for that rate.
    fn cell(&self, per_second: f64) -> String {
        let percent = self.percent(per_second);
        format!("<td class=\"heat\" style=\"--share:{percent:.0}%\">{}</td>", rate(per_second))
    }
}

fn text_forms(report: &Report) -> String {
    let legend = "<p class=\"legend\"><span><i class=\"first\"></i>write</span> \
        <span><i class=\"second\"></i>read</span></p>\n";
    section(
        "Text forms",
        "Nanoseconds to write an id into a buffer on the stack, and to read and check it. Shorter \
         is better.",
        &[legend, &forms_chart(report, "64 bits", 0), &forms_chart(report, "128 bits", 1)].concat(),
    )
}

/// Renders the times to write and read each text form. `width` is 0 for 64-bit ids, and 1 for
/// 128-bit ids.
fn forms_chart(report: &Report, title: &str, width: usize) -> String {
    let mut rows = Vec::new();
    for result in &report.forms {
        rows.push(time_bar(result.form.name(), result.write[width], Kind::First));
        rows.push(time_bar("", result.read[width], Kind::Second));
    }
    format!("<h3>{title}</h3>\n{}", bars(title, &rows, Scale::Linear))
}

fn capacities(report: &Report) -> String {
    let mut rows = Vec::new();
    for result in &report.schemes {
        if let Some(value) = result.limit {
            let label = result.scheme.name.to_string();
            rows.push(Bar { label, value, text: format!("{}/s", rate(value)), kind: Kind::First });
        }
    }

    if rows.is_empty() {
        return String::new();
    }
    rows.sort_by(|one, other| other.value.total_cmp(&one.value));
    section(
        "Capacity",
        "The highest rate that each layout allows for one node id, regardless of the machine. Each \
         vertical line marks a factor of ten. A block of 2<sup>k</sup> node ids has \
         2<sup>k</sup> times the capacity.",
        &bars("Capacity of one node id in ids per second, by scheme", &rows, Scale::Log),
    )
}

fn schemes(report: &Report) -> String {
    let mut rows = String::new();
    for result in &report.schemes {
        let cells = format!(
            "<td>{}</td><td>{}</td><td>{}</td><td>{}</td><td class=\"words\">{}</td>",
            result.scheme.layout.width(),
            escaped(result.scheme.text.name()),
            order(result),
            result.checked,
            escaped(result.about),
        );
        rows += &row(result.scheme.name, &cells);
    }

    let headings = ["scheme", "bits", "text", "sorts", "checked"].map(heading).concat();
    section(
        "Schemes",
        "The column 'checked' shows how many ids were checked before the measurement. They were \
         all distinct and contained the current time.",
        &table(&(headings + "<th scope=\"col\" class=\"words\">about</th>"), &rows),
    )
}

/// Renders the charts' values as tables, so that readers can copy the numbers.
fn numbers(report: &Report) -> String {
    let mut scheme_rows = String::new();
    for result in &report.schemes {
        scheme_rows += &row(result.scheme.name, &number_cells(&[result.one, result.bulk]));
    }
    let scheme_headings = ["scheme", "single id", "id in a batch"];

    let mut form_rows = String::new();
    for result in &report.forms {
        let nanos = [result.write[0], result.read[0], result.write[1], result.read[1]];
        form_rows += &row(result.form.name(), &number_cells(&nanos));
    }
    let form_headings =
        ["form", "64 bits, write", "64 bits, read", "128 bits, write", "128 bits, read"];

    format!(
        "<section>\n<details>\n<summary>The charts as numbers, in nanoseconds</summary>\n{}{}\
         </details>\n</section>\n",
        table(&scheme_headings.map(heading).concat(), &scheme_rows),
        table(&form_headings.map(heading).concat(), &form_rows),
    )
}

fn number_cells(numbers: &[f64]) -> String {
    numbers.iter().map(|&number| format!("<td>{}</td>", digits(number))).collect()
}

fn method(report: &Report) -> String {
    let command = if report.quick { "idgen bench --quick" } else { "idgen bench" };
    let left_out: String =
        report.left_out.iter().map(|why| format!("<li>Skipped: {}</li>\n", escaped(why))).collect();
    format!(
        "<section class=\"method\">\n<h2>Method</h2>\n<ul>\n\
         <li>Measured by <code>{command}</code>. In each round, every scheme runs for a few \
         milliseconds. A result is the median of the rounds, without the time to read the clock. \
         Steady rates are the median of three runs.</li>\n\
         <li>The command selects schemes at run time. A program that selects its scheme at compile \
         time saves 1 or 2 ns per single id.</li>\n\
         <li>Ids keep all their guarantees while they are measured: current time, order, random \
         bits from a cryptographically secure source, and uniqueness after a fork.</li>\n\
         <li>Single ids and batches are measured in bursts that are too short to use up the ids of \
         a tick.</li>\n\
         <li>Compare only results of the same page. They differ between machines, and from day to \
         day. Using more threads than the CPU has cores is no faster.</li>\n\
         <li>benches/README.md compares idgen with other libraries.</li>\n\
         {left_out}</ul>\n</section>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn noise_does_not_change_the_colour() {
        let shade = Shade::new(4.0e6, 4.12e6);
        assert!(shade.percent(4.12e6) - shade.percent(4.0e6) < 1.0);
        let shade = Shade::new(1e3, 1e9);
        assert!((shade.percent(1e3) - 8.0).abs() < 1e-9);
        assert!((shade.percent(1e9) - 52.0).abs() < 1e-9);
    }
}
