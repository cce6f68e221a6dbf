//! A store that switches to a second store when an operator [moves](crate::moving) the fleet there.
//!
//! The move first *seals* its source, which then grants nothing. The seal is a random number that
//! identifies the move. When the copy is complete, the target gets a note with that number.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use idgen_core::clock::OnJump;
use idgen_core::{UnixTime, Window};

use super::remote::{Client, MOVE_POLL_PERIOD, MOVE_POLLS_AT_START};
use crate::rules::configuration::Changes;
use crate::rules::fleet_record::Door;
use crate::rules::records::Records;
use crate::{Ask, Event, Hold, NodeState, Realm, Remedy, ReserveStore, Store, StoreError, Wanted};

/// A store that uses one store until the fleet has moved to the next, and follows it back too.
///
/// It changes only if the next store has recorded the end of a move from the first. So a wrong next
/// store does no harm. A holder keeps its node id through the move if it can, and finishes the
/// window that it has.
#[derive(Clone, Debug)]
pub struct Following(Arc<Stores>);

/// No other memory depends on the atomics, so relaxed ordering is enough.
#[derive(Debug)]
struct Stores {
    from: Arc<dyn Records>,
    to: Client,
    /// The lowest bit says whether the next store is in use. The others are the seal that this
    /// process has seen on the store in use, or 0.
    state: AtomicU64,
    has_ever_moved: AtomicBool,
}

impl Following {
    /// Creates the store. Sends nothing yet.
    pub fn new(from: Arc<dyn Records>, to: Client) -> Self {
        Self(Arc::new(Stores { from, to, state: 0.into(), has_ever_moved: false.into() }))
    }

    /// Whether this process has changed to the next store. The call asks no store.
    #[must_use]
    pub fn has_moved(&self) -> bool {
        self.0.state.load(Ordering::Relaxed) & 1 == 1
    }

    /// Whether this process has seen a seal on the first store, and the fleet has not come back.
    ///
    /// # Errors
    /// If that store cannot be reached.
    pub fn is_sealed(&self) -> Result<bool, StoreError> {
        Ok(self.has_moved() || self.read_seal()? != 0)
    }

    /// Asks both stores whether the fleet has moved, and changes to the other store if it has.
    /// Returns [`has_moved`](Self::has_moved).
    ///
    /// # Errors
    /// If the first store is sealed, and the next does not show the end of that move.
    pub fn follow(&self) -> Result<bool, StoreError> {
        let Stores { state, has_ever_moved, .. } = &*self.0;
        let seen = self.read_seal().unwrap_or_else(|_| state.load(Ordering::Relaxed));
        let seal = seen >> 1;
        let is_next = seen & 1 == 1;
        let (here, there) = (self.store(is_next), self.store(!is_next));
        let is_noted = |key: String| there.note(&key).map(|note| note.is_some());
        let has_arrived = || {
            if seal != 0 && is_noted(key_of_move(seal))? {
                return Ok(!matches!(there.fleet()?.door, Door::Arriving { .. }));
            }
            // The target also knows the source by its label, because a source can be cut off, or
            // forget its seal and get another. That note cannot tell two moves apart.
            if !has_ever_moved.load(Ordering::Relaxed) {
                for label in here.labels() {
                    if is_noted(key_of_source(&label))? {
                        return Ok(there.fleet()?.door == Door::Open);
                    }
                }
            }
            Ok(false)
        };
        match has_arrived() {
            Ok(true) => {
                has_ever_moved.store(true, Ordering::Relaxed);
                there.reopen();
                _ = state.compare_exchange(seen, !seen & 1, Ordering::Relaxed, Ordering::Relaxed);
            }
            // The next store's own error says where the fleet has gone from there.
            _ if seal == 0 || is_next => {}
            Ok(false) => {
                let why = format!(
                    "is sealed, and the fleet has not arrived at {}; wait for `idgen store move`, \
                     run it again if it was interrupted, or correct IDGEN_NEXT_STORE",
                    there.place()
                );
                return Err(Remedy::FinishMove.error(&here.place(), why));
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
                Err(StoreError::Fleet { .. }) => self.0.to.server().clock().wait(MOVE_POLL_PERIOD),
                followed => return followed,
            }
        }
        self.follow()
    }

    /// Looks for a seal on the store in use, and returns the state.
    fn read_seal(&self) -> Result<u64, StoreError> {
        let state = &self.0.state;
        let old = self.0.state.load(Ordering::Relaxed);
        if old <= 1
            && let Door::Sealed { seal, .. } = self.store(old == 1).fleet()?.door
        {
            _ = state.compare_exchange(old, seal << 1 | old, Ordering::Relaxed, Ordering::Relaxed);
        }
        Ok(state.load(Ordering::Relaxed))
    }

