//! Checks a remote id, and finds its position on a clock's line.

use idgen_core::layout::{Layout, Parts};
use idgen_core::{Id, IdScheme, Scheme, Windowed};

use crate::ObserveError;

/// Limits how far an observed id may move a Lamport clock forwards: by at most `1 / LEAPS` of the
/// counter's whole range.
const LEAPS: u64 = 32;

/// A remote id, without its node id. This type is internal to idgen, and may change in any release.
#[derive(Clone, Copy, Debug)]
pub struct Observed {
    /// The id's tick: the counter of a Lamport clock, or the timestamp of a hybrid clock such as
    /// `Hlc`.
    pub tick: u64,
    /// The id's sequence number within the tick.
    pub sequence: u64,
    /// The width of the layout's sequence, in bits.
    pub sequence_bits: u32,
    /// Whether the tick is a timestamp rather than a logical counter.
    pub has_time: bool,
    /// Whether tick and sequence are too wide for one counter. A line then counts only the ticks.
    is_wide: bool,
}

impl Observed {
    /// Asserts that the scheme's ids have a causal order. Call this in a `const` block to make
    /// `observe` a compile error for an unsuitable scheme.
    ///
    /// # Panics
    /// Panics if the scheme's ids have no causal order.
    pub const fn assert_causal<S: IdScheme>() {
        assert!(
            S::LAYOUT.is_causal(),
            "`observe` needs a logical clock: use the scheme `Lamport` or `Hlc`, or a layout of \
             tick, sequence and node id in this order"
        );
    }

    /// Extracts the tick and sequence number from an id. This does not compile unless the scheme's
    /// ids have a causal order.
    #[must_use]
    #[inline]
    pub fn of<S: IdScheme>(remote: Id<S>) -> Self {
        const { Self::assert_causal::<S>() };
        let Parts { tick, sequence, .. } = remote.parts();
        let sequence_bits = const { S::LAYOUT.sequence_bits() };
        let is_wide = const { is_wide(&S::LAYOUT) };
        Self { tick, sequence, sequence_bits, has_time: S::TIMEBASE.is_some(), is_wide }
    }

    /// Extracts the tick and sequence number from an id whose scheme is known only at run time.
    #[must_use]
    pub const fn in_scheme(scheme: &Scheme, word: u128) -> Self {
        let Parts { tick, sequence, .. } = scheme.layout.unpack(word);
        let sequence_bits = scheme.layout.sequence_bits();
        let is_wide = is_wide(&scheme.layout);
        Self { tick, sequence, sequence_bits, has_time: scheme.timebase.is_some(), is_wide }
    }

    /// Returns the last position of `line` that has the id's tick and sequence number.
    ///
    /// One sequence number can span several positions. For example, a generator that owns a block of
    /// four node ids has four positions for each sequence number.
    #[must_use]
    #[inline]
    pub fn position(self, line: &(impl Windowed + ?Sized)) -> u64 {
        let bits = line.sequence_bits();
        if self.is_wide {
            return self.tick << bits | ((1 << bits) - 1);
        }

        let block_bits = bits - self.sequence_bits;
        self.tick << bits | self.sequence << block_bits | ((1 << block_bits) - 1)
    }

    /// Checks that the id is not too far ahead of the line's clock or, for a Lamport clock, of its
    /// counter.
    ///
    /// # Errors
    /// Returns [`ObserveError::Ahead`] if the timestamp is too far ahead, or [`ObserveError::Leap`]
    /// if the Lamport counter is.
    pub fn check(self, line: &(impl Windowed + ?Sized)) -> Result<(), ObserveError> {
        let remote = self.tick;
        if self.has_time {
            let now = line.now();
            let max_drift = line.max_drift();
            if remote > now.saturating_add(max_drift) {
                return Err(ObserveError::Ahead { remote, now, max_drift });
            }
        } else {
            let next = line.reached();
            let max_leap = (line.last_tick() + 1) / LEAPS;
            if remote > next.saturating_add(max_leap) {
                return Err(ObserveError::Leap { remote, next, max_leap });
            }
        }
        Ok(())
    }

    /// Advances a line that has no lease, so that it continues after this id.
    ///
    /// # Errors
    /// Returns the errors of [`check`](Self::check), or [`ObserveError::PastEnd`] if the id is past
    /// the end of the layout.
    pub fn raise(self, line: &(impl Windowed + ?Sized)) -> Result<(), ObserveError> {
        self.check(line)?;
        Ok(line.observe(self.position(line))?)
    }
}

const fn is_wide(layout: &Layout) -> bool {
    layout.tick_bits() + layout.sequence_bits() > u64::BITS
}
