//! Partitioned tables on PostgreSQL, as owners of a key and as referrers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Links, Risk};
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};
use idgen_testkit::Deadline;
use tokio::task::JoinHandle;

use crate::answered::{survey, survey_with};
use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::obstacles::closed;
use crate::trial::{Trial, accepting};
use crate::widening::unordered;

/// The owner `p` and the referrer `o` have two levels and a default partition. `l` has no key, `a`
/// has no partitioning, and `e` has no partition. Every row has the `n` of its row in `p`.
async fn shop(key: &str, id: &str) -> Trial {
    let schema = format!(
        "CREATE TABLE p (id {key}, day int, n numeric, created_at timestamptz NOT NULL DEFAULT now(), boss {id}, boss_day int, \
           PRIMARY KEY (id, day), FOREIGN KEY (boss, boss_day) REFERENCES p) PARTITION BY RANGE (day); \
         CREATE TABLE p_0 PARTITION OF p FOR VALUES FROM (0) TO (10); CREATE TABLE p_rest PARTITION OF p DEFAULT; \
         CREATE TABLE p_1 PARTITION OF p FOR VALUES FROM (10) TO (20) PARTITION BY HASH (day); \
         CREATE TABLE p_10 PARTITION OF p_1 FOR VALUES WITH (MODULUS 1, REMAINDER 0); \
         ALTER INDEX p_1_pkey RENAME TO teens; CREATE INDEX ON p (boss) WHERE boss IS NOT NULL; \
         CREATE TABLE o (p_id {id}, day int, kind int, n numeric, PRIMARY KEY (p_id, day, kind), UNIQUE (kind, p_id) INCLUDE (n), \
           FOREIGN KEY (p_id, day) REFERENCES p ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY LIST (kind); \
         CREATE TABLE o_0 PARTITION OF o FOR VALUES IN (0) PARTITION BY RANGE (kind); CREATE TABLE o_00 PARTITION OF o_0 DEFAULT; \
         CREATE SCHEMA far; CREATE TABLE far.\"o%'rest\" PARTITION OF o DEFAULT; \
         CREATE TABLE l (p_id {id} CHECK (p_id IS NOT NULL), day int, kind int, n numeric, \
           FOREIGN KEY (p_id, day, kind) REFERENCES o ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY HASH (n); \
         CREATE TABLE l_0 PARTITION OF l FOR VALUES WITH (MODULUS 2, REMAINDER 0); \
         CREATE TABLE l_1 PARTITION OF l FOR VALUES WITH (MODULUS 2, REMAINDER 1); \
         CREATE TABLE a (p_id {id}, day int, n numeric, FOREIGN KEY (p_id, day) REFERENCES p ON UPDATE CASCADE ON DELETE SET NULL); \
         CREATE TABLE e (p_id {id}, day int, FOREIGN KEY (p_id, day) REFERENCES p) PARTITION BY RANGE (day); \
         COMMENT ON CONSTRAINT o_p_id_day_fkey ON o IS 'its owner'; COMMENT ON CONSTRAINT p_pkey ON p IS 'the key'; \
         INSERT INTO p (id, day, n) OVERRIDING SYSTEM VALUE SELECT n, n % 30, n FROM generate_series(1, 300) n; \
         UPDATE p SET boss = 1, boss_day = 1 WHERE n % 7 = 0; INSERT INTO o SELECT id, day, n % 2, n FROM p; \
         INSERT INTO l SELECT * FROM o; INSERT INTO a SELECT id, day, n FROM p"
    );
    Trial::new(Engine::Postgres, &schema).await
}

fn options() -> Options {
    Options { chunk_rows: 100, ..accepting(&["old-writers"]) }
}

async fn begin(trial: &Trial) -> Migration {
    let plan = trial.plan().await;
    assert!(plan.findings.iter().all(|it| it.risk == Risk::Note), "{:#?}", plan.findings);
    Migration::begin(&trial.database.address, &plan, options()).await.unwrap()
}

