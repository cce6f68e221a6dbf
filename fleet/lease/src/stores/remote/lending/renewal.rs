//! Extends the windows of a loan, and takes it through a vote.
//!
//! A [`Loan`] is the borrower's copy of its record. A record's *mark* is the end of its last
//! window, and its *stamp* identifies its holder, or is 0. The *fence* is the time at which a voted
//! [change](crate::change) takes effect. The *cap* is the most node ids that the borrower's account
//! may have.

use std::sync::Arc;

use super::Lending;
use super::cache::NamespaceCache;
use super::loan::{Borrower, LendError, Loan};
use crate::Realm;
use crate::process::lock;
use crate::rules::configuration::Change;
use crate::rules::margins::before;
use crate::stores::remote::holding::{holder, with_holder};
use crate::stores::remote::{Client, Record, TRIES};

/// What a record says about a request whose write was refused.
enum Finding {
    /// The record is the borrower's, and the request has not changed it.
    Held(Record),
    /// An earlier copy of the request has written the record.
    Repeated(Record),
}

impl Lending {
    /// Answers a request with a loan. Usually that takes one write, and one reading of the fences.
    pub(super) fn renew(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
        loan: &Loan,
    ) -> Result<(NamespaceCache, Loan), LendError> {
        let block = loan.block();
        let stamp = with_holder(borrower.stamp(), loan.stamp);
        // Near a fence, the cache is read again, because an operator may have aborted the change.
        let mut cache = match self.caches.get(client, realm) {
            Some(cache) if !cache.is_near_fence() && cache.check_fleet(loan).is_ok() => cache,
            _ => self.caches.open(client, realm, Some(block))?.0,
        };
        cache.check_fleet(loan)?;
        if let Some(next) = realm_to_follow(&cache, loan)? {
            let followed = self.take(client, &next, borrower, &loan.windows)?;
            // If this fails, the old node id becomes free after its time to live.
            let _ = cache.release(loan);
            self.lists.forget(realm);
            return Ok(followed);
        }
        // After a long outage, the cap counts none of the borrowers, so each has to fit in again.
        let mut refusal = None;
        if cache.is_abandoned(loan.mark) {
            refusal = self.count_again(client, realm, borrower).err();
        }
        let mut held = loan.clone();
        for _ in 0..TRIES {
            if refusal.is_none()
                && cache.opened.granted.contains(block)
                && let Some(extended) = cache.extend(&held, stamp, 0)?
            {
                return Ok((cache, extended));
            }
            let (opened, nodes) = self.caches.open(client, realm, Some(block))?;
            cache = opened;
            let record = nodes.iter().find(|node| node.block() == block).map(|node| node.record);
            match examine(&cache, loan, stamp, record)? {
                Finding::Held(Record { stamp, mark, .. }) => held = Loan { stamp, mark, ..held },
                Finding::Repeated(Record { mark, .. }) => {
                    return Ok(self.caches.repeat(
                        &cache,
                        Loan { stamp, mark, ..held },
                        loan.mark,
                    )?);
                }
            }
            if !cache.opened.granted.contains(block) {
                cache.release(&held)?;
                return Err(LendError::Outdated);
            }
            // The refusal comes only now, because an earlier copy of this request may fill the cap.
            if let Some(refusal) = refusal {
                return Err(refusal);
            }
        }
        Err(client.namespaces.contended().into())
    }

    /// Counts the node id of an abandoned loan again. Fails if the account is at its cap.
    fn count_again(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
    ) -> Result<(), LendError> {
        let shared = self.lists.of(realm);
        let counted =
            self.with_record_list(&mut lock(&shared), client, realm, borrower, |cache, list| {
                list.check_cap(cache, borrower).map(|()| list.count_one(borrower))
            });
        counted.map(drop)
    }
}

/// The realm of the next configuration, if it is time for the borrower to take a node id there.
fn realm_to_follow(cache: &NamespaceCache, loan: &Loan) -> Result<Option<Realm>, LendError> {
    let Some(change @ Change { configuration: next, .. }) = cache.fences.end() else {
        return Ok(None);
    };
    let now = cache.now();
    let keeps_layout = next.ids.is_none();
    if now >= next.at {
        return Err(match keeps_layout {
            true => LendError::Outdated,
            false => LendError::Replaced(change.replaced().into()),
        });
    }
    let is_due =
        loan.mark >= next.fence(&cache.realm) && now >= before(next.at, cache.lead_to(next));
    Ok((keeps_layout && is_due).then(|| next.realm(&cache.realm)))
}

/// Compares a record with the loan. `stamp` is the one that this request writes.
fn examine(
    cache: &NamespaceCache,
    loan: &Loan,
    stamp: u64,
    record: Option<Record>,
) -> Result<Finding, LendError> {
    // The store has lost a window without noticing. Until the lender's own lease has recorded that
    // loss, other node ids are no safer than this one.
    let shown = record.map_or(0, |record| record.mark).max(cache.begins());
    if shown.max(cache.now_tick()) < loan.mark {
        return Err(LendError::NotYet("the store seems to have lost writes"));
    }
    let is_own = |it: &Record| holder(it.stamp) == holder(loan.stamp) && it.term == loan.term;
    let record = record.filter(is_own).ok_or(LendError::Outdated)?;
    // After a recorded loss, the record can show an earlier request of this borrower.
    let is_set_back = record.mark < loan.mark && loan.mark <= cache.begins();
    if record.stamp == stamp {
        Ok(Finding::Repeated(record))
    } else if (record.stamp, record.mark) == (loan.stamp, loan.mark) || is_set_back {
        Ok(Finding::Held(record))
    } else {
        Err(LendError::Outdated)
    }
}
