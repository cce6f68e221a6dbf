//! A store that switches to a second store when an operator [moves](crate::moving) the fleet there.
//!
//! The move first *seals* its source, which then grants nothing. The seal is a random number that
//! identifies the move. When the copy is complete, the target gets a note with that number.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use idgen_core::clock::{Clock, OnJump};
use idgen_core::{UnixTime, Window};

use super::remote::{Client, MOVE_POLL_PERIOD, MOVE_POLLS_AT_START};
use crate::rules::configuration::Changes;
use crate::rules::fleet_record::Door;
use crate::rules::records::Records;
use crate::{Ask, Event, Hold, NodeState, Realm, Remedy, ReserveStore, Store, StoreError, Wanted};

/// A store that uses one store until the fleet has moved to the next, and follows it back too.
///
/// It switches only if the next store has recorded a completed move from the first, so configuring
/// the wrong next store does no harm. A holder keeps its node id through the move if it can, and
/// finishes its current window.
#[derive(Clone, Debug)]
pub struct StorePair(Arc<Stores>);

/// No other memory depends on the atomics, so relaxed ordering is enough.
#[derive(Debug)]
struct Stores {
    from: Arc<dyn Records>,
    to: Client,
    /// A packed [`MoveProgress`].
    state: AtomicU64,
    has_ever_moved: AtomicBool,
}

/// One of the two stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    First,
    Next,
}

impl Side {
    const fn other(self) -> Self {
        match self {
            Self::First => Self::Next,
            Self::Next => Self::First,
        }
    }

    const fn from_has_moved(has_moved: bool) -> Self {
        if has_moved { Self::Next } else { Self::First }
    }
}

/// What this process knows of the move.
#[derive(Clone, Copy, PartialEq, Eq)]
struct MoveProgress {
    in_use: Side,
    /// The seal that this process has seen on the store in use, or 0. A seal has 63 bits.
    seal: u64,
}

impl MoveProgress {
    /// No move is under way, and the fleet is on the first store.
    const UNMOVED: Self = Self { in_use: Side::First, seal: 0 };

    const fn has_seal(self) -> bool {
        self.seal != 0
    }

    /// Puts the side into the lowest bit, so that both fields change in one atomic step.
    fn pack(self) -> u64 {
        (self.seal << 1) | u64::from(self.in_use == Side::Next)
    }

    const fn unpack(word: u64) -> Self {
        Self { in_use: Side::from_has_moved(word & 1 == 1), seal: word >> 1 }
    }
}

impl StorePair {
    /// Creates the store. Sends nothing yet.
    pub fn new(from: Arc<dyn Records>, to: Client) -> Self {
        let state = AtomicU64::new(MoveProgress::UNMOVED.pack());
        Self(Arc::new(Stores { from, to, state, has_ever_moved: AtomicBool::new(false) }))
    }

    /// Whether this process has changed to the next store. The call asks no store.
    #[must_use]
    pub fn has_moved(&self) -> bool {
        self.state().in_use == Side::Next
    }

    /// Whether this process has seen a seal on the first store, and the fleet has not come back.
    ///
    /// # Errors
    /// If that store cannot be reached.
    pub fn is_sealed(&self) -> Result<bool, StoreError> {
        Ok(self.has_moved() || self.refresh_seal()? != MoveProgress::UNMOVED)
    }

    /// Asks both stores whether the fleet has moved, and changes to the other store if it has.
    /// Returns [`has_moved`](Self::has_moved).
    ///
    /// # Errors
    /// If the first store is sealed, and the next does not show the end of that move.
    pub fn follow(&self) -> Result<bool, StoreError> {
        // The store in use may have been shut down after the move. The other one can still tell.
        let seen = self.refresh_seal().unwrap_or_else(|_| self.state());
        let current_store = self.store(seen.in_use);
        let other_store = self.store(seen.in_use.other());

        // The first matching arm wins. The last two apply only if the first store is in use and
        // sealed.
        match self.has_arrived(seen) {
            Ok(true) => {
                self.0.has_ever_moved.store(true, Ordering::Relaxed);

                // If the fleet is moving back, that store's client still remembers its old seal.
                other_store.reopen();
                self.replace_state(seen, MoveProgress { in_use: seen.in_use.other(), seal: 0 });
            }
            // Without a sign of a move, a failure of the other store must not stop ids.
            _ if !seen.has_seal() => {}
            // The next store is sealed, and the fleet has not come back to the first. It may have
            // moved to a third store, which the error of the caller's request will name.
            _ if seen.in_use == Side::Next => {}
            Ok(false) => {
                let why = format!(
                    "is sealed, and the fleet has not arrived at {}; wait for `idgen store move`, \
                     run it again if it was interrupted, or correct IDGEN_NEXT_STORE",
                    other_store.place()
                );
                return Err(Remedy::FinishMove.error(&current_store.place(), why));
            }
            Err(error) => return Err(error),
        }
        Ok(self.has_moved())
    }

