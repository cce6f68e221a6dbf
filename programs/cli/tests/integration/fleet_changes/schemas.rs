//! A store in an app's database: a schema of its own, a pooler, and row security.

mod poolers;
mod released;

use idgen_rig::{PgBouncer, Redis};
use serde_json::Value;

use super::machine::Machine;
use crate::migrate::database::{Database, on_server};
use crate::program::Run;

/// A database with a table of the app's.
fn shop() -> Database {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run("CREATE TABLE orders (id bigint)");
    database
}

/// Creates a role without rights. Returns its name, and `address` with that role.
fn role(database: &Database, address: &str) -> (String, String) {
    let name = database.address.rsplit('/').next().unwrap();
    database.run(&format!("CREATE ROLE {name} LOGIN"));
    (name.into(), format!("postgres://{name}@{}", address.split_once('@').unwrap().1))
}

/// Checks that exactly these schemas have our tables.
#[track_caller]
fn assert_schemas(database: &Database, schemas: &str) {
    database.run(&format!(
        "DO $$ BEGIN ASSERT (SELECT COALESCE(string_agg(DISTINCT schemaname, ' '), '') \
         FROM pg_tables WHERE tablename ~ '^idgen_') = '{schemas}'; END $$"
    ));
}

fn check(store: &str) -> Vec<Value> {
    let output = Machine::new().command(&format!("store check --json --store {store}")).run();
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    report["findings"].as_array().unwrap().clone()
}

/// Like `store check --strict`, but other tests may have given the shared server a standby.
#[track_caller]
fn assert_no_warning(store: &str) {
    for finding in check(store).iter().filter(|it| it["topic"] != "replicas") {
        assert!(finding["level"] == "ok" || finding["level"] == "unknown", "{finding}");
    }
}

