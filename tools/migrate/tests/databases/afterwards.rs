//! Tests that the app works after the last phase, or that a finding names what would break.

use std::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine::{self, MariaDb, Postgres};
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Headroom, Migration, Options, Phase};

use crate::answered::{survey, survey_with};
use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::every_engine;
use crate::obstacles::closed;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial, accepting};

async fn widening(engine: Engine, schema: &str) -> Trial {
    Trial::of(engine, schema, "shelves", Target::bigint()).await
}

async fn finish(mut migration: Migration) {
    advance_to(&mut migration, Phase::Contracted).await;
    if !migration.plan().widens() {
        migration.rename().await.unwrap();
    }
}

/// Checks that the plan names these objects, and that they close the last gate.
async fn stopped_by(trial: &Trial, names: &[&str]) -> Migration {
    let mut migration = trial.begin(&["columns"]).await;
    let before_last = migration.plan().phases().filter(|it| !it.is_destructive()).last();
    advance_to(&mut migration, before_last.unwrap()).await;
    for text in [closed(&mut migration).await, format!("{:?}", migration.plan().findings)] {
        assert!(names.iter().all(|name| text.contains(name)) && !text.contains("good_"), "{text}");
    }
    migration
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_open_session_keeps_working() {
    let mut trial = widening(Postgres, include_str!("../schemas/open-sessions.sql")).await;
    let insert = "INSERT INTO boxes (shelf_id, grams) VALUES (1, 5)";
    let migration = trial.begin(&[]).await;
    trial.run(insert).await;
    finish(migration).await;
    trial.run(insert).await;
    assert_eq!(trial.count("diary WHERE line = 'shelf 1'").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_routines_with_integers_close_the_last_gate() {
    let trial = widening(Postgres, include_str!("../schemas/integer-routines.sql")).await;
    stopped_by(&trial, &["trigger stick", "sticker(integer)", "shelf_numbers()"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_routines_with_integers_close_the_last_gate() {
    let schema = "CREATE TABLE shelves (id INT PRIMARY KEY); \
        CREATE FUNCTION top() RETURNS INT READS SQL DATA RETURN (SELECT max(id) FROM shelves); \
        CREATE PROCEDURE good_find(n BIGINT) SELECT * FROM shelves WHERE id = n";
    stopped_by(&widening(MariaDb, schema).await, &["function top"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_routines_that_rely_on_positions_are_named() {
    let trial = widening(Postgres, include_str!("../schemas/column-order.sql")).await;
    trial.assert_finding("", "all_boxes() relies on the number of columns").await;
    stopped_by(&trial, &["all_boxes()", "weight_of(bigint)"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_shop_is_stopped_by_exactly_the_routines_that_break() {
    for target in [Target::bigint(), flakes()] {
        let mut trial =
            Trial::of(Postgres, include_str!("../schemas/shop.sql"), "orders", target).await;
        let query = "SELECT good_total(700), good_count()";
        let before = rows(&mut trial.session, query).await;
        let migration =
            stopped_by(&trial, &["bad_place", "bad_receipts", "bad_last", "bad_report"]).await;
        trial.run("DROP ROUTINE bad_place, bad_receipts, bad_last, bad_report").await;
        finish(migration).await;
        assert_eq!(rows(&mut trial.session, query).await, before);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_roles_and_lists_of_ids_stop_the_plan() {
    for (schema, both, only_new) in [
        (
            include_str!("../schemas/unmentioned-references.sql"),
            ["essays.essay_author", "circles.user_ids"],
            None,
        ),
        (
            include_str!("../schemas/rails.sql"),
            ["projects.user_ids", "projects.reviewer_ids"],
            Some("projects.muted_user_ids"),
        ),
    ] {
        let mut trial = Trial::of(Postgres, schema, "users", flakes()).await;
        for (target, more) in [(flakes(), only_new), (Target::bigint(), None)] {
            trial.wish.target = target;
            let expected: Vec<_> = both.into_iter().chain(more).collect();
            let found = crate::unlinked::stopping(&trial).await;
            assert!(
                found.len() == expected.len()
                    && found.iter().all(|it| expected.contains(&it.as_str())),
                "{found:?}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_counter_that_stays_narrow_is_named() {
    let by_trigger = "ALTER TABLE shelves ALTER id DROP DEFAULT; CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql \
        AS $$ BEGIN NEW.id := nextval('public.shelf_counter'); RETURN NEW; END $$; \
        CREATE TRIGGER t BEFORE INSERT ON shelves FOR EACH ROW EXECUTE FUNCTION f()";
    let default = "ALTER TABLE shelves ALTER id SET DEFAULT nextval('shelf_counter')";
    let widen = "ALTER SEQUENCE shelf_counter AS bigint NO MAXVALUE";
    for (change, named, cure) in [
        ("", widen, widen),
        (by_trigger, widen, widen),
        (&format!("{default}::int"), "::integer of shelves.id", default),
    ] {
        let mut trial =
            widening(Postgres, &[include_str!("../schemas/still-32-bits.sql"), change].concat())
                .await;
        let migration = stopped_by(&trial, &[named]).await;
        trial.run(cure).await;
        finish(migration).await;
        trial
            .run("SELECT setval('shelf_counter', 2147483647); INSERT INTO shelves DEFAULT VALUES")
            .await;
        assert_eq!(trial.count("shelves WHERE id = 2147483648").await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_wide_key_is_as_full_as_its_sequence() {
    let mut trial = widening(Postgres, include_str!("../schemas/still-32-bits.sql")).await;
    trial.run("ALTER TABLE shelves ALTER id TYPE bigint").await;
    assert_eq!(Headroom::read(&mut trial.session).await.unwrap()[0].greatest, i32::MAX.into());
    let error = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap_err();
    trial.run(error.to_string().split('`').nth(1).unwrap()).await;
    assert_eq!(Headroom::read(&mut trial.session).await.unwrap()[0].greatest, i64::MAX.into());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_statistics_and_their_settings_stay() {
    for target in [Target::bigint(), flakes()] {
        let mut trial =
            Trial::of(Postgres, include_str!("../schemas/statistics.sql"), "shelves", target).await;
        trial.run("ALTER TABLE shelves CLUSTER ON shelves_pkey").await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::Constrained).await;
        assert_eq!(trial.count("pg_stats WHERE attname = 'shelf_id_new'").await, 1);
        finish(migration).await;
        let schema = dump::schema(&trial.database).await;
        for kept in ["CLUSTER ON by_shelf", "CLUSTER ON shelves_pkey", "n_distinct=-0.2"] {
            assert!(schema.contains(kept), "{kept}: {schema}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_users_of_the_old_sequence_are_named() {
    let trial =
        Trial::of(Postgres, include_str!("../schemas/lastval.sql"), "shelves", flakes()).await;
    let breakages = stopped_by(&trial, &["reserve()"]).await.plan().breakages();
    assert!(breakages.iter().any(|it| it.what.contains("currval()")));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_lastval_returns_the_new_key() {
    let schema = "CREATE TABLE shelves (id serial PRIMARY KEY, label text); \
        CREATE TABLE logs (id serial); INSERT INTO shelves (label) VALUES ('old')";
    let mut trial = Trial::of(Postgres, schema, "shelves", flakes()).await;
    finish(trial.begin(&[]).await).await;

    trial.run("INSERT INTO logs DEFAULT VALUES; INSERT INTO shelves (label) VALUES ('new')").await;
    assert_eq!(trial.count("shelves WHERE label = 'new' AND id = lastval()").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_zero_date_as_a_default_stays() {
    let mut trial =
        Trial::of(MariaDb, include_str!("../schemas/mysql-zero-date.sql"), "shelves", flakes())
            .await;
    finish(trial.begin(&[]).await).await;
    trial.run("INSERT INTO shelves (id) VALUES (7)").await;
    assert_eq!(trial.count("shelves WHERE year(dusted) = 0").await, 1);
}

async fn a_default_of_zero_for_no_row_stays(engine: Engine) {
    let key = match engine {
        MariaDb => "int AUTO_INCREMENT",
        Postgres => "serial",
        Engine::Sqlite => "INTEGER",
    };
    let schema =
        include_str!("../schemas/mysql-default-zero.sql").replace("int AUTO_INCREMENT", key);
    let mut trial = Trial::of(engine, &schema, "shelves", flakes()).await;
    let links = Links::default().reference("shelves.parent_id");
    let plan = survey_with(&mut trial.session, &trial.wish, &links, &SystemClock).await.unwrap();
    assert!(plan.findings.iter().all(|it| it.name.is_empty()), "{:?}", plan.findings);
    finish(Migration::begin(&trial.database.address, &plan, accepting(&[])).await.unwrap()).await;
    trial.run("INSERT INTO shelves (id) VALUES (7)").await;
    assert_eq!(trial.count("shelves WHERE parent_id = 0").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_exchange_waits_for_old_snapshots_and_keeps_zerofill() {
    let mut trial = widening(MariaDb, include_str!("../schemas/mysql-copy.sql")).await;
    let options = Options { patience: Duration::from_secs(2), ..Options::default() };
    let mut migration =
        Migration::begin(&trial.database.address, &trial.plan().await, options).await.unwrap();
    migration.advance().await.unwrap();
    trial.run("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION WITH CONSISTENT SNAPSHOT").await;
    let error = migration.advance_to(Phase::Contracted).await.unwrap_err();
    assert!(matches!(error, Error::OldSnapshots { .. }), "{error}");
    assert_eq!(trial.count("shelves").await, 2);
    trial.run("COMMIT").await;
    finish(migration).await;
    assert_eq!(
        rows(&mut trial.session, "SELECT CONCAT(id) FROM shelves").await,
        ["000001", "000002"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_names_what_takes_no_bigint() {
    let mut trial = widening(Postgres, include_str!("../schemas/late-refusals.sql")).await;
    trial.assert_finding("dependents", "index boxes_shelf_id_idx").await;
    trial.run("DROP INDEX boxes_shelf_id_idx").await;
    stopped_by(&trial, &["boxes_shelf_id_check"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rows_that_may_refer_elsewhere_are_not_to_be_deleted() {
    let mut trial =
        Trial::of(Postgres, include_str!("../schemas/advice-to-delete.sql"), "shelves", flakes())
            .await;
    let links = Links::default().reference("pins.entity_id");
    let plan = survey_with(&mut trial.session, &trial.wish, &links, &SystemClock).await.unwrap();
    let text = format!("{:?}", plan.findings);
    assert!(
        text.contains("may be polymorphic")
            && text.contains("references.md")
            && !text.contains("delete"),
        "{text}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_indirect_uses_of_ids_close_the_last_gate() {
    let good = "CREATE PROCEDURE good_lock() LANGUAGE sql AS \
        'SELECT pg_advisory_lock(id), lpad(id::text, 9) FROM shelves'";
    for (target, more) in [(Target::bigint(), good), (flakes(), "")] {
        let schema = [include_str!("../schemas/indirect-uses.sql"), more].concat();
        let trial = Trial::of(Postgres, &schema, "shelves", target).await;
        stopped_by(&trial, &["trigger archive", "lock_all()"]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_stored_rows_are_a_loss_only_if_there_are_any() {
    let schema = format!(
        "{PAIR}; CREATE TYPE change AS (before p[]); CREATE VIEW good_rows AS SELECT p FROM p; \
         CREATE TABLE history (whole p, nested change, good_null p, good_list p[] DEFAULT '{{}}')"
    );
    for target in [Target::bigint(), flakes()] {
        let mut trial = Trial::of(Postgres, &schema, "p", target).await;
        let mut migration = trial.begin(&[]).await;
        trial.run("INSERT INTO history SELECT p, ROW(ARRAY[p])::change FROM p").await;
        trial.assert_finding("lost", "column whole").await;
        let before_last = migration.plan().phases().filter(|it| !it.is_destructive()).last();
        advance_to(&mut migration, before_last.unwrap()).await;
        let reasons = closed(&mut migration).await;
        assert!(reasons.contains("column nested") && !reasons.contains("good_"), "{reasons}");
        trial.run(reasons.split('`').find(|it| it.contains("ALTER whole")).unwrap()).await;
        drop(migration);
        let address = &trial.database.address;
        finish(Migration::open(address, "p", accepting(&["lost"])).await.unwrap()).await;
        assert_eq!(trial.count("history WHERE whole ->> 'id' = '2'").await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_names_a_check_that_rows_violate() {
    let schema = format!("{PAIR}; ALTER TABLE a ADD CONSTRAINT large CHECK (x > 1) NOT VALID");
    let mut trial = Trial::new(Postgres, &schema).await;
    trial.assert_finding("", "violate the check large").await;
    trial.run("UPDATE a SET x = 2").await;
    assert!(!format!("{:?}", trial.plan().await.findings).contains("violate"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_missing_right_is_no_violation_of_a_check() {
    let schema = format!(
        "{PAIR}; CREATE FUNCTION fits(x INT) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END'; \
         ALTER TABLE a ADD CONSTRAINT fitting CHECK (fits(x)) NOT VALID; \
         REVOKE EXECUTE ON FUNCTION fits FROM PUBLIC; GRANT SELECT ON p, a TO PUBLIC; SET ROLE pg_monitor"
    );
    let mut trial = Trial::new(Postgres, &schema).await;
    let plan = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap();
    let text = format!("{:?}", plan.findings);
    assert!(
        text.contains("fitting of a could not be tested") && !text.contains("violate"),
        "{text}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_foreign_key_that_is_not_valid_stays_so() {
    // Only a widening can keep a reference to a missing row of `p`.
    for (target, parent) in [(flakes(), 2), (Target::bigint(), 7)] {
        let schema = format!(
            "{PAIR}; CREATE UNIQUE INDEX ON a (p, x); CREATE TABLE b (p INT, x INT); \
             INSERT INTO b VALUES ({parent}, 7); ALTER TABLE b ADD FOREIGN KEY (p) REFERENCES p NOT VALID, \
             ADD FOREIGN KEY (p, x) REFERENCES a (p, x) NOT VALID"
        );
        let mut trial = Trial::of(Postgres, &schema, "p", target).await;
        let mut migration = trial.begin(&[]).await;
        assert!(!format!("{:?}", migration.plan().findings).contains("no row"));
        let before_last = migration.plan().phases().filter(|it| !it.is_destructive()).last();
        advance_to(&mut migration, before_last.unwrap()).await;
        back_to_planned(&mut migration).await;
        finish(migration).await;
        assert_eq!(trial.count("pg_constraint WHERE contype = 'f' AND NOT convalidated").await, 2);
        assert_eq!(trial.count("pg_constraint WHERE contype = 'f' AND convalidated").await, 1);
        assert_eq!(trial.count("b WHERE p IS NOT NULL").await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL 18: scripts/test latest"]
async fn postgres_18_a_foreign_key_of_a_partitioned_table_stays_not_valid() {
    let schema = format!(
        "{PAIR}; CREATE TABLE b (p INT, x INT) PARTITION BY HASH (x); \
         CREATE TABLE b0 PARTITION OF b FOR VALUES WITH (MODULUS 1, REMAINDER 0); \
         INSERT INTO b VALUES (1, 1); ALTER TABLE b ADD CONSTRAINT lax FOREIGN KEY (p) REFERENCES p NOT VALID"
    );
    for target in [flakes(), Target::bigint()] {
        let mut trial = Trial::of(Postgres, &schema, "p", target).await;
        finish(trial.begin(&[]).await).await;
        assert_eq!(
            trial.count("pg_constraint WHERE conname = 'lax' AND NOT convalidated").await,
            2
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_generated_column_that_stays_narrow_is_named() {
    let schema = "CREATE TABLE shelves (id INT PRIMARY KEY, twice INT AS (id * 2) STORED, good_shard INT AS (id % 4))";
    stopped_by(&widening(MariaDb, schema).await, &["column twice"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_index_keeps_its_comment_and_stays_hidden() {
    let mut trial = Trial::new(MariaDb, PAIR).await;
    trial
        .run("CREATE INDEX rare ON a (x, p) COMMENT 'p''s?' /*M! IGNORED */ /*!80000 INVISIBLE */")
        .await;
    finish(trial.begin(&[]).await).await;
    let kept = "information_schema.statistics WHERE table_schema = DATABASE() AND index_comment LIKE 'p''s_' \
        /*M! AND ignored = 'YES' */ /*!80000 AND is_visible = 'NO' */";
    assert_eq!(trial.count(kept).await, 2);
}

async fn a_numeric_reference_stops_the_plan(engine: Engine) {
    let schema = format!(
        "{PAIR}; CREATE TABLE bills (p_id NUMERIC(10), fee NUMERIC(10)); INSERT INTO bills VALUES (2, 2)"
    );
    let asked = crate::unlinked::stopping(&Trial::new(engine, &schema).await).await;
    assert_eq!(asked, ["bills.fee", "bills.p_id", "p.n"]);
}

every_engine!(schemas: a_default_of_zero_for_no_row_stays, a_numeric_reference_stops_the_plan);
