//! Maps each logical shard to its server.
//!
//! **Invariant:** every shard lives on one of the servers. A pinned shard lives on the server that
//! it is pinned to. Any other shard lives on the server that the hash ring assigns.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use idgen_core::Id;

use crate::plan::{Change, Move, Plan};
use crate::{Instagram, Shard, ring};

/// A map from the 8,192 logical shards to physical servers, based on consistent hashing.
///
/// A new server takes its share of the shards evenly from all the others. For example, a fifth
/// server takes about a fifth of each old server's shards. No shard moves between two old servers.
/// A key always maps to the same shard, so an id never has to change when servers are added.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_instagram::{Instagram, Router, Shard};
///
/// let mut router = Router::new(["db1", "db2"])?;
/// let id: Id<Instagram> = "11637205501278089".parse()?; // of shard 1341
/// let home = router.physical_of(id).to_owned();
///
/// let plan = router.move_shard(Shard::of_id(id), if home == "db1" { "db2" } else { "db1" })?;
/// assert_eq!(plan.moves().len(), 1);
/// assert_ne!(router.physical_of(id), home);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(try_from = "stored::Mapping", into = "stored::Mapping"))]
pub struct Router {
    /// Number of changes that were applied.
    version: u64,
    servers: BTreeSet<Arc<str>>,
    pins: BTreeMap<Shard, Arc<str>>,
    /// The server of each shard, indexed by the shard's number.
    places: Vec<Arc<str>>,
}

impl Router {
    /// Creates a router for the given servers, with no pinned shards.
    ///
    /// # Errors
    /// Returns an error if `servers` is empty, or a name is empty or repeated.
    pub fn new<N: Into<String>>(servers: impl IntoIterator<Item = N>) -> Result<Self, RouterError> {
        let mut set = BTreeSet::new();
        for name in servers {
            insert(&mut set, &name.into())?;
        }
        if set.is_empty() {
            return Err(RouterError::NoServer);
        }

        let places = ring::places(&set);
        Ok(Self { version: 0, servers: set, pins: BTreeMap::new(), places })
    }

    /// Returns the shard of a key. For example, use a user's id as the key to keep the user's rows
    /// together. The result does not depend on the servers and never changes.
    #[must_use]
    pub fn shard_of(key: impl AsRef<[u8]>) -> Shard {
        ring::shard_of(key.as_ref())
    }

    /// Returns the server that holds an id's rows.
    #[must_use]
    pub fn physical_of(&self, id: Id<Instagram>) -> &str {
        self.physical_of_shard(Shard::of_id(id))
    }

    /// Returns the server that hosts a shard.
    #[must_use]
    pub fn physical_of_shard(&self, shard: Shard) -> &str {
        &self.places[usize::from(shard.number())]
    }

    /// Returns the shards that a server hosts, in ascending order.
    pub fn shards_on(&self, server: &str) -> impl Iterator<Item = Shard> {
        Shard::all().filter(move |&shard| self.physical_of_shard(shard) == server)
    }

    /// Returns the names of the servers, in sorted order.
    pub fn servers(&self) -> impl Iterator<Item = &str> {
        self.servers.iter().map(AsRef::as_ref)
    }

    /// Returns the pinned shards and their servers.
    pub fn pins(&self) -> impl Iterator<Item = (Shard, &str)> {
        self.pins.iter().map(|(shard, server)| (*shard, server.as_ref()))
    }

    /// Returns the router's version, which is the number of changes that have been applied. Use it
    /// to determine which of two copies of a router is newer.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Computes which shards a change would move, without changing the router.
    ///
    /// # Errors
    /// Returns an error if the change:
    /// - names an unknown server, or adds an existing one;
    /// - removes the last server, or a server that has pinned shards;
    /// - unpins a shard that is not pinned.
    pub fn plan(&self, change: &Change) -> Result<Plan, RouterError> {
        let mut servers = self.servers.clone();
        let mut pins = self.pins.clone();

        match change {
            Change::Add(name) => insert(&mut servers, name)?,
            Change::Remove(name) => {
                let server = self.server(name)?;
                let pinned = pins.values().filter(|pinned_to| **pinned_to == server).count();
                if pinned > 0 {
                    return Err(RouterError::Pinned { server: name.clone(), pinned });
                }
                servers.remove(&server);
                if servers.is_empty() {
                    return Err(RouterError::LastServer { server: name.clone() });
                }
            }
            Change::Pin(shard, name) => {
                pins.insert(*shard, self.server(name)?);
            }
            Change::Unpin(shard) => {
                pins.remove(shard).ok_or(RouterError::NotPinned { shard: *shard })?;
            }
        }

        let places = assign_servers(&servers, &pins);
        let moves = self.moves_to(&places);
        Ok(Plan { base: self.version, servers, pins, places, moves })
    }

