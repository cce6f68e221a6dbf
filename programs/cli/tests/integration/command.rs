//! Tests the output and the exit codes of most subcommands.

use std::collections::HashSet;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use assert_cmd::Command;
use serde_json::Value;

use crate::program::{self, Ended, Run};

/// The command with a state folder for tests.
fn idgen(arguments: &str) -> Command {
    let mut command = program::command();
    command.args(arguments.split_whitespace());
    command
}

fn run(arguments: &str) -> Ended {
    idgen(arguments).run()
}

#[track_caller]
fn stdout(arguments: &str) -> String {
    run(arguments).ok()
}

fn parts(id: &str) -> (u64, u64, u64) {
    let word: u64 = id.parse().unwrap_or_else(|_| panic!("{id} is not a number"));
    (word >> 22, word >> 12 & 1023, word & 4095)
}

#[test]
fn generates_distinct_increasing_ids_of_the_node() {
    let shown = stdout("generate snowflake -n 100000 --node 7 --stateless");
    let ids: Vec<u64> = shown.lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(ids.len(), 100_000);
    assert!(ids.windows(2).all(|pair| pair[0] < pair[1]));
    assert!(ids.iter().all(|id| id >> 12 & 1023 == 7));
}

#[test]
fn the_default_scheme_is_snowflake() {
    let id = stdout("generate");
    let record: Value =
        serde_json::from_str(&stdout(&format!("inspect {} --scheme snowflake --json", id.trim())))
            .unwrap();
    assert!(record["time"].as_str().unwrap().starts_with("20"));
}

#[test]
fn every_form_can_be_read_back() {
    for form in ["decimal", "hex", "base32", "base58", "base62"] {
        let id = stdout(&format!("generate twitter -n 3 --node 378 --stateless --form {form}"));
        for id in id.lines() {
            let shown = stdout(&format!("inspect {id} --scheme twitter --form {form} --json"));
            let record: Value = serde_json::from_str(&shown).unwrap();
            assert_eq!(record["fields"]["node"], 378, "{form}");
            assert_eq!(record["fields"]["datacenter"], 11, "{form}");
        }
    }
}

#[test]
fn json_output_has_one_object_per_line() {
    let shown = stdout("generate discord -n 2 --json");
    for line in shown.lines() {
        let object: Value = serde_json::from_str(line).unwrap();
        assert_eq!(object["scheme"], "discord");
        assert!(object["id"].as_str().unwrap().parse::<u64>().is_ok());
    }
    assert_eq!(shown.lines().count(), 2);
}

#[test]
fn custom_layouts_generate_ids() {
    let id =
        stdout("generate --layout 41:5:5:12 --epoch 2024-01-01 --tick 1ms --node 33 --stateless");
    assert_eq!(parts(id.trim()).1, 33);
    let id = stdout("generate --node-bits 3 --node 7 --stateless");
    let word: u64 = id.trim().parse().unwrap();
    assert_eq!(word >> 19 & 7, 7);
    let ids = stdout("generate --node 32 --block 5 -n 200000 --stateless");
    let nodes: HashSet<_> = ids.lines().map(|id| parts(id).1).collect();
    assert!(nodes.iter().all(|node| (32..64).contains(node)) && nodes.len() > 1);
}

