//! Takes a node id for a borrower that has none in the namespace.
//!
//! A record's *stamp* identifies its holder, and its *mark* is the end of its last window. Here the
//! stamp is a hash of the request. So a repeated request finds the node id that it has taken.
//!
//! The lender keeps a [`RecordList`] of all records, so that it need not read them for each request.
//! The list may be outdated, so it only *suggests* a node id, and the store decides.

use std::sync::Arc;

use idgen_core::UnixTime;

use super::Lending;
use super::cache::NamespaceCache;
use super::list::RecordList;
use super::loan::{Borrower, LendError, LentWindow, Loan};
use crate::process::lock;
use crate::rules::configuration::Change;
use crate::rules::records::Records;
use crate::rules::twins;
use crate::stores::remote::choosing::BlockRequest;
use crate::stores::remote::client::OpenNamespace;
use crate::stores::remote::holding::holder_bits;
use crate::stores::remote::occupancy::{Taker, Wait};
use crate::stores::remote::{Acquisition, Client, Node, Record, TRIES};
use crate::{Block, Realm};

/// What the list says about a first request.
enum Suggestion {
    /// An earlier copy of the request may have taken this node id.
    Taken(Block),
    /// This write should take a free node id.
    Free(Acquisition),
}

/// A node id that a request, or an earlier copy of it, has taken.
struct Acquired {
    cache: NamespaceCache,
    block: Block,
    record: Record,
}

impl Lending {
    /// Takes a free node id, and grants its first window. `old_windows` are those of a borrower
    /// that follows a vote. Without any, the window must begin at once, because the answer replaces
    /// the windows that the borrower may still have.
    pub(super) fn take(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
        old_windows: &[LentWindow],
    ) -> Result<(NamespaceCache, Loan), LendError> {
        let must_begin_now = old_windows.is_empty();

        for _ in 0..TRIES {
            let acquired = self.acquire(client, realm, borrower, must_begin_now)?;
            let Some(Acquired { mut cache, block, record }) = acquired else { continue };
            let Record { stamp, mark, term, .. } = record;
            let loan = Loan {
                fleet: cache.fleet_id(),
                namespace: realm.namespace().to_string(),
                node: block.first(),
                stamp,
                mark,
                term,
                ballot: 0,
                windows: old_windows.into(),
            };

            // The range may have changed since an earlier copy of the request took the node id.
            if !cache.opened.granted.contains(block) {
                cache.release(&loan)?;
                continue;
            }

            // Taking a node id grants no window yet. So a mark past this holder's first tick means
            // that the request is a retry, whose first attempt got a window. Return that one again.
            let first_tick = first_tick_of_term(realm, term);
            let now = cache.now_tick();
            let was_already_granted = mark > first_tick;
            if was_already_granted {
                return Ok(self.caches.answer_repeated_request(
                    &cache,
                    loan,
                    first_tick.max(now),
                )?);
            }

            if let Some(twin) = realm.twin()
                && twins::is_open_in(&**client, &twin, block, cache.opened.now)?
            {
                cache.release(&loan)?;
                continue;
            }
            if let Some(loan) = cache.extend(&loan, stamp, now)? {
                return Ok((cache, loan));
            }
        }
        Err(client.namespaces.contention_error().into())
    }

