//! The state of a disciplined clock, in atomics. One thread writes it at a time.

use crate::clock::discipline::{ClockState, Pace, Track};
use crate::sync::{AtomicU64, Ordering};

/// A [`Track`] stored in atomics, so that threads can share it.
///
/// Readers take no lock, so they could see half of an old pace and half of a new one. To prevent
/// that, `paces` is a double buffer. `version` counts the updates, and its lowest bit selects the
/// current entry.
///
/// - The writer fills the other entry, and then increments `version`.
/// - A reader reads `version`, then the entry, then `version` again. It retries if `version` has
///   changed.
///
/// An entry is overwritten only after `version` has moved on to the other entry. The entry is
/// written with release ordering and read with acquire ordering. So a reader that sees an
/// overwritten value also sees a new `version`, and retries.
#[derive(Debug, Default)]
pub(super) struct AtomicTrack {
    version: AtomicU64,
    paces: [AtomicPace; 2],
    high: AtomicU64,
    state: AtomicU64,
    since: AtomicU64,
    gap: AtomicU64,
    drifting: AtomicU64,
}

/// One entry of the double buffer: a [`Pace`] (the formula that turns monotonic time into the
/// clock's time), and the monotonic time from which it is valid.
#[derive(Debug, Default)]
struct AtomicPace {
    pace: AtomicU64,
    at: AtomicU64,
}

impl AtomicTrack {
    /// The current pace packed into a `u64`, and the monotonic time at which it became valid.
    #[inline]
    pub(super) fn packed_pace(&self) -> (u64, u64) {
        loop {
            let version = self.version.load(Ordering::Acquire);
            let entry = self.pace_of_version(version);
            let words = (entry.pace.load(Ordering::Acquire), entry.at.load(Ordering::Acquire));
            if self.version.load(Ordering::Relaxed) == version {
                return words;
            }
        }
    }

    const fn pace_of_version(&self, version: u64) -> &AtomicPace {
        let [even, odd] = &self.paces;
        if version & 1 == 0 { even } else { odd }
    }

    pub(super) fn load(&self, base: i128) -> Track {
        let relaxed = Ordering::Relaxed;
        let entry = self.pace_of_version(self.version.load(relaxed));
        Track {
            pace: Pace::of_word(entry.pace.load(relaxed), base),
            at: entry.at.load(relaxed),
            high: base + i128::from(self.high.load(relaxed).cast_signed()),
            state: ClockState::of_word(self.state.load(relaxed)),
            since: self.since.load(relaxed),
            gap: self.gap.load(relaxed).cast_signed().into(),
            drifting: self.drifting.load(relaxed) != 0,
        }
    }

    pub(super) fn store(&self, base: i128, track: &Track) {
        let relaxed = Ordering::Relaxed;
        self.high.store(signed_word(track.high - base), relaxed);
        self.state.store(track.state.word(), relaxed);
        self.since.store(track.since, relaxed);
        self.gap.store(signed_word(track.gap), relaxed);
        self.drifting.store(track.drifting.into(), relaxed);
        self.publish(track.pace.word(base), track.at);
    }

    /// Makes this packed pace the current one, from the monotonic time `at` on.
    pub(super) fn publish(&self, pace: u64, at: u64) {
        let next = self.version.load(Ordering::Relaxed).wrapping_add(1);
        let entry = self.pace_of_version(next);
        entry.at.store(at, Ordering::Release);
        entry.pace.store(pace, Ordering::Release);
        self.version.store(next, Ordering::Release);
    }
}

/// Clamps `nanos` to the range of `i64`, and returns its bits as a `u64`.
fn signed_word(nanos: i128) -> u64 {
    let end = if nanos < 0 { i64::MIN } else { i64::MAX };
    i64::try_from(nanos).unwrap_or(end).cast_unsigned()
}
