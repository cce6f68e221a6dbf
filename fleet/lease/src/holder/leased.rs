//! `Leased`: wraps a generator so that it issues ids only in ticks that a store has granted.
//!
//! The wrapped generator counts on a *line*, which never changes its node id. After a fork or a lost
//! node id, the lease therefore builds another generator, and a *switch* says which line is current.

mod asynchronous;
mod forked;
mod observing;
mod stalls;

use core::convert::identity;
use core::fmt;
use std::sync::{Arc, Weak};

use idgen_core::generator::{BoxedGenerate, ErasedGenerator, Generator};
use idgen_core::succession::Succession;
use idgen_core::{FillError, GenerateError, Id, Scheme, Stall};
use idgen_fork::Cursor;

use super::exit::ExitFlag;
use super::rest::Phase;
use super::state::LeaseState;
use crate::{Block, Health, LeaseProbe, ReserveHealth};

/// A generator with a leased node id. It issues ids from windows: ranges of ticks that the lease
/// reserves in a store before they are needed.
///
/// The lease adds no cost per id. Every generator already checks each id against an upper limit,
/// and the lease only makes sure that this limit is not past the end of the window.
///
/// If the store stops granting windows, the generator keeps issuing ids until its last window ends.
/// It then goes on from its [reserve](Self::reserve) if it has one, and otherwise stalls until
/// renewals work again. [`health`](Self::health) and the error say why.
///
/// After 5 s without ids the lease rests, which means that it stops renewing its window. The next
/// id then has to wait for the store to grant a window. See [`Idle`](crate::Idle).
///
/// Async programs call [`generate_async`](Self::generate_async), which waits without blocking the
/// thread.
///
/// A forked child never issues ids from its parent's window. It takes a node id of its own, or
/// returns an error if the lease asks for a specific node id.
///
/// A [restored snapshot](idgen_core::restore) drops its window too, and takes another node id. If
/// the lease asks for a specific node id, it waits for the end of the dropped window.
///
/// If the fleet [changes its configuration](crate::change), the lease votes, and follows if it can.
///
/// All clones share one lease. Give each thread its own clone: an `Arc` around the generator
/// would add one more pointer to follow for each id. The lease ends when the last clone is dropped,
/// or when any clone is [closed](Self::close) or [abandoned](Self::abandon).
///
/// Dropping the last clone gives back the unused ticks. A separate thread records this in the store,
/// and the drop waits at most one second for that thread. If the store hangs, the thread keeps the
/// node id until the store answers or the process ends. A lease
/// [without a keeper](crate::Lease::without_keeper) starts no thread: the drop waits for the store
/// as long as it takes.
pub struct Leased<G: ErasedGenerator + 'static> {
    /// The generator that this clone has used last. A stall moves the cursor on.
    cursor: Cursor<LeaseState<G>, G>,
    /// Shared by all clones, so that the lease ends when the last clone is dropped.
    closer: Arc<CloseOnDrop<G>>,
}

/// Ends the lease when it is dropped.
struct CloseOnDrop<G: ErasedGenerator + 'static> {
    state: Arc<LeaseState<G>>,
    at_exit: ExitFlag,
}

