//! Successor layouts, which replace a layout without colliding with the ids that it has issued.
//!
//! **Invariant:** in a [`Succession`], the successor's ids from the changeover to its last tick are
//! all outside the predecessor's range. Every constructor goes through [`Succession::new`], which
//! checks this. A successor below the old ids gets a layout that is too small to reach them, so its
//! generators stop in time without knowing about the predecessor.

mod error;
mod predecessor;

pub use error::SuccessionError;
pub use predecessor::{AfterEnd, Predecessor};

use core::ops::RangeInclusive;

use crate::layout::{Field, Kind, Layout, MAX_FIELDS};
use crate::text::Form;
use crate::{Scheme, Timebase, UnixTime};

/// An old scheme, its successor, and the changeover time. Both schemes have 64-bit ids.
///
/// The ids of the two are disjoint under two conditions:
///
/// - The old generators stay within the [`Predecessor`]'s range.
/// - The new generators issue no tick from before the change. To enforce this, pass
///   [`change`](Self::change) to [`Builder::not_before`](crate::generator::Builder::not_before).
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::succession::{AfterEnd, Predecessor, Succession};
/// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
///
/// let day = |days: i64| UnixTime::from_seconds(1_577_836_800 + days * 86_400); // from 2020
/// let old = Scheme {
///     name: Name::new("orders"),
///     layout: "41:10:12".parse()?,
///     timebase: Some(Timebase::new(day(0), Duration::from_millis(1))),
///     text: Form::Decimal,
/// };
/// let wanted = Scheme { name: Name::new("orders-next"), layout: "43:10:10".parse()?, ..old };
///
/// // The change is on 2027-01-01, and old generators may run for 30 days more.
/// let old = Predecessor::until(old, 0, day(2_557 + 30), AfterEnd::Stop)?;
/// let both = Succession::above(old, wanted, day(2_557))?;
/// assert_eq!(both.successor().capacity().first.unwrap().to_string(), "1998-09-02T00:00:00Z");
/// assert_eq!(both.time(u128::from(old.last_id) + 1), Some(day(2_557)));
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Succession {
    predecessor: Predecessor,
    successor: Scheme,
    change: UnixTime,
    /// The successor's first tick that begins at the change or later.
    first_tick: u64,
}

/// Which scheme of a [`Succession`] has issued an id.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Issuer {
    /// The old scheme, in the form that decodes the id.
    Predecessor(Scheme),
    /// The new scheme.
    Successor(Scheme),
    /// Neither. The old scheme began at this time, so the id may be from a scheme before it.
    PossiblyEarlier(UnixTime),
    /// Neither, and no earlier scheme is known.
    Unknown,
}

impl Succession {
    /// Creates a succession, after checking that the successor's ids from `change` on cannot
    /// collide with an old id.
    ///
    /// # Errors
    /// Returns an error if the ids can collide, or if either scheme does not have time-ordered
    /// 64-bit ids.
    pub fn new(
        predecessor: Predecessor,
        successor: Scheme,
        change: UnixTime,
    ) -> Result<Self, SuccessionError> {
        predecessor.check()?;
        let base = timebase_of(&successor)?;

        let overlap = SuccessionError::Overlap { change };
        let first_tick = base.tick_from(change).ok_or(overlap)?;
        if change < base.epoch() || first_tick > successor.greatest().tick {
            return Err(overlap);
        }

        let succession = Self { predecessor, successor, change, first_tick };
        let new = succession.successor_ids();
        let overlaps =
            |old: RangeInclusive<u128>| old.start() <= new.end() && new.start() <= old.end();
        let overlaps_wrapped_ids = predecessor.after_wrap().is_some_and(|(_, old)| overlaps(old));
        if overlaps_wrapped_ids || overlaps(predecessor.before_wrap()) {
            return Err(overlap);
        }

        Ok(succession)
    }

    /// Computes a successor whose ids start just above the old ones at `change`. The successor is
    /// `wanted` with an adjusted epoch.
    ///
    /// # Errors
    /// Returns an error if `wanted` has no ids above the old ones, and in the same cases as
    /// [`new`](Self::new).
    pub fn above(
        predecessor: Predecessor,
        wanted: Scheme,
        change: UnixTime,
    ) -> Result<Self, SuccessionError> {
        predecessor.check()?;
        Self::starting_at(predecessor, wanted, change, predecessor.before_wrap().end() + 1)
    }

