//! Tests of PostgreSQL roles that each have a schema of their own, and of reads on an empty server.

use std::sync::{Arc, Barrier};
use std::thread;

use idgen_lease::Store;
use idgen_range::{Error, Options, Sequences};
use idgen_store::RemoteStore;

use crate::realm;
use crate::server::{Server, new_database, sql};

/// Creates a role with a schema of the same name. Returns the name and the role's address.
fn role(database: &str, name: &str) -> (String, String) {
    let name = format!("{name}_{}", std::process::id());
    sql(database, &format!("CREATE ROLE {name} LOGIN; CREATE SCHEMA AUTHORIZATION {name}"));
    let (_, host) = database.split_once('@').unwrap();
    (name.clone(), format!("postgres://{name}@{host}"))
}

fn sequences(address: &str) -> Sequences {
    Sequences::new(Arc::new(RemoteStore::connect(address).unwrap()), Options::new())
}

fn next(address: &str) -> Result<u64, Error> {
    let sequences = sequences(address);
    if sequences.list()?.is_empty() {
        sequences.create("orders", 1)?;
    }
    Ok(sequences.take_unbuffered("orders", 1)?.first)
}

fn schemas(database: &str) -> Vec<String> {
    let query =
        "SELECT DISTINCT CAST(schemaname AS text) FROM pg_tables WHERE tablename ~ '^idgen'";
    sql(database, query)
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn an_address_that_names_its_schema_gets_its_own_tables_and_a_warning() {
    let database = new_database("tenants");
    sql(&database, "CREATE SCHEMA a; CREATE SCHEMA b; CREATE SCHEMA c");
    assert_eq!(next(&format!("{database}?options[search_path]=a")).unwrap(), 1);
    for option in ["options[search_path]=b", "options=-csearch_path%3Dc"] {
        let tenant = format!("{database}?{option}");
        assert!(
            RemoteStore::connect(&tenant).unwrap().warnings().concat().contains("the same ids")
        );
        assert_eq!(next(&tenant).unwrap(), 1);
    }
    assert_eq!(schemas(&database).len(), 3);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_second_role_is_refused_and_both_ways_to_go_on_work() {
    let database = new_database("two_roles");
    let ((owner, first), (guest, second)) = (role(&database, "owner"), role(&database, "guest"));
    assert_eq!(next(&first).unwrap(), 1);
    let of_ids = RemoteStore::connect(&second).unwrap().declare_unused(&realm()).unwrap_err();
    for error in [next(&second).unwrap_err().to_string(), of_ids.to_string()] {
        let words = [&owner, "search_path", "?idgen=NAME"];
        assert!(words.iter().all(|word| error.contains(word)), "{error}");
        assert!(!error.contains("network"), "{error}");
    }
    assert_eq!(next(&format!("{second}?idgen=apart")).unwrap(), 1);
    sql(
        &database,
        &format!(
            "ALTER ROLE {guest} SET search_path = {guest}, {owner}; \
             GRANT USAGE ON SCHEMA {owner} TO {guest}; \
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {owner} TO {guest}"
        ),
    );
    assert_eq!(next(&second).unwrap(), 2);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn of_roles_that_start_at_once_only_one_creates_tables() {
    let database = new_database("at_once");
    let roles = ["first", "second", "third", "fourth"].map(|name| role(&database, name).1);
    for round in 0..5 {
        let barrier = Barrier::new(roles.len());
        let start = |address| {
            let sequences = sequences(&format!("{address}?idgen=round{round}"));
            sequences.list().unwrap(); // opens the connection
            barrier.wait();
            sequences.create("orders", 1).is_ok()
        };
        let started = thread::scope(|scope| {
            roles.each_ref().map(|it| scope.spawn(|| start(&*it))).map(|it| it.join().unwrap())
        });
        assert_eq!(started.iter().filter(|&&is_started| is_started).count(), 1);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_missing_table_is_created_beside_the_others() {
    let database = new_database("shadow");
    assert_eq!(next(&database).unwrap(), 1);
    let (name, address) = role(&database, "late");
    let grants = format!(
        "GRANT CREATE ON SCHEMA public TO {name}; GRANT ALL ON ALL TABLES IN SCHEMA public TO {name}"
    );
    sql(&database, &format!("DROP TABLE idgen_server; {grants}"));
    assert!(matches!(next(&address), Err(Error::Stopped { .. })));
    assert_eq!(schemas(&database), ["public"]);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn two_sets_that_exist_keep_working_with_a_warning() {
    let database = new_database("two_sets");
    let ((name, first), (_, second)) = (role(&database, "one"), role(&database, "other"));
    assert_eq!(next(&first).unwrap(), 1);
    let store = RemoteStore::connect(&second).unwrap();
    sql(&second, &store.schema().unwrap().unwrap());
    assert_eq!((next(&first).unwrap(), next(&second).unwrap()), (2, 1));
    let warnings = store.warnings().concat();
    assert!(warnings.contains(&name) && warnings.contains("the same ids"), "{warnings}");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_pool_and_an_address_share_a_schema() {
    let database = new_database("pool_schema");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let pool = runtime.block_on(sqlx::PgPool::connect(&database)).unwrap();
    let store = RemoteStore::postgres(&pool).in_schema("order").unwrap();
    let address = format!("{database}?options[search_path]=order");
    // The runtime must go on driving the pool's connections.
    let numbers = runtime.spawn_blocking(move || {
        store.set_up(&[realm()], &[], None).unwrap();
        let of_pool = Sequences::new(Arc::new(store), Options::new());
        [next(&address).unwrap(), of_pool.take_unbuffered("orders", 1).unwrap().first]
    });
    assert_eq!(runtime.block_on(numbers).unwrap(), [1, 2]);
    assert_eq!(schemas(&database), ["order"]);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn the_name_of_a_schema_stays_a_name() {
    let database = new_database("odd_schemas");
    for (name, written) in [("My.Shop", "%22My.Shop%22"), ("it's$1?", "%22it%27s%241%3F%22")] {
        sql(&database, &format!("CREATE SCHEMA \"{name}\""));
        let address = format!("{database}?options[search_path]={written}");
        assert_eq!([next(&address).unwrap(), next(&address).unwrap()], [1, 2]);
        assert!(schemas(&database).contains(&name.into()));
    }
}

#[test]
#[ignore = "needs a PostgreSQL and a MariaDB: scripts/test stores"]
fn reads_create_no_table_and_no_token() {
    for server in [Server::postgres("reads"), Server::mariadb("reads")] {
        let (database, prefix) = server.address().split_once("?idgen=").unwrap();
        let store = RemoteStore::connect(server.address()).unwrap();
        let read = || {
            assert!(store.nodes(&realm()).unwrap().is_empty());
            assert!(sequences(server.address()).list().unwrap().is_empty());
            let shown = sequences(server.address()).status("orders");
            assert!(matches!(shown, Err(Error::Unknown { .. })), "{shown:?}");
        };
        let rows = |of: String| sql(database, &format!("SELECT CONCAT(count(*)) FROM {of}"));
        read();
        let tables = format!("information_schema.tables WHERE table_name LIKE '{prefix}%'");
        assert_eq!(rows(tables), ["0"]);
        sql(database, &store.schema().unwrap().unwrap());
        read();
        assert_eq!(
            [rows(format!("{prefix}_server")), rows(format!("{prefix}_namespaces"))],
            [["0"]; 2]
        );
    }
}
