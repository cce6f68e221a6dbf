//! Every row of the input is accounted for, and no guess hides a duplicate.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::Value;

use crate::input::expect;
use crate::program::{self, Ended, Run};

const U: &str = "018f94d4-3fb2-7123-8123-4567890abcde";
const HEX: &str = "018f94d43fb2712381234567890abcde";
const CONVERT: &str = "convert uuid hex";

/// The exit code, standard output and standard error.
pub(crate) fn run(arguments: &str, input: &str) -> Ended {
    let mut command = program::command();
    command.env("IDGEN_PUBLIC_KEYS", "07".repeat(32)).env("COLUMNS", "1000");
    command.args(arguments.split(' ')).write_stdin(input).run()
}

/// The output for an input. In both, `@` stands for a UUID and `%` for its hex digits.
fn mapped(arguments: &str, input: &str) -> String {
    run(arguments, &input.replace('@', U)).stdout.replace(U, "@").replace(HEX, "%")
}

#[test]
fn a_value_is_not_taken_for_a_header() {
    let by_number = "verify --scheme text --column 1";
    expect(by_number, "kQzXw,Ann\nb7Rt2,Bob\nkQzXw,Cy\n", 1, "--no-header");
    let by_number = &format!("{by_number} --no-header");
    expect(by_number, "kQzXw,Ann\nb7Rt2,Bob\nkQzXw,Cy\n", 1, "kQzXw, 2 times");
    expect(by_number, "red,Ann\nb7,Bob\nred,Ann\n", 1, "red, 2 times");
    let shown = expect("verify --scheme text", "red\nblue\nred\napi-key\ngreen\n", 1, "red, 2");
    assert!(shown.starts_with("5 text ids"), "{shown}");
    expect("verify --scheme text", "api-key\nred\napi-key\n", 1, "api-key, 2 times");
    expect("verify --column id", "1,a\n1,b\nid,name\n2,c\n", 1, "1, 2 times");
}

#[test]
fn a_first_row_with_a_null_is_no_header() {
    for null in ["NULL", "\\N", "None"] {
        let rows = format!("{null}\tAnn\n{U}\tBob\n{U}\tCy\n");
        let Ended { code, stdout: output, .. } = run("convert uuid hex --column 1", &rows);
        assert_eq!((code, output), (1, format!("\n{HEX}\n{HEX}\n")), "{null}");
    }
}

#[test]
fn a_late_copy_of_a_guessed_header_is_refused() {
    let rows: String = (10..99).map(|n| format!("b{n},Bob\n")).collect();
    let flags = "verify --column 1";
    expect(flags, format!("green,Ann\n{rows}"), 0, "89 read, 0 invalid, 1 header");
    for copy in ["green,Ann", "green,Cy"] {
        expect(flags, format!("green,Ann\n{rows}{copy}\n"), 1, "a duplicate of line 1");
    }
}

#[test]
fn stray_quotes_hide_no_row() {
    let table = "id\tname\n1\t\"Big\n2\tb\n2\tpipe 5\"\n3\tc\n";
    let shown = expect("verify --column id", table, 1, "line 2: '1\\t\"Big': a quote");
    assert!(shown.contains("2, 2 times"), "{shown}");
    expect("verify --column id", "a,b,id,n\n\"x,y\",7,1\nx,y,7,2\n", 1, "this row has 3");
    let letter = "id,note\n1,\"Dear Ann,\nwell, thanks\n12, Main Street\"\n2,b\n";
    expect("verify --column id", letter, 0, "2 read, 0 invalid, 1 header, 2 continued");
}

#[test]
fn the_report_counts_every_line() {
    let table = "Orders of March\nid;name\n1;a\n\n;;\nx;b\nid;name\n2;c\n";
    expect("verify --column id", table, 1, "2 read, 1 invalid, 2 empty, 2 header, 1 title");
    let report: Value =
        serde_json::from_str(&run("verify --column id --json", table).stdout).unwrap();
    assert_eq!(report["skipped"]["empty"], 2);
    assert_eq!(report["files"][0]["skipped"]["title"], 1);
    expect("verify --key no", "a no=1\nstarted\n", 0, "1 read, 0 invalid, 1 without key");
}

