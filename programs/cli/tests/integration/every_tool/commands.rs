//! The subcommands that make or read ids.

use std::fs;

use idgen::Scheme;
use idgen::layout::Kind;
use idgen::lease::Realm;
use idgen::text::Form;
use serde_json::Value;

use super::trial::{Outcome, Trial, on_one_line, parsed, time_of};
use crate::migrate::database::Database;
use crate::program::Run;

/// Also checks `idgen node`, which shows the record of that run.
pub(super) fn generate(trial: &Trial) -> Outcome {
    let made = trial.run(&format!("generate -n 5000 {}{}", trial.flag(), trial.value_flags()))?;
    let words = parsed(&trial.scheme, &made);
    assert_eq!(words.len(), 5_000);
    trial.assert_new(&trial.scheme, &words);
    if trial.listed.is_leased() {
        let records = trial.json(&format!("node list {}", trial.flag()))?;
        assert_eq!(records[0]["node"], trial.node, "{records}");
    }
    Ok(())
}

/// Spells out the layout, the epoch and the tick. The bits of a built-in scheme must lead to its
/// namespace, because two namespaces would grant one node id twice.
pub(super) fn generate_by_flags(trial: &Trial) -> Outcome {
    let Scheme { layout, timebase, .. } = trial.scheme;
    let time = timebase.map(|base| format!(" --epoch {} --tick {:?}", base.epoch(), base.tick()));
    let flags = format!("--layout {layout}{}{}", time.unwrap_or_default(), trial.value_flags());
    let made = trial.run(&format!("generate -n 100 --form hex {flags}"))?;
    let scheme = Scheme { text: Form::Hex, ..trial.scheme };
    trial.assert_new(&scheme, &parsed(&scheme, &made));

    let built_in = idgen::catalog().iter().map(|entry| Realm::of(entry.scheme));
    let same: Vec<_> = built_in.filter(|it| it.has_same_ids(&Realm::of(scheme))).collect();
    if trial.listed.is_leased() && !same.is_empty() {
        let folders = fs::read_dir(trial.machine.folder()).unwrap();
        let used: Vec<_> =
            folders.map(|it| it.unwrap().file_name()).filter(|it| it != "machine.id").collect();
        assert!(same.iter().any(|it| used == [it.namespace().as_str()]), "namespaces {used:?}");
    }
    Ok(())
}

pub(super) fn generate_at_a_time(trial: &Trial) -> Outcome {
    let time = "2025-03-01T12:00:00Z";
    let made = trial.run(&format!("generate --at {time} {}", trial.flag()))?;
    assert_eq!(time_of(&trial.scheme, parsed(&trial.scheme, &made)[0]), time);
    Ok(())
}

pub(super) fn name(trial: &Trial) -> Outcome {
    let made = trial.run(&format!("name {} --namespace dns a b a", trial.listed.name()))?;
    let words = parsed(&trial.scheme, &made);
    assert!(words[0] != words[1] && words[0] == words[2], "{made}");
    Ok(())
}

pub(super) fn schemes(trial: &Trial) -> Outcome {
    let shown = trial.json(&format!("schemes {}", trial.listed.name()))?;
    assert_eq!(shown["layout"], trial.scheme.layout.to_string());
    Ok(())
}

pub(super) fn validate(trial: &Trial) -> Outcome {
    let file = trial.write("valid.toml", &trial.listed.configuration());
    let output = trial.machine.command(&format!("validate {file}")).run();
    let shown = output.text();
    if output.succeeded() { Ok(()) } else { Err(on_one_line(&shown)) }
}

pub(super) fn inspect(trial: &Trial) -> Outcome {
    let word = trial.known_id();
    let shown = trial.json(&format!("inspect {} {}", trial.known_text(), trial.flag()))?;
    assert_eq!(shown["time"], time_of(&trial.scheme, word));
    for (field, value) in trial.scheme.fields(word) {
        let found = shown["fields"][field.name().as_str()].to_string();
        assert_eq!(found.trim_matches('"'), value.to_string(), "{field} in {shown}");
    }
    Ok(())
}

/// Also checks the page, which says what the scheme calls a node.
pub(super) fn verify(trial: &Trial) -> Outcome {
    let layout = &trial.scheme.layout;
    let file = trial.write("ids.txt", &format!("{}\n", trial.known_text()));
    let page = trial.path("page.html");
    let report = trial.json(&format!("verify {file} --html {page} {}", trial.flag()))?;
    assert_eq!(report["distinct"], 1, "{report}");
    assert_eq!(report["span"]["from"].as_str(), time_of(&trial.scheme, trial.known_id()).as_str());
    if trial.listed.is_leased() && layout.node_bits() > 0 {
        assert_eq!(report["nodes"][0]["node"], trial.node, "{report}");
        let is_shard = layout.fields().iter().any(|field| field.kind() == Kind::Shard);
        let origin = format!("The ids come from 1 {}.", if is_shard { "shard" } else { "node" });
        assert!(trial.read("page.html").contains(&origin), "the page lacks {origin:?}");
    }
    Ok(())
}

