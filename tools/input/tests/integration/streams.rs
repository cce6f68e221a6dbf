//! No duplicate is hidden in SQL, JSON or a log, however the input writes its rows.

use idgen_input::{Options, Reader};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};

/// Ways to insert the id `@` into the table `t`.
const ROWS_OF_SQL: [&str; 24] = [
    "INSERT INTO t VALUES (@, 'a');",
    "INSERT INTO t (note, id) VALUES ('a;''b', @);",
    "insert into T values (@, 'a');",
    "INSERT INTO t VALUE (@, 'a');",
    "INSERT INTO t VALUES (@);",
    "INSERT INTO t VALUES (@, 'a')",
    "INSERT t VALUES (@, 'a')\nGO",
    "INSERT INTO t OVERRIDING SYSTEM VALUE VALUES (@, 'a');",
    "UPSERT INTO t VALUES (@, 'a');",
    "REPLACE INTO t VALUES (@, 'a');",
    "INSERT OR IGNORE INTO t VALUES (@, 'a') ON CONFLICT DO NOTHING;",
    "mysql> INSERT INTO t VALUES (@, 'a');",
    "COPY t (id, note) FROM stdin;\n@\ta\n\\.",
    "IF 1 = 1 INSERT INTO t VALUES (@, 'a');",
    "INSERT INTO t SET id = @;",
    "INSERT INTO t SELECT @, 'a';",
    "INSERT INTO t (SELECT @, 'a');",
    "INSERT ALL INTO t VALUES (@, 'a') SELECT 1 FROM dual;",
    "MERGE INTO t USING dual ON (1 = 0) WHEN NOT MATCHED THEN INSERT VALUES (@, 'a');",
    "WITH new AS (VALUES (@, 'a')) INSERT INTO t TABLE new;",
    "EXEC('INSERT INTO t VALUES (@, 1)');",
    "DELIMITER //\nINSERT INTO t VALUES (@, 'a')//\nDELIMITER ;",
    "\\copy t from stdin\n@\ta\n\\.",
    ";\n(@, 'a');",
];

/// What stands between the rows of a script.
const OTHER_SQL: [&str; 12] = [
    "",
    "-- it's a comment",
    "/* INSERT INTO t VALUES (1, 'a'); */",
    "COMMIT;",
    "GO",
    "SET NOCOUNT ON",
    "CREATE DATABASE other",
    "CREATE INDEX by_note ON t (note);",
    "GRANT INSERT ON t TO app;",
    "INSERT INTO u (n) VALUES (1);",
    "CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO t VALUES (1, 'a'); END;",
    "ALTER TABLE t ADD CHECK (id > 0);",
];

/// Ways to write a record with the id `@`.
const RECORDS_OF_JSON: [&str; 6] = [
    r#"{"id":@}"#,
    r#"{"note":"a \"id\": 1}","id":"@"}"#,
    r#"{"ID":@}"#,
    r#"{"id":{"$numberLong":"@"}}"#,
    r#"{"tags":[[],{}],"id":@}"#,
    "{id: Long('@')}",
];

