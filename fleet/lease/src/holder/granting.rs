//! Builds a generator for a leased node id, and gives it windows.

use std::sync::Arc;
use std::sync::atomic::{Ordering, fence};

use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, ErasedGenerator, Start};
use idgen_core::{Scheme, Window, WindowError, Windowed, restore};

use crate::{Ask, Block};

/// Builds a generator from settings.
pub(crate) type Make<G> = Arc<dyn Fn(&Settings) -> Result<G, BuildError> + Send + Sync>;

/// Builds a generator of any scheme from settings.
pub(crate) type MakeAny<G> = Arc<dyn Fn(&Scheme, &Settings) -> Result<G, BuildError> + Send + Sync>;

/// Builds the generators of a lease.
pub(crate) struct Maker<G> {
    pub(crate) make: Make<G>,
    /// `None` if the scheme is compiled in.
    any: Option<MakeAny<G>>,
}

impl<G: 'static> Maker<G> {
    pub(crate) const fn fixed(make: Make<G>) -> Self {
        Self { make, any: None }
    }

    pub(crate) fn any(any: MakeAny<G>, scheme: Scheme) -> Self {
        let make = Arc::clone(&any);
        Self { make: Arc::new(move |settings| make(&scheme, settings)), any: Some(any) }
    }

    /// The maker for another scheme, if there can be one.
    pub(crate) fn of(&self, scheme: Scheme) -> Option<Self> {
        self.any.clone().map(|any| Self::any(any, scheme))
    }
}

impl<G> Clone for Maker<G> {
    fn clone(&self) -> Self {
        Self { make: Arc::clone(&self.make), any: self.any.clone() }
    }
}

/// Builds a generator for this block of node ids. It has no window yet.
pub(crate) fn build<G>(
    make: &Make<G>,
    mut settings: Settings,
    block: Block,
) -> Result<G, BuildError> {
    (settings.node, settings.start) = (Some(block.first()), Start::Nothing);
    make(&settings)
}

/// The part of a leased generator that tracks its position and accepts windows.
pub(crate) fn line_of(generator: &impl ErasedGenerator) -> &dyn Windowed {
    match generator.windowed() {
        Some(line) => line,
        None => unreachable!("a lease starts only with a generator that has a line"),
    }
}

/// Gives the generator a window that was requested in `era`, unless that era is over.
pub(crate) fn grant_in_era(
    line: &dyn Windowed,
    window: Window,
    era: u64,
) -> Result<(), WindowError> {
    if era == restore::era() {
        line.grant(window)?;
    }
    // Another thread may have noticed a restore just before the grant: see `idgen_fork::restored`.
    fence(Ordering::SeqCst);
    if era != restore::era() {
        line.revoke();
    }
    Ok(())
}

/// Shortens a request for a window so that it does not go beyond the layout's last tick. Returns
/// `Err` if the whole request lies beyond that tick, so that the store does not record an unusable
/// window.
pub(crate) fn within_layout(line: &dyn Windowed, ask: Ask) -> Result<Ask, Ask> {
    match (line.last_tick() + 1).checked_sub(ask.from) {
        None | Some(0) => Err(ask),
        Some(left) => Ok(Ask { length: ask.length.min(left), ..ask }),
    }
}
