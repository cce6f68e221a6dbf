//! Renders the outcome of a check as an HTML page, which needs no script and loads nothing.

use std::cmp::Reverse;

use idgen_support::escape::escaped;
use idgen_support::html::{self, Page};
use idgen_verify::{Moment, Profile};

use super::charts::{bars, strips, timeline};
use super::findings::{checks, verdict};
use super::outcome::{Declarations, Outcome, when};
use crate::text::count::{counted, grouped};

/// Number of nodes that get a bar.
const MAX_BARS: usize = 16;

/// Renders the page, which opens with the verdict. `max_entries` is the limit of each list.
pub(super) fn html(outcome: &Outcome, max_entries: usize, declared: Declarations) -> String {
    let report = &outcome.report;
    let style = concat!(include_str!("../bench/page.css"), include_str!("page.css"));
    let title = escaped(&outcome.title()).into_owned();
    let files = match &*report.files {
        [only] => text(&only.name),
        files => counted(files.len() as u64, "file"),
    };

    let charts = match &*outcome.layouts {
        [] => charts(outcome),
        layouts => charts_by_layout(layouts),
    };

    // The reader of a failed check wants the records at fault before any chart.
    let fails = outcome.fails(declared);
    let sections = [
        Some(cards(outcome, declared)),
        outcome.rounding().map(|rounding| section("Rounded ids", &sentence(&rounding), "")),
        fails.then(|| details(outcome, declared)),
        versions(outcome),
        Some(charts),
        (!fails).then(|| details(outcome, declared)),
    ];
    let sections: String = sections.into_iter().flatten().collect();

    let class = if fails { "fault" } else { "passed" };
    let verdict = text(&verdict(outcome, max_entries, declared, "below"));
    let main = format!(
        "<p id=verdict class={class}>{verdict}</p>\n<h1>{}</h1>\n\
         <p>Read from {files} by <code>idgen verify</code>. Times are in UTC.</p>\n{sections}",
        html::escaped(&title)
    );
    Page { title: &title, style, main: &main, has_style_attributes: true }.html()
}

/// Renders the charts of each layout that has ids, under its own heading.
fn charts_by_layout(layouts: &[Outcome]) -> String {
    let mut html = String::new();
    for (layout, number) in layouts.iter().filter(|layout| layout.report.ids > 0).zip(1_u32..) {
        // Each layout numbers its events from 1, so its anchors need a prefix.
        let charts = charts(layout).replace("#event-", &format!("#event-{number}-"));
        let charts = charts.replace("id=event-", &format!("id=event-{number}-"));
        html += &format!("<h2>{}</h2>\n{charts}", text(&layout.title()));
    }
    html
}

/// Renders the sections about the times, nodes and sequences of one layout.
fn charts(outcome: &Outcome) -> String {
    let profile = outcome.report.profile.as_ref();
    let sections = [
        Some(over_time(outcome)),
        profile.map(|profile| events(outcome, profile)),
        nodes(outcome),
        profile.and_then(|profile| sequences(outcome, profile)),
    ];
    sections.into_iter().flatten().collect()
}

fn cards(outcome: &Outcome, declared: Declarations) -> String {
    let report = &outcome.report;
    let mut cards = card("distinct", report.distinct, "");
    cards += &fault_card("repeated", report.duplicates.ids);
    cards += &fault_card("invalid", report.bad.records);
    if report.order.meant {
        let disorder = report.order.of_nodes;
        cards += &match declared.needs_order {
            true => fault_card("out of order", disorder),
            false => card("out of order", disorder, ""),
        };
    }
    format!("<div class=cards>{cards}</div>\n")
}

/// Renders a count that is highlighted unless it is 0.
fn fault_card(label: &str, count: u64) -> String {
    card(label, count, if count > 0 { " class=fault" } else { "" })
}

fn card(label: &str, count: u64, attributes: &str) -> String {
    format!("<div><strong{attributes}>{}</strong><span>{label}</span></div>", grouped(count))
}

fn versions(outcome: &Outcome) -> Option<String> {
    let counts: Vec<_> =
        outcome.report.versions.iter().map(|found| (text(found.version), found.ids)).collect();
    (!counts.is_empty()).then(|| section("Versions", "UUIDs of each version.", &bars(&counts)))
}

fn over_time(outcome: &Outcome) -> String {
    let Some(profile) = &outcome.report.profile else {
        return section("Ids over time", "The ids are not ordered by a timestamp.", "");
    };
    let mut about =
        format!("Distinct {} ids per {}.", profile.scheme, outcome.length(profile.column_ticks));
    if profile.from.is_none() {
        about += " To see times instead of ticks, pass --scheme or --epoch.";
    }
    section("Ids over time", &about, &timeline(profile))
}

