//! Tests that the current code can finish, or roll back, a migration that an earlier release left
//! unfinished.
//!
//! The databases are restored from dumps; see tests/fixtures/README.md.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{self, Finding, Links, Risk, Settings, Wish};
use idgen_migrate::segment::{Change, Number, Segments, Stage};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Phase};

use crate::answered::{ROUTINE, survey_with};
use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::every_engine;
use crate::instances::own;
use crate::references::quick_options;
use crate::server::{Database, run};
use crate::shop::{flakes, now};
use crate::trial::accepting;

/// The release whose fixtures pin the strings that the source marks as `Stored text`.
const STORED_TEXTS: &str = "db01e95a";

/// The releases whose fixtures have a migration with accepted findings.
const WITH_ACCEPTANCES: [&str; 3] = [STORED_TEXTS, "112c07c9", "b7493d75"];

/// The shop database, with a migration that an earlier release of idgen began and did not finish.
struct Left {
    database: Database,
    /// The old and new id of each customer, as that release assigns them.
    pairs: BTreeSet<String>,
}

/// Restores each distinct dump of a migration in this phase. If `IDGEN_TEST_MIGRATE_RELEASES` names
/// commits, restores only theirs.
async fn left(engine: Engine, phase: Phase) -> Vec<Left> {
    let named = std::env::var("IDGEN_TEST_MIGRATE_RELEASES").unwrap_or_default();
    let mut releases: Vec<_> = named.split_whitespace().map(|it| fixtures().join(it)).collect();
    if releases.is_empty() {
        let entries = fs::read_dir(fixtures()).unwrap().map(|entry| entry.unwrap().path());
        releases.extend(entries.filter(|path| path.is_dir() && !path.ends_with("phases")));
    }

    let files = releases.iter().map(|release| dump_file(engine, release, phase.name()));
    let mut left = Vec::new();
    for file in BTreeSet::from_iter(files) {
        left.push(restore(engine, &file).await);
    }
    assert!(!left.is_empty(), "no release has fixtures");
    left
}

fn fixtures() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")
}

/// Returns the release's dump, or the earlier one of the same shape that stands for it.
fn dump_file(engine: Engine, release: &Path, phase: &str) -> PathBuf {
    let engine = match engine {
        Engine::Postgres => "postgres",
        Engine::MariaDb => "mariadb",
        Engine::Sqlite => "sqlite",
    };
    let name = format!("{engine}-{phase}.sql");

    let same = fs::read_to_string(release.join("same.txt")).unwrap_or_default();
    match same.lines().find_map(|line| line.strip_prefix(&name)) {
        Some(earlier) => fixtures().join(earlier.trim()).join(name),
        None => release.join(name),
    }
}

async fn load(engine: Engine, file: &Path) -> Database {
    println!("{}", file.display());
    let database = Database::new(engine).await;
    let dump = fs::read_to_string(file).unwrap();
    // Run the dump in a separate session, because it changes session settings.
    run(&mut database.session().await, &dump).await;
    database
}

async fn restore(engine: Engine, file: &Path) -> Left {
    let database = load(engine, file).await;
    let pairs = fs::read_to_string(file.with_extension("csv")).unwrap();
    let pairs = pairs.lines().filter(|line| *line != "old,new").map(String::from).collect();
    Left { database, pairs }
}

/// Lists the referrer and the orders of each customer. The tables are joined by old ids if `suffix`
/// is empty, and by new ids otherwise.
async fn shop(session: &mut Session, suffix: &str) -> Vec<String> {
    let (id, customer) = (format!("id{suffix}"), format!("customer_id{suffix}"));
    let referrers = format!(
        "SELECT c.name, r.name FROM customers c LEFT JOIN customers r ON r.{id} = c.referred_by{suffix}"
    );
    let orders = format!(
        "SELECT c.name, o.number, o.note, p.weight FROM orders o JOIN customers c ON c.{id} = o.{customer} \
         JOIN parcels p ON p.{customer} = o.{customer} AND p.number = o.number"
    );
    [rows(session, &referrers).await, rows(session, &orders).await].concat()
}

