//! Wraps a store, so that the fleet sees every node id and window that the store grants.
//!
//! The wrapper announces each block of node ids as a *claim*, which it records in the member's
//! ledger. It prefers blocks that no other member announces. If an older member turns out to hold
//! the same block, the claim *gives way*, and the lease loses the block.
//!
//! **Invariant:** a window is in the ledger before the generator gets it, and a claim ends before
//! the store frees its block.

use core::cell::RefCell;
use core::fmt;
use core::time::Duration;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use idgen_core::Window;
use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::generation;
use idgen_lease::change::{Changes, Configuration};
use idgen_lease::choice::{Order, comes_last, database_nodes};
use idgen_lease::{Ask, Block, Event, Hold, NodeState, Realm, ReserveStore};
use idgen_lease::{Store, StoreError, Wanted};

use crate::claim::{Claim, first_name, overlap};
use crate::running::Running;

/// The pause between two checks while a lease waits for the fleet.
const POLL: Duration = Duration::from_millis(20);

/// A member that announces the node id that we have just taken is asked this often, and this far
/// apart. If it does not answer, it has crashed or is cut off, and the lease goes ahead.
const QUESTIONS: (u32, Duration) = (10, Duration::from_millis(100));

/// The most times that a lease that accepts any node id chooses one. After each choice it waits for
/// objections: another member may have just chosen the same one, or may know of a holder that is
/// down.
const CHOICES: u32 = 4;

/// The pause after a search that found nothing. The keeper thread would repeat it at once.
const RETRY: Duration = Duration::from_secs(1);

/// The most blocks that a search asks the store for. A store refuses those outside its range.
const MAX_TRIES: usize = 1_024;

/// The time that a keeper thread may be late for its next call.
const SLACK: Duration = Duration::from_secs(2);

/// The longest pause between two calls from a busy lease to its store. A lease learns only during
/// such a call that its claim has given way, and may duplicate the other member's ids until then.
const KEEP_PERIOD: Duration = Duration::from_millis(100);

/// Keeps a process in its fleet.
pub(crate) trait Membership: Send + Sync {
    /// The member of the calling process.
    fn here(&self) -> io::Result<&Arc<Running>>;
}

/// A store whose grants are announced to the fleet.
pub(crate) struct Witnessed {
    store: Arc<dyn Store>,
    membership: Arc<dyn Membership>,
    /// If the store is a reserve: the realm that its ids belong to.
    reserve_of: Option<Realm>,
}

/// A hold on a block, together with the claim that announces it.
struct WitnessedHold {
    // The fields are dropped in this order, so the claim ends before the store frees the block.
    ticket: Ticket,
    hold: Box<dyn Hold>,
}

/// Ends a claim when it is dropped.
struct Ticket {
    running: Arc<Running>,
    serial: u64,
    /// The fork generation of the process that made the claim.
    born: u64,
    _membership: Arc<dyn Membership>,
}

impl Witnessed {
    pub(crate) fn new(store: Arc<dyn Store>, membership: Arc<dyn Membership>) -> Self {
        Self { store, membership, reserve_of: None }
    }

    /// The claim that this block would be, for comparisons.
    fn draft(&self, realm: &Realm, block: Block) -> Claim {
        Claim::new(0, &self.owner(realm), block, 0)
    }

    /// Returns the realm (namespace and scheme) under which a block is announced.
    ///
    /// A reserve's block is announced under the realm that the reserve belongs to. If a vote has
    /// truncated the namespace's name, the original name is used, so that members can still
    /// recognise that their claims are about the same ids.
    fn owner(&self, realm: &Realm) -> Realm {
        let realm = self.reserve_of.unwrap_or(*realm);
        let name = realm.namespace();
        let scheme = realm.scheme().name;
        // A successor layout has the name of its namespace, also in a process that knows no vote.
        let first = match self.store.changes() {
            _ if Configuration::stem(scheme.as_str()) != scheme.as_str() => scheme,
            changes => changes.map_or(name, |changes| changes.known().first_namespace(name)),
        };
        if first_name(name.as_str()) == first_name(first.as_str()) {
            realm
        } else {
            realm.named(first)
        }
    }

