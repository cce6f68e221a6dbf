//! Starts measuring `Ids` and `AnyIds`.

use std::sync::Weak;

use idgen_core::{IdScheme, Scheme};
use idgen_lease::{LeaseProbe, Leased};
use idgen_metrics::{Handle as _, Meter, Metered, Metrics, OpenedGenerator};

use super::any::AnyIds;
use super::typed::Ids;

impl<S: IdScheme> Ids<S> {
    /// Wraps this handle so that its calls, lease and reserve are reported in `metrics`, with
    /// `name` as the `generator` label.
    ///
    /// Call this once, and clone the result. If the label is already in use, it gets a suffix, as
    /// in `orders#2`. The series are removed when the lease is closed, or the last clone of the
    /// result is dropped.
    ///
    /// The result dereferences to a handle that is measured too, so you can pass it as `&Ids`, or
    /// [install](Metered::install) it. A handle that was cloned or installed before this call stays
    /// unmeasured. A clone of the dereferenced handle is measured, and keeps the series alive.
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
    pub fn measured(self, metrics: &Metrics, name: &str) -> Metered<Self> {
        let probe = self.backend().lease().map(Leased::probe);
        let meter = open_meter(metrics, name, *self.scheme(), probe);
        Metered::of_bare(self.to_bare(), meter)
    }
}

impl AnyIds {
    /// Wraps this handle so that its calls, lease and reserve are reported in `metrics`, like
    /// [`Ids::measured`].
    #[must_use]
    pub fn measured(self, metrics: &Metrics, name: &str) -> Metered<Self> {
        let meter = open_meter(metrics, name, *self.scheme(), self.lease_probe());
        Metered::of_bare(self.to_bare(), meter)
    }

    /// Returns the probe from which a meter reads the state of the lease.
    #[doc(hidden)]
    #[must_use]
    pub fn lease_probe(&self) -> Option<Weak<dyn LeaseProbe>> {
        self.backend.lease().map(Leased::probe)
    }
}

/// Returns a handle that still reports to the same meter, for example to keep it in a struct's field.
impl<S: IdScheme> From<Metered<Self>> for Ids<S> {
    fn from(ids: Metered<Self>) -> Self {
        ids.generator().with_meter(ids.meter().clone())
    }
}

/// Returns a handle that still reports to the same meter, for example to keep it in a struct's field.
impl From<Metered<Self>> for AnyIds {
    fn from(ids: Metered<Self>) -> Self {
        ids.generator().with_meter(ids.meter().clone())
    }
}

fn open_meter(
    metrics: &Metrics,
    name: &str,
    scheme: Scheme,
    probe: Option<Weak<dyn LeaseProbe>>,
) -> Meter {
    metrics.remove_closed();
    metrics.open_meter(&OpenedGenerator { name, scheme, probe, counts_calls: true })
}
