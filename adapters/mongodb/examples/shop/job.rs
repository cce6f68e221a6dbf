//! `advance` as a process of its own, which is killed in the middle of a pass.

use std::process::Stdio;

use idgen::dual::{Event, Phase};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::shop::{Error, Shop};

/// The job is killed when it has reported this many pages.
const PAGES: usize = 5;

/// The job itself.
pub(crate) async fn run(mut shop: Shop) -> Result<(), Error> {
    let report = |event| {
        if let Event::Page { progress, .. } = event {
            println!("{progress}");
        }
    };
    shop.go(Phase::Verified, report).await
}

pub(crate) async fn start_and_kill(address: &str, database: &str) -> Result<(), Error> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args([address, database]).stdout(Stdio::piped()).kill_on_drop(true);
    let mut job = command.spawn()?;
    let mut lines = BufReader::new(job.stdout.take().ok_or("the job has no output")?).lines();
    for _ in 0..PAGES {
        lines.next_line().await?.ok_or("the job ended early")?;
    }
    job.start_kill()?;
    println!("killed advance after {PAGES} pages ({})", job.wait().await?);
    Ok(())
}
