//! Hidden and deprecated names. Released programs may use them, so each keeps its path.

#![allow(deprecated, reason = "released programs call these functions")]

// Modules that `idgen-core` shares with our other crates.
#[allow(unused_imports, unreachable_pub, reason = "without their features, the list is empty")]
pub use idgen_core::released_by_feature::*;
pub use idgen_core::{blueprint, environment, hint, literal, sequencer, shell};

#[cfg(feature = "lease")]
pub use superseded::leased_in;
#[cfg(feature = "store")]
pub use superseded::{connect, connect_async};

#[cfg(feature = "lease")]
#[doc(hidden)]
pub use crate::place::check_state_folder;

/// Functions that `Ids::open` has replaced. They return a leased `Shared` generator.
#[cfg(feature = "lease")]
mod superseded {
    use std::path::Path;

    use idgen_core::catalog::Settings;
    use idgen_core::generator::{BuildError, Builder, Shared};
    use idgen_core::{IdScheme, Scheme};
    use idgen_lease::{Idle, Lease, LeaseError, Leased};

    use crate::{Place, Recipe};

    /// Creates a generator whose node id is unique among all processes that use this folder.
    ///
    /// Use [`Ids::open`](crate::Ids::open) instead, which works for every scheme. For a [`Leased`]
    /// generator with custom settings, use [`Lease::start`].
    ///
    /// # Errors
    /// Returns an error if the folder is not writable, or no node id is free.
    #[deprecated(note = "use `Ids::open` with the path of the folder")]
    pub fn leased_in<S: IdScheme>(
        folder: impl AsRef<Path>,
    ) -> Result<Leased<Shared<S>>, LeaseError> {
        lease::<S>(Place::in_folder(folder.as_ref()))?.start(shared::<S>)
    }

    /// Creates a generator whose node id is unique among all clients of this server.
    ///
    /// Use [`Ids::open`](crate::Ids::open) instead, which works for every scheme and accepts the
    /// same addresses.
    ///
    /// # Errors
    /// Returns an error if the address is invalid, the server is unreachable, or no node id is
    /// free.
    #[cfg(feature = "store")]
    #[deprecated(note = "use `Ids::open`")]
    pub fn connect<S: IdScheme>(address: &str) -> Result<Leased<Shared<S>>, LeaseError> {
        lease::<S>(Place::connect(address)?)?.start(shared::<S>)
    }

    /// Creates a generator like [`connect`], but without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as [`connect`].
    #[cfg(feature = "store")]
    #[deprecated(note = "use `Ids::open_async`")]
    pub async fn connect_async<S: IdScheme>(
        address: &str,
    ) -> Result<Leased<Shared<S>>, LeaseError> {
        lease::<S>(Place::connect(address)?)?.start_async(shared::<S>).await
    }

    fn lease<S: IdScheme>(place: Place) -> Result<Lease, LeaseError> {
        let lease = place.following()?.lease_without_warning(Recipe::of(Scheme::of::<S>()));
        Ok(lease.when_idle(Idle::Auto))
    }

    fn shared<S: IdScheme>(settings: &Settings) -> Result<Shared<S>, BuildError> {
        Builder::<S>::new().settings(settings).shared()
    }
}
