//! Draws a timeline as SVG: a bar for each phase, and a line of text for each of its steps.

use super::timeline::{Bar, NO_LOCKS, Timeline, format_duration};

/// The height of a phase's row (`ROW`) and of a step's line (`LINE`), in pixels.
const ROW: usize = 28;
const LINE: usize = 16;

/// The x coordinates at which the phase names (`LEFT`) and the bars (`BARS`) begin.
const LEFT: usize = 12;
const BARS: usize = 160;

/// The width of all bars together.
const COLUMNS: usize = 320;

/// The space between columns.
const GAP: usize = 24;

/// The assumed width of a character. Most characters are narrower, so text does not run into the
/// next column.
const CHARACTER: usize = 7;

/// The colours of a bar, and what each means.
const WORKS: (&str, &str) = ("#2e6db3", "the database works");
const IDLE: (&str, &str) = ("#9aa5b1", "the database has no work");
const DESTROYS: (&str, &str) = ("#b3402e", "cannot be rolled back");

impl Timeline {
    /// The timeline as SVG: a bar for each phase, and a line of text for each of its steps.
    #[must_use]
    pub fn svg(&self) -> String {
        let steps = || self.bars.iter().flat_map(|bar| &bar.steps);
        let titles = steps().map(|(title, _)| text_width(title)).max().unwrap_or(0);
        let notes_x = (BARS + COLUMNS).max(2 * LEFT + titles) + GAP;
        let holds = steps().map(|(_, holds)| text_width(holds));
        let notes = holds.chain(self.bars.iter().map(|bar| text_width(&note(bar)))).max();
        let width = notes_x + notes.unwrap_or(0) + GAP;
        let height = (self.bars.len() + 4) * ROW + steps().count() * LINE;

        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
             font-family=\"sans-serif\" font-size=\"13\" fill=\"#1f2933\">\n\
             <rect width=\"{width}\" height=\"{height}\" fill=\"#ffffff\"/>\n"
        );
        let title = format!("Migration {}", self.name);
        svg += &format!("<title>{}</title>\n", escaped(&title));
        text(&mut svg, (LEFT, ROW), " font-size=\"18\"", &title);

        // The legend.
        let mut x = LEFT;
        for (colour, meaning) in [WORKS, IDLE, DESTROYS] {
            bar(&mut svg, (x, 2 * ROW - 13), 16, colour);
            text(&mut svg, (x + 22, 2 * ROW), "", meaning);
            x += 22 + text_width(meaning) + GAP;
        }

        // The headings of the columns.
        let heads =
            [(LEFT, "phase"), (BARS, "time, on a logarithmic scale"), (notes_x, "duration; locks")];
        for (x, head) in heads {
            text(&mut svg, (x, 3 * ROW), " font-weight=\"bold\"", head);
        }

        // A row for each phase, with its steps below.
        let mut y = 4 * ROW;
        for (phase, start, width) in self.layout(COLUMNS) {
            text(&mut svg, (LEFT, y), "", phase.phase.name());
            bar(&mut svg, (BARS + start, y - 13), width.max(3), colour(phase));
            text(&mut svg, (notes_x, y), "", &note(phase));
            for (title, holds) in &phase.steps {
                y += LINE;
                let small = " font-size=\"11\" fill=\"#52606d\"";
                text(&mut svg, (2 * LEFT, y), small, title);
                text(&mut svg, (notes_x, y), small, holds);
            }
            y += ROW;
        }
        svg + "</svg>\n"
    }
}

fn colour(bar: &Bar) -> &'static str {
    match bar.seconds {
        _ if bar.phase.is_destructive() => DESTROYS.0,
        Some(_) => WORKS.0,
        None => IDLE.0,
    }
}

/// Returns the text beside a phase's bar: its duration and its locks.
fn note(bar: &Bar) -> String {
    match bar.locks {
        NO_LOCKS => format!("{}; no lock", format_duration(bar.seconds)),
        locks => format!("{}; blocks {locks}", format_duration(bar.seconds)),
    }
}

fn text_width(text: &str) -> usize {
    text.chars().count() * CHARACTER
}

fn bar(svg: &mut String, (x, y): (usize, usize), width: usize, colour: &str) {
    *svg +=
        &format!("<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"16\" fill=\"{colour}\"/>\n");
}

fn text(svg: &mut String, (x, y): (usize, usize), style: &str, text: &str) {
    *svg += &format!("<text x=\"{x}\" y=\"{y}\"{style}>{}</text>\n", escaped(text));
}

fn escaped(text: &str) -> String {
    // XML forbids most control characters, even as entities. So first replace them with visible
    // escapes such as `\u{1b}`.
    idgen_support::html::escaped(&idgen_support::escape::escaped(text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::course::Settings;
    use crate::schema::example;

    #[test]
    fn the_picture_names_every_phase_and_step_and_has_room_for_each() {
        let mut plan = example();
        plan.tables[0].name = "customers_".repeat(12);
        let course = plan.course(Settings::default()).unwrap();
        let svg = Timeline::of(&plan, &course).svg();
        let x_of = |part: &str| {
            let line = svg.lines().find(|line| line.contains(part)).expect(part);
            let x = line.split("x=\"").nth(1).and_then(|rest| rest.split('"').next());
            x.unwrap().parse::<usize>().unwrap()
        };
        for leg in &course {
            x_of(&format!(">{}<", leg.phase));
            for planned in &leg.on {
                let title = escaped(&planned.step.title);
                let begin = x_of(&format!(">{title}<"));
                let next = x_of(&format!(">{}<", escaped(&planned.to_string())));
                assert!(begin + title.chars().count() * 6 < next, "{title}");
            }
        }
        assert!(svg.starts_with("<svg") && svg.ends_with("</svg>\n"));
    }
}
