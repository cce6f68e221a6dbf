//! A `Place` that follows its fleet to another store, after an operator's `idgen store move`.

use std::sync::Arc;

use idgen_lease::fleet::Records;
use idgen_lease::{FileStore, Store, StoreError};
use idgen_store::{Following, RemoteStore, Source};

use super::{Backend, Place};

#[derive(Debug)]
struct Moving {
    /// The store that the process started with.
    initial: Arc<dyn Backend>,
    /// That store, together with the one in `IDGEN_NEXT_STORE`.
    following: Following,
}

impl Place {
    /// Returns the old and the new store, if this place is [following](Self::following) a move.
    #[must_use]
    pub fn next(&self) -> Option<&Following> {
        self.backend::<Moving>().map(|moving| &moving.following)
    }
}

pub(super) fn follow(place: Place) -> Result<Place, StoreError> {
    if place.is_lender() || place.next().is_some() {
        return Ok(place);
    }

    let Some(following) = Following::from_env(&place.present())? else { return Ok(place) };
    let initial = Arc::clone(&place.backend);
    Ok(place.with_backend(Moving { initial, following }))
}

impl Moving {
    /// Returns the store that holds the records, as far as this process knows.
    fn current(&self) -> &dyn Backend {
        if self.following.has_moved() { self.following.next_store() } else { &*self.initial }
    }
}

impl Backend for Moving {
    fn node_store(&self) -> Arc<dyn Store> {
        Arc::new(self.following.clone())
    }

    #[cfg(feature = "sequence")]
    fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        Arc::new(self.following.clone())
    }

    fn records(&self) -> &dyn Records {
        self.current().records()
    }

    fn present(&self) -> Source {
        self.current().present()
    }

    fn folder(&self) -> Option<&FileStore> {
        self.current().folder()
    }

    fn remote(&self) -> Option<&RemoteStore> {
        self.current().remote()
    }

    fn warnings(&self) -> Vec<String> {
        self.current().warnings()
    }
}
