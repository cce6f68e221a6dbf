//! Converts a period of time into a range of ids. A database can then use its index on the id to
//! find the rows of that period.
//!
//! **Invariant:** an id lies in the range if and only if its tick begins in the requested period.
//! To achieve this, the fields below the tick are all zeros in the lower bound, and all ones in the
//! upper bound. Constant fields hold their required values, so both bounds are valid ids. In a
//! computed field, the bounds of a `Scheme` allow for any value, and those of an `Id` have the right one.

use core::fmt;
use core::ops::RangeInclusive;

use crate::layout::Parts;
use crate::{Id, IdScheme, Name, Scheme, Timebase, UnixTime, Word};

impl Scheme {
    /// Returns the range of integer values that covers all ids whose [timestamp](Self::time) is at
    /// or after `from` and before `to`.
    ///
    /// An id's timestamp is the start of its tick. Adjacent time ranges therefore give adjacent id
    /// ranges, with no overlap and no gap, regardless of the tick length. If `from..to` extends
    /// before the epoch or past the layout's last tick, the result is clamped to the layout's
    /// range.
    ///
    /// Returns `None` if no id can have such a timestamp. This happens if `from..to` is empty,
    /// falls between the starts of two consecutive ticks, or lies entirely outside the layout's
    /// range.
    ///
    /// # Errors
    /// Returns an error if the scheme has no timestamp, if its ids do not sort by time, or if `to`
    /// is before `from`.
    ///
    /// # Example
    /// ```
    /// use core::time::Duration;
    /// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
    ///
    /// let scheme = Scheme {
    ///     name: Name::new("mine"),
    ///     layout: "41:10:12".parse()?,
    ///     timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_secs(1))),
    ///     text: Form::Decimal,
    /// };
    /// let (from, to) = (UnixTime::from_seconds(3), UnixTime::from_seconds(5));
    /// let words = scheme.words_between(from, to)?.unwrap();
    /// assert_eq!(words, 3 << 22..=(5 << 22) - 1);
    ///
    /// let (early, late) = (UnixTime::from_millis(3_001), UnixTime::from_millis(3_999));
    /// assert_eq!(scheme.words_between(early, late)?, None); // no second begins in between
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn words_between(
        &self,
        from: UnixTime,
        to: UnixTime,
    ) -> Result<Option<RangeInclusive<u128>>, TimeRangeError> {
        let base = self.ordered_timebase()?;
        if to < from {
            return Err(TimeRangeError::Reversed { from, to });
        }

        let layouts_last = self.greatest().tick;
        let last = match base.tick_from(to) {
            // `end` is the first tick that begins at or after `to`, so the range stops before it.
            Some(0) => return Ok(None),
            Some(end) => (end - 1).min(layouts_last),
            None => layouts_last,
        };

        match base.tick_from(from) {
            Some(first) if first <= last => Ok(Some(self.words(first, last))),
            _ => Ok(None),
        }
    }

    /// Returns the range of integer values covering all ids whose tick contains `time`.
    ///
    /// # Errors
    /// Returns an error if the scheme has no timestamp, if its ids do not sort by time, or if
    /// `time` is outside the scheme's range.
    pub fn words_at(&self, time: UnixTime) -> Result<RangeInclusive<u128>, TimeRangeError> {
        let tick = self.tick_containing(self.ordered_timebase()?, time)?;
        Ok(self.words(tick, tick))
    }

    /// Returns the tick that contains this instant, or an error if the layout has no such tick.
    pub(crate) fn tick_containing(
        &self,
        base: Timebase,
        time: UnixTime,
    ) -> Result<u64, TimeRangeError> {
        let last = self.greatest().tick;
        let outside = TimeRangeError::Outside {
            scheme: self.name,
            time,
            first: base.epoch(),
            last: base.time_of(last),
        };
        base.tick_at(time).ok().filter(|&tick| tick <= last).ok_or(outside)
    }

    /// Returns the timebase, or an error if the scheme keeps no time or its ids do not sort by
    /// time.
    fn ordered_timebase(&self) -> Result<Timebase, TimeRangeError> {
        let base = self.timebase.ok_or(TimeRangeError::Timeless { scheme: self.name })?;
        if self.layout.is_time_ordered() {
            Ok(base)
        } else {
            Err(TimeRangeError::Unordered { scheme: self.name })
        }
    }

    /// The greatest value of each part.
    #[inline]
    pub(crate) fn greatest(&self) -> Parts {
        self.layout.unpack(u128::MAX)
    }

    /// Returns the smallest and the greatest id with a tick in `first..=last`. The layout must be
    /// time-ordered, and both ticks must fit in it.
    pub(crate) fn words(&self, first: u64, last: u64) -> RangeInclusive<u128> {
        let least = Parts { tick: first, ..Parts::default() };
        let greatest = Parts { tick: last, ..self.greatest() };
        // Packing fails only if a part is too large for its field, which cannot happen here. The
        // caller has checked both ticks, and every other part is 0 or its field's maximum.
        let [least, greatest] =
            [least, greatest].map(|parts| self.layout.pack(parts).unwrap_or_default());
        least..=greatest | self.layout.computed_mask()
    }
}

