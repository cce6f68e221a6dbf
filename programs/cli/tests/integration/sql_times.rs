//! Runs the SQL about times on each engine and type of column, and compares it with the library.

use std::env;

use assert_cmd::Command;
use idgen::clock::{Clock, SystemClock};
use idgen::text::Form;
use idgen::{Scheme, UnixTime};

use crate::program::{self, Run};

const DAY_MILLIS: i64 = 86_400_000;

/// 2024-01-01, and the days of that year on which May and June begin.
const YEAR_MILLIS: i64 = 1_704_067_200_000;
const MAY: [usize; 2] = [121, 152];

#[track_caller]
fn idgen(line: &str) -> String {
    program::command().args(line.split(' ')).run().ok()
}

/// Runs a script in a database of its own, which is gone afterwards. Returns the rows.
#[track_caller]
fn run(dialect: &str, script: &str) -> Vec<String> {
    let own = format!("idgen_times_{}", std::process::id());
    let (mut client, script) = match dialect {
        "postgres" => {
            let mut psql = Command::new("psql");
            psql.args(["-qAt", "-v", "ON_ERROR_STOP=1", &env::var("IDGEN_TEST_POSTGRES").unwrap()]);
            (psql, format!("BEGIN; SET timezone = 'Asia/Kathmandu'; {script}; ROLLBACK;"))
        }
        "mysql" => {
            let address = env::var("IDGEN_TEST_MYSQL").unwrap();
            let [_, _, _, user, host, port, ..] =
                Vec::from_iter(address.split([':', '/', '@']))[..]
            else {
                panic!("{address}")
            };
            let mut client = Command::new("mariadb");
            client.args(["--no-defaults", "-N", "-u", user, "-h", host, "-P", port]);
            (client, format!("CREATE DATABASE {own}; USE {own}; {script}; DROP DATABASE {own};"))
        }
        _ => (Command::new("sqlite3"), format!("{script};")),
    };
    client.write_stdin(script).run().ok().lines().map(String::from).collect()
}

fn scheme(name: &str) -> Scheme {
    idgen::find(name).unwrap().scheme
}

/// The greatest id of one tick on each day of 2024, with its time.
fn one_a_day(scheme: &Scheme) -> Vec<(u128, UnixTime)> {
    let id = |day| {
        let time = UnixTime::from_millis(YEAR_MILLIS + day * (DAY_MILLIS + 1_237));
        let word = *scheme.words_at(time).unwrap().end();
        (word, scheme.time(word).unwrap())
    };
    (0..366).map(id).collect()
}

/// The table `t` with these ids in a column of this type, and their days.
fn table(scheme: &Scheme, column: &str) -> String {
    let literal = |word| match column {
        "BIGINT" => format!("{word}"),
        "BINARY(16)" | "BLOB" => format!("x'{word:032x}'"),
        "CHAR(26)" => format!("'{}'", scheme.format(word)),
        _ => format!("'{}'", scheme.format_as(word, Form::Uuid)),
    };
    let rows = one_a_day(scheme).into_iter().zip(0..);
    let rows: Vec<_> = rows.map(|((word, _), day)| format!("({}, {day})", literal(word))).collect();
    format!(
        "CREATE TABLE t (id {column} PRIMARY KEY, day INT); INSERT INTO t VALUES {};",
        rows.join(",")
    )
}

fn may() -> Vec<String> {
    (MAY[0]..MAY[1]).map(|day| day.to_string()).collect()
}