#[test]
fn a_closed_pipe_ends_the_command_without_an_error() {
    let mut child = program::process()
        .args(["generate", "-n", "100000000", "--node", "9", "--stateless"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut reader = BufReader::new(child.stdout.take().unwrap());
    let mut line = String::new();
    reader.read_line(&mut line).unwrap();
    drop(reader);
    let output = Ended::wait_for(child);
    assert_eq!(output.code, 0);
    assert_eq!(output.stderr, "");
}

#[test]
fn concurrent_processes_have_different_node_ids() {
    let holding = |arguments: &[&str]| {
        let mut child = program::process()
            .args(["generate", "leaf", "-n", "100000000"])
            .args(arguments)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut reader = BufReader::new(child.stdout.take().unwrap());
        let mut line = String::new();
        reader.read_line(&mut line).unwrap();
        // The process holds its node id until the reader is dropped.
        (child, reader, parts(line.trim()).1)
    };
    let (mut first, first_out, first_node) = holding(&[]);
    let (mut second, second_out, second_node) = holding(&[]);
    assert_ne!(first_node, second_node);
    let Ended { code, stderr: message, .. } = run(&format!("generate leaf --node {first_node}"));
    assert_eq!(code, 1, "{message}");
    assert!(message.contains("of leaf is held by another process"), "{message}");
    assert!(cfg!(windows) || message.contains(&format!("process, {} ", first.id())), "{message}");
    drop((first_out, second_out));
    first.wait().unwrap();
    second.wait().unwrap();
    assert!(run(&format!("generate leaf --node {first_node}")).succeeded());
}

#[test]
fn reference_snowflake_vectors() {
    let inspect = |scheme: &str, id: &str| -> Value {
        let shown = stdout(&format!("inspect {id} --scheme {scheme} --json"));
        serde_json::from_str(&shown).unwrap()
    };
    let twitter = inspect("twitter", "1541815603606036480");
    assert_eq!(twitter["scheme"], "twitter");
    assert_eq!(twitter["id"], "1541815603606036480");
    assert_eq!(twitter["time"], "2022-06-28T16:07:40.105Z");
    let fields = &twitter["fields"];
    assert_eq!(fields["tick"], 367_597_485_448_u64);
    assert_eq!((&fields["datacenter"], &fields["worker"]), (&11.into(), &26.into()));
    assert_eq!((&fields["node"], &fields["sequence"]), (&378.into(), &0.into()));
    let discord = inspect("discord", "175928847299117063");
    assert_eq!(discord["time"], "2016-04-30T11:18:25.796Z");
    let fields = &discord["fields"];
    assert_eq!(fields["tick"], 41_944_705_796_u64);
    assert_eq!((&fields["worker"], &fields["process"]), (&1.into(), &0.into()));
    assert_eq!(fields["sequence"], 7);
}

#[test]
fn without_a_scheme_the_most_plausible_one_is_shown() {
    let shown = stdout("inspect 1541815603606036480 --now 2026-01-01");
    assert!(shown.starts_with("twitter 1541815603606036480"), "{shown}");
    assert!(shown.contains("2022-06-28T16:07:40.105Z, 3 years 6 months ago"), "{shown}");
    assert!(shown.contains("│ 01011 │ 11010 │ 000000000000 │"), "{shown}");
    assert!(shown.contains("it could also be\n") && shown.contains("  guess  "), "{shown}");
    assert!(!stdout("inspect 1541815603606036480 --all").contains("it could also be"));
    let shown = stdout("inspect 1541815603606036480 --now 2026-01-01 --json");
    let record: Value = serde_json::from_str(&shown).unwrap();
    assert_eq!(record["candidates"][0]["scheme"], "twitter");
    assert_eq!(record["candidates"][0]["time"], "2022-06-28T16:07:40.105Z");
    assert!(record["candidates"][0]["why"].as_str().unwrap().contains("plausible time"));
    let shown = stdout("inspect 175928847299117063 --now 2026-01-01");
    assert!(shown.starts_with("discord 175928847299117063"), "{shown}");
}

#[test]
fn json_fields_follow_the_layout() {
    let shown = stdout("inspect 1541815603606036480 --scheme twitter --json");
    let fields = "{\"unused\":0,\"tick\":367597485448,\"datacenter\":11,\"worker\":26,\
                  \"sequence\":0,\"node\":378}";
    assert!(shown.contains(fields), "{shown}");
    assert!(!shown.contains("candidates"), "{shown}");
}

#[test]
fn ids_are_read_in_any_form_that_fits() {
    let shown = stdout("inspect 1ptWyK4WgZU --scheme twitter --json");
    let record: Value = serde_json::from_str(&shown).unwrap();
    assert_eq!((&record["form"], &record["id"]), (&"base62".into(), &"1541815603606036480".into()));
    let Ended { code, stderr: message, .. } =
        run("inspect 1ptWyK4WgZU --scheme twitter --form decimal");
    assert_eq!(code, 1);
    assert!(message.contains("character 'p' at 1 is not in the decimal alphabet"), "{message}");
}

#[test]
fn invalid_lines_are_reported_and_the_others_shown() {
    let output = idgen("inspect --scheme twitter --json")
        .write_stdin("1541815603606036480\n\nbad\n175928847299117063\n")
        .run();
    assert_eq!(output.code, 1);
    assert_eq!(output.stdout.matches('\n').count(), 2);
    let message = &output.stderr;
    assert!(
        message.contains("line 3: 'bad' is not a valid twitter id: character 'b' at 0"),
        "{message}"
    );
    assert_eq!(run(&format!("inspect {}", "9".repeat(40))).code, 1);
}

#[test]
fn schemes_are_listed_and_described() {
    let table = stdout("schemes");
    let list: Value = serde_json::from_str(&stdout("schemes --json")).unwrap();
    let names: Vec<_> =
        list.as_array().unwrap().iter().map(|scheme| scheme["name"].as_str().unwrap()).collect();
    assert!(names.len() >= 7);
    for name in names {
        assert!(table.lines().any(|line| line.starts_with(name)), "{name}");
        assert!(stdout(&format!("schemes {name}")).contains("relies on"));
    }
    assert!(stdout("schemes snowflake").contains("last tick   2089-09-06T15:47:35.551Z\n"));
    assert!(stdout("schemes js53").contains("leased      62;"));
    assert!(!stdout("schemes instagram").contains("leased      "));
    assert!(stdout("schemes baidu").contains("Z, so it generates no more ids\n"));
    // Schemes that use random bits or hashes have no fixed number of nodes or of ids per tick, so
    // these values must be null. `generates` must be false if a scheme's last tick has passed, or
    // if its ids are computed from names or need a shard.
    for scheme in list.as_array().unwrap() {
        let name = scheme["name"].as_str().unwrap();
        let entry = idgen::find(name).unwrap();
        let layout = &entry.scheme.layout;
        let random = layout.payload_bits() > 0 && layout.node_bits() == 0;
        for key in ["nodes", "ids_per_tick"] {
            assert_eq!(scheme[key].is_null(), random, "{name}: {key}");
        }
        let has_no_time = entry.scheme.timebase.is_none();
        assert_eq!(scheme["ids_per_second"].is_null(), random || has_no_time, "{name}");
        assert_eq!(scheme["generates"], entry.generates() && name != "baidu", "{name}");
    }
}

#[test]
fn configuration_files_are_checked_and_used() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("idgen.toml");
    std::fs::write(
        &file,
        "[scheme]\nlike='baidu'\nname='tills'\nepoch='2025-01-01'\n[generator]\nnode=5",
    )
    .unwrap();
    let path = file.display();
    assert!(stdout(&format!("validate {path}")).starts_with("tills: no errors"));
    let id = stdout(&format!("generate --config {path}"));
    let shown = stdout(&format!("inspect {} --config {path} --json", id.trim()));
    assert!(shown.contains("\"worker\":5"), "{shown}");
    // The file also provides the node id that --stateless needs.
    let id = stdout(&format!("generate --config {path} --stateless"));
    assert!(
        stdout(&format!("inspect {} --config {path} --json", id.trim())).contains("\"worker\":5")
    );
    std::fs::write(&file, "[scheme]\nlike='baidu'\nepoch='never'\n[generator]\nnode=-5").unwrap();
    let Ended { code, stderr: message, .. } = run(&format!("validate {path}"));
    assert_eq!(code, 1);
    assert!(message.contains("2 errors in"), "{message}");
    assert!(message.contains("scheme.epoch: 'never'") && message.contains("generator.node: -5"));
    assert_eq!(run("validate /nowhere/at/all.toml").code, 1);
}

#[test]
fn validate_warns_of_a_drift_that_has_no_effect() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("clock.toml");
    std::fs::write(&file, "[scheme]\nlike='lamport'\n[generator]\nmax-drift='5s'").unwrap();

    let Ended { code, stderr, .. } = run(&format!("validate {}", file.display()));
    assert_eq!(code, 0);
    assert!(stderr.contains("max-drift has no effect"), "{stderr}");
}

