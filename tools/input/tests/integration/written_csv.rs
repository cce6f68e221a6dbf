//! Whatever the `csv` crate writes is read back exactly, or refused as ambiguous.

use csv::{QuoteStyle, Terminator, WriterBuilder};
use idgen_input::{Fault, Options, Reader};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

const NAMES: [&str; 3] = ["first", "second", "third"];

/// A cell joins some of these: prose, separators, quotes, line breaks, and the reader's own markers.
const PIECES: [&str; 22] = [
    "Hello, my order is late.",
    "Thanks, Bob",
    "Ann",
    "é",
    "7",
    "1763493252823306247",
    "8,b,c",
    ",",
    ";",
    "\t",
    "|",
    "\"",
    "\n",
    "\n",
    "\r\n",
    " ",
    "first",
    "NULL",
    "----",
    "(3 rows)",
    "# note",
    "",
];

/// A table as it is passed to the writer.
#[derive(Clone, Debug)]
struct Table {
    rows: Vec<Vec<String>>,
    delimiter: u8,
    style: QuoteStyle,
    terminator: Terminator,
    /// The index of the selected column.
    index: usize,
}

fn tables() -> impl Strategy<Value = Table> {
    let cell = vec(select(&PIECES[..]), 0..5).prop_map(|pieces| pieces.concat());
    let rows = (2..=NAMES.len())
        .prop_flat_map(move |count| (0..count, vec(vec(cell.clone(), count), 1..6)));
    let style = select(vec![QuoteStyle::Necessary, QuoteStyle::Always, QuoteStyle::NonNumeric]);
    let terminator = select(vec![Terminator::CRLF, Terminator::Any(b'\n')]);
    (rows, select(&b",;\t"[..]), style, terminator).prop_map(
        |((index, rows), delimiter, style, terminator)| Table {
            rows,
            delimiter,
            style,
            terminator,
            index,
        },
    )
}

impl Table {
    fn text(&self) -> String {
        let mut writer = WriterBuilder::new()
            .delimiter(self.delimiter)
            .quote_style(self.style)
            .terminator(self.terminator)
            .from_writer(Vec::new());
        writer.write_record(&NAMES[..self.rows[0].len()]).unwrap();
        self.rows.iter().for_each(|row| writer.write_record(row).unwrap());
        String::from_utf8(writer.into_inner().unwrap()).unwrap()
    }

    /// Gives each row a selected cell that begins with its number, so that no row is empty.
    fn numbered(mut self, cell: impl Fn(usize, &str) -> String) -> Self {
        for (at, row) in self.rows.iter_mut().enumerate() {
            row[self.index] = cell(at, &row[self.index]);
        }
        self
    }

    fn column(&self) -> Vec<Result<String, Fault>> {
        self.rows.iter().map(|row| Ok(row[self.index].clone())).collect()
    }

    fn read(&self, options: Options) -> Vec<Result<String, Fault>> {
        let text = self.text();
        let reader = Reader::new(text.as_bytes(), &options.column(NAMES[self.index])).unwrap();
        let values = reader.map(|record| record.unwrap().value);
        values.map(|value| value.map(|value| value.text).map_err(|invalid| invalid.fault)).collect()
    }
}

fn has_joined_rows(values: &[Result<String, Fault>]) -> bool {
    values.iter().any(|value| matches!(value, Err(Fault::JoinedRows(_))))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..Default::default() })]

    #[test]
    fn prop_written_ids_are_read_back_or_refused_as_ambiguous(table in tables()) {
        let table = table.numbered(|at, _| (1_000 + at).to_string());
        let found = table.read(Options::ids());
        prop_assert!(found == table.column() || has_joined_rows(&found), "{}{:?}", table.text(), found);
        prop_assert_eq!(table.read(Options::ids().valid_csv()), table.column(), "\n{}", table.text());
    }

    #[test]
    fn prop_written_names_are_read_back_or_refused_as_ambiguous(table in tables()) {
        let table = table.numbered(|at, cell| format!("n{at}{cell}"));
        let text = table.text();

        let found = table.read(Options::names());
        if !has_joined_rows(&found) {
            prop_assert_eq!(found.len(), table.rows.len(), "\n{}", text);
            for (found, name) in found.iter().zip(table.column()) {
                prop_assert!(*found == name || matches!(found, Err(Fault::Doubtful(_))), "{}{:?}", text, found);
            }
        }

        let with_lf = |name: Result<String, Fault>| name.map(|name| name.replace("\r\n", "\n"));
        let names = Vec::from_iter(table.column().into_iter().map(with_lf));
        prop_assert_eq!(table.read(Options::names().valid_csv().exact()), names, "\n{}", text);
    }
}
