//! Tests two kinds of access control on PostgreSQL. Rights that were granted on an old id column
//! must also apply to its new id column. If row-level security hides rows from the operator, the
//! migration must refuse to start.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Phase};

use crate::answered::survey;
use crate::course::advance_to;
use crate::references::{begun, shop};
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::trial::{PAIR, Trial, accepting};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rights_on_old_ids_are_carried_over() {
    let database = shop(Engine::Postgres).await;
    let mut session = database.session().await;
    // Use a unique name, because all databases of a server share their roles.
    let role = format!("\"Anne of {}\"", std::process::id());
    for sql in [
        format!("CREATE ROLE {role}"),
        format!("GRANT SELECT (n, c_id), INSERT (n, c_id) ON o TO {role}"),
        format!("GRANT UPDATE (c_id) ON o TO {role} WITH GRANT OPTION"),
        "GRANT REFERENCES (id) ON c TO PUBLIC".into(),
    ] {
        run(&mut session, &sql).await;
    }
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let rights = "SELECT string_agg(x.privilege_type || x.is_grantable, ' ' ORDER BY x.privilege_type) \
        FROM pg_attribute a CROSS JOIN aclexplode(a.attacl) x WHERE a.attrelid = '$t'::regclass AND a.attname = '$c'";
    for (table, column) in [("o", "c_id"), ("o", "other"), ("c", "id"), ("c", "parent")] {
        let mut found = Vec::new();
        for column in [column, &format!("{column}_new")] {
            let query = rights.replace("$t", table).replace("$c", column);
            found.push(session.row(&query, &[]).await.unwrap().unwrap().optional(0));
        }
        assert_eq!(found[0], found[1], "{table}.{column}");
    }
    for sql in [
        format!("SET ROLE {role}"),
        "INSERT INTO o (n, c_id_new) SELECT 70, c_id_new FROM o WHERE n = 2".into(),
        "UPDATE o SET c_id = NULL, c_id_new = NULL WHERE n = 70".into(),
        "RESET ROLE".into(),
        format!("DROP OWNED BY {role}"),
        format!("DROP ROLE {role}"),
    ] {
        run(&mut session, &sql).await;
    }
}

/// If row-level security hides rows from the operator, the backfill would skip those rows. So
/// planning the migration must fail.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rows_that_a_policy_hides_from_the_operator_are_an_error() {
    let database = shop(Engine::Postgres).await;
    let mut session = database.session().await;
    let role = format!("keeper_{}", std::process::id());
    for sql in [
        format!("CREATE ROLE {role} LOGIN"),
        format!("ALTER TABLE c OWNER TO {role}"),
        format!("ALTER TABLE o OWNER TO {role}"),
        "ALTER TABLE c ENABLE ROW LEVEL SECURITY".into(),
        "CREATE POLICY few ON c USING (id > 1)".into(),
    ] {
        run(&mut session, &sql).await;
    }
    let address = database.address.replace("idgen@", &format!("{role}@"));
    let mut keeper = Session::connect(&address).await.unwrap();
    let wish = Wish::new("c", flakes());
    survey(&mut keeper, &wish, &SystemClock).await.unwrap(); // an owner sees all rows
    run(&mut session, "ALTER TABLE c FORCE ROW LEVEL SECURITY").await;
    let error = survey(&mut keeper, &wish, &SystemClock).await.unwrap_err().to_string();
    assert!(error.contains("row-level security") && error.contains("\"c\""), "{error}");
    drop(keeper);
    run(&mut session, &format!("REASSIGN OWNED BY {role} TO idgen; DROP ROLE {role}")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_names_a_lacking_schema_and_an_existing_one_is_enough() {
    let role = format!("idgen_owner_{}", std::process::id());
    let schema = format!(
        "{PAIR}; CREATE ROLE {role} LOGIN; ALTER TABLE p OWNER TO {role}; ALTER TABLE a OWNER TO {role}; \
         GRANT CREATE ON SCHEMA public TO {role}"
    );
    let mut trial = Trial::new(Engine::Postgres, &schema).await;
    let (_, server) = trial.database.address.split_once('@').unwrap();
    trial.database.address = format!("postgres://{role}@{server}");
    let advice = format!("CREATE SCHEMA idgen_migrate AUTHORIZATION {role}");
    trial.assert_finding("rights", &advice).await;
    trial.run(&advice).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
    trial.run(&format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_role_that_began_may_read_the_mapping_of_another_role() {
    for (number, handover) in [Phase::Constrained, Phase::OldWritesStopped].into_iter().enumerate()
    {
        let mut database = Database::new(Engine::Postgres).await;
        let admin = database.address.clone();
        let role = format!("beginner_{}_{number}", std::process::id());
        let (_, name) = admin.rsplit_once('/').unwrap();
        let create = format!("CREATE ROLE {role} LOGIN; ALTER DATABASE {name} OWNER TO {role}");
        run(&mut database.session().await, &create).await;
        database.address = format!("postgres://{role}@{}", admin.split_once('@').unwrap().1);
        let mut trial = Trial::within(database, PAIR).await;
        advance_to(&mut trial.begin(&[]).await, handover).await;
        let open =
            async |address: &str| Migration::open(address, "p", accepting(&[])).await.unwrap();
        advance_to(&mut open(&admin).await, Phase::Contracted).await;

        assert_eq!(trial.count("idgen_migrate.lookup_p").await, 2);
        let mut migration = open(&trial.database.address).await;
        migration.export(&mut |_, _| Ok(())).await.unwrap();
        migration.forget_with_mapping().await.unwrap();
    }
}
