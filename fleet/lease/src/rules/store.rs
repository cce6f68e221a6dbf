//! The traits that a store of node ids implements.

use core::time::Duration;
use std::fmt;
use std::sync::Arc;

use idgen_core::clock::OnJump;
use idgen_core::{UnixTime, Window};

use super::configuration::Changes;
use crate::{Block, ClockOffset, Event, Realm, StoreError};

/// The default for [`Lease::max_start_wait`](crate::Lease::max_start_wait).
pub(crate) const MAX_START_WAIT: Duration = Duration::from_secs(10);

/// Which node ids a holder asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// This block and no other.
    This(Block),
    /// Any block of 2^`bits` node ids. The store prefers a block that can be used without waiting.
    Any {
        /// The block has 2^`bits` node ids, so 0 asks for a single node id.
        bits: u32,
    },
}

/// A holder's request for a window. All numbers are ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The first tick that the holder can use.
    pub from: u64,
    /// Number of ticks.
    pub length: u64,
}

/// Leases node ids to processes. For each node id it keeps a high-water mark, which is the end of
/// the last granted window, and a term, which grows with each new holder.
///
/// **Contract.** `conformance::store` (feature `conformance`) checks these rules:
///
/// - If blocks overlap (have a node id in common), only one [`Hold`] at a time is granted windows.
/// - Each window starts at or after the end of all earlier windows of overlapping blocks.
/// - A window is durable when [`Hold::grant`] returns it.
/// - If the outcome of a request is unknown, the holder may ask again. This can waste a window, but
///   no window is granted twice.
///
/// A wrapper of a store or of a [`Hold`] must also pass on the methods that have a default. Put
/// `#[deny(clippy::missing_trait_methods)]` on its `impl`.
pub trait Store: Send + Sync + fmt::Debug {
    /// Takes a block of node ids, until the returned `Hold` is dropped or its process ends.
    ///
    /// # Errors
    /// If no block is free, the namespace belongs to another scheme, or the store cannot be
    /// reached.
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError>;

    /// Lists the namespace's node ids that have a record or a holder, in ascending order.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError>;

    /// The limit on how far ahead of the clock a window ends.
    ///
    /// A store that has lost its records no longer knows which windows it has granted. It waits for
    /// `longest_window` before it grants a new one, so that all old windows have ended.
    fn longest_window(&self) -> Duration;

    /// The longest time that a new store makes a generator wait for its first id. A lease always
    /// accepts this wait, even if its own `max_start_wait` is shorter.
    fn longest_start(&self) -> Duration {
        self.longest_window()
    }

    /// The policy by which the store's generators accept a forward jump of wall time.
    #[doc(hidden)]
    fn on_jump(&self) -> OnJump {
        OnJump::Confirmed
    }

    /// The [reserve](crate::fleet::Reserve) of this namespace, as far as this process knows. The call
    /// sends no request.
    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        let _ = realm;
        None
    }

    /// The store's part in [changes of configuration](crate::change). A store that wraps another
    /// should pass this on. Otherwise its leases do not vote, and stop at a change.
    fn changes(&self) -> Option<&dyn Changes> {
        None
    }
}

/// Where a lease gets the node id and the long windows of its reserve.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReserveStore {
    /// Grants only node ids that the usual store does not grant.
    pub store: Arc<dyn Store>,
    /// The reserve's own namespace.
    pub realm: Realm,
    /// The longest outage of the store that the reserve covers. Its windows may end this far ahead of
    /// the clock.
    pub outage: Duration,
    /// No id may have this time or an earlier one.
    pub from: UnixTime,
}

/// A handle for a leased block of node ids. The holder requests its windows through this handle.
///
/// **Contract.** Dropping the handle frees its block. A forked child is the exception: the block
/// belongs to its parent, so dropping the child's copy must have no effect on the store.
pub trait Hold: Send + fmt::Debug {
    /// The block.
    fn block(&self) -> Block;

    /// A number that grows each time the block is taken. It can serve as a fencing token: a request
    /// with a lower term comes from an earlier holder.
    fn term(&self) -> u64;

    /// Whether the block was taken from a holder that may still run, and may not know of it yet.
    fn was_taken_over(&self) -> bool {
        false
    }

    /// The tick at which the next window begins at the earliest. No earlier holder was granted this
    /// tick or a later one.
    ///
    /// The caller must wait until the clock reaches this tick before it asks for a window.
    /// Otherwise the window could end more than [`Store::longest_window`] ahead of the clock. If
    /// the store then lost its records, it would wait only for `longest_window`, and could grant
    /// the same ticks again.
    fn begins(&self) -> u64;

    /// Returns a tick that an earlier holder's clock has already shown, or `None` if the store
    /// knows of no such tick.
    ///
    /// The caller uses this to check its own clock. A clock that is far behind this tick has been
    /// set back, and the caller is allowed to move it forward to the tick.
    ///
    /// A store can compute the tick from the record of any block: pass the record's high-water mark
    /// (the end of a granted window) to [`Reach::shown`](crate::grant::Reach::shown).
    ///
    /// # Errors
    /// If the store would refuse the next window, because it is too far ahead of the store's clock.
    /// That window starts no earlier than `from`. After this error, the caller must not move its
    /// own clock forward, because other leases that share the clock would be affected too.
    fn shown(&self, from: u64) -> Result<Option<u64>, StoreError>;