    /// Applies a planned change.
    ///
    /// # Errors
    /// Returns an error if the router has changed since the plan was created, or if the plan's
    /// moves do not match this router's mapping.
    pub fn apply(&mut self, plan: &Plan) -> Result<(), RouterError> {
        if plan.base != self.version || plan.moves != self.moves_to(&plan.places) {
            return Err(RouterError::Outdated { planned: plan.base, version: self.version });
        }

        self.servers.clone_from(&plan.servers);
        self.pins.clone_from(&plan.pins);
        self.places.clone_from(&plan.places);
        self.version += 1;
        Ok(())
    }

    /// Adds a server immediately, and returns the shards that moved. If their rows must be copied
    /// first, use [`plan`](Self::plan) instead.
    ///
    /// # Errors
    /// Returns an error if the name is empty, or the server already exists.
    pub fn add(&mut self, server: impl Into<String>) -> Result<Plan, RouterError> {
        self.change(&Change::Add(server.into()))
    }

    /// Removes a server immediately, and returns the shards that moved.
    ///
    /// # Errors
    /// Returns an error if the server is unknown, is the last one, or has pinned shards.
    pub fn remove(&mut self, server: impl Into<String>) -> Result<Plan, RouterError> {
        self.change(&Change::Remove(server.into()))
    }

    /// Moves a shard to a server immediately, and pins it there. The pin overrides the hash ring
    /// until you move or unpin the shard.
    ///
    /// # Errors
    /// Returns an error if the server is unknown.
    pub fn move_shard(
        &mut self,
        shard: Shard,
        server: impl Into<String>,
    ) -> Result<Plan, RouterError> {
        self.change(&Change::Pin(shard, server.into()))
    }

    /// Unpins a shard immediately, so that the hash ring determines its server again.
    ///
    /// # Errors
    /// Returns an error if the shard is not pinned.
    pub fn unpin(&mut self, shard: Shard) -> Result<Plan, RouterError> {
        self.change(&Change::Unpin(shard))
    }

    fn change(&mut self, change: &Change) -> Result<Plan, RouterError> {
        let plan = self.plan(change)?;
        self.apply(&plan)?;
        Ok(plan)
    }

    fn server(&self, name: &str) -> Result<Arc<str>, RouterError> {
        let unknown = || RouterError::Unknown { server: name.to_owned() };
        self.servers.get(name).cloned().ok_or_else(unknown)
    }

    fn moves_to(&self, places: &[Arc<str>]) -> Vec<Move> {
        let both = self.places.iter().zip(places);
        Shard::all()
            .zip(both)
            .filter(|(_, (from, to))| from != to)
            .map(|(shard, (from, to))| Move { shard, from: from.clone(), to: to.clone() })
            .collect()
    }
}

/// The server of each shard: the server that it is pinned to, or else the hash ring's choice.
fn assign_servers(servers: &BTreeSet<Arc<str>>, pins: &BTreeMap<Shard, Arc<str>>) -> Vec<Arc<str>> {
    let mut places = ring::places(servers);
    for (shard, server) in pins {
        places[usize::from(shard.number())] = server.clone();
    }
    places
}

fn insert(servers: &mut BTreeSet<Arc<str>>, name: &str) -> Result<(), RouterError> {
    if name.is_empty() {
        return Err(RouterError::Nameless);
    }
    if servers.insert(name.into()) {
        Ok(())
    } else {
        Err(RouterError::Known { server: name.to_owned() })
    }
}

/// An error for a change that a [`Router`] cannot apply, or for an invalid server list or stored
/// mapping.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RouterError {
    /// The list of servers is empty.
    NoServer,
    /// A server has an empty name.
    Nameless,
    /// The server already exists, or is listed twice.
    Known {
        /// The name of the existing server.
        server: String,
    },
    /// The router has no server with this name.
    Unknown {
        /// The name that was not found.
        server: String,
    },
    /// The server cannot be removed, because it is the only one left.
    LastServer {
        /// The name of the server that was to be removed.
        server: String,
    },
    /// The server cannot be removed, because shards are pinned to it.
    Pinned {
        /// The name of the server that was to be removed.
        server: String,
        /// The number of shards that are pinned to the server.
        pinned: usize,
    },
    /// The shard cannot be unpinned, because it is not pinned.
    NotPinned {
        /// The shard that was to be unpinned.
        shard: Shard,
    },
    /// The router has changed since the plan was created, or the plan is for another router.
    Outdated {
        /// The router's version when the plan was created.
        planned: u64,
        /// The router's current version.
        version: u64,
    },
    /// A stored mapping is internally inconsistent.
    Stored {
        /// The number of shard entries in the mapping.
        found: usize,
        /// The number of servers in the mapping.
        servers: usize,
    },
    /// A stored mapping assigns a shard to a different server than its pin or the hash ring does.
    Misplaced {
        /// The shard that is assigned to the wrong server.
        shard: Shard,
        /// The server that the stored mapping assigns.
        stored: String,
        /// The server that the pin or the ring assigns.
        expected: String,
    },
}

