//! `idgen range`.

use std::collections::BTreeSet;

use idgen::UnixTime;
use idgen::config::parse_instant;
use proptest::prelude::*;
use serde_json::Value;

use crate::program::{self, Ended, Run};

/// Exit code, standard output and standard error.
fn run(arguments: &str) -> Ended {
    program::command().args(arguments.split_whitespace()).run()
}

#[track_caller]
fn stdout(arguments: &str) -> String {
    run(arguments).ok()
}

/// Tick 367597485448 of the scheme twitter.
const TICK: &str = "--from 2022-06-28T16:07:40.105Z --to 2022-06-28T16:07:40.106Z";

#[test]
fn prints_the_first_and_the_last_id() {
    let first = 367_597_485_448_u64 << 22;
    let shown = stdout(&format!("range twitter {TICK}"));
    assert_eq!(shown, format!("{first}\n{}\n", first + (1 << 22) - 1));
    let shown = stdout(&format!("range twitter {TICK} --form base32"));
    assert_eq!(shown.lines().map(str::len).collect::<Vec<_>>(), [13, 13]);
}

#[test]
fn json_is_an_object_with_both_ends() {
    let shown = stdout(&format!("range twitter {TICK} --json"));
    let record: Value = serde_json::from_str(&shown).unwrap();
    assert_eq!(record["scheme"], "twitter");
    for end in ["first", "last"] {
        assert_eq!(record[end]["time"], "2022-06-28T16:07:40.105Z", "{end}");
        assert!(record[end]["id"].as_str().unwrap().starts_with("15418156036"), "{end}");
    }
}

#[test]
fn at_selects_the_tick_of_a_time() {
    let tick = stdout(&format!("range twitter {TICK}"));
    for nanos in ["", "000001", "999999"] {
        let shown = stdout(&format!("range twitter --at 2022-06-28T16:07:40.105{nanos}Z"));
        assert_eq!(shown, tick, "{nanos}");
    }
    let clause = stdout("range discord --at 2016-04-30T11:18:25.796Z --sql id");
    assert_eq!(clause, "WHERE id >= 175928847298985984 AND id <= 175928847303180287\n");
    let Ended { code, stdout: out, stderr: error, .. } = run("range snowflake --at 2010-01-01");
    assert_eq!((code, out.as_str()), (1, ""));
    assert!(error.contains("no snowflake ids for 2010-01-01T00:00:00Z"), "{error}");
    assert_eq!(run("range lamport --at 2026-01-01").code, 2);
    assert_eq!(run("range snowflake --at 2026-01-01 --to 2026-01-02").code, 2);
    assert_eq!(run("range snowflake --at 2026-01-01 --from 2026-01-02").code, 2);
}

#[test]
fn ranges_can_be_typed_ids() {
    let shown = stdout(&format!("range uuid-v7 {TICK} --prefix order"));
    let [first, last] = [0, 1].map(|line| shown.lines().nth(line).unwrap());
    assert_eq!(first, "order_01g6nh30a9e008000000000000");
    assert_eq!(last, "order_01g6nh30a9fzzvzzzzzzzzzzzz");
    let shown = stdout(&format!("range uuid-v7 {TICK} --prefix order --json"));
    let record: Value = serde_json::from_str(&shown).unwrap();
    assert_eq!((&record["prefix"], &record["form"]), (&"order".into(), &"base32".into()));
    assert_eq!(record["first"]["id"], first);
    let Ended { code, stderr: error, .. } = run(&format!("range uuid-v7 {TICK} --prefix Order"));
    assert_eq!(code, 2);
    assert!(error.contains("--prefix: a prefix must have at most 63 characters"), "{error}");
}

#[test]
fn a_range_may_end_on_the_last_day_of_the_calendar() {
    for to in ["9999-12-30", "9999-12-31", "9999-12-31T23:59:59.999Z"] {
        let shown = stdout(&format!("range snowflake --from 2089-09-06T15:47:35.551Z --to {to}"));
        assert!(shown.ends_with("\n9223372036854775807\n"), "{to}: {shown}");
    }
    // A time of day needs a time zone.
    assert_eq!(run("range snowflake --from 2026-01-01T12:00:00 --to 2026-01-02").code, 2);
}

