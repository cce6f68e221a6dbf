//! Tests that stored plans keep their text, and that their steps keep their SQL.
//!
//! A release wrote the plans in `tests/pinned`, whose README says how to accept a change.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use super::format::{read, write};
use crate::course::work;
use crate::engine::Step;
use crate::engine::mariadb_keys::{
    ADDED_CLAUSES, CLUSTERED, COLUMN_COMMENT, COPIES_UNKNOWN, FIRST_TRIGGER, HAS_VIRTUAL,
    LACKS_BLANKS, OTHER_DEFINER, VISIBLE,
};
use crate::engine::postgres_keys::{
    FOREIGN_KEY_COMMENT, PUBLISHED, REPLICATED, SUBSCRIBED, TIME_INPUTS, UNSTABLE_KEY, WRAPS,
};
use crate::engine::sqlite_keys::UTF16;
use crate::schema::keys::{
    DISMISSED, EXCHANGING, HAD_FOREIGN_KEY, IDENTITY_INDEX, IS_MYSQL, LACKS_VIEW_RIGHTS,
    NEARLY_FULL, NEEDS_LOCK, NOT_VALID, OLD_IDS_DROPPED, ROWID_MOVED, SHAPE, SUBJECT,
    UNPLANNED_ROWS, VIEW_SCHEMA, VIEWS_MAKE_IDS,
};
use crate::schema::plan_properties::StoredProperty;
use crate::schema::{ADOPTING, Plan, REPAIRS};

const EXTENT_JSON: &str = r#"{"tables":1,"carriers":1,"indexes":1,"references":0}"#;
const REPAIRS_JSON: &str = r#"{"early":[{"RenameIndex":{"table":1,"from":"by_buyer","to":"orders_by_customer"}}],"late":[{"CreateForeignKey":{"table":1,"name":"orders_customer"}}],"replaces_triggers":true,"restored":[1],"unwatched":[1]}"#;

/// Returns the stored properties that a saved plan lacks, each with a typical text.
fn further_properties(plan: &str) -> Vec<StoredProperty> {
    match plan {
        "mariadb-plain" => vec![
            StoredProperty::new(IS_MYSQL, ""),
            StoredProperty::new(NEEDS_LOCK.of(1), ""),
            StoredProperty::new(CLUSTERED.of(1), ""),
            StoredProperty::new(HAS_VIRTUAL.of(1), ""),
            StoredProperty::new(COPIES_UNKNOWN, ""),
            StoredProperty::new(VISIBLE.of(1, "customer_id_new"), ""),
            StoredProperty::new(ADDED_CLAUSES.of(1, "customer_id_new"), " COMMENT 'added'"),
            StoredProperty::new(COLUMN_COMMENT.of(1, "customer_id"), " COMMENT 'the buyer'"),
            StoredProperty::new(LACKS_BLANKS.of(1), ""),
            StoredProperty::new(FIRST_TRIGGER.of(0), "first_of_the_app"),
            StoredProperty::new(OTHER_DEFINER, ""),
            StoredProperty::new(NEARLY_FULL, ""),
            StoredProperty::new(LACKS_VIEW_RIGHTS, ""),
            StoredProperty::new(OLD_IDS_DROPPED.of(1), ""),
            StoredProperty::new(REPAIRS, REPAIRS_JSON),
        ],
        "mariadb-widening" => {
            vec![StoredProperty::new(IS_MYSQL, ""), StoredProperty::new(EXCHANGING, "")]
        }
        "postgres-plain" => vec![
            StoredProperty::new(SHAPE.of(1, "orders_by_customer"), "(\"customer_id_new\" DESC)"),
            StoredProperty::new(REPLICATED.of(0), ""),
            StoredProperty::new(IDENTITY_INDEX.of(0), ""),
            StoredProperty::new(PUBLISHED.of(0), ""),
            StoredProperty::new(SUBSCRIBED.of(0), ""),
            StoredProperty::new(NOT_VALID.of(1, "orders_customer"), ""),
            StoredProperty::new(TIME_INPUTS, r#"["name"]"#),
            StoredProperty::new(WRAPS, ""),
            StoredProperty::new(VIEW_SCHEMA, "next"),
            StoredProperty::new(VIEWS_MAKE_IDS, ""),
            StoredProperty::new(UNSTABLE_KEY.of(1), ""),
            StoredProperty::new(DISMISSED.of("imports.customer_id"), ""),
            StoredProperty::new(SUBJECT.of("lost", "orders"), ""),
            StoredProperty::new(HAD_FOREIGN_KEY.of(1, "customer_id"), ""),
            StoredProperty::new(UNPLANNED_ROWS, ""),
            StoredProperty::new(ADOPTING, EXTENT_JSON),
            StoredProperty::new(REPAIRS, REPAIRS_JSON),
        ],
        "postgres-partitioned" => {
            vec![StoredProperty::new(FOREIGN_KEY_COMMENT.of(1, "orders_customer"), "the buyer")]
        }
        "sqlite-plain" => {
            vec![StoredProperty::new(UTF16, ""), StoredProperty::new(ROWID_MOVED, "")]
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

    if let Some(repairs) = plan.json_of(REPAIRS) {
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
    fn add_property(&mut self, plan: &Plan, property: &StoredProperty) {
        let mut changed = plan.clone();
        property.add_to(&mut changed);
        assert_eq!(read(&write(&changed).unwrap()).unwrap(), changed);

        let stored = serde_json::to_value(&changed.fingerprint).unwrap();
        for (key, value) in stored.as_object().unwrap() {
            if plan.fingerprint.get(key) != value.as_str() {
                writeln!(self.text, "\n=== with {key} = {value}").unwrap();
            }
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

        for property in further_properties(&name) {
            listing.add_property(&plan, &property);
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
