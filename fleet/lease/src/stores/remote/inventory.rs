//! Implements the operator's traits, [`Records`] and [`Changes`], for a server.
//!
//! They list and read whole namespaces, and keep *notes*: short strings under a key. To *fence* a
//! namespace is to make the next renewal of each holder fail, so that it reads the notes again.
//! On a server, that is done by replacing the namespace's *token*, which every write has to name.

use core::ops::RangeInclusive;
use core::time::Duration;

use idgen_core::succession::Succession;
use idgen_core::{Name, UnixTime};

use super::before;
use super::client::{Client, Terms};
use super::namespaces::TRIES;
use super::server::{Namespace, Reading};
use crate::rules::configuration::{Ballot, Changes, Known};
use crate::rules::fleet_record::{Door, FENCED, Fleet, PLAIN};
use crate::rules::records::{Contents, Records};
use crate::rules::stored_scheme::is_short_counter;
use crate::rules::terms::FleetTerms;
use crate::stores::notes;
use crate::{Block, Hold, Realm, StoreError};

/// The result of [`Client::init`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Initialised {
    /// The fleet's record. It has an identity.
    pub fleet: Fleet,
    /// Whether the server had lost the identity that the address names.
    pub is_restored: bool,
    /// Whether the call created the identity.
    pub is_identity_new: bool,
    /// Whether the server had neither an identity nor a namespace, and the address names no fleet.
    pub was_empty: bool,
    /// Whether the call created the namespace.
    pub is_new: bool,
    /// When the namespace's first ids can be issued, if that is in the future.
    pub waits_until: Option<UnixTime>,
}

impl Client {
    /// Returns `None` if the namespace has no record.
    fn to_contents(&self, reading: Reading) -> Option<Contents> {
        let last_loss = reading.last_loss();
        let Reading { namespace: record, now, mut nodes, .. } = reading;
        let record = record?;

        // A holder that has been silent for too long counts as gone.
        for node in
            nodes.iter_mut().filter(|node| node.record.is_free(now, self.terms.time_to_live))
        {
            // The stamp 0 means "no holder".
            node.record.stamp = 0;
        }

        let margins = Some(record.margins);
        let reach = record.margins.wait();
        Some(Contents { realm: record.realm, margins, now, reach, last_loss, nodes })
    }

    /// Changes a namespace's record, if it has one, and gives it a new token. `change` also gets
    /// the server's time.
    fn update_and_fence(
        &self,
        name: Name,
        change: impl Fn(&mut Namespace, UnixTime),
    ) -> Result<(), StoreError> {
        for _ in 0..TRIES {
            let reading = self.namespaces.read(name, Some(Block::FIRST))?.reading;
            let Some(mut record) = reading.namespace else { return Ok(()) };
            change(&mut record, reading.now);
            if self.namespaces.replace_token(name, &record, record.format)? {
                return Ok(());
            }
        }
        Err(self.namespaces.contention_error())
    }
}

impl Records for Client {
    fn place(&self) -> String {
        self.server().place().into()
    }

    fn label(&self) -> String {
        self.server().label()
    }

    fn labels(&self) -> Vec<String> {
        self.server().labels()
    }

    fn named_terms(&self) -> FleetTerms {
        let Terms { fleet: id, nodes, reserve, margins, requires_window, place, .. } = self.terms;
        let window = requires_window.then_some(margins.longest_window);
        FleetTerms { id, nodes, reserve, window, place }
    }

    fn address_with(&self, terms: FleetTerms) -> String {
        self.terms.address(self.server(), terms)
    }

    fn resume(&self, realm: &Realm, block: Block) -> Result<Option<Box<dyn Hold>>, StoreError> {
        self.retake_after_move(realm, block)
    }

    fn reopen(&self) {
        self.memory().fleet.door = Door::Open;
    }

    fn wall(&self) -> UnixTime {
        self.server().clock().wall()
    }

    fn identity(&self) -> Result<String, StoreError> {
        for _ in 0..TRIES {
            // Any namespace will do, and it need not exist.
            match self.server().read(Name::new("any"), Some(Block::FIRST))?.server {
                Some(identity) => return Ok(identity),
                None => self.server().prepare()?,
            }
        }
        Err(self.namespaces.contention_error())
    }

