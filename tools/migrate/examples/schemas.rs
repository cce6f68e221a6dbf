//! Measures how the CPU time of `idgen migrate` grows with the size of a schema. It needs Linux.
//!
//! ```text
//! cargo run -p idgen-migrate --example schemas -- target/release/idgen sqlite:FOLDER
//! cargo run -p idgen-migrate --example schemas -- target/release/idgen postgres://localhost/postgres PID
//! ```
//!
//! `PID` is the main process of a server that has no other clients. Its CPU time is added. The program
//! creates and drops the database `idgen_schemas`.

use std::error::Error;
use std::fs;
use std::process::Command;
use std::time::Duration;

use idgen_migrate::session::{Engine, Session};

type Outcome<T> = Result<T, Box<dyn Error>>;

const DATABASE: &str = "idgen_schemas";

/// What is measured, at a usual size and at a larger one.
#[derive(Clone, Copy)]
enum Job {
    /// Plans a migration in a schema of this many tables, of which every tenth refers to its table.
    Plan,
    /// Reads the keys of the same schema.
    Headroom,
    /// Runs the phases up to `verified`, with this many referring tables.
    Advance,
    /// Rolls back to `planned`, and searches a text column of which this many types are declared.
    RollBack,
}

const JOBS: [(&str, Job, [usize; 2]); 4] = [
    ("`plan`, tables", Job::Plan, [100, 1_000]),
    ("`headroom`, tables", Job::Headroom, [100, 1_000]),
    ("`advance --to verified`, referring tables", Job::Advance, [20, 200]),
    ("`rollback --to planned`, types of a text reference", Job::RollBack, [1, 20]),
];

/// The command and the server.
struct Site {
    program: String,
    server: String,
    server_process: Option<String>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome<()> {
    let mut arguments = std::env::args().skip(1);
    let site = Site {
        program: arguments.next().ok_or("pass the path of the idgen binary")?,
        server: arguments.next().ok_or("pass a server's address, or sqlite:FOLDER")?,
        server_process: arguments.next(),
    };

    println!("| job | sizes | seconds | ratio |\n|---|--:|--:|--:|");
    for (name, job, [small, large]) in JOBS {
        let first = site.measure(job, small).await?;
        let second = site.measure(job, large).await?;
        let ratio = second / first;
        println!("| {name} | {small}, {large} | {first:.2}, {second:.2} | {ratio:.1} |");
    }
    Ok(())
}

impl Site {
    /// Returns the CPU time of a job, in seconds.
    async fn measure(&self, job: Job, size: usize) -> Outcome<f64> {
        let address = self.create_database().await?;
        let mut session = Session::connect(&address).await?;
        for statement in job.schema(session.engine(), size) {
            session.run(&statement).await?;
        }
        drop(session);

        let (preparation, measured) = job.commands(size);
        for command in preparation {
            self.run(&address, &command)?;
        }
        let start = self.cpu_seconds().await?;
        self.run(&address, measured)?;
        let seconds = self.cpu_seconds().await? - start;

        match address.strip_prefix("sqlite:") {
            Some(file) => fs::remove_file(file)?,
            None => self.on_server(&format!("DROP DATABASE {DATABASE}")).await?,
        }
        Ok(seconds)
    }

    async fn create_database(&self) -> Outcome<String> {
        if let Some(folder) = self.server.strip_prefix("sqlite:") {
            let file = format!("{folder}/{DATABASE}.db");
            fs::File::create_new(&file)?;
            return Ok(format!("sqlite:{file}"));
        }

        self.on_server(&format!("CREATE DATABASE {DATABASE}")).await?;
        let (server, _) = self.server.rsplit_once('/').ok_or("the address names no database")?;
        Ok(format!("{server}/{DATABASE}"))
    }

    async fn on_server(&self, sql: &str) -> Outcome<()> {
        Ok(Session::connect(&self.server).await?.run(sql).await?)
    }

