//! Tests the reader on input as other programs write it, with examples and property tests.

use std::io::{self, Read};

use idgen_core::text::Form;
use idgen_input::{
    Encoding, Fault, MAX_LINE_BYTES, Options, Reader, Record, Sink, Skip, Value, bare, decimal,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

const ONE: &str = "1763493252823306247";
const TWO: &str = "1763493252823306248";

/// Returns at most this many bytes at a time.
struct Pieces<'a>(&'a [u8], usize);

impl Read for Pieces<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&mut self.0).take(self.1 as u64).read(buffer)
    }
}

/// The values, and the messages of errors.
fn read(source: impl Read, options: &Options) -> Vec<String> {
    let records = Reader::new(source, options).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let text = |record: Record| match record.value {
        Ok(value) => value.text,
        Err(invalid) => format!("{}: {}", record.number, invalid.fault),
    };
    records.map_or_else(|error| vec![error.to_string()], |all| all.into_iter().map(text).collect())
}

/// Reads `text`, in which `@` and `%` are placeholders for two ids. Returns the values and error
/// messages joined by ` / `, with the same placeholders. Also checks that reading one byte at a
/// time gives the same result.
pub(crate) fn ids(text: &str, options: &Options) -> String {
    let text = text.replace('@', ONE).replace('%', TWO);
    let found = read(text.as_bytes(), options);
    assert_eq!(found, read(Pieces(text.as_bytes(), 1), options), "{text}");
    found.join(" / ").replace(ONE, "@").replace(TWO, "%")
}

#[test]
fn unambiguous_input_needs_no_option() {
    for text in [
        "\u{feff}@\r\n\r\n\u{feff}%\r\n\x1a",
        "'@\r = \"%\"\r",
        "OrderId\n@\n%",
        "name,ID,user_id\na,@,7\nb,%,7\n",
        "\"status_id\"\n\"x@\"\n\"x%\"\n",
        "#TYPE System.Object\n\"Id\"\n\"@\"\n\"%\"\n",
        "id;;\n@;;\n;;\n%;;\n",
        "  no  \n------\n @\n %\n(2 rows)\n",
        "+----+\n| no |\n+----+\n| @ |\n| % |\n+----+\n2 rows in set (0.00 sec)\n",
        "┌────┐\n│ no │\n├────┤\n│ @ │\n│ % │\n└────┘\n",
        "```json\n// two\n[@,%]\n```\n",
        "```\n# two\nid\n@\n%\n```\n",
        "(\n@,\n%\n);",
        r#"[{"id":1763493252823306200,"id_str":"@"},{"id_str":"%"}]"#,
        "\x1b[01;31m\x1b[K@\x1b[m\n<#%>",
        "{\"id\":@,\"items\":[{\"id\":1}]}\n{\"id\":%}",
        "@, %",
        "('@', '%');",
        "{@,%}",
        "[@,%]",
        "[(@,), (%,)]",
        "[\n  \"@\",\n  \"%\"\n]",
        "{\"id\":@}\n%\n",
        "{\n \"Id\": @\n}\n{\n \"Id\": %\n}\n",
        r#"{"data":[{"user":{"id":1},"id":"@"},{"id":"%"}],"next":null}"#,
        "[ { _id: Long('@') }, { _id: {\"$numberLong\": \"%\"} } ]",
    ] {
        assert_eq!(ids(text, &Options::ids()), "@ / %", "{text}");
    }
}

#[test]
fn columns_are_selected() {
    for (column, text) in [
        ("id", "sep=;\nOrders of March\n\nname, first;ID\na, b;@\nc;%\n"),
        ("order_id", "Order ID\tnote\n@\t5\" nail\nOrder ID\tnote\n%\t\"a\" b\n"),
        ("id", "@,a\n%,b\nid,name\n"),
        ("id", "address,id,note\n\"12 High St\nSmallton\",@,\"ring twice\nthen wait\"\nb,%,c\n"),
        ("id", "a | b,id\nc,@\nd,%\n"),
        ("2", "a|@\nb|%\n"),
        ("2", "name,no\na,@\nb,%\n"),
        ("id", " name | id\n------+----\n \"a | @\n      | %\n(2 rows)\n"),
        ("id", "\nName                  Id\n----                  --\na b  @\n     %\n"),
        ("id", "NAME   ID\na   @\nb %\n"),
    ] {
        assert_eq!(ids(text, &Options::ids().column(column)), "@ / %", "{text}");
    }
}