#[test]
fn adjacent_ranges_leave_no_gap() {
    let shown = stdout("range discord --from 2016-04-30 --to 2016-05-01");
    let [first, last] = [0, 1].map(|line| shown.lines().nth(line).unwrap().parse::<u64>().unwrap());
    assert!((first..=last).contains(&175_928_847_299_117_063));
    let shown = stdout("range discord --from 2016-04-29 --to 2016-04-30");
    assert_eq!(shown.lines().nth(1).unwrap().parse::<u64>().unwrap() + 1, first);
}

#[test]
fn sql_literals_match_the_column_type() {
    let clause = |more: &str| stdout(&format!("range twitter {TICK} --sql {more}"));
    assert_eq!(
        clause("orders.id"),
        "WHERE orders.id >= 1541815603604488192 AND orders.id <= 1541815603608682495\n",
    );
    assert_eq!(
        clause("id --column-type text --form hex --dialect sqlite").replace(" COLLATE BINARY", ""),
        "WHERE id >= '1565a11f62000000' AND id <= '1565a11f623fffff'\n",
    );
    assert_eq!(
        clause("id --column-type text --prefix order --dialect sqlite")
            .replace(" COLLATE BINARY", ""),
        "WHERE id >= 'order_1asd13xh00000' AND id <= 'order_1asd13xh3zzzz'\n",
    );
    for flag in ["--form base32", "--prefix order"] {
        let Ended { code, stdout: out, stderr: error, .. } =
            run(&format!("range twitter {TICK} --sql id {flag}"));
        assert_eq!((code, out.as_str()), (2, ""), "{flag}");
        assert!(
            error.contains("works only for a text column\ntip: pass --column-type text"),
            "{error}"
        );
    }
    let Ended { code, stderr: error, .. } =
        run(&format!("range twitter {TICK} --sql id --column-type text"));
    assert_eq!(code, 2);
    assert!(error.contains("decimal strings do not sort in the order of the ids"), "{error}");
    let Ended { code, stderr: error, .. } =
        run(&format!("range twitter {TICK} --sql id --column-type uuid"));
    assert_eq!(code, 2);
    assert!(error.contains("twitter ids have 64 bits"), "{error}");
}

#[test]
fn only_names_are_accepted_as_columns() {
    for column in ["id;drop", "1d", "a..b", "'id'", "--", "id)"] {
        let Ended { code, stdout: out, .. } = run(&format!("range twitter {TICK} --sql={column}"));
        assert_eq!((code, out), (2, String::new()), "{column}");
    }
}

#[test]
fn wide_ids_are_compared_as_uuids_or_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("wide.toml");
    let config = "[scheme]\nname = \"wide\"\nlayout = \"tick=48:node=64:sequence=16\"\n\
                  epoch = \"1970-01-01\"\ntick = \"1ms\"\ntext = \"hex\"\n";
    std::fs::write(&file, config).unwrap();
    let range = format!("range --config {} --from 1970-01-01 --to 1970-01-02", file.display());
    assert_eq!(
        stdout(&format!("{range} --sql id --column-type uuid")),
        "WHERE id >= '00000000-0000-0000-0000-000000000000' \
         AND id <= '00000526-5bff-ffff-ffff-ffffffffffff'\n",
    );
    assert_eq!(
        stdout(&format!("{range} --sql id --column-type binary")),
        "WHERE id >= x'00000000000000000000000000000000' \
         AND id <= x'000005265bffffffffffffffffffffff'\n",
    );
    assert_eq!(run(&format!("{range} --sql id --column-type integer")).code, 2);
}

#[test]
fn the_type_of_column_is_not_guessed_where_it_may_select_nothing() {
    let error =
        |flags: &str| run(&format!("range {flags} --at 2024-05-01T12:00:00Z --sql id")).stderr;
    for doubtful in ["uuid-v7 --dialect sqlite", "uuid-v7 --dialect mysql", "ulid"] {
        assert!(error(doubtful).contains("binary for BINARY(16)"), "{doubtful}");
    }
    for sure in ["uuid-v7 --dialect postgres", "uuid-v7 --dialect mysql --column-type uuid"] {
        assert_eq!(error(sure), "");
    }
}

