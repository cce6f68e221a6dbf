//! `Leased`: wraps a generator so that it issues ids only in ticks that a store has granted.

use core::fmt;
use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::Ticks;
use idgen_core::generator::{ErasedGenerator, Generator, Patience};
use idgen_core::{FillError, GenerateError, Id, Scheme, Stall, restore};
use idgen_fork::generation;

use crate::keeper::Tenancy;
use crate::rest::Phase;
use crate::{Block, Health, Idle};

/// How often a stalled generator checks whether a new generator has replaced it, as after a fork.
const POLL: Duration = Duration::from_millis(1);

/// Limits how much of the caller's `max_wait` a single sleep can use up.
///
/// A sleep should last only [`POLL`]. If it takes far longer, the process was stopped or the
/// machine was suspended. The keeper thread had no chance to renew the window meanwhile, so the
/// lost time should not make the caller give up.
const LONGEST_POLL: Duration = Duration::from_millis(10);

/// The reason given for a stall while a renewal is still waiting for the store.
const STORE_HANGS: &str =
    "the disk or server that stores the lease does not answer; ids will resume when it does";

/// The reason given for a stall while the lease waits for the end of a dropped window.
const RESTORED: &str = "the process may be a restored snapshot, so it dropped its window; ids will \
    resume when that window has ended";

/// A generator with a leased node id. It issues ids from windows: ranges of ticks that the lease
/// reserves in a store before they are needed.
///
/// The lease adds no cost per id. Every generator already checks each id against an upper limit,
/// and the lease only makes sure that this limit is not past the end of the window.
///
/// If the store stops granting windows, the generator keeps issuing ids until its last window ends.
/// It then stalls until renewals work again. [`health`](Self::health) and the error say why.
///
/// After 5 s without ids the lease rests, which means that it stops renewing its window. The next
/// id then has to wait for the store to grant a window. See [`Idle`].
///
/// A forked child never issues ids from its parent's window. It takes a node id of its own, or
/// returns an error if the lease asks for a specific node id.
///
/// A [restored snapshot](idgen_core::restore) drops its window too, and takes another node id. If
/// the lease asks for a specific node id, it waits for the end of the dropped window.
///
/// All clones share one generator. Give each thread its own clone: an `Arc` around the generator
/// would add one more pointer to follow for each id. The lease ends when the last clone is dropped,
/// or when any clone is [abandoned](Self::abandon).
///
/// Dropping the last clone gives back the unused ticks. A separate thread records this on the disk,
/// and the drop waits at most one second for that thread. If the disk hangs, the thread keeps the
/// node id until the disk answers or the process ends. A lease
/// [without a keeper](crate::Lease::without_keeper) starts no thread: the drop waits for the disk
/// as long as it takes.
pub struct Leased<G: ErasedGenerator + 'static> {
    tenancy: Arc<Tenancy<G>>,
    /// Shared by all clones, so that the lease ends when the last clone is dropped.
    end: Arc<End<G>>,
}

/// Ends the lease when it is dropped.
struct End<G: ErasedGenerator + 'static>(Arc<Tenancy<G>>);

