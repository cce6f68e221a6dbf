//! A store as an operator sees it: its notes, and the records of all its namespaces.
//!
//! A *note* is a short text under a key. An address can name the fleet's *terms*: its identity,
//! range, reserve and longest window. `idgen store setup` prints such an address, with a checksum
//! of the store's *place*, which is its host, database and prefix.
//!
//! A *holder* is a process with a node id. A *loss* means that the store may have forgotten writes, as
//! after a failover. A *seal* marks a store whose fleet has moved away.

use core::time::Duration;

use idgen_address::{FleetId, Reserve, place_checksum};
use idgen_core::layout::Layout;
use idgen_core::{Name, UnixTime};

use super::configuration::Changes;
use super::fleet_record::Fleet;
use super::margins::{Margins, after};
use super::node::Node;
use super::stored_scheme::{layout_in, time_in};
use super::terms::{Difference, FleetTerms, Term};
use crate::text::shell::flag_for;
use crate::{Block, Hold, Realm, Remedy, Store, StoreError};

/// The key of the note that holds the [`Fleet`] record.
#[doc(hidden)]
pub const FLEET: &str = "fleet";

/// The most attempts at a step that can conflict with other processes.
pub(crate) const TRIES: u32 = 20;

/// The records of a store, for operations on the whole fleet. A folder and a server have them.
///
/// Besides its namespaces, a store keeps *notes*: lines of up to 255 bytes under a short key of
/// lower-case letters, digits and `-`. Earlier releases that do not support notes never see them.
pub trait Records: Store + Changes {
    /// The folder's path, or the server's address without its password.
    fn place(&self) -> String;

    /// A name for the store that has no secret, and is the same in all processes that use it.
    fn label(&self) -> String;

    /// The [label](Self::label), followed by those of the other spellings of the same place.
    fn labels(&self) -> Vec<String> {
        vec![self.label()]
    }

    /// The terms that the store's address names.
    fn named_terms(&self) -> FleetTerms {
        FleetTerms::default()
    }

    /// The address for a command that an error advises.
    fn advised_address(&self) -> String {
        self.address_with(self.named_terms())
    }

    /// Like [`advised_address`](Self::advised_address), with other terms.
    #[doc(hidden)]
    fn address_with(&self, terms: FleetTerms) -> String {
        terms.address(&self.place())
    }

    /// The checksum of the [label](Self::label), for [`FleetTerms::place`].
    fn checksum(&self) -> u32 {
        place_checksum(&self.label())
    }

    /// Whether the address was printed for this host, database and prefix, in any spelling. It is
    /// `None` if the address does not say for which place it was printed.
    fn is_at_printed_place(&self) -> Option<bool> {
        let printed_checksum = self.named_terms().place?;
        Some(self.labels().iter().any(|label| place_checksum(label) == printed_checksum))
    }

    /// Takes the block that this process held in the store from which the fleet has moved. Returns
    /// `None` if another process has it here, or if it lies outside the range.
    #[doc(hidden)]
    fn resume(&self, _: &Realm, _: Block) -> Result<Option<Box<dyn Hold>>, StoreError> {
        Ok(None)
    }

    /// Forgets a seal that this process has seen here, because the fleet has come back.
    #[doc(hidden)]
    fn reopen(&self) {}

    /// The fleet that the store's address names, if it names one.
    fn pinned(&self) -> Option<FleetId> {
        self.named_terms().id
    }

    /// The reserve that the store's address names, if it names one.
    fn named_reserve(&self) -> Option<Reserve> {
        self.named_terms().reserve
    }

    /// The wall time of this machine.
    fn wall(&self) -> UnixTime;