#[test]
fn completions_include_schemes_and_flags() {
    for shell in ["bash", "zsh", "fish"] {
        assert!(stdout(&format!("completions {shell}")).contains("mastodon"), "{shell}");
    }
    for shell in ["powershell", "elvish"] {
        assert!(stdout(&format!("completions {shell}")).contains("--node-bits"), "{shell}");
    }
}

#[test]
fn sql_prints_a_script_or_explains_why_not() {
    let script = stdout(
        "sql instagram --node 1341 --never-leased --schema app --table app.photos --column id",
    );
    assert!(script.contains(r#"CREATE OR REPLACE FUNCTION "app"."idgen_instagram_1341"()"#));
    let default = r#"ALTER TABLE "app"."photos" ALTER COLUMN "id" SET DEFAULT "app"."idgen_instagram_1341_lastval"("app"."idgen_instagram_1341"());"#;
    assert!(script.contains(default), "{script}");
    assert!(!script.contains("{{") && !script.contains("}}"));

    for (arguments, expected) in [
        ("sql snowflake", "needs a node id of its own\ntip: pass --node 1022"),
        ("sql snowflake --node 1024", "node id 1024 is not in 0..=1023 for the snowflake layout"),
        ("sql snowflake --node 1 --dialect oracle", "[possible values: postgres, mysql]"),
        ("sql snowflake --node 1 --table orders", "--column"),
        ("sql snowflake --node 1 --table a..b --column id", "is not a valid SQL name"),
    ] {
        let Ended { code, stderr: message, .. } = run(arguments);
        assert_eq!(code, 2, "{arguments}");
        assert!(message.contains(expected), "{arguments}: {message}");
    }
    assert!(stdout("sql mastodon").contains("Generates mastodon ids in PostgreSQL"));
}

#[test]
fn every_example_of_the_help_texts_runs() {
    // Use a new state folder, so that the node ids of the examples are free.
    let folder = tempfile::tempdir().unwrap();
    let files = tempfile::tempdir().unwrap();
    std::fs::write(files.path().join("orders.csv"), "n,created_at\n1,2024-01-01 09:30\n").unwrap();
    let mut examples = 0;
    for command in [
        "",
        "generate",
        "inspect",
        "name",
        "convert",
        "range",
        "schemes",
        "sql",
        "validate",
        "verify",
        "completions",
        "public",
        #[cfg(feature = "stores")]
        "sequence",
    ] {
        let help = stdout(&format!("{command} --help"));
        let shown = help.lines().filter_map(|line| line.strip_prefix("  idgen "));
        // Skip the examples with --store, because they need a server.
        for example in shown.filter(|example| !example.contains("--store")) {
            examples += 1;
            let example = example.split(" | psql ").next().unwrap();
            let mut shown = Vec::new();
            for stage in example.split(" | idgen ") {
                let output = idgen(stage)
                    .env("IDGEN_STATE", folder.path())
                    .current_dir(files.path())
                    .write_stdin(shown)
                    .run();
                let errors = &output.stderr;
                assert!(output.succeeded(), "{example}: {errors}");
                shown = output.stdout.into_bytes();
            }
        }
    }
    assert!(examples >= 39, "{examples}");

    let notes = idgen("generate").env("IDGEN_STATE", folder.path()).run().stderr;
    assert!(!notes.contains("namespaces"), "{notes}");
}

#[test]
fn only_terminals_get_colours() {
    assert!(!stdout("inspect 1541815603606036480").contains('\u{1b}'));
    assert!(stdout("inspect 1541815603606036480 --color always").contains('\u{1b}'));
}

/// Runs the command with this state folder.
fn in_folder(folder: &std::path::Path, arguments: &str) -> Ended {
    idgen(arguments).env("IDGEN_STATE", folder).run()
}

#[test]
fn node_ids_are_listed_shown_and_released() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &str| in_folder(folder.path(), arguments);
    let text = |arguments: &str| run(arguments).stdout;
    assert!(text("node list").starts_with("no process has taken a node id of snowflake in "));
    let first = run("generate --node 7");
    let notes = &first.stderr;
    assert!(notes.starts_with("note: the first run in a new state folder waits "), "{notes}");
    assert!(first.succeeded());
    let again = run("generate --node 7");
    assert!(again.succeeded() && again.stderr.is_empty(), "{again:?}");
    assert!(first.stdout < again.stdout);
    let listed: Value = serde_json::from_str(&text("node list --json")).unwrap();
    assert_eq!((&listed[0]["node"], &listed[0]["term"]), (&7.into(), &2.into()));
    assert_eq!((&listed[0]["held"], listed.as_array().unwrap().len()), (&false.into(), 1));
    assert!(text("node list").contains("      7  free       -     2  20"));
    assert!(text("node show 7").contains("  term         2\n  next window  from tick "));
    let (unknown, unsure) = (run("node show 8"), run("node release 7"));
    assert_eq!((unknown.code, unsure.code), (1, 2));
    assert!(unsure.stderr.contains("then add --yes"));
    let record = folder.path().join("snowflake/node-7.json");
    std::fs::write(&record, "rubbish").unwrap();
    let damaged = run("generate --node 7");
    let message = &damaged.stderr;
    assert_eq!(damaged.code, 1, "{message}");
    assert!(message.contains("node-7.json is damaged") && message.contains("idgen node release"));
    assert_eq!(text("node release 7 --yes"), "node id 7 of snowflake is released\n");
    // The node id may still have ticks reserved in the future, depending on timing. If so,
    // releasing it again must fail with a hint to use --forget.
    let ahead = run("node release 7 --yes");
    let message = &ahead.stderr;
    assert!(ahead.succeeded() || message.contains("--forget"), "{message}");
    assert!(run("generate --node 7").succeeded());
}

/// If a release is refused, the error must suggest a command that works for the custom layout.
#[test]
fn node_ids_of_a_custom_layout_are_listed_and_released() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &str| in_folder(folder.path(), arguments);
    let scheme = "--layout 41:5:5:12 --epoch 2024-01-01 --tick 10ms";
    assert!(run(&format!("generate {scheme} --node 7")).succeeded());
    let listed = run(&format!("node list {scheme}")).stdout;
    assert!(listed.contains("      7  free "), "{listed}");
    // Use the library to reserve the next hour of ticks for node id 7. The command will then refuse
    // to release that node id without --forget.
    let entries = std::fs::read_dir(folder.path()).unwrap();
    let mut names = entries.map(|it| it.unwrap().file_name().into_string().unwrap());
    let namespace = names.find(|name| name.starts_with("custom")).unwrap();
    let choice = idgen::Scheme {
        name: idgen::Name::new("custom"),
        layout: "41:5:5:12".parse().unwrap(),
        timebase: Some(idgen::Timebase::new(
            idgen::config::parse_epoch("2024-01-01").unwrap(),
            std::time::Duration::from_millis(10),
        )),
        text: idgen::text::Form::Decimal,
    };
    let realm = idgen::lease::Realm::by_layout(choice);
    assert_eq!(realm.namespace().as_str(), namespace);
    let (store, block) =
        (idgen::lease::FileStore::new(folder.path()).first_node(0), realm.block(7, 0).unwrap());
    let wanted = idgen::lease::Wanted::This(block);
    let mut hold = idgen::lease::Store::acquire(&store, &realm, wanted, &|_| ()).unwrap();
    hold.grant(idgen::lease::Ask { from: hold.begins(), length: 360_000 }).unwrap();
    drop(hold);
    let refused = run(&format!("node release 7 {scheme} --yes"));
    let message = &refused.stderr;
    let (_, command) = message.split_once("`idgen ").unwrap();
    let (command, _) = command.split_once('`').unwrap();
    let done = idgen(&command.replace('\'', "")).run();
    assert!(done.succeeded(), "idgen {command}: {done:?}");
    assert!(
        run(&format!("node release 7 {scheme} --yes")).succeeded(),
        "the record is still there"
    );
}

