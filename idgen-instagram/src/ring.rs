//! The consistent-hash ring. It is a pure function from the servers' names to the server of each
//! shard.
//!
//! **Invariant:** the result depends only on names and numbers. It is the same on every platform
//! and in every version, because the hash is SipHash-2-4 with a key of zeros, and this module
//! chooses the bytes that are hashed. A test compares the result with fixed values.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

use hashring::{DefaultHashBuilder, HashRing};

use crate::Shard;

/// How many points each server has on the ring. More points spread the shards more evenly. With
/// 256, the number of shards on a server is within about 20% of the mean.
const POINTS: u16 = 256;

/// Returns the server of each shard, indexed by the shard's number.
pub(crate) fn places(servers: &BTreeSet<Arc<str>>) -> Vec<Arc<str>> {
    let mut ring = HashRing::with_hasher(DefaultHashBuilder);
    ring.batch_add(servers.iter().flat_map(points).collect());
    // `filter_map` drops no shard: `get` fails only on an empty ring, and there is always a server.
    Shard::all()
        .filter_map(|shard| ring.get(&Key(shard)))
        .map(|point| point.server.clone())
        .collect()
}

/// The shard of a key.
pub(crate) fn shard_of(key: &[u8]) -> Shard {
    Shard::of_hash(hash_of_key(key))
}

/// Hashes `key` with SipHash-2-4 and an all-zero hash key.
///
/// The result is the same on every platform and in every release, so you can use it to choose
/// shards in your own scheme.
#[must_use]
pub fn hash_of_key(key: impl AsRef<[u8]>) -> u64 {
    let mut hasher = DefaultHashBuilder.build_hasher();
    hasher.write(key.as_ref());
    hasher.finish()
}

fn points(server: &Arc<str>) -> impl Iterator<Item = Point> {
    let server = server.clone();
    (0..POINTS).map(move |replica| Point { server: server.clone(), replica })
}

/// One of a server's points.
#[derive(Debug)]
struct Point {
    server: Arc<str>,
    replica: u16,
}

/// Written by hand, so that the same bytes are hashed on every platform.
impl Hash for Point {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write(self.server.as_bytes());
        state.write(&[0xFF]); // never occurs in a name, because it is not valid UTF-8
        state.write(&self.replica.to_be_bytes());
    }
}

struct Key(Shard);

impl Hash for Key {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write(b"shard");
        state.write(&self.0.number().to_be_bytes());
    }
}
