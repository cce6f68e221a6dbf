//! `idgen generate --at` and `--times` read times as the other commands read ids.

use std::collections::HashSet;

use idgen::UnixTime;

use crate::program::{self, Ended, Run};
use crate::rows::run;

const FIRST: &str = "2024-01-02T09:30:00Z";
const SECOND: &str = "2024-03-14T21:05:07Z";

/// The time of each id in the output. A row without an id has an empty text.
fn times_in(output: &str) -> Vec<String> {
    let scheme = idgen::find("uuid-v7").unwrap().scheme;
    let time = |id| scheme.time(scheme.parse(id).ok()?).map(|time| time.to_string());
    output.lines().map(|line| time(line).unwrap_or_default()).collect()
}

fn generate(flags: &str, input: &str) -> (i32, Vec<String>, String) {
    let Ended { code, stdout: ids, stderr: errors, .. } =
        run(format!("generate uuid-v7 {flags}").trim_end(), input);
    (code, times_in(&ids), errors)
}

#[test]
fn the_zone_applies_to_every_flag_with_a_time() {
    for (flags, input) in [("--at 2024-01-01", ""), ("--times", "2024-01-01\n")] {
        assert_eq!(
            generate(&format!("{flags} --zone Asia/Tokyo"), input).1,
            ["2023-12-31T15:00:00Z"]
        );
    }
    let range = |flags: &str| run(&format!("range snowflake --at {flags}"), "");
    let local = range("2024/01/01 --zone Asia/Tokyo");
    let utc = range("2023-12-31T15:00Z");
    assert_eq!((local.code, local.streams()), (utc.code, utc.streams()));
    assert_eq!(generate("--at 2024-01-01T09:30", "").0, 2);
    assert_eq!(generate("--zone UTC", "").0, 2);
}

#[test]
fn ticks_of_dotnet_need_their_unit() {
    let ticks = "638396982000000000\n".repeat(200);
    let (code, _, notes) = generate("--times", &ticks);
    assert_eq!(code, 1);
    assert!(
        notes.contains("2024-01-01T09:30:00Z") && notes.contains("--time-unit dotnet"),
        "{notes}"
    );
    let (_, times, notes) = generate("--times --time-unit dotnet", &ticks);
    assert_eq!((&*times[199], &*notes), ("2024-01-01T09:30:00Z", ""));
    assert_eq!(generate("--times --time-unit ns", &ticks).2, "");
}

#[test]
fn rows_of_one_tick_keep_their_order() {
    // Equal times and rising ones, up to the last microsecond. Some need cleaning, and one is invalid.
    let row = |n: i32| match format!("2024-01-02T09:30:00.000{:03}Z", (n / 3 * 2).min(999)) {
        _ if n == 700 => "soon\n".into(),
        time if n % 7 == 0 => format!("[{time}]\n"),
        time => time + "\n",
    };
    let rows: String = (1..2_000).map(row).collect();
    for name in ["uuid-v7", "ulid"] {
        let scheme = idgen::find(name).unwrap().scheme;
        for flags in ["--times", "--at 2024-01-02T09:30Z -n 1998"] {
            let input = if flags == "--times" { &*rows } else { "" };
            let ids = run(&format!("generate {name} --in-order {flags}"), input).stdout;
            let words: Vec<_> = ids.lines().filter_map(|id| scheme.parse(id).ok()).collect();
            assert!(words.len() == 1_998 && words.is_sorted_by(|a, b| a < b), "{name} {flags}");
            let time = Some(UnixTime::from_seconds(1_704_187_800));
            assert!(words.iter().all(|&word| scheme.time(word) == time));
            let is_fresh = |bit: u32| {
                (800..1_200).contains(&words.iter().filter(|&&it| it >> bit & 1 == 1).count())
            };
            assert!((0..48).all(is_fresh), "{name} {flags}");
        }
    }
}

