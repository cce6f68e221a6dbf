//! A command line that a new user would guess either works, or gets a suggestion that works.

use std::fs;

use tempfile::{TempDir, tempdir};

use crate::program::{self, Ended, Run};

const ID: &str = "1541815603606036480";

/// Runs a command line in a folder of its own, and returns its output and its messages.
#[track_caller]
fn run(folder: &TempDir, line: &str, code: i32) -> Ended {
    let mut command = program::process();
    command.current_dir(folder).env("IDGEN_STATE", folder.path().join("state"));
    command.env("IDGEN_PUBLIC_KEYS", "07".repeat(32));
    command.args(line.split_whitespace().map(|it| it.trim_matches('\''))).run().exits(code)
}

/// Runs each command that a message prints, and returns their output.
#[track_caller]
fn follow(folder: &TempDir, message: &str) -> String {
    let commands = message.split('`').filter_map(|part| part.strip_prefix("idgen "));
    let outputs: Vec<_> = commands.map(|line| run(folder, line, 0).stdout).collect();
    assert!(!outputs.is_empty(), "no advice in: {message}");
    outputs.concat()
}

#[test]
fn an_id_in_the_wrong_place_gets_the_right_command() {
    let folder = tempdir().unwrap();
    for (command, code) in [("validate", 1), ("verify", 1), ("show", 2), ("", 2)] {
        let advice = run(&folder, &format!("{command} {ID}"), code).stderr;
        assert!(follow(&folder, &advice).contains("2022-06-28T16:07:40.105Z"));
    }
    assert!(!run(&folder, "verify ids-2024-01.txt", 1).stderr.contains("inspect"));
}

#[test]
fn a_synonym_from_another_tool_works() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("a.csv"), format!("n,id\n1,{ID}\n")).unwrap();
    for (theirs, ours) in [
        (format!("decode {ID} --format json"), format!("inspect {ID} --json")),
        (
            "parse --file a.csv --field=id --type discord".into(),
            "inspect discord a.csv --column id".into(),
        ),
        (format!("convert twitter hex {ID} -U"), format!("convert twitter hex {ID} --upper")),
        (
            "range ulid --at 2024-01-02 --tz CET".into(),
            "range ulid --at 2024-01-02 --zone CET".into(),
        ),
        ("version".into(), "--version".into()),
    ] {
        assert_eq!(run(&folder, &theirs, 0).streams(), run(&folder, &ours, 0).streams());
    }
    let ids = run(&folder, "new uuid -C 3 --format hex", 0).stdout;
    assert_eq!(ids.lines().map(str::len).collect::<Vec<_>>(), [32; 3]);
}

#[test]
fn other_words_of_other_tools_get_the_command_that_does_the_job() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("ids.txt"), ID).unwrap();
    for (theirs, ours) in [
        ("uuid", "generate uuid"),
        ("ulid -n 5", "generate ulid -n 5"),
        ("generate ulid 5", "generate ulid -n 5"),
        ("-r", "generate uuid-v4"),
        ("--time-v7 --count 2", "generate uuid-v7 --count 2"),
        ("uuid -v 1", "generate uuid-v1"),
        ("generate uuid --no-dashes", "generate uuid --form hex"),
        ("generate --worker-id 3", "generate --node 3"),
        ("gen --machine-id=3 --format json", "generate --node 3 --json"),
        ("generate --start-time 2024-01-01 --ns a", "generate --epoch 2024-01-01 --namespace a"),
        ("generate uuid-v5 --name a.org", "name uuid-v5 --namespace=dns a.org"),
        ("generate v3 --namespace url --name=a;b", "name uuid-v3 --namespace url 'a;b'"),
        ("--md5 -n @dns -N a.org", "name uuid-v3 --namespace dns a.org"),
        ("snowflake --epoch 1288834974657", "generate snowflake --epoch 1288834974657"),
        ("ulid --monotonic -n 3", "generate ulid -n 3"),
        ("decode 175928847299117063 --discord", "inspect 175928847299117063 --scheme discord"),
        ("-f unix 01ARZ3NDEKTSV4RRFFQ69G5FAV", "inspect 01ARZ3NDEKTSV4RRFFQ69G5FAV"),
        ("generate sharded --shard-id 5", "generate sharded --shard 5"),
        ("generate ulid --time 2024-01-01", "generate ulid --at 2024-01-01"),
        ("generate ulid --time 1704067200000", "generate ulid --at 1704067200000"),
        (
            "convert 01ARZ3NDEKTSV4RRFFQ69G5FAV --to uuid",
            "convert ulid uuid 01ARZ3NDEKTSV4RRFFQ69G5FAV",
        ),
        ("convert ids.txt --to hex --from=twitter", "convert twitter hex ids.txt"),
        ("convert twitter ids.txt --to hex", "convert twitter hex ids.txt"),
        ("dedupe ids.txt", "verify ids.txt"),
        ("generate nanoid", "generate uuid-v4 --form base62"),
        ("nanoid --size 10", "generate uuid-v4 --form base62"),
        ("ksuid", "generate ulid"),
    ] {
        let advice = run(&folder, theirs, 2).stderr;
        assert!(advice.contains(&format!("`idgen {ours}`")), "{theirs}: {advice}");
        assert!(!follow(&folder, &advice).is_empty());
    }
}