    /// Like [`follow`](Self::follow), but waits about ten seconds for a move that is under way.
    ///
    /// # Errors
    /// If the move has not ended by then.
    pub fn follow_patiently(&self) -> Result<bool, StoreError> {
        for _ in 0..MOVE_POLLS_AT_START {
            match self.follow() {
                Err(StoreError::Fleet { .. }) => self.clock().wait(MOVE_POLL_PERIOD),
                followed => return followed,
            }
        }
        self.follow()
    }

    /// Whether the other store shows the end of a move from the store in use.
    fn has_arrived(&self, seen: MoveProgress) -> Result<bool, StoreError> {
        let current_store = self.store(seen.in_use);
        let other_store = self.store(seen.in_use.other());

        // The move writes its note just before it opens the target, so check both.
        if seen.has_seal() && other_store.note(&key_of_move(seen.seal))?.is_some() {
            return Ok(!matches!(other_store.fleet()?.door, Door::Arriving { .. }));
        }

        // This process may never see the right seal: the source can be unreachable, or lose its
        // seal and get another. So the target also has a note under the source's label. That note
        // remains after a move back, so it is trusted only for the first move.
        if !self.has_ever_moved() {
            for label in current_store.labels() {
                if other_store.note(&key_of_source(&label))?.is_some() {
                    return Ok(other_store.fleet()?.door == Door::Open);
                }
            }
        }
        Ok(false)
    }

    /// Looks for a seal on the store in use, and returns the state.
    fn refresh_seal(&self) -> Result<MoveProgress, StoreError> {
        let old = self.state();
        if !old.has_seal()
            && let Door::Sealed { seal, .. } = self.store(old.in_use).fleet()?.door
        {
            self.replace_state(old, MoveProgress { seal, ..old });
        }
        Ok(self.state())
    }

    fn state(&self) -> MoveProgress {
        MoveProgress::unpack(self.0.state.load(Ordering::Relaxed))
    }

    /// Does nothing if another thread has changed the state since `old` was read.
    fn replace_state(&self, old: MoveProgress, new: MoveProgress) {
        let state = &self.0.state;
        _ = state.compare_exchange(old.pack(), new.pack(), Ordering::Relaxed, Ordering::Relaxed);
    }

    fn has_ever_moved(&self) -> bool {
        self.0.has_ever_moved.load(Ordering::Relaxed)
    }

    fn clock(&self) -> &dyn Clock {
        self.0.to.server().clock()
    }

    fn store(&self, side: Side) -> &dyn Records {
        match side {
            Side::First => &*self.0.from,
            Side::Next => &self.0.to,
        }
    }

    fn store_in_use(&self) -> &dyn Store {
        self.store(self.state().in_use)
    }

    fn acquire_on(
        &self,
        side: Side,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        // If this process took the block just before the move, the target lists it as held.
        // `acquire` would refuse it, but `resume` recognises this process as the holder.
        if let Wanted::This(block) = wanted
            && self.has_ever_moved()
            && let Some(hold) = self.store(side).resume(realm, block)?
        {
            events(Event::Acquired { block, term: hold.term() });
            return Ok(hold);
        }
        self.store(side).acquire(realm, wanted, events)
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Store for StorePair {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let has_moved = self.has_moved() || self.follow_patiently()?;
        let mut side = Side::from_has_moved(has_moved);

        let hold = match self.acquire_on(side, realm, wanted, events) {
            Ok(hold) => hold,
            Err(error) => {
                // The fleet may have moved during the request.
                if Side::from_has_moved(self.follow_patiently()?) == side {
                    return Err(error);
                }
                side = side.other();
                self.acquire_on(side, realm, wanted, events)?
            }
        };

        Ok(Box::new(FollowingHold {
            stores: self.clone(),
            realm: *realm,
            hold,
            side,
            awaits_window_after_move: false,
            polled_at: Duration::ZERO,
            is_starting: true,
        }))
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.store_in_use().nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.store_in_use().longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.store_in_use().longest_start().max(self.0.from.longest_start())
    }

    fn on_jump(&self) -> OnJump {
        self.store_in_use().on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        self.store_in_use().reserve(realm)
    }

    fn changes(&self) -> Option<&dyn Changes> {
        self.store_in_use().changes()
    }
}

/// A hold that takes the same block of node ids on the other store after a move.
#[derive(Debug)]
struct FollowingHold {
    stores: StorePair,
    realm: Realm,
    hold: Box<dyn Hold>,
    /// The store that `hold` belongs to.
    side: Side,
    /// Whether it has had no window since a move.
    awaits_window_after_move: bool,
    /// When the other store was last asked, by the monotonic clock.
    polled_at: Duration,
    /// Whether no window has been granted yet. A lease retries a failed renewal, but not a failed
    /// start. So until then, a request waits for a move.
    is_starting: bool,
}

impl FollowingHold {
    /// Runs a request. If the store fails it and the fleet has moved, takes the same block on
    /// the other store, and runs the request there.
    fn request<T>(
        &mut self,
        request: impl Fn(&mut Self) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        // Return early unless there is an error that a move could explain.
        let error = if self.is_store_outdated() {
            let place = self.stores.store(self.side).place();
            let to = self.stores.store(self.side.other()).place();
            StoreError::Moved { place, to }
        } else {
            match request(self) {
                Err(error) if self.may_mean_move(&error) => error,
                done => return done,
            }
        };

        if !self.poll_for_move(&error)? {
            return Err(error);
        }
        self.change_store()?;
        request(self)
    }

