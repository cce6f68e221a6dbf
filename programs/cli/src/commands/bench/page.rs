//! Renders the benchmark results as an HTML page, which needs no script and loads nothing.

use idgen_input::html::{Page, escaped};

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

/// Renders the best results as headline figures.
fn summary(report: &Report) -> String {
    let fastest = |nanos: fn(&SchemeResult) -> f64| {
        report.schemes.iter().min_by(|one, other| nanos(one).total_cmp(&nanos(other)))
    };
    let best_rate = |result: &SchemeResult| result.sustained.into_iter().fold(0.0, f64::max);
    let highest_rate =
        report.schemes.iter().max_by(|one, other| best_rate(one).total_cmp(&best_rate(other)));

    let card = |value: String, what: &str, result: &SchemeResult| {
        let name = result.scheme.name;
        format!("<div><strong>{value}</strong><span>{what}: {name}</span></div>\n")
    };

    let (Some(one), Some(bulk), Some(highest_rate)) =
        (fastest(|result| result.one), fastest(|result| result.bulk), highest_rate)
    else {
        return String::new();
    };
    format!(
        "<div class=\"cards\">\n{}{}{}</div>\n",
        card(format!("{} ns", digits(one.one)), "fastest single id", one),
        card(format!("{} ns", digits(bulk.bulk)), "fastest id in a batch", bulk),
        card(format!("{}/s", rate(best_rate(highest_rate))), "highest steady rate", highest_rate),
    )
}

/// Renders a chart with one bar for each scheme, fastest first. `nanos` selects the result to show.
/// `limit` is the label and time of an extra bar, which shows the fastest that the machine allows.
fn by_scheme(
    report: &Report,
    title: &str,
    limit: (&str, f64),
    nanos: impl Fn(&SchemeResult) -> f64,
) -> String {
    let bar = |label: String, nanos: f64, kind| {
        let text = format!("{} ns", digits(nanos));
        Bar { label, value: nanos, text, kind }
    };

    let schemes = report.schemes.iter();
    let mut rows: Vec<_> = schemes
        .map(|result| bar(result.scheme.name.to_string(), nanos(result), kind(result)))
        .collect();
    rows.push(bar(limit.0.into(), limit.1, Kind::Limit));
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
            ("addition", report.limits.addition),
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
            ("memory", report.limits.memset),
            |result| result.bulk,
        ),
    )
}

fn threads(report: &Report) -> String {
    let rates = || report.schemes.iter().flat_map(|result| result.sustained);
    let shade = Shade::new(rates().fold(f64::MAX, f64::min), rates().fold(0.0, f64::max));
    let cell = |per_second: f64| {
        let percent = shade.percent(per_second);
        format!("<td class=\"heat\" style=\"--share:{percent:.0}%\">{}</td>", rate(per_second))
    };

    let row = |result: &SchemeResult| {
        let cells: String = result.sustained.into_iter().map(cell).collect();
        let name = result.scheme.name;
        let capacity = capacity_text(result);
        format!("<tr><th scope=\"row\">{name}</th>{cells}<td>{capacity}</td></tr>\n")
    };

    let rows: String = report.schemes.iter().map(row).collect();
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
}

fn text_forms(report: &Report) -> String {
    let chart = |title: &str, width: usize| {
        let mut rows = Vec::new();
        for result in &report.forms {
            let name = result.form.name();
            for (label, nanos, kind) in
                [(name, result.write[width], Kind::First), ("", result.read[width], Kind::Second)]
            {
                let text = format!("{} ns", digits(nanos));
                rows.push(Bar { label: label.into(), value: nanos, text, kind });
            }
        }
        format!("<h3>{title}</h3>\n{}", bars(title, &rows, Scale::Linear))
    };

    let legend = "<p class=\"legend\"><span><i class=\"first\"></i>write</span> \
        <span><i class=\"second\"></i>read</span></p>\n";
    section(
        "Text forms",
        "Nanoseconds to write an id into a buffer on the stack, and to read and check it. Shorter \
         is better.",
        &[legend, &chart("64 bits", 0), &chart("128 bits", 1)].concat(),
    )
}

fn capacities(report: &Report) -> String {
    let bar = |result: &SchemeResult| {
        let value = result.limit?;
        let label = result.scheme.name.to_string();
        let text = format!("{}/s", rate(value));
        Some(Bar { label, value, text, kind: Kind::First })
    };

    let mut rows: Vec<_> = report.schemes.iter().filter_map(bar).collect();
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
    let row = |result: &SchemeResult| {
        format!(
            "<tr><th scope=\"row\">{}</th><td>{}</td><td>{}</td><td>{}</td><td>{}</td>\
             <td class=\"words\">{}</td></tr>\n",
            result.scheme.name,
            result.scheme.layout.width(),
            escaped(result.scheme.text.name()),
            order(result),
            result.checked,
            escaped(result.about),
        )
    };

    let rows: String = report.schemes.iter().map(row).collect();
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
    let row = |name: &str, numbers: &[f64]| {
        let cells: String = numbers.iter().map(|&n| format!("<td>{}</td>", digits(n))).collect();
        format!("<tr><th scope=\"row\">{name}</th>{cells}</tr>\n")
    };

    let schemes = report
        .schemes
        .iter()
        .map(|result| row(&result.scheme.name.to_string(), &[result.one, result.bulk]));
    let forms = report.forms.iter().map(|result| {
        let nanos = [result.write[0], result.read[0], result.write[1], result.read[1]];
        row(result.form.name(), &nanos)
    });

    format!(
        "<section>\n<details>\n<summary>The charts as numbers, in nanoseconds</summary>\n{}{}\
         </details>\n</section>\n",
        table(
            &["scheme", "single id", "id in a batch"].map(heading).concat(),
            &schemes.collect::<String>()
        ),
        table(
            &["form", "64 bits, write", "64 bits, read", "128 bits, write", "128 bits, read"]
                .map(heading)
                .concat(),
            &forms.collect::<String>(),
        ),
    )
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
         <li>docs/reference/benchmarks.md compares idgen with other libraries.</li>\n\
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
