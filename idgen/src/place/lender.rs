//! A `Place` that is a *lender*: an `idgen serve` that leases node ids on behalf of this process.

use std::sync::Arc;

use idgen_client::Lender;
use idgen_lease::fleet::Records;
use idgen_lease::{Store, StoreError};
use idgen_store::{RemoteStore, Source};

use super::{Backend, Place};

#[derive(Debug)]
struct Borrowing {
    lender: Lender,
    labels: Vec<String>,
    /// A store that rejects every request. `records` and `present` cannot fail, so they return this.
    /// It is created on first use.
    refusing: idgen_fork::List<RemoteStore>,
}

impl Place {
    /// Returns the lender, or `None` if this place is not one.
    #[must_use]
    pub fn lender(&self) -> Option<&Lender> {
        self.backend::<Borrowing>().map(|borrowing| &borrowing.lender)
    }
}

impl TryFrom<Lender> for Place {
    type Error = StoreError;

    fn try_from(lender: Lender) -> Result<Self, StoreError> {
        let labels = RemoteStore::labels_of_lender(&lender.to_string())?;
        Ok(Self::of(Borrowing { lender, labels, refusing: idgen_fork::List::new() }))
    }
}

impl Borrowing {
    fn refusing_store(&self) -> &RemoteStore {
        self.refusing.iter().next().unwrap_or_else(|| {
            let store = RemoteStore::behind_lender(&self.name())
                .unwrap_or_else(|error| unreachable!("the place has read the address: {error}"));
            self.refusing.get(self.refusing.push(store))
        })
    }
}

impl Backend for Borrowing {
    fn node_store(&self) -> Arc<dyn Store> {
        Arc::new(self.lender.clone())
    }

    #[cfg(feature = "sequence")]
    fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        Arc::new(self.lender.clone())
    }

    fn records(&self) -> &dyn Records {
        self.refusing_store().records()
    }

    fn present(&self) -> Source {
        Source::Server(self.refusing_store().clone())
    }

    fn is_lender(&self) -> bool {
        true
    }

    fn name(&self) -> String {
        self.lender.to_string()
    }

    fn labels(&self) -> Vec<String> {
        self.labels.clone()
    }

    fn warnings(&self) -> Vec<String> {
        self.lender.warnings()
    }
}
