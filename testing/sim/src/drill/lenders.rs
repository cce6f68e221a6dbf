//! The lender of a drill, and its borrowers. They use the first namespace, beside its direct holders.

use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_client::Lender;
use idgen_lease::remote::TicketKeys;
use idgen_lease::{Realm, Remedy, Store};
use idgen_store::{Following, Source};

use super::app::App;
use super::{BRIEF, Drill, Outcome, ensure, realm};
use crate::lender::{BALANCER, Network, REPLICAS, Replica, Wire};
use crate::lock::lock;

/// How many borrowers a fleet has that is not scaled down.
pub(super) const BORROWERS: usize = 3;

pub(super) struct Lenders {
    /// The borrowers come first, so that they can still release their node ids at the end.
    pub(super) borrowers: Vec<Borrowing>,
    network: Arc<Mutex<Network>>,
    /// The own lease of each replica.
    pub(super) leases: Vec<App>,
    /// The replicas that a rolling restart has yet to replace.
    outdated: Vec<usize>,
    /// The numbers of the secrets that a starting replica gets.
    pub(super) secrets: Vec<u64>,
}

/// A process that borrows.
pub(super) struct Borrowing {
    pub(super) app: App,
    pub(super) wire: Arc<Wire>,
    /// Until when this process may be without ids, beside the fleet's own excuses.
    pub(super) excused_until: Duration,
}

impl Lenders {
    pub(super) fn new(network: Network) -> Self {
        Self {
            borrowers: Vec::new(),
            network: Arc::new(network.into()),
            leases: Vec::new(),
            outdated: Vec::new(),
            secrets: vec![0],
        }
    }

    pub(super) fn network(&self) -> MutexGuard<'_, Network> {
        lock(&self.network)
    }

    pub(super) fn keys(&self) -> Outcome<TicketKeys> {
        let secrets: Vec<_> = self.secrets.iter().map(|it| format!("{it:032}")).collect();
        Ok(TicketKeys::new(secrets.iter().map(String::as_str)).ok_or("a secret is too short")?)
    }

    pub(super) fn apps(&mut self) -> impl Iterator<Item = &mut App> {
        self.leases.iter_mut().chain(self.borrowers.iter_mut().map(|it| &mut it.app))
    }

    /// Ends all borrowers and replicas.
    pub(super) fn stop(&mut self) {
        self.borrowers.clear();
        self.take_leases();
    }

    /// Takes the replicas out of the network, and returns their own leases.
    pub(super) fn take_leases(&mut self) -> Vec<App> {
        self.network().replicas.clear();
        self.outdated.clear();
        core::mem::take(&mut self.leases)
    }

    /// Whether a restart is under way, or a process that has no excuse of its own lacks ids.
    pub(super) fn is_unsettled(&self, now: Duration) -> bool {
        let borrowers = self.borrowers.iter().filter(|it| it.excused_until != Duration::MAX);
        let mut apps = self.leases.iter().chain(borrowers.map(|it| &it.app));
        !self.outdated.is_empty() || apps.any(|it| it.served < now || it.failure().is_some())
    }
}

impl Drop for Borrowing {
    fn drop(&mut self) {
        // A suspended keeper cannot give up its lock, so the process dies instead of closing.
        if self.wire.is_waiting() {
            self.app.network.kill();
            self.app.keeper.finish();
        }
    }
}

impl Drill {
    /// Begins a rolling restart of the replicas, and starts the borrowers that are missing.
    pub(super) fn deploy_lenders(&mut self) -> Outcome {
        if !self.lends {
            return Ok(());
        }
        if self.lenders.leases.is_empty() {
            (0..2).try_for_each(|number| self.start_replica(number))?;
        } else {
            self.lenders.outdated = vec![1, 0];
        }
        self.start_borrowers()
    }

    pub(super) fn start_borrowers(&mut self) -> Outcome {
        let is_wanted = self.has_borrowers && !self.lenders.leases.is_empty();
        while is_wanted && self.lenders.borrowers.len() < BORROWERS {
            self.start_borrower()?;
        }
        Ok(())
    }

