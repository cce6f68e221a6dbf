//! Takes, lists and frees blocks of node ids on a server.
//!
//! A client reads the records, chooses a block, and sends a conditional write. If another client was
//! faster, it has *lost a race*, and chooses again. In a large namespace it first *probes*: it reads a
//! few records instead of all. The *reserve* is a part of the node ids with long windows for outages.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::UnixTime;

use super::choosing::{BlockRequest, should_probe};
use super::client::{Client, OpenNamespace};
use super::namespaces::{CLOCKS_AGREE_WITHIN, TRIES};
use super::occupancy::{Taker, Wait};
use super::remote_hold::RemoteHold;
use super::{Acquisition, Holding, Margins, Node, Record, Update};
use crate::rules::configuration::Changes;
use crate::rules::records::flag;
use crate::stores::fences::{StoreKind, acquire_fenced};
use crate::stores::host::Holder;
use crate::stores::notes::learn_origin;
use crate::{
    Block, Event, Hold, NodeState, Realm, Remedy, ReserveStore, Store, StoreError, Wanted,
};

/// How long to keep trying to take a node id. The limit is generous, because a thousand clients may
/// start at once and queue up behind each other.
const TAKE_WITHIN: Duration = Duration::from_secs(30);

/// The same for a block of the reserve. The keeper thread renews no window meanwhile, so it gives up
/// early, and tries again later.
const TAKE_RESERVE_WITHIN: Duration = Duration::from_secs(3);

/// Each lost race doubles the range of the next choice, so this many cover any layout.
const MOST_KEPT_RACES: u32 = 64;

/// The most attempts to take a node id or to free one.
const ATTEMPTS: u32 = 10_000;

/// The time between two checks of a move that is under way.
pub(crate) const MOVE_POLL_PERIOD: Duration = Duration::from_millis(200);

/// How many checks a starting lease spends on such a move: about ten seconds.
pub(crate) const MOVE_POLLS_AT_START: u32 = 50;

/// The state of a search for a block, across its attempts.
struct Search {
    wanted: Wanted,
    /// How many earlier attempts other clients have won.
    lost_races: u32,
    /// Whether the search still probes. Otherwise it has read all the records that it needs.
    is_probing: bool,
}

impl Client {
    /// Frees a block of node ids, and returns whether a process held it. This is safe even if that
    /// process is still running: it moves to another block, and no id is issued twice.
    ///
    /// # Errors
    /// As for [`admit`](Self::admit). Also if a process holds node ids of the block as part of
    /// another block, or if the namespace belongs to another scheme.
    pub fn release(&self, realm: &Realm, block: Block) -> Result<bool, StoreError> {
        // `open` below would create a missing namespace.
        if self.read(realm, Some(block))?.reading.namespace.is_none() {
            return Ok(false);
        }

        for _ in 0..TRIES {
            let opened = self.open(realm, Some(block))?;
            let held_record = opened.node(block).map(|node| node.record).filter(Record::has_holder);
            let Some(Record { stamp, mark, .. }) = held_record else {
                return match self.live_holder(&opened, block) {
                    Some(other) => Err(self.held_as_other_block(realm, other)),
                    None => Ok(false),
                };
            };

            // The stamp 0 removes the holder. The mark stays, because that holder may still be
            // using its window.
            let update = Update {
                incarnation: opened.incarnation.token,
                block,
                read: (stamp, mark),
                write: (0, mark),
                not_before: UnixTime::EPOCH,
            };
            // The update is refused if the holder has renewed its window since the record was read.
            if self.server().update(realm.namespace(), update)?.is_some() {
                return Ok(true);
            }
        }
        Err(self
            .namespaces
            .server_error("release a node id", "its holder keeps renewing; try again"))
    }

    /// The error for a release of node ids that are held as part of the block `held`.
    fn held_as_other_block(&self, realm: &Realm, held: &Node) -> StoreError {
        let Node { holder, first, .. } = held;
        let last = held.last();
        let arguments = realm.release_arguments(held.block(), &flag(self));

        let why = format!(
            "{holder} holds the node ids {first}..={last} as one block; release exactly that \
             block: `idgen node release {arguments} --yes`"
        );
        self.namespaces.server_error("release a node id", why)
    }