fn events(outcome: &Outcome, profile: &Profile) -> String {
    let mut items = String::new();
    for (event, number) in profile.events.iter().zip(1..) {
        let (name, about) = outcome.event(event);
        items += &format!(
            "<li id=event-{number}><span class=mark>{number}</span><div><b>{}</b> {}\
             <dl>{}{}</dl></div></li>\n",
            text(&sentence(&name)),
            text(&sentence(&about)),
            moment("from", &event.from),
            moment("to", &event.to),
        );
    }

    let found = if items.is_empty() {
        "Nothing stands out. The ids are spread evenly, or there are too few to tell."
    } else {
        "The largest events of each kind. They are hints, and do not fail the check."
    };
    let clocks = match outcome.restarts() {
        Some(restarts) => sentence(&restarts),
        None if profile.shows_clocks => {
            "Clock jumps and skew assume that the ids are in creation order.".into()
        }
        None => {
            "Clock jumps were not checked: that needs ids of one scheme in creation order.".into()
        }
    };
    section(
        "What stands out",
        &format!("{found} {clocks}"),
        &format!("<ol class=events>{items}</ol>"),
    )
}

/// Renders one end of an event, as an entry of a description list.
fn moment(label: &str, moment: &Moment) -> String {
    let id = text(&moment.id);
    format!("<dt>{label}</dt><dd><code>{id}</code> <time>{}</time></dd>", when(moment))
}

fn nodes(outcome: &Outcome) -> Option<String> {
    let report = &outcome.report;
    let noun = outcome.node_noun();
    let mut nodes: Vec<_> = report.nodes.iter().collect();
    nodes.sort_by_key(|node| Reverse(node.ids));
    let all = counted(nodes.len() as u64, noun);
    let about = match nodes.len() {
        0 => return None,
        1..=MAX_BARS => format!("The ids come from {all}."),
        _ => format!("The {MAX_BARS} busiest of {all}."),
    };

    let counts: Vec<_> =
        nodes.iter().take(MAX_BARS).map(|node| (node.node.to_string(), node.ids)).collect();
    let mut charts = bars(&counts);
    if let Some(profile) = &report.profile
        && nodes.len() > 1
    {
        charts += "<h3>Over time: a stronger colour means more ids</h3>";
        charts += &strips(profile);
    }
    Some(section(&format!("Ids by {noun}"), &about, &charts))
}

fn sequences(outcome: &Outcome, profile: &Profile) -> Option<String> {
    let capacity = 1_u128 << profile.sequences.len().checked_sub(1)?;
    let label = |bits: u32| match bits {
        0 | 1 => bits.to_string(),
        _ => format!("{}–{}", grouped(1_u128 << (bits - 1)), grouped((1_u128 << bits) - 1)),
    };
    let counts: Vec<_> =
        profile.sequences.iter().zip(0..).map(|(&ids, bits)| (label(bits), ids)).collect();

    let about = format!(
        "Ids by their sequence number. The fullest tick of a {} has {} of {} possible ids.",
        outcome.node_noun(),
        grouped(profile.most_in_a_tick),
        grouped(capacity)
    );
    Some(section("Sequence use", &about, &bars(&counts)))
}

/// Renders the rows of the text report, beginning with those that fail the check.
fn details(outcome: &Outcome, declared: Declarations) -> String {
    let report = &outcome.report;
    let mut failed = String::new();
    let mut others = String::new();

    // A row without a label continues the row above, and moves with it.
    for group in checks(outcome).chunk_by(|_, (label, _)| label.is_empty()) {
        let (label, _) = &group[0];
        let fails = match label.as_str() {
            "duplicates" => report.duplicates.ids > 0,
            "invalid" => report.bad.records > 0,
            "order" => declared.needs_order && !report.is_ordered(),
            _ => false,
        };

        let (rows, class) = if fails { (&mut failed, " class=fault") } else { (&mut others, "") };
        *rows += &format!("<dt{class}>{}</dt>", text(label));
        rows.extend(group.iter().map(|(_, about)| format!("<dd>{}</dd>\n", text(about))));
    }

    let about = "The result of each check, with the first records that fail it.";
    section("Checks", about, &format!("<dl class=checks>{failed}{others}</dl>"))
}

/// Renders a section. `body` is HTML; `heading` and `about` are plain text.
fn section(heading: &str, about: &str, body: &str) -> String {
    format!("<section>\n<h2>{}</h2>\n<p>{}</p>\n{body}\n</section>\n", text(heading), text(about))
}

fn sentence(words: &str) -> String {
    let (first, rest) = words.split_at_checked(1).unwrap_or(("", words));
    format!("{}{rest}.", first.to_uppercase())
}

/// Escapes a text for use as the content of an HTML element.
fn text(text: &str) -> String {
    html::escaped(&escaped(text))
}
