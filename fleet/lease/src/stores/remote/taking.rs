//! Takes, lists and frees blocks of node ids on a server.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::UnixTime;

use super::choosing::is_probed;
use super::client::{Client, OpenNamespace};
use super::namespaces::{CLOCKS_AGREE_WITHIN, TRIES};
use super::occupancy::Taker;
use super::remote_hold::RemoteHold;
use super::{Acquisition, Holding, Margins, Node, Record, Update};
use crate::rules::configuration::Changes;
use crate::rules::records::flag;
use crate::stores::fences::acquire_fenced;
use crate::stores::host::Holder;
use crate::stores::notes::learn_origin;
use crate::{
    Block, Event, Hold, NodeState, Realm, Remedy, ReserveStore, Store, StoreError, Wanted,
};

/// How long to keep trying to take a node id. The limit is generous, because a thousand clients may
/// start at once and queue up behind each other.
const TAKE_WITHIN: Duration = Duration::from_secs(30);

/// The most attempts to take a node id or to free one.
const ATTEMPTS: u32 = 10_000;

/// The time between two checks of a move that is under way.
pub(crate) const MOVE_POLL_PERIOD: Duration = Duration::from_millis(200);

/// How many checks a starting lease spends on such a move: about ten seconds.
pub(crate) const MOVE_POLLS_AT_START: u32 = 50;

impl Client {
    /// Frees a block of node ids, and returns whether a process held it. This is safe even if that
    /// process is still running: it moves to another block, and no id is issued twice.
    ///
    /// # Errors
    /// As for [`admit`](Self::admit). Also if a process holds node ids of the block as part of
    /// another block, or if the namespace belongs to another scheme.
    pub fn release(&self, realm: &Realm, block: Block) -> Result<bool, StoreError> {
        if self.read(realm, Some(block))?.reading.namespace.is_none() {
            return Ok(false);
        }
        for _ in 0..TRIES {
            let opened = self.open(realm, Some(block))?;
            let own = opened.node(block).map(|node| node.record).filter(|it| it.stamp != 0);
            let Some(Record { stamp, mark, .. }) = own else {
                return self.holder(&opened, block).map_or(Ok(false), |other| {
                    let (first, last) = (other.first, other.last());
                    let why = format!(
                        "{} holds the node ids {first}..={last} as one block; name exactly that \
                         block: `idgen node release {} --yes`",
                        other.holder,
                        realm.release_arguments(other.block(), &flag(self))
                    );
                    Err(self.namespaces.failed("release a node id", why))
                });
            };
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
        Err(self.namespaces.failed("release a node id", "its holder keeps renewing; try again"))
    }

    /// See `Records::resume`.
    pub(super) fn take_again(
        &self,
        realm: &Realm,
        block: Block,
    ) -> Result<Option<Box<dyn Hold>>, StoreError> {
        // The node ids and the margins depend on the configuration.
        learn_origin(self, realm.namespace())?;
        let here = Holder::here();
        for _ in 0..TRIES {
            let opened = self.open(realm, Some(block))?;
            let holder = self.holder(&opened, block).map(|node| Holder::read(&node.holder));
            let is_taken = holder.is_some_and(|holder| holder != here);
            if is_taken || !opened.granted.contains(block) {
                return Ok(None);
            }
            if let Some(hold) = self.take(realm, &opened, block)? {
                return acquire_fenced(self.clone(), realm, realm.namespace(), false, || Ok(hold))
                    .map(Some);
            }
        }
        Err(self.namespaces.contended())
    }

    fn take_wanted(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let clock = self.server().clock();
        let begun = clock.monotonic();
        let mut is_probing = is_probed(realm, wanted);
        let only = match wanted {
            Wanted::This(block) => Some(block),
            Wanted::Any { .. } => {
                is_probing.then(|| self.likely_home(realm).unwrap_or(Block::FIRST))
            }
        };
        let mut opened = self.open_after_move(realm, only)?;
        self.check_reserve_is_named()?;
        for lost_races in 0..ATTEMPTS {
            let begins = opened.incarnation.begins(realm, &opened.margins);
            if realm.tick_at(opened.now).is_some_and(|now| now < begins) {
                let begins = realm.dated(begins).time;
                let fence = self.origin(realm).map(|it| it.at);
                if let Some(begins) = begins.filter(|_| self.leases.is_some() && begins > fence) {
                    let why = format!(
                        "is new or may have lost writes, so its reserve begins at {begins}"
                    );
                    return Err(Remedy::Wait.error(self.server().place(), why));
                }
                events(Event::NewStore { begins });
            }
            let block = self.choose(realm, &mut opened, (wanted, lost_races), &mut is_probing)?;
            if let Some(hold) = self.take(realm, &opened, block)? {
                events(Event::Acquired { block, term: hold.term() });
                return Ok(hold);
            }
            if clock.monotonic().saturating_sub(begun) > TAKE_WITHIN {
                break;
            }
            // Read only the records that overlap the block again. Reading them all would overload
            // the server when many clients start at once. Stale records are harmless: the server
            // refuses an acquisition if a record has changed since it was read.
            let known = core::mem::replace(&mut opened, self.open(realm, Some(block))?).nodes;
            opened.nodes.extend(known.into_iter().filter(|node| !node.block().overlaps(block)));
        }
        let why = "other clients took every free node id first; try again later";
        Err(self.namespaces.failed("take a node id", why))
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
    fn holder<'a>(&self, opened: &'a OpenNamespace, block: Block) -> Option<&'a Node> {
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
        let takes_over = self.terms.takes_over && !self.memory().replaced_in.contains(&namespace);
        let Some(node) = self.holder(opened, block).filter(|_| !takes_over) else { return Ok(()) };
        let Holder { host, process } = Holder::read(&node.holder);
        let what = block.to_string();
        let place = format!("{place} of {host}");
        Err(StoreError::Held { what, namespace, process, place })
    }

