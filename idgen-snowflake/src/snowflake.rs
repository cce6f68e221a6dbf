//! This workspace's own snowflake layout.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

/// idgen's default 64-bit id scheme.
///
/// To get a generator, call `idgen::Ids::<Snowflake>::from_env()`, which leases a node id. Its ids
/// have the type `Id<Snowflake>`; this type only names the scheme.
///
/// An id has a zero sign bit, 41 bits of milliseconds since 2020-01-01, a 5-bit datacenter, a 5-bit
/// worker and a 12-bit sequence. Datacenter and worker together form the node id, which must be
/// unique among running generators.
///
/// Ids last until 2089-09-06 and fit a signed 64-bit integer. There can be 1,024 nodes, and each
/// can generate 4,096 ids per millisecond. The ids of one generator increase. Across generators
/// with synchronised clocks, ids of a later millisecond are greater.
///
/// # Example
/// ```
/// use idgen_core::{Id, layout::Parts};
/// use idgen_snowflake::Snowflake;
///
/// let id = Id::<Snowflake>::from_parts(Parts { tick: 1, node: 1 << 5 | 5, ..Parts::default() })?;
/// assert_eq!(id.to_string(), "4345856");
/// assert_eq!((id.field("datacenter"), id.field("worker")), (Some(1), Some(5)));
/// assert_eq!(id.time().unwrap().to_string(), "2020-01-01T00:00:00.001Z");
/// # Ok::<(), idgen_core::layout::RangeError>(())
/// ```
///
/// # Source
/// The layout of Twitter's Snowflake of 2010, with an epoch of 2020-01-01T00:00:00Z.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Snowflake {} // an id is an `Id<Snowflake>`, from `Ids::<Snowflake>::from_env()?`

idgen_core::scheme_is_no_id!(Snowflake);

impl IdScheme for Snowflake {
    type Word = u64;
    const NAME: &'static str = "snowflake";
    const LAYOUT: Layout = CLASSIC;
    const TIMEBASE: Option<Timebase> = Some(millis_since(1_577_836_800_000));
    const TEXT: Form = Form::Decimal;
}

/// Twitter's layout of 2010.
pub(crate) const CLASSIC: Layout = Layout::new(
    64,
    &[
        Field::new(Kind::Unused, 1),
        Field::new(Kind::Tick, 41),
        Field::new(Kind::Node, 5).named("datacenter"),
        Field::new(Kind::Node, 5).named("worker"),
        Field::new(Kind::Sequence, 12),
    ],
);

/// A timebase with ticks of 1 ms. `epoch` is the start of tick 0, in milliseconds since 1970.
pub(crate) const fn millis_since(epoch: i64) -> Timebase {
    Timebase::new(UnixTime::from_millis(epoch), Duration::from_millis(1))
}
