//! The handles as logical clocks.

use idgen_core::generator::ErasedGenerator;
use idgen_core::{Id, IdScheme, Scheme};
use idgen_lamport::{LogicalClock, ObserveError, Observed};
use idgen_lease::Leased;

use super::any::AnyIds;
use super::any_id::AnyId;
use super::backend::{Backend, Observer};
use super::typed::Ids;

impl<S: IdScheme> Ids<S> {
    /// Advances this logical clock past an id that was received from another process. All later ids
    /// from this handle and its clones are greater, even in a forked child or after the node id
    /// changes.
    ///
    /// This method is for `Lamport`, `Hlc`, and any other layout that has only a tick, a sequence
    /// and a node id, in that order. For other schemes it does not compile, because their ids have
    /// no causal order.
    ///
    /// A restarted process usually gets a different node id, whose counter can be lower. So after
    /// opening, observe the greatest id that your app has stored. With a fixed, leased node id, the
    /// handle continues after its own earlier ids automatically.
    ///
    /// The call normally works in memory. If the id is beyond the lease's current window, the next
    /// `generate` waits for a later window. The call itself blocks only if a Lamport counter is
    /// ahead of the store's clock, because the store must then confirm that it granted that
    /// counter.
    ///
    /// # Errors
    /// Returns an error if the id is implausibly far ahead, or the store cannot confirm it. The
    /// handle is then unchanged.
    ///
    /// # Example
    /// ```
    /// use idgen::prelude::*;
    ///
    /// let here = Ids::<Lamport>::from_env()?;
    /// let there = Ids::<Lamport>::from_env()?;
    ///
    /// let sent = there.generate_batch(100)?[99];
    /// here.observe(sent)?;
    /// assert!(here.generate()? > sent);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[inline]
    pub fn observe(&self, remote: Id<S>) -> Result<(), ObserveError> {
        // Asserting here makes the compiler's error point at the caller's line.
        const { Observed::assert_causal::<S>() };
        observe(self.backend(), Observed::of(remote), None)
    }
}

impl<S: IdScheme> LogicalClock for Ids<S> {
    fn observe(&self, remote: Id<S>) -> Result<(), ObserveError> {
        self.observe(remote)
    }
}

impl AnyIds {
    /// Advances this logical clock past an id that was received from another process, like
    /// [`Ids::observe`].
    ///
    /// # Errors
    /// Returns the same errors as `Ids::observe`. Also fails if the handle's scheme is not a
    /// logical clock, or the id has a different layout. Ids from before a change of the fleet's
    /// layout are accepted.
    pub fn observe(&self, remote: AnyId) -> Result<(), ObserveError> {
        let scheme = self.scheme();
        if !scheme.layout.is_causal() {
            return Err(ObserveError::NoClock { scheme: scheme.name });
        }
        if self.is_before_change(remote) {
            return Ok(());
        }
        if !std::ptr::eq(remote.scheme(), scheme)
            && remote.scheme().layout != scheme.layout
            // The old ids of a successor's file have their own scheme, but belong to this clock.
            && remote.scheme() != self.scheme_of(remote.word())
        {
            let remote = remote.scheme().name;
            return Err(ObserveError::OtherScheme { remote, scheme: scheme.name });
        }

        observe(self.handle.backend(), Observed::in_scheme(scheme, remote.word()), Some(scheme))
    }

    /// Returns `true` if [`observe`](Self::observe) can handle this id without contacting the
    /// store. Otherwise, an async program should call `observe` on a thread that may block.
    ///
    /// See [`Ids::observe`] for an example of observing.
    #[must_use]
    pub fn observes_in_memory(&self, remote: AnyId) -> bool {
        match self.handle.backend() {
            Backend::Leased(leased) if self.scheme().timebase.is_none() => {
                leased.knows_counter(remote.parts().tick)
            }
            _ => true,
        }
    }

    /// Returns whether the id is from the layout that a vote has replaced. Every current id is
    /// greater, so there is nothing to observe.
    fn is_before_change(&self, remote: AnyId) -> bool {
        self.succession().is_some_and(|both| remote.word() <= both.predecessor().last_id.into())
    }
}

/// Observes an id. If a vote can replace the handle's scheme, `read_in` is the scheme that was used
/// to unpack `remote`.
#[inline]
fn observe<G: ErasedGenerator>(
    backend: &Backend<G>,
    remote: Observed,
    read_in: Option<&Scheme>,
) -> Result<(), ObserveError> {
    match backend {
        Backend::Leased(leased) => observe_leased(leased, remote, read_in),
        Backend::Unleased { observer: Observer::Repeatable(ids), .. } => {
            ids.skip_past(remote.tick, remote.sequence);
            Ok(())
        }
        Backend::Unleased { observer: Observer::Hybrid(line), .. } => line.observe(remote),
        Backend::Unleased { generator, .. } => match generator.windowed() {
            Some(line) if remote.position(line) < line.floor() => Ok(()),
            Some(line) => remote.raise(line),
            None => Err(ObserveError::NoClock { scheme: generator.scheme().name }),
        },
    }
}

#[inline]
fn observe_leased<G: ErasedGenerator>(
    leased: &Leased<G>,
    remote: Observed,
    read_in: Option<&Scheme>,
) -> Result<(), ObserveError> {
    let position = remote.position(leased.line());
    if leased.is_past(position) { Ok(()) } else { observe_newer(leased, remote, position, read_in) }
}

#[inline(never)]
fn observe_newer<G: ErasedGenerator>(
    leased: &Leased<G>,
    remote: Observed,
    position: u64,
    read_in: Option<&Scheme>,
) -> Result<(), ObserveError> {
    if remote.has_time {
        remote.check(leased.line())?;
    } else {
        // Ask the store what it has granted. A fixed limit on the jump would reject valid counters
        // after the store has lost its records.
        let remote = remote.tick;
        let limit = leased.counter_limit(remote);
        let limit = limit.map_err(|why| ObserveError::Unchecked { remote, why })?;
        if remote >= limit {
            return Err(ObserveError::NotGranted { remote, limit });
        }
    }

    Ok(leased.observe_position(position, read_in)?)
}
