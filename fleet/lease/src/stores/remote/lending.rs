//! Holds node ids on behalf of other processes, which are called borrowers.
//!
//! A borrower keeps its own state, a [`Loan`], and sends it with each request. So any process that
//! uses the store can answer the next request. Its writes are those of every other holder: see
//! [the parent module](super). `fleet/client/PROTOCOL.md` has the borrower's side.
//!
//! A request may arrive twice, and two clones of a borrower may send the same loan. To tell these
//! cases apart, each write puts a digest of its request into the record's stamp. Only a request with
//! that digest gets the window again.
//!
//! Borrowers belong to an *account*, whose *cap* is the most node ids that they may have together. A
//! *fence* is the time at which a voted [change](crate::change) takes effect.
//!
//! **Invariant:** a borrower cannot stop the fleet. Its release gives back no ticks, its loan never
//! counts as proof that the store has lost writes, and its cap limits its node ids.

mod answer;
mod cache;
mod connections;
mod first;
mod list;
mod loan;
mod renewal;
#[cfg(feature = "tickets")]
mod ticket;

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::Ordering;

pub use self::answer::Lent;
pub use self::loan::{Borrower, LendError, LentWindow, Loan, Usage};
#[cfg(feature = "tickets")]
pub use self::ticket::{TicketKeys, TicketScope};

use self::cache::{Caches, NamespaceCache};
use self::connections::Connections;
use self::list::{RECENT, RecordList, RecordLists};
use super::{Client, Server};
use crate::process::lock;
use crate::rules::configuration::Stage;
use crate::rules::margins::before;
use crate::stores::notes;
use crate::{Realm, Store};

/// The limits of [`Lent::again`]. The longest pause leaves time for retries before a node id counts
/// as free, and for a ballot before a vote ends.
const MIN_RENEWAL_PAUSE: Duration = Duration::from_millis(100);
const MAX_RENEWAL_PAUSE: Duration = Duration::from_secs(15);

/// Lends the usual node ids of a store, one to each borrower.
///
/// The process must also hold a lease of its own in each namespace, because only a holder notices
/// that the store has silently lost writes.
#[derive(Debug)]
pub struct Lending {
    connections: Connections,
    caches: Caches,
    lists: RecordLists,
}

impl Lending {
    /// Lends through `client`. While that is busy, it also uses the `spare` connections to the same
    /// server. Sends nothing yet.
    ///
    /// The node ids that `client` takes from now on are marked as a lender's own. No lender lends
    /// those while this one restarts.
    pub fn new(client: &Client, spare: impl IntoIterator<Item = Arc<dyn Server>>) -> Self {
        client.shared.is_lender.store(true, Ordering::Relaxed);

        let mut clients = vec![Arc::new(client.clone())];
        clients.extend(spare.into_iter().map(|server| Arc::new(client.with_connection(server))));
        let connections = Connections::new(clients);
        Self { connections, caches: Caches::default(), lists: RecordLists::default() }
    }

    /// Extends the windows of `loan`, or without one takes a free node id. The namespace may be one
    /// that has replaced `realm` by a vote. The caller must have checked that the loan is genuine.
    ///
    /// # Errors
    /// If the loan is outdated, no node id is available, or the store fails.
    pub fn lend(
        &self,
        realm: &Realm,
        borrower: &Borrower<'_>,
        loan: Option<&Loan>,
    ) -> Result<Lent, LendError> {
        if realm.scheme().timebase.is_none() {
            return Err(LendError::NoTime);
        }

        let (cache, mut loan) = self.connections.run(|client| {
            let (cache, mut loan) = match loan {
                Some(loan) => {
                    self.renew(client, &realm_of(client, realm, loan)?, borrower, loan)?
                }
                None => self.take(client, &first::realm_in_force(client, realm), borrower, &[])?,
            };
            cache.vote(&mut loan);
            Ok((cache, loan))
        })?;

        loan.forget_before(cache.now_tick());
        let scheme = *cache.realm.scheme();
        let now = cache.now();
        let window = cache.window();
        let again = pause_until_renewal(&cache, &loan);
        self.caches.put(cache);
        Ok(Lent { loan, scheme, now, window, again })
    }