/// Writes a customer with an order, like an app that knows no new ids. Returns the customer's old
/// id.
async fn write(session: &mut Session, pairs: &BTreeSet<String>) -> String {
    let old = |pair: &String| pair.split(',').next().unwrap().to_owned();
    let referrer = old(pairs.first().unwrap());
    let greatest = pairs.iter().filter_map(|pair| old(pair).parse::<u64>().ok()).max();
    let id =
        greatest.map_or("ffffffff-0000-4000-8000-000000000000".into(), |id| (id + 1).to_string());
    let now = now(session.engine());
    for sql in [
        format!(
            "INSERT INTO customers (id, referred_by, name, created_at) VALUES ('{id}', '{referrer}', 'meanwhile', {now})"
        ),
        format!("INSERT INTO orders (customer_id, number, note) VALUES ('{id}', 1, 'meanwhile')"),
        format!("INSERT INTO parcels (customer_id, number, weight) VALUES ('{id}', 1, 1)"),
    ] {
        run(session, &sql).await;
    }
    id
}

async fn a_migration_goes_on_to_the_end(engine: Engine) {
    for phase in [Phase::Backfilling, Phase::Constrained, Phase::Swapped] {
        for Left { database, pairs } in left(engine, phase).await {
            let mut session = database.session().await;
            let mut migration =
                Migration::open(&database.address, "customers", quick_options()).await.unwrap();
            assert_eq!(migration.phase(), phase);
            let lacking = "SELECT count(*) FROM customers WHERE id_new IS NULL";
            let lacking = session.number(lacking, &[]).await.unwrap();
            assert_eq!(lacking > 0, phase == Phase::Backfilling, "{lacking} lack a new id");
            let id = write(&mut session, &pairs).await;
            let before = shop(&mut session, "").await;
            assert!(before.len() > pairs.len() + 40, "{before:?}");

            advance_to(&mut migration, Phase::OldWritesStopped).await;
            let mut given = BTreeSet::new();
            let mut keep = |old: String, new: String| {
                given.insert(format!("{old},{new}"));
                Ok(())
            };
            assert_eq!(migration.export(&mut keep).await.unwrap(), 0);
            assert!(given.is_superset(&pairs), "{:?}", pairs.difference(&given));
            let others: Vec<_> = given.difference(&pairs).collect();
            assert!(others.len() == 1 && others[0].starts_with(&id), "{others:?}");

            advance_to(&mut migration, Phase::Contracted).await;
            assert_eq!(shop(&mut session, "_new").await, before);
            migration.forget().await.unwrap();
        }
    }
}

async fn a_migration_goes_back(engine: Engine) {
    for Left { database, pairs } in left(engine, Phase::Swapped).await {
        let mut session = database.session().await;
        write(&mut session, &pairs).await;
        let old = "SELECT id, referred_by, name FROM customers";
        let before = (rows(&mut session, old).await, shop(&mut session, "").await);
        let mut migration =
            Migration::open(&database.address, "customers", quick_options()).await.unwrap();
        back_to_planned(&mut migration).await;
        migration.forget().await.unwrap();
        assert_eq!((rows(&mut session, old).await, shop(&mut session, "").await), before);
        let schema = dump::schema(&database).await;
        assert!(!schema.contains("_new") && !schema.contains("idgen"), "{schema}");
    }
}

async fn numbers_go_on_in_segments(engine: Engine) {
    for phase in [Phase::Constrained, Phase::Swapped] {
        for Left { database, .. } in left(engine, phase).await {
            let mut session = database.session().await;
            let segments = Segments::join(&database.address, "tickets").await.unwrap();
            let Number::Ours(id) = segments.next().await.unwrap() else { panic!("{phase}") };
            assert!(id > 3, "the old rows have 1 to 3, and this is {id}");
            run(&mut session, &format!("INSERT INTO tickets (id, what) VALUES ({id}, 'new')"))
                .await;
            let mut change =
                Change::open(&database.address, "tickets", quick_options()).await.unwrap();
            assert_eq!(change.stage(), Stage::Granted);
            change.advance().await.unwrap();
            change.roll_back().await.unwrap();
            change.roll_back().await.unwrap();
            change.forget().await.unwrap();
            run(&mut session, "INSERT INTO tickets (what) VALUES ('single')").await;
            let last = session.number("SELECT max(id) FROM tickets", &[]).await.unwrap();
            assert!(last > id + 9, "{last} is of the segment of {id}");
        }
    }
}

