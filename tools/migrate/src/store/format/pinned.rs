//! Tests that stored plans keep their text, and that their steps keep their SQL.
//!
//! A release wrote the plans in `tests/pinned`, whose README says how to accept a change.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use super::tests::{property, with_property};
use super::{read, write};
use crate::course::work;
use crate::engine::Step;
use crate::schema::Plan;

const EXTENT_JSON: &str = r#"{"tables":1,"carriers":1,"indexes":1,"references":0}"#;
const REPAIRS_JSON: &str = r#"{"early":[{"RenameIndex":{"table":1,"from":"by_buyer","to":"orders_by_customer"}}],"late":[{"CreateForeignKey":{"table":1,"name":"orders_customer"}}],"replaces_triggers":true,"restored":[1],"unwatched":[1]}"#;

/// Returns the keys of the properties that a saved plan lacks, each with a typical text.
fn further_properties(plan: &str) -> Vec<(&'static str, &'static str)> {
    match plan {
        "mariadb-plain" => vec![
            ("mysql", ""),
            ("locked 1", ""),
            ("clustered 1", ""),
            ("virtual 1", ""),
            ("copies-unknown", ""),
            ("visible 1 customer_id_new", ""),
            ("added 1 customer_id_new", " COMMENT 'added'"),
            ("column-comment 1 customer_id", " COMMENT 'the buyer'"),
            ("lacks-blanks 1", ""),
            ("first-trigger 0", "first_of_the_app"),
            ("other-definer", ""),
            ("nearly-full", ""),
            ("lacks-view-rights", ""),
            ("dropped 1", ""),
            ("repairs", REPAIRS_JSON),
        ],
        "mariadb-widening" => {
            vec![("mysql", ""), ("exchanging", "")]
        }
        "postgres-plain" => vec![
            ("shape 1 orders_by_customer", "(\"customer_id_new\" DESC)"),
            ("replicated 0", ""),
            ("identity-index 0", ""),
            ("published 0", ""),
            ("subscribed 0", ""),
            ("not-valid 1 orders_customer", ""),
            ("time-inputs", r#"["name"]"#),
            ("wraps", ""),
            ("views", "next"),
            ("views-make-ids", ""),
            ("unstable-key 1", ""),
            ("dismissed imports.customer_id", ""),
            ("subject lost orders", ""),
            ("had-foreign-key 1 customer_id", ""),
            ("unplanned-rows", ""),
            ("adopting", EXTENT_JSON),
            ("repairs", REPAIRS_JSON),
        ],
        "postgres-partitioned" => {
            vec![("comment 1 orders_customer", "the buyer")]
        }
        "sqlite-plain" => {
            vec![("utf-16", ""), ("rowid-moved", "")]
        }
        _ => Vec::new(),
    }
}

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/pinned")
}

/// Returns the name and the stored text of each plan, sorted by name.
fn saved_plans() -> Vec<(String, String)> {
    let mut plans = Vec::new();
    for entry in fs::read_dir(folder()).unwrap() {
        let path = entry.unwrap().path();
        if let Some(name) = path.file_name().unwrap().to_str().unwrap().strip_suffix(".json") {
            plans.push((name.into(), fs::read_to_string(&path).unwrap().trim_end().into()));
        }
    }
    plans.sort();
    plans
}

/// Lists the steps of every phase and its rollback, and those of an unfinished adoption.
fn steps(plan: &Plan) -> Vec<(String, Vec<Step>)> {
    let mut all = Vec::new();
    for phase in plan.phases().skip(1) {
        let mut entering = plan.steps_into(phase).unwrap().concat();
        entering.extend(work(plan, phase).unwrap());
        all.push((format!("into {phase}"), entering));
        if phase.previous().is_some() {
            all.push((format!("out of {phase}"), plan.steps_out_of(phase).unwrap()));
        }
    }

    if let Some(repairs) = plan.progress.repairs.clone() {
        all.push(("repairs".into(), plan.steps_of(&[repairs.early, repairs.late].concat())));
    }
    if let Some(before) = plan.unfinished_adoption() {
        let adopting = plan.method().adoption_steps().unwrap();
        let lanes = plan.target.lanes().unwrap();
        let backlog = plan.backlog(before, &[]);
        let phase = crate::Phase::Constrained;
        let mut steps = adopting.expand(plan, &lanes, &backlog, phase).unwrap();
        steps.extend(adopting.constrain(plan, &lanes, &backlog, phase).unwrap());
        all.push(("adoption".into(), steps));
    }
    all
}

