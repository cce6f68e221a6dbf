//! The new ids: their scheme, and the rules that keep them from colliding.
//!
//! Here, a *lane* is a reserved node id, which the app's generators must not use. There are two
//! lanes. The backfill uses the first for old rows. Triggers use the second for rows that the app
//! inserts without a new id. So the node id shows whether the backfill, a trigger or the app made
//! an id, and their ids cannot collide.
//!
//! The *fence* is a tick. Ids from the backfill lie before the fence, and all other ids lie at or
//! after it.
//!
//! **Invariant:** this module leaves all packing and unpacking of an id's fields to [`Layout`].

use std::ops::RangeInclusive;
use std::time::Duration;

use idgen_core::layout::{Field, Kind, Layout, Parts, RangeError};
use idgen_core::random::{RandomSource as _, SystemRandom};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Name, Scheme, Timebase, UnixTime, ValueError};
use serde::{Deserialize, Serialize};

/// A layout for UUIDs of version 7 that contain a sequence and a node id.
///
/// The RFC's field `rand_a` holds the 12-bit sequence, and `rand_b` begins with the 10-bit node id.
/// The remaining 52 bits are for random values, as in an ordinary UUID.
///
/// # Source
/// RFC 9562, section 5.7, leaves the use of rand_a and rand_b to the implementation.
pub const UUID: Layout = Layout::new(
    128,
    &[
        Field::new(Kind::Tick, 48).named("unix_ts_ms"),
        Field::new(Kind::Version(7), 4).named("ver"),
        Field::new(Kind::Sequence, 12).named("sequence"),
        Field::new(Kind::Version(2), 2).named("var"),
        Field::new(Kind::Node, 10).named("node"),
        Field::new(Kind::Random, 52).named("scattered"),
    ],
);

/// The scheme of UUIDs in the layout [`UUID`], for an app that wants a node id in its UUIDs.
///
/// Other apps can use an ordinary UUIDv7 generator, such as `Ids<UuidV7>`.
#[derive(Clone, Copy, Debug)]
pub enum LanedUuid {}

impl IdScheme for LanedUuid {
    type Word = u128;
    const NAME: &'static str = "uuid-v7";
    const LAYOUT: Layout = UUID;
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Uuid;
}

/// The scheme of the new ids, and the node ids reserved for the backfill and the triggers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// The scheme's name.
    pub scheme: String,
    /// The scheme's layout as text; none for UUIDs in the layout [`UUID`].
    pub layout: Option<String>,
    /// The Unix time of tick 0, in milliseconds.
    pub epoch_millis: i64,
    /// The length of a tick, in nanoseconds.
    pub tick_nanos: u64,
    /// The node id in the ids of old rows.
    pub backfill_lane: u64,
    /// The node id in the ids that triggers make.
    pub trigger_lane: u64,
}

/// What made an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Maker {
    /// The backfill.
    Backfill,
    /// One of the migration's triggers, because a client inserted the row without a new id.
    Trigger,
    /// The app.
    App,
}

impl Target {
    /// A target for a 64-bit scheme. The scheme's two greatest node ids are reserved for the
    /// backfill and the triggers; [`outside`](Self::outside) chooses others.
    ///
    /// # Errors
    /// If the scheme does not consist of tick, node and sequence, or holds no time.
    pub fn of(scheme: &Scheme) -> Result<Self, TargetError> {
        let base = scheme.timebase.ok_or(TargetError::NoTime { scheme: scheme.name })?;
        let layout = scheme.layout;
        let has_fields =
            layout.width() == 64 && layout.node_bits() >= 2 && layout.sequence_bits() > 0;
        if !has_fields || !layout.is_positional() || !layout.is_time_ordered() {
            return Err(TargetError::Layout { scheme: scheme.name });
        }

        let is_whole_millis = base.epoch().as_nanos() % 1_000_000 == 0;
        let epoch_millis = match i64::try_from(base.epoch().as_millis()) {
            Ok(millis) if is_whole_millis => millis,
            _ => return Err(TargetError::Epoch { epoch: base.epoch() }),
        };

        let last = u64::MAX >> (64 - layout.node_bits());
        let target = Self {
            scheme: scheme.name.to_string(),
            layout: Some(layout.to_string()),
            epoch_millis,
            tick_nanos: base.tick_nanos(),
            backfill_lane: last,
            trigger_lane: last - 1,
        };
        target.lanes()?;
        Ok(target)
    }

