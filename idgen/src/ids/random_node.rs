//! The generator of an `Hlc` handle that has no lease.
//!
//! **Invariant:** each process, and each copy of a restored snapshot, picks its own random node id.
//! All of them continue from the counter that they inherited, so they keep what was observed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::clock::{ProcessClock, Ticker};
use idgen_core::generator::{BuildError, ErasedGenerator, Shared, Start};
use idgen_core::random::{RandomSource, SystemRandom};
use idgen_core::{FillError, Scheme, Stall, Window, Windowed, Word};
use idgen_fork::{ForkCell, Restore};
use idgen_lamport::{Hlc, ObserveError, Observed};

use super::hybrid_clock::HybridTicks;
use crate::Recipe;

/// Clones share the counter and the node id.
#[derive(Clone)]
pub(super) struct RandomNode(Arc<Inner>);

struct Inner {
    /// Generates ids with node id 0. A fork or a restore revokes its window.
    clock: Shared<Hlc, HybridTicks>,
    /// The node id, or 0 until this process has drawn one. It guards no other memory.
    node: ForkCell,
}

impl RandomNode {
    #[inline]
    pub(super) fn observe(&self, remote: Observed) -> Result<(), ObserveError> {
        let line = self.clock().line();
        if remote.position(line) < Windowed::floor(line) { Ok(()) } else { self.raise(remote) }
    }

    /// An id that seems too far ahead may confirm a jump of wall time.
    fn raise(&self, remote: Observed) -> Result<(), ObserveError> {
        let line = self.0.clock.line();
        match remote.raise(line) {
            Err(ObserveError::Ahead { max_drift, .. }) if ProcessClock::global().lets_follow() => {
                line.ticks().own.confirm(remote.tick, max_drift);
                remote.raise(line)
            }
            raised => raised,
        }
    }

    /// Returns `None` unless the recipe is for `Hlc`, and has neither a node id nor a window.
    pub(super) fn of(Recipe { scheme, settings, .. }: &Recipe) -> Result<Option<Self>, BuildError> {
        let Some(base) = scheme.timebase else { return Ok(None) };
        let is_free = settings.node.is_none() && settings.start == Start::Static;
        if !is_free || *scheme != Scheme::of::<Hlc>() {
            return Ok(None);
        }

        let ticks = Ticker::global().ticks(base);
        let builder = Hlc::builder().ticks(HybridTicks::new(ticks)).settings(settings).node(0);
        let node = ForkCell::new(0);
        node.reset_on(Restore::Reported);

        let clock = builder.window(Window::from_start(0)).shared()?;
        Ok(Some(Self(Arc::new(Inner { clock, node }))))
    }

    /// Returns the clock, restoring its window if necessary.
    #[inline]
    fn clock(&self) -> &Shared<Hlc, HybridTicks> {
        let clock = &self.0.clock;
        if clock.line().window_end() == 0 {
            clock.line().restore();
        }
        clock
    }

    /// Returns the node id, as the low bits of an id. Call this after reading the clock, so that a
    /// restore in between yields a new node id.
    #[inline]
    fn node(&self) -> u128 {
        loop {
            match self.0.node.load(Ordering::Relaxed) {
                0 => self.draw(),
                node => return node.into(),
            }
        }
    }

    #[cold]
    fn draw(&self) {
        let drawn = draw_node();
        // If another thread has drawn first, its node id stays.
        let _ = self.0.node.compare_exchange(0, drawn, Ordering::Relaxed, Ordering::Relaxed);
    }

    #[cold]
    #[inline(never)]
    fn try_with_window(&self) -> Result<u128, Stall> {
        Ok(self.clock().try_generate_word()? | self.node())
    }

    fn add_node(&self, words: &mut [u128]) {
        let node = self.node();
        words.iter_mut().for_each(|word| *word |= node);
    }
}

pub(super) fn draw_node() -> u64 {
    let [drawn, _] = SystemRandom.word().halves();
    drawn
}

/// Async tasks do not join the clock's queue, because waiting threads would serve them ids that
/// lack the node id.
impl ErasedGenerator for RandomNode {
    fn scheme(&self) -> &Scheme {
        self.0.clock.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        let made = self.clock().try_fill_words(out)?;
        self.add_node(&mut out[..made]);
        Ok(made)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let filled = self.clock().fill_words(out);
        self.add_node(out);
        filled
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.clock().windowed()
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        match self.0.clock.try_generate_word() {
            Ok(word) => Ok(word | self.node()),
            // A fork may have revoked the window. The second attempt returns any other stall.
            Err(_) => self.try_with_window(),
        }
    }
}
