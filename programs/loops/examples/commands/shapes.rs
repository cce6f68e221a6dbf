//! Times unusual shapes of input, each beside a usual shape with the same ids.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use idgen::text::Form;

use crate::{Outcome, cpu_nanos, median, scattered};

const ROWS: u64 = 2_000_000;

/// A file of input.
struct Shape {
    start: &'static str,
    row: fn(u64) -> String,
    end: &'static str,
}

/// A command, with two shapes of its input.
struct Comparison {
    name: &'static str,
    command: &'static str,
    unusual: Shape,
    usual: Shape,
}

const CSV: Shape = Shape { start: "id,customer,amount\n", row: csv_row, end: "" };

const COMPARISONS: [Comparison; 5] = [
    Comparison {
        name: "`verify`: CSV with line breaks in cells, and without",
        command: "verify --column id",
        unusual: Shape { start: "id,address,amount\n", row: |i| address_row(i, '\n'), end: "" },
        usual: Shape { start: "id,address,amount\n", row: |i| address_row(i, ' '), end: "" },
    },
    Comparison {
        name: "`verify`: the `COPY` rows of a dump, and TSV",
        command: "verify --column id",
        unusual: Shape {
            start: "COPY public.orders (id, customer, amount) FROM stdin;\n",
            row: tabbed_row,
            end: "\\.\n",
        },
        usual: Shape { start: "id\tcustomer\tamount\n", row: tabbed_row, end: "" },
    },
    Comparison {
        name: "`verify`: an `INSERT` for each row, and CSV",
        command: "verify --column id",
        unusual: Shape { start: "", row: insert_statement, end: "" },
        usual: CSV,
    },
    Comparison {
        name: "`verify`: a log, and CSV",
        command: "verify --key id",
        unusual: Shape { start: "", row: log_line, end: "" },
        usual: CSV,
    },
    Comparison {
        name: "`convert`: TypeIDs, and the same without a prefix",
        command: "convert ulid uuid --input",
        unusual: Shape { start: "", row: |i| format!("user_{}", base32(i)), end: "" },
        usual: Shape { start: "", row: base32, end: "" },
    },
];

pub(crate) fn print_table(program: &str, folder: &Path, rounds: usize) -> Outcome<()> {
    let unusual_file = folder.join("unusual");
    let usual_file = folder.join("usual");

    println!("\n| job | unusual | usual | ratio |\n|---|--:|--:|--:|");
    for Comparison { name, command, unusual, usual } in COMPARISONS {
        unusual.write(&unusual_file)?;
        usual.write(&usual_file)?;
        let mut times = Vec::new();
        for _ in 0..rounds {
            let unusual = nanos_per_row(program, command, &unusual_file)?;
            times.push([unusual, nanos_per_row(program, command, &usual_file)?]);
        }

        let [unusual, usual] = [0, 1].map(|at| median(times.iter().map(|round| round[at])));
        let ratio = median(times.iter().map(|[unusual, usual]| unusual / usual));
        println!("| {name} | {unusual:.0} | {usual:.0} | {ratio:.2} |");
    }

    fs::remove_file(unusual_file)?;
    Ok(fs::remove_file(usual_file)?)
}

impl Shape {
    fn write(&self, path: &Path) -> Outcome<()> {
        let mut file = BufWriter::new(File::create(path)?);
        file.write_all(self.start.as_bytes())?;
        for i in 0..ROWS {
            writeln!(file, "{}", (self.row)(i))?;
        }
        file.write_all(self.end.as_bytes())?;
        Ok(file.flush()?)
    }
}

/// Runs the command, which fails if it finds a bad row or a duplicate.
fn nanos_per_row(program: &str, arguments: &str, file: &Path) -> Outcome<f64> {
    let mut command = Command::new(program);
    command.args(arguments.split(' ')).arg(file).stdout(Stdio::null());

    let start = cpu_nanos()?;
    if !command.status()?.success() {
        return Err(format!("{command:?} failed").into());
    }
    Ok((cpu_nanos()? - start) / ROWS as f64)
}

fn snowflake(i: u64) -> u64 {
    ((126_230_400_000 + 7_001 * i) << 22) | ((i % 4) << 12) | (i % 3)
}

fn address_row(i: u64, gap: char) -> String {
    format!("{},\"{i} Main Street, Flat 3{gap}Springfield 12345{gap}USA\",9.5", snowflake(i))
}

fn tabbed_row(i: u64) -> String {
    format!("{}\tcustomer{i}\t9.5", snowflake(i))
}

fn csv_row(i: u64) -> String {
    format!("{},customer{i},9.5", snowflake(i))
}

fn insert_statement(i: u64) -> String {
    let id = snowflake(i);
    format!("INSERT INTO orders (id, customer, amount) VALUES ({id}, 'customer{i}', 9.5);")
}

fn log_line(i: u64) -> String {
    let id = snowflake(i);
    format!("2024-01-01T09:30:00.123Z INFO created order id={id} for customer{i} in 9 ms")
}

fn base32(i: u64) -> String {
    let ulid = (u128::from(1_704_067_200_000 + 7_001 * i) << 80) | (scattered(i) >> 48);
    Form::Base32.encode(ulid).to_lowercase()
}
