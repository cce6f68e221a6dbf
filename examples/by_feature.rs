//! Chooses the scheme by a Cargo feature, `snowflake` or `uuid`. No other scheme is compiled.
//!
//! `cargo run -p idgen-examples --example by_feature --no-default-features --features uuid`

use idgen::prelude::*;

#[cfg(not(feature = "uuid"))]
type Scheme = Snowflake;
#[cfg(feature = "uuid")]
type Scheme = UuidV7;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // The calls are the same for every scheme. If the scheme needs a node id, `from_env` leases one.
    let ids = Ids::<Scheme>::from_env()?;
    println!("{}: {}", Scheme::NAME, ids.generate()?);
    Ok(())
}
