//! The reader drops no row and hides no duplicate, even if cells look like its own markers.

use std::collections::BTreeSet;

use idgen_input::{Fault, Options, Reader, Record, Sink, Skip};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};

/// Titles, headers, rules, footers, comments and fences.
const MARKERS: [&str; 27] = [
    "Orders of March",
    "Report",
    "sep=",
    "id",
    "name",
    "order_id",
    "varchar",
    "--",
    "----",
    "====",
    ":---:",
    "+----+",
    "────",
    "1 row affected",
    "(3 rows)",
    "3 rows in set (0.01 sec)",
    "3 rows in set. Elapsed: 0.002 sec.",
    "(0.01 sec)",
    "3 rows in settings page",
    "2 rows selected.",
    "2 rows",
    "columns",
    "# note",
    "// note",
    "```",
    "```json",
    "\\.",
];

const ORDINARY: [&str; 4] = ["", "Ann", "7", "1763493252823306247"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Style {
    /// CSV or TSV.
    Delimited(&'static str),
    QuotedCsv,
    Psql,
    /// MySQL, and SQLite's `table` mode.
    Mysql,
    SqliteBox,
    DuckDb,
    Markdown,
    /// PowerShell, sqlcmd, and SQLite's `column` mode.
    Aligned,
}

const STYLES: [Style; 11] = [
    Style::Delimited(","),
    Style::Delimited(";"),
    Style::Delimited("\t"),
    Style::Delimited("|"),
    Style::QuotedCsv,
    Style::Psql,
    Style::Mysql,
    Style::SqliteBox,
    Style::DuckDb,
    Style::Markdown,
    Style::Aligned,
];

/// A table of several columns, of which one is named `id`.
#[derive(Clone, Debug)]
struct Table {
    style: Style,
    title: &'static str,
    has_header: bool,
    index: usize,
    rows: Vec<Vec<&'static str>>,
}

fn tables() -> impl Strategy<Value = Table> {
    let rows = |columns: usize| {
        let cell = prop_oneof![select(&MARKERS[..]), select(&ORDINARY[..])];
        (0..columns, vec(vec(cell, columns), 2..12))
    };
    let title = select(vec!["", "", "Sales of April\n", "# Sales\n\n", "```\n"]);
    (select(&STYLES[..]), title, (2..4_usize).prop_flat_map(rows)).prop_map(
        |(style, title, (index, rows))| Table { style, title, has_header: true, index, rows },
    )
}

impl Table {
    fn header(&self) -> Vec<&'static str> {
        let mut names = ["name", "note"][..self.rows[0].len() - 1].to_vec();
        names.insert(self.index, "id");
        names
    }

    /// Whether nothing tells the row at this index from a header, a border or a footer.
    fn is_ambiguous(&self, at: usize) -> bool {
        let row = &self.rows[at];
        let is_dashes = |cell: &&str| cell.chars().all(|part| "-=+:─".contains(part));
        // Spaces mark no empty cell, so a row with only a footer's text is that footer.
        let is_lone =
            self.style == Style::Aligned && row.iter().filter(|cell| !cell.is_empty()).count() == 1;
        // A spreadsheet pads a footer with empty cells.
        let is_padded_footer = row[0].trim_start_matches('(').starts_with(&format!("{at} row"))
            && row[1..].iter().all(|cell| cell.is_empty());
        *row == self.header() || row.iter().all(is_dashes) || is_lone || is_padded_footer
    }

    /// Gives each ambiguous row an ordinary cell outside the selected column.
    fn without_ambiguous_rows(mut self) -> Self {
        for at in 0..self.rows.len() {
            if self.is_ambiguous(at) {
                for (column, cell) in self.rows[at].iter_mut().enumerate() {
                    if column != self.index {
                        *cell = "Ann";
                    }
                }
            }
        }
        self
    }

    fn widths(&self) -> Vec<usize> {
        let width = |column: usize| {
            self.rows.iter().map(|row| row[column].chars().count()).fold(7, usize::max)
        };
        (0..self.rows[0].len()).map(width).collect()
    }

    fn line(&self, cells: &[&str]) -> String {
        let padded = cells.iter().zip(self.widths()).map(|(cell, width)| format!("{cell:width$}"));
        let padded: Vec<_> = padded.collect();
        let line = match self.style {
            Style::Delimited(separator) => cells.join(separator),
            Style::QuotedCsv => format!("\"{}\"", cells.join("\",\"")),
            // psql does not pad the last cell.
            Style::Psql => {
                let last = cells.len() - 1;
                format!(" {} | {}", padded[..last].join(" | "), cells[last])
            }
            Style::Mysql | Style::Markdown => format!("| {} |", padded.join(" | ")),
            Style::SqliteBox | Style::DuckDb => format!("│ {} │", padded.join(" │ ")),
            Style::Aligned => padded.join("  "),
        };
        line + "\n"
    }

    fn border(&self, dash: &str, [left, middle, right]: [&str; 3]) -> String {
        let runs: Vec<_> = self.widths().into_iter().map(|width| dash.repeat(width + 2)).collect();
        format!("{left}{}{right}\n", runs.join(middle))
    }

    /// Returns the lines above the rows, and those below them.
    fn frame(&self) -> [String; 2] {
        let header = if self.has_header { self.line(&self.header()) } else { String::new() };
        let count = self.rows.len();
        match self.style {
            Style::Delimited(_) | Style::QuotedCsv => [header, String::new()],
            Style::Psql => {
                [header + &self.border("-", ["", "+", ""]), format!("({count} rows)\n\n")]
            }
            Style::Mysql => {
                let border = self.border("-", ["+"; 3]);
                [
                    format!("{border}{header}{border}"),
                    format!("{border}{count} rows in set (0.00 sec)\n"),
                ]
            }
            Style::SqliteBox | Style::DuckDb => {
                let mut above = self.border("─", ["┌", "┬", "┐"]) + &header;
                let mut below = self.border("─", ["└", "┴", "┘"]);
                if self.style == Style::DuckDb {
                    above += &self.line(&vec!["varchar"; self.rows[0].len()]);
                    below += &format!("  {count} rows\n");
                }
                [above + &self.border("─", ["├", "┼", "┤"]), below]
            }
            Style::Markdown => [header + &self.border("-", ["|"; 3]), String::new()],
            Style::Aligned => {
                let runs: Vec<_> =
                    self.widths().into_iter().map(|width| "-".repeat(width)).collect();
                [header + &runs.join("  ") + "\n", format!("({count} rows affected)\n")]
            }
        }
    }

    /// Returns the text, and the line number of the first row.
    fn text(&self) -> (String, u64) {
        let [above, below] = self.frame();
        let above = self.title.to_owned() + &above;
        let rows: String = self.rows.iter().map(|row| self.line(row)).collect();
        (format!("{above}{rows}{below}"), above.lines().count() as u64 + 1)
    }
}

/// The rows that a reader has passed on. An empty row has no value, but still counts.
#[derive(Debug, Default)]
struct Rows(Vec<(u64, Result<String, Fault>)>);

impl Sink for Rows {
    fn record(&mut self, Record { number, value, .. }: Record) {
        self.0.push((number, value.map(|value| value.text).map_err(|invalid| invalid.fault)));
    }

    fn skipped(&mut self, number: u64, skip: Skip) {
        if skip == Skip::Empty {
            self.0.push((number, Err(Fault::Empty)));
        }
    }
}

fn read(text: &str, options: &Options) -> Result<Rows, idgen_input::Error> {
    let mut reader = Reader::new(text.as_bytes(), options)?;
    let mut rows = Rows::default();
    while reader.read(&mut rows)? {}
    Ok(rows)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, failure_persistence: None, ..Default::default() })]

    #[test]
    fn prop_each_row_gives_one_result_or_one_error(
        table in tables().prop_map(Table::without_ambiguous_rows),
        options in select(vec![Options::ids().verbatim(), Options::ids().searching(), Options::names()]),
        has_rows: bool,
    ) {
        let is_names = options == Options::names();
        let is_verbatim = options == Options::ids().verbatim();
        let options = if has_rows { options.with_rows() } else { options };
        let (text, first) = table.text();

        let mut rows = match read(&text, &options.column("id")) {
            Err(idgen_input::Error::AlignedNames) if table.style == Style::Aligned => return Ok(()),
            rows => rows.map_err(|error| TestCaseError::fail(format!("{error}\n{text}")))?.0,
        };
        // A title that resembles the values is read as one.
        rows.retain(|(number, _)| *number > 1 || table.title == "```\n");

        let numbers: Vec<_> = rows.iter().map(|(number, _)| *number).collect();
        prop_assert_eq!(numbers, Vec::from_iter((first..).take(table.rows.len())), "\n{}", text);

        for ((_, found), row) in rows.iter().zip(&table.rows) {
            if let Ok(value) = found && (is_names || is_verbatim) {
                prop_assert_eq!(value, row[table.index], "\n{}", text);
            }
        }
    }

    #[test]
    fn prop_a_duplicate_among_markers_never_passes(
        mut table in tables(),
        id in select([&MARKERS[..], &ORDINARY[1..]].concat()),
        [one, other] in any::<[Index; 2]>(),
        [is_first, is_by_name, has_header, is_declared] in any::<[bool; 4]>(),
    ) {
        // No other row may repeat an id or lack one, because that would already fail the check.
        const UNIQUE: [&str; 12] = ["11", "12", "13", "14", "15", "16", "17", "18", "19", "20", "21", "22"];
        let mut seen = BTreeSet::from(["", id]);
        for (row, spare) in table.rows.iter_mut().zip(UNIQUE) {
            if !seen.insert(row[table.index]) {
                row[table.index] = spare;
            }
        }

        let original = if is_first { 0 } else { one.index(table.rows.len() - 1) };
        let copy = original + 1 + other.index(table.rows.len() - original - 1);
        table.rows[original][table.index] = id;
        table.rows[copy][table.index] = id;

        let is_delimited = matches!(table.style, Style::Delimited(_) | Style::QuotedCsv);
        table.has_header = has_header || is_by_name || !is_delimited;
        let table = table.without_ambiguous_rows();
        // Any row may be taken for the header, and a copy of the header line is no row.
        prop_assume!(is_by_name || table.rows[original] != table.rows[copy]);

        // Without a header, some line must show that it is a row, and not a comment or in a frame.
        let is_unclear = |row: &Vec<&str>| {
            row[0].ends_with(" note") || (row[0].is_empty() && table.style == Style::Delimited("|"))
        };
        prop_assume!(table.has_header || !table.rows.iter().all(is_unclear));

        let column = if is_by_name { "id".into() } else { (table.index + 1).to_string() };
        let (text, _) = table.text();
        let options = Options::ids().verbatim().column(&column);
        let options = if is_declared { options.header(table.has_header) } else { options };
        let Ok(Rows(rows)) = read(&text, &options) else {
            prop_assert!(!is_by_name, "\n{}", text);
            return Ok(());
        };

        let copies = rows.iter().filter(|(_, value)| value.as_deref() == Ok(id)).count();
        let is_refused = rows.iter().any(|(_, value)| value.as_ref().is_err_and(|fault| *fault != Fault::Empty));
        prop_assert!(copies >= 2 || is_refused, "--column {}\n{}{:?}", column, text, rows);
    }
}

