//! Defines `Realm`, a namespace with its scheme, and `Block`, a range of node ids.

use core::fmt;
use core::time::Duration;

use idgen_core::layout::{LayoutError, Parts};
use idgen_core::{Name, Scheme, UnixTime};

use super::stored_scheme::{StoredScheme, is_same_space, namespace_by_layout};
use crate::{DatedTick, LeaseError};

/// A namespace and its scheme. Ids are unique within the namespace.
///
/// All processes that lease node ids in a namespace must use the same layout, epoch and tick
/// length. The store checks this.
///
/// # Example
/// ```
/// use idgen_core::{Name, Scheme};
/// use idgen_lease::Realm;
/// use idgen_snowflake::Snowflake;
///
/// let realm = Realm::of(Scheme::of::<Snowflake>());
/// assert_eq!(realm.namespace().as_str(), "snowflake");
/// let orders = realm.named(Name::new("orders")); // ids that may equal those of others
/// assert_eq!(orders.namespace().as_str(), "orders");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Realm {
    namespace: Name,
    scheme: Scheme,
    /// The namespace before [`named`](Self::named) changed it.
    original: Name,
    /// Whether `original` was derived from the layout.
    by_layout: bool,
}

impl Realm {
    /// Creates a realm whose namespace has the scheme's name.
    #[must_use]
    pub const fn of(scheme: Scheme) -> Self {
        Self { namespace: scheme.name, scheme, original: scheme.name, by_layout: false }
    }

    /// Creates a realm whose namespace consists of the scheme's name and a fingerprint of its
    /// layout, epoch and tick length. Use it for schemes that have no name of their own, so that
    /// different layouts do not end up in the same namespace.
    #[must_use]
    pub fn by_layout(scheme: Scheme) -> Self {
        let name = namespace_by_layout(&Self::of(scheme).describe()).unwrap_or(scheme.name);
        Self { namespace: name, scheme, original: name, by_layout: true }
    }

    /// The same scheme in another namespace.
    #[must_use]
    pub const fn named(mut self, namespace: Name) -> Self {
        self.namespace = namespace;
        self
    }

    /// The namespace.
    #[must_use]
    pub const fn namespace(&self) -> Name {
        self.namespace
    }

    /// The scheme.
    #[must_use]
    pub const fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    /// Describes the scheme, layout, epoch and tick length as text. A store records this text, to
    /// check that all processes in a namespace [make the same ids](Self::has_same_ids).
    #[must_use]
    pub fn describe(&self) -> String {
        self.stored_scheme().describe()
    }

    /// Whether the two schemes have the same layout, epoch and tick length, so that they can share
    /// a namespace. The names of schemes and fields do not count, and `41:5:5:12` equals `41:10:12`.
    #[must_use]
    pub fn has_same_ids(&self, other: &Self) -> bool {
        is_same_space(&self.describe(), &other.describe())
    }

    /// The namespace, scheme, layout, epoch and tick, in the form that records contain.
    pub(crate) fn stored_scheme(&self) -> StoredScheme {
        StoredScheme::new(self.namespace, &self.scheme)
    }

    /// The scheme and namespace as arguments of the `idgen` command: `snowflake`,
    /// `twitter --namespace orders`, or a layout with its epoch and tick.
    pub(crate) fn arguments(&self) -> String {
        let Scheme { name, layout, timebase, .. } = self.scheme;
        let mut arguments = match timebase {
            Some(base) if self.by_layout => {
                let epoch = base.epoch();
                let tick = base.tick();
                format!("--layout '{layout}' --epoch {epoch} --tick {tick:?}")
            }
            _ => name.to_string(),
        };

        // Omit `--namespace` if the command derives the same name by itself. With `--layout`,
        // it always calls the scheme `custom`, so a scheme with another name needs the flag.
        let is_implied =
            self.namespace == self.original && (!self.by_layout || name.as_str() == "custom");
        if !is_implied {
            arguments.push_str(&format!(" --namespace {}", self.namespace));
        }
        arguments
    }

    /// The arguments of `idgen node release` for a block. `store` is the flags that name the store.
    pub(crate) fn release_arguments(&self, block: Block, store: &str) -> String {
        format!("{block} {scheme} {store}", block = block.arguments(), scheme = self.arguments())
    }

    /// Returns the tick that contains `time`. A time outside the range of ticks is clamped to that
    /// range. Returns `None` if the scheme's ids contain no time.
    #[must_use]
    pub fn tick_at(&self, time: UnixTime) -> Option<u64> {
        self.scheme.timebase.map(|base| base.nearest_tick(time))
    }

    /// Pairs a tick with the time at which it begins, for display.
    #[must_use]
    pub fn dated(&self, tick: u64) -> DatedTick {
        DatedTick { tick, time: self.scheme.timebase.map(|base| base.time_of(tick)) }
    }

    /// How long this many ticks last; zero if the scheme's ids contain no time.
    pub(crate) fn duration(&self, ticks: u64) -> Duration {
        let tick_nanos = self.scheme.timebase.map_or(0, |base| base.tick_nanos());
        Duration::from_nanos(ticks.saturating_mul(tick_nanos))
    }

    /// The greatest node id.
    #[must_use]
    pub fn last_node(&self) -> u64 {
        u64::MAX.checked_shr(u64::BITS - self.scheme.layout.node_bits()).unwrap_or(0)
    }

