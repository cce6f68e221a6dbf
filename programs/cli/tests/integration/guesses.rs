//! What the commands conclude from ids whose scheme or order they do not know.

use idgen::clock::{Clock, SystemClock};

use crate::input::expect;
use crate::program::{self, Run};

const U: &str = "018f94d4-3fb2-7123-8123-4567890abcde";
const ULID: &str = "01H455VB4PEX5VSKNK084SN02Q";
const TWEET: u64 = 1_541_815_603_606_036_480;

fn lines<T: ToString>(ids: impl IntoIterator<Item = T>) -> String {
    ids.into_iter().map(|id| id.to_string() + "\n").collect()
}

/// A UUIDv7 from May 2024 whose other bits look random.
fn v7(k: u128) -> u128 {
    let bits = (k * k + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835) >> 48;
    (1_716_000_000_000 + k * 60_001) << 80 | bits & !(0xf << 76 | 3 << 62) | 7 << 76 | 2 << 62
}

fn uuid(word: u128) -> String {
    idgen::text::Form::Uuid.encode(word).to_string()
}

/// Our snowflake from 2026-12-28, whose node id 350 is typical of tweets.
const OURS: u64 = 925_510_837_732_761_600;

#[test]
fn a_recent_id_of_ours_is_named_although_it_looks_like_a_tweet() {
    let shown = expect(&format!("inspect {OURS} --now 2026-12-30"), "", 0, "if snowflake");
    assert!(shown.starts_with("twitter") && shown.contains("2026-12-28T"), "{shown}");
    let later = expect(&format!("inspect {OURS} --now 2027-06-01"), "", 0, "twitter");
    assert!(!later.contains("if snowflake"), "{later}");
}

#[test]
fn a_time_that_no_clock_gives_gets_a_note() {
    let id = "34a8b4c8-50f1-70a2-9b3c-5d6e7f801a2b";
    for flags in ["--all", "--json", "--scheme uuid-v7"] {
        expect(&format!("inspect {flags}"), format!("{id}\n"), 0, "not from a correct clock");
    }
    expect("inspect --scheme uuid-v7 --add-column at", id, 1, "not from a correct clock");
    expect("inspect --scheme uuid-v7 --add-column at --exact", id, 0, ",3804-10-02");
    assert!(!expect("inspect", U, 0, "uuid-v7").contains("note"));
}

#[test]
fn a_valid_uuid_is_not_called_swapped() {
    // These are from `generate --at`. With their first groups reversed, they are valid too.
    for id in ["00e6463b-c400-7f44-8094-86c221bfe5a5", "016940d9-a800-7d5c-aaa9-cf3b3605f8a7"] {
        let shown = expect(&format!("convert uuid ulid {id}"), "", 0, "");
        assert!(!shown.contains("swapped"), "{shown}");
    }
    expect("convert uuid ulid 11ecfb57-02d6-c980-9ab6-0242c0a80a0b", "", 1, "look swapped");
}

#[test]
fn empty_cells_at_the_start_hide_no_id() {
    let table = format!("n,ref\n{}2,{U}\n3,{U}\n", "1,\n".repeat(100_000));
    expect("verify --column ref", table, 1, &format!("{U}, 2 times"));
}

#[test]
fn each_subcommand_notices_rounded_ids() {
    let intact: Vec<_> = (0..300).map(|n| TWEET + n * 7_919 * (1 << 22) + n % 7).collect();
    let rounded = lines(intact.iter().map(|id| id - id % 10_000));
    for command in ["verify", "inspect --add-column at twitter", "inspect", "convert twitter hex"] {
        expect(
            command,
            &rounded,
            (!command.starts_with("inspect")).into(),
            "were rounded by a spreadsheet",
        );
        assert!(!expect(command, lines(&intact), 0, "").contains("were rounded"));
    }
}

#[test]
fn the_first_rows_do_not_decide_the_scheme() {
    let uuids = lines((0..2_000).map(v7).map(uuid));
    let twice = lines([U.to_owned(), U.to_uppercase()]);
    let codes = |count| lines((0..count).map(|n| format!("INV-{n}")));
    let objects = lines((0..300).map(|n| format!("6592008029c8c3e4dc76{n:04x}")));
    for start in [codes(200), objects.clone()] {
        let shown = expect("verify", start + &uuids + &twice, 1, &format!("{U}, 2 times"));
        assert!(shown.starts_with("2,002 uuid-v7 ids"), "{shown}");
    }
    expect("verify", lines((0..200).map(v7).map(uuid)) + &objects, 1, "300 objectid ids");
    // A few UUIDs leave the others valid, and still have only one spelling.
    expect("verify", codes(2_000) + U, 0, "compared as text");
    expect("verify", codes(2_000) + &twice, 1, "duplicates  1 id");
}

