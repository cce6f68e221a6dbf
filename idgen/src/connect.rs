//! Makes a leased `Shared` generator in one call, from a folder or from a server.

use std::path::Path;

use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, Builder, Shared};
use idgen_core::{IdScheme, Scheme};
use idgen_lease::{Idle, Lease, LeaseError, Leased};

use crate::{Place, Recipe};

/// Makes a generator whose node id is unique among all processes that use this folder.
///
/// Each range of time (window) is recorded in the folder before the generator issues ids in it. Two
/// generators therefore never repeat each other's ids, and no restart repeats an id, whatever the
/// clock does.
///
/// A new folder hands out node ids from a random starting point. Two machines with separate folders
/// therefore rarely get the same node id, but it can happen. To rule it out, give each machine its
/// own node id ([`Lease::node`]), or let all machines share a folder.
///
/// With a `store-*` feature and `IDGEN_NEXT_STORE` in the environment, the generator follows its
/// fleet to that server when an operator runs `idgen store move`.
///
/// [`Lease`] has more settings.
///
/// # Errors
/// If the folder cannot be written to, or no node id is free.
///
/// # Example
/// ```
/// # use core::time::Duration;
/// # use idgen::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # struct Order;
/// # impl IdScheme for Order {
/// #     type Word = u64;
/// #     const NAME: &'static str = "order";
/// #     const LAYOUT: Layout = Layout::new(64, &[
/// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
/// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// use idgen::generator::Generator;
///
/// # let folder = std::env::temp_dir().join(format!("idgen-doc-{}", std::process::id()));
/// // The first ids of a new folder wait two seconds: see `FileStore`.
/// let ids = idgen::leased_in::<Order>(&folder)?;
/// let other = idgen::leased_in::<Order>(&folder)?;
/// assert_ne!(ids.generate()?.node(), other.generate()?.node());
/// # drop((ids, other));
/// # std::fs::remove_dir_all(folder)?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn leased_in<S: IdScheme>(folder: impl AsRef<Path>) -> Result<Leased<Shared<S>>, LeaseError> {
    lease::<S>(Place::in_folder(folder.as_ref()))?.start(shared::<S>)
}

/// Makes a generator with a node id that no other client of this server has.
///
/// The server can be PostgreSQL, MariaDB, MySQL, SQLite, Redis, Valkey, etcd, ZooKeeper,
/// Kubernetes, or an `idgen serve` that lends node ids. Enable the Cargo feature for the one that you use.
///
/// Ids are made in memory. The generator asks the server for a node id at the start. After that, it
/// asks every few seconds for the next window of time in which it may make ids.
///
/// The call blocks this thread until the first id can be made. Use [`connect_async`] to avoid
/// blocking.
///
/// If the server has no records yet, the call waits 12 s. The server might have lost its data while
/// other generators are still using their node ids, and idgen cannot tell this from a new server.
/// If the server really is new, run `idgen store setup` to skip the wait.
///
/// If the environment has `IDGEN_NEXT_STORE`, the generator follows its fleet to that server when
/// an operator runs `idgen store move`.
///
/// [`idgen::store`](crate::store) describes the addresses, and [`Lease`] has more settings.
///
/// # Errors
/// If the address cannot be read, the server does not answer, or no node id is free.
///
/// # Example
/// ```no_run
/// # #[cfg(feature = "snowflake")] {
/// use idgen::prelude::*;
///
/// let ids = idgen::connect::<Snowflake>("redis://cache.example.org")?;
/// println!("{}", ids.generate()?);
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[cfg(feature = "store")]
pub fn connect<S: IdScheme>(address: &str) -> Result<Leased<Shared<S>>, LeaseError> {
    lease::<S>(Place::connect(address)?)?.start(shared::<S>)
}

/// [`connect`] for asynchronous programs, in any runtime.
///
/// # Errors
/// The same errors as for [`connect`].
#[cfg(feature = "store")]
pub async fn connect_async<S: IdScheme>(address: &str) -> Result<Leased<Shared<S>>, LeaseError> {
    lease::<S>(Place::connect(address)?)?.start_async(shared::<S>).await
}

fn lease<S: IdScheme>(place: Place) -> Result<Lease, LeaseError> {
    Ok(place.following()?.lease(Recipe::of(Scheme::of::<S>())).when_idle(Idle::Auto))
}

fn shared<S: IdScheme>(settings: &Settings) -> Result<Shared<S>, BuildError> {
    Builder::<S>::new().settings(settings).shared()
}
