//! Tests writing a child row before its parent row, where the child's reference is NOT NULL. The
//! triggers must fill in the child's missing id once the parent exists, and refuse the child if the
//! parent never appears. The tests cover every phase, both when advancing and when rolling back.

use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Phase};

use crate::course::advance_to;
use crate::references::{begun, mismatched, quick_options};
use crate::server::{Database, run};

/// Creates three tables: customers with a boss, orders, and order lines. Deferred foreign keys
/// allow writing a line before its order, and an order before its customer.
async fn shop(kind: &str) -> Database {
    let database = Database::new(Engine::Postgres).await;
    let mut session = database.session().await;
    for sql in [
        format!(
            "CREATE TABLE c (id {kind} NOT NULL, boss {kind} NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id), \
             CONSTRAINT c_boss FOREIGN KEY (boss) REFERENCES c (id))"
        ),
        format!(
            "CREATE TABLE o (c_id {kind} NOT NULL, n INTEGER NOT NULL, CONSTRAINT o_pkey PRIMARY KEY (c_id, n), \
             CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id) DEFERRABLE INITIALLY DEFERRED)"
        ),
        format!(
            "CREATE TABLE l (c_id {kind} NOT NULL, n INTEGER NOT NULL, line INTEGER NOT NULL, \
             CONSTRAINT l_pkey PRIMARY KEY (c_id, n, line), \
             CONSTRAINT l_o FOREIGN KEY (c_id, n) REFERENCES o (c_id, n) DEFERRABLE INITIALLY DEFERRED)"
        ),
        format!("INSERT INTO c VALUES ('{0}', '{0}'), ('{1}', '{0}')", old(kind, 1), old(kind, 2)),
        format!("INSERT INTO o VALUES ('{}', 1)", old(kind, 1)),
    ] {
        run(&mut session, &sql).await;
    }
    database
}

/// The old id with this number.
fn old(kind: &str, number: u64) -> String {
    if kind.contains("int") {
        return number.to_string();
    }
    format!("00000000-0000-4000-8000-{number:012}")
}

/// A new id as an app makes it.
fn new(number: u64) -> u64 {
    (1 << 62) + number
}

/// Given a customer's number, returns the SQL values of that customer's ids.
type Naming<'a> = dyn Fn(u64) -> String + 'a;

/// Writes child rows before their parents, in every way that an app may use in this phase.
///
/// First, one transaction writes order lines, then their orders, and then their two customers.
/// Second, one statement writes a customer and then that customer's boss.
async fn write_children_first(session: &mut Session, kind: &str, phase: Phase, number: u64) {
    let (one, other) = (number, number + 1);
    let by_old = |n: u64| format!("'{}'", old(kind, n));
    let by_new = |n: u64| new(n).to_string();
    let both = |n: u64| format!("{}, {}", by_old(n), by_new(n));
    // An app can write ids in three ways, depending on the phase:
    //
    // - Old ids alone, as old app versions do: before `OldWritesStopped`.
    // - Both ids, as new app versions do: from `Constrained` until just before `OldWritesStopped`.
    // - New ids alone: in `OldWritesStopped`.
    let mut ways: Vec<(&str, &str, &Naming<'_>, &Naming<'_>)> = Vec::new();
    if phase < Phase::OldWritesStopped {
        ways.push(("id, boss", "c_id", &by_old, &by_old));
    }
    if (Phase::Constrained..Phase::OldWritesStopped).contains(&phase) {
        ways.push(("id, id_new, boss, boss_new", "c_id, c_id_new", &both, &both));
        ways.push(("id, id_new, boss, boss_new", "c_id_new", &both, &by_new));
        ways.push(("id, id_new, boss, boss_new", "c_id", &both, &by_old));
    }
    if phase == Phase::OldWritesStopped {
        ways.push(("id_new, boss_new", "c_id_new", &by_new, &by_new));
    }
    for (turn, (of_customer, of_child, customer, child)) in ways.into_iter().enumerate() {
        let turn = 10 * u64::try_from(turn).unwrap();
        let (one, other) = (one + turn, other + turn);
        let mut sql = vec![
            "BEGIN".to_owned(),
            format!(
                "INSERT INTO l ({of_child}, n, line) VALUES ({}, 1, 1), ({}, 1, 1)",
                child(one),
                child(other)
            ),
            format!(
                "INSERT INTO o ({of_child}, n) VALUES ({}, 1), ({}, 1)",
                child(one),
                child(other)
            ),
            format!("INSERT INTO l ({of_child}, n, line) VALUES ({}, 1, 2)", child(other)),
        ];
        let insert = format!("INSERT INTO c ({of_customer}) VALUES ");
        sql.extend([one, other].map(|n| format!("{insert}({0}, {0})", customer(n))));
        sql.push("COMMIT".into());
        // Write a customer before that customer's boss. The foreign key on `boss` is not deferred,
        // so both rows must be in one statement.
        if phase >= Phase::Constrained {
            let (last, first) = (customer(one + 3), customer(one + 2));
            sql.push(format!("{insert}({first}, {last}), ({last}, {last})"));
        }
        for statement in &sql {
            let done = session.run(statement).await;
            done.unwrap_or_else(|error| panic!("{kind} at {phase}: {error:?}\n{statement}"));
        }
    }
}