    /// Returns a string that changes whenever the store may have lost writes.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn identity(&self) -> Result<String, StoreError> {
        Ok(String::new())
    }

    /// Reads a note. Writes nothing.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn note(&self, key: &str) -> Result<Option<String>, StoreError>;

    /// See `remote::Server::confirmed_note`.
    #[doc(hidden)]
    fn confirmed_note(&self, key: &str) -> Result<Option<String>, StoreError> {
        self.note(key)
    }

    /// Replaces a note if it is still `old`. Returns whether the new text is durable.
    ///
    /// # Errors
    /// If the store cannot be reached. The note may have been replaced.
    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError>;

    /// Fails if some holders of this namespace could not use a new one that replaces it.
    #[doc(hidden)]
    fn check_successor(&self, _namespace: Name) -> Result<(), StoreError> {
        Ok(())
    }

    /// Lists the namespaces. Writes nothing.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn namespaces(&self) -> Result<Vec<Name>, StoreError>;

    /// Like [`namespaces`](Self::namespaces), but quick, and without special permissions. The list can
    /// be incomplete on a Redis that has many other keys or denies `SCAN`.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn likely_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.namespaces()
    }

    /// Like [`likely_namespaces`](Self::likely_namespaces), but the list may lack the namespaces that
    /// have never granted a node id.
    #[doc(hidden)]
    fn used_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.likely_namespaces()
    }

    /// Reads all records of a namespace, or `None` if it has none. Writes nothing.
    ///
    /// # Errors
    /// If the store cannot be reached, or the namespace's own record cannot be read.
    fn contents(&self, namespace: Name) -> Result<Option<Contents>, StoreError>;

    /// Reads the [`contents`](Self::contents) of each namespace, in few round trips.
    #[doc(hidden)]
    fn contents_of_each(&self, namespaces: &[Name]) -> Result<Vec<Option<Contents>>, StoreError> {
        namespaces.iter().map(|&namespace| self.contents(namespace)).collect()
    }

    /// Fails if [`contents`](Self::contents) omits a record because it is unreadable.
    #[doc(hidden)]
    fn check_marks(&self, _namespace: Name) -> Result<(), StoreError> {
        Ok(())
    }

    /// Reads only [`Contents::last_loss`].
    #[doc(hidden)]
    fn last_loss(&self, namespace: Name) -> Result<Option<UnixTime>, StoreError> {
        Ok(self.contents(namespace)?.and_then(|contents| contents.last_loss))
    }

    /// Makes every holder in a namespace read the fleet's record before it gets another window. If
    /// `fleet` [restricts](Fleet::restricts) the store, programs that do not know that record stop.
    /// They also stop if a [change](crate::change) ends the namespace.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn fence(&self, namespace: Name, fleet: &Fleet) -> Result<(), StoreError>;

    /// Makes a server grant no tick of a namespace that lies in the past, even to a holder whose
    /// clock is behind. A folder has no clock but its holders', and does nothing.
    ///
    /// # Errors
    /// If the store cannot be reached.
    fn skip_past(&self, namespace: Name) -> Result<(), StoreError> {
        let _ = namespace;
        Ok(())
    }

    /// Reads the fleet's record. Writes nothing.
    ///
    /// # Errors
    /// If the store cannot be reached, or the record cannot be read.
    fn fleet(&self) -> Result<Fleet, StoreError> {
        parse_fleet(self, self.note(FLEET)?.as_deref())
    }
}

/// The records of one namespace.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Contents {
    /// The scheme, layout, epoch and tick length: see [`Realm::describe`](crate::Realm::describe).
    pub realm: String,
    /// The margins. A folder has none.
    pub margins: Option<Margins>,
    /// The store's time when the records were read.
    pub now: UnixTime,
    /// How far past `now` a window can end, even one that the store has forgotten.
    pub reach: Duration,
    /// The last time at which the store may have lost writes of this namespace, if it ever has.
    pub last_loss: Option<UnixTime>,
    /// The records of the blocks of node ids. A block without a live holder has the stamp 0.
    pub nodes: Vec<Node>,
}

impl Contents {
    /// The layout of the ids, or `None` if [`realm`](Self::realm) cannot be read.
    #[must_use]
    pub fn layout(&self) -> Option<Layout> {
        layout_in(&self.realm)
    }

    /// The longest window.
    #[must_use]
    pub fn window(&self) -> Duration {
        self.margins.map_or(self.reach, |margins| margins.longest_window)
    }

    /// Whether these are the records of a state folder, and not of a server.
    pub(crate) const fn is_from_folder(&self) -> bool {
        self.margins.is_none()
    }

    /// If windows are waiting after a loss, the first whole second after that wait.
    #[doc(hidden)]
    #[must_use]
    pub fn end_of_wait(&self) -> Option<UnixTime> {
        let end = after(self.last_loss?, self.reach);
        if !self.has_time() || end <= self.now {
            return None;
        }

        // A time beyond 64 bits of seconds cannot be shown.
        let second = i64::try_from(end.as_millis() / 1_000 + 1).ok()?;
        Some(UnixTime::from_seconds(second))
    }

    /// Whether the ids contain a time.
    #[must_use]
    pub fn has_time(&self) -> bool {
        time_in(&self.realm).is_some()
    }
}

/// The flag that selects the store in a command, with the terms of its address.
pub(crate) fn flag(store: &dyn Records) -> String {
    flag_for(&store.advised_address())
}

/// An error whose message ends with its remedy.
pub(crate) fn error_with_remedy(store: &dyn Records, why: &str, remedy: Remedy) -> StoreError {
    let why = format!("{why} {}", remedy.text(&flag(store)));
    remedy.error(&store.place(), why)
}

