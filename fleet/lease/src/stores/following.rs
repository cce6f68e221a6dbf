//! A store that goes along when its fleet moves.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use idgen_core::{UnixTime, Window};

use super::remote::{Client, LOOK_EVERY, LOOKS_AT_START};
use crate::rules::configuration::Changes;
use crate::rules::fleet_record::Door;
use crate::rules::records::Records;
use crate::{Ask, Block, Event, Hold, NodeState, Realm, ReserveStore, Store, StoreError, Wanted};

/// A store that uses one store until the fleet has moved to the next, and the next from then on.
///
/// It changes only if the next store has recorded the end of a move from the first. So a wrong next
/// store does no harm. A holder keeps its node id through the move if it can, and finishes the
/// window that it has.
#[derive(Clone, Debug)]
pub struct Following(Arc<Stores>);

/// The two flags only ever go from 0 to another value. No other memory depends on them, so relaxed
/// ordering is enough.
#[derive(Debug)]
struct Stores {
    from: Arc<dyn Records>,
    to: Client,
    /// The first store's seal once this process has seen it, and 0 before.
    seal: AtomicU64,
    has_moved: AtomicBool,
}

impl Following {
    /// Creates the store. Sends nothing yet.
    pub fn new(from: Arc<dyn Records>, to: Client) -> Self {
        Self(Arc::new(Stores {
            from,
            to,
            seal: AtomicU64::new(0),
            has_moved: AtomicBool::new(false),
        }))
    }

    /// Whether this process has changed to the next store. The call asks no store.
    #[must_use]
    pub fn has_moved(&self) -> bool {
        self.0.has_moved.load(Ordering::Relaxed)
    }

    /// Whether this process has seen a seal on the first store, now or earlier.
    ///
    /// # Errors
    /// If that store cannot be reached.
    pub fn is_sealed(&self) -> Result<bool, StoreError> {
        let Stores { from, seal, .. } = &*self.0;
        if seal.load(Ordering::Relaxed) == 0
            && let Door::Sealed { seal: seen, .. } = from.fleet()?.door
        {
            seal.store(seen, Ordering::Relaxed);
        }
        Ok(seal.load(Ordering::Relaxed) != 0)
    }

    /// Asks both stores whether the fleet has moved, and changes to the next store if it has.
    /// Returns [`has_moved`](Self::has_moved).
    ///
    /// # Errors
    /// If the first store is sealed, and the next does not show the end of that move.
    pub fn follow(&self) -> Result<bool, StoreError> {
        let Stores { from, to, seal, has_moved } = &*self.0;
        if self.has_moved() {
            return Ok(true);
        }
        let is_sealed = self.is_sealed().unwrap_or(false);
        let has_arrived = || {
            // The target also knows the source by its label, because a source can be cut off, or
            // forget its seal and get another.
            let is_noted = is_sealed
                && to.note(&key_of_move(seal.load(Ordering::Relaxed)))?.is_some()
                || to.note(&key_of_source(&from.label()))?.is_some();
            Ok(is_noted && to.fleet()?.door == Door::Open)
        };
        match has_arrived() {
            Ok(true) => has_moved.store(true, Ordering::Relaxed),
            _ if !is_sealed => {}
            Ok(false) => {
                let why = format!(
                    "is sealed, and the fleet has not arrived at {}; wait for `idgen store move`, \
                     run it again if it was interrupted, or correct IDGEN_NEXT_STORE",
                    to.place()
                );
                return Err(StoreError::fleet(&from.place(), why));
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
        for _ in 0..LOOKS_AT_START {
            match self.follow() {
                Err(StoreError::Fleet { .. }) => self.0.to.server().clock().wait(LOOK_EVERY),
                followed => return followed,
            }
        }
        self.follow()
    }

    fn present(&self) -> &dyn Store {
        if self.has_moved() { &self.0.to } else { &*self.0.from }
    }
}

impl Store for Following {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        if !self.follow_patiently()? {
            match self.0.from.acquire(realm, wanted, events) {
                Ok(hold) => {
                    let (stores, realm, stage) = (self.clone(), *realm, Stage::Source);
                    let (looked, is_starting) = (Duration::ZERO, true);
                    let hold = FollowingHold { stores, realm, hold, stage, looked, is_starting };
                    return Ok(Box::new(hold));
                }
                Err(error) if !self.follow_patiently()? => return Err(error),
                Err(_) => {}
            }
        }
        // This process may have taken the block on the source just before the move.
        if let Wanted::This(block) = wanted
            && let Some(hold) = self.0.to.resume(realm, block)?
        {
            events(Event::Acquired { block, term: hold.term() });
            return Ok(hold);
        }
        self.0.to.acquire(realm, wanted, events)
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

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        self.present().reserve(realm)
    }

    fn changes(&self) -> Option<&dyn Changes> {
        self.present().changes()
    }
}

/// A block that was taken on the first store.
#[derive(Debug)]
struct FollowingHold {
    stores: Following,
    realm: Realm,
    hold: Box<dyn Hold>,
    stage: Stage,
    /// When the next store was last asked, by the monotonic clock.
    looked: Duration,
    /// Whether no window has been granted yet. A lease retries a failed renewal, but not a failed
    /// start. So until then, a request waits for a move.
    is_starting: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The hold is the first store's.
    Source,
    /// The hold is the next store's, whose first window has not been granted.
    Waiting,
    Target,
}

impl FollowingHold {
    /// Runs a request. If the first store fails it and the fleet has moved, takes the same block on
    /// the next store, and runs the request there.
    fn request<T>(
        &mut self,
        request: impl Fn(&mut Self) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        if self.stage != Stage::Source {
            return request(self);
        }
        let (stores, block) = (self.stores.clone(), self.hold.block());
        let Stores { from, to, seal, .. } = &*stores.0;
        let error = if stores.has_moved() || seal.load(Ordering::Relaxed) != 0 {
            StoreError::Moved { place: from.place(), to: to.place() }
        } else {
            match request(self) {
                Err(error) => error,
                done => return done,
            }
        };
        let now = to.server().clock().monotonic();
        if !self.is_starting && !error.is_lost() && now.saturating_sub(self.looked) < LOOK_EVERY {
            return Err(error);
        }
        self.looked = now;
        let has_moved = if self.is_starting { stores.follow_patiently() } else { stores.follow() };
        if !has_moved? {
            return Err(error);
        }
        self.hold = to.resume(&self.realm, block)?.ok_or_else(|| StoreError::Lost {
            what: block.to_string(),
            why: format!("the fleet has moved to {}, which cannot grant it", to.place()),
        })?;
        self.stage = Stage::Waiting;
        request(self)
    }