#[cfg(feature = "serve")]
#[test]
fn a_port_gets_the_flag_for_an_address() {
    for port in ["8080", "127.0.0.1:8080"] {
        let advice = run(&tempdir().unwrap(), &format!("serve --port {port}"), 2).stderr;
        assert!(advice.contains("`idgen serve --listen 127.0.0.1:8080`"), "{advice}");
    }
}

#[test]
fn a_word_that_has_no_command_gets_a_reason() {
    let folder = tempdir().unwrap();
    for (theirs, reason) in [
        // `--node 3` would be the node id of another worker.
        ("generate --datacenter-id 1 --worker-id 3", "32 times the datacenter"),
        (&format!("inspect {ID} --tz Europe/Berlin"), "only in UTC"),
        ("--sha1 --namespace @dns --name 0102ff --hex", "hashes only text"),
        ("convert ids.txt --to uuid", "the first two arguments"),
        ("ulid --lowercase", "begin with `idgen generate`"),
        ("verify --local", "only in UTC"),
        ("generate --format csv", "--json"),
        ("generate uuid --seed 1", "no seed"),
    ] {
        let advice = run(&folder, theirs, 2).stderr;
        assert!(advice.contains(reason) && !advice.contains("run `"), "{theirs}: {advice}");
    }
}

#[test]
fn every_command_that_reads_rows_takes_files() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("a.csv"), format!("id,at\n{ID},2024-01-02\nx!,x!\n")).unwrap();
    fs::write(folder.path().join("ulid"), ID).unwrap();
    for (command, code) in [
        ("inspect twitter --json --column id", 1),
        ("convert twitter hex --column id", 1),
        ("public encode order --json --column id", 1),
        ("name v5 --namespace dns --column id", 0),
        ("generate ulid --times --column at", 1),
    ] {
        let Ended { stdout: once, stderr: errors, .. } =
            run(&folder, &format!("{command} a.csv"), code);
        assert_eq!(errors.contains("line 3 of a.csv"), code == 1, "{errors}");
        let twice = run(&folder, &format!("{command} --input a.csv a.csv"), code).stdout;
        assert!(!once.is_empty() && twice.len() == 2 * once.len(), "{command}: {twice}");
    }
    // A file, an id and a name keep their meaning, although they look like a scheme or a file.
    assert!(run(&folder, "verify ulid", 0).stdout.starts_with("1 "));
    fs::write(folder.path().join(ID), "").unwrap();
    assert_eq!(run(&folder, &format!("convert twitter decimal {ID}"), 0).stdout.trim(), ID);
    assert_eq!(run(&folder, "name uuid-v3 a.csv --exact", 0).stdout.lines().count(), 1);
}

