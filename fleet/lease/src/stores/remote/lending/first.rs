//! Takes a node id for a borrower that has none in the namespace.
//!
//! A record's *stamp* identifies its holder, and its *mark* is the end of its last window. Here the
//! stamp is a hash of the request. So a repeated request finds the node id that it has taken.

use std::sync::Arc;

use idgen_core::UnixTime;

use super::Lending;
use super::cache::NamespaceCache;
use super::list::RecordList;
use super::loan::{Borrower, LendError, LentWindow, Loan};
use crate::process::lock;
use crate::rules::configuration::Change;
use crate::rules::records::Records;
use crate::stores::remote::client::OpenNamespace;
use crate::stores::remote::holding::holder;
use crate::stores::remote::occupancy::Taker;
use crate::stores::remote::{Acquisition, Client, Node, Record, TRIES};
use crate::{Block, Realm};

/// What the list says about a first request.
enum Suggestion {
    /// An earlier copy of the request may have taken this node id.
    Taken(Block),
    Free(Acquisition),
}

impl Lending {
    /// Takes a free node id, and grants its first window. `earlier` are the windows of a borrower that
    /// follows a vote. Without any, the window must begin at once, because the answer replaces the
    /// windows that the borrower may still have.
    pub(super) fn take(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
        earlier: &[LentWindow],
    ) -> Result<(NamespaceCache, Loan), LendError> {
        for _ in 0..TRIES {
            let Some((mut cache, block, Record { stamp, mark, term, .. })) =
                self.acquire(client, realm, borrower, earlier.is_empty())?
            else {
                continue;
            };
            let loan = Loan {
                fleet: cache.fleet(),
                namespace: realm.namespace().to_string(),
                node: block.first(),
                stamp,
                mark,
                term,
                ballot: 0,
                windows: earlier.into(),
            };
            // The range may have changed since an earlier copy of the request took the node id.
            if !cache.opened.granted.contains(block) {
                cache.release(&loan)?;
                continue;
            }
            let owned = first_owned(realm, term);
            let now = cache.now_tick();
            if mark > owned {
                return Ok(self.caches.repeat(&cache, loan, owned.max(now))?);
            }
            if let Some(loan) = cache.extend(&loan, stamp, now)? {
                return Ok((cache, loan));
            }
        }
        Err(client.namespaces.contended().into())
    }

    /// Returns the record that this request, or an earlier copy of it, has taken. Returns `None` if
    /// the list was wrong.
    fn acquire(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
        must_begin_now: bool,
    ) -> Result<Option<(NamespaceCache, Block, Record)>, LendError> {
        let shared = self.lists.of(realm);
        let mut list = lock(&shared);
        let decide = |cache: &NamespaceCache, list: &mut RecordList| {
            suggest(cache, list, borrower, must_begin_now)
        };
        let (cache, suggestion) =
            self.with_record_list(&mut list, client, realm, borrower, decide)?;
        let block = match suggestion {
            Suggestion::Taken(block) => block,
            Suggestion::Free(acquisition) => {
                let Acquisition { block, stamp, mark, term, .. } = acquisition;
                let server = client.server();
                let name = borrower.recorded();
                if let Some(written) = server.acquire(realm.namespace(), acquisition, name)? {
                    return Ok(Some((cache, block, Record { stamp, mark, term, written })));
                }
                block
            }
        };
        let (cache, nodes) = self.caches.open(client, realm, Some(block))?;
        if let Some(node) = own(&nodes, borrower)? {
            return Ok(Some((cache, node.block(), node.record)));
        }
        if let Some(list) = list.as_mut() {
            list.correct(borrower, block, nodes);
        }
        Ok(None)
    }

