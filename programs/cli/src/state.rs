//! Chooses where the records of node ids are kept: in a folder, or on a shared server.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use clap::Args;
use idgen::generator::ErasedGenerator;
use idgen::lease::fleet::Records;
use idgen::lease::{Event, FileStore, Lease, LeaseError, Leased, Realm, Store, StoreError};
#[cfg(feature = "stores")]
use idgen::store::{Following, RemoteStore, Source};
use idgen::{Name, Scheme};

use crate::choice::Choice;
use crate::exit::{Failure, note};
use crate::notes::Notes;

/// The end of an error message about the state folder, for commands that have `--stateless`.
const STATELESS: &str = ", or use --node N --stateless to work without one";

/// The environment variable with the server's address. It applies if no flag names a server or a
/// folder.
pub(crate) const STORE_VARIABLE: &str = "IDGEN_STORE";

/// Whether the note about an empty variable was printed. It guards no other memory.
static HAS_NOTED_BLANK: AtomicBool = AtomicBool::new(false);

#[derive(Args, Clone, Debug)]
pub(crate) struct State {
    /// Server through which several machines share node ids, for example redis://cache or
    /// postgres://app@db/shop [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL", conflicts_with_all = ["state", "replica"])]
    pub(crate) store: Option<String>,
    /// Folder for the records of node ids and windows [default: $IDGEN_STATE, $XDG_STATE_HOME/idgen
    /// or ~/.local/state/idgen]
    #[arg(long, value_name = "DIR")]
    pub(crate) state: Option<PathBuf>,
    /// Second folder, on another disk, for a copy of all records
    #[arg(long, value_name = "DIR")]
    pub(crate) replica: Option<PathBuf>,
    /// Namespace within which the ids are unique [default: the scheme's name]
    #[arg(long, value_name = "NAME", value_parser = namespace)]
    pub(crate) namespace: Option<Name>,
}

/// A store that the command can use.
#[derive(Clone, Debug)]
pub(crate) enum Place {
    Folder(FileStore),
    #[cfg(feature = "stores")]
    Server(RemoteStore),
}

impl Place {
    /// The server at this address.
    #[cfg(feature = "stores")]
    pub(crate) fn server(address: &str) -> Result<Self, Failure> {
        let store = RemoteStore::connect(address);
        store.map(Self::Server).map_err(|error| Failure::Usage(error.to_string()))
    }

    #[cfg(not(feature = "stores"))]
    pub(crate) fn server(_address: &str) -> Result<Self, Failure> {
        Err(Failure::Usage(format!(
            "this build of idgen cannot use servers; install the whole command with \
             cargo install --locked --path idgen-cli, or unset {STORE_VARIABLE} to use a folder"
        )))
    }

    pub(crate) fn store(&self) -> Arc<dyn Store> {
        match self {
            Self::Folder(store) => Arc::new(store.clone()),
            #[cfg(feature = "stores")]
            Self::Server(store) => Arc::new(store.clone()),
        }
    }

    pub(crate) fn records(&self) -> &dyn Records {
        match self {
            Self::Folder(store) => store,
            #[cfg(feature = "stores")]
            Self::Server(store) => store.records(),
        }
    }

    /// The store that follows this one to `$IDGEN_NEXT_STORE`, if that variable is set.
    #[cfg(feature = "stores")]
    pub(crate) fn following(&self) -> Result<Option<Following>, Failure> {
        let from = match self.clone() {
            Self::Folder(store) => Source::Folder(store),
            Self::Server(store) => Source::Server(store),
        };
        Following::from_env(&from).map_err(|error| Failure::Usage(error.to_string()))
    }

    /// The store for a lease, which goes along if the fleet moves.
    fn store_for_lease(&self) -> Result<Arc<dyn Store>, Failure> {
        #[cfg(feature = "stores")]
        if let Some(following) = self.following()? {
            return Ok(Arc::new(following));
        }
        Ok(self.store())
    }

    /// Prints what the operator should know about the server and its address.
    pub(crate) fn warn(&self) {
        #[cfg(feature = "stores")]
        if let Self::Server(store) = self {
            store.warnings().iter().for_each(|warning| note(warning));
        }
    }

    pub(crate) fn is_folder(&self) -> bool {
        matches!(self, Self::Folder(_))
    }
}

/// The address in `$IDGEN_STORE`.
pub(crate) fn default_server() -> Option<String> {
    std::env::var(STORE_VARIABLE).ok().filter(|address| !address.trim().is_empty())
}

/// The path of the folder, or the address of the server.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.records().place())
    }
}

impl State {
    /// The server of `--store`, the folder of `--state`, or the default store.
    pub(crate) fn place(&self) -> Result<Place, Failure> {
        self.place_or("")
    }