    fn store(&self, is_next: bool) -> &dyn Records {
        if is_next { &self.0.to } else { &*self.0.from }
    }

    fn present(&self) -> &dyn Store {
        self.store(self.has_moved())
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Store for Following {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let take = |is_next| {
            // This process may have taken the block on the source just before the move.
            if let (Wanted::This(block), true) =
                (wanted, self.0.has_ever_moved.load(Ordering::Relaxed))
                && let Some(hold) = self.store(is_next).resume(realm, block)?
            {
                events(Event::Acquired { block, term: hold.term() });
                return Ok(hold);
            }
            self.store(is_next).acquire(realm, wanted, events)
        };
        let mut is_next = self.has_moved() || self.follow_patiently()?;
        let hold = take(is_next).or_else(|error| {
            is_next = !is_next;
            if self.follow_patiently()? == is_next { take(is_next) } else { Err(error) }
        })?;
        let stores = self.clone();
        let realm = *realm;
        let polled_at = Duration::ZERO;
        let is_starting = true;
        let is_waiting = false;
        Ok(Box::new(FollowingHold {
            stores,
            realm,
            hold,
            is_next,
            is_waiting,
            polled_at,
            is_starting,
        }))
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.present().nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.present().longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.present().longest_start().max(self.0.from.longest_start())
    }

    fn on_jump(&self) -> OnJump {
        self.present().on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        self.present().reserve(realm)
    }

    fn changes(&self) -> Option<&dyn Changes> {
        self.present().changes()
    }
}

/// A hold that takes the same block of node ids on the other store after a move.
#[derive(Debug)]
struct FollowingHold {
    stores: Following,
    realm: Realm,
    hold: Box<dyn Hold>,
    /// Whether `hold` is the next store's.
    is_next: bool,
    /// Whether it has had no window since a move.
    is_waiting: bool,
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
        let stores = self.stores.clone();
        let block = self.hold.block();
        let (from, to) = (stores.store(self.is_next), stores.store(!self.is_next));
        let is_sealed = !self.is_next && stores.0.state.load(Ordering::Relaxed) != 0;
        let error = if is_sealed || stores.has_moved() != self.is_next {
            StoreError::Moved { place: from.place(), to: to.place() }
        } else {
            match request(self) {
                Err(error) if !self.is_next || matches!(error, StoreError::Moved { .. }) => error,
                done => return done,
            }
        };
        let now = stores.0.to.server().clock().monotonic();
        if !self.is_starting
            && !error.is_lost()
            && now.saturating_sub(self.polled_at) < MOVE_POLL_PERIOD
        {
            return Err(error);
        }
        self.polled_at = now;
        let has_moved = if self.is_starting { stores.follow_patiently() } else { stores.follow() };
        if has_moved? == self.is_next {
            return Err(error);
        }
        self.hold = to.resume(&self.realm, block)?.ok_or_else(|| StoreError::Lost {
            what: block.to_string(),
            why: format!("the fleet has moved to {}, which cannot grant it", to.place()),
        })?;
        self.is_next = !self.is_next;
        self.is_waiting = true;
        request(self)
    }

    fn grant_here(&mut self, ask: Ask) -> Result<Window, StoreError> {
        // A generator drops its window when it gets a later one, so do not ask before that begins.
        if self.is_waiting
            && let Some(now) = self.hold.shown(0)?
            && now < self.hold.begins()
        {
            self.hold.keep()?;
            self.wait_for_first_window(now)?;
        }
        let window = self.hold.grant(ask)?;
        self.is_starting = false;
        self.is_waiting = false;
        Ok(window)
    }

    /// Waits from the tick `now` until the next store's windows begin. Fails at once unless the
    /// lease is starting.
    fn wait_for_first_window(&self, now: u64) -> Result<(), StoreError> {
        let to = self.stores.store(self.is_next);
        let begins = self.hold.begins();
        let left = self.realm.duration(begins - now);
        if self.is_starting && left <= to.longest_start() {
            self.stores.0.to.server().clock().wait(left);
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
        self.request(|this| this.grant_here(ask))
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
        let Self { stores, realm, hold, is_next, .. } = *self;
        let block = hold.block();
        let released = hold.release(reached);
        if released.is_err() && stores.follow()? != is_next {
            // The move has copied this holder. Taking its block and dropping it frees the block.
            return stores.store(!is_next).resume(&realm, block).map(drop);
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
