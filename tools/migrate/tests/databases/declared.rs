//! Tests of references without a foreign key that the operator declares.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Links, Plan};
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Migration, Phase};

use crate::answered::survey_with;
use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::every_engine;
use crate::obstacles::closed;
use crate::rehearsal::{rehearse, unplanned};
use crate::trial::{PAIR, Trial, accepting};

/// The type of a post is a string that would end an SQL string.
const BLOG: &str = "CREATE TABLE p (id INT PRIMARY KEY, n INT, parent_id INT NOT NULL); \
    CREATE TABLE tags (id INT PRIMARY KEY); \
    CREATE TABLE e (n INT PRIMARY KEY, p_id INT); CREATE INDEX e_by_p ON e (p_id); \
    CREATE TABLE c (n INT PRIMARY KEY, owner_type VARCHAR(20), owner_id INT NOT NULL); \
    INSERT INTO p VALUES (1, 1, 0), (2, 2, 1), (3, 3, 1); INSERT INTO e VALUES (1, 1), (2, NULL), (3, 0); \
    INSERT INTO c VALUES (1, 'P''?', 1), (2, 'Tag', 1), (3, NULL, 77), (4, 'Page', 2)";

fn links() -> Links {
    let links = Links::default().reference("e.p_id").reference("p.parent_id");
    links.polymorphic("c.owner_id", "owner_type", "P'?").polymorphic(
        "c.owner_id",
        "owner_type",
        "Page",
    )
}

pub(crate) async fn plan(trial: &mut Trial, links: &Links) -> Result<Plan, Error> {
    survey_with(&mut trial.session, &trial.wish, links, &SystemClock).await
}

pub(crate) async fn begin(trial: &mut Trial, links: &Links) -> Migration {
    let plan = plan(trial, links).await.unwrap();
    Migration::begin(&trial.database.address, &plan, accepting(&[])).await.unwrap()
}

/// Lists what each reference leads to, by the columns with this suffix.
async fn targets(trial: &mut Trial, suffix: &str) -> Vec<String> {
    let query = format!(
        "SELECT 'c', c.n, coalesce(p.n, -c.owner_id{suffix}) FROM c \
         LEFT JOIN p ON p.id{suffix} = c.owner_id{suffix} AND c.owner_type IN ('P''?', 'Page') \
         UNION ALL SELECT 'e', e.n, coalesce(p.n, e.p_id{suffix}, -1) FROM e LEFT JOIN p ON p.id{suffix} = e.p_id{suffix} \
         UNION ALL SELECT 'p', x.n, coalesce(p.n, x.parent_id{suffix}) FROM p x LEFT JOIN p ON p.id{suffix} = x.parent_id{suffix}"
    );
    rows(&mut trial.session, &query).await
}

async fn declared_references_migrate_like_the_others(engine: Engine) {
    let mut trial = Trial::new(engine, BLOG).await;
    let mut migration = begin(&mut trial, &links()).await;
    for (phase, n) in Phase::ALL[1..10].iter().zip((10..).step_by(10)) {
        advance_to(&mut migration, *phase).await;
        let [post, tag, moved, back] = [n, n + 1, n + 2, n + 3];
        trial
            .run(&format!(
                "INSERT INTO p (id, n, parent_id) VALUES ({n}, {n} + 1000, 0); INSERT INTO e (n, p_id) VALUES ({n}, 2); \
                 INSERT INTO c (n, owner_type, owner_id) VALUES ({post}, 'Page', 3), ({tag}, 'Tag', 3), \
                 ({moved}, 'Page', 2), ({back}, 'Tag', 2); \
                 UPDATE c SET owner_type = 'Tag' WHERE n = {moved}; UPDATE c SET owner_type = 'Page' WHERE n = {back}"
            ))
            .await;
        if *phase >= Phase::Swapped {
            trial.run(&format!(
                "INSERT INTO c (n, owner_type, owner_id_new) SELECT {n} + 4, 'Page', id_new FROM p WHERE id = {n}; \
                 INSERT INTO c (n, owner_type, owner_id_new) VALUES ({n} + 5, 'Tag', {n})"
            ))
            .await;
        }
        if *phase >= Phase::Backfilled {
            assert_eq!(targets(&mut trial, "_new").await, targets(&mut trial, "").await, "{phase}");
        }
    }
    let before = targets(&mut trial, "").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(targets(&mut trial, "_new").await, before);
    assert!(dump::schema(&trial.database).await.contains("e_by_p"));
}