    /// Frees the node id of a loan. The next holder begins after the loan's windows.
    ///
    /// # Errors
    /// If the loan is outdated, or the store fails.
    pub fn release(&self, realm: &Realm, loan: &Loan) -> Result<(), LendError> {
        self.connections.run(|client| {
            let realm = realm_of(client, realm, loan)?;
            let (mut cache, _) = self.caches.open(client, &realm, Some(loan.block()))?;
            cache.check_fleet(loan)?;
            let is_released = cache.release(loan)?;
            if is_released { Ok(()) } else { Err(LendError::Outdated) }
        })
    }

    /// How many node ids an account has in the configuration that is in force. `cap` is that of
    /// its [borrowers](Borrower::cap). The figure can be a second old.
    ///
    /// # Errors
    /// If the store fails.
    pub fn usage(
        &self,
        realm: &Realm,
        account: &str,
        cap: Option<u64>,
    ) -> Result<Usage, LendError> {
        let client = self.connections.first();
        let realm = first::realm_in_force(client, realm);
        // Only the account and the cap matter for the count.
        let borrower = Borrower { holder: "", account, cap, digest: 0 };

        let shared = self.lists.get_or_create(&realm);
        let mut list = lock(&shared);
        if let Some(cache) = self.caches.get(client, &realm)
            && let Some(list) = list.as_ref()
            && list.age(&cache) < RECENT
        {
            return Ok(list.usage(&cache, &borrower));
        }

        let (cache, nodes) = self.caches.open(client, &realm, None)?;
        Ok(list.insert(RecordList::new(&cache, nodes)).usage(&cache, &borrower))
    }

    /// If the store's clock has jumped, and the lender goes on with the earlier time: the seconds by
    /// which that clock is ahead, or behind if negative. The call sends no request.
    #[must_use]
    pub fn clock_jump(&self) -> Option<f64> {
        self.connections.first().memory().time?.jump()
    }

    /// The longest window of the configuration that is in force, as far as this process knows. The
    /// call sends no request.
    #[must_use]
    pub fn window(&self, realm: &Realm) -> Duration {
        let client = self.connections.first();
        match self.caches.get(client, &first::realm_in_force(client, realm)) {
            Some(cache) => cache.window(),
            None => client.longest_window(),
        }
    }
}

/// The realm of a loan: `first`, or one that has followed it.
fn realm_of(client: &Client, first: &Realm, loan: &Loan) -> Result<Realm, LendError> {
    let mut realm = *first;
    while realm.namespace().as_str() != loan.namespace {
        // Any stage but the final one may have changed, so it is read from the store.
        let known = client.shared.known.change_ending(realm.namespace());
        let change = match known.filter(|change| change.stage == Stage::Final) {
            Some(change) => change,
            None => notes::sync_change(client, realm.namespace())?.ok_or(LendError::Outdated)?,
        };
        realm = change.configuration.realm(&realm);
    }
    Ok(realm)
}

/// The pause until half of the window is left, or until the borrower has to attend to a fence.
fn pause_until_renewal(cache: &NamespaceCache, loan: &Loan) -> Duration {
    let end = cache.time_of(loan.mark.max(cache.first_safe_tick()));
    let due = match cache.fences.ending_change().map(|change| &change.configuration) {
        // The window reaches the fence. The borrower must come back shortly before that, during the
        // *lead*, to get a node id in the next namespace. `jitter` is below 256.
        Some(next) if end >= next.at && next.keeps_id_format() => {
            // Spread the borrowers over the first half of the lead, so that the last one has time left
            // for a retry.
            let half_lead = cache.lead_before_fence(next) / 2;
            before(next.at, half_lead + half_lead * loan.jitter() / 256)
        }
        // The borrower cannot follow to a new layout, and learns that at the fence.
        Some(next) if end >= next.at => next.at,
        _ => before(end, cache.window() / 2),
    };

    // A time in the past counts as now.
    let left = u64::try_from(due.as_nanos() - cache.now().as_nanos()).unwrap_or(0);
    Duration::from_nanos(left).clamp(MIN_RENEWAL_PAUSE, MAX_RENEWAL_PAUSE)
}
