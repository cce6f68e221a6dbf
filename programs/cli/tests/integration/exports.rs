//! Inputs that are modelled on public reports and exports.

use crate::input::expect;
use crate::program::{Run, command};

const A: u64 = 1_724_551_110_456_397_824;
const B: u64 = 1_724_584_325_149_773_825;

fn lines<T: ToString>(ids: impl IntoIterator<Item = T>) -> String {
    ids.into_iter().map(|id| id.to_string() + "\n").collect()
}

/// `@` and `%` stand for two ids. The input must give both, and a duplicate if they are equal.
#[track_caller]
fn reads_both(flags: &str, input: &str) {
    for (second, code, part) in [(B, 0, "distinct    2"), (A, 1, "duplicates  1 id")] {
        let input = input.replace('@', &A.to_string()).replace('%', &second.to_string());
        expect(&format!("verify {flags}"), input, code, part);
    }
}

#[test]
fn a_duplicate_is_found_whether_or_not_a_scheme_fits() {
    let uuids =
        lines((0..90_u64).map(|k| format!("550e8400-e29b-41d4-a716-{:012x}", k * 987_654_321)));
    let mixed = uuids + &lines((0..46).map(|k| A + k % 45 * 4_194_304_000));
    for arguments in ["verify in", "verify", "verify --scheme text"] {
        assert!(expect(arguments, &mixed, 1, "duplicates  1 id").contains("line 136"));
    }
    expect("verify", "ORD-2024-0001\nORD-2024-0002\nORD-2024-0001\n", 1, "duplicates  1 id");
    expect("inspect 2024010112000000000001", "", 0, "No known format");
    let dated = lines((1..4).map(|n| format!("202401011200000000000{n}")));
    assert!(!expect("verify --html out.html", dated, 0, "<title>3 ids").contains("timeflake"));
}

#[test]
fn the_databases_of_a_dump_stay_apart() {
    for switch in ["USE `d#`;", "\\connect d#", "USE [d#]\nGO"] {
        let part =
            format!("{switch}\nCREATE TABLE t (id bigint);\nINSERT INTO t VALUES (@),(%);\n");
        let dump = part.replace('#', "1") + &part.replace('#', "2");
        reads_both("--column d1.t.id", &dump);
    }
}

#[test]
fn a_table_is_checked_in_all_shards() {
    let dump = "USE shard1;\nCREATE TABLE orders (id bigint);\nINSERT INTO orders VALUES (@);\n\
                USE shard2;\nINSERT INTO orders VALUES (%);\n";
    for flags in ["--column orders.id", "--column id"] {
        reads_both(flags, dump);
    }
    let dump = dump.replace('@', "1").replace('%', "2");
    expect("verify --column orders.id", dump, 0, "such as shard1.orders and shard2.orders");
}

#[test]
fn a_star_covers_a_schema_but_not_the_database_in_use() {
    let dump = "USE orders_1;\nINSERT INTO orders (id) VALUES (@);\nINSERT INTO users (id) VALUES (@);\n\
                USE orders_2;\nINSERT INTO orders (id) VALUES (%);\n";
    reads_both("--column orders*.id", dump);
    reads_both("--column orders_*.orders.id", dump);
    let tenants = "INSERT INTO tenant_1.orders (id) VALUES (@);\nINSERT INTO tenant_2.orders (id) VALUES (%);\n";
    reads_both("--column tenant*.id", tenants);
}

#[test]
fn a_carriage_return_in_a_cell_of_mysql_ends_no_row() {
    reads_both("--column id", "note\tid\nHello\r\\nThanks\t@\nBye\r\\nThanks\t%\n");
}

#[test]
fn codes_that_are_sqids_by_chance_are_compared_as_text() {
    expect("verify", lines((1..=200).map(|n| format!("A{n:04}"))), 0, "compared as text");
}

#[test]
fn a_label_beside_an_id_hides_no_duplicate() {
    expect("verify", format!("a:{A}\nb:{B}\nb:{A}\n"), 1, "cut off the rest");
}

#[test]
fn rows_with_a_line_for_each_column_are_read() {
    for row in ["-[ RECORD 1 ]---\nn  | 0\nid | #\n", "****** 1. row ******\n n: 0\nid: #\n"] {
        for flags in ["in", "--column id"] {
            reads_both(flags, &(row.replace('#', "@") + &row.replace('#', "%")));
        }
    }
}

#[test]
fn unmarked_bytes_in_a_dump_are_a_uuid() {
    let row = b"INSERT INTO `t` (id) VALUES ('\x01\x9b\xff\xfePQuv\xb1abcdefg');\n";
    expect("verify", row.repeat(2), 1, "019bfffe-5051-7576-b161-626364656667, 2 times");
}