impl<G: ErasedGenerator + 'static> Leased<G> {
    pub(crate) fn new(tenancy: Arc<Tenancy<G>>) -> Self {
        let end = Arc::new(End(Arc::clone(&tenancy)));
        Self { tenancy, end }
    }

    /// Returns the block of node ids that this process holds, together with the block's *term*. The
    /// term is a number that grows each time the block gets a new holder.
    ///
    /// Returns `None` if the process holds no node id at the moment. The call never blocks.
    #[must_use]
    pub fn held(&self) -> Option<(Block, u64)> {
        let link = self.tenancy.last();
        // In a forked child, the inherited node id belongs to the parent.
        if link.born == generation() { link.held() } else { None }
    }

    /// Whether windows are renewed.
    #[must_use]
    pub fn health(&self) -> Health {
        self.tenancy.health()
    }

    /// Whether the lease is [resting](Idle): it has stopped renewing its window because no ids are
    /// being made.
    ///
    /// The answer dates from the last time that the keeper thread checked. A resting lease still
    /// holds its node id, and its health is good. Calling this method does not wake the lease.
    #[must_use]
    pub fn is_resting(&self) -> bool {
        self.tenancy.rest().phase() == Phase::Resting
    }

    /// Keeps the window renewed from now on in this process, as [`Idle::Renew`] does. Use this
    /// method if other code started the lease, so that you could not choose the setting. The call
    /// never blocks.
    pub fn never_rest(&self) {
        self.tenancy.rest().forbid();
        if self.health().is_good() {
            self.tenancy.wake();
        }
    }

    /// The end of the current window: the first tick that is not reserved yet. While the lease
    /// [rests](Self::is_resting), this tick can be in the past.
    #[must_use]
    pub fn window_end(&self) -> u64 {
        self.tenancy.last().end()
    }

    /// Renews the window if half of it is used up.
    ///
    /// Normally a background thread, the keeper, does this each time it wakes. Call this method
    /// regularly if the lease was started without a keeper.
    pub fn keep(&self) {
        self.tenancy.keep();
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
        Some(self.tenancy.forked(Arc::new(store))?.map(Self::new))
    }

    /// Ends the lease as a crash would. The node id is free at once, but the unused ticks of its
    /// window are not given back, so the next holder cannot use them.
    ///
    /// Use this method if another thread might still be generating. Clones of the generator get no
    /// more ids. If a renewal is waiting for the disk, this call waits up to one second for it to
    /// finish. For a lease without a keeper thread, the wait has no limit.
    pub fn abandon(self) {
        self.tenancy.abandon();
    }

    /// Handles a stall of the first generator, by trying the generators that have replaced it.
    ///
    /// A generator is replaced only when the process forks or loses its node id. If no generator
    /// has a window, this method wakes the keeper thread, which asks the store for a new window.
    #[cold]
    fn try_successors<R>(
        &self,
        stall: Stall,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<R, Stall> {
        if !matches!(stall, Stall::WindowEnded { .. }) {
            return Err(stall);
        }
        let (mut link, mut stall) = (&self.tenancy.first, stall);
        while let Some(next) = link.next.get() {
            match attempt(&next.generator) {
                // If all generators stall, the caller gets the newest generator's stall.
                Err(ended @ Stall::WindowEnded { .. }) => (link, stall) = (next, ended),
                tried => return tried,
            }
        }
        self.tenancy.rest().interrupt();
        if self.tenancy.lease.kept {
            // If the thread cannot be started, the next call tries again.
            let _ = self.tenancy.start_keeper();
            // Wake the keeper only if renewals are working. If they are failing, making it retry
            // sooner would not help.
            if self.health().is_good() {
                self.tenancy.wake();
            }
        }
        Err(stall)
    }

    /// Like `try_successors`, for calls that make only one attempt, such as `try_generate`.
    ///
    /// With [`Idle::Auto`], an idle lease stops renewing its window, but that must not make these
    /// calls fail. So if the lease has been idle, this method waits for the next window, and keeps
    /// the lease renewing from then on.
    #[cold]
    #[inline(never)]
    fn try_successors_once<R>(
        &self,
        stall: Stall,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<R, Stall> {
        let (tried, lease) = (self.try_successors(stall, &mut attempt), &self.tenancy.lease);
        if matches!(tried, Err(Stall::WindowEnded { .. }))
            && lease.idle == Idle::Auto
            && self.tenancy.rest().has_rested()
        {
            self.never_rest();
            self.tenancy.rest().wait_until_awake(lease.max_wait());
            return attempt(&self.tenancy.last().generator);
        }
        tried
    }

    /// Tries the first generator and then its replacements, without waiting.
    fn attempt<R>(&self, mut attempt: impl FnMut(&G) -> Result<R, Stall>) -> Result<R, Stall> {
        attempt(&self.tenancy.first.generator).or_else(|stall| self.try_successors(stall, attempt))
    }

    #[cold]
    #[inline(never)]
    fn generate_after_stall(&self, stall: Stall) -> Result<Id<G::Scheme>, GenerateError>
    where
        G: Generator,
    {
        match self.try_successors(stall, G::try_generate) {
            Ok(id) => Ok(id),
            Err(stall) => self.wait(stall, || self.attempt(G::try_generate)),
        }
    }

    /// Retries until an attempt succeeds, or the lease's `max_wait` has passed.
    ///
    /// A step of the clock can drop the window, and must not make calls fail. So unless the program
    /// has set `max_wait`, the call also waits for the end of a dropped window.
    #[cold]
    fn wait<R>(
        &self,
        stall: Stall,
        mut attempt: impl FnMut() -> Result<R, Stall>,
    ) -> Result<R, GenerateError> {
        let (lease, ticks) = (&self.tenancy.lease, LastLine(&self.tenancy));
        let mut wait =
            |most| Patience::new(&ticks, most, self.scheme().name).until(stall, &mut attempt);
        let link = self.tenancy.last();
        let era = link.era();
        wait(lease.max_wait())
            .or_else(|error| match lease.settings.max_wait {
                None if link.born == generation() && era != restore::era() => {
                    wait(lease.max_wait().saturating_add(lease.store.longest_window()))
                }
                _ => Err(error),
            })
            .map_err(|error| self.explained(error))
    }

    /// Fills the rest of `out`. Its first `filled` ids are already there.
    #[cold]
    #[inline(never)]
    fn fill_from(&self, filled: usize, out: &mut [Id<G::Scheme>]) -> Result<(), FillError>
    where
        G: Generator,
    {
        let (_, rest) = out.split_at_mut(filled);
        self.fill_all(rest, |rest| self.attempt(|ids| ids.try_fill(rest)))
            .map_err(|failed| FillError::new(filled + failed.filled, out.len(), failed.error))
    }

    /// Fills `out` in parts, and waits whenever the generator stalls.
    fn fill_all<I>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Result<(), FillError> {
        let (mut filled, asked) = (0, out.len());
        while filled < asked {
            let rest = &mut out[filled..];
            filled += attempt(rest)
                .or_else(|stall| self.wait(stall, || attempt(rest)))
                .map_err(|error| FillError::new(filled, asked, error))?;
        }
        Ok(())
    }

    /// If the error is that the window has ended, adds the reason why it was not renewed.
    fn explained(&self, error: GenerateError) -> GenerateError {
        let GenerateError::WindowEnded(ended) = error else { return error };
        match self.health().error() {
            Some(why) => ended.because(why.in_short()).into(),
            None if self.tenancy.last().is_renewing() => ended.because(STORE_HANGS).into(),
            None if self.held().is_some() && self.tenancy.last().is_dropped() => {
                ended.because(RESTORED).into()
            }
            None => error,
        }
    }

    fn try_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.attempt(|ids| ids.try_fill_words(out))
    }
}

