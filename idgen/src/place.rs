//! `Place`: the folder or the server that has the records of node ids and sequences.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[cfg(feature = "store-idgen")]
use idgen_client::Lender;
use idgen_core::environment::variable;
use idgen_lease::fleet::Records;
use idgen_lease::{FileStore, Idle, Lease, Realm, Store, StoreError};
#[cfg(feature = "store")]
use idgen_store::{Following, NEXT_STORE_VARIABLE, RemoteStore, Source};

use crate::node_variable::{NODE_VARIABLE, assigned_node};
use crate::state::{STATE_VARIABLE, state_folder};
use crate::warning::warn;
use crate::{OpenError, Recipe};

/// The environment variable for the address of the server that all machines share.
pub const STORE_VARIABLE: &str = "IDGEN_STORE";

/// Where node ids and sequences are recorded: in a folder, or on a server.
///
/// Making a `Place` opens no folder and contacts no server. Its clones share their connections.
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
    initial: InitialStore,
    /// `initial` with the store of `IDGEN_NEXT_STORE`.
    #[cfg(feature = "store")]
    following: Option<Following>,
    #[cfg(feature = "gossip")]
    gossip: Option<idgen_gossip::Gossip>,
}

/// The store that the process starts with.
#[derive(Clone, Debug)]
enum InitialStore {
    Folder(FileStore),
    #[cfg(feature = "store")]
    Server(RemoteStore),
    #[cfg(feature = "store-idgen")]
    Lender(Lender, Arc<RefusingStore>),
}

/// A store that refuses every request. It is made only if a program asks a lender's place for its
/// `records` or its `present` store, because these calls cannot fail.
#[cfg(feature = "store-idgen")]
#[derive(Debug, Default)]
struct RefusingStore(idgen_fork::List<RemoteStore>);

#[cfg(feature = "store-idgen")]
impl RefusingStore {
    fn of(&self, lender: &Lender) -> &RemoteStore {
        self.0.iter().next().unwrap_or_else(|| {
            let store = RemoteStore::behind_lender(&lender.to_string())
                .unwrap_or_else(|error| unreachable!("the place has read the address: {error}"));
            self.0.get(self.0.push(store))
        })
    }
}

impl Place {
    /// The server in `IDGEN_STORE`, or else the [state folder](state_folder).
    ///
    /// # Errors
    /// If `IDGEN_STORE` is empty or no address, or if there is no default folder.
    pub fn from_env() -> Result<Self, OpenError> {
        match variable(STORE_VARIABLE).map(|it| it.to_string_lossy().into_owned()) {
            // A deployment template leaves an empty value if one is missing. Each replica would
            // then use its own folder.
            Some(address) if address.trim().is_empty() => Err(OpenError::Setting(format!(
                "{STORE_VARIABLE} is empty; set it to the address of the store that all replicas \
                 share, or to use a folder, remove it"
            ))),
            Some(address) => Self::server(&address),
            None => state_folder().map(Self::in_folder).ok_or_else(|| {
                let home = if cfg!(windows) { "LOCALAPPDATA" } else { "HOME" };
                OpenError::Setting(format!(
                    "{home} is not set, so there is no default folder; set {STATE_VARIABLE} to a \
                     folder that survives restarts"
                ))
            }),
        }
    }

    /// A folder if the text is an absolute path or begins with a dot, and otherwise a server. So a
    /// mistyped address never becomes a folder.
    ///
    /// # Errors
    /// As for [`server`](Self::server).
    pub fn at(text: &str) -> Result<Self, OpenError> {
        if Path::new(text).is_absolute() || text.starts_with('.') {
            Ok(Self::in_folder(text))
        } else if text.contains([':', '=']) {
            Self::server(text)
        } else {
            Err(OpenError::Setting(
                "the store must be an address such as redis://cache, or a folder whose path begins \
                 with / or ./"
                    .into(),
            ))
        }
    }

    /// This folder. If it is new, it hands out node ids from a random starting point.
    #[must_use]
    pub fn in_folder(path: impl Into<PathBuf>) -> Self {
        FileStore::new(path.into()).random_first_node().into()
    }

