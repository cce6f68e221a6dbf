//! Tests of `--to bigint` on MariaDB and MySQL, where it copies whole tables.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Links, Wish};
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};

use crate::answered::survey_with;
use crate::course::back_to_planned;
use crate::dump::rows;
use crate::obstacles::closed;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial, accepting};
use crate::widening::unordered;

/// A schema whose ids have the type `id`. The tables `p` and `o` are copied. `o` also refers to
/// `shop` and `kind`, and `l` refers to `o`.
async fn shop(id: &str) -> Trial {
    let schema = format!(
        "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'; \
         CREATE TABLE shop (n INT PRIMARY KEY); CREATE TABLE kind (n INT PRIMARY KEY); \
         CREATE TABLE p (id {id} AUTO_INCREMENT PRIMARY KEY COMMENT 'the key', parent {id}, n INT UNIQUE, \
             twice INT AS (n * 2), at DATETIME DEFAULT '2001-01-01' ON UPDATE CURRENT_TIMESTAMP, \
             CHECK (n >= 0), FOREIGN KEY (parent) REFERENCES p (id) ON DELETE SET NULL); \
         CREATE TABLE o (n INT AUTO_INCREMENT PRIMARY KEY, p_id {id} NOT NULL DEFAULT 1, shop INT, kind INT, \
             note VARCHAR(20), KEY part (note(3), p_id), \
             CONSTRAINT owner FOREIGN KEY (p_id) REFERENCES p (id) ON DELETE CASCADE ON UPDATE CASCADE, \
             CONSTRAINT sold FOREIGN KEY (shop) REFERENCES shop (n) ON DELETE CASCADE, \
             CONSTRAINT sort FOREIGN KEY (kind) REFERENCES kind (n)); \
         CREATE TABLE l (n INT PRIMARY KEY, CONSTRAINT line FOREIGN KEY (n) REFERENCES o (n) ON DELETE CASCADE); \
         INSERT INTO shop VALUES (1); INSERT INTO kind VALUES (1); \
         INSERT INTO p (id, parent, n, at) VALUES (0, NULL, 0, '0000-00-00'), (1, 0, 1, NULL), (2, 1, 2, NULL), (50, 1, 3, NULL); \
         INSERT INTO o (n, p_id, shop, kind) VALUES (1, 1, 1, 1), (2, 2, 1, 1), (3, 0, 1, 1); INSERT INTO l VALUES (2); \
         DELETE FROM p WHERE id = 50"
    );
    let mut trial = Trial::new(Engine::MariaDb, &schema).await;
    trial.wish.target = Target::bigint();
    trial
}

async fn begin(trial: &Trial) -> Migration {
    begin_with(trial, &Links::default().dismiss("shop.n").dismiss("kind.n")).await
}

async fn begin_with(trial: &Trial, links: &Links) -> Migration {
    let mut session = trial.database.session().await;
    let plan = survey_with(&mut session, &trial.wish, links, &SystemClock).await.unwrap();
    assert_eq!(plan.findings, []);
    let options = Options { chunk_rows: 2, ..Options::default() };
    Migration::begin(&trial.database.address, &plan, options).await.unwrap()
}

/// Writes as an app that knows nothing of the migration. Rows from the previous call are changed
/// and deleted through cascades, which fire no trigger.
async fn write(trial: &mut Trial, n: usize) {
    let (id, last) = (-2 * i64::try_from(n).unwrap(), n - 1);
    let sql = format!(
        "INSERT INTO shop VALUES ({n}); INSERT INTO kind VALUES ({n}); \
         INSERT INTO p (id, parent, n) VALUES ({id}, 2, {n}), ({id} - 1, {id}, {n} + 5000); \
         INSERT INTO o (n, p_id, shop, kind) VALUES ({n}, {id}, 1, {n}), ({n} + 5000, 1, {n}, {n}); \
         INSERT INTO l VALUES ({n}), ({n} + 5000); UPDATE o SET note = 'at {n}' WHERE n = 2; \
         DELETE FROM shop WHERE n = {last}; DELETE FROM p WHERE n = {last}; DELETE FROM kind WHERE n = {last}"
    );
    trial.run(&sql).await;
    for wrong in [
        "INSERT INTO o (n, p_id) VALUES (9, 77)",
        "INSERT INTO o (n, kind) VALUES (9, 7)",
        "INSERT INTO l VALUES (9)",
        "DELETE FROM kind WHERE n = 1",
    ] {
        let error = trial.session.run(wrong).await.unwrap_err().to_string();
        assert!(error.contains("foreign key"), "{error}");
    }
}

