//! A row that looks like a footer, a title or a header is not lost, and a doubtful reading is refused.

use crate::input::expect;
use crate::rows::run;

const U: &str = "018f94d4-3fb2-7123-8123-4567890abcde";
const BY_NUMBER: &str = "verify --scheme text --column 1";

#[test]
fn a_row_that_begins_like_a_footer_is_read() {
    let clickhouse = "1 row in set. Elapsed: 0.002 sec.";
    for start in ["1 row affected", "3 rows in settings page", "(3 rows)", clickhouse, "```"] {
        for table in [
            format!("message,id\nok,7\n{start},7\nok,8\n"),
            format!("message|id\nok|7\n{start}|7\nok|8\n"),
            format!(" message | id\n---------+---\n ok | 7\n {start} | 7\n ok | 8\n(3 rows)\n"),
            format!(
                "{:35}id\n{}  --\n{:35}7\n{start:35}7\n{:35}8\n",
                "message",
                "-".repeat(33),
                "ok",
                "ok"
            ),
        ] {
            expect("verify --column id", &table, 1, "7, 2 times");
            assert_eq!(run("convert number decimal --column id", &table).ok(), "7\n7\n8\n");
        }
    }

    let timed = "message,id,time\nok,7,\n1 row affected, 7, done (0.01 sec)\n";
    expect("verify --column id", timed, 1, "7, 2 times");
}

#[test]
fn a_row_without_an_id_keeps_its_line() {
    for table in [
        "note,id\na,1\n----,\nb,2\n",
        "note,id\na,1\n5 rows affected,\nb,2\n",
        " note | id\n------+---\n a    | 1\n ---- | \n b    | 2\n",
        " id | note \n----+------\n  1 | C++\n    | b\n  2 | c\n",
    ] {
        let done = run("convert number decimal --column id", table).exits(1);
        assert_eq!(done.stdout, "1\n\n2\n", "{table}");
    }
}

#[test]
fn hand_written_rules_footers_and_titles_are_no_rows() {
    let rows = "1724551110456266752,a\n1724551436676648961,b\n";
    for table in [
        format!("id,note\n{rows}-----,-----\n"),
        format!("id,note\n{rows}=====,=====\n{}", rows.replace("17", "18")),
        format!("id,note\n{rows}─────,─────\n"),
        format!("id,note\n{rows}(2 rows affected, 12 ms)\n"),
        format!("id,note\n{rows}2 rows in set, 1 warning (0.00 sec)\n"),
        format!("id,note\n{rows}2 rows in set. Elapsed: 0.002 sec. Processed 2 rows, 16 B\n"),
        format!("id,note\n{rows}2 rows in set (0,00 sec)\n"),
        format!("id,note\n{rows}(2 rows),\n"),
        format!("id,note\n--,----\n{rows},\n(2 rows affected),\n"),
        format!("id,note\n{rows}2 rows selected.,\n").replace(',', ";"),
        format!("id,note\n{rows}2 rows selected.,\n").replace(',', "\t"),
        format!("Filter:,open\nFilter:,paid\nid,note\n{rows}"),
        format!("Order\nOrder,Date\n{rows}"),
        format!("Order,\nOrder,Date\n{rows}"),
        "| id | note |\n| --- | --- |\n| 7 | a |\n| --- | --- |\n| 8 | b |\n".into(),
    ] {
        run("verify --scheme twitter --column 1", &table).exits(0);
    }

    run("verify --scheme text --column id", "2024\nid,n\n2023,a\n2024,b\n").exits(0);

    let signed = format!("Created by,Ann Lee\nApproved by,Ann Lee\n\nnote,id\na,{U}\n");
    run("verify --column id", &signed).exits(0);

    let names = |table| run("name uuid-v5 --namespace dns --column host", table).ok();
    assert_eq!(names("host,n\na,1\nb,2\n(2 rows),\n"), names("host,n\na,1\nb,2\n"));
}

#[test]
fn a_title_or_a_guessed_header_hides_no_duplicate() {
    let guests = "guest,Rome\n\nguest,Oslo\n1041,Bern\n1042,Riga\n";
    expect("verify --column 1", guests, 1, "a duplicate of line 1");

    let users = format!("system,api-key\n{U},login\n");
    for copy in ["system,halt\n", "system,api-key\n"] {
        expect(BY_NUMBER, format!("{users}{copy}"), 1, "a duplicate of line 1");
    }
    expect(&format!("{BY_NUMBER} --header"), format!("{users}system,api-key\n"), 0, "2 header");
}