    /// The server at this address. With `http://` or `https://`, it is an `idgen serve` that lends
    /// node ids, and its token comes from `IDGEN_TOKEN` or `IDGEN_TOKEN_FILE`.
    ///
    /// # Errors
    /// If the address cannot be read, or the Cargo feature for that kind of server is off.
    pub fn server(address: &str) -> Result<Self, OpenError> {
        #[cfg(feature = "store")]
        return Self::connect(address).map_err(|error| OpenError::Setting(error.to_string()));
        #[cfg(not(feature = "store"))]
        {
            let _ = address; // It may contain a password.
            Err(OpenError::Setting(
                "this program cannot use servers; build it with the feature of idgen for yours, \
                 such as store-postgres or store-redis"
                    .into(),
            ))
        }
    }

    /// Makes the place follow its fleet to the server in `IDGEN_NEXT_STORE` when an operator runs
    /// `idgen store move`. Does nothing without that variable, or without a `store-*` feature. A
    /// lender follows its fleet by itself.
    ///
    /// # Errors
    /// If the variable's address cannot be read.
    pub fn following(self) -> Result<Self, StoreError> {
        #[cfg(feature = "store")]
        if !self.is_lender() {
            return Ok(Self { following: Following::from_env(&self.present())?, ..self });
        }
        Ok(self)
    }

    /// Whether the place is an `idgen serve` that lends node ids. It then shows no
    /// [records](Self::records).
    #[must_use]
    pub const fn is_lender(&self) -> bool {
        #[cfg(feature = "store-idgen")]
        return self.lender().is_some();
        #[cfg(not(feature = "store-idgen"))]
        false
    }

    /// Returns the place if it shows its [records](Self::records), as an operator's tools need.
    ///
    /// # Errors
    /// If the place is a lender.
    pub fn real_store(self) -> Result<Self, StoreError> {
        if self.is_lender() {
            Err(StoreError::needs_real_store(&self.to_string()))
        } else {
            Ok(self)
        }
    }

    /// Sets the folder's [longest window](FileStore::longest_window). Call it before
    /// [`following`](Self::following).
    ///
    /// # Errors
    /// If the place is a server, which takes the window from its address.
    pub fn with_window(self, window: Duration) -> Result<Self, OpenError> {
        if self.is_lender() {
            let why = "a lender takes its window from the address of its store; add window= there";
            return Err(OpenError::Setting(why.into()));
        }
        let folder = self.folder().ok_or_else(|| {
            OpenError::Setting(
                "a server takes its window from its address; add window= there".into(),
            )
        })?;
        let (initial, mut place) =
            (InitialStore::Folder(folder.clone().longest_window(window)), self);
        place.initial = initial;
        #[cfg(feature = "store")]
        place.following.take();
        Ok(place)
    }

    /// The store in the folder, if the records are in a folder now.
    #[must_use]
    pub fn folder(&self) -> Option<&FileStore> {
        match &self.initial {
            #[cfg(feature = "store")]
            _ if self.moved_to().is_some() => None,
            InitialStore::Folder(store) => Some(store),
            #[cfg(feature = "store")]
            _ => None,
        }
    }

    /// Puts the place's leases under the watch of a fleet's gossip.
    #[cfg(feature = "gossip")]
    #[must_use]
    pub fn with_gossip(self, gossip: idgen_gossip::Gossip) -> Self {
        Self { gossip: Some(gossip), ..self }
    }

    /// The lease for a recipe's generator, with the place's next store and gossip.
    ///
    /// The lease does not read `IDGEN_NODE`, and follows `IDGEN_NEXT_STORE` only after
    /// [`following`](Self::following). If it ignores one of them, the call warns, once in a process.
    /// [`Ids::builder`](crate::Ids::builder) takes settings and reads both.
    pub fn lease(&self, recipe: Recipe) -> Lease {
        /// The flag guards no other memory.
        static HAS_WARNED: AtomicBool = AtomicBool::new(false);
        let ignored = self.ignored_variables(&recipe);
        if !ignored.is_empty() && !HAS_WARNED.swap(true, Ordering::Relaxed) {
            warn(&format!(
                "this program makes its own lease for {}, and so ignores {}; ids can repeat if \
                 other processes rely on that setting, so open the handle with Ids::builder() and \
                 from_env()",
                recipe.scheme.name,
                ignored.join(" and ")
            ));
        }
        self.lease_without_warning(recipe)
    }