/// `@1` and `@2` stand for two values.
#[test]
fn model_times_are_found_in_the_rows_and_columns_of_ids() {
    let files = [
        ("", "@1\n\n@2\n"),
        ("", "\u{feff}NAME\r\n\"@1\"\r\nNULL\r\n\"@2\"\r\n"),
        ("", " NAME \n------\n @1\n @2\n(2 rows)\n\n"),
        ("", "+----+\n| NAME |\n+----+\n| @1 |\n| @2 |\n+----+\n2 rows in set (0.00 sec)\n"),
        ("", "Orders\n\nNAME\n@1\n@2\n"),
        ("", "[\"@1\", \"@2\"]"),
        ("", "n,NAME\n1,\"@1\"\n2,\"@2\"\n"),
        (" --column 1", "@1\n@2\n"),
        (" --column 1", "NULL\ta\n@1\tb\n@2\tc\n"),
        (" --column 2", "n;NAME;note\n1;@1;a\n;;\n2;@2;b\n"),
        (" --column NAME", "sep=;\nOrders of 2024;\nn;NAME\n1;'@1\n2;@2\nTotal;\n"),
        (" --column NAME", " n | NAME \n---+------\n 1 | @1\n 2 | @2\n(2 rows)\n"),
        (" --column NAME", "-[ RECORD 1 ]--\nNAME | @1\n-[ RECORD 2 ]--\nNAME | @2\n"),
        (" --column NAME", "INSERT INTO t (n, NAME) VALUES (1, '@1'), (2, '@2');\n"),
        (" --key NAME", "{\"n\":1,\"NAME\":\"@1\"}\n{\"NAME\":null}\n{\"NAME\":\"@2\"}\n"),
        (" --key NAME", "a=1 NAME=@1 b=2\nstarted\nNAME=\"@2\" b=3\n"),
    ];
    let spellings = [
        [FIRST, SECOND],
        ["2024/01/02 10:30:00", "2024/03/14 22:05:07"],
        ["Tue, 02 Jan 2024 09:30:00 GMT", "Thu, 14 Mar 2024 21:05:07 GMT"],
    ];
    let ids = ["018cc97f-5dc0-7123-8123-4567890abcde", "018e3ec9-dc38-7123-8123-4567890abcde"];
    for (flags, file) in files {
        let answer = |command: &str, name, [one, two]: [&str; 2]| {
            let file = file.replace("NAME", name).replace("@1", one).replace("@2", two);
            let Ended { code, stdout: output, stderr: errors, .. } =
                run(&format!("{command}{flags}").replace("NAME", name), &file);
            let account =
                errors.lines().find(|line| line.starts_with("note: rows:")).map(String::from);
            (code, account, output, format!("{file}\n{errors}"))
        };
        let (code, account, expected, _) = answer("convert uuid uuid", "order_id", ids);
        let expected = expected.replace(ids[0], FIRST).replace(ids[1], SECOND);
        for spelling in spellings {
            let found =
                answer("generate uuid-v7 --times --zone Europe/Berlin", "created_at", spelling);
            assert_eq!((found.0, &found.1), (code, &account), "{}", found.3);
            assert_eq!(times_in(&found.2), Vec::from_iter(expected.lines()), "{}", found.3);
        }
    }
}

#[test]
fn an_unusual_header_is_skipped_and_ids_are_not_taken_for_times() {
    let (code, times, notes) = generate("--times", &format!("Bestellt\n{FIRST}\n"));
    assert!(code == 0 && times == [FIRST], "{notes}");
    let (code, times, errors) = generate("--times", "{\"id\": 1541815603606036480}\n");
    assert!(code == 1 && times.is_empty() && errors.contains("--key"), "{errors}");
}

#[test]
fn a_time_in_a_log_is_not_cut_to_its_date() {
    let log =
        "[ts=2024-01-02 09:30] a\nts=2024-01-02 09:30,b=1\nts=1704187800 200\nts=2024-01-02 9h30\n";
    assert_eq!(generate("--times --key ts --zone UTC", log).1, [FIRST, FIRST, FIRST, ""]);
}