    /// Makes one attempt to take a node id. Returns `None` if the list was wrong.
    fn acquire(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
        must_begin_now: bool,
    ) -> Result<Option<Acquired>, LendError> {
        let shared = self.lists.get_or_create(realm);
        let mut list = lock(&shared);
        let decide = |cache: &NamespaceCache, list: &mut RecordList| {
            choose_and_add_to_list(cache, list, borrower, must_begin_now)
        };
        let (cache, suggestion) =
            self.with_record_list(&mut list, client, realm, borrower, decide)?;

        let block = match suggestion {
            Suggestion::Taken(block) => block,
            Suggestion::Free(acquisition) => {
                let Acquisition { block, stamp, mark, term, .. } = acquisition;
                let server = client.server();
                let name = borrower.holder_name();
                if let Some(written) = server.acquire(realm.namespace(), acquisition, name)? {
                    let record = Record { stamp, mark, term, written };
                    return Ok(Some(Acquired { cache, block, record }));
                }
                block
            }
        };

        // The block seems to be taken. Its record shows whether an earlier copy of this request has it.
        let (cache, nodes) = self.caches.open(client, realm, Some(block))?;
        if let Some(node) = borrowers_record(&nodes, borrower)? {
            return Ok(Some(Acquired { cache, block: node.block(), record: node.record }));
        }
        if let Some(list) = list.as_mut() {
            list.undo_wrong_suggestion(borrower, block, nodes);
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
            && let Some(list) = list.as_mut()
            && list.may_suggest(&cache, borrower)
        {
            match decide(&cache, list) {
                Ok(decision) => return Ok((cache, decision)),
                Err(refusal) if list.may_refuse(&cache) => return Err(refusal),
                // The refusal may be outdated, so decide again below.
                Err(_) => {}
            }
        }

        let (cache, nodes) = self.caches.open(client, realm, None)?;
        let list = list.insert(RecordList::new(&cache, nodes));
        let decision = decide(&cache, list)?;
        Ok((cache, decision))
    }
}

/// The realm of the configuration that is in force. The lender's own lease has read the changes, so
/// this needs no request.
pub(super) fn realm_in_force(client: &Client, first: &Realm) -> Realm {
    let mut realm = *first;
    while let Some(change) =
        client.shared.known.change_ending(realm.namespace()).filter(Change::is_binding)
        && client.wall() >= change.configuration.at
    {
        realm = change.configuration.realm(&realm);
    }
    realm
}

/// The record that an earlier copy of this request has taken.
fn borrowers_record<'a>(
    nodes: &'a [Node],
    borrower: &Borrower<'_>,
) -> Result<Option<&'a Node>, LendError> {
    let stamp = borrower.stamp();
    let recorded = borrower.holder_name();
    let is_own = |node: &&Node| {
        holder_bits(node.record.stamp) == holder_bits(stamp) && node.holder == recorded
    };

    match nodes.iter().find(is_own) {
        // The borrower has had its answer, and has renewed since.
        Some(node) if node.record.stamp != stamp => Err(LendError::Outdated),
        found => Ok(found),
    }
}

/// The first tick that surely lies after the windows of all earlier holders.
///
/// The record does not say where its holder's ticks begin, but its *term* gives a bound. An acquisition
/// sets the term to at least the time of the mark that it found, in whole microseconds.
fn first_tick_of_term(realm: &Realm, term: u64) -> u64 {
    // The term was rounded down, so add a microsecond before converting it to nanoseconds.
    realm.tick_at(UnixTime::from_nanos((i128::from(term) + 1) * 1_000)).unwrap_or(u64::MAX)
}

/// Chooses a node id from the list, and prepares the write that takes it.
fn choose_and_add_to_list(
    cache: &NamespaceCache,
    list: &mut RecordList,
    borrower: &Borrower<'_>,
    must_begin_now: bool,
) -> Result<Suggestion, LendError> {
    if let Some(block) = list.taken_by(borrower) {
        return Ok(Suggestion::Taken(block));
    }
    list.check_cap(cache, borrower)?;

    let NamespaceCache { client, realm, .. } = cache;
    let opened = OpenNamespace { now: cache.now(), ..cache.opened.clone() };
    let now = cache.now_tick();
    if must_begin_now {
        check_windows_have_begun(cache, now)?;
    }

    // The search begins at a number from the request. So two replicas that get the same request choose
    // the same node id.
    let request = BlockRequest {
        taker: Taker::Borrower,
        bits: 0,
        lost_races: 0,
        // The lowest bit of a stamp is always set, so it is not random.
        random: borrower.stamp() >> 1,
    };
    let choose = |wait| client.choose_any(realm, &opened, &list.occupancy, request, wait);
    // Prefer any node id that needs no wait, even that of a holder that has only probably ended.
    let block = choose(Wait::Forbidden).or_else(|_none_free| choose(Wait::Allowed))?;

    let records = list.occupancy.overlapping(block).map(|node| (node.block(), node.record));
    let margins = &opened.margins;
    let incarnation = &opened.incarnation;
    let acquisition =
        Acquisition::new(realm, margins, incarnation, block, borrower.stamp(), records);
    if must_begin_now && acquisition.mark > now {
        return Err(LendError::NotYet("the windows of earlier holders have not ended"));
    }

    // Add the node id to the list at once, because the answer to the write can be lost.
    let Acquisition { stamp, mark, term, .. } = acquisition;
    let record = Record { stamp, mark, term, written: opened.now };
    list.add(
        borrower,
        Node { first: block.first(), bits: 0, record, holder: borrower.holder_name() },
    );
    Ok(Suggestion::Free(acquisition))
}

/// Fails if the namespace cannot grant the tick `now` to any node id.
fn check_windows_have_begun(cache: &NamespaceCache, now: u64) -> Result<(), LendError> {
    if cache.first_safe_tick() > now {
        return Err(LendError::NotYet("the store is new or may have lost writes"));
    }

    let has_namespace_ended = cache.fences.ticks_left(now).is_err();
    if cache.fences.begins() > now || has_namespace_ended {
        return Err(LendError::NotYet("a vote is taking effect"));
    }
    Ok(())
}
