//! This process's own claims, and their conflicts with the claims of other members.
//!
//! A claim states that a member holds a block of node ids. If two members hold the same node id,
//! the newer claim *gives way* (yields): it ends, and its lease loses the block.
//!
//! **Invariant:** a claim gives way only to the answer to a question that we sent after taking the
//! block. An older report may come from the block's previous holder in the same store, which has
//! crashed or left since. That is a normal handover, and not a conflict.
//!
//! **Invariant:** a claim that has ended gets no further window, so its ticks contain all its ids.

use core::time::Duration;
use std::collections::BTreeMap;
use std::net::SocketAddr;

use idgen_core::{UnixTime, Window};
use idgen_lease::{Block, Realm};

use crate::claim::{Claim, Standing};
use crate::clock::Now;
use crate::conflict::Conflict;
use crate::message::Identity;

/// A member keeps announcing this many claims that have ended. Another member may have had the
/// same node id on the other side of a partition.
const MAX_ENDED: usize = 8;

/// How many ended claims that never had a window are still announced. They generated no ids, so the
/// other members only need to learn that they have ended.
const MAX_UNUSED: usize = 2;

/// The most conflicts that a member remembers.
const MAX_CONFLICTS: usize = 256;

/// Ticks count as settled (see `Claim::settled`) this long after they have passed, in nanoseconds.
/// If the next holder in the same store has a clock that is behind, it can rightly begin that much
/// in the past.
const SETTLING: i128 = 1_000_000_000;

pub(crate) struct Ledger {
    member: u64,
    claims: BTreeMap<u64, Own>,
    last_serial: u64,
    conflicts: BTreeMap<ConflictKey, Record>,
    /// The number of conflicts ever found.
    pub(crate) found: u64,
    /// Conflicts that the operator has yet to be told of.
    pub(crate) news: Vec<News>,
    /// Whether a claim has begun or ended since the other members were last told.
    pub(crate) has_changed: bool,
}

pub(crate) struct News {
    pub(crate) conflict: Conflict,
    /// Whether this is the first news of the conflict in which ids may have repeated.
    pub(crate) is_collision: bool,
}

/// One of this process's claims, with the state that is not sent to other members.
struct Own {
    claim: Claim,
    realm: Realm,
    /// The monotonic time at which the store gave us the block, in microseconds.
    taken: u64,
    /// The store keeps the block for us at least until this monotonic time.
    confirmed: Duration,
    /// Set if the store took the block from a live holder.
    inherited: Option<Takeover>,
    /// Whether the lease has released the block. A claim that gives way ends earlier, while the
    /// lease still has the block.
    is_closed: bool,
    /// Set once the claim has given way. We must not take the block again until the older claim
    /// has ended.
    barred_by: Option<OlderClaim>,
}

/// What we know of the live holder from which the store took a block.
#[derive(Clone, Copy)]
struct Takeover {
    /// The tick at which that holder's ticks end, and ours begin.
    begins: u64,
    /// The monotonic time until which that holder may still announce the block.
    until: Duration,
}

/// The claim to which one of ours has given way.
#[derive(Clone, Copy)]
struct OlderClaim {
    holder: SocketAddr,
    /// The tick at which it ended, or `None` while it lasts.
    end: Option<u64>,
}

/// Identifies the two claims of a conflict. It sorts by our claim first, so a full ledger forgets
/// the conflicts of our oldest claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ConflictKey {
    our_serial: u64,
    their_member: u64,
    their_serial: u64,
}

struct Record {
    theirs: Claim,
    conflict: Conflict,
}

impl Ledger {
    pub(crate) const fn new(member: u64) -> Self {
        Self {
            member,
            claims: BTreeMap::new(),
            last_serial: 0,
            conflicts: BTreeMap::new(),
            found: 0,
            news: Vec::new(),
            has_changed: false,
        }
    }

    /// Begins a claim, and returns its serial number.
    pub(crate) fn begin(&mut self, realm: Realm, block: Block, is_reserve: bool, now: Now) -> u64 {
        // Drop the oldest closed claims. Those that never had a window have their own limit, so
        // that a series of failed starts cannot evict the claims that generated ids.
        for is_unused in [false, true] {
            let past = self.claims.values().rev().filter(|own| {
                own.is_closed && own.bar(now).is_none() && own.claim.ticks.is_empty() == is_unused
            });
            let kept = if is_unused { MAX_UNUSED } else { MAX_ENDED };
            for serial in past.skip(kept).map(|own| own.claim.serial).collect::<Vec<_>>() {
                self.claims.remove(&serial);
            }
        }

        self.last_serial += 1;
        let serial = self.last_serial;
        let claim = Claim { is_reserve, ..Claim::new(serial, &realm, block, now.wall_micros()) };
        let taken = now.monotonic_micros();
        let confirmed = Duration::ZERO;

        self.claims.insert(
            serial,
            Own {
                claim,
                realm,
                taken,
                confirmed,
                inherited: None,
                is_closed: false,
                barred_by: None,
            },
        );
        self.has_changed = true;
        serial
    }