/// The level, fact and remedy of each finding on a topic.
fn findings(store: &str, topic: &str) -> String {
    let report = check(store);
    let all = report.iter().filter(|it| it["topic"] == topic);
    let parts = all.flat_map(|it| ["level", "fact", "remedy"].map(|key| it[key].as_str()));
    Vec::from_iter(parts.flatten()).join(" | ")
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn a_setup_creates_the_schema_and_a_pooler_needs_no_setting() {
    let (machine, database) = (Machine::new(), shop());
    let pooler = pooler(&database.address, "", "");
    let store = machine.setup(&format!("{} --schema ids", pooler.address));
    assert!(store.contains("?options[search_path]=ids&fleet="), "{store}");
    assert_eq!(machine.setup(&format!("{store} --schema ids")), store);
    assert_no_warning(&store);
    assert_eq!(findings(&store, "tables"), "");
    machine.ok(&format!("generate --store {store}"));
    machine.ok(&format!("sequence create orders --store {store}"));
    let direct = store.replace(&pooler.address, &database.address);
    let next = |store| machine.ok(&format!("sequence next orders --store {store}"));
    assert_eq!([next(&store), next(&direct)], ["1\n", "2\n"]);

    // The fleet gets its schema back after a loss.
    database.run("DROP SCHEMA ids CASCADE");
    machine.refuses(&format!("store setup {store}"), "store recover");
    machine.ok(&format!("store recover --none-missing --yes --store {store}"));
    assert_schemas(&database, "ids");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn an_address_with_another_schema_begins_no_second_set() {
    let (machine, database) = (Machine::new(), shop());
    let store = machine.setup(&format!("{} --schema ids", database.address));
    for address in [&store.replace("options[search_path]=ids&", ""), &database.address] {
        machine.refuses(&format!("generate --store {address}"), "add options[search_path]=ids");
    }
    let mistyped = format!("{}?options[search_path]=idz", database.address);
    machine.refuses(&format!("generate --store {mistyped}"), "the schema idz does not exist");
    assert_schemas(&database, "ids");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn existing_tables_stay_until_a_move() {
    let (machine, database) = (Machine::new(), shop());
    let store = machine.setup(&database.address);
    machine.ok(&format!("sequence create orders --store {store}"));
    machine.ok(&format!("sequence next orders --store {store}"));
    let setup = format!("store setup {} --schema ids", database.address);
    machine.refuses(&setup, "exist in the schema public");
    database.run("CREATE SCHEMA ids");
    machine.refuses(&setup, "exist in the schema public, and stay there");
    assert_schemas(&database, "public");

    let target = format!("{}?options[search_path]=ids", database.address);
    let moved = machine.ok(&format!("store move {store} {target}"));
    let moved = moved.split('\'').find(|part| part.contains("fleet=")).unwrap();
    assert_eq!(machine.ok(&format!("sequence next orders --store {moved}")), "2\n");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_schema_that_a_release_has_cut_off_begins_no_second_set() {
    let (machine, database) = (Machine::new(), shop());
    let store = machine.setup(&database.address);
    machine.ok(&format!("sequence create orders --store {store}"));
    database.run("CREATE SCHEMA ids");
    let named = format!("{}?application_name=worker#1&options[search_path]=ids", database.address);
    machine.warns(&format!("sequence next orders --store {named}"), "in the schema public");
    assert_schemas(&database, "public");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn an_administrator_can_create_the_schema() {
    let (machine, database) = (Machine::new(), shop());
    let (name, address) = role(&database, &database.address);
    let setup = format!("{address} --schema ids");
    machine.refuses(&format!("store setup {setup}"), "`idgen store sql --schema ids --store");
    database.run(&machine.ok(&format!("store sql --store {setup}")));
    machine.refuses(&format!("store setup {setup}"), "grant USAGE on the schema ids");
    database.run(&format!(
        "GRANT USAGE ON SCHEMA ids TO {name}; \
         GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA ids TO {name}"
    ));
    assert!(machine.setup(&setup).contains("outage=1h"));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_missing_schema_is_not_blamed_on_rights() {
    let database = shop();
    let path = |path| format!("{}?options[search_path]={path}", database.address);
    assert!(findings(&path("ids"), "rights").starts_with("ok"));
    assert!(findings(&path("a,b"), "rights").contains("the search path has no schema"));
}

#[test]
fn a_schema_needs_postgres_and_a_plain_name() {
    let machine = Machine::new();
    machine.refuses(&format!("store setup {} --schema ids", machine.sqlite("a")), "PostgreSQL");
    let sql = "store sql --store postgres://db/shop";
    for name in ["a&fleet=1", "Ids", "pg_ids", "1st", "a\"b"] {
        machine.refuses(&format!("{sql} --schema {name}"), "is not a valid name");
    }
    machine.refuses(
        &format!("{sql}?options[search_path]=a --schema b"),
        "already has the search_path a",
    );
}

/// The setup and the check name the protection, and a strict check passes.
fn names_protections(database: &Database) {
    let (machine, address) = (Machine::new(), &database.address);
    machine.warns(&format!("store setup {address}?idgen=other"), "tablesFilter: [\"!other_*\"]");
    let store = machine.setup(address);
    let found = findings(&store, "tables");
    let words = ["unknown", "such as orders", "Alembic", "Drizzle", "Flyway", "Prisma"];
    assert!(words.iter().all(|word| found.contains(word)), "{found}");
    assert_no_warning(&store);
    database.run("CREATE TABLE alembic_version (version_num text)");
    let found = findings(&store, "tables");
    assert!(found.contains("include_name") && !found.contains("Prisma"), "{found}");
    database.run("DROP TABLE alembic_version");
    database.run("DROP TABLE orders");
    assert_eq!(findings(&store, "tables"), "");
}

#[test]
fn tables_beside_an_apps_get_advice_on_sqlite() {
    names_protections(&Database::with("CREATE TABLE orders (id bigint)"));
}

#[test]
#[ignore = "needs a PostgreSQL and a MariaDB: scripts/test stores"]
fn tables_beside_an_apps_get_advice_on_servers() {
    let [postgres, mariadb] = ["IDGEN_TEST_POSTGRES", "IDGEN_TEST_MYSQL"].map(on_server);
    assert!(findings(&postgres.address, "tables").contains("--schema idgen"));
    for database in [&postgres, &mariadb] {
        database.run("CREATE TABLE orders (id bigint)");
        let names_flag = findings(&database.address, "tables").contains("--schema idgen");
        assert_eq!(names_flag, database.address.starts_with("postgres"));
        names_protections(database);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn row_security_is_not_taken_for_a_loss() {
    let (machine, database) = (Machine::new(), shop());
    let store = machine.setup(&format!("{} --schema ids", database.address));
    let (name, store) = role(&database, &store);
    let on_each_table = |sql: &str| {
        for table in ["namespaces", "nodes", "sequences", "server"] {
            database.run(&sql.replace('…', &format!("ids.idgen_{table}")));
        }
    };
    database.run(&format!("GRANT USAGE ON SCHEMA ids TO {name}"));
    on_each_table(&format!("GRANT SELECT, INSERT, UPDATE ON … TO {name}"));
    on_each_table("ALTER TABLE … ENABLE ROW LEVEL SECURITY");
    on_each_table("CREATE POLICY others ON … TO pg_monitor USING (true)");
    assert!(findings(&store, "rights").starts_with("fault | row security"));
    let without_fleet = store.split_once('&').unwrap().0;
    for (command, store) in [
        ("store check", &*store),
        ("generate", &store),
        ("sequence create orders", &store),
        ("generate", without_fleet),
    ] {
        let output = machine.command(&format!("{command} --store {store}")).run();
        let text = output.text();
        assert!(text.contains("row security") && !text.contains("recover"), "{command}: {text}");
    }
    on_each_table(&format!("CREATE POLICY idgen ON … TO {name} USING (true)"));
    assert_no_warning(&store);
    machine.ok(&format!("generate --store {store}"));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_numbered_database_of_redis_needs_select() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let rights = "+eval +evalsha +script|load +hget +hset +hmget +hgetall +info +time +scan";
    redis.send(&format!("ACL SETUSER app on >secret ~idgen:* {rights}"));
    let address = format!("redis://app:secret@127.0.0.1:{}", redis.port);
    machine.refuses(&format!("generate --store {address}/3"), "allow the user +select");
    redis.send("ACL SETUSER app +select");
    machine.setup(&format!("{address}/3"));
    machine.refuses(&format!("generate --store {address}/99"), "correct the database number");
}

/// Starts a PgBouncer in transaction mode, whose pool has the database's name. `line` is the end of the
/// pool's line in the configuration file, and `settings` are further lines.
fn pooler(database: &str, line: &str, settings: &str) -> PgBouncer {
    let name = database.rsplit('/').next().unwrap();
    PgBouncer::start(database, &[(name, line)], &format!("pool_mode = transaction\n{settings}"))
}
