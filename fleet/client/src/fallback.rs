//! The local generator that generates ids while the servers are failing or slow.

use std::sync::atomic::{AtomicU64, Ordering};

use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, Builder, ErasedGenerator};
use idgen_core::{Name, Scheme, Stall};
use idgen_lease::{Idle, Lease, LeaseError, Leased, Realm, Store};

use crate::error::Error;

const NO_NODE: u64 = u64::MAX;

type Generator = Box<dyn ErasedGenerator>;

pub(crate) struct Fallback {
    generator: Leased<Generator>,
    /// Records a conflict: a node id that this generator holds, and that has also appeared in ids
    /// from a server. It is [`NO_NODE`] if there has been no conflict.
    ///
    /// Relaxed ordering is enough. The fetcher thread writes this field, and then takes the
    /// buffer's lock to deliver the server's batch. So a thread that has seen that batch also sees
    /// the conflict.
    shared_node: AtomicU64,
}

/// A fallback that has no node id yet.
pub(crate) struct Unstarted {
    lease: Lease,
    scheme: Scheme,
}

impl Unstarted {
    pub(crate) fn new(
        scheme: Scheme,
        namespace: &str,
        store: impl Store + 'static,
    ) -> Result<Self, Error> {
        if scheme.layout.payload_bits() > 0 {
            let problem = "ids have random bits or data, which a fallback cannot fill; generate them with Ids";
            return Err(Error::Setting(format!("{} {problem}", scheme.name)));
        }

        let name = Name::try_new(namespace)
            .map_err(|error| Error::Setting(format!("namespace {namespace:?}: {error}")))?;
        // The servers lease their node ids under the namespace's name, so the fallback must too.
        let scheme = Scheme { name, ..scheme };

        // The lease is renewed even while it is unused. Otherwise the first fallback id would have
        // to wait for the store, just when the servers fail.
        Ok(Self { lease: Lease::new(Realm::of(scheme), store).when_idle(Idle::Renew), scheme })
    }

    pub(crate) fn start(self) -> Result<Fallback, Error> {
        Fallback::new(self.lease.start(build(self.scheme)))
    }

    pub(crate) async fn start_async(self) -> Result<Fallback, Error> {
        Fallback::new(self.lease.start_async(build(self.scheme)).await)
    }
}

impl Fallback {
    pub(crate) fn observe_server_node(&self, node: u64) {
        if self.holds(node) {
            self.shared_node.store(node, Ordering::Relaxed);
        }
    }

    /// Fails if a server has issued ids with this generator's node id. That suggests that the
    /// server and the fallback lease their node ids from different stores.
    pub(crate) fn check(&self) -> Result<(), Error> {
        match self.shared_node.load(Ordering::Relaxed) {
            node if node != NO_NODE && self.holds(node) => Err(Error::SharedNodeId(node)),
            _ => Ok(()),
        }
    }

    /// Writes new ids into `out`. Never waits, so the caller may hold the buffer's lock.
    pub(crate) fn try_fill(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.generator.try_fill_words(out)
    }

    fn new(started: Result<Leased<Generator>, LeaseError>) -> Result<Self, Error> {
        let generator = started.map_err(|error| Error::Lease(error.to_string()))?;
        Ok(Self { generator, shared_node: AtomicU64::new(NO_NODE) })
    }

    fn holds(&self, node: u64) -> bool {
        self.generator.held().is_some_and(|(block, _)| block.first() == node)
    }
}

fn build(scheme: Scheme) -> impl Fn(&Settings) -> Result<Generator, BuildError> {
    move |settings| Builder::of(scheme).settings(settings).erased()
}

#[cfg(test)]
mod tests {
    use core::time::Duration;
    use std::collections::BTreeSet;

    use idgen_core::clock::{Clock, SystemClock};
    use idgen_lease::FileStore;
    use idgen_snowflake::Snowflake;

    use super::*;

    #[test]
    fn an_unused_fallback_keeps_renewing_its_window() {
        let folder = tempfile::tempdir().unwrap();
        let store = FileStore::new(folder.path());
        let mut unstarted = Unstarted::new(Scheme::of::<Snowflake>(), "orders", store).unwrap();
        unstarted.lease = unstarted.lease.rest_after(Duration::from_millis(1));
        let generator = unstarted.start().unwrap().generator;
        let mut ends = BTreeSet::new();
        while ends.len() < 3 {
            assert!(!generator.is_resting());
            ends.insert(generator.window_end());
            SystemClock.wait(Duration::from_millis(10));
        }
    }
}
