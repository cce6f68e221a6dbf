//! Chooses where the records of node ids are kept: in a folder, or on a shared server.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use idgen::lease::fleet::overlap_summary;
use idgen::lease::{ErrorKind, Event, Idle, LeaseError, Realm, StoreError};
use idgen::{AnyIds, NODE_VARIABLE, Name, Place, Recipe, STORE_VARIABLE, Scheme, THIS_MACHINE};

use crate::exit::{Failure, INSTALL_FULL_BUILD, note};
use crate::leases::notes::Notes;
use crate::leases::{copies, folders};
use crate::scheme::choice;

#[derive(Args, Clone, Debug)]
pub(crate) struct StoreFlags {
    /// Store for node ids: a shared one such as redis://cache or postgres://app@db/shop, or
    /// this-machine for the state folder [default: $IDGEN_STORE]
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
        return Err(Failure::usage("this build of idgen cannot use a shared store").tip(format!(
            "{INSTALL_FULL_BUILD}; only if no other machine generates these ids, use the address \
             {THIS_MACHINE}, or they can repeat"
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

/// Returns the address in `$IDGEN_STORE`, if it names a server.
pub(crate) fn default_server() -> Option<String> {
    std::env::var(STORE_VARIABLE).ok().filter(|address| is_server(address))
}

/// Returns `$IDGEN_STORE` if `address` is the same without its password, and otherwise `address`.
///
/// The commands in errors and logs omit the password, and must work when they are pasted.
#[cfg(feature = "stores")]
fn with_known_password(address: String) -> String {
    use idgen::store::RemoteStore;

    let Ok(store) = RemoteStore::connect(&address) else { return address };
    let with_password = default_server().filter(|default| {
        RemoteStore::connect(default).is_ok_and(|default| {
            default.has_password() && default.address_with_options() == store.address_with_options()
        })
    });

    match with_password {
        Some(default) if !store.has_password() => return default,
        None if store.has_password() => crate::exit::mention_password_of(store.address()),
        _ => {}
    }
    address
}

/// Returns whether the value of `--store` or `$IDGEN_STORE` is meant as a server's address.
pub(crate) fn is_server(address: &str) -> bool {
    !["", THIS_MACHINE].contains(&address.trim())
}

impl StoreFlags {
    /// Returns the server of `--store`, the folder of `--state`, or the default store.
    pub(crate) fn place(&self) -> Result<Place, Failure> {
        if let Some(address) = self.address() {
            return server(&address);
        }

        // A deployment template leaves the value empty if it is missing.
        if self.named_store().is_some_and(|address| address.trim().is_empty()) {
            let name = if self.store.is_some() { "--store" } else { STORE_VARIABLE };
            return Err(Failure::usage(format!("{name} is empty")).tip(format!(
                "set it to the address of a server, such as redis://cache; only if no other machine \
                 generates these ids, set it to {THIS_MACHINE}, or they can repeat"
            )));
        }

        let folder = self.state.clone().or_else(idgen::state_folder).ok_or_else(|| {
            let home = if cfg!(windows) { "LOCALAPPDATA" } else { "HOME" };
            Failure::usage(format!("{home} is not set, so there is no default state folder")).tip(
                "pass --state DIR with the folder of this machine's other processes (ids repeat if \
                 a node id is also used without that folder)",
            )
        })?;
        let store = folders::open(&folder, self.replica.as_deref())?;
        Ok(if self.state.is_some() { store } else { store.by_default() }.into())
    }

    /// Like `place`, for a command that issues ids or numbers. It uses the default state folder only
    /// if that is safe. A fixed node id is safe on every machine.
    pub(crate) fn issuing_place(&self, has_fixed_node: bool) -> Result<Place, Failure> {
        let place = self.place()?;
        let Some(store) = place.folder() else { return Ok(place) };
        if self.state.is_some() {
            return Ok(place);
        }

        // The store has already made its path absolute.
        let configured = idgen::state_folder().unwrap_or_default();
        idgen::check_absolute(&configured).map_err(Failure::usage)?;

        let folder = store.folder();
        let is_declared = has_fixed_node
            || self.store.is_some()
            || std::env::var(STORE_VARIABLE).is_ok_and(|address| address.trim() == THIS_MACHINE);
        if !is_declared {
            copies::refuse_copy(folder)?;
        }
        folders::record_machine_at_exit(folder);
        Ok(place)
    }

    /// Like `place`, for a subcommand that reads or changes the records, which a lender does not
    /// expose.
    pub(crate) fn real_store(&self) -> Result<Place, Failure> {
        match self.address() {
            Some(address) => real_server(&address),
            None => self.place(),
        }
    }

    /// Returns the server's address, or `None` if the records are in a folder.
    pub(crate) fn address(&self) -> Option<String> {
        let address = self.named_store().filter(|address| is_server(address))?;
        #[cfg(feature = "stores")]
        let address = with_known_password(address);
        Some(address)
    }

    /// Returns the value of `--store`, or of `$IDGEN_STORE` unless a flag names a folder.
    fn named_store(&self) -> Option<String> {
        let has_folder_flag = self.state.is_some() || self.replica.is_some();
        match &self.store {
            Some(address) => Some(address.clone()),
            None if has_folder_flag => None,
            None => std::env::var_os(STORE_VARIABLE).map(|value| value.to_string_lossy().into()),
        }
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
        let place = self.issuing_place(recipe.settings.node.is_some())?;
        let place = window.into_iter().try_fold(place, Place::with_window);
        let place = following(place.map_err(|error| Failure::Usage(error.to_string()))?)?;

        let picks_node_in_folder = place.folder().is_some() && recipe.settings.node.is_none();
        let has_node_variable = std::env::var_os(NODE_VARIABLE).is_some();
        if picks_node_in_folder && has_node_variable {
            // The app on this machine holds that node id, so the command cannot use it either.
            return Err(Failure::usage(format!(
                "{NODE_VARIABLE} shows that node ids are assigned by hand, so a free one from the \
                 state folder may be another machine's"
            ))
            .tip("pass --node N, with a node id that no other process uses"));
        }

        // Explain where a folder's node ids are unique only once, while the folder is still unused.
        let is_unused = || place.records().namespaces().is_ok_and(|all| all.is_empty());
        let tells_scope = picks_node_in_folder && is_unused();
        let notes = Notes::new(realm, &place, recipe.settings.node.is_some(), tells_scope);

        let lease = place.bare_lease(recipe).in_realm(realm).when_idle(Idle::Auto);
        let ids = AnyIds::start_bare(recipe, lease.watch(move |event: &Event| notes.print(event)));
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
        LeaseError::Store(error) => failure(&error),
        error if error.kind() == ErrorKind::Invalid => Failure::Usage(error.to_string()),
        error => Failure::Data(error.to_string()),
    }
}

/// Converts a store error into a failure, with advice.
pub(crate) fn failure(error: &StoreError) -> Failure {
    let failure = Failure::data(error);
    match error {
        _ if error.kind() == ErrorKind::Invalid => Failure::usage(error),
        _ if error.is_limit_on_files() => failure,
        _ if error.is_about_unused_folder() => failure.tip(
            "pass --state DIR with a writable folder (or set IDGEN_STATE), but only if all \
             processes of this machine will use it; with two folders, ids can repeat",
        ),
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
             DIR, with a --node that no process in the old folder uses",
            error.remedy().unwrap_or_default()
        )),
        _ => failure,
    }
}

fn namespace(text: &str) -> Result<Name, String> {
    Name::try_new(text).map_err(|error| error.to_string())
}
