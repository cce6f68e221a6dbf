//! Compares the speed of three schemes. They take turns, so other load slows all of them alike.
//!
//! `cargo run -p idgen-examples --example compare --release`

use idgen::prelude::*;
use idgen_bench::{Contender, Plan, compare};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let snowflake = Ids::<Snowflake>::from_env()?;
    let uuid = Ids::<UuidV7>::from_env()?;
    let ulid = AnyIds::from_env("ulid")?; // a scheme that is chosen at run time works too
    let mut contenders = [
        Contender::generating(&snowflake),
        Contender::generating(&uuid),
        Contender::generating(&ulid),
    ];
    let figures = compare(&mut contenders, &Plan::FULL, || ());
    println!("scheme     cost of a call  × snowflake  sustained ids/s  limited by");
    for one in &figures {
        let ratio = one.ratio_to(&figures[0]);
        let is_full = one.layout_limit().is_some_and(|limit| limit <= one.a_second());
        let limit = if is_full { "the layout" } else { "the processor" };
        let (name, nanos, rate) = (one.name(), one.nanos(), one.a_second());
        println!("{name:<10} {nanos:>11.1} ns {ratio:>12.2} {rate:>16.0}  {limit}");
    }
    Ok(())
}
