//! Chooses where the records of node ids are kept: in a folder, or on a shared server.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use clap::Args;
use idgen::lease::fleet::overlap_summary;
use idgen::lease::{ErrorKind, Event, Idle, LeaseError, Realm, StoreError};
use idgen::{AnyIds, NODE_VARIABLE, Name, Place, Recipe, STORE_VARIABLE, Scheme};

use crate::exit::{Failure, INSTALL_FULL_BUILD, note};
use crate::leases::folders;
use crate::leases::notes::Notes;
use crate::scheme::choice;

/// The end of an error message about the state folder, for commands that have `--stateless`.
const STATELESS: &str = ", or use --node N --stateless to work without one";

/// Whether the note about an empty `IDGEN_STORE` was printed. Relaxed ordering is enough, because
/// the flag guards no other memory.
static HAS_NOTED_BLANK: AtomicBool = AtomicBool::new(false);

#[derive(Args, Clone, Debug)]
pub(crate) struct State {
    /// Connection string of the shared store for node ids, for example redis://cache or
    /// postgres://app@db/shop [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL", conflicts_with_all = ["state", "replica"])]
    pub(crate) store: Option<String>,
    /// Directory that records node ids and windows [default: $IDGEN_STATE, $XDG_STATE_HOME/idgen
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

/// Returns the store at this address, or the lender: an `idgen serve` process that leases node ids
/// on behalf of its clients.
pub(crate) fn server(address: &str) -> Result<Place, Failure> {
    if !cfg!(feature = "stores") {
        let is_from_variable = default_server().is_some_and(|default| default == address);
        let folder = match is_from_variable {
            true => format!("unset {STORE_VARIABLE}"),
            false => "omit the address".into(),
        };
        return Err(Failure::usage("this build of idgen cannot use a shared store").tip(format!(
            "{INSTALL_FULL_BUILD}; only if no other machine generates these ids, \
                {folder} to use a folder, or they can repeat"
        )));
    }
    Place::server(address).map_err(|error| Failure::Usage(error.to_string()))
}

/// Like `server`, but rejects a lender, even if no token for it is configured.
pub(crate) fn real_server(address: &str) -> Result<Place, Failure> {
    #[cfg(feature = "stores")]
    return match idgen::store::RemoteStore::connect(address) {
        Ok(store) => Ok(store.into()),
        Err(error) => Err(Failure::Usage(error.to_string())),
    };
    #[cfg(not(feature = "stores"))]
    server(address)
}

/// If `$IDGEN_NEXT_STORE` is set, makes `place` switch to that store once the fleet has moved
/// there.
pub(crate) fn following(place: Place) -> Result<Place, Failure> {
    place.following().map_err(|error| Failure::Usage(error.to_string()))
}

/// Returns the address in `$IDGEN_STORE`, unless it is unset or blank.
pub(crate) fn default_server() -> Option<String> {
    std::env::var(STORE_VARIABLE).ok().filter(|address| !address.trim().is_empty())
}

impl State {
    /// Returns the server of `--store`, the folder of `--state`, or the default store.
    pub(crate) fn place(&self) -> Result<Place, Failure> {
        self.place_or("")
    }

    /// Like `place`, for a subcommand that reads or changes the records, which a lender does not
    /// expose.
    pub(crate) fn real_store(&self) -> Result<Place, Failure> {
        match self.address() {
            Some(address) if !address.trim().is_empty() => real_server(&address),
            _ => self.place(),
        }
    }

    /// Like `place`. If there is no default folder, the error ends with `alternative`.
    fn place_or(&self, alternative: &str) -> Result<Place, Failure> {
        if self.store.as_ref().is_some_and(|address| address.trim().is_empty()) {
            return Err(Failure::usage("--store is empty")
                .tip("pass the address of a server, such as redis://cache"));
        }
        if let Some(address) = self.address() {
            return server(&address);
        }

        let folder = self.state.clone().or_else(idgen::state_folder).ok_or_else(|| {
            let home = if cfg!(windows) { "LOCALAPPDATA" } else { "HOME" };
            Failure::usage(format!("{home} is not set, so there is no default state folder")).tip(
                format!(
                    "pass --state DIR with the folder of this machine's other processes \
                    (ids repeat if a node id is also used without that folder){alternative}"
                ),
            )
        })?;

        if self.is_variable_blank() && !HAS_NOTED_BLANK.swap(true, Relaxed) {
            note(&format!(
                "{STORE_VARIABLE} is empty, so node ids and numbers are unique only within {}; \
                 set it to the address of a server; only if no other machine generates these ids, \
                 unset it, or they can repeat",
                folder.display()
            ));
        }
        Ok(folders::open(&folder, self.replica.as_deref())?.into())
    }

    /// Returns the server's address, or `None` if the records are in a folder.
    pub(crate) fn address(&self) -> Option<String> {
        let has_folder_flag = self.state.is_some() || self.replica.is_some();
        match &self.store {
            Some(address) => Some(address.clone()),
            None if has_folder_flag => None,
            None => default_server(),
        }
    }

    /// Returns whether `$IDGEN_STORE` applies, and is set but blank. That happens when a deployment
    /// template lacks a value, and each machine would then use its own folder.
    fn is_variable_blank(&self) -> bool {
        let has_flag = self.store.is_some() || self.state.is_some() || self.replica.is_some();
        !has_flag && std::env::var_os(STORE_VARIABLE).is_some() && default_server().is_none()
    }

