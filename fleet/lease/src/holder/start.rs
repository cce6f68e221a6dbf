//! Starts a lease, on the calling thread or on a thread of its own.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use idgen_core::Scheme;
use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, ErasedGenerator};

use super::on_thread::on_thread;
use super::state::LeaseState;
use crate::{Lease, LeaseError, Leased};

impl Lease {
    /// Takes a node id, builds the generator with it, waits until the first id may be issued, and
    /// gets the first window.
    ///
    /// `make` builds the generator. It should pass the settings that it receives to a
    /// [`Builder`](idgen_core::generator::Builder) or to a catalog entry. These settings contain
    /// the node id, but no window, because the lease supplies the windows later.
    ///
    /// The lease calls `make` again whenever it needs a new node id: in a forked child, and after
    /// it has lost its node id.
    ///
    /// # Errors
    /// If no node id is free, the settings do not fit the generator, or the first id would have to
    /// wait for too long.
    pub fn start<G: ErasedGenerator + 'static>(
        self,
        make: impl Fn(&Settings) -> Result<G, BuildError> + Send + Sync + 'static,
    ) -> Result<Leased<G>, LeaseError> {
        Self { has_static_layout: true, ..self }.start_any(move |_, settings| make(settings))
    }

    /// Like [`start`](Self::start), but `make` also gets the scheme. So the lease can follow a
    /// [change](crate::change) to another layout.
    ///
    /// # Errors
    /// Those of [`start`](Self::start).
    pub fn start_any<G: ErasedGenerator + 'static>(
        self,
        make: impl Fn(&Scheme, &Settings) -> Result<G, BuildError> + Send + Sync + 'static,
    ) -> Result<Leased<G>, LeaseError> {
        let lease = self.with_signal_mask();
        LeaseState::begin(lease, Arc::new(make), &AtomicBool::new(false)).map(Leased::new)
    }

    /// [`start`](Self::start) as a future, for asynchronous programs. It runs on its own thread, so
    /// it works in any runtime without blocking it.
    ///
    /// Dropping the future cancels the start, without blocking. The thread stops waiting for its
    /// first window within about 0.1 s, and gives back the node id. If it is waiting for the store,
    /// it does so when the store has answered.
    ///
    /// # Errors
    /// Those of [`start`](Self::start).
    ///
    /// # Example
    /// ```
    /// use idgen_core::generator::{Builder, Generator};
    /// use idgen_lease::{FileStore, Lease, LeaseError};
    /// use idgen_snowflake::Snowflake;
    ///
    /// async fn first_id(folder: &std::path::Path) -> Result<(), Box<dyn std::error::Error>> {
    ///     let ids = Lease::of::<Snowflake>(FileStore::new(folder))
    ///         .start_async(|settings| Builder::<Snowflake>::new().settings(settings).shared())
    ///         .await?;
    ///     println!("{}", ids.generate()?);
    ///     Ok(())
    /// }
    /// ```
    pub async fn start_async<G: ErasedGenerator + 'static>(
        self,
        make: impl Fn(&Settings) -> Result<G, BuildError> + Send + Sync + 'static,
    ) -> Result<Leased<G>, LeaseError> {
        Self { has_static_layout: true, ..self }
            .start_any_async(move |_, settings| make(settings))
            .await
    }

    /// [`start_any`](Self::start_any) as a future, like [`start_async`](Self::start_async).
    ///
    /// # Errors
    /// Those of [`start`](Self::start).
    pub async fn start_any_async<G: ErasedGenerator + 'static>(
        self,
        make: impl Fn(&Scheme, &Settings) -> Result<G, BuildError> + Send + Sync + 'static,
    ) -> Result<Leased<G>, LeaseError> {
        let lease = self.with_signal_mask();
        let start =
            move |ended: &_| LeaseState::begin(lease, Arc::new(make), ended).map(Leased::new);
        on_thread(start).map_err(LeaseError::Keeper)?.await
    }
}