    /// Takes the block that the store chooses. If another member announces that block, takes the
    /// next free one that no member announces. If there is none, falls back on the store's choice,
    /// because the member that announced it may have crashed.
    ///
    /// `is_again` is true if an earlier choice was contested.
    fn take_unannounced(
        &self,
        running: &Running,
        realm: &Realm,
        (bits, is_again): (u32, bool),
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let first = self.store.acquire(realm, Wanted::Any { bits }, events)?;
        let start = first.block();
        let draft = self.draft(realm, first.block());
        let (mut taken, is_barred) = running.with(|protocol, now| {
            let claims =
                protocol.peers.open_claims().filter(|(_, claim)| claim.shares_space(&draft));
            let taken: Vec<_> = claims.map(|(_, claim)| claim.nodes).collect();
            (taken, protocol.ledger.barred_by(&draft, now).is_some())
        });
        if !is_barred && !taken.iter().any(|&nodes| overlap(nodes, draft.nodes)) {
            return Ok(first);
        }

        drop(first);
        let held = self.store.nodes(realm)?.into_iter().filter_map(|node| node.holder);
        taken.extend(held.map(|block| (block.first(), block.last())));

        // The store may grant only a range of node ids, so begin the first search at its own
        // choice. Members with copies of the same state folder would all find the same next block,
        // so a repeated search begins at a random node id.
        let from =
            if is_again { running.with(|protocol, _| protocol.random()) } else { start.first() };
        let is_free = |block: &Block| {
            let draft = Claim { nodes: (block.first(), block.last()), ..draft.clone() };
            !taken.iter().any(|&nodes| overlap(nodes, draft.nodes))
                && running.with(|protocol, now| protocol.ledger.barred_by(&draft, now).is_none())
        };

        let usual = Order::new(realm, bits, from).filter(|&block| !comes_last(realm, block));
        let spare = if database_nodes(&realm.scheme().layout).is_some() { 0 } else { 2 };
        let greatest = Order::new(realm, bits, realm.last_node().saturating_sub(1))
            .take(spare)
            .filter(|&block| comes_last(realm, block));
        for block in usual.chain(greatest).filter(is_free).take(MAX_TRIES) {
            match self.store.acquire(realm, Wanted::This(block), events) {
                Err(StoreError::Held { .. } | StoreError::Fleet { .. }) => {}
                Err(StoreError::Damaged { .. }) => {}
                acquired => return acquired,
            }
        }

        self.store.acquire(realm, Wanted::Any { bits }, events)
    }

    /// Takes any block, and chooses again if another member turns out to announce it too.
    fn take_any(
        &self,
        running: &Arc<Running>,
        realm: &Realm,
        bits: u32,
        events: &dyn Fn(Event),
    ) -> Result<WitnessedHold, StoreError> {
        let mut choices = 0;
        loop {
            choices += 1;
            let hold = self.take_unannounced(running, realm, (bits, choices > 1), events)?;
            let draft = self.draft(realm, hold.block());
            let hold = self.claim(running, realm, hold).inspect_err(|_| SystemClock.wait(RETRY))?;
            if running.with(|protocol, _| protocol.peers.up().next().is_some()) {
                SystemClock.wait(QUESTIONS.1);
            }

            let is_contested = hold.ticket.yielded_to().is_some()
                || running.with(|protocol, _| !protocol.peers.holders(&draft).is_empty());
            if !is_contested || choices == CHOICES {
                return Ok(hold);
            }
        }
    }

    /// Announces a block.
    fn claim(
        &self,
        running: &Arc<Running>,
        realm: &Realm,
        hold: Box<dyn Hold>,
    ) -> Result<WitnessedHold, StoreError> {
        let block = hold.block();
        let owner = self.owner(realm);
        let first_window = self.store.longest_start() + SLACK;
        self.check_not_barred(running, realm, block)?;

        let serial = running.with(|protocol, now| {
            let serial = protocol.ledger.begin(owner, block, self.reserve_of.is_some(), now);
            protocol.ledger.confirm(serial, now.monotonic + first_window);
            if hold.was_taken_over() {
                let unaware =
                    first_window.max(hold.rest_period().unwrap_or_default() * 3 / 2 + SLACK);
                protocol.ledger.inherit(serial, hold.begins(), now.monotonic + unaware);
            }
            protocol.advance(now);
            serial
        });

        let born = generation();
        let _membership = Arc::clone(&self.membership);
        let ticket = Ticket { running: Arc::clone(running), serial, born, _membership };
        Ok(WitnessedHold { ticket, hold })
    }

    /// Asks the members that announce the block too. Fails if an older one answers that it holds it.
    fn ask_rivals(&self, realm: &Realm, hold: &WitnessedHold) -> Result<(), StoreError> {
        let running = &hold.ticket.running;
        let draft = self.draft(realm, hold.block());
        for _ in 0..QUESTIONS.0 {
            let has_rivals = running.with(|protocol, now| {
                let rivals = protocol.peers.holders(&draft);
                rivals.iter().for_each(|&rival| protocol.visit(rival, now));
                !rivals.is_empty()
            });
            if !has_rivals {
                break;
            }
            SystemClock.wait(QUESTIONS.1);
            self.check_not_barred(running, realm, hold.block())?;
        }
        Ok(())
    }