#[test]
#[ignore = "needs servers: scripts/test postgres"]
fn model_a_range_selects_its_rows_from_each_type_of_column() {
    for (dialect, name, column, flag) in [
        ("postgres", "snowflake", "BIGINT", ""),
        ("postgres", "uuid-v7", "UUID", ""),
        ("postgres", "ulid", "UUID", " --column-type uuid"),
        ("postgres", "ulid", "CHAR(26)", " --column-type text"),
        ("mysql", "snowflake", "BIGINT", ""),
        ("mysql", "uuid-v7", "BINARY(16)", " --column-type binary"),
        ("mysql", "uuid-v7", "CHAR(36)", " --column-type uuid"),
        ("mysql", "ulid", "CHAR(26)", " --column-type text"),
        ("sqlite", "snowflake", "BIGINT", ""),
        ("sqlite", "uuid-v7", "BLOB", " --column-type binary"),
        ("sqlite", "uuid-v7", "TEXT", " --column-type uuid"),
        ("sqlite", "ulid", "CHAR(26)", " --column-type text"),
    ] {
        let range = format!("range {name} --from 2024-05-01 --to 2024-06-01");
        let clause = idgen(&format!("{range} --sql id --dialect {dialect}{flag}"));
        let script =
            format!("{} SELECT day FROM t {clause} ORDER BY day", table(&scheme(name), column));
        assert_eq!(run(dialect, &script), may(), "{dialect} {name} {column}");
    }
}