#[test]
fn the_time_at_the_start_of_a_log_is_read_whole() {
    for line in [
        "2024-03-01 09:15:30,123 INFO order=1 created",
        "2024-03-01 09:15:30,123 - shop.orders - WARNING - late, again",
        "[2024-03-01 09:15:30,123] ERROR failed",
        "2024-03-01 10:15:30.123 +01:00 [INF] created",
        "2024-03-01T09:15:30.123Z INFO created",
        "2024-03-01T09:15:30.123Z order created",
    ] {
        for flags in ["--times --zone UTC", "--times --zone UTC --column 1"] {
            let (code, times, notes) = generate(flags, &format!("{line}\n  at Main.run\n{line}\n"));
            assert_eq!(times, ["2024-03-01T09:15:30.123Z"; 2], "{line}: {notes}");
            assert!(code == 0 && notes.contains("1 without"), "{line}: {notes}");
        }
    }
}

#[test]
fn text_after_a_time_is_not_misread() {
    let flags = "--times --zone UTC --column 1";
    assert_eq!(generate(flags, "2024-01-02 09:30:00,123,INFO\n").1, [FIRST]);

    let doubtful = "2024-01-02 09:30:00,123 Main Street\n";
    let (code, _, errors) = generate(flags, doubtful);
    assert!(code == 1 && errors.contains("milliseconds"), "{errors}");
    assert_eq!(generate(&format!("{flags} --valid-csv"), doubtful).1, [FIRST]);

    for (line, advice) in [
        ("2024-01-02 09:30:00 NPT INFO created", "unknown zone NPT"),
        ("2024-01-02 09:30:00 order created", "cut off the rest"),
    ] {
        let (code, _, error) = generate("--times --zone UTC", line);
        assert!(code == 1 && error.contains(advice), "{error}");
    }
}

#[test]
fn a_log_with_keys_gets_the_advice_to_select_one() {
    let log = format!("time={FIRST} level=info order=1\n");
    assert!(generate("--times", &log).2.contains("key 'time' has one"));
    for command in ["generate ulid --times", "verify", "inspect", "convert snowflake hex"] {
        let Ended { code, stderr: error, .. } = run(command, &log);
        assert!(code == 1 && error.contains("--key"), "{command}: {error}");
    }
    assert_eq!(generate("--times --key time", &log).1, [FIRST]);
    assert_eq!(run("verify --key order", &log).code, 0);
    assert_eq!(run("verify --scheme text", &log).code, 0);
}

#[test]
fn a_misplaced_file_or_time_gets_the_right_flag() {
    for (flags, expected, advice) in [
        ("--column created_at Cargo.toml", 2, "only with --times"),
        ("Cargo.toml", 2, "only with --times"),
        ("--times 2024-03-01", 2, "use --at"),
        ("--times 2024-03-01T09:15:30.123Z", 1, "use --at"),
    ] {
        let (code, _, error) = generate(flags, "");
        assert!(code == expected && error.contains(advice), "{flags}: {error}");
    }
}

#[test]
fn both_passes_of_the_repeated_hour_fail_in_order() {
    let rows = |times: &str| times.split(' ').map(|it| format!("2024-10-27 {it}\n")).collect();
    let [both, one]: [String; 2] =
        ["01:59 02:10 02:50 02:05 02:40 03:01", "02:10 02:10 02:50"].map(rows);
    for pass in ["earlier", "later"] {
        let flags = format!("--times --in-order --zone Europe/Berlin --repeated-hour {pass}");
        let (code, _, notes) = generate(&flags, &both);
        assert!(code == 1 && notes.matches("out of order").count() == 1, "{notes}");
        assert_eq!(generate(&flags, &one).2, "");
    }
}

#[test]
fn a_fit_counts_only_the_times_that_it_explains() {
    for epoch in [1_288_834_974_657, 1_546_300_800_000_u64] {
        let row = |day: u64| {
            let seconds = 1_700_000_000 + day * 864_013;
            let recorded = seconds + if day == 5 { 3_600 } else { 0 };
            format!("{},{recorded}\n", (seconds * 1_000 - epoch) << 22)
        };
        for (count, expected) in [(5, " 5 times to within"), (6, " 5 of 6 times to within")] {
            let table = format!("id,at\n{}", (0..count).map(row).collect::<String>());
            let shown = run("inspect --time-column at", &table).stdout;
            assert!(shown.contains(&format!("fits  {expected}")), "{shown}");
        }
    }
}