    /// Records that the store keeps the block until the monotonic time `until`.
    pub(crate) fn confirm(&mut self, serial: u64, until: Duration) {
        self.claims.entry(serial).and_modify(|own| own.confirmed = until);
    }

    /// Records that the store took this block from a holder that is still running. That holder may
    /// keep announcing the block until the monotonic time `until`, which is not a conflict. So
    /// until then, our claim is announced as unconfirmed, and gives way only to a member that has
    /// ticks from `begins` on.
    pub(crate) fn inherit(&mut self, serial: u64, begins: u64, until: Duration) {
        self.claims
            .entry(serial)
            .and_modify(|own| own.inherited = Some(Takeover { begins, until }));
    }

    /// Adds a window to a claim, unless the claim has ended.
    pub(crate) fn extend(&mut self, serial: u64, window: Window) {
        let Some(claim) = self.open(serial) else { return };
        let start = if claim.ticks.is_empty() { window.start() } else { claim.ticks.start };
        claim.ticks = start..claim.ticks.end.max(window.end());
        self.update_conflicts(serial);
    }

    /// Ends a claim. No id has the tick `reached` or a later one.
    pub(crate) fn end(&mut self, serial: u64, reached: u64) {
        self.claims.entry(serial).and_modify(|own| own.is_closed = true);
        let Some(claim) = self.open(serial) else { return };
        claim.ticks.end = reached.clamp(claim.ticks.start, claim.ticks.end);
        claim.state = Standing::Ended;
        self.has_changed = true;
        self.update_conflicts(serial);
    }

    /// The older member, if this claim has given way to one.
    pub(crate) fn yielded_to(&self, serial: u64) -> Option<SocketAddr> {
        Some(self.claims.get(&serial)?.barred_by?.holder)
    }

    /// The older member to which we have lost one of these node ids, if it may still use it.
    pub(crate) fn barred_by(&self, wanted: &Claim, now: Now) -> Option<SocketAddr> {
        self.claims
            .values()
            .filter(|own| own.claim.shares_nodes(wanted))
            .find_map(|own| own.bar(now))
    }

    pub(crate) fn set_rates(&mut self, rates: &BTreeMap<String, u64>) {
        for Own { claim, .. } in self.claims.values_mut() {
            let is_used = !claim.has_ended() && !claim.is_reserve;
            claim.rate = if is_used { rates.get(&claim.namespace).copied() } else { None };
        }
    }

