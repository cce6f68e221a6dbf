//! The ids that an old layout can have issued, which a successor must avoid.

use core::ops::RangeInclusive;

use super::{SuccessionError, fields_below_tick, timebase_of};
use crate::layout::{Field, Kind, Layout, Parts};
use crate::{Scheme, Timebase, UnixTime};

/// The behaviour of a scheme's generators after the layout's last tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AfterEnd {
    /// The generators stop issuing ids, as idgen's do.
    Stop,
    /// The tick overflows into the unused bits. Ids become negative when it reaches the sign bit,
    /// and wrap around when it exceeds all 64 bits.
    Overflow,
    /// The tick wraps around to 0.
    Wrap,
}

/// An old scheme, with the range of ids that its generators may have issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Predecessor {
    /// The old scheme. If its tick has overflowed, the tick field includes the formerly unused bits
    /// that it now occupies.
    pub scheme: Scheme,
    /// The earliest id that the old generators may have issued.
    pub first_id: u64,
    /// The latest id that the old generators may have issued. If it is less than `first_id`, the
    /// tick has wrapped around: the ids run from `first_id` to the layout's end, and again from its
    /// start to `last_id`.
    pub last_id: u64,
    /// Whether applications store ids as signed integers, so that ids of 2^63 or more are negative.
    pub is_signed: bool,
    /// The time at which this scheme replaced an even older one, if it did. The range then includes
    /// that older scheme's ids, which this scheme cannot decode.
    pub since: Option<UnixTime>,
}

impl Predecessor {
    /// Creates a predecessor that covers the ids in `first_id..=last_id`.
    #[must_use]
    pub const fn new(scheme: Scheme, first_id: u64, last_id: u64) -> Self {
        Self { scheme, first_id, last_id, is_signed: false, since: None }
    }

    /// Creates a predecessor that covers every node's ids from the tick of `first_id` up to the
    /// time `end`, exclusive.
    ///
    /// # Errors
    /// Returns an error if the scheme does not have time-ordered 64-bit ids, if `first_id` is not a
    /// valid id of the scheme, or if its timestamp is not before `end`.
    pub fn until(
        mut scheme: Scheme,
        first_id: u64,
        end: UnixTime,
        after_end: AfterEnd,
    ) -> Result<Self, SuccessionError> {
        let base = timebase_of(&scheme)?;
        check_id(&scheme, first_id)?;

        let first = scheme.layout.unpack(first_id.into()).tick;
        let last = match base.tick_from(end).unwrap_or(u64::MAX).checked_sub(1) {
            Some(last) if last >= first => last,
            _ => return Err(SuccessionError::Late { id: first_id, end }),
        };

        let overflows = after_end == AfterEnd::Overflow && last > scheme.greatest().tick;
        if overflows {
            scheme.layout = widened(&scheme)?;
        }

        let max = scheme.greatest().tick;
        // If `last` is past the layout's end, this is the tick that it wraps around to.
        let wrapped_last = last.checked_sub(max).and_then(|past| past.checked_sub(1));
        let (first, last) = match wrapped_last {
            Some(_) if after_end == AfterEnd::Stop => (first, max),
            Some(wrapped) if wrapped < first => (first, wrapped),
            Some(_) => (0, max),
            None => (first, last),
        };

        let id = |word: &u128| u64::try_from(*word).unwrap_or(u64::MAX);
        let first_id = id(scheme.words(first, first).start());
        let last_id = id(scheme.words(last, last).end());
        let has_top_bit = last_id < first_id || last_id.cast_signed() < 0;
        Ok(Self { scheme, first_id, last_id, is_signed: overflows && has_top_bit, since: None })
    }

    /// Returns `true` if the tick has wrapped.
    #[must_use]
    pub const fn has_wrapped(&self) -> bool {
        self.last_id < self.first_id
    }

    pub(super) fn check(&self) -> Result<(), SuccessionError> {
        timebase_of(&self.scheme)?;
        check_id(&self.scheme, self.first_id)?;
        check_id(&self.scheme, self.last_id)
    }

    /// The ids up to the wrap, if there is one.
    pub(super) fn before_wrap(&self) -> RangeInclusive<u128> {
        let max = self.scheme.greatest().tick;
        let greatest = *self.scheme.words(max, max).end();
        self.first_id.into()..=if self.has_wrapped() { greatest } else { self.last_id.into() }
    }

    /// The ids after the wrap, with a scheme whose epoch is the instant of the wrap.
    pub(super) fn after_wrap(&self) -> Option<(Scheme, RangeInclusive<u128>)> {
        if !self.has_wrapped() {
            return None;
        }

        let base = self.scheme.timebase?;
        let wrap = base.time_of(self.scheme.greatest().tick.saturating_add(1));
        let timebase = Timebase::try_new(wrap, base.tick()).ok();
        let least = self.scheme.layout.pack(Parts::default()).unwrap_or(0);
        Some((Scheme { timebase, ..self.scheme }, least..=self.last_id.into()))
    }
}

fn check_id(scheme: &Scheme, id: u64) -> Result<(), SuccessionError> {
    scheme.layout.check(id.into()).map_err(|_| SuccessionError::Foreign { scheme: scheme.name, id })
}

/// The layout whose tick also has all unused bits above it.
fn widened(scheme: &Scheme) -> Result<Layout, SuccessionError> {
    let (below, bits) = fields_below_tick(scheme)?;
    super::joined(scheme, &[Field::new(Kind::Tick, 64 - bits)], below)
}
