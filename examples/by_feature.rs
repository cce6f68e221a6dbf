//! Chooses the scheme by a Cargo feature: `snowflake`, `sonyflake`, `instagram`, `uuid`, `wide` or
//! `lamport`. No other scheme is compiled.
//!
//! `cargo run -p idgen-examples --example by_feature --no-default-features --features uuid`

use idgen::prelude::*;

// Cargo may enable several features at once, so the first one in this list wins.
#[cfg(feature = "uuid")]
type Scheme = UuidV7;
#[cfg(all(feature = "wide", not(feature = "uuid")))]
type Scheme = Ulid;
#[cfg(all(feature = "lamport", not(any(feature = "uuid", feature = "wide"))))]
type Scheme = Lamport;
#[cfg(all(
    feature = "instagram",
    not(any(feature = "uuid", feature = "wide", feature = "lamport"))
))]
type Scheme = Instagram;
#[cfg(all(
    feature = "sonyflake",
    not(any(feature = "uuid", feature = "wide", feature = "lamport", feature = "instagram"))
))]
type Scheme = Sonyflake;
#[cfg(not(any(
    feature = "uuid",
    feature = "wide",
    feature = "lamport",
    feature = "instagram",
    feature = "sonyflake"
)))]
type Scheme = Snowflake;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // The calls are the same for every scheme. If the scheme needs a node id, `from_env` leases one.
    let ids = Ids::<Scheme>::from_env()?;
    println!("{}: {}", Scheme::NAME, ids.generate()?);
    Ok(())
}