#[test]
fn generate_makes_ids_for_a_given_time_unless_they_would_repeat() {
    for name in ["ulid", "uuid-v7"] {
        let scheme = idgen::find(name).unwrap().scheme;
        let ids = stdout(&format!("generate {name} --at 2024-01-01 -n 1,000"));
        let words = BTreeSet::from_iter(ids.lines().map(|id| scheme.parse(id).unwrap()));
        assert_eq!(words.len(), 1_000);
        assert!(words.iter().all(|&it| scheme.time(it).unwrap().as_millis() == 1_704_067_200_000));
    }
    assert_eq!(run("generate snowflake --at 2024-01-01").code, 2);
    assert_eq!(run("generate ulid --at 1969-01-01").code, 1);
}

#[test]
fn each_row_of_a_table_gets_an_id_with_its_time() {
    let table =
        "n,created\n1,2024-01-01 01:00:00\n2,\n3,2024-01-01T00:00:00Z\n4,2024-01-01 02:00+02\n";
    let generate = |flags: &str| {
        let line = format!("generate ulid --times --column created {flags}");
        let mut command = program::command();
        let output = command.args(line.split_whitespace()).write_stdin(table).run();
        [output.stdout, output.stderr]
    };
    let [rows, _] = generate("--zone Europe/Berlin --add-column id");
    let starts: Vec<_> =
        rows.lines().map(|row| row.rsplit(',').next().unwrap().get(..10)).collect();
    let new_year = Some("01HK153X00");
    assert_eq!(starts, [None, new_year, None, new_year, new_year], "{rows}");
    assert!(generate("--zone UTC --add-column n")[1].contains("already has a column 'n'"));
    let [lines, errors] = generate("");
    assert!(lines.starts_with("\n\n01HK153X00") && errors.contains("--zone"), "{lines}{errors}");
}

#[test]
fn generate_takes_usual_spellings() {
    assert_eq!(stdout("generate ULID -n 1_000").lines().count(), 1_000);
    assert_eq!([&stdout("generate UUIDv7")[14..15], &stdout("generate UUID")[14..15]], ["7", "4"]);
    assert_eq!(run("generate ulid -n 1,5").code, 2);
}

#[test]
fn impossible_ranges_are_errors() {
    let Ended { code, stdout: out, stderr: error, .. } =
        run("range snowflake --from 2010-01-01 --to 2011-01-01");
    assert_eq!((code, out.as_str()), (1, ""));
    assert!(error.contains("no snowflake id is from before 2011-01-01"), "{error}");
    let Ended { code, stderr: error, .. } =
        run("range snowflake --from 2026-01-02 --to 2026-01-01");
    assert_eq!(code, 2);
    assert!(error.contains("before it begins at 2026-01-02T00:00:00Z"), "{error}");
    assert_eq!(run("range snowflake --from yesterday --to 2026-01-01").code, 2);
    assert_eq!(run("range --from 2026-01-01 --to 2026-01-02").code, 2);
    assert_eq!(run("range snowflake --from 2026-01-01").code, 2);
}

#[test]
fn layouts_and_presets_have_ranges() {
    let twitter = stdout(&format!("range twitter {TICK}"));
    for scheme in ["--layout 41:10:12", "discord", "pgedge", ""] {
        assert_eq!(stdout(&format!("range {scheme} --epoch 1288834974657 {TICK}")), twitter);
    }
    assert_eq!(stdout("range --layout 41:10:12 --epoch 0 --tick 1s --at @1"), "4194304\n8388607\n");
    assert_eq!(stdout("range yitter --at 1582136402001"), "4096\n8191\n");
}