#[test]
fn a_first_run_prints_one_note() {
    let folder = tempdir().unwrap();
    let first = run(&folder, "generate", 0).stderr;
    assert!(first.lines().count() == 2 && first.contains("is unique only within"), "{first}");
    let other = run(&folder, "generate --scheme sonyflake", 0).stderr;
    assert!(other.lines().count() <= 1 && !other.contains("is unique only within"), "{other}");
}

#[test]
fn each_summary_fits_a_screen_and_long_help_has_groups() {
    let folder = tempdir().unwrap();
    let mut open = vec![String::new()];
    while let Some(command) = open.pop() {
        let help = run(&folder, &format!("{command} --help"), 0).stdout;
        for section in help.split("\n\n") {
            let names =
                section.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
            let names = names
                .filter(|name| !["", "help"].contains(name) && section.starts_with("Commands"));
            open.extend(names.map(|name| format!("{command} {name}")));
            let is_flag = |line: &&str| line.starts_with("      --") || line.starts_with("  -");
            assert!(section.lines().filter(is_flag).count() <= 14, "{command}: {section}");
        }
        // A build without the server leaves its help to the other program.
        open.retain(|command| cfg!(feature = "serve") || command != " serve");
        let summary = run(&folder, &format!("{command} -h"), 0).stdout;
        assert!(summary.lines().count() < 24, "{summary}");
    }
}

#[test]
fn inspect_knows_the_guids_of_entity_framework_and_adds_up_its_guess() {
    let folder = tempdir().unwrap();
    let shown = run(&folder, "inspect 91b7584a-2265-41f5-4000-08db56acb68b", 0).stdout;
    assert!(shown.starts_with("entity-framework") && shown.contains("2023-05-17T"), "{shown}");
    // This may be one too, but it is also a valid random UUID.
    assert!(
        run(&folder, "inspect 91b7584a-2265-41f5-8000-08db56acb68b", 0)
            .stdout
            .starts_with("uuid-v4")
    );
    let shown = run(&folder, "inspect 1763493252823306242 --now 2026-01-01", 0).stdout;
    let (guess, others) = shown.split_once("could also be").unwrap_or((&shown, ""));
    assert!(guess.contains("sum of    twitter") && !others.contains("mybatis-plus"), "{shown}");
}

#[test]
fn a_gap_is_given_in_days() {
    let folder = tempdir().unwrap();
    let id = |time| run(&folder, &format!("generate ulid --at {time}"), 0).stdout;
    fs::write(folder.path().join("ids"), id("2024-01-01") + &id("2024-01-16T03:29Z")).unwrap();
    assert!(run(&folder, "verify ids", 0).stdout.contains("longest gap 15 days 3 hours after"));
}

#[test]
#[cfg(feature = "stores")]
fn a_store_is_checked_by_its_address_and_numbers_come_as_json() {
    let folder = tempdir().unwrap();
    let setup = run(&folder, "store setup sqlite:ids.db?mode=rwc", 0).stdout;
    let store = setup.trim().strip_prefix("IDGEN_STORE=").unwrap();
    assert!(run(&folder, &format!("store check {store}"), 0).stdout.contains("no fault"));
    follow(&folder, &run(&folder, &format!("sequence list {store}"), 0).stderr);
    let Ended { stdout: numbers, stderr: notes, .. } =
        run(&folder, &format!("sequence next NAME --json {store}"), 0);
    let number: serde_json::Value = numbers.parse().unwrap();
    assert_eq!((number, &*notes), (serde_json::json!({ "sequence": "NAME", "id": "1" }), ""));
}

const OWN: &str =
    "[scheme]\nname = 'orders'\nlayout = '41:8:14'\nepoch = '2023-01-01'\ntick = '1ms'\n";

