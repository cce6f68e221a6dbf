//! Runs an `Ids` on the scripted clock and disk of the testkit's `Machine`.
//!
//! The lease, the state folder and the clock's discipline are the usual ones. The generator reads its
//! layout at run time, because the inlined one has the process's ticker in its type.

use std::error::Error;
use std::sync::Arc;

use idgen_core::blueprint::{Blueprint, Inlined};
use idgen_core::catalog::Settings;
use idgen_core::clock::{ClockTicks, Disciplined, ScriptedClock, Timeless};
use idgen_core::generator::{AnyGenerator, BuildError, Builder, ErasedGenerator};
use idgen_core::scriptable::Scriptable;
use idgen_core::{IdScheme, Scheme};
use idgen_lease::{FileStore, Lease, MemoryDisk};

use super::Ids;
use crate::ids::backend::Backend;
use crate::ids::opening::Opening;

/// The clock of one process. It starts from wall time, and smooths out later jumps.
type ProcessClock = Arc<Disciplined<Arc<ScriptedClock>>>;

#[doc(hidden)]
impl<S: IdScheme> Scriptable for Ids<S> {
    type Disk = MemoryDisk;

    fn start_on(clock: Arc<ScriptedClock>, disk: &MemoryDisk) -> Result<Self, Box<dyn Error>> {
        let needs_lease = Opening::of::<S>()?.factory.needs_lease();
        let process_clock = Arc::new(Disciplined::new(Arc::clone(&clock)));
        let build = move |settings: &Settings| {
            generator::<S>(&process_clock, settings).map(Inlined::<S>::from)
        };

        let backend = if needs_lease {
            let store = FileStore::on("/scripted", disk.clone(), clock);
            Backend::Leased(Lease::of::<S>(store).scripted().start(build)?)
        } else {
            Backend::scripted(build(&Settings::default())?)
        };
        Ok(Self::with_backend(backend))
    }

    fn keep(&self) {
        if let Some(lease) = self.0.backend().lease() {
            lease.keep();
        }
    }

    fn exit(&self) {
        self.close();
    }

    fn crash(&self) {
        if let Some(lease) = self.0.backend().lease() {
            lease.clone().abandon();
        }
    }
}

fn generator<S: IdScheme>(
    clock: &ProcessClock,
    settings: &Settings,
) -> Result<AnyGenerator, BuildError> {
    let builder = Builder::of(Scheme::of::<S>()).settings(settings);
    let Some(base) = S::TIMEBASE else {
        let ticks = Timeless::new(Arc::clone(clock));
        return Blueprint::of::<S>()?.generator_from(builder.ticks(ticks));
    };
    let ticks = ClockTicks::new(Arc::clone(clock), base);

    // A scheme with an optional node id draws those bits, for each process or for each id.
    #[cfg(feature = "lamport")]
    if Scheme::of::<S>() == Scheme::of::<idgen_lamport::Hlc>() {
        let builder = builder.ticks(ticks).max_drift(idgen_lamport::Hlc::MAX_OFFSET);
        let builder = builder.node(crate::ids::random_node::draw_node());
        return builder.window(idgen_core::Window::from_start(0)).erased().map(Into::into);
    }
    if S::OPTIONAL_NODE.is_some() {
        let ids = Builder::<S>::over(ticks).refined(S::LINE).tailed()?;
        return Ok(AnyGenerator::from(Box::new(ids) as Box<dyn ErasedGenerator>));
    }

    Blueprint::of::<S>()?.generator_from(builder.ticks(ticks))
}
