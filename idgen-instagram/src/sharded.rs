//! Ids that contain the shard of their row, and that any process can generate for any shard.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Id, IdScheme, Timebase, UnixTime};

/// A 64-bit scheme in which any process can generate ids for any shard.
///
/// To get a generator, call `idgen::Ids::<Sharded>::from_env()`, which leases a node id. Its ids
/// have the type `Id<Sharded>`; this type only names the scheme.
///
/// An id has a zero sign bit, 41 bits of milliseconds since 2020, a 6-bit node id, a 6-bit sequence
/// and a 10-bit shard.
///
/// Pass the shard with each call to `idgen::Ids::<Sharded>::generate_for`. The node id and the
/// sequence make ids unique, so a process needs only one lease for all 1,024 shards, and its ids
/// increase. There are 64 node ids, and each can generate 64 ids per millisecond. The layout lasts
/// until 2089-09-06.
///
/// For other field widths, define your own scheme with a [shard
/// field](idgen_core::layout::Layout::shard_field).
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_instagram::Sharded;
///
/// let id: Id<Sharded> = "794354201395658752".parse()?;
/// assert_eq!((id.node(), id.sequence(), Sharded::shard_of_id(id)), (7, 0, 0));
/// assert_eq!(Sharded::shard_of_id(Id::from_word(id.word() + 42)?), 42);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sharded {} // an id is an `Id<Sharded>`, from `Ids::<Sharded>::from_env()?`

idgen_core::scheme_is_no_id!(Sharded);

impl IdScheme for Sharded {
    type Word = u64;
    const NAME: &'static str = "sharded";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 6),
            Field::new(Kind::Sequence, 6),
            Field::new(Kind::Data, 10).named("shard"),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::from_millis(1_577_836_800_000), Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

impl Sharded {
    /// The number of shards: 1,024.
    pub const SHARDS: u64 = 1_024;

    /// Returns the id's shard, from 0 to 1,023. It equals `id % 1024`.
    #[must_use]
    pub const fn shard_of_id(id: Id<Self>) -> u64 {
        id.word() % Self::SHARDS
    }

    /// Returns the shard for a key: [`hash_of_key`](crate::hash_of_key) modulo 1,024. The result is
    /// the same on every platform and in every release.
    ///
    /// # Example
    /// ```
    /// use idgen_instagram::Sharded;
    ///
    /// assert_eq!(Sharded::shard_of_key("user-42"), 938);
    /// assert_eq!(Sharded::shard_of_key(42_u64.to_be_bytes()), 939); // fix the byte order of a number
    /// ```
    #[cfg(feature = "router")]
    #[must_use]
    pub fn shard_of_key(key: impl AsRef<[u8]>) -> u64 {
        crate::ring::hash_of_key(key) % Self::SHARDS
    }
}