#[test]
fn what_stands_around_sql_drops_no_row() {
    for (above, before) in [
        ("mysqldump: [Warning] it's a client's warning, isn't it\n", ""),
        ("REM rows of T\nSET DEFINE OFF;\n", ""),
        ("$ cat dump.sql\nEnter password: \n", ""),
        ("", "mysql> "),
        ("", "shop=# "),
        ("", "\u{a0}"),
        ("", "\x1b[01;31m\x1b[K"),
    ] {
        let rows = lines(["@", "%"].map(|id| format!("{before}INSERT INTO t (id) VALUES ({id});")));
        reads_both("--column id", &format!("{above}{rows}"));
    }
}

#[test]
fn the_columns_of_a_table_are_those_of_its_rows() {
    for table in [
        "PRAGMA foreign_keys=OFF;\nCREATE TABLE t(n int, g int as (n+1), m int, id int)",
        "CREATE TABLE t (n int, g int GENERATED ALWAYS AS (n) STORED, id bigint)",
        "CREATE TABLE t (key text, index integer, id bigint)",
        "CREATE TABLE t (key varchar(9), n int, id bigint, KEY by_n (n), INDEX (id), UNIQUE (n))",
    ] {
        reads_both("--column id", &format!("{table}; INSERT INTO t VALUES (1,1,@),(2,2,%);"));
    }
}

#[test]
fn exports_are_read_as_their_tools_write_them() {
    reads_both("--column 1", "@\ta\n%\ta\n\\.\n\n");
    reads_both("--column 1", "id,name,is_over_age_21\n@,a,1\n%,b,2\n");
    reads_both("--column 1", "id2,name\n@,a\n%,b\n");
    let tweets = r#"[{"tweet":{"user":{"id":"77"},"id":"@"}},{"tweet":{"id":"%"}}]"#;
    reads_both("--key tweet.id", &format!("window.YTD.tweets.part0 = {tweets}"));
    let video = "https://www.tiktok.com/x/video/7300000000000000005?comment_id=";
    reads_both("in", &format!("{video}@\n{video}%\n"));
    expect("inspect", format!("insert failed for '{A}' in orders\n"), 0, "2023-11-14");
    expect("inspect", format!("cannot move {A} below {B}\n"), 1, "several values");
    let rows = [("a", (A >> 22) + 1_288_834_974_657), ("b", 1_600_000_000)];
    let dump = lines(rows.map(|(to, at)| format!("INSERT INTO {to} (id,at) VALUES ({A},{at});")));
    expect("inspect --column a.id --time-column at", dump, 0, "gives the recorded time");
}

#[test]
fn a_repeated_export_is_not_blamed_on_a_generator() {
    let links = ["CxAbCdEfGAB", "CxAbCdEfGAB", "CyAbCdEfHAC"];
    let links = lines(links.map(|code| format!("https://www.instagram.com/p/{code}/")));
    for input in [links, lines((A..A + 2_000).chain(A..A + 100))] {
        assert!(
            !expect("verify", input, 1, "probably rows exported twice").contains("two generators")
        );
    }
}

#[test]
fn different_rows_with_one_uuid_are_not_blamed_on_the_export() {
    let uuid = "6f1c2a9e-3b7d-4c58-9a21-0e5d7b3f8c44";
    let rows = format!("id,name,n\n{uuid},a,1\n{uuid},b,2\n");
    expect("verify --column id", rows, 1, "one id used for different rows");
}

#[test]
fn a_duplicate_is_shown_as_the_file_writes_it() {
    expect("verify --scheme tsid", format!("{A}\n{A}\n"), 1, &format!("{A} = "));
}

