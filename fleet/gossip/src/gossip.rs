//! `Gossip`: the handle for this process's membership in a fleet.

use core::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use idgen_fork::generation;
use idgen_lease::{PerProcess, Store};

use crate::running::Running;
use crate::settings::Settings;
use crate::status::Status;
use crate::store::{Membership, Witnessed};

/// This process as a member of a fleet. Clones share the membership. It ends when the last clone
/// and the last lease on one of its [stores](Self::store) are dropped.
///
/// A forked child becomes a member of its own when it first needs one, on a free port and without
/// metrics.
#[derive(Clone)]
pub struct Gossip(Arc<Members>);

struct Members {
    own: PerProcess<Joined>,
    for_children: Settings,
}

/// Leaves the fleet when it is dropped.
struct Joined(Arc<Running>);

impl Settings {
    /// Opens the port and starts a thread. The call looks up the names of the seeds, but waits for
    /// no member.
    ///
    /// # Errors
    /// [`InvalidInput`](io::ErrorKind::InvalidInput) if a setting is wrong, such as a missing secret.
    /// Another kind if the port is in use.
    pub fn join(self) -> io::Result<Gossip> {
        let running = Running::start(self.completed()?)?;
        if let Some(metrics) = &running.settings.metrics {
            let weak = Arc::downgrade(&running);
            let born = generation();
            metrics.watch_gossip(move || {
                let running = weak.upgrade()?;
                // In a forked child, this member belongs to the parent.
                (born == generation()).then(|| running.status().totals)
            });
        }

        let mut for_children = running.settings.clone().seeds([running.address]);
        for_children.listen.set_port(0);
        for_children.advertise = Some(SocketAddr::new(running.address.ip(), 0));
        // A thread of the parent may have held a lock of the metrics during the fork.
        for_children.metrics = None;
        Ok(Gossip(Arc::new(Members { own: PerProcess::of(Joined(running)), for_children })))
    }
}

impl Gossip {
    /// Wraps a store so that the fleet monitors it. Pass the result to a
    /// [`Lease`](idgen_lease::Lease).
    ///
    /// - The member announces each node id and window that the lease gets.
    /// - A lease that accepts any node id gets one that no member announces. For that, the first
    ///   lease waits until the member has joined: usually 0.5 s, 2 s if no seed answers, 5 s at most.
    /// - If an older member holds the same node id, the lease loses it. The lease then takes another
    ///   one, or stops if its node id is fixed.
    #[must_use]
    pub fn store(&self, store: impl Store + 'static) -> Arc<dyn Store> {
        Arc::new(Witnessed::new(Arc::new(store), Arc::clone(&self.0) as _))
    }

    /// The address at which the other members reach this one. `None` in a forked child that cannot
    /// open a port.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.0.here().ok().map(|running| running.address)
    }

    /// A copy of what the member knows. The call sends nothing and waits for no member. The status
    /// is empty in a forked child that cannot open a port.
    #[must_use]
    pub fn status(&self) -> Status {
        self.0.here().map(|running| running.status()).unwrap_or_default()
    }

    /// Writes a line to the member's [log](Settings::log).
    pub fn log(&self, line: &str) {
        (self.0.for_children.log)(line);
    }

    /// Leaves the fleet now. Close the generators first: after this call, no member learns of
    /// their node ids.
    pub fn leave(&self) {
        if let Ok(running) = self.0.here() {
            running.with(|protocol, now| protocol.leave(now));
        }
    }
}

impl Membership for Members {
    fn here(&self) -> io::Result<&Arc<Running>> {
        let joined = self.own.try_here(|| Running::start(self.for_children.clone()).map(Joined));
        joined.map(|joined| &joined.0)
    }
}

impl Drop for Joined {
    fn drop(&mut self) {
        self.0.with(|protocol, now| protocol.leave(now));
    }
}

impl fmt::Debug for Gossip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gossip").finish_non_exhaustive()
    }
}
