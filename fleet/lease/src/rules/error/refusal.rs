//! Why a store refuses a window.

/// Why no window is granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The window would start too far ahead of the store's clock.
    #[error("the next window starts at tick {start}, {} ticks ahead of the clock", .start - .now)]
    TooFarAhead {
        /// First tick of the window.
        start: u64,
        /// The store's tick.
        now: u64,
    },
    /// No ticks are left: the window would start at the greatest 64-bit number.
    #[error("the last window has been granted")]
    Exhausted,
}

impl Refusal {
    pub(super) const fn advice(self) -> &'static str {
        match self {
            Self::TooFarAhead { .. } => "check the clock (date -u) here and on the store's host",
            Self::Exhausted => "use another node id that no other machine uses",
        }
    }
}