#[test]
fn an_own_scheme_is_converted_and_encrypted() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("own.toml"), OWN).unwrap();
    let shown = |line: &str| run(&folder, line, 0).stdout;
    let uuid = shown(&format!("convert custom uuid-v8 {ID} --config own.toml"));
    assert_eq!(uuid, shown(&format!("convert twitter uuid-v8 {ID} --namespace orders")));
    assert_eq!(shown(&format!("convert uuid-v8 custom {uuid} --config own.toml")).trim(), ID);
    let layout = "--layout 41:8:14 --epoch 2023-01-01";
    assert_eq!(shown(&format!("convert custom hex 255 {layout}")), "00000000000000ff\n");
    assert!(run(&folder, "convert custom hex 255", 2).stderr.contains("--config or --layout"));
    assert!(
        run(&folder, &format!("convert twitter hex 1 {layout}"), 2).stderr.contains("write custom")
    );
    let public = shown(&format!("public encode order {ID} --config own.toml"));
    assert_eq!(public, shown(&format!("public encode order {ID} --scheme own.toml")));
    assert_eq!(shown(&format!("public decode order {public} {layout}")).trim(), ID);
}

#[test]
#[cfg(unix)]
fn an_own_scheme_reaches_the_workers_of_a_torture() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("own.toml"), OWN).unwrap();
    for (flags, name) in [
        ("--config own.toml", "orders"),
        ("--layout 40:9:14 --epoch 2023-01-01 --tick 2ms", "custom"),
    ] {
        let line =
            format!("torture {flags} --seconds 1 --processes 1 --seed 1 --keep {name} --json");
        assert!(run(&folder, &line, 0).stdout.contains(&format!("\"{name}\"")));
        // The ids have about the present time only if the workers had the same scheme. The torture
        // sets a worker's clock wrong by up to an hour.
        let now = run(&folder, &format!("range {flags} --at now --json"), 0).stdout;
        let now: serde_json::Value = now.parse().unwrap();
        let now: u64 = now["first"]["id"].as_str().unwrap().parse().unwrap();
        let two_hours = 7_200_000 << 22; // in both layouts
        let files = fs::read_dir(folder.path().join(name).join("ids")).unwrap();
        let words =
            files.filter_map(|it| fs::read(it.unwrap().path()).unwrap().first_chunk().copied());
        let furthest = words.map(|word| u64::from_le_bytes(word).abs_diff(now)).max().unwrap();
        assert!(furthest < two_hours, "{name}: {} ms from now", furthest >> 22);
    }
}

#[test]
fn the_advice_of_plan_and_range_can_be_followed() {
    let folder = tempdir().unwrap();
    assert!(follow(&folder, &run(&folder, "plan", 2).stderr).contains("idgen generate"));
    let flags = "--at 2024-01-01";
    let advice =
        run(&folder, &format!("range shortcode {flags} --sql id --column-type text"), 2).stderr;
    run(&folder, &format!("{} {flags}", advice.split('`').nth(1).unwrap().replace("idgen", "")), 0);
}

#[test]
#[cfg(feature = "stores")]
fn the_advice_of_a_new_store_keeps_numbers_and_ids_going() {
    let folder = tempdir().unwrap();
    run(&folder, "sequence create orders --first 500", 0);
    let advice = run(&folder, "store init sqlite:ids.db?mode=rwc", 0).stderr;
    // The third command is for a server that has lost its data.
    let steps: Vec<_> = advice.lines().filter(|line| !line.contains("store recover")).collect();
    assert!(advice.contains("store reserve 1h") && advice.contains("store move"), "{advice}");
    let shown = follow(&folder, &steps.concat());
    let store = shown.rsplit("IDGEN_STORE=").next().unwrap().lines().next().unwrap();
    run(&folder, &format!("generate {store}"), 0);
    let number = run(&folder, &format!("sequence next orders {store}"), 0).stdout;
    assert!(number.trim().parse::<u64>().unwrap() >= 500, "{number}");
}