    /// Takes the block that this process held before the fleet moved here: see `Records::resume`.
    pub(super) fn retake_after_move(
        &self,
        realm: &Realm,
        block: Block,
    ) -> Result<Option<Box<dyn Hold>>, StoreError> {
        // The node ids and the margins depend on the configuration.
        learn_origin(self, realm.namespace())?;
        let this_process = Holder::this_process();

        for _ in 0..TRIES {
            let opened = self.open(realm, Some(block))?;
            let holder = self.live_holder(&opened, block).map(|node| Holder::parse(&node.holder));

            // The move has copied the holders, so the record may name this very process.
            let is_taken = holder.is_some_and(|holder| holder != this_process);
            if is_taken || !opened.granted.contains(block) {
                return Ok(None);
            }

            if let Some(hold) = self.try_take(realm, &opened, block)? {
                let namespace = realm.namespace();

                // Wrap the hold, so that its windows end where a voted change takes effect.
                let fenced =
                    acquire_fenced(self.clone(), realm, namespace, StoreKind::Server, || Ok(hold))?;
                return Ok(Some(fenced));
            }
        }
        Err(self.namespaces.contention_error())
    }

    fn take_wanted(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let clock = self.server().clock();
        let begun = clock.monotonic();

        // A later search for the reserve goes on in the wider range that the last one has reached.
        let is_for_reserve = self.is_for_reserve();
        let limit = if is_for_reserve { TAKE_RESERVE_WITHIN } else { TAKE_WITHIN };
        let lost_races = if is_for_reserve { self.memory().lost_reserve_races } else { 0 };

        let mut search = Search { wanted, lost_races, is_probing: should_probe(realm, wanted) };
        let block_to_read = match wanted {
            Wanted::This(block) => Some(block),
            Wanted::Any { .. } if search.is_probing => {
                Some(self.guess_first_probe(realm).unwrap_or(Block::FIRST))
            }
            Wanted::Any { .. } => None, // all records
        };
        let mut opened = self.open_after_move(realm, block_to_read)?;
        self.admit_start()?;

        while search.lost_races < ATTEMPTS {
            self.announce_wait(realm, &opened, events)?;

            let block = self.choose(realm, &mut opened, &mut search)?;
            if let Some(hold) = self.try_take(realm, &opened, block)? {
                self.keep_lost_races(0);
                events(Event::Acquired { block, term: hold.term() });
                return Ok(hold);
            }

            search.lost_races += 1;
            self.keep_lost_races(search.lost_races);
            if clock.monotonic().saturating_sub(begun) > limit {
                break;
            }

            // Read only the records that overlap the block again. Reading them all would overload
            // the server when many clients start at once. Stale records are harmless: the server
            // refuses an acquisition if a record has changed since it was read.
            let stale = opened.nodes;
            opened = self.open(realm, Some(block))?;
            opened.nodes.extend(stale.into_iter().filter(|node| !node.block().overlaps(block)));
        }

        let why = "other clients took every free node id first; try again later";
        Err(self.namespaces.server_error("take a node id", why))
    }

    fn keep_lost_races(&self, count: u32) {
        if self.is_for_reserve() {
            self.memory().lost_reserve_races = count.min(MOST_KEPT_RACES);
        }
    }

    /// Reports it if windows begin only in the future, because the server is new or may have lost
    /// writes. For a reserve that wait is long, so the call fails instead.
    fn announce_wait(
        &self,
        realm: &Realm,
        opened: &OpenNamespace,
        events: &dyn Fn(Event),
    ) -> Result<(), StoreError> {
        let Some(base) = realm.scheme().timebase else { return Ok(()) };
        let first_tick = opened.incarnation.begins(realm, &opened.margins);
        if base.nearest_tick(opened.now) >= first_tick {
            return Ok(());
        }

        // A lease takes the reserve of a voted configuration in advance. A wait that ends before
        // that configuration takes effect does no harm.
        let begins = base.time_of(first_tick);
        let is_ready_before_needed =
            self.voted_configuration(realm).is_some_and(|voted| begins <= voted.at);
        if self.is_for_reserve() && !is_ready_before_needed {
            let why = format!("is new or may have lost writes, so its reserve begins at {begins}");
            return Err(Remedy::Wait.error(self.server().place(), why));
        }

        events(Event::NewStore { begins: Some(begins) });
        Ok(())
    }

