//! Connects `Ids` and `AnyIds` to `Metered`, which measures their calls.

use std::sync::Weak;

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{GenerateError, Id, IdScheme, Scheme, Stall};
use idgen_lease::{LeaseProbe, Leased};
use idgen_metrics::{Handle, Meter, Metered, Metrics, OpenedGenerator};

use super::any::AnyIds;
use super::any_id::AnyId;
use super::typed::Ids;

impl<S: IdScheme> Ids<S> {
    /// Wraps this handle so that its calls, lease and reserve are reported in `metrics`, with
    /// `name` as the `generator` label.
    ///
    /// Call this once, and clone the result. If the label is already in use, it gets a suffix, as
    /// in `orders#2`. The series are removed when the lease is closed, or the last clone of the
    /// result is dropped.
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
        let probe = self.backend.lease().map(Leased::probe);
        let meter = open_meter(metrics, name, *self.scheme(), probe);
        Metered::new(self, meter)
    }
}

impl AnyIds {
    /// Wraps this handle so that its calls, lease and reserve are reported in `metrics`, like
    /// [`Ids::measured`].
    #[must_use]
    pub fn measured(self, metrics: &Metrics, name: &str) -> Metered<Self> {
        let meter = open_meter(metrics, name, *self.scheme(), self.lease_probe());
        Metered::new(self, meter)
    }

    /// Returns the probe from which a meter reads the state of the lease.
    #[doc(hidden)]
    #[must_use]
    pub fn lease_probe(&self) -> Option<Weak<dyn LeaseProbe>> {
        self.backend.lease().map(Leased::probe)
    }
}

impl<S: IdScheme> Handle for Ids<S> {
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard)
    }

    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        self.with_field(field, value)
    }

    #[inline]
    fn try_issue(&self) -> Result<Id<S>, Stall> {
        self.try_generate()
    }

    fn issue_async(&self) -> impl Future<Output = Result<Id<S>, GenerateError>> + Send {
        self.generate_async()
    }

    fn try_issue_into(&self, ids: &mut Vec<Id<S>>, most: usize) -> Result<(), Stall> {
        let mut part = vec![Id::stamped(S::Word::default()); most];
        let made = self.try_fill(&mut part)?;
        ids.extend(&part[..made]);
        Ok(())
    }
}

impl Handle for AnyIds {
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard)
    }

    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        self.with_field(field, value)
    }

    #[inline]
    fn try_issue(&self) -> Result<AnyId, Stall> {
        self.try_generate()
    }

    fn issue_async(&self) -> impl Future<Output = Result<AnyId, GenerateError>> + Send {
        self.generate_async()
    }

    fn try_issue_into(&self, ids: &mut Vec<AnyId>, most: usize) -> Result<(), Stall> {
        let mut words = vec![0; most];
        let made = self.try_fill_words(&mut words)?;
        ids.extend(self.ids(&words[..made]));
        Ok(())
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