async fn a_rollback_restores_the_schema(engine: Engine) {
    let mut trial = Trial::new(engine, BLOG).await;
    let before = (dump::schema(&trial.database).await, targets(&mut trial, "").await);
    let mut migration = begin(&mut trial, &links()).await;
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    assert_eq!((dump::schema(&trial.database).await, targets(&mut trial, "").await), before);
}

async fn a_missing_row_stops_the_backfill_but_a_later_deletion_stops_nothing(engine: Engine) {
    let mut trial = Trial::new(engine, &format!("{BLOG}; INSERT INTO e VALUES (9, 9)")).await;
    let mut migration = begin(&mut trial, &links()).await;
    assert!(format!("{:?}", migration.plan().findings).contains("1 row of e refers to no row"));
    advance_to(&mut migration, Phase::Backfilling).await;
    assert!(closed(&mut migration).await.contains("1 row of e lacks p_id_new"));
    trial.run("DELETE FROM e WHERE n = 9").await;
    advance_to(&mut migration, Phase::Constrained).await;
    assert!(trial.session.run("INSERT INTO e (n, p_id) VALUES (9, 9)").await.is_err());
    trial.run("DELETE FROM p WHERE id = 2").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn a_polymorphic_column_that_is_declared_for_all_rows_stops_the_plan(engine: Engine) {
    let mut trial = Trial::new(engine, BLOG).await;
    let plain = Links::default().reference("e.p_id").reference("p.parent_id");
    let plan = plan(&mut trial, &plain.reference("c.owner_id")).await.unwrap();
    assert!(!format!("{:?}", plan.findings).contains("delete the rows"));
    let refused = Migration::begin(&trial.database.address, &plan, accepting(&["unlinked"])).await;
    let error = refused.map(drop).unwrap_err().to_string();
    assert!(error.contains("c.owner_id:owner_type=VALUE"), "{error}");
}

async fn a_dismissed_column_closes_no_gate(engine: Engine) {
    let schema = format!("{PAIR}; CREATE TABLE e (p_id INT); INSERT INTO e VALUES (1)");
    let mut trial = Trial::new(engine, &schema).await;
    let mut migration = begin(&mut trial, &Links::default().dismiss("e.p_id")).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    trial.run("CREATE TABLE f (p_id INT); INSERT INTO f VALUES (1)").await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("f.p_id") && !reasons.contains("e.p_id"), "{reasons}");
    migration.dismiss("f.p_id").await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_declaration_that_cannot_work_is_refused() {
    let mut trial = Trial::new(Engine::Postgres, BLOG).await;
    trial.wish.target = Target::uuid();
    let none = Links::default;
    for (links, expected) in [
        (none().reference("e.nothing"), "no column e.nothing"),
        (none().dismiss("nothing"), "no column nothing"),
        (none().reference("c.owner_type"), "change the column's type"),
        (none().polymorphic("c.owner_id", "kind", "P"), "no column kind"),
        (none().polymorphic("c.owner_id", "n", "P"), "'P' is none"),
        (links().reference("c.owner_id"), "different type columns"),
        (links(), "do not fit a new column of type uuid"),
    ] {
        let error = plan(&mut trial, &links).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_reference_with_another_collation_goes_on_as_the_error_says() {
    let schema = "CREATE TABLE p (id CHAR(36) COLLATE utf8mb4_unicode_ci PRIMARY KEY); \
        CREATE TABLE e (p_id CHAR(36) COLLATE utf8mb4_general_ci)";
    let mut trial = Trial::new(Engine::MariaDb, schema).await;
    let links = Links::default().reference("e.p_id");
    let error = plan(&mut trial, &links).await.unwrap_err().to_string();
    assert!(error.contains("the collation of the key"), "{error}");
    trial.run("ALTER TABLE e MODIFY p_id CHAR(36) COLLATE utf8mb4_unicode_ci").await;
    plan(&mut trial, &links).await.unwrap();
}

async fn a_rehearsal_finds_the_copied_values_unchanged(engine: Engine) {
    let report = rehearse(&Trial::new(engine, BLOG).await, &links(), "").await;
    assert_eq!(unplanned(&report), [""; 0]);
    assert_eq!(report.unchecked, [""; 0]);
}

every_engine!(
    schemas:
    a_rehearsal_finds_the_copied_values_unchanged,
    declared_references_migrate_like_the_others,
    a_rollback_restores_the_schema,
    a_missing_row_stops_the_backfill_but_a_later_deletion_stops_nothing,
    a_polymorphic_column_that_is_declared_for_all_rows_stops_the_plan,
    a_dismissed_column_closes_no_gate
);
