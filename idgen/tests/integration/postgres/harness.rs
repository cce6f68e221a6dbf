//! Shared parts of the tests: a temporary schema, a fake clock stored in a table, and sessions.

use std::collections::HashSet;
use std::path::Path;
use std::sync::{Arc, Barrier, Mutex};
use std::{env, fs, thread};

use idgen::Scheme;
use idgen::sql::Postgres;
use postgres::{Client, Config, NoTls};

pub(crate) const SESSIONS: usize = 12;

/// The expression with which a script reads the time by default.
pub(crate) const REAL_CLOCK: &str = "pg_catalog.clock_timestamp()";

/// The folder with the releases' scripts.
const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/released");

fn server() -> Config {
    let server = env::var("IDGEN_TEST_POSTGRES")
        .unwrap_or_else(|_| panic!("IDGEN_TEST_POSTGRES is not set: run scripts/test postgres"));
    server.parse().unwrap()
}

pub(crate) fn connect() -> Client {
    let mut client = server().connect(NoTls).unwrap();
    // If a lock is left behind, the test fails instead of waiting forever.
    client.batch_execute("SET lock_timeout = '10s'; SET statement_timeout = '60s'").unwrap();
    client
}

/// Runs the SQL in a new session, and returns its warnings.
pub(crate) fn warnings_of(sql: &str) -> Result<String, postgres::Error> {
    let warnings = Arc::new(Mutex::new(String::new()));
    let seen = Arc::clone(&warnings);
    let mut config = server();
    config.notice_callback(move |notice| seen.lock().unwrap().push_str(notice.message()));
    let mut client = config.connect(NoTls).unwrap();
    client.batch_execute(&format!("SET client_min_messages = warning; {sql}"))?;
    Ok(warnings.lock().unwrap().clone())
}

/// A database schema for one test. Dropping the `Sandbox` also drops the schema.
pub(crate) struct Sandbox {
    pub(crate) schema: String,
    pub(crate) client: Client,
}

impl Sandbox {
    pub(crate) fn new(name: &str) -> Self {
        let schema = format!("idgen test {name}"); // a name that must be quoted
        let mut client = connect();
        client
            .batch_execute(&format!(
                r#"DROP SCHEMA IF EXISTS "{schema}" CASCADE; CREATE SCHEMA "{schema}""#
            ))
            .unwrap();
        Self { schema, client }
    }

    pub(crate) fn function(&self, scheme: Scheme, node: u64) -> Postgres {
        Postgres::new(scheme, node).schema(&self.schema)
    }

    /// Creates the function in the database, and returns the SQL expression that calls it.
    pub(crate) fn install(&mut self, function: &Postgres) -> String {
        self.run(&function.script().unwrap());
        format!("{}()", function.name().unwrap())
    }

    pub(crate) fn run(&mut self, sql: &str) {
        self.client.batch_execute(sql).unwrap_or_else(|error| panic!("{error:?}\n{sql}"));
    }

