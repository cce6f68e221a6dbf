//! Collects the ids of one round, and checks them for duplicates.

use idgen_core::clock::{Clock, SystemClock};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Extra capacity for the ids of answers that are still in flight when a round ends.
const SPARE: usize = 1 << 20;

pub(crate) struct Sample {
    ids: Vec<u64>,
    /// A round ends when it has this many ids.
    pub(crate) room: usize,
    checked: usize,
}

impl Sample {
    /// Allocates space for `room` ids and writes to all of it, so that page faults do not slow down
    /// a measured round.
    pub(crate) fn with_room(room: usize) -> Self {
        Self { ids: vec![1; room + SPARE], room, checked: 0 }
    }

    /// Times a round, then checks that its ids are distinct. Returns the rate in ids per second.
    pub(crate) fn rate(&mut self, round: impl FnOnce(&mut Vec<u64>) -> Result<()>) -> Result<f64> {
        self.ids.clear();
        let began = SystemClock.monotonic();
        round(&mut self.ids)?;
        let elapsed = SystemClock.monotonic() - began;

        self.ids.sort(); // the stable sort is fast on batches that are already sorted
        if let Some(pair) = self.ids.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(format!("{} was issued twice", pair[0]).into());
        }
        self.checked += self.ids.len();
        Ok(self.ids.len() as f64 / elapsed.as_secs_f64())
    }

    pub(crate) const fn checked(&self) -> usize {
        self.checked
    }
}

pub(crate) fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2])
}
