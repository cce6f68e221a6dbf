//! Renders a report for a terminal.

use idgen_support::prose::wrapped;

use super::document::{Block, Role, Section, Span};

const INDENT: &str = "  ";
const GAP: &str = "  ";
const BITS_PER_LINE: usize = 64;

// Parameters of ANSI's codes for styles.
const BOLD: u8 = 1;
const DIM: u8 = 2;

pub(super) fn render(sections: &[Section], columns: usize, colored: bool) -> String {
    let pen = Pen { width: columns.clamp(60, 100) - INDENT.len(), colored };
    let parts: Vec<_> = sections.iter().map(|section| pen.section(section)).collect();
    parts.join("\n")
}

/// Renders blocks at a given line width, with or without colours.
struct Pen {
    width: usize,
    colored: bool,
}

impl Pen {
    fn section(&self, section: &Section) -> String {
        let heading = self.styled(BOLD, &wrapped(&section.heading, self.width).join("\n"));
        let blocks: Vec<_> = section.blocks.iter().map(|block| self.indented(block)).collect();
        format!("{heading}\n{}", blocks.join("\n"))
    }

    fn indented(&self, block: &Block) -> String {
        self.lines(block).iter().map(|line| format!("{INDENT}{}\n", line.trim_end())).collect()
    }

    fn lines(&self, block: &Block) -> Vec<String> {
        match block {
            Block::Paragraph(text) => wrapped(text, self.width),
            Block::Facts(facts) => {
                let rows: Vec<_> =
                    facts.iter().cloned().map(|(label, text)| vec![label, text]).collect();
                self.table(&rows).concat()
            }
            Block::Code(caption, code) => {
                // The code may contain a file name from the user, so replace any control
                // characters.
                let line = |line: &str| format!("{INDENT}{}", line.replace(char::is_control, "?"));
                [self.styled(DIM, caption)].into_iter().chain(code.lines().map(line)).collect()
            }
            Block::Table(rows) => {
                let mut rows = self.table(rows);
                rows[0].iter_mut().for_each(|line| *line = self.styled(DIM, line.trim_end()));
                rows.concat()
            }
            Block::Bits(spans) => self.bits(spans),
        }
    }

    /// Lays out a table, and returns the lines of each row. The widest columns are narrowed, and
    /// their text wrapped, until the table fits.
    fn table(&self, rows: &[Vec<String>]) -> Vec<Vec<String>> {
        let widest = |column: usize| rows.iter().map(|row| length(&row[column])).max().unwrap_or(0);
        let mut widths: Vec<_> = (0..rows[0].len()).map(widest).collect();
        let room = self.width - GAP.len() * (widths.len() - 1);
        while widths.iter().sum::<usize>() > room
            && let Some(width) = widths.iter_mut().max()
        {
            *width -= 1;
        }

        rows.iter().map(|row| row_lines(row, &widths)).collect()
    }

    /// A character for each bit, with a space between fields, and the names of the fields below.
    fn bits(&self, spans: &[Span]) -> Vec<String> {
        let mut picture = String::new();
        let mut drawn = 0;
        for span in spans {
            let (spare, color) = match span.role {
                Role::Fixed => ("·", DIM),
                Role::Time => ("░", 36),
                Role::Node => ("░", 33),
                Role::Sequence => ("░", 32),
                Role::Random => ("░", 35),
            };
            for bit in (0..span.bits).rev() {
                picture += &self.styled(color, if bit < span.used { "█" } else { spare });
                drawn += 1;
                if drawn == BITS_PER_LINE {
                    picture.push('\n');
                } else if bit == 0 {
                    picture.push(' ');
                }
            }
        }

        let names: Vec<_> =
            spans.iter().map(|span| format!("{} {}", span.name, span.bits)).collect();
        let legend = format!("{} (█ needed, ░ spare)", names.join(" | "));
        picture.lines().map(String::from).chain(wrapped(&legend, self.width)).collect()
    }

    fn styled(&self, style: u8, text: &str) -> String {
        if self.colored { format!("\x1b[{style}m{text}\x1b[0m") } else { text.into() }
    }
}

/// Wraps each cell of a table row to the width of its column, and returns the row's lines.
fn row_lines(row: &[String], widths: &[usize]) -> Vec<String> {
    let cells: Vec<_> = row.iter().zip(widths).map(|(cell, &width)| wrapped(cell, width)).collect();
    let mut lines = vec![String::new(); cells.iter().map(Vec::len).max().unwrap_or(0)];
    for (cell, width) in cells.iter().zip(widths) {
        for (i, line) in lines.iter_mut().enumerate() {
            *line += &format!("{:width$}{GAP}", cell.get(i).map_or("", String::as_str));
        }
    }
    lines
}

fn length(text: &str) -> usize {
    text.chars().count()
}
