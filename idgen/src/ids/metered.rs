//! Starts measuring `Ids` and `AnyIds`.

use std::sync::Weak;

use idgen_core::IdScheme;
use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_lease::{LeaseProbe, Leased};
use idgen_metrics::{Meter, Metrics, OpenedGenerator};

use super::any::AnyIds;
use super::handle::Handle;
use super::typed::Ids;

impl<S: IdScheme> Ids<S> {
    /// Returns a handle whose calls, lease and reserve are reported in `metrics`, with `name` as the
    /// `generator` label.
    ///
    /// Call this once, and clone or [install](Self::install) the result. A handle that was cloned or
    /// installed before this call stays unmeasured. If the label is already in use, it gets a suffix,
    /// as in `orders#2`. The series are removed when the lease is closed, or the last clone of the
    /// result is dropped.
    ///
    /// Counts are exact, and every call that waits or fails is timed. Of a busy thread's other calls
    /// for one id, a random sample is timed.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let metrics = idgen::metrics::Metrics::new();
    /// let ids = Ids::<Snowflake>::from_env()?.measured(&metrics, "orders");
    /// ids.generate()?;
    /// assert!(metrics.encode().contains(r#"idgen_lease_healthy{generator="orders"} 1"#));
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn measured(self, metrics: &Metrics, name: &str) -> Self {
        Self(measured(&self.0, metrics, name))
    }

    /// Returns the meter that this handle reports to, or `None` unless it is
    /// [measured](Self::measured).
    #[must_use]
    pub fn meter(&self) -> Option<&Meter> {
        self.0.meter()
    }
}

impl AnyIds {
    /// Returns a handle whose calls, lease and reserve are reported in `metrics`, like
    /// [`Ids::measured`].
    #[must_use]
    pub fn measured(self, metrics: &Metrics, name: &str) -> Self {
        self.with_handle(measured(&self.handle, metrics, name))
    }

    /// Returns the meter that this handle reports to, or `None` unless it is
    /// [measured](Self::measured).
    #[must_use]
    pub fn meter(&self) -> Option<&Meter> {
        self.handle.meter()
    }

    /// Returns a clone that reports its calls to this meter.
    #[doc(hidden)]
    #[must_use]
    pub fn with_meter(&self, meter: Meter) -> Self {
        self.with_handle(self.handle.with_meter(meter))
    }

    /// Returns the lease, which the language packages close in their own way.
    #[doc(hidden)]
    #[must_use]
    pub fn lease(&self) -> Option<&Leased<AnyGenerator>> {
        self.handle.backend().lease()
    }

    /// Returns the probe from which a meter reads the state of the lease.
    #[doc(hidden)]
    #[must_use]
    pub fn lease_probe(&self) -> Option<Weak<dyn LeaseProbe>> {
        self.lease().map(Leased::probe)
    }
}

fn measured<G: ErasedGenerator>(handle: &Handle<G>, metrics: &Metrics, name: &str) -> Handle<G> {
    let probe = handle.backend().lease().map(Leased::probe);
    let generator = OpenedGenerator { name, scheme: *handle.scheme, probe, counts_calls: true };

    metrics.remove_closed();
    handle.with_meter(metrics.open_meter(&generator))
}
