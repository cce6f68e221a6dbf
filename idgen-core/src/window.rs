//! Windows: ranges of ticks that are granted to one holder of a node id.

use core::fmt;

/// A granted range of ticks, from `start` to `end - 1`.
///
/// Uniqueness depends on windows never overlapping: each window of a node id starts at or after the
/// end of the previous one, even if another process now holds the node id. To guarantee this, a
/// store records a window durably before any of its ids is issued.
///
/// A generator with a static node id uses no store. It has a single, open-ended window:
/// [`Window::from_start`].
///
/// # Example
/// ```
/// use idgen_core::Window;
///
/// let window = Window::new(1_000, 6_000)?;
/// assert_eq!((window.start(), window.end()), (1_000, 6_000));
/// assert!(Window::new(5, 5).is_err());
/// # Ok::<(), idgen_core::WindowError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Window {
    start: u64,
    end: u64,
}

impl Window {
    /// Creates a window that covers the ticks `start..end`.
    ///
    /// # Errors
    /// Returns an error if this range is empty.
    pub const fn new(start: u64, end: u64) -> Result<Self, WindowError> {
        if start < end { Ok(Self { start, end }) } else { Err(WindowError::Empty { start, end }) }
    }

    /// Creates a window that covers all ticks from `start` to the end of the layout.
    #[must_use]
    pub const fn from_start(start: u64) -> Self {
        Self { start, end: u64::MAX }
    }

    /// Returns the first tick of the window.
    #[must_use]
    pub const fn start(&self) -> u64 {
        self.start
    }

    /// Returns the first tick after the window.
    #[must_use]
    pub const fn end(&self) -> u64 {
        self.end
    }
}

/// An error for a window, or an observed position, that a generator cannot accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WindowError {
    /// The window contains no ticks.
    Empty {
        /// The first tick of the rejected window.
        start: u64,
        /// The first tick after the rejected window.
        end: u64,
    },
    /// The window starts before the end of an earlier window.
    Overlap {
        /// The first tick of the rejected window.
        start: u64,
        /// The first tick after the rejected window.
        end: u64,
        /// The first tick after the earlier window.
        granted: u64,
    },
    /// The window starts past the layout's last tick, or past the last round of a `Stride` from
    /// `idgen-instagram`. An observed position past the layout's end is reported as a window of one
    /// tick.
    PastEnd {
        /// The first tick of the rejected window.
        start: u64,
        /// The first tick after the rejected window.
        end: u64,
        /// The last tick that the layout can represent, or the last round of a `Stride`.
        last: u64,
    },
}

impl fmt::Display for WindowError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty { start, end } => {
                write!(f, "window {start}..{end} is empty; its end must be after its start")
            }
            Self::Overlap { start, end, granted } => write!(
                f,
                "window {start}..{end} starts before tick {granted}, where the previous window \
                 ends; windows of a node must be disjoint"
            ),
            Self::PastEnd { start, end, last } => write!(
                f,
                "window {start}..{end} starts past tick {last}, the layout's last; migrate to \
                 wider ids, or to a layout from `idgen plan --successor-of`"
            ),
        }
    }
}

impl core::error::Error for WindowError {}
