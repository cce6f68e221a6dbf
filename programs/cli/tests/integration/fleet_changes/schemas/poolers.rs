//! No line of a pooler's configuration may split a store into two sets of tables.

use super::super::machine::Machine;
use super::pooler;
use super::{assert_schemas, findings, shop};

const DROPS_OPTIONS: &str = "ignore_startup_parameters = options";

/// With these on its database line, the pooler logs in with the same settings as idgen does.
const IMITATION: &str = "timezone=UTC datestyle='ISO, MDY' client_encoding=UTF8";

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn if_a_pooler_drops_the_option_the_only_tables_are_used() {
    // The last pool has no second session for the login that has the option.
    for line in ["", IMITATION, "pool_mode=session pool_size=1"] {
        let (machine, database) = (Machine::new(), shop());
        let pooler = pooler(&database.address, line, DROPS_OPTIONS);
        let store = machine.setup(&pooler.address);
        machine.ok(&format!("sequence create orders --store {store}"));
        let named = format!("{}?options[search_path]=ids", pooler.address);
        let next = |store| format!("sequence next orders --store {store}");
        assert_eq!(machine.ok(&next(&named)), "1\n");
        database.run("CREATE SCHEMA ids");
        machine.warns(&next(&named), "remove the schema from the address");
        assert_eq!(machine.ok(&next(&store)), "3\n");
        assert!(findings(&named, "tables").contains("a pooler drops that option"));
        assert_schemas(&database, "public");
    }
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn only_a_direct_connection_begins_a_second_set_and_that_set_wins() {
    let (machine, database) = (Machine::new(), shop());
    let dropping = pooler(&database.address, IMITATION, DROPS_OPTIONS);
    let refusing = pooler(&database.address, IMITATION, "");
    let store = machine.setup(&dropping.address);
    machine.ok(&format!("sequence create orders --store {store}"));
    database.run("CREATE SCHEMA ids");
    let named = |server: &str| format!("{server}?options[search_path]=ids");
    let create = |server| format!("sequence create orders --first 500 --store {}", named(server));

    machine.refuses(&create(&refusing.address), "remove the schema from the address");
    machine.refuses(&format!("store setup {} --schema ids", dropping.address), "and stay there");
    machine.refuses(&format!("store move {store} {}", named(&dropping.address)), "same store");
    assert_schemas(&database, "public");
    assert_eq!(machine.ok(&format!("sequence next orders --store {store}")), "1\n");

    machine.ok(&create(&database.address));
    let next = |server| format!("sequence next orders --store {}", named(server));
    machine.warns(&next(&dropping.address), "the two sets can issue the same ids");
    assert_eq!(machine.ok(&next(&refusing.address)), "501\n");
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn a_search_path_that_a_pooler_sets_begins_no_second_set() {
    let (machine, database) = (Machine::new(), shop());
    machine.setup(&database.address);
    database.run("CREATE SCHEMA app");
    let pooler = pooler(&database.address, "connect_query='SET search_path = app'", "");
    let create = format!("sequence create orders --first 1 --store {}", pooler.address);
    machine.refuses(&create, "add options[search_path]=public");
    machine.ok(&format!("{create}?options[search_path]=public"));
    assert_schemas(&database, "public");
}