    pub(super) fn start_replica(&mut self, number: usize) -> Outcome {
        let (network, file) = (self.network(), self.files[0]);
        let store = self.connect_over(&network, &self.address)?;
        let next = self.next.as_ref().map(|it| self.connect_over(&network, it)).transpose()?;
        let next = next.map(|it| Following::new(&Source::Server(store.clone()), it));
        let own: Arc<dyn Store> = match &next {
            Some(both) => Arc::new(both.clone()),
            None => Arc::new(store.clone()),
        };
        let named = file.map_or(realm(0), |both| Realm::of(*both.successor()));
        let replica = Replica::new(named, network.clone(), self.lenders.keys()?, &store, next);
        let lease = App::start((0, *realm(0).scheme(), file), own, network, self.clock());
        put(&mut self.lenders.network().replicas, number, replica);
        put(&mut self.lenders.leases, number, lease);
        Ok(())
    }

    pub(super) fn start_borrower(&mut self) -> Outcome<&mut Borrowing> {
        let (network, is_balanced) = (self.network(), self.chance(2));
        let wire = Arc::new(Wire::new(Arc::clone(&self.lenders.network), network.clone()));
        let address = if is_balanced { BALANCER } else { REPLICAS };
        let lender = Lender::simulated(address, Arc::clone(&wire) as _)?;
        let scheme = self.files[0].map_or(*realm(0).scheme(), |both| *both.successor());
        let app = App::start((0, scheme, None), Arc::new(lender), network, self.clock());
        let excused_until = self.true_time.now() + BRIEF;
        let borrowers = &mut self.lenders.borrowers;
        borrowers.push(Borrowing { app, wire, excused_until });
        Ok(borrowers.last_mut().ok_or("no borrower")?)
    }

    /// Gives the replicas and the borrowers their turn. A rolling restart replaces a replica only
    /// while the other is ready.
    pub(super) fn run_lenders(&mut self) -> Outcome {
        let now = self.true_time.now();
        if let Some(&number) = self.lenders.outdated.last()
            && (number == 0 || self.lenders.leases[0].ids().is_some())
        {
            self.lenders.outdated.pop();
            self.start_replica(number)?;
        }
        let must_restart = |it: &App| it.failure().is_some_and(|it| it.1 == Some(Remedy::Redeploy));
        if let Some(number) = self.lenders.leases.iter().position(must_restart) {
            self.log(format!("restarts the replica {number}, as its error says"));
            let served = self.lenders.leases[number].served;
            self.start_replica(number)?;
            self.lenders.leases[number].served = served;
        }
        let Lenders { network, leases, borrowers, .. } = &mut self.lenders;
        for (number, lease) in leases.iter_mut().enumerate() {
            lease.run(now);
            lock(network).replicas[number].is_ready = lease.ids().is_some();
        }
        lock(network).receive();
        borrowers.iter_mut().for_each(|it| it.app.run(now));
        Ok(())
    }

    /// Fails if a borrower has missed even one id without an excuse.
    pub(super) fn check_borrowers(&self) -> Outcome {
        let now = self.true_time.now();
        for (number, Borrowing { app, excused_until, .. }) in
            self.lenders.borrowers.iter().enumerate()
        {
            let is_excused = now <= (self.excused_until + BRIEF).max(*excused_until);
            ensure(app.served == now || is_excused, || {
                let (pause, (error, _)) = (now - app.served, app.failure().unwrap_or_default());
                format!("borrower {number} has had no id for {pause:?}: {error}")
            })?;
        }
        let limit = 2 * self.patience() + self.outage;
        let stopped = self.lenders.leases.iter().find(|it| now - it.served > limit);
        ensure(stopped.is_none(), || {
            format!("a replica has stopped: {:?}", stopped.and_then(App::failure))
        })
    }
}

/// Replaces an item, or adds it at the end.
fn put<T>(items: &mut Vec<T>, index: usize, item: T) {
    match items.get_mut(index) {
        Some(old) => *old = item,
        None => items.push(item),
    }
}