#[test]
fn each_row_gets_one_line() {
    let Ended { code, stdout: shown, stderr: errors, .. } = run("public encode order", "5\n\n7\n");
    assert_eq!((code, &*errors), (0, "note: rows: 2 read, 0 invalid, 1 empty\n"));
    assert_eq!(run("public decode order", &shown).stdout, "5\n\n7\n");
    for table in [
        "n,id\n1,@\n2,\n3,@\n",
        "n,id\n1,@\n2,bad\n3,@\n",
        "Orders\n\nn,id\n1,@\n,\n3,@\n",
        "id\n@\n\"\"\n@\n",
        "id\n@\n--\n@\n",
        " id\n----\n @\n \n @\n(3 rows)\n\n",
        " n | id\n---+---\n 1 | @\n   | \n 3 | @\n(3 rows)\n\n",
    ] {
        assert_eq!(mapped(&format!("{CONVERT} --column id"), table), "%\n\n%\n", "{table}");
    }
    assert_eq!(mapped(&format!("{CONVERT} {U} bad {U}"), ""), "%\n\n%\n");
    assert_eq!(
        mapped("name uuid-v3", "a\n\nb\n\n").lines().map(str::len).collect::<Vec<_>>(),
        [36, 0, 36]
    );
}

#[test]
fn a_column_by_number_begins_below_titles_and_header() {
    for above in ["", "sep=,\nno,name\n", "Orders,\n,\nno,name\n", "Order,Buyer\n\nno,name\n"] {
        let shown = run("convert number decimal --column 1", &format!("{above}1,Ann\n2,Bob\n"));
        assert_eq!((shown.code, &*shown.stdout), (0, "1\n2\n"), "{above}");
    }
    let sparse = "Orders of March\n@\ta\n\t7\n@\tb c\n\t7\n@\td\n";
    assert_eq!(mapped(&format!("{CONVERT} --column 1"), sparse), "%\n\n%\n\n%\n");
}

#[test]
fn json_has_the_line_of_each_row() {
    // After the first hundred values, most are answered on a faster path.
    let table = format!("n,id\n{}", "1,@\n2,\n".repeat(150));
    for command in [CONVERT, "inspect", "inspect --scheme uuid-v7"] {
        let shown = mapped(&format!("{command} --column id --json"), &table);
        let line = |text| serde_json::from_str::<Value>(text).unwrap()["line"].as_u64().unwrap();
        assert!(shown.lines().map(line).eq((2..=300).step_by(2)), "{command}");
    }
}

#[test]
fn a_table_is_written_back_with_a_new_column() {
    for (table, expected) in [
        (
            "\u{feff}Orders\nid;note\r\n@;\"a;\nb\"\n;c\n@\n@;d;;\n",
            "\u{feff}Orders\nid;note;hex\n@;\"a;\nb\";%\n;c;\n@;;%\n@;d;%\n",
        ),
        ("id\n@\n\n@\n", "id,hex\n@,%\n,\n@,%\n"),
        (" note | id\n------+---\n a, \"b\" | @\n(1 row)\n", "note,id,hex\n\"a, \"\"b\"\"\",@,%\n"),
    ] {
        assert_eq!(mapped(&format!("{CONVERT} --column id --add-column hex"), table), expected);
    }
    let flags = format!("{CONVERT} --add-column hex");
    assert_eq!(mapped(&flags, &"@\n\nbad\n".repeat(99)), "@,%\n,\nbad,\n".repeat(99));
    assert_eq!(
        mapped("inspect --add-column a,b", "id\n@\n"),
        "id,\"a,b\"\n@,2024-05-20T07:08:09.010Z\n"
    );
    assert_eq!(
        mapped("name uuid-v3 --add-column id", "hello\n"),
        "hello,5d41402a-bc4b-3a76-b971-9d911017c592\n"
    );
    assert!(
        mapped("public encode order --add-column text", "id\n5\n").starts_with("id,text\n5,order_")
    );
    expect(&flags, format!("{{\"id\":\"{U}\"}}\n"), 1, "only a table can get a new column");
    expect(&format!("{flags} --json"), "", 2, "cannot be used with --json");
    expect("inspect --add-column time", "1399697232491446272\n", 2, "pass --scheme");
}