/// Checks that `trial` has the schema and the rows of a database that was wide from the start.
async fn assert_same(trial: &mut Trial, wide: &mut Trial) {
    assert_eq!(unordered(&trial.database).await, unordered(&wide.database).await);
    for query in ["id, parent, n, twice, CAST(at AS CHAR) FROM p", "* FROM o", "* FROM l"] {
        let query = format!("SELECT {query}");
        assert_eq!(rows(&mut trial.session, &query).await, rows(&mut wide.session, &query).await);
    }
    let copies = "information_schema.tables WHERE table_schema = DATABASE() AND table_name REGEXP 'wide|narrow'";
    assert_eq!(trial.count(copies).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_only_the_types_change() {
    let (mut trial, mut wide) = (shop("INT").await, shop("BIGINT").await);
    let before = unordered(&trial.database).await;
    let mut migration = begin(&trial).await;
    migration.advance_to(Phase::Constrained).await.unwrap();
    back_to_planned(&mut migration).await;
    assert_eq!(unordered(&trial.database).await, before);
    for n in 20..25 {
        migration.advance().await.unwrap();
        migration.status().await.unwrap();
        write(&mut trial, n).await;
        write(&mut wide, n).await;
    }
    assert_eq!(migration.phase(), Phase::Contracted);
    for trial in [&mut trial, &mut wide] {
        let sql = "INSERT INTO p (n) VALUES (100); INSERT INTO p (id) VALUES (2147483647); \
            INSERT INTO p (n) VALUES (101); INSERT INTO o (p_id) VALUES (LAST_INSERT_ID())";
        trial.run(sql).await;
    }
    assert_eq!(trial.count("p WHERE id IN (51, 2147483648)").await, 2);
    assert_same(&mut trial, &mut wide).await;
}

/// Advances or rolls back until `goal`. The operator crashes ever later in each phase, and the app
/// writes after each crash.
async fn crash_until(
    trial: &mut Trial,
    wide: &mut Trial,
    goal: Phase,
    n: &mut usize,
    stride: usize,
) {
    let (mut at, mut phase) = (0, None);
    loop {
        let options = Options { failpoints: Failpoints::stop_at(at), ..Options::default() };
        let mut migration = Migration::open(&trial.database.address, "p", options).await.unwrap();
        if migration.phase() == goal {
            return;
        }
        let is_new = phase.replace(migration.phase()) != Some(migration.phase());
        if is_new && at > 0 {
            at = 0;
            continue;
        }
        let goes_on = migration.phase() < goal;
        let ended = if goes_on { migration.advance().await } else { migration.roll_back().await };
        assert!(matches!(ended, Ok(_) | Err(Error::Failpoint(_))), "{ended:?}");
        (at, *n) = (at + stride, *n + 1);
        write(trial, *n).await;
        write(wide, *n).await;
    }
}

async fn crashes(stride: usize) {
    let (mut trial, mut wide, mut n) = (shop("INT").await, shop("BIGINT").await, 20);
    drop(begin(&trial).await);
    for goal in [Phase::Constrained, Phase::Planned, Phase::Contracted] {
        crash_until(&mut trial, &mut wide, goal, &mut n, stride).await;
    }
    assert!(n > 45, "{n}");
    assert_same(&mut trial, &mut wide).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_app_writes_after_crashes() {
    crashes(5).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --thorough schemas"]
async fn mariadb_thorough_the_app_writes_after_a_crash_at_each_statement() {
    crashes(1).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_what_the_copies_would_lose_closes_the_last_gate() {
    let mut trial = shop("INT").await;
    let mut migration = begin(&trial).await;
    migration.advance_to(Phase::Constrained).await.unwrap();
    for (change, expected, undo) in [
        ("ALTER TABLE o ADD late INT", "table o was altered", "ALTER TABLE o DROP late"),
        (
            "CREATE TRIGGER t BEFORE INSERT ON p FOR EACH ROW DO 0",
            "trigger t of p",
            "DROP TRIGGER t",
        ),
        (
            "CREATE TABLE x (n INT PRIMARY KEY, CONSTRAINT late FOREIGN KEY (n) REFERENCES o (n))",
            "reference late of x was added",
            "DROP TABLE x",
        ),
        ("SET foreign_key_checks = 0; TRUNCATE o", "o and its copy differ in 3 rows", "DO 0"),
    ] {
        trial.run(change).await;
        let found = closed(&mut migration).await;
        assert!(found.contains(expected), "{found}");
        trial.run(undo).await;
    }
    migration.roll_back().await.unwrap();
    migration.advance_to(Phase::Contracted).await.unwrap();
    assert_eq!(trial.count("o").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_table_that_cannot_be_copied_stops_the_plan() {
    let mut trial = Trial::new(Engine::MariaDb, PAIR).await;
    trial.wish.target = Target::bigint();
    trial
        .run(
            "ALTER TABLE a DROP PRIMARY KEY; CREATE TRIGGER t BEFORE INSERT ON p FOR EACH ROW DO 0",
        )
        .await;
    trial.assert_finding("dependents", "a has no key").await;
    trial.assert_finding("dependents", "trigger t of p").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_second_migration_waits_for_the_first() {
    let trial = shop("INT").await;
    let mut first = begin(&trial).await;
    for phase in [Phase::Planned, Phase::Constrained] {
        first.advance_to(phase).await.unwrap();
        // `l` only refers to a copied table, and `kind` is only referred to by one.
        let seconds = ["o", "l", "kind"].map(|table| Wish::new(table, Target::bigint()));
        for wish in seconds.into_iter().chain([Wish::new("o", flakes())]) {
            let refused =
                Migration::start(&trial.database.address, &wish, accepting(&["lost"])).await;
            let error = refused.unwrap_err().to_string();
            assert!(
                error.contains("migration p") && error.contains("finish that migration first"),
                "{error}"
            );
            assert!(!error.contains("drop"), "{error}");
        }
    }
    first.advance().await.unwrap();
    let second = Wish::new("o", Target::bigint());
    let mut second =
        Migration::start(&trial.database.address, &second, accepting(&["unlinked"])).await.unwrap();
    second.advance_to(Phase::Contracted).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_long_unique_index_needs_an_accepted_lock() {
    let index =
        |table| format!("ALTER TABLE {table} ADD path TEXT, ADD UNIQUE long_{table} (path)");
    for (table, is_late) in [("o", false), ("l", true)] {
        let (mut trial, mut wide) = (shop("INT").await, shop("BIGINT").await);
        // The helper `write` names no columns of `l`.
        let add = index(table).replace("TEXT", "TEXT INVISIBLE");
        wide.run(&add).await;
        let named = format!("index long_{table} of {table} is HASH");
        if is_late {
            let mut migration = begin(&trial).await;
            migration.advance_to(Phase::Constrained).await.unwrap();
            trial.run(&add).await;
            assert!(closed(&mut migration).await.contains(&named));
        } else {
            trial.run(&add).await;
            trial.assert_finding("locked", &named).await;
            trial.begin(&["locked"]).await;
        }
        let accepted = accepting(if is_late { &["locked"] } else { &[] });
        let mut migration = Migration::open(&trial.database.address, "p", accepted).await.unwrap();
        migration.advance_to(Phase::Contracted).await.unwrap();
        write(&mut trial, 20).await;
        write(&mut wide, 20).await;
        assert_same(&mut trial, &mut wide).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_rollback_lets_the_app_write_after_it_has_changed_a_column() {
    for change in ["DROP x", "RENAME COLUMN x TO y", "RENAME COLUMN id TO number"] {
        let mut trial = Trial::of(Engine::MariaDb, PAIR, "p", Target::bigint()).await;
        let mut migration = begin_with(&trial, &Links::default()).await;
        migration.advance_to(Phase::Constrained).await.unwrap();
        trial.run(&format!("ALTER TABLE a {change}")).await;
        assert!(closed(&mut migration).await.contains("roll back to planned"));
        trial.session.run("UPDATE a SET p = 2").await.unwrap_err();
        migration.roll_back().await.unwrap();
        trial.run("UPDATE a SET p = 2").await;
        back_to_planned(&mut migration).await;
        trial.run("DELETE FROM a").await;
    }
}