/// Inserts an order for a customer that does not exist, and expects COMMIT to fail.
async fn refers_to_no_customer(session: &mut Session, kind: &str, phase: Phase) {
    let columns = match phase {
        Phase::OldWritesStopped => ("c_id_new", new(9_999_999).to_string()),
        _ => ("c_id", format!("'{}'", old(kind, 99_999))),
    };
    run(session, "BEGIN").await;
    run(session, &format!("INSERT INTO o ({}, n) VALUES ({}, 1)", columns.0, columns.1)).await;
    let error = session.run("COMMIT").await.expect_err(phase.name());
    let text = format!("{error:?}").to_lowercase();
    assert!(text.contains("foreign key") && text.contains("23503"), "{kind} at {phase}: {text}");
}

async fn assert_references_match(session: &mut Session, kind: &str, phase: Phase) {
    for (table, column) in [("c", "boss"), ("o", "c_id"), ("l", "c_id")] {
        let mismatched = mismatched(session, table, column).await;
        assert_eq!(mismatched, 0, "{kind} at {phase}: {table}.{column}");
    }
}

async fn children_may_precede_parents(kind: &str) {
    let database = shop(kind).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    let mut number = 100;
    for phase in &Phase::ALL[1..10] {
        advance_to(&mut migration, *phase).await;
        write_children_first(&mut session, kind, *phase, number).await;
        refers_to_no_customer(&mut session, kind, *phase).await;
        number += 100;
        if *phase >= Phase::Backfilled {
            assert_references_match(&mut session, kind, *phase).await;
        }
    }
    while migration.phase() > Phase::Expanded {
        migration.roll_back().await.unwrap();
        let phase = migration.phase();
        write_children_first(&mut session, kind, phase, number).await;
        refers_to_no_customer(&mut session, kind, phase).await;
        number += 100;
    }
    migration.roll_back().await.unwrap();
    drop(migration);
    let mut migration = Migration::open(&database.address, "c", quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
    assert_references_match(&mut session, kind, Phase::Swapped).await;
    advance_to(&mut migration, Phase::Contracted).await;
    let free = "SELECT count(*) FROM pg_attribute WHERE attname LIKE '%\\_new' AND NOT attnotnull \
        AND attrelid IN ('c'::regclass, 'o'::regclass, 'l'::regclass)";
    assert_eq!(session.number(free, &[]).await.unwrap(), 0, "all new columns are NOT NULL");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_children_with_bigint_ids_may_precede_parents() {
    children_may_precede_parents("bigint").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_children_with_integer_ids_may_precede_parents() {
    children_may_precede_parents("integer").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_children_with_uuids_may_precede_parents() {
    children_may_precede_parents("uuid").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_children_with_text_ids_may_precede_parents() {
    children_may_precede_parents("character varying(36)").await;
}
