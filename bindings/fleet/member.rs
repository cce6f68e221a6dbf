//! A member of the mixed fleet: see `fleet.py`. It forks after its first id.

use std::io::Write as _;
use std::time::Duration;

use idgen::clock::{Clock as _, SystemClock};
use idgen::prelude::*;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let ids = Ids::<Snowflake>::from_env()?;
    let print =
        |id| std::io::stdout().write_all(format!("{} {id}\n", std::process::id()).as_bytes());
    print(ids.generate()?)?;
    // SAFETY: the only other threads are idgen's, and idgen is made for a fork.
    assert!(unsafe { libc::fork() } >= 0);
    loop {
        if let Ok(id) = ids.generate() {
            print(id)?;
        }
        SystemClock.wait(Duration::from_millis(1));
    }
}
