//! Kills and restarts `idgen migrate` at arbitrary moments. The result must equal that of an
//! undisturbed run.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use idgen::clock::{Clock as _, SystemClock};
use idgen_migrate::session::{Session, Value};
use idgen_testkit::SplitMix64;

use crate::program::{self, Ended, Run};

/// Number of rows in the table `people`. Each person has one row in `posts`.
const PEOPLE: u64 = 3_000;

/// The test fails if this many runs of the command fail in a row. A few failures are expected,
/// because the database server may keep a killed process's connection open for a moment.
const MAX_ERRORS: u32 = 20;

/// The SQL type of `created_at` in each database.
const TIMES: [(&str, &str); 3] =
    [("postgres", "TIMESTAMP"), ("mysql", "DATETIME"), ("sqlite", "TEXT")];

fn block_on<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}

/// Creates and fills the tables. The rows of `people` are inserted in order of `created_at`, but
/// their ids are not in that order.
async fn fill(address: &str) {
    let time = TIMES.iter().find(|(engine, _)| address.starts_with(engine)).unwrap().1;
    let mut session = Session::connect(address).await.unwrap();
    for sql in [
        format!(
            "CREATE TABLE people (id VARCHAR(36) NOT NULL PRIMARY KEY, name VARCHAR(20), created_at {time} NOT NULL)"
        ),
        "CREATE TABLE posts (n INTEGER NOT NULL PRIMARY KEY, person_id VARCHAR(36) NOT NULL, \
         CONSTRAINT posts_person FOREIGN KEY (person_id) REFERENCES people (id) ON DELETE CASCADE)"
            .into(),
        "CREATE INDEX posts_by_person ON posts (person_id)".into(),
    ] {
        session.run(&sql).await.unwrap();
    }
    let numbers: Vec<u64> = (0..PEOPLE).collect();
    for batch in numbers.chunks(500) {
        let listed = |each: &dyn Fn(u64) -> String| {
            batch.iter().map(|n| each(*n)).collect::<Vec<_>>().join(", ")
        };
        let id = |n: u64| format!("{:016x}-{n}", SplitMix64::new(n).next_u64());
        let people = listed(&|n| {
            let (minute, second) = (n / 60, n % 60);
            let time = format!("2024-01-02 {:02}:{:02}:{second:02}", minute / 60, minute % 60);
            format!("('{}', 'person {n}', '{time}')", id(n))
        });
        session.run(&format!("INSERT INTO people VALUES {people}")).await.unwrap();
        let posts = listed(&|n| format!("({n}, '{}')", id(n)));
        session.run(&format!("INSERT INTO posts VALUES {posts}")).await.unwrap();
    }
}

fn migrate(database: &str, arguments: &[&str]) -> Command {
    let mut command = program::process();
    command.arg("migrate").args(arguments).env("IDGEN_DATABASE", database);
    command
}

/// Starts a process that advances to the end.
fn advance(database: &str) -> Child {
    let to_the_end = ["advance", "people", "--to", "contracted", "--yes"];
    let options = ["--accept", "shadow", "--quiet", "0s", "--chunk-rows", "60"];
    let mut command = migrate(database, &[&to_the_end[..], &options].concat());
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Waits up to `timeout` for a process to exit. Returns whether it succeeded, or `None` if it is
/// still running.
fn ends_within(child: &mut Child, timeout: Duration) -> Option<bool> {
    let began = SystemClock.monotonic();
    loop {
        if let Some(status) = child.try_wait().unwrap() {
            return Some(status.success());
        }
        if SystemClock.monotonic().saturating_sub(began) >= timeout {
            return None;
        }
        SystemClock.wait(Duration::from_millis(1));
    }
}

/// Starts the migration and kills it after a random time, again and again, until it completes.
/// Returns the number of kills.
fn run_with_kills(database: &str, seed: u64) -> u64 {
    let mut random = SplitMix64::new(seed);
    let (mut kills, mut errors, mut most) = (0, 0, 40);
    loop {
        let mut child = advance(database);
        let timeout = Duration::from_millis(20 + random.below(most));
        match ends_within(&mut child, timeout) {
            Some(true) => return kills,
            Some(false) => {
                let errors_text = Ended::wait_for(child).stderr;
                errors += 1;
                assert!(errors < MAX_ERRORS, "{errors_text}");
                SystemClock.wait(Duration::from_millis(100));
            }
            None => {
                child.kill().unwrap(); // SIGKILL
                child.wait().unwrap();
                (kills, errors) = (kills + 1, 0);
                // Let each process live longer, so that the migration also ends on a slow machine.
                most += most / 20;
            }
        }
    }
}

/// Returns the rows of both tables, ordered by their new ids.
async fn migrated_rows(address: &str) -> Vec<Vec<Value>> {
    let mut session = Session::connect(address).await.unwrap();
    let mut rows = Vec::new();
    for query in [
        "SELECT id_new, name FROM people ORDER BY id_new",
        "SELECT n, person_id_new FROM posts ORDER BY n",
    ] {
        rows.extend(session.rows(query, &[]).await.unwrap().into_iter().map(|row| row.0));
    }
    rows
}

fn assert_kills_do_not_change_the_result(databases: [&str; 2]) {
    for database in databases {
        block_on(fill(database));
        migrate(database, &["start", "people", "--to", "snowflake", "--accept", "column-order"])
            .run()
            .exits(0);
    }
    let [disturbed, undisturbed] = databases;
    Ended::wait_for(advance(undisturbed)).exits(0);
    let kills = run_with_kills(disturbed, 7);
    println!("killed {kills} times");
    assert!(kills > 10, "killed only {kills} times");
    let expected = block_on(migrated_rows(undisturbed));
    assert_eq!(expected.len() as u64, 2 * PEOPLE);
    assert!(block_on(migrated_rows(disturbed)) == expected, "the rows or their ids differ");
}

fn on_a_server(variable: &str) {
    let server = std::env::var(variable)
        .unwrap_or_else(|_| panic!("{variable} is not set; scripts/test migrate starts a server"));
    let (host, _) = server.rsplit_once('/').unwrap();
    let names = ["killed", "left"].map(|name| format!("idgen_{name}_{}", std::process::id()));
    for name in &names {
        let made = async {
            Session::connect(&server).await?.run(&format!("CREATE DATABASE {name}")).await
        };
        block_on(made).unwrap();
    }
    let [disturbed, undisturbed] = names.map(|name| format!("{host}/{name}"));
    assert_kills_do_not_change_the_result([&disturbed, &undisturbed]);
}

#[test]
#[ignore = "long: scripts/test whole"]
fn killed_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let databases = ["killed", "left"].map(|name| {
        let path = folder.path().join(name);
        std::fs::write(&path, "").unwrap();
        format!("sqlite:{}", path.display())
    });
    for database in &databases {
        let wal =
            async { Session::connect(database).await?.run("PRAGMA journal_mode = WAL").await };
        block_on(wal).unwrap();
    }
    assert_kills_do_not_change_the_result([&databases[0], &databases[1]]);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn killed_on_postgres() {
    on_a_server("IDGEN_TEST_POSTGRES");
}

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn killed_on_mariadb() {
    on_a_server("IDGEN_TEST_MYSQL");
}
