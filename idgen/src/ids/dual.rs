//! Lets an `AnyIds` supply the old or new ids of a `Dual`. An `Ids` already can, as a `Generator`.

use std::error::Error;
use std::pin::Pin;
use std::sync::Arc;

use idgen_dual::Source;
#[cfg(feature = "metrics")]
use idgen_metrics::Metered;

use super::any::AnyIds;
use super::any_id::AnyId;

type Made = Result<AnyId, Box<dyn Error + Send + Sync>>;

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
#[cfg(feature = "metrics")]
source!(Metered<AnyIds>);
#[cfg(feature = "metrics")]
source!(Arc<Metered<AnyIds>>);
