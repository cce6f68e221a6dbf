//! The lease's part in a logical clock. These calls serve the handles of `idgen`, and may change in any
//! release.
//!
//! To *observe* an id is to make all later ids greater. A *position* is a tick and a sequence as
//! one number, and the *floor* is the least position that the generator may still issue.
//!
//! **Invariant:** an observed id raises the floor, and never widens a window.

use idgen_core::generator::ErasedGenerator;
use idgen_core::{Scheme, WindowError, Windowed};

use super::Leased;

impl<G: ErasedGenerator + 'static> Leased<G> {
    /// The counter of the generator that this clone has used last. Use it only to read the clock
    /// and the layout.
    #[doc(hidden)]
    #[inline]
    pub fn line(&self) -> &dyn Windowed {
        self.generator().windowed().unwrap_or_else(|| self.state().line())
    }

    /// Whether all later ids are known to follow this position, so that the caller need not observe it.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn is_past(&self, position: u64) -> bool {
        self.state().generators.switch.is_past(position)
    }

    /// For a scheme without time: a limit above `counter` if the clock may observe it, and otherwise the
    /// first counter that it must refuse. The call waits for the store only if the counter is ahead of
    /// the store's clock. The error is a short reason from the store.
    #[doc(hidden)]
    pub fn counter_limit(&self, counter: u64) -> Result<u64, &'static str> {
        let generators = &self.state().generators;
        let window_end = generators.switch.end(generators.switch.current());
        if counter < window_end {
            return Ok(window_end);
        }

        let limit = generators.counter_limit.limit(self.state().lease(), counter);
        limit.map_err(|error| error.in_short())
    }

    /// Whether `counter_limit` accepts this counter without asking the store.
    #[doc(hidden)]
    #[must_use]
    pub fn knows_counter(&self, counter: u64) -> bool {
        let generators = &self.state().generators;
        counter < generators.switch.end(generators.switch.current())
            || counter < generators.counter_limit.known()
    }

    /// Makes all later ids follow this position, also in a forked child and with another node id. If the
    /// position is beyond the window, the keeper thread asks for a later one.
    ///
    /// If a vote has just replaced `scheme`, in which the position was read, the call does nothing,
    /// because the ids of the new scheme are greater already.
    #[doc(hidden)]
    pub fn observe_position(
        &self,
        position: u64,
        scheme: Option<&Scheme>,
    ) -> Result<(), WindowError> {
        let guard = self.state().generators.switch.lock();
        if scheme.is_some_and(|scheme| {
            !self.state().generators.current().has_layout_and_timebase_of(scheme)
        }) {
            return Ok(());
        }

        guard.observe(position)?;
        // Only the position matters here, so the clock is not read.
        let has_window = guard.has_window(0);
        drop(guard);

        if !has_window && !self.is_closed() {
            self.ask_for_window();
        }
        Ok(())
    }
}