#[test]
fn seconds_in_the_upper_half_are_recognised() {
    for k in 0..30_u64 {
        let id = (32_260_076 + k * 400_009) << 32 | (k % 7);
        assert!(
            !expect(&format!("inspect {id} --json"), "", 0, "seconds-like")
                .starts_with(r#"{"scheme":"discord""#)
        );
    }
    let video = |k: u64| {
        let bits = (k * k + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        (1_516_000_000 + bits % 204_000_000) << 32
            | (bits >> 42) << 10
            | [5, 6, 1, 2][usize::try_from(k % 4).unwrap()]
    };
    expect("verify", lines((0..200).map(video)), 0, "200 tiktok ids");
}

#[test]
fn what_people_type_is_understood() {
    expect("range uuid7 --from yesterday --to today", "", 0, "-7000-8000-000000000000");
    let bytes = "00112233445566778899aabbccddeeff";
    expect("convert hex uuid --from-bytes java", bytes, 0, "77665544-3322-1100-ffee-ddccbbaa9988");
    expect("plan --rate 400w/s", "", 0, "4,000,000 ids per second");
    expect("plan --rate 1.000/s", "", 2, "ambiguous; write 1000 or 1");
    expect("range twitter --from 2024-01-01 --to now", "", 0, "1741610183685046272");
    expect("generate guid --json", "", 0, "uuid-v4");
    expect(
        "validate in",
        "[limits]\nmax-batch = 50\n",
        i32::from(!cfg!(feature = "serve")),
        "serve",
    );
}

/// The headers announce windows of 128 and 64 MiB.
#[cfg(target_os = "linux")]
#[test]
fn a_window_above_the_memory_limit_is_refused() {
    let zstd = b"\x28\xB5\x2F\xFD\x00\x88\x11\x00\x007\n";
    let xz = b"\xFD\x37\x7A\x58\x5A\x00\x00\x00\xFF\x12\xD9\x41\x02\x00\x21\x01\x1C\x00\x00\x00\
        \x10\xCF\x58\xCC\x01\x00\x01\x37\x0A\x00\x00\x00\x00\x01\x12\x02\xD4\xA4\x7C\xB6\
        \x06\x72\x9E\x7A\x01\x00\x00\x00\x00\x00\x59\x5A";
    for file in [&zstd[..], xz] {
        expect("verify", file, 0, "distinct    1");
        let mut shell = crate::program::shell("ulimit -d 100000; exec \"$0\" verify");
        let refusal = shell.write_stdin(file).run().exits(1);
        assert!(refusal.stderr.contains("memory limit"));
    }
}

#[test]
fn nulls_are_refused_or_keep_their_uuid() {
    let name = "name v5 --namespace dns";
    for null in ["NULL", "\\N"] {
        let uuid = expect(&format!("{name} {null}"), "", 0, "");
        let table = format!("id\tn\n{}", lines((0..300).map(|id| format!("{id}\t{null}"))));

        assert!(!expect(&format!("{name} --column n"), &table, 1, "may be a null").contains(&uuid));
        expect(name, lines([null; 300]), 1, "295 more errors");
        expect(&format!("{name} --column n --exact"), &table, 0, &uuid.repeat(300));
    }
    assert!(!expect(&format!("{name} --key n"), r#"{"n":"NULL"}"#, 0, "").contains("note:"));
}

#[test]
fn a_guess_that_rejects_most_rows_gives_way_to_text() {
    let hex = lines((1..=1_000_u32).map(|n| format!("{:08x}", n.wrapping_mul(0x9e37_79b9))));
    let times = lines((0..1_000).map(|n| format!("{}.828403", 1_700_000_000 + n)));
    for ids in [hex, times] {
        expect("verify", &ids, 0, "only duplicates were checked");
        expect("verify", ids.repeat(2), 1, "duplicates  1,000 ids");
        expect("verify --scheme number", &ids, 1, "invalid");
    }

    let partly_grouped = (100..400).map(|n| format!("100{n}\n100.{n}\n101.{n}"));
    expect("verify", lines(partly_grouped), 1, "invalid");
}

#[test]
fn a_sparse_column_of_rounded_ids_names_the_cause() {
    let table = "n,id\n1,\n2,\n3,1.76349E+18\n";
    let output = expect("verify --column id", table, 1, "1.76349E+18");
    assert!(output.contains("spreadsheet") && output.contains("rounded"), "{output}");
}

#[test]
fn several_files_make_one_table_with_one_header() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("first.csv"), format!("\u{feff}n,id\n1,{A}\n")).unwrap();

    for (header, code) in [("n,id", 0), ("m,id", 1)] {
        std::fs::write(folder.path().join("second.csv"), format!("\u{feff}{header}\n2,{B}\n"))
            .unwrap();
        let arguments = "inspect twitter --column id --add-column made first.csv second.csv";
        let ended = command().current_dir(&folder).args(arguments.split(' ')).run().exits(code);

        assert_eq!(ended.stdout.matches("made").count(), 1, "{ended:?}");
        assert_eq!(ended.stdout.matches('\u{feff}').count(), 1);
        assert_eq!(ended.stderr.contains("second.csv differs"), code == 1, "{ended:?}");
    }
}

#[test]
fn a_header_that_one_file_repeats_stays() {
    let table = format!("n,id\n1,{A}\nn,id\n2,{B}\n");
    let output = expect("inspect twitter --column id --add-column made", table, 0, "");
    assert_eq!(output.matches("n,id,made").count(), 2, "{output}");
}

#[test]
fn only_several_codes_in_capitals_count_as_product_codes() {
    let products = lines(["B08N5WRWNW", "B07XJ8C8F5", "B056FBS9Q7", "B09B8V1LZ3", "B01MZEEFNX"]);
    expect("inspect --add-column made", products, 1, "is uncertain");
    expect("inspect --add-column made", "C8HT5RWJ3KD\n", 0, "2024-06-12");
}

#[test]
fn a_few_intact_ids_show_that_the_others_are_damaged() {
    let id = |n: u64| format!("{}{}", A + n * 4_194_304_999, if n < 10 { "" } else { "x" });
    expect("verify", lines((0..210).map(id)), 1, "invalid");
}

#[test]
fn names_are_refused_only_in_a_real_listing() {
    let name = "name v5 --namespace dns --column 2 --no-header";
    for title in ["-[ RECORD 1 ]", "-[ RECORD 1 ]--+--", "*** 1. row ***"] {
        expect(name, format!("{title}\nhost | a.com\n"), 1, "a line for each column");
        expect(name, format!("{title},a.com\nother,b.com\n"), 0, "af81ca37-5d88");
    }
}
