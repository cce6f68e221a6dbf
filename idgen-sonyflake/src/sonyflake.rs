//! The default layouts of the two versions of Sony's original library.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

/// The original Sonyflake layout.
///
/// To get a generator, call `idgen::Ids::<Sonyflake>::from_env()`, which leases a machine id. Its
/// ids have the type `Id<Sonyflake>`; this type only names the scheme.
///
/// An id has a zero sign bit, a 39-bit timestamp in 10 ms ticks since 2014-09-01, an 8-bit sequence
/// and a 16-bit machine id. The machine id must be unique among running generators.
///
/// Ids last 174 years, until 2188-11-16, and fit a signed 64-bit integer. There can be 65,536
/// machines, and each can generate 256 ids per 10 ms. The ids of one generator increase. Across
/// generators with synchronised clocks, ids of a later tick are greater. The machine id is in the
/// lowest bits, so ids of the same tick sort by their sequence first.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_sonyflake::Sonyflake;
///
/// let id = Id::<Sonyflake>::from_word(100 << 24 | 2 << 16 | 515)?;
/// assert_eq!((id.tick(), id.sequence(), id.field("machine")), (100, 2, Some(515)));
/// assert_eq!(id.time().unwrap().to_string(), "2014-09-01T00:00:01Z");
/// # Ok::<(), idgen_core::layout::WordError>(())
/// ```
///
/// # Source
/// `sonyflake.go` and the README of github.com/sony/sonyflake, version 1. An unset `StartTime`
/// means 2014-09-01.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sonyflake {} // an id is an `Id<Sonyflake>`, from `Ids::<Sonyflake>::from_env()?`

idgen_core::scheme_is_no_id!(Sonyflake);

impl IdScheme for Sonyflake {
    type Word = u64;
    const NAME: &'static str = "sonyflake";
    const LAYOUT: Layout = CLASSIC;
    const TIMEBASE: Option<Timebase> = Some(Timebase::new(V1_START, DEFAULT_TICK));
    const TEXT: Form = Form::Decimal;
}

/// The default layout of Sonyflake version 2. It has the same fields as [`Sonyflake`] but a later
/// epoch, and lasts from 2025-01-01 until 2199-03-19.
///
/// To get a generator, call `idgen::Ids::<SonyflakeV2>::from_env()`, which leases a machine id. Its
/// ids have the type `Id<SonyflakeV2>`; this type only names the scheme.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_sonyflake::SonyflakeV2;
///
/// let id = Id::<SonyflakeV2>::from_word(100 << 24)?;
/// assert_eq!(id.time().unwrap().to_string(), "2025-01-01T00:00:01Z");
/// # Ok::<(), idgen_core::layout::WordError>(())
/// ```
///
/// # Source
/// `v2/sonyflake.go` in github.com/sony/sonyflake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SonyflakeV2 {} // the type of its ids is `Id<SonyflakeV2>`

idgen_core::scheme_is_no_id!(SonyflakeV2);

impl IdScheme for SonyflakeV2 {
    type Word = u64;
    const NAME: &'static str = "sonyflake-v2";
    const LAYOUT: Layout = CLASSIC;
    const TIMEBASE: Option<Timebase> = Some(Timebase::new(V2_START, DEFAULT_TICK));
    const TEXT: Form = Form::Decimal;
}

/// 2014-09-01T00:00:00Z.
const V1_START: UnixTime = UnixTime::from_seconds(1_409_529_600);

/// 2025-01-01T00:00:00Z.
pub(crate) const V2_START: UnixTime = UnixTime::from_seconds(1_735_689_600);

/// The default tick length in Sony's library, which calls it the time unit.
pub(crate) const DEFAULT_TICK: Duration = Duration::from_millis(10);

const CLASSIC: Layout = Layout::new(
    64,
    &[
        Field::new(Kind::Unused, 1),
        Field::new(Kind::Tick, 39),
        Field::new(Kind::Sequence, 8),
        Field::new(Kind::Node, 16).named("machine"),
    ],
);
