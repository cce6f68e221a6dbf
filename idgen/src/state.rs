//! Makes generators that lease their node id from a local folder, without a server or a
//! configuration.

use std::env;
use std::path::{Path, PathBuf};

use idgen_core::IdScheme;
use idgen_core::generator::{Builder, Shared};
use idgen_lease::{FileStore, LeaseError, Leased};

/// The environment variable for the folder in which node ids and windows are recorded.
pub const STATE_VARIABLE: &str = "IDGEN_STATE";

/// Returns the default folder in which node ids and windows are recorded.
///
/// This is the first of `$IDGEN_STATE`, `$XDG_STATE_HOME/idgen` and `$HOME/.local/state/idgen`
/// whose variable is set. Returns `None` if none is set. An empty variable counts as not set, and
/// so does a relative path in `XDG_STATE_HOME`.
///
/// The folder must survive restarts of the processes and of the machine. So do not use a temporary
/// folder.
#[must_use]
pub fn state_folder() -> Option<PathBuf> {
    let folder = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    folder(STATE_VARIABLE)
        // The XDG specification says to ignore relative paths.
        .or_else(|| {
            let state = folder("XDG_STATE_HOME").filter(|state| state.is_absolute());
            state.map(|state| state.join("idgen"))
        })
        .or_else(|| folder("HOME").map(|home| home.join(".local/state/idgen")))
}

/// Makes a generator whose node id is unique among all processes that use this folder.
///
/// Each range of time (window) is recorded in the folder before the generator issues ids in it. Two
/// generators therefore never repeat each other's ids, and no restart repeats an id, whatever the
/// clock does.
///
/// A new folder hands out node ids from a random starting point. Two machines with separate folders
/// therefore rarely get the same node id, but it can happen. To rule it out, give each machine its
/// own node id ([`Lease::node`](idgen_lease::Lease::node)), or let all machines share a folder.
///
/// With a `store-*` feature and `IDGEN_NEXT_STORE` in the environment, the generator follows its
/// fleet to that server when an operator runs `idgen store move`.
///
/// [`Lease`](idgen_lease::Lease) has more settings.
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
    let store = FileStore::new(folder.as_ref()).random_first_node();
    #[cfg(feature = "store")]
    let lease = crate::connect::lease::<S>(idgen_store::Source::Folder(store))?;
    #[cfg(not(feature = "store"))]
    let lease = idgen_lease::Lease::of::<S>(store);
    lease.start(|settings| Builder::<S>::new().settings(settings).shared())
}