#[test]
fn a_date_that_may_begin_with_its_year_gets_its_pattern() {
    for (text, time) in [
        ("17/06/09 20:10:40", "2017-06-09T20:10:40Z"),
        ("17-06-09T20:10:40.5", "2017-06-09T20:10:40.500Z"),
        ("09.06.17", "2009-06-17T00:00:00Z"),
    ] {
        let error = generate("--times --zone UTC", text).2;
        assert_eq!(error.contains("month-first"), text.starts_with("09"), "{error}");
        let pattern = error.split("has the pattern '").nth(1).unwrap().split('\'').next().unwrap();
        let mut command = program::command();
        command.args(["range", "ulid", "--json", "--zone", "UTC", "--at", text]);
        let shown = command.args(["--time-format", pattern]).run().stdout;
        assert!(shown.contains(time), "{text} as {pattern}");
    }
}

#[test]
fn the_flag_that_an_error_names_settles_it() {
    for (flags, text, way, time) in [
        ("", "2024-01-02 09:30", "--zone UTC", FIRST),
        ("--zone UTC", "02/01/2024 09:30", "--time-format day-first", FIRST),
        ("--zone UTC", "01/02/2024 09:30", "--time-format month-first", FIRST),
        ("--zone UTC", "02.01.2024 09:30:00", "--time-format day-first", FIRST),
        ("--zone UTC", "02/01/24 09:30", "--time-format day-first", FIRST),
        ("--zone UTC", "01/02/24 09:30", "--time-format month-first", FIRST),
        ("--zone UTC", "45293.3958333333", "--time-unit excel", FIRST),
        ("", "2024-01-02 03:30 CST", "--zone America/Chicago", FIRST),
        ("--zone CET", "2024-10-27 02:30", "--repeated-hour earlier", "2024-10-27T00:30:00Z"),
        ("--zone CET", "2024-10-27 02:30", "--repeated-hour later", "2024-10-27T01:30:00Z"),
    ] {
        let flags = format!("--times {flags}");
        let (code, _, error) = generate(&flags, text);
        assert!(code == 1 && error.contains(way), "{error}");
        assert_eq!(generate(&format!("{} {way}", flags.trim_end()), text).1, [time]);
    }
}

#[test]
fn errors_that_repeat_are_folded_and_rows_stay() {
    let rows = "2024-01-02 09:30\n".repeat(500) + "soon\n" + FIRST;
    for flags in ["--times", "--times --zone Europe/Berlni"] {
        let (code, times, errors) = generate(flags, &rows);
        assert_eq!((code, times.len(), &*times[501]), (1, 502, FIRST));
        let lines: Vec<_> = errors.lines().collect();
        assert!(lines.len() == 7 && lines[5].contains("line 501: 'soon'"), "{errors}");
        assert!(lines[6].contains("495 more errors like line 1;") && lines[6].contains("--zone"));
    }
    let (code, _, errors) =
        generate("--times", &format!("n,created\n{}", "1,2024-01-02\n".repeat(500)));
    assert!(
        code == 1
            && errors.lines().count() == 2
            && errors.contains("\ntip: select a column with --column"),
        "{errors}"
    );
    let Ended { code, stdout: output, stderr: errors, .. } =
        run("convert uuid hex", &"1541815603606036480\n".repeat(500));
    assert_eq!((code, output.len(), errors.lines().count()), (1, 500, 6), "{errors}");
}

#[test]
fn equal_times_get_different_ids() {
    let ids = run("generate ulid --times", &format!("{FIRST}\n").repeat(500)).stdout;
    assert_eq!(HashSet::<&str>::from_iter(ids.lines()).len(), 500);
}