    /// A target for UUIDs in the layout [`UUID`].
    #[must_use]
    pub fn uuid() -> Self {
        Self {
            scheme: "uuid-v7".into(),
            layout: None,
            epoch_millis: 0,
            tick_nanos: 1_000_000,
            backfill_lane: 1_023,
            trigger_lane: 1_022,
        }
    }

    /// A target that keeps every id and every name, and only widens the columns to 64 bits. Apps
    /// take no part in such a migration. It makes no ids, so its layout and lanes are placeholders.
    #[must_use]
    pub fn bigint() -> Self {
        Self {
            scheme: "bigint".into(),
            layout: Some("unused=1:tick=41:node=10:sequence=12".into()),
            tick_nanos: 1_000_000_000,
            ..Self::uuid()
        }
    }

    /// Moves the reserved node ids out of `leased`, the node ids that a store grants. It chooses the
    /// two greatest outside. If there is only one, the triggers get it, because the key's default
    /// may keep their node id for good.
    ///
    /// # Errors
    /// As for [`lanes`](Self::lanes).
    ///
    /// # Example
    /// ```
    /// let target = idgen_migrate::target::Target::uuid().outside(&(512..=1_023))?;
    /// assert_eq!((target.backfill_lane, target.trigger_lane), (511, 510));
    /// # Ok::<(), idgen_migrate::target::TargetError>(())
    /// ```
    pub fn outside(self, leased: &RangeInclusive<u64>) -> Result<Self, TargetError> {
        let bits = self.lanes()?.scheme.layout.node_bits();
        let last = u64::MAX.checked_shr(u64::BITS - bits).unwrap_or(0);
        // List the node ids outside `leased` from the greatest down: first those above it, then
        // those below it. The range may lie beyond the layout's last node id.
        let above = (0..=last).rev().take_while(|node| node > leased.end());
        let below = (0..*leased.start().min(&last.saturating_add(1))).rev();
        let mut free = above.chain(below);

        // The backfill gets the greater of two free node ids. With node id 0, it could give an old
        // row the id 0.
        let (backfill_lane, trigger_lane) = match (free.next(), free.next()) {
            (Some(greatest), Some(next)) => (greatest, next),
            // The triggers get the only free node id, and the backfill the greatest other one.
            (Some(only), None) if only == last => (last.saturating_sub(1), only),
            (Some(only), None) => (last, only),
            (None, _) => return Ok(self),
        };
        Ok(Self { backfill_lane, trigger_lane, ..self })
    }

    /// Whether the new ids are UUIDs. Otherwise they are 64-bit integers.
    #[must_use]
    pub fn is_uuid(&self) -> bool {
        self.layout.is_none()
    }

    /// Validates the target, and returns the object that computes ids for the backfill and the
    /// triggers.
    ///
    /// # Errors
    /// If the layout or one of the numbers is invalid, which can happen if the target was read from
    /// a database or a file.
    pub fn lanes(&self) -> Result<Lanes, TargetError> {
        let layout = match &self.layout {
            Some(text) => text.parse().map_err(|_| TargetError::Text { layout: text.clone() })?,
            None => UUID,
        };
        let epoch = UnixTime::from_millis(self.epoch_millis);
        let base = Timebase::try_new(epoch, Duration::from_nanos(self.tick_nanos))?;
        // With 63 sequence bits, the shift gives a negative number. Such a layout is refused below.
        let per_tick = 1_i64.checked_shl(layout.sequence_bits()).filter(|count| *count > 0);
        let name: Name = Name::try_new(&self.scheme)
            .map_err(|_| TargetError::Text { layout: self.scheme.clone() })?;

        let text = if layout.width() == 64 { Form::Decimal } else { Form::Uuid };
        let scheme = Scheme { name, layout, timebase: Some(base), text };
        let lanes = Lanes {
            scheme,
            base,
            per_tick: per_tick.ok_or(TargetError::Layout { scheme: name })?,
            backfill: self.backfill_lane,
            trigger: self.trigger_lane,
        };

        // Make one id for each reserved node id, so that an invalid target fails now and not in the
        // middle of a backfill.
        lanes.pack_id(lanes.backfill, 0, 0)?;
        lanes.pack_id(lanes.trigger, 0, 0)?;
        Ok(lanes)
    }
}

