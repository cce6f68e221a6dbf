//! Draws the charts for `idgen verify --html`. The labels are HTML text outside the SVG, so that
//! they do not shrink with the chart on a narrow screen.

#![expect(clippy::cast_precision_loss, reason = "a drawing needs few digits")]

use idgen::UnixTime;
use idgen_verify::{EventKind, Profile};

use crate::text::count::{counted, grouped};

/// Draws a histogram of ids over time. Numbered markers above the histogram show the events.
pub(super) fn timeline(profile: &Profile) -> String {
    let count = profile.columns.len();
    let most = greatest(&profile.columns);
    // Use a logarithmic scale if fewer than a fifth of the non-empty columns reach 5% of the
    // tallest. Otherwise one burst would flatten all other columns.
    let is_logarithmic = profile.columns.iter().filter(|&&ids| ids > most / 20).count() * 5
        < profile.columns.iter().filter(|&&ids| ids > 0).count();
    let scaled = |ids: u64| if is_logarithmic { (ids as f64).ln_1p() } else { ids as f64 };

    let mut shapes = String::new();
    for (x, &ids) in profile.columns.iter().enumerate().filter(|(_, ids)| **ids > 0) {
        let height = (100.0 * scaled(ids) / scaled(most)).max(1.0);
        shapes += &format!(
            "<path class=first d='M{x}.08 100v-{height:.1}h.84V100z'>\
             <title>{} from {}</title></path>",
            counted(ids, "id"),
            label(profile, x as u128 * u128::from(profile.column_ticks)).join(" ")
        );
    }

    let half = scaled(most) / 2.0;
    let middle = format!("{:.0}", if is_logarithmic { half.exp_m1() } else { half });
    let middle = match middle.parse::<u64>() {
        Ok(middle) if most >= 10 => grouped(middle),
        _ => String::new(),
    };

    format!(
        "<div class=plot><span></span>{}<div class=scale><span>{}</span><span>{middle}</span>\
         <span>0</span></div><svg class=columns role=img aria-label='Ids over time' \
         viewBox='0 0 {count} 100' preserveAspectRatio=none>\
         <path class=grid d='M0 0H{count}M0 50H{count}M0 100H{count}'/>{shapes}</svg>{}</div>{}",
        markers(profile),
        grouped(most),
        axis(profile),
        if is_logarithmic { "<p class=legend>The scale is logarithmic.</p>" } else { "" },
    )
}

/// Renders links to the events, in enough rows that they do not overlap.
fn markers(profile: &Profile) -> String {
    const WIDTH_PERCENT: f64 = 8.0;
    let whole = profile.column_ticks as f64 * profile.columns.len() as f64;

    let mut rows: Vec<(Vec<f64>, String)> = Vec::new();
    for (event, number) in profile.events.iter().zip(1..).take(30) {
        let middle = i128::from(event.from.tick.midpoint(event.to.tick));
        let left = 100.0 * (middle - i128::from(profile.first_tick)) as f64 / whole;
        let has_place =
            matches!(event.kind, EventKind::Burst { .. } | EventKind::Gap | EventKind::ClockJump);
        if !has_place || !(0.0..=100.0).contains(&left) {
            continue;
        }

        let is_free =
            |taken: &[f64]| taken.iter().all(|other| (other - left).abs() > WIDTH_PERCENT);
        let row = rows.iter().position(|(taken, _)| is_free(taken)).unwrap_or(rows.len());
        rows.resize_with(rows.len().max(row + 1), Default::default);
        rows[row].0.push(left);
        rows[row].1 +=
            &format!("<a class=mark href='#event-{number}' style='left:{left:.1}%'>{number}</a>");
    }

    let rows: String = rows.iter().rev().map(|(_, marks)| format!("<div>{marks}</div>")).collect();
    format!("<div class=marks>{rows}</div>")
}

/// Draws one horizontal strip per node, showing the node's ids over time. A stronger colour means
/// more ids.
pub(super) fn strips(profile: &Profile) -> String {
    let most = profile.nodes.iter().map(|node| greatest(&node.columns)).max().unwrap_or(1);
    let mut rows = String::new();
    for node in &profile.nodes {
        let name = node.node;
        let count = node.columns.len();
        rows += &format!(
            "<span>{name}</span><svg class=strip role=img aria-label='Ids of {name} over time' \
             viewBox='0 0 {count} 1' preserveAspectRatio=none>"
        );
        for (x, &ids) in node.columns.iter().enumerate().filter(|(_, ids)| **ids > 0) {
            let strength = 0.15 + 0.85 * (ids as f64 / most as f64).sqrt();
            rows += &format!(
                "<path class=first opacity={strength:.2} d='M{x} 0h1v1h-1z'>\
                 <title>{}</title></path>",
                counted(ids, "id")
            );
        }
        rows += "</svg>";
    }
    format!("<div class=plot>{rows}{}</div>", axis(profile))
}

/// Draws a bar for each label, with its count. The labels must already be HTML.
pub(super) fn bars(counts: &[(String, u64)]) -> String {
    let most = counts.iter().map(|&(_, count)| count).max().unwrap_or(0).max(1);
    let row = |(label, count): &(String, u64)| {
        let width = (1_000 * u128::from(*count)).div_ceil(most.into()) as f64 / 10.0;
        format!(
            "<tr><th scope=row>{label}</th><td><svg aria-hidden=true><rect class=first y='15%' \
             height='70%' width='{width}%'/></svg></td><td>{}</td></tr>",
            grouped(*count)
        )
    };
    format!("<table class=bars>{}</table>", counts.iter().map(row).collect::<String>())
}

fn axis(profile: &Profile) -> String {
    let ticks = profile.columns.len() as u128 * u128::from(profile.column_ticks);
    let span = |at| format!("<span>{}</span>", label(profile, at).join("<br>"));
    format!("<span></span><div class=axis>{}</div>", [0, ticks / 2, ticks].map(span).concat())
}

/// Returns the date and the time of day at `ticks` ticks after the start of the first column.
fn label(profile: &Profile, ticks: u128) -> [String; 2] {
    const SECOND: u64 = 1_000_000_000;
    let Some((from, tick_nanos)) = profile.from.zip(profile.tick_nanos) else {
        return ["tick".into(), (u128::from(profile.first_tick) + ticks).to_string()];
    };

    let nanos = from.as_nanos().saturating_add_unsigned(ticks * u128::from(tick_nanos));
    let unit = if profile.column_ticks >= SECOND / tick_nanos { SECOND } else { 1_000 };
    let time = UnixTime::from_nanos(nanos - nanos.rem_euclid(unit.into())).to_string();
    let (day, time) = time.trim_end_matches('Z').split_once('T').unwrap_or_default();
    [day.into(), time.into()]
}

fn greatest(counts: &[u64]) -> u64 {
    counts.iter().copied().max().unwrap_or(0).max(1)
}