    /// Fails if `$IDGEN_STORE` is blank, for a command that must not fall back on the folder.
    #[cfg(feature = "stores")]
    pub(crate) fn refuse_blank_variable(&self) -> Result<(), Failure> {
        if !self.is_variable_blank() {
            return Ok(());
        }
        Err(Failure::usage(format!("{STORE_VARIABLE} is empty")).tip(
            "set it to the address of a server; only if no other machine generates these ids, \
             unset it or pass --state DIR to use a folder, or they can repeat",
        ))
    }

    /// Returns an error if any flag for the store was given. Call this for a generator that records
    /// nothing, where those flags would have no effect.
    pub(crate) fn refuse(&self, scheme: &Scheme) -> Result<(), Failure> {
        let Self { store, state, replica, namespace } = self;
        let flags = [
            ("--store", store.is_some()),
            ("--state", state.is_some()),
            ("--replica", replica.is_some()),
            ("--namespace", namespace.is_some()),
        ];
        let passed: Vec<_> =
            flags.iter().filter(|(_, is_passed)| *is_passed).map(|(flag, _)| *flag).collect();
        if passed.is_empty() {
            return Ok(());
        }

        Err(Failure::usage(format!(
            "{} ids have no leased node id, so they need no store or namespace",
            scheme.name
        ))
        .tip(format!("omit {}", passed.join(" and "))))
    }

    /// Leases a node id from the store, and returns a generator that uses it.
    pub(crate) fn lease(
        &self,
        recipe: Recipe,
        realm: Realm,
        window: Option<Duration>,
    ) -> Result<AnyIds, Failure> {
        let place = window.into_iter().try_fold(self.place_or(STATELESS)?, Place::with_window);
        let place = following(place.map_err(|error| Failure::Usage(error.to_string()))?)?;

        let picks_node_in_folder = place.folder().is_some() && recipe.settings.node.is_none();
        let has_node_variable =
            std::env::var_os(NODE_VARIABLE).is_some_and(|node| !node.is_empty());
        if picks_node_in_folder && has_node_variable {
            note(&format!(
                "this command ignores {NODE_VARIABLE}, which is meant for your app, and takes a \
                 free node id from the state folder. Another machine may use the same one; to \
                 avoid that, pass --node N with a node id that no other process uses"
            ));
        }

        // Explain where a folder's node ids are unique only once, while the folder is still unused.
        let is_unused = || place.records().namespaces().is_ok_and(|all| all.is_empty());
        let tells_scope = picks_node_in_folder && is_unused();
        let notes = Notes::new(realm, &place, recipe.settings.node.is_some(), tells_scope);

        let lease = place.lease_without_warning(recipe).in_realm(realm).when_idle(Idle::Auto);
        let ids = AnyIds::start(recipe, lease.watch(move |event: &Event| notes.print(event)));
        let ids = ids.map_err(|error| failed_start(&recipe.scheme, error))?;

        place.warnings().iter().for_each(|warning| note(warning));
        if self.namespace.is_none() && !place.is_lender() {
            // The lease has started, so a store that cannot list its namespaces is no reason to fail.
            if let Ok(Some(warning)) =
                overlap_summary(place.records(), realm.namespace(), &is_built_in)
            {
                note(&warning);
            }
        }
        Ok(ids)
    }
}

/// Returns whether a scheme in the catalog or a preset has this name.
pub(crate) fn is_built_in(name: &str) -> bool {
    idgen::find(name).is_some()
}

/// Converts an error from starting a generator into the failure with the right exit code.
pub(crate) fn failed_start(scheme: &Scheme, error: LeaseError) -> Failure {
    match error {
        LeaseError::Build(error) => choice::failure(scheme, *error),
        LeaseError::Store(error) => failure_or(&error, STATELESS),
        error if error.kind() == ErrorKind::Invalid => Failure::Usage(error.to_string()),
        error => Failure::Data(error.to_string()),
    }
}

/// Converts a store error into a failure, with advice.
pub(crate) fn failure(error: &StoreError) -> Failure {
    failure_or(error, "")
}

/// Like `failure`. If the folder is unusable, the advice ends with `alternative`.
fn failure_or(error: &StoreError, alternative: &str) -> Failure {
    let failure = Failure::data(error);
    match error {
        _ if error.kind() == ErrorKind::Invalid => Failure::usage(error),
        _ if error.is_limit_on_files() => failure,
        _ if error.is_about_unused_folder() => failure.tip(format!(
            "pass --state DIR with a writable folder (or set IDGEN_STATE){alternative}"
        )),
        // `fleet.d` may record that the folder's fleet has moved to a server, or that it grants
        // only some node ids. Another folder would ignore both, so do not suggest one.
        StoreError::Io { path, source, .. }
            if source.kind() == std::io::ErrorKind::PermissionDenied
                && path.iter().any(|part| part == "fleet.d") =>
        {
            failure.tip(
                "if another user has moved this folder to a server, use that server's address; \
                 otherwise make the folder writable for this user",
            )
        }
        StoreError::Io { .. } => failure.tip(format!(
            "{}, or stop the folder's processes and move it with its contents. An empty folder \
             repeats ids and numbers, so only if this one has no sequences, pass another --state \
             DIR, with a --node that no process in the old folder uses{alternative}",
            error.remedy().unwrap_or_default()
        )),
        _ => failure,
    }
}

fn namespace(text: &str) -> Result<Name, String> {
    Name::try_new(text).map_err(|error| error.to_string())
}
