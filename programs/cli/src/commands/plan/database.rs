//! Measures how long a database takes to issue an id. Only temporary objects are created, so
//! nothing remains in the user's database after the connection closes.

use std::fmt::Display;
use std::time::Duration;

use idgen::plan::{Architecture, Plan};
use idgen::sql::Postgres;
use idgen_migrate::session::{Engine, Session};

use super::timing::{TIMEOUT, median};
use crate::exit::Failure;
use crate::scheme::choice;

/// Adds the database's measured latency to the plan. Without an address, uses SQLite in memory.
pub(super) fn measure(plan: &mut Plan, address: Option<&str>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let _context = runtime.enter();
    let connecting = Session::connect(address.unwrap_or("sqlite::memory:"));
    let mut session = runtime.block_on(connecting).map_err(failed)?;
    let engine = session.engine();

    let mut run = |sql: &str| {
        let answer = runtime.block_on(tokio::time::timeout(TIMEOUT, session.run(sql)));
        answer.map_err(|_| failed(format!("no answer in {TIMEOUT:?}")))?.map_err(failed)
    };

    let (create, next, method) = match engine {
        Engine::Postgres => (
            "CREATE TEMPORARY SEQUENCE idgen_plan",
            "SELECT nextval('pg_temp.idgen_plan')",
            "nextval of a temporary sequence in your PostgreSQL",
        ),
        Engine::MariaDb => (
            "CREATE TEMPORARY TABLE idgen_plan (id BIGINT AUTO_INCREMENT PRIMARY KEY)",
            "INSERT INTO idgen_plan VALUES (NULL)",
            "AUTO_INCREMENT of a temporary table in your database",
        ),
        Engine::Sqlite => (
            "CREATE TEMPORARY TABLE idgen_plan (id INTEGER PRIMARY KEY AUTOINCREMENT)",
            "INSERT INTO temp.idgen_plan VALUES (NULL)",
            "a temporary SQLite table; pass --database-url to measure a server",
        ),
    };

    run(create)?;
    let time = median(Duration::ZERO, &mut || run(next))?;
    plan.set_latency(Architecture::DatabaseSequence, time, method);

    if engine == Engine::Postgres {
        let function = Postgres::new(choice::scheme("snowflake")?, 0).schema("pg_temp");
        run(&function.script().map_err(failed)?)?;
        let next = format!("SELECT {}()", function.name().map_err(failed)?);
        let time = median(Duration::ZERO, &mut || run(&next))?;
        let method = "a temporary copy of the function that idgen sql writes";
        plan.set_latency(Architecture::ShardedDatabase, time, method);
    }
    Ok(())
}

fn failed(error: impl Display) -> Failure {
    Failure::Data(format!("cannot measure the database: {error}"))
}