#[test]
fn keys_are_selected() {
    for text in [
        "{\"id\":1,\"no\":@}\n{\"no\":\"%\"}",
        r#"{"orders":[{"no":@},{"no":%}]}"#,
        "[INFO] started\n[INFO] bill_no=7 no=@ paid\n09:15 {\"no\": \"%\"}\n",
        "INFO {\"user\":{\"no\":5},\"no\":@}\nINFO no=% again no=%",
        "No   : @\nName : a\n\nNo   : %\nName : b\n",
        "-[ RECORD 1 ]--\nno | @\n-[ RECORD 2 ]--\nno | %\n",
        "got no=Long('@')\ngot no=%, 3 items\n",
    ] {
        assert_eq!(ids(text, &Options::ids().key("no")), "@ / %", "{text}");
    }
}

#[test]
fn a_log_may_spell_its_key_in_several_ways() {
    let text = "got order_id=@\ngot orderId=%\ngot sub-order-id=7\n";
    for key in ["order_id", "orderId", "order-id"] {
        assert_eq!(ids(text, &Options::ids().key(key)), "@ / %", "{key}");
    }
}

#[test]
fn doubtful_input_is_refused_with_its_cause() {
    let (any, column) = (Options::ids(), Options::ids().column("id"));
    for (options, text, expected) in [
        (&any, "no,name\n@,a\n", "it is a table (columns: no, name)"),
        (&any, "@,%\n%,@\n", "(no header; first row: @, %)"),
        (&any, r#"{"no":@,"user":{"id":%}}"#, "key 'id' was not found (keys: no, user.id)"),
        (&any, "[[@,5]]", "@ / 1: has several values"),
        (&any, "id: @\nuser_id: %\n", "@ / 2: has several values"),
        (&any, "[{\"id\":@},\n{},\n{\"id\":null}]", "2: an object without the key 'id' / 3: the"),
        (&any, "[\n@,\n", "ends before its closing bracket"),
        (&any, "{\"id\":\"17\n{\"id\":%}\n", "1: not valid JSON: a string is not closed / %"),
        (&any, "1,76349E+18\n", "1: a spreadsheet"),
        (&any, "@\n1\x007\0\n", "2: has zero bytes, as UTF-16"),
        (&any, "PK\x03\x04", "a workbook"),
        (&any, &"[".repeat(200), "limit of 128 levels"),
        (&column, "   id  n\n0  @  1\n", "but this row has 3"),
        (&column, "n\tid\n\"a\t@\nb\"\t%\n", "hides the rows up to line 3"),
        (&any, r#"{"id":7,"items":[{"id":@}]}"#, "key 'id' is ambiguous (keys: id, items.id)"),
        (&Options::ids().key("id"), "user id: 5, id: @", "has several values"),
        (&Options::ids().key("id"), "got id=@\ngot id=@,% ok", "@ / 2: has several values"),
        (&Options::ids().key("id"), "got id=@\ngot id=@, %", "@ / 2: has several values"),
        (&column, "id,user\n@,7\nuser,id\n7,%\n", "@ / 3: a second header"),
        (&column, "a,id,b\n\"x,@,y\nz\",%,\"p\nq\"\n", "hides the rows up to line 4"),
        (&column, "a,id,b\n\"x\nz\",@,\"p\nq,@,r\"\n", "hides the rows up to line 4"),
        (&column, "id,id\n@,%\n", "several columns are named 'id'"),
        (&column, "no,name\n@,a\n", "column 'id' was not found"),
        (&column, "price,id\n1,50,@\n2,\n", "but this row has 3 / 3: the value is empty"),
        (&column, "id,note\n@,\"a\n@,b\n%,\"c\n", "hides the rows up to line 4"),
        (&Options::ids().key("no"), "@\n", "key 'no' was not found"),
    ] {
        let found = ids(text, options);
        assert!(found.contains(expected), "{text}: {found}");
    }
}

#[test]
fn binary_uuids_of_mongodb_are_read_in_both_versions_of_its_json() {
    const BASE64: &str = "bxwqNBERQiKDM0REVVVmZg==";
    for value in [
        json!({"$binary": {"base64": BASE64, "subType": "04"}}),
        json!({"$binary": BASE64, "$type": "04"}),
    ] {
        let export = json!({"_id": value, "file": {"$binary": "AA==", "$type": "00"}}).to_string();
        let uuid = "6f1c2a34-1111-4222-8333-444455556666";
        for options in [Options::ids(), Options::ids().key("_id")] {
            assert_eq!(ids(&export, &options), uuid);
            assert!(ids(&export.replace("04", "03"), &options).contains("byte order"));
            assert_eq!(ids(&export.replace("04", "03"), &options.exact()), uuid);
        }
        assert_eq!(ids(&export, &Options::ids().key("file")), "1: binary data that is not a UUID");
    }
}

#[test]
fn latin_1_is_read_only_where_it_cannot_change_a_value() {
    assert_eq!(read(&b"{\"a\":\"\xe9\",\"id\":7}"[..], &Options::ids()), ["7"]);
    let table = &b"a;cl\xe9\n\xe9;7"[..];
    assert_eq!(read(table, &Options::ids().column("2")), ["7"]);
    assert_eq!(read(table, &Options::ids().column("clé").encoding(Encoding::Latin1)), ["7"]);
    assert!(read(table, &Options::ids().column("clé"))[0].contains("was not found"));
    assert!(read(&b"\xe9\x80"[..], &Options::names())[0].contains("Latin-1"));
    assert!(read(&b"\xff\xfea\0\n\0b"[..], &Options::names())[1].contains("mixes"));
    assert!(read(&b"a;b\n\xe9;7"[..], &Options::names().column("a"))[0].contains("Latin-1"));
    assert_eq!(read(&b"\xe9\x80"[..], &Options::names().encoding(Encoding::Latin1)), ["é€"]);
}

#[test]
fn a_long_line_is_refused_before_its_end() {
    let mut reader = Reader::new(io::repeat(b'7').take(1 << 26), &Options::ids()).unwrap();
    let invalid = reader.next().unwrap().unwrap().value.unwrap_err();
    assert_eq!((invalid.fault, invalid.found.chars().count()), (Fault::LongLine, 81));
    assert!(reader.bytes_read() < 2 * MAX_LINE_BYTES as u64);
    assert!(Value::id(&"7".repeat(256)).is_ok());
    assert_eq!(Value::id(&"7".repeat(257)).unwrap_err().fault, Fault::LongId);
}

#[test]
fn json_on_one_line_has_no_limit() {
    let text = format!("\u{feff}{}", json!(vec![json!({"a": "é".repeat(500), "id": ONE}); 2_000]));
    assert_eq!(read(text.as_bytes(), &Options::ids()), vec![ONE; 2_000]);
}

#[test]
fn an_id_is_returned_before_the_next_line_arrives() {
    for line in ["7\n", "1763493252823306247\n", "dQwxwyWgXcQ\n", "{\"id\":7}\n"] {
        let mut reader = Reader::new(line.as_bytes().chain(&b"8\n"[..]), &Options::ids()).unwrap();
        assert!(reader.next().unwrap().unwrap().value.is_ok());
        assert_eq!(reader.bytes_read(), line.len() as u64, "{line}");
    }
}

/// The numbers of all records and skipped lines.
struct Numbers(Vec<u64>);

impl Sink for Numbers {
    fn record(&mut self, record: Record) {
        self.0.push(record.number);
    }

    fn skipped(&mut self, number: u64, _: Skip) {
        self.0.push(number);
    }
}

proptest! {
    #[test]
    fn prop_names_survive_encodings_and_line_ends(
        names in vec("[a-z]{2}[\\PC&&[^\u{fffd}]]{0,8}", 1..6),
        end in select(vec!["\n", "\r\n", "\r", "\r\r\n"]),
        mark in select(vec!["", "\u{feff}"]),
        piece in 1..9_usize,
    ) {
        let text = mark.to_owned() + &names.join(end);
        for (encoding, bytes) in [
            (Encoding::Utf8, text.clone().into_bytes()),
            (Encoding::Utf16Le, text.encode_utf16().flat_map(u16::to_le_bytes).collect()),
            (Encoding::Utf16Be, text.encode_utf16().flat_map(u16::to_be_bytes).collect()),
        ] {
            // A mark overrules the option.
            let declared = if mark.is_empty() { encoding } else { Encoding::Latin1 };
            let options = Options::names().exact().encoding(declared);
            prop_assert_eq!(&read(Pieces(&bytes, piece), &options), &names);
        }
    }

    #[test]
    fn prop_each_line_is_a_record_or_is_skipped(
        header in select(vec!["", "id\n", "A title\nid,a\n", " id | a\n----+--\n", "| id | a |\n"]),
        lines in vec("[a17,\"| +-]{0,6}", 1..9),
        column in select(vec![None, Some("id"), Some("1")]),
    ) {
        let text = format!("{header}{}\n", lines.join("\n"));
        let options = column.map_or(Options::ids(), |name| Options::ids().column(name));
        let Ok(mut reader) = Reader::new(text.as_bytes(), &options) else { return Ok(()) };
        let mut numbers = Numbers(Vec::new());
        while reader.read(&mut numbers)? {}
        prop_assert_eq!(numbers.0, Vec::from_iter(1..=text.lines().count() as u64), "{}", text);
    }

    #[test]
    fn prop_cells_survive_quoting(
        rows in vec(["[a,;\t\"\n |é]{1,6}"; 3], 1..6),
        separator in select(vec![",", ";", "\t", "|"]),
        column in 0..3_usize,
    ) {
        let mut text = ["x", "y", "z"].join(separator);
        for row in &rows {
            let cells = row.each_ref().map(|cell| format!("\"{}\"", cell.replace('"', "\"\"")));
            text += &format!("\r\n{}", cells.join(separator));
        }
        let found = read(text.as_bytes(), &Options::names().exact().column(["x", "y", "z"][column]));
        prop_assert_eq!(found, Vec::from_iter(rows.iter().map(|row| &*row[column])));
    }

    #[test]
    fn prop_json_is_read_as_serde_json_wrote_it(names in vec("[^\0\u{fffd}]{1,9}", 1..5), other in ".*") {
        let object = |name| json!({"a": [other, {"k": 1.5}], "k": name, "z": null});
        let objects: Vec<_> = names.iter().map(object).collect();
        let lines: String = objects.iter().map(|object| format!("{object}\n")).collect();
        for text in [lines, format!("{}", json!(objects)), format!("{:#}", json!(objects))] {
            prop_assert_eq!(&read(Pieces(text.as_bytes(), 7), &Options::names().key("k")), &names);
        }
    }

    #[test]
    fn prop_removing_wrappers_leaves_the_id_intact(
        word: u128,
        form in select(Form::ALL.to_vec()),
        inner in select(vec!["@", "{@}", "urn:uuid:@", "UUID('@')", "'@'::uuid", "'@", "N'@'"]),
        outer in select(vec!["@", "\"@\",", " = \"@\"", "“@”", "\"id\": \"@\",", "\u{a0}@;"]),
    ) {
        let id = form.encode(word);
        let text = outer.replace('@', inner).replace('@', &id);
        prop_assert_eq!(bare(&text).text, &*id);
    }

    #[test]
    fn prop_numbers_keep_their_value(word in 1_u64 << 40..u64::MAX - (1 << 40)) {
        for text in [format!("{word:025}"), word.cast_signed().to_string(), format!("{word}.0")] {
            prop_assert_eq!(decimal(&text), Ok(Some(word.to_string())));
        }
        prop_assert_eq!(decimal(&format!("{word:.5E}")), Err(Fault::Rounded));
    }
}

#[test]
fn links_yield_their_ids_and_formats() {
    for (link, id, site) in [
        ("https://x.com/a12345678901/status/20/photo/1?s=12345678901", "20", Some("twitter")),
        ("<https://discord.com/channels/175928847299117063/@/%>", "%", Some("discord")),
        ("instagram.com/reel/CrsyH8TnSRN/?igsh=MTc4MmM1YmI2Ng==", "CrsyH8TnSRN", Some("instagram")),
        ("https://www.tiktok.com/a/video/@?lang=en", "@", Some("tiktok")),
        ("https://www.youtube.com/watch?t=3&v=dQw4w9WgXcQ", "dQw4w9WgXcQ", Some("youtube")),
        ("https://youtu.be/dQw4w9WgXcQ#t=3", "dQw4w9WgXcQ", Some("youtube")),
        ("https://www.linkedin.com/posts/a_b-activity-@-AbCd", "@", Some("linkedin")),
        ("https://notx.com/orders/@", "@", None),
        ("https://example.com/@/%", "https://example.com/@/%", None),
    ] {
        let [link, id] = [link, id].map(|text| text.replace('@', ONE).replace('%', TWO));
        assert_eq!((bare(&link).text, bare(&link).site), (&*id, site));
    }
}

#[test]
fn bars_and_line_breaks_in_cells_hide_no_id() {
    let rule = "+-------+---------------------+\n";
    let boxed = |rows: &str| format!("{rule}| name  | id                  |\n{rule}{rows}{rule}");
    for text in [
        " name  | id\n-------+---\n a     | @\n b | c | %\n(2 rows)\n".into(),
        " name  | id\n-------+---\n 名|前 | @\n b    +| %\n c|d   | \n(2 rows)\n".into(),
        " id | name\n----+-----\n @ | a +\n    | b\n % | c\n".into(),
        "| name | id |\n|---|---|\n| a \\| b | @ |\n| c | % |\n".into(),
        boxed("| a|b|c | @ |\n| a\n\nbc | % |\n"),
        boxed(&format!("| a     | @ |\n| b     |                     |\n{rule}| c     | % |\n")),
    ] {
        assert_eq!(ids(&text, &Options::ids().column("id")), "@ / %", "{text}");
    }
    let null = " name | id\n------+---\n a    | @\n b    | \n";
    assert_eq!(ids(null, &Options::ids().column("id")), "@ / 4: the value is empty");
}

#[test]
fn sql_dumps_are_read() {
    for (column, text) in [
        ("1", "INSERT INTO t VALUES (@,'a');\nINSERT INTO t VALUES (%,'b');\n"),
        (
            "id",
            "insert into t (note, id) values ('a''),(', '@'),\n (f(1, 2), %) on conflict (id) do nothing",
        ),
        (
            "t.id",
            "-- MySQL dump\n/*!40101 SET a='b' */;\nCREATE TABLE `t` (\n `n` decimal(3,1),\n `id` bigint,\n\
             KEY `k` (`n`,`id`));\nINSERT INTO `u` VALUES (1);\nINSERT INTO `t` VALUES ('a\\',',@),('\\\\',%);\n\
             DELIMITER ;;\nCREATE PROCEDURE p() BEGIN SELECT 1;\nINSERT INTO t VALUES (1,2); END ;;\nDELIMITER ;\n",
        ),
        (
            "t.id",
            "--\n-- PostgreSQL database dump\n--\nSET a = 0;\nCREATE FUNCTION f() AS $_$ BEGIN x;\n\
             INSERT INTO t (id) VALUES (1); END $_$;\nCOPY public.u (id) FROM stdin;\n'\n\\. \n\
             COPY public.t (note, id) FROM stdin;\na\\tb;'\t@\n\\.\n\
             INSERT INTO public.t (note, id) VALUES ('C:\\', '%'::bigint);\n",
        ),
        (
            "id",
            "PRAGMA foreign_keys=OFF;\nCREATE TABLE t(key, id);\nINSERT INTO t VALUES('\\',@);\n\
             CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1;\nINSERT INTO t VALUES(1,2); END;\n\
             INSERT INTO t VALUES(NULL,%);\n",
        ),
        (
            "t*.id",
            "INSERT [dbo].[t1] ([id]) VALUES (N'@')\nGO\nINSERT [dbo].[t2] ([id]) VALUES (%)\n",
        ),
    ] {
        assert_eq!(ids(text, &Options::ids().column(column)), "@ / %", "{text}");
    }
}

#[test]
fn doubtful_sql_dumps_are_reported() {
    for (text, expected) in [
        ("INSERT INTO t VALUES (@,'a');", "SQL dump, and it does not name the columns of t"),
        ("INSERT INTO t (id) VALUES (@);\nINSERT INTO u (id) VALUES (@);", "both t and u have"),
        ("INSERT INTO t (no) VALUES (@);", "has the column 'id' (t.no)"),
        ("INSERT INTO t (id, a) VALUES (@, 1), (%, 'cut", "@ / 1: cannot read this SQL: it is cut"),
        ("INSERT INTO t (id) VALUES (@),\n(%),\n", "@ / % / 2: cannot read this SQL: it is cut"),
        ("COPY t (id) FROM stdin;\n@\n17", "@ / 3: cannot read this SQL: it is cut"),
        ("-- PostgreSQL database dump\nCOPY t (id) FROM stdin;\n@\n", "it is cut"),
        ("INSERT INTO t (id) VALUES (@);\nI\0N\0S\0", "@ / 2: cannot read this SQL: it continues"),
        ("INSERT INTO t (id) VALUES (@);\n\u{4e49}\u{4553}", "in another encoding"),
        ("INSERT INTO t (id, a) VALUES (@), (NULL, 1);", "this row has 1 / 1: the value is empty"),
    ] {
        let found = ids(text, &Options::ids());
        assert!(found.contains(expected), "{text}: {found}");
    }
}
