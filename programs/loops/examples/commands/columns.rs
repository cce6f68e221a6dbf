//! Adds a column to a CSV file of a million rows, with the command and with DuckDB in turns.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::iter;
use std::path::Path;
use std::process::Command;

use idgen::Scheme;
use idgen::text::Form;
use idgen::uuid::UuidV7;

use crate::{Outcome, cpu_nanos, median, scattered};

const ROWS: u64 = 1_000_000;

/// The rows are in the order of their times, and cover most of 2024.
const START_MILLIS: u64 = 1_704_067_200_000;
const STEP_MILLIS: u64 = 30_000;

const SNOWFLAKE_EPOCH_MILLIS: u64 = 1_577_836_800_000;

/// Runs a query on one thread, and prints its CPU time in seconds. Python's start does not count.
const DUCKDB: &str = "
import duckdb, sys, time
connection = duckdb.connect(config={'threads': 1})
start = time.process_time()
connection.execute(sys.argv[1])
print(time.process_time() - start)
";

/// The kind of ids in a file.
#[derive(Clone, Copy, Debug)]
enum Ids {
    Snowflakes,
    /// The same, in JSON Lines instead of CSV.
    SnowflakesInJson,
    Uuids,
    Nano,
    Stripe,
    EmailAddresses,
}

/// What both programs do with a file.
#[derive(Clone, Copy)]
enum Task {
    /// Adds each id's time. The command gets these further arguments.
    Time(&'static [&'static str]),
    /// Adds each UUID in hex.
    Hex,
    /// Looks for duplicates.
    Verify,
}

const JOBS: [(&str, Ids, Task); 9] = [
    ("`inspect --scheme snowflake`", Ids::Snowflakes, Task::Time(&["--scheme", "snowflake"])),
    ("`inspect --scheme uuid`, UUIDv7s", Ids::Uuids, Task::Time(&["--scheme", "uuid"])),
    ("`inspect`, UUIDv7s", Ids::Uuids, Task::Time(&[])),
    ("`convert uuid hex`", Ids::Uuids, Task::Hex),
    ("`verify`, beside `count(distinct id)`", Ids::Snowflakes, Task::Verify),
    ("the same in JSON Lines", Ids::SnowflakesInJson, Task::Verify),
    ("the same for NanoIDs", Ids::Nano, Task::Verify),
    ("the same for Stripe's ids", Ids::Stripe, Task::Verify),
    ("the same for e-mail addresses", Ids::EmailAddresses, Task::Verify),
];

/// The CPU times of one round of a job, in seconds.
struct Round {
    idgen: f64,
    duckdb: f64,
}

pub(crate) fn print_table(program: &str, folder: &Path, rounds: usize) -> Outcome<()> {
    // Both programs run in the folder, so that no query needs to quote a path.
    let program = fs::canonicalize(program)?;

    println!("\n| job | idgen | DuckDB | ratio |\n|---|--:|--:|--:|");
    for (name, ids, task) in JOBS {
        ids.write_file(folder)?;
        let job = Job { program: &program, folder, ids, task };
        let times = (0..rounds).map(|_| job.round()).collect::<Outcome<Vec<_>>>()?;

        let idgen = median(times.iter().map(|round| round.idgen));
        let duckdb = median(times.iter().map(|round| round.duckdb));
        let ratio = median(times.iter().map(|round| round.idgen / round.duckdb));
        println!("| {name} | {idgen:.2} | {duckdb:.2} | {ratio:.2} |");
    }
    Ok(())
}

impl Ids {
    fn file_name(self) -> String {
        format!("{self:?}.{}", if self.is_json() { "jsonl" } else { "csv" })
    }

    const fn is_json(self) -> bool {
        matches!(self, Self::SnowflakesInJson)
    }

