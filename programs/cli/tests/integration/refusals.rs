//! Tests of invalid command lines. They check the error, and that the command recorded no state.

use std::path::Path;

use crate::program::{self, Ended, Run};

/// Runs the command with this state folder.
fn in_folder(folder: &Path, arguments: &str) -> Ended {
    let mut command = program::command();
    command.env("IDGEN_STATE", folder).args(arguments.split_whitespace()).run()
}

fn run(arguments: &str) -> Ended {
    program::command().args(arguments.split_whitespace()).run()
}

#[test]
fn no_subcommand_makes_an_id_without_its_shard() {
    let own =
        "generate --layout tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8 --epoch 2020-01-01";
    for (arguments, advice) in [
        ("generate sharded", "pass --shard N, with N from 0 to 1023"),
        ("generate sharded --stateless --node 7", "pass --shard N"),
        ("generate sharded --shard 1024", "shard 1024 is too large for the sharded layout"),
        ("generate sharded --shard 1 --data shard=2", "given twice"),
        ("generate instagram --shard 5", "pass --node"),
        ("generate --shard 5", "use the sharded scheme"),
        (&format!("{own} --shard 1"), "pass --data kind=N"),
        (&format!("{own} --data Kind=1"), "'Kind'\ntip: pass --data kind=N --shard N"),
        ("generate sharded --at 2026-01-01", "generate_for"),
        ("sql sharded", "generate_for"),
    ] {
        let Ended { code, stderr: error, .. } = run(arguments);
        assert!(code == 2 && error.contains(advice), "{arguments}: {error}");
    }
}

#[test]
fn errors_name_the_valid_range() {
    for (arguments, code, part) in [
        ("generate --node 1025", 2, "node id 1025 is not in 0..=1023 for the snowflake layout"),
        ("generate --node 33 --block 5", 2, "cannot start at node id 33"),
        ("generate --node-bits 22", 2, "22 is not in 1..=21"),
        ("generate --layout 41:5:5:99 --epoch 2024-01-01", 2, "1 to 64"),
        ("generate --epoch 9000-01-01", 1, "before the epoch 9000-01-01T00:00:00Z"),
        ("generate --epoch 1900-01-01", 1, "the layout's last"),
        ("generate --epoch soon", 2, "'soon' is not a date or time"),
        ("generate --tick 0ms", 2, "tick length 0ns is not in 1ns..=1day"),
        ("generate baidu", 1, "the layout's last"),
        ("generate twiter", 2, "twitter"),
        ("generate --form base64", 2, "base62"),
        ("generate -n x", 2, "invalid digit"),
        ("generate --stateless", 2, "--node"),
        ("", 2, "Usage"),
    ] {
        let Ended { code: found, stderr: message, .. } = run(arguments);
        assert_eq!(found, code, "{arguments}: {message}");
        assert!(message.contains(part), "{arguments}: {message}");
    }
}

