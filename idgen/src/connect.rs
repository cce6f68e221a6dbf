//! Makes generators that lease their node id from a server that all machines share.

use idgen_core::IdScheme;
use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, Builder, Shared};
use idgen_lease::{Lease, LeaseError, Leased};
use idgen_store::{Following, RemoteStore, Source};

/// Makes a generator with a node id that no other client of this server has.
///
/// The server can be PostgreSQL, MariaDB, MySQL, SQLite, Redis, Valkey, etcd, ZooKeeper or
/// Kubernetes. Enable the Cargo feature for the one that you use.
///
/// Ids are made in memory. The generator asks the server for a node id at the start. After that, it
/// asks every few seconds for the next window of time in which it may make ids.
///
/// The call blocks this thread until the first id can be made. Use [`connect_async`] to avoid
/// blocking.
///
/// If the server has no records yet, the call waits 12 s. The server might have lost its data while
/// other generators are still using their node ids, and idgen cannot tell this from a new server.
/// If the server really is new, run `idgen store init` to skip the wait.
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
pub fn connect<S: IdScheme>(address: &str) -> Result<Leased<Shared<S>>, LeaseError> {
    lease::<S>(Source::Server(RemoteStore::connect(address)?))?.start(shared::<S>)
}

/// [`connect`] for asynchronous programs, in any runtime.
///
/// # Errors
/// The same errors as for [`connect`].
pub async fn connect_async<S: IdScheme>(address: &str) -> Result<Leased<Shared<S>>, LeaseError> {
    lease::<S>(Source::Server(RemoteStore::connect(address)?))?.start_async(shared::<S>).await
}

/// A lease from this store, which follows its fleet to `IDGEN_NEXT_STORE` if that variable is set.
pub(crate) fn lease<S: IdScheme>(from: Source) -> Result<Lease, LeaseError> {
    Ok(match (Following::from_env(&from)?, from) {
        (Some(following), _) => Lease::of::<S>(following),
        (None, Source::Folder(store)) => Lease::of::<S>(store),
        (None, Source::Server(store)) => Lease::of::<S>(store),
    })
}

fn shared<S: IdScheme>(settings: &Settings) -> Result<Shared<S>, BuildError> {
    Builder::<S>::new().settings(settings).shared()
}
