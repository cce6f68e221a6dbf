//! Decides which generator a scheme gets.

use super::method::{Method, is_wide};
use crate::layout::{Kind, Layout};
use crate::{IdScheme, Scheme};

/// A kind of generator. A type gets it with the layout compiled in, and a scheme file gets its twin
/// that reads the layout at run time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// One counter holds the tick and the sequence.
    Shared,
    /// The two do not fit one counter, so each call takes a whole tick.
    Ticked,
    /// `Shared`, with ticks that count events instead of time.
    SharedEvents,
    /// `Ticked`, with ticks that count events instead of time.
    TickedEvents,
    /// `Shared`, with random bits added.
    SharedWithBits,
    /// `Ticked`, with random bits added.
    TickedWithBits,
    /// A time, a counter and random bits, without a node id.
    Tailed,
    /// Only random bits.
    Drawn,
}

impl Shape {
    /// Returns the generator of a scheme type, or `None` if no generator suits its layout.
    pub(crate) const fn of_type<S: IdScheme>() -> Option<Self> {
        let layout = if S::OPTIONAL_NODE.is_some() { S::LINE } else { S::LAYOUT };
        match Method::of(&Scheme { layout, ..Scheme::of::<S>() }) {
            Ok(method) => Some(Self::of(method, &layout)),
            Err(_) => None,
        }
    }

    /// Chooses the generator that fills in this layout by this method.
    pub(super) const fn of(method: Method, layout: &Layout) -> Self {
        let is_wide = is_wide(layout);
        let has_random_bits = layout.first_of(&[Kind::Random]).is_some();

        match method {
            Method::Drawn => Self::Drawn,
            Method::Tailed => Self::Tailed,
            Method::Timeless if is_wide => Self::TickedEvents,
            Method::Timeless => Self::SharedEvents,
            _ if has_random_bits && is_wide => Self::TickedWithBits,
            _ if has_random_bits => Self::SharedWithBits,
            _ if is_wide => Self::Ticked,
            _ => Self::Shared,
        }
    }
}