#[test]
fn rejected_command_lines_record_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let state = folder.path().join("state");
    for (arguments, code, part) in [
        ("baidu", 1, "baidu ids have come to an end: the layout's last tick began at 2024-"),
        ("--epoch 1900-01-01", 1, "snowflake ids have come to an end"),
        ("--node 1025", 2, "node id 1025 is not in 0..=1023"),
        ("uuid-v7 --epoch 2020-01-01", 2, "'ver' of the uuid-v7 layout names a UUID version"),
        ("--layout 41:10:12", 2, "needs --epoch"),
        ("--layout tick=41:tenant(data)=22 --epoch 2020-01-01", 2, "needs a node id"),
        ("--layout tick=41:node=6:tenant(data)=16 --epoch 2020-01-01", 2, "'tenant'"),
        ("lamport --node-bits 5", 2, "lamport ids have no time"),
        ("sharded --node-bits 8", 2, "would remove the field 'shard'"),
        ("mastodon --node 5", 2, "node id 5 was given, but the mastodon layout has no node id"),
        ("uuid-v7 --node 5", 2, "uuid-v7 generators have no node id; omit this setting"),
        ("uuid-v4 --node 0", 2, "uuid-v4 generators have no node id"),
        ("uuid-v7 --node 0 --block 3", 2, "uuid-v7 generators have no node id"),
        ("ulid --node 0", 2, "ulid generators have no node id"),
        ("uuid-v4 --max-drift 1s", 2, "uuid-v4 generators have no drift"),
        ("uuid-v4 --max-wait 1s", 2, "uuid-v4 generators have no wait"),
        ("uuid-v7 --block 3", 2, "uuid-v7 generators have no block of node ids"),
        (
            "uuid-v7 --namespace a",
            2,
            "uuid-v7 ids have no leased node id, so they need no store or namespace",
        ),
        (
            "uuid-v4 --state here",
            2,
            "uuid-v4 ids have no leased node id, so they need no store or namespace",
        ),
        ("-n 0", 0, ""),
        ("uuid-v7 -n 0", 0, ""),
    ] {
        let output = in_folder(&state, &format!("generate {arguments}"));
        let message = &output.stderr;
        assert_eq!(output.code, code, "{arguments}: {message}");
        assert!(message.contains(part) && output.stdout.is_empty(), "{arguments}: {message}");
        assert!(code > 0 || message.is_empty(), "{arguments}: {message}");
        assert!(!state.exists(), "{arguments} created a namespace");
    }
}

/// The help omits schemes that a command cannot use. The command still accepts their names, so that
/// it can explain what is wrong with them.
#[test]
fn help_lists_only_usable_schemes() {
    for (command, usable, others) in [
        ("generate", "snowflake ulid lamport", "uuid-v3 uuid-v5 uuid-v8 baidu"),
        ("convert", "uuid uuid-v7 ulid baidu lamport hex objectid", "nanoid"),
        ("range", "snowflake baidu uuid-v6 ulid", "uuid-v1 uuid-v4 lamport"),
        ("sql", "mastodon js53 sonyflake-v2 instagram uuid-v7", "baidu nano128 lamport ulid"),
    ] {
        let output = in_folder(Path::new("nowhere"), &format!("{command} --help"));
        let help = output.stdout;
        let is_listed = |name: &str| help.contains(&format!("- {name}:"));
        for name in usable.split(' ') {
            assert!(is_listed(name), "{command} --help does not list {name}");
        }
        for name in others.split(' ') {
            assert!(!is_listed(name), "{command} --help lists {name}");
        }
    }
    assert!(run("sql ulid").stderr.contains("is not a 64-bit layout with only tick, node"));
    assert!(run("generate uuid-v5").stderr.contains("are made from names"));
}

/// Each address is wrong, so no command connects.
#[test]
fn no_error_shows_a_password() {
    let addresses = [
        "host=127.0.0.1 port=99999 password=hunter2",
        "host=127.0.0.1 port=99999 password='a hunter2' user=me",
        "Server=db;User Id=me;Pwd={hunter2}",
        "jdbc:postgresql://127.0.0.1:99999/shop?user=me&password=hunter2",
        "me:hunter2@tcp(db:3306)/shop",
        "postgress:/me:hunter2@db/shop",
        "oracle://me:hunter2@db/shop?token=hunter2",
        "postgres://me:hunter2@127.0.0.1:99999/shop?sslpassword=hunter2",
    ];
    for line in [
        "migrate status --database *",
        "generate --store *",
        "generate --stor=*",
        "generate --node *",
        "generate --config *",
        "generate *",
        "node list --store *",
        "sequence list --store *",
        "sequence from-redis * key",
        "serve --listen 127.0.0.1:0 --store *",
        "serve --listen 127.0.0.1:0 --generator *",
        "*",
    ] {
        for address in addresses {
            let folder = tempfile::tempdir().unwrap();
            let mut command = program::command();
            command.args(line.split(' ').map(|word| word.replace('*', address)));
            command.env("IDGEN_STATE", folder.path()).timeout(std::time::Duration::from_secs(20));
            let output = command.run();
            let text = output.text();
            assert!(matches!(output.code, 1 | 2) && !text.contains("hunter"), "{line}: {text}");
        }
    }
}