    /// Whether this process already knows that the fleet is leaving the hold's store, or has left it.
    fn is_store_outdated(&self) -> bool {
        match self.side {
            Side::First => self.stores.state() != MoveProgress::UNMOVED,
            Side::Next => !self.stores.has_moved(),
        }
    }

    /// The first store may be shut down after the move, so any of its errors can be the sign of one.
    fn may_mean_move(&self, error: &StoreError) -> bool {
        self.side == Side::First || matches!(error, StoreError::Moved { .. })
    }

    /// Asks whether the fleet has moved to the other store, after a request has failed with `error`.
    /// If the lease will repeat that request anyway, asks at most once per `MOVE_POLL_PERIOD`.
    fn poll_for_move(&mut self, error: &StoreError) -> Result<bool, StoreError> {
        let now = self.stores.clock().monotonic();
        let will_be_repeated = !self.is_starting && !error.is_lost();
        if will_be_repeated && now.saturating_sub(self.polled_at) < MOVE_POLL_PERIOD {
            return Ok(false);
        }

        self.polled_at = now;
        let has_moved = if self.is_starting {
            self.stores.follow_patiently()?
        } else {
            self.stores.follow()?
        };
        Ok(Side::from_has_moved(has_moved) != self.side)
    }

    /// Takes the same block on the other store.
    fn change_store(&mut self) -> Result<(), StoreError> {
        let block = self.hold.block();
        let to = self.stores.store(self.side.other());
        self.hold = to.resume(&self.realm, block)?.ok_or_else(|| StoreError::Lost {
            what: block.to_string(),
            why: format!("the fleet has moved to {}, which cannot grant it", to.place()),
        })?;

        self.side = self.side.other();
        self.awaits_window_after_move = true;
        Ok(())
    }

    fn grant_from_current_store(&mut self, ask: Ask) -> Result<Window, StoreError> {
        // After a move, the new store's first window begins in the future. A generator drops its
        // current window when it gets a later one, so asking now would stop ids early. On a server,
        // `shown` returns the server's current tick.
        if self.awaits_window_after_move
            && let Some(now) = self.hold.shown(0)?
            && now < self.hold.begins()
        {
            self.hold.keep()?;
            self.wait_for_first_window(now)?;
        }

        let window = self.hold.grant(ask)?;
        self.is_starting = false;
        self.awaits_window_after_move = false;
        Ok(window)
    }

    /// Waits from the tick `now` until the next store's windows begin. Fails at once unless the
    /// lease is starting.
    fn wait_for_first_window(&self, now: u64) -> Result<(), StoreError> {
        let to = self.stores.store(self.side);
        let begins = self.hold.begins();
        let left = self.realm.duration(begins - now);
        if self.is_starting && left <= to.longest_start() {
            self.stores.clock().wait(left);
            return Ok(());
        }

        let begins = self.realm.dated(begins).time.unwrap_or(UnixTime::EPOCH);
        let why = format!("has taken over the fleet, and its first windows begin at {begins}");
        Err(Remedy::Wait.error(&to.place(), why))
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Hold for FollowingHold {
    crate::forward_hold_queries!(hold);

    fn begins(&self) -> u64 {
        self.hold.begins()
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        self.request(|this| this.grant_from_current_store(ask))
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        self.request(|this| this.hold.keep())
    }

    /// A lease asks only once, so the answer must suit the next store too.
    fn keep_period(&self) -> Duration {
        self.hold.keep_period().min(self.stores.0.to.terms.keep_period())
    }

    fn keep_resting(&mut self) -> Result<(), StoreError> {
        self.request(|this| this.hold.keep_resting())
    }

    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        let Self { stores, realm, hold, side, .. } = *self;
        let block = hold.block();

        let released = hold.release(reached);
        if released.is_err() && Side::from_has_moved(stores.follow()?) != side {
            // The move has copied this holder. Taking its block and dropping it frees the block.
            return stores.store(side.other()).resume(&realm, block).map(drop);
        }
        released
    }
}

/// The key of the note that a target gets when the move with this seal is complete.
pub(crate) fn key_of_move(seal: u64) -> String {
    format!("move-{seal:x}")
}

/// The key of the note that a target gets when a move from the store with this label is complete.
pub(crate) fn key_of_source(label: &str) -> String {
    format!("from-{:08x}", crc32fast::hash(label.as_bytes()))
}