#[test]
fn times_are_read_as_people_write_them() {
    let berlin = stdout("range discord --at 2026-12-18[Europe/Berlin]");
    assert!(berlin.starts_with("1583257485312000000\n"), "{berlin}");
    for text in [
        "1709284530",
        "\"2024-03-01T09:15:30Z[Europe/Berlin]\"",
        "2024-03-01 09:15:30 UTC",
        "2024-03-01 09:15:30 +0000 UTC",
        "2024-03-01 10:15:30 +01:00",
        "2024-03-01 10:15:30[Europe/Berlin]",
        "2024-03-01 04:15:30 America/New_York",
    ] {
        assert_eq!(parse_instant(text), Ok(UnixTime::from_seconds(1_709_284_530)), "{text}");
    }
    // In São Paulo, daylight saving time skipped midnight on that day, so the day began at 01:00.
    assert_eq!(parse_instant("2018-11-04[America/Sao_Paulo]"), parse_instant("2018-11-04T03:00Z"));
}

#[test]
fn ambiguous_times_are_refused_with_advice() {
    for (text, part) in [
        ("2024-03-01 09:15", "offset is missing; write 2024-03-01T09:15:00Z"),
        ("2024-10-27T02:30[Europe/Berlin]", "02:30:00+02 or 2024-10-27T02:30:00+01"),
        ("2024-03-31T02:30[Europe/Berlin]", "skipped or repeated"),
        ("2024-03-01[Europe/Nowhere]", "time zone"),
        ("2024-03-01T09:15+05:00[Europe/Berlin]", "its zone has +01"),
        ("2024", "not a date or time"),
        ("202403010915", "not a date or time"),
        ("20240301091530", "not a date or time"),
    ] {
        let error = parse_instant(text).unwrap_err();
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn texts_of_mixed_case_need_a_collation() {
    for form in ["base58", "base62"] {
        let range = format!("range twitter {TICK} --sql id --column-type text --form {form}");
        let Ended { code, stdout: out, stderr: error, .. } = run(&range);
        assert!(code == 2 && out.is_empty() && error.contains("--dialect"), "{error}");
        for (dialect, name) in
            [("postgres", "\"C\""), ("mysql", "utf8mb4_bin"), ("sqlite", "BINARY")]
        {
            let clause = stdout(&format!("{range} --dialect {dialect}"));
            assert_eq!(clause.matches(&format!("' COLLATE {name}")).count(), 2, "{clause}");
        }
    }
}

#[test]
fn quoted_columns_are_written_as_they_are() {
    for (column, written) in [
        ("\"a.b\".\"c\"\"\x1b[1m\"", "\"a.b\".\"c\"\"\x1b[1m\""),
        ("\"a`b\".id --dialect mysql", "`a``b`.id"),
        ("`a\"b` --dialect postgres", "\"a\"\"b\""),
    ] {
        let clause = stdout(&format!("range twitter {TICK} --sql {column}"));
        assert!(clause.starts_with(&format!("WHERE {written} >= ")), "{clause}");
    }
    for column in ["\"a", "\"a\"b", "\"\"", "\"a\\\""] {
        assert_eq!(run(&format!("range twitter {TICK} --sql {column}")).code, 2, "{column}");
    }
}

proptest! {
    #[test]
    fn prop_all_spellings_of_a_time_agree(millis in 315_532_800_000_i64..9_999_999_999_999) {
        let time = UnixTime::from_millis(millis);
        let in_tokyo = UnixTime::from_millis(millis + 9 * 3_600_000).to_string();
        for text in [
            format!("{}.{:03}", millis / 1_000, millis % 1_000),
            format!("{millis}"),
            format!("{millis}000"),
            format!("{millis}000000"),
            in_tokyo.replace('Z', "[Asia/Tokyo]"),
        ] {
            prop_assert_eq!(parse_instant(&text), Ok(time));
        }
    }

    #[test]
    fn prop_quoted_names_come_back(names in prop::collection::vec("[a.\"`\n$ ]{1,6}", 1..4)) {
        let quoted: Vec<_> =
            names.iter().map(|it| format!("\"{}\"", it.replace('"', "\"\""))).collect();
        let parts = idgen::sql::split_name(&quoted.join(".")).unwrap();
        prop_assert_eq!(parts.into_iter().map(|part| part.text).collect::<Vec<_>>(), names);
    }
}
