//! Tests each command that reads input with real-world encodings, tables, JSON and pasted text.

use std::fs;

use crate::program::{self, Run};

const ID: &str = "1763493252823306247";
const V4: &str = "550e8400-e29b-41d4-a716-446655440000";
const V7: &str = "018f94d4-3fb2-7123-8123-4567890abcde";
const NAME: &str = "name uuid-v5 --namespace dns";
const VERIFY: &str = "verify --scheme twitter";

/// Runs the command, passing `input` both on standard input and in a file named `in`. Asserts that
/// it exits with `code` and that its output contains `part`. Returns all output, followed by the
/// content of `out.html` if that file was written.
#[track_caller]
pub(crate) fn expect(arguments: &str, input: impl AsRef<[u8]>, code: i32, part: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("in"), &input).unwrap();
    let mut command = program::command();
    command.current_dir(&folder).env("IDGEN_STATE", folder.path()).env("COLUMNS", "1000");
    let output = command.args(arguments.split(' ')).write_stdin(input.as_ref()).run();
    let page = fs::read(folder.path().join("out.html")).unwrap_or_default();
    let text = output.text() + &String::from_utf8(page).unwrap();
    assert!(output.code == code && text.contains(part), "{arguments}: {text:.2000}");
    text
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_name_has_one_uuid_however_it_is_saved() {
    let uuid = "2ed6657d-e927-568b-95e1-2665a8aea6a2\n";
    for input in [
        "www.example.com\r\n".into(),
        "\u{feff}www.example.com\n\n".into(),
        utf16("www.example.com"),
    ] {
        assert_eq!(expect(NAME, input, 0, ""), uuid);
    }
    expect(&format!("{NAME} --column host"), "n;Host\r\n1;\"www.example.com\"\r\n", 0, uuid);
    expect(NAME, b"caf\xe9\n", 1, "--encoding latin-1");
    expect(&format!("{NAME} --encoding latin-1"), b"caf\xe9\n", 0, &expect(NAME, "café", 0, ""));
    expect(NAME, "a \n", 1, "has whitespace around it");
    expect(&format!("{NAME} --exact"), "a \n", 0, &expect(&format!("{NAME} --raw"), "a ", 0, ""));
    expect(&format!("{NAME} --raw --json"), "a\r\n", 0, r#""name":"a\r""#);
}

#[test]
fn every_command_reads_every_kind_of_input() {
    let hex = V7.replace('-', "");
    for (command, part) in [
        ("inspect", "2024-05-20T07:08:09.010Z"),
        ("convert uuid hex", &hex),
        ("verify", "2024-05-20T07:08:09.010Z"),
    ] {
        for text in
            ["\"@\",", "{@}", "urn:uuid:@", "0x%", "\\x%", "'@", " = \"@\"", "[{\"id\":\"@\"}]"]
        {
            expect(command, utf16(&text.replace('@', V7).replace('%', &hex)), 0, part);
        }
        expect(command, [b"{\"a\":\"\xe9\",\"id\":\"", V7.as_bytes(), b"\"}"].concat(), 0, part);
        let (table, object) = (format!("name;ID\r\na;{V7}\r\n"), format!("{{\"no\":\"{V7}\"}}"));
        expect(&format!("{command} --column id"), &table, 0, part);
        expect(command, &table, 0, part);
        let table = table.replace("ID", "no");
        expect(command, &table, 1, "(columns: name, no)\ntip: select a column with --column");
        expect(&format!("{command} --key no"), &object, 0, part);
        expect(command, &object, 1, "(keys: no)\ntip: select a key with --key");
        expect(command, "1.76349E+18", 1, "a spreadsheet");
    }
}

#[test]
fn duplicates_are_found_in_any_spelling() {
    expect(VERIFY, format!("\u{feff}{ID}\n{ID}\n000{ID}\n"), 1, "3 times");
    expect("verify", format!("{V7}\n{}\n", V7.replace('-', "")), 1, "2 times");
    expect("verify in", format!("[{ID},\"{ID}\"]"), 1, "in item 1, in item 2");
    expect("verify --scheme discord", "-7681662220550121369\n10765081853159430247", 1, "2 times");
}

#[test]
fn the_scheme_is_guessed_from_the_whole_set() {
    expect("verify", format!("{V4}\n{V7}\n"), 0, "2 UUIDs, versions 4 and 7");
    let mut ids: String = (0..5_000).map(|i| format!("{}{i:04}\n", &V4[..32])).collect();
    ids += &format!("{V7}\n{V7}\n");
    expect("verify in", &ids, 1, "version 7: 2 ids, 1 duplicate, first in in line 5001");
    expect("verify", &ids, 1, "version 4: 5,000 ids, 0 duplicates");
    expect("verify", format!("{ID}\n{V7}\n"), 1, "two kinds of ids in one set");
    expect("verify", format!("{}\n{V7}\n", "x".repeat(70_000)), 1, "1 uuid-v7 id");
    expect(VERIFY, format!("17\n{ID}\n"), 0, "the small ones look like serial numbers");
    let hashes: String = (0..16).map(|i| format!("{}{i:x}{}\n", &V4[..14], &V4[15..])).collect();
    expect("verify --scheme uuid", hashes, 0, "the version bits look random");
    let long = format!("{{\"a\":\"{}\",\"id\":\"{V7}\"}}\n", "x".repeat(70_000));
    expect("verify", long, 0, "1 uuid-v7 id");
}

#[test]
fn rounding_is_explained() {
    expect(VERIFY, "1763493252823300000\n".repeat(6), 1, "ids ending in 0000");
    expect(VERIFY, "1763493252823306200\n".repeat(3), 1, "as in JavaScript");
    assert!(!expect(VERIFY, "1763493252823306240\n".repeat(3), 1, "3 times").contains("rounded"));
    assert!(!expect(VERIFY, format!("{ID}\n{ID}\n"), 1, "2 times").contains("rounded"));
}

#[test]
fn configurations_may_be_utf_16() {
    let file = utf16("[scheme]\r\nlayout = '48:5:10'\r\nepoch = 2020-01-01\r\ntick = '1ms'\r\n");
    expect("validate in", &file, 0, "no errors");
    expect(&format!("inspect --config in {ID}"), &file, 0, "custom");
}

#[test]
fn long_input_is_refused_with_its_beginning() {
    for command in ["inspect", "convert uuid hex", VERIFY, NAME, "validate in"] {
        assert!(expect(command, "7".repeat(2 << 20), 1, "the limit of").len() < 600, "{command}");
    }
    let long_value = format!("[scheme]\nlike = '{}'", "x".repeat(50_000));
    for (file, part) in [("7".repeat(50_000), "column 50001"), (long_value, "…")] {
        assert!(expect("validate in", file, 1, part).len() < 1_000);
    }
}

#[test]
fn control_characters_are_never_printed() {
    let text = "a\x1b]0;b\x07\u{9b}\u{202e}";
    for (command, code) in [
        ("inspect".into(), 1),
        (format!("{VERIFY} --html out.html"), 1),
        (format!("{NAME} --json"), 1),
        (format!("{NAME} --json --exact"), 0),
        (format!("verify {text}"), 1),
        (format!("verify --scheme {text}"), 2),
    ] {
        let shown = expect(&format!("{command} --color always"), text, code, "]0;b");
        assert!(!shown.contains(['\x07', '\u{9b}', '\u{202e}']), "{command}: {shown:?}");
    }

    let file = "[scheme]\nlike = \"a\\u001b]0;b\\u0007\u{9b}\u{202e}\"";
    let shown = expect("validate in --color always", file, 1, "]0;b");
    assert!(!shown.contains(['\x07', '\u{9b}', '\u{202e}']), "{shown:?}");
}

#[test]
fn the_page_lists_events_and_escapes_html() {
    let id = |i: u64| ID.parse::<u64>().unwrap() + (i << 22);
    let ids: String = (0..100).chain(5_099..5_200).map(|i| format!("{}\n", id(i))).collect();
    let page = expect(&format!("{VERIFY} --html out.html"), ids + "a<b>&", 1, "a&lt;b&gt;&amp;");
    let gap = format!("no ids for 5 s.<dl><dt>from</dt><dd><code>{}</code>", id(99));
    for part in [&gap, "Ids over time", "Ids by node", "Sequence use"] {
        assert!(page.contains(part), "{part}");
    }
    assert!(page.contains("content=\"default-src 'none';") && page.contains("style-src-attr"));
    expect("verify --html in", ID, 2, "--html would overwrite in");
}

#[test]
fn rival_epochs_are_shown_alike() {
    let shown = expect("inspect 1399697232491446272 --now 2026-12-01", "", 0, "does not know");
    for row in
        ["2021-06-01T12:00:00Z, 5 years 5 months ago, if twitter", "2025-07-29T10:17:05.343Z"]
    {
        assert!(shown.contains(&format!("  time      {row}")), "{shown}");
    }
    assert!(shown.starts_with("twitter ") && shown.contains("the same for hutool"), "{shown}");
    let link = "inspect https://x.com/someone/status/1399697232491446272";
    assert!(!expect(link, "", 0, "twitter 1399697232491446272").contains("guess"));
}

#[test]
fn the_printed_flags_decode_an_unknown_system() {
    let id = |seconds: u64| (((seconds - 1_500_000_000) * 100) << 19) + seconds % 999;
    let rows = (0..40).map(|i| 1_700_000_000 + i * 86_413).map(|at| format!("{};{at}\n", id(at)));
    let table = format!("id;made\n{}", rows.collect::<String>());
    for (arguments, input) in [
        ("--time-column made".into(), &*table),
        (
            format!("{} {} --at 1700000000 --at 1760000000", id(1_700_000_000), id(1_760_000_000)),
            "",
        ),
    ] {
        let shown = expect(&format!("inspect {arguments}"), input, 0, "--tick 10ms");
        let flags = shown.lines().next().unwrap();
        expect(&format!("inspect {flags} {}", id(1_709_284_530)), "", 0, "2024-03-01T09:15:3");
    }
    expect(&format!("inspect {ID} --at 2024-03-01"), "", 0, "--scheme twitter");
}

#[test]
fn the_ids_of_other_systems_convert_and_have_ranges() {
    let uuid = "4067c358-4ee2-47f8-9a94-e3e8ab73738f";
    for (arguments, code, part) in [
        ("convert shortuuid uuid 8Xh3k5zY9t2rfTvXQCM9KH", 0, uuid),
        ("convert base58 uuid 8Xh3k5zY9t2rfTvXQCM9KH", 1, "convert from flickr58"),
        ("convert base64 uuid QGfDWE7iR_ialOPoq3Nzjw", 0, uuid),
        ("convert uuid hex QGfDWE7iR_ialOPoq3Nzjw", 1, "it may be base64url"),
        ("convert instagram decimal CrsyH8TnSRN", 0, "3093067492212155469\n"),
        ("convert instagram shortcode 3093067492212155469_12345", 0, "CrsyH8TnSRN\n"),
        ("convert ksuid hex aWgEPTl1tmebfsQzFP4bxwgy80V", 0, &"f".repeat(40)),
        ("convert ksuid uuid aWgEPTl1tmebfsQzFP4bxwgy80V", 2, "160 bits"),
        ("name uuid-v3 hello", 0, "5d41402a-bc4b-3a76-b971-9d911017c592"),
        ("name uuid-v5 hello", 2, "--namespace"),
        ("range objectid --at 2024-01-01", 0, "659200800000000000000000\n65920080ffffffffffffffff"),
        ("range ksuid --at 2024-01-01 --form hex", 0, &format!("121fb280{}\n", "f".repeat(32))),
        ("range ksuid --at 2024-01-01 --sql id --column-type text", 2, "add --dialect"),
    ] {
        expect(arguments, "", code, part);
    }
}

#[test]
fn the_ids_of_other_systems_are_verified() {
    for [id, other] in [
        ["6592008029c8c3e4dc76256c", "6592008029c8c3e4dc76256d"],
        ["1HCpXwx2EK9oYluWbacgeCnFcLf", "1HCpXwx2EK9oYluWbacgeCnFcLg"],
        ["8Xh3k5zY9t2rfTvXQCM9KH", "mhvXdrZT4jP5T8vBxuvm75"],
        ["QGfDWE7iR_ialOPoq3Nzjw", "QGfDWE7iR_ialOPoq3Nzkw"],
        ["V1StGXR8_Z5jdHi6B-myT", "V1StGXR8_Z5jdHi6B-myU"],
    ] {
        expect("verify", format!("{id}\n{other}\n"), 0, "duplicates  none");
        let shown =
            expect("verify", format!("{id}\n{other}\n{id}\n"), 1, &format!("{id}, 2 times"));
        assert!(shown.contains("rows exported twice"), "{shown}");
    }
    expect("verify", "CrsyH8TnSRN\nCZzllSTk0g4\n3093067492212155469_7\n", 1, "469, 2 times");
}

#[test]
fn intact_duplicates_get_a_cause_and_a_remedy() {
    let id = |tick: u64| format!("{}\n", 1_399_697_232_492_896_256 + (tick << 22));
    let one = expect("verify", [0, 0, 3].map(id).concat(), 1, "cause       unknown");
    assert!(!one.contains("generators"), "{one}");
    let ids = [0, 0, 3, 9, 9, 14, 20, 20, 27].map(id).concat();
    let shown = expect("verify", ids, 1, "two generators with one node id: 3 duplicates");
    assert!(shown.contains("node 354 and sequence 0") && shown.contains("  remedy  "), "{shown}");
    assert!(!shown.contains("rounded"), "{shown}");
}

/// After the first values, most are answered on a faster path.
#[test]
fn late_values_get_the_same_answers_as_early_ones() {
    for (command, values, code) in [
        ("convert uuid base62 --braces", format!("{V4}\n'{V7}'\nbad\n{V7}\n"), 1),
        ("convert shortuuid hex", "8Xh3k5zY9t2rfTvXQCM9KH\nmhvXdrZT4jP5T8vBxuvm75\n".into(), 0),
        ("inspect --json --scheme twitter", format!("{ID}\n0x1565a11f6217a000\n{ID}L\n"), 0),
        (NAME, "a.example\n\n\u{feff}b c\ncafé\n".into(), 0),
    ] {
        let answers = |input| {
            let shown = expect(command, input, code, "");
            let answers =
                shown.lines().filter(|it| !it.starts_with("error") && !it.starts_with("note"));
            answers
                .flat_map(|it| [it.split(",\"line\":").next().unwrap(), "\n"])
                .collect::<String>()
        };
        assert!(answers(values.repeat(300)) == answers(values).repeat(300), "{command}");
    }
    expect(NAME, "a\n".repeat(500) + "b \n", 1, "pass --exact");
}

#[test]
fn a_misplaced_argument_gets_a_tip() {
    expect("name v3 dns example.com", "", 2, "put --namespace before it");
    expect("public encode 42", "", 2, "idgen public encode order 42");

    if cfg!(feature = "stores") {
        let ours = "sequence create orders --first 1000 --limit 9999";
        expect("sequence create orders --start 1000 --max 9999", "", 2, ours);
        expect(ours, "", 0, "");
        expect("sequence create orders --step 10", "", 2, "--stride OFFSET/STEP");
    }
}

#[test]
fn a_script_that_first_empties_its_tables_is_a_dump() {
    let insert = format!("INSERT INTO users (id, name) VALUES ({ID}, 'a'),\n({ID}, 'b');\n");
    let many = "TRUNCATE TABLE other;\n".repeat(100);
    for start in ["TRUNCATE users;\n", "delete\nfrom users;\n", "DELETE FROM users; ", &many] {
        expect(VERIFY, format!("{start}{insert}"), 1, &format!("{ID}, 2 times"));
    }
}

#[test]
fn an_sql_verb_does_not_hide_a_line_with_an_id_or_a_header() {
    let delete = format!("DELETE FROM users WHERE id = {ID};\n");
    expect("inspect twitter", &delete, 0, "2024-03-01");
    expect("inspect twitter", format!("{delete}DROP TABLE ids;\n"), 1, "2024-03-01");

    let table = format!("Update Type,id\nCreate table orders,{ID}\n");
    expect("inspect twitter --column id", table, 0, "2024-03-01");
}

#[test]
fn a_verdict_against_the_generator_also_names_a_join_and_an_update() {
    let row = |order: u64, item: u64| {
        format!("{},item {item},x\n", 1_399_697_232_492_896_256 + (order << 32))
    };
    for (items, cause) in
        [(3, "a new generator for each call"), (2, "two generators with one node id")]
    {
        let rows: String = (0..60)
            .flat_map(|order| (0..=order % items).map(move |item| row(order, item)))
            .collect();
        let shown =
            expect(&format!("{VERIFY} --column id"), format!("id,item,note\n{rows}"), 1, cause);
        let shown = Vec::from_iter(shown.split_whitespace()).join(" ");
        assert!(shown.contains("A join, or a row that was updated"), "{shown}");
    }
}