    /// The block of 2^`bits` node ids that starts with `node`. With 0 bits it is one node id.
    ///
    /// # Errors
    /// If `node` does not fit the layout, if the block is too large for the layout, or if `node` is
    /// not a multiple of the block's size.
    pub fn block(&self, node: u64, bits: u32) -> Result<Block, LeaseError> {
        // Packing an id checks that the layout has this node id.
        self.scheme.pack(Parts { node, ..Parts::default() })?;

        let node_bits = self.scheme.layout.node_bits();
        if bits > node_bits || bits >= u64::BITS || !node.is_multiple_of(1 << bits) {
            return Err(LayoutError::Block { node, bits, node_bits }.into());
        }
        Ok(Block { index: node >> bits, bits })
    }
}

/// A block of 2^`bits` consecutive node ids, such as `64..=127`. The first node id is a multiple of
/// the block's size. With 0 bits, the block is a single node id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Block {
    index: u64,
    bits: u32,
}

impl Block {
    /// Node id 0. A server reads either one block or all of them, so a caller that only needs the
    /// namespace's own record asks for this block.
    pub(crate) const FIRST: Self = Self::containing(0, 0);

    /// The block of 2^`bits` node ids that contains `node`.
    pub(crate) const fn containing(node: u64, bits: u32) -> Self {
        let bits = if bits < u64::BITS { bits } else { u64::BITS - 1 };
        Self { index: node >> bits, bits }
    }

    /// First node id of the block.
    #[must_use]
    pub const fn first(self) -> u64 {
        self.index << self.bits
    }

    /// Last node id of the block.
    #[must_use]
    pub const fn last(self) -> u64 {
        self.first() | ((1 << self.bits) - 1)
    }

    /// The size of the block in bits: the block has 2^`bits` node ids.
    #[must_use]
    pub const fn bits(self) -> u32 {
        self.bits
    }

    /// Whether the two blocks have a node id in common. If so, one block lies within the other.
    #[must_use]
    pub const fn overlaps(self, other: Self) -> bool {
        self.first() <= other.last() && other.first() <= self.last()
    }

    /// The block of 2^`bits` node ids that contains the first node id of `self`.
    pub(crate) fn sized(self, bits: u32) -> Self {
        let index = match bits.checked_sub(self.bits) {
            Some(more) => self.index.checked_shr(more).unwrap_or(0),
            None => self.index << (self.bits - bits),
        };
        Self { index, bits }
    }

    /// The larger blocks that contain this block, in a layout with `node_bits` bits for node ids.
    pub(crate) fn around(self, node_bits: u32) -> impl Iterator<Item = Self> {
        // A layout may have 2^64 node ids. A block of that size cannot be represented.
        (self.bits + 1..=node_bits.min(u64::BITS - 1))
            .map(move |bits| Self { index: self.index >> (bits - self.bits), bits })
    }

    /// The name of the block's files, without an ending: `node-7`, or `nodes-64-to-127`.
    pub(crate) fn file_name(self) -> String {
        match self.bits {
            0 => format!("node-{}", self.first()),
            _ => format!("nodes-{}-to-{}", self.first(), self.last()),
        }
    }

    /// Parses a name that `file_name` returned. Returns `None` for any other name.
    pub(crate) fn from_file_name(name: &str) -> Option<Self> {
        if let Some(node) = name.strip_prefix("node-") {
            return Some(Self { index: node.parse().ok()?, bits: 0 });
        }

        let (first, last) = name.strip_prefix("nodes-")?.split_once("-to-")?;
        let first: u64 = first.parse().ok()?;
        let last: u64 = last.parse().ok()?;
        let size = last.checked_sub(first)?.checked_add(1)?;
        let bits = size.checked_ilog2()?;

        let block = Self { index: first >> bits, bits };
        let is_exact = block.first() == first && block.last() == last;
        if bits > 0 && is_exact { Some(block) } else { None }
    }

    /// The block as arguments of the `idgen` command: `7`, or `64 --block 6`.
    pub(crate) fn arguments(self) -> String {
        match self.bits {
            0 => self.first().to_string(),
            bits => format!("{} --block {bits}", self.first()),
        }
    }
}

/// Formats the block for messages: `node id 7`, or `a node id in 64..=127`.
impl fmt::Display for Block {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.bits {
            0 => write!(f, "node id {}", self.first()),
            _ => write!(f, "a node id in {}..={}", self.first(), self.last()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_arguments_select_the_same_realm() {
        let scheme = Scheme::of::<idgen_snowflake::Snowflake>();
        assert_eq!(Realm::of(scheme).arguments(), "snowflake");
        let orders = Name::new("orders");
        assert_eq!(Realm::of(scheme).named(orders).arguments(), "snowflake --namespace orders");
        let own = Realm::by_layout(Scheme { name: Name::new("mine"), ..scheme });
        let layout =
            format!("--layout '{}' --epoch 2020-01-01T00:00:00Z --tick 1ms", scheme.layout);
        assert_eq!(own.arguments(), format!("{layout} --namespace {}", own.namespace()));
        let custom = Realm::by_layout(Scheme { name: Name::new("custom"), ..scheme });
        assert_eq!(custom.arguments(), layout);
        assert_eq!(own.named(orders).arguments(), format!("{layout} --namespace orders"));
    }

    #[test]
    fn only_valid_file_names_are_parsed_as_blocks() {
        for bits in 0..=3 {
            for index in 0..8 >> bits {
                let block = Block { index, bits };
                assert_eq!(Block::from_file_name(&block.file_name()), Some(block));
            }
        }
        let wide = Block { index: 1, bits: 63 };
        assert_eq!(Block::from_file_name(&wide.file_name()), Some(wide));
        for name in ["node-", "node-x", "nodes-1-to-2", "nodes-0-to-2", "nodes-0-to-0", "realm"] {
            assert_eq!(Block::from_file_name(name), None, "{name}");
        }
    }
}