/// Returns the line number of each row.
fn numbers(text: &str) -> Vec<u64> {
    let Rows(rows) = read(text, &Options::ids().column("id")).unwrap();
    rows.into_iter().map(|(number, _)| number).collect()
}

#[test]
fn a_row_of_dashes_with_a_null_id_is_a_row() {
    for (text, expected) in [
        ("note,id\n----,\na,1\n----,\nb,2\n", &[2, 3, 4, 5][..]),
        (" note | id\n------+---\n a    | 1\n ---- | \n b    | 2\n(3 rows)\n", &[3, 4, 5]),
        (
            "| note | id |\n|------|----|\n| a    | 1  |\n| ---- |    |\n| b    | 2  |\n| c    |    |\n",
            &[3, 4, 5, 6],
        ),
        ("note  id\n----  --\na     1 \n----    \nb     2 \n", &[3, 4, 5]),
    ] {
        assert_eq!(numbers(text), expected, "{text}");
    }
}

#[test]
fn borders_and_footers_are_still_no_rows() {
    for (text, expected) in [
        ("note,id\n----,--\na,1\n(1 rows affected)\nnote,id\n----,--\nb,2\n", &[3, 7][..]),
        (
            "| note | id |\n| ---- | -- |\n| a    | 1  |\n|------|----|\n| b    | 2  |\n```\n",
            &[3, 5],
        ),
        ("note id\n---- --\na    1\n---- --\n-------\n1 row selected.\n", &[3]),
        ("NAME id\na 1\n1 row in set (0.01 sec)\n", &[2]),
        ("id\n1\n----\n3 rows in set\n", &[2]),
        ("id\n1\n3 rows in settings page\n", &[2, 3]),
    ] {
        assert_eq!(numbers(text), expected, "{text}");
    }
}

#[test]
fn a_table_in_which_each_line_may_be_a_title_is_read() {
    let Rows(rows) = read("sep=,a\nsep=,b\n", &Options::ids().column("2").header(false)).unwrap();
    assert_eq!(rows, [(1, Ok("a".into())), (2, Ok("b".into()))]);
}

#[test]
fn a_row_in_stray_quotes_does_not_turn_a_title_into_the_header() {
    let text = "Report\na,7,b\na,8,b\na,9,b\n\"Big,10,pipe 5\"\na,11,b\n";
    let Rows(rows) = read(text, &Options::ids().column("2")).unwrap();
    assert_eq!(Vec::from_iter(rows.iter().map(|(number, _)| *number)), [2, 3, 4, 5, 6]);
}