    /// The store's time plus the skew that it allows, as far as this process knows. The call sends no
    /// request.
    ///
    /// A Lamport clock accepts a received counter up to this time, in microseconds since 1970. With the
    /// default, `None`, it accepts only counters below the [marks](NodeState::mark) of the node ids.
    fn latest_time(&self) -> Option<UnixTime> {
        None
    }

    /// Returns the system clock's offset in the store's last answer, or `None` if the store has no
    /// clock of its own. The call sends no request.
    #[doc(hidden)]
    fn clock_offset(&self) -> Option<ClockOffset> {
        None
    }

    /// Grants the next window and makes it durable.
    ///
    /// The window normally starts at `ask.from` or at [`begins`](Self::begins), whichever is later,
    /// and has `ask.length` ticks. If that is too far ahead of the store's clock, the store may
    /// grant an earlier or a shorter window. It never starts before `begins`.
    ///
    /// A store that grants windows on its own schedule may not have the next one yet. After the first
    /// window, it can then return the last one again. The lease keeps its window, and soon asks again.
    ///
    /// # Errors
    /// If the block was lost ([`StoreError::is_lost`]), the clock is too far behind, or the store
    /// cannot be reached. If it could not be reached, the caller may ask again.
    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError>;

    /// Sends a heartbeat, if the store needs one. The lease's background thread calls this method
    /// frequently between renewals.
    ///
    /// # Errors
    /// The same as for [`grant`](Self::grant).
    fn keep(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// How long the lease may wait between two calls of [`keep`](Self::keep). With the default, zero,
    /// it calls about every 50 ms.
    fn keep_period(&self) -> Duration {
        Duration::ZERO
    }

    /// How often an idle lease has to call [`keep_resting`](Self::keep_resting) while it
    /// [rests](crate::Idle), that is, while it requests no windows. `None`, the default, means that
    /// the lease never rests.
    fn rest_period(&self) -> Option<Duration> {
        None
    }

    /// Keeps the block for an idle lease, which requests no windows, and checks that the block is
    /// still held. If this fails, the lease wakes up and requests windows again.
    ///
    /// # Errors
    /// The same as for [`grant`](Self::grant).
    fn keep_resting(&mut self) -> Result<(), StoreError> {
        self.keep()
    }

    /// Gives back the unused ticks. The caller guarantees that no id at or after the tick `reached`
    /// was or will be issued. Dropping the handle without a release wastes the rest of the last
    /// window.
    ///
    /// # Errors
    /// If the store cannot be reached. Then nothing has changed.
    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError>;
}

/// In the `impl Hold` of a wrapper, passes on the queries that no wrapper of ours changes. `$inner`
/// is the field with the wrapped hold. This serves idgen's own crates.
#[doc(hidden)]
#[macro_export]
macro_rules! forward_hold_queries {
    ($inner:ident) => {
        fn block(&self) -> $crate::Block {
            self.$inner.block()
        }

        fn term(&self) -> u64 {
            self.$inner.term()
        }

        fn was_taken_over(&self) -> bool {
            self.$inner.was_taken_over()
        }

        fn latest_time(&self) -> Option<::idgen_core::UnixTime> {
            self.$inner.latest_time()
        }

        fn clock_offset(&self) -> Option<$crate::ClockOffset> {
            self.$inner.clock_offset()
        }

        fn shown(&self, from: u64) -> Result<Option<u64>, $crate::StoreError> {
            self.$inner.shown(from)
        }

        fn rest_period(&self) -> Option<::core::time::Duration> {
            self.$inner.rest_period()
        }
    };
}

/// What a store knows about a block of node ids.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeState {
    /// The block.
    pub block: Block,
    /// Whether its record cannot be read.
    pub damaged: bool,
    /// A number that grows each time the block is taken.
    pub term: u64,
    /// The high-water mark: the block's next window cannot begin before this tick.
    pub mark: u64,
    /// When `mark` was recorded, by the clock of the process that recorded it. `None` if the record
    /// is damaged, or if there is no record yet because the holder waits for its first window. Then
    /// `term` and `mark` are 0 and have no meaning.
    pub written: Option<UnixTime>,
    /// The held block that overlaps this one, if any. It may be the same block, a larger one or a
    /// smaller one.
    pub holder: Option<Block>,
    /// The process id of the holder, if the store knows it.
    pub process: Option<u32>,
    /// The machine of the holding process, if the store knows it.
    pub host: Option<String>,
}

impl NodeState {
    /// Creates the state of a block that has no record and no holder. For any other block, set the
    /// fields afterwards.
    #[must_use]
    pub const fn new(block: Block) -> Self {
        Self {
            block,
            damaged: false,
            term: 0,
            mark: 0,
            written: None,
            holder: None,
            process: None,
            host: None,
        }
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl<S: Store + ?Sized> Store for Arc<S> {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        (**self).acquire(realm, wanted, events)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        (**self).nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        (**self).longest_window()
    }

    fn longest_start(&self) -> Duration {
        (**self).longest_start()
    }

    fn on_jump(&self) -> OnJump {
        (**self).on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        (**self).reserve(realm)
    }

    fn changes(&self) -> Option<&dyn Changes> {
        (**self).changes()
    }
}