    /// The claims as the other members get them.
    pub(crate) fn announced(&self, now: Now) -> Vec<Claim> {
        self.claims.values().map(|own| own.announced(now)).collect()
    }

    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        self.conflicts.values().map(|record| record.conflict.clone()).collect()
    }

    /// Compares another member's claim with ours, gives way if necessary, and records any conflict.
    ///
    /// If the claim came in an answer, `asked` is the monotonic time at which we sent the question.
    /// Returns `true` if both members seem to hold a node id, but the report may be out of date.
    /// The caller must then ask that member directly.
    pub(crate) fn review(
        &mut self,
        member: Identity,
        theirs: &Claim,
        asked: Option<u64>,
        now: Now,
    ) -> bool {
        let mut must_ask = false;
        let mut duplicates = Vec::new();
        for own in self.claims.values_mut().filter(|own| own.claim.shares_nodes(theirs)) {
            let ours = own.announced(now);

            // After a takeover, the previous holder's ticks end where ours begin. A claim with
            // later ticks therefore belongs to some other holder.
            let is_rival = own.heir_from(now).is_some_and(|begins| theirs.ticks.end > begins);
            let both_hold = (ours.is_held() || is_rival && !ours.has_ended()) && theirs.is_held();
            let is_proven = both_hold && asked.is_some_and(|asked| asked > own.taken);
            must_ask |= both_hold && !is_proven;

            // Of two members that both hold the node id, the newer one gives way.
            if is_proven && Seniority::of(&ours, self.member) > Seniority::of(theirs, member.id) {
                own.claim.state = Standing::Ended;
                own.claim.yielded_to = Some((member.id, theirs.serial));
                own.barred_by = Some(OlderClaim { holder: member.address, end: None });
                self.has_changed = true;
            }

            // The claim that we gave way to has ended, so the block is usable after its last tick.
            if ours.yielded_to == Some((member.id, theirs.serial)) && theirs.has_ended() {
                own.barred_by =
                    Some(OlderClaim { holder: member.address, end: Some(theirs.ticks.end) });
            }

            let key = ConflictKey {
                our_serial: ours.serial,
                their_member: member.id,
                their_serial: theirs.serial,
            };
            if is_proven
                || ours.shares_ticks(theirs)
                || theirs.yielded_to == Some((self.member, ours.serial))
                || self.conflicts.contains_key(&key)
            {
                let conflict = Conflict::between(own.realm, &own.claim, theirs, member.address);
                duplicates.push((key, conflict));
            }
        }

        for (key, conflict) in duplicates {
            self.record(key, theirs.clone(), conflict);
            self.update_conflicts(key.our_serial);
        }
        must_ask
    }

    fn open(&mut self, serial: u64) -> Option<&mut Claim> {
        self.claims.get_mut(&serial).map(|own| &mut own.claim).filter(|claim| !claim.has_ended())
    }

    /// Computes the conflicts of one of our claims again.
    fn update_conflicts(&mut self, serial: u64) {
        let Some(own) = self.claims.get(&serial) else { return };
        let records = self.conflicts.iter().filter(|(key, _)| key.our_serial == serial);
        let updated = records.map(|(&key, Record { theirs, conflict })| {
            let conflict = Conflict::between(own.realm, &own.claim, theirs, conflict.other);
            (key, Record { theirs: theirs.clone(), conflict })
        });
        for (key, Record { theirs, conflict }) in updated.collect::<Vec<_>>() {
            self.record(key, theirs, conflict);
        }
    }

    /// Stores a conflict. It is news when it is found, when it gets a span, and when it is over.
    fn record(&mut self, key: ConflictKey, theirs: Claim, conflict: Conflict) {
        let before = self.conflicts.get(&key).map(|record| &record.conflict);
        let had_span = before.is_some_and(|before| before.span.is_some());
        let has_span = conflict.span.is_some();
        if had_span != has_span || before.is_none_or(|before| before.is_over != conflict.is_over) {
            let is_collision = has_span && !had_span;
            self.news.push(News { conflict: conflict.clone(), is_collision });
        }

        if before.is_none() {
            self.found += 1;
            if self.conflicts.len() == MAX_CONFLICTS {
                self.conflicts.pop_first();
            }
        }
        self.conflicts.insert(key, Record { theirs, conflict });
    }
}

impl Own {
    fn announced(&self, now: Now) -> Claim {
        let ticks = &self.claim.ticks;
        if self.claim.has_ended() {
            return Claim { settled: ticks.end, ..self.claim.clone() };
        }
        let has_window = self.realm.tick_at(now.wall).is_some_and(|tick| tick < ticks.end);
        let is_held =
            (has_window || now.monotonic < self.confirmed) && self.heir_from(now).is_none();
        let passed = self.realm.tick_at(UnixTime::from_nanos(now.wall.as_nanos() - SETTLING));
        Claim {
            settled: passed.unwrap_or(0).clamp(ticks.start, ticks.end),
            state: if is_held { Standing::Held } else { Standing::Unconfirmed },
            ..self.claim.clone()
        }
    }

    /// Returns the tick at which the previous holder's ticks end, for as long as that holder may
    /// still announce the block. See `Ledger::inherit`.
    fn heir_from(&self, now: Now) -> Option<u64> {
        let Takeover { begins, until } = self.inherited?;
        (now.monotonic < until).then_some(begins)
    }

    /// Returns the member that this claim gave way to, while we must not take the block again. That
    /// lasts until the member has announced the end of its claim, and our clock has reached that
    /// tick.
    fn bar(&self, now: Now) -> Option<SocketAddr> {
        let OlderClaim { holder, end } = self.barred_by?;
        (end.is_none() || self.realm.tick_at(now.wall) < end).then_some(holder)
    }
}

/// A sort key in which the older claim is less. A claim with a window is older than any
/// claim without one; then the start time decides, and then the member id. Both members use the
/// announced values, so they agree on the order even if their clocks differ.
#[derive(PartialEq, PartialOrd)]
struct Seniority {
    lacks_window: bool,
    since: i64,
    member: u64,
}

impl Seniority {
    fn of(claim: &Claim, member: u64) -> Self {
        Self { lacks_window: claim.ticks.is_empty(), since: claim.since, member }
    }
}
