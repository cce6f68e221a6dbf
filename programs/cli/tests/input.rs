//! Tests each command that reads input with real-world encodings, tables, JSON and pasted text.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

use std::fs;

use assert_cmd::Command;
use assert_cmd::cargo::cargo_bin;

const ID: &str = "1763493252823306247";
const V4: &str = "550e8400-e29b-41d4-a716-446655440000";
const V7: &str = "018f94d4-3fb2-7123-8123-4567890abcde";
const NAME: &str = "name uuid-v5 --namespace dns";
const VERIFY: &str = "verify --scheme twitter";

/// Runs the command, passing `input` both on standard input and in a file named `in`. Asserts that
/// it exits with `code` and that its output contains `part`. Returns all output, followed by the
/// content of `out.html` if that file was written.
#[track_caller]
fn expect(arguments: &str, input: impl AsRef<[u8]>, code: i32, part: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("in"), &input).unwrap();
    let mut command = Command::new(cargo_bin!("idgen"));
    command.current_dir(&folder).env("IDGEN_STATE", folder.path()).env("COLUMNS", "1000");
    let output = command.args(arguments.split(' ')).write_stdin(input.as_ref()).output().unwrap();
    let page = fs::read(folder.path().join("out.html")).unwrap_or_default();
    let text = String::from_utf8([output.stdout, output.stderr, page].concat()).unwrap();
    assert!(output.status.code() == Some(code) && text.contains(part), "{arguments}: {text:.2000}");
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
    expect(NAME, "a \n", 0, "'a ' is hashed with the blanks");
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
        expect(command, &table, 1, "(columns: name, ID); select one with --column");
        expect(&format!("{command} --key no"), &object, 0, part);
        expect(command, &object, 1, "(keys: no); select one with --key");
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
    expect(VERIFY, format!("17\n{ID}\n"), 0, "the small ones look serial");
    let hashes: String = (0..16).map(|i| format!("{}{i:x}{}\n", &V4[..14], &V4[15..])).collect();
    expect("verify --scheme uuid", hashes, 0, "the version look random");
    let long = format!("{{\"a\":\"{}\",\"id\":\"{V7}\"}}\n", "x".repeat(70_000));
    expect("verify", long, 0, "1 uuid-v7 id");
}

#[test]
fn rounding_is_explained() {
    expect(VERIFY, "1763493252823300000\n".repeat(6), 1, "ids ending in 0000");
    expect(VERIFY, "1763493252823306240\n".repeat(3), 1, "as in JavaScript");
    assert!(!expect(VERIFY, format!("{ID}\n{ID}\n"), 1, "2 times").contains("rounded"));
}

#[test]
fn configurations_may_be_utf_16() {
    let file = utf16("[scheme]\r\nlayout = '48:5:10'\r\nepoch = 2020-01-01\r\ntick = '1ms'\r\n");
    expect("validate in", &file, 0, "no fault");
    expect(&format!("inspect --config in {ID}"), &file, 0, "custom");
}

#[test]
fn long_input_is_refused_with_its_beginning() {
    for command in ["inspect", "convert uuid hex", VERIFY, NAME, "validate in"] {
        assert!(expect(command, "7".repeat(2 << 20), 1, "the limit of").len() < 600, "{command}");
    }
    for file in ["7".repeat(50_000), format!("[scheme]\nlike = '{}'", "x".repeat(50_000))] {
        assert!(expect("validate in", file, 1, "…").len() < 1_000);
    }
}

#[test]
fn control_characters_are_never_printed() {
    let text = "a\x1b]0;b\x07\u{9b}\u{202e}";
    for (command, code) in [
        ("inspect".into(), 1),
        ("validate in".into(), 1),
        (format!("{VERIFY} --html out.html"), 1),
        (format!("{NAME} --json"), 0),
        (format!("verify {text}"), 1),
        (format!("verify --scheme {text}"), 2),
    ] {
        let shown = expect(&format!("{command} --color always"), text, code, "]0;b");
        assert!(!shown.contains(['\x07', '\u{9b}', '\u{202e}']), "{command}: {shown:?}");
    }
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
    expect("verify --html in", ID, 2, "--html would replace in");
}
