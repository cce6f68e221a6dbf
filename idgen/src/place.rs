//! `Place`: the folder or server that stores the records of node ids and sequences.
//!
//! Each kind of place implements `Backend` in its own file, with the methods of `Place` that only
//! it needs.

mod address;
mod folder;
mod leases;
#[cfg(feature = "store-idgen")]
mod lender;
#[cfg(feature = "store")]
mod moving;
#[cfg(feature = "sequence")]
mod sequences;
#[cfg(feature = "store")]
mod server;

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use idgen_lease::fleet::Records;
use idgen_lease::{FileStore, Store, StoreError};

pub use address::{STORE_VARIABLE, THIS_MACHINE, check_absolute, check_state_folder};

/// The location of a store: the folder or server in which node ids and sequences are recorded.
///
/// Creating a `Place` does not open the folder or contact the server. Clones share their
/// connections.
///
/// # Example
/// ```
/// use idgen::Place;
///
/// assert!(Place::at("./state")?.folder().is_some());
/// assert!(Place::at("cache").is_err()); // a host, or a folder?
/// # Ok::<(), idgen::OpenError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Place {
    backend: Arc<dyn Backend>,
    #[cfg(feature = "gossip")]
    gossip: Option<idgen_gossip::Gossip>,
}

/// One kind of place. The methods of `Place` with the same names describe these.
trait Backend: Any + fmt::Debug + Send + Sync {
    fn node_store(&self) -> Arc<dyn Store>;

    #[cfg(feature = "sequence")]
    fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore>;

    fn records(&self) -> &dyn Records;

    #[cfg(feature = "store")]
    fn present(&self) -> idgen_store::Source;

    fn folder(&self) -> Option<&FileStore> {
        None
    }

    #[cfg(feature = "store")]
    fn remote(&self) -> Option<&idgen_store::RemoteStore> {
        None
    }

    fn is_lender(&self) -> bool {
        false
    }

    /// Returns the path, or the address without its password.
    fn name(&self) -> String {
        self.records().place()
    }

    fn labels(&self) -> Vec<String> {
        self.records().labels()
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }
}

impl Place {
    /// Returns the store to use for a [`Lease`](idgen_lease::Lease).
    #[must_use]
    pub fn node_store(&self) -> Arc<dyn Store> {
        self.backend.node_store()
    }

    /// Returns the store to use for [`Sequences`](idgen_range::Sequences).
    #[cfg(feature = "sequence")]
    #[must_use]
    pub fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        self.backend.sequence_store()
    }

    /// Returns the records of the fleet and its namespaces.
    ///
    /// For a [lender](Self::is_lender), every request on the result fails. To detect that early,
    /// call [`real_store`](Self::real_store).
    #[must_use]
    pub fn records(&self) -> &dyn Records {
        self.backend.records()
    }

    /// Returns `true` if this is a *lender*: an `idgen serve` process that leases node ids on
    /// behalf of its clients. A lender does not expose its [records](Self::records).
    #[must_use]
    pub fn is_lender(&self) -> bool {
        self.backend.is_lender()
    }

    /// Returns this place if it exposes its [records](Self::records), which administrative tools
    /// need.
    ///
    /// # Errors
    /// Returns an error if the place is a lender.
    pub fn real_store(self) -> Result<Self, StoreError> {
        if self.is_lender() {
            Err(StoreError::needs_real_store(&self.to_string()))
        } else {
            Ok(self)
        }
    }

    /// Configures this place to switch to the server in `IDGEN_NEXT_STORE` when an operator runs
    /// `idgen store move`.
    ///
    /// This does nothing if the variable is not set, or no `store-*` feature is enabled. A lender
    /// follows a move by itself.
    ///
    /// # Errors
    /// Returns an error if the variable's address is invalid.
    pub fn following(self) -> Result<Self, StoreError> {
        #[cfg(feature = "store")]
        return moving::follow(self);
        #[cfg(not(feature = "store"))]
        Ok(self)
    }

    /// Returns the place's [label](idgen_lease::fleet::Records::label), followed by the labels of
    /// equivalent addresses.
    #[doc(hidden)]
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        self.backend.labels()
    }

    /// Returns warnings for the operator about the server and its address. This may block for a few
    /// seconds while it queries the server.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        self.backend.warnings()
    }

    fn of(backend: impl Backend) -> Self {
        Self {
            backend: Arc::new(backend),
            #[cfg(feature = "gossip")]
            gossip: None,
        }
    }

    /// Returns this place with another backend, and the same gossip.
    fn with_backend(mut self, backend: impl Backend) -> Self {
        self.backend = Arc::new(backend);
        self
    }

    /// Returns the backend if it is of this kind.
    #[cfg(feature = "store")]
    fn backend<B: Backend>(&self) -> Option<&B> {
        (&*self.backend as &dyn Any).downcast_ref()
    }
}

/// Displays the folder's path, or the server's address without its password.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.backend.name())
    }
}