#[test]
fn node_ids_in_a_held_block_are_not_free() {
    use idgen::lease::{Ask, FileStore, Realm, Store, Wanted};

    let folder = tempfile::tempdir().unwrap();
    let store = FileStore::new(folder.path()).first_node(0);
    let realm = Realm::of(idgen::find("snowflake").unwrap().scheme);
    let take = |node, bits| {
        let block = realm.block(node, bits).unwrap();
        store.acquire(&realm, Wanted::This(block), &|_| ()).unwrap()
    };
    take(5, 0).grant(Ask { from: 0, length: 1 }).unwrap();
    let _hold = take(4, 2);
    let listed = in_folder(folder.path(), "node list").stdout;
    assert!(listed.contains("      5  see 4..=7 "), "{listed}");
    let shown = in_folder(folder.path(), "node show 5").stdout;
    // Windows refuses to read the process id from a locked file.
    let process =
        if cfg!(windows) { "held".into() } else { format!("process {}", std::process::id()) };
    let holder = format!("  holder       {process}, as 4..=7\n");
    assert!(shown.starts_with(&format!("  node id      5\n{holder}")), "{shown}");
    let shown = in_folder(folder.path(), "node list --json").stdout;
    let shown: Value = serde_json::from_str(&shown).unwrap();
    assert_eq!((&shown[1]["held"], &shown[1]["held_as"][1]), (&true.into(), &7.into()));
    // The block 4..=7 is listed, but `written` is null: its record is only written when its holder
    // first reserves ticks.
    assert_eq!((&shown[0]["last"], &shown[0]["written"]), (&7.into(), &Value::Null));
    let block = format!("  4..=7  {process} ");
    let block = listed.lines().find(|line| line.starts_with(&block));
    assert!(block.is_some_and(|line| line.ends_with("  nothing yet")), "{listed}");
}

#[test]
fn each_custom_layout_has_its_own_namespace() {
    let folder = tempfile::tempdir().unwrap();
    for layout in ["41:5:5:12", "41:10:12", "41:10:12 --tick 10ms"] {
        let made = in_folder(
            folder.path(),
            &format!("generate --layout {layout} --epoch 2024-01-01 --max-wait 10s"),
        );
        assert!(made.succeeded(), "{layout}: {}", made.stderr);
    }
    let names: HashSet<_> = std::fs::read_dir(folder.path())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| name != "machine.id")
        .collect();
    assert!(names.len() == 3 && names.iter().all(|name| name.starts_with("custom-")), "{names:?}");
}
