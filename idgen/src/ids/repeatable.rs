//! The generator behind `for_test`. Each id depends only on the scheme, the seed and its index.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use idgen_core::generator::ErasedGenerator;
use idgen_core::layout::Parts;
use idgen_core::random::{RandomSource, ScriptedRandom};
use idgen_core::{FillError, GenerateError, Scheme, Stall, UnixTime};

use crate::Recipe;

/// The time of the first id, 2026-01-01. Users' tests contain these ids, so it must not change.
const BEGIN: UnixTime = UnixTime::from_seconds(1_767_225_600);

/// Clones share their count.
#[derive(Clone)]
pub(super) struct Repeatable {
    scheme: Scheme,
    seed: u64,
    /// The greatest value of each part.
    last: Parts,
    first_tick: u64,
    /// The bits of an id that are random.
    random_mask: u128,
    /// How many ids were asked for or skipped. No other memory depends on it.
    count: Arc<AtomicU64>,
}

impl Repeatable {
    pub(super) fn new(&Recipe { scheme, succession, .. }: &Recipe, seed: u64) -> Self {
        let last = scheme.layout.unpack(u128::MAX);
        let first_tick = match (succession, scheme.timebase.map(|base| base.tick_at(BEGIN))) {
            // Before its change, a successor's ids would be in the old scheme's range.
            (Some(both), _) => scheme.layout.unpack(*both.successor_ids().start()).tick,
            (None, Some(Ok(tick))) if tick < last.tick => tick,
            // The scheme has no time, or its lifetime does not include `BEGIN`.
            (None, _) => last.tick.min(1),
        };

        let random_mask = scheme.layout.without_shard().payload_mask();
        Self { scheme, seed, last, first_tick, random_mask, count: Arc::default() }
    }

    /// Skips all ids up to this tick and sequence number.
    #[cfg(feature = "lamport")]
    pub(super) fn skip_past(&self, tick: u64, sequence: u64) {
        if let Some(ticks) = tick.checked_sub(self.first_tick) {
            let number = ticks << self.scheme.layout.sequence_bits() | sequence;
            self.count.fetch_max(number.saturating_add(1), Ordering::Relaxed);
        }
    }

    fn next(&self) -> Result<u128, Stall> {
        let layout = &self.scheme.layout;
        let number = self.count.fetch_add(1, Ordering::Relaxed);

        let ticks = number.checked_shr(layout.sequence_bits()).unwrap_or(0);
        let is_all_random = layout.tick_bits() == 0 && layout.payload_bits() > 0;
        let tick = if is_all_random { 0 } else { self.first_tick.saturating_add(ticks) };
        let node = self.seed & self.last.node;
        let sequence = number & self.last.sequence;

        // Each id has its own random source, so that its bits do not depend on other threads.
        let [key, _] = idgen_core::Word::halves(ScriptedRandom::new(self.seed).word());
        let random = ScriptedRandom::new(key ^ number).word() & self.random_mask;

        match layout.pack(Parts { tick, node, sequence, payload: 0 }) {
            Ok(word) => Ok(word | random),
            Err(_) => Err(Stall::LayoutEnded { now: tick, last: self.last.tick }),
        }
    }
}

impl ErasedGenerator for Repeatable {
    fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        match self.fill_words(out) {
            Ok(()) => Ok(out.len()),
            Err(failed) if failed.filled > 0 => Ok(failed.filled),
            Err(_) => Err(Stall::LayoutEnded { now: self.last.tick, last: self.last.tick }),
        }
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let asked = out.len();
        for (filled, word) in out.iter_mut().enumerate() {
            *word = self.next().map_err(|stall| {
                let error = GenerateError::from_stall(self.scheme.name, stall, Duration::ZERO);
                FillError::new(filled, asked, error)
            })?;
        }
        Ok(())
    }
}