/// The error after [`TRIES`] attempts that other processes have all overtaken.
pub(crate) fn contention_error(store: &dyn Records) -> StoreError {
    error_with_remedy(store, "is being changed by other processes;", Remedy::Wait)
}

/// Fails if the store's address contradicts `recorded` in one of these terms.
pub(crate) fn check_terms(
    store: &dyn Records,
    recorded: FleetTerms,
    terms: &[Term],
) -> Result<(), StoreError> {
    for difference in store.named_terms().differences(&recorded, &flag(store)) {
        let Difference { term, is_conflict, fact, advice, remedy } = difference;
        if is_conflict && terms.contains(&term) {
            return Err(remedy.error(&store.place(), format!("{fact}; {advice}")));
        }
    }
    Ok(())
}

/// Whether the address was printed for another host, database or prefix.
pub(crate) fn is_address_for_other_place(store: &dyn Records) -> bool {
    store.is_at_printed_place() == Some(false)
}

/// Fails if the store is not that of the fleet in its address.
///
/// If the store has no fleet id, either it was emptied, or the address has the wrong host or
/// database. In the second case, using it would create a second set of records that grants the same
/// node ids. The store looks the same in both cases, so the `place=` checksum in the address
/// decides.
pub(crate) fn check_id(store: &dyn Records, fleet: &Fleet) -> Result<(), StoreError> {
    match (fleet.id, store.pinned()) {
        (None, Some(id)) if is_address_for_other_place(store) => {
            let fact = format!(
                "has no record of the fleet {id}, whose address was printed for another place"
            );
            Err(identity_error(store, &fact))
        }
        (Some(id), Some(pinned)) if id != pinned => {
            Err(identity_error(store, &format!("belongs to the fleet {id}, not to {pinned}")))
        }
        _ => Ok(()),
    }
}

/// The error for a store that may not be the one that its address means. The usual cause is a wrong
/// address, so that is the remedy that a program sees.
pub(crate) fn identity_error(store: &dyn Records, fact: &str) -> StoreError {
    Remedy::Redeploy.error(&store.place(), format!("{fact}; {}", identity_advice(store)))
}

/// What to do about a store that may not be the one that its address means.
///
/// The advice names no declaration. Which one is true depends on facts that the recovery looks up.
#[doc(hidden)]
pub fn identity_advice(store: &dyn Records) -> String {
    format!("check the address; if it is right, run {}", Remedy::Recover.text(&flag(store)))
}

/// Reads the fleet's record. Fails if the store is another fleet's, or takes part in a move.
pub(crate) fn check_open(store: &dyn Records) -> Result<Fleet, StoreError> {
    let fleet = store.fleet()?;
    check_id(store, &fleet)?;
    fleet.check_not_moving(&store.place())?;
    Ok(fleet)
}

/// Changes the fleet's record by compare-and-set, and returns the new record. Writes nothing if
/// `change` returns the record as it is.
pub(crate) fn update_fleet(
    store: &dyn Records,
    change: impl Fn(&Fleet) -> Result<Fleet, StoreError>,
) -> Result<Fleet, StoreError> {
    for _ in 0..TRIES {
        let text = store.note(FLEET)?;
        let old = parse_fleet(store, text.as_deref())?;
        let new = change(&old)?;

        // Serializing cannot fail: the record consists of numbers and strings.
        let written = serde_json::to_string(&new).unwrap_or_default();
        if new == old || store.replace_note(FLEET, text.as_deref(), &written)? {
            return Ok(new);
        }
    }
    Err(contention_error(store))
}

/// Writes a note, whatever it was before.
#[doc(hidden)]
pub fn put_note(store: &dyn Records, key: &str, text: &str) -> Result<(), StoreError> {
    for _ in 0..TRIES {
        let old = store.note(key)?;
        if old.as_deref() == Some(text) || store.replace_note(key, old.as_deref(), text)? {
            return Ok(());
        }
    }
    Err(contention_error(store))
}

/// Reads the fleet's record as a [confirmed note](Records::confirmed_note).
pub(crate) fn confirmed_fleet(store: &dyn Records) -> Result<Fleet, StoreError> {
    parse_fleet(store, store.confirmed_note(FLEET)?.as_deref())
}

fn parse_fleet(store: &(impl Records + ?Sized), text: Option<&str>) -> Result<Fleet, StoreError> {
    let Some(text) = text else { return Ok(Fleet::default()) };
    serde_json::from_str(text).map_err(|error| {
        let why = format!("has a record of its fleet that cannot be read ({error}); update idgen");
        StoreError::fleet(&store.place(), why)
    })
}
