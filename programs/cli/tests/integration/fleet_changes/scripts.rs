//! Runs the same script with a released command and with this one, each on a store of its own.
//!
//! Each line must end with the same exit code, and print every key of JSON that the release printed.

use std::collections::BTreeSet;
use std::thread;

use idgen_migrate::Phase;
use idgen_rig::Redis;
use serde_json::{Deserializer, Value};

use super::machine::Machine;
use super::released::released;
use crate::migrate::database::{Database, on_server};
use crate::program::Run;

/// A script that is running, and what it has seen.
struct Script {
    machine: Machine,
    variable: Option<(&'static str, String)>,
    outcomes: Vec<Outcome>,
}

#[derive(Debug)]
struct Outcome {
    line: String,
    code: i32,
    keys: BTreeSet<String>,
    errors: String,
}

impl Script {
    /// Runs command lines that are separated by `; `.
    fn run(&mut self, lines: &str) {
        for line in lines.split("; ") {
            let output = self.machine.command(line).envs(self.variable.clone()).run();
            let values = Deserializer::from_str(&output.stdout).into_iter().map_while(Result::ok);
            self.outcomes.push(Outcome {
                line: line.into(),
                code: output.code,
                keys: values.flat_map(|value| keys("", &value)).collect(),
                errors: output.stderr,
            });
        }
    }

    #[track_caller]
    fn assert_success(&self) {
        let last = self.outcomes.last().unwrap();
        assert_eq!(last.code, 0, "{last:?}");
    }
}

/// The path of each key, such as `.checks[].name`.
fn keys(path: &str, value: &Value) -> Vec<String> {
    let below = |(key, value)| {
        let path = format!("{path}.{key}");
        keys(&path, value).into_iter().chain([path])
    };
    match value {
        Value::Object(fields) => fields.iter().flat_map(below).collect(),
        Value::Array(items) => items.iter().flat_map(|it| keys(&format!("{path}[]"), it)).collect(),
        _ => Vec::new(),
    }
}

fn compare(steps: impl Fn(&mut Script) + Sync) {
    let run = |machine| {
        let mut script = Script { machine, variable: None, outcomes: Vec::new() };
        steps(&mut script);
        script.assert_success();
        script.outcomes
    };
    let [old, new] = thread::scope(|scope| {
        [released(), Machine::new()].map(|it| scope.spawn(|| run(it))).map(|it| it.join().unwrap())
    });
    assert!(old.iter().any(|outcome| !outcome.keys.is_empty()), "no line printed JSON");
    for (old, new) in old.iter().zip(&new) {
        assert!(!old.errors.contains("--help"), "the script has a mistake: {old:?}");
        assert_eq!(old.code, new.code, "{}: {}; now: {}", new.line, old.errors, new.errors);
        let lost: Vec<_> = old.keys.difference(&new.keys).collect();
        assert!(lost.is_empty(), "{} no longer prints {lost:?}", new.line);
    }
}

const LOOK: &str = "sequence list --json; sequence show orders --json; sequence show other --json; \
    node list --json";

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn on_one_machine() {
    compare(|script| {
        script.run("schemes --json; generate -n 2 --node 3 --json; generate ulid --json");
        script.run("node show 3 --json; node release 3 --yes --json; range snowflake --at 2025-01-01 --json");
        script.run(
            "inspect 854337132158910467 --json; inspect ?; name uuid-v5 --namespace dns a --json",
        );
        script.run("sequence create orders; sequence create orders; sequence next orders -n 4");
        script.run(LOOK);
        script.variable = Some(("IDGEN_STORE", script.machine.sqlite("store")));
        script.run("sequence create orders --first 6");
    });
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn after_restarts_of_redis() {
    compare(|script| {
        let mut redis = Redis::start();
        script.variable = Some(("IDGEN_STORE", redis.address()));
        script.run("store init; generate --json; sequence create orders");
        for line in [
            "sequence set orders 2",
            "sequence resume --nothing-was-lost",
            "sequence confirm --none-missing",
        ] {
            redis.send("SAVE");
            redis.restart();
            script.run(&format!("sequence next orders; {LOOK}"));
            script.run(line);
            script.assert_success();
            script.run(&format!("sequence next orders; {LOOK}"));
        }
        redis.send("FLUSHALL");
        script.run(&format!("sequence next orders; sequence create orders; {LOOK}"));
        script
            .run("sequence set orders 900; sequence confirm --none-missing; sequence create other");
    });
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn in_each_phase_of_a_migration() {
    let rows = (1..=50).map(|n| format!("({n}, {n})")).collect::<Vec<_>>().join(", ");
    for (server, key) in [
        (Some("IDGEN_TEST_POSTGRES"), "SERIAL"),
        (Some("IDGEN_TEST_MYSQL"), "INT AUTO_INCREMENT"),
        (None, "INTEGER"),
    ] {
        compare(|script| {
            let database = server.map_or_else(|| Database::with("SELECT 1"), on_server);
            database.run(&format!(
                "CREATE TABLE acc (id {key} PRIMARY KEY, n INT); INSERT INTO acc VALUES {rows}; \
                 CREATE TABLE o (id INT PRIMARY KEY, acc_id INT, FOREIGN KEY (acc_id) REFERENCES acc (id)); \
                 INSERT INTO o VALUES (71, 1)"
            ));
            if server == Some("IDGEN_TEST_POSTGRES") {
                // A plan has a key for each column with settings.
                database.run("COMMENT ON COLUMN acc.id IS 'a'; COMMENT ON COLUMN o.acc_id IS 'b'");
            }
            script.variable = Some(("IDGEN_DATABASE", database.address.clone()));
            script.run("migrate start acc --to snowflake --json");
            let advance = "migrate advance acc --json --yes --quiet 0s --accept shadow";
            for phase in &Phase::ALL[1..] {
                script.run(advance);
                script.assert_success();
                script.run(
                    "migrate status --json; migrate status acc --json; migrate verify acc --json",
                );
                // The gate of `dual-write` opens by the clock, so its check has no certain result.
                if *phase != Phase::Expanded {
                    script.run("migrate check acc --json");
                }
                script.run("migrate advance acc --dry-run; migrate rollback acc --dry-run");
            }
            script.run("migrate forget acc");
        });
    }
}
