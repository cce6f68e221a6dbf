//! Inputs that must give the right result or an error with its cause, each beside the nearest input
//! that is read without a flag.

use crate::input::expect;
use crate::program::{Run, command};
use crate::rows::run;

const A: u64 = 1_724_551_110_456_397_824;
const B: u64 = 1_724_584_325_149_773_825;
const NAME: &str = "name uuid-v5 --namespace dns";

fn lines<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    items.into_iter().map(|item| item.to_string() + "\n").collect()
}

#[test]
fn value_and_upsert_hide_no_row() {
    for insert in ["INSERT INTO t (id) VALUE", "UPSERT INTO t (id) VALUES"] {
        let dump = format!("INSERT INTO t (id) VALUES (7);\n{insert} (7);\n");
        expect("verify", &dump, 1, "7, 2 times");
        assert_eq!(run("convert number decimal", &dump).ok(), "7\n7\n");
    }
}

#[test]
fn an_unknown_statement_is_invalid() {
    let dump = "INSERT INTO t (id) VALUES (7);\n";
    expect("verify", format!("{dump}LOAD DATA INFILE 'a' INTO TABLE t;\n"), 1, "line 2: 'LOAD'");
    expect("verify", format!("{dump}ANALYZE t;\nINSERT 0 1\n"), 0, "passed");
}