    /// Lets `decide` use the list of a namespace. Reads all records again if the list is too old for
    /// that decision.
    pub(super) fn with_record_list<T>(
        &self,
        list: &mut Option<RecordList>,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
        decide: impl Fn(&NamespaceCache, &mut RecordList) -> Result<T, LendError>,
    ) -> Result<(NamespaceCache, T), LendError> {
        if let Some(cache) = self.caches.get(client, realm)
            && let Some(list) = list.as_mut().filter(|list| list.may_suggest(&cache, borrower))
        {
            let decided = decide(&cache, list);
            if decided.is_ok() || list.may_refuse(&cache) {
                return decided.map(|decided| (cache, decided));
            }
        }
        let (cache, nodes) = self.caches.open(client, realm, None)?;
        decide(&cache, list.insert(RecordList::new(&cache, nodes))).map(|decided| (cache, decided))
    }
}

/// The realm of the configuration that is in force. The lender's own lease has read the changes, so
/// this needs no request.
pub(super) fn present(client: &Client, first: &Realm) -> Realm {
    let mut realm = *first;
    while let Some(change) = client.shared.known.next(realm.namespace()).filter(Change::is_binding)
        && client.wall() >= change.configuration.at
    {
        realm = change.configuration.realm(&realm);
    }
    realm
}

/// The record that an earlier copy of this request has taken.
fn own<'a>(nodes: &'a [Node], borrower: &Borrower<'_>) -> Result<Option<&'a Node>, LendError> {
    let stamp = borrower.stamp();
    let recorded = borrower.recorded();
    match nodes.iter().find(|it| holder(it.record.stamp) == holder(stamp) && it.holder == recorded)
    {
        // The borrower has had its answer, and has renewed since.
        Some(node) if node.record.stamp != stamp => Err(LendError::Outdated),
        found => Ok(found),
    }
}

/// The first tick that surely lies after the windows of all earlier holders. An acquisition makes the
/// term at least the time of the mark that it found, in whole microseconds.
fn first_owned(realm: &Realm, term: u64) -> u64 {
    realm.tick_at(UnixTime::from_nanos((i128::from(term) + 1) * 1_000)).unwrap_or(u64::MAX)
}

/// Adds a suggested node id to the list at once, because the answer to its write can be lost.
fn suggest(
    cache: &NamespaceCache,
    list: &mut RecordList,
    borrower: &Borrower<'_>,
    must_begin_now: bool,
) -> Result<Suggestion, LendError> {
    if let Some(block) = list.taken_by(borrower) {
        return Ok(Suggestion::Taken(block));
    }
    list.check_cap(cache, borrower)?;
    let NamespaceCache { client, realm, fences, .. } = cache;
    let opened = OpenNamespace { now: cache.now(), ..cache.opened.clone() };
    let now = cache.now_tick();
    let check = |is_later, why| match is_later && must_begin_now {
        true => Err(LendError::NotYet(why)),
        false => Ok(()),
    };
    check(cache.begins() > now, "the store is new or may have lost writes")?;
    check(fences.begins() > now || fences.ticks_left(now).is_err(), "a vote is taking effect")?;
    // Two replicas that get the same request then choose the same node id.
    let random = borrower.stamp() >> 1;
    let records = (&list.occupancy, Taker::Borrower);
    let choose = |waits| client.choose_any(realm, &opened, records, (0, 0), random, waits);
    // The node id of a holder that has probably ended is better than a refusal.
    let block = choose(false).or_else(|_| choose(true))?;
    let records = list.occupancy.overlapping(block).map(|node| (node.block(), node.record));
    let margins = &opened.margins;
    let incarnation = &opened.incarnation;
    let acquisition =
        Acquisition::new(realm, margins, incarnation, block, borrower.stamp(), records);
    check(acquisition.mark > now, "the windows of earlier holders have not ended")?;
    let Acquisition { stamp, mark, term, .. } = acquisition;
    let record = Record { stamp, mark, term, written: opened.now };
    list.add(borrower, Node { first: block.first(), bits: 0, record, holder: borrower.recorded() });
    Ok(Suggestion::Free(acquisition))
}
