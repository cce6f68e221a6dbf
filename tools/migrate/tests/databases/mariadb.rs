//! Tests behaviour specific to MariaDB: how long its server waits, how it changes tables and
//! columns, and how it handles unsigned numbers.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use idgen_migrate::plan::{Plan, Wish};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Failpoints, Ladder, Migration, Options, Phase};
use tokio::runtime::Handle;
use tokio::sync::Mutex;

use crate::course::{advance_to, back_to_planned};
use crate::progress_reports::Heard;
use crate::references::{begun, mismatched, quick_options, shop};
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::unusual_schemas::{planned, read_by_another};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_reported_waits_are_as_long_as_the_servers() {
    let (database, mut other) = read_by_another(Engine::MariaDb).await;
    let heard = Arc::new(Heard::default());
    let reports = Arc::clone(&heard);
    tokio::spawn(async move {
        // Wait for any progress report: the empty text matches all of them.
        reports.until("").await;
        run(&mut other, "COMMIT").await;
    });
    // MariaDB rounds the lock timeout of 50 ms up to a whole second. Other clients are blocked for
    // that second, and the report must say so.
    let options = Options { watch: heard, ..quick_options() };
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    let evidence = migration.advance().await.unwrap();
    assert!(evidence.longest_lock_millis > 900, "{evidence:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_table_is_copied_only_if_the_plan_says_so() {
    let is_copied =
        |plan: &Plan| plan.findings.iter().any(|found| found.what.starts_with("o is copied"));
    // Compress the table after the plan was made. The server can then alter it only by copying it.
    // The plan did not warn of a copy, so the gate must close.
    let database = shop(Engine::MariaDb).await;
    let mut session = database.session().await;
    let plan = planned(&database, &Wish::new("c", flakes())).await;
    assert!(!is_copied(&plan), "{:?}", plan.findings);
    run(&mut session, "ALTER TABLE o ROW_FORMAT = COMPRESSED").await;
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    let error = migration.advance().await.unwrap_err();
    assert!(error.to_string().contains("o is now copied online"), "{error}");
    run(&mut session, "ALTER TABLE o ROW_FORMAT = DYNAMIC").await;
    advance_to(&mut migration, Phase::Contracted).await;

    let database = shop(Engine::MariaDb).await;
    let mut session = database.session().await;
    run(&mut session, "ALTER TABLE o ROW_FORMAT = COMPRESSED").await;
    let plan = planned(&database, &Wish::new("c", flakes())).await;
    assert!(is_copied(&plan), "{:?}", plan.findings);
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_unsigned_ids_beyond_the_signed_range_are_read_correctly() {
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    let ids = ["1", "9223372036854775807", "9223372036854775808", "18446744073709551615"];
    for sql in [
        "CREATE TABLE c (id BIGINT UNSIGNED NOT NULL PRIMARY KEY)".to_owned(),
        "CREATE TABLE o (c_id BIGINT UNSIGNED NOT NULL, n INT, PRIMARY KEY (c_id, n), \
         FOREIGN KEY (c_id) REFERENCES c (id))"
            .into(),
        format!("INSERT INTO c VALUES ({})", ids.join("), (")),
        format!("INSERT INTO o VALUES ({}, 1)", ids.join(", 1), (")),
    ] {
        run(&mut session, &sql).await;
    }
    let plan = planned(&database, &Wish::new("c", flakes())).await;
    // With one row per chunk, every id is used as a chunk's bound.
    let options = Options { chunk_rows: 1, ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    advance_to(&mut migration, Phase::Verified).await;
    let mut pairs = Vec::new();
    let mut each = |old, new: String| {
        pairs.push((new.parse::<u64>().unwrap(), old));
        Ok(())
    };
    migration.export(&mut each).await.unwrap();
    pairs.sort_unstable();
    let exported: Vec<String> = pairs.into_iter().map(|(_, old)| old).collect();
    assert_eq!(exported, ids, "unchanged, and in numeric order");
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_on_update_timestamps_keep_their_values() {
    let database = shop(Engine::MariaDb).await;
    let mut session = database.session().await;
    let touched = |name: &str| {
        format!("{name} TIMESTAMP(6) NOT NULL DEFAULT '2001-01-01' ON UPDATE CURRENT_TIMESTAMP(6)")
    };
    for sql in [
        format!("ALTER TABLE c ADD COLUMN {}", touched("at")),
        format!("ALTER TABLE o ADD COLUMN {}, ADD COLUMN {}", touched("at"), touched("also")),
        format!(
            "CREATE TABLE l (n INTEGER PRIMARY KEY, c_id BIGINT, {}, \
             CONSTRAINT l_c FOREIGN KEY (c_id) REFERENCES c (id) ON DELETE SET NULL)",
            touched("at")
        ),
        "INSERT INTO c (id) VALUES (3)".into(),
        "INSERT INTO l (n, c_id) VALUES (1, 1), (2, 3)".into(),
    ] {
        run(&mut session, &sql).await;
    }
    let mut migration = begun(&database).await;
    for phase in &Phase::ALL[1..10] {
        advance_to(&mut migration, *phase).await;
        match phase {
            // An ON UPDATE timestamp must keep its values even if the column was added after the
            // plan was made.
            Phase::Expanded => {
                run(&mut session, &format!("ALTER TABLE o ADD COLUMN {}", touched("late"))).await;
            }
            // The foreign key sets `l.c_id` to NULL without firing a trigger on `l`. The migration
            // must then clear `l.c_id_new` itself, and leave the timestamp unchanged.
            Phase::Backfilled => run(&mut session, "DELETE FROM c WHERE id = 3").await,
            _ => {}
        }
        assert_timestamps_unchanged(&mut session, *phase).await;
    }
    while migration.phase() > Phase::Planned {
        migration.roll_back().await.unwrap();
        assert_timestamps_unchanged(&mut session, migration.phase()).await;
    }
    run(&mut session, "ALTER TABLE o DROP COLUMN late").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_timestamps_unchanged(&mut session, Phase::Contracted).await;
}

/// Checks that all ON UPDATE timestamps in the three tables still have their initial value
/// from 2001.
async fn assert_timestamps_unchanged(session: &mut Session, phase: Phase) {
    for (table, columns) in [("c", "at"), ("o", "at, also"), ("l", "at")] {
        let now =
            format!("SELECT count(*) FROM {table} WHERE YEAR(greatest({columns}, at)) <> 2001");
        assert_eq!(session.number(&now, &[]).await.unwrap(), 0, "{phase}: {table}");
    }
    let late = "SELECT count(*) FROM information_schema.columns WHERE table_schema = DATABASE() AND column_name = 'late'";
    if session.number(late, &[]).await.unwrap() == 1 {
        let now = "SELECT count(*) FROM o WHERE YEAR(late) <> 2001";
        assert_eq!(session.number(now, &[]).await.unwrap(), 0, "{phase}: late");
    }
}

/// Inserts four rows into `o` that name their customer in different ways. Three name the customer
/// `other`: by the new id, by both ids, and by the old id. The fourth gives no id, and must get the
/// default customer, `one`.
async fn refers_to_the_named_customer(
    session: &mut Session,
    phase: Phase,
    one: &str,
    other: &str,
    n: &mut i64,
) {
    let id = format!("SELECT id_new FROM c WHERE id = '{other}'");
    let new = session.number(&id, &[]).await.unwrap();
    let seen = "SELECT CAST(sum(last) AS SIGNED) FROM idgen_migrate_c_position";
    for (columns, values, customer, is_seen) in [
        (", c_id_new", format!(", {new}"), other, false),
        (", c_id, c_id_new", format!(", '{other}', {new}"), other, false),
        (", c_id", format!(", '{other}'"), other, phase >= Phase::Swapped),
        ("", String::new(), one, false),
    ] {
        *n += 1;
        let before = session.number(seen, &[]).await.unwrap();
        run(session, &format!("INSERT INTO o (n{columns}) VALUES ({n}{values})")).await;
        let named = format!("SELECT count(*) FROM o WHERE n = {n} AND c_id = '{customer}'");
        assert_eq!(session.number(&named, &[]).await.unwrap(), 1, "{phase}: o{columns}");
        let after = session.number(seen, &[]).await.unwrap();
        assert_eq!(after > before, is_seen, "{phase}: o{columns}");
    }
    if phase >= Phase::Backfilled {
        *n += 1;
        let both = format!(
            "INSERT INTO o (n, c_id, c_id_new) SELECT {n}, id, id_new FROM c WHERE id = '{one}'"
        );
        run(session, &both).await;
        assert_eq!(mismatched(session, "o", "c_id").await, 0, "{phase}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_default_is_not_mistaken_for_a_written_id() {
    for (kind, one, other) in [
        ("BIGINT", "1", "2"),
        ("VARCHAR(36) CHARACTER SET utf8mb4", "it''s one", "two"),
        ("UUID", "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"),
    ] {
        let database = Database::new(Engine::MariaDb).await;
        let mut session = database.session().await;
        // MySQL has no type for UUIDs.
        let kind = if kind == "UUID" && session.is_mysql() { "CHAR(36)" } else { kind };
        for sql in [
            format!("CREATE TABLE c (id {kind} NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id))"),
            format!(
                "CREATE TABLE o (n INTEGER NOT NULL PRIMARY KEY, c_id {kind} NOT NULL DEFAULT '{one}', \
                 CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id))"
            ),
            format!("INSERT INTO c VALUES ('{one}')"),
            "INSERT INTO o (n) VALUES (1)".into(),
        ] {
            run(&mut session, &sql).await;
        }
        let plan = planned(&database, &Wish::new("c", flakes())).await;
        let options = Options { accepted: vec!["shadow".into(), "lost".into()], ..quick_options() };
        let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
        let mut n = 1;
        for phase in &Phase::ALL[1..10] {
            advance_to(&mut migration, *phase).await;
            if *phase == Phase::Expanded {
                run(&mut session, &format!("INSERT INTO c (id) VALUES ('{other}')")).await;
            }
            refers_to_the_named_customer(&mut session, *phase, one, other, &mut n).await;
        }
        advance_to(&mut migration, Phase::Contracted).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_default_that_triggers_cannot_recognize_stops_the_plan() {
    for (kind, default) in
        [("BIGINT", "(3 - 2)"), ("BINARY(16)", "X'0102030405060708090A0B0C0D0E0FFF'")]
    {
        let database = Database::new(Engine::MariaDb).await;
        let mut session = database.session().await;
        run(&mut session, &format!("CREATE TABLE c (id {kind} PRIMARY KEY)")).await;
        let made = format!(
            "CREATE TABLE o (n INTEGER PRIMARY KEY, c_id {kind} DEFAULT {default}, FOREIGN KEY (c_id) REFERENCES c (id))"
        );
        run(&mut session, &made).await;
        let plan = planned(&database, &Wish::new("c", flakes())).await;
        let options = Options { accepted: vec!["lost".into()], ..quick_options() };
        let error = Migration::begin(&database.address, &plan, options).await.unwrap_err();
        let text = error.to_string();
        assert!(text.contains("c_id of o has") && text.contains("(defaults)"), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_auto_increment_reference_may_be_written_by_its_new_id() {
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL PRIMARY KEY)",
        "CREATE TABLE o (c_id BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY, FOREIGN KEY (c_id) REFERENCES c (id))",
    ] {
        run(&mut session, sql).await;
    }
    let plan = planned(&database, &Wish::new("c", flakes())).await;
    let options = Options { accepted: vec!["shadow".into(), "lost".into()], ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    for (phase, id) in Phase::ALL[1..10].iter().zip(101..) {
        advance_to(&mut migration, *phase).await;
        run(&mut session, &format!("INSERT INTO c (id) VALUES ({id})")).await;
        let by_new = format!("INSERT INTO o (c_id_new) SELECT id_new FROM c WHERE id = {id}");
        run(&mut session, &by_new).await;
        assert_eq!(mismatched(&mut session, "o", "c_id").await, 0, "{phase}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_key_default_that_repeats_itself_is_refused_by_name() {
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    for sql in [
        "CREATE TABLE c (id VARCHAR(36) NOT NULL DEFAULT (concat('a', 'b')) PRIMARY KEY)",
        "INSERT INTO c VALUES ('one')",
    ] {
        run(&mut session, sql).await;
    }
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    run(&mut session, "INSERT INTO c (id_new) VALUES (1 << 62)").await;
    // The default of `c.id` is always 'ab', and the row above has taken that id. The next INSERT
    // sets `c.id` to NULL, so the trigger evaluates the default, again and again while the result
    // is taken. The trigger must give up with an error instead of looping forever.
    run(&mut session, "SET @unused = 0 /*M! , max_statement_time = 20 */").await;
    let again = "INSERT INTO c (id, id_new) VALUES (NULL, (1 << 62) + 1)";
    let error = session.run(again).await.unwrap_err();
    let text = format!("{error:?}");
    assert!(text.contains("idgen: the DEFAULT of c.id gave no unused old id"), "{text}");
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_unique_indexes_on_column_prefixes_close_the_last_gate() {
    let database = shop(Engine::MariaDb).await;
    let mut session = database.session().await;
    run(&mut session, "CREATE UNIQUE INDEX part ON c (name(10), id)").await;
    let plan = planned(&database, &Wish::new("c", flakes())).await;
    let expected = "index part of c depends on old ids: drop it before the last phase";
    assert!(plan.findings.iter().any(|found| found.what == expected), "{:?}", plan.findings);
    let options = Options { accepted: vec!["shadow".into(), "lost".into()], ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains("index part of c") && error.contains("(dependents)"), "{error}");
    run(&mut session, "DROP INDEX part ON c").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_half_done_drop_of_old_ids_cannot_be_rolled_back() {
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY)",
        "CREATE TABLE x (n INTEGER PRIMARY KEY, c BIGINT, FOREIGN KEY (c) REFERENCES c (id))",
        "INSERT INTO c VALUES (1), (2)",
    ] {
        run(&mut session, sql).await;
    }
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    // Once the first table has lost its old ids, another client keeps the next step from its lock.
    let other = AssertUnwindSafe(Arc::new(Mutex::new(database.session().await)));
    let holder = Arc::clone(&other);
    let failpoints = Failpoints::default().visited_by(move |place| {
        let other = &other;
        if place == "after: drop the old ids of x permanently" {
            let hold = async { run(&mut *other.lock().await, "BEGIN; SELECT * FROM c").await };
            tokio::task::block_in_place(|| Handle::current().block_on(hold));
        }
    });
    drop(migration);
    let ladder = Ladder { attempts: 1, ..Ladder::default() };
    let options = Options { ladder, failpoints, ..quick_options() };
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    let error = migration.advance().await.unwrap_err();
    assert!(matches!(error, Error::Locked { .. }), "{error}");
    let status = migration.status().await.unwrap();
    assert_eq!((status.under_way, status.back), (Some(Phase::Contracted), None));
    run(&mut *holder.lock().await, "COMMIT").await;
    drop(migration);
    let mut migration = Migration::open(&database.address, "c", quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
}
