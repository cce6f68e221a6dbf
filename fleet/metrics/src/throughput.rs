//! A rate that covers the same seconds as the rates of generators and requests.

use std::sync::{Arc, Mutex};

use crate::clock::SampledClock;
use crate::history::History;
use crate::lock::lock;

/// Measures how many numbers per second the server issues. This serves idgen's own crates.
#[derive(Debug)]
pub struct Throughput {
    clock: Arc<SampledClock>,
    history: Mutex<History>,
}

impl Throughput {
    pub(crate) fn new(clock: Arc<SampledClock>) -> Self {
        Self { clock, history: Mutex::default() }
    }

    /// Records that `count` numbers were issued just now.
    pub fn add(&self, count: u64) {
        let second = self.clock.second();
        lock(&self.history).at(second).count += count;
    }

    /// Returns the numbers per second, averaged like [`History::rate`].
    #[must_use]
    pub fn rate(&self) -> f64 {
        let second = self.clock.second();
        let mut history = lock(&self.history);
        history.advance_to(second);
        history.rate()
    }
}