    /// Like `open`, but waits for the end of a move to this server.
    fn open_after_move(
        &self,
        realm: &Realm,
        block: Option<Block>,
    ) -> Result<OpenNamespace, StoreError> {
        for _ in 0..MOVE_POLLS_AT_START {
            match self.open(realm, block) {
                Err(error) if error.way_out() == Some(Remedy::FinishMove) => {
                    self.server().clock().wait(MOVE_POLL_PERIOD)
                }
                opened => return opened,
            }
        }
        self.open(realm, block)
    }

    /// The record of a live holder that overlaps `block`.
    fn live_holder<'a>(&self, opened: &'a OpenNamespace, block: Block) -> Option<&'a Node> {
        opened.nodes.iter().find(|node| node.block().overlaps(block) && self.is_held(opened, node))
    }

    fn is_held(&self, opened: &OpenNamespace, node: &Node) -> bool {
        !node.record.is_free(opened.now, self.terms.time_to_live)
    }

    /// Fails unless this process may take the block that it has asked for.
    fn check_available(
        &self,
        realm: &Realm,
        opened: &OpenNamespace,
        block: Block,
    ) -> Result<(), StoreError> {
        let namespace = realm.namespace();
        let place = self.server().place();
        opened.granted.check(block)?;

        // With `take-over=true`, a held block is available too. But a process that was itself
        // evicted must not take it back, or two processes would evict each other without end.
        let takes_over = self.terms.takes_over && !self.memory().evicted_from.contains(&namespace);
        if takes_over {
            return Ok(());
        }
        let Some(node) = self.live_holder(opened, block) else { return Ok(()) };

        let Holder { host, process } = Holder::parse(&node.holder);
        let what = block.to_string();
        let place = format!("{place} of {host}");
        Err(StoreError::Held { what, namespace, process, place })
    }

    /// Chooses the block to take. If probes find none, the call ends the probing, and reads all records
    /// into `opened`.
    fn choose(
        &self,
        realm: &Realm,
        opened: &mut OpenNamespace,
        search: &mut Search,
    ) -> Result<Block, StoreError> {
        let lost_races = search.lost_races;
        let bits = match search.wanted {
            Wanted::This(block) => {
                self.check_available(realm, opened, block)?;
                return Ok(block);
            }
            Wanted::Any { bits } => bits,
        };

        if search.is_probing {
            if let Some(block) = self.probe(realm, opened, bits, lost_races)? {
                return Ok(block);
            }
            *opened = self.open(realm, None)?;
            search.is_probing = false;
        }

        let random = self.server().random()?;
        let request = BlockRequest { taker: self.taker(), bits, lost_races, random };
        // A window of the reserve is too long to wait for.
        let wait = if self.is_for_reserve() { Wait::Forbidden } else { Wait::Allowed };
        self.choose_any(realm, opened, &self.occupancy(opened), request, wait)
    }

    fn taker(&self) -> Taker {
        if self.shared.is_lender.load(Ordering::Relaxed) { Taker::Lender } else { Taker::Process }
    }

    /// Tries to take `block`, which was free when the records in `opened` were read. Returns `None`
    /// if the records on the server have changed since then.
    fn try_take(
        &self,
        realm: &Realm,
        opened: &OpenNamespace,
        block: Block,
    ) -> Result<Option<Box<dyn Hold>>, StoreError> {
        let stamp = self.server().random()?;
        let margins = opened.margins;
        let incarnation = opened.incarnation.clone();
        let records = opened.nodes.iter().map(|node| (node.block(), node.record));
        let acquisition = Acquisition::new(realm, &margins, &incarnation, block, stamp, records);
        let holding = Holding::new(*realm, margins, incarnation, &acquisition);
        let term = acquisition.term;

        let holder = match self.taker() {
            Taker::Lender => Holder::this_process().as_lender(),
            _ => Holder::this_process().to_string(),
        };
        let acquired = if self.is_for_reserve() {
            self.server().acquire_promptly(realm.namespace(), acquisition, holder)
        } else {
            self.server().acquire(realm.namespace(), acquisition, holder)
        };
        let now = match acquired {
            Ok(Some(now)) => now,
            Ok(None) => return Ok(None),
            Err(fault) => {
                // The request may have succeeded although its answer was lost. Check the record.
                // If that fails too, the first error names the cause best.
                let Ok(reread) = self.open(realm, Some(block)) else { return Err(fault) };
                if reread.node(block).is_none_or(|node| node.record.stamp != stamp) {
                    return Err(fault);
                }
                reread.now
            }
        };

        // Give the holder the margins from the namespace's record, and not this client's own, which
        // can differ. If the server loses the record, the holder will recreate it with the same
        // margins.
        let mut client = self.clone();
        client.terms.margins = margins;
        let mut hold = RemoteHold::new(client, *realm, block, term, holding, now);
        hold.was_taken_over = self.live_holder(opened, block).is_some();
        Ok(Some(Box::new(hold)))
    }
}

