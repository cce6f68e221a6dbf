//! What the reader may skip in a log or in SQL, each beside the nearest text that it may not.

use idgen_input::{Options, Reader, Record, Sink, Skip};

use crate::reader::ids;

#[test]
fn a_key_in_the_json_of_a_log_may_have_any_spelling() {
    for end in ["", " done"] {
        let log = format!("INFO {{\"request_id\":@}}{end}\nINFO {{\"requestId\":%}}{end}\n");
        assert_eq!(ids(&log, &Options::ids().key("request_id")), "@ / %");
    }
}

#[test]
fn a_key_under_another_path_is_ambiguous_until_a_whole_path_is_selected() {
    for nested in [
        r#"{"ctx":{"no":%}}"#,
        r#"{"note":"a } b","ctx":[{"n":1},{"No":%}]} done"#,
        "got: {'ctx': {'no': %}}",
        "ctx.no=%",
    ] {
        let log = format!("INFO no=@\nINFO {nested}\n");
        let found = ids(&log, &Options::ids().key("no")).to_lowercase();
        assert_eq!(
            found,
            "@ / 2: the key is ambiguous here, because it is only under the path ctx.no"
        );

        assert_eq!(ids(&log, &Options::ids().key(".no")), "@", "{log}");
        assert_eq!(ids(&log, &Options::ids().key("ctx.no")), "%", "{log}");
    }
}

#[test]
fn a_whole_path_is_not_skipped_where_the_parser_misses_it() {
    let log = "INFO {\"ctx\":{\"no\":@}}\nINFO {\"ctx\":{\"no\":%,\"note\":\"cut\n";
    assert!(ids(log, &Options::ids().key("ctx.no")).starts_with("@ / 2: has the key with a value"));
}

#[test]
fn a_word_that_only_resembles_the_key_is_skipped() {
    let log = "no=@\nbill_no=7 x-no=7 note=7 casino: 7\nno more\nwhere no > %\nno(7) no[0]\n";
    assert_eq!(ids(log, &Options::ids().key("no")), "@");
}

#[test]
fn a_line_may_repeat_its_value() {
    let log = "no=@ sent {\"no\":\"@\"} got {\"no\":@}\nno=@ sent {\"no\":%}\n";
    assert!(ids(log, &Options::ids().key("no")).starts_with("@ / 2: has several values"));
}

#[test]
fn a_comment_above_a_table_hides_no_pair() {
    let table = "# id=@\nid,name\n@,a\n";
    assert!(ids(table, &Options::ids().key("id")).starts_with("1: has the key"));
    assert_eq!(ids(table, &Options::ids().column("id")), "@");
}

#[test]
fn json_prefers_the_exact_spelling_in_each_object() {
    let key = Options::ids().key("order_id");
    assert_eq!(ids("{\"orderId\":1,\"order_id\":@}\n{\"orderId\":%}\n", &key), "@ / %");

    let document = r#"{"data":[{"id":@}],"Data":[{"id":%}]}"#;
    assert_eq!(ids(document, &Options::ids().key("data.id")), "@ / %");

    let found = ids("{\"_id\":1,\"id\":@}\n{\"_id\":2}\n", &Options::ids().key("id"));
    assert_eq!(found, "@ / 2: an object without the key 'id'");
}

#[test]
fn rows_are_read_wherever_their_statement_begins() {
    for between in [
        "GO\nBEGIN TRANSACTION\n    INSERT [t] ([id]) VALUES (%)\nCOMMIT",
        "IF 1 = 1 INSERT [t] ([id]) VALUES (%)",
        "/\nINSERT INTO t (id) VALUES (%)\n/",
        "/\nCREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW BEGIN\nIF 1 = 1 THEN NULL; END IF;\n\
         INSERT INTO t (id) VALUES (1);\nEND;\n/\nINSERT INTO t (id) VALUES (%);",
        ";CREATE FUNCTION days(begin date, finish date) RETURNS int AS 'SELECT 1';\n\
         INSERT INTO t (id) VALUES (%);\nEND;",
        ";CREATE TRIGGER g AFTER UPDATE OF begin ON t EXECUTE FUNCTION f();\n\
         INSERT INTO t (id) VALUES (%);\nEND;",
        "GO\nCREATE PROC p AS BEGIN\n  IF 1 = 1 BEGIN\n    PRINT 'a'\n  END\n  INSERT t (id) VALUES (1)\n\
         END\nGO\n  INSERT t (id) VALUES (%)",
        ";GRANT\n  INSERT ON t TO app;\nSELECT 6\n / 2,\n  load FROM t;\nINSERT INTO t (id) VALUES (%);",
        ";\nprompt Don't stop\nINSERT INTO t (id) VALUES (%);\nREM a customer's orders",
        "GO\nEXEC sp_addextendedproperty @value=N'Set on insert'\nGO\nINSERT t (id) VALUES (%)",
        ";PRINT 'Insert default values'\nPROMPT insert some values\nINSERT t (id) VALUES (%)",
    ] {
        let script = format!("INSERT INTO t (id) VALUES (@)\n{between}\n");
        assert_eq!(ids(&script, &Options::ids()), "@ / %", "{script}");
    }
}

