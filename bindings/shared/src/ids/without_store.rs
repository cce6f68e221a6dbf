//! The calls for an event loop, which a store that fails must not block.

use std::time::Duration;

use idgen::Stall;

use super::Ids;
use crate::{Error, Pending, SLICE};

impl Ids {
    /// The next id, for a thread that must not wait for the store. If the ids of this tick are used
    /// up, the call waits in turn for the clock, for about one [`SLICE`] at most. Call
    /// [`never_rest`](Self::never_rest) first.
    ///
    /// A scheme without time is the exception, because a batch or an observed id can use up any
    /// window. The call then waits for the next window, but only while the lease is in good health.
    ///
    /// # Errors
    /// If the handle is closed, or there is no id within that time.
    #[inline(always)]
    pub fn generate_without_store(&self) -> Result<u128, Error> {
        match self.try_generate() {
            Some(id) => Ok(id),
            None => self.wait_briefly(),
        }
    }

    /// Like [`generate_without_store`](Self::generate_without_store), for this shard.
    ///
    /// # Errors
    /// The same, and if the scheme has no such shard.
    pub fn generate_for_without_store(&self, shard: u64) -> Result<u128, Error> {
        match self.with_field("shard", shard) {
            Ok(ids) => ids.generate_without_store(),
            // This call fails at once for the same reason, and counts in the metrics.
            Err(_) => self.generate_for(shard).block(),
        }
    }

    /// Keeps the window renewed while no ids are made, also in a folder.
    pub fn never_rest(&self) {
        self.0.ids.never_rest();
    }

    #[cold]
    fn wait_briefly(&self) -> Result<u128, Error> {
        self.check_open()?;
        if self.0.ids.scheme().timebase.is_none() {
            let mut call = self.generate();
            while self.0.ids.health().is_good() {
                if let Some(made) = call.wait(SLICE) {
                    return made;
                }
            }
        }
        self.wait_for_clock()
    }

    fn wait_for_clock(&self) -> Result<u128, Error> {
        let this = self.clone();
        // Another thread can be ahead in the queue, and use up one more tick.
        let tick = self.0.ids.scheme().timebase.map_or(Duration::ZERO, |base| base.tick());
        let limit = SLICE + tick.min(SLICE);
        let max_wait = move |stall: Stall| stall.retry_tick().map_or(Duration::ZERO, |_| limit);
        let in_turn = Pending::new(async move {
            this.begin_call()?;
            let mut word = [0];
            let filled = this.0.ids.fill_part_async(&mut word, max_wait).await;
            this.end_call(filled).map(|_| word[0])
        });
        let made = in_turn.block();
        self.check_open()?;
        made.map_err(|mut error| {
            let health = self.0.ids.health();
            if !health.is_good() {
                error.message = format!("{error}; {health}").into();
            }
            error
        })
    }
}