    fn grant_here(&mut self, ask: Ask) -> Result<Window, StoreError> {
        // A generator drops its window when it gets a later one, so do not ask before that begins.
        if self.stage == Stage::Waiting
            && let Some(now) = self.hold.shown(0)?
            && now < self.hold.begins()
        {
            self.hold.keep()?;
            self.wait_for_first_window(now)?;
        }
        let window = self.hold.grant(ask)?;
        self.is_starting = false;
        if self.stage == Stage::Waiting {
            self.stage = Stage::Target;
        }
        Ok(window)
    }

    /// Waits from the tick `now` until the next store's windows begin. Fails at once unless the
    /// lease is starting.
    fn wait_for_first_window(&self, now: u64) -> Result<(), StoreError> {
        let (to, begins) = (&self.stores.0.to, self.hold.begins());
        let tick_nanos = self.realm.scheme().timebase.map_or(0, |base| base.tick_nanos());
        let left = Duration::from_nanos((begins - now).saturating_mul(tick_nanos));
        if self.is_starting && left <= to.longest_start() {
            to.server().clock().wait(left);
            return Ok(());
        }
        let begins = self.realm.dated(begins).time.unwrap_or(UnixTime::EPOCH);
        let why = format!("has taken over the fleet, and its first windows begin at {begins}");
        Err(StoreError::fleet(&to.place(), why))
    }
}

impl Hold for FollowingHold {
    fn block(&self) -> Block {
        self.hold.block()
    }

    fn term(&self) -> u64 {
        self.hold.term()
    }

    fn begins(&self) -> u64 {
        self.hold.begins()
    }

    fn shown(&self, from: u64) -> Result<Option<u64>, StoreError> {
        self.hold.shown(from)
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        self.request(|this| this.grant_here(ask))
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        self.request(|this| this.hold.keep())
    }

    fn rest_period(&self) -> Option<Duration> {
        self.hold.rest_period()
    }

    fn keep_resting(&mut self) -> Result<(), StoreError> {
        self.request(|this| this.hold.keep_resting())
    }

    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        let Self { stores, realm, hold, stage, .. } = *self;
        let block = hold.block();
        let released = hold.release(reached);
        if released.is_err() && stage == Stage::Source && stores.follow()? {
            // The move has copied this holder. Taking its block and dropping it frees the block.
            return stores.0.to.resume(&realm, block).map(drop);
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