#[test]
fn different_texts_stay_different() {
    let texts = "cache::a\ncache::b\n0xab\nab\nf(x)\ng(x)\nuser_id=1\norder_id=1\nab::a\n";
    expect("verify --scheme text", texts, 0, "distinct    9");
    expect("verify --scheme text --column id", format!("id\n{texts}"), 0, "distinct    9");
    expect("verify", "cache1::a\ncache1::b\n", 0, "distinct    2");
    expect("verify --scheme text", "\"a::b\",\n a::b\n", 1, "a::b, 2 times");
}

#[test]
fn the_id_behind_a_prefix_is_read() {
    let medusa = lines((10..60).map(|n| format!("prod_{}{n}", &ULID[..24])));
    expect("verify", &medusa, 0, "50 ulid ids");
    expect("verify", format!("{medusa}{}10\n", &ULID[..24]), 1, "2 times");
    expect("verify", format!("req-{U}\nreq-{}\n", U.to_uppercase()), 1, "2 uuid-v7 ids");
    let shown = expect(&format!("inspect prod_{ULID}"), "", 0, "2023-06-30T03:34:18.518Z");
    assert!(shown.starts_with("ulid ") && shown.contains("prefix    prod"), "{shown}");
    expect(
        &format!("inspect req-{U} --json"),
        "",
        0,
        r#""prefix":"req","form":"uuid","time":"2024"#,
    );
    expect(&format!("inspect order_{TWEET} --scheme twitter"), "", 0, "2022-06-28");
    expect(
        &format!("convert ulid uuid prod_{ULID}"),
        "",
        0,
        "01890a5d-ac96-774b-bcce-b302099a8057",
    );
    expect(&format!("convert uuid hex req-{U}"), "", 0, &U.replace('-', ""));
    expect("inspect cus_NffrFeUfNV2Hib", "", 0, "stripe cus_");
}

#[test]
fn a_sorted_export_is_not_blamed_on_the_clock() {
    let verify = |minutes: Vec<u64>, part| {
        let ids = lines(minutes.iter().map(|minute| TWEET + ((minute * 60_000) << 22)));
        expect("verify --scheme twitter --html out.html", ids, 0, part)
    };
    let mut by_customer: Vec<_> = (0..10).flat_map(|first| (first..1_000).step_by(10)).collect();
    assert!(!verify(by_customer.clone(), "timestamps restart 9 times").contains("goes back by"));
    by_customer.swap(550, 551);
    assert_eq!(verify(by_customer, "goes back by 10 min").matches("clock jump  ").count(), 1);
    verify((1..1_000).step_by(2).chain((0..1_000).step_by(2)).collect(), "goes back by 16.7 h");
    // Twice, the clock is a day behind for a while.
    let is_behind = |minute: &u64| minute % 100 >= 70;
    let twice = (0..250).map(|it| if is_behind(&it) { it } else { it + 1_440 });
    assert_eq!(verify(twice.collect(), "creation order").matches("clock jump  ").count(), 2);
}

#[test]
fn the_uuid_v7_of_the_draft_gets_its_time() {
    let id = "065e19cb-2000-7000-8000-bffeeb2c5b29";
    let shown = expect(&format!("inspect {id}"), "", 0, "time      2024-03-01T09:15:30Z");
    assert!(shown.starts_with("draft-uuid-v7"), "{shown}");
    expect(&format!("inspect {id} --scheme uuid-v7"), "", 0, "--scheme draft-uuid-v7");
    expect("verify", id, 0, "2024-03-01T09:15:30Z");
    assert!(!expect(&format!("inspect {U} --all"), "", 0, "uuid-v7").contains("draft"));
}

#[test]
fn some_swapped_uuids_are_noticed() {
    let word = |k| if k < 600 { v7(k) } else { idgen_guess::Swap::Microsoft.apply(v7(k)) };
    let ids = lines((0..800).map(word).map(uuid));
    expect("verify --exact", &ids, 0, "passed");
    let shown = expect("verify", ids, 1, "failed: some ids look swapped");
    assert!(!shown.contains("version 1"), "{shown}");
    let v4 = |k| v7(k).wrapping_mul(0x1_0000_0001_0001) >> 80 << 80 | (v7(k) ^ 3 << 76) << 48 >> 48;
    let mixed = lines((0..400).flat_map(|k| [v4(k), v7(k)]).map(uuid));
    assert!(!expect("verify", mixed, 0, "versions 4 and 7").contains("swapped"));
}