pub(super) fn convert(trial: &Trial) -> Outcome {
    let id = trial.known_text();
    let line = match trial.listed.entry {
        Some(_) => format!("convert {} decimal {id}", trial.listed.name()),
        None => format!("convert custom decimal {id} {}", trial.flag()),
    };
    assert_eq!(trial.run(&line)?.trim(), trial.known_id().to_string());
    Ok(())
}

pub(super) fn public(trial: &Trial) -> Outcome {
    let run = |action: &str, text: &str| {
        let mut command =
            trial.machine.command(&format!("public {action} order {text} {}", trial.flag()));
        let output = command.env("IDGEN_PUBLIC_KEYS", "5eed".repeat(16)).run();
        if output.succeeded() {
            Ok(on_one_line(&output.stdout))
        } else {
            Err(on_one_line(&output.stderr))
        }
    };
    let id = trial.known_text();
    assert_eq!(run("decode", &run("encode", &id)?)?, id);
    Ok(())
}

pub(super) fn range(trial: &Trial) -> Outcome {
    let word = trial.known_id();
    let time = time_of(&trial.scheme, word);
    let at = time.as_str().unwrap_or("2025-03-01");
    let shown = trial.json(&format!("range --at {at} {}", trial.flag()))?;
    let id = |end: &Value| trial.scheme.parse(end["id"].as_str().unwrap()).unwrap();
    assert!((id(&shown["first"])..=id(&shown["last"])).contains(&word), "{shown}");
    assert_eq!([&shown["first"]["time"], &shown["last"]["time"]], [&time; 2]);
    Ok(())
}

/// The tests in `sql.rs` and `sql_times.rs` run such scripts in the databases.
pub(super) fn sql(trial: &Trial) -> Outcome {
    let has_node = trial.scheme.layout.node_bits() > 0;
    let node =
        if has_node { format!(" --node {} --never-leased", trial.node) } else { String::new() };
    assert_defines_function(trial, &trial.run(&format!("sql {}{node}", trial.flag()))?, "");
    Ok(())
}

pub(super) fn sql_times(trial: &Trial) -> Outcome {
    assert_defines_function(trial, &trial.run(&format!("sql --times {}", trial.flag()))?, "_time");
    Ok(())
}

pub(super) fn migrate(trial: &Trial) -> Outcome {
    let database = Database::with("CREATE TABLE orders (id INTEGER PRIMARY KEY)");
    let address = super::trial::argument(&database.address);
    let name = trial.listed.name();
    let has_own_nodes = idgen::lease::choice::database_nodes(&trial.scheme.layout).is_some();
    let declaration = if has_own_nodes { "" } else { " --never-leased" };
    let plan =
        trial.run(&format!("migrate plan orders --to {name} --database {address}{declaration}"))?;
    assert!(plan.contains(name), "{plan}");
    Ok(())
}

pub(super) fn migrate_from(trial: &Trial) -> Outcome {
    let key = if trial.scheme.layout.width() > 64 { "TEXT" } else { "INTEGER" };
    let database = Database::with(&format!("CREATE TABLE orders (id {key} PRIMARY KEY)"));
    let address = super::trial::argument(&database.address);
    let name = trial.listed.name();
    let to = if name == "uuid-v7" { "snowflake" } else { "uuid-v7" };
    let plan =
        trial.run(&format!("migrate plan orders --from {name} --to {to} --database {address}"))?;
    assert!(plan.contains(name), "{plan}");
    Ok(())
}

pub(super) fn bench(trial: &Trial) -> Outcome {
    let figures = trial.json(&format!("bench --quick {}", trial.flag()))?;
    assert!(figures["schemes"][0]["one_ns"].as_f64() > Some(0.0), "{figures}");
    Ok(())
}

/// On a busy machine, a short run may end before its first id. It then runs again for longer.
pub(super) fn torture(trial: &Trial) -> Outcome {
    let has_made_ids = |seconds| {
        let line = format!("torture --seconds {seconds} --processes 2 --json {}", trial.flag());
        let output = trial.machine.command(&line).run();
        let Ok(report) = serde_json::from_str::<Value>(&output.stdout) else {
            return Err(on_one_line(&output.stderr));
        };
        let is_idle = report["found"]["ids"] == 0;
        assert_eq!(output.code, i32::from(is_idle), "{report}");
        Ok(!is_idle)
    };
    for seconds in [1, 8, 64] {
        if has_made_ids(seconds)? {
            return Ok(());
        }
    }
    panic!("no run has made an id");
}

#[track_caller]
fn assert_defines_function(trial: &Trial, script: &str, ending: &str) {
    let function = format!("idgen_{}{ending}", trial.listed.name().replace('-', "_"));
    assert!(script.contains(&function), "the script lacks {function}");
}
