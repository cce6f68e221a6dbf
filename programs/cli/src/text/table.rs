//! Tables for a terminal.

/// Two spaces between columns.
const GAP: usize = 2;

/// Formats a table whose first line is the heading. Columns are right-aligned, except for those
/// whose indexes are in `left`.
pub(crate) fn aligned(lines: &[Vec<String>], left: &[usize]) -> String {
    let widths = widths(lines);
    let mut text = String::new();

    for (number, line) in lines.iter().enumerate() {
        let cells = line.iter().zip(&widths).enumerate().map(|(i, (cell, &width))| {
            if left.contains(&i) { format!("{cell:<width$}") } else { format!("{cell:>width$}") }
        });
        let line = cells.collect::<Vec<_>>().join(&" ".repeat(GAP));
        let bold = if number == 0 { anstyle::Style::new().bold() } else { anstyle::Style::new() };
        text += &format!("{bold}{}{bold:#}\n", line.trim_end());
    }
    text
}

/// Like [`aligned`], but at most `width` characters wide. Omits the columns in `optional`, one
/// after the other, until the table fits.
pub(crate) fn aligned_within(
    width: usize,
    lines: Vec<Vec<String>>,
    left: &[usize],
    optional: &[usize],
) -> String {
    let widths = widths(&lines);
    let mut shown: Vec<_> = (0..widths.len()).collect();

    for omitted in optional {
        let total = shown.iter().map(|&i| widths[i] + GAP).sum::<usize>();
        if total.saturating_sub(GAP) <= width {
            break;
        }
        shown.retain(|i| i != omitted);
    }

    let kept = |line: Vec<String>| {
        let cells = line.into_iter().enumerate().filter(|(i, _)| shown.contains(i));
        cells.map(|(_, cell)| cell).collect()
    };
    let lines: Vec<_> = lines.into_iter().map(kept).collect();
    let left: Vec<_> = (0..shown.len()).filter(|&i| left.contains(&shown[i])).collect();
    aligned(&lines, &left)
}

/// Returns the width of each column.
fn widths(lines: &[Vec<String>]) -> Vec<usize> {
    let columns = lines.iter().map(Vec::len).max().unwrap_or(0);
    let width = |i: usize| {
        let cells = lines.iter().filter_map(|line| line.get(i));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    };
    (0..columns).map(width).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines() -> Vec<Vec<String>> {
        let line = |cells: [&str; 3]| cells.map(String::from).to_vec();
        vec![line(["a", "number", "b"]), line(["long", "7", "left"])]
    }

    fn plain(text: &str) -> String {
        anstream::adapter::strip_str(text).to_string()
    }

    #[test]
    fn cells_align_within_their_column() {
        assert_eq!(plain(&aligned(&lines(), &[0, 2])), "a     number  b\nlong       7  left\n");
    }

    #[test]
    fn a_table_without_room_leaves_columns_out() {
        let within = |width| plain(&aligned_within(width, lines(), &[0, 2], &[1, 0]));
        assert_eq!(within(18), plain(&aligned(&lines(), &[0, 2])));
        assert_eq!(within(17), "a     b\nlong  left\n");
        assert_eq!(within(9), "b\nleft\n");
        assert_eq!(within(1), within(9));
    }
}