    /// Fails if we have given up this block to an older member that may still be using it.
    fn check_not_barred(
        &self,
        running: &Running,
        realm: &Realm,
        block: Block,
    ) -> Result<(), StoreError> {
        let draft = self.draft(realm, block);
        let Some(member) = running.with(|protocol, now| protocol.ledger.barred_by(&draft, now))
        else {
            return Ok(());
        };
        let what = block.to_string();
        let place = format!("the member {member} announces it");
        Err(StoreError::Held { what, namespace: realm.namespace(), process: None, place })
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Store for Witnessed {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let running = self.membership.here().map_err(|error| {
            StoreError::fleet("this forked process", format!("cannot join the gossip: {error}"))
        })?;
        while !running.with(|protocol, _| protocol.has_joined || protocol.has_left) {
            SystemClock.wait(POLL);
        }

        // Report only the block that the lease keeps.
        let acquired = RefCell::new(None);
        let others = |event| match event {
            Event::Acquired { .. } => *acquired.borrow_mut() = Some(event),
            _ => events(event),
        };
        let hold = match wanted {
            Wanted::Any { bits } => self.take_any(running, realm, bits, &others)?,
            Wanted::This(block) => {
                // Check before calling the store. A lease that has lost its fixed node id retries
                // many times per second, and each try would otherwise reach the store.
                self.check_not_barred(running, realm, block)?;
                self.claim(running, realm, self.store.acquire(realm, wanted, &others)?)?
            }
        };

        self.ask_rivals(realm, &hold)?;
        acquired.take().into_iter().for_each(events);
        Ok(Box::new(hold))
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.store.nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.store.longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.store.longest_start()
    }

    fn on_jump(&self) -> idgen_core::clock::OnJump {
        self.store.on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        let mut reserve = self.store.reserve(realm)?;
        let store = reserve.store;
        let membership = Arc::clone(&self.membership);
        reserve.store = Arc::new(Self { store, membership, reserve_of: Some(*realm) });
        Some(reserve)
    }

    fn changes(&self) -> Option<&dyn Changes> {
        self.store.changes()
    }
}

impl WitnessedHold {
    /// Calls the store, unless the claim has given way, and records the outcome. `window` finds the
    /// window in the result.
    fn call<T>(
        &mut self,
        call: impl FnOnce(&mut dyn Hold) -> Result<T, StoreError>,
        window: impl FnOnce(&T) -> Option<Window>,
    ) -> Result<T, StoreError> {
        let block = self.hold.block();
        let serial = self.ticket.serial;
        let lost = |member| StoreError::Lost {
            what: block.to_string(),
            why: format!("the older member {member} holds it too"),
        };
        if let Some(member) = self.ticket.yielded_to() {
            return Err(lost(member));
        }

        let began = SystemClock.monotonic();
        let result = call(&mut *self.hold);
        // After a successful call, a store keeps the block for three of the hold's rest periods.
        // Count on only half of that, plus the slack.
        let until = began + self.hold.rest_period().unwrap_or_default() * 3 / 2 + SLACK;
        let granted = result.as_ref().ok().and_then(window);

        let yielded_to = self.ticket.running.with(|protocol, _| {
            protocol.ledger.confirm(serial, if result.is_ok() { until } else { Duration::ZERO });
            granted.into_iter().for_each(|window| protocol.ledger.extend(serial, window));
            protocol.ledger.yielded_to(serial)
        });
        // If the claim gave way during the call, the window is not in the ledger.
        yielded_to.map_or(result, |member| Err(lost(member)))
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Hold for WitnessedHold {
    idgen_lease::forward_hold_queries!(hold);

    fn begins(&self) -> u64 {
        self.hold.begins()
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        self.call(|hold| hold.grant(ask), |&window| Some(window))
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        self.call(|hold| hold.keep(), |()| None)
    }

    fn keep_period(&self) -> Duration {
        self.hold.keep_period().min(KEEP_PERIOD)
    }

    fn keep_resting(&mut self) -> Result<(), StoreError> {
        self.call(|hold| hold.keep_resting(), |()| None)
    }

    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        self.ticket.end(reached);
        self.hold.release(reached)
    }
}

impl Ticket {
    fn yielded_to(&self) -> Option<SocketAddr> {
        self.running.with(|protocol, _| protocol.ledger.yielded_to(self.serial))
    }

    fn end(&self, reached: u64) {
        // In a forked child, the claim and the lock belong to the parent.
        if self.born == generation() {
            self.running.with(|protocol, now| {
                protocol.ledger.end(self.serial, reached);
                protocol.advance(now);
            });
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.end(u64::MAX);
    }
}

impl fmt::Debug for Witnessed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Witnessed").field(&self.store).finish()
    }
}

impl fmt::Debug for WitnessedHold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("WitnessedHold").field(&self.hold).finish()
    }
}
