//! Tests behaviour that is specific to SQLite:
//!
//! - A migration copies tables, and must keep their constraints, indexes, triggers and views.
//! - With `keep_key`, the old id stays the primary key and no table is copied.
//! - Only one session can write at a time.

use std::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_migrate::app::Live;
use idgen_migrate::plan::{Plan, Risk, Settings, Wish};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Failpoints, Ladder, Lock, Migration, Options, Phase};

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned, options};
use crate::server::{Database, run};
use crate::{dump, shop};

/// A schema of people and their notes, which uses as many of SQLite's table features as possible.
const PEOPLE: &str = "
PRAGMA journal_mode = WAL; PRAGMA user_version = 7;
CREATE TABLE people ([id] BLOB NOT NULL PRIMARY KEY CHECK (length(id) = 16), -- the key, of old
    email TEXT UNIQUE COLLATE NOCASE, \"the boss\" BLOB REFERENCES people ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED,
    created INTEGER NOT NULL, shout TEXT AS (upper(email)) STORED);
CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, person BLOB NOT NULL REFERENCES people(id) ON DELETE CASCADE,
    body TEXT DEFAULT 'a, b', CONSTRAINT once UNIQUE (person, body), CHECK (body <> ''));
CREATE INDEX notes_recent ON notes (person, id DESC) WHERE body IS NOT NULL;
CREATE TABLE log (what TEXT);
CREATE TRIGGER noted AFTER INSERT ON notes BEGIN INSERT INTO log VALUES (NEW.body); END;
CREATE VIEW mail AS SELECT email, body FROM people p JOIN notes n ON n.rowid = p.rowid;
WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 40)
INSERT INTO people SELECT randomblob(16), 'p' || n, NULL, 1700000000 + n / 4 FROM s;
UPDATE people SET \"the boss\" = (SELECT id FROM people WHERE rowid = 2) WHERE rowid % 3 = 0;
INSERT INTO notes (person) SELECT id FROM people;
INSERT INTO notes (person, body) SELECT id, 'gone' FROM people; DELETE FROM notes WHERE body = 'gone'";

async fn people() -> (Database, Session) {
    let database = Database::file(PEOPLE).await;
    let session = database.session().await;
    (database, session)
}

fn quick_options() -> Options {
    let accepted = ["shadow", "lost", "reuse"].map(String::from).into();
    Options { quiet: Duration::ZERO, chunk_rows: 7, accepted, ..options() }
}

