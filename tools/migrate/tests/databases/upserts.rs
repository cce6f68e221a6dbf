//! Tests that upserts keep working during a migration. `ON CONFLICT` may name the old id in every
//! phase but the last. It may name the new id in the phase `constrained` and later.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use crate::course::advance_to;
use crate::references::{begun, mismatched, shop};
use crate::server::run;
use crate::trial::{PAIR, Trial};

async fn a_row_is_found_by_the_id_that_is_named(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    for phase in &Phase::ALL[..10] {
        advance_to(&mut migration, *phase).await;
        let mut upserts = vec![("id, parent", "2, 1", "(id)")];
        if engine == Engine::Postgres && *phase < Phase::Swapped {
            upserts.push(("id, parent", "2, 1", "ON CONSTRAINT c_pkey"));
        }
        if *phase >= Phase::Constrained {
            upserts.push((
                "id, id_new, parent",
                "id, id_new, parent FROM c WHERE id = 2",
                "(id_new)",
            ));
        }
        if engine == Engine::Postgres && *phase >= Phase::Swapped {
            upserts.push((
                "id_new, parent",
                "id_new, 1 FROM c WHERE id = 2",
                "ON CONSTRAINT c_pkey",
            ));
        }
        for (columns, values, on) in upserts {
            let name = format!("{phase} {on}");
            // Without a WHERE clause, SQLite would parse the ON of ON CONFLICT as part of a join.
            let condition = if values.contains("WHERE") { "" } else { " WHERE 1 = 1" };
            let sql = format!(
                "INSERT INTO c ({columns}, name) SELECT {}, '{name}'{}{condition} ON CONFLICT {on} \
                 DO UPDATE SET name = excluded.name",
                values.split(" FROM").next().unwrap(),
                values.find(" FROM").map_or("", |at| &values[at..]),
            );
            run(&mut session, &sql).await;
            let found = session.row("SELECT name FROM c WHERE id = 2", &[]).await.unwrap().unwrap();
            assert_eq!(found.text(0).unwrap(), name);
            assert_eq!(session.number("SELECT count(*) FROM c", &[]).await.unwrap(), 2, "{name}");
        }
        if *phase >= Phase::Backfilled {
            assert_eq!(mismatched(&mut session, "c", "parent").await, 0, "{phase}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_upserts() {
    a_row_is_found_by_the_id_that_is_named(Engine::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_upserts() {
    a_row_is_found_by_the_id_that_is_named(Engine::Sqlite).await;
}

/// An upsert can lose a race on the twin of its index. The plan says so, and a retry loses nothing.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_warns_of_racing_upserts_and_a_retry_succeeds() {
    let warning = async |trial: &Trial| {
        trial.plan().await.breakages().into_iter().find(|it| it.name == "racing-upserts")
    };
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    assert_eq!(warning(&trial).await, None, "no unique index has a reference");
    trial.run("CREATE TABLE hits (p int REFERENCES p, day int, n int, UNIQUE (p, day))").await;
    assert!(warning(&trial).await.unwrap().what.contains("hits_p_day_key"));
    advance_to(&mut trial.begin(&[]).await, Phase::Constrained).await;
    let client = async || {
        let mut session = trial.database.session().await;
        for day in 0..100 {
            let upsert = format!(
                "INSERT INTO hits (p, day, n) VALUES (1, {day}, 1) ON CONFLICT (p, day) DO UPDATE SET n = hits.n + 1"
            );
            if let Err(error) = session.run(&upsert).await {
                assert!(error.to_string().contains("hits_p_day_key_new"), "{error}");
                run(&mut session, &upsert).await;
            }
        }
    };
    tokio::join!(client(), client(), client());
    assert_eq!(trial.count("hits WHERE n = 3").await, 100);
}
