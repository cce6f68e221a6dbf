//! The sequences on a simulated server. They are kept among its notes.

use idgen_core::UnixTime;
use idgen_lease::remote::Server;
use idgen_range::{Entry, Error, SequenceStore};

use super::{Cluster, Connection};

const PREFIX: &str = "sequence.";

fn entry(cluster: &Cluster, key: &str) -> Entry {
    let mut entry =
        Entry::new(key, cluster.note(&format!("{PREFIX}{key}")), &cluster.server.to_string());
    entry.was_replica = cluster.was_replica;
    entry.with_restore(cluster.is_copy.then_some(cluster.server >> 16))
}

impl SequenceStore for Connection {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        self.call(|cluster| entry(cluster, key)).map_err(Error::unavailable)
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        let key = format!("{PREFIX}{}", read.key);
        Ok(SequenceStore::read(self, &read.key)? == *read
            && self.replace_note(&key, read.text.as_deref(), text).map_err(Error::unavailable)?)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        let all = |cluster: &mut Cluster| {
            cluster
                .keys()
                .filter_map(|key| Some(entry(cluster, key.strip_prefix(PREFIX)?)))
                .collect()
        };
        self.call(all).map_err(Error::unavailable)
    }

    fn now(&self) -> Result<UnixTime, Error> {
        self.call(|cluster| cluster.clock()).map_err(Error::unavailable)
    }
}
