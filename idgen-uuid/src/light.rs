//! Versions 4 and 7 for the `light` feature, which omits the cipher and the clocks of `idgen-core`.
//!
//! Invariant: every id gets its random bits straight from the operating system. The process keeps
//! none, so a fork or a snapshot cannot copy them.

extern crate std;

use core::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use idgen_core::Id;
use idgen_core::layout::Parts;

use crate::{UuidV4, UuidV7};

const TICK_BITS: u32 = UuidV7::COUNTED.tick_bits();
const COUNTER_BITS: u32 = UuidV7::COUNTED.sequence_bits();
const RANDOM_BITS: u32 = UuidV7::COUNTED.payload_bits();

#[cfg(not(feature = "std"))]
impl UuidV4 {
    /// Generates a random UUID without any setup. After a fork, parent and child get different ids.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes.
    #[must_use]
    pub fn generate() -> Id<Self> {
        v4()
    }
}

#[cfg(not(feature = "std"))]
impl UuidV7 {
    /// Generates a UUIDv7 without any setup.
    ///
    /// Each id is greater than all earlier ids from this process, on any thread. A forked child
    /// continues with its own random bits.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes, if the clock is past mid-2527, or
    /// if it is before 1970 on the first call.
    #[must_use = "generating an id has no effect unless you use it"]
    pub fn generate() -> Id<Self> {
        v7()
    }
}

fn v4() -> Id<UuidV4> {
    Id::stamped(random_bits())
}

fn v7() -> Id<UuidV7> {
    /// The tick and the counter of the last id, or 0 before the first. Every caller writes it. It
    /// guards no other data, so relaxed ordering is enough.
    static LAST: AtomicU64 = AtomicU64::new(0);

    #[expect(clippy::disallowed_methods, reason = "this feature has no clock of idgen-core")]
    let since_1970 = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).ok();
    next_v7(&LAST, since_1970.map(|time| time.as_millis()), random_bits())
}

/// Returns the id that follows `last`. `millis` is `None` if the clock is before 1970.
fn next_v7(last: &AtomicU64, millis: Option<u128>, bits: u128) -> Id<UuidV7> {
    assert!(
        millis.is_some() || last.load(Ordering::Relaxed) != 0,
        "uuid-v7: the clock is before 1970; set the clock"
    );

    let tick = u64::try_from(millis.unwrap_or(0)).ok().filter(|tick| tick >> TICK_BITS == 0);
    // In each tick the counter starts at a random value in the lower half of its range.
    let start = u64::try_from(bits >> (u128::BITS - COUNTER_BITS + 1)).unwrap_or(0);
    let step = |last: u64| match tick? {
        tick if tick > last >> COUNTER_BITS => Some(tick << COUNTER_BITS | start),
        _ => last.checked_add(1),
    };

    let before = last.try_update(Ordering::Relaxed, Ordering::Relaxed, step);
    let Some(position) = before.ok().and_then(step) else {
        panic!("uuid-v7: the clock is past mid-2527, the last supported year; set the clock");
    };

    let parts = Parts {
        tick: position >> COUNTER_BITS,
        node: 0,
        sequence: position % (1 << COUNTER_BITS),
        payload: bits % (1 << RANDOM_BITS),
    };
    match UuidV7::COUNTED.pack(parts) {
        Ok(word) => Id::stamped(word),
        Err(error) => unreachable!("each part has the width of its field: {error}"),
    }
}

fn random_bits() -> u128 {
    let mut bytes = [0; 16];
    if let Err(error) = getrandom::fill(&mut bytes) {
        panic!("failed to get random bits from the operating system: {error}");
    }
    u128::from_ne_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    /// The time of the example in RFC 9562, appendix A.6.
    const NOW: u128 = 1_645_557_742_000;

    #[test]
    fn a_new_tick_starts_in_the_lower_half_of_the_counter() {
        let first = |bits| next_v7(&AtomicU64::new(0), Some(NOW), bits).to_string();
        assert_eq!(first(0), "017f22e2-79b0-7000-8000-000000000000");
        assert_eq!(first(u128::MAX), "017f22e2-79b0-77ff-bfff-ffffffffffff");
    }

    #[test]
    fn ids_increase_while_the_clock_stands_or_steps_back() {
        let last = AtomicU64::new(0);
        let first = next_v7(&last, Some(NOW), u128::MAX);
        let later = [Some(NOW), Some(NOW - 3_600_000), None].map(|now| next_v7(&last, now, 0));
        assert!(first < later[0] && later[0] < later[1] && later[1] < later[2]);
        assert_eq!(later[2].time(), first.time());
    }

    #[test]
    fn an_exhausted_counter_carries_into_the_time() {
        let last = AtomicU64::new(u64::try_from((NOW + 1) << COUNTER_BITS).unwrap() - 1);
        let id = next_v7(&last, Some(NOW), 0);
        assert_eq!(id.to_string(), "017f22e2-79b1-7000-8000-000000000000");
    }

    #[test]
    #[should_panic = "past mid-2527"]
    fn a_time_past_the_last_tick_is_refused() {
        next_v7(&AtomicU64::new(0), Some(1 << TICK_BITS), 0);
    }

    #[test]
    #[should_panic = "before 1970"]
    fn a_first_time_before_the_epoch_is_refused() {
        next_v7(&AtomicU64::new(0), None, 0);
    }

    #[test]
    fn threads_never_share_a_time_and_counter() {
        let make = || (0..10_000).map(|_| v7().word() >> RANDOM_BITS).collect::<Vec<_>>();
        let threads = [(); 4].map(|()| std::thread::spawn(make));
        let all: HashSet<_> = threads.into_iter().flat_map(|made| made.join().unwrap()).collect();
        assert_eq!(all.len(), 40_000);
    }

    #[test]
    fn every_random_bit_varies() {
        fn varying(generate: fn() -> u128) -> u128 {
            let first = generate();
            (0..200).fold(0, |varying, _| varying | (generate() ^ first))
        }
        assert_eq!(varying(|| v4().word()).count_ones(), 122);
        assert!(varying(|| v7().word()).trailing_ones() >= RANDOM_BITS);
    }
}