/// Places for a list of records in a document.
const LISTS: [(&str, &str); 5] = [
    (r#""data":["#, "]"),
    (r#""items":["#, "]"),
    (r#""cards":["#, "]"),
    (r#""Data":["#, "]"),
    (r#""page":{"rows":["#, "]}"),
];

/// Ways to log the id `@`.
const LINES_OF_LOG: [&str; 10] = [
    "INFO paid no=@",
    "INFO paid NO=@, total=5",
    "09:15 no: @",
    "no = '@'",
    r#"INFO {"no":@}"#,
    r#"INFO {"No":"@"}"#,
    r#"INFO {"user":{"no":1},"no":@} done"#,
    r#"INFO {"no":@,"cut"#,
    r#"INFO no=@ {"total":5}"#,
    "GET /orders?no=@&page=2",
];

const OTHER_LINES: [&str; 6] = ["", "started", "the no is missing", "name, no", "no", "----"];

/// Returns `count` ids, of which exactly two are equal.
fn ids_with_duplicate(count: usize, [one, other]: [Index; 2]) -> Vec<String> {
    let original = one.index(count - 1);
    let copy = original + 1 + other.index(count - original - 1);
    (0..count).map(|at| (1_000 + if at == copy { original } else { at }).to_string()).collect()
}

/// Returns the ids, or `None` if anything is refused.
fn read(text: &str, options: &Options) -> Option<Vec<String>> {
    let reader = Reader::new(text.as_bytes(), options).ok()?;
    reader.map(|record| Some(record.ok()?.value.ok()?.text)).collect()
}

/// The reader either refuses something, or returns each id. So `verify` cannot pass.
fn assert_conserved(text: &str, options: &Options, ids: &[String]) -> Result<(), TestCaseError> {
    if let Some(found) = read(text, options) {
        prop_assert_eq!(found, ids, "\n{:.2000}", text);
    }
    Ok(())
}

/// Prefers the first entry, so that most inputs have only one unusual part.
fn mostly_first<T: Clone + std::fmt::Debug>(all: &'static [T]) -> impl Strategy<Value = T> {
    prop_oneof![Just(all[0].clone()), select(all)]
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..Default::default() })]

    #[test]
    fn prop_a_duplicate_in_sql_never_passes(
        rows in vec((mostly_first(&ROWS_OF_SQL), select(&OTHER_SQL[..])), 2..5),
        places: [Index; 2],
        column in select(vec!["id", "t.id", "t*.id"]),
    ) {
        let ids = ids_with_duplicate(rows.len(), places);
        let mut text = "CREATE TABLE t (id bigint, note text);\n".to_owned();
        for ((row, other), id) in rows.iter().zip(&ids) {
            text += &format!("{other}\n{}\n", row.replace('@', id));
        }
        assert_conserved(&text, &Options::ids().column(column), &ids)?;
    }

    #[test]
    fn prop_a_duplicate_in_json_never_passes(
        records in vec((mostly_first(&RECORDS_OF_JSON), mostly_first(&LISTS)), 2..5),
        places: [Index; 2],
        shape in 0..4,
        has_key: bool,
        // Some inputs are longer than the reader's preview.
        gap in prop_oneof![9 => Just(0), 1 => Just(1_100)],
    ) {
        let ids = ids_with_duplicate(records.len(), places);
        let objects: Vec<_> = records.iter().zip(&ids).map(|((record, _), id)| record.replace('@', id)).collect();
        let padding = format!(r#""other":[{}1],"#, "1,\n".repeat(gap));
        let list = |at: usize| format!("{padding}{}{}{}", records[at].1.0, objects[at], records[at].1.1);
        let lists = |from| Vec::from_iter((from..ids.len()).map(list)).join(",\n");

        let text = match shape {
            0 => objects.join("\n"),
            1 => format!("[{}]", objects.join(",\n")),
            // With a key, the caller would mean the outer id.
            2 if !has_key => format!(r#"{{"id":{},{}}}"#, ids[0], lists(1)),
            _ => format!("{{{}}}", lists(0)),
        };
        let options = if has_key { Options::ids().key("id") } else { Options::ids() };
        assert_conserved(&text, &options, &ids)?;
    }

    #[test]
    fn prop_a_duplicate_in_a_log_never_passes(
        lines in vec((select(&LINES_OF_LOG[..]), select(&OTHER_LINES[..])), 2..5),
        places: [Index; 2],
    ) {
        let ids = ids_with_duplicate(lines.len(), places);
        let mut text = String::new();
        for ((line, other), id) in lines.iter().zip(&ids) {
            text += &format!("{other}\n{}\n", line.replace('@', id));
        }

        // A line that is taken for a row gives text in which `verify` finds no id.
        let options = Options::ids().key("no");
        let has_other_text = |found: Vec<String>| found.iter().any(|id| id.parse::<u64>().is_err());
        if !read(&text, &options).is_some_and(has_other_text) {
            assert_conserved(&text, &options, &ids)?;
        }
    }
}

#[test]
fn usual_statements_are_read_and_not_refused() {
    const READ_ROWS: usize = 14;
    for row in &ROWS_OF_SQL[..READ_ROWS] {
        for other in OTHER_SQL {
            let row = row.replace('@', "7");
            let text = format!("CREATE TABLE t (id bigint, note text);\n{row}\n{other};\n{row}\n");
            assert_eq!(read(&text, &Options::ids()).unwrap_or_default(), ["7", "7"], "{text}");
        }
    }
}
