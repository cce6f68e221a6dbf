//! The hidden and the deprecated names of this crate. Released programs may use them, so each keeps
//! its path.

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

/// The names that released programs import from the prelude.
pub(crate) mod in_prelude {
    #[cfg(feature = "lease")]
    pub use super::superseded::leased_in;
    pub use idgen_core::generator::{Lazy, Shared};
    #[cfg(feature = "lease")]
    pub use idgen_lease::Leased;
}

/// The calls that `Ids::open` has superseded. They make a leased `Shared` generator.
#[cfg(feature = "lease")]
mod superseded {
    use std::path::Path;

    use idgen_core::catalog::Settings;
    use idgen_core::generator::{BuildError, Builder, Shared};
    use idgen_core::{IdScheme, Scheme};
    use idgen_lease::{Idle, Lease, LeaseError, Leased};

    use crate::{Place, Recipe};

    /// Makes a generator whose node id is unique among all processes that use this folder.
    ///
    /// [`Ids::open`](crate::Ids::open) does the same for every scheme. For a [`Leased`] generator
    /// with other settings, use [`Lease::start`].
    ///
    /// # Errors
    /// If the folder cannot be written to, or no node id is free.
    #[deprecated(note = "use `Ids::open` with the path of the folder")]
    pub fn leased_in<S: IdScheme>(
        folder: impl AsRef<Path>,
    ) -> Result<Leased<Shared<S>>, LeaseError> {
        lease::<S>(Place::in_folder(folder.as_ref()))?.start(shared::<S>)
    }

    /// Makes a generator with a node id that no other client of this server has.
    ///
    /// [`Ids::open`](crate::Ids::open) does the same for every scheme, and takes the same
    /// addresses.
    ///
    /// # Errors
    /// If the address cannot be read, the server does not answer, or no node id is free.
    #[cfg(feature = "store")]
    #[deprecated(note = "use `Ids::open`")]
    pub fn connect<S: IdScheme>(address: &str) -> Result<Leased<Shared<S>>, LeaseError> {
        lease::<S>(Place::connect(address)?)?.start(shared::<S>)
    }

    /// [`connect`] for asynchronous programs, in any runtime.
    ///
    /// # Errors
    /// The same errors as for [`connect`].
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
