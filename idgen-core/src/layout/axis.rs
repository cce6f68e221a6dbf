//! Combines a tick and a sequence number into one growing integer, the *position*. Also knows the
//! last position that a layout can hold.

/// How many positions just below 2^64 are never issued.
///
/// Threads take positions by incrementing the counter of a `Line`, and only then check the result.
/// So the counter can go a little past the layout's end. Without this margin, it could wrap to 0.
const MARGIN: u64 = 1 << 32;

/// A mapping from ticks and sequence numbers to positions:
/// `position = tick * 2^sequence_bits + sequence`.
///
/// # Example
/// ```
/// use idgen_core::layout::{Dressing, Layout};
///
/// let layout: Layout = "41:10:12".parse()?;
/// let axis = Dressing::<u64>::new(&layout, 7, 0)?.axis();
/// assert_eq!(axis.first_of(3), 3 * 4096);
/// assert_eq!(axis.tick_of(3 * 4096 + 17), 3);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Axis {
    sequence_bits: u32,
    /// The first tick that cannot be issued.
    end_tick: u64,
}

impl Axis {
    pub(super) const fn new(tick_bits: u32, sequence_bits: u32) -> Self {
        let bits = tick_bits + sequence_bits;
        let end = if bits >= 64 { u64::MAX - MARGIN + 1 } else { 1 << bits };
        Self { sequence_bits, end_tick: end >> sequence_bits }
    }

    /// Returns the number of bits in a position below the tick. This is the width of the layout's
    /// sequence, plus `k` if the generator has a block of 2^`k` node ids.
    #[must_use]
    pub const fn sequence_bits(&self) -> u32 {
        self.sequence_bits
    }

    /// Returns the tick after the layout's last tick.
    ///
    /// If tick and sequence together have 64 bits, the layout ends 2^32 positions early. This
    /// margin keeps a generator's 64-bit counter from wrapping.
    #[must_use]
    pub const fn end_tick(&self) -> u64 {
        self.end_tick
    }

    /// Returns the first position after the layout's last position.
    #[must_use]
    pub const fn end(&self) -> u64 {
        self.end_tick << self.sequence_bits
    }

    /// Returns the first position of a tick. For a tick past the layout's end, returns the first
    /// position after the layout.
    #[must_use]
    #[inline]
    pub const fn first_of(&self, tick: u64) -> u64 {
        let tick = if tick < self.end_tick { tick } else { self.end_tick };
        tick << self.sequence_bits
    }

    /// Returns the tick of a position.
    #[must_use]
    #[inline]
    pub const fn tick_of(&self, position: u64) -> u64 {
        position >> self.sequence_bits
    }
}