/// The text of `steps.txt`. Each step has a hash of its SQL. The statements repeat many lines, so
/// a line of SQL is shown only where it first occurs.
#[derive(Default)]
struct Listing {
    text: String,
    seen: BTreeSet<String>,
}

impl Listing {
    /// Adds the steps of a plan, apart from those that it shares with `unchanged`.
    fn add_plan(&mut self, plan: &Plan, unchanged: &[(String, Vec<Step>)]) {
        for (when, steps) in steps(plan) {
            let before = unchanged.iter().find(|(other, _)| *other == when);
            let before = before.map_or(&[][..], |(_, steps)| steps);
            if steps != before {
                writeln!(self.text, "== {when}: {} steps", steps.len()).unwrap();
                steps
                    .iter()
                    .filter(|step| !before.contains(step))
                    .for_each(|step| self.add_step(step));
            }
        }
    }

    fn add_step(&mut self, step: &Step) {
        let Step { title, tables, work, lock, sql, transaction, frame, guard, done, ruin, none } =
            step;
        let parts = serde_json::json!([
            tables,
            work,
            lock,
            transaction,
            sql,
            frame,
            guard,
            done,
            ruin,
            none
        ]);
        let hash = crate::fnv::hash(parts.to_string().as_bytes());
        writeln!(self.text, "-- {title} ({hash:016x})").unwrap();

        let queries = [guard, done, none].into_iter().flatten();
        let pairs = [frame, ruin].into_iter().flatten().flat_map(|(first, second)| [first, second]);
        for line in sql.iter().chain(queries).chain(pairs).flat_map(|statement| statement.lines()) {
            if self.seen.insert(line.into()) {
                writeln!(self.text, "{line}").unwrap();
            }
        }
    }

    /// Adds the key under which a property is stored, and the steps that the property changes.
    fn add_property(&mut self, plan: &Plan, key: &str, text: &str) {
        let changed = with_property(plan, key, text);
        assert_eq!(changed.unread, plan.unread, "{key}");
        assert_eq!(property(&changed, key).as_deref(), Some(text));
        assert_eq!(read(&write(&changed).unwrap()).unwrap(), changed);

        if changed != *plan {
            writeln!(self.text, "\n=== with property {key} = {}", serde_json::json!(text)).unwrap();
        }
        self.add_plan(&changed, &steps(plan));
    }
}

#[test]
fn reference_plans_are_written_back_unchanged() {
    let plans = saved_plans();
    assert!(!plans.is_empty());
    for (name, text) in plans {
        assert_eq!(write(&read(&text).unwrap()).unwrap(), text, "{name}");
    }
}

#[test]
fn reference_plans_keep_their_sql() {
    let mut listing = Listing::default();
    for (name, text) in saved_plans() {
        let plan = read(&text).unwrap();
        writeln!(listing.text, "\n==== {name}").unwrap();
        listing.add_plan(&plan, &[]);

        for (key, text) in further_properties(&name) {
            listing.add_property(&plan, key, text);
        }
    }

    let file = folder().join("steps.txt");
    if std::env::var_os("IDGEN_WRITE_PINNED").is_some() {
        fs::write(&file, &listing.text).unwrap();
    }
    let pinned = fs::read_to_string(&file).unwrap();
    for (number, (found, pinned)) in listing.text.lines().zip(pinned.lines()).enumerate() {
        assert_eq!(found, pinned, "line {} of {}", number + 1, file.display());
    }
    assert_eq!(listing.text.lines().count(), pinned.lines().count());
}
