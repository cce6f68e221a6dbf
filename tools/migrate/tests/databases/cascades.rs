//! Tests that a migration keeps the order in which foreign keys act.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;

use crate::course::advance_to;
use crate::every_engine;
use crate::shop::flakes;
use crate::trial::Trial;

/// A user can be deleted only if the foreign key of `trolleys` acts before that of `orders`: it
/// removes the items that still refer to the orders. It is the older one and has the lesser name,
/// but its table is younger and has the greater name.
fn schema([first, second]: [&str; 2], engine: Engine) -> String {
    let keys = [first, second].map(|name| {
        format!("CONSTRAINT {name} FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE")
    });
    let [trolleys, orders] = &keys;
    let columns = "id INT PRIMARY KEY, user_id INT";
    let tables = match engine {
        Engine::Sqlite => format!(
            "CREATE TABLE orders ({columns}, {orders}); CREATE TABLE trolleys ({columns}, {trolleys})"
        ),
        _ => format!(
            "CREATE TABLE orders ({columns}); CREATE TABLE trolleys ({columns}); \
             ALTER TABLE trolleys ADD {trolleys}; ALTER TABLE orders ADD {orders}"
        ),
    };
    let users: Vec<_> = (1..30).map(|n| format!("({n}, {n})")).collect();
    format!(
        "CREATE TABLE users (id INT PRIMARY KEY, n INT); {tables}; \
         CREATE TABLE items (id INT PRIMARY KEY, trolley INT, placed INT, user_id INT, \
         CONSTRAINT items_in FOREIGN KEY (trolley) REFERENCES trolleys (id) ON DELETE CASCADE, \
         CONSTRAINT items_of FOREIGN KEY (placed) REFERENCES orders (id), \
         CONSTRAINT z_items FOREIGN KEY (user_id) REFERENCES users (id)); \
         INSERT INTO users VALUES {}; INSERT INTO orders SELECT id, id FROM users; \
         INSERT INTO trolleys SELECT id, id FROM users; INSERT INTO items SELECT id, id, id, NULL FROM users",
        users.join(", ")
    )
}

async fn a_user_can_be_deleted_in_every_phase(engine: Engine) {
    let widening = (engine != Engine::Sqlite).then(Target::bigint);
    for target in [flakes()].into_iter().chain(widening) {
        let schema = schema(["a_trolleys", "b_orders"], engine);
        let mut trial = Trial::of(engine, &schema, "users", target).await;
        if trial.session.is_mysql() {
            // MySQL promises no order, so the plan can only name the foreign keys.
            trial.assert_finding("", "unless a_trolleys of trolleys acts before b_orders").await;
            continue;
        }
        let mut migration = trial.begin(&["unlinked"]).await;
        let mut user = 0;
        let mut delete = async |phase: Phase| {
            user += 1;
            let deleted = trial.session.run(&format!("DELETE FROM users WHERE n = {user}")).await;
            assert!(deleted.is_ok(), "{phase}: {deleted:?}");
        };
        for phase in migration.plan().phases().collect::<Vec<_>>() {
            advance_to(&mut migration, phase).await;
            delete(phase).await;
            if phase == Phase::Swapped {
                migration.roll_back().await.unwrap();
                delete(migration.phase()).await;
            }
        }
    }
}

every_engine!(schemas: a_user_can_be_deleted_in_every_phase);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_plan_names_foreign_keys_whose_twins_sort_differently() {
    let schema = schema(["fk_1", "fk_10"], Engine::MariaDb);
    let trial = Trial::of(Engine::MariaDb, &schema, "users", flakes()).await;
    trial.assert_finding("", "fk_1 of trolleys acts before fk_10 of orders").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_plan_names_the_cascades_that_a_restriction_depends_on() {
    let schema = schema(["a_trolleys", "b_orders"], Engine::Sqlite);
    let trial = Trial::of(Engine::Sqlite, &schema, "users", flakes()).await;
    assert!(trial.plan().await.findings.iter().all(|it| !it.what.contains("acts before")));
    for (key, second) in [
        ("(placed) REFERENCES orders (id)", "b_orders"),
        ("z_items FOREIGN KEY (user_id) REFERENCES users (id)", "z_items"),
    ] {
        let schema = schema.replace(key, &format!("{key} ON DELETE RESTRICT"));
        let trial = Trial::of(Engine::Sqlite, &schema, "users", flakes()).await;
        trial.assert_finding("", &format!("a_trolleys of trolleys acts before {second}")).await;
    }
}
