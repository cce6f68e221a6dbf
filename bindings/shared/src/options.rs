//! `Options`: the settings for opening a handle.

use std::time::Duration;

use idgen::Recipe;
use idgen::catalog::Overrides;

/// The settings for opening a handle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The name of a scheme, or the path of a configuration file.
    pub scheme: String,
    /// The address of a server, or a folder whose path is absolute or begins with a dot. The default
    /// is `IDGEN_STORE`.
    pub store: Option<String>,
    /// The node id to lease. The default is `IDGEN_NODE`, or else any free one.
    pub node: Option<u64>,
    /// How long a call may wait for an id. The default is 1 s.
    pub max_wait: Option<Duration>,
    /// Whether to distribute `id % n` evenly at low rates.
    pub spread: bool,
    /// Whether to take no node id from the store's reserve. A killed process blocks that node id
    /// for a long time.
    pub declines_reserve: bool,
    /// Asks for 2^`block_bits` node ids, which multiplies the maximum rate by that number. It has
    /// no effect if the node id is fixed, or if the scheme allows no such block.
    pub block_bits: u32,
    /// The [origin](crate::Ids::origin) of the handle that this one is a copy of. It replaces `store`.
    pub origin: Option<String>,
}

impl Options {
    /// Returns the default options for this scheme.
    pub fn of(scheme: impl Into<String>) -> Self {
        Self { scheme: scheme.into(), ..Self::default() }
    }

    /// The options that replace the settings of a configuration file.
    pub(crate) fn overrides(&self) -> Overrides {
        Overrides {
            node: self.node,
            block_bits: None, // only a request: see `widened`
            max_drift: None,
            max_wait: self.max_wait,
            spread: self.spread.then_some(true),
        }
    }
}

/// Returns the recipe with a block of node ids, or unchanged if it does not allow one.
pub(crate) fn widened(recipe: Recipe, block_bits: u32) -> Recipe {
    let mut wide = recipe;
    wide.settings.block_bits = block_bits;

    let is_wanted = block_bits > recipe.settings.block_bits && recipe.settings.node.is_none();
    // At least 16 processes must fit into the fleet.
    let has_room = block_bits.saturating_add(4) <= recipe.scheme.layout.node_bits();
    if is_wanted && has_room && wide.check().is_ok() { wide } else { recipe }
}
