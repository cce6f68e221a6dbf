//! The meters of one `Metrics`, by label.
//!
//! **Invariant:** no meter is dropped while the registry is locked, because dropping locks it too.

use std::sync::{Arc, Weak};

use idgen_core::Scheme;

use super::{Inner, Meter, OpenedGenerator};
use crate::clock::SampledClock;
use crate::inherited::Inherited;
use crate::labels::{Label, Labelled};

#[derive(Debug, Default)]
pub(crate) struct Meters(Inherited<Labelled<Entry>>);

#[derive(Clone, Debug)]
enum Entry {
    /// A meter that is shared by name, and never removed.
    Named(Meter),
    /// The meter of one generator, which ends with that generator.
    Opened(Weak<Inner>),
}

impl Entry {
    fn meter(&self) -> Option<Meter> {
        match self {
            Self::Named(meter) => Some(meter.clone()),
            Self::Opened(inner) => inner.upgrade().map(Meter),
        }
    }
}

impl Meters {
    /// Returns the meter with this label, or creates a permanent one.
    pub(crate) fn named(&self, name: &str, scheme: Scheme, clock: &Arc<SampledClock>) -> Meter {
        let label = Label::first(name);
        let entries = self.0.lock();
        if let Some(meter) = entries.read(|entries| entries.get(&label)?.meter()) {
            return meter;
        }

        let generator = OpenedGenerator { name, scheme, probe: None, counts_calls: true };
        let meter = Meter::new(label, &generator, Arc::clone(clock), None);
        entries.update(|entries| entries.insert(&meter.0.label, Entry::Named(meter.clone())));
        meter
    }

    /// Creates a meter for one generator, with the lowest free label for its name.
    pub(crate) fn open(
        self: &Arc<Self>,
        generator: &OpenedGenerator<'_>,
        clock: &Arc<SampledClock>,
    ) -> Meter {
        let entries = self.0.lock();
        let label = entries.read(|entries| entries.free_label(generator.name));
        let meter = Meter::new(label, generator, Arc::clone(clock), Some(Arc::downgrade(self)));
        let entry = Entry::Opened(Arc::downgrade(&meter.0));
        entries.update(|entries| entries.insert(&meter.0.label, entry.clone()));
        meter
    }

    /// Returns the meters, sorted by label.
    pub(crate) fn all(&self) -> Vec<Meter> {
        self.0.lock().read(|entries| entries.subjects().filter_map(Entry::meter).collect())
    }

    /// Removes the meters of generators whose lease was closed. A handle has no reference to its
    /// meter, so closing the handle cannot close the meter directly.
    pub(crate) fn remove_closed(&self) {
        for meter in self.all() {
            let setup = meter.0.setup.get();
            if setup.probe.is_some() && setup.report().is_none() {
                meter.close();
            }
        }
    }
}

impl Meter {
    /// Returns whether this is an opened meter that has not been closed.
    pub(crate) fn is_registered(&self) -> bool {
        let Some(registry) = self.0.registry.as_ref().and_then(Weak::upgrade) else { return false };
        registry.0.lock().read(|entries| self.0.is_in(entries))
    }
}

impl Inner {
    pub(super) fn unregister(&self) {
        let Some(registry) = self.registry.as_ref().and_then(Weak::upgrade) else { return };
        registry.0.lock().update(|entries| {
            if self.is_in(entries) {
                entries.remove(&self.label);
            }
        });
    }

    fn is_in(&self, entries: &Labelled<Entry>) -> bool {
        // If this meter was closed earlier, another may have its label by now.
        matches!(entries.get(&self.label), Some(Entry::Opened(inner)) if core::ptr::eq(inner.as_ptr(), self))
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.unregister();
    }
}
