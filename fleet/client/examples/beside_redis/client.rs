//! What a call of the Rust client costs.

use std::net::SocketAddr;

use idgen_client::{Client, Error};
use idgen_core::Id;
use idgen_snowflake::Snowflake;

use crate::sample::{Result, Sample, median};

/// The client's largest batch by default.
const BATCH: usize = 100_000;

const SLICES: usize = 20;

/// Measures `Ids::generate` and `Sequence::take`, and prints two timings for each.
///
/// The first timing is for calls that are served from an already filled buffer. The second is for a
/// long loop that starts with an empty buffer, so it includes all waits for the server.
pub(crate) fn report(
    server: SocketAddr,
    namespace: &str,
    rounds: u16,
    sample: &mut Sample,
) -> Result<()> {
    let builder = Client::builder([format!("http://{server}")]);
    let default = builder.clone().build()?;
    let large = builder.batch_sizes(BATCH..=BATCH).build()?;

    let many = sample.room / 2;
    let mut times = Vec::new();
    for _ in 0..rounds {
        let ids = [&large, &default].map(|client| client.ids_in::<Snowflake>(namespace));
        let numbers = [&large, &default].map(|client| client.sequence("throughput"));
        ids[0].ready()?;
        numbers[0].ready()?;
        times.push([
            buffered_nanos(sample, || ids[0].generate().map(Id::word))?,
            nanos(sample, many, || ids[1].generate().map(Id::word))?,
            buffered_nanos(sample, || numbers[0].take())?,
            nanos(sample, many, || numbers[1].take())?,
        ]);
    }

    let time = |index: usize| median(times.iter().map(|round| round[index]));
    println!("\n| Rust client, one thread | from the buffer, ns | {many} calls with waits, ns |");
    println!("|---|--:|--:|");
    println!("| `Ids::generate` | {:.1} | {:.1} |", time(0), time(1));
    println!("| `Sequence::take` | {:.1} | {:.1} |", time(2), time(3));
    Ok(())
}

/// Returns the time of a call that is served from the buffer, in nanoseconds.
///
/// While the calls use up one batch, the server generates the next. On a machine with few cores,
/// that slows some of the calls down. To leave those out, this function times the calls in `SLICES`
/// groups and takes the median.
fn buffered_nanos(
    sample: &mut Sample,
    call: impl Fn() -> std::result::Result<u64, Error>,
) -> Result<f64> {
    let slices = (0..SLICES).map(|_| nanos(sample, BATCH / SLICES, &call));
    Ok(median(slices.collect::<Result<Vec<_>>>()?))
}

fn nanos(
    sample: &mut Sample,
    calls: usize,
    call: impl Fn() -> std::result::Result<u64, Error>,
) -> Result<f64> {
    let rate = sample.rate(|values| {
        for _ in 0..calls {
            values.push(call()?);
        }
        Ok(())
    })?;
    Ok(1e9 / rate)
}