    /// Chooses the block to take, after `lost_races` attempts that other clients have won. If
    /// probes find none, the call clears `is_probing`, and reads all records into `opened`.
    fn choose(
        &self,
        realm: &Realm,
        opened: &mut OpenNamespace,
        (wanted, lost_races): (Wanted, u32),
        is_probing: &mut bool,
    ) -> Result<Block, StoreError> {
        let bits = match wanted {
            Wanted::This(block) => {
                return self.check_available(realm, opened, block).map(|()| block);
            }
            Wanted::Any { bits } => bits,
        };
        if *is_probing {
            if let Some(block) = self.probe(realm, opened, bits, lost_races)? {
                return Ok(block);
            }
            *opened = self.open(realm, None)?;
            *is_probing = false;
        }
        let random = self.server().random()?;
        // A window of the reserve is too long to wait for.
        let may_wait = self.leases.is_none();
        let occupancy = self.occupancy(opened);
        self.choose_any(
            realm,
            opened,
            (&occupancy, self.taker()),
            (bits, lost_races),
            random,
            may_wait,
        )
    }

    fn taker(&self) -> Taker {
        if self.shared.lends.load(Ordering::Relaxed) { Taker::Lender } else { Taker::Process }
    }

    /// Tries to take `block`, which was free when the records in `opened` were read. Returns `None`
    /// if the records on the server have changed since then.
    fn take(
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
            Taker::Lender => Holder::here().as_lender(),
            _ => Holder::here().to_string(),
        };
        let now = match self.server().acquire(realm.namespace(), acquisition, holder) {
            Ok(Some(now)) => now,
            Ok(None) => return Ok(None),
            Err(fault) => {
                // The request may have succeeded although its answer was lost. Check the record.
                let Ok(again) = self.open(realm, Some(block)) else { return Err(fault) };
                if again.node(block).is_none_or(|node| node.record.stamp != stamp) {
                    return Err(fault);
                }
                again.now
            }
        };
        // Give the holder the margins from the namespace's record, and not this client's own, which
        // can differ. If the server loses the record, the holder will recreate it with the same
        // margins.
        let mut client = self.clone();
        client.terms.margins = margins;
        let mut hold = RemoteHold::new(client, *realm, (block, term), holding, now);
        hold.was_taken_over = self.holder(opened, block).is_some();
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
        acquire_fenced(self.clone(), realm, self.usual_namespace(realm), false, take)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        let reading = self.read(realm, None)?.reading;
        let is_held = |node: &&Node| !node.record.is_free(reading.now, self.terms.time_to_live);
        let state = |node: &Node| {
            let block = node.block();
            let held = reading.nodes.iter().filter(is_held).filter(|it| it.block().overlaps(block));
            let mut state = NodeState::new(block);
            state.term = node.record.term;
            state.mark = node.record.mark;
            state.written = Some(node.record.written);
            if let Some(held) = held.min_by_key(|it| (it.block() != block, it.block())) {
                let Holder { host, process } = Holder::read(&held.holder);
                state.holder = Some(held.block());
                state.process = process;
                state.host = Some(host);
            }
            state
        };
        let mut nodes: Vec<_> = reading.nodes.iter().map(state).collect();
        nodes.sort_unstable_by_key(|node| (node.block.first(), node.block.bits()));
        Ok(nodes)
    }

    fn longest_window(&self) -> Duration {
        match self.shared.longest.load(Ordering::Relaxed) {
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
        let (reserve, from) = fleet.open_reserve().filter(|_| self.leases.is_none())?;
        let client = self.leasing(reserve, realm.namespace());
        client.granted(realm, &fleet).ok()?;
        let realm = realm.named(reserve.namespace(realm.namespace()));
        Some(ReserveStore { store: Arc::new(client), realm, outage: reserve.outage(), from })
    }

    fn changes(&self) -> Option<&dyn Changes> {
        Some(self)
    }
}
