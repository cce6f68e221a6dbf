//! The backfill as a process of its own, which is killed in the middle of a pass.

use std::process::Stdio;

use idgen::dual::Backfill;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::shop::{Error, Shop};

/// The job is killed when it has saved this many cursors.
const PAGES: usize = 5;

/// The job itself. It saves each cursor by printing it.
pub(crate) async fn run(mut shop: Shop) -> Result<(), Error> {
    let ids = shop.generators().await?;
    let mut pass = Backfill::new(&ids);
    while pass.next_page_async(&mut shop.store).await? {
        println!("{}", pass.cursor().unwrap_or_default());
    }
    Ok(())
}

/// Starts the job, kills it, and returns a cursor that it has saved.
pub(crate) async fn start_and_kill(address: &str, database: &str) -> Result<String, Error> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args([address, database]).stdout(Stdio::piped()).kill_on_drop(true);
    let mut job = command.spawn()?;
    let mut cursors = BufReader::new(job.stdout.take().ok_or("the job has no output")?).lines();
    let mut cursor = String::new();
    for _ in 0..PAGES {
        cursor = cursors.next_line().await?.ok_or("the job ended early")?;
    }
    job.start_kill()?;
    println!("killed the backfill after {PAGES} pages ({})", job.wait().await?);
    Ok(cursor)
}
