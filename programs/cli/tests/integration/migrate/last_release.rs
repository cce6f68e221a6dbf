//! Migrations that pass between the last release's command and this one, and those that an early
//! release has left in `tools/migrate/tests/fixtures/phases`.

use std::{fs, thread};

use idgen_migrate::Phase;
use idgen_migrate::session::Session;

use super::database::{Database, on_server};
use super::words;
use crate::program::{self, Run};

const SHOP: &str = "CREATE TABLE p (id INT PRIMARY KEY, n INT); \
    CREATE TABLE o (id INT PRIMARY KEY, p_id INT NOT NULL, n INT, FOREIGN KEY (p_id) REFERENCES p (id)); \
    INSERT INTO p VALUES (1, 71); INSERT INTO o VALUES (1, 1, 71)";

pub(super) const START: &str = "start p --to snowflake";

/// The answers to what earlier releases did not ask.
const ANSWERS: &str = "--accept column-order --dismiss o.id";

fn postgres() -> Database {
    on_server("IDGEN_TEST_POSTGRES")
}

/// Runs a check on an empty database of each engine at once.
fn on_every_engine(check: impl Fn(&Database) + Sync) {
    thread::scope(|scope| {
        for database in [postgres(), on_server("IDGEN_TEST_MYSQL"), Database::with("SELECT 1")] {
            let check = &check;
            scope.spawn(move || check(&database));
        }
    });
}

/// Like `Database::output`, with the released command.
fn released(database: &Database, command: &str, code: i32) -> String {
    let mut idgen = idgen_rig::isolated(program::last_release());
    idgen.arg("migrate").args(command.split(' ')).env("IDGEN_DATABASE", &database.address);
    words(&idgen.run().exits(code).text())
}

/// Loads the dump of a migration that an early release has left in this phase.
pub(super) fn restore(database: &Database, schema: &str, phase: Phase) {
    let engine = match database.address.split(':').next() {
        Some("mysql") => "mariadb",
        engine => engine.unwrap(),
    };
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/migrate/tests/fixtures/phases");
    database.run(&fs::read_to_string(format!("{folder}/{engine}-{schema}-{phase}.sql")).unwrap());
}

pub(super) fn advance(to: Phase) -> String {
    format!("advance p --to {to} --yes --quiet 0s --accept shadow --accept old-writers")
}

/// Writes as an app that knows no new ids.
pub(super) fn write(database: &Database, id: u32) {
    database.run(&format!("INSERT INTO p (id, n) VALUES ({id}, 7{id})"));
    database.run(&format!("INSERT INTO o (id, p_id, n) VALUES ({id}, {id}, 7{id})"));
}

pub(super) fn linked(database: &Database) -> i64 {
    let query = "SELECT count(*) FROM o JOIN p ON p.id_new = o.p_id_new AND p.n = o.n";
    let count = async { Session::connect(&database.address).await?.number(query, &[]).await };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.unwrap().block_on(count).unwrap()
}

/// Writes, and finishes a migration that is in this phase.
fn assert_goes_on(database: &Database, phase: Phase) {
    write(database, 2);
    if phase < Phase::OldWritesStopped {
        database.output(&format!("{} {ANSWERS}", advance(Phase::OldWritesStopped)), 0);
    }
    write(database, 3);
    database.output(&format!("{} {ANSWERS} --accept key-default", advance(Phase::Contracted)), 0);
    assert_eq!(linked(database), 3, "{phase} on {}", database.address);
    database.output("rename p --yes", 0);
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn a_migration_of_the_release_goes_on_from_every_phase() {
    for phase in Phase::ALL.into_iter().filter(|phase| *phase < Phase::Contracted) {
        on_every_engine(|database| {
            database.run(SHOP);
            released(database, START, 0);
            if phase > Phase::Planned {
                released(database, &advance(phase), 0);
            }
            assert_goes_on(database, phase);
        });
    }
}

#[test]
#[ignore = "needs servers: scripts/test released"]
fn a_migration_of_an_early_release_goes_on_from_every_phase() {
    for phase in Phase::ALL.into_iter().filter(|phase| *phase < Phase::Contracted) {
        on_every_engine(|database| {
            restore(database, "plain", phase);
            assert_goes_on(database, phase);
        });
    }
}

#[test]
#[ignore = "needs servers: scripts/test released"]
fn a_migration_that_an_early_release_has_ended_gets_its_names_back() {
    on_every_engine(|database| {
        restore(database, "plain", Phase::Contracted);
        database.output("rename p --yes", 0);
        write(database, 2);
        database.output("forget p", 0);
    });
}

#[test]
#[ignore = "needs servers: scripts/test released"]
fn a_partitioned_table_that_an_early_release_left_outside_stays_there() {
    for phase in [Phase::Planned, Phase::Constrained] {
        let database = postgres();
        restore(&database, "outside", phase);
        database.output(&format!("{} --accept column-order", advance(Phase::ReadingNew)), 0);
        database.assert_output(
            &advance(Phase::Swapped),
            1,
            &["e_p_id_fkey", "drop this foreign key"],
        );
        database.run("ALTER TABLE e DROP CONSTRAINT e_p_id_fkey");
        database.output(
            &format!("{} --accept unlinked --accept column-order", advance(Phase::Contracted)),
            0,
        );
        assert_eq!(linked(&database), 1);
    }
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn the_release_works_with_our_triggers_on_postgres() {
    for phase in [Phase::Expanded, Phase::Constrained, Phase::Swapped] {
        let database = postgres();
        database.run(SHOP);
        database.start("p --to snowflake");
        database.output(&advance(phase), 0);
        write(&database, 2);
        if phase == Phase::Swapped {
            let refused = released(&database, "advance p --patience 0s", 1);
            assert!(refused.contains("last wrote with only old ids"), "{refused}");
            released(&database, "rollback p", 0);
        }
        released(&database, &advance(Phase::OldWritesStopped), 0);
        write(&database, 3);
        released(&database, &advance(Phase::Contracted), 0);
        assert_eq!(linked(&database), 3);
    }
}
