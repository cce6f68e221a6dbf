//! A member of the mixed fleet: see `fleet.py`. It forks after its first id, unless it gets the flag
//! `--no-fork`. With `--slow`, it makes an id every 10 ms instead of every millisecond. With `--relay`,
//! it joins the ring instead. With `--monitored`, it is a service of `monitored.py`.

#[path = "services/service.rs"]
mod monitored;
mod relay;

use std::io::Write as _;
use std::time::Duration;

use idgen::clock::{Clock as _, SystemClock};
use idgen::prelude::*;
// The manifest says why we depend on this crate. Without this line, Cargo warns that it is unused.
use idgen_binding as _;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let has_flag = |flag| std::env::args().any(|argument| argument == flag);
    if has_flag("--relay") {
        return relay::run();
    }
    if has_flag("--monitored") {
        return monitored::run();
    }
    let ids = Ids::<Snowflake>::from_env()?;
    let print =
        |id| std::io::stdout().write_all(format!("{} {id}\n", std::process::id()).as_bytes());
    print(ids.generate()?)?;
    let pause = Duration::from_millis(if has_flag("--slow") { 10 } else { 1 });
    if !has_flag("--no-fork") {
        // SAFETY: the only other threads are idgen's, and idgen is made for a fork.
        assert!(unsafe { libc::fork() } >= 0);
    }
    loop {
        match ids.generate() {
            Ok(id) => print(id)?,
            Err(error) => std::io::stderr().write_all(format!("error: {error}\n").as_bytes())?,
        }
        SystemClock.wait(pause);
    }
}