impl<G: ErasedGenerator + 'static> Leased<G> {
    pub(crate) fn new(state: Arc<LeaseState<G>>) -> Self {
        let closer =
            Arc::new(CloseOnDrop { state: Arc::clone(&state), at_exit: ExitFlag::default() });
        Self { cursor: Cursor::new(state, LeaseState::generator), closer }
    }

    /// Returns the block of node ids that this process holds, together with the block's *term*. The
    /// term is a number that grows each time the block gets a new holder.
    ///
    /// Returns `None` if the process holds no node id at the moment. The call never blocks.
    #[must_use]
    pub fn held(&self) -> Option<(Block, u64)> {
        let held = self.state().current_period().node()?.held();
        if self.is_closed() { None } else { held }
    }

    /// Whether windows are renewed.
    ///
    /// A forked child is [homeless](Health::Homeless) until it has a node id of its own. This call
    /// makes it take one. The child's first call waits up to 0.25 s for that, and no other call waits.
    #[must_use]
    pub fn health(&self) -> Health {
        self.health_of_new_child().unwrap_or_else(|| self.state().health())
    }

    /// Whether a call would get an id: from the window, from the reserve, or from a store that renews
    /// the lease. This makes no id, and does not wake a lease that rests. In a forked child, it acts
    /// as [`health`](Self::health) does.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        let is_good = self.health().is_good();
        let line = self.state().line();
        let has_reserve = || self.reserve().is_some_and(|reserve| !reserve.left.is_zero());
        let can_get_ticks =
            line.has_window() || has_reserve() || (is_good && !self.is_renewal_pending());

        can_get_ticks && !self.is_closed() && line.now() <= line.last_tick()
    }

    /// Whether a lease that is in use is waiting for its store. If the window has ended meanwhile,
    /// the store hangs.
    fn is_renewal_pending(&self) -> bool {
        let state = self.state();
        let node = state.current_period().node();
        state.rest().phase() == Phase::Awake && node.is_some_and(|node| node.is_renewing())
    }

    /// The state of the [reserve](crate::fleet::Reserve), from which ids are generated while
    /// [`health`](Self::health) is bad. `None` if the store has no reserve, or the node id is fixed.
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        self.state().reserve_health()
    }

    /// Returns the probe from which metrics read the state of the lease.
    #[doc(hidden)]
    #[must_use]
    pub fn probe(&self) -> Weak<dyn LeaseProbe> {
        Arc::<LeaseState<G>>::downgrade(self.state())
    }

    /// Whether the lease is [resting](crate::Idle): it has stopped renewing its window because no ids are
    /// being made.
    ///
    /// The answer dates from the last time that the keeper thread checked. A resting lease still
    /// holds its node id, and its health is good. Calling this method does not wake the lease.
    #[must_use]
    pub fn is_resting(&self) -> bool {
        self.state().rest().phase() == Phase::Resting
    }

    /// Keeps the window renewed from now on in this process, as
    /// [`Idle::Renew`](crate::Idle::Renew) does. Use this method if other code started the lease,
    /// so that you could not choose the setting. The call never blocks.
    pub fn never_rest(&self) {
        self.state().rest().forbid();
        if self.state().health().is_good() {
            self.state().wake();
        }
    }

    /// The end of the current window: the first tick that is not reserved yet. While the lease
    /// [rests](Self::is_resting), this tick can be in the past.
    #[must_use]
    pub fn window_end(&self) -> u64 {
        let node = self.state().current_period().node();
        let switch = &self.state().generators.switch;
        match node {
            Some(node) => node.end(),
            None => switch.end(switch.current()),
        }
    }

    /// Returns an id if the generator that was used last has one. Unlike `try_generate_word`, this
    /// tries no other generator and does not wake the lease, so call that method after `None`.
    #[doc(hidden)]
    #[inline(always)]
    pub fn try_generate_word_now(&self) -> Option<u128> {
        self.generator().try_word()
    }

    /// Renews the window if half of it is used up.
    ///
    /// Normally a background thread, the keeper, does this each time it wakes. Call this method
    /// regularly if the lease was started without a keeper.
    pub fn keep(&self) {
        self.state().keep();
    }

    /// Whether the lease is [scripted](crate::Lease::scripted).
    #[doc(hidden)]
    #[must_use]
    pub fn is_scripted(&self) -> bool {
        self.state().lease().is_scripted
    }

    /// The old and the new scheme, if the lease has followed a [change](crate::change) of the layout.
    #[must_use]
    pub fn succession(&self) -> Option<&Succession> {
        self.state().lease().succession.as_ref()
    }

    /// The scheme of an id of this generator, if the layout has changed since the start and the id is
    /// a later one.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn later_scheme(&self, word: u128) -> Option<&'static Scheme> {
        self.state().later_scheme(word)
    }

    /// Simulates a fork, and returns the child's copy of the generator.
    ///
    /// The copy stands at the first tick that the original has not used, but has no window. Its
    /// lease uses `store`. Returns `None` if the original holds no node id.
    ///
    /// # Errors
    /// If the generator cannot be built a second time.
    #[cfg(feature = "simulation")]
    pub fn forked(
        &self,
        store: impl crate::Store + 'static,
    ) -> Option<Result<Self, crate::LeaseError>> {
        Some(self.state().forked(Arc::new(store))?.map(Self::new))
    }

    /// Ends the lease for all clones, and gives back the node id and the unused ticks, as dropping
    /// the last clone does. It waits as long as that drop would.
    ///
    /// Other threads may be generating meanwhile: no tick that they use is given back. Afterwards
    /// all calls fail at once, also those that were waiting.
    ///
    /// A second call does nothing. In a forked child, the call leaves the parent's lease alone. A
    /// lease with a keeper thread can also be closed in an `atexit` handler.
    pub fn close(&self) {
        self.state().close();
    }

    /// Like [`close`](Self::close), for an exit hook. Blocking calls on other threads wait for the end
    /// of the process before they fail.
    #[doc(hidden)]
    pub fn close_at_exit(&self) {
        if !self.is_closed() {
            self.closer.at_exit.set_and_close(|| self.close());
        }
    }

    /// Whether the lease was [closed](Self::close) or [abandoned](Self::abandon).
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.state().has_ended()
    }

    /// Ends the lease as a crash would. The node id is free at once, but the unused ticks of its
    /// window are not given back, so the next holder cannot use them.
    ///
    /// Clones of the generator get no more ids. If a renewal is waiting for the store, this call
    /// waits up to one second for it to finish. For a lease without a keeper thread, the wait has no
    /// limit.
    pub fn abandon(self) {
        self.state().abandon();
    }

    #[inline]
    fn state(&self) -> &Arc<LeaseState<G>> {
        self.cursor.owner()
    }

    /// The generator that a call tries first. If it stalls, repeat the call on `Leased` itself, which
    /// can wait or switch to another generator.
    #[doc(hidden)]
    #[inline(always)]
    #[must_use]
    pub fn generator(&self) -> &G {
        self.cursor.get()
    }
}

