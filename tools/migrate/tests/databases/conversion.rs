//! On SQLite, a polymorphic TEXT reference must not change the ids of other tables.

use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;
use idgen_migrate::{Migration, Phase};

use crate::course::{advance_to, back_to_planned};
use crate::declared::{begin, plan};
use crate::obstacles::closed;
use crate::rehearsal::{rehearse, unplanned};
use crate::trial::{Trial, accepting};

const SCHEMA: &str = "CREATE TABLE p (id INTEGER PRIMARY KEY); INSERT INTO p VALUES (1), (2); \
    CREATE TABLE attachment (type TEXT, id TEXT); \
    INSERT INTO attachment VALUES ('p', '1'), ('milestone', '5'), ('milestone', 'beta')";

const ATTACH: &str = "INSERT INTO attachment (type, id) VALUES ('milestone', '1.10')";

fn links() -> Links {
    Links::default().polymorphic("attachment.id", "type", "p")
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_plan_stops_exactly_if_an_int_column_changes_the_value() {
    let values = "'5'|'-5'|'1.0'|'1.1'|'1.10'|'007'|'12e4567'|'+5'|'5 '|'0x10'|'01a2'|''|'1.0e+17'|\
        '9223372036854775807'|'9223372036854775808'|1.0|x'3037'|NULL";
    for sql_type in ["TEXT COLLATE RTRIM", ""] {
        let schema = SCHEMA.replace("id TEXT", &format!("id {sql_type}"));
        let mut trial = Trial::new(Engine::Sqlite, &schema).await;
        trial.run("CREATE TEMPORARY TABLE probe (original TEXT, copy INT)").await;

        for value in values.split('|') {
            trial.run(&format!("UPDATE attachment SET id = {value} WHERE type <> 'p'")).await;
            trial.run("DELETE FROM probe; INSERT INTO probe SELECT id, id FROM attachment").await;
            let changed =
                trial.count("probe WHERE CAST(original AS TEXT) <> CAST(copy AS TEXT)").await;

            let findings = plan(&mut trial, &links()).await.unwrap().findings;
            let stops = findings.iter().any(|finding| finding.name == "conversion");
            assert_eq!(stops, changed > 0, "{value} as {sql_type}: {findings:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_column_that_already_converts_its_values_gets_no_finding() {
    for sql_type in ["NUMERIC", "DECIMAL(20,0)", "REAL"] {
        let schema = SCHEMA.replace("id TEXT", &format!("id {sql_type}"));
        let mut trial = Trial::new(Engine::Sqlite, &schema).await;

        let findings = plan(&mut trial, &links()).await.unwrap().findings;
        let is_warned =
            findings.iter().any(|finding| finding.what.contains("becomes an INT column"));
        assert!(!is_warned, "{sql_type}: {findings:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_every_gate_stops_while_the_old_value_is_intact() {
    let mut trial = Trial::new(Engine::Sqlite, SCHEMA).await;
    let mut migration = begin(&mut trial, &links()).await;
    for phase in &Phase::ALL[1..] {
        trial.run(ATTACH).await;
        assert_eq!(trial.count("attachment WHERE id = '1.10'").await, 1, "{phase}");
        let checks = migration.check().await.unwrap();
        assert!(checks.iter().any(|check| check.name == "conversion" && !check.open), "{checks:?}");

        trial.run("DELETE FROM attachment WHERE id = '1.10'").await;
        advance_to(&mut migration, *phase).await;
    }
    assert_eq!(trial.count("attachment JOIN p USING (id_new)").await, 1);
    assert_eq!(trial.count("attachment WHERE id_new IN (5, 'beta')").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_early_advice_leads_to_the_end() {
    let mut trial = Trial::new(Engine::Sqlite, SCHEMA).await;
    let mut migration = begin(&mut trial, &links()).await;
    advance_to(&mut migration, Phase::Constrained).await;
    trial.run(ATTACH).await;
    let reasons = closed(&mut migration).await;
    assert!(
        reasons.contains("roll back") && reasons.contains("--text-reference attachment.id "),
        "{reasons}"
    );

    back_to_planned(&mut migration).await;
    migration.forget().await.unwrap();
    let mut migration = begin(&mut trial, &Links::default().dismiss("attachment.id")).await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("attachment WHERE id = '1.10'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_late_advice_leads_to_the_end() {
    for phase in [Phase::ReadingNew, Phase::OldWritesStopped] {
        let mut trial = Trial::new(Engine::Sqlite, SCHEMA).await;
        let mut migration = begin(&mut trial, &links()).await;
        advance_to(&mut migration, phase).await;
        trial.run(ATTACH).await;
        let reasons = closed(&mut migration).await;
        assert!(!reasons.contains("roll back"), "{reasons}");
        drop(migration);

        trial.run(reasons.split('`').nth(1).unwrap()).await;
        let options = accepting(&["conversion"]);
        let mut migration = Migration::open(&trial.database.address, "p", options).await.unwrap();
        advance_to(&mut migration, Phase::Contracted).await;
        assert_eq!(trial.count("attachment WHERE id_text IN ('1.10', '5', 'beta')").await, 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_rehearsal_compares_the_ids_of_other_tables_as_text() {
    let harmless = Trial::new(Engine::Sqlite, SCHEMA).await;
    let report = rehearse(&harmless, &links(), "").await;
    assert!(report.is_clean(), "{report:?}");

    let harmful = Trial::new(Engine::Sqlite, &format!("{SCHEMA}; {ATTACH}")).await;
    let report = rehearse(&harmful, &links(), "").await;
    assert!(unplanned(&report).concat().starts_with("contents of attachment.id:"), "{report:?}");
    assert_eq!(report.obstacles.len(), 1, "{report:?}");
}
