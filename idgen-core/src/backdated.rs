//! Generates an id for a given time, for example to backfill a row that has no id yet.
//!
//! No generator is involved, so uniqueness depends on random bits alone. A scheme qualifies if it
//! has no node id and at least as many random bits as a UUIDv7.

use crate::layout::Parts;
use crate::random::{RandomSource, SystemRandom};
use crate::{Id, IdScheme, Scheme, TimeRangeError, UnixTime, Word};

/// The random bits of a UUIDv7 (RFC 9562, section 5.7).
const LEAST_RANDOM_BITS: u32 = 74;

impl Scheme {
    /// Generates an id with the given timestamp, like [`Id::at`].
    ///
    /// # Errors
    /// Returns the same errors as [`Id::at`], and an error if the layout has a computed field.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes.
    pub fn at(&self, time: UnixTime) -> Result<u128, TimeRangeError> {
        if self.layout.computed_field().is_some() {
            return Err(TimeRangeError::NeedsType { scheme: self.name });
        }
        self.random_word_at(time)
    }

    /// Returns an id with this timestamp, and with a computed field at 0.
    fn random_word_at(&self, time: UnixTime) -> Result<u128, TimeRangeError> {
        let layout = &self.layout;
        let random_bits = layout.sequence_bits() + layout.payload_bits();
        let is_random = layout.node_bits() == 0 && random_bits >= LEAST_RANDOM_BITS;
        let base = match self.timebase {
            Some(base) if is_random => base,
            _ => return Err(TimeRangeError::NotRandom { scheme: self.name }),
        };

        let tick = self.tick_containing(base, time)?;
        // The tick was checked, and the other parts come from the layout itself, so all of them fit.
        Ok(layout.pack(Parts { tick, ..layout.unpack(SystemRandom.word()) }).unwrap_or_default())
    }
}

impl<S: IdScheme> Id<S> {
    /// Generates a UUIDv7 or ULID with the given timestamp, for example to backfill old rows.
    ///
    /// The remaining bits are random, so ids within the same tick are unordered.
    ///
    /// # Errors
    /// Returns an error if `time` is outside the scheme's range, or if the scheme has no timestamp,
    /// has a node id, or has fewer than 74 random bits. Snowflakes are rejected because two for the
    /// same time could be equal.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// use idgen_core::UnixTime;
    ///
    /// let created = UnixTime::from_seconds(1_645_557_742);
    /// let id = Id::<UuidV7>::at(created)?;
    /// assert_eq!(id.time(), Some(created));
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[doc(alias("new_v7", "from_datetime"))]
    pub fn at(time: UnixTime) -> Result<Self, TimeRangeError> {
        let word = Scheme::of::<S>().random_word_at(time)?;
        // The scheme's own layout packed the id, so it fits.
        Ok(Self::completed(S::Word::from_u128(word).unwrap_or_default()))
    }
}