    /// Creates a fake clock whose time is stored in a table. Returns the SQL expression that reads
    /// it.
    pub(crate) fn scripted_clock(&mut self, at: &str) -> String {
        let schema = self.schema.clone();
        self.run(&format!(
            r#"CREATE TABLE "{schema}".clock (at timestamptz NOT NULL);
               INSERT INTO "{schema}".clock VALUES ('{at}');
               CREATE FUNCTION "{schema}".scripted_clock() RETURNS timestamptz LANGUAGE sql VOLATILE
               AS 'SELECT at FROM "{schema}".clock'"#
        ));
        format!(r#""{schema}".scripted_clock()"#)
    }

    pub(crate) fn set_clock(&mut self, to: &str) {
        let sql = format!(r#"UPDATE "{}".clock SET at = {to}"#, self.schema);
        self.run(&sql);
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        let _ = self.client.batch_execute(&format!(r#"DROP SCHEMA "{}" CASCADE"#, self.schema));
    }
}

pub(crate) fn ids(client: &mut Client, sql: &str) -> Vec<i64> {
    client.query(sql, &[]).unwrap().iter().map(|row| row.get(0)).collect()
}

pub(crate) fn next_id(client: &mut Client, call: &str) -> Result<i64, postgres::Error> {
    client.query_one(&format!("SELECT {call}"), &[]).map(|row| row.get(0))
}

/// Makes ids in many concurrent sessions, and returns the ids of each session.
///
/// The sessions take turns using batches, column defaults, and transactions that are rolled back.
/// The ids of rolled-back transactions are included, because they must not be repeated either.
pub(crate) fn ids_of_sessions(schema: &str, call: &str, total: usize) -> Vec<Vec<i64>> {
    let start = Barrier::new(SESSIONS);
    let session = |session: usize| {
        let mut client = connect();
        let table = format!(r#""{schema}".made"#);
        let mut made = Vec::with_capacity(total / SESSIONS + 2_000);
        start.wait();
        for round in session.. {
            if made.len() >= total / SESSIONS {
                break;
            }
            let batch = format!("SELECT {call} FROM generate_series(1, 1000)");
            match round % 4 {
                0 => made.extend(ids(&mut client, &batch)),
                1 => {
                    let insert = format!(
                        "INSERT INTO {table} SELECT {call} FROM generate_series(1, 500) RETURNING \
                         id"
                    );
                    made.extend(ids(&mut client, &insert));
                }
                2 => {
                    for _ in 0..20 {
                        let insert = format!("INSERT INTO {table} DEFAULT VALUES RETURNING id");
                        made.extend(ids(&mut client, &insert));
                    }
                }
                _ => {
                    client.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ").unwrap();
                    made.extend(ids(
                        &mut client,
                        &format!("SELECT {call} FROM generate_series(1, 300)"),
                    ));
                    client.batch_execute("SAVEPOINT half").unwrap();
                    made.extend(ids(
                        &mut client,
                        &format!("SELECT {call} FROM generate_series(1, 300)"),
                    ));
                    client.batch_execute("ROLLBACK TO half").unwrap();
                    made.extend(ids(
                        &mut client,
                        &format!("SELECT {call} FROM generate_series(1, 10)"),
                    ));
                    client.batch_execute("ROLLBACK").unwrap();
                }
            }
        }
        made
    };
    thread::scope(|scope| {
        let sessions: Vec<_> = (0..SESSIONS).map(|n| scope.spawn(move || session(n))).collect();
        sessions.into_iter().map(|session| session.join().unwrap()).collect()
    })
}

/// Number of ids that repeat an earlier one.
pub(crate) fn repeats(made: &[Vec<i64>]) -> usize {
    let mut seen = HashSet::with_capacity(made.iter().map(Vec::len).sum());
    made.iter().flatten().filter(|id| !seen.insert(**id)).count()
}

/// Returns the SQL function from the article *Sharding & IDs at Instagram* (2012), changed to get
/// the time from the expression `clock`.
pub(crate) fn published(schema: &str, clock: &str) -> String {
    include_str!("../../fixtures/instagram.sql")
        .replace(r#""published""#, &format!(r#""{schema}""#))
        .replace("clock_timestamp()", clock)
}

/// Returns each different script that a release wrote for snowflakes of node 7. The scripts are
/// changed to use this schema, and to get the time from the expression `clock`.
pub(crate) fn released_scripts(schema: &str, clock: &str) -> Vec<String> {
    let mut files: Vec<_> =
        fs::read_dir(RELEASED).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(!files.is_empty(), "no release has a fixture");

    files.sort();
    files.iter().map(|file| released_script(file, schema, clock)).collect()
}

/// Returns the script in one file of [`RELEASED`], changed as by [`released_scripts`].
pub(crate) fn released_script(file: impl AsRef<Path>, schema: &str, clock: &str) -> String {
    fs::read_to_string(Path::new(RELEASED).join(file))
        .unwrap()
        .replace(r#""released""#, &format!(r#""{schema}""#))
        .replace(REAL_CLOCK, clock)
}
