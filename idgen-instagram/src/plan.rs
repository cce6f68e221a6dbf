//! Works out which shards must move when a router's servers or pinned shards change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use crate::Shard;

/// A change to a router's list of servers, or to the placement of one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Adds a server with the given name.
    Add(String),
    /// Removes the server with the given name. This fails if it is the last server, or if any shard
    /// is pinned to it.
    Remove(String),
    /// Assigns the shard to this server, overriding the hash ring.
    Pin(Shard, String),
    /// Undoes a `Pin`, so that the hash ring determines the shard's server again.
    Unpin(Shard),
}

/// The shard moves that a [`Change`] requires. Move each shard, and then apply the plan.
///
/// Make the last copy of a shard's rows after its writes have stopped. A row that is written after
/// the last copy stays on the old server, where the router no longer looks for it.
///
/// `Router::plan` creates a plan, and `Router::apply` applies it. `apply` fails if the router has
/// changed since the plan was created.
///
/// # Example
/// ```
/// use idgen_instagram::{Change, Router};
///
/// let mut router = Router::new(["db1", "db2", "db3"])?;
/// let plan = router.plan(&Change::Add("db4".into()))?;
/// for step in plan.moves() {
///     assert_eq!(step.to(), "db4"); // never between two old servers
///     // 1. On step.from(), call `Host::release`, and stop all writes to step.shard().
///     // 2. Make the last copy of the shard's rows.
///     // 3. On step.to(), call `Host::accept`.
/// }
/// router.apply(&plan)?;
/// # Ok::<(), idgen_instagram::RouterError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The router's version that the plan starts from.
    pub(crate) base: u64,
    pub(crate) servers: BTreeSet<Arc<str>>,
    pub(crate) pins: BTreeMap<Shard, Arc<str>>,
    pub(crate) places: Vec<Arc<str>>,
    pub(crate) moves: Vec<Move>,
}

impl Plan {
    /// Returns the shards that move, in ascending order.
    #[must_use]
    pub fn moves(&self) -> &[Move] {
        &self.moves
    }
}

/// A shard that moves from one server to another.
#[derive(Clone, PartialEq, Eq)]
pub struct Move {
    pub(crate) shard: Shard,
    pub(crate) from: Arc<str>,
    pub(crate) to: Arc<str>,
}

impl Move {
    /// Returns the shard that moves.
    #[must_use]
    pub fn shard(&self) -> Shard {
        self.shard
    }

    /// Returns the server that the shard leaves.
    #[must_use]
    pub fn from(&self) -> &str {
        &self.from
    }

    /// Returns the server that the shard moves to.
    #[must_use]
    pub fn to(&self) -> &str {
        &self.to
    }
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "shard {}: {} -> {}", self.shard, self.from, self.to)
    }
}

impl fmt::Debug for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