    fn run(&self, address: &str, arguments: &str) -> Outcome<()> {
        let mut command = Command::new(&self.program);
        command.arg("migrate").args(arguments.split(' ')).env("IDGEN_DATABASE", address);
        let output = command.output()?;
        if !output.status.success() {
            return Err(format!("{arguments}: {}", String::from_utf8_lossy(&output.stderr)).into());
        }
        Ok(())
    }

    /// Returns the CPU time of this process, of the server, and of their children that have ended.
    async fn cpu_seconds(&self) -> Outcome<f64> {
        // PostgreSQL's process for a connection needs a moment to end.
        tokio::time::sleep(Duration::from_millis(500)).await;

        let mut ticks = 0.0;
        for process in ["self"].into_iter().chain(self.server_process.as_deref()) {
            let stat = fs::read_to_string(format!("/proc/{process}/stat"))?;
            let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(4);
            ticks += fields.map(str::parse::<f64>).sum::<Result<f64, _>>()?;
        }
        Ok(ticks / 100.0)
    }
}

impl Job {
    /// Returns the commands that prepare the job, and the one that is measured.
    fn commands(self, size: usize) -> (Vec<String>, &'static str) {
        let start = "start users --to snowflake --accept column-order";
        let advance = "advance users --to verified";
        match self {
            Self::Plan => (Vec::new(), "plan users --to snowflake"),
            Self::Headroom => (Vec::new(), "headroom"),
            Self::Advance => (vec![start.into()], advance),
            Self::RollBack => {
                let flag = |n| format!(" --text-reference notes.owner_id:owner_type=Type{n}");
                let flags = String::from_iter((0..size).map(flag));
                (
                    vec![format!("{start}{flags}"), advance.into()],
                    "rollback users --to planned --yes",
                )
            }
        }
    }

    fn schema(self, engine: Engine, size: usize) -> Vec<String> {
        let key = match engine {
            Engine::Postgres => "id serial PRIMARY KEY",
            Engine::MariaDb => "id INT AUTO_INCREMENT PRIMARY KEY",
            Engine::Sqlite => "id INTEGER PRIMARY KEY",
        };
        let users = if matches!(self, Self::RollBack) { 20_000 } else { 2 };
        let mut statements = vec![
            format!("CREATE TABLE users ({key}, name VARCHAR(40))"),
            insert("users (name)", users, |_| "'ada'".into()),
        ];

        match self {
            Self::Plan | Self::Headroom => {
                statements.extend((0..size).map(|n| table(key, n, n % 10 == 0)));
            }
            Self::Advance => statements.extend((0..size).map(|n| table(key, n, true))),
            // The values look like new ids, but match no row, so the search has to read them all.
            Self::RollBack => statements.extend([
                "CREATE TABLE notes (owner_type VARCHAR(20), owner_id VARCHAR(40))".into(),
                insert("notes", users, |n| format!("'Type{}', '90000000000000{n:05}'", n % size)),
            ]),
        }
        statements
    }
}

/// Returns SQL for a table with one row, and with some columns that have no foreign key.
fn table(key: &str, number: usize, refers: bool) -> String {
    let (column, constraint) = match refers {
        true => ("user_id", ", FOREIGN KEY (user_id) REFERENCES users (id)"),
        false => ("quantity", ""),
    };
    format!(
        "CREATE TABLE thing{number}s ({key}, {column} INT, thing{other}_id INT, title VARCHAR(40), \
         external_ref VARCHAR(40){constraint}); INSERT INTO thing{number}s VALUES (1, 1, 900, 'a', 'b')",
        other = number / 2
    )
}

fn insert(into: &str, rows: usize, row: impl Fn(usize) -> String) -> String {
    let rows = Vec::from_iter((0..rows).map(|n| format!("({})", row(n))));
    format!("INSERT INTO {into} VALUES {}", rows.join(", "))
}
