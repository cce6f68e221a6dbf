//! Tests how the command generates, inspects and converts ids. `every_tool/` tries each scheme.

use std::collections::HashSet;

use proptest::prelude::*;
use serde_json::Value;

use crate::program::{self, Run};

#[track_caller]
fn idgen(arguments: &[&str], input: Vec<u8>) -> String {
    let mut command = program::command();
    command.args(arguments).write_stdin(input).run().ok()
}

/// Lamport ids are a plain counter, so the time of day cannot tell a restarted process where to
/// continue. Instead, the first process records an upper bound for its counter in the state folder,
/// and the second process starts from there.
#[test]
fn a_restarted_lamport_node_continues_after_its_last_id() {
    let run = || {
        let shown = idgen(&["generate", "lamport", "-n", "100000", "--node", "7"], Vec::new());
        let ids: Vec<u64> = shown.lines().map(|id| id.parse().unwrap()).collect();
        assert!(ids.len() == 100_000 && ids.is_sorted() && ids.iter().all(|id| id % 1_024 == 7));
        ids
    };
    let (first, second) = (run(), run());
    assert!(first.last() < second.first(), "{:?} and {:?}", first.last(), second.first());
}

/// The node field is random unless a node id is given.
#[test]
fn time_based_uuids_need_no_node_id() {
    for name in ["uuid-v1", "uuid-v6"] {
        let scheme = idgen::find(name).unwrap().scheme;
        let made = idgen(&["generate", name, "-n", "2"], Vec::new());
        let nodes: HashSet<u64> =
            made.lines().map(|id| scheme.layout.unpack(scheme.parse(id).unwrap()).node).collect();
        assert_eq!(nodes.len(), 2, "{name} did not draw a new node for each id");
        let made = idgen(&["generate", name, "--node", "7"], Vec::new());
        assert_eq!(scheme.layout.unpack(scheme.parse(made.trim()).unwrap()).node, 7);
    }
}

#[test]
fn ids_convert_to_uuid_v8_and_back() {
    let ids = idgen(&["generate", "discord", "-n", "1000"], Vec::new());
    let carried =
        idgen(&["convert", "discord", "uuid-v8", "--namespace", "users"], ids.clone().into());
    assert!(carried.lines().is_sorted());
    let back =
        idgen(&["convert", "uuid-v8", "discord", "--namespace", "users"], carried.clone().into());
    assert_eq!(back, ids);
    let mut other = program::command();
    let output = other.args(["convert", "uuid-v8", "discord"]).write_stdin(carried).run();
    assert_eq!(output.code, 1);
    assert!(output.stderr.starts_with("error: line 1: '"));
}

#[test]
fn typed_ids_keep_their_prefix() {
    for name in ["uuid-v7", "snowflake"] {
        let made = idgen(&["generate", name, "--prefix", "order", "-n", "3"], Vec::new());
        assert!(made.lines().all(|id| id.starts_with("order_")));
        let shown = idgen(&["inspect", "--json"], made.into());
        assert_eq!(shown.matches("\"prefix\":\"order\"").count(), 3);
        assert_eq!(shown.matches(&format!("{{\"scheme\":\"{name}\",\"id\"")).count(), 3);
    }
}

#[track_caller]
fn run(arguments: &str, input: &str) -> String {
    idgen(&arguments.split(' ').collect::<Vec<_>>(), input.into())
}

#[test]
fn each_generated_id_has_the_data_of_the_flags() {
    for line in [
        "generate sharded --shard 554",
        "generate sharded --shard 554 --block 2",
        "generate --layout tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8 --epoch 2024-01-01 \
         --data kind=2 --shard 42 --stateless --node 1",
    ] {
        let arguments: Vec<_> = line.split(' ').chain(["-n", "5000"]).collect();
        let ids: Vec<u64> =
            idgen(&arguments, Vec::new()).lines().map(|id| id.parse().unwrap()).collect();
        assert!(ids.len() == 5_000 && ids.is_sorted_by(|id, next| id < next), "{line}");
        assert!(ids.iter().all(|id| id % 1_024 == 554), "{line}");
    }
}

#[test]
fn pasted_ids_are_explained_in_80_columns() {
    for (arguments, parts) in [
        ("854337132158910467", ["discord 854337132158910467", "  guess  "]),
        ("550e8400e29b41d4a716446655440000", ["uuid-v4 550e8400-e29b", "almost certain"]),
        ("d4948f01-b23f-2371-8123-4567890abcde", ["uuid-v7 018f94d4-3fb2-7123", "SQL Server"]),
        ("0x11ECFB5702D6C9809AB60242C0A80A0B", ["uuid-v1 02d6c980-fb57-11ec", "UUID_TO_BIN"]),
        ("{018F94D4-3FB2-7123-8123-4567890ABCDE} --scheme uuid", ["uuid-v7 ", "2024-05-20"]),
        ("00000000-0000-0000-0000-000000000000", ["uuid ", "the nil UUID"]),
        ("20 --scheme twitter", ["twitter 20", "sequential and hold no time"]),
        ("CZzllSTk0g4 --scheme instagram", ["instagram ", "1234 of 0..=8191"]),
        ("-7681662220550121369", ["", " 10765081853159430247\n"]),
        ("-OFrJ24CPTXLcIPPjvh3", ["firebase -OFr", "2025-01-05T16:33:09.965Z"]),
        ("1763493252823300000", ["twitter ", "has rounded"]),
        ("1763493252823306200", ["twitter ", "has rounded"]),
        ("0000000000012345 --scheme snowflake", ["snowflake 74565", "read as hex"]),
        ("1734971723.123", ["unix-time ", "2024-12-23T16:35:23.123Z"]),
        ("3lfegaoywdk2w", ["tid ", "2025-01-10T05:06:05.854"]),
        ("4194304 --layout 41:10:12 --epoch 1709284530 --tick 1s", ["custom ", "09:15:31Z"]),
    ] {
        let shown = run(&format!("inspect {arguments} --now 2026-12-01"), "");
        assert!(shown.starts_with(parts[0]) && shown.contains(parts[1]), "{arguments}:\n{shown}");
        assert!(shown.lines().all(|line| line.chars().count() <= 80), "{shown}");
    }
}