#[test]
fn damaged_ids_do_not_pass_as_texts() {
    let uuids: Vec<_> = (0..50).map(v7).map(uuid).collect();
    let ulids = (0..50).map(|k| idgen::text::Form::Base32.encode(v7(k)).to_uppercase());
    for (ids, fault) in [
        (lines(uuids.iter().map(|id| &id[..34])), "30 hex digits, and a UUID has 32"),
        (lines(uuids.iter().map(|id| format!("req-{}", &id[..30]))), "a UUID has 32"),
        (lines(ulids.map(|id| id[..24].to_owned())), "a ULID has 26"),
        ("ORA-00942\n".into(), "an Oracle error"),
    ] {
        expect("verify", &ids, 1, fault);
        assert!(!expect("verify --scheme text", &ids, 0, "duplicates  none").contains("note:"));
    }
    expect("verify", "2024-03-01\n2024-03-02\n", 0, "note: no scheme fits values such as '2024-03");
}

#[test]
fn a_ulid_in_the_form_of_a_uuid_is_not_called_swapped() {
    for id in ["019b76da-a800-9b53-9e71-a1857388d2ad", "019b76da-a800-dd3b-ae1e-6346cd183fc5"] {
        assert!(!expect(&format!("convert uuid ulid {id}"), "", 0, "01K").contains("swapped"));
    }
}

#[test]
fn serial_numbers_among_tweets_get_no_time() {
    let command = "inspect --column id --add-column made";
    let table = format!("name,id\na,1697000000\nb,{TWEET}\n");
    expect(command, &table, 2, "unix-time       2");
    expect(&format!("{command} --scheme twitter"), &table, 1, "a,1697000000,\n");
    expect(&format!("{command} --scheme unix-time"), &table, 0, "a,1697000000,2023-10-11");
}

#[test]
fn a_time_with_the_name_of_its_zone_is_no_table() {
    for zone in ["PDT", "Pacific Daylight Time"] {
        let times = format!("Fri, 15 Mar 2024 09:15:30 -0700 ({zone})\n").repeat(2);
        let shown = expect("generate uuid-v7 --times", times, 0, "");
        assert_eq!(shown.matches("018e42e5-").count(), 2, "{shown}");
    }
}

#[test]
fn the_search_for_a_layout_names_ids_that_a_spreadsheet_has_rounded() {
    let table = "id,at\n8.92E+17,2024-01-01\n8.93E+17,2024-01-02\n";
    expect("inspect --time-column at", table, 1, "spreadsheet");
}

/// At full load, the ids of the node id 880 also read as sharded ids with the node id 55.
#[test]
fn neighbours_that_differ_by_one_are_not_sharded() {
    let scheme = idgen::find("snowflake").unwrap().scheme;
    let now = scheme.timebase.unwrap().tick_at(SystemClock.wall()).unwrap();
    // The ids after the first are far apart, as in the sample of a very large file.
    let first = (0..200).map(|sequence| (now - 60_000, sequence));
    let later = (1..2_000).map(|n| (now - 60_000 + 25 * n, n * 2_531 % 4_096));
    let ids = first.chain(later).map(|(tick, sequence)| tick << 22 | 880 << 12 | sequence);
    expect("verify", lines(ids), 0, "2,199 snowflake ids");
}

#[test]
fn neighbours_in_one_shard_are_sharded() {
    let scheme = idgen::find("sharded").unwrap().scheme;
    let begin = scheme.timebase.unwrap().tick_at(SystemClock.wall()).unwrap() - 60_000;
    for count in [100, 50_000] {
        let ids = (0..count).map(|n| (begin + n / 64) << 22 | 55 << 16 | (n % 64) << 10 | 7);
        expect("verify", lines(ids), 0, " sharded ids");
    }
}

#[test]
fn a_layout_may_begin_with_its_sign_bit() {
    let inspect =
        |layout| format!("inspect 1157939227653046272 --layout {layout} --epoch 1288834974657");
    expect(&inspect("1:41:10:12"), "", 0, "2019-08-04");
    expect(&inspect("1:41:5:5:12"), "", 0, "2019-08-04");
    expect(&inspect("2:40:10:12"), "", 0, "unused=2:tick=40");
    expect(&inspect("2:40:5:5:12"), "", 2, "unused=1");
}

#[test]
fn an_added_column_does_not_depend_on_how_the_input_arrives() {
    // A snowflake in base 32 fits a TSID too, so its guess depends on its neighbours. With wide rows,
    // each read of the input returns fewer of them.
    let cells = |width: usize| {
        let words = (0..2_000).map(|n| OURS - (n << 40) - ((n * 7 % 29) << 12));
        let ids = words.map(|word| idgen::text::Form::Base32.encode(word).to_string());
        let table =
            format!("id,note\n{}", lines(ids.map(|id| format!("{id},{}", "x".repeat(width)))));
        let arguments = "inspect --column id --add-column at --now 2026-12-30".split(' ');
        program::command().args(arguments).write_stdin(table).run().stdout.replace('x', "")
    };
    let narrow = cells(1);
    assert_eq!(narrow.lines().count(), 2_001);
    assert!(narrow == cells(500));
}