    /// [`lease`](Self::lease) for a caller that has dealt with the variables. The library, the command
    /// and the server all get their leases here.
    #[doc(hidden)]
    pub fn lease_without_warning(&self, recipe: Recipe) -> Lease {
        let store = self.node_store();
        #[cfg(feature = "gossip")]
        let store = self.gossip.iter().fold(store, |store, gossip| gossip.store(store));
        // With either setting, `try_generate` never waits. A folder grants a window in milliseconds, so
        // an idle process can leave its disk alone. A server may be away when the next id is needed.
        let idle = if self.folder().is_some() { Idle::RestIfCallsWait } else { Idle::Renew };
        Lease::new(Realm::of(recipe.scheme), store).settings(recipe.settings).when_idle(idle)
    }

    /// The store for a [`Lease`].
    #[must_use]
    pub fn node_store(&self) -> Arc<dyn Store> {
        #[cfg(feature = "store")]
        if let Some(following) = &self.following {
            return Arc::new(following.clone());
        }
        match self.initial.clone() {
            InitialStore::Folder(store) => store.into_shared(),
            #[cfg(feature = "store")]
            InitialStore::Server(store) => Arc::new(store),
            #[cfg(feature = "store-idgen")]
            InitialStore::Lender(lender, _) => Arc::new(lender),
        }
    }

    /// The store for [`Sequences`](idgen_range::Sequences).
    #[cfg(feature = "sequence")]
    #[must_use]
    pub fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        #[cfg(feature = "store")]
        if let Some(following) = &self.following {
            return Arc::new(following.clone());
        }
        match &self.initial {
            InitialStore::Folder(store) => {
                Arc::new(idgen_range::FileSequences::new(store.folder()))
            }
            #[cfg(feature = "store")]
            InitialStore::Server(store) => Arc::new(store.clone()),
            #[cfg(feature = "store-idgen")]
            InitialStore::Lender(lender, _) => Arc::new(lender.clone()),
        }
    }

    /// The records of the fleet and of its namespaces. For a [lender](Self::is_lender), each request
    /// fails, and says that it needs the real store. [`real_store`](Self::real_store) fails at once.
    #[must_use]
    pub fn records(&self) -> &dyn Records {
        #[cfg(feature = "store")]
        if let Some(next) = self.moved_to() {
            return next.records();
        }
        match &self.initial {
            InitialStore::Folder(store) => store.as_records(),
            #[cfg(feature = "store")]
            InitialStore::Server(store) => store.records(),
            #[cfg(feature = "store-idgen")]
            InitialStore::Lender(lender, refusing) => refusing.of(lender).records(),
        }
    }

    /// The [label](Records::label) of the place, and then those of its other spellings.
    #[doc(hidden)]
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        #[cfg(feature = "store-idgen")]
        if let Some(lender) = self.lender() {
            return RemoteStore::labels_of_lender(&lender.to_string()).unwrap_or_default();
        }
        self.records().labels()
    }

    /// What an operator should know about the server and its address. The call may wait a few
    /// seconds for the server.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        #[cfg(feature = "store")]
        if let Some(store) = self.remote() {
            return store.warnings();
        }
        #[cfg(feature = "store-idgen")]
        if let Some(lender) = self.lender() {
            return lender.warnings();
        }
        Vec::new()
    }

    /// The variables that are set, and that a lease of this place for `recipe` would not follow.
    fn ignored_variables(&self, recipe: &Recipe) -> Vec<&'static str> {
        let ignores_node = match assigned_node(recipe.scheme) {
            Ok(node) => node.is_some() && node != recipe.settings.node,
            Err(_) => true,
        };
        let ignored = [
            (NODE_VARIABLE, ignores_node),
            #[cfg(feature = "store")]
            (NEXT_STORE_VARIABLE, self.ignores_next_store()),
        ];
        ignored.into_iter().filter(|it| it.1 && recipe.needs_node()).map(|it| it.0).collect()
    }

    fn of(initial: InitialStore) -> Self {
        Self {
            initial,
            #[cfg(feature = "store")]
            following: None,
            #[cfg(feature = "gossip")]
            gossip: None,
        }
    }
}