#[test]
fn records_of_generate_need_no_guess() {
    let made = run("generate pgedge-node-last --node 3 --stateless --form base58 --json", "");
    let found: Value = serde_json::from_str(&run("inspect --json", &made)).unwrap();
    assert!(found["fields"]["node"] == 3 && found["guess"].is_null(), "{found}");
    assert_eq!(found["id"], run("convert pgedge-node-last decimal", &made).trim());
}

#[test]
fn forms_and_byte_orders_convert() {
    let uuid = "018f94d4-3fb2-7123-8123-4567890abcde";
    for (arguments, id, expected) in [
        ("uuid hex", uuid, "018f94d43fb2712381234567890abcde"),
        ("uuid uuid --upper --braces", uuid, "{018F94D4-3FB2-7123-8123-4567890ABCDE}"),
        ("uuid-v7 uuid --from-bytes microsoft", "d4948f01-b23f-2371-8123-4567890abcde", uuid),
        ("ulid uuid", "01H455VB4PEX5VSKNK084SN02Q", "01890a5d-ac96-774b-bcce-b302099a8057"),
        ("base62 twitter", "1ptWyK4WgZU", "1541815603606036480"),
        ("discord decimal", "-7681662220550121369", "10765081853159430247"),
    ] {
        assert_eq!(run(&format!("convert {arguments} {id}"), "").trim(), expected);
    }
}

#[test]
fn suspicious_input_gets_an_explanation() {
    let swapped = "00840e55-9be2-d441-a716-446655440000";
    for (arguments, input, code, part) in [
        ("inspect --scheme uuid-v7", "550e8400-e29b-4174-a716-446655440000", 1, "not a valid"),
        ("inspect --scheme uuid-v4", swapped, 1, "--from-bytes microsoft"),
        ("convert uuid hex", swapped, 1, "--from-bytes microsoft"),
        ("inspect", "550e8400-e29b-41d4-a716-44665544000", 1, "31 hex digits"),
        ("inspect", "informative", 1, "no scheme fits"),
        ("inspect", r#"{"scheme":"custom","id":"7"}"#, 1, "--layout"),
        ("convert twitter uuid-v8", r#"{"scheme":"discord","id":"7"}"#, 1, "is discord"),
        ("convert snowflake uuid-v8", "0612345678901000", 1, "may be hex"),
    ] {
        let mut command = program::command();
        let output = command.args(arguments.split(' ')).write_stdin(input).run();
        let error = &output.stderr;
        assert!(output.code == code && error.contains(part), "{input}: {error}");
    }
}

#[test]
fn control_characters_are_never_printed() {
    for arguments in ["inspect", "inspect --scheme nanoid", "convert uuid hex --json"] {
        let mut command = program::command();
        command.args(arguments.split(' ')).args(["--color", "always"]);
        let output = command.write_stdin("a_\x1b]0;b\x07\u{9b}c\n").run();
        let shown = output.text();
        assert_eq!(output.code, 1, "{shown:?}");
        assert!(!shown.contains("\x1b]") && !shown.contains(['\x07', '\u{9b}']), "{shown:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn prop_uuids_convert_to_any_form_and_back(
        words in prop::collection::vec(any::<u128>(), 1..50),
        form in "hex|ulid|uuid|decimal",
        order in "microsoft|mysql|java",
    ) {
        let line = |&word| format!("{}\n", idgen::text::Form::Uuid.encode::<u128>(word));
        let uuids: String = words.iter().map(line).collect();
        let stored = run(&format!("convert uuid {form} --to-bytes {order} --upper --exact"), &uuids);
        prop_assert_eq!(run(&format!("convert {form} uuid --from-bytes {order}"), &stored), uuids);
    }

    #[test]
    fn prop_inspect_and_range_agree_on_any_layout(
        node_bits in 1..21,
        epoch in 1_000_000_000..1_700_000_000,
        tick in "1ms|10ms|1s",
    ) {
        let layout =
            format!("--layout 41:{node_bits}:{} --epoch {epoch} --tick {tick}", 22 - node_bits);
        let ends = run(&format!("range {layout} --at 1709284530"), "");
        let shown = run(&format!("inspect {layout} --json"), &ends);
        prop_assert_eq!(shown.matches("\"time\":\"2024-03-01T09:15:30Z\"").count(), 2);
    }
}