/// Computes the new ids that the migration itself assigns, in the backfill and in the triggers. The
/// backfill and the triggers each use their own reserved node id, called a *lane*.
///
/// # Example
/// ```
/// use idgen_core::UnixTime;
/// use idgen_migrate::target::{Maker, Target};
///
/// let lanes = Target::uuid().lanes()?;
/// let begin = lanes.begin(UnixTime::from_millis(1_700_000_000_000));
/// let first = lanes.backfilled(begin)?;
/// assert!(first < lanes.backfilled(begin + 1)?);
/// assert_eq!(lanes.maker(first), Maker::Backfill);
/// assert_eq!(lanes.scheme().time(first).unwrap().as_millis(), 1_700_000_000_000);
/// # Ok::<(), idgen_migrate::target::TargetError>(())
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Lanes {
    scheme: Scheme,
    base: Timebase,
    per_tick: i64,
    backfill: u64,
    trigger: u64,
}

impl Lanes {
    /// The scheme of the ids.
    #[must_use]
    pub fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    /// The number of ids that one node id can make in each tick.
    #[must_use]
    pub fn per_tick(&self) -> i64 {
        self.per_tick
    }

    /// The epoch and the length of a tick.
    #[must_use]
    pub fn timebase(&self) -> Timebase {
        self.base
    }

    /// Returns the first position of the tick that contains `time`. A position is an id's tick and
    /// sequence as one integer. Times before the epoch count as tick 0.
    #[must_use]
    pub fn begin(&self, time: UnixTime) -> i64 {
        self.first_of(i64::try_from(self.base.nearest_tick(time)).unwrap_or(i64::MAX))
    }

    /// Returns the position (tick and sequence as one integer) of a tick's first id.
    #[must_use]
    pub fn first_of(&self, tick: i64) -> i64 {
        tick.saturating_mul(self.per_tick)
    }

    /// Returns the id that the backfill gives an old row. `slot` is the id's position: its tick and
    /// sequence as one integer. A UUID gets fresh random bits in each call.
    ///
    /// # Errors
    /// If the position is past the layout's end.
    pub fn backfilled(&self, slot: i64) -> Result<u128, TargetError> {
        let payload = match self.scheme.layout.payload_bits() {
            0 => 0,
            bits => SystemRandom.word() >> (128 - bits),
        };
        self.pack_id(self.backfill, slot, payload)
    }

    /// Like [`backfilled`](Self::backfilled), but the random bits of a UUID are zero.
    pub(crate) fn least_backfilled(&self, slot: i64) -> Result<u128, TargetError> {
        self.pack_id(self.backfill, slot, 0)
    }

    /// Sets the random bits of an id to zero, if it has any.
    pub(crate) fn without_random_bits(&self, id: u128) -> Result<u128, TargetError> {
        Ok(self.scheme.pack(Parts { payload: 0, ..self.scheme.layout.unpack(id) })?)
    }

    /// Returns the id that a trigger makes from a position (tick and sequence as one integer). The
    /// random bits of a UUID, which the database draws, are zero.
    ///
    /// # Errors
    /// If the position is past the layout's end.
    pub fn triggered(&self, position: i64) -> Result<u128, TargetError> {
        self.pack_id(self.trigger, position, 0)
    }

    /// Returns the smallest id of a tick.
    ///
    /// This is useful for telling old rows from new rows. If `tick` is the first tick that apps may
    /// use (the fence), then every id below the result belongs to an old row.
    ///
    /// # Errors
    /// If the tick is past the layout's end.
    pub fn least_of(&self, tick: u64) -> Result<u128, TargetError> {
        Ok(self.scheme.pack(Parts { tick, ..Parts::default() })?)
    }

