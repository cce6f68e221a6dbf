//! Tests the conversion between a plan and its stored form.

use super::*;
use crate::Phase;
use crate::check::{
    COLUMN_ORDER, DEFERRED_KEY, LOST, ON_UPDATE, ORM, OVERLAP, REUSE, ROWID, SHARED_IDS, TYPES,
    UNLINKED,
};
use crate::object::Object;
use crate::schema::{Declared, Question, example};

/// Returns what `plan` is read as once its stored form has a further property.
pub(super) fn with_property(plan: &Plan, key: &str, text: &str) -> Plan {
    let mut stored = StoredPlan::of(plan).unwrap();
    stored.fingerprint.insert(format!("{PROPERTY}{key}"), text.into());
    stored.into_plan().unwrap()
}

/// Returns the text of a property in the stored form of `plan`.
pub(super) fn property(plan: &Plan, key: &str) -> Option<String> {
    StoredPlan::of(plan).unwrap().fingerprint.remove(&format!("{PROPERTY}{key}"))
}

fn format(plan: &Plan) -> Option<u32> {
    parsed::<Header>(&write(plan).unwrap()).unwrap().format
}

fn on(engine: Engine) -> Plan {
    Plan { engine, ..example() }
}

#[test]
fn declared_references_and_widenings_need_the_second_format() {
    let mut plan = example();
    assert_eq!(parsed::<Plan>(&write(&plan).unwrap()).unwrap(), plan);

    plan.details.tables[1].columns["customer_id"].declared = Some(Declared::default());
    let text = write(&plan).unwrap();
    assert_eq!(read(&text).unwrap(), plan);
    let refused = parsed::<Plan>(&text).unwrap_err().to_string();
    assert!(refused.contains("needs a later idgen"), "{refused}");

    assert_eq!(format(&with_property(&example(), "declared 1 customer_id", "{")), Some(2));
    assert_eq!(format(&Plan { target: Target::bigint(), ..example() }), Some(2));
    let later = read(r#"{"format":4}"#).unwrap_err().to_string();
    assert!(later.contains("format 4"), "{later}");
}

#[test]
fn a_mark_needs_the_third_format() {
    let mut plan = example();
    plan.details.tables[0].indexes["customers_pkey"].mark = Some("_new2".into());
    assert_eq!(format(&plan), Some(3));
    assert_eq!(read(&write(&plan).unwrap()).unwrap().mark(0, "customers_pkey"), "_new2");
}

#[test]
fn what_a_command_derives_is_not_stored() {
    let mut plan = example();
    plan.derived.schema_digest = Some("1".into());
    plan.derived.trigger_digest = Some("2".into());
    plan.derived.twin_names.insert("customers_pkey".into(), "other".into());
    plan.derived.kept_names.insert("customers_pkey".into(), "other".into());
    plan.derived.drift.gone.push("orders".into());

    plan.indexes.push(Index { name: "variant".into(), ..plan.indexes[0].clone() });
    plan.derived.variants.insert((0, "variant".into()));
    plan.details.tables[0].indexes["variant"].shape = Some("(id_new DESC)".into());

    assert_eq!(write(&plan).unwrap(), write(&example()).unwrap());
}

#[test]
fn an_unknown_property_is_written_back() {
    for key in ["of a later release", "subject later-check words"] {
        let plan = with_property(&example(), key, "7");
        plan.check_intact().unwrap();
        assert_eq!(property(&plan, key).as_deref(), Some("7"));
    }
}

/// Each property that is stored as JSON, with a text that a release has stored.
const JSON: &[(Engine, &str, &str)] = &[
    (Engine::Sqlite, "used-until", "1735689607355"),
    (Engine::Sqlite, "role notes.owner_id", r#""no-ids""#),
    (Engine::Sqlite, "role notes.owner_id:kind=a b", r#""text-reference""#),
    (Engine::Sqlite, "role history.id", r#""old-ids""#),
    (Engine::Sqlite, "adopting", r#"{"tables":1,"carriers":2,"indexes":3,"references":4}"#),
    (
        Engine::Sqlite,
        "repairs",
        concat!(
            r#"{"early":[{"RenameIndex":{"table":1,"from":"a","to":"b"}},"#,
            r#"{"DropIndex":{"table":1,"name":"a"}},"#,
            r#"{"RenameForeignKey":{"table":1,"from":"a","to":"b"}},"#,
            r#"{"DropForeignKey":{"table":1,"name":"a"}}],"#,
            r#""late":[{"CreateIndex":{"table":1,"name":"a"}},"#,
            r#"{"CreateForeignKey":{"table":1,"name":"a"}},"#,
            r#"{"ValidateForeignKey":{"table":1,"name":"a"}},"#,
            r#"{"SetNullable":{"carrier":1,"column":"a"}},"#,
            r#"{"CopySetting":{"carrier":1,"setting":"Comment","value":"a"}}],"#,
            r#""replaces_triggers":true,"restored":[1],"unwatched":[2]}"#,
        ),
    ),
    (
        Engine::Sqlite,
        "declared 1 customer_id",
        concat!(
            r#"{"when":[{"name":"owner_type","sql_type":"text","base":null,"kind":"text","#,
            r#""nullable":true,"default":null},["Post"]],"zero":false}"#,
        ),
    ),
    (
        Engine::Postgres,
        "settings 0 id",
        concat!(
            r#"[["Comment","the key"],["StatisticsTarget","500"],[{"Option":"n_distinct"},"-1"],"#,
            r#"[{"Privilege":{"privilege":"SELECT","grantee":"app"}},""]]"#,
        ),
    ),
    (Engine::Postgres, "narrow-sequence", r#"["public.customers_id_seq",1,2147483647]"#),
    (Engine::Postgres, "time-inputs", r#"["name"]"#),
    (
        Engine::Postgres,
        "checks 0",
        r#"[{"name":"a","sql":"CHECK (id_new <> parent_new)","is_valid":true,"comment":"b"}]"#,
    ),
    (
        Engine::Postgres,
        "recreated",
        concat!(
            r#"[{"what":"view v","digest":"1","drop":"DROP VIEW v","create":["a"],"trial":"b","#,
            r#""obstacle":"c","view":[{"schema":"public","name":"v","rows":0,"bytes":0,"key":[],"#,
            r#""rewritten":false,"touched":[]},["id"]],"has_rows":false,"extended":["d"],"#,
            r#""warning":"e","awaits_extension":false}]"#,
        ),
    ),
    (Engine::MariaDb, "checks 0", r#"[{"name":"a","sql":"`id` <> `parent`","is_plain":true}]"#),
    (
        Engine::MariaDb,
        "originals",
        concat!(
            r#"{"tables":[{"definition":"a","widened":["`id` bigint"],"columns":["id"]}],"#,
            r#""keys":[{"table":"orders","name":"b","columns":["customer_id"],"to":"customers","#,
            r#""to_columns":["id"],"on_delete":"CASCADE","on_update":"","index":"c","is_kept":true}]}"#,
        ),
    ),
];

/// The other properties that `pinned.rs` does not add to a plan.
const TEXTS: &[(Engine, &str, &str)] = &[
    (Engine::Sqlite, "created-zone", "+09:00"),
    (Engine::Sqlite, "whole-definitions", ""),
    (Engine::Sqlite, "keeps-old-keys", ""),
    (Engine::Postgres, "partitioned 1", "{16384}"),
    (Engine::Postgres, "mark 0 customers_pkey", "_new2"),
    (Engine::MariaDb, "random-bytes", ""),
    (Engine::MariaDb, "snapshot-isolation", ""),
    (Engine::MariaDb, "first-trigger 0", ""),
];

#[test]
fn reference_properties_are_read_and_written_back() {
    for &(engine, key, text) in JSON.iter().chain(TEXTS) {
        let plan = with_property(&on(engine), key, text);
        assert_eq!(plan.unread, example().unread, "{key}");
        assert_eq!(property(&plan, key).as_deref(), Some(text));
    }
}

#[test]
fn a_damaged_property_is_reported_by_its_name_and_written_back() {
    for &(engine, key, _) in JSON {
        let plan = with_property(&on(engine), key, "{");
        let error = plan.check_intact().unwrap_err().to_string();
        assert!(error.contains(&format!("'{key}' is damaged")), "{error}");
        assert_eq!(read(&write(&plan).unwrap()).unwrap(), plan);
    }
}

#[test]
fn a_damaged_property_stops_only_the_rollbacks_that_need_it() {
    let all = &Phase::ALL[..];
    for (key, stopped) in [
        ("adopting", all),
        ("declared 1 customer_id", &[Phase::Constrained, Phase::Swapped]),
        ("role notes.owner_id", &[Phase::Expanded]),
        ("narrow-sequence", &[Phase::Expanded]),
        ("used-until", &[]),
        ("checks 0", &[]),
    ] {
        let plan = with_property(&example(), key, "{");
        let refused = all.iter().filter(|from| plan.check_intact_for_rollback(**from).is_err());
        assert!(refused.eq(stopped), "{key}");
    }
}

/// Each kind of acceptance, with its words in the key that is written for it.
fn acceptances() -> Vec<(&'static str, Object, &'static str)> {
    let name = String::from;
    vec![
        (UNLINKED, Object::Column(name("'visits.owner:kind=a b'")), "'visits.owner:kind=a b'"),
        (TYPES, Object::Column(name("public.notes.owner")), "public.notes.owner"),
        (
            ON_UPDATE,
            Object::Trigger { name: name("trigger touch"), table: name("orders") },
            "trigger touch of orders",
        ),
        (
            ON_UPDATE,
            Object::Trigger { name: name("rule bill of sale"), table: name("bill of lading") },
            "rule bill of sale of bill of lading",
        ),
        (LOST, Object::Described(name("constraint c on table t")), "constraint c on table t"),
        (LOST, Object::OfPartition(name("index i")), "index i (which only a partition has)"),
        (
            LOST,
            Object::StoredRows { table: name("orders"), column: name("column c of table t") },
            "a field of the rows of orders in column c of table t",
        ),
        (LOST, Object::SearchIndex(name("search")), "the full-text index search"),
        (LOST, Object::Index { name: name("i"), table: name("t") }, "index i of t"),
        (LOST, Object::ForeignKey { name: name("k"), table: name("t") }, "foreign key k of t"),
        (
            ORM,
            Object::Migration,
            "the database belongs to a Rails app, which would use the new columns by itself and can \
             then lose updates",
        ),
        (ORM, Object::Column(name("log.object_id")), "log.object_id gets 64-bit ids"),
        (
            ROWID,
            Object::Key { column: name("id"), table: name("p") },
            "from the phase swapped on, id of p is not the rowid, so last_insert_rowid() can name \
             another row, and AFTER INSERT triggers see a generated NEW.id as NULL, both without an error",
        ),
        (ROWID, Object::Migration, "a reference is the rowid of its table"),
        (DEFERRED_KEY, Object::Migration, "a foreign key is deferred"),
        (COLUMN_ORDER, Object::Migration, "the id columns move to the end of their tables"),
        (SHARED_IDS, Object::Migration, "rows of two tables can get the same id"),
        (OVERLAP, Object::Migration, "an old link can show the wrong row"),
        (
            REUSE,
            Object::Attempt { table: name("p"), time: name("2025-01-01T00:00:07Z") },
            "a migration of p was rolled back at about 2025-01-01T00:00:07Z, and the backfill could \
             give its ids to other rows",
        ),
    ]
}

#[test]
fn reference_acceptances_keep_their_keys_whatever_their_findings_say() {
    for (check, object, words) in acceptances() {
        let key = format!("subject {check} {words}");
        let reworded = Question::new(check, object.clone(), "other words: other advice");
        assert!(!example().is_answered(&reworded));
        assert!(with_property(&example(), &key, "").is_answered(&reworded), "{key}");

        let mut plan = example();
        plan.accept(check, object);
        assert_eq!(property(&plan, &key).as_deref(), Some(""), "{key}");
    }
}

#[test]
fn a_key_with_advice_is_read_and_stays_for_its_release() {
    let rows = Object::StoredRows { table: "orders".into(), column: "column c of table t".into() };
    for (object, words) in [
        (
            &rows,
            "a field of the rows of orders in column c of table t (`ALTER TABLE t ALTER c TYPE jsonb \
             USING to_jsonb(c)` keeps it)",
        ),
        (
            &rows,
            "a field of the rows of orders in column c of table t (REFRESH restores it after the last phase)",
        ),
        (
            &Object::SearchIndex("search".into()),
            "the full-text index search holds the old ids in id of customers, and does not follow the \
             migration; its searches can fail from the last phase on, so after `idgen migrate rename`, \
             run: INSERT INTO search (search) VALUES ('rebuild')",
        ),
    ] {
        let key = format!("subject lost {words}");
        let plan = with_property(&example(), &key, "");
        assert_eq!(plan.declarations.accepted, [(LOST, object.clone())].into());
        assert!(property(&plan, &key).is_some());
    }
}

#[test]
fn an_acceptance_that_only_a_finding_records_gets_a_key() {
    let index = Object::Index { name: "i".into(), table: "t".into() };
    let trigger = Object::Trigger { name: "trigger touch".into(), table: "t".into() };
    let constraint = Object::Described("constraint c on table t".into());
    let column = Object::Column("visits.owner".into());
    for (check, object, what) in [
        (
            LOST,
            &index,
            "index i of t is deferrable, which its copy on the new ids would not preserve",
        ),
        (
            LOST,
            &index,
            "index i of t has a collation, which its copy on the new ids would not preserve",
        ),
        (
            LOST,
            &index,
            "index i of t is in descending order, but its copy on the new ids would be ascending",
        ),
        (
            LOST,
            &Object::ForeignKey { name: "k".into(), table: "t".into() },
            "k of t refers to people through a column that is dropped with the old ids",
        ),
        (LOST, &constraint, "constraint c on table t goes with the old ids, and has no twin"),
        (
            LOST,
            &constraint,
            "constraint c on table t is dropped with the old ids and is not recreated on the new ids",
        ),
        (ON_UPDATE, &trigger, "trigger touch of t fires for every row that the backfill fills: …"),
        (ON_UPDATE, &trigger, "trigger touch of t has a WHEN clause, which decides whether it …"),
        (UNLINKED, &column, "visits.owner holds ids of customers (1 of 1 sampled): …"),
        (UNLINKED, &column, "visits.owner could not be read: …"),
    ] {
        let released = Plan { findings: vec![Finding::stop(check, what)], ..example() };
        let mut plan = read(&write(&released).unwrap()).unwrap();
        plan.findings[0].what = "other words".into();

        let plan = read(&write(&plan).unwrap()).unwrap();
        assert_eq!(plan.declarations.accepted, [(check, object.clone())].into(), "{what}");
    }
}