impl Store for Client {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let take = || self.take_wanted(realm, wanted, events);
        acquire_fenced(self.clone(), realm, self.usual_namespace(realm), StoreKind::Server, take)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        let reading = self.read(realm, None)?.reading;
        let is_held = |node: &&Node| !node.record.is_free(reading.now, self.terms.time_to_live);
        let held: Vec<_> = reading.nodes.iter().filter(is_held).collect();

        let mut nodes: Vec<_> = reading.nodes.iter().map(|node| state_of(node, &held)).collect();
        nodes.sort_unstable_by_key(|node| (node.block.first(), node.block.bits()));
        Ok(nodes)
    }

    fn longest_window(&self) -> Duration {
        match self.shared.window_limit_nanos.load(Ordering::Relaxed) {
            // No namespace has been opened yet.
            0 => self.terms.margins.longest_window,
            nanos => Duration::from_nanos(nanos),
        }
    }

    fn longest_start(&self) -> Duration {
        let Margins { longest_window, max_skew, server_skew } = self.terms.margins;
        // In a new namespace, the first ids are delayed by
        // `longest_window + max_skew + server_skew`, on the server's clock. Add another `max_skew`,
        // because this machine waits by its own clock, which can be that much behind the server's.
        // The client that recorded the loss may have had a clock that is ahead, too.
        let longest = self.longest_window().max(longest_window);
        longest + 2 * max_skew + server_skew + CLOCKS_AGREE_WITHIN
    }

    /// The reserve of `realm`, if the fleet's record had an open one when it was last read.
    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        let fleet = self.memory().fleet.clone();
        let (reserve, from) = fleet.open_reserve()?;
        if self.is_for_reserve() {
            return None;
        }

        // An error means that the reserve has no node id for this scheme or configuration.
        let client = self.for_reserve(reserve, realm.namespace());
        client.grantable_nodes(realm, &fleet).ok()?;

        let realm = realm.named(reserve.namespace(realm.namespace()));
        Some(ReserveStore { store: Arc::new(client), realm, outage: reserve.outage(), from })
    }

    fn changes(&self) -> Option<&dyn Changes> {
        Some(self)
    }
}

/// The state of one block. `held` are the records of all blocks with a live holder.
fn state_of(node: &Node, held: &[&Node]) -> NodeState {
    let block = node.block();
    let mut state = NodeState::new(block);
    state.term = node.record.term;
    state.mark = node.record.mark;
    state.written = Some(node.record.written);

    // Prefer the holder of exactly this block to one whose block only overlaps it.
    let exact = held.iter().find(|other| other.block() == block);
    let overlapping = held.iter().filter(|other| other.block().overlaps(block));
    if let Some(held) = exact.or_else(|| overlapping.min_by_key(|other| other.block())) {
        let Holder { host, process } = Holder::parse(&held.holder);
        state.holder = Some(held.block());
        state.process = process;
        state.host = Some(host);
    }
    state
}