/// The clock on which a stalled caller waits. It reads the time from this process's newest
/// generator.
///
/// It sleeps for at most [`POLL`] at a time, so that the caller soon notices if a new generator
/// takes over.
struct LastLine<'a, G>(&'a Tenancy<G>);

impl<G: ErasedGenerator + 'static> Ticks for LastLine<'_, G> {
    fn now(&self) -> u64 {
        self.0.last().line().now()
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        self.0.last().line().wait_for(tick, at_most.min(POLL)).min(LONGEST_POLL)
    }
}

impl<G: Generator + ErasedGenerator + 'static> Generator for Leased<G> {
    type Scheme = G::Scheme;

    #[inline]
    fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
        self.tenancy
            .first
            .generator
            .generate_or(|stall| self.try_successors_once(stall, G::try_generate))
    }

    #[inline]
    fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
        self.tenancy.first.generator.generate_or(|stall| self.generate_after_stall(stall))
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        match self.tenancy.first.generator.try_fill(out) {
            Ok(len) => Ok(len),
            Err(stall) => self.try_successors_once(stall, |ids| ids.try_fill(out)),
        }
    }

    #[inline]
    fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        match self.tenancy.first.generator.try_fill(out) {
            Ok(len) if len == out.len() => Ok(()),
            Ok(len) => self.fill_from(len, out),
            Err(_) => self.fill_from(0, out),
        }
    }
}

impl<G: ErasedGenerator + 'static> ErasedGenerator for Leased<G> {
    fn scheme(&self) -> &Scheme {
        self.tenancy.first.generator.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        match self.tenancy.first.generator.try_fill_words(out) {
            Ok(len) => Ok(len),
            Err(stall) => self.try_successors_once(stall, |ids| ids.try_fill_words(out)),
        }
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.fill_all(out, |rest| self.try_words(rest))
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        let attempt = || {
            let mut word = [0];
            self.try_words(&mut word).map(|_| word[0])
        };
        match attempt() {
            Ok(word) => Ok(word),
            Err(stall) => self.wait(stall, attempt),
        }
    }
}

impl<G: ErasedGenerator + 'static> Clone for Leased<G> {
    fn clone(&self) -> Self {
        Self { tenancy: Arc::clone(&self.tenancy), end: Arc::clone(&self.end) }
    }
}

impl<G: ErasedGenerator + 'static> Drop for End<G> {
    fn drop(&mut self) {
        self.0.end();
        self.0.give_back();
    }
}

impl<G: ErasedGenerator + 'static> fmt::Debug for Leased<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leased").field("lease", &self.tenancy.lease).finish_non_exhaustive()
    }
}
