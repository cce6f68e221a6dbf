//! Logical shards. An Instagram id contains the number of the shard that generated it. The row with
//! that id is stored in the same shard.

use core::fmt;

use idgen_core::Id;

use crate::Instagram;

/// A logical shard, 0 to 8,191. Shards can move between servers, but there are always 8,192.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_instagram::{Instagram, Shard};
///
/// let id: Id<Instagram> = "11637205501278089".parse()?;
/// assert_eq!(Shard::of_id(id).number(), 1_341);
/// assert!(Shard::new(8_192).is_err());
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(try_from = "u16", into = "u16"))]
pub struct Shard(u16);

impl Shard {
    /// The number of shards: 8,192.
    pub const COUNT: u16 = 8_192;

    /// Returns the shard with this number, 0 to 8,191.
    ///
    /// # Errors
    /// Returns an error if the number is greater than 8,191.
    pub const fn new(number: u16) -> Result<Self, ShardError> {
        if number < Self::COUNT { Ok(Self(number)) } else { Err(ShardError { number }) }
    }

    /// Returns the shard that generated an id.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "the field has 13 bits")]
    pub fn of_id(id: Id<Instagram>) -> Self {
        Self(id.node() as u16)
    }

    /// The shard for a hash: the remainder of the division by 8,192.
    #[cfg(feature = "router")]
    #[expect(clippy::cast_possible_truncation, reason = "a remainder of 8,192 has 13 bits")]
    pub(crate) const fn of_hash(hash: u64) -> Self {
        Self((hash % Self::COUNT as u64) as u16)
    }

    /// Returns the number of the shard, 0 to 8,191. It is also the node id of its generator.
    #[must_use]
    pub const fn number(self) -> u16 {
        self.0
    }

    /// Returns every shard, in ascending order.
    pub fn all() -> impl DoubleEndedIterator<Item = Self> + ExactSizeIterator {
        (0..Self::COUNT).map(Self)
    }
}

impl TryFrom<u16> for Shard {
    type Error = ShardError;

    fn try_from(number: u16) -> Result<Self, ShardError> {
        Self::new(number)
    }
}

impl From<Shard> for u16 {
    fn from(shard: Shard) -> Self {
        shard.0
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// An error for a shard number that is greater than 8,191.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardError {
    number: u16,
}

impl fmt::Display for ShardError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "shard {} is not in 0..=8191", self.number)
    }
}

impl core::error::Error for ShardError {}