    fn write_file(self, folder: &Path) -> Outcome<()> {
        let mut file = BufWriter::new(File::create(folder.join(self.file_name()))?);
        if !self.is_json() {
            writeln!(file, "id,customer,amount")?;
        }

        for row in 0..ROWS {
            let id = self.id(row);
            let customer = format!("customer{}", row * 7_919 % 100_000);
            let amount = row % 1_000;
            if self.is_json() {
                writeln!(file, r#"{{"id":{id},"customer":"{customer}","amount":{amount}.5}}"#)?;
            } else {
                writeln!(file, "{id},{customer},{amount}.5")?;
            }
        }
        Ok(file.flush()?)
    }

    fn id(self, row: u64) -> String {
        let random = (scattered(row) >> 96) as u64;
        let millis = START_MILLIS + row * STEP_MILLIS + random % STEP_MILLIS;
        match self {
            Self::Snowflakes | Self::SnowflakesInJson => {
                snowflake(millis - SNOWFLAKE_EPOCH_MILLIS, random % 4, row % 3)
            }
            Self::Uuids => {
                let bits = (u128::from(millis) << 80) | (scattered(row) >> 48);
                Form::Uuid.encode(Scheme::of::<UuidV7>().layout.stamp(bits)).to_string()
            }
            Self::Nano => characters(row, 21, b"_-"),
            Self::Stripe => format!("cus_{}", characters(row, 14, b"")),
            Self::EmailAddresses => {
                format!("{}.{row}@example.com", characters(row, 8, b"").to_lowercase())
            }
        }
    }

    /// Returns DuckDB's expression for an id's time.
    fn time_in_sql(self) -> String {
        match self {
            Self::Snowflakes => format!("epoch_ms((id >> 22) + {SNOWFLAKE_EPOCH_MILLIS})"),
            // The conversion drops the time zone, with which formatting would be slower.
            _ => "epoch_ms(epoch_ms(uuid_extract_timestamp(id::UUID)))".into(),
        }
    }
}

/// Returns random letters and digits, and characters from `others`.
fn characters(row: u64, count: usize, others: &[u8]) -> String {
    let alphabet = (b'0'..=b'z').filter(u8::is_ascii_alphanumeric).chain(others.iter().copied());
    let alphabet = Vec::from_iter(alphabet);
    let base = alphabet.len() as u128;

    let digits = iter::successors(Some(scattered(row) >> 2), |rest| Some(rest / base));
    digits.take(count).map(|rest| char::from(alphabet[(rest % base) as usize])).collect()
}

fn snowflake(tick: u64, node: u64, sequence: u64) -> String {
    ((tick << 22) | (node << 12) | sequence).to_string()
}

struct Job<'a> {
    program: &'a Path,
    folder: &'a Path,
    ids: Ids,
    task: Task,
}

impl Job<'_> {
    /// Runs both programs, and checks what they wrote.
    fn round(&self) -> Outcome<Round> {
        let round = Round { idgen: self.run_idgen()?, duckdb: self.run_duckdb()? };
        if !matches!(self.task, Task::Verify) {
            self.compare_tables()?;
        }

        // Otherwise the next round would pay for truncating them.
        fs::remove_file(self.folder.join("idgen.out"))?;
        fs::remove_file(self.folder.join("duckdb.out"))?;
        Ok(round)
    }

    fn run_idgen(&self) -> Outcome<f64> {
        let mut command = Command::new(self.program);
        match self.task {
            Task::Time(flags) => command.args(["inspect", "--add-column", "t"]).args(flags),
            Task::Hex => command.args(["convert", "uuid", "hex", "--add-column", "t"]),
            Task::Verify => command.arg("verify"),
        };
        command.args(["--column", "id", &self.ids.file_name()]).current_dir(self.folder);
        command.stdout(File::create(self.folder.join("idgen.out"))?);

        let start = cpu_nanos()?;
        if !command.status()?.success() {
            return Err(format!("{command:?} failed").into());
        }
        Ok((cpu_nanos()? - start) / 1e9)
    }

    fn run_duckdb(&self) -> Outcome<f64> {
        let columns = match self.task {
            Task::Time(_) => {
                format!("*, strftime({}, '%Y-%m-%dT%H:%M:%S.%gZ') AS t", self.ids.time_in_sql())
            }
            Task::Hex => "*, replace(id::VARCHAR, '-', '') AS t".into(),
            Task::Verify => "count(*), count(distinct id)".into(),
        };
        let file = self.ids.file_name();
        let query = format!("COPY (SELECT {columns} FROM '{file}') TO 'duckdb.out' (FORMAT csv)");

        let mut command = Command::new("python3");
        let output = command.args(["-c", DUCKDB, &query]).current_dir(self.folder).output()?;
        if !output.status.success() {
            return Err(
                format!("DuckDB failed: {}", String::from_utf8_lossy(&output.stderr)).into()
            );
        }
        let printed = String::from_utf8(output.stdout)?;
        Ok(printed.lines().last().unwrap_or_default().parse()?)
    }

    /// Checks that both programs filled every new cell, and with the same value.
    fn compare_tables(&self) -> Outcome<()> {
        let ours = fs::read_to_string(self.folder.join("idgen.out"))?;
        // The command omits a fraction that is zero.
        let theirs = fs::read_to_string(self.folder.join("duckdb.out"))?.replace(".000Z", "Z");

        let filled = ours.lines().skip(1).filter(|row| !row.ends_with(',')).count();
        if filled as u64 != ROWS {
            return Err(format!("only {filled} of {ROWS} cells are filled").into());
        }
        if ours != theirs {
            return Err(format!("the two programs disagree about {}", self.ids.file_name()).into());
        }
        Ok(())
    }
}
