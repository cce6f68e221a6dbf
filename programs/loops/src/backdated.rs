//! Generates ids with given timestamps, for `idgen generate --at` and `--times`.
//!
//! To keep rows in order, the highest random bits of an id hold its *rank* within the tick. The
//! rank is proportional to the time's fraction of the tick, as in method 3 of RFC 9562, section
//! 6.2. If that is not above the previous id's rank, the previous rank plus 1 is used.

use std::cell::Cell;

use idgen::layout::{Field, Kind, Parts};
use idgen::random::{RandomSource, SystemRandom};
use idgen::text::Form;
use idgen::{Scheme, TimeRangeError, Timebase, UnixTime};

use crate::batch::Quick;
use crate::line::Line;
use crate::time::{Refusal, Times};

/// The width of a rank. A UUIDv7 has 74 random bits, so 48 remain.
const RANK_BITS: u32 = 26;

/// Generates and formats ids with given timestamps.
#[derive(Debug)]
pub struct Backdater<'a> {
    scheme: &'a Scheme,
    base: Timebase,
    times: &'a Times,
    line: &'a Line<'a>,
    /// The constant bits of an id.
    constant: u128,
    /// The offset of the tick, unless the layout splits it.
    tick_offset: Option<u8>,
    last_tick: u64,
    /// A mask of the random bits that the rank does not use.
    random: u128,
    /// The offset and the width of each part of the rank, lowest first. Empty if ids have no order.
    rank_fields: Vec<(u32, u32)>,
    /// The tick and the rank of the previous id.
    previous: Cell<Option<(u64, u64)>>,
}

impl<'a> Backdater<'a> {
    /// Creates a generator for the scheme. With `in_order`, each id is greater than the previous
    /// one if both have the same tick.
    ///
    /// # Errors
    /// Returns an error if the scheme has too few random bits to avoid duplicates, as
    /// [`Scheme::at`] does.
    pub fn new(
        scheme: &'a Scheme,
        times: &'a Times,
        line: &'a Line<'a>,
        in_order: bool,
    ) -> Result<Self, TimeRangeError> {
        let base = scheme.timebase.ok_or(TimeRangeError::NotRandom { scheme: scheme.name })?;
        scheme.at(base.epoch())?;

        let layout = &scheme.layout;
        let of_tick_0 = |word| layout.pack(Parts { tick: 0, ..layout.unpack(word) }).unwrap_or(0);

        // The random bits are those that differ between the greatest and the least id of a tick.
        let mut random = of_tick_0(u128::MAX) ^ of_tick_0(0);
        let is_whole_tick = |field: &&Field| {
            field.kind() == Kind::Tick && u32::from(field.bits()) == layout.tick_bits()
        };

        // Take the rank from the highest random bits. They may be split by version and variant
        // fields.
        let mut rank_fields = Vec::new();
        let mut left = if in_order { RANK_BITS } else { 0 };
        while left > 0 {
            let width = (random << random.leading_zeros()).leading_ones().min(left);
            let offset = u128::BITS - random.leading_zeros() - width;
            rank_fields.insert(0, (offset, width));
            random &= (1 << offset) - 1;
            left -= width;
        }

        Ok(Self {
            scheme,
            base,
            times,
            line,
            constant: of_tick_0(0),
            tick_offset: layout.fields().iter().find(is_whole_tick).map(Field::offset),
            last_tick: layout.unpack(u128::MAX).tick,
            random,
            rank_fields,
            previous: Cell::new(None),
        })
    }

    /// Appends a line with a new id. Returns `false` if no id can be generated for this time.
    pub fn append(&self, time: UnixTime, out: &mut Vec<u8>) -> bool {
        self.word(time).map(|word| self.line.append_all(&[word], out)).is_some()
    }

    /// Explains why [`append`](Self::append) failed for this time.
    #[must_use]
    pub fn refusal(&self, time: UnixTime) -> Refusal {
        match self.scheme.at(time) {
            Err(error) => error.to_string().into(),
            Ok(_) => Refusal {
                message: format!("the tick of {time} has no room for more ordered ids"),
                advice: "omit --in-order",
            },
        }
    }

    fn word(&self, time: UnixTime) -> Option<u128> {
        let since_epoch = u128::try_from(time.as_nanos() - self.base.epoch().as_nanos()).ok()?;
        let tick_nanos = u128::from(self.base.tick_nanos());
        let tick =
            u64::try_from(since_epoch / tick_nanos).ok().filter(|&tick| tick <= self.last_tick)?;

        // Packing a layout that is known only at run time takes as long as parsing the time. So if
        // the tick is a single field, shift it into place directly.
        let fixed = match self.tick_offset {
            Some(offset) => self.constant | (u128::from(tick) << offset),
            None => {
                self.scheme.layout.pack(Parts { tick, node: 0, sequence: 0, payload: 0 }).ok()?
            }
        };

        let mut word = fixed | (SystemRandom.word() & self.random);
        if !self.rank_fields.is_empty() {
            let mut rank = self.next_rank(tick, since_epoch - u128::from(tick) * tick_nanos)?;
            for &(offset, width) in &self.rank_fields {
                word |= u128::from(rank & ((1 << width) - 1)) << offset;
                rank >>= width;
            }
        }
        Some(word)
    }

    /// Returns the rank of a time that is `within` nanoseconds into its tick.
    fn next_rank(&self, tick: u64, within: u128) -> Option<u64> {
        // Scale the fraction of the tick to the lower half of the ranks. The upper half leaves room
        // for at least 2^25 (33 million) more ids in the same tick.
        let rank =
            u64::try_from((within << (RANK_BITS - 1)) / u128::from(self.base.tick_nanos())).ok()?;
        let rank = match self.previous.get() {
            Some((same, previous)) if same == tick => rank.max(previous + 1),
            _ => rank,
        };

        self.previous.set(Some((tick, rank)));
        (rank >> RANK_BITS == 0).then_some(rank)
    }
}

impl Quick for Backdater<'_> {
    fn answer(&self, text: &str, _: Option<Form>, out: &mut Vec<u8>) -> bool {
        self.times.parse(text).is_ok_and(|time| self.append(time, out))
    }

    fn answers_all(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

    use idgen::uuid::UuidV7;

    use super::*;

    #[test]
    fn a_full_tick_refuses_further_ids_and_the_time_stays() {
        let scheme = Scheme::of::<UuidV7>();
        let time = UnixTime::from_millis(1_000);
        let times = Times::new(Default::default(), time);
        let line = Line::new(&scheme, None, false);
        let ids = Backdater::new(&scheme, &times, &line, true).unwrap();
        assert_eq!(ids.random, (1 << 48) - 1);

        ids.previous.set(Some((1_000, (1 << RANK_BITS) - 2)));
        assert_eq!(scheme.time(ids.word(time).unwrap()), Some(time));
        assert_eq!(ids.word(time), None);
        assert_eq!(ids.refusal(time).advice, "omit --in-order");
    }
}