impl Timebase {
    /// The first tick that begins at this instant or later; `None` if it does not fit 64 bits.
    pub(crate) fn tick_from(&self, time: UnixTime) -> Option<u64> {
        if time <= self.epoch() {
            return Some(0);
        }
        let tick = self.tick_at(time).ok()?;
        if self.time_of(tick) == time { Some(tick) } else { tick.checked_add(1) }
    }
}

impl<S: IdScheme> Id<S> {
    /// Returns the range of ids whose [timestamp](Self::time) is in `from..to`, or `None` if there
    /// are no such ids.
    ///
    /// Use this to query a time range through the primary key index. See [`Scheme::words_between`]
    /// for details.
    ///
    /// # Errors
    /// Returns the same errors as [`Scheme::words_between`].
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// use idgen_core::UnixTime;
    ///
    /// let from = UnixTime::from_seconds(1_645_557_742);
    /// let to = UnixTime::from_seconds(1_645_557_743);
    /// let range = Id::<UuidV7>::between(from, to)?.unwrap();
    ///
    /// // WHERE id BETWEEN start AND end
    /// assert_eq!(range.start().to_string(), "017f22e2-79b0-7000-8000-000000000000");
    /// assert_eq!(range.end().to_string(), "017f22e2-7d97-7fff-bfff-ffffffffffff");
    /// # Ok::<(), idgen_core::TimeRangeError>(())
    /// ```
    pub fn between(
        from: UnixTime,
        to: UnixTime,
    ) -> Result<Option<RangeInclusive<Self>>, TimeRangeError> {
        Ok(Scheme::of::<S>().words_between(from, to)?.map(Self::typed))
    }

    /// Returns the smallest id whose tick contains `time`.
    ///
    /// An id that is generated at this instant lies between this id and [`last_at`](Self::last_at),
    /// unless its generator is running ahead of the clock. The result is a bound for queries, and is
    /// the same in every call. For a new id with a given time, use `Id::at`.
    ///
    /// # Errors
    /// Returns the same errors as [`Scheme::words_at`].
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// use idgen_core::UnixTime;
    ///
    /// let time = UnixTime::from_seconds(1_645_557_742);
    /// let id: Id<UuidV7> = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse()?;
    /// assert!(Id::first_at(time)? <= id && id <= Id::last_at(time)?);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn first_at(time: UnixTime) -> Result<Self, TimeRangeError> {
        Scheme::of::<S>().words_at(time).map(|words| *Self::typed(words).start())
    }

    /// Returns the greatest id whose tick contains `time`.
    ///
    /// See [`first_at`](Self::first_at) for an example.
    ///
    /// # Errors
    /// Returns the same errors as [`Scheme::words_at`].
    pub fn last_at(time: UnixTime) -> Result<Self, TimeRangeError> {
        Scheme::of::<S>().words_at(time).map(|words| *Self::typed(words).end())
    }

    fn typed(words: RangeInclusive<u128>) -> RangeInclusive<Self> {
        // The scheme's own layout packed these ids, so they fit.
        let id = |word| Self::completed(S::Word::from_u128(word).unwrap_or_default());
        id(*words.start())..=id(*words.end())
    }
}

/// An error returned when a time cannot be converted to an id or to a range of ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TimeRangeError {
    /// The scheme has no timestamp.
    Timeless {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The scheme's ids do not sort by time, for example because a variable field lies above the
    /// tick.
    Unordered {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The end of the time range is before its start.
    Reversed {
        /// The start of the requested time range.
        from: UnixTime,
        /// The end of the requested time range.
        to: UnixTime,
    },
    /// The time is outside the range that the scheme can represent.
    Outside {
        /// The name of the scheme.
        scheme: Name,
        /// The time that was requested.
        time: UnixTime,
        /// The start of the scheme's first tick.
        first: UnixTime,
        /// The start of the scheme's last tick.
        last: UnixTime,
    },
    /// The scheme cannot generate an id for a given time. It has no timestamp, has a node id, or
    /// has too few random bits to avoid duplicates.
    NotRandom {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The layout has a computed field, which a [`Scheme`] cannot fill.
    NeedsType {
        /// The name of the scheme.
        scheme: Name,
    },
}

impl fmt::Display for TimeRangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Timeless { scheme } => {
                write!(f, "{scheme} ids have no timestamp, so they cannot be selected by time")
            }
            Self::Unordered { scheme } => write!(
                f,
                "{scheme} ids do not sort by time, so a period does not map to a range of ids; \
                 store the time in a separate column"
            ),
            Self::Reversed { from, to } => {
                write!(f, "the range ends at {to}, before it begins at {from}; swap the two times")
            }
            Self::Outside { scheme, time, first, last } => write!(
                f,
                "there are no {scheme} ids for {time}; choose a time from {first} to {last}"
            ),
            Self::NotRandom { scheme } => write!(
                f,
                "{scheme} ids cannot be generated for a given time; use uuid-v7 or ulid, or \
                 `idgen migrate`"
            ),
            Self::NeedsType { scheme } => {
                write!(
                    f,
                    "only the type of the {scheme} scheme can fill its computed field; call Id::at"
                )
            }
        }
    }
}

impl core::error::Error for TimeRangeError {}