#[test]
#[cfg(feature = "stores")]
fn the_advice_of_a_reserve_widens_the_range_of_its_own_store() {
    let folder = tempdir().unwrap();
    let setup = run(&folder, "store setup sqlite:ids.db?mode=rwc --no-reserve", 0).stdout;
    let store = setup.trim().strip_prefix("IDGEN_STORE=").unwrap().trim_matches('\'');
    run(&folder, &format!("fleet propose --nodes 0-99 --in 30d {store}"), 0);
    let advice = run(&folder, &format!("store reserve 1h {store}"), 0).stderr;
    // The first change has not begun, so the store refuses this one, and advises an abort.
    let widen = advice.split('`').nth(1).unwrap().strip_prefix("idgen ").unwrap();
    follow(&folder, &run(&folder, widen, 1).stderr);
    let store = widen.rsplit(' ').next().unwrap();
    assert!(
        !run(&folder, &format!("store check {store}"), 0).stdout.contains("none of the reserve")
    );
}

#[test]
#[cfg(feature = "stores")]
fn the_advice_for_a_missing_file_and_a_missing_sequence_creates_them() {
    let folder = tempdir().unwrap();
    let advice = run(&folder, "generate sqlite:ids.db", 1).stderr;
    assert!(advice.contains("with ?mode=rwc"), "{advice}");
    let setup = run(&folder, "store setup sqlite:ids.db?mode=rwc", 0).stdout;
    let store = setup.trim().strip_prefix("IDGEN_STORE=").unwrap().trim_matches('\'');
    let next = format!("sequence next orders {store}");
    follow(&folder, &run(&folder, &next, 1).stderr);
    assert_eq!(run(&folder, &next, 0).stdout, "1\n");
}

#[test]
fn an_error_names_the_cause_that_applies() {
    let folder = tempdir().unwrap();
    for (line, code, message) in [
        ("inspect oders.csv", 1, "neither an existing file nor a recognised id"),
        ("convert uuid hex oders.csv", 1, "neither an existing file nor a recognised id"),
        ("convert ulid uuid-v7 01ARZ3NDEKTSV4RRFFQ69G5FAV", 1, "`idgen convert ulid uuid`"),
        ("generate -n many", 2, "tip: pass a whole number"),
        ("generate -n -1", 2, "no negative numbers"),
        ("generate uuid-v4 --epoch 2020-01-01", 2, "no timestamp\ntip: omit --epoch\n"),
        ("generate uuid-v7 --namespace a", 2, "tip: omit --namespace\n"),
        ("plan --scheme ksuid", 2, "does not generate it"),
        ("range snowflake --from 2026-01-01 --to 2026-01-01", 1, "--to is exclusive"),
    ] {
        let error = run(&folder, line, code).stderr;
        assert!(error.contains(message), "{line}: {error}");
    }
}

/// Runs a command line with an argument that has spaces, in place of `{}`.
#[track_caller]
fn run_with(folder: &TempDir, line: &str, argument: &str, code: i32) -> Ended {
    let words = line.split(' ').map(|word| if word == "{}" { argument } else { word });
    program::process().current_dir(folder).args(words).run().exits(code)
}

#[test]
fn advice_takes_the_passed_flags_into_account() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("a.csv"), format!("id,customer_id,mail\n{ID},7,a@b.c\n")).unwrap();
    fs::write(folder.path().join("a.log"), format!("order={ID} retry order=7{ID}\n")).unwrap();
    for (line, code, cause, passed) in [
        ("verify a.csv --column customer", 1, "one of the listed names", "--column"),
        ("verify a.csv --column mail", 1, "check that you selected the ids", "--column"),
        ("verify a.log --key order", 1, "only one value of the selected key", "--key"),
        ("verify a.log --key order --scheme twitter", 1, "only one value", "--key"),
        ("inspect a.log --key order", 1, "only one value of the selected key", "--key"),
        (&format!("inspect {ID} --tz CET"), 2, "a time zone applies only", "--zone"),
        ("generate --tz UTC", 2, "a time zone requires --at", "--zone"),
    ] {
        let ended = run(&folder, line, code);
        let said = (ended.stdout + &ended.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(said.contains(cause) && !said.contains(passed), "{line}: {said}");
    }

    let line = "range snowflake --at {} --zone America/Los_Angeles";
    let error = run_with(&folder, line, "2026-07-01 12:00 PST", 2).stderr;
    assert!(error.contains("but America/Los_Angeles has PDT") && !error.contains("--zone"));
    run_with(&folder, line, "2026-07-01 12:00", 0);
    run_with(&folder, line, "2026-07-01 12:00 -08:00", 0);
}

