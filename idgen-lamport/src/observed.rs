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
    /// The id's tick, which is the counter of a Lamport clock.
    pub tick: u64,
    /// The id's number within the tick.
    pub sequence: u64,
    /// The bits of the layout's sequence.
    pub sequence_bits: u32,
    /// Whether the ticks stand for real time.
    pub has_time: bool,
    /// Whether tick and sequence are too wide for one counter. A line then counts only the ticks.
    is_wide: bool,
}

impl Observed {
    /// Call this in a `const` block to make `observe` a compile error for an unsuitable scheme.
    ///
    /// # Panics
    /// Unless the scheme's ids have a causal order.
    pub const fn assert_causal<S: IdScheme>() {
        assert!(
            S::LAYOUT.is_causal(),
            "`observe` needs a logical clock: use the scheme `Lamport` or `Hlc`, or a layout of \
             tick, sequence and node id in this order"
        );
    }

    /// Takes an id apart. This does not compile unless the scheme's ids have a causal order.
    #[must_use]
    #[inline]
    pub fn of<S: IdScheme>(remote: Id<S>) -> Self {
        const { Self::assert_causal::<S>() };
        let Parts { tick, sequence, .. } = remote.parts();
        let sequence_bits = const { S::LAYOUT.sequence_bits() };
        let is_wide = const { is_wide(&S::LAYOUT) };
        Self { tick, sequence, sequence_bits, has_time: S::TIMEBASE.is_some(), is_wide }
    }

    /// The same for a scheme that is known only at run time.
    #[must_use]
    pub const fn in_scheme(scheme: &Scheme, word: u128) -> Self {
        let Parts { tick, sequence, .. } = scheme.layout.unpack(word);
        let sequence_bits = scheme.layout.sequence_bits();
        let is_wide = is_wide(&scheme.layout);
        Self { tick, sequence, sequence_bits, has_time: scheme.timebase.is_some(), is_wide }
    }

    /// The last position of this line that has the id's tick and sequence number.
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

    /// Rejects an id that is too far ahead of the line's clock or, for a Lamport clock, of its
    /// counter.
    ///
    /// # Errors
    /// [`ObserveError::Ahead`] or [`ObserveError::Leap`].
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

    /// Makes a line without a lease continue after the id.
    ///
    /// # Errors
    /// Those of [`check`](Self::check), or [`ObserveError::PastEnd`].
    pub fn raise(self, line: &(impl Windowed + ?Sized)) -> Result<(), ObserveError> {
        self.check(line)?;
        Ok(line.observe(self.position(line))?)
    }
}

const fn is_wide(layout: &Layout) -> bool {
    layout.tick_bits() + layout.sequence_bits() > u64::BITS
}