impl<G: Generator + ErasedGenerator + 'static> Generator for Leased<G> {
    type Scheme = G::Scheme;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
        self.generator()
            .generate_or(|stall| self.retry_for_nonblocking_call(stall, G::try_generate))
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
        self.generator().generate_or(|stall| {
            self.generate_after_stall(stall, G::try_generate, stalls::id_from_word)
        })
    }

    fn generate_boxed(&self) -> BoxedGenerate<'_, G::Scheme> {
        Box::pin(self.generate_async())
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        match self.generator().try_fill(out) {
            Ok(len) => Ok(len),
            Err(stall) => self.retry_for_nonblocking_call(stall, |ids| ids.try_fill(out)),
        }
    }

    #[inline]
    fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        match self.generator().try_fill(out) {
            Ok(len) if len == out.len() => Ok(()),
            Ok(len) => self.fill_from(len, out),
            // `fill_from` tries again, and handles the stall if it persists.
            Err(_) => self.fill_from(0, out),
        }
    }
}

impl<G: ErasedGenerator + 'static> ErasedGenerator for Leased<G> {
    fn scheme(&self) -> &Scheme {
        self.state().generator().scheme()
    }

    fn present_tick(&self) -> Option<u64> {
        self.state().generator().present_tick()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        match self.generator().try_fill_words(out) {
            Ok(len) => Ok(len),
            Err(stall) => self.retry_for_nonblocking_call(stall, |ids| ids.try_fill_words(out)),
        }
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.fill_all(out, |rest| self.try_generators(|ids| ids.try_fill_words(rest)), identity)
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        match self.generator().try_generate_word() {
            Ok(word) => Ok(word),
            Err(stall) => self.retry_for_nonblocking_call(stall, G::try_generate_word),
        }
    }

    #[inline]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        match self.generator().try_generate_word() {
            Ok(word) => Ok(word),
            Err(stall) => self.generate_after_stall(stall, G::try_generate_word, identity),
        }
    }
}

impl<G: ErasedGenerator + 'static> Clone for Leased<G> {
    fn clone(&self) -> Self {
        let cursor = Cursor::new(Arc::clone(self.state()), LeaseState::generator);
        Self { cursor, closer: Arc::clone(&self.closer) }
    }
}

impl<G: ErasedGenerator + 'static> Drop for CloseOnDrop<G> {
    fn drop(&mut self) {
        self.state.close();
    }
}

impl<G: ErasedGenerator + 'static> fmt::Debug for Leased<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leased").field("lease", self.state().lease()).finish_non_exhaustive()
    }
}