#[test]
fn a_routine_that_resembles_a_prompt_hides_no_row() {
    let script = "CREATE FUNCTION f() RETURNS integer\n    LANGUAGE sql\n    AS $$ select 1 $$;\n\
        INSERT INTO t (id) VALUES (@);\nINSERT INTO t (id) VALUES (%);";
    assert_eq!(ids(script, &Options::ids().column("id")), "@ / %");
}

#[test]
fn rows_in_a_comment_that_mysql_executes_are_invalid() {
    let script = "INSERT INTO t (id) VALUES (@);\n/*!40000 INSERT INTO t (id) VALUES (%) */;\n";
    assert!(ids(script, &Options::ids()).contains("may hold rows"));
}

#[test]
fn a_key_with_escaped_quotes_or_in_a_pair_is_not_skipped() {
    for line in [r#"200 "{\x22no\x22:\x22%\x22}""#, r#"SQL VALUES ($1)  [["no", "%"]]"#] {
        let found = ids(&format!("no=@\n{line}\n"), &Options::ids().key("no"));
        assert!(found.starts_with("@ / 2: has the key with a value"), "{found}");
    }
}

#[test]
fn a_row_that_resembles_a_prompt_is_read() {
    let script =
        "SET a = 1\nINSERT t (id, note)\nVALUES\n(@, 'a > b');\nINSERT INTO t (id) VALUES (%);";
    assert_eq!(ids(script, &Options::ids()), "@ / %");
}

#[test]
fn rows_that_are_not_read_are_invalid_unless_their_table_is_unwanted() {
    for odd in [
        "BEGIN TRANSACTION INSERT T (id) VALUES (%) COMMIT",
        "PREPARE p AS INSERT INTO T (id) VALUES ($1);",
        "IF 1 = 1 MERGE INTO T USING s ON 1 = 0;",
        "CREATE TABLE T (id) AS VALUES (%);",
        "PRINT it's next\nINSERT INTO T (id) VALUES (%);\nPRINT that's all",
        "DELIMITER //\nBEGIN NOT ATOMIC INSERT INTO T (id) VALUES (%); END//",
    ] {
        let script =
            |table| format!("INSERT INTO t (id) VALUES (@);\n{}\n", odd.replace(" T ", table));
        let column = Options::ids().column("t.id");

        let found = ids(&script(" t "), &column);
        assert!(found.contains("rows inside another statement"), "{odd}: {found}");
        assert_eq!(ids(&script(" u "), &column), "@", "{odd}");
    }
}

/// If the cost were the square of the length, these lines would take many minutes.
#[test]
fn a_line_may_have_its_key_very_often() {
    for (line, options, is_read) in [
        ("user:id:7:".repeat(10_000), Options::ids().key("id"), false),
        (
            "a.id=7 [] ".repeat(5_000) + "[id] => 1763493252823306247",
            Options::ids().key(".id"),
            false,
        ),
        ("{\"id\":7} ".repeat(3_000), Options::ids().key("id"), true),
        ("ts=2024-01-02 ".repeat(3_000), Options::times().key("ts"), true),
    ] {
        let log = format!("INFO {line}\n");
        let record = Reader::new(log.as_bytes(), &options).unwrap().next().unwrap().unwrap();
        assert_eq!(record.value.is_ok(), is_read, "{log:.40}");
    }
}

#[derive(Default)]
struct Count(usize);

impl Sink for Count {
    fn record(&mut self, _: Record) {}

    fn skipped(&mut self, _: u64, _: Skip) {
        self.0 += 1;
    }
}

#[test]
fn empty_lines_at_the_start_do_not_arrive_all_at_once() {
    const LINES: usize = 200_000;
    let text = "\n".repeat(LINES) + "7";
    let mut reader = Reader::new(text.as_bytes(), &Options::ids()).unwrap();

    let mut count = Count::default();
    assert!(reader.read(&mut count).unwrap() && count.0 < LINES);
    let ids = Vec::from_iter(reader.map(|record| record.unwrap().value.unwrap().text));
    assert_eq!(ids, ["7"]);
}
