//! Chooses the scheme by a Cargo feature: `snowflake`, `sonyflake`, `instagram`, `uuid`, `wide` or
//! `lamport`. No other scheme is compiled.
//!
//! `IDGEN_STORE=this-machine cargo run -p idgen-examples --example by_feature --no-default-features --features uuid`

use idgen::prelude::*;

// Cargo may enable several features at once, so the first one in this list wins.
cfg_if::cfg_if! {
    if #[cfg(feature = "uuid")] {
        type Scheme = UuidV7;
    } else if #[cfg(feature = "wide")] {
        type Scheme = Ulid;
    } else if #[cfg(feature = "lamport")] {
        type Scheme = Lamport;
    } else if #[cfg(feature = "instagram")] {
        type Scheme = Instagram;
    } else if #[cfg(feature = "sonyflake")] {
        type Scheme = Sonyflake;
    } else {
        type Scheme = Snowflake;
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // The calls are the same for every scheme. If the scheme needs a node id, `from_env` leases one.
    let ids = Ids::<Scheme>::from_env()?;
    println!("{}: {}", Scheme::NAME, ids.generate()?);
    Ok(())
}