/// A client that inserts rows, moves them to other partitions, and deletes them.
struct Writer(Arc<AtomicBool>, JoinHandle<()>);

impl Writer {
    /// The client names only the id columns that end in `suffix`.
    async fn start(trial: &Trial, suffix: &'static str) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(1_000);
        let (mut session, stop) =
            (trial.database.session().await, Arc::new(AtomicBool::new(false)));
        let is_stopped = Arc::clone(&stop);
        let work = async move {
            loop {
                let n = NEXT.fetch_add(1, Ordering::Relaxed);
                let (old, gone) = (2 + n % 299, n - 3);
                let sql = format!(
                    "INSERT INTO p (id{suffix}, day, n) OVERRIDING SYSTEM VALUE VALUES ({n}, {n} % 30, {n}); \
                     INSERT INTO o (p_id{suffix}, day, kind, n) VALUES ({n}, {n} % 30, 0, {n}); \
                     INSERT INTO l (p_id{suffix}, day, kind, n) VALUES ({n}, {n} % 30, 0, {n}); \
                     INSERT INTO a (p_id{suffix}, day, n) VALUES ({n}, {n} % 30, {n}); \
                     UPDATE p SET day = (day + 10) % 30, created_at = now() WHERE n IN ({old}, {n}); \
                     UPDATE o SET kind = 1 - kind WHERE n IN ({old}, {n}); DELETE FROM p WHERE n = {gone} AND n > 999"
                );
                // The backfill and the client may lock the same rows in different orders.
                session
                    .run(&sql)
                    .await
                    .or_else(|it| it.is_retryable().then_some(()).ok_or(it))
                    .unwrap();
                if is_stopped.load(Ordering::Relaxed) {
                    break;
                }
                tokio::time::sleep(Duration::from_millis(30)).await;
            }
        };
        Self(stop, tokio::spawn(work))
    }

    async fn stop(self) {
        self.0.store(true, Ordering::Relaxed);
        self.1.await.unwrap();
    }
}

/// Creates a partition of `p`, and attaches one to `o`.
async fn grow(trial: &mut Trial, n: usize) {
    let day = 100 + n;
    trial
        .run(&format!("CREATE TABLE p_{day} PARTITION OF p FOR VALUES FROM ({day}) TO ({day} + 1)"))
        .await;
    trial.run(&format!("CREATE TABLE o_{day} (LIKE o); ALTER TABLE o ATTACH PARTITION o_{day} FOR VALUES IN ({day})")).await;
    let (into, values) = ("(p_id, day, kind, n)", format!("(500 + {n}, {day}, {day}, -{day})"));
    let owner = format!("(id, day, n) OVERRIDING SYSTEM VALUE VALUES (500 + {n}, {day}, -{day})");
    trial.run(&format!("INSERT INTO p {owner}; INSERT INTO o_{day} {into} VALUES {values}")).await;
}

/// Checks that no row is lost, and that every reference leads to its row.
async fn assert_linked(trial: &mut Trial) {
    for table in ["o", "l", "a"] {
        let joined = format!("{table} c LEFT JOIN p ON p.id = c.p_id WHERE");
        assert_eq!(
            trial.count(&format!("{joined} p.n = c.n AND c.n BETWEEN 1 AND 300")).await,
            300
        );
        let wrong =
            format!("{joined} c.p_id IS NOT NULL AND (p.n, p.day) IS DISTINCT FROM (c.n, c.day)");
        assert_eq!(trial.count(&wrong).await, 0, "{table}");
    }
    assert_eq!(trial.count("p JOIN p b ON b.id = p.boss AND b.n = 1").await, 42);
    assert_eq!(trial.count("pg_constraint WHERE NOT convalidated AND conparentid = 0").await, 0);
    let left =
        "SELECT conname::text FROM pg_constraint WHERE conname LIKE '%new%' AND contype <> 'n'";
    assert_eq!(rows(&mut trial.session, left).await, [""; 0]);
}

