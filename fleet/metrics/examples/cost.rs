//! Prints what measuring costs: `cargo run --release -p idgen-metrics --example cost`.

use std::hint::black_box;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::{Generator, Shared};
use idgen_metrics::{Metrics, Outcome};
use idgen_snowflake::Snowflake;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let metrics = Metrics::new();
    // Give the generator all node ids (a block of 2^10), so that it does not run out of ids within
    // a tick and have to wait.
    let ids = metrics.measure("cost", Shared::<Snowflake>::builder().node(0).block(10).shared()?);
    let mut batch = ids.generate_batch(10_000)?;
    let requests = metrics.requests("http");
    report("one id, not measured", || ids.generator().generate());
    report("one id, measured", || ids.generate());
    report("10,000 ids, not measured", || ids.generator().fill(black_box(&mut batch)));
    report("10,000 ids, measured", || ids.fill(black_box(&mut batch)));
    report("one request", || requests.record(Outcome::Ok, Duration::from_micros(5)));
    Ok(())
}

/// Prints the time of one call, as the median of short rounds.
fn report<T>(task: &str, mut call: impl FnMut() -> T) {
    const CALLS: u32 = 50;
    let mut rounds = [(); 501].map(|()| {
        let start = SystemClock.monotonic();
        (0..CALLS).for_each(|_| drop(black_box(call())));
        (SystemClock.monotonic() - start) / CALLS
    });
    rounds.sort();
    println!("{task:<26}{:?}", rounds[rounds.len() / 2]);
}