    /// Like `place`. If there is no default folder, the error ends with `alternative`.
    fn place_or(&self, alternative: &str) -> Result<Place, Failure> {
        if self.store.as_ref().is_some_and(|address| address.trim().is_empty()) {
            let message = "--store is empty; give the address of a server, or --state DIR";
            return Err(Failure::Usage(message.into()));
        }
        if let Some(address) = self.address() {
            return Place::server(&address);
        }
        let folder = self.state.clone().or_else(idgen::state_folder).ok_or_else(|| {
            Failure::Usage(format!(
                "HOME is not set, so there is no default folder; give --state DIR{alternative}"
            ))
        })?;
        if self.is_variable_blank() && !HAS_NOTED_BLANK.swap(true, Relaxed) {
            note(&format!(
                "{STORE_VARIABLE} is empty, so node ids are unique within {} only; set it to the \
                 address of a server, or unset it",
                folder.display()
            ));
        }
        let store = FileStore::new(folder).random_first_node();
        Ok(Place::Folder(match &self.replica {
            Some(replica) => store.second(replica),
            None => store,
        }))
    }

    /// The address of the server, if the records are on one.
    pub(crate) fn address(&self) -> Option<String> {
        let default =
            || default_server().filter(|_| self.state.is_none() && self.replica.is_none());
        self.store.clone().or_else(default)
    }

    /// Whether `$IDGEN_STORE` applies, and is set but has no address. A deployment template leaves
    /// it so if a value is missing, and each machine would then use its own folder.
    fn is_variable_blank(&self) -> bool {
        (self.store.is_none() && self.state.is_none() && self.replica.is_none())
            && std::env::var_os(STORE_VARIABLE).is_some()
            && default_server().is_none()
    }

    /// Fails if `$IDGEN_STORE` is blank, for a command that must not fall back on the folder.
    #[cfg(feature = "stores")]
    pub(crate) fn refuse_blank_variable(&self) -> Result<(), Failure> {
        if !self.is_variable_blank() {
            return Ok(());
        }
        Err(Failure::Usage(format!(
            "{STORE_VARIABLE} is empty; set it to the address of a server, or to use a folder, \
             unset it or give --state DIR"
        )))
    }

    /// Returns an error if any flag for the store was given. Call this for a generator that records
    /// nothing, where those flags would have no effect.
    pub(crate) fn refuse(&self, scheme: &Scheme) -> Result<(), Failure> {
        let Self { store, state, replica, namespace } = self;
        if store.is_none() && state.is_none() && replica.is_none() && namespace.is_none() {
            return Ok(());
        }
        Err(Failure::Usage(format!(
            "{} ids have no leased node id, so there is nothing to record; leave out --store, \
             --state, --replica and --namespace",
            scheme.name
        )))
    }

    /// Leases a node id from the store, and returns a generator that uses it.
    pub(crate) fn lease(
        &self,
        choice: Choice,
        realm: Realm,
    ) -> Result<Leased<Box<dyn ErasedGenerator>>, Failure> {
        let (scheme, settings) = (choice.scheme, choice.settings);
        let place = self.place_or(STATELESS)?;
        let notes = Notes::new(realm, &place, settings.node.is_some());
        let lease = Lease::new(realm, place.store_for_lease()?).settings(settings);
        let lease = lease.watch(move |event: &Event| notes.print(event));
        let started = lease.start(move |settings| choice.build(settings));
        started.inspect(|_| place.warn()).map_err(|error| match error {
            LeaseError::Build(error) => Choice::failure(&scheme, *error),
            LeaseError::Node(error) => Failure::Usage(error.to_string()),
            LeaseError::Block(error) => Failure::Usage(error.to_string()),
            error @ LeaseError::Drift { .. } => Failure::Usage(error.to_string()),
            LeaseError::Store(error) => failure_or(&error, STATELESS),
            error => Failure::Data(error.to_string()),
        })
    }
}

/// An error of the store, with advice.
pub(crate) fn failure(error: &StoreError) -> Failure {
    failure_or(error, "")
}

/// Like `failure`. If the folder is unusable, the advice ends with `alternative`.
fn failure_or(error: &StoreError, alternative: &str) -> Failure {
    Failure::Data(match error {
        StoreError::SameFolder { .. } => return Failure::Usage(error.to_string()),
        _ if error.is_limit_on_files() => {
            format!("{error}; {}", error.remedy().unwrap_or_default())
        }
        // The folder could not be created, so it has no records, and it is safe to use another one.
        StoreError::Io { doing: "make the folder", .. } => {
            format!("{error}; give --state DIR with a writable folder{alternative}")
        }
        StoreError::Io { .. } => format!(
            "{error}; {}; if you cannot, give another --state DIR, with a --node that no process \
             in the old folder uses{alternative}",
            error.remedy().unwrap_or_default()
        ),
        _ => error.to_string(),
    })
}

fn namespace(text: &str) -> Result<Name, String> {
    Name::try_new(text).map_err(|error| error.to_string())
}
