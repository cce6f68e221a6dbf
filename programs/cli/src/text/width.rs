//! Finds the width of the output, and wraps text to fit.

use std::io;

use idgen_support::prose::wrapped;
use terminal_size::{Height, Width};

/// The width to use if there is no terminal and `$COLUMNS` is not set.
const DEFAULT_COLUMNS: usize = 80;

/// The minimum width of wrapped text beside a label, even if the terminal is too narrow for it.
const MIN_TEXT_COLUMNS: usize = 20;

/// Returns the width of the terminal on standard output. For a pipe or a file, returns `$COLUMNS`
/// or 80, so that redirected output does not depend on the terminal.
pub(crate) fn columns() -> usize {
    let terminal = width_of(terminal_size::terminal_size_of(io::stdout()));
    let variable = || std::env::var("COLUMNS").ok()?.parse().ok().filter(|&width| width > 0);
    terminal.or_else(variable).unwrap_or(DEFAULT_COLUMNS)
}

/// Returns the width of the terminal on standard error, or `None` for a pipe or a file.
pub(crate) fn error_columns() -> Option<usize> {
    width_of(terminal_size::terminal_size_of(io::stderr()))
}

fn width_of(terminal: Option<(Width, Height)>) -> Option<usize> {
    terminal.map(|(width, _)| usize::from(width.0)).filter(|&width| width > 0)
}

/// Wraps each line of a message. Commands in backquotes stay on one line, so that they can be
/// copied.
pub(crate) fn wrapped_message(message: &str, width: usize) -> String {
    /// Stands for a space that must not become a line break.
    const NO_BREAK_SPACE: &str = "\u{a0}";

    let wrap = |line: &str| {
        let parts = line.split('`').enumerate().map(|(i, part)| {
            let is_command = i % 2 == 1;
            if is_command { part.replace(' ', NO_BREAK_SPACE) } else { part.into() }
        });
        let line = parts.collect::<Vec<_>>().join("`");
        wrapped(&line, width).join("\n").replace(NO_BREAK_SPACE, " ")
    };
    message.lines().map(wrap).collect::<Vec<_>>().join("\n")
}

/// Wraps the lines that are wider than the output. Continuation lines are indented a little further
/// than the first line. In a row of a table, only the last column is wrapped.
#[cfg(feature = "migrate")]
pub(crate) fn fitted(text: &str) -> String {
    fitted_to(text, columns())
}

/// Like [`fitted`], but for an output that is `width` columns wide.
#[cfg(feature = "migrate")]
pub(crate) fn fitted_to(text: &str, width: usize) -> String {
    let fit = |line: &str| {
        let indent = line.len() - line.trim_start_matches(' ').len();
        if line.chars().count() <= width {
            return format!("{line}\n");
        }
        if line[indent..].contains("   ") {
            return fitted_row(line, indent, width);
        }

        let rest = width.saturating_sub(indent + CONTINUATION_INDENT).max(MIN_TEXT_COLUMNS);
        // `< 1 s` stays together.
        let mut lines = wrapped_message(&line[indent..].replace("< 1 s", "<\u{a0}1\u{a0}s"), rest);
        lines = lines.replace('\n', &format!("\n{:1$}", "", indent + CONTINUATION_INDENT));
        format!("{:indent$}{lines}\n", "")
    };
    text.lines().map(fit).collect()
}

/// Wraps the last column of a table's row. If the other columns leave too little room, the last
/// column begins on the next line.
#[cfg(feature = "migrate")]
fn fitted_row(row: &str, indent: usize, width: usize) -> String {
    let (others, last) = row.split_at(row.rfind("  ").map_or(0, |gap| gap + 2));
    let start = others.chars().count();
    let (others, start) = if start + MIN_TEXT_COLUMNS <= width {
        (others.to_owned(), start)
    } else {
        let start = indent + CONTINUATION_INDENT;
        (format!("{}\n{}", others.trim_end(), " ".repeat(start)), start)
    };
    let lines = wrapped_message(last, width.saturating_sub(start).max(MIN_TEXT_COLUMNS));
    format!("{others}{}\n", lines.replace('\n', &format!("\n{:start$}", "")))
}

/// How much further the rest of a wrapped line is indented.
#[cfg(feature = "migrate")]
const CONTINUATION_INDENT: usize = 4;

/// Puts `text` to the right of a label that is `indent` columns wide, and wraps it with a hanging
/// indent.
pub(crate) fn hanging(label: &str, indent: usize, text: &str, width: usize) -> String {
    let lines = wrapped(text, width.saturating_sub(indent).max(MIN_TEXT_COLUMNS));
    format!("{label}{}\n", lines.join(&format!("\n{:indent$}", "")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(feature = "migrate")]
    fn only_long_lines_are_wrapped() {
        let text = "short\n  closed lag: the replica is behind by 20 ms, wait for it\n";
        let fitted =
            "short\n  closed lag: the replica is\n      behind by 20 ms, wait for\n      it\n";
        assert_eq!(fitted_to(text, 32), fitted);
    }

    #[test]
    #[cfg(feature = "migrate")]
    fn only_the_last_column_of_a_row_is_wrapped() {
        let row = "swapped   █  the new id becomes the key\n";
        assert_eq!(fitted_to(row, 39), row);
        assert_eq!(fitted_to(row, 33), "swapped   █  the new id becomes\n             the key\n");
        assert_eq!(fitted_to(row, 32), "swapped   █\n    the new id becomes the key\n");
    }

    #[test]
    fn text_hangs_beside_its_label() {
        let text = "eighteen and twenty letters";
        assert_eq!(hanging("why  ", 5, text, 25), "why  eighteen and twenty\n     letters\n");
        assert_eq!(hanging("why  ", 5, text, 7), hanging("why  ", 5, text, 25));
    }

    #[test]
    fn messages_keep_their_lines_and_commands() {
        let message = "2 faults:\nrun `idgen node list` and wait";
        assert_eq!(wrapped_message(message, 40), message);
        let narrow = "2 faults:\nrun\n`idgen node list`\nand wait";
        assert_eq!(wrapped_message(message, 12), narrow);
    }
}