#[test]
fn a_nested_key_in_a_log_is_ambiguous() {
    let objects = [r#"{"request_id":7}"#, r#"{"requestId":7}"#, r#"{"ctx":{"request_id":8}}"#];
    let log = lines(objects.map(|object| format!("10:00:01 INFO done {object}")));
    let shown = expect("verify --key request_id", &log, 1, "7, 2 times");
    assert!(shown.contains("under the path ctx.request_id"), "{shown}");

    expect("convert number decimal --key request_id", &log, 1, "put a dot before the key");
    assert_eq!(run("convert number decimal --key .request_id", &log).ok(), "7\n7\n");
    assert_eq!(run("convert number decimal --key ctx.request_id", &log).ok(), "8\n");
    expect("verify --key trace", &log, 1, "tip: check the name that you passed to --key");
}

#[test]
fn indented_rows_are_read() {
    let insert = |id| format!("INSERT [dbo].[orders] ([id]) VALUES ({id})");
    let script =
        format!("{}\nGO\nBEGIN TRANSACTION\n    {1}\n    {1}\nCOMMIT\n", insert(B), insert(A));
    expect("verify", script, 1, &format!("{A}, 2 times"));
}

#[test]
fn objects_without_the_key_at_the_start_do_not_hide_the_cause() {
    let start = "{\"a\":1}\n".repeat(2_000);
    expect("verify --key no", &start, 1, "key 'no' was not found (keys: a)");

    let objects = start + &lines([A, B, A].map(|id| format!("{{\"no\":{id}}}")));
    let shown = expect("verify --key no", objects, 1, "invalid     2,000 lines");
    assert!(shown.contains(&format!("{A}, 2 times")), "{shown}");
}

#[test]
fn a_new_column_leaves_the_other_cells_as_they_are() {
    let convert = "convert number decimal --add-column n";
    let rows = ["\x1b[1mid\x1b[m,note", "1\x1b[31m7\x1b[m,\x1b[31mlate\x1b[0m"];
    let written = run(&format!("{convert} --column id"), &lines(rows)).ok();
    assert_eq!(written, format!("{},n\n{},17\n", rows[0], rows[1]));

    let written = run(convert, "7\n# sizes 3,\"5\n8\n# end\n").ok();
    assert_eq!(written, "7,7\n\"# sizes 3,\"\"5\"\n8,8\n# end\n");
}

#[test]
fn a_second_list_of_ids_is_ambiguous() {
    let two_lists = format!(r#"{{"data":[{{"id":{A}}}],"items":[{{"id":{A}}}]}}"#);
    expect("verify", &two_lists, 1, "key 'id' is ambiguous (keys: data.id, items.id)");
    expect("verify --key items.id", &two_lists, 0, "passed");

    let board = format!(r#"{{"id":{B},"cards":[{{"id":{A}}},{{"id":{A}}}]}}"#);
    assert_eq!(run("convert twitter decimal", &board).exits(1).stdout, "");
    expect("verify --key cards.id", &board, 1, "2 times");
    expect("verify", format!("[{board}]"), 0, "passed");
}

#[test]
fn a_second_path_is_ambiguous_wherever_it_turns_up() {
    for users in [10, 2_000] {
        let users = lines((1..=users).map(|id| format!(r#"{{"id":{id}}},"#)));
        let document = format!("{{\"users\":[\n{users}{{\"id\":0}}],\"orders\":[{{\"id\":1}}]}}");
        expect("verify --key id", &document, 1, "is ambiguous (keys: users.id, orders.id)");
        expect("verify --key users.id", &document, 0, "passed");
    }
}

#[test]
fn letter_case_does_not_split_a_table() {
    let dump = "insert into COLOURS (id) values (7);\nINSERT INTO colours (id) VALUES (7);\n";
    for column in ["id", "colours.id", "colours*.id"] {
        expect(&format!("verify --column {column}"), dump, 1, "7, 2 times");
    }
}

#[test]
fn an_input_without_ids_fails() {
    for input in ["", "id\n"] {
        expect("verify --scheme twitter", input, 1, "failed: the input has no ids");
        expect("verify", input, 1, "pass --allow-empty");
        expect("verify --scheme twitter --allow-empty", input, 0, "passed: the input has no ids");
        expect("verify --allow-empty", input, 0, "passed: the input has no ids");
    }
}

#[test]
fn several_lines_that_may_be_the_header_need_a_flag() {
    let guests = "customer,city\nguest,Rome\nguest,Oslo\n1041,Bern\n1042,Riga\n";
    expect("verify --column 1", guests, 1, "line 1 is ambiguous");
    expect("verify --column 1 --scheme text --header", guests, 1, "guest, 2 times");
    expect("verify --column 1", "customer,city\n1041,Bern\n1042,Riga\n", 0, "2 read");
}

#[test]
fn a_title_with_several_cells_needs_no_flag() {
    for title in ["Orders, by date", "Exported,2024-03-01,", "Year,2024"] {
        for header in ["name,no,total", "name,id,total"] {
            let table = format!("{title}\n{header}\nAnn,11,5\nBob,12,7\n");
            assert_eq!(run("convert number decimal --column 2", &table).ok(), "11\n12\n");
        }
    }
}

#[test]
fn valid_csv_with_paragraphs_is_read() {
    let body = "\"Hello, my order is late.\nIt was due on Monday.\nThanks, Bob\"";
    let tickets =
        "id,body,status\n".to_owned() + &lines((1..=100).map(|id| format!("{id},{body},open")));
    for flags in ["id", "1", "id --scheme text"] {
        expect(&format!("verify --column {flags}"), &tickets, 0, "100 read, 0 invalid");
    }

    let written = run("convert number decimal --column id --add-column n", &tickets).ok();
    let rows = lines((1..=100).map(|id| format!("{id},{body},open,{id}")));
    assert_eq!(written, format!("id,body,status,n\n{rows}"));
}

#[test]
fn a_cell_with_a_full_row_needs_a_flag() {
    let table = "id,body\n1,\"see\n2,b\nthanks\"\n2,c\n";
    expect("verify --column id", table, 1, "pass --valid-csv");
    expect("verify --column id --valid-csv", table, 0, "2 read, 0 invalid");
}

#[test]
fn a_key_is_found_after_many_others() {
    let others: String = (0..2_000).map(|n| format!("\"k{n}\":1,")).collect();
    for others in [others.replace(',', ",\n"), others] {
        expect(
            "verify --key no",
            format!("{{{others}\"orders\":[{{\"no\":7}},{{\"no\":7}}]}}"),
            1,
            "2 times",
        );
    }
    expect(
        "verify --scheme number --key no",
        "{\"a\":1}\n".repeat(1_100) + "{\"no\":7}\n{\"no\":7}\n",
        1,
        "2 times",
    );
}

#[test]
fn a_dump_may_have_thousands_of_tables() {
    let columns: String = (0..20).map(|n| format!(",c{n} int")).collect();
    let tables = lines((0..5_000).map(|n| format!("CREATE TABLE t{n} (id int{columns});")));
    let row = format!("INSERT INTO t4999 VALUES (7{});\n", ",0".repeat(20));
    expect("verify --column t4999.id", tables + &row.repeat(2), 1, "7, 2 times");
}

#[test]
fn a_cell_of_mysql_may_have_many_lines() {
    let rule = "+----+------+\n";
    let table = format!(
        "{rule}| id | note |\n{rule}| 1  | {}a |\n| 2  | b    |\n{rule}",
        "7\n".repeat(150)
    );
    expect("verify --column id", table, 0, "2 read, 0 invalid");
}

#[test]
fn a_late_header_is_found_or_the_limit_is_named() {
    let table = |titles| "a title\n".repeat(titles) + "id,name\n7,a\n";
    for column in ["id", "1"] {
        expect(&format!("verify --column {column}"), table(100), 0, "1 read, 0 invalid");
    }
    expect("verify --column id", table(1_000), 0, "1 read, 0 invalid");
    expect("verify --column id", table(1_001), 1, "the limit of 1,000 lines");
}

#[test]
fn an_insert_may_omit_its_last_columns_except_in_mysql() {
    let dump = "CREATE TABLE t (id int, a int, b int);\nINSERT INTO t VALUES (1, 2), (2);\n";
    expect("verify", dump, 0, "distinct    2");
    expect("verify --column b", dump, 1, "but this row has 2");
    expect("verify", format!("/*!40101 */;\n{dump}"), 1, "but this row has 2");
}

#[test]
fn a_repeated_header_may_have_other_padding() {
    let table =
        "| id | a |\n|----|---|\n| 7 | a |\n\n| id  | a   |\n|-----|-----|\n| 8   | b   |\n";
    expect("verify --column id", table, 0, "2 read, 0 invalid, 2 header");
}

#[test]
fn a_link_to_mastodon_may_have_a_user_like_an_id() {
    for user in ["users/gardener1987/statuses", "ap/users/115000000000000001/statuses", "@ann"] {
        let link = format!("https://example.social/{user}/109876543210987654\n");
        expect("inspect --add-column time", link, 0, ",2023-02-16T21:");
    }
}

#[test]
fn bare_numbers_need_a_scheme_for_a_column_of_times() {
    let epoch = idgen::find("snowflake").unwrap().scheme.timebase.unwrap().epoch();
    let march_2026 = u64::try_from(1_772_366_400_000 - epoch.as_nanos() / 1_000_000).unwrap();
    let ids = lines((0..50).map(|k| (march_2026 + k * 60_007) << 22 | 350 << 12));

    let refused = run("inspect --add-column time --now 2026-12-01", &ids).exits(2);
    assert_eq!(refused.stdout, "");
    for part in ["twitter         2017-", "snowflake       2026-03-01T12:00:00Z to", "--scheme"] {
        assert!(refused.stderr.contains(part), "{refused:?}");
    }
    expect("inspect --add-column time --scheme snowflake", &ids, 0, ",2026-03-01T12:00:00Z");
}

#[test]
fn the_ids_of_cosid_are_not_taken_for_discords() {
    let tick = 1_772_366_400_000_u64 - 1_577_203_200_000;
    let ids = lines((0..200).map(|k| (tick + k * 60_007) << 22 | 1 << 12 | (k + 1)));
    expect("inspect --add-column time --scheme cosid", &ids, 0, ",2026-03-01T12:00:00Z");

    let shown = expect("verify", &ids, 0, "passed");
    assert!(!shown.contains(": discord"), "{shown}");
}

#[test]
fn rounded_ids_fail_unless_they_are_declared_exact() {
    let id = |k: u64| A + k * 4_194_304_977_001;
    let rounded = lines((0..50).map(|k| id(k) / 10_000 * 10_000));
    for command in ["convert twitter hex", "public encode order"] {
        let refused = run(command, &rounded.repeat(5)).exits(1);
        assert!(refused.stdout.is_empty() && refused.stderr.contains("--exact"), "{refused:?}");
    }
    expect("verify", &rounded, 1, "failed: the ids were rounded");

    for command in ["convert twitter hex", "public encode order", "verify"] {
        run(&format!("{command} --exact"), &rounded).exits(0);
        run(command, &lines((0..50).map(id))).exits(0);
    }
}

#[test]
fn ticks_of_dotnet_need_their_unit() {
    let range = "range uuid-v7 --at 639079632000000000";
    expect(range, "", 2, "--time-unit dotnet or --time-unit ns");
    expect(&format!("{range} --time-unit dotnet --json"), "", 0, "2026-03-01T12:00:00Z");
    expect("range uuid-v7 --at 1772366400000000000 --json", "", 0, "2026-03-01T12:00:00Z");
}

#[test]
fn a_header_is_not_hashed_as_a_name() {
    let uuid = run(NAME, "a.example\n").ok();
    let by_number = format!("{NAME} --column 1");
    expect(&by_number, "host,owner\na.example,Ann\n", 1, "pass --header or --no-header");

    assert_eq!(run(&format!("{by_number} --header"), "host,owner\na.example,Ann\n").ok(), uuid);
    assert_eq!(run(&format!("{by_number} --no-header"), "a.example,Ann\n").ok(), uuid);
    assert_eq!(run(&by_number, "host,id\na.example,7\n").ok(), uuid);
}

#[test]
fn the_header_of_a_single_column_is_not_hashed() {
    let uuid = run(NAME, "a.example\n").ok();
    for header in ["host", "\u{feff}E-Mail", "customer_id", "UserName"] {
        let names = format!("{header}\r\na.example\r\n");
        expect(NAME, &names, 1, "pass the header to --column");

        let column = header.trim_start_matches('\u{feff}');
        assert_eq!(run(&format!("{NAME} --column {column}"), &names).ok(), uuid);
        assert_eq!(run(&format!("{NAME} --exact"), &names).ok().lines().count(), 2);
    }

    for names in ["localhost\nhost\n", "web-host\ndb-host\n", "id.example\nname\n", "Ann\nBob\n"] {
        assert_eq!(run(NAME, names).ok().lines().count(), 2);
    }

    expect(NAME, "\nemail\na.example\n", 1, "'email' is ambiguous");
    let declared = run(&format!("{NAME} --column 1 --no-header"), "host\na.example\n").ok();
    assert_eq!(declared, run(&format!("{NAME} --exact"), "host\na.example\n").ok());
    let by_name = format!("{NAME} --column host");
    expect(&by_name, "host\na.example\nhost\nb.example\n", 1, "may be a repeated header");
}

#[test]
fn a_csv_file_of_names_needs_a_column() {
    let folder = tempfile::tempdir().unwrap();
    let hash = |file: &str, flags: &[&str]| {
        let path = folder.path().join(file);
        std::fs::write(&path, "city\nRome\n").unwrap();
        command().args(NAME.split(' ')).args(flags).arg("--input").arg(path).run()
    };

    assert!(hash("cities.CSV", &[]).exits(2).text().contains("--no-header"));
    assert_eq!(hash("cities.csv", &["--column", "city"]).ok(), run(NAME, "Rome\n").ok());
    assert_eq!(hash("cities.csv", &["--exact"]).ok(), hash("csv.txt", &[]).ok());
}

#[test]
fn validate_does_not_quote_a_line_that_may_be_a_secret() {
    for file in
        ["hunter2\n", "IDGEN_TOKEN=hunter2\n", "[tokens.app]\nsecret = \"hunter2\n[limit]\n"]
    {
        for flags in ["", " --json"] {
            let printed = expect(&format!("validate ./in{flags}"), file, 1, "invalid TOML at line");
            assert!(!printed.contains("hunter2"), "{printed}");
        }
    }
}

#[test]
fn sqlites_quotes_are_not_hashed() {
    expect(&format!("{NAME} --column host"), "'id','host'\n7,'a.example'\n", 1, "single quotes");
}

#[test]
fn the_name_of_a_file_is_ambiguous() {
    expect(&format!("{NAME} ./in"), "a.example\n", 2, "put --input before it");
    expect(&format!("{NAME} ./in --exact"), "", 0, &run(&format!("{NAME} --raw"), "./in").ok());
    expect(&format!("{NAME} ./absent"), "", 0, "-5");
}

#[test]
fn an_undecodable_name_is_never_hashed() {
    let many = "a.example\n".repeat(200);
    for name in ["caf\u{fffd}", "a\0b"] {
        let refused = run(&format!("{NAME} --exact"), &format!("{many}{name}\n")).exits(1);
        assert!(refused.stdout.ends_with("\n\n") && refused.stderr.contains("--encoding"));
    }
}

#[test]
fn a_raw_line_break_in_a_dump_is_ambiguous() {
    let name = format!("{NAME} --column a");
    expect(&name, "INSERT INTO t (a) VALUES ('a\r\nb');\n", 1, "has a line break");
    expect(
        &name,
        "INSERT INTO t (a) VALUES (E'a\\r\\nb');\n",
        0,
        &run(&format!("{NAME} a\r\nb"), "").ok(),
    );
}

#[test]
fn utf_16_without_a_mark_needs_its_flag() {
    let table: Vec<_> =
        format!("id,n\n{A},a\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    expect("verify --column id", &table, 1, "--encoding utf-16le");
    expect("verify --column id --encoding utf-16le", &table, 0, "1 read");
    expect("verify --column clé", b"cl\xe9,n\n7,a\n", 1, "--encoding latin-1");
}

#[test]
fn a_clause_needs_the_type_of_its_column() {
    let range = "range uuid-v7 --from 2026-01-01 --to 2026-01-02 --sql id";
    for dialect in ["", " --dialect mysql", " --dialect sqlite"] {
        expect(&format!("{range}{dialect}"), "", 2, "pass --column-type");
    }
    expect(&format!("{range} --column-type binary"), "", 0, "id >= x'019b76daa800");
    expect(&format!("{range} --dialect postgres"), "", 0, "id >= '019b76da-a800");
}

#[test]
fn a_date_in_a_clause_is_the_whole_day() {
    // The clocks change on this day, so it has 23 hours.
    let clause =
        |period| run(&format!("range twitter --sql id --zone Europe/Berlin {period}"), "").ok();
    assert_eq!(clause("--at 2026-03-29"), clause("--from 2026-03-29 --to 2026-03-30"));
    assert_ne!(clause("--at 2026-03-29T00:00"), clause("--at 2026-03-29"));
}

#[test]
fn swapped_bytes_are_not_converted_as_they_are() {
    let convert = "convert hex uuid 11ECFB5702D6C9809AB60242C0A80A0B";
    let refused = run(convert, "").exits(1);
    assert!(refused.stdout.is_empty() && refused.stderr.contains("--from-bytes mysql"));

    expect(&format!("{convert} --from-bytes mysql"), "", 0, "02d6c980-fb57-11ec-9ab6-0242c0a80a0b");
    expect(&format!("{convert} --exact"), "", 0, "11ecfb57-02d6-c980-9ab6-0242c0a80a0b");
}

#[test]
fn a_ulid_from_seconds_is_no_uuid() {
    let ids =
        "0001MT8AJ043D3SFJTXR5YY84Y\n0001MT8AJ0XC13WF8TP8X8Q2F0\n0001MT8AJ07GN49MXNGXGFXKRP\n";
    assert!(run("inspect", ids).ok().starts_with("ulid "));
}

#[test]
fn the_search_for_an_epoch_names_its_limit() {
    let table = "id,made\n01ARZ3NDEKTSV4RRFFQ69G5FAV,2024-01-01T00:00:00Z\n";
    expect("inspect --time-column made", table, 1, "only for 64-bit ids");
}