#[cfg(feature = "store")]
impl Place {
    /// Like [`server`](Self::server), with the store's own error.
    pub(crate) fn connect(address: &str) -> Result<Self, StoreError> {
        if !RemoteStore::is_lender(address) {
            return RemoteStore::connect(address).map(Self::from);
        }
        let unsupported = |why: &dyn fmt::Display| StoreError::Unsupported { why: why.to_string() };
        #[cfg(feature = "store-idgen")]
        return Lender::at(address).map_err(|error| unsupported(&error))?.try_into();
        #[cfg(not(feature = "store-idgen"))]
        Err(unsupported(
            &"this is the address of a lender, and this program needs the real store; to borrow \
              node ids, a program needs the feature store-idgen of idgen",
        ))
    }

    /// The store that has the records now, as far as this process knows. For a
    /// [lender](Self::is_lender), it is a server that refuses each request, as [`records`](Self::records) does.
    #[must_use]
    pub fn present(&self) -> Source {
        match (self.moved_to(), &self.initial) {
            (Some(store), _) | (None, InitialStore::Server(store)) => Source::Server(store.clone()),
            (None, InitialStore::Folder(store)) => Source::Folder(store.clone()),
            #[cfg(feature = "store-idgen")]
            (None, InitialStore::Lender(lender, refusing)) => {
                Source::Server(refusing.of(lender).clone())
            }
        }
    }

    /// The client of the server, if the records are on a server now. It is `None` for a lender.
    #[must_use]
    pub fn remote(&self) -> Option<&RemoteStore> {
        self.moved_to().or(match &self.initial {
            InitialStore::Server(store) => Some(store),
            _ => None,
        })
    }

    /// The pair of stores, if the place is [following](Self::following) to another one.
    #[must_use]
    pub const fn next(&self) -> Option<&Following> {
        self.following.as_ref()
    }

    fn ignores_next_store(&self) -> bool {
        let is_set = variable(NEXT_STORE_VARIABLE).is_some_and(|it| !it.is_empty());
        is_set && self.following.is_none() && !self.is_lender()
    }

    fn moved_to(&self) -> Option<&RemoteStore> {
        self.next().filter(|it| it.has_moved()).map(Following::next_store)
    }
}

#[cfg(feature = "store-idgen")]
impl Place {
    /// The lender, if the place is one.
    #[must_use]
    pub const fn lender(&self) -> Option<&Lender> {
        match &self.initial {
            InitialStore::Lender(lender, _) => Some(lender),
            _ => None,
        }
    }
}

#[cfg(feature = "store-idgen")]
impl TryFrom<Lender> for Place {
    type Error = StoreError;

    fn try_from(lender: Lender) -> Result<Self, StoreError> {
        RemoteStore::labels_of_lender(&lender.to_string())?;
        Ok(Self::of(InitialStore::Lender(lender, Arc::default())))
    }
}

impl From<FileStore> for Place {
    fn from(store: FileStore) -> Self {
        Self::of(InitialStore::Folder(store))
    }
}

#[cfg(feature = "store")]
impl From<RemoteStore> for Place {
    fn from(store: RemoteStore) -> Self {
        Self::of(InitialStore::Server(store))
    }
}

/// The path of the folder, or the address of the server without its password.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        #[cfg(feature = "store-idgen")]
        if let Some(lender) = self.lender() {
            return lender.fmt(f);
        }
        f.write_str(&self.records().place())
    }
}