#[test]
fn an_argument_in_the_wrong_place_is_explained() {
    let folder = tempdir().unwrap();
    for (line, code, message) in [
        ("public 12345", 2, "subcommands: key, encode, decode"),
        ("public encode order 12345 --key secret", 2, "IDGEN_PUBLIC_KEYS"),
        ("name uuid-v5 --namespace dns oders.csv --column a", 2, "there is no file 'oders.csv'"),
        ("node list localhost:5432", 2, "postgres://USER@HOST:PORT"),
        ("sql postgres", 2, "--dialect postgres"),
        ("name uuid-v5 a.org dns", 2, "before this value, as in --namespace dns"),
        ("generate --node 1,000", 2, "without separators, as in 1000"),
        ("generate --epoch 2099-01-01", 1, "the epoch is in the future"),
        (&format!("inspect --scheme leaf -{ID}"), 1, "the number is negative"),
        #[cfg(feature = "migrate")]
        ("migrate users", 2, " plan, prepare, finish, "),
        #[cfg(feature = "migrate")]
        ("migrate plan sqlite:shop.db orders", 2, "put --database before"),
        #[cfg(feature = "migrate")]
        ("migrate finish postgres://db/shop orders", 2, "put --database before"),
        #[cfg(feature = "migrate")]
        ("migrate status sqlite:shop.db orders", 2, "put --database before"),
        #[cfg(feature = "stores")]
        ("sequence orders", 2, " create, "),
        #[cfg(feature = "stores")]
        ("store check localhost:5432", 2, "postgres://USER@HOST:PORT"),
    ] {
        let error = run(&folder, line, code).stderr;
        assert!(error.contains(message), "{line}: {error}");
    }

    let error = run(&folder, "sql postgres --node 7", 2).stderr;
    assert!(!error.contains("possible values"), "{error}");
    let error = run(&folder, "sql snowflake postgres --node 1022", 2).stderr;
    assert!(follow(&folder, &error).contains("CREATE"));

    for scheme in ["", "snowflake"] {
        let error = run(&folder, &format!("range {scheme} --at 2026-03-01 10:00"), 2).stderr;
        assert!(error.contains("as in --at '2026-03-01 10:00 UTC'\n"), "{error}");
    }
    run_with(&folder, "range snowflake --at {}", "2026-03-01 10:00 UTC", 0);

    let error = run(&folder, "range snowflake --at now --epoch 2026-03-01 10:00", 2).stderr;
    assert!(error.contains("as in --epoch '2026-03-01 10:00 UTC'\n"), "{error}");
    run_with(&folder, "range snowflake --at now --epoch {}", "2026-03-01 10:00 UTC", 0);
}

#[test]
fn no_tip_leads_to_another_error() {
    let folder = tempdir().unwrap();
    let uuid = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";

    let error = run(&folder, &format!("convert {uuid} --to snowflake"), 2).stderr;
    assert!(error.contains("do not convert to snowflake") && !error.contains('`'), "{error}");

    for flag in ["--format", "--form"] {
        let error = run(&folder, &format!("generate uuid {flag} upper"), 2).stderr;
        assert!(error.contains("`idgen convert uuid uuid --upper`"), "{error}");
        let error = run(&folder, &format!("convert uuid uuid {uuid} {flag} upper"), 2).stderr;
        assert_eq!(follow(&folder, &error).trim(), uuid.to_uppercase());
    }

    assert!(!run(&folder, "generate --colour", 2).stderr.contains("-- --colour"));
    #[cfg(unix)]
    {
        let error = run(&folder, "torture --duration 5s", 2).stderr;
        assert!(error.contains("--seconds and --minutes") && !error.contains("-- --"), "{error}");
    }

    #[cfg(feature = "stores")]
    {
        follow(&folder, &run(&folder, "sequence create orders --start 1,000", 2).stderr);
        assert_eq!(run(&folder, "sequence next orders", 0).stdout, "1000\n");
    }
}
