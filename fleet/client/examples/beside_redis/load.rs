//! Generates the load for either protocol. One thread sends requests on many open connections.

use std::cell::RefCell;
use std::time::Duration;

use futures_util::TryStreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use idgen_core::clock::{Clock, SystemClock};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::job::Job;
use crate::sample::{Result, Sample};

/// Runs one round. The time to connect is not measured.
pub(crate) fn ids_per_second(
    job: &Job,
    connections: u16,
    length: Duration,
    sample: &mut Sample,
) -> Result<f64> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let connecting = (0..connections).map(|_| TcpStream::connect(job.address));
    let mut streams = runtime.block_on(try_join_all(connecting))?;

    let room = sample.room;
    sample.rate(|ids| {
        let round = Round { job, ids: ids.into(), room, end: SystemClock.monotonic() + length };
        let running: FuturesUnordered<_> =
            streams.iter_mut().map(|stream| round.run(stream)).collect();
        runtime.block_on(running.try_collect())
    })
}

struct Round<'a> {
    job: &'a Job,
    ids: RefCell<&'a mut Vec<u64>>,
    room: usize,
    end: Duration,
}

impl Round<'_> {
    async fn run(&self, stream: &mut TcpStream) -> Result<()> {
        stream.set_nodelay(true)?;
        let mut bytes = Vec::with_capacity(128 * 1_024);

        loop {
            stream.write_all(self.job.request.as_bytes()).await?;

            let mut awaited = self.job.replies;
            let mut start = 0;
            while awaited > 0 {
                if stream.read_buf(&mut bytes).await? == 0 {
                    return Err(format!("{} closed a connection", self.job.address).into());
                }
                let mut ids = self.ids.borrow_mut();
                while awaited > 0
                    && let Some(length) = self.job.read_reply(&bytes[start..], &mut ids)?
                {
                    awaited -= 1;
                    start += length;
                }
            }

            bytes.clear();
            if self.ids.borrow().len() >= self.room || SystemClock.monotonic() >= self.end {
                return Ok(());
            }
        }
    }
}