    /// How much an id grows from one tick to the next.
    pub(crate) fn tick_weight(&self) -> Result<u128, TargetError> {
        Ok(self.least_of(1)? - self.least_of(0)?)
    }

    /// Returns the last tick that the layout can hold.
    pub(crate) fn last_tick(&self) -> u64 {
        u64::MAX.checked_shr(u64::BITS - self.scheme.layout.tick_bits()).unwrap_or(0)
    }

    /// Tells from an id's node id whether the backfill, a trigger or the app made it.
    #[must_use]
    pub fn maker(&self, word: u128) -> Maker {
        match self.scheme.layout.unpack(word).node {
            node if node == self.backfill => Maker::Backfill,
            node if node == self.trigger => Maker::Trigger,
            _ => Maker::App,
        }
    }

    /// Parses an id and returns its time in Unix milliseconds. A negative id has no time, since no
    /// generator makes such ids. It gets `i64::MIN`, and so counts as older than all other ids.
    /// Returns `None` if the text is not an id of this scheme, which the caller reports.
    pub(crate) fn made_millis(&self, text: &str) -> Option<i64> {
        if self.scheme.layout.width() == 64 && text.starts_with('-') {
            return Some(i64::MIN);
        }
        let time = self.scheme.time(self.scheme.parse(text).ok()?)?;
        Some(i64::try_from(time.as_millis()).unwrap_or(i64::MAX))
    }

    /// Returns the numbers with which SQL can tell whether a trigger made a 64-bit id. Returns
    /// `None` for UUIDs.
    ///
    /// The result is `(weight, count, node)`. The expression `id / weight % count` extracts an id's
    /// node id, and `node` is the triggers' node id.
    pub(crate) fn trigger_digits(&self) -> Result<Option<(u128, u128, u64)>, TargetError> {
        let layout = self.scheme.layout;
        if layout.width() != 64 {
            return Ok(None);
        }

        // Two ids that differ only by 1 in their node id differ by the weight of that field.
        let weight_of = |node| self.scheme.pack(Parts { node, ..Parts::default() });
        let count = 1_u128 << layout.node_bits();
        Ok(Some((weight_of(1)? - weight_of(0)?, count, self.trigger)))
    }

    fn pack_id(&self, node: u64, position: i64, payload: u128) -> Result<u128, TargetError> {
        let at = u64::try_from(position).map_err(|_| TargetError::Position { position })?;
        let per_tick = self.per_tick.unsigned_abs();
        let parts = Parts { tick: at / per_tick, node, sequence: at % per_tick, payload };
        Ok(self.scheme.pack(parts)?)
    }
}

/// Why no ids can be made for a target.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TargetError {
    /// The scheme's ids hold no time.
    #[error("{scheme} ids have no timestamp; use a time-based scheme such as snowflake")]
    NoTime {
        /// The scheme.
        scheme: Name,
    },
    /// The layout does not consist of tick, node and sequence.
    #[error(
        "cannot migrate to {scheme}: the layout must have 64 bits of tick, node (2 bits or more) \
         and sequence; use snowflake or uuid-v7"
    )]
    Layout {
        /// The scheme.
        scheme: Name,
    },
    /// The epoch is not a whole number of milliseconds.
    #[error(
        "epoch {epoch} is not a whole number of milliseconds that fits in 64 bits; choose another \
         epoch"
    )]
    Epoch {
        /// The epoch.
        epoch: UnixTime,
    },
    /// A text that is neither a layout nor the name of a scheme.
    #[error(
        "'{layout}' is neither a layout nor the name of a scheme; the plan was changed by hand"
    )]
    Text {
        /// The text.
        layout: String,
    },
    /// An id would have a time before the scheme's epoch.
    #[error("position {position} is before the scheme's epoch; choose an earlier epoch")]
    Position {
        /// The id's tick and sequence as one integer, which is negative.
        position: i64,
    },
    /// A number that does not fit into its field.
    #[error(transparent)]
    Range(#[from] RangeError),
    /// An epoch or a tick length that is not valid.
    #[error(transparent)]
    Timebase(#[from] ValueError),
}
