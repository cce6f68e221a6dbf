//! The last release shares a fleet on PostgreSQL with this command, whichever has set it up.

use super::super::machine::{Machine, assert_unique, node_of};
use super::super::released::released;
use super::pooler;
use super::{assert_schemas, shop};

/// Each machine has the deployed address, by its own way to the database.
fn share_a_fleet(members: &[(&Machine, &str)]) {
    let (first, store) = members[0];
    first.ok(&format!("sequence create orders --store {store}"));
    let mut streams = Vec::new();
    for (number, (machine, store)) in (1..).zip(members) {
        let next = machine.ok(&format!("sequence next orders --store {store}"));
        assert_eq!(next, format!("{number}\n"));
        machine.ok(&format!("store check --store {store}"));
        streams.push(machine.stream(&format!("--store {store}")));
    }
    assert_unique(&Vec::from_iter(streams.iter_mut().map(|it| node_of(it.next().unwrap()))));
}

#[test]
#[ignore = "needs the release, PostgreSQL and PgBouncer: scripts/test released"]
fn in_a_schema() {
    let (old, new) = (released(), Machine::new());
    for is_set_up_by_release in [false, true] {
        let database = shop();
        let store = if is_set_up_by_release {
            database.run("CREATE SCHEMA ids");
            old.setup(&format!("{}?options[search_path]=ids", database.address))
        } else {
            new.setup(&format!("{} --schema ids", database.address))
        };
        let pooler = pooler(&database.address, "", "");
        let pooled = store.replace(&database.address, &pooler.address);
        share_a_fleet(&[(&old, &store), (&new, &store), (&new, &pooled)]);
        old.refuses(&format!("generate --store {}", database.address), "a second set");
        assert_schemas(&database, "ids");
    }
}

#[test]
#[ignore = "needs the release, PostgreSQL and PgBouncer: scripts/test released"]
fn without_a_schema_also_through_a_pooler() {
    let (old, new) = (released(), Machine::new());
    for founder in [&old, &new] {
        let database = shop();
        let pooler = pooler(&database.address, "", "");
        let pooled = founder.setup(&pooler.address);
        let direct = pooled.replace(&pooler.address, &database.address);
        share_a_fleet(&[(&old, &pooled), (&new, &pooled), (&old, &direct), (&new, &direct)]);
        assert_schemas(&database, "public");
    }
}