async fn plan(session: &mut Session, keep_key: bool) -> Plan {
    let wish = Wish { keep_key, ..Wish::new("people", shop::flakes()) };
    survey(session, &wish, &SystemClock).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn everything_on_a_table_is_copied_with_it() {
    let (database, mut session) = people().await;
    let before = dump::schema(&database).await;
    let plan = plan(&mut session, false).await;
    let careful: Vec<_> = plan.findings.iter().map(|finding| finding.what.as_str()).collect();
    assert_eq!(careful.len(), 2, "{careful:?}");
    assert!(careful[0].contains("is deferrable"), "{careful:?}");
    assert_eq!(
        careful[1],
        "CHECK (length(id) = 16) of people is dropped with the old ids and is not recreated on \
         the new ids"
    );
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
    // Write rows with only old ids, and rows with only new ids. Every row gets both ids.
    let boss = "(SELECT id FROM people WHERE email = 'p2')";
    let written = [
        format!(
            "INSERT INTO people (id, email, \"the boss\", created) VALUES (randomblob(16), 'old', {boss}, 1800000000)"
        ),
        "INSERT INTO people (id_new, email, created) VALUES (1 << 62, 'new', 1800000000)".into(),
        "INSERT INTO notes (person_new, body) VALUES (1 << 62, 'of the new one')".into(),
        "INSERT INTO notes (person, body) SELECT id, 'of the old one' FROM people WHERE email = 'old'".into(),
    ];
    for sql in &written {
        run(&mut session, sql).await;
    }
    let both = "SELECT count(*) FROM people p JOIN notes n ON n.person = p.id AND n.person_new = p.id_new \
        WHERE n.body LIKE 'of the%' AND length(p.id) = 16";
    assert_eq!(session.number(both, &[]).await.unwrap(), 2);
    let follows = "SELECT count(*) FROM people p JOIN people b ON b.id_new = p.\"the boss_new\" WHERE p.email = 'old'";
    assert_eq!(session.number(follows, &[]).await.unwrap(), 1);
    // The foreign keys are now on the new ids and keep their actions. CASCADE deletes rows, and SET
    // NULL clears both the old and the new id.
    run(&mut session, "DELETE FROM people WHERE email = 'p2'").await;
    let left = "SELECT count(*) FROM people WHERE \"the boss\" IS NOT NULL OR \"the boss_new\" IS NOT NULL";
    assert_eq!(session.number(left, &[]).await.unwrap(), 0);
    assert!(
        session
            .run("INSERT INTO notes (person_new, body) VALUES (7, 'of no person')")
            .await
            .is_err()
    );
    // 80 notes were inserted, the last 40 were deleted, and two were added later. No number is
    // reused, so the last id is 82.
    let last = session.number("SELECT max(id) FROM notes", &[]).await.unwrap();
    assert_eq!(last, 82, "the notes' own counting goes on");
    let triggered = session.number("SELECT count(*) FROM log", &[]).await.unwrap();
    assert_eq!(triggered, 82, "the app's own trigger");
    let shouted = "SELECT count(*) FROM people WHERE shout = 'OLD'";
    assert_eq!(session.number(shouted, &[]).await.unwrap(), 1, "the computed column");

    back_to_planned(&mut migration).await;
    assert_eq!(dump::schema(&database).await, before);
    let all = session.number("SELECT count(*) FROM people", &[]).await.unwrap();
    assert_eq!(all, 41);

    advance_to(&mut migration, Phase::Contracted).await;
    let schema = dump::schema(&database).await;
    for part in [
        "PRIMARY KEY(id_new)",
        "FOREIGN KEY(`the boss_new`) REFERENCES people(id_new) ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED",
        "person_new INT NOT NULL",
        "CONSTRAINT once UNIQUE(person_new, body)",
        "CREATE INDEX notes_recent ON notes(person_new, id DESC) WHERE body IS NOT NULL",
        "CREATE TRIGGER noted",
        "CHECK(body <> '')",
        "; 7 [\"ok\"]",
    ] {
        assert!(schema.contains(part), "{part}: {schema}");
    }
    assert!(!schema.contains("length(id)") && !schema.contains("_idgen_"), "{schema}");
    run(
        &mut session,
        "INSERT INTO notes (person_new, body) SELECT min(id_new), 'last' FROM people",
    )
    .await;
    let next = session.number("SELECT max(id) FROM notes", &[]).await.unwrap();
    assert_eq!(next, 83, "the notes' own counting goes on");
    // The migration is finished, so nothing generates an id for a row that is inserted without one.
    let nothing = session.run("INSERT INTO people (email, created) VALUES ('x', 1)").await;
    assert!(nothing.unwrap_err().to_string().contains("NOT NULL"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_key_can_stay_and_no_table_is_copied() {
    let (database, mut session) = people().await;
    let before = dump::schema(&database).await;
    let plan = plan(&mut session, true).await;
    assert_eq!(plan.phases().last(), Some(Phase::ReadingNew));
    let course = plan.course(Settings::default()).unwrap();
    assert!(course.iter().flat_map(|leg| &leg.on).all(|planned| planned.step.frame.is_none()));
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::ReadingNew).await;
    assert!(matches!(migration.advance().await, Err(Error::NoWay { .. })));
    assert_eq!(migration.status().await.unwrap().next, None);
    // With `keep_key`, this is the last phase, and the triggers stay. If an app writes only old
    // ids, the triggers still generate a row's new id and fill in the new ids of references.
    let sql = "INSERT INTO people (id, email, created) VALUES (x'00112233445566778899aabbccddeeff', 'old', 1800000000)";
    run(&mut session, sql).await;
    run(&mut session, "INSERT INTO notes (person) VALUES (x'00112233445566778899aabbccddeeff')")
        .await;
    let found = "SELECT count(*) FROM people p JOIN notes n ON n.person_new = p.id_new WHERE p.email = 'old'";
    assert_eq!(session.number(found, &[]).await.unwrap(), 1);
    assert!(
        session.run("UPDATE people SET id_new = (SELECT max(id_new) FROM people)").await.is_err(),
        "the new id is unique"
    );
    back_to_planned(&mut migration).await;
    assert_eq!(dump::schema(&database).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_added_since_the_plan_are_not_lost() {
    let (database, mut session) = people().await;
    let plan = plan(&mut session, false).await;
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::ReadingNew).await;
    // The next step copies the tables. It copes with the triggers, indexes and plain columns that the
    // app has changed since the plan was made.
    run(&mut session, "CREATE INDEX by_time ON people (created); DROP TRIGGER noted").await;
    run(&mut session, "ALTER TABLE notes ADD COLUMN colour TEXT DEFAULT 'red'").await;
    // Clear the new id in one reference by hand. Advancing would lose that reference, so `advance`
    // must fail again.
    let clear = "UPDATE notes SET person_new = NULL WHERE id = 1";
    crate::server::run_past_triggers(&mut session, "people", 1, clear).await;
    let error = migration.advance().await.unwrap_err();
    assert!(error.to_string().contains("1 row of notes lacks person_new"), "{error}");
    // Accepting the failed checks does not help: the step checks again in its own transaction.
    drop(migration);
    let accepted = ["shadow", "lost", "missing", "references"].map(String::from).into();
    let accepting = Options { accepted, ..quick_options() };
    let mut migration = Migration::open(&database.address, "people", accepting).await.unwrap();
    let error = migration.advance().await.unwrap_err();
    assert!(error.to_string().contains("1 row of notes without person_new"), "{error}");
    run(
        &mut session,
        "UPDATE notes SET person_new = (SELECT id_new FROM people p WHERE p.id = person)",
    )
    .await;
    advance_to(&mut migration, Phase::Swapped).await;
    assert_eq!(
        session.number("SELECT count(*) FROM notes WHERE colour = 'red'", &[]).await.unwrap(),
        40
    );
    let schema = dump::schema(&database).await;
    assert!(
        schema.contains("CREATE INDEX by_time") && !schema.contains("TRIGGER noted"),
        "{schema}"
    );
    // Create a view that reads the old ids. The last phase would drop those ids, so it must refuse
    // to run.
    run(&mut session, "CREATE VIEW old AS SELECT id FROM people").await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let error = migration.advance().await.unwrap_err();
    assert!(error.to_string().contains("view old: change it to use new ids (readers)"), "{error}");
    run(&mut session, "DROP VIEW old").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn numbers_that_the_database_counts_go_on_after_a_rollback() {
    let sql = "PRAGMA journal_mode = WAL; CREATE TABLE people (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT);
        INSERT INTO people (name) VALUES ('a'), ('b'), ('c'), ('d'); DELETE FROM people WHERE id = 4";
    let database = Database::file(sql).await;
    let mut session = database.session().await;
    let before = dump::schema(&database).await;
    // Triggers count only in this form. The module `rowid` tests the other one.
    let mut plan = plan(&mut session, false).await;
    plan.move_primary_key_early();
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
    // A deleted row's number never goes to another row.
    run(&mut session, "INSERT INTO people (name) VALUES ('e')").await;
    run(&mut session, "DELETE FROM people WHERE name = 'e'").await;
    run(&mut session, "INSERT INTO people (id, name) VALUES (9, 'f')").await;
    run(&mut session, "INSERT INTO people (name) VALUES ('g')").await;
    run(&mut session, "DELETE FROM people WHERE name = 'g'").await;
    let found = dump::rows(&mut session, "SELECT id, name FROM people").await;
    assert_eq!(found, ["1|a", "2|b", "3|c", "9|f"]);
    let counted = "SELECT last FROM idgen_migrate_people_old";
    assert_eq!(session.number(counted, &[]).await.unwrap(), 10);
    back_to_planned(&mut migration).await;
    assert_eq!(dump::schema(&database).await, before);
    run(&mut session, "INSERT INTO people (name) VALUES ('h')").await;
    assert_eq!(session.number("SELECT id FROM people WHERE name = 'h'", &[]).await.unwrap(), 11);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: scripts/test schemas"]
async fn a_step_gives_up_on_a_writer_that_does_not_end() {
    let (database, mut session) = people().await;
    let plan = plan(&mut session, false).await;
    let ladder = Ladder {
        first: Duration::from_millis(5),
        longest: Duration::from_millis(20),
        attempts: 3,
        pause: Duration::from_millis(1),
    };
    let options = Options { ladder, ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options.clone()).await.unwrap();
    let mut other = database.session().await;
    run(&mut other, "BEGIN IMMEDIATE").await;
    // The other session blocks all writes. So `advance` fails on its very first write, which
    // records the target phase. That write waits for the session's usual lock timeout, because the
    // short timeouts of `ladder` apply only to steps.
    let ended = tokio::time::timeout(crate::HANGING, migration.advance()).await.unwrap();
    assert!(ended.unwrap_err().is_lock_timeout());
    run(&mut other, "COMMIT").await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    drop(migration);
    let open = async |options| Migration::open(&database.address, "people", options).await.unwrap();
    // Stop after the target phase is recorded, but before the first step runs.
    let failpoints = Failpoints::stop_at(1);
    let stopped = open(Options { failpoints, ..options.clone() }).await.advance().await;
    assert!(matches!(stopped, Err(Error::Failpoint(_))), "{stopped:?}");
    let mut migration = open(options).await;
    run(&mut other, "BEGIN IMMEDIATE").await;
    let error = migration.advance().await.unwrap_err();
    assert!(matches!(&error, Error::Locked { attempts: 3, .. }), "{error}");
    run(&mut other, "COMMIT").await;
    // With the other writer gone, the step succeeds.
    let key = "SELECT count(*) FROM pragma_table_info('people') WHERE name = 'id_new' AND pk > 0";
    assert_eq!(session.number(key, &[]).await.unwrap(), 0);
    advance_to(&mut migration, Phase::Swapped).await;
    assert_eq!(session.number(key, &[]).await.unwrap(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_that_cannot_read_the_state_keeps_its_phase() {
    let (database, mut session) = people().await;
    let plan = plan(&mut session, false).await;
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::DualWrite).await;
    let live = Live::join(&database.address, "people", "web").await.unwrap();
    let both = live.moment().unwrap().phase();
    // The state cannot be read, as if the server were gone.
    run(&mut session, "ALTER TABLE idgen_migrate_state RENAME TO away").await;
    run(&mut session, "CREATE VIEW idgen_migrate_state AS SELECT * FROM json_each('{')").await;
    assert!(live.refresh().await.is_err());
    assert_eq!((live.moment().unwrap().phase(), both), (Phase::DualWrite, Phase::DualWrite));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_migrated_is_refused_before_any_step() {
    let refused = |sql: &'static str| async move {
        let database = Database::file(sql).await;
        let wish = Wish::new("people", shop::flakes());
        let plan = survey(&mut database.session().await, &wish, &SystemClock).await;
        plan.unwrap_err().to_string()
    };
    let text = refused("CREATE TABLE people (id TEXT PRIMARY KEY) WITHOUT ROWID").await;
    assert!(text.contains("has no rowid"), "{text}");
    let text = refused("CREATE TABLE people (id TEXT PRIMARY KEY, oid INT)").await;
    assert!(text.contains("a column of that name"), "{text}");
    let mixed = "CREATE TABLE people (id PRIMARY KEY); INSERT INTO people VALUES ('a'), (x'00')";
    let text = refused(mixed).await;
    assert!(text.contains("have mixed types"), "{text}");
    let text = refused("CREATE TABLE people (id TEXT PRIMARY KEY, created_at TEXT); INSERT INTO people VALUES ('a', 'soon')").await;
    assert!(text.contains("no created_at"), "{text}");
    let text = refused("CREATE TABLE people (id TEXT PRIMARY KEY, created_at REAL); INSERT INTO people VALUES ('a', 1700000000.25)").await;
    assert!(text.contains("REAL in 1 row (for example 1700000000.25)"), "{text}");

    let database = Database::file("CREATE TABLE people (id TEXT PRIMARY KEY)").await;
    let plan = plan(&mut database.session().await, false).await;
    let journal = plan.findings.iter().find(|found| found.what.contains("journal"));
    assert!(journal.is_some_and(|found| found.risk == Risk::Care), "{:?}", plan.findings);
    assert_eq!(plan.engine, Engine::Sqlite);
    let course = plan.course(Settings::default()).unwrap();
    let mut steps = course.iter().flat_map(|leg| &leg.on);
    let anew = steps.find(|planned| planned.step.title.contains("recreate all tables"));
    assert_eq!(anew.map(|planned| planned.step.lock), Some(Lock::Writers));
}
