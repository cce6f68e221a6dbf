//! Gives a server the identity of its fleet.
//!
//! The identity is a random number that the server and each address carry, so a process notices a
//! wrong or emptied server. A *loss* means that the server may have forgotten writes, as after a
//! failover or a restore. New windows must then wait for the forgotten ones.
//! That wait counts from `first_seen` in the namespace's record.

use core::time::Duration;

use idgen_address::{FleetId, Reserve};
use idgen_core::UnixTime;

use crate::rules::fleet_record::Fleet;
use crate::rules::margins::before;
use crate::rules::records::{Records, check_open, check_terms, update_fleet};
use crate::rules::stored_scheme::is_short_counter;
use crate::rules::terms::Term;
use crate::stores::notes::check_format_has_reason;
use crate::stores::remote::{Client, Incarnation, Initialised, Namespace, Reading, Rewrite, TRIES};
use crate::{Block, Realm, StoreError};

/// A recovery within this time after a recorded loss is taken to be about that loss, and needs no
/// second wait. An older record proves nothing: the server may since have been restored, unnoticed,
/// from a backup that still shows it.
const SAME_LOSS_WITHIN: Duration = Duration::from_secs(86_400);

impl Client {
    /// Gives the server an identity if it has none, and creates the namespace of `realm`.
    ///
    /// Without [`Terms::fleet`](crate::remote::Terms::fleet), the call declares that no id was ever made in
    /// the namespace. Its ids then begin at once, unless the server shows signs of a loss. With a
    /// fleet, the call declares nothing, and is always safe: it restores a lost identity, and
    /// keeps the wait.
    ///
    /// # Errors
    /// As for [`admit`](Self::admit), and if the namespace belongs to another scheme.
    pub fn init(&self, realm: &Realm) -> Result<Initialised, StoreError> {
        let fleet_before = self.fleet()?;
        let namespaces_before = self.namespaces.read_all(None)?;
        let namespace_existed = self.read(realm, Some(Block::FIRST))?.reading.namespace.is_some();
        let address_has_fleet_id = self.terms.fleet.is_some();
        let is_restored = self.restore_identity()?;

        // If another namespace has had a loss, the server may have lost this one entirely. Its wait
        // then counts from that loss.
        let last_loss =
            namespaces_before.iter().filter_map(|(_, read)| read.reading.last_loss()).max();

        // An address with a fleet id may have been used before, so it declares nothing. `open` then
        // creates a missing namespace with the full wait.
        let was_created_as_unused =
            if address_has_fleet_id { false } else { self.create_namespace(realm, last_loss)? };
        let opened = self.open(realm, Some(Block::FIRST))?;
        if was_created_as_unused {
            self.create_unused_reserve(realm, last_loss)?;
        }

        let (fleet, is_identity_new) = self.identify()?;
        let begins = realm.dated(opened.incarnation.begins(realm, &opened.margins)).time;
        let waits_until = begins.filter(|&begins| begins > opened.now);
        let was_empty = fleet_before.id.is_none()
            && !address_has_fleet_id
            && !namespace_existed
            && namespaces_before.is_empty();
        Ok(Initialised {
            fleet,
            is_restored,
            is_identity_new,
            was_empty,
            is_new: !namespace_existed,
            waits_until,
        })
    }

    /// Gives the server an identity unless it has one. Returns its record, and whether it had none.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn identify(&self) -> Result<(Fleet, bool), StoreError> {
        let id = Some(FleetId::new(self.server().random()?));
        let fleet = update_fleet(self, |fleet| Ok(Fleet { id: fleet.id.or(id), ..fleet.clone() }))?;
        let is_new = fleet.id == id;