#[test]
fn a_title_as_wide_as_the_header_is_ambiguous() {
    let guests = "customer,city\nguest,Oslo\n1041,Bern\n1042,Riga\n";
    for command in ["convert number hex --column 1 --add-column hex", BY_NUMBER] {
        expect(command, guests, 1, "may be a header or a row: 'customer,city'");
    }
    expect("verify --column no", "Orders,\nno,city\n1,Bern\n", 0, "1 title");
}

#[test]
fn a_prompt_above_a_box_is_no_header() {
    let table =
        "mysql> TABLE t\n+----+---+\n| id | a |\n+----+---+\n| 7  | a |\n| 7  | b |\n+----+---+\n";
    expect(BY_NUMBER, table, 1, " 7, 2 times");
}

#[test]
fn a_key_that_is_also_a_column_selects_the_column() {
    for cell in ["old id=9", "/p?id=9", r#""{""id"": 9}""#] {
        let table = format!("id,link\n7,{cell}\n7,none\n");
        expect("verify --key id", &table, 1, "7, 2 times");
        expect("verify --column id", &table, 1, "7, 2 times");
    }
    assert_eq!(run("convert number decimal --key id", "id,link\n7,/p?id=9\n").ok(), "7\n");
    expect("verify --key id", "filter id=9\nid,link\n7,a\n7,b\n", 1, "pass --column instead");

    for log in ["the id is missing\nid=7\n", "-[ RECORD 1 ]--\nid | 7\n", "id,link\n7,none\n"] {
        assert_eq!(run("convert number decimal --key id", log).ok(), "7\n", "{log}");
    }
}

#[test]
fn a_posix_zone_with_the_everyday_sign_is_refused() {
    let range = |zone: &str| run(&format!("range twitter --at 2024-01-01T12:00 --zone {zone}"), "");
    for (zone, read, meant) in [
        ("JST+9", "-09:00", "+09:00"),
        ("CST+8", "-08:00", "+08:00"),
        ("CET+1", "-01:00", "+01:00"),
        ("PST-8", "+08:00", "-08:00"),
        ("IST+5:30", "-05:30", "+05:30"),
    ] {
        let done = range(zone).exits(2);
        assert!(done.stderr.contains(&format!("--zone {meant} or --zone {read}")), "{done:?}");
    }

    for zone in ["JST-9", "CST-8", "EST+5", "EST5EDT", "UTC+8", "+09:00"] {
        assert_eq!(range(zone).exits(0).stderr, "", "{zone}");
    }
}

#[test]
fn a_urn_of_linkedin_is_read() {
    let id = "7151234567890123456";
    let expected =
        run(&format!("inspect --json https://www.linkedin.com/feed/update/urn:li:share:{id}"), "")
            .ok();
    for kind in ["share", "activity", "ugcPost"] {
        let urn = format!("urn:li:{kind}:{id}");
        assert_eq!(run(&format!("inspect --json {urn}"), "").ok(), expected);
        expect("verify --column post", format!("n,post\n1,{urn}\n2,{id}\n"), 1, "duplicates  1 id");
    }
    run(&format!("inspect urn:li:person:{id}"), "").exits(1);
}

#[test]
fn a_tip_leads_to_a_command_that_works() {
    let public = run("public encode order 5", "").ok();
    let decode = format!("public decode order {}", public.trim());
    for (typed, tip, advised) in [
        (&*format!("public decode {}", public.trim()), &*decode, &*decode),
        ("range twitter --from 2024 --to now", "2024-01-01", "range twitter --at 2024-01-01"),
        ("range twitter --from 2024-03 --to now", "2024-03-01", "range twitter --at 2024-03-01"),
        ("range twitter --from -1h", "--from '1h ago'", "range twitter --at 1h\tago"),
        ("range twitter --from=-1h --to now", "'1h ago'", "range twitter --at 1h\tago"),
        ("range uuid --at 2024-01-01", "range uuid-v7", "range uuid-v7 --at 2024-01-01"),
        (
            "convert snowflake time 42",
            "inspect --scheme snowflake",
            "inspect --scheme snowflake 42",
        ),
        ("inspect 42 --output times.csv", "> FILE", "inspect 42"),
    ] {
        let error = run(typed, "").exits(2).stderr;
        assert!(error.contains(tip), "{typed}: {error}");
        for dead_end in ["--time-unit", "--time-format", "negative", "timeflake", "is invalid"] {
            assert!(!error.contains(dead_end), "{typed}: {error}");
        }
        run(advised, "").exits(0);
    }
}