#[test]
#[ignore = "needs servers: scripts/test postgres"]
fn model_the_functions_for_times_agree_with_the_library() {
    for name in ["snowflake", "sonyflake", "instagram", "uuid-v7", "ulid"] {
        let scheme = scheme(name);
        let is_wide = scheme.layout.width() > 64;
        let function = format!("idgen_{}", name.replace('-', "_"));
        let micros = one_a_day(&scheme).into_iter().map(|(_, time)| time.as_nanos() / 1_000);
        let mut expected = Vec::from_iter(micros.map(|micros| micros.to_string()));
        expected.extend(may());
        // The second time lies within a tick, and the third before the epoch.
        let times = ["2024-05-01 00:00:00", "2024-05-01 00:00:00.000001", "1969-07-20 20:17:40"];
        expected.extend(times.map(|time| {
            let from = idgen::config::parse_instant(&format!("{time} UTC")).unwrap();
            let ids = scheme.words_between(from, SystemClock.wall()).unwrap().unwrap();
            if is_wide { format!("{:032x}", ids.start()) } else { ids.start().to_string() }
        }));
        for dialect in ["postgres", "mysql"] {
            let (wide, zone, micros, hex) = match dialect {
                "postgres" => (
                    "UUID",
                    "+00",
                    "(extract(epoch FROM #) * 1e6)::bigint",
                    "replace(#::text, '-', '')",
                ),
                _ => (
                    "BINARY(16)",
                    "",
                    "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', #)",
                    "LOWER(HEX(#))",
                ),
            };
            let first = |time: &str| format!("{function}_first('{time}{zone}')");
            let shown = |time| if is_wide { hex } else { "#" }.replace('#', &first(time));
            let script = format!(
                "{} {} SELECT {} FROM t ORDER BY day;
                 SELECT day FROM t WHERE id >= {} AND id < {} ORDER BY day; SELECT {}",
                idgen(&format!("sql {name} --times --dialect {dialect}")),
                table(&scheme, if is_wide { wide } else { "BIGINT" }),
                micros.replace('#', &format!("{function}_time(id)")),
                first(times[0]),
                first("2024-06-01 00:00:00"),
                times.map(shown).join("; SELECT "),
            );
            assert_eq!(run(dialect, &script), expected, "{dialect} {name}");
        }
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_functions_for_times_serve_in_an_index_and_as_bounds_of_partitions() {
    for (name, column) in [("snowflake", "BIGINT"), ("uuid-v7", "UUID")] {
        let function = format!("idgen_{}", name.replace('-', "_"));
        let script = format!(
            "{} {} CREATE INDEX by_time ON t ({function}_time(id));
             CREATE TABLE parted (LIKE t) PARTITION BY RANGE (id);
             CREATE TABLE others PARTITION OF parted DEFAULT;
             CREATE TABLE may PARTITION OF parted
                 FOR VALUES FROM ({function}_first('2024-05-01Z')) TO ({function}_first('2024-06-01Z'));
             INSERT INTO parted SELECT * FROM t; SELECT day FROM may ORDER BY day;
             SET enable_seqscan = off; EXPLAIN SELECT day FROM t WHERE {function}_time(id) > now();
             EXPLAIN SELECT day FROM parted WHERE id = {function}_first('2024-05-05Z')",
            idgen(&format!("sql {name} --times")),
            table(&scheme(name), column),
        );
        let rows = run("postgres", &script);
        let (days, plans) = rows.split_at(31);
        assert_eq!(days, may());
        assert!(
            plans.concat().contains("by_time") && !plans.concat().contains("others"),
            "{plans:?}"
        );
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn postgres_makes_distinct_uuids_of_version_7_with_the_present_time() {
    let scheme = scheme("uuid-v7");
    let before = SystemClock.wall().as_millis();
    let script = format!(
        "CREATE TABLE t (id uuid PRIMARY KEY, n int); {}
         INSERT INTO t (n) SELECT generate_series(1, 20000); SELECT id FROM t ORDER BY n;
         SELECT idgen_uuid_v7_time(gen_random_uuid()) IS NULL",
        idgen("sql uuid-v7 --table t --column id")
    );
    let mut rows = run("postgres", &script);
    assert_eq!((rows.pop().unwrap().as_str(), rows.len()), ("t", 20_000));
    let words: Vec<_> = rows.iter().map(|id| scheme.parse(id).unwrap()).collect();
    let present = before - 1_000..SystemClock.wall().as_millis() + 1_000;
    assert!(words.iter().all(|&word| present.contains(&scheme.time(word).unwrap().as_millis())));
    assert!(words.is_sorted_by_key(|word| word >> 64));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_function_for_uuids_is_inlined_and_reads_the_clock_once() {
    let script = format!("{} EXPLAIN VERBOSE SELECT idgen_uuid_v7()", idgen("sql uuid-v7"));
    let plan = run("postgres", &script).concat();
    assert_eq!(plan.matches("clock_timestamp()").count(), 1, "{plan}");
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_uuid_begins_with_its_millisecond_version_and_fraction() {
    // The example of RFC 9562, appendix A.6, is from this second.
    for (fraction, start) in [
        ("000000", "017f22e2-79b0-7000-"),
        ("000001", "017f22e2-79b0-7004-"),
        ("000999", "017f22e2-79b0-7ffb-"),
        ("001500", "017f22e2-79b1-7800-"),
    ] {
        let clock = format!("timestamptz '2022-02-22 19:22:22.{fraction}Z'");
        let script = idgen("sql uuid-v7").replace("clock_timestamp()", &clock);
        let id = run("postgres", &format!("{script} SELECT idgen_uuid_v7()")).concat();
        assert!(id.starts_with(start), "{fraction}: {id}");
    }
}

#[test]
#[ignore = "needs servers: scripts/test postgres"]
fn times_outside_a_layout_are_bounds_that_select_the_right_rows() {
    for name in ["snowflake", "sonyflake", "instagram", "uuid-v7", "ulid"] {
        let scheme = scheme(name);
        let first = format!("idgen_{}_first", name.replace('-', "_"));
        for (dialect, wide, from, to) in [
            ("postgres", "UUID", "-infinity", "infinity"),
            ("postgres", "UUID", "4713-01-01 BC", "294276-01-01"),
            ("postgres", "UUID", "0001-01-01", "9999-12-31"),
            ("mysql", "BINARY(16)", "1000-01-01", "9999-12-31"),
        ] {
            let script = format!(
                "{} {} SELECT count(*) FROM t WHERE id >= {first}('{from}') AND id < {first}('{to}');
                 SELECT count(*) FROM t WHERE id < {first}('{from}') OR id >= {first}('{to}');
                 SELECT count({first}(NULL))",
                idgen(&format!("sql {name} --times --dialect {dialect}")),
                table(&scheme, if scheme.layout.width() > 64 { wide } else { "BIGINT" }),
            );
            assert_eq!(run(dialect, &script), ["366", "0", "0"], "{dialect} {name} {to}");
        }
    }
}