        if is_new {
            self.adopt_server()?;
        } else {
            self.review_settings()?;
        }
        Ok((fleet, is_new))
    }

    /// Reads the fleet's record for an operator, and writes nothing.
    ///
    /// # Errors
    /// If the server cannot be reached, takes part in a move, or is not the store of the address.
    pub fn inspect(&self) -> Result<Fleet, StoreError> {
        let fleet = check_open(self)?;
        self.check_not_a_copy()?;
        Ok(fleet)
    }

    /// Makes each namespace wait as after a loss, whether or not the server shows one.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn assume_loss(&self) -> Result<(), StoreError> {
        self.record_loss_unless(|_| false)
    }

    /// Like [`assume_loss`](Self::assume_loss), for a loss that processes record by themselves. A
    /// namespace that has recorded one since this time needs no second wait, unless that was long ago.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn complete_loss(&self, since: UnixTime) -> Result<(), StoreError> {
        self.record_loss_unless(|reading| {
            let recorded = reading.current().and_then(|record| record.incarnation.first_seen);
            let oldest_valid = since.max(before(reading.now, SAME_LOSS_WITHIN));
            recorded.is_some_and(|recorded| recorded >= oldest_valid)
        })
    }

    fn record_loss_unless(
        &self,
        is_recorded_already: impl Fn(&Reading) -> bool,
    ) -> Result<(), StoreError> {
        // Recording a loss needs the server's own identity, which changes in a failover and is not
        // the fleet's. This call creates it if it is missing.
        self.identity()?;

        // A full listing may need privileges that this user lacks.
        for name in self.namespaces().or_else(|_| self.likely_namespaces())? {
            let read = self.namespaces.read(name, Some(Block::FIRST))?;
            if !is_recorded_already(&read.reading) {
                self.namespaces.record_loss_of(name, &read)?;
            }
        }
        Ok(())
    }

    /// Writes the terms of the address to a server that has lost them. Returns whether it had.
    ///
    /// # Errors
    /// As for [`admit`](Self::admit), and if the address was printed for another place.
    pub fn restore_identity(&self) -> Result<bool, StoreError> {
        let is_lost = check_open(self)?.id.is_none() && self.terms.fleet.is_some();
        if is_lost {
            // Pretend that this process has seen the address's terms on the server. The client then
            // finds them missing, records the loss, and writes them back.
            let from_address = Fleet { id: self.terms.fleet, ..Fleet::default() };
            self.admit_expecting(
                &from_address.or_from_address(self.terms.nodes, self.terms.reserve),
            )?;
        }
        Ok(is_lost)
    }

    /// Makes the checks with which a starting process accepts the store, and writes nothing.
    ///
    /// # Errors
    /// The error that such a process would get.
    #[doc(hidden)]
    pub fn check_start(&self) -> Result<(), StoreError> {
        let fleet = self.inspect()?;
        self.check_is_original()?;
        check_terms(self, (&fleet).into(), &[Term::Id, Term::Nodes, Term::Reserve])?;

        for name in self.likely_namespaces()? {
            let read = self.namespaces.read(name, Some(Block::FIRST))?;
            // The format of a reserve's namespace follows from that of the usual one.
            if let Some(record) = read.reading.namespace
                && !Reserve::is_namespace(name)
            {
                check_format_has_reason(self, &fleet, name, record.format)?;
            }
        }
        Ok(())
    }

    /// Returns the fleet id that a copy gets at this place. It is the same after each refresh, so
    /// the copy keeps its address.
    #[doc(hidden)]
    #[must_use]
    pub fn id_of_copy(&self) -> FleetId {
        // Each spelling of a place has the same labels, in its own order.
        FleetId::of_copy_at(&self.labels().into_iter().min().unwrap_or_default())
    }

    /// Gives a copy of a fleet's store an identity of its own. Addresses of that fleet then fail here.
    ///
    /// The copy had the same identity before its last refresh, and has forgotten the windows that it
    /// granted then. So first [record a loss](Self::assume_loss).
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn found_new_fleet(&self) -> Result<(), StoreError> {
        let id = Some(self.id_of_copy());
        let fleet = update_fleet(self, |fleet| Ok(Fleet { id, ..fleet.clone() }))?;
        self.fence_all(&fleet)
    }

    /// Declares that no id was ever made in a namespace, so that its first windows begin at once.
    /// Returns `false`, and changes nothing, if the server knows the namespace.
    ///
    /// # Errors
    /// As for [`admit`](Self::admit), and if the namespace belongs to another scheme.
    pub fn declare_unused(&self, realm: &Realm) -> Result<bool, StoreError> {
        let is_new = self.create_namespace(realm, None)?;
        if is_new {
            self.create_unused_reserve(realm, None)?;
        }
        Ok(is_new)
    }

    /// Creates a namespace, and returns `false` if it exists. Its first windows wait as after a
    /// loss at the time `lost_at`, or begin at once if that is `None`.
    fn create_namespace(
        &self,
        realm: &Realm,
        lost_at: Option<UnixTime>,
    ) -> Result<bool, StoreError> {
        for _ in 0..TRIES {
            let reading = self.read(realm, Some(Block::FIRST))?.reading;
            let fleet = self.admit_with_range(&reading)?;
            // This fails if the store's range does not fit the layout.
            self.grantable_nodes(realm, &fleet)?;
            if reading.namespace.is_some() {
                return Ok(false);
            }
            let Some(server) = reading.server else {
                // The server has no identity yet. Give it one, and read again.
                self.server().prepare()?;
                continue;
            };

            let realm_text = realm.describe();
            let margins = self.terms.margins;

            // Another store may have used the node ids of a range until now, so grant no past tick.
            // Windows begin one wait after `first_seen`. Backdating it makes them begin exactly
            // now.
            let backdated =
                if fleet.restricts() { Some(before(reading.now, margins.wait())) } else { None };

            // A counter with too few bits to skip a loss could never be used after a wait. So it
            // is created as unused.
            let first_seen = if is_short_counter(&realm_text, reading.now) {
                None
            } else {
                lost_at.max(backdated)
            };

            let record = Namespace {
                format: fleet.format(),
                realm: realm_text,
                margins,
                incarnation: Incarnation { token: self.server().random()?, server, first_seen },
            };
            let rewrite = Rewrite { replaces: None, record, is_loss: false };
            if self.server().rewrite(realm.namespace(), rewrite)? {
                return Ok(true);
            }
        }
        Err(self.namespaces.contention_error())
    }
}