/// A table with a column of ids between two columns of notes, or before them.
#[derive(Clone, Debug)]
struct Table {
    title: &'static str,
    has_header: bool,
    is_by_name: bool,
    separator: &'static str,
    index: usize,
    /// For each row: whether it has an id, and its notes.
    rows: Vec<(bool, [&'static str; 2])>,
}

fn tables() -> impl Strategy<Value = Table> {
    let notes = ["Ann", "b", "two words", "", "7", "api-key", "Ann", "b", "\"Big", "pipe 5\""];
    let row = (proptest::bool::weighted(0.9), [(); 2].map(|()| select(notes.to_vec())));
    let title = select(vec!["", "Orders of March\n", "Report\n\n"]);
    let separator = select(vec![",", ";", "\t"]);
    (title, any::<[bool; 2]>(), separator, 0..2_usize, vec(row, 4..60), any::<bool>()).prop_map(
        |(title, [has_header, is_by_name], separator, index, mut rows, has_quotes)| {
            // A stray quote is refused, which would hide the other faults of most tables.
            // Between rows without ids, two such quotes make valid CSV.
            for (_, notes) in rows.iter_mut().filter(|(has_id, _)| !(has_quotes && *has_id)) {
                *notes = notes.map(|note| note.trim_matches('"'));
            }
            Table { title, has_header, is_by_name, separator, index, rows }
        },
    )
}

impl Table {
    fn text(&self, id: impl Fn(usize) -> String) -> String {
        let line = |id: &str, notes: [&str; 2]| {
            let mut cells = notes.to_vec();
            cells.insert(self.index, id);
            cells.join(self.separator) + "\n"
        };
        let header = self.has_header.then(|| line("id", ["name", "note"]));
        let rows = self.rows.iter().enumerate().map(|(at, &(has_id, notes))| {
            line(&if has_id { id(at) } else { String::new() }, notes)
        });
        self.title.to_owned() + &header.into_iter().chain(rows).collect::<String>()
    }

    fn column(&self) -> String {
        if self.has_header && self.is_by_name { "id".into() } else { (self.index + 1).to_string() }
    }
}

/// The id of a row, in one of several styles.
fn id(style: usize, row: usize) -> String {
    let letter = |at: usize| char::from(b"abcdefghijklmnopqrstuvwxyz"[at % 26]);
    let word = format!("{}{}", letter(row), letter(row / 26));
    match style {
        0 => (row + 1).to_string(),
        1 => format!("{}{row:04}", &U[..32]),
        2 => format!("w{word}{}", "o".repeat(row % 3)),
        3 if row.is_multiple_of(3) => format!("kQ{word}W"),
        3 => format!("b7{word}2"),
        4 if row.is_multiple_of(7) => format!("{word}-key"),
        _ => format!("A{row}"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100,
        failure_persistence: None,
        max_shrink_iters: 200,
        ..Default::default()
    })]

    #[test]
    fn prop_a_planted_duplicate_never_passes(
        mut table in tables(),
        style in 0..5_usize,
        [one, other] in any::<[Index; 2]>(),
        is_first: bool,
    ) {
        // The first row is the one that a guess can take for the header.
        let original = if is_first { 0 } else { one.index(table.rows.len() - 1) };
        let copy = original + 1 + other.index(table.rows.len() - original - 1);
        for (at, row) in table.rows.iter_mut().enumerate() {
            row.0 |= at == original || at == copy;
        }
        let text = table.text(|row| id(style, if row == copy { original } else { row }));
        let header = if table.has_header { "--header" } else { "--no-header" };
        let flags = format!("verify --scheme text --list 99 {header} --column {}", table.column());
        let Ended { code, stdout: shown, stderr: errors, .. } = run(&flags, &text);
        let duplicate = format!(" {}, 2 times", id(style, original));
        let causes = [&*duplicate, "a duplicate of line", "a quote in this row", "but this row has"];
        let is_named = causes.iter().any(|cause| shown.contains(cause));
        prop_assert!(code == 1 && is_named, "{flags}\n{text}\n{shown}{errors}");
    }

    #[test]
    fn prop_result_n_belongs_to_row_n(mut table in tables(), is_uuid: bool) {
        // Without a header, nothing tells an empty first row from a gap below the title.
        table.rows[0].0 |= !table.has_header;
        let (style, command) = if is_uuid { (1, CONVERT) } else { (0, "convert number hex") };
        let text = table.text(|row| id(style, row));
        let flags = format!("{command} --column {}", table.column());
        let Ended { stdout: shown, stderr: errors, .. } = run(&flags, &text);
        let written = run(&format!("{flags} --add-column hex"), &text).stdout;
        let context = format!("{flags}\n{text}\n{shown}{errors}");
        prop_assert_eq!(shown.lines().count(), table.rows.len(), "{}", context);
        prop_assert_eq!(written.lines().count(), text.lines().count(), "{}", context);
        let above = text.lines().count() - table.rows.len();
        let lines = text.lines().zip(written.lines()).skip(above);
        for ((row, result), (line, with_result)) in shown.lines().enumerate().zip(lines) {
            let expected = match table.rows[row].0 {
                true if is_uuid => id(style, row).replace('-', ""),
                true => format!("{:016x}", row + 1),
                false => String::new(),
            };
            let is_reported = errors.contains(&format!("line {}:", above + row + 1))
                || errors.contains(" more error");
            let is_refused = line.contains('"') && is_reported;
            prop_assert!(result == expected || (result.is_empty() && is_refused), "{row}: {context}");
            prop_assert!(with_result.starts_with(line), "{row}: {context}{written}");
            prop_assert_eq!(with_result.rsplit(table.separator).next(), Some(result));
        }
    }
}