    /// Computes a successor whose ids are all less than the first old id. The successor is `wanted`
    /// with an adjusted epoch, and with only as many tick bits as fit there.
    ///
    /// If the old tick has wrapped, the successor lies above the wrapped ids. Its layout may then
    /// begin with a constant field, `mark`.
    ///
    /// # Errors
    /// Returns an error if there is no room for two ticks, and in the same cases as
    /// [`new`](Self::new).
    pub fn below(
        predecessor: Predecessor,
        wanted: Scheme,
        change: UnixTime,
    ) -> Result<Self, SuccessionError> {
        predecessor.check()?;
        let (fields, low_bits) = fields_below_tick(&wanted)?;
        let least = predecessor.after_wrap().map_or(0, |(_, ids)| ids.end() + 1);

        // A layout covers an aligned block of 2^bits ids. For each size, try the last block that
        // ends before the first old id.
        let block = |bits: u8| {
            let mark = (predecessor.first_id / 2_u64.pow(bits.into())).checked_sub(1)?;
            let top = match mark {
                0 => Field::new(Kind::Unused, 64 - bits),
                _ => Field::new(Kind::Version(mark), 64 - bits).named("mark"),
            };
            let layout = joined(&wanted, &[top, Field::new(Kind::Tick, bits - low_bits)], fields);
            let scheme = Scheme { layout: layout.ok()?, ..wanted };
            let succession = Self::starting_at(predecessor, scheme, change, least).ok()?;
            (succession.successor_ids().end().ilog2() < wanted.layout.significant_bits())
                .then_some(succession)
        };

        let ticks =
            |succession: &Self| succession.successor.greatest().tick - succession.first_tick;
        (low_bits + 1..64).filter_map(block).max_by_key(ticks).ok_or(SuccessionError::NoRoom)
    }

    /// Sets [the time at which the old scheme began](Predecessor::since).
    #[must_use]
    pub const fn after(mut self, since: Option<UnixTime>) -> Self {
        self.predecessor.since = since;
        self
    }

    /// Returns the old scheme, and the range of its ids.
    #[must_use]
    pub const fn predecessor(&self) -> &Predecessor {
        &self.predecessor
    }

    /// Returns the new scheme, which replaces the old one.
    #[must_use]
    pub const fn successor(&self) -> &Scheme {
        &self.successor
    }

    /// Returns the changeover time, from which the successor may issue ids.
    #[must_use]
    pub const fn change(&self) -> UnixTime {
        self.change
    }

    /// Returns the range of ids that the successor may issue.
    #[must_use]
    pub fn successor_ids(&self) -> RangeInclusive<u128> {
        self.successor.words(self.first_tick, self.successor.greatest().tick)
    }

    /// Returns `true` if every new id is greater than every old id, as unsigned numbers.
    #[must_use]
    pub fn keeps_order(&self) -> bool {
        self.successor_ids().start() > self.predecessor.before_wrap().end()
    }

    /// Returns the disjoint ranges of ids, each with the scheme that decodes it: the old ids, the
    /// old ids after a wrap if there are any, and the new ids.
    pub fn parts(&self) -> impl Iterator<Item = (Scheme, RangeInclusive<u128>)> + use<> {
        let old = &self.predecessor;
        let new = (self.successor, self.successor_ids());
        [Some((old.scheme, old.before_wrap())), old.after_wrap(), Some(new)].into_iter().flatten()
    }

    /// Returns the scheme that decodes this id, or `None` if neither scheme may have issued it.
    #[must_use]
    pub fn scheme_of(&self, word: u128) -> Option<Scheme> {
        let fits = |scheme: &Scheme| {
            scheme.layout.check(word).is_ok() && scheme.time(word) >= self.predecessor.since
        };
        self.parts().find(|(_, ids)| ids.contains(&word)).map(|(scheme, _)| scheme).filter(fits)
    }

