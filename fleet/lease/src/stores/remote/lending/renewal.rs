//! Renews a node id that this server has lent to another process, the *borrower*.
//!
//! The borrower sends a [`Loan`]: its copy of the node id's record. A record's *mark* is the end of its
//! last window, and its *stamp* identifies its holder and the request that wrote it. A renewal has
//! three cases:
//!
//! - Usually, one write extends the window.
//! - Shortly before a voted [change](crate::change) takes effect, which is called its *fence*, the
//!   borrower gets a node id in the next namespace instead.
//! - A borrower that was silent for long no longer counts against its account's *cap* on node ids, and
//!   has to fit in again.

use std::sync::Arc;

use super::Lending;
use super::cache::NamespaceCache;
use super::loan::{Borrower, LendError, Loan};
use crate::Realm;
use crate::process::lock;
use crate::rules::margins::before;
use crate::stores::remote::holding::{holder_bits, with_holder_bits_of};
use crate::stores::remote::{Client, Record, TRIES};

/// What the store's record says about a renewal that has not been written.
enum Finding {
    /// The borrower still holds the node id. This is its loan, with the record's stamp and mark.
    Held(Loan),
    /// An earlier copy of the request has written the record. This is the answer to both.
    Answered(Loan),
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
        let mut cache = self.cache_for(client, realm, loan)?;
        cache.check_fleet(loan)?;

        if let Some(next) = realm_to_follow(&cache, loan)? {
            let followed = self.take(client, &next, borrower, &loan.windows)?;
            // If this fails, the old node id becomes free after its time to live.
            let _ = cache.release(loan);
            self.lists.forget(realm);
            return Ok(followed);
        }

        // The new stamp names the same holder, and this request.
        let stamp = with_holder_bits_of(borrower.stamp(), loan.stamp);

        // After a long outage, the cap counts none of the borrowers, so each has to fit in again.
        if cache.is_abandoned(loan.mark)
            && let Err(refusal) = self.readmit_under_cap(client, realm, borrower)
        {
            // This request may be a retry, whose first attempt succeeded and took the last place
            // below the cap. It then gets the same answer again, instead of the refusal.
            return match self.reread_record(&mut cache, loan, stamp)? {
                Finding::Answered(answer) => Ok((cache, answer)),
                Finding::Held(_) => Err(refusal),
            };
        }

        // Try the write first. If it is refused, the record shows why, and whether to try again.
        let mut held = loan.clone();
        for _ in 0..TRIES {
            if cache.opened.granted.contains(loan.block())
                && let Some(extended) = cache.extend(&held, stamp, 0)?
            {
                return Ok((cache, extended));
            }

            match self.reread_record(&mut cache, loan, stamp)? {
                Finding::Answered(answer) => return Ok((cache, answer)),
                Finding::Held(current) => held = current,
            }
        }
        Err(client.namespaces.contention_error().into())
    }

    /// Returns what this lender knows of the namespace.
    ///
    /// It reads the store again near a fence, because an operator may have aborted the change. It also
    /// does so before it would refuse the loan as another fleet's.
    fn cache_for(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        loan: &Loan,
    ) -> Result<NamespaceCache, LendError> {
        if let Some(cache) = self.caches.get(client, realm)
            && !cache.is_near_fence()
            && cache.check_fleet(loan).is_ok()
        {
            return Ok(cache);
        }

        let (cache, _records) = self.caches.open(client, realm, Some(loan.block()))?;
        Ok(cache)
    }

    /// Refreshes `cache`, and compares the node id's record with the loan. `stamp` is the one that this
    /// request writes. Fails if the borrower cannot keep the node id.
    fn reread_record(
        &self,
        cache: &mut NamespaceCache,
        loan: &Loan,
        stamp: u64,
    ) -> Result<Finding, LendError> {
        let block = loan.block();
        let (fresh, nodes) = self.caches.open(&cache.client, &cache.realm, Some(block))?;
        *cache = fresh;

        let found = nodes.iter().find(|node| node.block() == block).map(|node| node.record);
        let record = borrowers_record(cache, loan, found)?;
        let current = Loan { stamp: record.stamp, mark: record.mark, ..loan.clone() };

        let is_repeated_request = record.stamp == stamp;
        if is_repeated_request {
            let (fresh, answer) = self.caches.answer_repeated_request(cache, current, loan.mark)?;
            *cache = fresh;
            return Ok(Finding::Answered(answer));
        }

        // After a failover, the record may have gone back to an earlier renewal of this borrower.
        // That is harmless if the store has noticed, and grants nothing before the loan's mark. Any
        // other difference means that a later request has replaced the loan.
        let is_unchanged = record.stamp == loan.stamp && record.mark == loan.mark;
        let is_set_back = record.mark < loan.mark && loan.mark <= cache.first_safe_tick();
        if !is_unchanged && !is_set_back {
            return Err(LendError::Outdated);
        }

        // An operator may have taken the node id out of the store's range.
        if !cache.opened.granted.contains(block) {
            cache.release(&current)?;
            return Err(LendError::Outdated);
        }
        Ok(Finding::Held(current))
    }

    /// Counts the node id of an abandoned loan again. Fails if the account is at its cap.
    fn readmit_under_cap(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        borrower: &Borrower<'_>,
    ) -> Result<(), LendError> {
        let shared = self.lists.get_or_create(realm);
        self.with_record_list(&mut lock(&shared), client, realm, borrower, |cache, list| {
            list.check_cap(cache, borrower)?;
            list.count_one(borrower);
            Ok(())
        })?;
        Ok(())
    }
}

/// The realm of the next configuration, if it is time for the borrower to take a node id there.
fn realm_to_follow(cache: &NamespaceCache, loan: &Loan) -> Result<Option<Realm>, LendError> {
    let Some(change) = cache.fences.ending_change() else { return Ok(None) };
    let next = &change.configuration;
    let now = cache.now();

    // After the fence, the borrower has to start anew. It cannot do that with another layout.
    if now >= next.at {
        return Err(if next.keeps_id_format() {
            LendError::Outdated
        } else {
            LendError::Replaced(change.replaced_error().into())
        });
    }

    let reaches_fence = loan.mark >= next.fence_tick(&cache.realm);
    let is_fence_near = now >= before(next.at, cache.lead_before_fence(next));
    if next.keeps_id_format() && reaches_fence && is_fence_near {
        Ok(Some(next.realm(&cache.realm)))
    } else {
        Ok(None)
    }
}

/// Returns the record if it still names the borrower as its holder.
fn borrowers_record(
    cache: &NamespaceCache,
    loan: &Loan,
    record: Option<Record>,
) -> Result<Record, LendError> {
    // If the store would grant the loan's ticks again, it has lost a window without noticing. Until the
    // lender's own lease has recorded that loss, other node ids are no safer than this one.
    let recorded_mark = record.map_or(0, |record| record.mark);
    let next_grant = recorded_mark.max(cache.first_safe_tick()).max(cache.now_tick());
    if next_grant < loan.mark {
        return Err(LendError::NotYet("the store seems to have lost writes"));
    }

    let is_own = |record: &Record| {
        holder_bits(record.stamp) == holder_bits(loan.stamp) && record.term == loan.term
    };
    record.filter(is_own).ok_or(LendError::Outdated)
}
