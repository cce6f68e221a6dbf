//! Measures the CPU time per line of `convert`, `name` and `inspect`, and compares it with `verify`
//! and with the bare hash. Then compares `--add-column` and `verify` with DuckDB, and unusual shapes
//! of input with usual ones. It needs Linux, and a `python3` with the `duckdb` package.
//!
//!     cargo run --release -p idgen-loops --example commands -- target/light/idgen [ROUNDS]

mod columns;
mod shapes;

use std::error::Error;
use std::fs::{self, File};
use std::hint::black_box;
use std::path::Path;
use std::process::{Command, Stdio};

use idgen::text::Form;
use idgen::uuid::{Namespace, UuidV4, UuidV5};

type Outcome<T> = Result<T, Box<dyn Error>>;

/// The command that stands for hashing the names in this process.
const BARE_HASH: &str = "the bare hash";

/// Each file of input, with its number of lines.
const FILES: [(&str, u64); 5] = [
    ("uuids", 3_000_000),
    ("tweets", 4_000_000),
    ("names", 3_000_000),
    ("some-tweets", 400_000),
    ("few-tweets", 40_000),
];

/// Each job, with the index of its input file and the index of the job that it is compared with.
const JOBS: [(&str, usize, Option<usize>); 8] = [
    ("verify --scheme uuid", 0, None),
    ("convert uuid hex", 0, Some(0)),
    ("verify --scheme twitter", 1, None),
    ("convert twitter base62", 1, Some(2)),
    (BARE_HASH, 2, None),
    ("name uuid-v5 --namespace dns", 2, Some(4)),
    ("inspect --json --scheme twitter", 3, None),
    ("inspect --json", 4, None),
];

fn main() -> Outcome<()> {
    let mut arguments = std::env::args().skip(1);
    let program = arguments.next().ok_or("pass the path of the idgen binary")?;
    let rounds: usize = arguments.next().map_or(Ok(5), |text| text.parse())?;

    let folder = std::env::temp_dir().join(format!("idgen-commands-{}", std::process::id()));
    fs::create_dir(&folder)?;
    let rounds = rounds.max(1);
    let done = print_table(&program, &folder, rounds)
        .and_then(|()| columns::print_table(&program, &folder, rounds))
        .and_then(|()| shapes::print_table(&program, &folder, rounds));
    fs::remove_dir_all(&folder)?;
    done
}

fn print_table(program: &str, folder: &Path, rounds: usize) -> Outcome<()> {
    for (name, lines) in FILES {
        fs::write(folder.join(name), (0..lines).map(|i| line(name, i) + "\n").collect::<String>())?;
    }

    let round =
        |_| JOBS.iter().map(|&(job, file, _)| measure(program, job, folder, file)).collect();
    let times: Vec<Vec<f64>> = (0..rounds).map(round).collect::<Outcome<_>>()?;

    println!("| job | ns a line | ratio to the row above |\n|---|--:|--:|");
    for (at, (job, _, baseline)) in JOBS.into_iter().enumerate() {
        let ratio =
            baseline.map(|other| median(times.iter().map(|round| round[at] / round[other])));
        let ratio = ratio.map(|ratio| format!("{ratio:.2}")).unwrap_or_default();
        println!("| {job} | {:.0} | {ratio} |", median(times.iter().map(|round| round[at])));
    }
    Ok(())
}

fn line(file: &str, i: u64) -> String {
    match file {
        "uuids" => {
            Form::Uuid.encode(idgen::Scheme::of::<UuidV4>().layout.stamp(scattered(i))).to_string()
        }
        "names" => format!("host-{i}.example.com"),
        _ => (((420_000_000_000 + 7 * i) << 22) | ((320 + i % 64) << 12) | (i % 3)).to_string(),
    }
}

/// Returns bits that look random, and are the same in every run.
fn scattered(i: u64) -> u128 {
    u128::from(i + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835)
}

/// Runs a job, and returns its CPU time in nanoseconds per line.
fn measure(program: &str, job: &str, folder: &Path, file: usize) -> Outcome<f64> {
    let (name, lines) = FILES[file];
    let path = folder.join(name);
    let text = if job == BARE_HASH { fs::read_to_string(&path)? } else { String::new() };
    let names: Vec<_> = text.lines().collect();

    let start = cpu_nanos()?;
    for name in &names {
        black_box(UuidV5::of_name(Namespace::DNS, name.as_bytes()));
    }
    if job != BARE_HASH {
        let mut command = Command::new(program);
        command.args(job.split(' ')).stdin(File::open(&path)?).stdout(Stdio::null());
        // Given as a file, the input is not copied to the temporary folder.
        command.args(job.starts_with("verify").then_some(&path));
        if !command.status()?.success() {
            return Err(format!("{job} failed").into());
        }
    }
    Ok((cpu_nanos()? - start) / lines as f64)
}

/// Returns the user and system time of this process and its children. Linux counts it in units of
/// 10 ms.
fn cpu_nanos() -> Outcome<f64> {
    let stat = fs::read_to_string("/proc/self/stat")?;
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(4);
    Ok(fields.map(str::parse::<f64>).sum::<Result<f64, _>>()? * 1e7)
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