    /// Like [`scheme_of`](Self::scheme_of), but also tells the two schemes apart, and says why
    /// neither decodes an id.
    #[doc(hidden)]
    #[must_use]
    pub fn issuer_of(&self, word: u128) -> Issuer {
        match (self.scheme_of(word), self.predecessor.since) {
            (Some(new), _) if self.successor_ids().contains(&word) => Issuer::Successor(new),
            (Some(old), _) => Issuer::Predecessor(old),
            (None, Some(since)) => Issuer::PossiblyEarlier(since),
            (None, None) => Issuer::Unknown,
        }
    }

    /// Parses a string in this encoding, or in each scheme's own. Returns `None` unless its value is
    /// in the range of a scheme that accepts the string.
    #[doc(hidden)]
    #[must_use]
    pub fn parse_in_range(&self, text: &str, form: Option<Form>) -> Option<u128> {
        self.parts().find_map(|(scheme, ids)| {
            let word = scheme.parse_as(text, form.unwrap_or(scheme.text)).ok()?;
            ids.contains(&word).then_some(word)
        })
    }

    /// Returns the time of an id of either scheme, or `None` if neither scheme may have issued it.
    #[must_use]
    pub fn time(&self, word: u128) -> Option<UnixTime> {
        self.scheme_of(word)?.time(word)
    }

    /// Returns a scheme that accepts every 64-bit value in the successor's text form. Use it to
    /// parse a string before you know which scheme the id belongs to.
    #[must_use]
    pub const fn any_word(&self) -> Scheme {
        const WORD: Layout = Layout::new(64, &[Field::new(Kind::Data, 64)]);
        Scheme { layout: WORD, timebase: None, ..self.successor }
    }

    /// Moves the scheme's epoch so that `change` is the start of its first tick whose ids are all
    /// at least `least`.
    fn starting_at(
        predecessor: Predecessor,
        scheme: Scheme,
        change: UnixTime,
        least: u128,
    ) -> Result<Self, SuccessionError> {
        let base = timebase_of(&scheme)?;

        let [origin, second] = [0, 1].map(|tick| *scheme.words(tick, tick).start());
        let tick = least.saturating_sub(origin).div_ceil(second - origin);
        let tick = u64::try_from(tick).ok().filter(|&tick| tick <= scheme.greatest().tick);

        let age = i128::from(tick.ok_or(SuccessionError::NoRoom)?) * i128::from(base.tick_nanos());
        let epoch = UnixTime::from_nanos(change.as_nanos().saturating_sub(age));
        let base = Timebase::try_new(epoch, base.tick()).map_err(|_| SuccessionError::NoRoom)?;
        Self::new(predecessor, Scheme { timebase: Some(base), ..scheme }, change)
    }
}

/// Returns the timebase, if the scheme has 64-bit ids in the order of their time.
fn timebase_of(scheme: &Scheme) -> Result<Timebase, SuccessionError> {
    let fits = scheme.layout.width() == 64 && scheme.layout.is_time_ordered();
    match scheme.timebase {
        Some(base) if fits => Ok(base),
        _ => Err(SuccessionError::Unordered { scheme: scheme.name }),
    }
}

/// Returns the fields below the tick and the sum of their bits, if the layout has one tick field
/// with only unused bits above it.
fn fields_below_tick(scheme: &Scheme) -> Result<(&[Field], u8), SuccessionError> {
    timebase_of(scheme)?;
    let fields = scheme.layout.fields();
    let unused = fields.iter().take_while(|field| field.kind() == Kind::Unused).count();
    match &fields[unused..] {
        [tick, below @ ..]
            if tick.kind() == Kind::Tick && u32::from(tick.bits()) == scheme.layout.tick_bits() =>
        {
            Ok((below, tick.offset()))
        }
        _ => Err(SuccessionError::Unordered { scheme: scheme.name }),
    }
}

/// The 64-bit layout with the fields `top`, followed by the fields `below` of this scheme.
fn joined(scheme: &Scheme, top: &[Field], below: &[Field]) -> Result<Layout, SuccessionError> {
    let mut fields = [Field::new(Kind::Unused, 1); MAX_FIELDS];
    fields.iter_mut().zip(top.iter().chain(below)).for_each(|(slot, field)| *slot = *field);

    let layout =
        fields.get(..top.len() + below.len()).and_then(|used| Layout::try_new(64, used).ok());
    layout.ok_or(SuccessionError::Unordered { scheme: scheme.name })
}
