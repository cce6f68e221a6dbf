//! Errors in the settings of a generator.

use core::fmt;

use crate::layout::{LayoutError, RangeError};
use crate::stall::{MISSING_SHARD_ADVICE, MissingDataAdvice};
use crate::wraps::wraps;
use crate::{Name, UnixTime, ValueError, WindowError};

/// An error returned when a generator cannot be built from its settings.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum BuildError {
    /// A number is out of range.
    Range(RangeError),
    /// The layout is unusable, or the requested block of node ids does not fit in it.
    Layout(LayoutError),
    /// The window is not valid for the layout.
    Window(WindowError),
    /// The clock shows a time outside the range of the scheme's ticks.
    Time(ValueError),
    /// The clock shows a time after the layout's last tick.
    Ended {
        /// The name of the scheme.
        scheme: Name,
        /// When the layout's last tick began.
        last: UnixTime,
    },
    /// The scheme's generators do not support a setting that was given, or cannot switch to the
    /// layout of their lease.
    NoSetting {
        /// The name of the scheme.
        scheme: Name,
        /// The name of the unsupported setting.
        setting: &'static str,
    },
    /// No node id was given.
    NodeMissing {
        /// The name of the scheme.
        scheme: Name,
        /// The layout's largest node id.
        max: u64,
    },
    /// A clock or a `not_before` time was given, but the scheme's ids have no timestamp.
    NoTimebase {
        /// The name of the scheme.
        scheme: Name,
    },
    /// No window was given for a scheme whose ids have no timestamp. Without a clock, only a window
    /// can tell the generator where to start.
    WindowMissing {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The layout passed to `Builder::refined` would generate ids that are not valid for the scheme, or
    /// from which the scheme would read a different tick.
    NotFiner {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The layout has fields that this generator cannot fill, such as random bits or data.
    NotPositional {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The clock is before the earliest allowed time: see
    /// [`Builder::not_before`](super::Builder::not_before).
    NotBegun {
        /// The name of the scheme.
        scheme: Name,
        /// The earliest time that an id may have.
        first: UnixTime,
    },
    /// The `spread` setting is not supported for this layout.
    NoSpread {
        /// The name of the scheme.
        scheme: Name,
        /// Why the layout does not support the setting.
        why: &'static str,
    },
    /// Each id needs [a shard](crate::layout::Layout::shard_field), which this generator cannot
    /// accept.
    NoShard {
        /// The name of the scheme.
        scheme: Name,
    },
    /// Each id needs data from the caller, which this generator cannot accept.
    NoData {
        /// The name of the scheme.
        scheme: Name,
        /// The name of the layout's first data field.
        field: Name,
    },
    /// No generator supports this layout with the scheme's epoch and tick length, or the generator
    /// needs a Cargo feature that is disabled.
    NoGenerator {
        /// The name of the scheme.
        scheme: Name,
        /// The name of the unsupported field.
        field: Name,
        /// What is wrong with the field, and how to fix it.
        why: &'static str,
    },
}

impl fmt::Display for BuildError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(error) => error.fmt(f),
            Self::Layout(error) => error.fmt(f),
            Self::Window(error) => error.fmt(f),
            Self::Time(error) => error.fmt(f),
            Self::Ended { scheme, last } => write!(
                f,
                "{scheme} ids have come to an end: the layout's last tick began at {last}; migrate \
                 to wider ids, or to a layout from `idgen plan --successor-of`"
            ),
            Self::NotBegun { scheme, first } => write!(
                f,
                "{scheme} ids begin at {first}, and earlier ones could equal ids of the previous \
                 layout; start after that time, or check the clock"
            ),
            Self::NoSpread { scheme, why } => {
                let advice = "choose the shard by a hash of the id, unless the id contains its \
                              shard";
                write!(f, "cannot spread {scheme} ids: {why}; {advice}")
            }
            Self::NoShard { scheme } => write!(f, "{scheme}: {MISSING_SHARD_ADVICE}"),
            Self::NoData { scheme, field } => {
                write!(f, "{scheme}: {}", MissingDataAdvice(Some(*field)))
            }
            Self::NoGenerator { scheme, field, why } => {
                write!(f, "the field '{field}' of the {scheme} layout {why}")
            }
            Self::NoSetting { scheme, setting } => {
                write!(f, "{scheme} generators have no {setting}; omit this setting")
            }
            Self::NodeMissing { scheme, max } => {
                write!(f, "the {scheme} layout needs a node id; choose one from 0 to {max}")
            }
            Self::NoTimebase { scheme } => write!(
                f,
                "the {scheme} scheme has no timestamp, so it cannot use a clock; pass a tick \
                 source to the builder instead"
            ),
            Self::WindowMissing { scheme } => write!(
                f,
                "the {scheme} scheme has no timestamp, so its generator needs a window to know \
                 where to continue; pass one to the builder"
            ),
            Self::NotFiner { scheme } => write!(
                f,
                "the given layout does not refine the {scheme} layout; keep its constant fields \
                 and its tick the same"
            ),
            Self::NotPositional { scheme } => write!(
                f,
                "the {scheme} layout has random or data fields, which this generator cannot fill; \
                 open the scheme with Ids or AnyIds"
            ),
        }
    }
}

impl core::error::Error for BuildError {}

wraps!(BuildError: Range(RangeError), Layout(LayoutError), Window(WindowError), Time(ValueError));

impl fmt::Debug for BuildError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BuildError({self})")
    }
}
