//! An operator who follows a message or the manual gets further.

use idgen_migrate::plan::Links;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;
use idgen_migrate::{Failpoints, Migration, Options, Phase, Views};

use crate::course::{advance_to, back_to_planned};
use crate::declared::begin;
use crate::obstacles::closed;
use crate::server::Database;
use crate::trial::{PAIR, Trial, accepting};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_widening_with_partitions_resumes_its_last_phase() {
    let schema = format!(
        "{PAIR}; CREATE TABLE e (p INT REFERENCES p, n INT) PARTITION BY LIST (n); \
         CREATE TABLE e_1 PARTITION OF e DEFAULT; INSERT INTO e VALUES (1, 1)"
    );
    for place in 0.. {
        let mut trial = Trial::of(Engine::Postgres, &schema, "p", Target::bigint()).await;
        advance_to(&mut trial.begin(&[]).await, Phase::Constrained).await;
        let address = &trial.database.address;
        let options = Options { failpoints: Failpoints::stop_at(place), ..accepting(&[]) };
        if Migration::open(address, "p", options).await.unwrap().advance().await.is_ok() {
            break;
        }

        advance_to(&mut open(address).await, Phase::Contracted).await;
        assert_eq!(trial.count("pg_constraint WHERE contype = 'f' AND convalidated").await, 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL and a MariaDB: scripts/test schemas"]
async fn a_widening_rolls_back_without_a_dropped_foreign_key() {
    let schema = PAIR.replace("FOREIGN KEY", "CONSTRAINT link FOREIGN KEY");
    for engine in [Engine::Postgres, Engine::MariaDb] {
        let mut trial = Trial::of(engine, &schema, "p", Target::bigint()).await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::Constrained).await;
        trial.run("ALTER TABLE a DROP CONSTRAINT link").await;

        back_to_planned(&mut migration).await;
        trial.run("INSERT INTO a VALUES (2, 99, 2)").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_and_sqlite_ask_for_no_second_when_clause() {
    let trigger = "CREATE TRIGGER t BEFORE UPDATE ON p FOR EACH ROW WHEN (NEW.n > 0)";
    for (engine, body) in [
        (Engine::Postgres, "EXECUTE FUNCTION suppress_redundant_updates_trigger()"),
        (Engine::Sqlite, "BEGIN SELECT 1; END"),
    ] {
        let trial = Trial::new(engine, &format!("{PAIR}; {trigger} {body}")).await;
        trial.assert_finding("on-update", "has a WHEN clause").await;
    }
}

async fn open(address: &str) -> Migration {
    Migration::open(address, "p", accepting(&[])).await.unwrap()
}

/// Returns an administrator's trial with tables that belong to a new role, and that role's address.
async fn with_owner() -> (Trial, String) {
    let database = Database::new(Engine::Postgres).await;
    let (_, name) = database.address.rsplit_once('/').unwrap();
    let owner = database.address.replace("idgen@", &format!("{name}@"));
    let schema = format!(
        "CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}; SET ROLE {name}; {}; RESET ROLE",
        PAIR.replace("id INT", "id serial")
    );
    (Trial::within(database, &schema).await, owner)
}

fn can_dump(address: &str) -> bool {
    std::process::Command::new("pg_dump").arg(address).output().unwrap().status.success()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_owner_can_dump_while_an_administrator_migrates() {
    let (trial, owner) = with_owner().await;
    let mut migration = trial.begin(&[]).await;
    for phase in Phase::ALL {
        advance_to(&mut migration, phase).await;
        assert!(can_dump(&owner), "{phase}");
    }
    migration.forget_with_mapping().await.unwrap();
    assert!(can_dump(&owner));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_grant_that_exposes_another_migration_is_only_printed() {
    let (mut trial, owner) = with_owner().await;
    trial.run("CREATE TABLE other (id INT PRIMARY KEY); GRANT SELECT ON other TO PUBLIC").await;
    trial.wish.table = "other".into();
    trial.begin(&[]).await;

    trial.wish.table = "p".into();
    let checks = trial.begin(&[]).await.advance().await.unwrap().checks;
    assert!(!can_dump(&owner));
    let warning = checks.iter().find(|check| check.name == "rights").unwrap();
    trial.run(warning.found.split_once("run: ").unwrap().1).await;
    assert!(can_dump(&owner));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_adoption_names_the_role_that_can_finish_it() {
    let (mut trial, owner) = with_owner().await;
    let administrator = std::mem::replace(&mut trial.database.address, owner.clone());
    advance_to(&mut trial.begin(&[]).await, Phase::ReadingNew).await;
    advance_to(&mut open(&administrator).await, Phase::Swapped).await;
    trial.run("ALTER TABLE a DISABLE TRIGGER USER").await;

    let mut migration = open(&owner).await;
    let of_adoption = migration.adopt(&Links::default()).await.unwrap_err();
    let of_gate = migration.advance().await.unwrap_err();
    for error in [of_adoption, of_gate] {
        assert!(error.to_string().contains("adopt` as the role idgen,"), "{error}");
    }
    drop(migration);

    open(&administrator).await.adopt(&Links::default()).await.unwrap();
    advance_to(&mut open(&owner).await, Phase::OldWritesStopped).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_no_grant_exposes_a_later_migration_of_a_hidden_table() {
    let (mut trial, owner) = with_owner().await;
    trial.run("CREATE TABLE other (id INT PRIMARY KEY)").await;
    let checks = trial.begin(&[]).await.advance().await.unwrap().checks;
    assert!(checks.iter().any(|check| check.name == "rights"));

    trial.wish.table = "other".into();
    trial.begin(&[]).await;
    let mut session = Session::connect(&owner).await.unwrap();
    assert!(session.run("SELECT plan FROM idgen_migrate.state").await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_later_migration_warns_of_an_earlier_grant() {
    let warning = async |trial: &Trial| {
        trial.plan().await.findings.into_iter().find(|finding| finding.what.contains("REVOKE"))
    };
    let (mut trial, owner) = with_owner().await;
    let mut earlier = trial.begin(&[]).await;
    trial.run("CREATE TABLE other (id INT PRIMARY KEY); GRANT SELECT ON other TO PUBLIC").await;
    trial.wish.table = "other".into();
    assert_eq!(warning(&trial).await, None);

    trial.run("REVOKE SELECT ON other FROM PUBLIC").await;
    let found = warning(&trial).await.unwrap();

    // An app that uses `Live` has this privilege, and needs the records.
    let role = found.what.rsplit(' ').next().unwrap();
    trial.run(&format!("GRANT INSERT ON idgen_migrate.ledger TO {role}")).await;
    assert_eq!(warning(&trial).await, None);

    trial.run(found.what.split_once("run: ").unwrap().1).await;
    earlier.advance().await.unwrap();
    let mut session = Session::connect(&owner).await.unwrap();
    assert!(session.run("SELECT * FROM idgen_migrate.ledger").await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_migration_starts_although_pg_roles_is_hidden() {
    let (mut trial, owner) = with_owner().await;
    trial.run("REVOKE SELECT ON pg_roles FROM PUBLIC").await;
    trial.database.address = owner;
    assert!(trial.database.session().await.run("SELECT FROM pg_roles").await.is_err());

    advance_to(&mut trial.begin(&[]).await, Phase::Verified).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_views_warn_of_a_text_reference() {
    let notes = "CREATE TABLE notes (owner_type text, owner_id text); INSERT INTO notes VALUES ('a b', '1')";
    let mut trial = Trial::new(Engine::Postgres, &format!("{PAIR}; {notes}")).await;
    let role = idgen_migrate::plan::Role::TextReference;
    let links = Links::default().role("notes.owner_id:owner_type=a b", role);
    advance_to(&mut begin(&mut trial, &links).await, Phase::Verified).await;

    let views = Views::create(&trial.database.address, "next", &["p".into()], accepting(&[]))
        .await
        .unwrap();
    let warnings = views.warnings().join("\n");
    assert!(warnings.contains("repair p 'notes.owner_id:owner_type=a b'"), "{warnings}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_each_message_about_ids_of_deleted_rows_leads_to_the_recipe() {
    let recipe = "references.md#history-tables";
    let log = "CREATE TABLE log (p_id INT NOT NULL); INSERT INTO log VALUES (1), (99)";
    let mut trial = Trial::new(Engine::Sqlite, &format!("{PAIR}; {log}")).await;
    trial.assert_finding("unlinked", recipe).await;

    let mut migration = begin(&mut trial, &Links::default().reference("log.p_id")).await;
    assert!(migration.plan().findings.iter().any(|finding| finding.what.contains(recipe)));
    advance_to(&mut migration, Phase::Backfilling).await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains(recipe), "{reasons}");
}