impl fmt::Display for RouterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoServer => f.write_str("a router needs at least one server"),
            Self::Nameless => f.write_str("a server's name must not be empty"),
            Self::Known { server } => {
                write!(f, "server '{server}' already exists; choose another name")
            }
            Self::Unknown { server } => write!(f, "there is no server '{server}'; add it first"),
            Self::LastServer { server } => {
                write!(f, "server '{server}' is the last one; add another first")
            }
            Self::Pinned { server, pinned } => write!(
                f,
                "server '{server}' still has pinned shards ({pinned}); move or unpin them first"
            ),
            Self::NotPinned { shard } => {
                write!(f, "shard {shard} is not pinned, so it cannot be unpinned")
            }
            Self::Outdated { planned, version } => write!(
                f,
                "the plan was made for version {planned} of the router, but the router is at \
                 version {version}; create a new plan"
            ),
            Self::Stored { found, servers } => write!(
                f,
                "the stored mapping is invalid (places: {found}, servers: {servers}); it needs \
                 8192 places, each the index of a server"
            ),
            Self::Misplaced { shard, stored, expected } => write!(
                f,
                "shard {shard} is stored on '{stored}', but its pin or the ring says '{expected}'; \
                 pin it to the server that has its rows"
            ),
        }
    }
}

impl core::error::Error for RouterError {}

/// The serialised form of a router. It lists the server of every shard, so another program can use
/// it without implementing the hash ring.
#[cfg(feature = "serde")]
mod stored {
    use super::{Arc, BTreeMap, BTreeSet, Router, RouterError, Shard, assign_servers, insert};

    #[derive(serde::Serialize, serde::Deserialize)]
    pub(super) struct Mapping {
        version: u64,
        servers: Vec<String>,
        pins: BTreeMap<u16, String>,
        /// For each shard, the index of its server in `servers`.
        places: Vec<usize>,
    }

    impl From<Router> for Mapping {
        fn from(router: Router) -> Self {
            let number: BTreeMap<_, _> = router.servers.iter().zip(0..).collect();
            Self {
                version: router.version,
                places: router.places.iter().map(|place| number[place]).collect(),
                pins: router
                    .pins()
                    .map(|(shard, server)| (shard.number(), server.to_owned()))
                    .collect(),
                servers: router.servers().map(str::to_owned).collect(),
            }
        }
    }

    /// Checks that each shard is stored on the server that its pin or the hash ring assigns.
    /// Without this check, a mapping that was made with a different ring would move shards
    /// unnoticed.
    impl TryFrom<Mapping> for Router {
        type Error = RouterError;

        fn try_from(mapping: Mapping) -> Result<Self, RouterError> {
            let Mapping { version, servers: names, pins: stored, places } = mapping;
            let unreadable = RouterError::Stored { found: places.len(), servers: names.len() };
            let server_at = |place: &usize| names.get(*place).map(|name| Arc::from(name.as_str()));
            let found: Option<Vec<Arc<str>>> = places.iter().map(server_at).collect();
            let found = match found {
                Some(found) if found.len() == usize::from(Shard::COUNT) => found,
                _ => return Err(unreadable),
            };

            let mut servers = BTreeSet::new();
            let mut pins = BTreeMap::new();
            for name in &names {
                insert(&mut servers, name)?;
            }
            for (number, name) in stored {
                let server = servers.get(name.as_str()).cloned();
                let server = server.ok_or(RouterError::Unknown { server: name })?;
                pins.insert(Shard::new(number).map_err(|_| unreadable.clone())?, server);
            }

            let expected = assign_servers(&servers, &pins);
            for ((shard, stored), expected) in Shard::all().zip(&found).zip(&expected) {
                if stored != expected {
                    let stored = stored.to_string();
                    let expected = expected.to_string();
                    return Err(RouterError::Misplaced { shard, stored, expected });
                }
            }

            Ok(Self { version, servers, pins, places: found })
        }
    }
}
