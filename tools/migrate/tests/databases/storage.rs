//! On SQLite, the last gate finds new ids of the wrong storage class.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;

use crate::course::advance_to;
use crate::obstacles::closed;
use crate::trial::{PAIR, Trial};

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_printed_repair_turns_text_uuids_into_blobs() {
    let mut trial = Trial::of(Engine::Sqlite, PAIR, "p", Target::uuid()).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let uuids =
        "('01900000000070008001000000000001', 3), ('01900000-0000-7000-8001-000000000002', 4)";
    trial.run(&format!("INSERT INTO p (id_new, n) VALUES {uuids}")).await;
    trial.run("INSERT INTO a (id, p_new, x) SELECT n, id_new, n FROM p WHERE n > 2").await;

    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("2 rows of p.id_new, 2 rows of a.p_new"), "{reasons}");
    trial.run(reasons.split('`').nth(1).unwrap()).await;

    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("a JOIN p ON p.id_new = a.p_new AND n = x").await, 3);
    assert_eq!(trial.count("p WHERE id_new = x'01900000000070008001000000000002'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_snowflake_in_a_text_form_closes_the_last_gate() {
    let mut trial = Trial::new(Engine::Sqlite, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    trial.run("INSERT INTO p (id_new) VALUES ('0AbCdEfGh12')").await;

    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("not integer in 1 row of p.id_new"), "{reasons}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_history_column_with_new_uuids_is_not_unlinked() {
    let log = "CREATE TABLE log (new_p_id BLOB); INSERT INTO log VALUES (x'01900000000070008001000000000002')";
    let trial = Trial::of(Engine::Sqlite, &format!("{PAIR}; {log}"), "p", Target::uuid()).await;
    assert_eq!(trial.plan().await.findings, []);
}
