//! Lets an `AnyIds` supply the old or new ids of a `Dual`. An `Ids` already can, as a `Generator`.
//! Also connects a `Dual` to the metrics.

use std::error::Error;
use std::pin::Pin;
use std::sync::Arc;

#[cfg(feature = "metrics")]
use idgen_dual::Dual;
use idgen_dual::Source;
#[cfg(feature = "metrics")]
use idgen_metrics::{DualWriteSnapshot, Metrics};

use super::any::AnyIds;
use super::any_id::AnyId;

type Made = Result<AnyId, Box<dyn Error + Send + Sync>>;

/// Exports the phase and the shadow reads of a [`Dual`] through `metrics`, until it is dropped.
/// `migration` is the label of its series.
///
/// # Example
/// ```
/// use std::sync::Arc;
///
/// use idgen::dual::{Dual, Phase};
/// use idgen::metrics::Metrics;
///
/// let metrics = Metrics::new();
/// let ids = Arc::new(Dual::for_test(|| 1, || 'a', Phase::Verified));
/// idgen::measure_dual(&metrics, "customers", &ids);
/// assert!(metrics.encode().contains(r#"idgen_dual_write_phase{migration="customers"} 6"#));
/// ```
#[cfg(feature = "metrics")]
pub fn measure_dual<O: 'static, N: 'static>(
    metrics: &Metrics,
    migration: &str,
    ids: &Arc<Dual<O, N>>,
) {
    let ids = Arc::downgrade(ids);
    metrics.watch_dual_write(migration, move || {
        let ids = ids.upgrade()?;
        let reads = ids.shadow_reads();
        Some(DualWriteSnapshot {
            phase: ids.phase() as u8,
            is_stale: ids.moment().is_err(),
            agreed: reads.agreed,
            disagreed: reads.disagreed,
            unpaired: reads.unpaired,
        })
    });
}

macro_rules! source {
    ($Handle:ty) => {
        impl Source<AnyId> for $Handle {
            type Id = AnyId;

            fn make(&self) -> Made {
                Ok(self.generate()?)
            }

            fn make_async(&self) -> Pin<Box<dyn Future<Output = Made> + Send + '_>> {
                Box::pin(async { Ok(self.generate_async().await?) })
            }
        }
    };
}

source!(AnyIds);
source!(&'static AnyIds);
source!(Arc<AnyIds>);