async fn a_last_phase_without_triggers_is_finished_safely(engine: Engine) {
    let file = dump_file(engine, &fixtures().join("5182362f"), "contracting");
    let Left { database, pairs } = restore(engine, &file).await;
    let mut session = database.session().await;
    let referrer = |pair: Option<&String>| pair.unwrap().split(',').next().unwrap().to_owned();
    let [first, last] = [pairs.first(), pairs.last()].map(referrer);
    // No trigger sees these writes, and the mapping has been copied already.
    let now = now(engine);
    let insert = "INSERT INTO customers (id, id_new, referred_by, name, created_at) VALUES";
    run(&mut session, &format!("{insert} (7000, 7001, {first}, 'unseen', {now})")).await;
    run(&mut session, &format!("{insert} (NULL, 8001, NULL, 'by its new id', {now})")).await;
    let mut migration =
        Migration::open(&database.address, "customers", quick_options()).await.unwrap();
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains("1 reference of customers.referred_by"), "{error}");

    // The triggers are back, so these writes take effect.
    run(&mut session, &format!("{insert} (9000, 9001, {last}, 'seen', {now})")).await;
    let by_new = "INSERT INTO orders (customer_id_new, number) VALUES (8001, 1)";
    run(&mut session, &format!("{by_new}; DELETE FROM orders WHERE customer_id_new = 8001")).await;
    let new = pairs.first().unwrap().split_once(',').unwrap().1;
    run(&mut session, &format!("UPDATE customers SET referred_by_new = {new} WHERE id = 7000"))
        .await;
    advance_to(&mut migration, Phase::Contracted).await;
    let mapping = migration.mapping().await.unwrap().unwrap();
    let referrers = format!(
        "SELECT m.old_id FROM {mapping} own JOIN customers c ON c.id_new = own.new_id \
         JOIN {mapping} m ON m.new_id = c.referred_by_new WHERE own.old_id IN (7000, 9000)"
    );
    assert_eq!(rows(&mut session, &referrers).await, [first, last]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_a_last_phase_without_triggers_is_finished_safely() {
    a_last_phase_without_triggers_is_finished_safely(Engine::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_a_last_phase_without_triggers_is_finished_safely() {
    a_last_phase_without_triggers_is_finished_safely(Engine::MariaDb).await;
}

/// Finishes the widening, the declared reference and the partitioned table in tests/pinned.
async fn migrations_of_the_second_format_are_finished(engine: Engine) {
    let kinds: &[&str] = match engine {
        Engine::Postgres => &["declared", "widening", "partitioned"],
        Engine::MariaDb => &["declared", "widening"],
        Engine::Sqlite => &["declared"],
    };
    for &kind in kinds {
        let file = dump_file(engine, &fixtures().with_file_name("pinned"), kind);
        let database = load(engine, &file).await;
        let mut session = database.session().await;
        let mut migration =
            Migration::open(&database.address, "customers", quick_options()).await.unwrap();
        run(&mut session, "INSERT INTO orders (number, customer_id) VALUES (40, 3)").await;
        advance_to(&mut migration, Phase::Contracted).await;

        let new = if kind == "widening" { "" } else { "_new" };
        let wide = format!(
            "INSERT INTO customers (id{new}, name) VALUES (4294967296, 'wide'); \
             INSERT INTO orders (number, customer_id{new}) VALUES (50, 4294967296)"
        );
        run(&mut session, &wide).await;
        let buyers =
            format!("SELECT c.name FROM orders JOIN customers c ON c.id{new} = customer_id{new}");
        assert_eq!(rows(&mut session, &buyers).await, ["a", "b", "b", "c", "wide"], "{kind}");

        if kind == "declared" {
            let subjects = "SELECT c.name FROM notes JOIN customers c ON c.id_new = about_id_new";
            assert_eq!(rows(&mut session, subjects).await, ["c"]);
            let others = "SELECT about_id_new FROM notes WHERE about = 'order'";
            assert_eq!(rows(&mut session, others).await, ["10"]);
        }
    }
}

async fn with_accepted_findings(engine: Engine, release: &str) -> (Database, Migration) {
    let database = load(engine, &dump_file(engine, &fixtures().join(release), "accepted")).await;
    let migration = Migration::open(&database.address, "customers", accepting(&[])).await.unwrap();
    (database, migration)
}

async fn a_new_plan_has_the_stored_fingerprint(engine: Engine) {
    let (database, migration) = with_accepted_findings(engine, STORED_TEXTS).await;
    let stored = migration.plan().clone();
    migration.forget().await.unwrap();

    let wish = Wish::new("customers", flakes()).in_key_order();
    let links = Links::default().dismiss("imports.customer_id");
    let fresh =
        survey_with(&mut database.session().await, &wish, &links, &SystemClock).await.unwrap();
    assert_eq!(stored.fingerprint.until(&fresh.fingerprint), [""; 0]);
}

async fn stored_acceptances_hold_in_other_words(engine: Engine) {
    for release in WITH_ACCEPTANCES {
        let (database, migration) = with_accepted_findings(engine, release).await;
        reword_and_finish(&database, migration).await;
    }
}

async fn new_acceptances_hold_in_other_words(engine: Engine) {
    let (database, earlier) = with_accepted_findings(engine, STORED_TEXTS).await;
    earlier.forget().await.unwrap();

    let wish = Wish::new("customers", flakes()).in_key_order();
    let links = Links::default().dismiss("imports.customer_id");
    let mut session = database.session().await;
    let plan = plan::survey_with(&mut session, &wish, &links, &SystemClock).await.unwrap();
    Migration::begin(&database.address, &plan, accepting(Finding::ACCEPTABLE)).await.unwrap();

    let mut options = accepting(&[]);
    options.accepted.retain(|name| !ROUTINE.contains(&name.as_str()));
    let migration = Migration::open(&database.address, "customers", options).await.unwrap();
    reword_and_finish(&database, migration).await;
}

/// Rewords each accepted finding in the stored plan, so that none has the words of this release. Then
/// finishes the migration, without accepting them again.
async fn reword_and_finish(database: &Database, mut migration: Migration) {
    let mut session = database.session().await;
    let engine = session.engine();
    migration.advance().await.unwrap();

    let start = r#""risk":"stop","what":""#;
    let state = own(engine, "state");
    let reword = format!("UPDATE {state} SET plan = replace(plan, '{start}', '{start}reworded: ')");
    run(&mut session, &reword).await;

    // An adoption would ask about each loss that it does not recognise.
    let (_, asked) = migration.adopt(&Links::default()).await.unwrap();
    assert_eq!(asked, []);
    let mut accepted = migration.plan().findings.iter().filter(|found| found.risk == Risk::Stop);
    assert!(accepted.all(|finding| finding.what.starts_with("reworded: ")));
    advance_to(&mut migration, Phase::OldWritesStopped).await;

    // Only a unique index is asked about again, because its replacement could not exist at the start.
    let sql = match engine {
        Engine::Postgres => {
            "CREATE UNIQUE INDEX by_new_value ON orders (note) WHERE customer_id_new > 1; \
            ALTER TABLE orders ADD EXCLUDE (customer_id_new WITH =)"
        }
        Engine::MariaDb => "SELECT 1",
        Engine::Sqlite => {
            "CREATE UNIQUE INDEX by_new_value ON orders (note) WHERE customer_id_new > 1"
        }
    };
    run(&mut session, sql).await;

    let evidence = advance_to(&mut migration, Phase::Contracted).await;
    let last_gate = &evidence.last().unwrap().checks;
    let lost = last_gate.iter().find(|check| check.name == "lost").unwrap();
    assert!(lost.open && lost.found.contains("has the default 1"), "{lost:?}");
}

async fn the_history_and_the_errors_of_triggers_keep_their_words(engine: Engine) {
    let release = fixtures().join(STORED_TEXTS);
    let file = dump_file(engine, &release, "swapped");
    let dump = fs::read_to_string(&file).unwrap();
    let (_database, mut migration) = with_accepted_findings(engine, STORED_TEXTS).await;
    migration.advance().await.unwrap();
    for entry in migration.status().await.unwrap().trail {
        assert!(dump.contains(&format!("'{}'", entry.event)), "{}", entry.event);
    }

    let database = load(engine, &file).await;
    let migration = Migration::open(&database.address, "customers", quick_options()).await.unwrap();
    let steps = format!("{:?}", migration.plan().course(Settings::default()).unwrap());
    let errors = Vec::from_iter(dump.split("'idgen: ").skip(1));
    assert!(!errors.is_empty());
    for rest in errors {
        let (error, _) = rest.split_once('\'').unwrap();
        assert!(steps.contains(&format!("'idgen: {error}'")), "{error}");
    }
}

every_engine!(
    a_migration_goes_on_to_the_end,
    a_migration_goes_back,
    numbers_go_on_in_segments,
    migrations_of_the_second_format_are_finished,
    a_new_plan_has_the_stored_fingerprint,
    stored_acceptances_hold_in_other_words,
    new_acceptances_hold_in_other_words,
    the_history_and_the_errors_of_triggers_keep_their_words
);
