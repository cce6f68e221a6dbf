//! Tests apps that would overwrite a new id by accident. For example, an app may read a row before
//! the backfill, and later save all its columns, with NULL as the new id. Or it may upsert an
//! existing row with a different new id.
//!
//! The row must keep its new id. In every foreign key, the old column and the new column must still
//! point to the same row.

use idgen_migrate::Phase;
use idgen_migrate::session::{Engine, Session};

use crate::course::advance_to;
use crate::every_engine;
use crate::references::{begun, mismatched, shop};
use crate::server::{Database, run};

/// The phases after the backfill in which the old id is still the primary key.
const PHASES: [Phase; 4] =
    [Phase::Backfilled, Phase::Constrained, Phase::Verified, Phase::ReadingNew];

/// Creates three kinds of references: a customer that is its own parent, orders with an optional
/// customer, and gifts with a required customer.
async fn shop_of_all_kinds(engine: Engine) -> (Database, Session) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    for sql in [
        "CREATE TABLE g (n INTEGER NOT NULL, c_id BIGINT NOT NULL, note VARCHAR(40), CONSTRAINT g_pkey PRIMARY KEY (n), \
         CONSTRAINT g_c FOREIGN KEY (c_id) REFERENCES c (id))",
        "INSERT INTO c (id, parent) VALUES (3, NULL)",
        "UPDATE c SET parent = 3 WHERE id = 3",
        "INSERT INTO g (n, c_id) VALUES (1, 1)",
    ] {
        run(&mut session, sql).await;
    }
    (database, session)
}

/// The values of `recursive_triggers` to test. Only SQLite has this setting.
fn recursion_settings(session: &Session) -> &'static [bool] {
    match session.engine() {
        Engine::Sqlite => &[false, true],
        _ => &[false],
    }
}

async fn set_recursive_triggers(session: &mut Session, recursive: bool) {
    if session.engine() == Engine::Sqlite {
        run(session, &format!("PRAGMA recursive_triggers = {}", i32::from(recursive))).await;
    }
}

async fn ids(session: &mut Session) -> Vec<Option<String>> {
    let query = "SELECT id_new FROM c ORDER BY id";
    session.rows(query, &[]).await.unwrap().iter().map(|row| row.optional(0)).collect()
}

async fn assert_references_match(session: &mut Session, when: &str) {
    for (table, column) in [("c", "parent"), ("o", "c_id"), ("g", "c_id")] {
        assert_eq!(mismatched(session, table, column).await, 0, "{when}: {table}.{column}");
    }
    let intact = "SELECT (SELECT count(*) FROM o WHERE n = 1 AND c_id = 1) \
        + (SELECT count(*) FROM c WHERE id = 2 AND parent = 1) + (SELECT count(*) FROM c WHERE id = 3 AND parent = 3) \
        + (SELECT count(*) FROM g WHERE n = 1 AND c_id = 1)";
    assert_eq!(session.number(intact, &[]).await.unwrap(), 4, "{when}: references are lost");
}

async fn saving_a_stale_row_keeps_its_new_ids(engine: Engine) {
    let (database, mut session) = shop_of_all_kinds(engine).await;
    let mut migration = begun(&database).await;
    for phase in PHASES {
        advance_to(&mut migration, phase).await;
        let before = ids(&mut session).await;
        for recursive in recursion_settings(&session) {
            set_recursive_triggers(&mut session, *recursive).await;
            for saved in [
                "UPDATE o SET n = 1, c_id = 1, c_id_new = NULL, other = 5 WHERE n = 1",
                "UPDATE o SET c_id_new = NULL WHERE n = 1",
                "UPDATE g SET n = 1, c_id = 1, c_id_new = NULL, note = 'saved' WHERE n = 1",
                "UPDATE c SET id = 2, id_new = NULL, parent = 1, parent_new = NULL, name = 'saved' WHERE id = 2",
                "UPDATE c SET id = 3, id_new = NULL, parent = 3, parent_new = NULL, name = 'saved' WHERE id = 3",
                "UPDATE c SET id_new = NULL",
            ] {
                let done = session.run(saved).await;
                done.unwrap_or_else(|error| panic!("{phase}: {saved}: {error:?}"));
                assert_eq!(ids(&mut session).await, before, "{phase}: {saved}");
                assert_references_match(&mut session, &format!("{phase}: {saved}")).await;
            }
        }
        let saved = "SELECT (SELECT count(*) FROM c WHERE name = 'saved') + (SELECT count(*) FROM o WHERE other = 5) \
            + (SELECT count(*) FROM g WHERE note = 'saved')";
        assert_eq!(session.number(saved, &[]).await.unwrap(), 4, "{phase}: the rest is saved");
        run(&mut session, "UPDATE c SET name = NULL").await;
    }
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn an_upsert_with_another_new_id_keeps_the_existing_id(engine: Engine) {
    let (database, mut session) = shop_of_all_kinds(engine).await;
    let mut migration = begun(&database).await;
    let mut fresh = 1_u64 << 62;
    let on = match engine {
        Engine::MariaDb => "ON DUPLICATE KEY UPDATE id_new = VALUES(id_new), name = VALUES(name)",
        _ => "ON CONFLICT (id) DO UPDATE SET id_new = excluded.id_new, name = excluded.name",
    };
    for phase in PHASES {
        advance_to(&mut migration, phase).await;
        let before = ids(&mut session).await;
        for recursive in recursion_settings(&session) {
            set_recursive_triggers(&mut session, *recursive).await;
            for id in [1, 2, 3] {
                fresh += 1;
                let name = format!("{phase} {recursive} {id}");
                let upsert = format!(
                    "INSERT INTO c (id, id_new, name) VALUES ({id}, {fresh}, '{name}') {on}"
                );
                run(&mut session, &upsert).await;
                let named = format!("SELECT count(*) FROM c WHERE id = {id} AND name = '{name}'");
                assert_eq!(session.number(&named, &[]).await.unwrap(), 1, "{phase}: {upsert}");
                assert_eq!(ids(&mut session).await, before, "{phase}: {upsert}");
                assert_references_match(&mut session, &format!("{phase}: {upsert}")).await;
            }
        }
    }
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn a_reference_is_cleared_by_both_ids_or_the_old_one(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    for phase in PHASES {
        advance_to(&mut migration, phase).await;
        for cleared in ["c_id = NULL, c_id_new = NULL", "c_id = NULL"] {
            run(&mut session, &format!("UPDATE o SET {cleared} WHERE n = 1")).await;
            let none = "SELECT count(*) FROM o WHERE n = 1 AND c_id IS NULL AND c_id_new IS NULL";
            assert_eq!(session.number(none, &[]).await.unwrap(), 1, "{phase}: {cleared}");
            run(&mut session, "UPDATE o SET c_id = 1 WHERE n = 1").await;
            assert_eq!(mismatched(&mut session, "o", "c_id").await, 0, "{phase}");
        }
    }
}

every_engine!(
    schemas:
    saving_a_stale_row_keeps_its_new_ids,
    an_upsert_with_another_new_id_keeps_the_existing_id,
    a_reference_is_cleared_by_both_ids_or_the_old_one
);