    fn note(&self, key: &str) -> Result<Option<String>, StoreError> {
        self.server().note(key)
    }

    fn confirmed_note(&self, key: &str) -> Result<Option<String>, StoreError> {
        self.server().confirmed_note(key)
    }

    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError> {
        self.server().replace_note(key, old, new)
    }

    fn namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.server().namespaces().map(sorted)
    }

    fn likely_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.server().likely_namespaces().map(sorted)
    }

    fn used_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.server().used_namespaces().map(sorted)
    }

    fn contents(&self, namespace: Name) -> Result<Option<Contents>, StoreError> {
        Ok(self.to_contents(self.namespaces.read(namespace, None)?.reading))
    }

    fn contents_of_each(&self, namespaces: &[Name]) -> Result<Vec<Option<Contents>>, StoreError> {
        let readings = self.namespaces.read_each(namespaces)?;
        Ok(readings.into_iter().map(|reading| self.to_contents(reading)).collect())
    }

    fn last_loss(&self, namespace: Name) -> Result<Option<UnixTime>, StoreError> {
        let reading = self.namespaces.read(namespace, Some(Block::FIRST))?.reading;
        if reading.namespace.is_none() {
            return Ok(None);
        }
        Ok(reading.last_loss())
    }

    fn fence(&self, namespace: Name, fleet: &Fleet) -> Result<(), StoreError> {
        let format = notes::format_of(self, namespace, fleet)?;
        self.update_and_fence(namespace, |record, _| record.format = format)
    }

    fn skip_past(&self, namespace: Name) -> Result<(), StoreError> {
        self.update_and_fence(namespace, |record, now| {
            // A counter with few bits cannot skip ahead, and would stop for good.
            if !is_short_counter(&record.realm, now) {
                // Windows begin one wait after `first_seen`. Backdating it by that wait makes them
                // begin now, which excludes past ticks without a delay. Taking the earlier of the
                // two clocks keeps a wrong one from stopping ids.
                let past = before(now.min(self.wall()), record.margins.wait());
                record.incarnation.first_seen = record.incarnation.first_seen.max(Some(past));
            }
        })
    }
}

impl Changes for Client {
    fn known(&self) -> &Known {
        &self.shared.known
    }

    fn own_window(&self) -> Duration {
        self.terms.margins.longest_window
    }

    fn usual_nodes(&self, realm: &Realm) -> Result<RangeInclusive<u64>, StoreError> {
        notes::usual_nodes(self, realm)
    }

    fn cast(&self, namespace: Name, block: Block, ballot: &Ballot) -> Result<(), StoreError> {
        notes::cast(self, namespace, block, ballot)
    }

    fn recall(&self, succession: &Succession) -> Result<(), StoreError> {
        self.admit()?;
        notes::recall(self, succession)
    }

    fn prepare(&self, realm: &Realm) -> Result<(), StoreError> {
        self.open(realm, Some(Block::FIRST))?;

        let Some((reserve, _)) = self.fleet()?.open_reserve() else { return Ok(()) };
        let reserved = realm.named(reserve.namespace(realm.namespace()));
        self.for_reserve(reserve, realm.namespace()).open(&reserved, Some(Block::FIRST)).map(drop)
    }

    fn interrupt(&self, namespace: Name) -> Result<(), StoreError> {
        let record = self.namespaces.read(namespace, Some(Block::FIRST))?.reading.namespace;
        if let Some(record) = record {
            // If the write is refused, another client has just changed the token.
            self.namespaces.replace_token(namespace, &record, FENCED)?;
        }
        Ok(())
    }

    fn set_fenced(&self, namespace: Name, is_fenced: bool) -> Result<(), StoreError> {
        let format = if is_fenced { FENCED } else { PLAIN };
        let record = self.namespaces.read(namespace, Some(Block::FIRST))?.reading.namespace;
        if record.is_none_or(|record| record.format == format) {
            return Ok(());
        }
        self.update_and_fence(namespace, |record, _| record.format = format)
    }
}

fn sorted(mut names: Vec<Name>) -> Vec<Name> {
    names.sort_unstable_by(|one, other| one.as_str().cmp(other.as_str()));
    names
}
