//! Compares the throughput of an idgen server and Redis under the same load, and prints tables in
//! Markdown.
//!
//! `scripts/throughput` starts both servers and runs this program. For each row of the
//! table, the servers are measured in turn, and each round checks that its ids are distinct.

mod client;
mod job;
mod load;
mod sample;

use std::net::SocketAddr;
use std::time::Duration;

use clap::Parser;

use crate::job::Job;
use crate::sample::{Result, Sample, median};

const BATCH: usize = 10_000;

/// A namespace that the server must have: snowflake ids from a block of 128 node ids.
const BLOCK: &str = "block";

/// Compares the throughput of an idgen server and Redis. Increments the key `throughput` on both
/// servers
#[derive(Parser)]
struct Arguments {
    /// HTTP address of the idgen server
    #[arg(long)]
    http: SocketAddr,
    /// Address at which the idgen server speaks the Redis protocol
    #[arg(long)]
    resp: SocketAddr,
    /// Address of Redis
    #[arg(long)]
    redis: SocketAddr,
    /// Number of connections when requesting single ids; batch requests use one eighth as many
    #[arg(long, default_value_t = 32, value_parser = clap::value_parser!(u16).range(1..))]
    connections: u16,
    /// Commands in one pipeline
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pipeline: u16,
    /// Rounds to measure on each server, after a short warm-up round
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Length of a round in milliseconds. A round ends early once it has received 32,000 times this
    /// many ids
    #[arg(long, default_value_t = 800, value_parser = clap::value_parser!(u16).range(1..=5_000))]
    millis: u16,
    /// Measure only the rows whose name contains this text
    #[arg(long, default_value = "")]
    only: String,
}

struct Row {
    name: String,
    connections: u16,
    ours: Job,
    redis: Job,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    let mut sample = Sample::with_room(usize::from(arguments.millis) * 32_000);

    println!("| job | connections | idgen, M ids/s | Redis, M ids/s | ratio | lowest, highest |");
    println!("|---|--:|--:|--:|--:|--:|");
    for row in rows(&arguments).iter().filter(|row| row.name.contains(&arguments.only)) {
        compare(row, &arguments, &mut sample)?;
    }
    if "Rust client".contains(&arguments.only) {
        client::report(arguments.http, BLOCK, arguments.rounds, &mut sample)?;
    }

    let rounds = arguments.rounds;
    let checked = sample.checked();
    println!("\nMedians of {rounds} rounds. No round had a duplicate; {checked} ids were checked.");
    Ok(())
}

fn rows(arguments: &Arguments) -> [Row; 4] {
    let &Arguments { http, resp, redis, connections, pipeline, .. } = arguments;
    let batches = |namespace, nodes| Row {
        name: format!("HTTP, binary batches of {BATCH} from {nodes}, beside `INCRBY`"),
        connections: connections.div_ceil(8),
        ours: Job::binary_ids(http, namespace, BATCH),
        redis: Job::incrby(redis, BATCH),
    };
    [
        Row {
            name: "HTTP, a single id in JSON, beside `INCR`".into(),
            connections,
            ours: Job::json_id(http),
            redis: Job::incr(redis, 1),
        },
        batches("snowflake", "one node id"),
        batches(BLOCK, "a block of node ids"),
        Row {
            name: format!("Redis protocol, `INCR` in pipelines of {pipeline}"),
            connections,
            ours: Job::incr(resp, pipeline.into()),
            redis: Job::incr(redis, pipeline.into()),
        },
    ]
}

fn compare(row: &Row, arguments: &Arguments, sample: &mut Sample) -> Result<()> {
    let Row { name, connections, .. } = row;
    let length = Duration::from_millis(arguments.millis.into());
    let mut both = |length| -> Result<[f64; 2]> {
        let mut rate = |job| load::ids_per_second(job, *connections, length, sample);
        Ok([rate(&row.ours)?, rate(&row.redis)?])
    };

    both(length / 4)?;
    let rates = (0..arguments.rounds).map(|_| both(length)).collect::<Result<Vec<_>>>()?;

    let [ours, redis] = [0, 1].map(|side| median(rates.iter().map(|pair| pair[side])) / 1e6);
    let ratios = || rates.iter().map(|[ours, redis]| ours / redis);
    let lowest = ratios().fold(f64::MAX, f64::min);
    let highest = ratios().fold(0.0, f64::max);
    println!(
        "| {name} | {connections} | {ours:.3} | {redis:.3} | {:.2} | {lowest:.2}, {highest:.2} |",
        median(ratios()),
    );
    Ok(())
}