/// The schema, without the NOT NULL constraints that PostgreSQL 18 names after an attached table.
async fn schema(trial: &Trial) -> Vec<String> {
    let is_name = |word: &&str| *word == "CONSTRAINT" || word.ends_with("_not_null");
    let plain = |line: &String| Vec::from_iter(line.split(' ').filter(|it| !is_name(it))).join(" ");
    let mut lines: Vec<_> = unordered(&trial.database).await.iter().map(plain).collect();
    lines.sort();
    lines
}

async fn assert_same_schema(trial: &Trial, expected: &Trial) {
    let (found, expected) = (schema(trial).await, schema(expected).await);
    let lacks = |one: &[String], other: &[String]| {
        Vec::from_iter(one.iter().filter(|it| !other.contains(it)).cloned())
    };
    assert!(
        found == expected,
        "{:#?} instead of {:#?}",
        lacks(&found, &expected),
        lacks(&expected, &found)
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_ids_change_while_rows_move_and_partitions_arrive() {
    let (mut trial, mut plain) = (shop("bigint", "bigint").await, shop("bigint", "bigint").await);
    let mut migration = begin(&trial).await;
    let writer = Writer::start(&trial, "").await;
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    writer.stop().await;
    assert_same_schema(&trial, &plain).await;
    for (n, phase) in Phase::ALL.into_iter().enumerate().skip(1) {
        grow(&mut trial, n).await;
        grow(&mut plain, n).await;
        let writer = Writer::start(&trial, if phase > Phase::Swapped { "_new" } else { "" }).await;
        advance_to(&mut migration, phase).await;
        writer.stop().await;
    }
    migration.rename().await.unwrap();
    assert_eq!(trial.count("p WHERE n <= 300 AND id < 1e12").await, 0);
    assert_linked(&mut trial).await;
    assert_same_schema(&trial, &plain).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_key_is_widened_while_rows_move_and_partitions_arrive() {
    let identity = ["int GENERATED ALWAYS AS IDENTITY", "bigint GENERATED ALWAYS AS IDENTITY"];
    for [narrow, wide] in [["serial", "bigserial"], identity] {
        let (mut trial, mut wide) = (shop(narrow, "int").await, shop(wide, "bigint").await);
        trial.wish.target = Target::bigint();
        let before = dump::schema(&trial.database).await;
        let mut migration = begin(&trial).await;
        migration.advance_to(Phase::Constrained).await.unwrap();
        back_to_planned(&mut migration).await;
        assert_eq!(dump::schema(&trial.database).await, before);
        for n in 0..5 {
            grow(&mut trial, n).await;
            grow(&mut wide, n).await;
            let writer = Writer::start(&trial, "").await;
            migration.advance().await.unwrap();
            writer.stop().await;
        }
        trial.run("SELECT setval('p_id_seq', 2147483647); INSERT INTO p (day) VALUES (1)").await;
        assert_eq!(trial.count("p WHERE id = 2147483648").await, 1);
        assert_linked(&mut trial).await;
        assert_same_schema(&trial, &wide).await;
    }
}

/// Advances, but stops at the failpoint number `at`. Returns whether it has stopped.
async fn crash(trial: &Trial, at: usize) -> bool {
    let options = Options { failpoints: Failpoints::stop_at(at), ..options() };
    let mut migration = Migration::open(&trial.database.address, "p", options).await.unwrap();
    match migration.advance().await {
        Ok(_) => false,
        Err(Error::Failpoint(_)) => true,
        Err(error) => panic!("at {at}: {error}"),
    }
}

/// Crashes at every `stride`th failpoint of the phases that change partitions.
async fn crashes(stride: usize) {
    let (mut trial, plain) = (shop("bigint", "bigint").await, shop("bigint", "bigint").await);
    let address = trial.database.address.clone();
    let open = async || Migration::open(&address, "p", options()).await.unwrap();
    drop(begin(&trial).await);
    for from in [Phase::Planned, Phase::Backfilled, Phase::ReadingNew] {
        advance_to(&mut open().await, from).await;
        let before = unordered(&trial.database).await;
        for at in (2..).step_by(stride) {
            let has_crashed = crash(&trial, at).await;
            open().await.roll_back().await.unwrap();
            assert_eq!(unordered(&trial.database).await, before, "after {from}, at {at}");
            if !has_crashed {
                break;
            }
        }
    }
    for phase in [Phase::Swapped, Phase::OldWritesStopped, Phase::Contracted] {
        let mut points = (0..).step_by(stride);
        while open().await.phase() < phase {
            crash(&trial, points.next().unwrap()).await;
        }
    }
    open().await.rename().await.unwrap();
    assert_linked(&mut trial).await;
    assert_same_schema(&trial, &plain).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_interrupted_phase_goes_back_or_on() {
    crashes(23).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --thorough schemas"]
async fn thorough_postgres_a_phase_goes_back_or_on_from_every_step() {
    crashes(1).await;
}

const EVENTS: &str = "CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2); \
    CREATE TABLE ev (p_id int REFERENCES p, kind int) PARTITION BY LIST (kind); \
    CREATE TABLE ev_1 PARTITION OF ev FOR VALUES IN (1); INSERT INTO ev VALUES (1, 1)";

const LOADED: &str = "CREATE TABLE ev_2 (LIKE ev); INSERT INTO ev_2 (p_id, kind) VALUES (2, 2); \
    ALTER TABLE ev ATTACH PARTITION ev_2 FOR VALUES IN (2)";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_backfill_fills_an_attached_partition() {
    let mut trial = Trial::new(Engine::Postgres, EVENTS).await;
    let mut migration = begin(&trial).await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    trial.run(LOADED).await;
    assert!(closed(&mut migration).await.contains("roll back to backfilling"));
    while migration.phase() > Phase::Backfilling {
        migration.roll_back().await.unwrap();
    }
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("ev JOIN p ON id_new = p_id_new").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_partition_that_is_attached_behind_the_last_gate_loses_nothing() {
    let mut trial = Trial::new(Engine::Postgres, EVENTS).await;
    trial.wish.target = Target::bigint();
    let mut migration = begin(&trial).await;
    migration.advance_to(Phase::Constrained).await.unwrap();
    trial.run(&format!("BEGIN; {LOADED}")).await;
    let last = tokio::spawn(async move { (migration.advance().await, migration) });
    let mut other = trial.database.session().await;
    let waits = "SELECT count(*) FROM idgen_migrate.audit WHERE event = 'under way to contracted'";
    let deadline = Deadline::start();
    while other.number(waits, &[]).await.unwrap() == 0 {
        deadline.check();
        assert!(!last.is_finished());
    }
    trial.run("COMMIT").await;
    let (ended, mut migration) = last.await.unwrap();
    assert!(ended.unwrap_err().to_string().contains("ev_2 has just been attached"));
    assert!(closed(&mut migration).await.contains("1 row of ev lacks"));
    trial.run("UPDATE ev_2 SET p_id = p_id").await;
    migration.advance().await.unwrap();
    assert_eq!(trial.count("ev JOIN p ON id = p_id").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_row_that_moves_keeps_its_references() {
    let schema = "CREATE TABLE p (id int, day int, PRIMARY KEY (id, day)) PARTITION BY LIST (day); \
        CREATE TABLE p_1 PARTITION OF p FOR VALUES IN (1); CREATE TABLE p_2 PARTITION OF p DEFAULT; \
        CREATE TABLE o (p_id int NOT NULL, day int) PARTITION BY LIST (day); \
        CREATE TABLE o_1 PARTITION OF o FOR VALUES IN (1); CREATE TABLE o_2 PARTITION OF o DEFAULT; \
        CREATE TABLE a (p_id int, day int, FOREIGN KEY (p_id, day) REFERENCES p ON UPDATE CASCADE); \
        CREATE PUBLICATION owners FOR TABLE p; INSERT INTO p VALUES (1, 1); INSERT INTO a VALUES (1, 1)";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let links = Links::default().reference("o.p_id");
    let plan = survey_with(&mut trial.session, &trial.wish, &links, &SystemClock).await.unwrap();
    let mut migration = Migration::begin(&trial.database.address, &plan, options()).await.unwrap();
    let identities = "pg_attribute WHERE attname = 'id' AND attrelid IN \
        (pg_get_replica_identity_index('p_1'), pg_get_replica_identity_index('p_2'))";
    advance_to(&mut migration, Phase::Swapped).await;
    assert_eq!(trial.count(identities).await, 2);
    trial.run("UPDATE p SET id = 5, day = 2").await;
    assert_eq!(trial.count("a WHERE p_id = 5 AND day = 2").await, 1);
    // A child is written before its parent, and moves while it holds a placeholder.
    trial.run("INSERT INTO o (p_id, day) VALUES (6, 1); UPDATE o SET day = 2; INSERT INTO p (id, day) VALUES (6, 1)").await;
    assert_eq!(trial.count("o JOIN p ON p_id = id AND p_id_new = id_new").await, 1);
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    trial.run("INSERT INTO p (id, day) VALUES (5, 3)").await;
    assert!(closed(&mut migration).await.contains("several rows of p have the id 5"));
    trial.run("DELETE FROM p WHERE day = 3").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count(&identities.replace("'id'", "'id_new'")).await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_refuses_what_cannot_work() {
    let mut trial = Trial::new(Engine::Postgres, "SELECT").await;
    let owner = |key: &str, by: &str, more: &str| {
        format!(
            "DROP SCHEMA public CASCADE; CREATE SCHEMA public; \
             CREATE TABLE p (id int, day int, PRIMARY KEY ({key})) PARTITION BY RANGE ({by}); \
             CREATE TABLE p_1 PARTITION OF p DEFAULT {more}"
        )
    };
    let usual = |more: &str| owner("id, day", "day", more);
    let referrer = "; CREATE TABLE o (p_id int, day int, FOREIGN KEY (p_id, day) REFERENCES";
    for (schema, name, expected) in [
        (owner("id", "id", ""), "dependents", "public.p is partitioned by id"),
        (owner("day, id", "day", ""), "dependents", "create an index on id first"),
        (usual("; CREATE INDEX mine ON p_1 (id)"), "lost", "index mine (which only a partition"),
        (usual("; ALTER TABLE p_1 ADD CONSTRAINT more CHECK (id > 0)"), "lost", "constraint more"),
        (usual("; CREATE VIEW v AS SELECT id FROM p_1"), "", "the last phase recreates view v"),
        (usual("; CREATE POLICY own ON p_1 USING (id IS NULL)"), "", "\"id_new\" IS NULL"),
        (usual(&format!("{referrer} p_1)")), "outside", "refers to the partition p_1"),
        (
            usual(&format!("{referrer} p) PARTITION BY HASH ((p_id + 1))")),
            "outside",
            "key p_id cannot",
        ),
    ] {
        trial.run(&schema).await;
        trial.assert_finding(name, expected).await;
    }
    trial.run(&usual("PARTITION BY HASH (id)")).await;
    trial.wish.key = Some("id".into());
    trial.assert_finding("dependents", "public.p_1 is partitioned by id").await;
    trial.run(&usual("; INSERT INTO p VALUES (7, 1), (7, 2)")).await;
    let error = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap_err();
    assert!(error.to_string().contains("several rows of p have the id 7"), "{error}");
}
